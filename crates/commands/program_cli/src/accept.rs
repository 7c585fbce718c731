//! Reads and writes the names of known findings, for which `seedstorm test` does not fail.
//!
//! They come from the setting `accept`, and from a text file that has one name on each line.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use seedstorm_base::atomic_file::{parent_directory, write_atomically};
use seedstorm_base::suggest::unknown_name;
use seedstorm_kernel::scenario::ScenarioError;
use seedstorm_oracle::results::{CallFinding, Rule};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The first word of an entry for a test that fails with some seeds.
pub(crate) const FLAKY_TEST: &str = "flaky_test";
/// The first word of an entry for a test that may also fail in every run.
pub(crate) const FAILING_TEST: &str = "failing_test";

/// Simulated programs do not see files with this prefix, so accepting a finding does not change any run.
const FILE_NAME: &str = ".seedstorm-accept";

const HEADER: &str = "# `seedstorm test` does not fail for these known findings. Each line names one.\n\
    # A comment begins with # at the start of a line, or after two spaces.\n";

/// The entries before this line may be older than some rules, and so also accept the rules that have replaced theirs.
const EXACT: &str = "# Each entry below accepts only the rule that it names.";

const EXAMPLE: &str = "\"lost_work DELETE /carts/#\" or \"flaky_test NAME\"";

const METHODS: [&str; 8] = ["DELETE", "GET", "HEAD", "OPTIONS", "PATCH", "POST", "PUBLISH", "PUT"];

/// A known finding.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct AcceptEntry {
    /// A rule and a route, such as `lost_work DELETE /carts/#`, or a test, such as `flaky_test test_login`.
    pub(crate) name: String,
    /// The file that lists it, with the line if that is known.
    pub(crate) place: String,
    /// What the runs have shown about it.
    pub(crate) state: AcceptState,
    /// Whether it follows the line that limits entries to their own rules.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_exact: bool,
}

impl AcceptEntry {
    fn is_among(&self, mut names: impl Iterator<Item = String>) -> bool {
        names.any(|name| normalised(&name) == self.name)
    }

    /// Whether it names a table that this race damages, and so accepts all races on that table.
    pub(crate) fn covers_by_table(&self, finding: &CallFinding) -> bool {
        self.is_among(finding.names_of_tables())
    }

    pub(crate) fn covers(&self, finding: &CallFinding) -> bool {
        self.is_among(finding.names())
            || self.covers_by_table(finding)
            || !self.is_exact && self.is_among(finding.former_names())
    }
}

/// Whether a known finding still occurs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum AcceptState {
    /// It was not found, but too little was tried to say that it is fixed.
    Unchecked,
    /// It was found.
    Occurs,
    /// Its route was tried completely without finding it, or its test has passed.
    Fixed,
    /// Its test is not in the suite, or its route has no call to break.
    Gone,
}

/// A name with single spaces between its words, so that it fits on a line.
pub(crate) fn normalised(name: &str) -> String {
    name.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Whether one of these entries has this name.
pub(crate) fn lists(entries: &[AcceptEntry], name: &str) -> bool {
    let name = normalised(name);
    entries.iter().any(|entry| entry.name == name)
}

/// Whether one of these entries has a name of this finding.
pub(crate) fn lists_finding(entries: &[AcceptEntry], finding: &CallFinding) -> bool {
    // Most entries are about other routes, and a search asks this for each of its findings.
    let names = BTreeSet::from_iter(
        finding.names().chain(finding.names_of_tables()).chain(finding.former_names()).map(|name| normalised(&name)),
    );
    entries.iter().any(|entry| names.contains(&entry.name) && entry.covers(finding))
}

/// Whether these entries accept that a test fails with some seeds.
pub(crate) fn lists_test(entries: &[AcceptEntry], test: &str) -> bool {
    [FLAKY_TEST, FAILING_TEST].iter().any(|kind| lists(entries, &format!("{kind} {test}")))
}

/// Says what is wrong with a normalised name.
fn problem_of(name: &str) -> Option<String> {
    let (rule, subject) = name.split_once(' ').unwrap_or((name, ""));
    let rules = [&Rule::ALL.map(Rule::name)[..], &[FLAKY_TEST, FAILING_TEST]].concat();
    if !rule.is_empty() && !rules.contains(&rule) {
        return Some(unknown_name(&format!("unknown rule {rule:?}"), rule, rules));
    }
    let (method, path) = subject.split_once(' ').unwrap_or((subject, ""));
    let is_method = |word: &str| METHODS.contains(&word.to_uppercase().as_str());
    let is_no_route = method.starts_with('/')
        || is_method(method) && (path.is_empty() || !METHODS.contains(&method))
        || method == "in" && path.split(' ').next().is_some_and(is_method);
    (subject.is_empty() || is_no_route && ![FLAKY_TEST, FAILING_TEST].contains(&rule)).then(|| {
        format!(
            "expected a rule with a route or a test, such as {EXAMPLE}, but found {name:?}; in YAML, put it in quotes, \
             because \" #\" begins a comment"
        )
    })
}

/// `at` is an error without a message, at the position of the entry.
fn entry(name: &str, at: ScenarioError) -> Result<AcceptEntry, ScenarioError> {
    let name = normalised(name);
    if let Some(message) = problem_of(&name) {
        return Err(ScenarioError { message, ..at });
    }
    let line = at.place.map_or_else(String::new, |(line, _)| format!(":{line}"));
    Ok(AcceptEntry { name, place: at.file.unwrap_or_default() + &line, state: AcceptState::Unchecked, is_exact: false })
}

/// Reads the setting `accept`. `error_at` makes an error from a path, such as `accept[1]`, and a message.
pub(crate) fn from_setting(
    value: &Value,
    error_at: &dyn Fn(&str, &str) -> ScenarioError,
) -> Result<Vec<AcceptEntry>, ScenarioError> {
    let item = |(index, item): (usize, &Value)| {
        let path = format!("accept[{index}]");
        let wrong = || error_at(&path, &format!("expected a name in quotes, such as {EXAMPLE}"));
        entry(item.as_str().ok_or_else(wrong)?, error_at(&path, ""))
    };
    match value {
        Value::Null => Ok(Vec::new()),
        Value::String(name) => Ok(vec![entry(name, error_at("accept", ""))?]),
        Value::Array(items) => items.iter().enumerate().map(item).collect(),
        _ => Err(error_at("accept", &format!("expected a list of names, such as {EXAMPLE}"))),
    }
}

/// The file of known findings for the suite that this file describes.
pub(crate) fn default_file(scenario: &str) -> PathBuf {
    let scenario = Path::new(scenario);
    let is_workflow = parent_directory(scenario).ends_with(".github/workflows");
    if is_workflow { FILE_NAME.into() } else { scenario.with_file_name(FILE_NAME) }
}

fn error_in(file: &Path, message: &str) -> ScenarioError {
    ScenarioError { file: Some(file.display().to_string()), ..ScenarioError::new("", message) }
}

/// Returns `None` if the file does not exist.
fn text_of(file: &Path) -> Result<Option<String>, ScenarioError> {
    if file.metadata().is_ok_and(|about| !about.is_file()) {
        return Err(error_in(file, "this is not a regular file"));
    }
    match std::fs::read_to_string(file) {
        Ok(text) => Ok(Some(text)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error_in(file, &format!("cannot be read as UTF-8 text: {error}"))),
    }
}

/// The name on a line of the file, or an empty string.
fn name_on(line: &str) -> String {
    let line = line.trim_start_matches('\u{feff}').trim().replace('\t', "  ");
    if line.starts_with('#') { String::new() } else { normalised(line.split("  #").next().unwrap_or_default()) }
}

fn parse(file: &Path, text: &str) -> Result<Vec<AcceptEntry>, ScenarioError> {
    let (mut entries, mut is_exact) = (Vec::new(), false);
    for (line, number) in text.replace("\r\n", "\n").split(['\n', '\r']).zip(1..) {
        is_exact |= line.contains(EXACT);
        let name = name_on(line);
        if !name.is_empty() {
            let at = ScenarioError { place: Some((number, 1)), ..error_in(file, "") };
            entries.push(AcceptEntry { is_exact, ..entry(&name, at)? });
        }
    }
    Ok(entries)
}

/// Reads a file of known findings. One that does not exist has none.
///
/// # Errors
/// It cannot be read, or has a malformed line.
pub(crate) fn read(file: &Path) -> Result<Vec<AcceptEntry>, ScenarioError> {
    parse(file, &text_of(file)?.unwrap_or_default())
}

fn edited(text: &str, added: &[String], removed: &[AcceptEntry]) -> String {
    let line_end = if text.contains("\r\n") { "\r\n" } else { "\n" };
    let kept = text.lines().flat_map(|line| line.split('\r')).filter(|line| !lists(removed, &name_on(line)));
    let heading = (!added.is_empty() && !text.contains(EXACT)).then_some(EXACT);
    kept.chain(heading).chain(added.iter().map(String::as_str)).flat_map(|line| [line, line_end]).collect()
}

/// Appends names to a file of known findings, and removes the lines of others. All other lines stay.
///
/// # Errors
/// It cannot be read or written.
pub(crate) fn update(file: &Path, added: &[String], removed: &[AcceptEntry]) -> Result<(), ScenarioError> {
    let text = edited(text_of(file)?.as_deref().unwrap_or(HEADER), added, removed);
    // A symbolic link stays one.
    let target = file.canonicalize().unwrap_or_else(|_| file.to_owned());
    write_atomically(&target, text).map_err(|error| error_in(file, &format!("cannot be written: {}", error.kind())))
}

#[cfg(test)]
mod tests {
    use seedstorm_oracle::results::Race;

    use super::*;

    #[test]
    fn comments_survive_an_update_and_are_no_part_of_names() {
        let text = "\u{feff}# ours\r\nlost_work  PUT /a/#\r\n\r\nflaky_test case #2  # slow";
        let entries = parse(Path::new("f"), text).unwrap();
        let read: Vec<_> = entries.iter().map(|it| (it.name.as_str(), it.place.as_str())).collect();
        assert_eq!(read, [("lost_work PUT /a/#", "f:2"), ("flaky_test case #2", "f:4")]);
        let text = edited(text, &["failing_test b".to_owned()], &entries[..1]);
        assert_eq!(text, format!("\u{feff}# ours\r\n\r\nflaky_test case #2  # slow\r\n{EXACT}\r\nfailing_test b\r\n"));
    }

    #[test]
    fn a_race_is_accepted_by_its_table_its_pair_or_an_old_entry_for_an_older_rule() {
        let accepts = |other: &str, text: &str| {
            let race = Race {
                table: "t".into(),
                other_route: other.into(),
                other_tables: vec!["u".into()],
                ..Race::default()
            };
            let finding = CallFinding {
                rule: Rule::LostUpdate,
                route: "PUT /a".into(),
                race: Some(race),
                ..CallFinding::default()
            };
            lists_finding(&parse(Path::new("f"), text).unwrap(), &finding)
        };
        assert!(accepts("PUT /b", "lost_update t") && accepts("PUT /b", "lost_update u"));
        assert!(
            accepts("PUT /b", "lost_update PUT /b with PUT /a") && !accepts("PUT /c", "lost_update PUT /b with PUT /a")
        );
        assert!(accepts("PUT /a", "race_loses_write PUT /a") && !accepts("PUT /b", "race_loses_write PUT /a"));
        assert!(!accepts("PUT /a", &edited("", &["race_loses_write PUT /a".to_owned()], &[])));
    }

    #[test]
    fn a_malformed_name_is_refused_with_its_line() {
        for name in ["lost PUT /a", "lost_work", "lost_work /a", "lost_work put /a", "lost_work in PUT /a"] {
            assert_eq!(parse(Path::new("f"), &format!("\n{name}")).unwrap_err().place, Some((2, 1)), "{name}");
        }
    }
}
