//! The routes of an application in its report: the status of each, and the table of their calls.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_cli::report::campaign::entry::Subject;
use seedstorm_cli::report::campaign::report::{Badge, Call, Check, Route, Routes, Status, UnjudgedRoutes};
use seedstorm_cli::report::terminal::TextStyle;
use seedstorm_oracle::results::{AttemptEnd, CallResults, Injection, PointResult};

use super::calls::unjudged_name;
use crate::test::call_summary::{routes, worst_end};
use crate::test::finding_groups::FindingGroup;

const NOT_JUDGED: &str = "some of its calls were not tried, or gave no verdict";

/// The status of each route unless it has a violation. One that this command has not judged is skipped, with the
/// reason, and so is one whose violation is listed under another route.
pub(super) fn checks<'a>(calls: &'a CallResults, violations: &[FindingGroup<'a>]) -> Vec<Check<'a>> {
    fn check(route: &str, why_skipped: Option<String>) -> Check<'_> {
        let status = if why_skipped.is_some() { Status::Skipped } else { Status::Passed };
        let reason = why_skipped.unwrap_or_default();
        Check { name: format!("calls of {route}"), subject: Subject::Route(route), status, reason }
    }
    let mut unjudged: BTreeMap<&str, String> = BTreeMap::new();
    for route in &calls.write_routes {
        let why = match route.not_judged {
            Some(why) => {
                format!("{} judged: {}", if why.is_partial() { "partly" } else { "not" }, why.words().join("; "))
            }
            None if route.by_earlier_commands => "judged with the runs of earlier commands".to_owned(),
            None => continue,
        };
        unjudged.insert(&route.route, why);
    }
    for group in violations {
        unjudged
            .extend(group.other_routes().into_iter().map(|route| (route, format!("violated; see {}", group.title()))));
    }
    let mut all = Vec::new();
    for (route, points) in routes(calls) {
        let is_tried =
            worst_end(&points, None) != Some(AttemptEnd::Inconclusive) && points.iter().all(|point| point.is_tried());
        all.push(check(route, unjudged.remove(route).or((!is_tried).then(|| NOT_JUDGED.to_owned()))));
    }
    all.extend(unjudged.into_iter().map(|(route, why)| check(route, Some(why))));
    all
}

pub(super) fn table(calls: &CallResults) -> Routes<'_> {
    let faults: BTreeSet<Injection> = calls.points.iter().flat_map(|it| &it.attempts).map(|it| it.fault).collect();
    let mut table = Routes {
        unread: calls.unread_routes.iter().map(AsRef::as_ref).collect(),
        faults: faults.iter().map(|fault| fault.name()).collect(),
        ..Routes::default()
    };
    for (why, routes) in calls.unjudged_routes() {
        let names = routes.into_iter().map(unjudged_name).collect();
        table.unjudged.push(UnjudgedRoutes { names, why: why.words().join("; ") });
    }
    for (name, points) in routes(calls) {
        let calls = points.iter().map(|point| call(point, &faults)).collect();
        table.tried.push(Route { name, worst: worst_end(&points, None).map(badge), calls });
    }
    table
}

fn call<'a>(point: &'a PointResult, faults: &BTreeSet<Injection>) -> Call<'a> {
    let PointResult { caller, callee, status, .. } = point;
    let empty = if point.is_empty { ", with an empty result" } else { "" };
    let answer = if status.is_empty() { String::new() } else { format!("; the route answers {status}") };
    Call {
        name: &point.call,
        context: format!("{caller} → {callee}{empty}{answer}"),
        results: faults.iter().map(|&fault| worst_end(&[point], Some(fault)).map(badge)).collect(),
    }
}

fn badge(end: AttemptEnd) -> Badge {
    match end {
        AttemptEnd::NotTried => (TextStyle::Aside, "○ not tried"),
        AttemptEnd::Inconclusive => (TextStyle::Aside, "? no verdict"),
        AttemptEnd::Recovered => (TextStyle::Good, "✓ recovered"),
        AttemptEnd::FailedCleanly => (TextStyle::Plain, "● failed cleanly"),
        AttemptEnd::Warned => (TextStyle::Warning, "▲ warned"),
        AttemptEnd::Violated => (TextStyle::Bad, "✗ violated"),
    }
}
