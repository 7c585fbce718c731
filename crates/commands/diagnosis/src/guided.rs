//! The guided search of a campaign with a time limit: it runs branches beside the seeds, and collects what they find.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use seedstorm_base::rng::{Ratio, Seed, Seeds};
use seedstorm_campaign::campaign::finding::{self, Finding};
use seedstorm_campaign::campaign::restarts::{self, RestartWarning};
use seedstorm_campaign::campaign::stated::Stated;
use seedstorm_campaign::campaign::{GuidedResults, GuidedSearch, Job, SeedResult, Step};
use seedstorm_kernel::activity;
use seedstorm_kernel::panics::catch_panic;
use seedstorm_kernel::runner::RunOptions;
use seedstorm_kernel::scenario::{Expect, Scenario, ScenarioError};
use seedstorm_model::fault::{FaultKind, FaultPlan};
use seedstorm_search::branch::Branch;
use seedstorm_search::frontier::Frontier;

/// After how many branches the search adds the run of another seed, with other settings and other operations.
const BRANCHES_OF_TRUNK: u64 = 200;

/// A guided search, which all threads of a campaign share.
#[derive(Debug)]
pub(crate) struct BranchSearch(Mutex<State>);

#[derive(Debug)]
struct State {
    frontier: Frontier,
    /// The seed of the next trunk, and after how many branches it is due.
    next_trunk: (Seed, u64),
    started: u64,
    /// How often in a row there was no branch to run.
    idle: u64,
    results: GuidedResults,
    findings: Vec<Finding>,
    restarts: Vec<RestartWarning>,
    /// The branches that are or were the shortest of a finding, or the first with an exit, by their numbers.
    failed: BTreeMap<u64, (Scenario, FaultPlan)>,
}

enum Next {
    Trunk(Seed),
    Branch(Branch),
}

impl State {
    /// Whether this branch gets a reproducer, unless a better one follows.
    fn needs_run_of(&self, branch: u64) -> bool {
        let of_exits = self.restarts.iter().flat_map(|warning| &warning.reasons).map(|example| example.branch);
        self.findings.iter().map(|finding| finding.cheapest.branch).chain(of_exits).any(|it| it == Some(branch))
    }

    /// The next run with its number. As long as there is nothing to branch from, trunks become ever rarer.
    fn next(&mut self) -> Option<(u64, Next)> {
        let (seed, due) = self.next_trunk;
        let branch = (self.started < due).then(|| self.frontier.next_branch()).flatten();
        self.idle = if branch.is_some() { 0 } else { self.idle + 1 };
        if branch.is_none() {
            if self.started < due && (self.idle < 4 || !self.idle.is_power_of_two()) {
                return None;
            }
            self.next_trunk = (Seed(seed.0.wrapping_add(1)), self.started + BRANCHES_OF_TRUNK);
        }
        self.started += 1;
        Some((self.started, branch.map_or(Next::Trunk(seed), Next::Branch)))
    }
}

impl GuidedSearch for BranchSearch {
    fn step(&self, job: &Job<'_>, stop: &AtomicBool) -> Step {
        let Some((number, next)) = self.state().next() else { return Step::Idle };
        let run = || match next {
            Next::Trunk(seed) => self.run(job, (number, trunk(job, seed)?), stop),
            Next::Branch(branch) => self.run(job, (number, branch), stop),
        };
        let why = match catch_panic(|| activity::cancellable(Some(stop), run)) {
            Ok(Ok(found)) => return Step::Ran(found),
            Ok(Err(_)) if stop.load(Ordering::Relaxed) => return Step::Ran(None),
            Ok(Err(error)) => error.message,
            Err(panic) => panic.evidence().to_string(),
        };
        self.state().results.abandoned.get_or_insert((0, why)).0 += 1;
        Step::Ran(None)
    }

    fn results(&self) -> GuidedResults {
        let state = self.state();
        GuidedResults { moments: state.frontier.moments() as u64, ..state.results.clone() }
    }

    fn run_of(&self, branch: u64) -> Option<(Scenario, FaultPlan)> {
        self.state().failed.get(&branch).cloned()
    }

    fn findings(&self) -> Vec<Finding> {
        self.state().findings.clone()
    }

    fn restarts(&self) -> Vec<RestartWarning> {
        self.state().restarts.clone()
    }
}

impl BranchSearch {
    /// A search whose trunks are the runs of the seeds from `first` on. There is none for nodes without anchors, or if
    /// the scenario switches them off, expects a violation, or limits its seeds.
    pub(crate) fn begin(job: &Job<'_>, first: Seed) -> Option<Box<dyn GuidedSearch>> {
        let scenario = job.document.resolve(first).ok().filter(|_| job.runner.has_anchors())?;
        let is_wanted = scenario.faults.anchored != Some(Ratio::NEVER) && scenario.expect == Expect::Holds;
        let (results, findings, restarts, failed) = Default::default();
        let state = State {
            frontier: Frontier::new(first),
            next_trunk: (first, 0),
            started: 0,
            idle: 0,
            results,
            findings,
            restarts,
            failed,
        };
        (is_wanted && job.max_seeds().is_none()).then(|| Box::new(Self(Mutex::new(state))) as _)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn run(
        &self,
        job: &Job<'_>,
        (number, branch): (u64, Branch),
        stop: &AtomicBool,
    ) -> Result<Option<Box<Finding>>, ScenarioError> {
        let scenario = branch.scenario();
        let plan = job.runner.plan(&scenario, Seeds::derive(branch.seed()))?;
        let options = RunOptions { stop: Some(stop), shared_until: branch.shared_until(), ..RunOptions::default() };
        let (result, route) = job.runner.run_with_route(&scenario, plan.clone(), options)?;
        if result.interrupted {
            return Ok(None);
        }
        let found = Finding::of(&SeedResult::of(branch.seed(), &scenario.expect, &result.outcome));
        let mut state = self.state();
        state.results.branches += 1;
        let (found, known) = (found.map(|finding| finding.of_branch(number)), state.findings.len());
        finding::merge(&mut state.findings, Vec::from_iter(found.clone()));
        restarts::merge(&mut state.restarts, restarts::of_run(branch.seed(), Some(number), &result.outcome));
        if state.needs_run_of(number) {
            let stated = job.prepare(branch.seed())?.0.faults;
            state.failed.insert(number, (without_drawn_faults(scenario, &Stated::new(&stated)), plan));
        }
        if found.is_none() {
            state.frontier.add(branch, &result.outcome.plan.timeline, &route);
        }
        Ok(found.filter(|_| state.findings.len() > known).map(Box::new))
    }
}

/// Leaves the freely drawn faults of a branch to its plan, as in the reproducer of a seed. Under `timeline`, shrinking
/// would take them for scripted ones. Those kinds stay for which a runner looks at the scenario to set up the run.
fn without_drawn_faults(mut scenario: Scenario, stated: &Stated) -> Scenario {
    let affects_setup = |kind| matches!(kind, FaultKind::Wipe | FaultKind::Damage);
    scenario.faults.timeline.retain(|entry| !stated.may_move(entry) || affects_setup(entry.kind.kind()));
    scenario
}

fn trunk(job: &Job<'_>, seed: Seed) -> Result<Branch, ScenarioError> {
    let seeds = job.document.for_seed(seed).seeds(seed)?;
    Branch::trunk(job.runner, (seed, seeds), job.prepare(seed)?.0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedstorm_kernel::scenario::Document;

    #[test]
    fn shrinking_may_move_only_the_freely_drawn_faults_of_a_branch() {
        let text = r#"{ "seedstorm": 1, "protocol": "raft", "nodes": 3, "faults": {
            "kill": { "every": "1s", "down": "1s", "after": { "fact": "line ack" } },
            "timeline": [{ "id": "crash-1", "at": "1s", "kind": { "crash": {} } },
                         { "id": "kill-1", "after": { "fact": "line ack" }, "kind": { "kill": {} } },
                         { "id": "pause-1", "after": { "fact": "line ack" }, "kind": { "pause": {} } }] } }"#;
        let mut branch = Document::parse(text).unwrap().resolve(Seed(0)).unwrap();
        let mut original = branch.faults.clone();
        original.timeline.truncate(1);
        branch.faults.kill = None;
        let stored = Stated::new(&without_drawn_faults(branch.clone(), &Stated::new(&original)).faults);
        let movable: Vec<bool> = branch.faults.timeline.iter().map(|entry| stored.may_move(entry)).collect();
        assert_eq!(movable, [false, false, true]);
    }
}
