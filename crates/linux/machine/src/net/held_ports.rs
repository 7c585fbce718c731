//! Connections keep their port in use after their listener is gone: while they are open, and during `TIME_WAIT`.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::Sockets;
use super::address::Way;
use super::socket::Socket;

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

/// The connections in `TIME_WAIT`, with the time at which the last of each kind ends.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct HeldPorts(BTreeMap<Holder, u64>);

impl HeldPorts {
    pub(super) fn add(&mut self, holder: Holder, now: u64) {
        self.0.insert(holder, now + TIME_WAIT);
    }
}

impl Sockets {
    /// Whether a connection keeps a socket from binding this port at this address.
    pub(super) fn is_held(&self, port: u16, socket: &Socket, address: Option<IpAddr>) -> bool {
        let waiting = self.held_ports.0.iter().filter(|&(_, &until)| self.now < until).map(|(&holder, _)| holder);
        let open = self.connections.values().filter_map(|connection| connection.holder());
        waiting.chain(open).any(|holder| {
            let may_share = holder.reuses.into_iter().zip(socket.options.reuses()).any(|(old, new)| old && new);
            holder.port == port && socket.would_hear(address, holder.way) && !may_share
        })
    }

    /// The ports that stay in use if all sockets are closed at this time.
    #[must_use]
    pub fn held_after_kill(&self, now: u64) -> HeldPorts {
        let mut held = self.held_ports.clone();
        let waits = self.connections.values().filter(|connection| connection.would_close_first());
        waits.filter_map(|connection| connection.holder()).for_each(|holder| held.add(holder, now));
        held
    }
}
