//! Repeats the trial run until it is known which services are jobs or tests, and whether a program reports its setup.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use seedstorm_base::ids::NodeId;
use seedstorm_base::json;
use seedstorm_base::rng::{Ratio, Seed};
use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::activity::phases::{self, Phase};
use seedstorm_kernel::scenario::{Expect, OnViolation, Scenario, ScenarioError};
use seedstorm_kernel::sim::Outcome;
use seedstorm_kernel::{activity, logs};
use seedstorm_model::failure::Exit;
use seedstorm_model::fault::spec::Faults;
use seedstorm_model::orchestrator::AssertionKind;
use seedstorm_model::process::jitter::PointsByNode;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::cluster::rehearse;
use super::engine::{LoopLimits, TrialRun, TrialRunner, TrialScope};
use super::readiness::Readiness;
use crate::cluster::{Rehearsal, Survey};
use crate::event::ProgramEnd;
use crate::large_suite::{self, LargeSuite};
use crate::lifecycle::{TrafficReport, TrialReport};
use crate::presets::cluster::rehearsed;
use crate::roles::{may_name_server, role_after_success};
use crate::settings::{Driver, FaultLevel, When};
use crate::spec::{Application, Role, Service};
use crate::stored;

/// Under how many seeds a program must fail to start before that counts as a mistake in the scenario.
const TRIES: u64 = 3;
/// How many results are remembered.
const KEPT: usize = 256;

/// The results so far, by their scenarios. Threads that need the same one wait for it.
static KNOWN: Mutex<BTreeMap<String, Found>> = Mutex::new(BTreeMap::new());

type Found = Result<Discovery, ScenarioError>;

/// How much of a [`Discovery`] is wanted.
#[derive(Clone, Copy, Serialize)]
enum Extent<'a> {
    /// All, with this load and this `settle` in the rehearsal of a store.
    Whole(Option<(&'a Map<String, Value>, Option<Span>)>),
    Times,
}

/// A trial run of this process in which every test and every assertion has passed.
#[derive(Debug)]
pub struct PassedTrial {
    /// How it has ended.
    pub outcome: Outcome,
    /// Whether its boot has sent no packet, so that a trial run with another latency shares all of it.
    pub has_silent_boot: bool,
}

/// What the trial runs have found out about an application.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Discovery {
    /// The groups whose role the scenario does not state, or only guesses from their name.
    roles: BTreeMap<String, Role>,
    pub(super) drivers: BTreeMap<String, Option<Driver>>,
    readiness: Readiness,
    pub(super) has_passed: bool,
    /// Whether two services have connected.
    pub(super) is_connected: bool,
    pub(super) traffic: TrafficReport,
    pub(super) delay_points: PointsByNode,
    pub(super) waits_for_setup: bool,
    pub(super) ready: Time,
    pub(super) faults_begin: Time,
    pub(super) suite_starts_at: Option<Time>,
    pub(super) test_time: Option<Span>,
    pub(super) has_assertions: bool,
    /// How many single tests a suite has.
    pub(super) test_cases: u32,
    pub(super) large_suite: Option<Box<LargeSuite>>,
    pub(super) loop_limits: LoopLimits,
    pub(super) rehearsal: Option<Box<Rehearsal>>,
    /// The survey of a store, until its rehearsal takes it.
    #[serde(skip)]
    survey: Option<Survey>,
    #[serde(skip)]
    most_calls: u64,
    #[serde(skip)]
    pub(super) passed: Option<Arc<PassedTrial>>,
}

/// How far it is known whether faults should wait for a program to report that the setup is complete.
#[derive(Clone, Copy, PartialEq)]
enum Setup {
    Unknown,
    /// The last run has failed or used an SDK, so this one waits to see whether a report comes.
    Trying,
    Known,
}

impl Discovery {
    /// `load` is the workload of the rehearsal, if that of a store has one. `complete` completes a scenario for it.
    pub(super) fn of(
        runner: &dyn TrialRunner,
        scenario: &Scenario,
        load: Option<&Map<String, Value>>,
        complete: &dyn Fn(&mut Scenario, Self) -> Result<(), ScenarioError>,
    ) -> Result<Self, ScenarioError> {
        let settle = load.and(scenario.settle);
        Self::remembered(runner, Extent::Whole(load.map(|load| (load, settle))), scenario, &|calm| {
            let mut found = phases::during(Phase::Trial, None, || discover(runner, calm))?;
            if let Some(survey) = found.survey.take() {
                let known = Rehearsal { load: load.cloned(), boot_calls: found.most_calls, ..Rehearsal::of(&survey) };
                let mut completed = Scenario { about: scenario.about.clone(), settle, ..without_faults(scenario)? };
                complete(&mut completed, Self { rehearsal: Some(Box::new(known.clone())), ..found.clone() })?;
                found.rehearsal = Some(Box::new(rehearse(runner, completed, known, survey)?));
            }
            Ok(found)
        })
    }

    /// Measures the times of a scenario whose roles and ports are known, in a single run.
    pub(super) fn once(runner: &dyn TrialRunner, scenario: &Scenario) -> Result<Self, ScenarioError> {
        Self::remembered(runner, Extent::Times, scenario, &|scenario| {
            let TrialRun { outcome, report, .. } = runner.run_trial(scenario, Seed(0), TrialScope::Tests);
            let mut found = Self::default();
            found.measure(&Application::of(scenario)?, &outcome?, report);
            Ok(found)
        })
    }

    fn remembered(
        runner: &dyn TrialRunner,
        extent: Extent<'_>,
        scenario: &Scenario,
        find: &dyn Fn(&Scenario) -> Found,
    ) -> Found {
        let mut scenario = without_faults(scenario)?;
        stored::edit(&mut scenario.params, |settings| LoopLimits::OF_TRIAL.apply(settings))?;
        let key = json::to_string(&(extent, &scenario));
        let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
        // A failure is repeated for a user who reads the logs to see its reason.
        if let Some(result) = known.get(&key).filter(|result| result.is_ok() || logs::reader().is_none()) {
            return result.clone();
        }
        let stored = runner.load_result(&key, &scenario).and_then(|text| json::from_str(&text).ok());
        let is_new = stored.is_none();
        let result = stored.map_or_else(|| find(&scenario), Ok);
        if activity::is_cancelled() {
            return result;
        }
        // A command whose time ends before its first seed relies on the trial run to name the tests that fail.
        let is_suite = stored::read(&scenario.params)?.suite;
        if let Some(found) = result.as_ref().ok().filter(|found| is_new && (found.has_passed || !is_suite)) {
            runner.store_result(&json::to_string(found));
        }
        if known.len() >= KEPT {
            known.clear();
        }
        known.insert(key, result.clone());
        result
    }

    /// Whether the trial run has left out some tests, so that it says nothing about their work and their length.
    pub(super) fn is_partial(&self) -> bool {
        self.large_suite.as_ref().is_some_and(|suite| matches!(suite.extent, large_suite::Extent::Begun(_)))
    }

    /// States the findings in a scenario, and returns its new model.
    pub(super) fn apply(&self, scenario: &mut Scenario) -> Result<Application, ScenarioError> {
        for (group, role) in &self.roles {
            stored::edit_group(scenario, group, |settings| {
                settings.job = *role == Role::Job;
                settings.test = (*role == Role::Test).then_some(When::Once);
                settings.test_by_name = false;
            })?;
        }
        for (group, &driver) in &self.drivers {
            stored::edit_group(scenario, group, |settings| settings.driver = driver)?;
        }
        self.readiness.apply(scenario)?;
        stored::edit(&mut scenario.params, |settings| settings.wait_for_setup = self.waits_for_setup)?;
        Application::of(scenario)
    }

    /// Takes the times of the last trial run.
    fn measure(&mut self, application: &Application, outcome: &Outcome, report: TrialReport) {
        self.ready = report.ready.unwrap_or(outcome.ended_at);
        self.faults_begin = report.faults_begin.unwrap_or(self.ready);
        let driven_for = report.finished_drivers.values().max().map(|end| end.since(self.faults_begin));
        self.test_time = report.test_time.or(driven_for);
        self.suite_starts_at = report.suite_starts_at;
        self.test_cases = outcome.assertions.values().filter(|it| it.kind == AssertionKind::TestCase).count() as u32;
        self.has_assertions = !outcome.assertions.is_empty();
        self.has_passed = outcome.violation.is_none();
        self.is_connected = application.services.len() > 1 && !outcome.unconnected;
        self.large_suite = LargeSuite::of(application, &report, self.test_cases as usize).map(Box::new);
        self.survey = report.store.survey;
        self.traffic = report.traffic;
        self.delay_points = report.delay_points;
        // A run that chooses another template would wait in vain for a driver that nothing releases.
        let templates: BTreeSet<&String> = application.tests().filter_map(|test| test.template.as_ref()).collect();
        for service in application.first_of_groups().filter(|it| it.settings.driver == Some(Driver::Endless)) {
            let has_finished = report.finished_drivers.contains_key(&service.node);
            if has_finished && templates.len() <= 1 {
                self.drivers.insert(service.group.clone(), Some(Driver::Finite));
            } else if !has_finished && driven_for.is_some() && !service.tests.is_empty() {
                // Its command has only released the driver in another container.
                self.drivers.insert(service.group.clone(), None);
            }
        }
    }
}

fn without_faults(scenario: &Scenario) -> Result<Scenario, ScenarioError> {
    let mut calm = Scenario {
        faults: Faults::default(),
        workload: rehearsed::without_clients(scenario)?,
        clock: Default::default(),
        run_for: Span(1),
        boot: None,
        settle: None,
        expect: Expect::Holds,
        on_violation: OnViolation::Stop,
        checks: Vec::new(),
        never: Vec::new(),
        sometimes: None,
        about: String::new(),
        broke_in: None,
        failure: None,
        ..scenario.clone()
    };
    calm.network.loss = Ratio::NEVER;
    calm.network.duplicate = Ratio::NEVER;
    // Any level has the programs started in their order, and all levels can share this trial.
    stored::edit(&mut calm.params, |settings| settings.fault_level = Some(FaultLevel::None))?;
    stored::edit(&mut calm.params, |settings| (settings.quiet_after, settings.rehearsal) = (None, None))?;
    stored::edit(&mut calm.params, |settings| settings.measure = settings.measure.take().map(|_| Box::default()))?;
    stored::edit(&mut calm.params, |settings| (settings.rehearsing, settings.paced_restarts) = (None, None))?;
    stored::edit(&mut calm.params, |settings| (settings.restart_failed, settings.clock_jumps) = (None, false))?;
    Ok(calm)
}

/// Takes the services that have the name of a test for tests. If that does not work, tries whether some are servers.
fn discover(runner: &dyn TrialRunner, scenario: &Scenario) -> Result<Discovery, ScenarioError> {
    let stated = Application::of(scenario)?;
    let by_name: Vec<&Service> = stated.services.iter().filter(|service| service.settings.test_by_name).collect();
    let attempt = |servers: &[&Service]| {
        let mut roles: BTreeMap<String, Role> = by_name.iter().map(|it| (it.group.clone(), Role::Test)).collect();
        roles.extend(servers.iter().map(|service| (service.group.clone(), Role::Server)));
        let mut observed = Observed::default();
        (discover_from(runner, &stated, scenario.clone(), roles, &mut observed), observed)
    };
    let (as_named, observed) = attempt(&[]);
    if observed.has_passed {
        return as_named;
    }
    let mut servers = by_name.clone();
    servers.retain(|service| may_name_server(&service.group) && !observed.exited.contains(&service.group));
    while !servers.is_empty() {
        let (result, observed) = attempt(&servers);
        let tried = servers.len();
        // An exit ends the run, perhaps before the others listen.
        servers.retain(|service| !observed.exited.contains(&service.group));
        if servers.len() == tried {
            servers.retain(|service| observed.listening.contains(&service.node));
        }
        if servers.len() == tried {
            // If no test is left, the only one probably hangs, which the user should hear about.
            return if observed.has_started_tests { result } else { as_named };
        }
    }
    as_named
}

/// What the last of a series of trial runs has shown.
#[derive(Default)]
struct Observed {
    has_passed: bool,
    /// Whether the application has tests, and became ready for them.
    has_started_tests: bool,
    /// The groups in which a command has exited.
    exited: BTreeSet<String>,
    listening: BTreeSet<NodeId>,
}

/// Makes trial runs, beginning with these roles, until a further one would show nothing new.
// Long function: it is one table of what to try next, whose order matters.
fn discover_from(
    runner: &dyn TrialRunner,
    stated: &Application,
    mut scenario: Scenario,
    roles: BTreeMap<String, Role>,
    observed: &mut Observed,
) -> Result<Discovery, ScenarioError> {
    let has_templates = stated.tests().any(|test| test.template.is_some());
    let mut found =
        Discovery { roles, waits_for_setup: stated.waits_for_setup || has_templates, ..Discovery::default() };
    let mut setup = if stated.waits_for_setup { Setup::Known } else { Setup::Unknown };
    if stated.shared_settings().suite && !has_templates && watch_services(runner, stated, &mut scenario, &mut found)? {
        setup = Setup::Known;
    }
    let mut failed_starts = 0;
    loop {
        let application = found.apply(&mut scenario)?;
        let TrialRun { outcome, report, loop_limits, most_calls, obstacles } =
            runner.run_trial(&scenario, Seed(failed_starts), TrialScope::Tests);
        *observed = Observed {
            has_passed: outcome.as_ref().is_ok_and(|outcome| outcome.violation.is_none()),
            has_started_tests: application.has_tests() && report.ready.is_some(),
            exited: report.exited.iter().map(|&node| application.service(node).group.clone()).collect(),
            listening: report.ports.listeners(),
        };
        if found.readiness.learn(&application, &report)? && !activity::is_cancelled() {
            continue;
        }
        let outcome = outcome?;
        let violation = outcome.violation.as_ref();
        let stopped = violation.filter(|it| it.property == "clean_boot").and_then(|it| it.evidence.nodes.first());
        // A program that has crashed has stopped without such an exit.
        let exit = report.unexpected_exit.as_ref().filter(|(node, _)| Some(node) == stopped);
        let exit = exit.map(|(node, end)| (application.service(*node), end));
        let has_failed_assertion = outcome.assertions.values().any(|assertion| assertion.failed > 0);
        let may_need_setup = report.uses_sdk || (violation.is_some() && stopped.is_none());

        if let Some((service, end)) = exit
            && may_have_finished(service, end, &scenario)
        {
            // The command that releases a driver may be in another container.
            if report.ready.is_some() && stated.services.iter().any(|other| other.settings.driver.is_some()) {
                found.drivers.insert(service.group.clone(), Some(Driver::Endless));
            } else {
                found.roles.insert(service.group.clone(), role_after_success(service, &application));
            }
        } else if stopped.is_some() && setup == Setup::Trying && !report.is_set_up {
            found.waits_for_setup = false;
            setup = Setup::Known;
        } else if let Some((service, end @ ProgramEnd { exit: Exit::Code(_), .. })) = exit
            && report.ready.is_none()
            && !has_failed_assertion
        {
            failed_starts += 1;
            if failed_starts == TRIES {
                let mut error = cannot_start(service, end, obstacles);
                error.message += &possible_causes(&outcome.obstacles);
                return Err(error);
            }
        } else if setup == Setup::Unknown && may_need_setup && !report.is_set_up && !found.waits_for_setup {
            found.waits_for_setup = true;
            setup = Setup::Trying;
        } else if setup != Setup::Known && report.is_set_up != found.waits_for_setup && report.ready.is_some() {
            found.waits_for_setup = report.is_set_up;
            setup = Setup::Known;
        } else {
            let (has_silent_boot, is_whole) = (!report.has_early_packets, report.last_tried.is_none());
            found.measure(&application, &outcome, report);
            found.most_calls = most_calls;
            found.loop_limits = if found.is_partial() { LoopLimits::OF_TRIAL } else { loop_limits };
            let has_passed = found.has_passed && is_whole && !has_failed_assertion && failed_starts == 0;
            found.passed = has_passed.then(|| Arc::new(PassedTrial { outcome, has_silent_boot }));
            return Ok(found);
        }
    }
}

/// The [obstacles](Outcome::obstacles) of a trial run, as the end of its error message.
#[must_use]
pub fn possible_causes(obstacles: &[String]) -> String {
    obstacles.iter().flat_map(|obstacle| ["; possible cause: ", obstacle]).collect()
}

/// Whether this exit may show that a service is a job or a test.
fn may_have_finished(service: &Service, end: &ProgramEnd, scenario: &Scenario) -> bool {
    let serves_store = service.settings.tests_store() && service.settings.port != 0;
    end.exit == Exit::Code(0)
        && !serves_store
        && service.healthcheck.as_ref().is_none_or(|check| check.optional)
        && !stored::states_job(scenario, &service.group)
}

/// Finds the jobs and the late ports in runs without the tests, so that a whole suite need not be repeated for them.
/// Returns whether it has also become known if a program reports its setup.
fn watch_services(
    runner: &dyn TrialRunner,
    stated: &Application,
    scenario: &mut Scenario,
    found: &mut Discovery,
) -> Result<bool, ScenarioError> {
    if stated.services.iter().all(|service| service.role != Role::Server) {
        return Ok(true);
    }
    loop {
        // The tests then wait for a minute, unless the report comes.
        found.waits_for_setup = true;
        let application = found.apply(scenario)?;
        let TrialRun { outcome, report, .. } = runner.run_trial(scenario, Seed(0), TrialScope::Services);
        found.waits_for_setup = stated.waits_for_setup || report.is_set_up;
        if found.readiness.learn(&application, &report)? && !activity::is_cancelled() {
            continue;
        }
        if report.tests_begin.is_some() {
            // A service that starts later may still report its setup.
            return Ok(report.is_set_up || stated.services.iter().all(|it| it.role != Role::Server || !it.is_late));
        }
        outcome?;
        let Some((node, end)) = &report.unexpected_exit else { return Ok(false) };
        let service = application.service(*node);
        if !may_have_finished(service, end, scenario) {
            return Ok(false);
        }
        found.roles.insert(service.group.clone(), role_after_success(service, &application));
    }
}

fn cannot_start(service: &Service, end: &ProgramEnd, obstacles: Option<String>) -> ScenarioError {
    let ProgramEnd { exit, last_output, .. } = end;
    let (cause, remedy) = match obstacles {
        Some(obstacles) => (format!("{obstacles}; then "), "if that is the reason, see `seedstorm guide machine`"),
        None if *exit == Exit::Code(0) => {
            (String::new(), "a server must stay in the foreground, so turn its daemon mode off")
        }
        None => (String::new(), "check its command and its files"),
    };
    let message = format!(
        "{cause}{} {exit} before the application was ready, in each of {TRIES} runs without faults; {remedy}; last \
         output: {}",
        service.name,
        if last_output.is_empty() { "none" } else { last_output }
    );
    ScenarioError::new(service.path("command"), message)
}
