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
use crate::process::os::LookupFault;
pub use kind::FaultKind;
use links::Links;
pub use overrides::{DrawOverride, DrawValue, FixedFate, LinkEnd, MessageOverride, Wait, WaitOverride};
use seedstorm_base::distribution::Distribution;
use seedstorm_base::ids::{NodeId, NodeSet, OpId};
use seedstorm_base::rng::{Ratio, RngKey, Seed, Seeds};
use seedstorm_base::time::{Span, Time};
pub use target::Target;

/// Everything besides the scenario that determines a run: the seeds, and the faults that were drawn or given by hand.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct FaultPlan {
    /// The four seeds.
    pub seeds: Seeds,
    /// The source of loss, duplication and latency of ordinary messages.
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
    /// Messages whose fate is fixed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub messages: Vec<MessageOverride>,
    /// Random draws of nodes whose result is fixed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub draws: Vec<DrawOverride>,
    /// Timers and syncs whose duration is fixed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub waits: Vec<WaitOverride>,
    /// Operations of clients that are left out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub omit: Vec<OpId>,
    /// Fault points whose odds are fixed, by their names.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub points: BTreeMap<String, Ratio>,
    /// Replaces the random draws from an instant on, to find out what else could have happened from there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reseed: Option<Reseed>,
    /// The instants at which the run continues with other random draws. Those after `reseed` are ignored.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reseeds: Vec<Reseed>,
    /// The beginning that this run has in common with others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub boot: Option<SharedBoot>,
}

/// The beginning of a run, which another seed decides: the fates of messages, the draws of nodes and the latencies of
/// disks. Drawn faults and the operations of clients come after it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct SharedBoot {
    /// Its last instant.
    pub until: Time,
    /// The boot seed.
    pub seed: Seed,
}

/// Replaces the seeds from an instant on. This changes the fates of messages, the draws of nodes, the latencies of
/// disks and the choices of clients. The timeline and all earlier draws stay as they are: a message in transit arrives
/// at its original time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Reseed {
    /// The instant. Other events at this instant still use the old seeds.
    pub at: Time,
    /// The seed from which the new ones are derived. The seed of the plan is not replaced.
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

/// The source of loss, duplication and latency of ordinary messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Noise {
    /// The scenario's distributions.
    #[default]
    Scenario,
    /// The scenario's distributions until an instant. From then on, every message takes the same time and none is lost.
    Calm {
        /// The instant.
        from: Time,
        /// The constant delay.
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

/// One fault with its whole interval. Equal faults stack, and the end of one does not end another.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct FaultEntry {
    /// Its name, such as `crash-3`. The entry's random draws depend on it.
    pub id: String,
    /// When it begins. Together with `after`: from when on it waits for the fact. Of entries that wait like this for
    /// one fact and are numbered, such as `crash-1` and `crash-2`, only the latest begins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at: Option<Time>,
    /// Begins the entry after a fact is reported.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<AfterFact>,
    /// How long it lasts, or how long the node is down. Default: until the safety phase ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lasts: Option<Span>,
    /// The kind of fault, with its settings.
    pub kind: Fault,
    /// The target. For link faults: the node around which their shape is drawn.
    #[serde(default, skip_serializing_if = "Target::is_any")]
    pub who: Target,
}

impl FaultEntry {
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

/// Begins an entry after a fact is reported.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct AfterFact {
    /// The kind of fact: the leading identifier of its `Debug`, in snake case. All protocols have `"any repair"`: a
    /// node restarts, a pause ends, or a link returns. Programs also have anchors, such as `"call rename"`, `"return
    /// fsync /data/log"`, `"line became leader"` and `"new line"`.
    pub fact: String,
    /// How long after the fact.
    #[serde(default)]
    pub plus: Span,
    /// Which fact of this kind, counted from 1. Anchors are counted from when the entry waits.
    #[serde(default = "first", skip_serializing_if = "is_first")]
    pub nth: u64,
}

impl AfterFact {
    /// Stands for a fact in all protocols: a node or a link returns.
    pub const ANY_REPAIR: &'static str = "any repair";
}

const fn first() -> u64 {
    1
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde requires a reference")]
const fn is_first(nth: &u64) -> bool {
    *nth == 1
}

/// What a fault does.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Fault {
    /// The machine stops and restarts after `lasts`.
    Crash {
        /// What happens to unsynced writes.
        #[serde(default)]
        unsynced: Unsynced,
        /// Whether it happens between turns or inside one.
        #[serde(default)]
        strike: StrikePoint,
    },
    /// The process crashes and restarts after `lasts`; all issued writes survive.
    Kill {
        /// Whether it happens between turns or inside one.
        #[serde(default)]
        strike: StrikePoint,
    },
    /// Several machines stop at one instant and restart after `lasts`.
    Power {
        /// What happens to unsynced writes.
        #[serde(default)]
        unsynced: Unsynced,
    },
    /// The machine stops and restarts after `lasts` with an empty disk.
    Wipe {},
    /// The machine stops; its disk is damaged when it boots after `lasts`.
    Damage {
        /// What happens to unsynced writes.
        #[serde(default)]
        unsynced: Unsynced,
        /// What is wrong with the disk.
        #[serde(default)]
        what: Damage,
    },
    /// The process is paused for `lasts`.
    Pause {
        /// Whether it happens between turns or inside one, which then takes longer.
        #[serde(default)]
        strike: StrikePoint,
    },
    /// Every turn takes longer.
    Slow {
        /// By how much.
        by: Span,
    },
    /// Links are cut.
    Partition {
        /// The affected links.
        links: Links,
    },
    /// Links hold all messages, and release them in order at the end.
    Clog {
        /// The affected links.
        links: Links,
    },
    /// Links lose more messages.
    Loss {
        /// The affected links.
        links: Links,
        /// Probability of a loss, in addition to the network's own.
        odds: Ratio,
    },
    /// Links deliver messages later.
    Delay {
        /// The affected links.
        links: Links,
        /// Additional delay, drawn for each message.
        by: Distribution,
    },
    /// Links duplicate more messages.
    Duplicate {
        /// The affected links.
        links: Links,
        /// Probability of a duplicate, in addition to the network's own.
        odds: Ratio,
    },
    /// The next sync fails, which crashes the node; it restarts after `lasts`. Programs and tokio services get an
    /// error.
    SyncFail {},
    /// Every sync fails until `lasts` is over, and crashes the node each time. Programs and tokio services get ENOSPC
    /// for new blocks instead.
    DiskFull {
        /// How long the node is down after each failed sync.
        #[serde(default)]
        down: Span,
    },
    /// Both clocks run faster or slower.
    Drift {
        /// The change of rate, in millionths; negative is slower.
        ppm: i64,
    },
    /// The wall clock jumps.
    Jump {
        /// How far it jumps: forward, or backward if `back` is set.
        by: Span,
        /// Whether it jumps backward.
        #[serde(default, skip_serializing_if = "is_false")]
        back: bool,
    },
    /// A spare node boots for the first time.
    Start {},
    /// A node stops for good.
    Retire {},
    /// The process restarts after `lasts`, with other settings. A node that is down has them when it boots.
    Upgrade {
        /// The settings that change, in the form of the scenario's `params`. All others are those with which the node
        /// started.
        #[serde(default, skip_serializing_if = "Map::is_empty")]
        params: Map<String, Value>,
    },
    /// An `upgrade` in which the program first gets SIGTERM.
    GracefulUpgrade {
        /// The settings that change, as for `upgrade`.
        #[serde(default, skip_serializing_if = "Map::is_empty")]
        params: Map<String, Value>,
        /// How long the program may take to exit before it gets SIGKILL.
        #[serde(default = "default_grace")]
        grace: Span,
    },
    /// The disk finishes no sync until `lasts` is over.
    DiskStall {},
    /// Until `lasts` is over, reading a file fails with EIO, unless the file has changes that are not synced.
    ReadError {},
    /// Until `lasts` is over, each change of a file fails with EROFS.
    ReadOnly {},
    /// Until `lasts` is over, each call that makes a descriptor fails with EMFILE.
    TooManyFiles {},
    /// Lookups of the names of other machines go wrong until `lasts` is over.
    Dns {
        /// What happens to them.
        #[serde(default)]
        how: LookupFault,
    },
    /// The established TCP connections on some links break.
    Reset {
        /// The affected links. Default: all.
        #[serde(default)]
        links: Links,
        /// Whether the connections drop all segments from now on, as behind a gateway that has forgotten them, instead
        /// of failing with ECONNRESET.
        #[serde(default, skip_serializing_if = "is_false")]
        silent: bool,
        /// The probability for each connection.
        #[serde(default = "spec::always", skip_serializing_if = "spec::is_always")]
        odds: Ratio,
    },
    /// The program gets SIGTERM. It restarts `lasts` after it has exited or was killed.
    Terminate {
        /// How long the program may take to exit before it gets SIGKILL.
        #[serde(default = "default_grace")]
        grace: Span,
    },
    /// A random child process of the program gets SIGKILL.
    KillChild {},
    /// The machine stops, and restarts after `lasts` at a new IP address. All issued writes survive.
    NewAddress {},
    /// Until `lasts` is over, each write to a file or to a non-blocking connection takes only a part of its bytes.
    ShortWrite {},
    /// Until `lasts` is over, `epoll_wait`, `sigtimedwait` and calls on sockets with a timeout fail with EINTR
    /// instead of waiting, at most once a millisecond in each thread.
    Interrupt {},
    /// The thread at the anchor, or else the next one that runs, stands still until `lasts` is over.
    Preempt {
        /// How many instructions it executes before.
        #[serde(default)]
        instructions: u16,
    },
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

/// Which unsynced records survive a machine crash.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Unsynced {
    /// None.
    None,
    /// A random prefix. For programs and services, what `disk.model` allows.
    #[default]
    Prefix,
    /// All.
    All,
    /// A random prefix of each file, drawn independently. For programs and services, the same as `prefix`.
    Independent,
    /// Those whose bits are set in this number. The oldest record has the lowest bit.
    Only(u64),
}

/// Whether a crash or a pause happens between a node's turns or inside one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum StrikePoint {
    /// Between two turns.
    #[default]
    Between,
    /// Inside the next turn. Before a crash, a random prefix of the turn's effects happens; before a pause, none. The
    /// crash of a program or a service waits for a turn that writes or sends.
    Inside,
    /// Inside the next turn, after this many of its effects. A write that holds back the rest of its turn counts when
    /// it is issued, so a crash after it finds it unsynced.
    After(u32),
}
