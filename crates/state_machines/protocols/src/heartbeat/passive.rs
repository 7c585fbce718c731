//! Heartbeats that are checked at freshness points: NFD-S (Chen, Toueg and Aguilera, 2002, section 4).
//!
//! A node sends its `i`-th heartbeat when its clock shows σᵢ = i · η. A watcher trusts it between the freshness points
//! τᵢ = σᵢ + δ and τᵢ₊₁ if it has received the `i`-th heartbeat or a later one. A crash is therefore noticed within δ +
//! η, whatever the network does. Of all detectors with this bound and the same rate of heartbeats, none has a better
//! query accuracy (theorem 5 there). The clocks must be synchronised, because the freshness points of all nodes are the
//! same.

use super::rounds::{RoundSchedule, Rounds};
use super::{Fact, Heartbeat, Message, Timer, suspect};
use seedstorm_model::process::{Io, NodeId};

/// A node that sends heartbeats and checks those of others.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Passive {
    rounds: Rounds,
}

impl Passive {
    pub(super) fn boot(schedule: RoundSchedule, io: &mut Io<'_, Heartbeat>) -> Self {
        schedule_first_heartbeat(schedule, io);
        let watched = io.config().watch_graph.watched(io.me());
        Self { rounds: Rounds::boot(schedule, watched, Timer::Judge, io) }
    }

    #[inline]
    pub(super) fn on_message(&mut self, from: NodeId, message: &Message, io: &mut Io<'_, Heartbeat>) {
        let &Message::Beat(round) = message else { return };
        let Some(slot) = io.config().watch_graph.slot(io.me(), from) else { return };
        if self.rounds.record_message(slot, round, io) {
            io.fact(Fact::Trusted(from));
        }
    }

    #[inline]
    pub(super) fn on_timer(&mut self, schedule: RoundSchedule, timer: Timer, io: &mut Io<'_, Heartbeat>) {
        match timer {
            Timer::Beat => send_heartbeats(schedule, io),
            Timer::Judge => self.rounds.check_silence(schedule, timer, io, suspect),
            _ => {}
        }
    }

    pub(super) fn suspects(&self, slot: usize) -> bool {
        self.rounds.is_silent(slot)
    }

    pub(super) fn watches(&self) -> bool {
        self.rounds.watches()
    }
}

/// Waits for the next round, in which the first heartbeat after this boot is sent.
pub(super) fn schedule_first_heartbeat(schedule: RoundSchedule, io: &mut Io<'_, Heartbeat>) {
    if io.config().watch_graph.watching(io.me()) > 0 {
        io.arm(Timer::Beat, schedule.until(schedule.round(io.now()) + 1, io.now()));
    }
}

/// Sends the heartbeat of the current round. Heartbeats that were missed during a pause are not sent later.
#[inline]
pub(super) fn send_heartbeats(schedule: RoundSchedule, io: &mut Io<'_, Heartbeat>) {
    let round = schedule.round(io.now());
    for watcher in io.config().watch_graph.watchers(io.me()) {
        io.send(watcher, Message::Beat(round));
    }
    io.arm(Timer::Beat, schedule.until(round + 1, io.now()));
}
