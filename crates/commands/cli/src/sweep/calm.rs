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

/// A crash of the coordinator blocks a transfer only in the few milliseconds after its votes. With ten crashes a
/// minute, that is about one transfer in a thousand, so a run with crashes lasts until it has had this many.
const TRANSFERS_TO_BLOCK: u64 = 1_000;

/// The same if the faults vary in turn. Most cells then have no crashes, but would take longer too.
const TRANSFERS_IN_TURN: u64 = 250;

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
    if is_commit(protocol) {
        // Under message loss, a transfer takes many attempts. With few clients, the next transfers would queue up
        // behind it, and with few accounts they would wait for its locks. The curves would show that overload.
        scenario["workload"]["clients"] = TRANSFERS.into();
        scenario["workload"]["ops"] = TRANSFERS.into();
        scenario["workload"]["accounts"] = 60_000.into();
    }
    Ok(scenario)
}

/// Whether a protocol is the built-in two- or three-phase commit.
pub(crate) fn is_commit(protocol: &str) -> bool {
    ["two_phase", "three_phase"].contains(&protocol) && !shipped::is_own(protocol)
}

/// What the axes of a sweep need of all its scenarios.
struct Needs<'a> {
    changes: &'a settings::Changes<'a>,
    /// Whether they show nothing unless something fails.
    crashes: bool,
    /// Whether all protocols are commit protocols.
    only_commits: bool,
    /// The transfers in a run of a commit protocol that has crashes.
    transfers: u64,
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
        let of_crashes =
            ["detection_time", "blocked", "blocked_per_transaction", "blocked_time", "blocked_until_restart"];
        let needs = Needs {
            changes: &changes,
            crashes: varies_timing || of_crashes.into_iter().any(|metric| self.names_metric(metric)),
            only_commits: self.protocols().iter().all(|protocol| is_commit(protocol)),
            transfers: if self.has_turns() { TRANSFERS_IN_TURN } else { TRANSFERS_TO_BLOCK },
        };
        for scenario in self.scenarios.values_mut().chain([&mut self.scenario]) {
            for note in fit(scenario, &needs) {
                if !notes.contains(&note) {
                    notes.push(note);
                }
            }
        }
        notes
    }
}

fn fit(scenario: &mut Value, needs: &Needs<'_>) -> Vec<String> {
    let changes = needs.changes;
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
    let is_detector = scenario["protocol"] == "heartbeat" && !shipped::is_own("heartbeat");
    let needs_crashes = is_detector || !changes.iter().any(|(name, _)| is_fault(name));
    let gets_crashes = !states_rate && (has_repair || needs.crashes && needs_crashes);
    let mut notes = Vec::new();

    let has_rate = gets_crashes || highest_rate.is_some_and(|rate| rate > 0.0);
    let longest = [INTERVAL, TIMEOUT].map(|name| given_times(scenario, name, changes)).concat().into_iter().max();
    // A coordinator that is back within a few timeouts blocks three-phase commit for as long as two-phase commit.
    let must_outlast_timeouts = is_detector && longest.is_some() || needs.only_commits;
    if has_rate && must_outlast_timeouts && repair.is_none() {
        // On average, at most one node is down.
        let most = highest_rate.and_then(|rate| PlainFault::Crashes.interval(&rate.into())).unwrap_or(Span(u64::MAX));
        let chosen = longest.unwrap_or_default().times(TIMEOUTS_PER_REPAIR).max(USUAL_REPAIR).min(most);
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
    let has_crashes = has_rate || states_rate && highest_rate.is_none();
    notes.extend(fit_length(scenario, needs, has_crashes, repair.filter(|_| has_crashes)));
    notes
}

/// Makes the runs long enough for their repairs, and for crashes to block transfers. Says so if they get longer.
fn fit_length(scenario: &mut Value, needs: &Needs<'_>, has_crashes: bool, repair: Option<Span>) -> Option<String> {
    let values = |path: &'static str| needs.changes.iter().filter(move |it| it.0 == path).map(|it| it.1);
    let is_given = |path: &'static str| values(path).next().is_some();
    let mut run_for = USUAL_RUN;
    let has_own_load = ["workload", "workload.ops", "workload.every"].into_iter().any(is_given);
    // Other protocols would be compared with runs of another length.
    if needs.only_commits && has_crashes && !has_own_load {
        let given = values("run_for").filter_map(|value| json::from_value::<Span>(value).ok()).min();
        // The load keeps its rate, at which retries do not overload the clients.
        let gap = Span(USUAL_RUN.0 / TRANSFERS);
        run_for = given.unwrap_or(gap.times(needs.transfers));
        scenario["workload"]["ops"] = (run_for.0 / gap.0).clamp(TRANSFERS, TRANSFERS_TO_BLOCK).into();
    }
    let is_long = |repair: &Span| *repair > USUAL_REPAIR && repair.times(REPAIRS_PER_RUN) > run_for;
    if is_given("run_for") {
        None
    } else if let Some(repair) = repair.filter(is_long) {
        Some(lengthen(scenario, run_for, repair))
    } else if run_for > USUAL_RUN {
        scenario["run_for"] = json!(run_for);
        Some(format!("a run lasts {run_for}, so that crashes block some transfers; --set run_for=TIME changes that"))
    } else {
        None
    }
}

/// Makes a run of this length long enough for this repair time, and says so.
fn lengthen(scenario: &mut Value, length: Span, repair: Span) -> String {
    let needed = repair.times(REPAIRS_PER_RUN);
    let run_for = needed.min(LONGEST_RUN);
    scenario["run_for"] = json!(run_for);
    // The load keeps its rate.
    if let Some(ops) = scenario["workload"]["ops"].as_u64() {
        scenario["workload"]["ops"] = ops.saturating_mul(run_for.0 / length.0).into();
    }
    if needed > run_for {
        format!(
            "a run lasts {run_for} and begins with all nodes up, which flatters long repairs; use --set run_for={needed}"
        )
    } else {
        format!("a run lasts {run_for}, so that it has many repairs; --set run_for=TIME changes that")
    }
}
