//! Faults are data. A plan is a list of entries that can be printed, saved, edited, replayed and shrunk one by one. It
//! can also fix single values: the fate of a message, a random draw, or an operation to leave out.
//!
//! A plan is drawn from the seed before the run ([`draw`]), or given explicitly. Targets that are only known during the
//! run, such as the leader or the node of a fact, are resolved by a rule and not at random.

pub mod budget;
pub mod coverage;
pub mod draw;
mod explicit;
mod kind;
pub mod links;
mod overrides;
pub mod request;
pub mod spec;
mod target;
pub mod trigger;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

pub use explicit::{Fault, StrikePoint, Unsynced};
pub use kind::FaultKind;
pub use overrides::{DrawOverride, DrawValue, FixedFate, LinkEnd, MessageOverride, Wait, WaitOverride};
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

    /// This plan with the nodes and the links that its roles have stood for in the `executed` one. Its run is the same.
    #[must_use]
    pub fn with_roles_as_in(mut self, executed: &Self) -> Self {
        for entry in self.timeline.iter_mut().filter(|entry| matches!(entry.who, Target::Role(_))) {
            let Some(resolved) = executed.timeline.iter().find(|it| it.id == entry.id) else { continue };
            entry.who = resolved.who.clone();
            if let Some((links, resolved)) = entry.kind.links_mut().zip(resolved.kind.links()) {
                links.clone_from(resolved);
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
    /// Its `lasts`, or the default of a fault at a request.
    #[must_use]
    pub fn length(&self) -> Option<Span> {
        self.kind
            .request()
            .map_or(self.lasts, |fault| fault.action.default_length().map(|default| self.lasts.unwrap_or(default)))
    }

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
    /// and `"new line"`. Unmodified binaries also have `"test 'NAME'"`, `"test command"`, `"request POST /orders"` and
    /// `"reply COMMIT"`. A test and services can come first, as in `"test 'NAME': app -> db: request INSERT"`.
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

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde requires a reference")]
pub(crate) const fn is_false(flag: &bool) -> bool {
    !*flag
}
