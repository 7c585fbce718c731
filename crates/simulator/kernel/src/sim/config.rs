//! The settings of the simulated world: network, disks, clocks, nodes and phases.

mod capacity;
mod regions;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

pub use capacity::Capacity;
pub use regions::Cloud;
use seedstorm_base::distribution::Distribution;
use seedstorm_base::ids::{Endpoint, NodeId, NodeSet};
use seedstorm_base::rng::Ratio;
use seedstorm_base::time::Span;
use seedstorm_model::process::os::FileSystem;

/// All settings that concern neither the protocol nor the faults.
#[derive(Clone, Debug, PartialEq)]
pub struct WorldConfig {
    /// Links.
    pub network: NetworkConfig,
    /// Disks.
    pub disk: DiskConfig,
    /// Clocks.
    pub clock: ClockConfig,
    /// Service time and inbox of nodes.
    pub node: NodeConfig,
    /// Length of the safety phase.
    pub run_for: Span,
    /// Length of the liveness phase; zero disables it.
    pub settle: Span,
    /// The longest delay of a message within the healed core.
    pub settle_delay: Span,
    /// What happens to the nodes outside the core in that phase.
    pub outside: Outside,
    /// Maximum number of events, in total and at one instant.
    pub budget: EventBudget,
}

/// The latency, loss, bandwidth and topology of the network when no fault is active.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct NetworkConfig {
    /// The one-way latency of a message.
    pub latency: Distribution,
    /// Additional latency by kind of message, such as `vote`. Messages of clients have the kinds `request` and `reply`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub extra_latency: BTreeMap<String, Distribution>,
    /// The probability that a message is lost.
    pub loss: Ratio,
    /// The links to which `network.loss` applies: all links, links between nodes, or links between clients and nodes.
    #[serde(skip_serializing_if = "LossOn::is_all")]
    pub loss_on: LossOn,
    /// The probability that a message arrives twice.
    pub duplicate: Ratio,
    /// Whether links deliver messages in order. A crash at either end resets the order.
    pub fifo: bool,
    /// The bandwidth of each link per second: a number of messages, or an amount of data such as `"10MB"`. Messages
    /// that exceed it wait in a queue.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub capacity: Option<Capacity>,
    /// Named sets of nodes, such as data centres or racks.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub zones: BTreeMap<String, NodeSet>,
    /// Uses the latencies between this cloud provider's regions. Each zone must then be named after a region.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub regions: Option<Cloud>,
    /// The latency from one zone to another, by the names of both zones. It also applies in the opposite direction,
    /// unless that direction has its own value.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub zone_latency: BTreeMap<String, BTreeMap<String, Distribution>>,
    /// Settings for individual directed links, which override those of the whole network.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub links: Vec<LinkConfig>,
}

impl Default for NetworkConfig {
    fn default() -> Self {
        Self {
            latency: Distribution::Uniform(Span::ms(1), Span::ms(10)),
            extra_latency: BTreeMap::new(),
            loss: Ratio::NEVER,
            loss_on: LossOn::All,
            duplicate: Ratio::NEVER,
            fifo: false,
            capacity: None,
            zones: BTreeMap::new(),
            regions: None,
            zone_latency: BTreeMap::new(),
            links: Vec::new(),
        }
    }
}

impl NetworkConfig {
    /// The latency from one zone to another, if it differs from that of other links.
    #[must_use]
    pub fn latency_between(&self, from: &str, to: &str) -> Option<Distribution> {
        let given = |from: &str, to: &str| self.zone_latency.get(from)?.get(to).copied();
        given(from, to).or_else(|| given(to, from)).or_else(|| self.regions?.latency(from, to))
    }
}

/// The links to which `network.loss` applies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum LossOn {
    /// All links lose messages.
    #[default]
    All,
    /// Only links between nodes lose messages, so what clients see depends on the protocol alone.
    Nodes,
    /// Only links between clients and nodes lose messages.
    Clients,
}

impl LossOn {
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde requires a reference")]
    fn is_all(&self) -> bool {
        *self == Self::All
    }

    /// Whether messages between these endpoints can be lost.
    pub(crate) fn applies_to(self, ends: [Endpoint; 2]) -> bool {
        let is_client = ends.iter().any(|end| matches!(end, Endpoint::Client(_)));
        match self {
            Self::All => true,
            Self::Nodes => !is_client,
            Self::Clients => is_client,
        }
    }
}

/// The settings of one directed link. If a link is listed several times, the last value of each field applies.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct LinkConfig {
    /// The node at the sending end of the link.
    pub from: NodeId,
    /// The node at the receiving end of the link.
    pub to: NodeId,
    /// The one-way latency of this link.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub latency: Option<Distribution>,
    /// The probability that this link loses a message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub loss: Option<Ratio>,
    /// The probability that this link delivers a message twice.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub duplicate: Option<Ratio>,
    /// The bandwidth of this link per second: a number of messages, or an amount of data such as `"10MB"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub capacity: Option<Capacity>,
    /// Whether this link delivers messages in order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fifo: Option<bool>,
}

/// The latency and the crash behaviour of disks.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct DiskConfig {
    /// How long it takes to sync a write to disk (the fsync latency).
    pub sync: Distribution,
    /// How long a write stays in the page cache before it is written back, if the node does not sync it.
    pub write_back: Distribution,
    /// The simulated file system, which determines what survives a power failure. Default: `"ext4"`. Only for
    /// unmodified binaries and tokio services.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub model: Option<FileSystem>,
}

impl Default for DiskConfig {
    /// A solid-state disk, under Linux with its usual settings.
    fn default() -> Self {
        Self {
            sync: Distribution::Uniform(Span::us(500), Span::ms(2)),
            write_back: Distribution::Uniform(Span::secs(1), Span::secs(30)),
            model: None,
        }
    }
}

/// The drift and offset of clocks when no fault is active. These bounds also apply in the liveness phase.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct ClockConfig {
    /// The maximum clock drift, in parts per million. Each node gets a random drift up to this, fast or slow.
    pub drift_ppm: u64,
    /// The maximum error of wall clocks. Each node's wall clock is ahead or behind by a random time up to this.
    pub offset: Span,
}

/// How long nodes take to handle an event, and how many events can queue up.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct NodeConfig {
    /// The service time: how long a node takes to handle one event.
    pub service: Distribution,
    /// Maximum number of inputs that can queue up while a node is busy. Further inputs are dropped.
    pub inbox: u32,
}

impl Default for NodeConfig {
    fn default() -> Self {
        Self { service: Distribution::ZERO, inbox: 10_000 }
    }
}

/// How the liveness phase treats the nodes that are not among those that must recover.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Outside {
    /// The other nodes are cut off from the nodes that must recover, in both directions.
    #[default]
    Silent,
    /// The other nodes receive nothing from the nodes that must recover, but can still send to them over the links that
    /// were up when the faults stopped. A deposed leader may still send heartbeats, and an isolated node may still
    /// request votes.
    AsIs,
}

/// Limits on the number of events. A run that exceeds a limit counts as endless.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct EventBudget {
    /// Maximum number of events in the whole run. The default is computed from the number of nodes, the length of the
    /// run and the number of operations, and is several times what a busy protocol needs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub events: Option<u64>,
    /// Maximum number of events at a single instant of virtual time.
    pub per_instant: u64,
}

impl Default for EventBudget {
    fn default() -> Self {
        Self { events: None, per_instant: 1_000_000 }
    }
}

impl EventBudget {
    /// The maximum number of events, unless a scenario states more.
    pub const MAX: u64 = 50_000_000;

    /// The maximum number of events in the whole run.
    #[inline]
    pub(crate) fn total(&self) -> u64 {
        self.events.unwrap_or(Self::MAX)
    }
}
