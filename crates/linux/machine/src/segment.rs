//! What nodes send to each other: the segments of a small TCP, and datagrams.

pub(crate) mod icmp;

use std::fmt::{self, Debug};
use std::num::NonZeroU64;
use std::rc::Rc;

use seedstorm_base::rng::content_hash;
use seedstorm_model::process::capture::{Packet, PacketContent};
use seedstorm_model::process::os::MessagePlace;

/// How a node is reached.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Way {
    /// By the network, with IPv4.
    #[default]
    Network,
    /// By its own loopback interface.
    Loopback(Family),
    /// By the network, with IPv6.
    Network6,
}

impl Way {
    /// Whether it uses IPv6.
    #[must_use]
    pub fn is_of_version_6(self) -> bool {
        matches!(self, Self::Loopback(Family::V6) | Self::Network6)
    }
}

/// The family of a socket.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Family {
    /// IPv4.
    V4,
    /// IPv6.
    V6,
}

/// One direction of a connection. Both have the number that the side that opened it has drawn.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Link {
    /// The number of the connection.
    pub connection: u64,
    /// Drawn by the side that accepted it; 0 until the other one knows it. Late segments of a connection that has ended
    /// can therefore not open it again, as TCP's handshake ensures.
    pub token: u32,
    /// Whether this is the direction from the side that accepted the connection.
    pub is_back: bool,
}

impl Link {
    /// The opposite direction.
    #[must_use]
    pub fn reverse(self) -> Self {
        Self { is_back: !self.is_back, ..self }
    }
}

impl Debug for Link {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let arrow = if self.is_back { '<' } else { '>' };
        write!(f, "{arrow}{:04x}", self.connection >> 48)
    }
}

/// Bytes, shown as text: of an HTTP message, the first line and the body.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Bytes(pub Rc<[u8]>);

/// Number of bytes that are shown.
const SHOWN_BYTES: usize = 1_000;

impl Debug for Bytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let shown = &self.0[..self.0.len().min(SHOWN_BYTES)];
        let text = String::from_utf8_lossy(shown);
        match text.split_once("\r\n\r\n") {
            Some((head, "")) if shown.len() == self.0.len() => f.write_str(head.lines().next().unwrap_or_default()),
            Some((head, body)) => write!(f, "{} {body:?}", head.lines().next().unwrap_or_default()),
            None => write!(f, "{text:?}"),
        }?;
        if shown.len() < self.0.len() { write!(f, "… {} bytes", self.0.len()) } else { Ok(()) }
    }
}

/// What a side has received, and what it still takes. Times are in milliseconds, as TCP's timestamps: from them, the
/// other side learns how long a segment takes, even if it was sent several times.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Progress {
    /// The next segment that it expects. All before have arrived.
    pub next: u32,
    /// Number of further bytes that it takes.
    pub room: u32,
    /// When this was sent.
    pub sent_at: u32,
    /// The same of the newest segment that was in order.
    pub echo: u32,
    /// Whether later segments than the next one have arrived.
    pub has_gap: bool,
}

/// The timestamp of a killed process's FIN. A peer that echoes it has the whole stream.
pub(crate) const LAST_STAMP: u32 = u32::MAX;

/// A message between nodes. Numbers count the segments of one direction; the first has number 0.
#[derive(Clone, PartialEq, Eq, Hash)]
pub enum Segment {
    /// Opens a connection.
    Open {
        /// Its direction.
        link: Link,
        /// The port on this side, and the one on the other.
        ports: [u16; 2],
        /// The way by which it was sent.
        way: Way,
        /// What the sender takes.
        progress: Progress,
    },
    /// Data. Without bytes, it only asks for an answer.
    Data {
        /// Its direction.
        link: Link,
        /// Which segment it is.
        number: u32,
        /// What the sender has received.
        progress: Progress,
        /// The data.
        bytes: Bytes,
        /// Identifies it within the operation of a client that it belongs to, if that is known.
        label: Option<NonZeroU64>,
    },
    /// The sender sends no more.
    End {
        /// Its direction.
        link: Link,
        /// Which segment it is.
        number: u32,
        /// What the sender has received.
        progress: Progress,
    },
    /// The sender has read what the other side has sent: its system, not always its program. The first one accepts the
    /// connection.
    Read {
        /// Its direction.
        link: Link,
        /// What the sender has received.
        progress: Progress,
    },
    /// The sender does not know this connection, or has given it up.
    Reset {
        /// Its direction.
        link: Link,
        /// The number after that of the sender's last segment, or 0 if it only answers a segment. A receiver that
        /// lacks an earlier one answers with an acknowledgement, and waits for the next reset, as in RFC 5961.
        number: u32,
    },
    /// A datagram.
    Datagram {
        /// The port on this side, and the one on the other.
        ports: [u16; 2],
        /// The way by which it was sent.
        way: Way,
        /// The data.
        bytes: Bytes,
    },
    /// No socket took a datagram.
    Unreachable {
        /// The port on this side, and the one that has sent it.
        ports: [u16; 2],
        /// As in the datagram.
        way: Way,
    },
    /// The machine for which an `Open` was meant is switched off.
    HostUnreachable {
        /// The direction from that machine.
        link: Link,
    },
    /// An ICMP echo request or reply.
    Echo {
        /// The way by which it was sent.
        way: Way,
        /// The message, with its ICMP header.
        bytes: Bytes,
    },
}

impl Segment {
    /// The names of the variants in snake case.
    pub const KINDS: &'static [&'static str] =
        &["open", "data", "end", "read", "reset", "datagram", "unreachable", "host_unreachable", "echo"];

    /// Whether it only acknowledges the FIN of a killed process. Linux is in `FIN_WAIT2` then, and sends no reset.
    fn acknowledges_last_end(&self) -> bool {
        matches!(self, Self::Read { progress: Progress { echo: LAST_STAMP, has_gap: false, .. }, .. })
    }

    /// What a machine sends back if the process that this is for has ended.
    #[must_use]
    pub fn answer_for_dead(&self) -> Option<Self> {
        match *self {
            Self::Reset { .. } | Self::Unreachable { .. } | Self::HostUnreachable { .. } => None,
            Self::Datagram { ports: [from, to], way, .. } => Some(Self::Unreachable { ports: [to, from], way }),
            Self::Echo { way, ref bytes } => icmp::reply(way, &bytes.0),
            _ if self.acknowledges_last_end() => None,
            _ => self.link().map(|link| Self::Reset { link: link.reverse(), number: 0 }),
        }
    }

    /// What the network reports if the machine that this is for is switched off.
    #[must_use]
    pub fn answer_for_absent(&self) -> Option<Self> {
        if let Self::Open { link, .. } = self { Some(Self::HostUnreachable { link: link.reverse() }) } else { None }
    }

    /// Where it stands in its connection, or in the operation that it belongs to.
    #[must_use]
    pub fn place(&self) -> Option<MessagePlace> {
        let (kind, link, number) = match *self {
            Self::Data { label: Some(label), .. } => return Some(MessagePlace { key: label.get(), has_data: true }),
            Self::Open { link, .. } => (0_u8, link, 0),
            Self::Data { link, number, .. } | Self::End { link, number, .. } => (1, link, number),
            Self::Read { link, progress } => (2, link, progress.next),
            Self::Reset { link, .. } | Self::HostUnreachable { link } => (3, link, 0),
            Self::Datagram { .. } | Self::Echo { .. } | Self::Unreachable { .. } => return None,
        };
        let key = content_hash(&(kind, link.connection, link.is_back, number));
        Some(MessagePlace { key, has_data: matches!(self, Self::Data { .. }) })
    }

    /// It as a packet, for reports. Echoes and ICMP errors about datagrams are left out.
    #[must_use]
    pub fn packet(&self) -> Option<Packet> {
        let (content, acknowledges) = match self {
            Self::Open { ports, .. } => (PacketContent::Open(*ports), 0),
            Self::Data { number, progress, bytes, .. } if !bytes.0.is_empty() => {
                (PacketContent::Data(*number, Rc::clone(&bytes.0)), progress.next)
            }
            Self::Data { progress, .. } | Self::Read { progress, .. } => {
                (PacketContent::Acknowledgement, progress.next)
            }
            Self::End { number, progress, .. } => (PacketContent::End(*number), progress.next),
            Self::Reset { .. } => (PacketContent::Reset, 0),
            Self::HostUnreachable { .. } => (PacketContent::HostUnreachable, 0),
            Self::Datagram { ports, bytes, .. } => (PacketContent::Datagram(*ports, Rc::clone(&bytes.0)), 0),
            Self::Unreachable { .. } | Self::Echo { .. } => return None,
        };
        let (connection, is_from_server) = self.link().map_or((0, false), |link| (link.connection, link.is_back));
        Some(Packet { connection, is_from_server, acknowledges, content })
    }

    /// The direction that it belongs to, unless it concerns a datagram.
    #[must_use]
    pub fn link(&self) -> Option<Link> {
        match *self {
            Self::Open { link, .. }
            | Self::Data { link, .. }
            | Self::End { link, .. }
            | Self::Read { link, .. }
            | Self::Reset { link, .. }
            | Self::HostUnreachable { link } => Some(link),
            Self::Datagram { .. } | Self::Echo { .. } | Self::Unreachable { .. } => None,
        }
    }
}

impl Debug for Segment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Open { link, ports: [_, to], .. } => write!(f, "Open {link:?} to port {to}"),
            Self::Data { link, number, bytes, .. } => write!(f, "Data {link:?}#{number} {bytes:?}"),
            Self::End { link, number, .. } => write!(f, "End {link:?}#{number}"),
            Self::Read { link, progress: Progress { next, room: 0, .. } } => {
                write!(f, "Read {link:?} before #{next}, no room for more")
            }
            Self::Read { link, progress } => write!(f, "Read {link:?} before #{}", progress.next),
            Self::Echo { bytes, .. } => write!(f, "Echo of ICMP type {}", bytes.0[0]),
            Self::Reset { link, .. } => write!(f, "Reset {link:?}"),
            Self::HostUnreachable { link } => write!(f, "HostUnreachable {link:?}"),
            Self::Datagram { ports: [from, to], bytes, .. } => write!(f, "Datagram {from} to {to} {bytes:?}"),
            Self::Unreachable { ports: [from, to], .. } => write!(f, "Unreachable {from} from {to}"),
        }
    }
}
