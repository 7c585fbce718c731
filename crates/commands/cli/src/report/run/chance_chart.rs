//! The chance of failure over time, as a section of an HTML report.

use crate::report::html::Escaped;
use crate::report::terminal::{count, plural, short_duration};
use seedstorm_base::time::{Span, Time};
use seedstorm_campaign::chances::Chance;
use seedstorm_kernel::sim::Outcome;

/// The styles that the section needs.
pub const STYLE: &str = "#chances { margin: .8rem 0; } #chances svg { display: block; width: 100%; overflow: visible; font-size: 12px; }
#chances text { fill: var(--dim); } #chances line { stroke: var(--line); } #chances circle { fill: var(--accent); }
#chances line.curve { stroke: var(--accent); stroke-width: 2; } #chances line.fault { stroke: var(--warning); stroke-dasharray: 3 3; }
#chances text.fault { fill: var(--warning); } #chances .plot { padding: 0 1.5rem 0 2.6rem; }\n";

/// The heights of the lines for all and for none, in pixels.
const TOP: u64 = 22;
const BOTTOM: u64 = 112;

/// What the curve shows, in a sentence.
pub(crate) fn summary(chances: &[Chance]) -> String {
    let certain = chances.iter().rev().take_while(|chance| chance.failed == chance.runs).count();
    match chances.len() - certain {
        _ if chances.is_empty() => "no branch has finished".to_owned(),
        _ if certain == 0 => "some branches pass even if they begin just before the violation".to_owned(),
        0 => format!("all branches fail, even those that begin at {}", chances[0].at),
        first => {
            let (before, from) = (chances[first - 1], chances[first].at);
            let when = if before.at.0 + 1 == from.0 { "just before".to_owned() } else { format!("at {}", before.at) };
            format!("all branches from {from} on fail, against {} of {} that begin {when}", before.failed, before.runs)
        }
    }
}

/// A line for each fault between two instants, and a label where there is room.
fn fault_marks(outcome: &Outcome, [first, last]: [Time; 2], x: &dyn Fn(Time) -> String) -> String {
    let mut svg = String::new();
    let mut labelled = None;
    for (at, id) in outcome
        .plan
        .timeline
        .iter()
        .filter_map(|it| Some((it.at?, Escaped(&it.id))))
        .filter(|(at, _)| (first..=last + Span(1)).contains(at))
        .take(100)
    {
        svg += &format!(
            "<line class=\"fault\" x1=\"{0}\" x2=\"{0}\" y1=\"14\" y2=\"{BOTTOM}\"><title>{id} at {at}</title></line>",
            x(at)
        );
        if labelled.is_none_or(|before: Time| at.0.abs_diff(before.0) > last.since(first).0 / 5) {
            labelled = Some(at);
            svg += &format!("<text class=\"fault\" x=\"{}\" y=\"10\" text-anchor=\"middle\">{id}</text>", x(at));
        }
    }
    svg
}

/// Empty if there are no measurements. Horizontal positions are in per cent, so that the text keeps its size.
pub(super) fn section(chances: &[Chance], outcome: &Outcome) -> String {
    let (Some(first), Some(last)) = (chances.first(), chances.last()) else { return String::new() };
    let length = last.at.since(first.at).0.max(1);
    let x = |at: Time| format!("{:.2}%", at.0.saturating_sub(first.at.0) as f64 * 100.0 / length as f64);
    let y = |chance: &Chance| BOTTOM - (BOTTOM - TOP) * chance.per_mille() / 1000;
    let mut svg = String::new();
    for (height, label) in [(TOP, "100%"), (TOP.midpoint(BOTTOM), "50%"), (BOTTOM, "0%")] {
        svg += &format!(
            "<line x2=\"100%\" y1=\"{height}\" y2=\"{height}\"/><text x=\"-8\" y=\"{}\" text-anchor=\"end\">{label}</text>",
            height + 4
        );
    }
    for at in (0..=4).map(|step| first.at + Span(length / 4 * step)) {
        svg += &format!(
            "<text x=\"{}\" y=\"{}\" text-anchor=\"middle\">{}</text>",
            x(at),
            BOTTOM + 18,
            short_duration(Span(at.0))
        );
    }
    svg += &fault_marks(outcome, [first.at, last.at], &x);
    for pair in chances.windows(2) {
        svg += &format!(
            "<line class=\"curve\" x1=\"{}\" x2=\"{}\" y1=\"{}\" y2=\"{}\"/>",
            x(pair[0].at),
            x(pair[1].at),
            y(&pair[0]),
            y(&pair[1])
        );
    }
    for chance @ Chance { at, runs, failed } in chances {
        svg += &format!(
            "<circle cx=\"{}\" cy=\"{}\" r=\"3.5\"><title>from {at}: {failed} of {runs} fail</title></circle>",
            x(*at),
            y(chance)
        );
    }
    let runs = count(chances.iter().map(|chance| chance.runs).sum());
    format!(
        "<section id=\"chances\"><h2>Chance of failure over time</h2>\n<div class=\"plot\"><svg height=\"{}\" role=\"img\" aria-label=\"The share of \
         failing branches by the time at which they begin\">{svg}</svg></div>\n<p class=\"dim\">A branch repeats \
         the run up to an instant, and continues with different \
         random choices and without further faults. {runs} branches were run from {}: {}.</p></section>\n",
        BOTTOM + 24,
        plural(chances.len() as u64, "instant"),
        summary(chances)
    )
}
