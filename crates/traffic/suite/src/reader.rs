//! Passes the output of a command to all parsers, and chooses the best source of results at its end.

use std::ops::RangeInclusive;

use crate::cargo::Cargo;
use crate::command_errors::CommandErrors;
use crate::go::Go;
use crate::hooks::HookReport;
use crate::jest::Jest;
use crate::junit;
use crate::node::Node;
use crate::progress::{Progress, TestProgress};
use crate::pytest::Pytest;
use crate::reason::Reason;
use crate::results::{Change, Results, Status, TestResult};
use crate::text::{contains_any, plain, starts_with_any};
use crate::unittest::Unittest;
use crate::vitest::Vitest;

/// How many bytes at the start of a line are read.
const LONGEST_LINE: usize = 8 << 10;
/// How many of the periods in which tests ran are kept.
const MOST_TIMES: usize = 100_000;
/// The starts of the lines that runners print after their totals.
const AFTER_SUMMARY: [&str; 13] = [
    "# ",
    "ℹ ",
    "1..",
    "Snapshots:",
    "Time:",
    "Ran all ",
    "Start at ",
    "Duration ",
    "Done in ",
    "Force exiting Jest",
    "make[",
    "make: ",
    "{\"Time\":",
];

#[derive(Clone, Copy, PartialEq)]
enum Runner {
    Python,
    Node,
    Go,
    Cargo,
    Maven,
}

/// What a test command has shown about its tests.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// The tests that were named. Some runners name only the failed ones.
    pub tests: Vec<TestResult>,
    /// Whether a known runner has run no test, and the command seems to check nothing else.
    pub is_vacuous: bool,
    /// Why the first skipped test was skipped, if there is one.
    pub skipped: Option<Reason>,
    /// Whether a runner has said that it has found no tests, and the command has that runner's exit code for this.
    pub has_found_none: bool,
    /// Whether a runner has died during a test, even if a script hides its exit code.
    pub has_crashed: bool,
    /// Whether a failure has kept other tests from running.
    pub has_stopped_early: bool,
    /// An error of the command that no failed test explains. It is empty if only the exit code shows it.
    pub other_error: Option<Reason>,
}

/// Follows one test command, in bounded memory.
#[derive(Clone, Default)]
pub struct Reader {
    line: Vec<u8>,
    pytest: Pytest,
    unittest: Unittest,
    jest: Jest,
    vitest: Vitest,
    node: Node,
    go: Go,
    cargo: Cargo,
    /// The results of these parsers, in their order, and what Maven and Gradle have printed.
    printed: [Results; 8],
    /// The reports of the hooks. Those of PHP and Ruby count as Python's, because all open and close their sessions.
    of_python: Results,
    of_node: Results,
    /// The results in the XML files of Maven and Gradle, and in other ones.
    of_java: Results,
    of_xml: Results,
    /// The runner whose tests are running, and since when. What looks like another runner comes from these tests.
    active: Option<(Runner, u64)>,
    /// When tests ran, except those that report through XML.
    test_times: Vec<RangeInclusive<u64>>,
    ends_with_summary: bool,
    /// The exit code of the recipes that have failed under `make`. If they differ, it is 2, as that of `make` itself.
    code_of_recipe: Option<i32>,
    errors: CommandErrors,
    progress: Progress,
}

impl Reader {
    /// The command has printed these bytes.
    pub fn read_output(&mut self, bytes: &[u8], now: u64) {
        for part in bytes.split_inclusive(|&byte| byte == b'\n') {
            self.line.extend(&part[..part.len().min(LONGEST_LINE - self.line.len())]);
            if part.ends_with(b"\n") {
                self.end_line(now);
            }
        }
        if let Some(name) = self.cargo.current(&self.line) {
            self.progress.add(Change::Start(name), now);
        }
    }

    /// From now on, it keeps events for [`take_progress`](Self::take_progress). The first name the running tests.
    pub fn follow_progress(&mut self) {
        self.progress.enable();
    }

    /// The tests that have begun and ended since the last call. `mask` removes the secrets from a text.
    pub fn take_progress(&mut self, mask: &dyn Fn(&str) -> String) -> Vec<TestProgress> {
        let [.., go, _, _] = &self.printed;
        let mut events = self.progress.take();
        for event in &mut events {
            match event {
                TestProgress::Began(name) => *name = masked_name(name, mask),
                TestProgress::Ended(test) => {
                    if test.status == Status::Failed && self.go.unfinished().chain([go]).any(|it| it.is_recognised) {
                        if self.progress.has_failed_subtest(&test.name) {
                            test.status = Status::Skipped;
                        } else if test.reason.is_empty() {
                            test.reason = self.go.late_reason(&test.name).unwrap_or_default();
                        }
                    }
                    (test.name, test.reason.message) = (masked_name(&test.name, mask), mask(&test.reason.message));
                }
            }
        }
        events
    }

    /// Passes on the changes of the sources that the final report will use.
    fn collect_progress(&mut self, now: u64) {
        let is_unused = |hooks: &Results| hooks.sessions == 0 && !hooks.has_started && !hooks.is_recognised;
        let (python, node) = (is_unused(&self.of_python), is_unused(&self.of_node));
        let printed = self.printed.iter_mut().zip([python, python, node, node, node, true, true, true]);
        for (results, counts) in printed.chain([(&mut self.of_python, true), (&mut self.of_node, true)]) {
            for change in results.changes.drain(..).filter(|_| counts) {
                self.progress.add(change, now);
            }
        }
    }

    fn end_line(&mut self, now: u64) {
        let text = plain(&String::from_utf8_lossy(&self.line));
        let line = text.trim_end();
        self.line.clear();
        self.printed.iter_mut().for_each(|results| (results.now, results.has_read_line) = (now, false));
        let may_print = |runner| self.active.is_none_or(|(active, _)| active == runner);
        let [pytest, unittest, jest, vitest, node, go, cargo, java] = &mut self.printed;
        if may_print(Runner::Python) {
            self.pytest.read(line, pytest);
            self.unittest.read(line, unittest);
        }
        if may_print(Runner::Node) {
            self.jest.read(line, jest);
            self.vitest.read(line, vitest);
            self.node.read(line, node);
        }
        if may_print(Runner::Go) {
            self.go.read(line, go);
        }
        if may_print(Runner::Cargo) {
            self.cargo.read(line, cargo);
        }
        if may_print(Runner::Maven) {
            junit::read_build_output(line, java);
        }
        if jest.has_read_line && line.starts_with("Tests: ")
            || starts_with_any(line, &["      Tests  ", "# duration_ms ", "ℹ duration_ms "])
        {
            self.of_node.sessions = 0;
        }
        if starts_with_any(line, &["make[", "make: "])
            && let Some(code) = line.rsplit_once("] Error ").and_then(|(_, code)| code.parse().ok())
        {
            let agrees = self.code_of_recipe.is_none_or(|first| first == code);
            self.code_of_recipe =
                if code == 2 { self.code_of_recipe.or(Some(2)) } else { Some(if agrees { code } else { 2 }) };
        }
        // Maven also mentions tests when a script only builds with it.
        java.has_read_line = false;
        self.ends_with_summary &= line.is_empty() || starts_with_any(line.trim_start(), &AFTER_SUMMARY);
        self.ends_with_summary |= self.printed.iter().any(|it| it.has_read_line)
            || (line == "PASS" && self.go.unfinished().any(|it| it.is_recognised));
        self.errors.read(line, self.ends_with_summary);
        self.collect_progress(now);
        self.update_active(now);
    }

    fn update_active(&mut self, now: u64) {
        let [.., java] = &self.printed;
        let runners = [
            (Runner::Python, self.of_python.sessions > 0),
            (Runner::Node, self.of_node.sessions > 0),
            (Runner::Go, self.go.unfinished().any(Results::has_running)),
            (Runner::Cargo, self.cargo.is_testing()),
            (Runner::Maven, java.sessions > 0),
        ];
        if let Some((runner, since)) = self.active.take_if(|it| runners.contains(&(it.0, false)))
            && runner != Runner::Maven
            && self.test_times.len() < MOST_TIMES
        {
            self.test_times.push(since..=now);
        }
        self.active = self.active.or(runners.iter().find(|it| it.1).map(|it| (it.0, now)));
    }

    /// A hook inside the command has sent a report. It must be read before the output of the same moment.
    pub fn read_hook(&mut self, report: HookReport, now: u64) {
        let results = if report.is_node { &mut self.of_node } else { &mut self.of_python };
        // These runners pass the hooks on to the programs that their tests start.
        if matches!(self.active, Some((Runner::Go | Runner::Cargo | Runner::Maven, _))) && !results.has_running() {
            return;
        }
        results.now = now;
        report.apply(results);
        self.collect_progress(now);
        self.update_active(now);
    }

    /// Whether a file at this path may be a report. Builds copy the data of tests, which may look like one.
    #[must_use]
    pub fn may_be_report(path: &str) -> bool {
        path.ends_with(".xml") && !contains_any(path, &["classes/", "/resources/", "/testdata/", "/fixtures/"])
    }

    /// The command has written this file at this time.
    pub fn read_file(&mut self, path: &str, content: &[u8], written: u64, has_succeeded: bool) {
        if self.test_times.iter().any(|time| time.contains(&written)) {
            return;
        }
        let is_of_java = contains_any(path, &["/surefire-reports/", "/failsafe-reports/", "/build/test-results/"]);
        let results = if is_of_java { &mut self.of_java } else { &mut self.of_xml };
        let mut own = Results::default();
        own.now = written;
        junit::read(content, has_succeeded, &mut own);
        let is_temporary = !is_of_java && starts_with_any(path, &["/tmp/", "/var/tmp/", "/dev/shm/"]);
        if !(has_succeeded && is_temporary && own.has_failure()) {
            results.absorb(own, "");
        }
    }

    /// How many tests have ended while no other one was known to run.
    #[must_use]
    pub fn boundaries(&self) -> u64 {
        let hooked = self.of_python.boundaries + self.of_node.boundaries;
        let printed = self.printed.iter().chain(self.go.unfinished()).map(|it| it.boundaries);
        hooked.max(printed.sum())
    }

    /// Whether any test is known to have begun.
    #[must_use]
    pub fn has_begun(&self) -> bool {
        self.printed.iter().any(|it| it.has_started || it.has_run)
            || self.of_python.has_started
            || self.of_node.has_started
    }

    /// The command has ended. `mask` removes the secrets from a text.
    #[must_use]
    pub fn finish(mut self, now: u64, command: Invocation, mask: &dyn Fn(&str) -> String) -> Report {
        self.end_line(now);
        let [mut pytest, unittest, jest, vitest, mut node, mut go, mut cargo, java] = self.printed;
        self.pytest.finish(&mut pytest);
        self.node.finish(&mut node);
        self.go.finish(&mut go);
        self.cargo.finish(command.has_failed, &mut cargo);
        // A test of Node.js may end its process with code 0, which its runner accepts.
        let has_crashed = (self.of_python.has_running() && self.of_python.sessions > 0)
            || (self.of_node.has_running() && [&jest, &vitest, &node].iter().any(|it| it.has_failure()));
        let code_if_none = if [&pytest, &unittest, &self.of_python].iter().any(|it| it.has_found_none) { 5 } else { 1 };
        // `npm test` may go on with other checks.
        let may_go_on = !self.ends_with_summary && [&jest, &vitest, &node].iter().any(|it| it.is_recognised);
        let is_only_check = if command.is_suite {
            command.is_runner || self.ends_with_summary
        } else {
            command.is_runner && !may_go_on
        };
        let code = self.code_of_recipe.filter(|_| command.code == Some(2)).or(command.code);
        let mut sources = vec![go, cargo, java, self.of_java];
        for (hooked, printed) in [(self.of_python, vec![pytest, unittest]), (self.of_node, vec![jest, vitest, node])] {
            if !hooked.is_recognised && !hooked.has_started {
                sources.extend(printed);
            }
            sources.push(hooked);
        }
        let has_other_results = sources.iter().chain([&self.of_xml]).any(|it| it.has_run && !it.has_started);
        let mut all = Results::default();
        all.now = now;
        for source in sources {
            all.absorb(source, "");
        }
        let has_stopped_early = all.has_stopped_early || all.has_died_at_once();
        // Any runner can write XML, so its exit codes are not known.
        let other_error = self.errors.finish(&all, code.filter(|_| !self.of_xml.has_failure()));
        // A file names the same tests in another way. It is better only than output that does not list all tests.
        if self.of_xml.is_recognised && !all.has_started && (self.of_xml.has_failure() || !all.has_failure()) {
            self.of_xml.has_found_none = all.has_found_none;
            self.of_xml.has_run |= all.has_run;
            all = self.of_xml;
        }
        let skips_all = all.has_started && all.has_skipped && all.tests.iter().all(|it| it.status == Status::Skipped);
        Report {
            tests: all.tests,
            is_vacuous: (all.is_recognised && !all.has_run && is_only_check)
                || (command.is_suite && skips_all && !has_other_results),
            skipped: all.has_skipped.then_some(all.skip_reason),
            has_found_none: all.has_found_none && code == Some(code_if_none),
            has_crashed,
            has_stopped_early,
            other_error,
        }
        .masked(mask)
    }
}

/// Tests such as `rejects Bearer expired1` keep their names, which tell them apart and accept them. So the mask does
/// not get that word together with what follows it.
fn masked_name(name: &str, mask: &dyn Fn(&str) -> String) -> String {
    name.split_inclusive("Bearer ").flat_map(|part| part.split_inclusive("bearer ")).map(mask).collect()
}

impl Report {
    fn masked(mut self, mask: &dyn Fn(&str) -> String) -> Self {
        for test in &mut self.tests {
            (test.name, test.reason.message) = (masked_name(&test.name, mask), mask(&test.reason.message));
        }
        for reason in self.skipped.iter_mut().chain(&mut self.other_error) {
            reason.message = mask(&reason.message);
        }
        self
    }
}

/// How a test command has run.
#[derive(Clone, Copy, Debug, Default)]
pub struct Invocation {
    /// Whether it is a suite, and not a test of a gate.
    pub is_suite: bool,
    /// What [`is_runner`] says about it.
    pub is_runner: bool,
    /// Whether it has ended by itself, and not with code 0.
    pub has_failed: bool,
    /// Its exit code, if it has one.
    pub code: Option<i32>,
}

/// Whether these words start a test runner, and not a script or a shell line that may check more.
#[must_use]
pub fn is_runner(words: &[&str]) -> bool {
    let [program, args @ ..] = words else { return false };
    let name = program.rsplit('/').next().unwrap_or_default();
    match (name.trim_end_matches(|char: char| char.is_ascii_digit() || ".-".contains(char)), args) {
        _ if program.contains('=') => is_runner(args),
        ("sh" | "bash" | "dash", ["-c" | "-ec", line]) => {
            !line.trim().contains([';', '&', '|', '\n', '`', '('])
                && is_runner(&line.split_whitespace().collect::<Vec<_>>())
        }
        (
            "pytest" | "py.test" | "unittest" | "trial" | "twisted.trial" | "jest" | "vitest" | "gotestsum" | "jasmine"
            | "rspec",
            _,
        ) => true,
        ("uv" | "poetry" | "pipenv" | "coverage", ["run", rest @ ..]) => is_runner(rest),
        ("env" | "bundle" | "exec" | "npx" | "python" | "-m" | "-u" | "-B", _) => is_runner(args),
        ("node", _) => args.contains(&"--test") || is_runner(args),
        ("npm" | "pnpm" | "yarn" | "go" | "cargo" | "mvn" | "mvnw" | "gradle" | "gradlew" | "manage.py", _) => {
            args.contains(&"test") || args.contains(&"verify") && name.starts_with("mvn")
        }
        _ => name.ends_with(".test"),
    }
}
