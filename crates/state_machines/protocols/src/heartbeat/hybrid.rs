//! Heartbeats and pings together. A peer is suspected only if it is silent on both channels.
//!
//! If the two channels fail independently, the probability of a wrong suspicion is the product of both. A crash is
//! noticed when the slower channel has noticed it. A budget limits the number of messages per second that each node
//! sends. Heartbeats have a fixed period, and pings use the rest of the budget.

use super::active::Pinger;
use super::bugs::Bug;
use super::passive::{schedule_first_heartbeat, send_heartbeats};
use super::rounds::{RoundSchedule, Rounds};
use super::topology::WatchGraph;
use super::{Fact, Heartbeat, Message, Timer, suspect};
use seedstorm_model::process::{Io, NodeId, Span};

/// The settings of both channels.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Channels {
    /// Heartbeats.
    pub heartbeats: RoundSchedule,
    /// Pings.
    pub pings: RoundSchedule,
}

impl Channels {
    /// How long a crash can stay unnoticed: as long as on the slower channel.
    #[must_use]
    pub(super) fn detection(self) -> Span {
        self.heartbeats.detection().max(self.pings.detection())
    }
}

/// The shortest period of pings with which no node sends more than `budget` messages per second. This counts heartbeats
/// and answers to the pings of others, but not repeated answers to pings that the network duplicated. Returns `None` if
/// the heartbeats alone exceed the budget. Pings are never sent more often than heartbeats.
pub(super) fn ping_period(heartbeat_period: Span, budget: u32, graph: &WatchGraph) -> Option<Span> {
    const SECOND: u128 = 1_000_000_000;
    let every = u128::from(heartbeat_period.0);
    let period_of = |node| {
        let (watched, watching) = (u128::from(graph.watched(node)), u128::from(graph.watching(node)));
        let left = (u128::from(budget) * every).checked_sub(watching * SECOND)?;
        let period = ((watched + watching) * SECOND * every).checked_add(left)?.checked_sub(1)?.checked_div(left)?;
        Some(Span(u64::try_from(period).ok()?))
    };
    // In a star, the monitor differs from the others. In the other topologies, all nodes are alike.
    Some(period_of(NodeId(0))?.max(period_of(NodeId(1))?).max(heartbeat_period))
}

/// A node that sends heartbeats and pings.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Hybrid {
    heartbeats: Rounds,
    pinger: Pinger,
}

impl Hybrid {
    pub(super) fn boot(channels: Channels, io: &mut Io<'_, Heartbeat>) -> Self {
        schedule_first_heartbeat(channels.heartbeats, io);
        let watched = io.config().watch_graph.watched(io.me());
        Self {
            heartbeats: Rounds::boot(channels.heartbeats, watched, Timer::Judge, io),
            pinger: Pinger::boot(channels.pings, Timer::JudgeAsked, io),
        }
    }

    pub(super) fn on_message(&mut self, from: NodeId, message: &Message, io: &mut Io<'_, Heartbeat>) {
        let Some(slot) = io.config().watch_graph.slot(io.me(), from) else {
            if let &Message::Ping(round) = message {
                io.send(from, Message::Ack(round));
            }
            return;
        };
        let was_suspected = self.suspects(slot);
        match *message {
            Message::Ping(round) => io.send(from, Message::Ack(round)),
            Message::Beat(round) => {
                self.heartbeats.record_message(slot, round, io);
            }
            Message::Ack(round) => {
                self.pinger.record_answer(slot, round, io);
            }
            _ => {}
        }
        if was_suspected && !self.suspects(slot) {
            io.fact(Fact::Trusted(from));
        }
    }

    pub(super) fn on_timer(&mut self, channels: Channels, timer: Timer, io: &mut Io<'_, Heartbeat>) {
        let Self { heartbeats, pinger } = self;
        let suspect_if_silent = |other: &Rounds, slot, io: &mut Io<'_, Heartbeat>| {
            if other.is_silent(slot) || io.config().injected_bug.is(Bug::OneChannel) {
                suspect(slot, io);
            }
        };
        match timer {
            Timer::Beat => send_heartbeats(channels.heartbeats, io),
            Timer::Ask => pinger.send_pings(channels.pings, Timer::JudgeAsked, io),
            Timer::Judge => {
                heartbeats.check_silence(channels.heartbeats, timer, io, |slot, io| {
                    suspect_if_silent(&pinger.answers, slot, io);
                });
            }
            Timer::JudgeAsked => {
                pinger.check_answers(channels.pings, timer, io, |slot, io| suspect_if_silent(heartbeats, slot, io));
            }
            _ => {}
        }
    }

    pub(super) fn suspects(&self, slot: usize) -> bool {
        self.heartbeats.is_silent(slot) && self.pinger.answers.is_silent(slot)
    }

    pub(super) fn is_silent_on_a_channel(&self, slot: usize) -> bool {
        self.heartbeats.is_silent(slot) || self.pinger.answers.is_silent(slot)
    }

    pub(super) fn watches(&self) -> bool {
        self.heartbeats.watches()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::heartbeat::topology::Topology;

    #[test]
    fn pings_use_the_budget_that_heartbeats_leave() {
        let ring = WatchGraph::new(Topology::Ring(2), 9);
        let every = Span::ms(100);
        // 20 heartbeats a second; the other 20 are 2 pings and 2 answers, 5 times a second.
        assert_eq!(ping_period(every, 40, &ring), Some(Span::ms(200)));
        assert_eq!(ping_period(every, 20, &ring), None);
        assert_eq!(ping_period(every, 1_000, &ring), Some(every), "no more often than heartbeats");
        // The monitor sends 8 pings, and no heartbeats.
        let star = WatchGraph::new(Topology::Star, 9);
        assert_eq!(ping_period(every, 20, &star), Some(Span::ms(400)));
        // A member sends 10 heartbeats and an answer to each ping.
        assert_eq!(ping_period(every, 11, &WatchGraph::new(Topology::Star, 2)), Some(Span::secs(1)));
    }
}
