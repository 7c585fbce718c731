//! Settings of failure detectors, and the configuration that nodes derive from them.

use serde::{Deserialize, Serialize};

use super::bugs::Bug;
use super::estimated::Estimate;
use super::hybrid::{Channels, ping_period};
use super::phi::{Accrual, SilenceLimit};
use super::rounds::RoundSchedule;
use super::swim::{SwimBug, SwimParams};
use super::topology::{Topology, WatchGraph};
use seedstorm_model::process::{NodeId, Span};
use seedstorm_model::protocol::{HealedTiming, InjectedBug, Needed, ParamError, Setup, Timeout};

/// Settings, under `params` in a scenario.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct HeartbeatParams {
    /// The failure detector (`active`, `passive`, `hybrid`, `phi` or `swim`), with its settings.
    pub detector: DetectorParams,
    /// Which nodes monitor which other nodes: `"all"`, `"star"` or `{"ring": k}`.
    pub topology: Topology,
    /// The longest message delay that the scenario guarantees. It only affects the time bounds of some properties.
    pub longest_delay: Span,
}

/// A detector and its settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum DetectorParams {
    /// Nodes send pings and wait for acknowledgements.
    Active(ActiveParams),
    /// Nodes send heartbeats, which must arrive before deadlines called freshness points.
    Passive(PassiveParams),
    /// Heartbeats and pings. A node is suspected only if it is silent on both channels.
    Hybrid(HybridParams),
    /// The φ accrual detector, which rates a gap between heartbeats by how unlikely it is.
    Phi(PhiParams),
    /// SWIM: one probe per period; probe messages also carry the membership updates.
    Swim(SwimParams),
}

impl Default for DetectorParams {
    fn default() -> Self {
        Self::Passive(PassiveParams::default())
    }
}

/// Settings of the detector that sends pings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct ActiveParams {
    /// Time between pings.
    pub every: Span,
    /// How long a ping may remain unacknowledged.
    pub timeout: Span,
}

impl Default for ActiveParams {
    fn default() -> Self {
        Self { every: Span::ms(100), timeout: Span::ms(300) }
    }
}

/// Settings of heartbeats with freshness points.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct PassiveParams {
    /// Time between heartbeats (η).
    pub every: Span,
    /// Time from sending a heartbeat to its freshness point (δ). With estimated clocks, the time is measured from the
    /// heartbeat's expected arrival (α).
    pub shift: Span,
    /// Whether the detector assumes synchronised clocks or estimates arrival times.
    pub clocks: Clocks,
    /// With estimated clocks, the number of recent arrivals that the estimate averages.
    pub window: u32,
}

impl Default for PassiveParams {
    fn default() -> Self {
        Self { every: Span::ms(100), shift: Span::ms(300), clocks: Clocks::Synchronised, window: 32 }
    }
}

/// Whether the detector assumes synchronised clocks or estimates arrival times.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Clocks {
    /// Clocks are synchronised, and freshness points are computed from the send times of heartbeats (NFD-S).
    #[default]
    Synchronised,
    /// Clocks need not be synchronised. Freshness points are estimated from the arrival times of heartbeats (NFD-E).
    Estimated,
}

/// Settings of heartbeats and pings together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct HybridParams {
    /// Time between heartbeats.
    pub every: Span,
    /// Time from sending a heartbeat to its freshness point, the deadline by which it must arrive.
    pub shift: Span,
    /// How long a ping may remain unacknowledged.
    pub timeout: Span,
    /// Average number of messages per second that a node may send. It determines how often the node sends pings.
    /// Answers to pings that the network duplicated are not counted.
    pub budget: u32,
}

impl Default for HybridParams {
    fn default() -> Self {
        Self { every: Span::ms(100), shift: Span::ms(300), timeout: Span::ms(300), budget: 100 }
    }
}

/// Settings of φ-accrual.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct PhiParams {
    /// Time between heartbeats.
    pub every: Span,
    /// The φ at which a node is suspected, in thousandths: 8000 means a probability of 10⁻⁸.
    pub threshold_milli: u32,
    /// The assumed distribution of intervals between heartbeats.
    pub distribution: Arrivals,
    /// Number of recent intervals between heartbeats that the detector keeps.
    pub window: u32,
    /// Lower limit for the standard deviation of the normal distribution.
    pub least_deviation: Span,
    /// Upper limit for an interval between heartbeats; longer ones count as this long.
    pub longest_interval: Span,
}

impl Default for PhiParams {
    fn default() -> Self {
        Self {
            every: Span::ms(100),
            threshold_milli: 8_000,
            distribution: Arrivals::Normal,
            window: 100,
            least_deviation: Span::ms(10),
            longest_interval: Span::ms(300),
        }
    }
}

/// The assumed distribution of intervals between heartbeats.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Arrivals {
    /// A normal distribution.
    #[default]
    Normal,
    /// An exponential distribution, as in Cassandra.
    Exponential,
}

/// A detector with its derived settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DetectorConfig {
    Active(RoundSchedule),
    Passive(RoundSchedule),
    Estimated(Estimate),
    Hybrid(Channels),
    Phi(Accrual),
    Swim(SwimParams),
}

/// Configuration that all nodes of a run share.
#[derive(Clone, Debug)]
pub struct HeartbeatConfig {
    /// Which nodes watch which.
    pub watch_graph: WatchGraph,
    pub(super) detector_config: DetectorConfig,
    pub(super) injected_bug: InjectedBug<Bug>,
    pub(super) injected_swim_bug: InjectedBug<SwimBug>,
    longest_delay: Span,
}

impl HeartbeatConfig {
    pub(super) fn new(setup: &Setup<'_, HeartbeatParams>) -> Result<Self, ParamError> {
        let HeartbeatParams { detector, topology, longest_delay } = *setup.params;
        let nodes = setup.layout.len();
        if nodes < 2 {
            return Err(ParamError::new("", "heartbeat needs at least two nodes"));
        }
        if let Topology::Ring(k) = topology
            && !(1..nodes).contains(&k)
        {
            let message = format!("in a ring of {nodes} nodes, each can have 1 to {} successors, not {k}", nodes - 1);
            return Err(ParamError::new("topology.ring", message));
        }
        let graph = WatchGraph::new(topology, nodes);
        // Nodes with SWIM know all others, but keep little about each.
        let (pairs, limit) = match detector {
            DetectorParams::Swim(_) => (u64::from(nodes) * u64::from(nodes), 100_000_000),
            _ => (graph.pairs(), 10_000_000),
        };
        if pairs > limit {
            let message = format!(
                "{pairs} pairs of nodes that watch each other need too much memory (at most {limit}); \
                 use fewer nodes, or \"topology\": {{ \"ring\": 3 }}"
            );
            return Err(ParamError::new("", message));
        }
        let rule = detector.detector_config(topology, &graph)?;
        let (injected_bug, injected_swim_bug) = (InjectedBug::named(setup.bug), InjectedBug::named(setup.bug));
        Ok(Self { watch_graph: graph, detector_config: rule, injected_bug, injected_swim_bug, longest_delay })
    }

    /// The settings of SWIM, if that is the detector.
    #[must_use]
    pub fn swim(&self) -> Option<&SwimParams> {
        match &self.detector_config {
            DetectorConfig::Swim(params) => Some(params),
            _ => None,
        }
    }

    /// How long a crash can stay unnoticed if no clock drifts, no watcher is paused and messages take no longer than
    /// `longest_delay`. After a watcher boots, it may take this long to notice nodes that are already down. `None` for
    /// SWIM with random probes, which may leave a member out for any time.
    #[must_use]
    pub fn detection(&self) -> Option<Span> {
        self.detection_with(self.longest_delay)
    }

    /// How long after the first boot a detector with fixed deadlines begins to check its rounds.
    pub(super) fn start_up(&self) -> Span {
        match &self.detector_config {
            DetectorConfig::Active(schedule) | DetectorConfig::Passive(schedule) => schedule.shift,
            DetectorConfig::Estimated(estimate) => estimate.schedule.shift,
            DetectorConfig::Hybrid(channels) => channels.heartbeats.shift.max(channels.pings.shift),
            DetectorConfig::Phi(_) | DetectorConfig::Swim(_) => Span::ZERO,
        }
    }

    fn detection_with(&self, delay: Span) -> Option<Span> {
        match &self.detector_config {
            DetectorConfig::Active(schedule) | DetectorConfig::Passive(schedule) => Some(schedule.detection()),
            DetectorConfig::Estimated(estimate) => Some(estimate.detection(delay)),
            DetectorConfig::Hybrid(channels) => Some(channels.detection()),
            DetectorConfig::Phi(accrual) => Some(accrual.detection(delay)),
            DetectorConfig::Swim(params) => params.detection(self.watch_graph.nodes(), delay),
        }
    }

    /// The time within which a message must arrive, so that its sender is not suspected. Detectors that learn the
    /// delays of their network have none.
    pub(super) fn timeout(&self) -> Option<Timeout> {
        const ACCURACY: &[&str] =
            &["strong_accuracy", "weak_accuracy", "eventual_strong_accuracy", "eventual_weak_accuracy"];
        let (field, value, hops) = match &self.detector_config {
            DetectorConfig::Active(pings) => ("detector.active.timeout", pings.shift, 2),
            DetectorConfig::Passive(heartbeats) => ("detector.passive.shift", heartbeats.shift, 1),
            DetectorConfig::Hybrid(channels) => ("detector.hybrid.shift", channels.heartbeats.shift, 1),
            // An answer counts until the end of the period.
            DetectorConfig::Swim(swim) => {
                return Some(Timeout { syncs: 0, ..Timeout::round_trip("detector.swim.period", swim.period) });
            }
            DetectorConfig::Estimated(_) | DetectorConfig::Phi(_) => return None,
        };
        Some(Timeout { field, value, idle: None, hops, syncs: 0, needed: Needed::ForChecks(ACCURACY) })
    }

    /// How long a healed core must stay converged before it counts: until every watched node has been checked again.
    pub(super) fn stability_window(&self) -> Span {
        match &self.detector_config {
            DetectorConfig::Swim(params) => params.stability_window(),
            DetectorConfig::Active(schedule) | DetectorConfig::Passive(schedule) => {
                schedule.detection() + schedule.every
            }
            DetectorConfig::Estimated(estimate) => estimate.detection(self.longest_delay) + estimate.schedule.every,
            DetectorConfig::Hybrid(channels) => {
                channels.detection() + channels.pings.every.max(channels.heartbeats.every)
            }
            DetectorConfig::Phi(accrual) => accrual.detection(self.longest_delay) + accrual.every,
        }
    }

    /// How long a healed core needs until it suspects exactly the nodes that are down. Delays that were learned before
    /// the heal may remain in effect for as long as they were.
    pub(super) fn settles_within(&self, healed: &HealedTiming) -> Span {
        let every = match &self.detector_config {
            DetectorConfig::Active(schedule) | DetectorConfig::Passive(schedule) => schedule.every,
            DetectorConfig::Estimated(estimate) => estimate.schedule.every.times(estimate.window as u64),
            DetectorConfig::Hybrid(channels) => channels.heartbeats.every.max(channels.pings.every),
            DetectorConfig::Phi(accrual) => accrual.every,
            DetectorConfig::Swim(params) => return params.settles_within(self.watch_graph.nodes(), healed),
        };
        let turns = healed.delay.times(2) + healed.service.times(4);
        let detection = self.detection_with(self.longest_delay.max(healed.delay)).unwrap_or_default();
        detection.times(2) + every.times(2) + turns
    }
}

impl DetectorParams {
    fn detector_config(self, topology: Topology, graph: &WatchGraph) -> Result<DetectorConfig, ParamError> {
        match self {
            Self::Active(ActiveParams { every, timeout }) => {
                let fields = ["detector.active.every", "detector.active.timeout"];
                Ok(DetectorConfig::Active(schedule(fields, every, timeout)?))
            }
            Self::Passive(params) => {
                let fields = ["detector.passive.every", "detector.passive.shift"];
                let schedule = schedule(fields, params.every, params.shift)?;
                Ok(match params.clocks {
                    Clocks::Synchronised => DetectorConfig::Passive(schedule),
                    Clocks::Estimated => {
                        let window = size("detector.passive.window", params.window, 1)?;
                        DetectorConfig::Estimated(Estimate { schedule, window })
                    }
                })
            }
            Self::Hybrid(params) => params.detector_config(graph),
            Self::Phi(params) => params.detector_config(),
            Self::Swim(_) if topology != Topology::All => {
                Err(ParamError::new("topology", "SWIM needs \"all\", because members probe all others"))
            }
            Self::Swim(params) => params.check(graph.nodes()).map(|()| DetectorConfig::Swim(params)),
        }
    }
}

fn schedule([field, rest]: [&str; 2], every: Span, shift: Span) -> Result<RoundSchedule, ParamError> {
    period(field, every)?;
    Ok(RoundSchedule { every, shift: wait(rest, shift)? })
}

fn period(field: &str, every: Span) -> Result<Span, ParamError> {
    if every < Span::us(1) {
        return Err(ParamError::new(field, "must be at least 1us"));
    }
    Ok(every)
}

/// Checks a shift or a timeout.
fn wait(field: &str, wait: Span) -> Result<Span, ParamError> {
    if wait < Span::us(1) {
        return Err(ParamError::new(field, "must be at least 1us"));
    }
    Ok(wait)
}

fn size(field: &str, size: u32, least: u32) -> Result<usize, ParamError> {
    if size < least {
        return Err(ParamError::new(field, format!("must be at least {least}, not {size}")));
    }
    Ok(size as usize)
}

impl HybridParams {
    fn detector_config(self, graph: &WatchGraph) -> Result<DetectorConfig, ParamError> {
        let heartbeat_schedule = schedule(["detector.hybrid.every", "detector.hybrid.shift"], self.every, self.shift)?;
        let timeout = wait("detector.hybrid.timeout", self.timeout)?;
        let Some(every) = ping_period(self.every, self.budget, graph) else {
            let heartbeats = u64::from(graph.watching(NodeId(1))) * 1_000_000_000 / self.every.0;
            let message =
                format!("the heartbeats alone are {heartbeats} messages a second, which leaves none for pings");
            return Err(ParamError::new("detector.hybrid.budget", message));
        };
        Ok(DetectorConfig::Hybrid(Channels {
            heartbeats: heartbeat_schedule,
            pings: RoundSchedule { every, shift: timeout },
        }))
    }
}

impl PhiParams {
    fn detector_config(self) -> Result<DetectorConfig, ParamError> {
        let every = period("detector.phi.every", self.every)?;
        if !(1..=100_000).contains(&self.threshold_milli) {
            let message = format!("must be from 1 to 100000, not {}", self.threshold_milli);
            return Err(ParamError::new("detector.phi.threshold_milli", message));
        }
        if self.longest_interval < every.times(2) {
            let message = format!("must be at least {}, so that one lost heartbeat fits", every.times(2));
            return Err(ParamError::new("detector.phi.longest_interval", message));
        }
        Ok(DetectorConfig::Phi(Accrual {
            every,
            window: size("detector.phi.window", self.window, 2)?,
            longest: self.longest_interval,
            least_deviation: self.least_deviation,
            silence_limit: match self.distribution {
                Arrivals::Normal => SilenceLimit::normal(self.threshold_milli),
                Arrivals::Exponential => SilenceLimit::exponential(self.threshold_milli),
            },
        }))
    }
}
