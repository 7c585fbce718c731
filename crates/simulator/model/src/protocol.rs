//! What a protocol defines: its node, its invariants, its clients' workload, its settings and the bugs that can be
//! injected.

use std::fmt;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::explain::{Explanation, RunRecord};
use crate::fault::FaultPlan;
use crate::orchestrator::Orchestrator;
use crate::process::{ClusterLayout, Process};
use crate::property::{ClusterView, Properties};
use crate::view::{Row, ViewedNode};
use crate::workload::{Scripted, Workload};
use seedstorm_base::ids::{NodeId, NodeSet, Voters};
use seedstorm_base::json;
use seedstorm_base::rng::RandomSource;
use seedstorm_base::time::Span;
pub use seedstorm_derive::Bugs;

pub mod convergence_bound;
mod explorable;
mod timeout;

pub use crate::property::GivenUp;
#[doc(hidden)]
pub use explorable::Copier;
pub use explorable::Explorable;
pub use timeout::{Needed, Timeout};

/// The configuration that all nodes of a protocol share.
pub type ConfigOf<P> = <<P as Protocol>::Node as Process>::Config;

/// The protocol's own workload settings, in addition to those that every protocol's clients share.
pub type WorkloadParams<P> = <<P as Protocol>::Workload as Workload<<P as Protocol>::Node>>::Params;

/// The JSON schemas of a protocol's settings.
#[derive(Clone, Debug)]
pub struct Schemas {
    /// Schema of the settings under `params`.
    pub params: Value,
    /// Schema of the protocol's own settings under `workload`.
    pub workload: Value,
}

impl Schemas {
    /// Derives both schemas from these types.
    #[cfg(feature = "schema")]
    #[must_use]
    pub fn of<P: schemars::JsonSchema, W: schemars::JsonSchema>() -> Self {
        Self { params: json::schema_of::<P>(), workload: json::schema_of::<W>() }
    }
}

/// What commands and kernel know about a protocol apart from its types. It is a value, so a program can also read it
/// from a file or ask a service for it.
#[derive(Clone, Copy, Debug, Default)]
pub struct ProtocolInfo {
    /// [`Protocol::NAME`].
    pub name: &'static str,
    /// [`Protocol::ABOUT`].
    pub about: &'static str,
    /// [`Protocol::GROUPS`].
    pub groups: &'static [&'static str],
    /// [`Protocol::BUGS`].
    pub bugs: &'static [BugInfo],
    /// [`Protocol::ROLES`].
    pub roles: &'static [&'static str],
    /// [`Protocol::FACTS`].
    pub facts: &'static [&'static str],
    /// [`Protocol::MESSAGES`].
    pub messages: &'static [&'static str],
    /// [`Protocol::SOMETIMES`].
    pub sometimes: &'static [&'static str],
    /// [`Protocol::PROGRESS_FACTS`].
    pub progress_facts: &'static [&'static str],
    /// [`Protocol::LEADER_ROLE`].
    pub leader_role: Option<&'static str>,
    /// [`Protocol::ELECTED_FACT`].
    pub elected_fact: &'static str,
    /// [`Protocol::COMMITTED_FACT`].
    pub committed_fact: &'static str,
    /// [`Protocol::OPERATION_FACT`].
    pub operation_fact: &'static str,
    /// [`Protocol::CLIENTS_ARE_NODES`].
    pub clients_are_nodes: bool,
    /// Whether its [workload](Protocol::Workload) has operations for clients.
    pub has_clients: bool,
    /// Whether its nodes can keep anything on their [disks](Process::Disk).
    pub has_disk: bool,
}

/// A protocol that the simulator can run.
pub trait Protocol: 'static {
    /// Its node.
    type Node: Process;
    /// Its invariants: a tuple of properties.
    type Checks: Properties<Self::Node>;
    /// The operations that its clients send.
    type Workload: Workload<Self::Node>;
    /// Its settings, under `params` in a scenario. Use `#[serde(deny_unknown_fields, default)]`, so that a misspelt
    /// setting is an error instead of being ignored.
    type Params: Serialize + DeserializeOwned + Default;

    /// Its name in scenario files.
    const NAME: &'static str;
    /// One-sentence description.
    const ABOUT: &'static str;
    /// The names of its groups of nodes. `"nodes": 5` puts all five into the first group. A last name `"*"` lets a
    /// scenario add groups of its own, which follow in the order of their names.
    const GROUPS: &'static [&'static str] = &["replica"];
    /// Bugs that can be injected into it.
    const BUGS: &'static [BugInfo] = &[];
    /// The roles that its nodes report through [`status`](Process::status). Faults can target them.
    const ROLES: &'static [&'static str] = &[];
    /// The kinds of fact that its nodes report, in snake case. Faults can be triggered by them.
    const FACTS: &'static [&'static str] = &[];
    /// The kinds of message that its nodes send to each other, in snake case. A fault plan can fix what happens to
    /// them. If there are none, names of messages in plans are not checked.
    const MESSAGES: &'static [&'static str] = &[];
    /// Settings that all nodes must share. A scenario cannot give one node another value, and an upgrade cannot change
    /// it.
    const SHARED_PARAMS: &'static [&'static str] = &[];
    /// Kinds of fact that should occur at least once in a campaign.
    const SOMETIMES: &'static [&'static str] = &[];
    /// Kinds of fact that show progress. A run without them is reported as empty.
    const PROGRESS_FACTS: &'static [&'static str] = &[];
    /// The role that only one node holds at a time and keeps unless a fault interferes.
    const LEADER_ROLE: Option<&'static str> = None;
    /// The kind of fact that a node reports when it becomes leader. Empty if the protocol has no leader.
    const ELECTED_FACT: &'static str = "";

    /// The kind of fact that a leader reports when it has committed something. A failover lasts until then, or until
    /// the election if this is empty.
    const COMMITTED_FACT: &'static str = "";
    /// The kind of fact that stands for an operation, in protocols without clients. If this is empty, the progress that
    /// a node [reports](Process::status) is the number of operations.
    const OPERATION_FACT: &'static str = "";
    /// Whether clients run on the nodes of the first group, each on its own as far as there are enough. A request then
    /// reaches that node at once and exactly once, as does the reply: the network is between this node and the others.
    const CLIENTS_ARE_NODES: bool = false;
    /// Whether faults spare the nodes of the last group, and their links.
    const SPARES_LAST_GROUP: bool = false;
    /// Whether its orchestrator follows the calls between nodes, so that faults can strike one of them.
    const HAS_REQUEST_FAULTS: bool = false;
    /// The properties that hold only as long as nodes keep what they have synced. A scenario that wipes disks gives
    /// them up, from the first wipe on.
    const NEED_DISKS: &'static [&'static str] = &[];
    /// Whether all runs of a small model can be explored. If the node and the properties derive `Clone` and `Hash`,
    /// set it to [`Explorable::YES`].
    const EXPLORABLE: Explorable<Self::Node, Self::Checks> = Explorable::NO;

    /// The constants above. Override it only if they are not known before the program runs.
    #[must_use]
    fn info() -> ProtocolInfo {
        ProtocolInfo {
            name: Self::NAME,
            about: Self::ABOUT,
            groups: Self::GROUPS,
            bugs: Self::BUGS,
            roles: Self::ROLES,
            facts: Self::FACTS,
            messages: Self::MESSAGES,
            sometimes: Self::SOMETIMES,
            progress_facts: Self::PROGRESS_FACTS,
            leader_role: Self::LEADER_ROLE,
            elected_fact: Self::ELECTED_FACT,
            committed_fact: Self::COMMITTED_FACT,
            operation_fact: Self::OPERATION_FACT,
            clients_are_nodes: Self::CLIENTS_ARE_NODES,
            has_clients: Self::Workload::HAS_OPERATIONS,
            has_disk: size_of::<<Self::Node as Process>::Disk>() > 0,
        }
    }

    /// The nodes of which a majority is needed, according to a node. `None`, the default, stands for the first group.
    #[must_use]
    fn voters(_node: &Self::Node) -> Option<Voters> {
        None
    }

    /// The schemas of its settings, for editors and lists. By default, they are derived from the default values. If the
    /// settings derive `schemars::JsonSchema`, return [`Schemas::of`] instead.
    #[must_use]
    fn schemas() -> Schemas {
        Schemas {
            params: json::schema_by_example(&Self::Params::default()),
            workload: json::schema_by_example(&WorkloadParams::<Self>::default()),
        }
    }

    /// Builds the configuration from these settings.
    ///
    /// # Errors
    /// Returns the invalid setting and the reason.
    fn config(setup: &Setup<'_, Self::Params>) -> Result<ConfigOf<Self>, ParamError>;

    /// Tells a configuration the settings under `workload`, for nodes and properties that depend on them.
    ///
    /// # Errors
    /// Returns the invalid setting, as a path under `workload`, and the reason.
    fn adopt_workload(_config: &mut ConfigOf<Self>, _workload: &WorkloadParams<Self>) -> Result<(), ParamError> {
        Ok(())
    }

    /// Tells a configuration the script of [clients that run on nodes](Self::CLIENTS_ARE_NODES). Returns whether these
    /// nodes pass each operation on to the node that its `to` names. Otherwise a script must not name another node.
    #[doc(hidden)]
    fn adopt_script(_config: &mut ConfigOf<Self>, _script: &[Scripted]) -> bool {
        false
    }

    /// Lets all configurations learn about each other. `place_of` says with which of them a node starts.
    ///
    /// # Errors
    /// Returns the invalid setting, as a path in the scenario, and the reason.
    #[doc(hidden)]
    fn link_configs(_all: &mut [&mut ConfigOf<Self>], _place_of: &dyn Fn(NodeId) -> usize) -> Result<(), ParamError> {
        Ok(())
    }

    /// The orchestrator of a run. Only protocols whose nodes [have sockets](Process::HAS_SOCKETS) can have one.
    #[doc(hidden)]
    fn orchestrator(_config: &ConfigOf<Self>, _plan: &FaultPlan) -> Option<Box<dyn Orchestrator<Self::Node>>> {
        None
    }

    /// Tells a configuration that the run goes on after violations, for nodes that must then cope with what follows.
    fn on_counting(_config: &mut ConfigOf<Self>) {}

    /// Checks the settings against the network, in which almost no message arrives sooner than after `hop`.
    ///
    /// # Errors
    /// Returns the invalid setting and the reason.
    fn check_network(_config: &ConfigOf<Self>, _hop: Span) -> Result<(), ParamError> {
        Ok(())
    }

    /// Settings that are valid, but that contradict each other or a network in which almost no message arrives sooner
    /// than after `hop`. They are named before the first run.
    fn doubts(_config: &ConfigOf<Self>, _hop: Span) -> Vec<ParamError> {
        Vec::new()
    }

    /// The timeouts that must be longer than the network's delays. If some messages are too slow for one of them, the
    /// liveness phase delivers messages sooner. If most are, a failure names the setting.
    fn timeouts(_config: &ConfigOf<Self>) -> Vec<Timeout> {
        Vec::new()
    }

    /// The promises that these settings give up. They are named before the first run, and in reports.
    fn gives_up(_config: &ConfigOf<Self>) -> Vec<GivenUp> {
        Vec::new()
    }

    /// The kinds of fact that these settings declare, besides [`FACTS`](Protocol::FACTS).
    fn own_facts(_config: &ConfigOf<Self>) -> Vec<OwnFact> {
        Vec::new()
    }

    /// The facts and roles that cannot occur under these settings, each with the reason. A scenario that waits for one
    /// of them, or aims at it, is told so before the first run.
    fn ruled_out(_config: &ConfigOf<Self>) -> Vec<(&'static str, &'static str)> {
        Vec::new()
    }

    /// Explains why a safety property was violated in this run. Reports show the result before the evidence and the
    /// events. By default, there is no explanation.
    fn explain(_run: &RunRecord<'_, Self::Node>) -> Option<Explanation> {
        None
    }

    /// Explains why the nodes of the evidence did not recover after the faults stopped. By default, reports describe
    /// their leader, their progress and the requests that still wait.
    fn explain_liveness(_run: &RunRecord<'_, Self::Node>) -> Option<Explanation> {
        None
    }

    /// Adds to the [rows](crate::view) that the cluster view of a report shows of a node, or replaces them. They begin
    /// as the epoch and the progress in its [`status`](Process::status).
    fn view_rows(_node: &ViewedNode<'_, Self::Node>, _rows: &mut Vec<Row>) {}

    /// Chooses the nodes that must make progress after the heal, out of `candidates`. Returns `None` if these are too
    /// few. The choice may depend on what all nodes have on their disks. By default, it is all candidates, if they
    /// contain a majority of the [`voters`](Protocol::voters) that each running node knows.
    fn core(
        _config: &ConfigOf<Self>,
        nodes: ClusterView<'_, Self::Node>,
        candidates: &NodeSet,
        _rng: &mut dyn RandomSource,
    ) -> Option<NodeSet> {
        let able: Voters = candidates.iter().filter(|node| node.0 < Voters::MAX).collect();
        let all: Voters = (0..nodes.count().min(Voters::MAX)).map(NodeId).collect();
        let mut known: Vec<Voters> = nodes.up_nodes().map(|view| Self::voters(view.state).unwrap_or(all)).collect();
        if known.is_empty() {
            known.push(all);
        }
        known.iter().all(|voters| voters.has_majority(able)).then(|| candidates.clone())
    }

    /// The longest time that the healed core may need until it makes progress. It is the default for `settle` in a
    /// scenario. By default, it is a minute.
    fn bound(_config: &ConfigOf<Self>, _healed: &HealedTiming) -> Span {
        Span::secs(60)
    }

    /// Number of operations that nodes request themselves in this time. The default limit of events allows for them.
    fn operations_within(_config: &ConfigOf<Self>, _span: Span) -> u64 {
        0
    }

    /// How long the healed core must stay converged before it counts. A promise about what holds from some time on is
    /// not shown by a single instant.
    fn stability_window(_config: &ConfigOf<Self>) -> Span {
        Span::ZERO
    }

    /// How many nodes may lose synced data and boot all the same, before the protocol's guarantees no longer hold.
    fn tolerated_disk_losses(_config: &ConfigOf<Self>) -> u32 {
        0
    }

    /// How many nodes may stay down because they find their disk damaged, before the protocol can no longer make
    /// progress.
    fn tolerated_damaged_disks(_config: &ConfigOf<Self>) -> u32 {
        0
    }
}

/// What a protocol's configuration is built from.
#[derive(Debug)]
pub struct Setup<'a, T> {
    /// The protocol's settings.
    pub params: &'a T,
    /// The name of the bug to inject; one of [`Protocol::BUGS`].
    pub bug: Option<&'static str>,
    /// The nodes and their groups.
    pub layout: &'a ClusterLayout,
}

/// A kind of fact that a scenario declares.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct OwnFact {
    /// Its name, in snake case.
    pub name: String,
    /// Whether it is worth a note if no run reports it.
    pub is_expected: bool,
}

/// Worst-case timing of a healed core and its clients.
#[derive(Clone, Copy, Debug)]
pub struct HealedTiming {
    /// The longest message delay.
    pub delay: Span,
    /// The longest sync latency.
    pub sync: Span,
    /// The longest duration of a turn.
    pub service: Span,
    /// The largest clock drift, in parts per million.
    pub drift_ppm: u64,
    /// How long a client waits for the answer to one attempt.
    pub timeout: Span,
    /// The longest time that a client waits before it retries after a "busy" answer.
    pub backoff: Span,
    /// How long the phase with faults lasted.
    pub run_for: Span,
    /// Number of clients.
    pub clients: u32,
    /// The largest number of requests that can have reached nodes before the heal, duplicates included.
    pub requests: u64,
}

/// A bug that can be injected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct BugInfo {
    /// Its name in scenario files.
    pub name: &'static str,
    /// What the protocol does wrong, in one sentence.
    pub about: &'static str,
    /// The properties that it may violate first.
    pub breaks: &'static [&'static str],
    /// The settings and faults that are needed to reach it, in one sentence. Empty if it can always be reached.
    pub reached: &'static str,
    /// Where this bug was observed. Empty if that is not known.
    pub source: &'static str,
}

impl BugInfo {
    /// A bug that can always be reached, and that was not observed anywhere else.
    #[must_use]
    pub const fn new(name: &'static str, about: &'static str, breaks: &'static [&'static str]) -> Self {
        Self { name, about, breaks, reached: "", source: "" }
    }
}

/// The bugs of a protocol: the variants of an enum. Derive it, and each bug is described where it is defined:
/// `const BUGS: &'static [BugInfo] = Bug::BUGS;`.
///
/// The first paragraph of a doc comment is [`about`](BugInfo::about), without its full stop and with a small first
/// letter. The [name](BugInfo::name) is that of the variant, in kebab case. The attribute `bug` gives the rest, and may
/// leave out `reached` and `source`.
///
/// ```
/// # extern crate seedstorm_model as seedstorm;
/// use seedstorm::protocol::{Bugs, InjectedBug};
///
/// #[derive(Clone, Copy, PartialEq, Bugs)]
/// enum Bug {
///     /// A node does not write its vote to disk, and may vote again after a restart.
///     #[bug(breaks("one_vote_per_term"), reached = "restarts", source = "akka-raft issue 62")]
///     VoteAmnesia,
///     /// A leader commits entries that are on one disk fewer than a majority.
///     #[bug(breaks("committed_durable", "leader_completeness"))]
///     SmallQuorum,
/// }
///
/// assert_eq!(Bug::BUGS[0].name, "vote-amnesia");
/// assert_eq!(Bug::BUGS[1].about, "a leader commits entries that are on one disk fewer than a majority");
///
/// // In `Protocol::config`, the name is `setup.bug`.
/// let injected_bug = InjectedBug::named(Some("small-quorum"));
/// assert!(injected_bug.is(Bug::SmallQuorum));
/// ```
pub trait Bugs: Copy + PartialEq {
    /// What scenarios and reports say about each variant, in order.
    const BUGS: &'static [BugInfo];

    /// The bug with this name.
    fn named(name: &str) -> Option<Self>;
}

/// The bug that is injected into a run, if any, for the configuration of a protocol's nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InjectedBug<B>(pub Option<B>);

impl<B: Bugs> InjectedBug<B> {
    /// Looks up the name in [`Setup::bug`].
    #[must_use]
    pub fn named(name: Option<&str>) -> Self {
        Self(name.and_then(B::named))
    }

    /// Returns whether this bug is injected.
    #[must_use]
    pub fn is(self, bug: B) -> bool {
        self.0 == Some(bug)
    }
}

/// An invalid setting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParamError {
    /// The setting, as a path under `params`. Empty if the error concerns `nodes`, and `nodes.NAME` if it concerns the
    /// size of a group.
    pub field: String,
    /// What is wrong, and which values are valid.
    pub message: String,
}

impl ParamError {
    /// Creates an error for `field`.
    pub fn new(field: &str, message: impl Into<String>) -> Self {
        Self { field: field.to_owned(), message: message.into() }
    }
}

impl fmt::Display for ParamError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for ParamError {}
