//! Reduces the failed tests of a suite: finds those that need no fault, and the least disturbance for the others.

use std::time::{Duration, Instant};

use seedstorm_application::large_suite::{Extent, is_large_suite};
use seedstorm_application::stored;
use seedstorm_base::rng::Seed;
use seedstorm_campaign::campaign::ScenarioResults;
use seedstorm_campaign::campaign::suite::{Disturbance, failures_of};
use seedstorm_cli::pipeline::case::Pipeline;
use seedstorm_cli::pipeline::inspector::KnownCause;
use seedstorm_cli::pipeline::reproducer_file::reproducer_of;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_cli::terminal::events::Event;
use seedstorm_diagnosis::selection::select_test;
use seedstorm_kernel::scenario::{Reproducer, Scenario};
use seedstorm_kernel::sim::{Failure, Outcome};

use super::case::SuiteCase;
use super::events::WITHOUT_FAULTS;
use super::races::{find_races, run_plan};
use crate::test::disturbance::{self, FailingPlan};
use crate::test::report::disturbance::{SEED_ONLY, sentence};
use crate::test::results::{SuiteResults, runs_with};

/// A test that has failed with every seed counts as broken if it also fails in this many runs without faults.
const RUNS_WITHOUT_FAULTS: u64 = 3;
/// The same for a test that has passed with some seeds.
const MORE_RUNS_WITHOUT_FAULTS: u64 = 8;
/// The distance between the seeds of these runs, which gives each another boot.
const BOOT_STRIDE: u64 = 100;
/// From how many further seeds the search for the least disturbance starts, as long as it is left with several delays.
const MOST_OTHER_SEEDS: usize = 3;

/// Marks the tests that fail in every run without faults, and those that fail in some. One run serves all tests.
pub(super) fn classify_tests(
    pipeline: &Pipeline<'_>,
    results: &ScenarioResults,
    cases: &mut [SuiteCase],
) -> Result<(), CliError> {
    let has_faults = results.tally.ledger.used().next().is_some();
    let mut suspects: Vec<(&mut SuiteCase, u64)> = Vec::new();
    for case in cases {
        match case.test().map(|finding| (finding.count, runs_with(results, finding))) {
            Some((count, runs)) if count == runs => suspects.push((case, RUNS_WITHOUT_FAULTS)),
            Some(_) if !has_faults => set_cause(case, Disturbance::SeedOnly),
            Some((count, runs)) if count * 2 > runs => suspects.push((case, MORE_RUNS_WITHOUT_FAULTS)),
            _ => {}
        }
    }
    let (mut made, mut broken) = (0, Vec::new());
    while !suspects.is_empty() {
        pipeline.listener.on(Event::Began(WITHOUT_FAULTS));
        let (mut scenario, mut plan) = pipeline.job.prepare(Seed(made * BOOT_STRIDE))?;
        if let Some(extent) = &SuiteResults::of(results).extent {
            let last_test = match (&suspects[..], extent) {
                ([(case, _)], _) => case.test().map(|it| it.name().to_owned()),
                (_, Extent::OutOfTime(last)) => Some(last.clone()),
                _ => None,
            };
            stored::edit(&mut scenario.params, |settings| settings.last_test = last_test)?;
        }
        plan.timeline.clear();
        let run = run_plan(pipeline, &scenario, plan)?;
        let failures = failures_of(&run.outcome);
        made += 1;
        for (case, needed) in std::mem::take(&mut suspects) {
            let Some(failure) = failure_of(case, &failures) else {
                if made > 1 {
                    set_cause(case, Disturbance::SeedOnly);
                }
                continue;
            };
            if made == 1 {
                replace(pipeline, case, &scenario, &run, failure.clone())?;
                // If several tests have failed, the violation of the run is that of only one.
                case.run.outcome = (run.outcome.failure().as_ref() == Some(failure)).then(|| run.outcome.clone());
            }
            if made < needed {
                suspects.push((case, needed));
            } else {
                set_cause(case, Disturbance::AlwaysFails);
                case.known = Some(KnownCause::AlwaysFails(made as usize));
                broken.push(case);
            }
        }
    }
    find_races(pipeline, results, broken)
}

/// Gives a case the reproducer of another run.
fn replace(
    pipeline: &Pipeline<'_>,
    case: &mut SuiteCase,
    scenario: &Scenario,
    run: &FailingPlan,
    failure: Failure,
) -> Result<(), CliError> {
    let mut scenario = scenario.clone();
    select_test(&mut scenario, &failure)?;
    let result = (Some(failure), run.outcome.digest, run.outcome.events);
    let reproducer =
        Reproducer { seed: None, ..reproducer_of(pipeline.job.runner, Seed(0), (&scenario, &run.plan), result) };
    (case.run.kept, case.run.reproducer) = (pipeline.write(&pipeline.name_of(&reproducer), &reproducer)?, reproducer);
    case.run.seed = Seed(0);
    Ok(())
}

/// Replaces the run of a failed test by the one with the least disturbance. Returns the outcome of that run.
pub(super) fn reduce(
    pipeline: &Pipeline<'_>,
    case: &mut SuiteCase,
    outcome: Outcome,
    time: Option<Duration>,
) -> Result<Outcome, CliError> {
    let (deadline, stop) = (Instant::now() + time.unwrap_or_default(), pipeline.budget.final_flag());
    let least = |scenario: &Scenario, run| disturbance::least((pipeline.job.runner, scenario), run, deadline, stop);
    let mut scenario = case.run.reproducer.scenario.clone();
    let run = end_with_test(pipeline, &mut scenario, FailingPlan { plan: case.run.reproducer.plan.clone(), outcome })?;
    let (mut run, mut is_cut_short) = least(&scenario, run);
    let seeds = case.test().into_iter().flat_map(|finding| {
        finding.failing_seeds.iter().map(|it| it.seed).filter(|&seed| seed != finding.cheapest.seed)
    });
    for seed in seeds.take(MOST_OTHER_SEEDS) {
        if run.outcome.delays.len() <= 1 || is_cut_short || Instant::now() >= deadline {
            break;
        }
        let Some((other_scenario, other)) = same_failure(pipeline, seed, &run) else { continue };
        let (other, other_is_cut_short) = least(&other_scenario, other);
        if other.disturbance() < run.disturbance() {
            (scenario, run) = (other_scenario, other);
        }
        is_cut_short = other_is_cut_short;
    }
    let Some(failure) = run.outcome.failure() else { return Ok(run.outcome) };
    let mut why = sentence(&run, &pipeline.job.runner.node_names(&scenario));
    if is_cut_short {
        why += "; less may be enough, and --shrink-time gives the search more time";
    }
    replace(pipeline, case, &scenario, &run, failure)?;
    (case.run.kept.disturbance, case.run.kept.why) = (Some(run.disturbance()), Some(why));
    Ok(run.outcome)
}

/// Leaves out the tests of a large suite that follow the failed one, unless it needs them.
fn end_with_test(pipeline: &Pipeline<'_>, scenario: &mut Scenario, run: FailingPlan) -> Result<FailingPlan, CliError> {
    let (mut shorter, identity) = (scenario.clone(), |run: &FailingPlan| run.outcome.failure().map(|it| it.identity()));
    if is_large_suite(scenario) {
        stored::edit(&mut shorter.params, |settings| settings.last_test.clone_from(&settings.only_test))?;
    }
    if shorter.params == scenario.params {
        return Ok(run);
    }
    let other = run_plan(pipeline, &shorter, run.plan.clone())?;
    if identity(&other) != identity(&run) {
        return Ok(run);
    }
    *scenario = shorter;
    Ok(other)
}

/// The run of a seed, if it ends with the same failure as `known`.
fn same_failure(pipeline: &Pipeline<'_>, seed: Seed, known: &FailingPlan) -> Option<(Scenario, FailingPlan)> {
    let failure = known.outcome.failure()?;
    let (mut scenario, plan) = pipeline.job.prepare(seed).ok()?;
    select_test(&mut scenario, &failure).ok()?;
    let run = run_plan(pipeline, &scenario, plan).ok()?;
    (run.outcome.failure()?.identity() == failure.identity()).then_some((scenario, run))
}

/// The failure of a case's test, among those of a run.
fn failure_of<'f>(case: &SuiteCase, failures: &'f [Failure]) -> Option<&'f Failure> {
    failures.iter().find(|failure| case.test().is_some_and(|finding| failure.property == finding.name()))
}

/// Notes that a test needs no fault to fail.
fn set_cause(case: &mut SuiteCase, disturbance: Disturbance) {
    let always_fails = disturbance == Disturbance::AlwaysFails;
    let why = if always_fails { "fails in every run without faults" } else { SEED_ONLY };
    (case.run.kept.disturbance, case.run.kept.why, case.is_repeated) =
        (Some(disturbance), Some(why.to_owned()), always_fails);
}
