//! The scenarios that the names of protocols stand for in a sweep.

use std::path::Path;

use serde_json::{Value, json};

use super::design::Design;
use crate::settings::{self, INTERVAL, PlainFault, REPAIR_PATH, SHORT_NAMES, TIMEOUT, given_times};
use seedstorm_base::distribution::Distribution;
use seedstorm_base::json;
use seedstorm_base::time::Span;
use seedstorm_campaign::shipped;
use seedstorm_kernel::scenario::ScenarioError;

/// The length of a run, unless its scenario states one.
const USUAL_RUN: Span = Span::secs(10);

/// The crashes per minute in a sweep over timing settings that names no fault.
const USUAL_CRASHES: f64 = 10.0;

/// The longest repair time for which a run has its usual length. It is the default's upper end.
const USUAL_REPAIR: Span = Span::secs(1);

/// A run lasts for this many repair times. All nodes are up when it begins, so that in a run of two repair times a
/// majority would be up far more often than in the long run.
const REPAIRS_PER_RUN: u64 = 40;

/// The longest run that seedstorm chooses. It takes 120 times as long as a usual one.
const LONGEST_RUN: Span = Span::secs(1_200);

/// The number of operations in a run.
const OPERATIONS: u64 = 100;

/// The number of transfers in a run of a commit protocol, and of its clients. Each client lengthens the liveness phase.
const TRANSFERS: u64 = 50;

/// A crashed node stays down for this many of the longest interval or timeout of a failure detector. Otherwise the
/// slowest detections would be missing from the detection time, because the node is back before.
const TIMEOUTS_PER_REPAIR: u64 = 3;

/// The protocol's scenario `start` without its faults, so that a cell has only those of its label. Network faults then
/// strike only between nodes, and what clients see depends on the protocol alone.
pub(super) fn scenario(protocol: &str) -> Result<Value, ScenarioError> {
    let mut scenario = shipped::load(Path::new(&format!("{protocol}/start")))?.value().clone();
    scenario.as_object_mut().and_then(|fields| fields.remove("faults"));
    scenario["about"] = "a calm cluster".into();
    if let Some(workload) = scenario.get_mut("workload").and_then(Value::as_object_mut) {
        // The operations are then spread over the whole run, as the faults are.
        workload.remove("every");
        workload.insert("ops".to_owned(), OPERATIONS.into());
        workload.insert("stands".to_owned(), "apart".into());
        scenario["network"]["loss_on"] = "nodes".into();
        scenario["about"] = "a calm cluster under load".into();
    }
    if ["two_phase", "three_phase"].contains(&protocol) {
        // Under message loss, a transfer takes many attempts. With few clients, the next transfers would queue up
        // behind it, and with few accounts they would wait for its locks. The curves would show that overload.
        scenario["workload"]["clients"] = TRANSFERS.into();
        scenario["workload"]["ops"] = TRANSFERS.into();
        scenario["workload"]["accounts"] = 60_000.into();
    }
    Ok(scenario)
}

impl Design {
    /// Gives each built-in protocol that an axis names its own calm scenario.
    pub(super) fn add_calm_scenarios(&mut self) -> Result<(), ScenarioError> {
        let points = self.vary.iter().flat_map(|axis| &axis.points);
        let named = points.filter_map(|point| shipped::protocol(Path::new(point.set.get("protocol")?.as_str()?)));
        for protocol in named.filter(|&protocol| self.scenario["protocol"] != protocol).collect::<Vec<&str>>() {
            let mut calm = scenario(protocol)?;
            if let Some(bug) = self.scenario.get("bug") {
                calm["bug"] = bug.clone();
            }
            self.scenarios.insert(protocol.to_owned(), calm);
        }
        Ok(())
    }

    /// Chooses what the axes need of the calm scenarios to show anything: crashes, their length, and the length of the
    /// runs. All cells get the same choices. Returns a sentence for each.
    pub(crate) fn fit_calm_scenarios(&mut self) -> Vec<String> {
        let (vary, mut notes) = (self.vary.clone(), Vec::new());
        let changes: Vec<(&String, &Value)> =
            vary.iter().flat_map(|axis| &axis.points).flat_map(|point| &point.set).collect();
        let varies_timing = vary.iter().any(|axis| SHORT_NAMES.contains(&axis.name.as_str()) && axis.points.len() > 1);
        let wants_crashes = varies_timing || self.names_metric("detection_time");
        for scenario in self.scenarios.values_mut().chain([&mut self.scenario]) {
            for note in fit(scenario, &changes, wants_crashes) {
                if !notes.contains(&note) {
                    notes.push(note);
                }
            }
        }
        notes
    }
}

fn fit(scenario: &mut Value, changes: &settings::Changes<'_>, wants_crashes: bool) -> Vec<String> {
    let values = |path: &'static str| changes.iter().filter(move |it| settings::path_of(it.0) == path).map(|it| it.1);
    let is_fault = |name: &str| PlainFault::named(name).is_some() || name.starts_with("faults") && name != REPAIR_PATH;
    let repairs = values(REPAIR_PATH).filter_map(|value| json::from_value::<Distribution>(value).ok());
    let mut repair = repairs.map(|repair| repair.mean()).max();
    let rates = changes.iter().filter(|(name, _)| *name == PlainFault::Crashes.name());
    let highest_rate = rates.filter_map(|(_, rate)| rate.as_f64()).reduce(f64::max);
    let has_repair = values(REPAIR_PATH).next().is_some();
    let rates = [PlainFault::Crashes.path(), "faults.kill.every", "faults.crash", "faults.kill", "faults"];
    let states_rate = changes.iter().any(|(name, _)| rates.contains(&settings::path_of(name)));
    // A failure detector trades its mistakes against its detection time, which needs crashes whatever else goes wrong.
    let is_detector = scenario["protocol"] == "heartbeat";
    let needs_crashes = is_detector || !changes.iter().any(|(name, _)| is_fault(name));
    let gets_crashes = !states_rate && (has_repair || wants_crashes && needs_crashes);
    let mut notes = Vec::new();

    let detects = is_detector && (gets_crashes || highest_rate.is_some());
    let times = [INTERVAL, TIMEOUT].map(|name| given_times(scenario, name, changes)).concat();
    if let Some(longest) = times.into_iter().max().filter(|_| detects && repair.is_none()) {
        // On average, at most one node is down.
        let most = highest_rate.and_then(|rate| PlainFault::Crashes.interval(&rate.into())).unwrap_or(Span(u64::MAX));
        let chosen = longest.times(TIMEOUTS_PER_REPAIR).max(USUAL_REPAIR).min(most);
        scenario["faults"]["crash"]["down"] = json!(chosen);
        notes.push(format!("a crashed node stays down for {chosen}; --set repair=TIME changes that"));
        repair = Some(chosen);
    }
    if gets_crashes {
        let most = repair.map_or(USUAL_CRASHES, |repair| (6_000.0 / repair.as_secs()).floor() / 100.0);
        let rate = USUAL_CRASHES.min(most).max(0.01);
        scenario["faults"][PlainFault::Crashes.name()] = settings::parse_value(&rate.to_string()).unwrap_or_default();
        notes.push(format!("nodes crash {rate} times a minute; --set crashes=N changes that"));
    }
    let is_long = |repair: &Span| *repair > USUAL_REPAIR && highest_rate != Some(0.0);
    if let Some(repair) = repair.filter(is_long).filter(|_| values("run_for").next().is_none()) {
        notes.push(lengthen(scenario, repair));
    }
    notes
}

/// Makes a run long enough for this repair time, and says so.
fn lengthen(scenario: &mut Value, repair: Span) -> String {
    let needed = repair.times(REPAIRS_PER_RUN);
    let run_for = needed.min(LONGEST_RUN);
    scenario["run_for"] = json!(run_for);
    // The load keeps its rate, unless each operation has a client of its own.
    let workload = &scenario["workload"];
    if let Some(ops) = workload["ops"].as_u64().filter(|&ops| workload["clients"] != ops) {
        scenario["workload"]["ops"] = ops.saturating_mul(run_for.0 / USUAL_RUN.0).into();
    }
    if needed > run_for {
        format!(
            "a run lasts {run_for} and begins with all nodes up, which flatters long repairs; use --set run_for={needed}"
        )
    } else {
        format!("a run lasts {run_for}, so that it has many repairs; --set run_for=TIME changes that")
    }
}
