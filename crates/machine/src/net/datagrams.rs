//! Datagrams. They arrive whole, or not at all.

use std::net::SocketAddr;

use libc::{ECONNREFUSED, EDESTADDRREQ, EINVAL, EMSGSIZE, EPIPE, c_int};
use seedstorm_base::ids::NodeId;

use super::address::{Way, node_at};
use super::dns;
use super::segment::{Bytes, Segment};
use super::socket::{Datagrams, Kind};
use super::{Answer, Failure, Sockets};

/// Largest payload of a UDP datagram over IPv4.
const DATAGRAM_BYTES: usize = 65_507;
/// Number of datagrams that wait at a socket; further ones are lost.
const DATAGRAMS_WAITING: usize = 256;

impl Sockets {
    /// The socket for datagrams that have come from `source` to this port. One that is connected to the source comes
    /// first; others with `SO_REUSEPORT` share the sources.
    fn receiver(&mut self, port: u16, source: SocketAddr, way: Way) -> Option<(c_int, &mut Datagrams)> {
        let fits = self.sockets.iter_mut().filter(|(_, socket)| socket.hears(way));
        let fits = fits.filter_map(|(&fd, socket)| match &mut socket.kind {
            Kind::Datagrams(it) if it.port == Some(port) && it.peer.is_none_or(|peer| peer == source) => Some((fd, it)),
            _ => None,
        });
        let mut fits: Vec<_> = fits.collect();
        let connected = fits.iter().position(|(_, it)| it.peer.is_some());
        let sender = usize::from(source.port()) + node_at(source.ip(), self.me).map_or(0, NodeId::index);
        Some(fits.swap_remove(connected.or(sender.checked_rem(fits.len()))?))
    }

    pub(super) fn receive_datagram(&mut self, from: NodeId, [source, target]: [u16; 2], way: Way, bytes: Bytes) {
        let address = way.address(from, source);
        let Some((fd, socket)) = self.receiver(target, address, way) else {
            let hosts = self.hosts.as_ref().filter(|_| from == self.me && target == dns::PORT);
            let (ports, response) = ([target, source], hosts.and_then(|hosts| dns::answer(hosts, &bytes.0)));
            let reply = response.map(|bytes| Segment::Datagram { ports, way, bytes: Bytes(bytes.into()) });
            return self.sent.push((from, reply.unwrap_or(Segment::Unreachable { ports, way })));
        };
        if socket.waiting.len() < DATAGRAMS_WAITING {
            socket.waiting.push_back((address, bytes));
            self.note_news(fd);
            if !self.has_served
                && self.requesters.len() < DATAGRAMS_WAITING
                && !self.requesters.contains(&(from, source))
            {
                self.requesters.push((from, source));
            }
        }
    }

    /// A datagram from this node has reached a port without a socket. As on Linux, only a socket that is connected to
    /// it gets an error.
    pub(super) fn receive_unreachable(&mut self, from: NodeId, [there, here]: [u16; 2], way: Way) {
        let address = way.address(from, there);
        if let Some((fd, socket)) = self.receiver(here, address, way)
            && socket.peer.is_some()
        {
            socket.error = Some(ECONNREFUSED);
            self.note_news(fd);
        }
    }

    fn datagrams(&mut self, fd: c_int) -> Result<&mut Datagrams, c_int> {
        match &mut self.socket(fd)?.kind {
            Kind::Datagrams(it) => Ok(it),
            _ => Err(EINVAL),
        }
    }

    /// Says where datagrams go that are sent without an address.
    pub(super) fn connect_datagrams(&mut self, fd: c_int, to: SocketAddr, node: NodeId) -> Result<(), c_int> {
        self.datagrams(fd)?.peer = Some(Way::to(to.ip()).address(node, to.port()));
        self.bind_datagrams(fd).map(|_| ())
    }

    /// The port of a socket for datagrams. It gets one if it has none.
    fn bind_datagrams(&mut self, fd: c_int) -> Result<u16, c_int> {
        if let Some(port) = self.datagrams(fd)?.port {
            return Ok(port);
        }
        let port = self.free_port(false);
        self.datagrams(fd)?.port = Some(port);
        Ok(port)
    }

    pub(super) fn read_datagram(
        &mut self,
        fd: c_int,
        into: &mut [u8],
        peeks: bool,
    ) -> Answer<(usize, Option<SocketAddr>)> {
        let socket = self.datagrams(fd)?;
        let error = socket.error.take();
        let next = match error {
            Some(_) => None,
            None if peeks => socket.waiting.front().cloned(),
            None => socket.waiting.pop_front(),
        };
        self.note_change(fd);
        if let Some(error) = error {
            return Err(error.into());
        }
        let (from, bytes) = next.ok_or(Failure::Wait)?;
        let length = bytes.0.len().min(into.len());
        into[..length].copy_from_slice(&bytes.0[..length]);
        Ok((length, Some(self.socket(fd)?.family.shown(from))))
    }

    /// Sends a datagram, if no address is given to where the socket is connected. One to an address that no node has
    /// is lost, as in a real network.
    pub(super) fn send_datagram(&mut self, fd: c_int, from: &[u8], to: Option<SocketAddr>) -> Result<usize, c_int> {
        let socket = self.datagrams(fd)?;
        if socket.is_shut[1] {
            return Err(socket.error.take().unwrap_or(EPIPE));
        }
        let to = to.or(socket.peer).ok_or(EDESTADDRREQ)?;
        if from.len() > DATAGRAM_BYTES {
            return Err(EMSGSIZE);
        }
        if let Some(error) = socket.error.take() {
            return Err(error);
        }
        let node = self.node_at(to.ip());
        if !self.sockets[&fd].reaches(node == Some(self.me)) {
            return Err(EINVAL);
        }
        let port = self.bind_datagrams(fd)?;
        if let Some(node) = node {
            let (ports, way) = ([port, to.port()], Way::to(to.ip()));
            self.sent.push((node, Segment::Datagram { ports, way, bytes: Bytes(from.into()) }));
        }
        Ok(from.len())
    }
}
