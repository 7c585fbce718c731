//! Goes through all runs of a small model: every order of messages, timers, crashes and requests within a budget, with
//! the nodes and the properties that the simulator runs.
//!
//! | what | module |
//! |---|---|
//! | what a state is, and what may happen | `world`, `model/moves` |
//! | what a step does | `model`, with `turns`, `clients` and `checks` |
//! | liveness | `model/recovery` |
//! | breadth first, depth first, random walks | `search` |
//! | from a path to an ordinary run | `schedule`, `finding` |
//! | what is refused, and when reductions apply | `rules` |

mod coverage;
mod finding;
mod memo;
mod memory;
mod model;
mod options;
mod path;
mod rules;
mod schedule;
mod search;
mod story;
mod world;

use std::time::Instant;

pub use coverage::{Coverage, Gap};
pub use finding::{Finding, OrdinaryRun};
pub use memory::default_memory;
use model::{Model, Purpose};
pub use options::{Limit, Listener, Options, Search, Stage};
use path::BadPath;
use rules::Rules;
use search::{Searched, Task};
use seedstorm_kernel::runner::Runner;
use seedstorm_kernel::scenario::{Scenario, ScenarioError};
pub use story::StoryStep;

/// The states that are searched breadth first before anything else.
const FIRST_STATES: u64 = 200_000;
/// The steps of the walks that come before the search in depth, and of those after it if no time is given.
const FIRST_STEPS: u64 = 300_000;
const LAST_STEPS: u64 = 2_000_000;

/// What exploring has shown.
#[derive(Clone, Debug, Default)]
pub struct Exploration {
    /// The searches, in order.
    pub stages: Vec<Stage>,
    /// What happened in any state.
    pub coverage: Coverage,
    /// Why it proves nothing although it has seen all states.
    pub vacuities: Vec<String>,
    /// The violation, if there is one.
    pub finding: Option<Finding>,
}

impl Exploration {
    /// The number of states of the model, if all were seen.
    #[must_use]
    pub fn all_states(&self) -> Option<u64> {
        self.stages.iter().find(|stage| stage.limit.is_none()).map(|stage| stage.states)
    }
}

/// Checks that a concrete scenario can be explored.
///
/// # Errors
/// It cannot, or a setting is invalid.
pub fn check(runner: &dyn Runner, scenario: &Scenario) -> Result<(), ScenarioError> {
    runner.stepwise(scenario)?;
    Rules::new(runner, scenario, &Options::default()).map(drop)
}

/// Explores a concrete scenario that was validated. Unless a limit of time or memory ends it, what it finds and the
/// number of all states do not depend on the machine or on the number of threads.
///
/// # Errors
/// The scenario cannot be explored.
pub fn explore(runner: &dyn Runner, scenario: &Scenario, options: &Options<'_>) -> Result<Exploration, ScenarioError> {
    check(runner, scenario)?;
    let rules = Rules::new(runner, scenario, options)?;
    let mut result = Exploration::default();
    for mut task in tasks(options, options.states.or(rules.explore.states)) {
        task.first_walk += result.stages.iter().map(|stage| stage.walks).sum::<u64>();
        let Searched { stage, coverage, found } = search_reproducibly(&rules, task, options)?;
        options.listener.finished(&stage);
        result.stages.push(stage);
        result.coverage.merge(coverage);
        if let Some(path) = found {
            result.finding = Some(finding(&rules, &path, task.search)?);
        }
        if matches!(stage.limit, None | Some(Limit::Violation | Limit::Interrupt)) {
            break;
        }
    }
    if result.all_states().is_some() {
        result.vacuities = result.coverage.vacuities(&rules);
    }
    Ok(result)
}

fn tasks(options: &Options<'_>, states: Option<u64>) -> Vec<Task> {
    let began = Instant::now();
    let task = |search, states: u64, tenths: u32| Task {
        search,
        jobs: if search == Search::Breadth || states < u64::MAX { 1 } else { options.jobs.get() },
        states,
        deadline: options.time.and_then(|time| began.checked_add(time / 10 * tenths)),
        first_walk: options.first_walk,
    };
    let most = states.unwrap_or(u64::MAX);
    let steps = if options.time.is_some() { most } else { most.min(LAST_STEPS) };
    match options.search {
        Some(Search::Walks) => vec![task(Search::Walks, states.unwrap_or(steps), 10)],
        Some(search) => vec![task(search, most, 10)],
        None if most <= FIRST_STATES => vec![task(Search::Breadth, most, 6), task(Search::Walks, steps, 10)],
        None => vec![
            task(Search::Breadth, FIRST_STATES, 2),
            task(Search::Walks, FIRST_STEPS, 4),
            task(Search::Depth, most, 7),
            task(Search::Walks, steps, 10),
        ],
    }
}

/// Which violation several threads meet first is chance. So one thread then searches again, as far as the limits allow.
fn search_reproducibly(rules: &Rules<'_>, task: Task, options: &Options<'_>) -> Result<Searched, ScenarioError> {
    let first = search::run(rules, task, options)?;
    if task.search != Search::Depth || task.jobs == 1 || first.found.is_none() {
        return Ok(first);
    }
    let again = search::run(rules, Task { jobs: 1, ..task }, options)?;
    Ok(if again.found.is_some() { again } else { first })
}

fn finding(rules: &Rules<'_>, path: &BadPath, search: Search) -> Result<Finding, ScenarioError> {
    // Liveness is checked only in last states, and so is what breaks after the heal.
    let is_healed = path.is_liveness || path.steps.iter().any(|step| step.what == world::Move::Heal);
    if search == Search::Breadth && !is_healed {
        return Finding::of(rules, path, true)?.spread(rules, path);
    }
    let is_real = |path: &BadPath| Finding::of(rules, path, false).is_ok_and(|finding| finding.run.is_some());
    let mut model = Model::new(rules, Purpose::Follow)?;
    let mut shorter = model.shorten(path, |_| true);
    // Asking an ordinary run at each step takes longer, and is rarely needed.
    if !is_real(&shorter) && is_real(path) {
        shorter = model.shorten(path, is_real);
    }
    Finding::of(rules, &shorter, false)?.spread(rules, &shorter)
}
