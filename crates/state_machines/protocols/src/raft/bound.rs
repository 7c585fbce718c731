//! The time within which clients are served and replicas are equal after the faults are healed.
//!
//! **Attempts.** Let `range` be the width of the election timeouts, from `low` to `high`. Let a *step* be the longest
//! time from a turn on one node to the end of the turn on another node that it causes: a message, a sync, two turns. A
//! node whose timer fires *attempts* to become leader. From then on, all nodes hear of the attempt within
//! - one step without pre-vote, since the request for votes is the first message that it sends;
//! - three steps with pre-vote: question, answer, request.
//!
//! This time is the attempt's *window*. After it, every node of the core has voted for the candidate and restarted its
//! timer, or knows of another candidate. The attempt fails if another node starts an election within the window. Timers
//! fire with a density of at most *crowd*/range. `crowd` is 1 if no second timeout of a node can end before the first
//! timeout of another, that is if `low` is at least `range`. Otherwise it is the number of timeouts that fit into one
//! range, and at most 3 (for timeouts from zero on it is e).
//! - *With pre-vote*, only a node that could win interferes. (The others are refused, which changes nothing.) Before
//!   the first timer that fires, there is no other attempt. If all n nodes can win, their timers leave the attempt
//!   alone with probability (1 − crowd·window/range)ⁿ. If only one node can win, it never interferes with itself.
//! - *Without pre-vote*, any node interferes: even if it cannot win, it begins a term in which the electable node is
//!   refused. In the worst core, one node is electable and n − 1 are not. The attempt succeeds if no other timer fires
//!   within a window before or after it, with probability (1 − 2·crowd·window/range)ⁿ⁻¹.
//!
//! The candidate's own timer may also fire before the answers arrive. They take one window and one more step
//! (`answers`). The attempt lasts long enough if the drawn timeout is longer, with probability (high − answers)/range,
//! at most 1.
//!
//! Half of the product is `p`. The other half is a margin for simplifications: timers do not all start at once, a timer
//! that has run for long is more likely to fire soon, and attempts are not independent of each other. `p` is at least
//! 1/64: with settings that are worse than this, no useful bound exists.
//!
//! All attempts fail with probability (1 − p)ᵐ; `m` is the least number of attempts that makes this 10⁻¹⁰
//! (`convergence_bound::attempts_needed`). An attempt takes at most `high` plus
//! the window. Three more attempts are added for nodes that must first learn of each other's terms, and one for an old
//! leader: it steps down within one timeout, and during that time followers may refuse candidates. If leases are in
//! use, restarted nodes refuse candidates, too, for the shortest timeout, or the new leader waits for their end.
//!
//! **Replication.** The new leader then brings the other nodes up to date. In the worst case, a node lacks the whole
//! log: every client request of the run, once per attempt (each leader appends it once), and an empty entry for each
//! possible term ([`Elections::longest_log`]). One message is counted per round trip. More may be in flight at once,
//! but not with reordered messages or a small window. A snapshot that was lost before the heal is sent again after the
//! shortest timeout.
//!
//! **Clients.** Each of a number of operations (`convergence_bound::REQUIRED_OPS`)
//! times out once because it was sent to a deposed leader, is answered with `Busy`, is redirected, and is then
//! answered.
//!
//! All times are measured on the slowest clock that the drift allows.

use super::{RaftConfig, RaftParams};
use seedstorm_base::time::Span;
use seedstorm_model::protocol::HealedTiming;
use seedstorm_model::protocol::convergence_bound::{ConvergencePace, Elections};

/// The longest time until clients are served and replicas are equal.
pub(super) fn bound(config: &RaftConfig, healed: &HealedTiming) -> Span {
    let params = &config.params;
    let pace = ConvergencePace {
        window: if params.pre_vote { 3 } else { 1 },
        blocked_for: match (config.lease, config.waited_out) {
            (None, _) => Span::ZERO,
            (Some(_), None) => config.min_timeout(),
            (Some(_), Some(lasts)) => lasts + params.heartbeat,
        },
        wasted_attempts: 4,
        heartbeat: params.heartbeat,
        batch: params.max_entries_per_append,
        resend_delay: config.min_timeout(),
    };
    // Each rank makes attempts longer by a timeout, and may hand over to the next.
    elections(config).bound(&pace, healed).times(u64::from(config.ranks.last()) + 1)
}

fn elections(config: &RaftConfig) -> Elections {
    let RaftParams { election_timeout, pre_vote, .. } = config.params;
    Elections { timeout: election_timeout, nodes: config.nodes, asks_first: pre_vote }
}

/// Sample timing for tests of bounds.
#[cfg(test)]
pub(crate) const HEALED: HealedTiming = HealedTiming {
    delay: Span::ms(10),
    sync: Span::ms(1),
    service: Span::ZERO,
    drift_ppm: 200,
    timeout: Span::ms(500),
    backoff: Span::ms(40),
    run_for: Span::secs(30),
    clients: 3,
    requests: 4_800,
};

#[cfg(test)]
mod tests {
    use super::*;
    use seedstorm_model::process::ClusterLayout;
    use seedstorm_model::protocol::Setup;
    use seedstorm_model::protocol::convergence_bound::CERTAIN;

    fn seconds(nodes: u32, healed: &HealedTiming, params: &RaftParams) -> u64 {
        let layout = ClusterLayout::single("replica", nodes);
        let config = RaftConfig::new(&Setup { params, bug: None, layout: &layout }).unwrap();
        bound(&config, healed).0.div_ceil(1_000_000_000)
    }

    #[test]
    fn the_bound_has_the_expected_size() {
        let with = RaftParams::default();
        let without = RaftParams { pre_vote: false, ..with.clone() };
        let of = |params: &RaftParams| [1, 3, 5, 7].map(|nodes| seconds(nodes, &HEALED, params));
        assert_eq!((of(&with), of(&without)), PINNED);
        assert!(seconds(5, &HealedTiming { delay: Span::ms(400), ..HEALED }, &with) > 100, "elections rarely succeed");
    }

    const PINNED: ([u64; 4], [u64; 4]) = ([26, 42, 66, 106], [21, 28, 38, 51]);

    /// Two of the three nodes may interfere, each with the probability of a window within the range of timeouts, or
    /// twice that if a node's second timeout may end before another node's first.
    #[test]
    fn crowded_timeouts_make_success_less_likely() {
        let of = |low: u64, high: u64| {
            let params = RaftParams {
                election_timeout: [Span::ms(low), Span::ms(high)],
                heartbeat: Span::us(1),
                pre_vote: false,
                ..RaftParams::default()
            };
            let layout = ClusterLayout::single("replica", 3);
            let config = RaftConfig::new(&Setup { params: &params, bug: None, layout: &layout }).unwrap();
            elections(&config).success_probability(Span::ms(5), Span::ms(10))
        };
        assert_eq!(of(100, 200), CERTAIN / 2 * 81 / 100);
        assert_eq!(of(99, 199), CERTAIN / 2 * 64 / 100);
        assert_eq!(of(1, 101), CERTAIN / 2 * 49 / 100 * 91 / 100);
    }

    #[test]
    fn the_bound_grows_with_client_timeouts_and_log_length() {
        let params = RaftParams::default();
        let usual = seconds(3, &HEALED, &params);
        let patient = HealedTiming { timeout: Span::secs(30), ..HEALED };
        assert!(seconds(3, &patient, &params) >= usual + 4 * 29);
        let busy = HealedTiming { requests: 64_000, ..HEALED };
        assert!(seconds(3, &busy, &params) > usual + 60, "a thousand messages, each a round trip");
        let one_by_one = RaftParams { max_entries_per_append: 1, ..params };
        assert!(seconds(3, &HEALED, &one_by_one) > 300, "as many messages as entries");
    }
}
