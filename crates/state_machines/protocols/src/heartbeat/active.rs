//! Ping and acknowledgement: a watcher suspects a peer that has not answered a ping, or a later one, within the
//! timeout.
//!
//! Pings are numbered by rounds, and the timeout of a ping is the freshness point of its round. A crash is noticed
//! within a period and a timeout. This costs two messages where a heartbeat costs one, and the whole round trip counts
//! against the timeout. In return, clocks need not be synchronised, because the same clock times the ping and the
//! answer.
//!
//! **Pauses of the watcher.** A round in which the watcher sent no pings is not checked, and each round whose pings
//! left late is checked that much later. Pings can be late for two reasons:
//!
//! 1. The round began late, which the watcher sees on its clock.
//! 2. The watcher was paused after it read the clock and before the pings left. It arms the timer for the next round
//!    after the pings, so that timer is at least as late as they were. The watcher therefore waits for the next round
//!    before it checks this one, and adds the lateness of the next round to this one.
//!
//! If the timeout is not longer than the period, the watcher cannot wait for the next round. The second kind of pause
//! then counts against the timeout, like a slow network.

use std::collections::BTreeMap;

use super::rounds::{RoundSchedule, Rounds};
use super::{Fact, Heartbeat, Message, Timer, suspect};
use seedstorm_model::process::{Io, NodeId, Span};

/// A node that sends pings and answers those of others.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Active {
    pinger: Pinger,
}

impl Active {
    pub(super) fn boot(schedule: RoundSchedule, io: &mut Io<'_, Heartbeat>) -> Self {
        Self { pinger: Pinger::boot(schedule, Timer::Judge, io) }
    }

    pub(super) fn on_message(&mut self, from: NodeId, message: &Message, io: &mut Io<'_, Heartbeat>) {
        match *message {
            Message::Ping(round) => io.send(from, Message::Ack(round)),
            Message::Ack(round) => {
                let Some(slot) = io.config().watch_graph.slot(io.me(), from) else { return };
                if self.pinger.record_answer(slot, round, io) {
                    io.fact(Fact::Trusted(from));
                }
            }
            _ => {}
        }
    }

    pub(super) fn on_timer(&mut self, schedule: RoundSchedule, timer: Timer, io: &mut Io<'_, Heartbeat>) {
        match timer {
            Timer::Ask => self.pinger.send_pings(schedule, Timer::Judge, io),
            Timer::Judge => self.pinger.check_answers(schedule, timer, io, suspect),
            _ => {}
        }
    }

    pub(super) fn suspects(&self, slot: usize) -> bool {
        self.pinger.answers.is_silent(slot)
    }

    pub(super) fn watches(&self) -> bool {
        self.pinger.answers.watches()
    }
}

/// Pings, and which peers answered them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Pinger {
    /// The last round in which pings were sent.
    last_round: u64,
    /// The last round that was checked. An answer to it or to a later round ends a silence.
    last_checked: u64,
    /// Allocated only while a late round is unchecked, because there may be a million nodes.
    late: Option<Box<LateRounds>>,
    pub(super) answers: Rounds,
}

/// The unchecked rounds whose pings may have left late, each with an upper bound for its lateness.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct LateRounds(BTreeMap<u64, Span>);

impl Pinger {
    /// Waits for the next round, in which the first pings after this boot are sent. `check_timer` is the timer that
    /// checks the answers.
    pub(super) fn boot(schedule: RoundSchedule, check_timer: Timer, io: &mut Io<'_, Heartbeat>) -> Self {
        let (watched, last_round) = (io.config().watch_graph.watched(io.me()), schedule.round(io.now()));
        if watched > 0 {
            io.arm(Timer::Ask, schedule.until(last_round + 1, io.now()));
        }
        Self {
            last_round,
            last_checked: last_round,
            late: None,
            answers: Rounds::boot(schedule, watched, check_timer, io),
        }
    }

    /// Sends the pings of the current round.
    pub(super) fn send_pings(&mut self, schedule: RoundSchedule, check_timer: Timer, io: &mut Io<'_, Heartbeat>) {
        let round = schedule.round(io.now());
        for peer in io.config().watch_graph.watched_by(io.me()) {
            io.send(peer, Message::Ping(round));
        }
        let lateness = schedule.since(round, io.now());
        let has_skipped = round > self.last_round + 1;
        if has_skipped {
            self.answers.skip_to(round);
        }
        if has_skipped || lateness > Span::ZERO {
            let first_late = if schedule.rounds_overlap() { self.last_round } else { round };
            for late_round in first_late.max(self.answers.due())..=round {
                let total = self.late.get_or_insert_default().0.entry(late_round).or_default();
                *total += lateness;
            }
            if self.answers.due() >= first_late {
                self.arm_check(schedule, check_timer, io);
            }
        }
        self.last_round = round;
        io.arm(Timer::Ask, schedule.until(round + 1, io.now()));
    }

    /// Records an answer to the ping of this round. Returns whether the peer was silent and no longer is.
    #[inline]
    pub(super) fn record_answer(&mut self, slot: usize, round: u64, io: &Io<'_, Heartbeat>) -> bool {
        self.answers.record_message_since(self.last_checked, slot, round, io)
    }

    /// Handles the timeout of a round: reports which peers fall silent, and waits for the next timeout.
    pub(super) fn check_answers(
        &mut self,
        schedule: RoundSchedule,
        check_timer: Timer,
        io: &mut Io<'_, Heartbeat>,
        falls_silent: impl FnMut(usize, &mut Io<'_, Heartbeat>),
    ) {
        let due = self.answers.due();
        let must_have_begun = if schedule.rounds_overlap() { due + 1 } else { due };
        if self.last_round < must_have_begun {
            // A pause has delayed that round. When it begins, `send_pings` arms the timer for the right time.
            return io.arm(check_timer, schedule.every);
        }
        self.last_checked = due;
        self.answers.check_due_round(schedule, io, falls_silent);
        self.arm_check(schedule, check_timer, io);
    }

    /// Arms the timer for the timeout of the next round to be checked, and forgets the lateness of earlier rounds.
    fn arm_check(&mut self, mut schedule: RoundSchedule, check_timer: Timer, io: &mut Io<'_, Heartbeat>) {
        let due = self.answers.due();
        if let Some(LateRounds(late)) = self.late.as_deref_mut() {
            late.retain(|&round, _| round >= due);
            schedule.shift += late.get(&due).copied().unwrap_or_default();
            if late.is_empty() {
                self.late = None;
            }
        }
        io.arm(check_timer, schedule.until_freshness_point(due, io.now()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_state_of_a_node_fits_into_64_bytes() {
        assert!(size_of::<Heartbeat>() <= 64, "{}", size_of::<Heartbeat>());
    }
}
