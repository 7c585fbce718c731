//! Faults are data. A plan is a list of entries that can be printed, saved, edited, replayed and shrunk one by one. It
//! can also fix single values: the fate of a message, a random draw, or an operation to leave out.
//!
//! A plan is drawn from the seed before the run ([`draw`]), or given explicitly. Targets that are only known during the
//! run, such as the leader or the node of a fact, are resolved by a rule and not at random.

pub mod budget;
pub mod coverage;
pub mod draw;
mod kind;
pub mod links;
mod overrides;
pub mod spec;
mod target;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::process::Damage;
use crate::process::jitter::Jitter;
use crate::process::os::LookupFault;
pub use kind::FaultKind;
use links::{Links, Shape};
pub use overrides::{DrawOverride, DrawValue, FixedFate, LinkEnd, MessageOverride, Wait, WaitOverride};
use seedstorm_base::distribution::Distribution;
use seedstorm_base::ids::{NodeId, NodeSet, OpId};
use seedstorm_base::rng::{Ratio, RngKey, Seed, Seeds};
use seedstorm_base::time::{Span, Time};
pub use target::Target;

/// Everything besides the scenario that determines a run: the seeds, and the random and explicit faults.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct FaultPlan {
    /// The four seeds.
    pub seeds: Seeds,
    /// Whether the random latency, loss and duplication under `network` apply throughout, or stop at a given time.
    #[serde(default, skip_serializing_if = "Noise::is_scenario")]
    pub noise: Noise,
    /// Limits on simultaneous faults and on data loss.
    #[serde(default, skip_serializing_if = "Budgets::is_unlimited")]
    pub budgets: Budgets,
    /// The node that each client is co-located with, by client number; `null` for a remote client.
    #[serde(default)]
    pub clients: Vec<Option<NodeId>>,
    /// The faults.
    #[serde(default)]
    pub timeline: Vec<FaultEntry>,
    /// Overrides that drop, delay or duplicate particular messages.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub messages: Vec<MessageOverride>,
    /// Overrides that fix the results of particular random choices of nodes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub draws: Vec<DrawOverride>,
    /// Overrides that fix how long particular timers and disk syncs take.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub waits: Vec<WaitOverride>,
    /// Client operations to leave out of the run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub omit: Vec<OpId>,
    /// The fixed probabilities of fault points, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub points: BTreeMap<String, Ratio>,
    /// Switches to a new seed at a given time, to find out what else could have happened from there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reseed: Option<Reseed>,
    /// Times at which the run switches to a new seed. Times after `reseed` are ignored.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reseeds: Vec<Reseed>,
    /// The boot phase that this run shares with other runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub boot: Option<SharedBoot>,
}

/// The boot phase of a run. A separate seed decides what happens to its messages, the random choices of nodes and the
/// latencies of disks. Random faults and client operations begin after it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct SharedBoot {
    /// The time at which the boot phase ends, inclusive.
    pub until: Time,
    /// The boot seed.
    pub seed: Seed,
}

/// Switches to new seeds at a given time. This changes what happens to later messages, the random choices of nodes and
/// clients, and the latencies of disks. The timeline and all earlier choices stay the same, so a message in transit
/// still arrives at its original time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Reseed {
    /// The time of the switch. Other events at exactly this time still use the old seeds.
    pub at: Time,
    /// The seed from which the new seeds are derived. The seed of the fault plan is not replaced.
    pub seed: Seed,
}

impl FaultPlan {
    /// A plan without faults.
    #[must_use]
    pub fn without_faults(seeds: Seeds) -> Self {
        Self {
            seeds,
            noise: Noise::Scenario,
            budgets: Budgets::default(),
            clients: Vec::new(),
            timeline: Vec::new(),
            messages: Vec::new(),
            draws: Vec::new(),
            waits: Vec::new(),
            omit: Vec::new(),
            points: BTreeMap::new(),
            reseed: None,
            reseeds: Vec::new(),
            boot: None,
        }
    }

    /// When the storm begins: after the shared boot, if there is one.
    #[must_use]
    pub fn start(&self) -> Time {
        self.boot.map_or(Time::ZERO, |boot| boot.until)
    }

    /// This plan as it was executed, but its entries wait for what they wait for in `original`. Their places then move
    /// along when other faults are removed.
    #[must_use]
    pub fn waiting_as_in(mut self, original: &[FaultEntry]) -> Self {
        let waiting: BTreeMap<&str, &FaultEntry> =
            original.iter().filter(|entry| entry.after.is_some()).map(|entry| (entry.id.as_str(), entry)).collect();
        for entry in &mut self.timeline {
            if let Some(original) = waiting.get(entry.id.as_str()) {
                (entry.at, entry.after) = (original.at, original.after.clone());
            }
        }
        self
    }

    /// The key for the random draws of one entry. It depends only on the plan seed and the entry's name.
    #[must_use]
    pub fn entry_rng(&self, id: &str) -> RngKey {
        RngKey::new(self.seeds.plan).fold_in_str(id)
    }
}

/// Whether the random latency, loss and duplication under `network` apply throughout, or stop at a given time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Noise {
    /// The settings under `network` apply throughout the run.
    #[default]
    Scenario,
    /// The settings under `network` apply until `from`. After that, every message takes `delay` and none is lost.
    Calm {
        /// The time at which the network becomes calm.
        from: Time,
        /// The latency of every message once the network is calm.
        delay: Span,
    },
}

impl Noise {
    fn is_scenario(&self) -> bool {
        *self == Self::Scenario
    }
}

/// Limits on simultaneous faults and on data loss. Both are off by default.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct Budgets {
    /// Maximum number of nodes that are down, paused or cut off at the same time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub availability: Option<u32>,
    /// Only these nodes may ever lose synced data.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub durability: Option<NodeSet>,
}

impl Budgets {
    fn is_unlimited(&self) -> bool {
        *self == Self::default()
    }
}

/// One explicit fault, from its start to its end. Overlapping faults add up, and the end of one does not end another.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct FaultEntry {
    /// A unique name for the fault, such as `crash-3`. The fault's random choices depend on its name.
    pub id: String,
    /// When the fault begins or, with `after`, when it starts to wait for its trigger. If several numbered faults, such
    /// as `crash-1` and `crash-2`, are waiting for the same fact, only the latest one begins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at: Option<Time>,
    /// A trigger: the fault begins after a node reports this fact.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<AfterFact>,
    /// How long the fault lasts, or how long the node stays down. Default: until the safety phase ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lasts: Option<Span>,
    /// The kind of fault, with its settings.
    pub kind: Fault,
    /// The nodes that the fault hits. For a network fault, the node around which the links are chosen.
    #[serde(default, skip_serializing_if = "Target::is_any")]
    pub who: Target,
}

impl FaultEntry {
    /// Whether its time is postponed by the time for which the test was blocked.
    #[must_use]
    pub fn follows_test(&self) -> bool {
        self.after.as_ref().is_some_and(|after| after.fact == AfterFact::TEST_PROGRESS)
    }

    /// Its name without its number. Drawn entries that have it in common follow one another.
    #[must_use]
    pub fn sequence(&self) -> &str {
        let numbered = self.id.rsplit_once('-').filter(|(_, number)| number.parse::<u64>().is_ok());
        numbered.map_or(&self.id, |(name, _)| name)
    }

    /// Whether it watches this node for its anchor: its targets, or all nodes if these are not known beforehand.
    #[must_use]
    pub fn watches(&self, node: NodeId) -> bool {
        !matches!(&self.who, Target::Nodes(nodes) if !nodes.is_empty() && !nodes.contains(node))
    }
}

/// The trigger of an explicit fault: the fault begins after a node reports a fact.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct AfterFact {
    /// The kind of fact that triggers the fault: the first identifier of its `Debug` output, in snake case. All
    /// protocols have `"any repair"` (a node restarts, a pause ends, or a link is restored). Unmodified binaries and
    /// tokio services also have anchors, such as `"call rename"`, `"return fsync /data/log"`, `"line became leader"`
    /// and `"new line"`.
    pub fact: String,
    /// The delay between the trigger and the fault.
    #[serde(default)]
    pub plus: Span,
    /// Triggers on the n-th fact of this kind, counted from 1. Anchors are counted from when the fault starts to wait.
    #[serde(default = "first", skip_serializing_if = "is_first")]
    pub nth: u64,
}

impl AfterFact {
    /// Stands for a fact in all protocols: a node or a link returns.
    pub const ANY_REPAIR: &'static str = "any repair";
    /// Stands for a fact in applications: the test has got as far as it is at the entry's time without faults.
    pub const TEST_PROGRESS: &'static str = "test progress";
}

const fn first() -> u64 {
    1
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde requires a reference")]
const fn is_first(nth: &u64) -> bool {
    *nth == 1
}

/// The kind of an explicit fault, with its settings.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Fault {
    /// The machine crashes, loses its memory and some unsynced writes, and restarts after `lasts`.
    Crash {
        /// Which unsynced writes survive the crash.
        #[serde(default)]
        unsynced: Unsynced,
        /// Whether the crash happens between two events or while the node handles an event.
        #[serde(default)]
        strike: StrikePoint,
    },
    /// The process crashes and restarts after `lasts`. All issued writes survive.
    Kill {
        /// Whether the crash happens between two events or while the node handles an event.
        #[serde(default)]
        strike: StrikePoint,
    },
    /// Several machines crash at the same time and restart after `lasts`.
    Power {
        /// Which unsynced writes survive the crash.
        #[serde(default)]
        unsynced: Unsynced,
    },
    /// The machine crashes and restarts after `lasts` with an empty disk.
    Wipe {},
    /// The machine crashes and restarts after `lasts` with corrupted data on its disk.
    Damage {
        /// Which unsynced writes survive the crash.
        #[serde(default)]
        unsynced: Unsynced,
        /// The kind of disk corruption.
        #[serde(default)]
        what: Damage,
    },
    /// The process is paused for `lasts`.
    Pause {
        /// Whether the pause begins between two events or while the node handles an event, which then takes longer.
        #[serde(default)]
        strike: StrikePoint,
    },
    /// The node takes longer to handle each event.
    Slow {
        /// The additional time that the node needs for each event.
        by: Span,
    },
    /// Network links are cut.
    Partition {
        /// The links that are cut.
        links: Links,
    },
    /// Network links hold back all messages, and deliver them in order when the fault ends.
    Clog {
        /// The links that hold back messages.
        links: Links,
    },
    /// Network links lose messages with an additional probability.
    Loss {
        /// The links that lose messages.
        links: Links,
        /// The probability that a message is lost, in addition to `network.loss`.
        odds: Ratio,
    },
    /// Network links deliver messages with an additional delay.
    Delay {
        /// The links that delay messages.
        links: Links,
        /// The additional delay, sampled for each message.
        by: Distribution,
    },
    /// Network links duplicate messages with an additional probability.
    Duplicate {
        /// The links that duplicate messages.
        links: Links,
        /// The probability that a message is duplicated, in addition to `network.duplicate`.
        odds: Ratio,
    },
    /// The next sync fails and crashes the node, which restarts after `lasts`. Unmodified binaries and tokio services
    /// get an error instead.
    SyncFail {},
    /// The disk is full for `lasts`: every sync fails and crashes the node. Unmodified binaries and tokio services
    /// instead get ENOSPC when they write new blocks.
    DiskFull {
        /// How long the node stays down after each failed sync.
        #[serde(default)]
        down: Span,
    },
    /// The node's monotonic clock and wall clock run too fast or too slow.
    Drift {
        /// The clock drift in parts per million. A negative value makes the clocks slower.
        ppm: i64,
    },
    /// The node's wall clock jumps.
    Jump {
        /// How far the wall clock jumps: forward, or backward if `back` is set.
        by: Span,
        /// Whether the wall clock jumps backward.
        #[serde(default, skip_serializing_if = "is_false")]
        back: bool,
    },
    /// A spare node boots for the first time.
    Start {},
    /// The node stops permanently.
    Retire {},
    /// The process restarts after `lasts` with different settings. A node that is down gets them at its next boot.
    Upgrade {
        /// The settings that the upgrade changes, in the form of `params`. All other settings revert to the values that
        /// the node started with.
        #[serde(default, skip_serializing_if = "Map::is_empty")]
        params: Map<String, Value>,
    },
    /// An `upgrade` in which the program first gets SIGTERM. Only for unmodified binaries and tokio services.
    GracefulUpgrade {
        /// The settings that the upgrade changes, in the form of `params`.
        #[serde(default, skip_serializing_if = "Map::is_empty")]
        params: Map<String, Value>,
        /// How long the program may take to exit after SIGTERM before it gets SIGKILL.
        #[serde(default = "default_grace")]
        grace: Span,
    },
    /// The disk stalls: no sync completes for `lasts`.
    DiskStall {},
    /// For `lasts`, reading a file fails with EIO, unless the file has unsynced changes. Only for unmodified binaries
    /// and tokio services.
    ReadError {},
    /// For `lasts`, every change to a file fails with EROFS. Only for unmodified binaries and tokio services.
    ReadOnly {},
    /// For `lasts`, every system call that creates a file descriptor fails with EMFILE. Only for unmodified binaries
    /// and tokio services.
    TooManyFiles {},
    /// For `lasts`, DNS lookups of other machines go wrong. Only for unmodified binaries and tokio services.
    Dns {
        /// Whether DNS lookups fail, are slow, or return stale addresses.
        #[serde(default)]
        how: LookupFault,
    },
    /// The established TCP connections on some links break. Only for unmodified binaries and tokio services.
    Reset {
        /// The links whose connections break. Default: all links.
        #[serde(default)]
        links: Links,
        /// Whether the connections silently drop all further segments, as when a NAT gateway has forgotten them,
        /// instead of failing with ECONNRESET.
        #[serde(default, skip_serializing_if = "is_false")]
        silent: bool,
        /// The probability that each connection on the affected links breaks.
        #[serde(default = "spec::always", skip_serializing_if = "spec::is_always")]
        odds: Ratio,
    },
    /// The program gets SIGTERM. After it has exited or was killed, it stays down for `lasts` and then restarts. Only
    /// for unmodified binaries and tokio services.
    Terminate {
        /// How long the program may take to exit after SIGTERM before it gets SIGKILL.
        #[serde(default = "default_grace")]
        grace: Span,
    },
    /// A random child process of the program gets SIGKILL. Only for unmodified binaries and for tokio services with
    /// their own processes.
    KillChild {},
    /// The machine stops, and restarts after `lasts` with a new IP address. All issued writes survive. Only for
    /// unmodified binaries and tokio services.
    NewAddress {},
    /// For `lasts`, each write to a file or to a non-blocking socket accepts only some of its bytes. Only for
    /// unmodified binaries and for tokio services with their own processes.
    ShortWrite {},
    /// For `lasts`, `epoll_wait`, `sigtimedwait` and system calls on sockets with a timeout fail with EINTR instead of
    /// blocking, at most once per millisecond in each thread. Only for unmodified binaries and for tokio services with
    /// their own processes.
    Interrupt {},
    /// The thread that reached the anchor, or else the next thread that runs, is suspended for `lasts`. Only for
    /// unmodified binaries and for tokio services with their own processes.
    Preempt {
        /// The number of instructions that the thread executes before it is suspended.
        #[serde(default)]
        instructions: u16,
    },
    /// For `lasts`, threads are delayed at one kind of point. Only for unmodified binaries and for tokio services with
    /// their own processes.
    Jitter(Jitter),
}

/// That of Docker.
const fn default_grace() -> Span {
    Span::secs(10)
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde requires a reference")]
pub(crate) const fn is_false(flag: &bool) -> bool {
    !*flag
}

impl Fault {
    /// The kind under which it is counted.
    #[must_use]
    pub const fn kind(&self) -> FaultKind {
        match self {
            Self::Crash { .. } => FaultKind::Crash,
            Self::Kill { .. } => FaultKind::Kill,
            Self::Power { .. } => FaultKind::Power,
            Self::Wipe {} => FaultKind::Wipe,
            Self::Damage { .. } => FaultKind::Damage,
            Self::Pause { .. } => FaultKind::Pause,
            Self::Slow { .. } => FaultKind::Slow,
            Self::Partition { .. } => FaultKind::Partition,
            Self::Clog { .. } => FaultKind::Clog,
            Self::Loss { .. } => FaultKind::Loss,
            Self::Delay { .. } => FaultKind::Delay,
            Self::Duplicate { .. } => FaultKind::Duplicate,
            Self::SyncFail {} => FaultKind::SyncFail,
            Self::DiskFull { .. } => FaultKind::DiskFull,
            Self::Drift { .. } => FaultKind::Drift,
            Self::Jump { .. } => FaultKind::Jump,
            Self::Start {} => FaultKind::Start,
            Self::Retire {} => FaultKind::Retire,
            Self::Upgrade { .. } | Self::GracefulUpgrade { .. } => FaultKind::Upgrade,
            Self::DiskStall {} => FaultKind::DiskStall,
            Self::ReadError {} => FaultKind::ReadError,
            Self::ReadOnly {} => FaultKind::ReadOnly,
            Self::TooManyFiles {} => FaultKind::TooManyFiles,
            Self::Dns { .. } => FaultKind::Dns,
            Self::Reset { .. } => FaultKind::Reset,
            Self::Terminate { .. } => FaultKind::Terminate,
            Self::KillChild {} => FaultKind::KillChild,
            Self::ShortWrite {} => FaultKind::ShortWrite,
            Self::Interrupt {} => FaultKind::Interrupt,
            Self::Preempt { .. } => FaultKind::Preempt,
            Self::Jitter(_) => FaultKind::Jitter,
            Self::NewAddress {} => FaultKind::NewAddress,
        }
    }

    /// Whether it does not take effect at once, but waits for a turn to interrupt or for a sync to fail.
    #[must_use]
    pub fn is_deferred(&self) -> bool {
        match self {
            Self::SyncFail {} => true,
            Self::Crash { strike, .. } | Self::Kill { strike } | Self::Pause { strike } => {
                *strike != StrikePoint::Between
            }
            _ => false,
        }
    }

    /// Whether it affects the connections within the machines of its target, instead of links between machines.
    #[must_use]
    pub fn is_on_loopback(&self) -> bool {
        self.links().is_some_and(|links| links.shape == Shape::Loopback)
    }

    /// The affected links, if it is a link fault.
    #[must_use]
    pub const fn links(&self) -> Option<&Links> {
        match self {
            Self::Partition { links }
            | Self::Clog { links }
            | Self::Loss { links, .. }
            | Self::Delay { links, .. }
            | Self::Duplicate { links, .. }
            | Self::Reset { links, .. } => Some(links),
            _ => None,
        }
    }

    /// The same, mutable.
    pub const fn links_mut(&mut self) -> Option<&mut Links> {
        match self {
            Self::Partition { links }
            | Self::Clog { links }
            | Self::Loss { links, .. }
            | Self::Delay { links, .. }
            | Self::Duplicate { links, .. }
            | Self::Reset { links, .. } => Some(links),
            _ => None,
        }
    }
}

/// Which unsynced writes survive a machine crash.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Unsynced {
    /// All unsynced writes are lost.
    None,
    /// A random prefix of the unsynced writes survives. For unmodified binaries and tokio services, `disk.model`
    /// determines what can survive.
    #[default]
    Prefix,
    /// All unsynced writes survive.
    All,
    /// In each file, a separate random prefix of the unsynced writes survives. For unmodified binaries and tokio
    /// services, this is the same as `prefix`.
    Independent,
    /// A bit mask of the unsynced writes that survive. The lowest bit stands for the oldest write.
    Only(u64),
}

/// Whether a crash or a pause hits a node between two events or while the node handles an event.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum StrikePoint {
    /// The fault hits between two events.
    #[default]
    Between,
    /// The fault hits while the node handles its next event. A crash lets a random prefix of the event's effects (such
    /// as sends and writes) happen first, and a pause lets none happen. For unmodified binaries and tokio services, a
    /// crash waits for an event in which the node writes or sends.
    Inside,
    /// The fault hits while the node handles its next event, after this many effects (such as sends and writes). A
    /// write that the node waits for counts when it is issued, so it is still unsynced in a crash right after it.
    After(u32),
}
