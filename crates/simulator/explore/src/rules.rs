//! What stays the same in all runs of a model, and what a scenario may not ask for.

use std::sync::atomic::AtomicBool;

use crate::options::Options;
use crate::world::{Left, TIMER_KINDS};
use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Span;
use seedstorm_kernel::runner::Runner;
use seedstorm_kernel::scenario::{Explore, OnViolation, Scenario, ScenarioError, TimerBudget, Timing, shared_policy};
use seedstorm_model::fault::FaultKind;
use seedstorm_model::workload::ClientPolicy;

/// Maximum number of nodes, and of clients.
const MAX_PARTIES: u32 = 32;
/// Maximum number of scripted operations.
const MAX_OPERATIONS: usize = 256;

/// A scenario as a model.
pub(crate) struct Rules<'a> {
    pub(crate) runner: &'a dyn Runner,
    pub(crate) scenario: &'a Scenario,
    pub(crate) explore: Explore,
    pub(crate) nodes: u32,
    /// The nodes that clients may ask.
    pub(crate) askable: Vec<NodeId>,
    pub(crate) policy: ClientPolicy,
    /// The operations of each client in their order, as places in the script.
    pub(crate) scripts: Vec<Vec<usize>>,
    /// Whether runs are left out for which another run stands.
    pub(crate) reduces: bool,
    /// Set when the caller has no more patience.
    pub(crate) stop: &'a AtomicBool,
}

impl<'a> Rules<'a> {
    pub(crate) fn new(
        runner: &'a dyn Runner,
        scenario: &'a Scenario,
        options: &Options<'a>,
    ) -> Result<Self, ScenarioError> {
        let layout = scenario.nodes.layout(runner.groups())?;
        let (policy, _) = shared_policy(&scenario.workload)?;
        let explore = scenario.explore.clone().unwrap_or_default();
        if layout.groups().iter().any(|group| !group.spares.is_empty()) {
            return Err(left_out("nodes", "spare nodes"));
        }
        if scenario.on_violation == OnViolation::Count {
            let message = "\"count\" and exploring exclude each other: a search ends at the first violation";
            return Err(ScenarioError::new("on_violation", message));
        }
        check_faults(scenario)?;
        check_size(layout.len(), &policy, &explore)?;
        let mut scripts = vec![Vec::new(); policy.clients as usize];
        for (place, scripted) in policy.script.iter().enumerate() {
            scripts[scripted.client.index()].push(place);
        }
        scripts.iter_mut().for_each(|script| script.sort_by_key(|&place| policy.script[place].at));
        let first = layout.groups().iter().find(|group| !group.members.is_empty());
        let askable = first.map_or(0..0, |group| group.members.clone()).map(NodeId).collect();
        Ok(Self {
            runner,
            scenario,
            explore,
            nodes: layout.len(),
            askable,
            policy,
            scripts,
            reduces: !options.is_plain,
            stop: options.stop,
        })
    }

    /// Whether a message that never arrives stands for one that is lost, or that arrives and changes nothing.
    pub(crate) fn may_leave_messages(&self) -> bool {
        self.reduces && self.explore.time != Timing::InTime && !self.scenario.network.fifo && !self.explore.liveness
    }

    /// Whether it matters if a request or a reply does not arrive while its client waits.
    pub(crate) fn may_be_missed(&self, left: Left) -> bool {
        left.retries > 0 || self.explore.liveness && left.losses > 0
    }

    /// Whether the first request of an operation arrives at once. The operation could as well begin later.
    pub(crate) fn has_prompt_requests(&self, left: Left) -> bool {
        self.reduces && left.duplicates == 0 && !self.may_be_missed(left)
    }

    pub(crate) fn syncs_at_once(&self) -> bool {
        self.scenario.disk.sync.is_zero()
    }

    /// The budget at the start.
    pub(crate) fn budget(&self) -> Left {
        let Explore { crashes, losses, duplicates, retries, .. } = self.explore;
        let mut timers = [0; TIMER_KINDS];
        match &self.explore.timers {
            TimerBudget::InAll(all) => timers[0] = *all,
            TimerBudget::ByKind(kinds) => timers.iter_mut().zip(kinds.values()).for_each(|(left, &n)| *left = n),
        }
        Left { timers, crashes, losses, duplicates, retries, is_healed: false }
    }

    /// The place in [`Left::timers`] of the budget for this kind of timer, if there is one.
    pub(crate) fn timer_budget(&self, kind: &str) -> Option<u8> {
        match &self.explore.timers {
            TimerBudget::InAll(_) => Some(0),
            TimerBudget::ByKind(kinds) => (0..).zip(kinds.keys()).find(|(_, known)| *known == kind).map(|(n, _)| n),
        }
    }
}

fn left_out(path: impl Into<String>, what: &str) -> ScenarioError {
    ScenarioError::new(path, format!("model checking does not support {what}; remove this, or test it with seeds"))
}

fn check_faults(scenario: &Scenario) -> Result<(), ScenarioError> {
    for &kind in FaultKind::ALL.iter().filter(|&&kind| scenario.faults.includes(kind)) {
        let what = match kind {
            FaultKind::Wipe | FaultKind::Damage => "lost and damaged disks",
            FaultKind::SyncFail | FaultKind::DiskFull => "syncs that fail",
            FaultKind::Drift | FaultKind::Jump => "clock faults",
            FaultKind::Upgrade => "upgrades",
            FaultKind::DiskStall => "stalled disks",
            FaultKind::Start | FaultKind::Retire => "nodes that join or leave",
            _ => continue,
        };
        let by_hand = scenario.faults.timeline.iter().position(|entry| entry.kind.kind() == kind);
        let path = by_hand.map_or_else(|| format!("faults.{kind}"), |n| format!("faults.timeline[{n}].kind.{kind}"));
        return Err(left_out(path, what));
    }
    if scenario.clock.drift_ppm > 0 || scenario.clock.offset > Span::ZERO {
        return Err(left_out("clock", "clocks that drift or differ"));
    }
    Ok(())
}

fn check_size(nodes: u32, policy: &ClientPolicy, explore: &Explore) -> Result<(), ScenarioError> {
    let at_most = |most: usize, what: &str| format!("a model has at most {most} {what}; begin with two or three");
    let (path, message) = match &explore.timers {
        _ if policy.ops > 0 => (
            "workload.ops",
            "a model has no random operations; list them: \"script\": [{\"at\": \"0s\", \"client\": 0, \"op\": …}]"
                .to_owned(),
        ),
        _ if nodes > MAX_PARTIES => ("nodes", at_most(MAX_PARTIES as usize, "nodes")),
        _ if policy.clients > MAX_PARTIES => ("workload.clients", at_most(MAX_PARTIES as usize, "clients")),
        _ if policy.script.len() > MAX_OPERATIONS => ("workload.script", at_most(MAX_OPERATIONS, "operations")),
        _ if explore.states == Some(0) => ("explore.states", "must be at least 1".to_owned()),
        TimerBudget::ByKind(_) if explore.time == Timing::InTime => (
            "explore.timers",
            "with \"in_time\", all timers fire in the order of their deadlines; give one number".to_owned(),
        ),
        TimerBudget::ByKind(kinds) if kinds.len() > TIMER_KINDS => {
            ("explore.timers", format!("at most {TIMER_KINDS} kinds can have a budget; give one number for all"))
        }
        _ => return Ok(()),
    };
    Err(ScenarioError::new(path, message))
}
