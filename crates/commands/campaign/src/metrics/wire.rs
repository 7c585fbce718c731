//! The metrics of an application, from what a run has measured on its network.

use std::collections::BTreeMap;
use std::fmt;

use seedstorm_base::survival::Quantile;
use seedstorm_base::time::Span;
use seedstorm_model::wire_metrics::{LinkStats, RequestStats, WireMetrics};
use serde::{Deserialize, Serialize};

use super::sample::{Metric, Observation, Unit, Wanted};

/// The number of requests in a run, or of the calls on a link.
pub const REQUESTS: &str = "requests";
/// The number of outages in a run.
pub const OUTAGES: &str = "outages";
/// The share of the runs whose load was killed at its time limit.
pub const TIMED_OUT: &str = "timed_out";

/// The metrics besides those of [`calls_to`]: name, unit and description.
pub const METRICS: [(&str, Unit, &str); 11] = [
    (
        "availability",
        Unit::Share,
        "the share of the load's requests that got a response other than a server error such as 503 or 429",
    ),
    (
        "latency",
        Unit::Seconds,
        "the time from sending a request until the end of its response, including the handshake if it needed one",
    ),
    (
        "longest_gap",
        Unit::Seconds,
        "the longest outage in a run: the longest time in which the requests to a route only waited or failed",
    ),
    ("recovery", Unit::Seconds, "for how long requests kept waiting or failing after the last outage had ended"),
    (
        "passed_tests",
        Unit::Share,
        "the share of tests that passed; a command that does not name its passed tests counts as one test",
    ),
    ("refused", Unit::Share, "the share of connections that were refused"),
    ("reset", Unit::Share, "the share of connections that were reset, or closed without an answer"),
    (
        "first_answer",
        Unit::Seconds,
        "on connections that are not decoded: the time from connecting or sending to the first byte of an answer",
    ),
    (REQUESTS, Unit::Number, "the number of requests in a run"),
    (OUTAGES, Unit::Number, "how often in a run a fault stopped a service or cut a link"),
    (TIMED_OUT, Unit::Share, "the share of runs in which the load did not end in time, and was killed"),
];

/// A part of an application that has metrics of its own.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Part {
    /// The load's requests to this route.
    Route(String),
    /// The calls that no open request has caused, per request of the load.
    Background,
    /// The connections from the first service to the second.
    Link([String; 2]),
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Route(route) => f.write_str(route),
            Self::Background => f.write_str("in the background"),
            Self::Link([caller, callee]) => write!(f, "{caller}:{callee}"),
        }
    }
}

/// The values of one run by the names of their metrics.
pub type Observations = BTreeMap<String, Observation>;

/// The name of the metric for the calls to a service.
#[must_use]
pub fn calls_to(service: &str) -> String {
    format!("calls_to_{}", service.replace('.', "_"))
}

/// Whether a metric only describes the load, so that no value of it is worse than another.
#[must_use]
pub fn describes_load(metric: &str) -> bool {
    [REQUESTS, OUTAGES, "test_time", "time_to_ready"].contains(&metric)
}

fn named(values: Vec<(&str, Observation)>) -> Observations {
    let mut all = Observations::new();
    for (name, value) in values {
        all.insert(name.to_owned(), value);
    }
    all
}

fn wait(time: Option<Quantile<Span>>) -> Observation {
    match time {
        Some(Quantile::Is(time)) => Observation::Waits(vec![time.0], Vec::new()),
        Some(Quantile::Above(time)) => Observation::Waits(Vec::new(), vec![time.0]),
        None => Observation::Waits(Vec::new(), Vec::new()),
    }
}

fn of_calls(wire: &WireMetrics, calls: &BTreeMap<String, u64>, requests: u64) -> Observations {
    let mut all = Observations::new();
    for service in &wire.servers {
        all.insert(calls_to(service), Observation::CountEach(calls.get(service).copied().unwrap_or(0), requests));
    }
    all
}

fn of_requests(wire: &WireMetrics, stats: &RequestStats) -> Observations {
    let mut values = vec![
        (REQUESTS, Observation::CountEach(stats.count, 1)),
        ("longest_gap", wait(stats.longest_gap)),
        ("recovery", wait(stats.recovery)),
    ];
    if wire.is_decoded {
        values.push(("availability", Observation::Share(stats.succeeded, stats.count)));
        values.push(("latency", Observation::Histogram(stats.answered.buckets(), stats.abandoned.buckets())));
    }
    let mut all = named(values);
    all.extend(of_calls(wire, &stats.calls, stats.count + stats.cut_off));
    all
}

fn of_link(link: &LinkStats) -> Observations {
    named(vec![
        (REQUESTS, Observation::CountEach(link.calls, 1)),
        ("refused", Observation::Share(link.refused, link.connections)),
        ("reset", Observation::Share(link.reset, link.connections)),
        ("first_answer", Observation::Histogram(link.first_answer.buckets(), Vec::new())),
    ])
}

/// The wanted metrics of the whole application, with their values.
pub(super) fn of_application(wire: &WireMetrics, wanted: Wanted<'_>) -> Vec<(Metric, Observation)> {
    let mut values = of_link(&wire.of_load);
    values.extend(named(vec![
        ("passed_tests", Observation::Share(wire.tests[0], wire.tests[1])),
        (OUTAGES, Observation::CountEach(wire.outages, 1)),
        (TIMED_OUT, Observation::Share(wire.has_timed_out.into(), 1)),
    ]));
    if !wire.has_clients {
        values.extend(of_requests(wire, &wire.all));
    }
    let fixed = METRICS.iter().map(|&(name, unit, about)| (name.to_owned(), unit, about.to_owned()));
    let about = |service| format!("the calls of other services to {service} for one request, including retries");
    let calls = wire.servers.iter().map(|service| (calls_to(service), Unit::Number, about(service)));
    let mut all = Vec::new();
    for (name, unit, about) in fixed.chain(calls).filter(|(name, ..)| is_kept(name, wanted)) {
        let more_is_better = name == "availability" || name == "passed_tests";
        all.extend(values.remove(&name).map(|value| (Metric { name, about, unit, more_is_better }, value)));
    }
    all
}

/// A report needs some metrics to say what a sweep could not measure.
fn is_kept(metric: &str, wanted: Wanted<'_>) -> bool {
    wanted.includes(metric) || [REQUESTS, OUTAGES, TIMED_OUT].contains(&metric)
}

/// The wanted values of the routes, of the background and of the links.
pub(super) fn of_parts(wire: &WireMetrics, wanted: Wanted<'_>) -> Vec<(Part, Observations)> {
    let mut parts = Vec::new();
    if !wire.has_clients {
        for (route, stats) in &wire.routes {
            parts.push((Part::Route(route.clone()), of_requests(wire, stats)));
        }
        parts.push((Part::Background, of_calls(wire, &wire.background, wire.all.count + wire.all.cut_off)));
    }
    parts.extend(wire.links.iter().map(|(ends, link)| (Part::Link(ends.clone()), of_link(link))));
    for (_, values) in &mut parts {
        values.retain(|name, _| is_kept(name, wanted));
    }
    parts
}
