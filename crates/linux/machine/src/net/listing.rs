//! The state of all sockets, as `ss` and `/proc/net/tcp` show it.

use std::net::SocketAddr;

use libc::c_int;

use super::Sockets;
use super::socket::{Kind, Socket};

/// The numbers that Linux has for the states of TCP.
const ESTABLISHED: u8 = 1;
const SYN_SENT: u8 = 2;
const CLOSE: u8 = 7;
const CLOSE_WAIT: u8 = 8;
const LISTEN: u8 = 10;

/// A socket that has a port.
#[derive(Clone, Copy, Debug)]
pub struct Listed {
    /// Its descriptor.
    pub fd: c_int,
    /// Whether it uses TCP, and not UDP.
    pub is_stream: bool,
    /// Its own address.
    pub local: SocketAddr,
    /// The address that it is connected to.
    pub peer: Option<SocketAddr>,
    /// Linux's number for its state.
    pub state: u8,
}

impl Sockets {
    /// Linux's number for the state of a TCP socket.
    pub(super) fn tcp_state(&self, socket: &Socket) -> Option<u8> {
        Some(match socket.kind {
            Kind::Datagrams(_) => return None,
            Kind::Listener { .. } => LISTEN,
            Kind::Idle(_) => CLOSE,
            Kind::Stream(key) => match self.connections.get(&key).filter(|connection| !connection.has_hung_up()) {
                None => CLOSE,
                Some(connection) if !connection.is_established() => SYN_SENT,
                Some(connection) if connection.has_read_end() => CLOSE_WAIT,
                Some(_) => ESTABLISHED,
            },
        })
    }

    /// The sockets that listen, are connected, or can receive datagrams.
    #[must_use]
    pub fn list(&self) -> Vec<Listed> {
        let listed = |(&fd, socket): (&c_int, &Socket)| {
            let (local, peer) = (self.address(fd, false).ok()?, self.address(fd, true).ok());
            let tcp_state = self.tcp_state(socket);
            let state = tcp_state.unwrap_or(if peer.is_some() { ESTABLISHED } else { CLOSE });
            let is_stream = tcp_state.is_some();
            (local.port() != 0 && tcp_state != Some(CLOSE)).then_some(Listed { fd, is_stream, local, peer, state })
        };
        self.sockets.iter().filter_map(listed).collect()
    }
}
