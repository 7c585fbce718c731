//! Compares results with a baseline. A figure is a regression if it got worse by more than the tolerance and the
//! statistical noise together.

use std::fmt;

use serde::Serialize;

use super::axis::Axis;
use super::cell::{Cell, Figure};
use super::design::Design;
use super::precision::Width;
use super::results::Results;
use super::sample::{ENDING_WITH_FAULTS, FORCED_WRITES, Metric, RECOVERY, Unit, metric_of};
use super::wire::{Part, describes_load};
use seedstorm_campaign::campaign::stats::normal_quantile;
use seedstorm_model::orchestrator::REPORTED;

/// How much worse figures may get.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Tolerance {
    /// The tolerance for all other figures.
    pub all: Option<Width>,
    /// Tolerances for single figures or metrics, by name.
    pub of: Vec<(String, Width)>,
}

impl Tolerance {
    fn of(&self, figure: &str, value: f64, unit: Unit) -> f64 {
        let whole = self.of.iter().find(|(name, _)| name == figure);
        let own = whole.or_else(|| self.of.iter().find(|(name, _)| figure.split('.').next() == Some(name)));
        own.map(|(_, width)| *width).or(self.all).map_or(0.0, |width| width.of(value, unit))
    }
}

/// A figure that got worse.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Regression {
    /// The cell.
    pub cell: usize,
    /// Its point on each axis.
    pub at: Vec<String>,
    /// The figure.
    pub figure: String,
    /// The route or the link that the figure belongs to, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub part: Option<Part>,
    /// The unit of the figure.
    pub unit: Unit,
    /// The value in the baseline.
    pub was: f64,
    /// The new value, or `None` if there is none any more.
    pub is: Option<f64>,
    /// The largest allowed difference: the tolerance plus statistical noise.
    pub allowed: f64,
}

/// The result of a comparison with a baseline.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Comparison {
    /// Number of compared figures.
    pub compared: u64,
    /// Number of figures that could not be compared, because there were too few values to bound one of them.
    pub open: u64,
    /// Number of figures that were not compared, because their definition was corrected after the baseline was made.
    pub corrected: u64,
    /// The figures that got worse, the worst first.
    pub worse: Vec<Regression>,
}

/// Why a baseline cannot be used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StaleBaseline(pub String);

impl fmt::Display for StaleBaseline {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// What to do about an outdated baseline.
pub const HOW_TO_RENEW: &str =
    "make a new baseline: run the sweep without --baseline, and keep the cells.json that it writes";

/// Checks that a baseline has the same grid and the same scenario. The scenario of an application may differ, because
/// it contains the settings that are under test.
///
/// # Errors
/// The grid or the scenario differs.
pub fn check(now: &Design, before: &Results) -> Result<(), StaleBaseline> {
    let before = &before.header.design;
    let outdated = |why: &str| Err(StaleBaseline(format!("it is outdated: {why}; {HOW_TO_RENEW}")));
    let is_same = now.scenario == before.scenario && now.scenarios == before.scenarios;
    if !is_same && (now.application.is_none() || before.application.is_none()) {
        return outdated("the scenario has changed since it was made");
    }
    let is_new = |axis: &&Axis| axis.points.len() == 1 && !before.vary.contains(axis);
    if let Some(Axis { name, points, .. }) = now.vary.iter().find(is_new).filter(|it| it.is_one_setting()) {
        let value = &points[0].label;
        return Err(StaleBaseline(format!(
            "its grid differs: it was not made with {name}={value}; a baseline compares two versions under the same \
             settings, and --vary {name}=OTHER,{value} compares two settings"
        )));
    }
    if now.vary != before.vary || now.is_one_at_a_time() != before.is_one_at_a_time() {
        return outdated("its grid differs");
    }
    if now.independent_crashes != before.independent_crashes {
        return outdated("its crashes come one at a time");
    }
    if now.crashes_grow_with_nodes != before.crashes_grow_with_nodes {
        return outdated("its clusters of all sizes have the same number of crashes");
    }
    Ok(())
}

/// Any edit of a program changes its times a little. So these may grow by this many seconds, or by one per cent.
const PROGRAM_RESOLUTION: f64 = 0.001;

/// A figure in the results and in the baseline.
struct Pair<'a> {
    cell: &'a Cell,
    part: Option<&'a Part>,
    name: &'a str,
    metric: Metric,
    is: Option<Figure>,
    was: Figure,
}

fn pairs<'a>(now: &'a Results, before: &'a Results, names: &'a [String]) -> Vec<Pair<'a>> {
    let (changed, is_application) = (measured_otherwise(now, before), now.header.design.application.is_some());
    let (corrected, mut pairs) = (corrected_metrics(now, before), Vec::new());
    for old in &before.cells {
        let Some(cell) = now.cell(old.cell) else { continue };
        for (part, name, was) in old.all_figures(names) {
            let is = cell.figure_of(part, name);
            // A route or a service may have been removed. But a load that no longer sends anything must not pass.
            let may_be_missing = part.is_some() || !["availability", "passed_tests", "longest_gap.p50"].contains(&name);
            let is_skipped = is_application
                && (describes_load(metric_of(name))
                    || part == Some(&Part::Background)
                    || is.is_none() && may_be_missing);
            // Earlier versions gave programs a zero here.
            let is_skipped = is_skipped || name == FORCED_WRITES && is.is_none() && was.value == 0.0;
            let is_skipped = is_skipped || corrected.contains(&metric_of(name));
            if let Some(metric) = before.metric(name).filter(|_| !is_skipped && is_comparable(name, cell, &changed)) {
                pairs.push(Pair { cell, part, name, metric, is, was });
            }
        }
    }
    pairs
}

/// Compares results with a baseline of the same grid. The seeds may differ.
///
/// A 95 % interval misses the true value once in twenty times, and a grid has hundreds of intervals. So all of them are
/// widened until only one sweep in twenty reports a regression by chance (Bonferroni).
///
/// # Errors
/// The grid or the scenario differs, or the baseline has no metric in common with the results.
pub fn compare(now: &Results, before: &Results, tolerance: &Tolerance) -> Result<Comparison, StaleBaseline> {
    check(&now.header.design, before)?;
    let (names, is_application) = (before.figures(), now.header.design.application.is_some());
    let pairs = pairs(now, before, &names);
    let corrected = corrected_figures(now, before);
    if pairs.is_empty() {
        let none = StaleBaseline("it has no metric in common with these results".to_owned());
        return if corrected > 0 { Ok(Comparison { corrected, ..Comparison::default() }) } else { Err(none) };
    }
    let widened = normal_quantile(1.0 - 0.05 / pairs.len() as f64) / normal_quantile(0.975);
    let mut found = Comparison { compared: pairs.len() as u64, corrected, ..Comparison::default() };
    for Pair { cell, part, name, metric, is, was } in pairs {
        let worse = |is: Option<f64>, allowed: f64| Regression {
            cell: cell.cell,
            at: cell.at.clone(),
            figure: name.to_owned(),
            part: part.cloned(),
            unit: metric.unit,
            was: was.value,
            is,
            allowed,
        };
        let Some(is) = is else {
            // The figure has no value any more, for example because no leader is elected or no run recovers.
            found.worse.push(worse(None, 0.0));
            continue;
        };
        let lost = if metric.more_is_better { was.value - is.value } else { is.value - was.value };
        // The uncertainty of each value on the side of the other. If it is unbounded, any difference may be noise.
        let [own, other] = if metric.more_is_better { [up(&is), down(&was)] } else { [down(&is), up(&was)] };
        // A duration that has not ended in any run is at least as long as its value.
        let own = own.or((is_application && is.above).then_some(0.0));
        let (Some(own), Some(other)) = (own, other) else {
            found.open += 1;
            continue;
        };
        let disjoint_from = own + other;
        // A perfect share says little about how runs vary, so that is taken from the other.
        let is_perfect = metric.more_is_better && metric.unit == Unit::Share && was.value == 1.0;
        let other = down(&is).filter(|_| is_perfect).map_or(other, |spread| spread.min(other));
        // An application has thousands of figures and few runs, so widened intervals would hide even a total failure.
        let was_flawless = is_application && metric.unit == Unit::Share && (is_perfect || was.value == 0.0);
        let noise = (own * own + other * other).sqrt() * widened;
        let noise = if was_flawless { noise.min(disjoint_from) } else { noise };
        let is_timed_program = is_application && metric.unit == Unit::Seconds;
        let resolution = if is_timed_program { PROGRAM_RESOLUTION.max(was.value / 100.0) } else { 0.0 };
        let allowed = tolerance.of(name, was.value, metric.unit).max(resolution) + noise;
        // With equal seeds there may be no noise at all, and equal values are not worse.
        if lost > allowed && lost > 0.0 {
            found.worse.push(worse(Some(is.value), allowed));
        }
    }
    let by = |worse: &Regression| {
        worse.is.map_or(f64::INFINITY, |is| (is - worse.was).abs() / worse.allowed.max(f64::MIN_POSITIVE))
    };
    found.worse.sort_by(|a, b| by(b).total_cmp(&by(a)));
    Ok(found)
}

/// The metrics of these results that included the start-up or the liveness phase, if they are from before that was
/// corrected. The metrics from the traffic of an application have not changed.
pub(crate) fn corrected_metrics<'a>(now: &Results, before: &'a Results) -> Vec<&'a str> {
    const COSTS: [&str; 2] = ["messages_per_operation", FORCED_WRITES];
    const OTHERS: [&str; 6] = ["latency", "leader_changes", "mistakes", "query_accuracy", RECOVERY, "service_time"];
    let has_traffic = before.header.design.application.is_some();
    let is_corrected = |name: &&str| {
        COSTS.contains(name) || !has_traffic && (OTHERS.contains(name) || ENDING_WITH_FAULTS.contains(name))
    };
    let figures = before.figures();
    let has_value = |name: &&str| figures.iter().any(|figure| metric_of(figure) == *name);
    let names = before.metrics.iter().filter(|metric| metric.about != REPORTED).map(|metric| metric.name.as_str());
    names
        .filter(|_| before.header.metrics_edition == 0 && now.header.metrics_edition > 0)
        .filter(is_corrected)
        .filter(has_value)
        .collect()
}

/// The number of figures of the [corrected metrics](corrected_metrics) in a baseline.
fn corrected_figures(now: &Results, before: &Results) -> u64 {
    let corrected = corrected_metrics(now, before);
    let figures = before.cells.iter().flat_map(|cell| cell.figures.keys());
    figures.filter(|name| corrected.contains(&metric_of(name))).count() as u64
}

/// The metrics of a baseline that its version measured otherwise: it left something out, or counted too much.
pub(crate) fn measured_otherwise<'a>(now: &Results, before: &'a Results) -> Vec<&'a str> {
    let is_changed =
        |name: &str| now.metric(name).zip(before.metric(name)).is_some_and(|(new, old)| new.about != old.about);
    let design = &now.header.design;
    let varied = design.vary.iter().flat_map(|axis| &axis.points).filter_map(|point| point.set.get("protocol"));
    let mut protocols = varied.chain([&design.scenario["protocol"]]);
    let has_programs = protocols.any(|it| matches!(it.as_str(), Some("program" | "maelstrom") | None));
    let missed_failovers = has_programs
        && ["0.3.", "0.4."].iter().any(|old| before.header.version.starts_with(old))
        && (&now.header.version, &now.header.revision) != (&before.header.version, &before.header.revision);
    let is_affected = |&name: &&str| match name {
        "response_time" | "idle_traffic" | "blocked_time" => is_changed(name),
        "outage" => is_changed(name) || missed_failovers,
        "served_time_share" | "downtime_per_year" => missed_failovers,
        _ => false,
    };
    before.metrics.iter().map(|old| old.name.as_str()).filter(is_affected).collect()
}

fn is_comparable(figure: &str, cell: &Cell, changed: &[&str]) -> bool {
    let metric = figure.split('.').next().unwrap_or(figure);
    let median = || cell.figure(&format!("{metric}.p50"));
    match metric {
        // Both versions agree if all requests were answered, or if a figure has a value in both.
        "response_time" if changed.contains(&metric) => median().is_none_or(|median| median.open == 0),
        "idle_traffic" if changed.contains(&metric) => cell.figure(figure).is_some(),
        // No outage at all is not worse than any.
        "outage" => !changed.contains(&metric) && median().is_some(),
        _ => !changed.contains(&metric),
    }
}

fn up(figure: &Figure) -> Option<f64> {
    figure.high.map(|high| high - figure.value)
}

fn down(figure: &Figure) -> Option<f64> {
    figure.low.map(|low| figure.value - low)
}

#[cfg(test)]
mod tests {
    use crate::sweep::application::ApplicationGrid;
    use serde_json::json;

    use super::*;
    use crate::sweep::Header;
    use crate::sweep::cell::PartFigures;

    /// A figure whose confidence interval reaches this far to each side.
    fn figure(value: f64, spread: f64) -> Figure {
        Figure { value, low: Some(value - spread), high: Some(value + spread), runs: 6, open: 0, above: false }
    }

    /// The results of a sweep with one cell.
    fn protocol(figures: &[(&str, Figure)]) -> Results {
        let metric = |name: &str| {
            let more_is_better = name == "availability";
            let unit = if more_is_better { Unit::Share } else { Unit::Seconds };
            Metric { name: name.to_owned(), about: String::new(), unit, more_is_better }
        };
        let metrics = figures.iter().map(|(name, _)| metric(metric_of(name))).collect();
        let mut cell = Cell::of(0, Vec::new(), &[], &[]);
        cell.figures = figures.iter().map(|&(name, figure)| (name.to_owned(), figure)).collect();
        let design = json!({ "about": "", "scenario": { "protocol": "raft" }, "vary": [], "seeds": [0, 6] });
        Results::new(Header::new(String::new(), None, serde_json::from_value(design).unwrap()), metrics, vec![cell])
    }

    fn application(figures: &[(&str, Figure)]) -> Results {
        let mut results = protocol(figures);
        results.header.design.application = Some(ApplicationGrid::default());
        results
    }

    fn worse(now: &Results, before: &Results) -> Vec<String> {
        compare(now, before, &Tolerance::default()).unwrap().worse.into_iter().map(|it| it.figure).collect()
    }

    fn is_worse(sweep: fn(&[(&str, Figure)]) -> Results, name: &str, was: Figure, is: Figure) -> bool {
        worse(&sweep(&[(name, is)]), &sweep(&[(name, was)])) == [name]
    }

    #[test]
    fn a_figure_is_worse_if_it_moves_the_wrong_way_by_more_than_the_noise() {
        for (name, is, expected) in [
            ("latency.p50", 0.6, true),
            ("latency.p50", 0.52, false),
            ("latency.p50", 0.4, false),
            ("availability", 0.4, true),
            ("availability", 0.48, false),
            ("availability", 0.6, false),
        ] {
            assert_eq!(is_worse(protocol, name, figure(0.5, 0.02), figure(is, 0.02)), expected, "{name} {is}");
        }
    }

    #[test]
    fn an_application_that_never_recovers_is_worse_although_the_time_has_no_interval() {
        let was = figure(1.0, 0.1);
        let unbounded = Figure { low: None, high: None, ..figure(30.0, 0.0) };
        let never = Figure { open: 6, above: true, ..unbounded };
        assert!(is_worse(application, "recovery.p50", was, never));
        assert!(!is_worse(application, "recovery.p50", was, Figure { value: 1.0, ..never }));
        let [now, before] = [unbounded, was].map(|it| application(&[("recovery.p50", it)]));
        let undecided = Comparison { compared: 1, open: 1, ..Comparison::default() };
        assert_eq!(compare(&now, &before, &Tolerance::default()), Ok(undecided));
    }

    #[test]
    fn the_times_of_an_application_may_grow_by_a_millisecond_or_one_per_cent() {
        for (was, is, expected) in [(0.01, 0.0109, false), (0.01, 0.0111, true), (1.0, 1.009, false), (1.0, 1.02, true)]
        {
            let (was, is) = (figure(was, 0.0), figure(is, 0.0));
            assert_eq!(is_worse(application, "latency.p50", was, is), expected, "{is:?}");
            assert!(is_worse(protocol, "latency.p50", was, is));
        }
    }

    #[test]
    fn a_missing_figure_is_worse_unless_an_application_may_have_dropped_it() {
        let all = ["availability", "latency.p50", "recovery.p50"].map(|name| (name, figure(0.5, 0.0)));
        assert_eq!(worse(&protocol(&all[2..]), &protocol(&all)), ["availability", "latency.p50"]);
        assert_eq!(worse(&application(&all[2..]), &application(&all)), ["availability"]);
    }

    #[test]
    fn routes_are_compared_but_the_load_and_background_calls_are_not() {
        let sweep = |value: f64| {
            let mut results = application(&[("latency.p50", figure(1.0, 0.0)), ("test_time", figure(value, 0.0))]);
            let figures = |part| PartFigures { part, figures: [("latency.p50".to_owned(), figure(value, 0.0))].into() };
            results.cells[0].parts = [Part::Route("GET /".to_owned()), Part::Background].map(figures).into();
            results
        };
        let found = compare(&sweep(2.0), &sweep(1.0), &Tolerance::default()).unwrap();
        let parts: Vec<_> = found.worse.into_iter().map(|it| it.part).collect();
        assert_eq!(parts, [Some(Part::Route("GET /".to_owned()))]);
    }

    #[test]
    fn the_tolerance_of_a_figure_comes_before_that_of_its_metric_and_the_general_one() {
        let of = [("latency", "2s"), ("latency.p99", "3s")].map(|(name, it)| (name.to_owned(), it.parse().unwrap()));
        let tolerance = Tolerance { all: Some("1s".parse().unwrap()), of: of.into() };
        let sweep =
            |value| protocol(&["latency.p50", "latency.p99", "recovery.p50"].map(|it| (it, figure(value, 0.0))));
        let found = compare(&sweep(9.0), &sweep(1.0), &tolerance).unwrap();
        let allowed: Vec<_> = found.worse.iter().map(|it| (it.figure.as_str(), it.allowed)).collect();
        assert_eq!(allowed, [("recovery.p50", 1.0), ("latency.p50", 2.0), ("latency.p99", 3.0)]);
    }

    #[test]
    fn a_baseline_needs_the_same_grid_and_only_an_application_may_change_its_scenario() {
        for (before, may_change) in [(protocol(&[]), false), (application(&[]), true)] {
            let design = || before.header.design.clone();
            assert_eq!(check(&design(), &before), Ok(()));
            assert_eq!(check(&Design { scenario: json!({}), ..design() }, &before).is_ok(), may_change);
            let other_grid = Design { vary: vec![Axis::parse("nodes=3,5").unwrap()], ..design() };
            assert!(check(&other_grid, &before).unwrap_err().0.contains("its grid differs"));
            assert!(compare(&before, &before, &Tolerance::default()).unwrap_err().0.contains("no metric in common"));
        }
    }
}
