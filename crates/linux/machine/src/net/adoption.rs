//! Takes over the sockets of a program that has started in advance, without a network.

use super::Sockets;
use super::socket::Kind;

impl Sockets {
    /// Whether that program could have bound its ports here, where connections of an earlier one may still hold some.
    #[must_use]
    pub fn can_adopt(&self, other: &Self) -> bool {
        self.sockets.is_empty()
            && other.sockets.values().all(|socket| match socket.kind {
                Kind::Idle(Some(port)) | Kind::Listener { port, .. } => !self.is_held(port, socket, socket.address),
                _ => true,
            })
    }

    /// Takes over its sockets, and their connections with each other.
    pub fn adopt(&mut self, mut other: Self) {
        self.sockets.append(&mut other.sockets);
        self.connections.append(&mut other.connections);
        self.streams.append(&mut other.streams);
        self.sent.append(&mut other.sent);
        self.loopback.connections.append(&mut other.loopback.connections);
        self.misses.append(other.misses);
        self.touched.append(&mut other.touched);
        self.changed.append(&mut other.changed);
        self.arrivals.append(&mut other.arrivals);
        (self.next_port, self.has_news) = (other.next_port, true);
    }
}
