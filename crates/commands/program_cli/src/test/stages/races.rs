//! Tells a race from a broken test. A run without faults has no delays, so one side of a race may win it every time.

use std::cmp::Reverse;

use seedstorm_application::spec::{Application, Role, Service};
use seedstorm_base::distribution::Distribution;
use seedstorm_base::rng::Seed;
use seedstorm_base::time::{Span, Time};
use seedstorm_campaign::campaign::ScenarioResults;
use seedstorm_cli::pipeline::case::Pipeline;
use seedstorm_cli::pipeline::inspector::KnownCause;
use seedstorm_cli::pipeline::run_request::RunRequest;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_cli::terminal::events::Event;
use seedstorm_kernel::runner::RunOptions;
use seedstorm_kernel::scenario::Scenario;
use seedstorm_kernel::sim::Outcome;
use seedstorm_model::fault::links::{Links, Shape};
use seedstorm_model::fault::{Fault, FaultEntry, FaultPlan, Target};
use seedstorm_model::orchestrator::AssertionKind;

use super::case::SuiteCase;
use super::events::OTHER_TIMINGS;
use crate::test::disturbance::FailingPlan;
use crate::test::results::runs_with;

/// How many services are slowed down, each in one run, and by how much each of their packets is.
const MOST_SLOWED: usize = 5;
const DELAY: Span = Span::ms(20);

/// Looks for a timing with which these tests pass, which have failed in every run without faults.
pub(super) fn find_races(
    pipeline: &Pipeline<'_>,
    results: &ScenarioResults,
    mut cases: Vec<&mut SuiteCase>,
) -> Result<(), CliError> {
    let has_faults = results.tally.ledger.used().next().is_some();
    for case in
        cases.extract_if(.., |case| case.test().is_some_and(|finding| finding.count < runs_with(results, finding)))
    {
        if has_faults {
            set_race(case, "some threads or packets are late".to_owned());
        }
    }
    let Some(scenario) = cases.first().map(|case| case.run.reproducer.scenario.clone()) else { return Ok(()) };
    let mut services = Application::of(&scenario).map(|it| it.services).unwrap_or_default();
    // An application's own services depend on most others.
    services.retain(|service| service.role == Role::Server);
    services.sort_by_key(|service| Reverse(service.depends_on.len()));
    let mut slow: Vec<Vec<&str>> = vec![Vec::new(); cases.len()];
    for service in services.iter().take(MOST_SLOWED).take_while(|_| pipeline.budget.has_spare_run()) {
        pipeline.listener.on(Event::Began(OTHER_TIMINGS));
        let (scenario, mut plan) = pipeline.job.prepare(Seed(0))?;
        plan.timeline = vec![slowdown(service, plan.start())];
        let run = run_plan(pipeline, &scenario, plan)?;
        for (case, slow) in cases.iter_mut().zip(&mut slow).filter(|(case, _)| has_passed(case, &run.outcome)) {
            if slow.is_empty() {
                case.known = Some(KnownCause::PassesWith(Box::new(run.plan.clone())));
            }
            slow.push(&service.name);
        }
    }
    for (case, slow) in cases.into_iter().zip(slow).filter(|(_, slow)| !slow.is_empty()) {
        set_race(case, format!("{} is a little slower", slow.join(" or ")));
    }
    Ok(())
}

/// A fault must begin after the boot, which the runs share.
fn slowdown(service: &Service, booted: Time) -> FaultEntry {
    let kind =
        Fault::Delay { links: Links { shape: Shape::Isolate, ..Links::default() }, by: Distribution::Constant(DELAY) };
    let (id, who) = (format!("slow-{}", service.name), Target::node(service.node));
    FaultEntry { id, at: Some(booted + Span(1)), after: None, lasts: None, kind, who }
}

/// A test that has not run has not passed. Some runners name only the tests that fail.
fn has_passed(case: &SuiteCase, outcome: &Outcome) -> bool {
    let own = case.test().and_then(|finding| outcome.assertions.get(finding.name()));
    let names_none = outcome.assertions.values().all(|it| it.kind != AssertionKind::TestCase);
    own.map_or(outcome.violation.is_none() && names_none, |test| test.passed > 0 && test.failed == 0)
}

fn set_race(case: &mut SuiteCase, passes_if: String) {
    case.run.kept.why = Some(format!("a race: it fails in every run without faults, but passes if {passes_if}"));
    case.run.kept.passes_if = Some(passes_if);
    case.known.take_if(|known| matches!(known, KnownCause::AlwaysFails(_)));
}

pub(super) fn run_plan(pipeline: &Pipeline<'_>, scenario: &Scenario, plan: FaultPlan) -> Result<FailingPlan, CliError> {
    let request = RunRequest { runner: pipeline.job.runner, scenario, plan: &plan };
    Ok(FailingPlan { outcome: request.run_until(RunOptions::default(), pipeline.budget.final_flag())?.outcome, plan })
}
