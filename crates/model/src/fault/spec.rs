//! The `faults` section of a scenario: which kinds are drawn, how often and how severe, and entries given by hand.
//!
//! Every kind has its own struct with exactly the fields that apply to it, so that a field in the wrong place is an
//! error. The common fields are written once, in a macro. Flattening a common struct would disable the check for
//! unknown fields.

mod budget;
mod kind_spec;
mod machine;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::links::Shape;
use super::{DrawOverride, FaultEntry, MessageOverride, Noise, Target, Unsynced, is_false};
use crate::process::Damage;
use seedstorm_base::distribution::Distribution;
use seedstorm_base::ids::OpId;
use seedstorm_base::rng::{Ratio, Seed, Seeds};
use seedstorm_base::time::Span;

pub use budget::{Budget, Durability};
pub(super) use kind_spec::{FaultForm, KindSpec, LinkHarm};
pub use machine::{DnsSpec, IntervalSpec, KillChildSpec, NewAddressSpec, PreemptSpec, ResetSpec, TerminateSpec};

/// The faults of a scenario: kinds to draw from the seed, and entries given by hand. Both apply.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct Faults {
    /// Draws for each seed a subset of the kinds listed here. Rates, durations and probabilities are drawn too, from a
    /// hundredth of the stated value up to it, and so are the shares of faults that target the leader, of instant
    /// restarts, and of crashes and pauses inside turns.
    #[serde(skip_serializing_if = "is_false")]
    pub swarm: bool,
    /// Makes each kind that is listed here strike in the first half of every run, however short the run is. A run in
    /// which one of them has no effect gets a warning, and a gate in which one never has is vacuous.
    #[serde(skip_serializing_if = "is_false")]
    pub at_least_once: bool,
    /// The share of the seeds of programs and services in which drawn faults begin at system calls and log lines,
    /// instead of at random instants. Default: 50%, and 0% in sweeps. With 0%, there is no guided search either.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub anchored: Option<Ratio>,
    /// Limits on simultaneous faults and on data loss.
    #[serde(skip_serializing_if = "Budget::is_unlimited")]
    pub budget: Budget,
    /// Machines stop and restart.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub crash: Option<CrashSpec>,
    /// Processes crash and restart; all issued writes survive.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kill: Option<KillSpec>,
    /// Several machines stop at one instant.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub power: Option<PowerSpec>,
    /// Machines restart with an empty disk.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wipe: Option<WipeSpec>,
    /// Machines restart with a latent error on their disk.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub damage: Option<DamageSpec>,
    /// Processes are paused.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pause: Option<PauseSpec>,
    /// Turns take longer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub slow: Option<SlowSpec>,
    /// Links are cut.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partition: Option<PartitionSpec>,
    /// Links hold all messages, and release them in order at the end.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clog: Option<ClogSpec>,
    /// Links lose more messages.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub loss: Option<LossSpec>,
    /// Links deliver messages later.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub delay: Option<DelaySpec>,
    /// Links duplicate more messages.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub duplicate: Option<DuplicateSpec>,
    /// A sync fails, which crashes the node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sync_fail: Option<SyncFailSpec>,
    /// Disks are full.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disk_full: Option<DiskFullSpec>,
    /// Both clocks of a node run faster or slower.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub drift: Option<DriftSpec>,
    /// Wall clocks jump.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub jump: Option<JumpSpec>,
    /// Spare nodes boot for the first time, one after another.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start: Option<StartSpec>,
    /// Nodes stop for good, one after another.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retire: Option<RetireSpec>,
    /// Nodes restart with other settings, one after another.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub upgrade: Option<UpgradeSpec>,
    /// Disks finish no sync.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disk_stall: Option<IntervalSpec>,
    /// Programs and services get EIO when they read files.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub read_error: Option<IntervalSpec>,
    /// The file systems of programs and services become read-only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub read_only: Option<IntervalSpec>,
    /// Programs and services get EMFILE instead of new descriptors.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub too_many_files: Option<IntervalSpec>,
    /// Lookups of host names fail, are slow, or return old addresses.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dns: Option<DnsSpec>,
    /// TCP connections are reset, or silently dropped.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reset: Option<ResetSpec>,
    /// Programs get SIGTERM, and SIGKILL after a grace period.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub terminate: Option<TerminateSpec>,
    /// Child processes of programs get SIGKILL.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kill_child: Option<KillChildSpec>,
    /// Machines restart at a new IP address.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub new_address: Option<NewAddressSpec>,
    /// Writes of programs take only a part of their bytes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub short_write: Option<IntervalSpec>,
    /// Calls of programs fail with EINTR instead of waiting.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub interrupt: Option<IntervalSpec>,
    /// Threads of programs stand still between two instructions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub preempt: Option<PreemptSpec>,
    /// More kinds to draw, so that one kind can have several targets or rates: `[{"crash": {…}}, {"crash": {…}}]`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "schema", schemars(with = "Vec<Map<String, Value>>"))]
    pub also: Vec<Faults>,
    /// Entries given by hand.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub timeline: Vec<FaultEntry>,
    /// Messages whose fate is fixed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub messages: Vec<MessageOverride>,
    /// Random draws of nodes whose result is fixed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub draws: Vec<DrawOverride>,
    /// Timers and syncs whose duration is fixed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub waits: Vec<super::WaitOverride>,
    /// Operations of clients that are left out.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub omit: Vec<OpId>,
    /// Odds of fault points in the code (`maybe`), by their names. They hold in every run, and `"0%"` switches a point
    /// off. All other points are on in half of the runs, with the odds that the code states.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub points: BTreeMap<String, Ratio>,
    /// The source of loss, duplication and latency of ordinary messages.
    #[serde(skip_serializing_if = "Noise::is_scenario")]
    pub noise: Noise,
    /// Seeds that replace those derived from the run's seed.
    #[serde(skip_serializing_if = "SeedOverrides::is_empty")]
    pub seeds: SeedOverrides,
    /// Instants at which the run continues with other random draws, as a branch of the guided search does.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub reseeds: Vec<super::Reseed>,
}

/// Replaces any of the four seeds. The others are derived from the run's seed as usual.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct SeedOverrides {
    /// Decides the fault plan and the settings that the scenario leaves open.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub plan: Option<Seed>,
    /// Decides the fate of every message.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub network: Option<Seed>,
    /// Decides the draws of nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node: Option<Seed>,
    /// Decides the operations of clients.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub workload: Option<Seed>,
}

impl SeedOverrides {
    fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Returns `seeds` with these replacements.
    #[must_use]
    pub fn over(&self, seeds: Seeds) -> Seeds {
        Seeds {
            plan: self.plan.unwrap_or(seeds.plan),
            network: self.network.unwrap_or(seeds.network),
            node: self.node.unwrap_or(seeds.node),
            workload: self.workload.unwrap_or(seeds.workload),
        }
    }
}

/// Whether a kind is drawn for the whole cluster or for each node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Per {
    /// One sequence of entries: the next one begins after the last one has ended, on any node.
    #[default]
    Cluster,
    /// An independent sequence of entries for each node.
    Node,
}

impl Per {
    fn is_cluster(&self) -> bool {
        *self == Self::Cluster
    }
}

/// Whether an entry takes effect between a node's turns or inside one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum StrikeSpec {
    /// Between two turns.
    Between,
    /// Inside a turn.
    Inside,
    /// Drawn for each entry.
    #[default]
    Either,
}

/// The direction in which a wall clock jumps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Direction {
    /// Ahead.
    Forward,
    /// Back.
    Backward,
    /// Drawn for each entry.
    #[default]
    Either,
}

/// What drawn entries wait for.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct AfterSpec {
    /// The kind of fact, or `"any repair"`: a node restarts, a pause ends, or a link returns. Programs also have
    /// anchors, such as `"call rename"` and `"new line"`.
    pub fact: String,
    /// How long after the fact an entry begins, drawn for each. Default: at once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plus: Option<Distribution>,
}

pub(super) const fn always() -> Ratio {
    Ratio::ALWAYS
}

pub(super) fn is_always(odds: &Ratio) -> bool {
    *odds == Ratio::ALWAYS
}

macro_rules! spec {
    ($(#[doc = $doc:literal])+ $name:ident { $($(#[$meta:meta])+ $field:ident: $type:ty),* $(,)? }) => {
        $(#[doc = $doc])+
        #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
        #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
        #[serde(deny_unknown_fields)]
        pub struct $name {
            /// Mean time from the end of one entry to the start of the next, which is exponentially distributed.
            pub every: Span,
            /// Whether there is one sequence of entries for the whole cluster, or an independent one for each node.
            #[serde(default, skip_serializing_if = "Per::is_cluster")]
            pub per: Per,
            /// The target. For link faults: the node around which their shape is drawn.
            #[serde(default, skip_serializing_if = "Target::is_any")]
            pub who: Target,
            /// The share of entries that affect `who`, if that is a role or the node of a fact. The others affect any
            /// node.
            #[serde(default = "always", skip_serializing_if = "is_always")]
            pub aimed: Ratio,
            /// Lets each entry wait for the next fact of a kind, so that it falls into what is going on.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            pub after: Option<AfterSpec>,
            $($(#[$meta])+ pub $field: $type),*
        }
    };
}

use spec;

macro_rules! link_spec {
    ($(#[doc = $doc:literal])+ $name:ident, $shapes:literal { $($(#[$meta:meta])+ $field:ident: $type:ty),* $(,)? }) => {
        spec! {
            $(#[doc = $doc])+
            $name {
                /// How long an entry lasts.
                lasts: Distribution,
                /// The shapes to draw from.
                #[serde(default = $shapes)]
                shapes: Vec<Shape>,
                /// Half-period of the shape `flapping`. Default: a tenth of the entry's length.
                #[serde(default, skip_serializing_if = "Option::is_none")]
                flaps: Option<Distribution>,
                $($(#[$meta])+ $field: $type),*
            }
        }
    };
}

fn all_damage() -> Vec<Damage> {
    Damage::ALL.to_vec()
}

fn is_all_damage(what: &[Damage]) -> bool {
    what == Damage::ALL
}

fn partition_shapes() -> Vec<Shape> {
    Shape::PARTITIONS.to_vec()
}

fn all_shapes() -> Vec<Shape> {
    Shape::PARTITIONS.iter().copied().chain([Shape::All]).collect()
}

spec! {
    /// Machines stop: memory, timers and a part of the unsynced writes are lost.
    CrashSpec {
        /// How long the machine is down.
        down: Distribution,
        /// What happens to unsynced writes.
        #[serde(default)]
        unsynced: Unsynced,
        /// Whether it happens between turns or inside one.
        #[serde(default)]
        strike: StrikeSpec,
    }
}

spec! {
    /// Processes crash: memory and timers are lost, all issued writes survive.
    KillSpec {
        /// How long the process is down.
        down: Distribution,
        /// Whether it happens between turns or inside one.
        #[serde(default)]
        strike: StrikeSpec,
    }
}

/// Several machines stop at one instant.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct PowerSpec {
    /// Mean time from the end of one entry to the start of the next, which is exponentially distributed.
    pub every: Span,
    /// Which machines; `"any"` draws a zone, a majority or all of them.
    #[serde(default, skip_serializing_if = "Target::is_any")]
    pub who: Target,
    /// How long they are down.
    pub down: Distribution,
    /// What happens to unsynced writes.
    #[serde(default)]
    pub unsynced: Unsynced,
}

spec! {
    /// Machines stop and restart with an empty disk.
    WipeSpec {
        /// How long the machine is down.
        down: Distribution,
    }
}

spec! {
    /// Machines stop, and their disk has a latent error when they boot again.
    DamageSpec {
        /// How long the machine is down.
        down: Distribution,
        /// What happens to unsynced writes.
        #[serde(default)]
        unsynced: Unsynced,
        /// What can be wrong with the disk afterwards.
        #[serde(default = "all_damage", skip_serializing_if = "is_all_damage")]
        what: Vec<Damage>,
    }
}

spec! {
    /// Processes are paused, while their clock, their input and their disk continue.
    PauseSpec {
        /// For how long.
        lasts: Distribution,
        /// Whether it happens between turns or inside one.
        #[serde(default)]
        strike: StrikeSpec,
    }
}

spec! {
    /// Every turn of a node takes longer.
    SlowSpec {
        /// How long an entry lasts.
        lasts: Distribution,
        /// Additional time for each turn, drawn once for each entry.
        by: Distribution,
    }
}

link_spec! {
    /// Links are cut.
    PartitionSpec, "partition_shapes" {}
}

link_spec! {
    /// Links hold all messages, and release them in order at the end.
    ClogSpec, "partition_shapes" {}
}

link_spec! {
    /// Links lose more messages.
    LossSpec, "all_shapes" {
        /// Probability of a loss, in addition to the network's own.
        odds: Ratio,
    }
}

link_spec! {
    /// Links deliver messages later.
    DelaySpec, "all_shapes" {
        /// Additional delay, drawn for each message.
        by: Distribution,
    }
}

link_spec! {
    /// Links duplicate more messages.
    DuplicateSpec, "all_shapes" {
        /// Probability of a duplicate, in addition to the network's own.
        odds: Ratio,
    }
}

spec! {
    /// The next sync of a disk fails, which crashes the node. Programs and tokio services get an error instead.
    SyncFailSpec {
        /// How long the node is down afterwards.
        down: Distribution,
    }
}

spec! {
    /// A disk is full: every sync fails, and crashes the node. Programs and tokio services get ENOSPC for new
    /// blocks instead.
    DiskFullSpec {
        /// For how long.
        lasts: Distribution,
        /// How long the node is down after each failed sync.
        #[serde(default = "no_time")]
        down: Distribution,
    }
}

const fn no_time() -> Distribution {
    Distribution::Constant(Span::ZERO)
}

spec! {
    /// Both clocks of a node run faster or slower.
    DriftSpec {
        /// For how long.
        lasts: Distribution,
        /// The lowest and the highest change of rate, in millionths; negative is slower. Values are drawn uniformly.
        ppm: [i64; 2],
    }
}

spec! {
    /// The wall clock of a node jumps.
    JumpSpec {
        /// How far.
        by: Distribution,
        /// The direction.
        #[serde(default)]
        direction: Direction,
    }
}

/// Spare nodes boot for the first time, one after another in random order.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct StartSpec {
    /// Mean time from one to the next, which is exponentially distributed.
    pub every: Span,
    /// Which nodes; `"any"` and `"all"` mean every spare node.
    #[serde(default, skip_serializing_if = "Target::is_any")]
    pub who: Target,
    /// Maximum number of nodes. Default: all of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_most: Option<u32>,
}

/// Nodes stop for good, one after another in random order.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct RetireSpec {
    /// Mean time from one to the next, which is exponentially distributed.
    pub every: Span,
    /// Which nodes; `"any"` and `"all"` mean every node.
    #[serde(default, skip_serializing_if = "Target::is_any")]
    pub who: Target,
    /// Maximum number of nodes. Default: a minority of all nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_most: Option<u32>,
}

/// Nodes restart with other settings, one after another in random order, as in a rolling upgrade.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct UpgradeSpec {
    /// Mean time from the restart of one node to the upgrade of the next, which is exponentially distributed.
    pub every: Span,
    /// Which nodes; `"any"` and `"all"` mean every node.
    #[serde(default, skip_serializing_if = "Target::is_any")]
    pub who: Target,
    /// Maximum number of nodes. Default: all of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_most: Option<u32>,
    /// How long a node is down.
    pub down: Distribution,
    /// If this is given, a program gets SIGTERM first, and SIGKILL after this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub grace: Option<Span>,
    /// The settings that change, in the form of the scenario's `params`. All others return to those with which the node
    /// started. Invariants go by those that the scenario states for all nodes.
    #[serde(default, skip_serializing_if = "Map::is_empty")]
    pub params: Map<String, Value>,
}
