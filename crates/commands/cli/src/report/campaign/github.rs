//! The report of a campaign for GitHub Actions: annotations of the scenario files, and a step summary.

use super::entries;
use super::entry::{Entry, Kind, Subject};
use super::text::{failed_runs, proven, scenario_name};
use crate::report::terminal::{plural, visible};
use seedstorm_campaign::campaign::{CampaignVerdict, Results};

/// GitHub shows no more errors of one step.
const MAX_ANNOTATIONS: usize = 10;

/// Returns workflow commands that annotate the scenario files, one per line.
#[must_use]
pub fn annotations(results: &Results) -> String {
    annotations_with(results, &str::to_owned)
}

/// As [`annotations`], with a function that gives a file's path in the repository.
pub(crate) fn annotations_with(results: &Results, in_repository: &dyn Fn(&str) -> String) -> String {
    let mut all: Vec<(&str, Entry<'_>)> = Vec::new();
    for scenario in &results.scenarios {
        all.extend(entries::of_scenario(scenario).into_iter().map(|entry| (&*scenario.file, entry)));
    }
    for entry in results.corpus.iter().map(entries::of_corpus_case).chain(entries::of_files(results)) {
        if let Subject::File(file) = entry.subject {
            all.push((file, entry));
        }
    }
    all.sort_by_key(|(_, entry)| matches!(entry.kind, Kind::Vacuous | Kind::Unknown));
    let (mut errors, mut others) = (Vec::new(), Vec::new());
    for (file, entry) in &all {
        let (list, level) = match entry.kind {
            _ if entry.is_error() => (&mut errors, "error"),
            Kind::Unconfirmed | Kind::Warning | Kind::Restart | Kind::Stale => (&mut others, "warning"),
            Kind::Outdated => (&mut others, "notice"),
            _ => continue,
        };
        let title = if entry.is_finding() { &entry.title } else { entry.kind.word() };
        let text = format!("{}\n{}", entry.in_one_line(), entry.plain_details());
        list.push(command(level, &in_repository(file), title, text.trim_end()));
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
#[must_use]
pub fn summary(results: &Results) -> String {
    let mut text = "## seedstorm\n\n| scenario | seeds | failed | verdict |\n|---|--:|--:|---|\n".to_owned();
    for scenario in &results.scenarios {
        let verdict = match scenario.verdict() {
            CampaignVerdict::Incomplete => "**incomplete**",
            CampaignVerdict::Holds => "holds",
            CampaignVerdict::Vacuous => "**vacuous**",
            CampaignVerdict::Endless => "**unknown**",
            CampaignVerdict::Differed => "**not deterministic**",
            CampaignVerdict::Panicked
            | CampaignVerdict::UnusableFile
            | CampaignVerdict::Safety
            | CampaignVerdict::Liveness => "**fails**",
        };
        let caveat = escape(&super::caveats::undecided(std::slice::from_ref(scenario)));
        text += &format!(
            "| {} | {} | {} | {verdict}{caveat} |\n",
            escape(&scenario_name(scenario)),
            scenario.explored.as_ref().map_or(scenario.tally.runs.to_string(), |model| plural(model.states, "state")),
            failed_runs(scenario)
        );
    }
    for scenario in &results.scenarios {
        let entries = entries::of_scenario(scenario);
        if entries.iter().any(|entry| entry.kind != Kind::TooFew) {
            let says = proven(scenario) + &super::operations::succeeded(std::slice::from_ref(scenario));
            text += &format!("\n### {}\n\n{}\n", escape(&scenario_name(scenario)), escape(&says));
            text.extend(entries.iter().map(item));
        }
    }
    if !results.corpus.is_empty() {
        let failing = results.corpus.iter().filter(|case| case.is_bad()).count();
        text +=
            &format!("\n### Corpus\n\n{failing} of {} failed\n", plural(results.corpus.len() as u64, "corpus case"));
        let entries = results.corpus.iter().map(entries::of_corpus_case);
        text.extend(entries.filter(|entry| entry.kind != Kind::Passed).map(|entry| item(&entry)));
    }
    let files: String = entries::of_files(results).iter().map(item).collect();
    if files.is_empty() { text } else { format!("{text}\n### Other files\n{files}") }
}

/// An entry as an item of a list.
fn item(entry: &Entry<'_>) -> String {
    let line = escape(&entry.in_one_line());
    match entry.plain_details() {
        details if entry.needs_details() && !details.is_empty() => format!("\n- **{line}**\n{}", code_block(&details)),
        _ => format!("\n- {line}\n"),
    }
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
