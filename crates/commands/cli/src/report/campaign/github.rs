//! The report of a campaign for GitHub Actions: annotations of the scenario files, and a step summary.

use super::entry::{Entry, Kind, Severity, Subject};
use super::report::{Limit, Report, ScenarioReport};
use crate::report::terminal::{plural, visible};
use seedstorm_campaign::campaign::CampaignVerdict;

/// GitHub shows no more errors of one step.
const MAX_ANNOTATIONS: usize = 10;

/// Returns workflow commands that annotate the scenario files, one per line. `in_repository` gives the path of a file
/// in the repository.
pub fn annotations(report: &Report<'_>, in_repository: &dyn Fn(&str) -> String) -> String {
    let mut all: Vec<(&str, &Entry<'_>)> = Vec::new();
    for scenario in &report.scenarios {
        all.extend(scenario.entries.iter().map(|entry| (scenario.file, entry)));
    }
    for entry in report.corpus.iter().chain(&report.files) {
        if let Subject::File(file) = entry.subject {
            all.push((file, entry));
        }
    }
    all.sort_by_key(|(_, entry)| matches!(entry.kind, Kind::Vacuous | Kind::Unknown));
    let (mut errors, mut others) = (Vec::new(), Vec::new());
    for (file, entry) in all {
        let (list, level) = match entry.kind.severity() {
            Severity::Error => (&mut errors, "error"),
            Severity::Warning => (&mut others, "warning"),
            Severity::Note if entry.kind == Kind::Outdated => (&mut others, "notice"),
            Severity::Note => continue,
        };
        let title = if entry.is_finding() { &entry.title } else { entry.kind.word() };
        let text = format!("{}\n{}", entry.in_one_line(), entry.plain_details());
        list.push(command(level, &in_repository(file), title, text.trim_end()));
    }
    for scenario in &report.scenarios {
        for limit in scenario.limits.iter().filter(|limit| limit.severity == Severity::Warning) {
            let text = format!("{}\n{}", limit.headline(), limit.plain_details());
            others.push(command("warning", &in_repository(scenario.file), limit.label, text.trim_end()));
        }
    }
    if errors.len() > MAX_ANNOTATIONS {
        let rest = errors.drain(MAX_ANNOTATIONS - 1..).count();
        errors.push(format!("::error title=seedstorm::{rest} more are in the summary of this job\n"));
    }
    others.truncate(MAX_ANNOTATIONS);
    errors.concat() + &others.concat()
}

/// Formats a workflow command. Special characters are escaped as GitHub requires.
fn command(level: &str, file: &str, title: &str, text: &str) -> String {
    let data = |text: &str| visible_lines(text).replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A");
    let property = |text: &str| data(text).replace(':', "%3A").replace(',', "%2C");
    format!("::{level} file={},title={}::{}\n", property(file), property(title), data(text))
}

/// Escapes control characters as the terminal does, except for line breaks and tabs.
fn visible_lines(text: &str) -> String {
    let shown = |char: &str| if "\n\r\t".contains(char) { char.to_owned() } else { visible(char).into_owned() };
    text.split_inclusive(|_: char| true).map(shown).collect()
}

/// Formats the step summary in Markdown.
pub fn summary(report: &Report<'_>) -> String {
    let mut text = format!("## seedstorm\n\n{}\n", escape(&report.verdict.line));
    text += "\n| scenario | seeds | failed | verdict |\n|---|--:|--:|---|\n";
    for ScenarioReport { name, overview, verdict, .. } in &report.scenarios {
        let word = verdict.word.to_lowercase();
        let word = if verdict.rank == CampaignVerdict::Holds { word } else { format!("**{word}**") };
        let (name, caveats) = (escape(name), escape(&verdict.caveats));
        text += &format!("| {name} | {} | {} | {word}{caveats} |\n", overview.runs, overview.failed);
    }
    text.extend(report.limits.iter().chain(&report.notes).map(limit_item));
    for ScenarioReport { name, verdict, entries, limits, .. } in &report.scenarios {
        if report.scenarios.len() == 1 || !limits.is_empty() || entries.iter().any(|entry| entry.kind != Kind::TooFew) {
            text += &format!("\n### {}\n\n{}\n", escape(name), escape(&verdict.line));
            text.extend(entries.iter().map(item).chain(limits.iter().map(limit_item)));
        }
    }
    if !report.corpus.is_empty() {
        let failing = report.corpus.iter().filter(|case| case.is_error()).count();
        text += &format!("\n### Corpus\n\n{failing} of {} failed\n", plural(report.corpus.len() as u64, "corpus case"));
        text.extend(report.corpus.iter().filter(|entry| entry.kind != Kind::Passed).map(item));
    }
    let files: String = report.files.iter().map(item).collect();
    if files.is_empty() { text } else { format!("{text}\n### Other files\n{files}") }
}

/// An entry as an item of a list. Only errors have their details.
fn item(entry: &Entry<'_>) -> String {
    let line = escape(&entry.in_one_line());
    match entry.plain_details() {
        details if entry.is_error() && !details.is_empty() => format!("\n- **{line}**\n{}", code_block(&details)),
        _ => format!("\n- {line}\n"),
    }
}

fn limit_item(limit: &Limit) -> String {
    let details = if limit.rows.is_empty() { String::new() } else { code_block(&limit.plain_details()) };
    format!("\n- {}\n{details}", escape(&limit.headline()))
}

/// Escapes a text for one line of Markdown, which may be a cell of a table.
fn escape(text: &str) -> String {
    let (text, mut escaped) = (visible_lines(text), String::new());
    for (at, char) in text.char_indices() {
        match char {
            '<' => escaped += "&lt;",
            '>' => escaped += "&gt;",
            '&' => escaped += "&amp;",
            // An underscore inside a word is not markup.
            '_' if text[..at].ends_with(char::is_alphanumeric) && text[at + 1..].starts_with(char::is_alphanumeric) => {
                escaped.push(char);
            }
            '\\' | '`' | '*' | '_' | '[' | ']' | '|' | '~' | '$' | '#' => escaped.extend(['\\', char]),
            _ if char.is_control() => escaped.push(' '),
            _ => escaped.push(char),
        }
    }
    escaped
}

/// Formats a text as a block of code in an item of a list.
fn code_block(text: &str) -> String {
    let mut fence = "```".to_owned();
    while text.contains(&fence) {
        fence.push('`');
    }
    format!("\n  {fence}\n  {}\n  {fence}\n", visible_lines(text).replace(['\n', '\r'], "\n  "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn special_characters_are_escaped() {
        let line = command("error", "a,b.json", "x: y", "100%\nmore");
        assert_eq!(line, "::error file=a%2Cb.json,title=x%3A y::100%25%0Amore\n");
    }

    #[test]
    fn control_characters_are_shown() {
        let text = "a\x1b\x07\x01";
        assert_eq!(command("error", "f", "t", text), "::error file=f,title=t::a\\u{1b}\\u{7}\\u{1}\n");
        assert!(code_block(text).contains(r"a\u{1b}\u{7}\u{1}"));
        assert_eq!(escape(text), r"a\\u{1b}\\u{7}\\u{1}");
    }
}
