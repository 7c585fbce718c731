//! Drives one simulation to its end, and collects what the caller has asked for.

use std::sync::atomic::{AtomicBool, Ordering};

use super::any_sim::AnySim;
use super::inspection::{Inspection, InspectionSettings, StopPoint};
use super::{RunOptions, RunResult, observe};
use crate::activity;
use crate::capture::{self, Session};
use crate::panics::{self, CaughtPanic, catch_panic};
use crate::scenario::ScenarioError;
use seedstorm_base::time::Time;

/// Runs a simulation as the options say.
pub(super) fn run_to_end(mut sim: Box<dyn AnySim>, options: RunOptions<'_>) -> Result<RunResult, ScenarioError> {
    let RunOptions {
        until,
        nodes,
        tracer,
        observer,
        traffic,
        fates,
        history,
        print_panics,
        stop,
        plain: _,
        shared_until: _,
        inspection: Inspection { capture, visitor, settings },
    } = options;
    let InspectionSettings { stop_at, export, core_file, details_from, spared } = settings;
    let sim = &mut *sim;
    sim.observe((tracer, details_from), traffic, fates);
    let awaited_line = if let Some(StopPoint::Line(text)) = &stop_at { Some(text.clone()) } else { None };
    let session = Session { capture, core_file, awaited_line, spared };
    let drive = || {
        let is_interrupted = match (observer, &stop_at) {
            (Some(watcher), _) => observe::run_observed(sim, until, stop, watcher),
            (None, Some(point)) => run_to_point(sim, point, until.unwrap_or(Time::MAX))?,
            (None, None) => run_until_stopped(sim, until, stop),
        };
        if !is_interrupted {
            export.iter().for_each(|export| sim.export(export));
            visitor.into_iter().for_each(|visit| visit(sim.stopped()));
        }
        Some(is_interrupted)
    };
    let drive = || activity::cancellable(stop, || activity::watched(drive)).unwrap_or_default();
    let driven =
        session.during(|| if print_panics { panics::catch_and_print_panic(drive) } else { catch_panic(drive) });
    let interrupted = match unless_panicked(sim, driven) {
        Err(_) if stop.is_some_and(|stop| stop.load(Ordering::Relaxed)) => true,
        ended => ended?,
    };
    let nodes = nodes.iter().filter(|node| node.0 < sim.node_count());
    let nodes = nodes.map(|&node| sim.dump(node)).collect();
    let history = if history { sim.history_events() } else { Vec::new() };
    Ok(RunResult { outcome: sim.outcome(), nodes, fates: sim.fates().to_vec(), history, interrupted })
}

/// Notes a panic as the failure of its run, and returns `false`. One that gives up the run is an error.
pub(super) fn unless_panicked(sim: &mut dyn AnySim, result: Result<bool, CaughtPanic>) -> Result<bool, ScenarioError> {
    result.or_else(|panic| match panic.given_up {
        Some(why) => Err(why),
        None => {
            sim.panicked(panic.evidence());
            Ok(false)
        }
    })
}

/// Runs up to a point. Returns `None` if the run ends or reaches `until` before, and otherwise `Some(false)`.
fn run_to_point(sim: &mut dyn AnySim, point: &StopPoint, until: Time) -> Option<bool> {
    loop {
        activity::check_cancelled();
        activity::reach(sim.now());
        let is_there = match point {
            StopPoint::Fault(id) => sim.is_before_fault(id),
            StopPoint::Line(_) => !capture::awaits_line(),
        };
        if is_there {
            return Some(false);
        }
        sim.advance(1, until).then_some(())?;
    }
}

/// Runs to the end or to `until`. Returns whether `stop` ended the run earlier.
fn run_until_stopped(sim: &mut dyn AnySim, until: Option<Time>, stop: Option<&AtomicBool>) -> bool {
    // Number of events between two checks of `stop`, high enough that the checks cost nothing.
    const STRIDE: u32 = 4_096;
    while sim.advance(STRIDE, until.unwrap_or(Time::MAX)) {
        activity::reach(sim.now());
        if stop.is_some_and(|stop| stop.load(Ordering::Relaxed)) {
            return true;
        }
    }
    sim.run_until(until.unwrap_or(sim.now()));
    false
}
