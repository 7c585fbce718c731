//! Chooses the tests of one run. All of the scenario's own run; of the test templates, one is drawn.

use std::path::Path;

use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::RandomSource;
use seedstorm_base::time::Span;
use seedstorm_supervisor::Exit;

use crate::cluster::{Cluster, Member};
use crate::service::{Test, When};

/// How many characters of its command the name of a test has.
const LONGEST_NAME: usize = 60;

#[derive(Clone, Debug)]
pub(super) struct PlannedTest {
    pub(super) node: NodeId,
    /// Its index among the tests of its node.
    pub(super) index: usize,
    /// Its name as a property, such as `api: pytest -q`.
    pub(super) name: String,
    pub(super) when: When,
    pub(super) template: Option<String>,
    pub(super) timeout: Span,
    /// Whether it is the command of its service.
    pub(super) is_main: bool,
    /// The path of its setting.
    pub(super) path: String,
    /// The script that it gives to an interpreter, if any.
    script: Option<String>,
}

impl PlannedTest {
    /// Whether this end of it means that its program or its script does not exist.
    pub(super) fn has_not_started(&self, exit: Exit, output: &str) -> bool {
        // What sh, bash, Perl, Ruby, Python, pytest and Node.js say about their script.
        let complaints = |it: &String| {
            let others =
                ["cannot open {}:", "sh: {}: No such file", "script \"{}\"", "directory -- {}", "{}': [Errno 2]"];
            others.into_iter().chain(["not found: {}"]).any(|text| output.contains(&text.replace("{}", it)))
                || output.contains("Cannot find module") && output.contains(&format!("{it}'"))
        };
        // A shell exits with these codes if it cannot find or start a program.
        matches!(exit, Exit::Code(126 | 127)) || self.script.as_ref().is_some_and(complaints)
    }
}

fn script(test: &Test) -> Option<String> {
    const INTERPRETERS: [&str; 8] = ["sh", "bash", "dash", "python", "pytest", "node", "ruby", "perl"];
    let words = shlex::split(&test.command)?;
    let name = words.first()?.rsplit('/').next()?.trim_end_matches(|char: char| char.is_ascii_digit() || char == '.');
    let script = words[1..].iter().take_while(|word| *word != "-c").find(|word| !word.starts_with('-'));
    script.filter(|_| INTERPRETERS.contains(&name)).cloned()
}

fn name(member: &Member, test: &Test) -> String {
    let words = shlex::split(&test.command).unwrap_or_default();
    let program =
        words.first().and_then(|program| Path::new(program).file_name()).unwrap_or_default().to_string_lossy();
    let words = words.iter().skip(1).flat_map(|word| word.split_whitespace());
    let command = words.fold(program.into_owned(), |text, word| text + " " + word);
    let (start, end) = (command.chars().take(LONGEST_NAME), command.chars().nth(LONGEST_NAME).map(|_| '…'));
    let template = test.template.as_ref().map_or_else(String::new, |template| format!("{template}/"));
    // The command of an image may be empty.
    format!("{}: {template}{}", member.group, start.chain(end).collect::<String>())
        .trim_end_matches([':', ' '])
        .to_owned()
}

/// The tests of all nodes and all templates.
pub(super) fn all_tests(cluster: &Cluster) -> Vec<PlannedTest> {
    let mut all: Vec<PlannedTest> = Vec::new();
    for (node, member) in (0..).map(NodeId).zip(&cluster.members) {
        for (index, test) in member.tests.iter().enumerate() {
            let listed = index.checked_sub(member.is_test.into());
            let mut name = name(member, test);
            if all.iter().any(|other| other.node == node && other.name == name) {
                name += &format!(" ({})", index + 1);
            }
            let path = member.path(&listed.map_or_else(|| "command".to_owned(), |n| format!("tests[{n}]")));
            let (when, template, timeout) = (test.when, test.template.clone(), member.test_timeout);
            let (is_main, script) = (listed.is_none(), script(test));
            all.push(PlannedTest { node, index, name, when, template, timeout, is_main, path, script });
        }
    }
    all
}

fn one_of<T: Clone>(items: &[T], rng: &mut dyn RandomSource) -> Option<T> {
    items.get(rng.below(items.len().max(1) as u64) as usize).cloned()
}

/// The tests of a run, and the `eventually` command that replaces a template's `finally` if a fault kills a command.
///
/// A template contributes one `first` command, one final command, and either one singleton or its other drivers.
pub(super) fn select(cluster: &Cluster, rng: &mut dyn RandomSource) -> (Vec<PlannedTest>, Option<PlannedTest>) {
    let (mut chosen, mut of_template): (Vec<_>, Vec<_>) =
        all_tests(cluster).into_iter().partition(|it| it.template.is_none());
    let mut templates: Vec<Option<String>> = of_template.iter().map(|test| test.template.clone()).collect();
    templates.sort();
    templates.dedup();
    let template = one_of(&templates, rng).flatten();
    of_template.retain(|test| test.template == template);
    let those = |kinds: &[When]| -> Vec<PlannedTest> {
        of_template.iter().filter(|test| kinds.contains(&test.when)).cloned().collect()
    };
    chosen.extend(one_of(&those(&[When::First]), rng));
    let (singleton, drivers) = (one_of(&those(&[When::Once]), rng), those(&[When::Parallel, When::Serial]));
    match singleton.filter(|_| drivers.is_empty() || rng.below(2) == 0) {
        Some(singleton) => chosen.push(singleton),
        None => chosen.extend(drivers),
    }
    chosen.extend(those(&[When::Repeat]));
    chosen.extend(one_of(&those(&[When::Eventually, When::Finally]), rng));
    (chosen, one_of(&those(&[When::Eventually]), rng))
}
