//! Links on which a message waits for earlier ones.

use std::collections::BTreeMap;

use super::{Envelope, Fate};
use seedstorm_base::ids::{Endpoint, NodeId};
use seedstorm_base::time::{Span, Time};

/// State of one link, stored only for links that need it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LinkState {
    /// When the link can take the next message.
    free_at: Time,
    /// When the last message arrives.
    pub(super) last_arrival: Time,
    /// How often either end had crashed when it was last used.
    crashes: u32,
}

/// Up to this number, link states are stored without checking whether they are still needed.
pub(super) const MIN_PRUNE_SIZE: usize = 1024;

#[derive(Clone, Default)]
pub(super) struct LinkQueues {
    pub(super) link_states: BTreeMap<(u32, u32), LinkState>,
    /// If there are more link states than this, those of idle links are removed.
    prune_above: usize,
    /// How many times the link states of each node were reset by a crash.
    link_resets: BTreeMap<u32, u32>,
}

impl LinkQueues {
    /// From `time` on, no message waits for those that were sent so far.
    pub(super) fn empty_by(&mut self, time: Time) {
        for state in self.link_states.values_mut() {
            (state.free_at, state.last_arrival) = (state.free_at.min(time), state.last_arrival.min(time));
        }
    }

    /// Adds the wait to the fate of a message. On a link with a capacity, sending it `takes` time.
    pub(super) fn pass(&mut self, envelope: &Envelope, fifo: bool, takes: Option<Span>, fate: Fate) -> Fate {
        self.prune(envelope.sent);
        let ends = (envelope.from.word() as u32, envelope.to.word() as u32);
        let crashes = self.crashes_of(ends.0) + self.crashes_of(ends.1);
        let state = self.link_states.entry(ends).or_default();
        if state.crashes != crashes {
            *state = LinkState { crashes, ..LinkState::default() };
        }
        let mut wait = |delay: Span| {
            let mut arrives = envelope.sent + delay;
            if let Some(takes) = takes {
                let starts = state.free_at.max(envelope.sent);
                state.free_at = starts + takes;
                arrives = arrives + state.free_at.since(envelope.sent);
            }
            if fifo {
                arrives = arrives.max(state.last_arrival);
                state.last_arrival = arrives;
            }
            arrives.since(envelope.sent)
        };
        match fate {
            Fate::Deliver(delay) => Fate::Deliver(wait(delay)),
            Fate::Twice(first, second) => Fate::Twice(wait(first), wait(second)),
            Fate::Lost | Fate::Cut => fate,
        }
    }

    /// Empties the links from and to a node.
    pub(super) fn reset(&mut self, node: NodeId) {
        if !self.link_states.is_empty() {
            *self.link_resets.entry(Endpoint::Node(node).word() as u32).or_default() += 1;
        }
    }

    fn crashes_of(&self, end: u32) -> u32 {
        self.link_resets.get(&end).copied().unwrap_or(0)
    }

    /// Removes the states of idle links, which are like new ones. This runs each time the number of states has doubled,
    /// which bounds the memory they take.
    fn prune(&mut self, now: Time) {
        if self.link_states.len() > self.prune_above.max(MIN_PRUNE_SIZE) {
            self.link_states.retain(|_, state| state.free_at > now || state.last_arrival > now);
            self.prune_above = 2 * self.link_states.len();
        }
    }
}
