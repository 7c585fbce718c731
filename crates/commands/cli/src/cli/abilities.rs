//! Fits the help to what this program can do, which depends on its features, its protocols and the files it ships.
//!
//! The descriptions of commands and options have marks for that:
//!
//! - `{programs:, or a Compose file}` keeps the words after the colon only in a program with that ability.
//! - `{programs}` at the start hides the whole command or option in other programs.
//! - `{program}` is the name of the program, and `{protocol}` that of a protocol for examples.

use clap::builder::{Resettable, StyledStr};
use seedstorm_campaign::runner::{PROGRAM, Runner};
use seedstorm_campaign::shipped;

use crate::terminal::shell::program_name;

pub(super) struct Abilities {
    /// The name of each in the marks, and whether the program has it.
    all: Vec<(&'static str, bool)>,
    protocol: &'static str,
}

impl Abilities {
    pub(super) fn of(runners: &[&dyn Runner]) -> Self {
        shipped::add_protocols(runners);
        let names = || runners.iter().map(|runner| runner.name());
        let with_scenario = names().find(|name| shipped::text(&format!("scenarios/{name}/default.json")).is_some());
        let (is_built_in, has_programs) = (shipped::has_questions(), names().any(|name| name == PROGRAM));
        let all = vec![
            ("built-in", is_built_in),
            ("own", !is_built_in),
            ("scenarios", with_scenario.is_some()),
            ("files-only", with_scenario.is_none()),
            ("programs", has_programs),
            ("services", has_programs || runners.iter().any(|runner| runner.has_sockets())),
            ("bugs", runners.iter().any(|runner| !runner.bugs().is_empty())),
            ("guide", shipped::page_names().next().is_some()),
            ("skill", shipped::text("SKILL.md").is_some()),
            ("charts", cfg!(feature = "charts")),
            ("junit", cfg!(feature = "junit")),
            ("play", cfg!(feature = "play")),
            ("schema", cfg!(feature = "schema")),
        ];
        let protocol = if is_built_in { "raft" } else { with_scenario.or(names().next()).unwrap_or("NAME") };
        Self { all, protocol }
    }

    /// Resolves the marks of a text. Returns `None` if the whole text is for other programs.
    pub(super) fn fit(&self, text: &str) -> Option<String> {
        let mut text = text.replace("{program}", &program_name()).replace("{protocol}", self.protocol);
        for &(name, is_present) in &self.all {
            if let Some(rest) = text.strip_prefix(&format!("{{{name}}} ")) {
                text = is_present.then(|| rest.to_owned())?;
            }
            while let Some((before, rest)) = text.split_once(&format!("{{{name}:")) {
                let (words, after) = rest.split_once('}').unwrap_or((rest, ""));
                text = [before, if is_present { words } else { "" }, after].concat();
            }
        }
        let paragraphs: Vec<&str> = text.split("\n\n").filter(|paragraph| !paragraph.is_empty()).collect();
        Some(paragraphs.join("\n\n"))
    }

    /// Resolves the marks of a command, of its options and of its subcommands.
    pub(super) fn fit_command(&self, command: clap::Command) -> clap::Command {
        let (short, long) = (self.fit_styled(command.get_about()), self.fit_styled(command.get_long_about()));
        let is_hidden = command.is_hide_set() || short == Resettable::Reset;
        let command = command.about(short).long_about(long).hide(is_hidden);
        command.mut_subcommands(|command| self.fit_command(command)).mut_args(|option| {
            let (short, long) = (self.fit_styled(option.get_help()), self.fit_styled(option.get_long_help()));
            let is_hidden = option.is_hide_set() || short == Resettable::Reset;
            option.help(short).long_help(long).hide(is_hidden)
        })
    }

    fn fit_styled(&self, text: Option<&StyledStr>) -> Resettable<StyledStr> {
        text.and_then(|text| self.fit(&text.to_string())).map(StyledStr::from).into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn marks_keep_or_drop_words_paragraphs_and_whole_texts() {
        let abilities = Abilities { all: vec![("yes", true), ("no", false)], protocol: "vr" };
        let fit = |text| abilities.fit(text);
        assert_eq!(fit("A{no: b}{yes: {protocol}}{no:, c} {\"d\": 1}").unwrap(), "A vr {\"d\": 1}");
        assert_eq!(fit("{yes} A\n\n{no:B}\n\nC\n\n{no:D}").unwrap(), "A\n\nC");
        assert_eq!(fit("{no} A"), None);
    }
}
