//! Runs that their caller can pause, copy and resume.
//!
//! A search walks one run, takes a snapshot where it wants to try faults, and resumes that snapshot once for each
//! fault. A snapshot is a copy of the simulator's whole state, so no earlier event is repeated.

use std::any::Any;
use std::sync::atomic::AtomicBool;

use super::drive::unless_panicked;
use super::{SimOf, typed};
use crate::activity;
use crate::capture::Session;
use crate::panics::{CaughtPanic, catch_panic};
use crate::scenario::{Scenario, ScenarioError};
use crate::sim::Outcome;
use seedstorm_base::time::Time;
use seedstorm_model::fault::{FaultEntry, FaultPlan};
use seedstorm_model::orchestrator::Orchestrator;
use seedstorm_model::protocol::{ConfigOf, Protocol};

/// A run between two events. [`Runner::start`](super::Runner::start) begins one.
pub trait LiveRun {
    /// Runs until `is_there` holds for the [driver](Self::driver), and returns `true`. That is checked before the first
    /// event and after each event. Returns `false` if the run ends or `stop` is set. Pausing never changes the run.
    ///
    /// `stop` also cancels a long turn of a machine. After that, the run cannot be continued, copied or finished.
    ///
    /// # Errors
    /// The run cannot go on, as in [`Runner::run`](super::Runner::run).
    fn run_until(&mut self, is_there: &dyn Fn(&dyn Any) -> bool, stop: &AtomicBool) -> Result<bool, ScenarioError>;

    /// The virtual time of its latest event.
    fn now(&self) -> Time;

    /// The part of the run that starts its services and tests. For an application, this is its `Lifecycle`.
    fn driver(&mut self) -> &mut dyn Any;

    /// Appends a fault at a request to the plan.
    fn add_fault(&mut self, entry: FaultEntry);

    /// Takes a snapshot. The run goes on unchanged, also after an error.
    ///
    /// # Errors
    /// A machine cannot be copied at this instant. The message names the machine and the cause.
    fn snapshot(&mut self) -> Result<Box<dyn RunSnapshot>, String>;

    /// Runs the remaining events, if any, and returns the outcome as [`Runner::run`](super::Runner::run) does.
    ///
    /// # Errors
    /// Those of [`run_until`](Self::run_until).
    fn finish(self: Box<Self>) -> Result<Outcome, ScenarioError>;
}

/// A copy of a paused run. Its processes end when it and the runs resumed from it have been dropped.
pub trait RunSnapshot {
    /// A run that goes on from here. Any number of them can exist, and none affects another.
    ///
    /// # Errors
    /// The host lacks the resources for another copy.
    fn resume(&self) -> Result<Box<dyn LiveRun>, String>;
}

/// The error for a protocol that has no live runs.
#[must_use]
pub fn unsupported(protocol: &str) -> ScenarioError {
    ScenarioError::new(
        "protocol",
        format!("runs of {protocol} cannot be paused and copied; only those of programs can"),
    )
}

fn error_of(panic: CaughtPanic) -> ScenarioError {
    panic.given_up.unwrap_or_else(|| ScenarioError::new("", format!("panicked at {}: {}", panic.place, panic.message)))
}

/// The simulator's part of a [`LiveRun`], for a protocol with an orchestrator.
#[doc(hidden)]
pub struct PausedSim<P: Protocol> {
    sim: Box<SimOf<P>>,
    /// Why the run was abandoned in the middle of an event, if it was.
    error: Option<ScenarioError>,
}

impl<P: Protocol> PausedSim<P> {
    /// A run before its first event.
    pub fn new(scenario: &Scenario, plan: FaultPlan) -> Result<Self, ScenarioError> {
        let sim = catch_panic(|| typed::sim::<P>(scenario, plan).map(Box::new)).map_err(error_of)??;
        Ok(Self { sim, error: None })
    }

    /// As [`LiveRun::run_until`], but `is_there` gets the orchestrator.
    pub fn run_until(
        &mut self,
        is_there: &dyn Fn(&dyn Any) -> bool,
        stop: Option<&AtomicBool>,
    ) -> Result<bool, ScenarioError> {
        activity::cancellable(stop, || {
            let result = self.error.clone().map_or_else(|| self.drive(is_there), Err);
            self.error = result.clone().err();
            if result.is_err() && activity::is_cancelled() { Ok(false) } else { result }
        })
    }

    fn drive(&mut self, is_there: &dyn Fn(&dyn Any) -> bool) -> Result<bool, ScenarioError> {
        let sim = &mut *self.sim;
        let steps = || {
            while !sim.orchestrator_as_any().is_some_and(|orchestrator| is_there(orchestrator)) {
                if activity::is_cancelled() || !sim.step() {
                    return false;
                }
            }
            true
        };
        let result = Session::default().during(|| catch_panic(|| activity::watched(steps)));
        unless_panicked(sim, result)
    }

    /// Prepares each node that is up for being cloned. Returns the first error of `save`, or why the run cannot go on.
    pub fn save_nodes(&mut self, save: fn(&mut P::Node) -> Result<(), String>) -> Result<(), String> {
        if let Some(error) = &self.error {
            return Err(error.message.clone());
        }
        catch_panic(|| self.nodes().try_for_each(save))
            .unwrap_or_else(|panic| Err(self.error.insert(error_of(panic)).message.clone()))
    }

    /// The orchestrator, if it has this type.
    pub fn orchestrator<T: Any>(&mut self) -> Option<&mut T> {
        self.sim.orchestrator_as_any()?.downcast_mut()
    }

    /// The states of the nodes that are up.
    pub fn nodes(&mut self) -> impl Iterator<Item = &mut P::Node> {
        self.sim.states_mut()
    }

    /// As [`LiveRun::add_fault`].
    pub fn add_fault(&mut self, entry: FaultEntry) {
        self.sim.add_fault(entry);
    }

    /// As [`LiveRun::now`].
    #[must_use]
    pub fn now(&self) -> Time {
        self.sim.now()
    }

    /// The outcome so far.
    pub fn outcome(&mut self) -> Outcome {
        self.sim.outcome()
    }

    /// A copy of the run that has this copy of the orchestrator.
    #[must_use]
    pub fn copy_with(&self, orchestrator: Box<dyn Orchestrator<P::Node>>) -> Self
    where
        P::Node: Clone,
        P::Checks: Clone,
        P::Workload: Clone,
        ConfigOf<P>: Clone,
    {
        Self { sim: Box::new(self.sim.copy_with(orchestrator)), error: self.error.clone() }
    }
}
