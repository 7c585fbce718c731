//! Finds the step of a job that runs the user's test command.
//!
//! The two are rarely spelt alike: a user types `pytest -x`, and the step has `uv run python -m pytest --cov`. So a
//! step matches if it runs the same program with the same subcommand. Otherwise it may run that through `make test`.

use std::path::Path;

use super::contexts::Contexts;
use crate::field::Field;
use crate::paths;
use crate::report::Report;
use seedstorm_yaml::tree::Node;

/// Words that only start the program after them, as in `bundle exec rspec`.
const LAUNCHERS: [&str; 14] =
    ["bash", "bundle", "coverage", "env", "exec", "node", "npx", "php", "pipenv", "poetry", "ruby", "sh", "time", "uv"];
/// Words after which a program is only mentioned, as in `pip install pytest`.
const MENTIONS: [&str; 5] = ["#", "add", "echo", "install", "which"];
/// Commands that accompany the tests in a shell line, as in `cd api && pytest | tee log`.
const INCIDENTAL: [&str; 7] = ["cat", "cd", "echo", "exit", "grep", "tee", "true"];
/// Programs that run the commands in a file.
const TASK_RUNNERS: [(&str, &[&str]); 12] = [
    ("bun", &["package.json"]),
    ("composer", &["composer.json"]),
    ("hatch", &["pyproject.toml", "hatch.toml"]),
    ("just", &["justfile", "Justfile"]),
    ("make", &["Makefile", "makefile", "GNUmakefile"]),
    ("nox", &["noxfile.py"]),
    ("npm", &["package.json"]),
    ("pnpm", &["package.json"]),
    ("rake", &["Rakefile"]),
    ("task", &["Taskfile.yml", "Taskfile.yaml"]),
    ("tox", &["tox.ini", "tox.toml", "pyproject.toml", "setup.cfg"]),
    ("yarn", &["package.json"]),
];
/// The parts of the names of tasks and scripts that run tests.
const TEST_TASKS: [&str; 5] = ["check", "nox", "spec", "test", "tox"];

/// Splits a shell script into its commands, and these into words. `npm run test` becomes `npm test`.
fn commands(script: &str) -> Vec<Vec<String>> {
    let script = script.replace("\\\n", " ").replace(">&", ">").replace(['"', '\'', '(', ')'], " ");
    let words = |command: &str| command.split_whitespace().filter(|word| *word != "run").map(str::to_owned).collect();
    script.split(['\n', ';', '&', '|']).map(words).collect()
}

fn file_name(word: &str) -> &str {
    word.rsplit('/').next().unwrap_or(word)
}

/// The words of a command from its program on.
fn without_launchers(words: &[String]) -> &[String] {
    let is_launcher = |word: &&String| {
        // In `node --test`, the option is all that names the test runner.
        let is_option = word.starts_with('-') && *word != "--test";
        is_option || word.contains('=') || LAUNCHERS.contains(&file_name(word)) || file_name(word).starts_with("python")
    };
    &words[words.iter().take_while(is_launcher).count()..]
}

/// The user's test command.
struct Wanted<'a> {
    program: &'a str,
    arguments: &'a [String],
    /// The argument that tells `go test` from `go build`.
    subcommand: Option<&'a String>,
}

impl<'a> Wanted<'a> {
    /// Takes the last of several commands, since those before it usually prepare the tests.
    fn of(commands: &'a [Vec<String>], directory: &Path) -> Option<Self> {
        let all = commands.iter().filter_map(|words| without_launchers(words).split_first());
        let (program, arguments) = all.max_by_key(|(program, _)| !INCIDENTAL.contains(&program.as_str()))?;
        let is_subcommand = |word: &&String| {
            let is_name = word.starts_with(char::is_alphabetic) && !word.contains(['/', '.']);
            // `pytest tests` names a directory, but `go test` does not, even if the project has one of that name.
            is_name && (*word == "test" || !directory.join(word).is_dir())
        };
        Some(Self { program: file_name(program), arguments, subcommand: arguments.first().filter(is_subcommand) })
    }

    /// Whether a command starts a task or a script for tests, whose file names the program.
    fn is_run_through(&self, words: &[String], directory: &Path, report: &Report) -> bool {
        let words = without_launchers(words);
        let Some(program) = words.first() else { return false };
        let of_runner = TASK_RUNNERS.iter().find(|(runner, _)| *runner == file_name(program));
        let files = of_runner.map_or_else(|| vec![program.as_str()], |(_, files)| files.to_vec());
        let names_program = |file: &str| {
            let path = directory.join(file);
            let content = if path.is_file() { paths::read(&path, report).unwrap_or_default() } else { String::new() };
            content.split(|char: char| !char.is_alphanumeric() && !"-_.".contains(char)).any(|it| it == self.program)
        };
        words.iter().any(|word| TEST_TASKS.iter().any(|task| word.contains(task)))
            && files.into_iter().any(names_program)
    }

    /// If a command of a step matches: whether it has the same arguments, and how many of them it has.
    fn similarity(&self, words: &[String]) -> Option<(bool, usize)> {
        let at = words.iter().position(|word| file_name(word) == self.program)?;
        let (before, arguments) = (&words[..at], &words[at + 1..]);
        let is_run = !before.iter().any(|word| MENTIONS.contains(&word.as_str()));
        let shared = self.arguments.iter().filter(|word| arguments.contains(word)).count();
        (is_run && self.subcommand.is_none_or(|word| arguments.contains(word)))
            .then_some((arguments == self.arguments, shared))
    }
}

/// The step whose script is most like a command, which starts in `directory`. Among equals, a step whose `if` holds
/// comes first, then one with variables, and then the earliest.
pub(super) fn find<'a>(
    job: &Field<'a>,
    command: &[String],
    directory: &Path,
    contexts: &Contexts,
) -> Option<Field<'a>> {
    let typed = commands(&command.join(" "));
    let wanted = Wanted::of(&typed, directory)?;
    let mut matches = Vec::new();
    for step in job.items_of("steps") {
        let Some(script) = step.get("run").map(|script| contexts.resolve_quietly(&script)) else { continue };
        let own = commands(script.text().unwrap_or_default());
        let similarity = own.iter().filter_map(|words| wanted.similarity(words)).max();
        if similarity.is_some() || own.iter().any(|words| wanted.is_run_through(words, directory, job.report)) {
            let is_enabled = step.get("if").is_none_or(|condition| contexts.holds(&condition));
            let names_tests = similarity.is_none() && script.text().is_some_and(|text| text.contains("test"));
            matches.push(((similarity, is_enabled, names_tests, step.get("env").is_some()), step));
        }
    }
    let ((similarity, ..), best) = matches.iter().rev().max_by_key(|(rank, _)| *rank)?;
    if similarity.is_none() && best.get("env").is_some() {
        job.report.warn(best.error(&format!("this step seems to run {}; using its variables", wanted.program)));
    } else if matches
        .iter()
        .any(|(rank, other)| rank.0.is_some() && other.key != best.key && other.get("env").is_some())
    {
        job.report.warn(best.error("several steps run this program; using the variables of this one"));
    }
    Some(best.clone())
}

/// Names the variables of the steps that seem to run tests in another way.
pub(super) fn note_unused_variables(job: &Field, is_set: &dyn Fn(&str) -> bool) {
    for step in job.items_of("steps") {
        let runs_tests = step.node.get("run").and_then(Node::text).is_some_and(|script| script.contains("test"));
        let Some(env) = step.get("env").filter(|env| runs_tests && env.is_map()) else { continue };
        let names: Vec<&str> = env.entries().iter().map(|it| it.0).filter(|name| !is_set(name)).collect();
        if !names.is_empty() {
            let names = names.join(", ");
            let message = format!("this step runs another command; if your tests need {names}, use -e NAME=VALUE");
            job.report.warn(env.error(&message));
        }
    }
}
