//! Completes the scenario of an application by trial runs without faults.
//!
//! A fault plan is drawn before its run, so it must be known beforehand when the application is ready and how long its
//! tests take. Trial runs have fixed seeds, and so give the same answers on every machine. The completed scenario
//! states these answers, so a reproducer needs no trial run.

mod discovery;

use std::num::NonZeroU64;

use seedstorm_base::json;
use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::scenario::{Boot, Scenario, ScenarioError, parse_settings};
use serde_json::Value;

use crate::settings::When;
use crate::spec::{Application, StartUp};
use crate::{presets, stored};
use discovery::Discovery;
pub use discovery::{LoopLimits, TrialRun, TrialRunner};

/// How long faults go on, unless a test that runs once decides that.
const DEFAULT_WINDOW: Span = Span::secs(20);
const SHORTEST_WINDOW: Span = Span::ms(10);

/// Fills in the roles, the boot, the length and the faults of an application. `stated` is the scenario as its file has
/// it. Returns `false` if the scenario is a plain cluster, which needs none of that.
///
/// # Errors
/// A program is missing, or a trial run shows a mistake in the scenario.
pub fn complete(
    runner: &dyn TrialRunner,
    mut application: Application,
    scenario: &mut Scenario,
    stated: &Value,
) -> Result<bool, ScenarioError> {
    let is_orchestrated = application.start_up == StartUp::Orchestrated;
    if !is_orchestrated && application.services.iter().all(|service| service.settings.exempt.is_empty()) {
        return Ok(false);
    }
    let lacks_length = |boot: Boot| boot.lasts == Span::ZERO && stated["boot"].get("lasts").is_none();
    if is_orchestrated && scenario.boot.is_none_or(lacks_length) {
        runner.check_installed(&application)?;
        let discovery = Discovery::of(runner, scenario)?;
        stored::edit(&mut scenario.params, |settings| discovery.loop_limits.apply(settings))?;
        application = discovery.apply(scenario)?;
        add_boot(scenario, &application, &discovery, stated.get("run_for").is_some())?;
    }
    let mut level = None;
    stored::edit(&mut scenario.params, |settings| level = settings.fault_level.take())?;
    let window = scenario.run_for - scenario.boot.map_or(Span::ZERO, |boot| boot.lasts);
    scenario.faults = presets::completed(&scenario.faults, level, window, &application)?;
    Ok(true)
}

/// Gives a scenario its boot. The times that the scenario states count from the end of that boot.
fn add_boot(
    scenario: &mut Scenario,
    application: &Application,
    discovery: &Discovery,
    has_run_for: bool,
) -> Result<(), ScenarioError> {
    const MILLISECOND: u64 = Span::ms(1).0;
    let lasts = rounded_up(discovery.ready.since(Time::ZERO));
    let start = lasts + Span(discovery.faults_begin.since(discovery.ready).0 / MILLISECOND * MILLISECOND);
    if !has_run_for {
        let has_times = !scenario.faults.timeline.is_empty() || scenario.workload.contains_key("script");
        let least = if has_times { scenario.run_for } else { Span::ZERO };
        scenario.run_for = window(application, discovery.test_time).max(least);
    }
    scenario.run_for = start + scenario.run_for;
    for entry in &mut scenario.faults.timeline {
        entry.at = entry.at.map(|at| at.max(Time(1)) + start);
    }
    if let Some(Value::Array(script)) = scenario.workload.get_mut("script") {
        for step in script {
            step["at"] = json::to_value(&(parse_settings::<Time>(&step["at"], "workload.script")? + start));
        }
    }
    let boot = scenario.boot.get_or_insert(Boot { lasts, seeds: None, seed: None, snapshot_every: None });
    boot.lasts = lasts;
    // A service that makes its own load may draw all its random numbers while it boots.
    if discovery.has_assertions && !application.has_tests() && !discovery.waits_for_setup {
        boot.seeds.get_or_insert(NonZeroU64::MIN);
    }
    Ok(())
}

/// How long faults go on. An ordinary test checks its results at its end, so its second half has none. The driver of a
/// template expects them throughout.
fn window(application: &Application, test_time: Option<Span>) -> Span {
    let has_ordinary_test = application.tests().any(|test| test.when == When::Once && test.template.is_none());
    let has_repeated_driver = application.tests().any(|test| matches!(test.when, When::Parallel | When::Serial));
    let window = match test_time {
        Some(time) if has_ordinary_test => Span(time.0 / 2),
        Some(time) if !has_repeated_driver => time,
        _ => DEFAULT_WINDOW,
    };
    rounded_up(window.max(SHORTEST_WINDOW))
}

fn rounded_up(span: Span) -> Span {
    let unit = if span < Span::secs(1) { Span::ms(1) } else { Span::ms(10) };
    Span(span.0.next_multiple_of(unit.0))
}
