//! The main page of the help, which groups the commands by task.

use super::abilities::Abilities;
use crate::terminal::exit;
use crate::terminal::shell::program_name;

/// The commands of each group, with summaries that fit into 80 columns.
const GROUPS: &[(&str, &[(&str, &str)])] = &[
    (
        "Everyday commands",
        &[
            ("run", "Run one seed of a scenario"),
            ("replay", "Repeat a failing run exactly, and show its cause"),
            ("sweep", "Vary a setting, such as a fault rate, and draw charts"),
            ("gate", "Run many seeds with random faults, and give a verdict for CI"),
            ("cluster", "Test a replicated store, from the start lines of its nodes"),
            ("test", "Find bugs and flaky tests with the test command that you have"),
        ],
    ),
    (
        "Set up",
        &[
            ("init", "Propose settings for the application in this directory"),
            ("new", "Print a scenario file to start from"),
            ("images", "List or remove the cached container images"),
            ("skill", "Print or install instructions for coding agents"),
            ("completions", "Print a shell completion script"),
        ],
    ),
    (
        "Search in other ways",
        &[
            ("play", "Break a cluster by hand in the browser, and save it as a test"),
            ("crashes", "Cut the power at every point where a program changes a file"),
            ("explore", "Try every order of events in a small cluster (model checking)"),
            ("maelstrom", "Test a Maelstrom node, written in any language"),
            ("history", "Check a recorded history for linearizability or isolation"),
            ("bugs", "Measure how quickly each injectable bug is detected"),
        ],
    ),
    (
        "Work with results",
        &[
            ("shrink", "Reduce a failure to the faults that it needs"),
            ("pack", "Pack a reproducer with its images and files into an archive"),
            ("merge", "Combine the results of shards"),
        ],
    ),
    (
        "Look things up",
        &[
            ("guide", "Read or search the guide"),
            ("list", "List {built-in:questions, sweeps, }scenarios, protocols, bugs and faults"),
            ("schema", "Print the JSON schema of scenario files or of sweep files"),
            ("help", "Print the options of a command, as `COMMAND --help` does"),
        ],
    ),
];

/// Commands, each with what it does. Their marks select those for this program.
const EXAMPLES: &[(&str, &str)] = &[
    (
        "{built-in} gate raft --bug no-log-check --seeds 50",
        "Inject a bug into the built-in Raft, find it, and save a reproducer.",
    ),
    ("{built-in} replay failures/default-raft*.reproducer.json --open", "Repeat that run, and open its HTML report."),
    ("{built-in} sweep raft --vary loss=0%..30%", "Chart how the built-in Raft copes with lost messages."),
    (
        "{built-in} list sweeps",
        "See which prepared sweep answers which textbook question.\n      `list questions` also has scenarios, and the answers.",
    ),
    ("{files-only} new {protocol} > mine.json", "Write a scenario to edit."),
    (
        "{own} gate {scenarios:{protocol}}{files-only:mine.json}",
        "Search for bugs with many seeds, and save a reproducer of each.",
    ),
    ("{own} replay failures/NAME.reproducer.json --open", "Repeat such a run, and open its HTML report."),
    (
        "{own} sweep {scenarios:{protocol}}{files-only:mine.json} --vary loss=0%..30%",
        "Measure how it copes with lost messages.",
    ),
    ("{programs} test -- pytest", "Run your tests under the timing of a busy machine, and with broken calls."),
];

/// Replaces clap's flat list of commands. A group lists only the commands that this program can run.
pub(super) fn with_groups(command: clap::Command, abilities: &Abilities) -> clap::Command {
    let (header, literal) = (*command.get_styles().get_header(), *command.get_styles().get_literal());
    let mut page = "{about-with-newline}\n{usage-heading} {usage}\n".to_owned();
    for &(task, commands) in GROUPS {
        page += &format!("\n{header}{task}:{header:#}\n");
        for &(name, summary) in commands {
            if name == "help" || command.find_subcommand(name).is_some_and(|command| !command.is_hide_set()) {
                let summary = abilities.fit(summary).unwrap_or_default();
                page += &format!("  {literal}{name:11}{literal:#}  {summary}\n");
            }
        }
    }
    page += &format!("\n{header}Examples:{header:#}\n");
    for &(words, effect) in EXAMPLES {
        page.extend(abilities.fit(words).map(|words| format!("  {} {words}\n      {effect}\n", program_name())));
    }
    page += &format!("\n{header}Options:{header:#}\n");
    command.help_template(page + "{options}{after-help}").after_help(exit::table())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_command_is_in_one_group() {
        let grouped: Vec<&str> = GROUPS.iter().flat_map(|(_, commands)| *commands).map(|(name, _)| *name).collect();
        for command in super::super::command().get_subcommands().filter(|command| !command.is_hide_set()) {
            assert_eq!(grouped.iter().filter(|name| **name == command.get_name()).count(), 1, "{command}");
        }
    }
}
