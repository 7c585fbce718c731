//! What differs in the charts of an application: lines for routes, and the words for conditions and requests.

use super::ChartBuilder;
use crate::report::chart::{ALL_REQUESTS, Series};
use crate::report::sweep::application::{NEVER, called_services, first_value, label, short_name};
use crate::sweep::application::condition;
use crate::sweep::axis::{Axis, Unit};
use crate::sweep::chart_spec::Kind;
use crate::sweep::design::Design;
use crate::sweep::wire::{Part, calls_to};

/// How many routes get a line.
const ROUTES_MAX: usize = 5;
/// How many characters of a route fit into the legend of a narrow chart.
const NAME_MAX: usize = 48;

/// Returns the design with the labels that charts show. An axis with "never" has categories, since zero would put it
/// beside the most frequent kills.
pub(super) fn relabelled(design: &Design) -> Design {
    let mut design = design.clone();
    for axis in &mut design.vary {
        for point in &mut axis.points {
            point.label = short_name(label(&axis.name, &point.label), usize::MAX);
            if point.label == NEVER {
                axis.unit = Unit::Names;
            }
        }
        for n in 0..if axis.unit == Unit::Names { axis.points.len() } else { 0 } {
            axis.points[n].x = n as f64;
        }
    }
    design
}

/// Returns the name of an axis, and what it means if it is a condition.
pub(super) fn axis_name(name: &str) -> String {
    let meaning = match condition(name) {
        Some((_, "latency")) => "added round-trip time",
        Some((_, "loss")) => "lost packets",
        Some((target, "outage")) if target.contains(':') => "how long the link is cut",
        Some((_, "outage")) => "how long it is down",
        Some((_, "kill_every")) => "mean time between kills",
        Some((_, "errors")) => "calls that get an error",
        _ => return name.to_owned(),
    };
    format!("{name}: {meaning}")
}

/// Names a point in a legend, such as `RETRIES=1`. A label from a sweep file stands alone.
pub(super) fn point_name(axis: &Axis, point: usize) -> String {
    let point = &axis.points[point];
    let stands_alone = axis.unit == Unit::Names && !point.set.contains_key(&axis.name);
    if stands_alone { point.label.clone() } else { format!("{}={}", axis.name, point.label) }
}

impl<'a> ChartBuilder<'a> {
    /// Returns the service or link, and the field, of the condition that runs from left to right.
    fn condition(&self) -> Option<(&'a str, &'a str)> {
        condition(&self.design.vary[self.x?].name)
    }

    /// Returns the routes that get a line, and the number of all routes. They are the busiest ones, but those that call
    /// the varied service are preferred.
    fn routes(&self) -> (Vec<&'a Part>, usize) {
        let (mut routes, mut has_figure) = (Vec::new(), false);
        for part in self.results.parts() {
            if self.spec.by_route && matches!(part, Part::Route(_)) {
                has_figure |= self.results.cells.iter().any(|it| it.figure_of(Some(part), &self.spec.figure).is_some());
                routes.push(part);
            }
        }
        let all = routes.len();
        if all < 2 || !has_figure {
            return (Vec::new(), 0);
        }
        let (target, _) = self.condition().unwrap_or(("", ""));
        let calls = calls_to(target.rsplit(':').next().unwrap_or(target));
        for n in (0..all).rev() {
            if routes.len() > ROUTES_MAX && first_value(self.results, Some(routes[n]), &calls) == 0.0 {
                routes.remove(n);
            }
        }
        routes.truncate(ROUTES_MAX);
        (routes, all)
    }

    /// Adds the line of a combination, and those of its routes.
    pub(super) fn add_lines(&self, combination: &[(usize, usize)], lines: &mut Vec<Series>) -> Result<(), String> {
        let (mut whole, (routes, _)) = (self.line(combination)?, self.routes());
        let prefix = if whole.name.is_empty() { String::new() } else { format!("{}, ", whole.name) };
        if !routes.is_empty() {
            whole.name = format!("{prefix}{ALL_REQUESTS}");
        }
        lines.push(whole);
        for route in routes {
            let mut name = format!("{prefix}{}", short_name(&route.to_string(), NAME_MAX));
            if lines.iter().any(|line| line.name == name) {
                name = format!("({}) {name}", lines.len());
            }
            let mut points = self.points(combination, Some(route));
            // The wide bands of several routes would cover each other.
            for point in &mut points {
                (point.low, point.high) = (point.y, point.y);
            }
            lines.push(Series { name, points, ..Series::default() });
        }
        Ok(())
    }

    /// Says in a caption how routes are drawn.
    pub(super) fn routes_text(&self) -> String {
        let (routes, all) = self.routes();
        match routes.len() {
            0 => String::new(),
            drawn if drawn < all => format!(" {drawn} of {all} routes are drawn, without their intervals."),
            _ => " Routes are drawn without their intervals.".to_owned(),
        }
    }

    /// Returns the question that a metric of an application answers.
    pub(super) fn application_question(&self, metric: &str) -> Option<String> {
        self.design.application.as_ref()?;
        let calls;
        let question = match metric {
            "availability" => "How many requests succeed",
            "latency" => "How long do requests take",
            "longest_gap" => "How long is the longest outage",
            "recovery" => "How long does recovery take",
            "passed_tests" => "How many tests pass",
            "refused" => "How many connections are refused",
            "reset" => "How many connections are reset",
            "first_answer" => "How soon does an answer begin",
            "requests" => "How many requests does the load send",
            "timed_out" => "How often does the load time out",
            _ => {
                let service = called_services(self.results).into_iter().find(|service| calls_to(service) == metric)?;
                calls = format!("How many calls to {service} does a request cause");
                &calls
            }
        };
        let names_service = self.design.is_one_at_a_time() && self.spec.kind == Kind::Lines;
        Some(match self.condition() {
            Some((service, "latency")) if names_service => format!("{question} if {service} is slow?"),
            Some((service, "outage")) if names_service => format!("{question} if {service} goes down?"),
            _ => format!("{question}?"),
        })
    }
}
