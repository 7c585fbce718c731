//! Describes which machines share a network stack, and which ports are published on the simulated host.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::ops::RangeInclusive;

use seedstorm_base::ids::NodeId;

use super::address::Way;

/// Stands for the simulated host. It has an address and a network stack, but it is not a node of the run.
pub const HOST: NodeId = NodeId(0xfffd);

/// A protocol that has ports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Transport {
    /// Connections.
    Tcp,
    /// Datagrams.
    Udp,
}

impl Transport {
    pub(super) fn of(is_stream: bool) -> Self {
        if is_stream { Self::Tcp } else { Self::Udp }
    }
}

/// Consecutive ports of the host that lead to consecutive ports of a machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Forward {
    /// The protocol of the ports.
    pub transport: Transport,
    /// The address of the host that has them, unless all do.
    pub host_ip: Option<IpAddr>,
    /// The ports of the host.
    pub published: RangeInclusive<u16>,
    /// The machine that they lead to.
    pub node: NodeId,
    /// The port there to which the first of them leads.
    pub target: u16,
}

impl Forward {
    /// Whether it applies to this address of the host. All addresses outside of loopback count as the same.
    fn serves(&self, ip: IpAddr) -> bool {
        let ip = ip.to_canonical();
        match self.host_ip {
            None => true,
            Some(own) if own.is_unspecified() => own.is_ipv4() == ip.is_ipv4(),
            Some(own) if ip.is_loopback() => own == ip,
            Some(own) => Way::to(own) == Way::to(ip),
        }
    }
}

/// The shared network stacks and the published ports of a run. They do not change while it lasts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Topology {
    /// The machines without a network stack of their own, each with the owner of the one that it uses, or [`HOST`].
    pub joined: BTreeMap<NodeId, NodeId>,
    /// The published ports. The first entry that matches applies.
    pub forwards: Vec<Forward>,
    /// Whether the host exists. It does if any setting refers to it.
    pub has_host: bool,
}

impl Topology {
    /// The owner of the network stack that a machine uses.
    #[must_use]
    pub fn stack_of(&self, node: NodeId) -> NodeId {
        self.joined.get(&node).copied().unwrap_or(node)
    }

    /// Whether the sockets of a stack may be on another machine than its owner.
    pub(super) fn is_shared(&self, stack: NodeId) -> bool {
        stack == HOST || self.joined.values().any(|&owner| owner == stack)
    }

    /// The machine and the port to which a port at this address of the host leads.
    pub(super) fn forwarded(&self, transport: Transport, ip: IpAddr, port: u16) -> Option<(NodeId, u16)> {
        let applies = |it: &&Forward| it.transport == transport && it.published.contains(&port) && it.serves(ip);
        let forward = self.forwards.iter().find(applies)?;
        Some((forward.node, forward.target + (port - forward.published.start())))
    }
}
