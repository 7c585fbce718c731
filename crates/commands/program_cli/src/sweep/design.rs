//! Completes the design of a sweep over an application: its variables, and its default axes.

use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;

use seedstorm_base::rng::Seed;
use seedstorm_campaign::campaign::Job;
use seedstorm_campaign::runner::{RunOptions, Runner};
use seedstorm_cli::settings::{PlainFault, REPAIR};
use seedstorm_cli::sweep::application::{Point, is_variable};
use seedstorm_cli::sweep::axis::{self, Axis};
use seedstorm_cli::sweep::design::Design;
use seedstorm_kernel::scenario::ScenarioError;
use serde_json::Value;

use super::grid::{condition, dependencies, grid_of, known_variables, spelled};

/// The conditions that each dependency gets by default, with their values.
const DEFAULT_AXES: [(&str, [&str; 4]); 2] =
    [("latency", ["0ms", "10ms", "50ms", "200ms"]), ("outage", ["0s", "1s", "5s", "30s"])];

/// Why an application may have no traffic, and what to do about it.
pub(crate) const NO_TRAFFIC: &str = "no service got a request from another machine; give a test command or a load \
    generator after `--`, and if that starts the server itself, start the server with --start instead";

/// Makes the sweep measure the traffic, if its scenario is an application. `load` reads that scenario again.
pub(crate) fn measure_traffic(
    design: &mut Design,
    load: &dyn Fn() -> Result<Value, ScenarioError>,
) -> Result<(), ScenarioError> {
    let paths = design.vary.iter().flat_map(Axis::paths).filter(|path| is_variable(path));
    let like_faults: Vec<(&str, PlainFault)> = paths.filter_map(|it| Some((it, PlainFault::meant_by(it)?))).collect();
    let first: Vec<&Point> = design.vary.iter().map(|axis| &axis.points[0].set).collect();
    let has_repair = design.vary.iter().flat_map(Axis::paths).any(|path| path == REPAIR);
    let variables =
        if like_faults.is_empty() && !has_repair { BTreeSet::new() } else { known_variables(&first, load)? };
    // Variables are usually written in capitals.
    let is_misspelt = |(name, fault): &&(&str, PlainFault)| {
        *name != fault.name() && *name == name.to_lowercase() && !variables.contains(*name)
    };
    if let Some((name, fault)) = like_faults.iter().find(is_misspelt) {
        let message = format!("--vary {name}: the application has no such variable; did you mean {}?", fault.name());
        return Err(ScenarioError::new("", message));
    }
    design.name_faults(&variables)?;
    let own = |point: &axis::Point| {
        let mut own = point.set.clone();
        own.retain(|path, _| PlainFault::named(path).is_none() && path != REPAIR || variables.contains(path));
        own
    };
    let points: Vec<Vec<Point>> = design.vary.iter().map(|axis| axis.points.iter().map(own).collect()).collect();
    let axes: Vec<Vec<&Point>> = points.iter().map(|points| points.iter().collect()).collect();
    design.application = grid_of(&design.scenario, &axes, load)?;
    // A list such as `0,50ms` gets its unit.
    for axis in design.vary.iter_mut().filter(|_| design.application.is_some()) {
        if let Some((_, field)) = condition(&axis.name)
            && axis.is_one_setting()
        {
            *axis = Axis::over(&axis.name, axis.points.iter().map(|it| spelled(field, &it.set[&axis.name])).collect());
        }
    }
    Ok(())
}

/// Runs the application once, and adds axes for each service that it depends on.
pub(crate) fn vary_dependencies(
    design: &mut Design,
    runners: &[&dyn Runner],
    stop: &AtomicBool,
) -> Result<(), ScenarioError> {
    let job = Job::new(runners, design.scenario(0)?)?;
    let (_, result) = job.draw(Seed(0))?.run(RunOptions { stop: Some(stop), ..RunOptions::default() })?;
    let constants = design.vary.len();
    for service in result.outcome.wire.as_deref().map(dependencies).unwrap_or_default() {
        for (field, values) in DEFAULT_AXES {
            design.vary.push(Axis::over(&format!("{service}.{field}"), values.map(Value::from).into()));
        }
    }
    if design.vary.len() > constants {
        return Ok(());
    }
    let mut why = result.outcome.obstacles.clone();
    why.extend(result.outcome.failure().map(|failure| format!("without any fault, {}", failure.evidence.kind)));
    let why = if why.is_empty() { NO_TRAFFIC.to_owned() } else { why.join("; ") };
    Err(ScenarioError::new("", format!("there is nothing to measure: {why}")))
}
