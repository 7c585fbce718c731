//! Convergence bounds that majority-based protocols have in common.

use super::HealedTiming;
use crate::process::{RandomSource, Voters};
use crate::workload::LIVENESS_OPS;
use seedstorm_base::ids::NodeSet;
use seedstorm_base::time::Span;

/// The most operations that a client runs before it is satisfied: the required new ones, and the one in progress.
pub const REQUIRED_OPS: u64 = LIVENESS_OPS as u64 + 1;
/// Certainty: probabilities are in millionths.
pub const CERTAIN: u64 = 1_000_000;
/// Accepted probability that all attempts fail, in quintillionths: 10⁻¹⁰.
const ACCEPTED_FAILURE: u128 = 100_000_000;

/// Draws a majority of the voters out of `candidates`, or a larger set of them.
pub fn majority_core(voters: Voters, candidates: &NodeSet, rng: &mut dyn RandomSource) -> Option<NodeSet> {
    quorum_core(voters, candidates, |nodes| voters.has_majority(nodes), rng)
}

/// Like [`majority_core`], for quorums that `is_enough` recognises. Every superset of a quorum must be one as well.
pub fn quorum_core(
    voters: Voters,
    candidates: &NodeSet,
    is_enough: impl Fn(Voters) -> bool,
    rng: &mut dyn RandomSource,
) -> Option<NodeSet> {
    let mut able: Vec<_> = candidates.iter().filter(|&node| voters.contains(node)).collect();
    if !is_enough(able.iter().copied().collect()) {
        return None;
    }
    let spare = able.len().saturating_sub(voters.majority());
    for _ in 0..rng.below(spare as u64 + 1) {
        let spared = able.swap_remove(rng.below(able.len() as u64) as usize);
        if !is_enough(able.iter().copied().collect()) {
            able.push(spared);
        }
    }
    Some(able.into_iter().collect())
}

/// The ratio of `span` to `whole`, in millionths.
pub fn parts_per_million(span: Span, whole: u64) -> u64 {
    u64::try_from(u128::from(span.0) * u128::from(CERTAIN) / u128::from(whole)).unwrap_or(u64::MAX)
}

/// How many attempts are needed until one succeeds, for a probability of success in millionths. All `m` attempts fail
/// with probability (1 − p)ᵐ; this is the smallest `m` for which that is at most 10⁻¹⁰.
pub fn attempts_needed(success: u64) -> u64 {
    let (certain, failure) = (u128::from(CERTAIN), u128::from(CERTAIN - success));
    let failures = std::iter::successors(Some(certain.pow(3)), |all| Some((all * failure).div_ceil(certain)));
    failures.take_while(|&all| all > ACCEPTED_FAILURE).count() as u64
}

/// Leader elections in protocols where each node waits for a random timeout.
#[derive(Clone, Copy, Debug)]
pub struct Elections {
    /// The range of the election timeout.
    pub timeout: [Span; 2],
    /// Number of nodes.
    pub nodes: u32,
    /// Whether a node first asks if it would win. Otherwise, nodes that cannot win disturb the elections of others.
    pub asks_first: bool,
}

impl Elections {
    /// The probability that an attempt succeeds, with a margin, in millionths. No other node's timer may fire within
    /// `window`, in which the nodes learn of the attempt, and the node's own timer must not fire before the answers
    /// arrive.
    pub fn success_probability(&self, window: Span, answers: Span) -> u64 {
        let [low, high] = self.timeout;
        let range = (high - low).0.max(1);
        let expiries = ((range - 1).checked_div(low.0).unwrap_or(range) + 1).min(3);
        let alone = |window: Span, others: u32| {
            let free = CERTAIN - parts_per_million(window.times(expiries), range).min(CERTAIN);
            (0..others).fold(CERTAIN, |product, _| product * free / CERTAIN)
        };
        let alone = if self.asks_first { alone(window, self.nodes) } else { alone(window.times(2), self.nodes - 1) };
        let lasts = parts_per_million(high - answers, range).min(CERTAIN);
        (alone * lasts / CERTAIN / 2).max(CERTAIN / 64)
    }

    /// The largest number of log entries when a leader has been elected, after `elections`. Each request adds at most
    /// one entry, and so does the start of each term. Each term needs an election timeout on some node, whose clock may
    /// run up to twice as fast as it should.
    pub fn longest_log(&self, healed: &HealedTiming, elections: Span) -> u64 {
        let times = |span: Span, every: Span| (span.0 / every.0.max(1)).saturating_add(1);
        let terms = times(healed.run_for + elections, self.timeout[0]).saturating_mul(u64::from(self.nodes) * 2);
        let since = times(elections, healed.timeout).saturating_add(REQUIRED_OPS).saturating_mul(healed.clients.into());
        healed.requests.saturating_add(terms).saturating_add(since)
    }
}

/// How a protocol gets from an elected leader to equal replicas and satisfied clients.
pub struct ConvergencePace {
    /// Number of steps until all nodes know of an attempt. A step is the longest time from a turn on one node to the
    /// end of the turn that it causes on another: a message, a sync and two turns. The answers take one more step.
    pub window: u64,
    /// How long no attempt can succeed after the heal.
    pub blocked_for: Span,
    /// Attempts that fail for reasons other than chance.
    pub wasted_attempts: u64,
    /// The interval between a leader's heartbeats.
    pub heartbeat: Span,
    /// The largest number of log entries in a message.
    pub batch: u32,
    /// The longest time until the leader resends what was lost before the heal.
    pub resend_delay: Span,
}

impl Elections {
    /// The longest time until convergence: the election attempts, one round trip for each batch of the longest log and
    /// two to find where a follower's log ends, and the operations of clients.
    pub fn bound(&self, pace: &ConvergencePace, healed: &HealedTiming) -> Span {
        let step = healed.delay + healed.sync + healed.service.times(2);
        let window = step.times(pace.window);
        let attempts = attempts_needed(self.success_probability(window, window + step)) + pace.wasted_attempts;
        let elections = pace.blocked_for + (self.timeout[1] + window).times(attempts);
        let round_trips = self.longest_log(healed, elections).div_ceil(pace.batch.into()).saturating_add(2);
        let replication = (step.times(2) + pace.heartbeat).times(round_trips) + pace.resend_delay;
        let clients = (healed.timeout + healed.backoff + step.times(6)).times(REQUIRED_OPS);
        on_slowest_clock(elections + replication + clients, healed.drift_ppm)
    }
}

/// Extends a duration to what the slowest clock makes of it.
pub fn on_slowest_clock(span: Span, drift_ppm: u64) -> Span {
    span + Span(span.0 / 1_000_000).times(drift_ppm.saturating_mul(2))
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedstorm_base::ids::NodeId;
    use seedstorm_base::rng::{RngKey, Seed};

    /// ln 10¹⁰ = 23.026.
    #[test]
    fn attempts_reach_the_accepted_failure_probability() {
        assert_eq!([CERTAIN / 2, CERTAIN / 10, CERTAIN / 64].map(attempts_needed), [34, 219, 1_463]);
    }

    #[test]
    fn core_is_a_majority_drawn_from_the_candidates() {
        let voters: Voters = (0..5).map(NodeId).collect();
        let mut rng = RngKey::new(Seed(1)).stream();
        let mut sizes: Vec<usize> = Vec::new();
        for _ in 0..100 {
            let core = majority_core(voters, &NodeSet::range(1..9), &mut rng).unwrap();
            assert!(core.iter().all(|node| (1..5).contains(&node.0)));
            sizes.push(core.len());
        }
        sizes.sort_unstable();
        sizes.dedup();
        assert_eq!(sizes, [3, 4]);
        assert_eq!(majority_core(voters, &NodeSet::range(3..9), &mut rng), None);
    }
}
