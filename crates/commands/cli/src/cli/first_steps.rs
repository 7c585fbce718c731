//! Help for those who do not know the commands yet: what to type first, and which command they meant.

use std::ffi::OsString;
use std::path::Path;

use clap::error::{ContextKind, ContextValue, ErrorKind};

use super::guessed_options;
use crate::terminal::shell::{command, quote};
use seedstorm_base::suggest::closest_name;
use seedstorm_campaign::runner::Runner;
use seedstorm_campaign::shipped;

const STEPS: &[(&str, &str)] = &[
    ("run raft", "Run the built-in Raft once, with random faults"),
    ("sweep raft --vary loss=0%..30%", "Sweep a fault rate into charts"),
    ("gate raft --bug no-log-check --seeds 50 --open", "Inject a bug, find it, shrink it, and open the HTML report"),
    ("list questions", "See which command answers which textbook question"),
    ("new raft > mine.json", "Write a scenario to edit"),
    ("cluster --help", "Test your replicated store, from the start lines of its nodes"),
    ("test -- pytest", "Find bugs and flaky tests with the test command that you have"),
    ("init", "Set up a test of the Compose file in this directory"),
    ("guide", "Read the guide"),
    ("--help", "See all commands"),
];

/// What other tools call our commands.
const OTHER_NAMES: &[(&str, &[&str])] = &[
    ("run", &["simulate", "sim", "start", "exec"]),
    ("gate", &["check", "fuzz", "campaign", "ci", "verify"]),
    ("replay", &["reproduce", "repro", "debug"]),
    ("shrink", &["minimize", "minimise", "reduce"]),
    ("sweep", &["plot", "chart", "bench", "compare"]),
    ("history", &["analyze", "analyse"]),
    ("list", &["ls"]),
    ("new", &["create", "generate"]),
    ("guide", &["doc", "docs", "man", "manual", "book", "tutorial"]),
];

/// What to type first, if this program has scenarios to begin with.
pub(super) fn text() -> Option<String> {
    shipped::text("scenarios/raft/default.json").filter(|_| cfg!(feature = "protocols"))?;
    let steps = STEPS.iter().map(|(words, what)| format!("\n{what}:\n    {}\n", command(words)));
    let about = "seedstorm is a deterministic fault-injection simulator for distributed systems.\n\
                 It injects faults, and the same seed always gives the same run.\n";
    Some(about.to_owned() + &steps.collect::<String>())
}

/// Lets the error about an unknown command or option name the command that was probably meant.
pub(super) fn with_right_command(mut error: clap::Error, words: &[OsString], runners: &[&dyn Runner]) -> clap::Error {
    let Some(word) = words.get(1).and_then(|word| word.to_str()) else { return error };
    let question = |meant: String| format!("did you mean `{}`?", command(&meant));
    let tip = match error.kind() {
        ErrorKind::InvalidSubcommand => {
            let rest: String = words[2..].iter().map(|word| format!(" {}", quote(&word.to_string_lossy()))).collect();
            Some(
                meant(word, runners)
                    .map(|meant| meant + &rest)
                    .map_or_else(|| format!("`{}` lists the commands", command("--help")), question),
            )
        }
        ErrorKind::UnknownArgument => guessed_options::meant(words, runners).map(question),
        ErrorKind::InvalidValue if word == "list" => meant_by_list(words, runners).map(question),
        // Another command is no remedy for a wrong value.
        ErrorKind::InvalidValue | ErrorKind::ValueValidation => {
            guessed_options::meant(words, runners).filter(|meant| meant.starts_with(word)).map(question)
        }
        ErrorKind::MissingRequiredArgument if words.iter().any(|word| word == "--at") => Some(
            "--at is for programs; `--until 3s --node n1` shows a node at a time, and `--node n1` at the violation"
                .to_owned(),
        ),
        _ => None,
    };
    if let Some(tip) = tip {
        error.remove(ContextKind::SuggestedSubcommand);
        error.remove(ContextKind::SuggestedArg);
        // It would show the option that clap has found similar.
        if error.kind() == ErrorKind::UnknownArgument {
            error.remove(ContextKind::Usage);
        }
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    }
    error
}

/// The command for a word that `list` does not know, such as the name of a protocol.
fn meant_by_list(words: &[OsString], runners: &[&dyn Runner]) -> Option<String> {
    let word = shipped::protocol_name(words.get(2)?.to_str()?);
    if ["metrics", "measures"].contains(&word) {
        return Some("guide measures".to_owned());
    }
    runners.iter().any(|runner| runner.name() == word).then(|| format!("list --protocol {word}"))
}

fn meant(word: &str, runners: &[&dyn Runner]) -> Option<String> {
    if [".json", ".yaml", ".yml"].iter().any(|ending| word.ends_with(ending))
        || shipped::scenario(Path::new(word)).is_some()
    {
        let command = if word.ends_with(".reproducer.json") { "replay" } else { "run" };
        return Some(format!("{command} {}", quote(word)));
    }
    if ["questions", "sweeps", "scenarios", "protocols"].contains(&word) {
        return Some(format!("list {word}"));
    }
    let all = super::described_command(runners);
    let names = all.get_subcommands().filter(|command| !command.is_hide_set()).map(clap::Command::get_name);
    let other = OTHER_NAMES.iter().find(|(_, others)| others.contains(&word)).map(|(name, _)| *name);
    other.or((word == "version").then_some("--version")).or_else(|| closest_name(word, names)).map(str::to_owned)
}
