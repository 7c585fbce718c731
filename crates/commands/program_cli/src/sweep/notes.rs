//! Says what a sweep over an application could not measure, and why.

use seedstorm_cli::report::sweep::application::{cell_name, occurs};
use seedstorm_cli::report::terminal::plural;
use seedstorm_cli::sweep::application::{Point, is_own_path};
use seedstorm_cli::sweep::axis::Axis;
use seedstorm_cli::sweep::cell::Cell;
use seedstorm_cli::sweep::design::Design;
use seedstorm_cli::sweep::results::Results;
use seedstorm_cli::sweep::wire::{OUTAGES, Part, REQUESTS, TIMED_OUT};
use serde_json::Value;

use super::design::NO_TRAFFIC;
use super::grid::{condition, keeps_faults};

const NOT_DECODED: &str = "the requests of the load use TLS or a protocol that seedstorm does not decode, so it is not \
    known whether they succeed; first_answer, refused and reset take the place of latency and availability";

/// Returns the notes about these results. A sweep over a state machine has none.
pub(crate) fn notes(results: &Results) -> Vec<String> {
    let design = &results.header.design;
    let mut notes = Vec::new();
    if design.application.is_none() || results.cells.is_empty() {
        return notes;
    }
    if !occurs(results, None, REQUESTS) && !occurs(results, None, "availability") {
        notes.push(format!("the load sent no request: {NO_TRAFFIC}"));
    } else {
        if design.metrics.is_empty() && results.metric("availability").is_none() {
            notes.push(NOT_DECODED.to_owned());
        }
        add_idle_targets(results, &mut notes);
    }
    add_cell_notes(results, &mut notes);
    notes.extend(waiting_load(results));
    notes
}

/// Adds a note for each varied service or link that had no traffic.
fn add_idle_targets(results: &Results, notes: &mut Vec<String>) {
    let parts = results.parts();
    for axis in &results.header.design.vary {
        for path in axis.paths() {
            let Some((target, _)) = condition(path) else { continue };
            let kind = if target.contains(':') { "link" } else { "service" };
            let note = format!("the {kind} {target} had no calls in any cell; use a load whose requests need it");
            if !parts.iter().any(|part| is_link_of(part, target)) && !notes.contains(&note) {
                notes.push(note);
            }
        }
    }
}

/// Returns whether the conditions of a service, of a replica such as `db-1`, or of a link apply to a part.
fn is_link_of(part: &Part, target: &str) -> bool {
    let Part::Link([caller, callee]) = part else { return false };
    let is = |name: &str, service: &str| match name.strip_prefix(service) {
        Some(rest) => rest.is_empty() || rest.strip_prefix('-').is_some_and(|number| number.parse::<u32>().is_ok()),
        None => false,
    };
    match target.split_once(':') {
        Some((one, other)) => is(one, caller) && is(other, callee) || is(one, callee) && is(other, caller),
        None => is(target, caller) || is(target, callee),
    }
}

fn add_cell_notes(results: &Results, notes: &mut Vec<String>) {
    let design = &results.header.design;
    let has_faults = matches!(&design.application, Some(grid) if keeps_faults(grid, &design.scenario));
    let (mut without_outage, mut timed_out, mut failing, mut runs) = (Vec::new(), Vec::new(), Vec::new(), 0.0);
    let mut unharmed = Vec::new();
    for cell in &results.cells {
        let faults = Faults::of(design, cell);
        if faults == Faults::Outages && matches!(cell.figure(OUTAGES), Some(outages) if outages.value == 0.0) {
            without_outage.push(cell);
        } else if faults == Faults::Outages
            && results.metric("recovery").is_some()
            && cell.figure("recovery.p90").is_none()
            && matches!(cell.figure("availability"), Some(share) if share.value == 1.0)
        {
            unharmed.push(cell);
        }
        if let Some(share) = cell.figure(TIMED_OUT)
            && share.value > 0.0
        {
            runs += share.value * share.runs as f64;
            timed_out.push(cell);
        }
        let has_failed = matches!(cell.figure("passed_tests"), Some(passed) if passed.value < 1.0);
        if has_failed && faults == Faults::None && !has_faults {
            failing.push(cell);
        }
    }
    if let Some(cells) = with_cells(design, &without_outage) {
        notes.push(format!("no outage happened {cells}, because the load ended first; use a longer load"));
    }
    if let Some(cells) = with_cells(design, &unharmed) {
        notes.push(format!(
            "no request failed {cells}, but the load ended during the outage and may not have needed the service in \
            that time; use a longer load or more seeds"
        ));
    }
    if let Some(cells) = with_cells(design, &timed_out) {
        let runs = plural(f64::round(runs) as u64, "run");
        notes.push(format!("the load did not end in time and was killed in {runs}, {cells}"));
    }
    if let Some(cells) = with_cells(design, &failing) {
        let cells = if design.is_one_at_a_time() { String::new() } else { format!(", {cells}") };
        notes.push(format!("tests fail even without any fault{cells}; `seedstorm test` shows why"));
    }
}

/// A load that waits for each response sends few requests into an outage, so that most of its requests succeed.
fn waiting_load(results: &Results) -> Option<String> {
    let hides_outage = |cell: &&Cell| {
        let [failed, gap, all] = ["availability", "longest_gap.p50", "test_time.p50"].map(|name| cell.figure(name));
        let (Some(failed), Some(gap), Some(all)) = (failed.map(|share| 1.0 - share.value), gap, all) else {
            return false;
        };
        let is_outage = Faults::of(&results.header.design, cell) == Faults::Outages;
        is_outage && gap.value / all.value > 0.05 && failed < gap.value / all.value / 2.0
    };
    let cells: Vec<&Cell> = results.cells.iter().filter(hides_outage).collect();
    let cells = with_cells(&results.header.design, &cells)?;
    Some(format!(
        "the load waited during the outage {cells}, so it sent few requests and availability is too high; the longest \
         gap shows for how long no request succeeded"
    ))
}

/// Names the first of these cells, and counts the others.
fn with_cells(design: &Design, cells: &[&Cell]) -> Option<String> {
    let first = cell_name(design, &cells.first()?.at);
    Some(match cells.len() - 1 {
        0 => format!("with {first}"),
        more => format!("with {first} and in {}", plural(more as u64, "more cell")),
    })
}

/// The faults that the axes give to a cell.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Faults {
    None,
    Outages,
    /// Other conditions, or settings that may be faults.
    Others,
}

impl Faults {
    fn of(design: &Design, cell: &Cell) -> Self {
        let (mut settings, mut faults) = (Point::new(), Self::None);
        for (axis, label) in design.vary.iter().zip(&cell.at) {
            if let Some(point) = axis.points.iter().find(|point| point.label == *label) {
                settings.append(&mut point.set.clone());
            }
        }
        for (path, value) in &settings {
            match condition(path) {
                _ if is_zero(value) => {}
                // Beside `kill_every`, it only says how long a killed service stays down.
                Some((target, "outage")) if settings.contains_key(&format!("{target}.kill_every")) => {}
                Some((_, "outage" | "kill_every")) => return Self::Outages,
                Some((_, "latency" | "loss" | "errors")) => faults = Self::Others,
                _ if is_own_path(path) => {}
                _ => faults = Self::Others,
            }
        }
        faults
    }
}

fn is_zero(value: &Value) -> bool {
    Some(0.0) == if let Value::String(text) = value { Axis::position_of(text) } else { value.as_f64() }
}
