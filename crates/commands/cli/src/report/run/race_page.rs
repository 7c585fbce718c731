//! Lays out a race as HTML: the calls of its requests in two lanes, and its result beside those of its serial orders.

use seedstorm_model::race::{RaceCall, RaceView, Role};

use crate::report::html::Escaped;
use crate::report::terminal::{plural, visible};

fn text(text: &str) -> String {
    Escaped(visible(text)).to_string()
}

/// A statement in which the damaged columns are marked.
fn marked(statement: &str, columns: &[String]) -> String {
    let is_in_word = |char: char| char.is_alphanumeric() || char == '_';
    let part = |part: &str| {
        let (word, rest) = part.split_at(part.find(|char| !is_in_word(char)).unwrap_or(part.len()));
        let is_damaged = columns.iter().any(|column| column.eq_ignore_ascii_case(word));
        if is_damaged { format!("<mark>{}</mark>{}", text(word), text(rest)) } else { text(part) }
    };
    statement.split_inclusive(|char| !is_in_word(char)).map(part).collect()
}

fn lanes(view: &RaceView) -> String {
    let row = |call: &RaceCall| {
        let statement = marked(&call.text, &view.columns);
        let cell = match call.role {
            Role::Held => format!("<td><b>A was held before this</b>{statement}"),
            Role::Outdated => format!("<td><b>A relies on this read</b>{statement}"),
            Role::Other => format!("<td class=\"dim\">{statement}"),
            _ => format!("<td>{statement}"),
        };
        if call.is_of_second { format!("<tr><td></td>{cell}</tr>\n") } else { format!("<tr>{cell}<td></td></tr>\n") }
    };
    let omitted = match view.omitted {
        0 => String::new(),
        count => format!("<caption>and {}</caption>", plural(count as u64, "more call")),
    };
    let ([first, second], rows) = (view.routes.each_ref().map(|route| text(route)), view.calls.iter().map(row));
    let head = format!("<thead><tr><th>A: {first}<th>B: {second}</tr></thead>");
    format!("<table class=\"lanes\">{omitted}\n{head}\n{}</table>\n", rows.collect::<String>())
}

fn results(view: &RaceView) -> String {
    let row = |name: &str, values: Vec<String>| {
        format!(
            "<tr><th>{}{}</tr>\n",
            text(name),
            String::from_iter(values.iter().map(|it| format!("<td>{}", text(it))))
        )
    };
    let head = String::from_iter(view.results.iter().map(|result| format!("<th>{}", result.sent.name())));
    let mut rows = String::new();
    for (index, subject) in view.subjects.iter().enumerate() {
        rows += &row(subject, view.results.iter().filter_map(|it| it.values.get(index).cloned()).collect());
    }
    rows += &row("answers to A, B", view.results.iter().map(|it| it.answers.join(", ")).collect());
    format!("<table class=\"results\">\n<thead><tr><th>{head}</tr></thead>\n{rows}</table>\n")
}

pub fn html(view: &RaceView) -> String {
    format!("<div class=\"race\">\n{}{}</div>\n", lanes(view), results(view))
}
