//! A single socket: what it is, and what it is bound to.

use std::collections::{BTreeMap, VecDeque};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use libc::{IPPROTO_IPV6, IPV6_V6ONLY, SO_REUSEADDR, SO_REUSEPORT, SOL_SOCKET, c_int};
use seedstorm_base::ids::NodeId;

use super::Key;
use super::address::{Family, Way};
use super::echo::Icmp;
use super::options::Options;
use super::segment::Bytes;

/// A socket for datagrams.
#[derive(Clone, Default)]
pub(super) struct Datagrams {
    /// Its type if it uses ICMP instead of UDP.
    pub(super) icmp: Option<Icmp>,
    pub(super) port: Option<u16>,
    /// Whether the program has chosen that port, and not the kernel.
    pub(super) has_chosen_port: bool,
    pub(super) peer: Option<SocketAddr>,
    /// The port that it has last connected or sent to.
    pub(super) contacted_port: Option<u16>,
    /// For each machine and port to which its datagrams were routed, the address that the program has named.
    pub(super) dialled: BTreeMap<(NodeId, u16), SocketAddr>,
    /// Whether a datagram arrived before it connected or sent one.
    pub(super) has_received_first: bool,
    pub(super) waiting: VecDeque<(SocketAddr, Bytes)>,
    /// The error that the program was not told yet.
    pub(super) error: Option<c_int>,
    /// Whether the program reads no more, and writes no more.
    pub(super) is_shut: [bool; 2],
}

#[derive(Clone)]
pub(super) enum Kind {
    /// A new TCP socket, perhaps bound to a port.
    Idle(Option<u16>),
    Listener {
        port: u16,
        waiting: VecDeque<Key>,
        backlog: usize,
    },
    Stream(Key),
    Datagrams(Datagrams),
}

#[derive(Clone)]
pub(super) struct Socket {
    pub(super) family: Family,
    pub(super) kind: Kind,
    pub(super) blocks: bool,
    /// The address that it is bound to, if it is a certain one.
    pub(super) address: Option<IpAddr>,
    /// The address that the program has connected it to, if the connection was routed.
    pub(super) dialled: Option<SocketAddr>,
    /// The events that `epoll` asks for, and the number that it gives them.
    pub(super) interest: Option<(u32, u64)>,
    /// The events that `epoll` was told and that still hold. It is told only what is new.
    pub(super) told: u32,
    /// Whether it is in [`Sockets::changed`](super::Sockets).
    pub(super) has_changed: bool,
    pub(super) options: Options,
    /// Whether its events are recorded in their order.
    pub(super) is_followed: bool,
    /// The id of the process that has last called `accept` on it.
    pub(super) acceptor: Option<u32>,
}

impl Socket {
    pub(super) fn new(family: Family, kind: Kind, blocks: bool, options: Options) -> Self {
        Self {
            family,
            kind,
            blocks,
            address: None,
            dialled: None,
            interest: None,
            told: 0,
            has_changed: false,
            is_followed: false,
            acceptor: None,
            options,
        }
    }

    /// Whether it can be reached by IPv4, and by IPv6, if it is bound to this address.
    fn families(&self, address: Option<IpAddr>) -> [bool; 2] {
        match (self.family, address) {
            (Family::V4, _) | (_, Some(IpAddr::V4(_))) => [true, false],
            (Family::V6, Some(IpAddr::V6(_))) => [false, true],
            (Family::V6, None) => [self.options.number((IPPROTO_IPV6, IPV6_V6ONLY)) == 0, true],
        }
    }

    /// Whether it gets what comes this way.
    pub(super) fn hears(&self, way: Way) -> bool {
        self.would_hear(self.address, way)
    }

    /// The same if it is bound to this address.
    pub(super) fn would_hear(&self, address: Option<IpAddr>, way: Way) -> bool {
        self.families(address)[usize::from(way.is_of_version_6())] && address.is_none_or(|it| Way::to(it) == way)
    }

    /// Whether it can send within its own network stack, or to another. One on the loopback interface reaches no other.
    pub(super) fn reaches(&self, is_own: bool) -> bool {
        is_own || !matches!(self.address.map(Way::to), Some(Way::Loopback(_)))
    }

    /// Whether an option of the level `SOL_SOCKET` is set.
    pub(super) fn has(&self, option: c_int) -> bool {
        self.options.number((SOL_SOCKET, option)) != 0
    }

    /// Whether both cannot have the same port, if this one is bound to `address`.
    pub(super) fn excludes(&self, address: Option<IpAddr>, other: &Self) -> bool {
        let is_near = address.is_none() || other.address.is_none() || address == other.address;
        let both_have = |option: c_int| self.has(option) && other.has(option);
        let may_share =
            both_have(SO_REUSEPORT) || both_have(SO_REUSEADDR) && !matches!(other.kind, Kind::Listener { .. });
        let meets =
            self.families(address).into_iter().zip(other.families(other.address)).any(|(own, other)| own && other);
        is_near && meets && !may_share
    }

    /// Its own address if it has no connection.
    pub(super) fn bound_to(&self, me: NodeId, port: u16) -> SocketAddr {
        match (&self.kind, self.address, self.family) {
            (_, Some(address), _) => (address, port).into(),
            (Kind::Datagrams(Datagrams { peer: Some(peer), .. }), ..) => Way::to(peer.ip()).address(me, port),
            (.., Family::V4) => (Ipv4Addr::UNSPECIFIED, port).into(),
            (.., Family::V6) => (Ipv6Addr::UNSPECIFIED, port).into(),
        }
    }
}
