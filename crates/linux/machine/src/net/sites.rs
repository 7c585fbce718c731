//! Names the calls on a socket by the port of the server, so that both sides of a connection have the same sites.

use std::net::SocketAddr;

use libc::c_int;
use seedstorm_model::process::site::{Call, Site};

use super::Sockets;
use super::socket::{Datagrams, Kind};

impl Sockets {
    /// The site of a call on a socket. `sent` is the data that the call sends, and `to` the address that it names.
    #[must_use]
    pub fn site(&self, fd: c_int, call: Call, sent: &[u8], to: Option<SocketAddr>) -> Option<Site> {
        let mut former_port = None;
        let port = match &self.sockets.get(&fd)?.kind {
            Kind::Idle(port) => port.unwrap_or(0),
            Kind::Listener { port, .. } => *port,
            Kind::Stream(key @ (_, is_accepted)) => {
                let [own, peer] = self.connections.get(key)?.ends.ports;
                former_port = Some(own.min(peer));
                if *is_accepted { own } else { peer }
            }
            Kind::Datagrams(socket) => {
                let own = socket.port.unwrap_or(0);
                former_port = Some(socket.peer.map_or(own, |peer| own.min(peer.port())));
                socket.server_port(to).unwrap_or(0)
            }
        };
        Some(Site { former_port: former_port.filter(|&former| former != port), ..Site::on_socket(call, port, sent) })
    }
}

impl Datagrams {
    /// UDP has no `accept`. A socket is a server if it has received a datagram before it contacted anyone, or if it is
    /// not connected and the program has chosen its port, as the members of a gossip protocol do.
    fn server_port(&self, to: Option<SocketAddr>) -> Option<u16> {
        if self.has_received_first || self.has_chosen_port && self.peer.is_none() {
            return self.port;
        }
        to.map(|address| address.port()).or(self.contacted_port).or(self.port)
    }
}
