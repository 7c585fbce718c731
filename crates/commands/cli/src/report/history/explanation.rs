//! The explanation why a history is not linearizable, as text.

use crate::report::terminal::{Table, TextFormat, TextReport, TextStyle, count, plural};
use seedstorm_history::Value;
use seedstorm_history::checker::Operation;
use seedstorm_history::explain::{Explanation, Possible, Step, label};

/// Maximum width of a state or an operation, in columns.
const MAX_WIDTH: usize = 64;

/// Maximum number of trailing steps shown per order.
const MAX_STEPS: usize = 4;

/// Maximum number of trailing operations shown of the smallest history.
const MAX_OPERATIONS: usize = 40;

/// Formats the explanation as text.
#[must_use]
pub fn text(explanation: &Explanation, operations: &[Operation], key: Option<&Value>, format: TextFormat) -> String {
    let mut out = TextReport::new(format);
    out.heading("Why");
    if let Some(key) = key {
        out.row("key", &shorten_middle(&key.to_string(), MAX_WIDTH));
    }
    out.row("valid until", &valid_until_in(explanation, operations, key));
    let culprit = &operations[explanation.culprit];
    let lines = format!("client {}, line {} to {}", culprit.process, culprit.line, explanation.line);
    out.row_in(TextStyle::Bad, "stuck at", &format!("{} ({lines})", shorten_middle(&label(culprit), MAX_WIDTH)));
    for (n, possible) in explanation.possible.iter().enumerate() {
        let name = if n == 0 { "possible" } else { "" };
        out.row(name, &shorten_middle(&possible.state, MAX_WIDTH));
        out.detail(TextStyle::Aside, &order_text(explanation, possible, operations));
    }
    out.row("", other_states_text(explanation));
    let smallest = &explanation.smallest;
    out.row("subset", &subset_text(explanation));
    let mut table = Table::new(&["line", "to", "<client", "<"]);
    for &place in &smallest[smallest.len().saturating_sub(MAX_OPERATIONS)..] {
        let operation = &operations[place];
        let (style, is_cut) =
            if place == explanation.culprit { (TextStyle::Bad, false) } else { (TextStyle::Plain, true) };
        // An operation that returns after the last line considered is shown as still open.
        let end = operation.returned.and(operation.end).filter(|&end| !is_cut || end <= explanation.line);
        let [line, end] = [Some(operation.line), end].map(|at| at.map_or_else(|| "-".to_owned(), |at| at.to_string()));
        let mut what = shorten_middle(&label(operation), MAX_WIDTH);
        // The steps of a transaction do not show at a glance what it should have found.
        if !is_cut && matches!(&operation.output, Value::List(steps) if matches!(steps.first(), Some(Value::List(_)))) {
            let states: Vec<&str> = explanation.possible.iter().map(|possible| possible.state.as_str()).collect();
            what.extend(
                (!states.is_empty()).then(|| format!(", with {}", shorten_middle(&states.join(" or "), MAX_WIDTH))),
            );
        }
        table.row(style, vec![line, end, operation.process.to_string(), what]);
    }
    out.table("", &table);
    out.into_text()
}

/// Says up to which line the history is linearizable. If the events of these operations did not happen in the order of
/// their lines, the line before means nothing.
pub(super) fn valid_until_in(explanation: &Explanation, operations: &[Operation], key: Option<&Value>) -> String {
    let events = operations.iter().flat_map(|it| [Some((it.invoked, it.line)), it.returned.zip(it.end)]).flatten();
    let mut events: Vec<(u64, u64)> = events.collect();
    events.sort_unstable();
    let is_in_order = events.is_sorted_by(|one, next| one.1 < next.1);
    let Explanation { line, is_first, .. } = explanation;
    let what = if key.is_some() { "this key" } else { "the history" };
    if *is_first && is_in_order {
        format!("{what} is linearizable up to line {}, but not up to line {line}", line - 1)
    } else if *is_first {
        format!("{what} is linearizable until the answer in line {line}")
    } else {
        format!("{what} is not linearizable up to line {line}, and possibly not before (search limit reached)")
    }
}

/// Says whether other states are possible.
#[must_use]
pub fn other_states_text(explanation: &Explanation) -> &'static str {
    if explanation.is_all { "and no others" } else { "and possibly others (search limit reached)" }
}

/// Describes the smallest history found that is not linearizable.
#[must_use]
pub fn subset_text(explanation: &Explanation) -> String {
    let Explanation { smallest, calls, is_smallest, .. } = explanation;
    let how = if *is_smallest {
        "minimal: every read is kept with the writes that could explain it"
    } else {
        "possibly not minimal (search limit reached)"
    };
    let all = plural(calls.len() as u64, "operation");
    match smallest.len() as u64 {
        1 => format!("this one of the {all} is enough to show it"),
        n => format!("these {} of the {all} are enough to show it; {how}", count(n)),
    }
}

/// Lists the last steps that lead to a state, without those that change nothing.
fn order_text(explanation: &Explanation, possible: &Possible, operations: &[Operation]) -> String {
    let until = possible.order.iter().take_while(|step| step.place != explanation.culprit).count();
    let state = |n: usize| &possible.order[n].state;
    let changes = |&n: &usize| n == 0 || state(n) != state(n - 1);
    let before: Vec<&Step> = (0..until).filter(changes).map(|n| &possible.order[n]).collect();
    let from = before.len().saturating_sub(MAX_STEPS);
    let steps = before[from..].iter().map(|step| shorten_middle(&label(&operations[step.place]), 32));
    let steps = steps.collect::<Vec<String>>().join(", ");
    match (before.len(), from) {
        (0, _) => "before all others".to_owned(),
        (_, 0) => format!("after {steps}"),
        _ => format!("after … {steps}"),
    }
}

/// Shortens a text to at most `most` characters by replacing its middle with `…`.
#[must_use]
pub fn shorten_middle(text: &str, most: usize) -> String {
    let len = text.chars().count();
    if len <= most {
        return text.to_owned();
    }
    let (front, back) = (most / 3, most - most / 3 - 1);
    let start: String = text.chars().take(front).collect();
    let end: String = text.chars().skip(len - back).collect();
    format!("{start}…{end}")
}
