//! The part of the HTML report that has a table of routes against the calls they make.

use std::collections::BTreeSet;

use seedstorm_campaign::campaign::call_summary::{routes, worst_end};
use seedstorm_oracle::results::{AttemptEnd, CallResults, Injection, PointResult};

use super::calls::unjudged_name;
use crate::report::html::Escaped;
use crate::report::terminal::clipped;

const LEGEND: &str = "<p class=\"dim\">Each row is a call that a route makes, and each column is a way to break it. \
    <b>Recovered</b>: the request got its usual answer, and the tests passed. <b>Failed cleanly</b>: the request or a \
    test failed, and no rule objects. An empty cell means that the fault does not apply.</p>\n";

const UNREAD: &str = "<h3>Routes whose effect no test reads back</h3>\n<p class=\"dim\">A false success of these \
    routes can go unnoticed. After each, let a test read what it has changed, and check the content.</p>\n";

fn badge(end: AttemptEnd) -> &'static str {
    match end {
        AttemptEnd::NotTried => "<span class=\"dim\">○ not tried</span>",
        AttemptEnd::Inconclusive => "<span class=\"dim\">? no verdict</span>",
        AttemptEnd::Recovered => "<span class=\"good\">✓ recovered</span>",
        AttemptEnd::FailedCleanly => "<span>● failed cleanly</span>",
        AttemptEnd::Warned => "<b class=\"warning\">▲ warned</b>",
        AttemptEnd::Violated => "<b class=\"bad\">✗ violated</b>",
    }
}

fn row(point: &PointResult, faults: &BTreeSet<Injection>) -> String {
    let PointResult { caller, callee, status, .. } = point;
    let empty = if point.is_empty { ", with an empty result" } else { "" };
    let answer = if status.is_empty() { String::new() } else { format!("; the route answers {status}") };
    let (call, context) = (Escaped(clipped(&point.call, 400)), Escaped(format!("{caller} → {callee}{empty}{answer}")));
    let mut html = format!("<tr><td><code>{call}</code><br><span class=\"dim\">{context}</span></td>");
    for &fault in faults {
        let result = worst_end(&[point], Some(fault)).map_or("", badge);
        html += &format!("<td data-fault=\"{}\">{result}</td>", fault.name());
    }
    html + "</tr>\n"
}

/// All write routes that were not judged, by their reasons.
fn unjudged(calls: &CallResults) -> String {
    let mut html = String::new();
    for (why, routes) in calls.unjudged_routes() {
        let [reason, remedy] = why.words().map(Escaped);
        let names = Vec::from_iter(routes.into_iter().map(|it| format!("<code>{}</code>", Escaped(unjudged_name(it)))));
        html += &format!("<li>{}<br><span class=\"dim\">{reason}; {remedy}</span>\n", names.join(", "));
    }
    if html.is_empty() { html } else { format!("<h3>Write routes that were not judged</h3>\n<ul>\n{html}</ul>\n") }
}

/// The routes that were not judged or that no test reads back, and the table of all routes.
pub(super) fn coverage(calls: &CallResults) -> String {
    let unread: String = calls.unread_routes.iter().map(|it| format!("<li><code>{}</code>\n", Escaped(it))).collect();
    let mut html = unjudged(calls);
    if !unread.is_empty() {
        html += &format!("{UNREAD}<ul>\n{unread}</ul>\n");
    }
    if calls.points.is_empty() {
        return html;
    }
    html += &format!("<h3>Routes and their calls</h3>\n{LEGEND}<table class=\"calls\">\n<thead><tr><th>call</th>");
    let faults: BTreeSet<Injection> = calls.points.iter().flat_map(|it| &it.attempts).map(|it| it.fault).collect();
    html.extend(faults.iter().map(|fault| format!("<th>{}</th>", fault.name())));
    html += "</tr></thead>\n";
    for (route, points) in &routes(calls) {
        let (columns, worst) = (faults.len() + 1, worst_end(points, None).map_or("", badge));
        html += &format!("<tbody><tr><th scope=\"rowgroup\" colspan=\"{columns}\">");
        html += &format!("<code>{}</code> {worst}</th></tr>\n", Escaped(*route));
        for point in points {
            html += &row(point, &faults);
        }
        html += "</tbody>\n";
    }
    html + "</table>\n"
}
