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

/// How links behave.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct NetworkConfig {
    /// One-way latency.
    pub latency: Distribution,
    /// Additional latency of messages of one kind, such as `vote`, or of clients' `request` and `reply`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub extra_latency: BTreeMap<String, Distribution>,
    /// Probability that a message is lost.
    pub loss: Ratio,
    /// The links to which `loss` applies.
    #[serde(skip_serializing_if = "LossOn::is_all")]
    pub loss_on: LossOn,
    /// Probability that a message arrives twice.
    pub duplicate: Ratio,
    /// Whether links deliver messages in order. A crash at either end resets the order.
    pub fifo: bool,
    /// How much one link carries per second: a number of messages, or an amount of data such as `"10MB"`. Further
    /// messages wait in a queue.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub capacity: Option<Capacity>,
    /// Named sets of nodes, such as data centres or racks.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub zones: BTreeMap<String, NodeSet>,
    /// Takes latencies between zones from this cloud. Each zone is then named after one of its regions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub regions: Option<Cloud>,
    /// Latency from one zone to another. It also applies to the way back, unless that is given too.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub zone_latency: BTreeMap<String, BTreeMap<String, Distribution>>,
    /// Links with their own settings.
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

/// The links on which messages are lost.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum LossOn {
    /// All links.
    #[default]
    All,
    /// Links between nodes. What clients see then depends on the protocol alone.
    Nodes,
    /// Links between clients and nodes.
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

/// One directed link with its own settings. If a link is listed several times, the last value of each field counts.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct LinkConfig {
    /// Sender.
    pub from: NodeId,
    /// Receiver.
    pub to: NodeId,
    /// One-way latency.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub latency: Option<Distribution>,
    /// Probability of loss.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub loss: Option<Ratio>,
    /// Probability of duplication.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub duplicate: Option<Ratio>,
    /// How much it carries per second.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub capacity: Option<Capacity>,
    /// Whether the link delivers messages in order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fifo: Option<bool>,
}

/// How disks behave.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct DiskConfig {
    /// How long it takes until a write is synced.
    pub sync: Distribution,
    /// How long a write that no node forces to the disk stays in the page cache.
    pub write_back: Distribution,
    /// The file system of programs and services, which decides what survives a power failure. Default: "ext4".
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

/// How clocks behave without faults. The clocks of a healed core stay within the same bounds.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct ClockConfig {
    /// Each node's clocks run faster or slower by at most this many millionths, drawn per node.
    pub drift_ppm: u64,
    /// Each node's wall clock is ahead or behind by at most this, drawn per node.
    pub offset: Span,
}

/// Service time and inbox of nodes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct NodeConfig {
    /// How long a turn takes.
    pub service: Distribution,
    /// How many inputs wait while a node is busy; further ones are dropped.
    pub inbox: u32,
}

impl Default for NodeConfig {
    fn default() -> Self {
        Self { service: Distribution::ZERO, inbox: 10_000 }
    }
}

/// What happens to the nodes outside the core in the liveness phase.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Outside {
    /// They are cut off from the core in both directions.
    #[default]
    Silent,
    /// They receive nothing from the core, but keep the links into the core that are open at the heal: a deposed leader
    /// may still send heartbeats, and an isolated node may still request votes.
    AsIs,
}

/// Maximum number of events, in total and at one instant. A run that exceeds it counts as endless.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct EventBudget {
    /// In the whole run. By default, this follows from the number of nodes, the length of the run and the number of
    /// operations: several times what a busy protocol needs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub events: Option<u64>,
    /// At one instant.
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
