//! The names of the cells of any sweep, and the routes and notes of a sweep over an application.

use super::conditions;
use super::words::protocol_words;
use crate::report::history::explanation::shorten_middle;
use crate::report::terminal::{plural, visible};
use crate::sweep::application::condition;
use crate::sweep::axis::Axis;
use crate::sweep::chart_spec::{ChartSpec, Kind};
use crate::sweep::design::Design;
use crate::sweep::results::Results;
use crate::sweep::wire::{Part, calls_to};
use seedstorm_campaign::slot::{General, Slot};

/// What the reports of a sweep over an application have of their own.
pub trait ApplicationReports: Sync {
    /// What it could not measure, and why.
    fn notes(&self, _results: &Results) -> Vec<String> {
        Vec::new()
    }

    /// The charts that it has if its file defines none.
    fn chart_specs(&self, _results: &Results, _kind: Kind) -> Vec<ChartSpec> {
        Vec::new()
    }
}

impl ApplicationReports for General {}

pub static APPLICATION_REPORTS: Slot<dyn ApplicationReports> = Slot::new(&General);

/// Returns the notes about the traffic of programs. A sweep over a state machine has none.
pub(crate) fn notes(results: &Results) -> Vec<String> {
    let of_tcp = results.header.design.tcp_note().map(str::to_owned);
    of_tcp.into_iter().chain(APPLICATION_REPORTS.get().notes(results)).collect()
}

/// The label of `kill_every=0s`.
pub(super) const NEVER: &str = "never";

/// Returns a name with at most this many characters, all of which can be shown in a terminal and in XML.
pub fn short_name(name: &str, most: usize) -> String {
    shorten_middle(&visible(name).replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}"), most)
}

/// Returns the label of a point as a report shows it.
pub(super) fn label<'a>(axis: &str, label: &'a str) -> &'a str {
    if matches!(condition(axis), Some((_, "kill_every"))) && Axis::position_of(label) == Some(0.0) {
        NEVER
    } else if axis == "protocol" {
        protocol_words(label)
    } else {
        label
    }
}

/// Returns whether tables have a column for an axis. Those that vary in turn share one.
fn has_column(design: &Design, axis: &Axis) -> bool {
    !design.is_in_turn(axis) && (axis.points.len() > 1 || varied(design).is_empty())
}

/// Returns the names of the axes that have more than one point.
pub fn varied(design: &Design) -> Vec<&str> {
    let mut names = Vec::new();
    for axis in &design.vary {
        if axis.points.len() > 1 {
            names.push(axis.name.as_str());
        }
    }
    names
}

/// Returns the headings of the columns that identify a cell, in any sweep.
pub(super) fn cell_columns(design: &Design) -> Vec<&str> {
    let own = design.vary.iter().filter(|axis| has_column(design, axis)).map(|axis| axis.name.as_str());
    own.chain(design.has_turns().then_some(if design.application.is_some() { "condition" } else { "fault" })).collect()
}

/// Returns what these columns contain for the cell with the labels `at`.
pub(super) fn cell_labels(design: &Design, at: &[String]) -> Vec<String> {
    let own = design.vary.iter().zip(at).filter(|(axis, _)| has_column(design, axis));
    let turn = design.has_turns().then(|| turn(design, at).unwrap_or_else(|| "none".to_owned()));
    own.map(|(axis, own)| label(&axis.name, own).to_owned()).chain(turn).collect()
}

/// Names the axis whose turn it is in a cell, and its point.
fn turn(design: &Design, at: &[String]) -> Option<String> {
    let is_varied = |(axis, own): &(&Axis, &String)| axis.points.first().is_some_and(|first| first.label != **own);
    let (axis, own) = design.vary.iter().zip(at).filter(|(axis, _)| design.is_in_turn(axis)).find(is_varied)?;
    Some(format!("{} {own}", axis.name))
}

/// Names a cell in a sentence, such as "db.latency 10ms, RETRIES 2".
pub fn cell_name(design: &Design, at: &[String]) -> String {
    let own = design.vary.iter().zip(at).filter(|(axis, _)| has_column(design, axis));
    let own = own.map(|(axis, own)| format!("{} {}", axis.name, label(&axis.name, own)));
    let turn = design.has_turns().then(|| turn(design, at).unwrap_or_else(|| "no fault".to_owned()));
    own.chain(turn).collect::<Vec<String>>().join(", ")
}

/// Describes the size of the grid, and the settings that all cells share.
pub(super) fn grid_text(results: &Results, runs: u64) -> String {
    let design = &results.header.design;
    let combined = design.vary.iter().filter(|axis| axis.points.len() > 1 && !design.is_in_turn(axis));
    let mut sizes: Vec<String> =
        combined.map(|axis| format!("{} values of {}", axis.points.len(), axis.name)).collect();
    let fixed: Vec<String> =
        conditions::settings(design).iter().map(|(name, value)| format!("{name}={value}")).collect();
    let mut text = plural(results.cells.len() as u64, "cell");
    sizes.extend(cell_columns(design).last().filter(|_| design.has_turns()).map(|it| format!("one {it} at a time")));
    if !sizes.is_empty() {
        text += &format!(" ({})", sizes.join(" × "));
    }
    let with = if fixed.is_empty() { "" } else { ", with " };
    format!("{text}, {}{with}{}", plural(runs, "run"), fixed.join(", "))
}

/// Names a route or a link in a sentence.
pub(super) fn part_name(part: &Part) -> String {
    match part {
        Part::Route(route) => format!("route {}", short_name(route, 120)),
        Part::Background => part.to_string(),
        Part::Link(_) => format!("link {part}"),
    }
}

/// Returns the value of a figure in the first cell, or zero.
pub fn first_value(results: &Results, part: Option<&Part>, figure: &str) -> f64 {
    let Some(cell) = results.cells.first() else { return 0.0 };
    if let Some(figure) = cell.figure_of(part, figure) { figure.value } else { 0.0 }
}

/// Returns whether a figure is above zero in some cell.
pub fn occurs(results: &Results, part: Option<&Part>, figure: &str) -> bool {
    results.cells.iter().any(|cell| matches!(cell.figure_of(part, figure), Some(figure) if figure.value > 0.0))
}

/// Returns the services that other services call.
pub fn called_services(results: &Results) -> Vec<&str> {
    let mut services = Vec::new();
    for part in results.parts() {
        if let Part::Link([_, callee]) = part
            && !services.contains(&callee.as_str())
            && occurs(results, None, &calls_to(callee))
        {
            services.push(callee.as_str());
        }
    }
    services
}
