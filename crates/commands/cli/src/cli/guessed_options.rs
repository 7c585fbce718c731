//! Finds the right command for one with guessed options, such as `run raft --nodes 5`.
//!
//! An unknown option may be another word for an option, the name of a setting, or an option of a related command. A
//! corrected command is suggested only if it parses.

use std::ffi::OsString;
use std::path::Path;

use serde_json::Value;

use crate::report::files::REPRODUCER_SUFFIX;
use crate::settings::{self, KnownPaths, PlainFault};
use crate::terminal::shell::quote;
use seedstorm_campaign::runner::Runner;
use seedstorm_campaign::shipped;

/// The commands that take a scenario and `--set`, in the order in which they are tried.
const COMMANDS: [&str; 4] = ["run", "gate", "sweep", "replay"];

/// What other tools call our options.
const OTHER_NAMES: &[(&str, &[&str])] = &[
    ("seeds", &["runs", "iterations", "trials", "count"]),
    ("jobs", &["threads", "parallel", "cores"]),
    ("bug", &["bugs", "inject"]),
    ("for", &["time", "time_limit", "timeout"]),
];

/// Options that choose kinds of fault in other tools, as in `--nemesis partition`.
const FAULT_OPTIONS: [&str; 3] = ["nemesis", "fault", "faults"];

/// Options that choose what other tools check. seedstorm checks all invariants of a protocol.
const CHECK_OPTIONS: [&str; 6] = ["check", "checker", "invariant", "invariants", "property", "consistency"];

/// The sections in which a setting is looked for by its last name.
const SECTIONS: [&str; 5] = ["", "workload.", "params.", "network.", "disk."];

/// The arguments that these words, of which the first is the program's name, probably stand for.
pub(super) fn meant(words: &[OsString], runners: &[&dyn Runner]) -> Option<String> {
    let words: Vec<&str> = words.iter().skip(1).map(|word| word.to_str()).collect::<Option<_>>()?;
    let (&typed, words) = words.split_first().filter(|(name, _)| COMMANDS.contains(name))?;
    if words.iter().any(|word| word.ends_with(REPRODUCER_SUFFIX)) {
        return None;
    }
    let protocol = words.iter().find_map(|word| shipped::scenario(Path::new(word))?.0.split('/').next());
    let own = runners.iter().find(|runner| Some(runner.name()) == protocol);
    let settings = KnownPaths::of(own.map_or(runners, std::slice::from_ref));
    let has_seed = words.iter().any(|word| word.split('=').next() == Some("--seed"));
    let all = super::command();
    let corrected =
        [typed].into_iter().chain(COMMANDS).filter(|name| *name != "replay" || has_seed).find_map(|name| {
            let command = all.find_subcommand(name)?;
            let corrected = correct(command, words, &settings)?;
            let line = std::iter::once("seedstorm").chain(corrected.iter().map(String::as_str));
            let matches = all.clone().try_get_matches_from(line).ok()?;
            // `sweep` parses without a scenario, but then means the application in the working directory.
            let has_scenario = matches.subcommand()?.1.contains_id(command.get_positionals().next()?.get_id().as_str());
            (name == typed || has_scenario).then_some(corrected)
        })?;
    Some(corrected.iter().map(|word| quote(word)).collect::<Vec<_>>().join(" "))
}

/// The words for this command, or `None` if it has no equivalent of some option.
fn correct(command: &clap::Command, words: &[&str], settings: &KnownPaths) -> Option<Vec<String>> {
    let mut corrected = vec![command.get_name().to_owned()];
    let is_built_in = words.iter().any(|word| shipped::protocol(Path::new(word)).is_some());
    let mut words = words.iter().copied().peekable();
    while let Some(word) = words.next_if(|word| *word != "--") {
        let (flag, attached) = word.split_once('=').map_or((word, None), |(flag, value)| (flag, Some(value)));
        let range = attached.or(words.peek().copied()).filter(|_| ["--seed", "--seeds"].contains(&flag));
        if let Some(options) = range.and_then(seed_range) {
            words.next_if(|_| attached.is_none());
            corrected.extend(options);
            continue;
        }
        // The presets of `--faults` are only for applications.
        let is_known = |name: &&str| has_option(command, name) && (*name != "faults" || !is_built_in);
        match flag.strip_prefix("--").filter(|name| !is_known(name)) {
            Some(name) => {
                let value = attached.or_else(|| words.next_if(|word| !word.starts_with("--")));
                corrected.extend(equivalent(command, &name.replace('-', "_"), value, settings)?);
            }
            // A number after the scenario, as in `run raft 95`.
            None if corrected.len() == 2 && !corrected[1].starts_with('-') && word.parse::<u64>().is_ok() => {
                corrected.extend(["--seed", word].map(str::to_owned));
            }
            None => corrected.push(word.to_owned()),
        }
    }
    corrected.extend(words.map(str::to_owned));
    Some(corrected)
}

fn has_option(command: &clap::Command, name: &str) -> bool {
    let is_named = |arg: &clap::Arg| {
        arg.get_long() == Some(name) || arg.get_all_aliases().is_some_and(|aliases| aliases.contains(&name))
    };
    command.get_arguments().any(is_named)
}

/// The words that do in this command what an unknown option was meant to do.
fn equivalent(command: &clap::Command, word: &str, value: Option<&str>, settings: &KnownPaths) -> Option<Vec<String>> {
    if ["protocol", "protocols", "scenario"].contains(&word) {
        return Some(value?.split(',').map(str::to_owned).collect());
    }
    if FAULT_OPTIONS.contains(&word) {
        let each = value?.split(',').map(|fault| equivalent(command, fault, None, settings));
        return each.collect::<Option<Vec<_>>>().map(|all| all.concat());
    }
    if CHECK_OPTIONS.contains(&word) {
        return Some(Vec::new());
    }
    let other = OTHER_NAMES
        .iter()
        .chain(settings::OTHER_NAMES)
        .filter(|(_, others)| others.contains(&word))
        .map(|(name, _)| *name);
    let names: Vec<&str> = other.chain([word]).collect();
    if let Some(option) = names.iter().find(|name| has_option(command, name)) {
        return Some(vec![format!("--{option}"), with_unit(option, value?)]);
    }
    let setting = names.iter().find_map(|name| setting(name, settings))?;
    let value = with_unit(&setting, value.unwrap_or_else(|| example(&setting)));
    let has_several = !value.starts_with(['[', '{']) && (value.contains("..") || value.contains(','));
    Some(vec![if has_several { "--vary" } else { "--set" }.to_owned(), format!("{setting}={value}")])
}

/// The name for `--set` of the setting or the fault that a word stands for, such as `workload.clients` for `clients`
/// and `crashes` for `crash_rate`.
fn setting(word: &str, settings: &KnownPaths) -> Option<String> {
    // Without the schema, every path passes the check.
    let is_known = |path: &String| cfg!(feature = "schema") && settings.check(&Value::Null, path).is_ok();
    let is_fault = |name: &&str| word.split('_').any(|part| part.len() > 3 && name.starts_with(part));
    let path = SECTIONS.iter().map(|section| format!("{section}{word}")).find(is_known);
    path.or_else(|| PlainFault::ALL.map(PlainFault::name).into_iter().find(is_fault).map(str::to_owned))
}

fn example(setting: &str) -> &'static str {
    match PlainFault::named(setting) {
        Some(PlainFault::Crashes | PlainFault::Partitions) => "10",
        Some(PlainFault::Loss) => "5%",
        Some(PlainFault::Delay) => "20ms",
        None if setting.ends_with(".every") => "2s",
        None => "VALUE",
    }
}

/// Jepsen counts its time limit in seconds.
fn with_unit(name: &str, value: &str) -> String {
    let is_seconds = ["for", "run_for"].contains(&name) && value.parse::<u64>().is_ok();
    if is_seconds { format!("{value}s") } else { value.to_owned() }
}

/// The options for a range of seeds, such as `100..150`.
fn seed_range(range: &str) -> Option<[String; 4]> {
    let (from, to) = range.split_once("..").or_else(|| range.split_once('-'))?;
    let (from, to): (u64, u64) = (from.parse().ok()?, to.parse().ok()?);
    Some(["--from".to_owned(), from.to_string(), "--seeds".to_owned(), to.checked_sub(from)?.to_string()])
}

#[cfg(all(test, feature = "schema"))]
mod tests {
    use super::*;
    use seedstorm_built_in::BUILT_IN;

    fn meant_by(typed: &str) -> Option<String> {
        meant(&["seedstorm"].into_iter().chain(typed.split(' ')).map(OsString::from).collect::<Vec<_>>(), BUILT_IN)
    }

    #[test]
    fn guessed_options_become_settings_options_or_other_commands() {
        for (typed, right) in [
            ("run x --nodes 5 --seed 3 --loss=5%", "run x --set nodes=5 --seed 3 --set loss=5%"),
            ("run x --partitions --crash-rate 3", "run x --set partitions=10 --set crashes=3"),
            ("run --protocol x --clients 3 --duration 9s", "run x --set workload.clients=3 --set run_for=9s"),
            ("run x --time 9s", "run x --set run_for=9s"),
            ("gate x --time 9s --runs 5", "gate x --for 9s --seeds 5"),
            ("run x --runs 5", "gate x --seeds 5"),
            ("gate x --seed 5", "run x --seed 5"),
            ("run x --loss 0%..9%", "sweep x --vary loss=0%..9%"),
            ("sweep x --nodes 3,5 --delay 1ms", "sweep x --vary nodes=3,5 --set delay=1ms"),
            ("replay x --seed 1 --nodes 5", "replay x --seed 1 --set nodes=5"),
            ("run x 95", "run x --seed 95"),
            (
                "run x --nemesis partition,pause --time-limit 20",
                "run x --set partitions=10 --set faults.pause.every=2s --set run_for=20s",
            ),
            ("gate x --seeds 100..150 --check agreement", "gate x --from 100 --seeds 50"),
            ("replay x --nodes 5", "run x --set nodes=5"),
        ] {
            assert_eq!(meant_by(typed).as_deref(), Some(right), "{typed}");
        }
    }

    #[test]
    fn nothing_is_suggested_that_would_not_run() {
        for typed in ["run x --sede 5", "run --nodes 5", "list --nodes 5", "replay x.reproducer.json --nodes 5"] {
            assert_eq!(meant_by(typed), None, "{typed}");
        }
    }
}
