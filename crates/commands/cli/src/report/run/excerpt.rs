//! The events that led to a violation, as text.

use std::cmp::Reverse;

use crate::report::terminal::{TextFormat, TextReport, TextStyle, clipped, visible, wrapped};
use seedstorm_base::ids::NodeNames;
use seedstorm_base::time::Time;
use seedstorm_campaign::campaign::answer::failure_title;
#[doc(inline)]
pub use seedstorm_campaign::recording::excerpt::{Excerpt, ExcerptLine, ExcerptRecorder};
use seedstorm_kernel::sim::RecordKind;
use seedstorm_model::explain::Explanation;
use seedstorm_model::property::Violation;

/// The number of events that fit on a screen of 24 lines, with the heading and the violation.
const EVENTS_ON_A_SCREEN: usize = 18;

/// The maximum number of lines of one event in a whole excerpt.
const LINES_PER_EVENT: usize = 5;

/// Formats an excerpt as text, followed by the violation that it leads to.
#[must_use]
pub fn text(excerpt: &Excerpt, violation: &Violation, format: TextFormat) -> String {
    named_text(excerpt, violation, &NodeNames::default(), format)
}

/// The text of a line with the names of nodes. What programs have sent or printed stays as it is.
pub(super) fn with_names(line: &ExcerptLine, names: &NodeNames) -> String {
    use RecordKind::{End, Fact, Fault, Flap, Idle, Phase};
    let text = &line.text;
    let data_begins = match line.what {
        Some(Fault | End | Idle | Phase | Flap) => text.len(),
        Some(Fact) => 0,
        _ => text.find(": ").unwrap_or(text.len()),
    };
    let (own, data) = text.split_at(data_begins);
    names.replace_in(own) + data
}

pub(crate) fn named_text(excerpt: &Excerpt, violation: &Violation, names: &NodeNames, format: TextFormat) -> String {
    let events = EventList { summary: excerpt.summary(), lines: excerpt.lines.iter().collect(), is_clipped: false };
    list_text(&events, violation, names, format)
}

/// Formats as much of an excerpt as fits on one screen, with one line for each event. It prefers the events at the
/// instants that the explanation mentions, and then the latest.
pub(crate) fn short_text(
    excerpt: &Excerpt,
    violation: &Violation,
    explanation: &Explanation,
    names: &NodeNames,
    format: TextFormat,
) -> String {
    let is_mentioned = |at: Time| explanation.sentences().iter().any(|sentence| sentence.at == Some(at));
    let mut lines: Vec<&ExcerptLine> = excerpt.lines.iter().collect();
    lines.sort_by_key(|line| Reverse((is_mentioned(line.at), line.line)));
    lines.truncate(EVENTS_ON_A_SCREEN);
    lines.sort_by_key(|line| line.line);
    let summary = format!(
        "{} of {} selected events; --verbose shows all, and --trace - the whole run",
        lines.len(),
        excerpt.lines.len()
    );
    list_text(&EventList { summary, lines, is_clipped: true }, violation, names, format)
}

/// The events to print.
struct EventList<'a> {
    summary: String,
    lines: Vec<&'a ExcerptLine>,
    /// Whether each event is cut to one line.
    is_clipped: bool,
}

fn list_text(events: &EventList<'_>, violation: &Violation, names: &NodeNames, format: TextFormat) -> String {
    let width = names.0.iter().map(|name| name.chars().count()).max().unwrap_or(0).min(16);
    let name = |node: &str| format!("{:<width$}", names.replace_in(node));
    let mut out = TextReport::new(format);
    out.raw("");
    out.line(TextStyle::Heading, "Events leading to the violation");
    for line in wrapped(&events.summary, format.width - 2) {
        out.raw(&format.paint(TextStyle::Aside, &format!("  {line}")));
    }
    for line in &events.lines {
        let is_fault = matches!(line.what, Some(RecordKind::Fault | RecordKind::Crash | RecordKind::Refuse));
        let style = if is_fault { TextStyle::Warning } else { TextStyle::Plain };
        add_record(&mut out, style, (line.at, &name(&line.on)), &with_names(line, names), events.is_clipped, format);
    }
    let nodes = &violation.evidence.nodes;
    let node = if nodes.len() == 1 { nodes[0].to_string() } else { String::new() };
    let last = format!("VIOLATED: {}", failure_title(&violation.property, &violation.evidence));
    add_record(&mut out, TextStyle::Bad, (violation.at, &name(&node)), &last, false, format);
    out.into_text()
}

/// Adds a record in a few lines. A very long one loses its middle: its first and last fields say most.
fn add_record(
    out: &mut TextReport,
    style: TextStyle,
    (at, node): (Time, &str),
    text: &str,
    is_clipped: bool,
    format: TextFormat,
) {
    let start = format!("  {:>12}  {:<4}  ", format_instant(at), visible(node));
    let indent = " ".repeat(start.chars().count() + 2);
    let room = format.width.saturating_sub(indent.len()).max(16);
    let mut lines = if is_clipped { vec![visible(text).into_owned()] } else { wrapped(text, room) };
    if lines.len() > LINES_PER_EVENT {
        lines.splice(LINES_PER_EVENT - 2..lines.len() - 1, ["[...]".to_owned()]);
    }
    for (n, line) in lines.iter().enumerate() {
        out.raw(&format.paint(style, &format!("{}{}", if n == 0 { &start } else { &indent }, clipped(line, room))));
    }
}

/// Formats an instant in seconds with six decimals. It is truncated, not rounded: a replay up to the instant shown must
/// stop before the record.
pub fn format_instant(at: Time) -> String {
    format!("{}.{:06}s", at.0 / 1_000_000_000, at.0 % 1_000_000_000 / 1_000)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_instant_is_truncated_and_not_rounded() {
        assert_eq!(format_instant(Time(1_999_999_999)), "1.999999s");
    }
}
