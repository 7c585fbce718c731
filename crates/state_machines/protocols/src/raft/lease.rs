//! The duration of a leader's lease, and the promise that it usually depends on (thesis 6.4.1). The other requirements
//! are described in `read`.
//!
//! **The promise.** A node that hears from a leader votes for no other node before the shortest election timeout T has
//! passed on its own clock (thesis 4.2.3), even if it learns of other terms meanwhile. Nor does it become a candidate,
//! because its own timeout is not shorter. A restarted node does not know when it last heard from a leader, but it was
//! no later than the boot. So it keeps the promise from the boot on.
//!
//! **The lease.** Clocks run at rates from 1 − ρ to 1 + ρ, where ρ is `max_drift_ppm`. A promise therefore lasts at
//! least T/(1 + ρ) of true time, and longer than that from the moment when the leader sent the message. A duration L on
//! the leader's clock ends within L/(1 − ρ) of true time. With
//!
//! > L = T · (1 − ρ)/(1 + ρ),
//!
//! rounded down, a lease that starts when the round was sent ends before the promise of any node that answered it.
//! Clocks show whole nanoseconds, so one reading may be a nanosecond too high and the other a nanosecond too low; the
//! lease is therefore one nanosecond shorter. A later leader needs the vote of a node that answered, or of the leader
//! itself, which votes for no other node while it leads.

use std::collections::VecDeque;

use super::Raft;
use super::bugs::Bug;
use super::election::Role;
use crate::replicated::StateMachine;
use seedstorm_base::time::Span;
use seedstorm_model::process::{Io, MonotonicTime, NodeId};

const MILLION: u64 = 1_000_000;

/// The duration of a lease on its leader's clock, if clocks drift by at most `max_drift_ppm` parts per million.
pub(super) fn lease_duration(shortest_timeout: Span, max_drift_ppm: u64) -> Span {
    let (slowest, fastest) = (MILLION.saturating_sub(max_drift_ppm), MILLION + max_drift_ppm);
    let lease = u128::from(shortest_timeout.0) * u128::from(slowest) / u128::from(fastest);
    Span((lease as u64).saturating_sub(1))
}

/// The data that determines a leader's lease.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Lease {
    /// The latest rounds, and when each was sent on the leader's clock.
    sent: VecDeque<(u64, MonotonicTime)>,
    given_up: bool,
}

impl Lease {
    /// Records the start of a round, and drops rounds whose lease would have ended.
    pub(super) fn start_round(&mut self, round: u64, now: MonotonicTime, lasts: Span) {
        while self.sent.front().is_some_and(|&(_, sent)| now.since(sent) >= lasts) {
            self.sent.pop_front();
        }
        self.sent.push_back((round, now));
    }

    /// The start of the lease, given the latest round that a majority answered.
    fn start(&self, answered: u64) -> Option<MonotonicTime> {
        let latest = self.sent.iter().rev().find(|&&(round, _)| round <= answered);
        latest.map(|&(_, sent)| sent).filter(|_| !self.given_up)
    }
}

impl<M: StateMachine> Raft<M> {
    /// Whether no later leader can have committed anything yet.
    pub(super) fn holds_lease(&self, io: &Io<'_, Self>) -> bool {
        let (Role::Leader(leadership), Some(lasts)) = (&self.role, io.config().lease) else { return false };
        let since = if io.config().injected_bug.is(Bug::LeaseFromAnswer) {
            self.last_majority_contact(io)
        } else {
            leadership.reads.lease.start(self.answered_round())
        };
        since.is_some_and(|since| io.now().since(since) < lasts)
    }

    /// The latest time since when a majority has been heard from.
    fn last_majority_contact(&self, io: &Io<'_, Self>) -> Option<MonotonicTime> {
        let Role::Leader(leadership) = &self.role else { return None };
        let heard =
            |node: NodeId| if node == io.me() { io.now() } else { leadership.progress[node.index()].last_contact };
        self.members.current().quorum_value(heard)
    }

    /// Gives up the lease for the rest of the term. The leader is about to ask another node to start an election in
    /// which nodes vote in spite of their promise, and that may happen at any later time.
    pub(super) fn give_up_lease(&mut self) {
        if let Role::Leader(leadership) = &mut self.role {
            leadership.reads.lease.given_up = true;
        }
    }

    /// The latest time at which a booting node may have heard from a leader: now.
    pub(super) fn initial_leader_contact(io: &Io<'_, Self>) -> MonotonicTime {
        if io.config().injected_bug.is(Bug::ForgottenPromise) { MonotonicTime(0) } else { io.now() }
    }

    /// Whether a promise to a leader forbids it to vote.
    pub(super) fn is_bound_by_promise(&self, io: &Io<'_, Self>) -> bool {
        let promises = io.config().lease.is_some() && io.config().waited_out.is_none();
        promises && io.now().since(self.last_leader_contact) < io.config().min_timeout()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lease_is_shorter_by_the_maximal_drift() {
        let of = |ppm| lease_duration(Span::ms(150), ppm);
        assert_eq!(of(0), Span(149_999_999));
        assert_eq!(of(10_000), Span(147_029_701), "150 ms · 99/101, rounded down, minus 1 ns");
        assert_eq!(of(500_000), Span(49_999_999));
        assert_eq!(of(999_999), Span(74), "150 ms / 1999999");
        assert_eq!((lease_duration(Span(1), 0), lease_duration(Span::ZERO, 7)), (Span::ZERO, Span::ZERO));
        assert_eq!(lease_duration(Span::MAX, 1), Span(72_057_449_922_883_974 - 1), "no overflow");
    }

    /// The reading of a clock with this rate at a true time, if it started `ahead` nanoseconds ahead.
    fn clock(rate: u64, ahead: u64, time: u64) -> u64 {
        let passed = u128::from(time) * u128::from(rate) / u128::from(MILLION);
        ahead + passed as u64
    }

    proptest::proptest! {
        /// A node that hears the leader at the instant of sending votes again at the earliest. Even then the lease is
        /// over, for all clock rates within the bound.
        #[test]
        fn a_lease_is_over_before_a_promise(
            timeout in 2..2_000_000_000u64, max in 0..1_000_000u64, sent in 0..1_000_000_000u64,
            (mine, others) in (0..=1_000u64, 0..=1_000u64),
        ) {
            let rate = |share: u64| MILLION - max + 2 * max * share / 1_000;
            let (mine, others) = (rate(mine).max(1), rate(others).max(1));
            let heard = clock(others, 0, sent);
            // The first instant at which the promise is over, estimated first and then corrected with the clock itself.
            let mut votes = sent + (u128::from(timeout.saturating_sub(1)) * u128::from(MILLION) / u128::from(others)) as u64;
            while clock(others, 0, votes) - heard < timeout {
                votes += 1;
            }
            let lease = lease_duration(Span(timeout), max);
            let passed = clock(mine, 0, votes) - clock(mine, 0, sent);
            proptest::prop_assert!(passed >= lease.0, "{passed} of {lease:?}");
        }
    }

    #[test]
    fn a_lease_starts_with_the_latest_answered_round() {
        let mut lease = Lease::default();
        let lasts = Span(10);
        assert_eq!(lease.start(0), None);
        for (round, at) in [(1, 100), (2, 104), (3, 108)] {
            lease.start_round(round, MonotonicTime(at), lasts);
        }
        assert_eq!(
            [0, 1, 2, 3, 9].map(|round| lease.start(round)),
            [None, Some(100), Some(104), Some(108), Some(108)].map(|at| at.map(MonotonicTime))
        );
        lease.start_round(4, MonotonicTime(114), lasts);
        assert_eq!(lease.start(2), None, "a lease from that round would be over");
        assert_eq!(lease.start(3), Some(MonotonicTime(108)));
        lease.given_up = true;
        assert_eq!(lease.start(4), None);
    }
}
