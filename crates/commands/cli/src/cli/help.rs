//! The main page of the help, which groups the commands by task.

use crate::terminal::exit;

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
            ("list", "List questions, sweeps, scenarios, protocols, bugs and faults"),
            ("schema", "Print the JSON schema of scenario files or of sweep files"),
            ("help", "Print the options of a command, as `COMMAND --help` does"),
        ],
    ),
];

const EXAMPLES: &str = "  seedstorm gate raft --bug no-log-check --seeds 50
      Inject a bug into the built-in Raft, find it, and save a reproducer.
  seedstorm replay failures/default-raft*.reproducer.json --open
      Repeat that run, and open its HTML report.
  seedstorm sweep raft --vary loss=0%..30%
      Chart how the built-in Raft copes with lost messages.
  seedstorm list sweeps
      See which prepared sweep answers which textbook question.
      `list questions` also has scenarios, and the answers.
  seedstorm test -- pytest
      Run your tests under the timing of a busy machine, and with broken calls.";

/// Replaces clap's flat list of commands. A group lists only the commands that this build has.
pub(super) fn with_groups(command: clap::Command) -> clap::Command {
    let (header, literal) = (*command.get_styles().get_header(), *command.get_styles().get_literal());
    let mut page = "{about-with-newline}\n{usage-heading} {usage}\n".to_owned();
    for &(task, commands) in GROUPS {
        page += &format!("\n{header}{task}:{header:#}\n");
        for &(name, summary) in commands {
            if name == "help" || command.find_subcommand(name).is_some() {
                page += &format!("  {literal}{name:11}{literal:#}  {summary}\n");
            }
        }
    }
    page += &format!("\n{header}Examples:{header:#}\n{EXAMPLES}\n\n{header}Options:{header:#}\n");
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
