//! Addresses: node 0 is 10.0.0.1 and `fd00::1`, node 1 is 10.0.0.2 and `fd00::2`, and so on. Each move of a machine
//! adds one to the second byte of its address: 10.1.0.2, or `fd00::1:2`.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use libc::{AF_INET, AF_INET6, c_int};
use seedstorm_base::ids::NodeId;
use seedstorm_model::process::os::Moves;

pub use crate::segment::{Family, Way};

/// The addresses of the first node.
const FIRST: u32 = u32::from_be_bytes([10, 0, 0, 1]);
const FIRST6: u128 = 0xfd00 << 112 | 1;

/// The address of a port of a node.
#[must_use]
pub fn address_of(node: NodeId, port: u16) -> SocketAddr {
    SocketAddr::new(IpAddr::V4(Ipv4Addr::from_bits(FIRST + node.0)), port)
}

/// The address of version 6 of a node.
#[must_use]
pub fn address6_of(node: NodeId) -> Ipv6Addr {
    Ipv6Addr::from_bits(FIRST6 + u128::from(node.0))
}

/// The node that had from the start the address which this one has after these moves. No run has so many nodes.
#[must_use]
pub fn place_after(moves: &Moves, node: NodeId) -> NodeId {
    NodeId(node.0 + ((moves.of(node) % 256) << 16))
}

/// The address of a port of a node after these moves.
#[must_use]
pub fn address_after(moves: &Moves, node: NodeId, port: u16) -> SocketAddr {
    address_of(place_after(moves, node), port)
}

/// The node that has or had the address of this place, and after how many moves.
pub(super) fn owner_of(place: NodeId) -> (NodeId, u32) {
    (NodeId(place.0 & 0xffff), place.0 >> 16)
}

impl Way {
    pub(super) const ALL: [Self; 4] =
        [Self::Network, Self::Network6, Self::Loopback(Family::V4), Self::Loopback(Family::V6)];

    /// The way to an address.
    pub(super) fn to(ip: IpAddr) -> Self {
        let ip = ip.to_canonical();
        match (ip.is_loopback() || ip.is_unspecified(), ip.is_ipv4()) {
            (true, true) => Self::Loopback(Family::V4),
            (true, false) => Self::Loopback(Family::V6),
            (false, true) => Self::Network,
            (false, false) => Self::Network6,
        }
    }

    /// The address of a port of a node that is reached this way.
    pub(super) fn address(self, node: NodeId, port: u16) -> SocketAddr {
        match self {
            Self::Network => address_of(node, port),
            Self::Loopback(Family::V4) => (Ipv4Addr::LOCALHOST, port).into(),
            Self::Loopback(Family::V6) => (Ipv6Addr::LOCALHOST, port).into(),
            Self::Network6 => (address6_of(node), port).into(),
        }
    }
}

/// The [place](place_after) of an address; `me` if the address is local. Whether a node is there is not checked.
pub(super) fn place_at(ip: IpAddr, me: NodeId) -> Option<NodeId> {
    match ip.to_canonical() {
        ip if ip.is_loopback() || ip.is_unspecified() => Some(me),
        IpAddr::V4(ip) => ip.to_bits().checked_sub(FIRST).map(NodeId),
        IpAddr::V6(ip) => ip.to_bits().checked_sub(FIRST6)?.try_into().ok().map(NodeId),
    }
}

impl Family {
    /// The family that a program names by this number.
    #[must_use]
    pub fn of(domain: c_int) -> Option<Self> {
        match domain {
            AF_INET => Some(Self::V4),
            AF_INET6 => Some(Self::V6),
            _ => None,
        }
    }

    /// An address as a socket of this family shows it.
    #[must_use]
    pub fn shown(self, address: SocketAddr) -> SocketAddr {
        match (self, address) {
            (Self::V6, SocketAddr::V4(v4)) => (v4.ip().to_ipv6_mapped(), v4.port()).into(),
            _ => address,
        }
    }
}
