//! Turns a path into an ordinary run. Only what that run shows counts as a violation.

use crate::coverage::Gap;
use crate::model::{Model, Purpose};
use crate::path::BadPath;
use crate::rules::Rules;
use crate::schedule::{CLOSE, SYNC, Schedule};
use crate::story::StoryStep;
use crate::world::Step;
use seedstorm_base::distribution::Distribution;
use seedstorm_base::json::to_value;
use seedstorm_base::rng::{Ratio, Seed, Seeds};
use seedstorm_base::time::Span;
use seedstorm_kernel::runner::RunOptions;
use seedstorm_kernel::scenario::{Scenario, ScenarioError};
use seedstorm_kernel::sim::Outcome;
use seedstorm_kernel::sim::config::{DiskConfig, NetworkConfig, NodeConfig};
use seedstorm_model::fault::FaultPlan;
use seedstorm_model::fault::spec::Faults;
use seedstorm_model::property::Violation;
use seedstorm_model::workload::{ClientPlacement, Scripted};

/// Under how many seeds the phase after the heal is run, since they choose the core.
const HEALS: u64 = 6;
/// Times between two steps with which a diagram can be read, the best first.
const READABLE: [Span; 2] = [Span::ms(10), Span::ms(1)];
/// How long the page cache keeps a record: longer than any path takes.
const KEPT: Span = Span::secs(3_600_000);

/// A path that violates a property.
#[derive(Clone, Debug)]
pub struct Finding {
    /// Its steps, after the nodes have booted.
    pub story: Vec<StoryStep>,
    /// Whether no path with fewer steps violates a property.
    pub is_shortest: bool,
    /// What the model finds wrong.
    pub violation: Violation,
    /// Whether that is that the nodes do not recover after the last step.
    pub is_liveness: bool,
    /// The same path as an ordinary run, if that fails too.
    pub run: Option<OrdinaryRun>,
}

/// A run of the simulator.
#[derive(Clone, Debug)]
pub struct OrdinaryRun {
    /// Its scenario.
    pub scenario: Scenario,
    /// Its plan.
    pub plan: FaultPlan,
    /// Its outcome.
    pub outcome: Outcome,
}

/// A path with all that an ordinary run needs to take it.
pub(crate) struct Recorded {
    pub(crate) story: Vec<StoryStep>,
    pub(crate) scenario: Scenario,
    pub(crate) plan: FaultPlan,
}

impl Recorded {
    /// With `goes_on`, the run has a liveness phase.
    pub(crate) fn new(rules: &Rules<'_>, steps: &[Step], goes_on: bool, spacing: Span) -> Result<Self, ScenarioError> {
        let mut model = Model::new(rules, Purpose::Record)?;
        let (mut schedule, mut story, mut taken) = (Schedule::new(spacing), Vec::new(), 0);
        model.follow(steps, |model, step| {
            let events = model.events.replace(Vec::new()).unwrap_or_default();
            taken += 1;
            schedule.add_step(model, &events, taken <= rules.nodes);
            story.extend((taken > rules.nodes).then(|| model.tell(step.what, &events)));
        });
        let mut plan = schedule.plan(goes_on);
        plan.clients = vec![None; rules.scripts.len()];
        for gap in &model.coverage.gaps {
            if let Gap::Point(name) = gap {
                plan.points.insert(name.clone(), Ratio::NEVER);
            }
        }
        Ok(Self { story, scenario: scenario_of(rules, &schedule, goes_on), plan })
    }
}

/// The scenario of the model, without anything that could add time or chance to the path.
fn scenario_of(rules: &Rules<'_>, schedule: &Schedule, goes_on: bool) -> Scenario {
    let model = rules.scenario;
    let sync = Distribution::Constant(if rules.syncs_at_once() { Span::ZERO } else { SYNC });
    let mut scenario = Scenario {
        network: NetworkConfig { latency: model.network.latency, ..NetworkConfig::default() },
        disk: DiskConfig { sync, write_back: Distribution::Constant(KEPT), model: None },
        node: NodeConfig::default(),
        faults: Faults::default(),
        boot: None,
        run_for: schedule.length(),
        settle: if goes_on { model.settle.filter(|&settle| settle > Span::ZERO) } else { Some(Span::ZERO) },
        sometimes: Some(Vec::new()),
        explore: None,
        ..model.clone()
    };
    if !rules.scripts.is_empty() {
        let script = schedule.invoked.iter().map(|&(id, at, to)| {
            let place = rules.scripts[id.client.index()][id.n as usize];
            Scripted { at, to: Some(to), ..rules.policy.script[place].clone() }
        });
        scenario.workload.insert("script".to_owned(), to_value(&script.collect::<Vec<_>>()));
        scenario.workload.insert("stands".to_owned(), to_value(&ClientPlacement::Apart));
    }
    scenario
}

impl OrdinaryRun {
    /// Runs a path. Returns `None` if nothing is violated.
    fn failing(rules: &Rules<'_>, recorded: &Recorded, seed: u64) -> Result<Option<Self>, ScenarioError> {
        let plan = FaultPlan { seeds: Seeds::derive(Seed(seed)), ..recorded.plan.clone() };
        let options = RunOptions { stop: Some(rules.stop), ..RunOptions::default() };
        let outcome = rules.runner.run(&recorded.scenario, plan.clone(), options)?.outcome;
        Ok(outcome.violation.is_some().then(|| Self { scenario: recorded.scenario.clone(), plan, outcome }))
    }

    /// Whether the same happens in both, whatever the instants.
    fn is_like(&self, other: &Self) -> bool {
        let [one, other] = [self, other].map(|Self { outcome, .. }| {
            (outcome.events, &outcome.facts, outcome.violation.as_ref().map(|it| (&it.property, &it.evidence)))
        });
        one == other
    }
}

impl Finding {
    pub(crate) fn of(rules: &Rules<'_>, path: &BadPath, is_shortest: bool) -> Result<Self, ScenarioError> {
        let recorded = Recorded::new(rules, &path.steps, path.is_liveness, CLOSE)?;
        let seeds = 0..if path.is_liveness { HEALS } else { 1 };
        let run =
            seeds.into_iter().find_map(|seed| OrdinaryRun::failing(rules, &recorded, seed).transpose()).transpose()?;
        Ok(Self {
            story: recorded.story,
            is_shortest,
            violation: path.violation.clone(),
            is_liveness: path.is_liveness,
            run,
        })
    }

    /// Moves the steps of its run apart, as far as that changes nothing else.
    pub(crate) fn spread(mut self, rules: &Rules<'_>, path: &BadPath) -> Result<Self, ScenarioError> {
        let Some(close) = self.run.as_ref().filter(|_| !path.is_liveness) else { return Ok(self) };
        for spacing in READABLE {
            let run = OrdinaryRun::failing(rules, &Recorded::new(rules, &path.steps, false, spacing)?, 0)?;
            if run.as_ref().is_some_and(|run| run.is_like(close)) {
                self.run = run;
                break;
            }
        }
        Ok(self)
    }
}
