//! Starts and ends the runs of an enumeration, and writes their reproducers.

use std::any::Any;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use seedstorm_application::lifecycle::Lifecycle;
use seedstorm_application::spec::Application;
use seedstorm_application::{large_suite, stored};
use seedstorm_base::time::{Span, Time};
use seedstorm_campaign::revision::revision;
use seedstorm_diagnosis::selection::with_tests;
use seedstorm_kernel::runner::Runner;
use seedstorm_kernel::runner::live::LiveRun;
use seedstorm_kernel::scenario::{FORMAT, Reproducer, Scenario, ScenarioError};
use seedstorm_kernel::sim::{Ending, Failure, Outcome};
use seedstorm_model::fault::spec::Faults;
use seedstorm_model::fault::{FaultEntry, FaultPlan};
use seedstorm_oracle::comparison::Comparison;
use seedstorm_oracle::experiment::{Experiment, Stepping};
use seedstorm_oracle::record::{Played, Record};

/// The virtual time that a run may take. The stepper ends it much earlier.
const LONGEST_RUN: Span = Span::secs(7 * 86_400);

/// Why there is no result.
pub(super) enum Halt {
    Stopped,
    Failed(String),
}

impl From<ScenarioError> for Halt {
    fn from(error: ScenarioError) -> Self {
        Self::Failed(error.message)
    }
}

/// An experiment that has ended.
pub(super) struct Finished {
    pub(super) experiment: Experiment,
    pub(super) outcome: Outcome,
    pub(super) record: Record,
    /// When it has reached its planned end, unless a crash has ended it before.
    pub(super) finished_at: Option<Time>,
}

impl Finished {
    pub(super) fn comparison(&self) -> Option<Comparison<'_>> {
        Comparison::new(&self.experiment, &self.record)
    }

    pub(super) fn played(&self) -> Option<&Played> {
        self.record.played.as_ref()
    }
}

/// What all runs of an enumeration have in common.
#[derive(Clone)]
pub(super) struct Runs<'a> {
    runner: &'a dyn Runner,
    scenario: Scenario,
    plan: FaultPlan,
    /// The settings of all runs. They have no experiment.
    pub(super) stepping: Stepping,
    /// Whether only pairs and duplicates are tried.
    pub(super) has_only_races: bool,
    stop: &'a AtomicBool,
}

pub(super) fn locked<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(super) fn lifecycle(run: &mut dyn LiveRun) -> &mut Lifecycle {
    run.driver().downcast_mut().expect("only applications have live runs")
}

impl<'a> Runs<'a> {
    pub(super) fn new(
        runner: &'a dyn Runner,
        scenario: &Scenario,
        plan: &FaultPlan,
        stepping: Stepping,
        stop: &'a AtomicBool,
    ) -> Result<Self, ScenarioError> {
        let mut scenario = Scenario { faults: Faults::default(), run_for: LONGEST_RUN, ..scenario.clone() };
        // A program that restarts from a snapshot would see its clock jump by minutes.
        scenario.boot.iter_mut().for_each(|boot| boot.snapshot_every = Some(Span::ZERO));
        stored::edit(&mut scenario.params, |settings| {
            (settings.quiet_after, settings.traffic) = (None, None);
            large_suite::restore_later_tests(settings);
        })?;
        let plan = FaultPlan { boot: plan.boot, ..FaultPlan::without_faults(plan.seeds) };
        Ok(Self { runner, scenario, plan, stepping, has_only_races: false, stop })
    }

    pub(super) fn application(&self) -> Result<Application, ScenarioError> {
        Application::of(&self.scenario)
    }

    fn setup(&self, test: Option<(&Experiment, &FaultEntry)>) -> Result<(Scenario, FaultPlan), Halt> {
        let (mut scenario, mut plan) = (self.scenario.clone(), self.plan.clone());
        let stepping = Stepping { experiment: test.map(|(experiment, _)| experiment.clone()), ..self.stepping.clone() };
        stored::edit(&mut scenario.params, |settings| settings.stepping = Some(Box::new(stepping)))?;
        plan.timeline.extend(test.map(|(_, fault)| fault.clone()));
        Ok((scenario, plan))
    }

    pub(super) fn start(&self) -> Result<Box<dyn LiveRun>, Halt> {
        let (scenario, plan) = self.setup(None)?;
        Ok(self.runner.start(&scenario, plan, false)?)
    }

    pub(super) fn run_until(&self, run: &mut dyn LiveRun, is_there: &dyn Fn(&dyn Any) -> bool) -> Result<bool, Halt> {
        let result = run.run_until(is_there, self.stop);
        if self.stop.load(Ordering::Relaxed) { Err(Halt::Stopped) } else { Ok(result?) }
    }

    pub(super) fn run_to_end(&self, mut run: Box<dyn LiveRun>) -> Result<(Outcome, Record, Option<Time>), Halt> {
        self.run_until(&mut *run, &|_| false)?;
        let stepper = lifecycle(&mut *run).stepper();
        let (record, finished_at) = stepper.map(|it| (it.record().clone(), it.finished_at())).unwrap_or_default();
        let outcome = run.finish()?;
        match &outcome.violation {
            Some(it) if matches!(outcome.ending, Ending::OutOfEvents | Ending::Panicked) => {
                Err(Halt::Failed(it.evidence.to_string()))
            }
            None if finished_at.is_none() => Err(Halt::Failed("the test command has not ended".to_owned())),
            _ => Ok((outcome, record, finished_at)),
        }
    }

    pub(super) fn finish(&self, run: Box<dyn LiveRun>, experiment: Experiment) -> Result<Finished, Halt> {
        let (outcome, record, finished_at) = self.run_to_end(run)?;
        Ok(Finished { experiment, outcome, record, finished_at })
    }

    /// The same runs with other settings.
    pub(super) fn with(&self, stepping: Stepping) -> Self {
        Self { stepping, ..self.clone() }
    }

    /// The same runs with only these tests.
    pub(super) fn with_tests(&self, names: &[String]) -> Self {
        let stepping = Stepping { left_out: Vec::new(), ..self.stepping.clone() };
        Self { scenario: with_tests(&self.scenario, names), ..self.with(stepping) }
    }

    /// Runs an experiment from the end of the boot, as its reproducer does.
    pub(super) fn whole(&self, experiment: Experiment, fault: &FaultEntry) -> Result<Finished, Halt> {
        let (scenario, plan) = self.setup(Some((&experiment, fault)))?;
        self.finish(self.runner.start(&scenario, plan, false)?, experiment)
    }

    /// The reproducer of a run that had this outcome, and that is to be judged by the rule of this experiment.
    pub(super) fn reproducer(
        &self,
        test: (&Experiment, &FaultEntry),
        outcome: &Outcome,
        verdict: Option<Failure>,
    ) -> Result<Reproducer, Halt> {
        let (scenario, plan) = self.setup(Some(test))?;
        Ok(Reproducer {
            seedstorm: FORMAT,
            version: env!("CARGO_PKG_VERSION").to_owned(),
            revision: revision(),
            seed: None,
            scenario,
            plan,
            verdict,
            digest: Some(outcome.digest),
            events: Some(outcome.events),
            environment: self.runner.environment_of(outcome.digest),
        })
    }
}
