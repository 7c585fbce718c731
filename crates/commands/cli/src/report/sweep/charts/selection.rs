//! Which charts a sweep has, and which of them its page shows first.

use std::iter;

use super::{application_selection, longest_axis};
use crate::report::chart::Body;
use crate::report::sweep::page::RenderedChart;
use crate::sweep::chart_spec::{ChartSpec, Kind};
use crate::sweep::design::is_violation;
use crate::sweep::results::Results;
use crate::sweep::sample::{VIOLATIONS, metric_of};
use seedstorm_model::orchestrator::REPORTED;

/// Maximum number of lines in a chart. More cannot be told apart, and are drawn as a heat map.
const SERIES_MAX: usize = 8;

/// Number of charts that a page shows before it folds the rest.
pub(in crate::report::sweep) const FEATURED: usize = 4;

/// The figures that are drawn by default, each with its rank on the page. What a protocol is there for comes first,
/// then what clients see, then causes and costs.
const DEFAULT_FIGURES: [(&str, u8); 23] = [
    ("served_time_share", 2),
    ("availability", 2),
    ("latency.p99", 2),
    ("longest_gap.p50", 5),
    ("time_to_leader.p50", 5),
    ("failover_time.p50", 3),
    ("leader_changes", 5),
    ("messages_per_operation", 4),
    ("forced_writes_per_operation", 5),
    ("recovery.p50", 5),
    ("blocked", 1),
    ("blocked_per_transaction", 3),
    ("detection_time.p50", 1),
    ("mistakes", 1),
    ("goodput_share", 1),
    ("response_time.p99", 1),
    ("total_time.p50", 1),
    ("lost_work", 1),
    ("lost_writes", 1),
    ("stale_reads", 1),
    ("residue", 1),
    ("rumors_per_node", 1),
    ("last_delay.p50", 1),
];

/// What clients lose. A figure is drawn by default if it is above zero in some cell, and then before all others.
const LOSSES: [&str; 3] = ["lost_per_1000_crashes", "longest_loss.p90", "deleted_reads"];

/// The other price that clients pay. It is drawn beside the losses.
const DOWNTIME: &str = "downtime_per_year";

/// Returns the charts of a sweep: those that its file defines, otherwise one for each common figure. Metrics that were
/// chosen by name always have one.
#[must_use]
pub fn chart_specs(results: &Results) -> Vec<ChartSpec> {
    let design = &results.header.design;
    let mut specs: Vec<ChartSpec> =
        design.charts.iter().flat_map(|chart| iter::once(chart.clone()).chain(chart.tail())).collect();
    let x = longest_axis(design);
    let others = design.vary.iter().enumerate().filter(|(axis, _)| Some(*axis) != x);
    let lines = others.fold(1_usize, |lines, (_, axis)| lines.saturating_mul(axis.points.len()));
    let kind = if lines > SERIES_MAX && !design.is_one_at_a_time() { Kind::Heat } else { Kind::Lines };
    if design.application.is_some() && specs.is_empty() {
        return application_selection::chart_specs(results, kind);
    }
    for figure in figures_without_chart(results) {
        let name = figure.replace('.', "-");
        if specs.iter().all(|spec| spec.name != name) {
            specs.push(ChartSpec { name, figure, kind, ..ChartSpec::default() });
        }
    }
    specs
}

/// Returns the figures that need a chart besides those of the sweep file.
fn figures_without_chart(results: &Results) -> Vec<String> {
    let design = &results.header.design;
    let known = results.figures();
    let named = |name: &String| -> Vec<String> {
        if is_violation(name) {
            vec![name.clone()]
        } else {
            known.iter().filter(|figure| is_named(figure, name)).cloned().collect()
        }
    };
    if !design.charts.is_empty() {
        let drawn = || design.charts.iter().flat_map(|chart| iter::once(&chart.figure).chain(&chart.x));
        let missing = design.metrics.iter().filter(|name| !drawn().any(|figure| is_named(figure, name)));
        return missing.filter_map(|name| named(name).into_iter().min_by_key(|figure| rank(figure))).collect();
    }
    let mut figures: Vec<String> = if design.metrics.is_empty() {
        let occurs =
            |name: &&str| results.cells.iter().filter_map(|cell| cell.figure(name)).any(|figure| figure.value > 0.0);
        let mut names: Vec<&str> = LOSSES.into_iter().filter(occurs).collect();
        names.extend((!names.is_empty()).then_some(DOWNTIME));
        names.extend(results.metrics.iter().filter(|metric| metric.about == REPORTED).map(|metric| &*metric.name));
        names.extend(DEFAULT_FIGURES.map(|(name, _)| name));
        names.into_iter().map(str::to_owned).filter(|name| known.contains(name)).collect()
    } else {
        design.metrics.iter().flat_map(named).collect()
    };
    figures.extend(results.cells.iter().any(|cell| !cell.broke.is_empty()).then(|| VIOLATIONS.to_owned()));
    figures
}

/// Returns whether a name is that of a figure, or of its metric.
fn is_named(figure: &str, name: &str) -> bool {
    figure == name || metric_of(figure) == name
}

/// Returns the rank of a figure; the lowest matters most.
fn rank(figure: &str) -> u8 {
    match DEFAULT_FIGURES.iter().find(|(name, _)| *name == figure) {
        Some((_, rank)) => *rank,
        None if is_violation(figure) || LOSSES.contains(&figure) => 0,
        None if figure == DOWNTIME => 1,
        None if figure.ends_with(".p50") => 6,
        None => 7,
    }
}

/// Returns the values of a chart.
fn values(chart: &RenderedChart) -> Vec<f64> {
    match &chart.drawn.chart.body {
        Body::Lines(all) | Body::Steps(all) | Body::Course { series: all, .. } => {
            all.iter().flat_map(|series| &series.points).map(|point| point.y).collect()
        }
        Body::Heat(heat) => heat.cells.iter().flatten().copied().collect(),
    }
}

/// Returns the charts that a page shows at once, and those that it folds.
pub(in crate::report::sweep) fn featured_and_rest<'a>(
    results: &Results,
    charts: &'a [RenderedChart],
) -> [Vec<&'a RenderedChart>; 2] {
    let design = &results.header.design;
    let mut all: Vec<&RenderedChart> = charts.iter().collect();
    let mut featured = FEATURED;
    if !design.charts.is_empty() {
        // The order is that of the file, with the charts of chosen metrics first.
        let place = |chart: &RenderedChart| design.metrics.iter().position(|name| is_named(&chart.drawn.figure, name));
        all.sort_by_cached_key(|chart| {
            (values(chart).is_empty(), !design.metrics.is_empty() && place(chart).is_none())
        });
        featured = featured.min(all.iter().filter(|chart| !values(chart).is_empty()).count().max(1));
    } else if design.application.is_some() {
        // Its charts are already in order.
        featured = if design.metrics.is_empty() { featured } else { all.len() };
    } else if design.metrics.is_empty() {
        // A chart in which nothing changes says least.
        all.sort_by_cached_key(|chart| {
            let (figure, values) = (&chart.drawn.figure, values(chart));
            (!is_violation(figure) && values.is_sorted() && values.iter().rev().is_sorted(), rank(figure))
        });
    } else {
        // Violations and the main figure of each name come first, then the other parts of distributions.
        let main = |name: &String| {
            let figures = charts.iter().map(|chart| chart.drawn.figure.as_str());
            figures.filter(|figure| is_named(figure, name)).min_by_key(|figure| rank(figure))
        };
        let first: Vec<&str> = iter::once(VIOLATIONS).chain(design.metrics.iter().filter_map(main)).collect();
        let place = |chart: &&RenderedChart| first.iter().position(|figure| *figure == chart.drawn.figure);
        all.sort_by_key(|chart| (place(chart).unwrap_or(usize::MAX), rank(&chart.drawn.figure)));
        featured = featured.max(all.iter().filter_map(place).count());
    }
    let rest = all.split_off(featured.min(all.len()));
    [all, rest]
}
