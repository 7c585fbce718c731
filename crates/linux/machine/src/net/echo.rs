//! ICMP echo requests and replies, as `ping` uses them. Other ICMP messages are not simulated.

use std::net::{IpAddr, SocketAddr};

use libc::{EINVAL, c_int};
use seedstorm_base::ids::NodeId;

use super::Sockets;
use super::address::{Family, Way};
use super::datagrams::DATAGRAMS_WAITING;
use super::options::Options;
use super::segment::icmp::{checksum, reply, types, with_checksum};
use super::segment::{Bytes, Segment};
use super::socket::{Datagrams, Kind, Socket};

/// The length of an echo message's header, and the place of its identifier.
const HEADER: usize = 8;
const IDENTIFIER: std::ops::Range<usize> = 4..6;

/// The type of an ICMP socket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Icmp {
    /// `SOCK_DGRAM`. Its port is the identifier of its requests, and it gets only the replies to those.
    Ping,
    /// `SOCK_RAW`. It gets all replies, with their IP header in version 4.
    Raw,
}

/// The segment for a message that a program sends from a socket with this port, unless no machine would answer it.
pub(super) fn request(kind: Icmp, port: u16, way: Way, message: &[u8]) -> Result<Option<Segment>, c_int> {
    let is_request = message.len() >= HEADER && message[..2] == [types(way)[0], 0];
    let mut message = message.to_vec();
    match kind {
        Icmp::Ping if is_request => message[IDENTIFIER].copy_from_slice(&port.to_be_bytes()),
        Icmp::Ping => return Err(EINVAL),
        Icmp::Raw if is_request && (way.is_of_version_6() || checksum(&message) == [0; 2]) => {}
        Icmp::Raw => return Ok(None),
    }
    Ok(Some(with_checksum(way, message)))
}

/// A message as a raw socket gets it.
fn with_ip_header([source, target]: [SocketAddr; 2], message: &Bytes) -> Bytes {
    let (IpAddr::V4(source), IpAddr::V4(target)) = (source.ip(), target.ip()) else { return message.clone() };
    let [high, low] = (20 + message.0.len() as u16).to_be_bytes();
    let fields = [0x45, 0, high, low, 0, 0, 0, 0, 64, libc::IPPROTO_ICMP as u8, 0, 0];
    let mut packet = [&fields[..], &source.octets(), &target.octets()].concat();
    let sum = checksum(&packet);
    packet[10..12].copy_from_slice(&sum);
    packet.extend(message.0.iter());
    Bytes(packet.into())
}

impl Sockets {
    /// Makes an ICMP socket.
    pub fn open_icmp(&mut self, fd: c_int, family: Family, kind: Icmp) {
        let datagrams = Kind::Datagrams(Datagrams { icmp: Some(kind), ..Datagrams::default() });
        self.sockets.insert(fd, Socket::new(family, datagrams, true, Options::of_icmp(family, kind)));
    }

    pub(super) fn receive_echo(&mut self, from: NodeId, way: Way, message: &Bytes) {
        if let Some(reply) = reply(way, &message.0) {
            return self.sent.push((from, reply));
        }
        let ends @ [source, _] = [from, self.me].map(|node| way.address(self.shown_place(node), 0));
        let mut receivers = Vec::new();
        for (&fd, socket) in &mut self.sockets {
            let hears = socket.hears(way) && (socket.family == Family::V6) == way.is_of_version_6();
            let Kind::Datagrams(it) = &mut socket.kind else { continue };
            let packet = match it.icmp {
                _ if !hears || it.waiting.len() >= DATAGRAMS_WAITING => continue,
                Some(Icmp::Raw) if it.peer.is_none_or(|peer| peer.ip() == source.ip()) => with_ip_header(ends, message),
                Some(Icmp::Ping) if it.port.is_some_and(|port| port.to_be_bytes() == message.0[IDENTIFIER]) => {
                    message.clone()
                }
                _ => continue,
            };
            it.waiting.push_back((source, packet));
            receivers.push(fd);
        }
        for fd in receivers {
            self.note_news(fd);
        }
    }
}
