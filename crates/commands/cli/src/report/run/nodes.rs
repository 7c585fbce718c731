//! The state of nodes at an instant, as text.

use crate::report::terminal::{TextFormat, TextReport, TextStyle, short_duration};
use seedstorm_base::ids::NodeNames;
use seedstorm_base::time::Time;
use seedstorm_campaign::runner::NodeDump;

/// Formats the state of these nodes at this instant.
#[must_use]
pub fn text(nodes: &[NodeDump], at: Time, format: TextFormat) -> String {
    named_text(nodes, at, &NodeNames::default(), format)
}

pub(crate) fn named_text(nodes: &[NodeDump], at: Time, names: &NodeNames, format: TextFormat) -> String {
    let mut out = TextReport::new(format);
    for node in nodes {
        out.raw("");
        out.line(TextStyle::Heading, &format!("{} at {at}", names.of(node.node)));
        out.row("condition", &format!("{}, boot number {}", node.condition, node.life));
        out.row("clock", &node.clock.to_string());
        let timers: Vec<String> =
            node.timers.iter().map(|(timer, left)| format!("{timer} in {}", short_duration(*left))).collect();
        out.row("timers", &if timers.is_empty() { "none".to_owned() } else { timers.join(", ") });
        add_value(&mut out, "memory", node.memory.as_deref().unwrap_or("none"));
        add_value(&mut out, "disk", &node.disk);
    }
    out.into_text()
}

/// Adds a value of many lines: the first beside the label, the others below it.
fn add_value(out: &mut TextReport, label: &str, text: &str) {
    for (n, line) in compact_debug(text, out.room()).iter().enumerate() {
        out.row_raw(if n == 0 { label } else { "" }, line);
    }
}

/// Shortens a pretty-printed `Debug`: every part that fits on one line is put on one line.
fn compact_debug(text: &str, width: usize) -> Vec<String> {
    let lines: Vec<&str> = text.lines().collect();
    let mut set = Vec::new();
    let mut at = 0;
    while at < lines.len() {
        let end = end_of_part(&lines, at);
        match join_lines(&lines[at..=end]).filter(|flat| flat.chars().count() <= width) {
            Some(flat) => {
                set.push(flat);
                at = end + 1;
            }
            None => {
                set.push(lines[at].to_owned());
                at += 1;
            }
        }
    }
    set
}

fn indent(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

/// Returns the line that closes the part which begins at `start`, or `start` itself if that line opens none.
fn end_of_part(lines: &[&str], start: usize) -> usize {
    if !lines[start].ends_with(['{', '(', '[']) {
        return start;
    }
    let closes = |line: &&str| indent(line) == indent(lines[start]) && line.trim_start().starts_with(['}', ')', ']']);
    lines[start + 1..].iter().position(closes).map_or(start, |place| start + 1 + place)
}

/// Joins the lines of a part into one line.
fn join_lines(lines: &[&str]) -> Option<String> {
    let (first, rest) = lines.split_first()?;
    let mut text = (*first).to_owned();
    for line in rest {
        let line = line.trim_start();
        if line.starts_with(['}', ')', ']']) && text.ends_with(',') {
            text.pop();
        }
        let spaced = if line.starts_with('}') { !text.ends_with('{') } else { text.ends_with(['{', ',']) };
        if spaced && !line.starts_with([')', ']']) {
            text.push(' ');
        }
        text.push_str(line);
    }
    Some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_that_fits_is_put_on_one_line() {
        let value = (vec![Some("a"), None], [1, 2, 3]);
        let pretty = format!("{value:#?}");
        assert_eq!(compact_debug(&pretty, 80), [r#"([Some("a"), None], [1, 2, 3])"#]);
        assert_eq!(compact_debug(&pretty, 24), ["(", r#"    [Some("a"), None],"#, "    [1, 2, 3],", ")"]);
    }

    #[test]
    fn structs_keep_their_spaces() {
        #[derive(Debug)]
        #[expect(dead_code, reason = "it is only printed")]
        struct Point {
            x: u32,
            rest: Vec<u32>,
        }
        let pretty = format!("{:#?}", Point { x: 1, rest: Vec::new() });
        assert_eq!(compact_debug(&pretty, 80), ["Point { x: 1, rest: [] }"]);
    }
}
