//! The state of the Unix sockets that connect a machine to others.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_base::ids::NodeId;

use crate::world::shared_sockets::{Action, LinkId, SocketMessage};

/// A socket object without a descriptor, which stands for a socket of another machine.
#[derive(Clone, Debug)]
pub(crate) struct Relay {
    pub(crate) node: NodeId,
    pub(crate) link: LinkId,
    pub(crate) role: RelayRole,
    /// How many bytes it has sent that the other machine has not reported as read.
    pub(crate) outstanding: usize,
    /// How many of the other machine's bytes were read since the last report.
    pub(crate) read: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RelayRole {
    /// It delivers to this object of its own machine, and ends with it.
    PeerOf(usize),
    /// It takes the datagrams of all local sockets for this object of the other machine.
    DatagramsFor(usize),
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Relays {
    pub(crate) by_object: BTreeMap<usize, Relay>,
    /// The objects of the sockets that were bound in shared volumes.
    pub(crate) bound: BTreeSet<usize>,
    /// The messages of this turn, each with its receiver.
    pub(crate) outbox: Vec<(NodeId, SocketMessage)>,
    /// Whether the machine has passed on its output before.
    pub(crate) has_reported: bool,
}

impl Relays {
    /// The objects of the relays that meet a condition.
    pub(crate) fn matching(&self, condition: impl Fn(&Relay) -> bool) -> Vec<usize> {
        self.by_object.iter().filter(|(_, relay)| condition(relay)).map(|(&object, _)| object).collect()
    }

    pub(crate) fn contains(&self, object: usize) -> bool {
        self.by_object.contains_key(&object)
    }

    /// Sends a message to the other machine, if this object is a relay.
    pub(crate) fn send(&mut self, object: usize, action: Action) {
        if let Some(relay) = self.by_object.get(&object) {
            self.outbox.push((relay.node, SocketMessage { link: relay.link, action }));
        }
    }
}
