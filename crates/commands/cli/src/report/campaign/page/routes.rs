//! The part of the HTML report that has a table of routes against the calls they make.

use super::class;
use crate::report::campaign::report::{Badge, Call, Route, Routes, UnjudgedRoutes};
use crate::report::html::Escaped;
use crate::report::terminal::{TextStyle, clipped};

const LEGEND: &str = "<p class=\"dim\">Each row is a call that a route makes, and each column is a way to break it. \
    <b>Recovered</b>: the request got its usual answer, and the tests passed. <b>Failed cleanly</b>: the request or a \
    test failed, and no rule objects. An empty cell means that the fault does not apply.</p>\n";

const UNREAD: &str = "<h3>Routes whose effect no test reads back</h3>\n<p class=\"dim\">A false success of these \
    routes can go unnoticed. After each, let a test read what it has changed, and check the content.</p>\n";

fn badge(result: Option<Badge>) -> String {
    let Some((style, text)) = result else { return String::new() };
    let tag = if matches!(style, TextStyle::Warning | TextStyle::Bad) { "b" } else { "span" };
    format!("<{tag} class=\"{}\">{text}</{tag}>", class(style))
}

fn row(call: &Call<'_>, faults: &[&str]) -> String {
    let (name, context) = (Escaped(clipped(call.name, 400)), Escaped(&call.context));
    let mut html = format!("<tr><td><code>{name}</code><br><span class=\"dim\">{context}</span></td>");
    for (fault, &result) in faults.iter().zip(&call.results) {
        html += &format!("<td data-fault=\"{fault}\">{}</td>", badge(result));
    }
    html + "</tr>\n"
}

/// All write routes that were not judged, by their reasons.
fn unjudged(groups: &[UnjudgedRoutes]) -> String {
    let mut html = String::new();
    for UnjudgedRoutes { names, why } in groups {
        let names = Vec::from_iter(names.iter().map(|name| format!("<code>{}</code>", Escaped(name))));
        html += &format!("<li>{}<br><span class=\"dim\">{}</span>\n", names.join(", "), Escaped(why));
    }
    if html.is_empty() {
        html
    } else {
        format!("<h3>Write routes that were not judged, or only partly</h3>\n<ul>\n{html}</ul>\n")
    }
}

/// The routes that were not judged or that no test reads back, and the table of all routes.
pub(super) fn html(routes: &Routes<'_>) -> String {
    let unread: String = routes.unread.iter().map(|it| format!("<li><code>{}</code>\n", Escaped(it))).collect();
    let mut html = unjudged(&routes.unjudged);
    if !unread.is_empty() {
        html += &format!("{UNREAD}<ul>\n{unread}</ul>\n");
    }
    if routes.tried.is_empty() {
        return html;
    }
    html += &format!("<h3>Routes and their calls</h3>\n{LEGEND}<table class=\"calls\">\n<thead><tr><th>call</th>");
    html.extend(routes.faults.iter().map(|fault| format!("<th>{fault}</th>")));
    html += "</tr></thead>\n";
    for Route { name, worst, calls } in &routes.tried {
        html += &format!("<tbody><tr><th scope=\"rowgroup\" colspan=\"{}\">", routes.faults.len() + 1);
        html += &format!("<code>{}</code> {}</th></tr>\n", Escaped(name), badge(*worst));
        html.extend(calls.iter().map(|call| row(call, &routes.faults)));
        html += "</tbody>\n";
    }
    html + "</table>\n"
}
