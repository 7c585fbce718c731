//! Runs a protocol whose nodes are programs.

use std::borrow::Cow;
use std::cell::{Cell, OnceCell};
use std::collections::{BTreeMap, BTreeSet};

use seedstorm_application::fault_times::FaultTimes;
use seedstorm_application::lifecycle::TrialReport;
use seedstorm_application::presets::{apply_grace_periods, is_exposed};
use seedstorm_application::spec::{Application, StartUp};
use seedstorm_application::{large_suite, long_partition, presets, stored, withheld};
use seedstorm_base::ids::NodeNames;
use seedstorm_base::rng::{Digest, Seed, Seeds};
use seedstorm_kernel::runner::live::{self, LiveRun};
use seedstorm_kernel::runner::setup_mistake::run_checked;
use seedstorm_kernel::runner::{Capabilities, FirstDifference, RunOptions, RunResult, Runner, Testing, TypedScenario};
use seedstorm_kernel::scenario::{Environment, ProtocolSchema, Scenario, ScenarioError, parse_settings};
use seedstorm_kernel::{activity, logs};
use seedstorm_model::fault::{FaultKind, FaultPlan};
use seedstorm_model::process::anchor::Route;
use seedstorm_model::property::PropertyInfo;
use seedstorm_model::protocol::{OwnFact, ProtocolInfo};
use seedstorm_search::{anchors, is_for_profile, route, seeds};
use seedstorm_supervisor::Command;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::context::RunContext;
use crate::context::restarts::Schedule;
use crate::context::slowdowns::take_slowdowns;
use crate::context::{environment, unsupported};
use crate::engine::divergence;
use crate::engine::full_restarts::{self, Simulated};
use crate::launch::program::Program;
use crate::prepare::completion::Engine;
use crate::prepare::pins::pin_images;
use crate::prepare::version::version_of;
use crate::prepare::{completion, missing, rehearsal, run};
use crate::world::confined::can_simulate;

/// Implements [`Runner::start`], which needs the types of the protocol.
type StartRun = fn(ProgramRunner, &Scenario, FaultPlan, bool) -> Result<Box<dyn LiveRun>, ScenarioError>;

/// What a caller already has of a run.
pub(crate) enum Prepared<'a> {
    /// The scenario with its types.
    Typed(Box<dyn TypedScenario + 'a>),
    /// The whole simulation, so that only the checks after it remain.
    Simulated(Box<Simulated>),
}

/// What a run has collected besides its result.
#[derive(Default)]
pub(crate) struct Byproducts {
    route: Route,
    /// What it has shown, if it is one of a rehearsal.
    report: TrialReport,
}

impl Byproducts {
    fn of(mut context: RunContext) -> Self {
        let mut report = std::mem::take(&mut context.trial);
        report.store.answers = context.answers.take().unwrap_or_default();
        Self { route: run::route_of(context), report }
    }
}

/// A protocol, which also knows what is installed.
#[derive(Clone, Copy)]
pub struct ProgramRunner {
    typed: &'static dyn Runner,
    programs: fn(&Scenario) -> Vec<Program>,
    /// Whether the settings of the protocol are [`Settings`](crate::Settings).
    has_applications: bool,
    start_run: Option<StartRun>,
}

impl ProgramRunner {
    /// `programs` returns all that a scenario runs.
    #[must_use]
    pub const fn new(typed: &'static dyn Runner, programs: fn(&Scenario) -> Vec<Program>) -> Self {
        Self { typed, programs, has_applications: false, start_run: None }
    }

    pub(crate) const fn of_applications(self, start_run: StartRun) -> Self {
        Self { has_applications: true, start_run: Some(start_run), ..self }
    }

    /// The model of a scenario, if it is a valid application.
    fn application(&self, scenario: &Scenario) -> Option<Application> {
        self.has_applications.then(|| Application::of(scenario).ok()).flatten()
    }

    /// Draws a plan, moves its faults to the traffic, and adds the grace periods of services and the anchors of faults.
    fn plan_by(
        &self,
        draw: &dyn Fn(&Scenario) -> Result<FaultPlan, ScenarioError>,
        scenario: &Scenario,
    ) -> Result<FaultPlan, ScenarioError> {
        if !self.has_applications {
            return draw(scenario);
        }
        if let Some(usual) = long_partition::usual_part(scenario) {
            let mut plan = self.plan_by(draw, &usual)?;
            let is_stated = |id: &str| scenario.faults.timeline.iter().any(|entry| entry.id == id);
            plan.timeline.extend(draw(scenario)?.timeline.into_iter().filter(|entry| is_stated(&entry.id)));
            return Ok(plan);
        }
        let times = FaultTimes::of(scenario)?;
        let mut plan = draw(times.as_ref().map_or(scenario, |times| &times.to_draw))?;
        if scenario.faults.includes(FaultKind::Terminate)
            && let Some(application) = self.application(scenario)
        {
            apply_grace_periods(&mut plan, &application);
        }
        if stored::read(&scenario.params)?.tests_store() {
            presets::cluster::correct_partitions(&mut plan, scenario, &Application::of(scenario)?);
        }
        if let Some(times) = times {
            times.move_to_traffic(&mut plan);
            seeds::anchor((self, 0), &times.unblocked, &mut plan)?;
            plan.timeline.retain(|entry| entry.at.is_none_or(|at| at.0 < scenario.run_for.0));
        } else {
            seeds::anchor((self, 0), scenario, &mut plan)?;
        }
        Ok(plan)
    }

    /// Runs a plan without restarts from snapshots, and without showing its logs.
    fn run_in_full(&self, scenario: &Scenario, plan: FaultPlan, like: &RunOptions<'_>) -> Simulated {
        let options = full_restarts::options_like(like).unwrap_or_default();
        logs::read_during(None, || {
            let context = RunContext { restart_schedule: None, ..run::context_for(scenario, &plan, &options) };
            context.enter(|| self.typed.run(scenario, plan, options))
        })
    }

    /// Runs a plan, and confirms the failures that one simulation cannot prove.
    pub(crate) fn run_prepared(
        &self,
        prepared: Option<Prepared<'_>>,
        scenario: &Scenario,
        plan: FaultPlan,
        mut options: RunOptions<'_>,
    ) -> Result<(RunResult, Byproducts), ScenarioError> {
        if let Some(result) = rehearsal::take_result(scenario, &plan, &options) {
            return Ok((result, Byproducts::default()));
        }
        run::mask_trace(scenario, &mut options)?;
        let scenario = match prepared {
            Some(Prepared::Simulated(_)) => Cow::Borrowed(scenario),
            _ => withheld::with_credentials(self, (scenario, &plan), options.stop)?,
        };
        let is_as_prepared = matches!(scenario, Cow::Borrowed(_));
        let (scenario, prepared) = (&*scenario, Cell::new(prepared.filter(|_| is_as_prepared)));
        let of_first = OnceCell::new();
        let missing_features = Cell::new(None);
        // If a program cannot start, this is called again with other plans.
        let run_once = |plan: FaultPlan, options: RunOptions<'_>| {
            let (same_plan, stop) = (plan.clone(), options.stop);
            let (context, is_captured) =
                (run::context_for(scenario, &plan, &options), options.inspection.capture.is_some());
            let again = if is_for_profile(&plan) { None } else { full_restarts::options_like(&options) };
            let mut simulated = match prepared.take() {
                Some(Prepared::Simulated(simulated)) => *simulated,
                Some(Prepared::Typed(typed)) => context.enter(|| typed.run(scenario, plan, options)),
                None => context.enter(|| self.typed.run(scenario, plan, options)),
            };
            if let Some(again) = &again {
                simulated =
                    full_restarts::confirm(simulated, &same_plan, &|plan| self.run_in_full(scenario, plan, again));
            }
            let (mut result, mut context) = simulated;
            if let (Some(computation), Ok(first)) = (context.loops.too_long, &mut result)
                && !is_for_profile(&same_plan)
            {
                run::confirm(computation, first, (self.typed, scenario, same_plan), (context.restart_schedule, stop))?;
            }
            if let Ok(RunResult { outcome, .. }) = &mut result
                && (is_captured || outcome.failure().is_some())
            {
                outcome.credentials = context.credentials.known();
            }
            run::add_findings(&context, &mut result);
            missing_features.set(unsupported::note(&context.unsupported).filter(|_| result.is_ok()));
            of_first.get_or_init(|| Byproducts::of(context));
            result
        };
        let stated = expected_anchors(scenario, &plan);
        let mut result = run_checked((scenario, self.groups()), plan, options, &run_once).map_err(|mut error| {
            if let Some(note) = missing_features.take() {
                error.message = format!("{note}; then {}", error.message);
            }
            error
        })?;
        result.outcome.prefer_failure(scenario.failure.as_ref());
        result.outcome.report.notes.extend(anchors::unreached(stated, &result.outcome));
        Ok((result, of_first.into_inner().unwrap_or_default()))
    }
}

/// The [stated](anchors::stated) anchors that a run is meant to reach.
fn expected_anchors(scenario: &Scenario, plan: &FaultPlan) -> BTreeMap<String, Vec<String>> {
    let mut stated = anchors::stated(scenario, plan);
    stated.retain(|_, ids| !ids.iter().any(|id| presets::cluster::KILLS_IN_CATCH_UP.contains(&id.as_str())));
    stated
}

/// A scenario whose model is built once, for its check, its plan and its run.
struct PreparedScenario<'a> {
    runner: &'a ProgramRunner,
    typed: Box<dyn TypedScenario + 'a>,
}

impl TypedScenario for PreparedScenario<'_> {
    fn plan(&self, scenario: &Scenario, seeds: Seeds) -> Result<FaultPlan, ScenarioError> {
        let seeds = if stored::is_rehearsing(scenario) { scenario.faults.seeds.over(seeds) } else { seeds };
        self.runner.plan_by(&|scenario| self.typed.plan(scenario, seeds), scenario)
    }

    fn run(
        self: Box<Self>,
        scenario: &Scenario,
        plan: FaultPlan,
        options: RunOptions<'_>,
    ) -> Result<RunResult, ScenarioError> {
        self.runner.run_prepared(Some(Prepared::Typed(self.typed)), scenario, plan, options).map(|(result, _)| result)
    }
}

/// The settings that all nodes share, and those of single nodes and of upgrades, as far as they are valid.
pub fn all_settings<T: DeserializeOwned>(scenario: &Scenario) -> impl Iterator<Item = T> {
    let upgrades = scenario.faults.upgrade.iter().map(|upgrade| &upgrade.params);
    [&scenario.params].into_iter().chain(scenario.params_of.values()).chain(upgrades).filter_map(|changed| {
        let mut params = scenario.params.clone();
        params.extend(changed.clone());
        parse_settings(&Value::Object(params), "params").ok()
    })
}

impl Runner for ProgramRunner {
    fn info(&self) -> ProtocolInfo {
        self.typed.info()
    }

    fn properties(&self) -> Vec<PropertyInfo> {
        self.typed.properties()
    }

    fn schema(&self) -> ProtocolSchema<'static> {
        self.typed.schema()
    }

    fn typed(&self, scenario: &Scenario) -> Result<Box<dyn TypedScenario + '_>, ScenarioError> {
        Ok(Box::new(PreparedScenario { runner: self, typed: self.typed.typed(scenario)? }))
    }

    fn check(&self, scenario: &Scenario) -> Result<(), ScenarioError> {
        self.typed.check(scenario)
    }

    fn own_facts(&self, scenario: &Scenario) -> Vec<OwnFact> {
        self.typed.own_facts(scenario)
    }

    fn doubts(&self, scenario: &Scenario) -> Vec<String> {
        let of_application = self.application(scenario).and_then(|it| long_partition::doubt(&it, scenario));
        self.typed.doubts(scenario).into_iter().chain(of_application).collect()
    }

    /// Within an event, programs make many system calls.
    fn event_cost(&self) -> u64 {
        50
    }

    fn capabilities(&self) -> Capabilities {
        Capabilities {
            has_expensive_runs: true,
            has_opaque_nodes: true,
            has_requests_and_logs: self.has_applications,
            has_files: self.has_applications,
        }
    }

    fn missing(&self, scenario: &Scenario) -> Option<String> {
        self.all_missing(scenario).into_iter().next().map(|error| error.message)
    }

    fn all_missing(&self, scenario: &Scenario) -> Vec<ScenarioError> {
        let mut scenario = scenario.clone();
        let mut application = self.application(&scenario);
        let mut all = Vec::new();
        if let Some(application) = &mut application {
            all.extend(pin_images(&mut scenario, application).err().unwrap_or_default());
            all.extend(missing::of_services(application));
        }
        if all.is_empty() {
            let why = (self.programs)(&scenario).iter().flat_map(Program::commands).find_map(missing::of_command);
            all.extend(why.map(|why| ScenarioError::new("params", why)));
        }
        if let (Some(first), Some(application)) = (all.first_mut(), &application) {
            missing::add_install_command(first, application);
        }
        all
    }

    fn complete(&self, scenario: &mut Scenario, stated: &Value) -> Result<bool, ScenarioError> {
        let run = |scenario: &Scenario, plan| {
            let (result, Byproducts { report, .. }) = self.run_prepared(None, scenario, plan, RunOptions::default())?;
            Ok((result.outcome, report))
        };
        let engine = Engine { typed: self.typed, whole: self, run: &run };
        if self.has_applications { completion::complete(engine, scenario, stated) } else { Ok(false) }
    }

    fn narrow(&self, scenario: &mut Scenario, seed: Seed) -> Result<bool, ScenarioError> {
        if !self.has_applications {
            return Ok(false);
        }
        let has_changed = presets::cluster::narrow(scenario, seed)? | long_partition::narrow(scenario, seed)?;
        Ok(large_suite::narrow(scenario, seed)? || has_changed)
    }

    fn testing(&self, scenario: &Scenario) -> Testing {
        if self.has_applications { stored::testing(scenario) } else { Testing::default() }
    }

    fn node_names(&self, scenario: &Scenario) -> NodeNames {
        self.application(scenario).map(|application| application.names()).unwrap_or_default()
    }

    fn installed(&self, scenario: &Scenario) -> Option<String> {
        // A job or a test may take `--version` for an argument, and do all its work.
        if self.application(scenario).is_some_and(|application| application.start_up == StartUp::Orchestrated) {
            return None;
        }
        let mut commands: Vec<Command> = (self.programs)(scenario).into_iter().map(|program| program.command).collect();
        let mut known = BTreeSet::new();
        commands.retain(|command| known.insert(command.program.clone()));
        let versions: Vec<String> = commands.iter().filter_map(version_of).collect();
        (!versions.is_empty()).then(|| versions.join("; "))
    }

    fn params(&self, scenario: &Scenario) -> Result<Value, ScenarioError> {
        self.typed.params(scenario)
    }

    fn plan(&self, scenario: &Scenario, seeds: Seeds) -> Result<FaultPlan, ScenarioError> {
        self.plan_by(&|scenario| self.typed.plan(scenario, seeds), scenario)
    }

    fn has_sockets(&self) -> bool {
        self.has_applications
    }

    fn has_anchors(&self) -> bool {
        self.has_applications
    }

    fn run_with_route(
        &self,
        scenario: &Scenario,
        mut plan: FaultPlan,
        options: RunOptions<'_>,
    ) -> Result<(RunResult, Route), ScenarioError> {
        let Some(application) = self.application(scenario) else {
            return Ok((self.run(scenario, plan, options)?, Route::default()));
        };
        route::request(&mut plan, options.shared_until);
        let (result, Byproducts { mut route, .. }) = self.run_prepared(None, scenario, plan, options)?;
        let spared = application.services.iter().filter(|service| !is_exposed(service, FaultKind::Crash.name()));
        route.spared = spared.map(|service| service.node).collect();
        Ok((result, route))
    }

    fn run(&self, scenario: &Scenario, plan: FaultPlan, options: RunOptions<'_>) -> Result<RunResult, ScenarioError> {
        self.run_prepared(None, scenario, plan, options).map(|(result, _)| result)
    }

    fn start(&self, scenario: &Scenario, plan: FaultPlan, is_plain: bool) -> Result<Box<dyn LiveRun>, ScenarioError> {
        let start_run = self.start_run.ok_or_else(|| live::unsupported(self.name()))?;
        start_run(*self, scenario, plan, is_plain)
    }

    fn used_files(&self, run: Digest) -> Vec<String> {
        environment::used_by(run)
    }

    fn environment(&self, files: &[String]) -> Option<Environment> {
        Some(environment::describe(files))
    }

    fn environment_of(&self, run: Digest) -> Option<Environment> {
        Some(environment::of_run(run))
    }

    fn impose(&self, environment: &Environment) {
        environment::impose(environment);
    }

    fn sources_of_nondeterminism(&self) -> Option<&'static str> {
        Some(
            "an installed file that has changed between the runs, or a program that executes rdrand or rdseed \
             without checking that the processor supports them; otherwise set \"shortcuts\": false, and report a bug \
             if the runs are then deterministic",
        )
    }

    fn can_confine_checker(&self) -> bool {
        can_simulate()
    }

    fn take_slowdowns(&self) -> Vec<String> {
        take_slowdowns()
    }

    fn run_lockstep(
        &self,
        scenario: &Scenario,
        plan: &FaultPlan,
    ) -> Result<Result<Digest, Box<FirstDifference>>, ScenarioError> {
        let scenario = &*withheld::with_credentials(self, (scenario, plan), None)?;
        let difference = divergence::first_call(self.typed, scenario, plan);
        if let Some(mut difference) = difference.filter(|_| !activity::is_cancelled()) {
            let names = self.node_names(scenario);
            difference.happened = difference.happened.map(|call| run::with_names(&call, &names));
            return Ok(Err(Box::new(difference)));
        }
        if Schedule::of(scenario, plan).is_some() {
            // Two runs in lockstep would restart in full, and so be other runs.
            return self.run(scenario, plan.clone(), RunOptions::default()).map(|result| Ok(result.outcome.digest));
        }
        let (short_turns_from, boot_ends) = (run::short_turns_from(plan), plan.boot.map(|boot| boot.until.0));
        let context = RunContext { short_turns_from, boot_ends, ..RunContext::default() };
        context.enter(|| self.typed.run_lockstep(scenario, plan)).0
    }
}
