//! Heartbeats that are checked against their expected arrival: NFD-E (Chen, Toueg and Aguilera, 2002, section 6.3), for
//! clocks that are not synchronised.
//!
//! The watcher does not know when the next heartbeat is sent, but can estimate when it arrives. It averages how much
//! later than their number times η the last heartbeats arrived, and expects the same of the next one. The next one is
//! overdue α after that. This is equivalent to NFD-S with a shift of α plus the mean delay.

use std::collections::VecDeque;

use super::deadlines::Deadlines;
use super::passive::{schedule_first_heartbeat, send_heartbeats};
use super::rounds::RoundSchedule;
use super::{Fact, Heartbeat, Message, Timer, suspect};
use seedstorm_model::process::{Io, MonotonicTime, NodeId, Span};

/// When heartbeats are sent and when they are expected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Estimate {
    /// Time between heartbeats (η), and how much later than expected a heartbeat may arrive (α).
    pub schedule: RoundSchedule,
    /// Number of arrivals over which the mean is taken.
    pub window: usize,
}

impl Estimate {
    /// How long a crash can stay unnoticed if messages take no longer than `delay`. A node that has just booted has no
    /// estimate and waits one period longer.
    #[must_use]
    pub(super) fn detection(self, delay: Span) -> Span {
        self.schedule.detection() + self.schedule.every + delay
    }
}

/// A node that sends heartbeats and estimates when those of others arrive.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Estimated {
    deadlines: Deadlines,
    peers: Box<[Arrivals]>,
}

/// How late the heartbeats of one peer arrive, measured from the start of their round on the watcher's clock.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Arrivals {
    /// The number of the latest heartbeat.
    newest: u64,
    latenesses: VecDeque<i64>,
    sum: i64,
}

impl Arrivals {
    /// Records a heartbeat. Returns when the next one is expected, or `None` if this one is not newer than the latest.
    fn take(&mut self, round: u64, every: Span, window: usize, now: MonotonicTime) -> Option<MonotonicTime> {
        if round <= self.newest {
            return None;
        }
        self.newest = round;
        let lateness = now.0.cast_signed() - (round * every.0).cast_signed();
        if self.latenesses.len() == window {
            self.sum -= self.latenesses.pop_front().unwrap_or_default();
        }
        self.latenesses.push_back(lateness);
        self.sum += lateness;
        let mean = self.sum.div_euclid(self.latenesses.len() as i64);
        Some(MonotonicTime(((round + 1) * every.0).saturating_add_signed(mean)))
    }
}

impl Estimated {
    pub(super) fn boot(estimate: Estimate, io: &mut Io<'_, Heartbeat>) -> Self {
        schedule_first_heartbeat(estimate.schedule, io);
        let watched = io.config().watch_graph.watched(io.me());
        let first = io.now() + estimate.detection(Span::ZERO);
        let deadlines = Deadlines::new(watched, first, io);
        Self { deadlines, peers: vec![Arrivals::default(); watched as usize].into() }
    }

    pub(super) fn on_message(
        &mut self,
        estimate: Estimate,
        from: NodeId,
        message: &Message,
        io: &mut Io<'_, Heartbeat>,
    ) {
        let &Message::Beat(round) = message else { return };
        let Some(slot) = io.config().watch_graph.slot(io.me(), from) else { return };
        let Estimate { schedule, window } = estimate;
        let Some(expected) = self.peers[slot].take(round, schedule.every, window, io.now()) else { return };
        if self.deadlines.expect(slot, expected + schedule.shift, io) {
            io.fact(Fact::Trusted(from));
        }
    }

    pub(super) fn on_timer(&mut self, estimate: Estimate, timer: Timer, io: &mut Io<'_, Heartbeat>) {
        match timer {
            Timer::Beat => send_heartbeats(estimate.schedule, io),
            Timer::Judge => self.deadlines.check_deadlines(io, suspect),
            _ => {}
        }
    }

    /// How late this peer's heartbeats are expected; zero if they are expected early.
    pub(super) fn expected_lateness(&self, slot: usize) -> Span {
        let Arrivals { sum, latenesses, .. } = &self.peers[slot];
        Span(u64::try_from(*sum).unwrap_or_default() / latenesses.len().max(1) as u64)
    }

    pub(super) fn suspects(&self, slot: usize) -> bool {
        self.deadlines.is_overdue(slot)
    }

    pub(super) fn watches(&self) -> bool {
        self.deadlines.watches()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn next_arrival_is_expected_with_the_mean_lateness_of_the_window() {
        let mut arrivals = Arrivals::default();
        let mut take = |round, now| arrivals.take(round, Span(100), 2, MonotonicTime(now));
        assert_eq!(take(1, 110), Some(MonotonicTime(210)));
        assert_eq!(take(3, 330), Some(MonotonicTime(420)), "10 and 30 late: 20 on average");
        assert_eq!(take(2, 340), None, "an older heartbeat");
        assert_eq!(take(3, 341), None, "a duplicate");
        assert_eq!(take(4, 440), Some(MonotonicTime(535)), "30 and 40 late: the window has room for two");
        assert_eq!(take(5, 405), Some(MonotonicTime(572)), "a sender whose clock is fast: 40 and -95 late");
    }
}
