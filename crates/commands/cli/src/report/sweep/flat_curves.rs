//! Finds the main curves of a sweep that are flat within their intervals, and says why they probably are.

use std::collections::BTreeMap;

use super::application::occurs;
use super::charts::{figure_words, has_no_band, headlines, misleading_uptime};
use super::meaning::has_liveness_check;
use super::notes::HARMS;
use super::page::listed;
use crate::settings::{self, PlainFault, SHORT_NAMES, fault_kind, random_faults};
use crate::sweep::axis::{Axis, Unit};
use crate::sweep::cell::{Cell, Figure};
use crate::sweep::results::Results;
use crate::sweep::sample::{RECOVERY, metric_of};

/// How a figure changes along an axis.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Curve {
    /// No line has two values.
    Absent,
    /// All values of each line are equal.
    Constant,
    /// The intervals of each line have a value in common.
    Flat,
    Moving,
}

impl Curve {
    pub(super) fn of(results: &Results, figure: &str, axis: usize) -> Self {
        let mut lines: BTreeMap<Vec<usize>, Vec<Figure>> = BTreeMap::new();
        for cell in &results.cells {
            let mut others = results.header.design.coordinates(cell.cell);
            others.remove(axis);
            let drawn = cell.figure(figure).filter(|it| !cell.is_scarce(it)).map(|it| {
                match has_no_band(results, figure, it.value) {
                    true => Figure { low: None, high: None, ..it },
                    false => it,
                }
            });
            lines.entry(others).or_default().extend(drawn);
        }
        lines.values().map(|line| Self::of_line(line)).max().unwrap_or(Self::Absent)
    }

    fn of_line(line: &[Figure]) -> Self {
        // A value without a bound stands for itself, such as a high quantile of few runs. A duration that has not ended
        // may be any longer.
        let highest_low = line.iter().map(|it| it.low.unwrap_or(it.value)).fold(f64::NEG_INFINITY, f64::max);
        let reaches = |it: &Figure| it.high.map_or(it.above || it.value >= highest_low, |high| high >= highest_low);
        match line {
            [] | [_] => Self::Absent,
            [first, ..] if line.iter().all(|other| other.value == first.value) => Self::Constant,
            _ if line.iter().all(reaches) => Self::Flat,
            _ => Self::Moving,
        }
    }
}

/// Returns a sentence for each headline that some axes do not move, and for each fault that is too rare to do so.
pub(super) fn notes(results: &Results) -> Vec<String> {
    let design = &results.header.design;
    let mut notes: Vec<String> = design.vary.iter().filter_map(|axis| design.too_rare(axis)).collect();
    if design.application.is_some() || results.missing().is_some() {
        return notes;
    }
    if misleading_uptime(results) && design.names_metric("served_time_share") {
        let why = "it counts only the waits for a repair, and not operations that are lost, slow or aborted";
        notes.push(format!("uptime is far above availability in some cells: {why}"));
    }
    let mut axes = Vec::new();
    for (n, axis) in design.vary.iter().enumerate().filter(|(_, it)| it.points.len() > 1 && it.name != "protocol") {
        if changes_nothing(results, n) {
            let why = "it matters only with other faults or settings, which `list protocols` describes";
            notes.push(format!("{} changes none of the metrics in these runs: {why}", axis.name));
        } else {
            axes.push((n, axis));
        }
    }
    // Transactions that do not commit abort, and other notes explain the rest.
    let is_explained = |figure: &str| {
        let is_absent_harm = HARMS.iter().any(|(harm, _)| *harm == figure) && !occurs(results, None, figure);
        is_absent_harm || figure == "aborted" || metric_of(figure) == RECOVERY && has_liveness_check(design)
    };
    for figure in headlines(results).into_iter().filter(|figure| !is_explained(figure)) {
        let mut by_reason: Vec<(bool, String, Vec<&str>)> = Vec::new();
        for (n, axis) in axes.iter().copied() {
            let curve = Curve::of(results, &figure, n);
            let Some(reason) = reason(results, (&figure, curve), n) else { continue };
            let is_absent = curve == Curve::Absent;
            match by_reason.iter_mut().find(|known| (known.0, &known.1) == (is_absent, &reason)) {
                Some((.., names)) => names.push(&axis.name),
                None => by_reason.push((is_absent, reason, vec![&axis.name])),
            }
        }
        notes.extend(by_reason.into_iter().map(|(is_absent, reason, names)| {
            let curve = format!("curve of {} over {}", figure_words(metric_of(&figure)), listed(&names));
            match is_absent {
                true => format!("there is no {curve}: {reason}"),
                false => format!("the {curve} is flat within its intervals: {reason}"),
            }
        }));
    }
    notes
}

/// Whether all metrics were measured, and each is the same at all points of an axis that is no fault.
fn changes_nothing(results: &Results, axis: usize) -> bool {
    let design = &results.header.design;
    let is_like_first = |cell: &Cell| {
        let mut first = design.coordinates(cell.cell);
        first[axis] = 0;
        design.cell_at(&first).and_then(|first| results.cell(first)).is_some_and(|first| first.figures == cell.figures)
    };
    design.metrics.is_empty() && varied_kind(&design.vary[axis]).is_none() && results.cells.iter().all(is_like_first)
}

/// The kind of fault that an axis varies.
fn varied_kind(axis: &Axis) -> Option<&str> {
    let of_path = |path| PlainFault::named(path).map(PlainFault::kind).or(fault_kind(settings::path_of(path)));
    axis.paths().find_map(|path| if settings::path_of(path) == "network.loss" { Some("loss") } else { of_path(path) })
}

/// The likely reason for a curve that does not move.
fn reason(results: &Results, (figure, curve): (&str, Curve), axis: usize) -> Option<String> {
    const CRASHES: [&str; 5] = ["crash", "kill", "power", "wipe", "damage"];
    let design = &results.header.design;
    // The cell with the most faults, if the axes grow.
    let place = |(n, it): (usize, &Axis)| if n == axis || !design.is_in_turn(it) { it.points.len() - 1 } else { 0 };
    let last = design.cell_at(&design.vary.iter().enumerate().map(place).collect::<Vec<usize>>())?;
    let document = design.scenario(last).ok().filter(|_| curve != Curve::Moving)?;
    let (scenario, varied) = (document.value(), varied_kind(&design.vary[axis]));
    let (mut kinds, has_timeline) = (random_faults(scenario), scenario["faults"]["timeline"].is_array());
    let has_crashes = has_timeline || kinds.iter().any(|kind| CRASHES.contains(kind));
    let has_loss = scenario["network"]["loss"].as_str().and_then(Axis::position_of).is_some_and(|loss| loss > 0.0);
    kinds.retain(|&kind| design.vary.iter().all(|axis| varied_kind(axis) != Some(kind)));
    let is_of_crashes = varied.is_some_and(|kind| CRASHES.contains(&kind));
    let is_of_rate = design.vary[axis].paths().any(|path| settings::path_of(path) == PlainFault::Crashes.path());
    let is_faultless = varied.is_none() && random_faults(scenario).is_empty() && !has_timeline && !has_loss;
    Some(match metric_of(figure) {
        "detection_time" if !has_crashes => "no node crashes, so there is nothing to detect".to_owned(),
        "blocked" | "blocked_per_transaction" | "blocked_time" | "blocked_until_restart" if !has_crashes => {
            "it counts crashes of the coordinator, and no node crashes".to_owned()
        }
        "blocked_time" if is_of_rate && curve != Curve::Absent => {
            "it depends on how long the coordinator is down, and not on how often it crashes".to_owned()
        }
        "blocked_until_restart" if !occurs(results, None, figure) && design.protocols().iter().eq(["three_phase"]) => {
            "the participants of three-phase commit decide without their coordinator".to_owned()
        }
        "blocked_until_restart" if is_of_crashes && !is_of_rate => {
            "it depends on how often the coordinator crashes, and not on how long it is down".to_owned()
        }
        "residue" if !occurs(results, None, figure) => "the update reaches all nodes in every run".to_owned(),
        "detection_time" if is_of_crashes && curve != Curve::Absent => {
            "it depends on the detector's timeouts, and not on how often nodes crash".to_owned()
        }
        "mistakes"
            if !has_loss && random_faults(scenario).iter().all(|kind| CRASHES.contains(kind)) && !is_of_crashes =>
        {
            "no heartbeat is lost or late; add a fault, such as --set loss=20%".to_owned()
        }
        "mistakes" if is_of_crashes => "it counts wrong suspicions, and a crashed node is suspected rightly".to_owned(),
        "decision_time" if is_of_crashes || varied == Some("partition") => {
            "the one decision of a run needs only a majority, and is over before most faults begin".to_owned()
        }
        _ if is_faultless => "these runs have no faults; add some, such as --set crashes=10".to_owned(),
        _ if design.too_rare(&design.vary[axis]).is_some() => "the faults may be too rare for such runs".to_owned(),
        // A timeout has an effect only if something fails.
        _ if !kinds.is_empty() && !SHORT_NAMES.contains(&design.vary[axis].name.as_str()) => {
            format!("the scenario's other faults ({}) may hide the effect", kinds.join(", "))
        }
        _ if curve == Curve::Absent => "too few runs have measured it; try longer runs or more faults".to_owned(),
        _ if design.vary[axis].unit == Unit::Names => "any effect is smaller than the noise of these runs".to_owned(),
        _ if curve == Curve::Constant => "these values make no difference to it; try a wider range".to_owned(),
        _ => "any effect is smaller than the noise; try a wider range or more --seeds".to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_moves_if_two_intervals_are_apart() {
        let curve = |line: &[(f64, Option<f64>)]| {
            let figure = |&(value, spread): &(f64, Option<f64>)| {
                let (low, high) = (spread.map(|it| value - it), spread.map(|it| value + it));
                Figure { value, low, high, runs: 9, open: 0, above: false }
            };
            Curve::of_line(&line.iter().map(figure).collect::<Vec<Figure>>())
        };
        assert_eq!(curve(&[(1.0, Some(0.4)), (1.5, Some(0.4)), (2.0, Some(0.4))]), Curve::Moving);
        assert_eq!(curve(&[(1.0, Some(0.6)), (1.5, Some(0.1)), (2.0, Some(0.6))]), Curve::Flat);
        assert_eq!(curve(&[(1.0, None), (9.0, None)]), Curve::Moving);
        assert_eq!(curve(&[(1.0, Some(0.1)), (1.0, None)]), Curve::Constant);
        assert_eq!(curve(&[(1.0, Some(0.1))]), Curve::Absent);
    }
}
