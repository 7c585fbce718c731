//! Connections keep their port in use after their listener is gone: while they are open, and during `TIME_WAIT`.
//! Those of a killed process outlive it in the same way.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::address::Way;
use super::socket::Socket;
use super::{NodeId, Segment, Sockets};

/// How long the side that closes first keeps its port, in nanoseconds.
const TIME_WAIT: u64 = 60_000_000_000;

/// An accepted connection, as far as `bind` cares.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Holder {
    pub(super) port: u16,
    pub(super) way: Way,
    /// Whether it has `SO_REUSEADDR`, and `SO_REUSEPORT`.
    pub(super) reuses: [bool; 2],
}

/// What the kernel keeps of connections that no process has any more.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct HeldPorts {
    /// The connections in `TIME_WAIT`, with the time at which the last of each kind ends.
    waiting: BTreeMap<Holder, u64>,
    /// The connections that killed processes have left in `FIN_WAIT2`, which lasts as long, with the time of its end.
    orphans: BTreeMap<u64, u64>,
}

impl HeldPorts {
    pub(super) fn add(&mut self, holder: Holder, now: u64) {
        self.waiting.insert(holder, now + TIME_WAIT);
    }
}

impl Sockets {
    /// Whether a connection keeps a socket from binding this port at this address.
    pub(super) fn is_held(&self, port: u16, socket: &Socket, address: Option<IpAddr>) -> bool {
        let waiting = self.held_ports.waiting.iter().filter(|&(_, &until)| self.now < until).map(|(&holder, _)| holder);
        let open = self.connections.values().filter_map(|connection| connection.holder());
        waiting.chain(open).any(|holder| {
            let may_share = holder.reuses.into_iter().zip(socket.options.reuses()).any(|(old, new)| old && new);
            holder.port == port && socket.would_hear(address, holder.way) && !may_share
        })
    }

    /// What the machine sends after its processes were killed and their sockets closed.
    pub fn take_last_sent(&mut self) -> Vec<(NodeId, Segment)> {
        let mut last = self.take_sent();
        for connection in self.connections.values_mut().filter(|it| !it.ends.is_own) {
            connection.abandon(self.now, &mut last);
        }
        last
    }

    /// Whether an earlier process has left this connection behind.
    pub(super) fn is_orphan(&self, connection: u64) -> bool {
        self.held_ports.orphans.get(&connection).is_some_and(|&until| self.now < until)
    }

    /// The ports that stay in use if all sockets are closed at this time.
    #[must_use]
    pub fn held_after_kill(&self, now: u64) -> HeldPorts {
        let mut held = self.held_ports.clone();
        let waits = self.connections.values().filter(|connection| connection.would_close_first());
        waits.filter_map(|connection| connection.holder()).for_each(|holder| held.add(holder, now));
        held.orphans.retain(|_, until| now < *until);
        held.orphans.extend(self.connections.keys().map(|&(connection, _)| (connection, now + TIME_WAIT)));
        held
    }
}
