//! Runs one plan twice in lockstep, to find the first event in which the two runs differ.

use std::cell::RefCell;
use std::rc::Rc;

use serde::{Deserialize, Serialize};

use crate::activity;
use crate::panics::catch_panic;
use crate::runner::any_sim::AnySim;
use crate::runner::drive::unless_panicked;
use crate::scenario::ScenarioError;
use crate::sim::{Record, Tracer};
use seedstorm_base::rng::Digest;
use seedstorm_base::time::Time;
use seedstorm_model::fault::FaultPlan;

/// The first event in which two runs of one plan differ.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FirstDifference {
    /// The number of the event, counted from 1.
    pub event: u64,
    /// Its instant in the first run.
    pub at: Time,
    /// The first trace record that differs, of each run. Empty if the runs did not differ while they were traced.
    pub happened: [String; 2],
}

/// Runs two equal simulations, event by event.
pub(super) fn run_lockstep(
    plan: &FaultPlan,
    create: &dyn Fn(FaultPlan) -> Result<Box<dyn AnySim>, ScenarioError>,
) -> Result<Result<Digest, Box<FirstDifference>>, ScenarioError> {
    let create = &|| create(plan.clone());
    let mut twins = [create()?, create()?];
    loop {
        let continues = step_both(&mut twins)?;
        let [digest, other] = twins.each_ref().map(|sim| sim.digest());
        if digest != other || continues[0] != continues[1] {
            let untraced =
                FirstDifference { event: twins[0].events(), at: twins[0].now(), happened: Default::default() };
            return Ok(Err(Box::new(trace_difference(create)?.unwrap_or(untraced))));
        }
        if !continues[0] {
            return Ok(Ok(digest));
        }
    }
}

/// Processes one event of each. Returns whether the runs continue. A panic ends its run, as any other.
fn step_both(twins: &mut [Box<dyn AnySim>; 2]) -> Result<[bool; 2], ScenarioError> {
    let [first, second] = twins.each_mut().map(|sim| {
        let stepped = catch_panic(|| {
            activity::check_cancelled();
            sim.advance(1, Time::MAX)
        });
        unless_panicked(&mut **sim, stepped)
    });
    Ok([first?, second?])
}

/// Runs both again with tracing, to describe the event in which they differ. That is slow, so it happens only after a
/// difference was found. Returns `None` if the traces are equal.
fn trace_difference(
    create: &dyn Fn() -> Result<Box<dyn AnySim>, ScenarioError>,
) -> Result<Option<FirstDifference>, ScenarioError> {
    let traces: [Rc<RefCell<Vec<Record>>>; 2] = Default::default();
    let mut twins = [create()?, create()?];
    for (sim, trace) in twins.iter_mut().zip(&traces) {
        let trace = Rc::clone(trace);
        let tracer: Tracer = Box::new(move |record| trace.borrow_mut().push(record.clone()));
        sim.observe((Some(tracer), 0), false, false);
    }
    loop {
        let continues = step_both(&mut twins)?;
        let [first, second] = traces.each_ref().map(|trace| trace.take());
        if first != second {
            let place = first.iter().zip(&second).take_while(|(first, second)| first == second).count();
            let happened =
                [first, second].map(|records| records.get(place).map_or("nothing".to_owned(), ToString::to_string));
            return Ok(Some(FirstDifference { event: twins[0].events(), at: twins[0].now(), happened }));
        }
        if continues != [true; 2] {
            return Ok(None);
        }
    }
}
