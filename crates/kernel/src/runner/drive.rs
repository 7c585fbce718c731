//! Drives one simulation to its end, and collects what the caller has asked for.

use std::sync::atomic::{AtomicBool, Ordering};

use super::{NodeDump, RunOptions, RunResult, SimOf, observe};
use crate::panics::{self, CaughtPanic, catch_panic};
use crate::scenario::ScenarioError;
use crate::sim::Sim;
use seedstorm_base::ids::NodeId;
use seedstorm_base::time::{MonotonicTime, Span, Time};
use seedstorm_model::process::Process;
use seedstorm_model::property::Properties;
use seedstorm_model::protocol::Protocol;
use seedstorm_model::workload::Workload;

/// Runs a simulation as the options say.
pub(super) fn run_to_end<P: Protocol>(mut sim: SimOf<P>, options: RunOptions<'_>) -> Result<RunResult, ScenarioError> {
    let RunOptions { until, nodes, tracer, observer, traffic, fates, history, print_panics, stop, plain: _ } = options;
    if let Some(tracer) = tracer {
        sim.trace_to(tracer);
    }
    if traffic {
        sim.count_messages();
    }
    if fates {
        sim.record_fates();
    }
    let drive = || match observer {
        Some(watcher) => observe::run_observed(&mut sim, until, stop, watcher),
        None => run_until_stopped(&mut sim, until, stop),
    };
    let driven = if print_panics { panics::catch_and_print_panic(drive) } else { catch_panic(drive) };
    let interrupted = unless_panicked(&mut sim, driven)?;
    let nodes = nodes.iter().filter(|node| node.index() < sim.nodes().count() as usize);
    let nodes = nodes.map(|&node| dump_node(&sim, node)).collect();
    let history = if history { sim.history_events() } else { Vec::new() };
    Ok(RunResult { outcome: sim.outcome(), nodes, fates: sim.fates().to_vec(), history, interrupted })
}

/// Notes a panic as the failure of its run, and returns `false`. One that gives up the run is an error.
pub(super) fn unless_panicked<P: Process, C: Properties<P>, W: Workload<P>>(
    sim: &mut Sim<P, C, W>,
    result: Result<bool, CaughtPanic>,
) -> Result<bool, ScenarioError> {
    result.or_else(|panic| match panic.given_up {
        Some(why) => Err(why),
        None => {
            sim.panicked(panic.evidence());
            Ok(false)
        }
    })
}

/// Runs to the end or to `until`. Returns whether `stop` ended the run earlier.
fn run_until_stopped<P: Process, C: Properties<P>, W: Workload<P>>(
    sim: &mut Sim<P, C, W>,
    until: Option<Time>,
    stop: Option<&AtomicBool>,
) -> bool {
    // Number of events between two checks of `stop`, high enough that the checks cost nothing.
    const STRIDE: u32 = 4_096;
    let limit = until.unwrap_or(Time::MAX);
    loop {
        for _ in 0..STRIDE {
            if !sim.step_until(limit) {
                sim.run_until(until.unwrap_or(sim.now()));
                return false;
            }
        }
        if stop.is_some_and(|stop| stop.load(Ordering::Relaxed)) {
            return true;
        }
    }
}

fn dump_node<P: Process, C: Properties<P>, W: Workload<P>>(sim: &Sim<P, C, W>, node: NodeId) -> NodeDump {
    let (clock, timers) = sim.timers(node);
    let left = |deadline: MonotonicTime| deadline.since(clock);
    NodeDump {
        node,
        condition: sim.condition(node),
        life: sim.life(node),
        clock: Span(clock.0),
        timers: timers.into_iter().map(|(timer, deadline)| (format!("{timer:?}"), left(deadline))).collect(),
        memory: sim.node(node).map(|state| format!("{state:#?}")),
        disk: format!("{:#?}", sim.disk(node)),
    }
}
