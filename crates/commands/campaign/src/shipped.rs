//! The scenarios and the guide that a program carries with it, and the scenarios that are generated for its protocols.
//!
//! Only a program can contain them. If the library did, each edit of the guide would compile the library anew.

mod generated;
mod questions;
mod relatives;
mod topics;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Mutex, OnceLock, PoisonError};

use crate::formats;
pub use generated::starting_scenario;
pub use questions::{Question, questions};
pub use relatives::on_byzantine_faults;
use seedstorm_base::suggest::closest_name;
use seedstorm_kernel::runner::Runner;
use seedstorm_kernel::scenario::{Document, ScenarioError};
pub use topics::common_words;
use topics::{Entry, Kind};

/// Texts by their paths, such as `scenarios/raft/default.json` and `guide/tutorials/ci.md`.
static FILES: OnceLock<BTreeMap<String, &'static str>> = OnceLock::new();

/// Records the files of this program. The first call counts.
pub fn set(files: BTreeMap<String, &'static str>) {
    let _ = FILES.set(files);
}

/// A protocol of this program.
struct Protocol {
    name: &'static str,
    about: &'static str,
    /// The paths and texts of its generated scenarios.
    generated: Vec<(String, String)>,
    /// Why it has neither shipped nor generated scenarios.
    refusal: Option<String>,
}

/// The list grows, because each test of a process may run commands for other protocols.
static PROTOCOLS: Mutex<Vec<&'static Protocol>> = Mutex::new(Vec::new());

/// Records this program's protocols, and generates scenarios for those that have none. The first of a name counts.
pub fn add_protocols(runners: &[&dyn Runner]) {
    for &runner in runners {
        let name = runner.name();
        let mut protocol = Protocol { name, about: runner.about(), generated: Vec::new(), refusal: None };
        if !scenarios().any(|(scenario, _)| scenario.split('/').next() == Some(name)) {
            protocol.refusal = generated::why_file_is_needed(runner);
            if protocol.refusal.is_none() {
                protocol.generated = vec![
                    (format!("scenarios/{name}/default.json"), generated::bug_hunt(runner)),
                    (format!("scenarios/{name}/start.json"), starting_scenario(runner)),
                ];
            }
        }
        let mut all = PROTOCOLS.lock().unwrap_or_else(PoisonError::into_inner);
        if all.iter().all(|known| known.name != name) {
            all.push(Box::leak(Box::new(protocol)));
        }
    }
}

fn protocols() -> impl Iterator<Item = &'static Protocol> {
    PROTOCOLS.lock().unwrap_or_else(PoisonError::into_inner).clone().into_iter()
}

/// Whether the scenarios of this protocol are generated, so that the program has none of the built-in ones for it.
#[must_use]
pub fn is_generated(protocol: &str) -> bool {
    protocols().any(|known| known.name == protocol && !known.generated.is_empty())
}

/// Whether a protocol can only be the user's own, even if it has the name of a built-in one. A program may have
/// built-in protocols without their scenarios, and Raft has a feature of its own.
#[must_use]
pub fn is_own(protocol: &str) -> bool {
    !cfg!(feature = "protocols") && protocol != "raft" && is_generated(protocol)
}

/// Whether `list questions` shows anything in this program.
#[must_use]
pub fn has_questions() -> bool {
    !questions().is_empty()
}

/// The paths and texts of all shipped and generated files.
fn files() -> impl Iterator<Item = (&'static str, &'static str)> {
    let shipped = FILES.get().into_iter().flatten().map(|(path, text)| (path.as_str(), *text));
    let generated = protocols().flat_map(|protocol| &protocol.generated);
    shipped.chain(generated.map(|(path, text)| (path.as_str(), text.as_str())))
}

/// The text of the file with this path.
#[must_use]
pub fn text(path: &str) -> Option<&'static str> {
    files().find(|(own, _)| *own == path).map(|(_, text)| text)
}

/// The files in a folder that have this ending, each with its name without both.
fn named(folder: &'static str, ending: &'static str) -> impl Iterator<Item = (&'static str, &'static str)> {
    files().filter_map(move |(path, text)| Some((path.strip_prefix(folder)?.strip_suffix(ending)?, text)))
}

/// The scenarios and sweeps, under names such as `raft/default`.
pub fn scenarios() -> impl Iterator<Item = (&'static str, &'static str)> {
    named("scenarios/", ".json")
}

/// The pages of the guide, under names such as `tutorials/ci`.
pub fn pages() -> impl Iterator<Item = (&'static str, &'static str)> {
    named("guide/", ".md")
}

/// The name of a protocol in scenario files, for a name that people use.
#[must_use]
pub fn protocol_name(word: &str) -> &str {
    if protocols().any(|protocol| protocol.name == word) {
        return word;
    }
    match word.to_lowercase().replace('-', "_").as_str() {
        "2pc" | "two_phase" | "two_phase_commit" => "two_phase",
        "3pc" | "three_phase" | "three_phase_commit" => "three_phase",
        "heartbeats" => "heartbeat",
        "multi_paxos" | "multipaxos" => "multi_paxos",
        "primary_backup" => "primary_backup",
        lower => {
            ["heartbeat", "paxos", "raft", "ring", "rumor"].into_iter().find(|name| *name == lower).unwrap_or(word)
        }
    }
}

/// The scenario that a path stands for, with its full name. A file of that name comes first. `raft` is `raft/default`,
/// and `scenarios/raft/flapping.json` is `raft/flapping`.
pub fn scenario(path: &Path) -> Option<(&'static str, &'static str)> {
    let word = path.to_str().filter(|_| path.is_dir() || path.symlink_metadata().is_err() || is_this_program(path))?;
    let file = word.trim_start_matches("./").strip_prefix("scenarios/").and_then(|file| file.strip_suffix(".json"));
    let word = file.filter(|file| file.contains('/')).unwrap_or(word);
    let (protocol, own) = word.split_once('/').unwrap_or((word, "default"));
    let protocol = protocol_name(protocol);
    scenarios().find(|(name, _)| name.split_once('/') == Some((protocol, own)))
}

/// A user's program often has the name of its protocol, as in `./kv gate kv`.
fn is_this_program(path: &Path) -> bool {
    path.canonicalize().is_ok_and(|path| std::env::current_exe().is_ok_and(|program| program == path))
}

/// The built-in protocol that a path names without naming one of its scenarios. Each command then chooses one.
pub fn protocol(path: &Path) -> Option<&'static str> {
    scenario(path).filter(|_| path.components().count() == 1)?.0.strip_suffix("/default")
}

/// The built-in models for `explore`, each with the name of its protocol.
pub fn models() -> impl Iterator<Item = (&'static str, &'static str)> {
    scenarios().filter_map(|(name, _)| Some((name.strip_prefix("explore/")?, name)))
}

/// Whether a path is a word without a directory or an ending, and nothing exists there.
#[must_use]
pub fn is_bare_word(path: &Path) -> bool {
    path.to_str().is_some_and(|word| !word.contains(['/', '.']) && word != "-") && path.symlink_metadata().is_err()
}

/// The names of the built-in scenarios in a directory such as `scenarios/two_phase`, in the order of their files. There
/// are none if something exists at that path, or if the directory has only sweeps.
pub fn directory(path: &Path) -> Vec<&'static str> {
    let path = path.strip_prefix(".").unwrap_or(path);
    let folder = path
        .strip_prefix("scenarios")
        .ok()
        .filter(|&folder| folder != Path::new("sweeps") && path.symlink_metadata().is_err());
    let names = scenarios().map(|(name, _)| name);
    names.filter(|name| folder.is_some() && Path::new(name).parent() == folder).collect()
}

/// The text of a built-in scenario, with the lines of each file in place of its `{ "from": "…" }`.
#[must_use]
pub fn with_included_files(name: &str, scenario: &str) -> String {
    let directory = name.rsplit_once('/').map_or("", |(directory, _)| directory);
    let included = |line: &str| {
        let (before, rest) = line.split_once(r#"{ "from": ""#)?;
        let (file, after) = rest.split_once(r#"" }"#)?;
        let indent = &before[..before.len() - before.trim_start().len()];
        let lines = text(&format!("scenarios/{directory}/{file}"))?.lines();
        let lines: Vec<String> = lines.map(|line| format!("{indent}  {}", serde_json::Value::from(line))).collect();
        Some(format!("{before}[\n{}\n{indent}]{after}", lines.join(",\n")))
    };
    scenario.split_inclusive('\n').map(|line| included(line).unwrap_or_else(|| line.to_owned())).collect()
}

/// Loads a file, or else the built-in scenario of that name.
pub fn load(path: &Path) -> Result<Document, ScenarioError> {
    load_or_all_errors(path).map_err(|mut errors| errors.swap_remove(0))
}

/// As [`load`], with all errors that can be found at once. There is at least one.
pub fn load_or_all_errors(path: &Path) -> Result<Document, Vec<ScenarioError>> {
    load_only(path, &[])
}

/// As [`load_or_all_errors`]. Unless `only` is empty, it selects the services of a Compose project, as `--only` does.
pub fn load_only(path: &Path, only: &[String]) -> Result<Document, Vec<ScenarioError>> {
    if let Some((name, text)) = scenario(path) {
        return Document::named(name, &with_included_files(name, text)).map_err(|error| vec![error]);
    }
    formats::PROJECTS.get().load(path, only).map_err(|mut errors| {
        for error in errors.iter_mut().filter(|error| error.path == "only" && !only.is_empty()) {
            let file = Some(path.display().to_string());
            *error = ScenarioError { file, ..ScenarioError::new("--only", error.message.clone()) };
        }
        if let Some(word) = path.to_str().filter(|_| !path.exists()) {
            let protocol = protocols().find(|protocol| word.split('/').next() == Some(protocol.name));
            if let Some(refusal) = protocol.and_then(|protocol| protocol.refusal.as_ref()) {
                errors[0].message = format!("there is no such file, and {refusal}");
            } else if is_bare_word(path) && scenarios().next().is_some() {
                errors[0].message = unknown_word(word);
            } else {
                errors[0].message += &hint(word).unwrap_or_default();
            }
        }
        errors
    })
}

/// Refuses a selection of services for a scenario that does not come from a Compose file.
pub fn check_only(document: &Document, only: &[String]) -> Result<(), ScenarioError> {
    if only.is_empty() || document.origin().is_some_and(|origin| origin.is_compose) {
        return Ok(());
    }
    Err(document.add_place(ScenarioError::new("", "--only needs a Compose file, or a scenario that names one")))
}

/// Says what there is in place of a word that names neither a file nor a built-in scenario.
fn unknown_word(word: &str) -> String {
    let files = std::fs::read_dir(".").into_iter().flatten().filter_map(|entry| Some(entry.ok()?.path()));
    let mut files: Vec<_> =
        files.filter(|file| file.extension().is_some_and(|it| it == "json") || formats::is_yaml(file)).collect();
    files.sort();
    let file = closest_name(word, files.iter().filter_map(|file| file.file_stem()?.to_str()))
        .and_then(|near| files.iter().find(|file| file.file_stem().is_some_and(|stem| stem == near)))
        .map_or_else(String::new, |file| format!(" (did you mean {}?)", file.display()));
    let built_in = relatives::nearest(word)
        .filter(|_| has_questions())
        .map(|nearest| format!("; {nearest} {}", see_also()))
        .or_else(|| on_topic(word, &entries()))
        .or_else(|| hint(word).filter(|_| file.is_empty()))
        .unwrap_or_else(|| {
            let names: Vec<&str> = scenarios().filter_map(|(name, _)| name.strip_suffix("/default")).collect();
            format!("; the built-in protocols are {} {}", names.join(", "), see_also())
        });
    format!("there is no such file{file}{built_in}")
}

/// Where to look after a name that is not built in.
fn see_also() -> &'static str {
    if has_questions() { "(see `list questions` and `list scenarios`)" } else { "(see `list scenarios`)" }
}

/// Names those of these entries that are about a topic.
fn on_topic(topic: &str, entries: &[Entry]) -> Option<String> {
    let found = topics::search(protocol_name(topic), entries)?;
    Some(format!("; built in on this topic: {found} {}", see_also()))
}

/// Everything that can be run by its name.
fn entries() -> Vec<Entry> {
    let protocols = protocols().filter(|it| text(&format!("scenarios/{}/default.json", it.name)).is_some());
    let protocols = protocols.map(|it| Entry { kind: Kind::Protocol, name: it.name, about: it.about.to_owned() });
    let questions = questions();
    let scenarios = scenarios().filter_map(|(name, text)| {
        let kind = if name.starts_with("sweeps/") { Kind::Sweep } else { Kind::Scenario };
        let mut about = Document::parse(text).ok()?.value()["about"].as_str()?.to_owned();
        about.extend(questions.iter().filter(|it| it.name == name).flat_map(|it| [" ", it.question]));
        Some(Entry { kind, name, about })
    });
    protocols.chain(scenarios).collect()
}

/// Names the built-in scenario that a missing file probably stands for.
fn hint(word: &str) -> Option<String> {
    let names = || scenarios().map(|(name, _)| name.strip_suffix("/default").unwrap_or(name));
    if let Some(file) = word.strip_suffix(".json") {
        let file = file.strip_prefix("scenarios/").unwrap_or(file);
        return names().find(|name| *name == file.strip_suffix("/default").unwrap_or(file)).map(is_built_in);
    }
    if let Some(hint) = word.split_once('/').and_then(|(folder, own)| hint_in(protocol_name(folder), own)) {
        return Some(hint);
    }
    // A word of the same length, such as `pbft`, can be as near to `raft` as a misspelling is.
    let near = closest_name(word, names()).filter(|near| near.get(..1) == word.to_lowercase().get(..1));
    near.or_else(|| names().find(|name| name.split('/').next() == Some(word))).map(is_built_in)
}

/// Names what a built-in directory has in place of `word`. `None` if there is no such directory.
fn hint_in(folder: &str, word: &str) -> Option<String> {
    let own_name = |name: &'static str| name.strip_prefix(folder)?.strip_prefix('/');
    let own_names: Vec<&str> = scenarios().filter_map(|(name, _)| own_name(name)).collect();
    if own_names.is_empty() {
        return None;
    }
    let misspelt = closest_name(word, own_names).filter(|near| near.get(..3) == word.get(..3));
    if let Some(near) = misspelt {
        return Some(is_built_in(&format!("{folder}/{near}")));
    }
    let mut entries = entries();
    entries.retain(|entry| own_name(entry.name).is_some());
    Some(on_topic(word, &entries).unwrap_or_else(|| format!("; no such name is built in {}", see_also())))
}

fn is_built_in(name: &str) -> String {
    format!("; {name} is built in (see `list scenarios`)")
}

/// The names of the pages of the guide.
pub fn page_names() -> impl Iterator<Item = &'static str> {
    pages().map(|(name, _)| name).filter(|name| *name != "SUMMARY")
}
