//! Which charts the sweep of an application has if its file defines none.

use seedstorm_cli::report::sweep::application::{called_services, occurs, varied};
use seedstorm_cli::sweep::chart_spec::{ChartSpec, Kind};
use seedstorm_cli::sweep::results::Results;
use seedstorm_cli::sweep::sample::{Unit, VIOLATIONS};
use seedstorm_cli::sweep::unit_of;
use seedstorm_cli::sweep::wire::{OUTAGES, calls_to};
use seedstorm_model::orchestrator::REPORTED;

use super::grid::condition;

/// For how many services the calls are drawn.
const CALLS_MAX: usize = 6;
/// The default sweep adds charts to the main ones until it has this many.
const CHARTS_MAX: usize = 24;

/// Returns the charts, the most telling first.
pub(super) fn chart_specs(results: &Results, kind: Kind) -> Vec<ChartSpec> {
    let (design, mut specs) = (&results.header.design, Vec::new());
    if design.is_one_at_a_time() {
        return by_dependency(results);
    }
    let mut figures = if design.metrics.is_empty() { default_figures(results) } else { chosen_figures(results) };
    if occurs(results, None, VIOLATIONS) {
        figures.push(VIOLATIONS.to_owned());
    }
    for figure in &figures {
        add(&mut specs, figure, None);
    }
    for spec in &mut specs {
        (spec.kind, spec.by_route) = (kind, varied(design).len() <= 1);
    }
    specs
}

/// Adds a chart with a file name of its own, unless it is already there.
fn add(specs: &mut Vec<ChartSpec>, figure: &str, axis: Option<&str>) {
    let words = if let Some(axis) = axis { format!("{figure}-by-{axis}") } else { figure.to_owned() };
    let mut name = String::new();
    for letter in words.chars() {
        name.push(if letter.is_ascii_alphanumeric() || letter == '_' { letter } else { '-' });
    }
    name.truncate(200);
    for spec in specs.iter() {
        if spec.figure == figure && spec.x.as_deref() == axis {
            return;
        }
        if spec.name == name {
            name += &format!("-{}", specs.len());
        }
    }
    let (figure, x) = (figure.to_owned(), axis.map(str::to_owned));
    specs.push(ChartSpec { name, figure, x, by_route: true, ..ChartSpec::default() });
}

/// Returns the lowest and the highest value of a figure: in all cells, or along one axis of the default sweep.
fn range(results: &Results, figure: &str, axis: Option<usize>) -> Option<[f64; 2]> {
    let [mut low, mut high] = [f64::INFINITY, f64::NEG_INFINITY];
    for cell in &results.cells {
        let is_off_axis = matches!(axis, Some(axis) if results.header.design.coordinates(cell.cell)[axis] == 0);
        if let Some(figure) = cell.figure(figure)
            && (cell.cell == 0 || !is_off_axis)
        {
            [low, high] = [low.min(figure.value), high.max(figure.value)];
        }
    }
    if low <= high { Some([low, high]) } else { None }
}

/// Returns by what share of its highest value a figure changes, or zero if that is too little to matter.
fn change(results: &Results, figure: &str, axis: Option<usize>) -> f64 {
    let Some([low, high]) = range(results, figure, axis) else { return 0.0 };
    let least = if unit_of(&results.metrics, figure) == Unit::Share { 0.0 } else { 0.05 };
    let change = (high - low) / high;
    if change > least { change } else { 0.0 }
}

/// Returns the figures for `--metric`. A distribution is shown by its median, and that of requests also by its tail.
fn chosen_figures(results: &Results) -> Vec<String> {
    let mut figures = Vec::new();
    for name in &results.header.design.metrics {
        let has_tail = name == "latency" || name == "first_answer";
        for statistic in ["", ".p50", ".p99"] {
            let figure = format!("{name}{statistic}");
            if (has_tail || statistic != ".p99") && range(results, &figure, None).is_some() {
                figures.push(figure);
            }
        }
    }
    figures
}

fn reported_figures(results: &Results) -> Vec<&str> {
    let mut names = Vec::new();
    for metric in &results.metrics {
        if metric.about == REPORTED {
            names.push(metric.name.as_str());
        }
    }
    names
}

/// Returns the figures of the calls to services: first those with a condition, then those that change most.
fn call_figures(results: &Results) -> Vec<String> {
    let (mut figures, mut weights) = (Vec::new(), Vec::new());
    for service in called_services(results) {
        let figure = calls_to(service);
        let mut weight = change(results, &figure, None);
        for axis in &results.header.design.vary {
            if weight > 0.0 && matches!(condition(&axis.name), Some((it, _)) if it.rsplit(':').next() == Some(service))
            {
                weight += 1.0;
            }
        }
        let place = weights.iter().position(|other| *other < weight).unwrap_or(weights.len());
        weights.insert(place, weight);
        figures.insert(place, figure);
    }
    figures.truncate(CALLS_MAX);
    figures
}

/// Returns the figures of a grid. Those that do not change come last.
fn default_figures(results: &Results) -> Vec<String> {
    let (mut names, calls) = (reported_figures(results), call_figures(results));
    names.push("availability");
    if occurs(results, None, OUTAGES) {
        names.extend_from_slice(&["longest_gap.p90", "recovery.p90", "failover_time.p50"]);
    }
    names.extend_from_slice(&["latency.p50", "latency.p99", "first_answer.p50", "first_answer.p99"]);
    names.extend(calls.first().map(String::as_str));
    names.extend_from_slice(&["passed_tests", "refused", "reset", "longest_gap.p90", "served_time_share"]);
    for figure in &calls {
        names.push(figure);
    }
    let (mut figures, mut constant) = (Vec::new(), Vec::new());
    for name in names {
        match (name, range(results, name, None)) {
            (_, None) | ("refused" | "reset", Some([_, 0.0])) => {}
            ("passed_tests", Some([1.0, _])) if occurs(results, None, "availability") => {}
            _ if name == "availability" || change(results, name, None) > 0.0 => figures.push(name.to_owned()),
            _ => constant.push(name.to_owned()),
        }
    }
    figures.append(&mut constant);
    figures
}

/// Returns the charts of the default sweep: the main ones of each axis, and then others in which something changes.
fn by_dependency(results: &Results) -> Vec<ChartSpec> {
    let (design, mut specs) = (&results.header.design, Vec::new());
    let (chosen, is_decoded) = (chosen_figures(results), results.metric("availability").is_some());
    for (n, axis) in design.vary.iter().enumerate() {
        let mut figures = match (condition(&axis.name), is_decoded) {
            _ if !design.metrics.is_empty() => chosen.iter().map(String::as_str).collect(),
            (Some((_, "latency")), true) => vec!["latency.p50"],
            (Some((_, "latency")), false) => vec!["first_answer.p50"],
            (_, true) => vec!["availability", "longest_gap.p90", "recovery.p90"],
            (_, false) => vec!["passed_tests", "longest_gap.p90", "recovery.p90"],
        };
        // Requests that do not notice an outage have nothing to recover from.
        if design.metrics.is_empty() && change(results, "longest_gap.p90", Some(n)) == 0.0 {
            figures.truncate(1);
        }
        for figure in figures {
            if range(results, figure, Some(n)).is_some() {
                add(&mut specs, figure, Some(&axis.name));
            }
        }
    }
    let mut others = reported_figures(results);
    others.extend_from_slice(&["availability", "passed_tests", CALLS, "refused", "reset"]);
    for other in if design.metrics.is_empty() { others } else { Vec::new() } {
        for (n, axis) in design.vary.iter().enumerate() {
            let figure = match condition(&axis.name) {
                Some((service, _)) if other == CALLS => calls_to(service),
                _ => other.to_owned(),
            };
            if specs.len() < CHARTS_MAX && change(results, &figure, Some(n)) > 0.0 {
                add(&mut specs, &figure, Some(&axis.name));
            }
        }
    }
    specs
}

/// Stands for the calls to the service of an axis.
const CALLS: &str = "calls to the service";
