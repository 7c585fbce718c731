//! The time within which clients are served and replicas are equal after the faults are healed.
//!
//! **Attempts.** A node whose timer fires *attempts* to lead. Let a *step* be the longest time from a turn on one node
//! to the end of the turn on another node that it causes: a message, a sync, two turns. All nodes hear of the attempt
//! within one step, its *window*, because a node asks no other node before it begins its ballot. The attempt fails if
//! another node begins a ballot within that window before or after it. The promises take one more step, and the node's
//! own timer must not fire before they arrive. The probability of success is the same as for Raft without pre-vote,
//! whose candidates interfere in the same way ([`Elections::success_probability`]). In the worst core, only one node's
//! attempts can succeed, and the n − 1 others outbid it. Half of the product is `p`, and `p` is at least 1/64.
//!
//! All attempts fail with probability (1 − p)ᵐ; `m` is the least number of attempts that makes this 10⁻¹⁰
//! (`convergence_bound::attempts_needed`). An attempt takes at most the longest
//! timeout plus the window. Five more attempts are added: three for nodes that must first learn of each other's
//! ballots, one for an old leader (it steps down within one timeout, and during that time followers may ignore
//! candidates), and one for a node that returns with a higher ballot and preempts the new leader.
//!
//! **Replication.** The new leader then brings the other nodes up to date. In the worst case, a node lacks the whole
//! log: every client request of the run, once per attempt, and one no-op per ballot ([`Elections::longest_log`]; a
//! leader fills gaps only between commands that are already counted). Each message, whether it contains decided
//! commands or proposals, takes one round trip. If it was lost or overtaken, it is sent again after one heartbeat
//! interval.
//!
//! **Clients.** Each of a number of operations (`convergence_bound::REQUIRED_OPS`)
//! times out once because it was sent to a preempted leader, is answered with `Busy`, is redirected, and is then
//! answered.
//!
//! All times are measured on the slowest clock that the drift allows.

use super::MultiPaxosConfig;
use seedstorm_base::time::Span;
use seedstorm_model::protocol::HealedTiming;
use seedstorm_model::protocol::convergence_bound::{ConvergencePace, Elections};

/// The longest time until clients are served and replicas are equal.
pub(super) fn bound(config: &MultiPaxosConfig, healed: &HealedTiming) -> Span {
    let params = &config.params;
    let nodes = config.acceptors.len() as u32;
    let pace = ConvergencePace {
        window: 1,
        blocked_for: Span::ZERO,
        wasted_attempts: 5,
        heartbeat: params.heartbeat,
        batch: params.catch_up_batch.min(params.max_slots_per_accept),
        resend_delay: Span::ZERO,
    };
    Elections { timeout: params.election_timeout, nodes, asks_first: false }.bound(&pace, healed)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::multi_paxos::MultiPaxosParams;
    use crate::raft::bound::HEALED;
    use seedstorm_model::process::ClusterLayout;
    use seedstorm_model::protocol::Setup;

    fn seconds(nodes: u32, healed: &HealedTiming, params: &MultiPaxosParams) -> u64 {
        let layout = ClusterLayout::single("replica", nodes);
        let config = MultiPaxosConfig::new(&Setup { params, bug: None, layout: &layout }).unwrap();
        bound(&config, healed).0.div_ceil(1_000_000_000)
    }

    #[test]
    fn the_bound_has_the_expected_size() {
        let usual = MultiPaxosParams::default();
        assert_eq!([1, 3, 5, 7].map(|nodes| seconds(nodes, &HEALED, &usual)), [21, 28, 38, 51]);
        assert!(seconds(5, &HealedTiming { delay: Span::ms(400), ..HEALED }, &usual) > 100, "elections rarely succeed");
    }

    #[test]
    fn the_bound_grows_with_client_timeouts_and_log_length() {
        let usual = MultiPaxosParams::default();
        let before = seconds(3, &HEALED, &usual);
        let patient = HealedTiming { timeout: Span::secs(30), ..HEALED };
        assert!(seconds(3, &patient, &usual) >= before + 4 * 29);
        let one_by_one = MultiPaxosParams { catch_up_batch: 1, ..usual };
        assert!(seconds(3, &HEALED, &one_by_one) > 300, "as many messages as slots");
    }
}
