//! Heartbeats, with silences rated by how unlikely they are: φ-accrual (Hayashibara, Défago, Yared and Katayama, "The φ
//! Accrual Failure Detector", 2004).
//!
//! A watcher remembers the last intervals between heartbeats and assumes that the next interval has the same
//! distribution: normal, or exponential as in Cassandra. φ is −log₁₀ of the probability that a heartbeat arrives even
//! later than now. Until the next arrival, φ only grows. The instant at which it reaches the threshold Φ is therefore
//! known at the last arrival, and nothing is computed in between. For a normal distribution, this is z(Φ) standard
//! deviations after the mean; for an exponential one, Φ · ln 10 times the mean.
//!
//! **What is learned.** At first there are no intervals to compare with. A node then assumes the configured period as
//! the mean and a quarter of it as the deviation; otherwise, it would trust for ever a peer that it never heard from.
//! The duration of an outage is not an interval between heartbeats, and neither is the time from the boot to the first
//! heartbeat. Intervals of more than [`longest`](Accrual::longest) are therefore not learned. All others are, also
//! those that ended a mistaken suspicion: without the longest ones, mistakes would be more frequent than 10^−Φ. If the
//! network is very regular, the deviation is at least [`least_deviation`](Accrual::least_deviation).

mod quantile;

use std::collections::VecDeque;

use super::bugs::Bug;
use super::deadlines::Deadlines;
use super::passive::{schedule_first_heartbeat, send_heartbeats};
use super::rounds::RoundSchedule;
use super::{Fact, Heartbeat, Message, Timer, suspect};
pub(super) use quantile::SilenceLimit;
use seedstorm_model::process::{Io, MonotonicTime, NodeId, Span};

/// When heartbeats are sent and how their arrivals are evaluated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Accrual {
    /// Time between heartbeats.
    pub every: Span,
    /// Number of intervals between heartbeats that are remembered.
    pub window: usize,
    /// Upper limit for an interval.
    pub longest: Span,
    /// Lower limit for the deviation.
    pub least_deviation: Span,
    /// The longest silence, given the mean and the deviation of the intervals.
    pub silence_limit: SilenceLimit,
}

impl Accrual {
    /// How long a crash can stay unnoticed if messages take no longer than `delay`. Intervals of at most `longest` have
    /// at most that mean, and at most half of it as their deviation.
    #[must_use]
    pub(super) fn detection(&self, delay: Span) -> Span {
        let deviation = Span(self.longest.0.div_ceil(2)).max(self.least_deviation);
        self.silence_limit.after(self.longest, deviation) + delay
    }
}

/// A node that sends heartbeats and rates the silence of others.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Phi {
    deadlines: Deadlines,
    peers: Box<[Intervals]>,
}

/// The intervals between the heartbeats of one peer.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Intervals {
    /// The number of the latest heartbeat.
    newest: u64,
    /// When it arrived; initially the time of the boot.
    last: MonotonicTime,
    recent: VecDeque<Span>,
    sum: u128,
    squares: u128,
}

impl Intervals {
    fn new(every: Span, now: MonotonicTime) -> Self {
        let mut intervals = Self { newest: 0, last: now, recent: VecDeque::new(), sum: 0, squares: 0 };
        let quarter = Span(every.0 / 4);
        intervals.learn(every - quarter, 2);
        intervals.learn(every + quarter, 2);
        intervals
    }

    fn learn(&mut self, interval: Span, window: usize) {
        while self.recent.len() >= window {
            let oldest = u128::from(self.recent.pop_front().unwrap_or_default().0);
            self.sum -= oldest;
            self.squares -= oldest * oldest;
        }
        let newest = u128::from(interval.0);
        self.recent.push_back(interval);
        self.sum += newest;
        self.squares += newest * newest;
    }

    fn mean(&self) -> Span {
        Span(self.sum.checked_div(self.recent.len() as u128).unwrap_or_default() as u64)
    }

    fn deviation(&self) -> Span {
        let count = self.recent.len() as u128;
        let variance = (self.squares * count - self.sum * self.sum) / (count * count).max(1);
        Span(variance.isqrt() as u64)
    }

    /// When φ reaches the threshold. The mean is at least the sending period: heartbeats that were queued arrive in a
    /// burst, and a window full of such short intervals would make every later heartbeat overdue.
    fn deadline(&self, accrual: &Accrual) -> MonotonicTime {
        let mean = self.mean().max(accrual.every);
        self.last + accrual.silence_limit.after(mean, self.deviation().max(accrual.least_deviation))
    }
}

impl Phi {
    pub(super) fn boot(accrual: &Accrual, io: &mut Io<'_, Heartbeat>) -> Self {
        schedule_first_heartbeat(accrual.schedule(), io);
        let watched = io.config().watch_graph.watched(io.me());
        let fresh = Intervals::new(accrual.every, io.now());
        let unheard = io.config().injected_bug.is(Bug::UnheardIsWell);
        let first = if unheard { MonotonicTime(Span::MAX.0) } else { fresh.deadline(accrual) };
        let deadlines = Deadlines::new(watched, first, io);
        Self { deadlines, peers: vec![fresh; watched as usize].into() }
    }

    pub(super) fn on_message(
        &mut self,
        accrual: &Accrual,
        from: NodeId,
        message: &Message,
        io: &mut Io<'_, Heartbeat>,
    ) {
        let &Message::Beat(round) = message else { return };
        let config = io.config();
        let Some(slot) = config.watch_graph.slot(io.me(), from) else { return };
        let (peer, now) = (&mut self.peers[slot], io.now());
        if round <= peer.newest {
            return;
        }
        let (interval, is_first) = (now.since(peer.last), peer.newest == 0);
        peer.newest = round;
        peer.last = now;
        let is_plausible = !is_first && interval > Span::ZERO && interval <= accrual.longest;
        if is_plausible || config.injected_bug.is(Bug::OutageLearned) {
            peer.learn(interval, accrual.window);
        }
        let deadline = peer.deadline(accrual);
        if self.deadlines.expect(slot, deadline, io) {
            io.fact(Fact::Trusted(from));
        }
    }

    pub(super) fn on_timer(&mut self, accrual: &Accrual, timer: Timer, io: &mut Io<'_, Heartbeat>) {
        match timer {
            Timer::Beat => send_heartbeats(accrual.schedule(), io),
            Timer::Judge => self.deadlines.check_deadlines(io, suspect),
            _ => {}
        }
    }

    pub(super) fn suspects(&self, slot: usize) -> bool {
        self.deadlines.is_overdue(slot)
    }

    pub(super) fn watches(&self) -> bool {
        self.deadlines.watches()
    }
}

impl Accrual {
    /// The schedule for sending heartbeats. The shift is not used.
    fn schedule(&self) -> RoundSchedule {
        RoundSchedule { every: self.every, shift: Span::ZERO }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mean_and_deviation_cover_the_window() {
        let mut intervals = Intervals::new(Span(400), MonotonicTime(0));
        assert_eq!((intervals.mean(), intervals.deviation()), (Span(400), Span(100)));
        for interval in [2, 4, 4, 4, 5, 5, 7, 9] {
            intervals.learn(Span(interval), 8);
        }
        assert_eq!((intervals.mean(), intervals.deviation()), (Span(5), Span(2)));
        intervals.learn(Span(50), 1);
        assert_eq!((intervals.mean(), intervals.deviation()), (Span(50), Span(0)));
    }

    #[test]
    fn burst_does_not_make_the_next_heartbeat_overdue() {
        let accrual = Accrual {
            every: Span::ms(100),
            window: 10,
            longest: Span::ms(300),
            least_deviation: Span::ms(5),
            silence_limit: SilenceLimit::normal(8_000),
        };
        let mut intervals = Intervals::new(accrual.every, MonotonicTime(0));
        for _ in 0..accrual.window {
            intervals.learn(Span::us(1), accrual.window);
        }
        assert_eq!(intervals.mean(), Span::us(1));
        assert!(intervals.deadline(&accrual) > MonotonicTime(0) + Span::ms(120), "{:?}", intervals.deadline(&accrual));
    }

    #[test]
    fn lower_threshold_is_reached_no_later() {
        let accrual = |threshold_milli, exponential| Accrual {
            every: Span::ms(10),
            window: 10,
            longest: Span::ms(100),
            least_deviation: Span::us(100),
            silence_limit: if exponential {
                SilenceLimit::exponential(threshold_milli)
            } else {
                SilenceLimit::normal(threshold_milli)
            },
        };
        let mut intervals = Intervals::new(Span::ms(10), MonotonicTime(0));
        for n in 0..200u64 {
            intervals.learn(Span(10_000_000 + n * 7_919_993 % 5_000_000), 10);
            for exponential in [false, true] {
                let reached = [300, 1_000, 3_000, 8_000, 16_000]
                    .map(|threshold| intervals.deadline(&accrual(threshold, exponential)));
                assert!(reached.is_sorted(), "{reached:?}");
            }
        }
    }
}
