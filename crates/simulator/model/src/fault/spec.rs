//! The `faults` section of a scenario: which kinds are drawn, how often and how severe, and entries given by hand.
//!
//! Every kind has its own struct with exactly the fields that apply to it, so that a field in the wrong place is an
//! error. The common fields are written once, in a macro. Flattening a common struct would disable the check for
//! unknown fields.

mod budget;
mod jitter;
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
pub use jitter::{JitterProfile, JitterSpec};
pub(super) use kind_spec::{FaultForm, KindSpec, LinkHarm};
pub use machine::{DnsSpec, IntervalSpec, KillChildSpec, NewAddressSpec, PreemptSpec, ResetSpec, TerminateSpec};

/// The faults to inject: random faults, configured by kind, and a `timeline` of explicit faults. Both apply.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct Faults {
    /// Enables swarm testing: each seed uses a random subset of the configured kinds of fault, and picks their rates,
    /// durations and probabilities between a hundredth of the configured value and that value. It also picks how often
    /// faults target the leader, nodes restart immediately, and crashes and pauses interrupt an event.
    #[serde(skip_serializing_if = "is_false")]
    pub swarm: bool,
    /// What a swarm leaves as it is stated: kinds of fault such as `"crash"`, `"network.loss"` and
    /// `"network.duplicate"`. `--vary` and `--set` list here what they change.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub swarm_except: Vec<String>,
    /// Injects each configured kind of fault in the first half of every run, however short the run is. A run in which a
    /// kind has no effect gets a warning, and a gate in which a kind never has an effect is vacuous.
    #[serde(skip_serializing_if = "is_false")]
    pub at_least_once: bool,
    /// The fraction of seeds in which random faults begin at anchors (system calls and log lines) instead of at random
    /// times. 0% also turns off guided search. Default: 50%, and 0% in sweeps. Only for unmodified binaries and tokio
    /// services.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub anchored: Option<Ratio>,
    /// Limits on how many nodes faults may make unavailable at the same time, and on how many may lose data.
    #[serde(skip_serializing_if = "Budget::is_unlimited")]
    pub budget: Budget,
    /// Crashes and restarts machines, which lose their memory and some of their unsynced writes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub crash: Option<CrashSpec>,
    /// Kills and restarts processes, which lose their memory. All issued writes survive.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kill: Option<KillSpec>,
    /// Crashes several machines at the same time, as in a power failure.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub power: Option<PowerSpec>,
    /// Crashes machines and restarts them with an empty disk.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wipe: Option<WipeSpec>,
    /// Crashes machines and restarts them with corrupted data on their disks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub damage: Option<DamageSpec>,
    /// Pauses processes, as SIGSTOP does.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pause: Option<PauseSpec>,
    /// Makes nodes take longer to handle each event.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub slow: Option<SlowSpec>,
    /// Partitions the network by cutting links.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partition: Option<PartitionSpec>,
    /// Makes network links hold back all messages, and deliver them in order when the fault ends.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clog: Option<ClogSpec>,
    /// Makes network links lose messages, in addition to `network.loss`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub loss: Option<LossSpec>,
    /// Makes network links delay messages, in addition to `network.latency`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub delay: Option<DelaySpec>,
    /// Makes network links duplicate messages, in addition to `network.duplicate`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub duplicate: Option<DuplicateSpec>,
    /// Fails a disk sync, which crashes the node. Unmodified binaries and tokio services get an error instead.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sync_fail: Option<SyncFailSpec>,
    /// Fills disks, so that syncs fail. Unmodified binaries and tokio services get ENOSPC instead.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disk_full: Option<DiskFullSpec>,
    /// Makes a node's monotonic clock and wall clock run too fast or too slow.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub drift: Option<DriftSpec>,
    /// Makes a node's wall clock jump forward or backward.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub jump: Option<JumpSpec>,
    /// Boots spare nodes for the first time, one after another.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start: Option<StartSpec>,
    /// Stops nodes permanently, one after another.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retire: Option<RetireSpec>,
    /// Restarts nodes with different settings, one after another, as in a rolling upgrade.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub upgrade: Option<UpgradeSpec>,
    /// Stalls disks, so that no sync completes until the fault ends.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disk_stall: Option<IntervalSpec>,
    /// Makes file reads fail with EIO. Only for unmodified binaries and tokio services.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub read_error: Option<IntervalSpec>,
    /// Makes file systems reject changes with EROFS. Only for unmodified binaries and tokio services.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub read_only: Option<IntervalSpec>,
    /// Makes the creation of file descriptors fail with EMFILE. Only for unmodified binaries and tokio services.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub too_many_files: Option<IntervalSpec>,
    /// Makes DNS lookups fail, be slow, or return stale addresses. Only for unmodified binaries and tokio services.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dns: Option<DnsSpec>,
    /// Resets or silently drops TCP connections. Only for unmodified binaries and tokio services.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reset: Option<ResetSpec>,
    /// Sends SIGTERM, and SIGKILL after a grace period. Only for unmodified binaries and tokio services.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub terminate: Option<TerminateSpec>,
    /// Sends SIGKILL to a child process. Only for unmodified binaries and for tokio services with their own processes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kill_child: Option<KillChildSpec>,
    /// Restarts machines with a new IP address. Only for unmodified binaries and tokio services.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub new_address: Option<NewAddressSpec>,
    /// Makes writes accept only some of their bytes. Only for unmodified binaries and for tokio services with their own
    /// processes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub short_write: Option<IntervalSpec>,
    /// Makes blocking system calls fail with EINTR. Only for unmodified binaries and for tokio services with their own
    /// processes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub interrupt: Option<IntervalSpec>,
    /// Suspends a thread between two instructions. Only for unmodified binaries and for tokio services with their own
    /// processes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub preempt: Option<PreemptSpec>,
    /// Delays threads as a busy machine does. Each seed draws where, how often and for how long. Only for unmodified
    /// binaries and for tokio services with their own processes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub jitter: Option<JitterSpec>,
    /// More random faults, so that one kind can have several targets or rates: `[{"crash": {…}}, {"crash": {…}}]`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "schema", schemars(with = "Vec<Map<String, Value>>"))]
    pub also: Vec<Faults>,
    /// Explicit faults, each of which begins at a given time or after a given fact.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub timeline: Vec<FaultEntry>,
    /// Overrides that drop, delay or duplicate particular messages.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub messages: Vec<MessageOverride>,
    /// Overrides that fix the results of particular random choices of nodes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub draws: Vec<DrawOverride>,
    /// Overrides that fix how long particular timers and disk syncs take.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub waits: Vec<super::WaitOverride>,
    /// Client operations to leave out of the run.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub omit: Vec<OpId>,
    /// The probabilities of fault points in the code (`maybe`), by name. They apply in every run, and `"0%"` disables a
    /// point. Each unlisted point is enabled in half of the runs, with the probability that the code gives.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub points: BTreeMap<String, Ratio>,
    /// Whether the random latency, loss and duplication under `network` apply throughout, or stop at a given time.
    #[serde(skip_serializing_if = "Noise::is_scenario")]
    pub noise: Noise,
    /// Separate seeds for the fault plan, the network, the nodes or the workload, in place of the derived ones.
    #[serde(skip_serializing_if = "SeedOverrides::is_empty")]
    pub seeds: SeedOverrides,
    /// Times at which the run switches to a new seed for its random choices, as a branch of the guided search does.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub reseeds: Vec<super::Reseed>,
}

/// Overrides any of the four seeds of a run. The others are derived from the run's seed as usual.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct SeedOverrides {
    /// The seed of the fault plan and of randomized settings.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub plan: Option<Seed>,
    /// The seed that decides whether each message is lost or duplicated, and how long it takes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub network: Option<Seed>,
    /// The seed of the random choices of nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node: Option<Seed>,
    /// The seed of the operations that clients send.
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

/// Whether faults of one kind are scheduled for the whole cluster or for each node separately.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Per {
    /// The cluster has one sequence of faults: each begins after the previous one has ended, on any node.
    #[default]
    Cluster,
    /// Each node has its own, independent sequence of faults.
    Node,
    /// Each node has its own, independent sequence of faults, and the nodes share the rate: `every` is the mean time
    /// from the start of one fault to the start of the next in the whole cluster.
    Spread,
}

impl Per {
    fn is_cluster(&self) -> bool {
        *self == Self::Cluster
    }
}

/// Whether a fault hits a node between two events or while the node handles an event.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum StrikeSpec {
    /// The fault hits between two events.
    Between,
    /// The fault hits while the node handles an event.
    Inside,
    /// Each fault picks `between` or `inside` at random.
    #[default]
    Either,
}

/// The direction in which a wall clock jumps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Direction {
    /// The clock jumps forward.
    Forward,
    /// The clock jumps backward.
    Backward,
    /// Each fault picks a direction at random.
    #[default]
    Either,
}

/// The trigger that each random fault waits for.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct AfterSpec {
    /// The kind of fact that triggers the fault, or `"any repair"` (a node restarts, a pause ends, or a link is
    /// restored). Unmodified binaries and tokio services also have anchors, such as `"call rename"` and `"new line"`.
    pub fact: String,
    /// The delay between the trigger and the fault, sampled for each fault. Default: no delay.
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
            /// Mean time from the end of one fault to the start of the next (exponentially distributed).
            pub every: Span,
            /// Whether the whole cluster has one sequence of these faults, or each node has its own. With `"spread"`,
            /// each node has its own, and `every` is the time between two starts in the whole cluster.
            #[serde(default, skip_serializing_if = "Per::is_cluster")]
            pub per: Per,
            /// The nodes that the fault hits. For a network fault, the node around which the links are chosen.
            #[serde(default, skip_serializing_if = "Target::is_any")]
            pub who: Target,
            /// If `who` is a role or a fact: the fraction of faults that hit that node. The rest hit a random node.
            #[serde(default = "always", skip_serializing_if = "is_always")]
            pub aimed: Ratio,
            /// Makes each fault wait for a trigger, such as the next election, so that it hits ongoing activity.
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
                /// How long each fault lasts.
                lasts: Distribution,
                /// The shapes from which each fault picks the affected links, such as `isolate` or `halves`.
                #[serde(default = $shapes)]
                shapes: Vec<Shape>,
                /// How long a `flapping` fault stays on, and then off. Default: a tenth of the fault's duration.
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
    /// Settings of `crash` faults, in which a machine loses its memory, its timers and some of its unsynced writes.
    CrashSpec {
        /// How long the machine stays down before it restarts.
        down: Distribution,
        /// Which unsynced writes survive the crash.
        #[serde(default)]
        unsynced: Unsynced,
        /// Whether the crash happens between two events or while the node handles an event.
        #[serde(default)]
        strike: StrikeSpec,
    }
}

spec! {
    /// Settings of `kill` faults, in which a process loses its memory and timers. All issued writes survive.
    KillSpec {
        /// How long the process stays down before it restarts.
        down: Distribution,
        /// Whether the crash happens between two events or while the node handles an event.
        #[serde(default)]
        strike: StrikeSpec,
    }
}

/// Settings of `power` faults, in which several machines crash at the same time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct PowerSpec {
    /// Mean time from the end of one power failure to the start of the next (exponentially distributed).
    pub every: Span,
    /// The machines that lose power. With `"any"`, each fault picks a zone, a majority or all machines.
    #[serde(default, skip_serializing_if = "Target::is_any")]
    pub who: Target,
    /// How long the machines stay down before they restart.
    pub down: Distribution,
    /// Which unsynced writes survive the crash.
    #[serde(default)]
    pub unsynced: Unsynced,
}

spec! {
    /// Settings of `wipe` faults, in which a machine crashes and restarts with an empty disk.
    WipeSpec {
        /// How long the machine stays down before it restarts.
        down: Distribution,
    }
}

spec! {
    /// Settings of `damage` faults, in which a machine crashes and restarts with corrupted data on its disk.
    DamageSpec {
        /// How long the machine stays down before it restarts.
        down: Distribution,
        /// Which unsynced writes survive the crash.
        #[serde(default)]
        unsynced: Unsynced,
        /// The kinds of disk corruption from which each fault picks one. Default: all except `truncated`.
        #[serde(default = "all_damage", skip_serializing_if = "is_all_damage")]
        what: Vec<Damage>,
    }
}

spec! {
    /// Settings of `pause` faults, which suspend a process. Its clock and disk keep running, and its input queues up.
    PauseSpec {
        /// How long the process is paused.
        lasts: Distribution,
        /// Whether the pause begins between two events or while the node handles an event.
        #[serde(default)]
        strike: StrikeSpec,
    }
}

spec! {
    /// Settings of `slow` faults, in which a node takes longer to handle each event.
    SlowSpec {
        /// How long the node stays slow.
        lasts: Distribution,
        /// The additional time that the node needs for each event, sampled once per fault.
        by: Distribution,
    }
}

link_spec! {
    /// Settings of `partition` faults, which cut network links.
    PartitionSpec, "partition_shapes" {}
}

link_spec! {
    /// Settings of `clog` faults, in which links hold back all messages and deliver them in order when the fault ends.
    ClogSpec, "partition_shapes" {}
}

link_spec! {
    /// Settings of `loss` faults, in which network links lose messages.
    LossSpec, "all_shapes" {
        /// The probability that a message is lost, in addition to `network.loss`.
        odds: Ratio,
    }
}

link_spec! {
    /// Settings of `delay` faults, in which network links deliver messages late.
    DelaySpec, "all_shapes" {
        /// The additional delay, sampled for each message.
        by: Distribution,
    }
}

link_spec! {
    /// Settings of `duplicate` faults, in which network links duplicate messages.
    DuplicateSpec, "all_shapes" {
        /// The probability that a message is duplicated, in addition to `network.duplicate`.
        odds: Ratio,
    }
}

spec! {
    /// Settings of `sync_fail` faults, in which the next sync of a disk fails and crashes the node. Unmodified binaries
    /// and tokio services get an error instead.
    SyncFailSpec {
        /// How long the node stays down after the failed sync.
        down: Distribution,
    }
}

spec! {
    /// Settings of `disk_full` faults, in which every sync fails and crashes the node. Unmodified binaries and tokio
    /// services instead get ENOSPC when they write new blocks.
    DiskFullSpec {
        /// How long the disk stays full.
        lasts: Distribution,
        /// How long the node stays down after each failed sync.
        #[serde(default = "no_time")]
        down: Distribution,
    }
}

const fn no_time() -> Distribution {
    Distribution::Constant(Span::ZERO)
}

spec! {
    /// Settings of `drift` faults, in which a node's monotonic clock and wall clock run too fast or too slow.
    DriftSpec {
        /// How long the clocks drift.
        lasts: Distribution,
        /// The range from which each fault picks its drift, uniformly, in parts per million. Negative means slower.
        ppm: [i64; 2],
    }
}

spec! {
    /// Settings of `jump` faults, in which a node's wall clock jumps.
    JumpSpec {
        /// How far the wall clock jumps.
        by: Distribution,
        /// Whether the wall clock jumps forward, backward, or in a random direction.
        #[serde(default)]
        direction: Direction,
    }
}

/// Settings of `start` faults, which boot spare nodes for the first time, one after another in random order.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct StartSpec {
    /// Mean time between the starts of two spare nodes (exponentially distributed).
    pub every: Span,
    /// The spare nodes to start. `"any"` and `"all"` both mean every spare node.
    #[serde(default, skip_serializing_if = "Target::is_any")]
    pub who: Target,
    /// Maximum number of spare nodes to start. Default: all of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_most: Option<u32>,
}

/// Settings of `retire` faults, which stop nodes permanently, one after another in random order.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct RetireSpec {
    /// Mean time between the retirements of two nodes (exponentially distributed).
    pub every: Span,
    /// The nodes that may be retired. `"any"` and `"all"` both mean every node.
    #[serde(default, skip_serializing_if = "Target::is_any")]
    pub who: Target,
    /// Maximum number of nodes to retire. Default: a minority of all nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_most: Option<u32>,
}

/// Settings of `upgrade` faults, which restart nodes with different settings, one after another in random order.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct UpgradeSpec {
    /// Mean time from the restart of one node to the upgrade of the next (exponentially distributed).
    pub every: Span,
    /// The nodes to upgrade. `"any"` and `"all"` both mean every node.
    #[serde(default, skip_serializing_if = "Target::is_any")]
    pub who: Target,
    /// Maximum number of nodes to upgrade. Default: all of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_most: Option<u32>,
    /// How long each node stays down during its upgrade.
    pub down: Distribution,
    /// If set, the node first gets SIGTERM, and SIGKILL after this time. Only for unmodified binaries and tokio
    /// services.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub grace: Option<Span>,
    /// The settings that the upgrade changes, in the form of `params`. All other settings revert to the values that the
    /// node started with. Invariants use the settings that the scenario gives for all nodes.
    #[serde(default, skip_serializing_if = "Map::is_empty")]
    pub params: Map<String, Value>,
}
