//! Failure detectors based on heartbeats. Each node must find out which of the nodes that it watches are down; silence
//! is its only evidence.
//!
//! A detector has two kinds of guarantee (Chandra and Toueg, "Unreliable Failure Detectors for Reliable Distributed
//! Systems", 1996). *Completeness*: a node that is down is suspected. *Accuracy*: a node that is up is not suspected.
//! If messages can be late or lost, accuracy holds only most of the time. The quality of a detector is therefore
//! measured (Chen, Toueg and Aguilera, "On the Quality of Service of Failure Detectors", 2002): how soon it notices a
//! crash, how often and for how long it is mistaken while no node has crashed, and how many messages it sends.
//!
//! **The detectors.** *Active*: the watcher sends pings and expects each answer within a timeout. *Passive*: the
//! watched node sends heartbeats without being asked. They must arrive by certain instants, which are known (NFD-S) or
//! estimated (NFD-E). *Hybrid*: both; a node is suspected only if it is silent on both channels. *φ-accrual*: a silence
//! is rated by how unlikely it is. [`swim`]: each member probes one other at a time and spreads what it learns. Each
//! detector has its own file, which names its paper.
//!
//! **Who watches whom** does not depend on the detector ([`topology`]): every node watches every other node, one
//! monitor watches all others, or each node watches its predecessors in a ring.
//!
//! **What a node reports** is a change: it suspects a peer, or trusts it again. After each boot, a node trusts all
//! peers for as long as a detection takes, and does not report that. It keeps nothing on disk, because suspicions from
//! before a crash are useless after it. Heartbeats are numbered by the sender's clock, which a restart does not reset.

mod active;
mod bugs;
pub mod check;
mod config;
mod deadlines;
mod estimated;
mod explain;
mod hybrid;
mod passive;
mod phi;
mod rounds;
pub mod swim;
mod table;
pub mod topology;
mod view_rows;

use config::DetectorConfig;
pub use config::{
    ActiveParams, Arrivals, Clocks, DetectorParams, HeartbeatConfig, HeartbeatParams, HybridParams, PassiveParams,
    PhiParams,
};
use seedstorm_base::ids::NodeSet;
use seedstorm_model::explain::{Explanation, RunRecord};
use seedstorm_model::process::{Io, Names, Never, NodeId, NodeStatus, Process, RandomSource, Shared, Span};
use seedstorm_model::property::ClusterView;
use seedstorm_model::protocol::convergence_bound::on_slowest_clock;
use seedstorm_model::protocol::{BugInfo, HealedTiming, ParamError, Protocol, Setup, Timeout};
use seedstorm_model::view::{Row, ViewedNode};
use seedstorm_model::workload::NoClients;
use swim::{Swim, SwimHeader, Update};

/// Messages between nodes. The number is the sender's round; an answer repeats the number of the ping.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Names)]
pub enum Message {
    /// Heartbeat.
    Beat(u64),
    /// Request for an [`Ack`](Message::Ack).
    Ping(u64),
    /// Answer to a [`Ping`](Message::Ping).
    Ack(u64),
    /// SWIM: request for an answer, from the member that probes or from a helper.
    Probe(Shared<SwimHeader>),
    /// SWIM: answer to a probe, to the member that probes or to a helper that forwards it.
    Answer(Shared<SwimHeader>),
    /// SWIM: request to a helper to probe the target as well.
    Help(Shared<SwimHeader>),
    /// SWIM: attempt to reach a member that the sender considers dead.
    Knock(Shared<SwimHeader>),
    /// SWIM: request of a member that has just booted for all that the receiver knows.
    Join(Shared<SwimHeader>),
    /// SWIM: what the sender knows, with a request for the same.
    State(Shared<SwimHeader>),
    /// SWIM: what the sender knows.
    StateBack(Shared<SwimHeader>),
    /// Lifeguard: report of a helper that the target has not answered it either.
    Silent(Shared<SwimHeader>),
}

/// Timers of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// Send the next heartbeat.
    Beat,
    /// Send the next pings.
    Ask,
    /// Check which peers were silent.
    Judge,
    /// SWIM: begin the next period.
    Period,
    /// SWIM: the ping was not answered in time; ask helpers.
    Unanswered,
    /// Check which peers did not answer pings. Used if heartbeats are checked separately.
    JudgeAsked,
    /// Lifeguard: a member that this one probes for another has been silent for long.
    Silence,
}

/// Facts that nodes report to the invariants.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Names)]
pub enum Fact {
    /// The node suspects that this peer is down.
    Suspected(NodeId),
    /// The node trusts this peer again.
    Trusted(NodeId),
    /// SWIM: the node probes this member in the current period.
    Probed(NodeId),
    /// SWIM: the node sends this message, which carries news.
    Told(Shared<SwimHeader>),
    /// SWIM: the node changes its view of a member to this.
    Learned(Update),
    /// SWIM: the node itself declares this member dead.
    Declared(Update),
    /// Lifeguard: the node has probed this member in vain, and suspects it.
    Unreached(Update),
    /// Lifeguard: the node counts that this member suspects the other one, which shortens its own suspicion unless it
    /// is the first one to be counted.
    Confirmed(Update, NodeId),
}

/// A node that runs one of the detectors.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Heartbeat {
    detector: Detector,
}

/// The state of the configured detector.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Detector {
    Active(active::Active),
    Passive(passive::Passive),
    Estimated(Box<estimated::Estimated>),
    Hybrid(Box<hybrid::Hybrid>),
    Phi(Box<phi::Phi>),
    Swim(Box<Swim>),
}

impl Process for Heartbeat {
    type Config = HeartbeatConfig;
    type Msg = Message;
    type Timer = Timer;
    type Disk = ();
    type Op = Never;
    type Reply = Never;
    type Fact = Fact;

    fn boot(_disk: &(), io: &mut Io<'_, Self>) -> Self {
        let detector = match &io.config().detector_config {
            DetectorConfig::Active(schedule) => Detector::Active(active::Active::boot(*schedule, io)),
            DetectorConfig::Passive(schedule) => Detector::Passive(passive::Passive::boot(*schedule, io)),
            DetectorConfig::Estimated(estimate) => {
                Detector::Estimated(estimated::Estimated::boot(*estimate, io).into())
            }
            DetectorConfig::Hybrid(channels) => Detector::Hybrid(hybrid::Hybrid::boot(*channels, io).into()),
            DetectorConfig::Phi(accrual) => Detector::Phi(phi::Phi::boot(accrual, io).into()),
            DetectorConfig::Swim(params) => Detector::Swim(Swim::boot(params, io).into()),
        };
        Self { detector }
    }

    #[inline]
    fn on_message(&mut self, from: NodeId, message: Message, io: &mut Io<'_, Self>) {
        match (&mut self.detector, &io.config().detector_config) {
            (Detector::Passive(passive), _) => passive.on_message(from, &message, io),
            (Detector::Active(active), _) => active.on_message(from, &message, io),
            (Detector::Estimated(estimated), DetectorConfig::Estimated(estimate)) => {
                estimated.on_message(*estimate, from, &message, io);
            }
            (Detector::Hybrid(hybrid), _) => hybrid.on_message(from, &message, io),
            (Detector::Phi(phi), DetectorConfig::Phi(accrual)) => phi.on_message(accrual, from, &message, io),
            (Detector::Swim(swim), DetectorConfig::Swim(params)) => swim.on_message(params, from, &message, io),
            _ => {}
        }
    }

    #[inline]
    fn on_timer(&mut self, timer: Timer, io: &mut Io<'_, Self>) {
        match (&mut self.detector, &io.config().detector_config) {
            (Detector::Passive(passive), DetectorConfig::Passive(schedule)) => passive.on_timer(*schedule, timer, io),
            (Detector::Active(active), DetectorConfig::Active(schedule)) => active.on_timer(*schedule, timer, io),
            (Detector::Estimated(estimated), DetectorConfig::Estimated(estimate)) => {
                estimated.on_timer(*estimate, timer, io);
            }
            (Detector::Hybrid(hybrid), DetectorConfig::Hybrid(channels)) => hybrid.on_timer(*channels, timer, io),
            (Detector::Phi(phi), DetectorConfig::Phi(accrual)) => phi.on_timer(accrual, timer, io),
            (Detector::Swim(swim), DetectorConfig::Swim(params)) => swim.on_timer(params, timer, io),
            _ => {}
        }
    }

    fn status(&self) -> NodeStatus {
        let watches = match &self.detector {
            Detector::Active(active) => active.watches(),
            Detector::Passive(passive) => passive.watches(),
            Detector::Estimated(estimated) => estimated.watches(),
            Detector::Hybrid(hybrid) => hybrid.watches(),
            Detector::Phi(phi) => phi.watches(),
            Detector::Swim(_) => true,
        };
        NodeStatus { role: if watches { "monitor" } else { "member" }, ..NodeStatus::default() }
    }
}

impl Heartbeat {
    /// The state of the SWIM member, if SWIM is the detector.
    #[must_use]
    pub fn swim(&self) -> Option<&Swim> {
        match &self.detector {
            Detector::Swim(swim) => Some(swim),
            _ => None,
        }
    }

    /// Whether this node, `me`, suspects `peer`. It never suspects a node that it does not watch.
    #[must_use]
    pub fn suspects(&self, graph: &topology::WatchGraph, me: NodeId, peer: NodeId) -> bool {
        let Some(slot) = graph.slot(me, peer) else { return false };
        match &self.detector {
            Detector::Active(active) => active.suspects(slot),
            Detector::Passive(passive) => passive.suspects(slot),
            Detector::Estimated(estimated) => estimated.suspects(slot),
            Detector::Hybrid(hybrid) => hybrid.suspects(slot),
            Detector::Phi(phi) => phi.suspects(slot),
            Detector::Swim(swim) => swim.suspects(peer),
        }
    }

    /// Like [`suspects`](Self::suspects), but with the suspicions that an injected bug reports and does not store.
    fn reports_suspicion(&self, config: &HeartbeatConfig, me: NodeId, peer: NodeId) -> bool {
        match (&self.detector, config.watch_graph.slot(me, peer)) {
            (Detector::Hybrid(hybrid), Some(slot)) if config.injected_bug.is(bugs::Bug::OneChannel) => {
                hybrid.is_silent_on_a_channel(slot)
            }
            _ => self.suspects(&config.watch_graph, me, peer),
        }
    }
}

/// Reports that the peer in this slot is suspected.
fn suspect(slot: usize, io: &mut Io<'_, Heartbeat>) {
    let peer = io.config().watch_graph.peer(io.me(), slot);
    io.fact(Fact::Suspected(peer));
}

impl Protocol for Heartbeat {
    type Node = Self;
    type Checks = check::All;
    type Workload = NoClients;
    type Params = HeartbeatParams;

    const NAME: &'static str = "heartbeat";
    const ABOUT: &'static str = "failure detectors based on heartbeats (Chandra and Toueg, 1996)";
    const GROUPS: &'static [&'static str] = &["member"];
    const BUGS: &'static [BugInfo] = bugs::BUGS;
    const ROLES: &'static [&'static str] = &["monitor", "member"];
    const FACTS: &'static [&'static str] = Fact::NAMES;
    const MESSAGES: &'static [&'static str] = Message::NAMES;
    const SHARED_PARAMS: &'static [&'static str] = &["detector", "topology", "longest_delay"];
    const SOMETIMES: &'static [&'static str] = &["suspected", "trusted"];

    #[cfg(feature = "schema")]
    fn schemas() -> seedstorm_model::protocol::Schemas {
        seedstorm_model::protocol::Schemas::of::<Self::Params, seedstorm_model::protocol::WorkloadParams<Self>>()
    }

    fn config(setup: &Setup<'_, HeartbeatParams>) -> Result<HeartbeatConfig, ParamError> {
        HeartbeatConfig::new(setup)
    }

    /// All nodes that are up. Nodes that are down stay down, so that there is something to detect, unless fewer than
    /// two are up.
    fn core(
        _: &HeartbeatConfig,
        nodes: ClusterView<'_, Self>,
        candidates: &NodeSet,
        rng: &mut dyn RandomSource,
    ) -> Option<NodeSet> {
        let (mut core, mut down): (Vec<NodeId>, Vec<NodeId>) =
            candidates.iter().partition(|&node| nodes.get(node).is_some());
        while core.len() < 2 && !down.is_empty() {
            core.push(down.swap_remove(rng.below(down.len() as u64) as usize));
        }
        (core.len() >= 2).then(|| core.into_iter().collect())
    }

    fn view_rows(node: &ViewedNode<'_, Self>, rows: &mut Vec<Row>) {
        *rows = view_rows::rows(node);
    }

    fn explain(run: &RunRecord<'_, Self>) -> Option<Explanation> {
        Some(explain::explain(run))
    }

    fn explain_liveness(run: &RunRecord<'_, Self>) -> Option<Explanation> {
        Some(explain::liveness(run))
    }

    fn bound(config: &HeartbeatConfig, healed: &HealedTiming) -> Span {
        on_slowest_clock(config.settles_within(healed), healed.drift_ppm)
    }

    fn timeouts(config: &HeartbeatConfig) -> Vec<Timeout> {
        config.timeout().into_iter().collect()
    }

    fn stability_window(config: &HeartbeatConfig) -> Span {
        config.stability_window()
    }
}
