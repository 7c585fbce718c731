//! Passes the output of a command to all parsers, and chooses the best source of results at its end.

use crate::cargo::Cargo;
use crate::go::Go;
use crate::hooks::HookReport;
use crate::jest::Jest;
use crate::junit;
use crate::node::Node;
use crate::pytest::Pytest;
use crate::reason::Reason;
use crate::results::{Results, TestResult};
use crate::text::{contains_any, plain};
use crate::unittest::Unittest;
use crate::vitest::Vitest;

/// How many bytes at the start of a line are read.
const LONGEST_LINE: usize = 8 << 10;

/// What a test command has shown about its tests.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// The tests that were named. Some runners name only the failed ones.
    pub tests: Vec<TestResult>,
    /// Whether a known runner was used, and has run no test.
    pub is_vacuous: bool,
    /// Why the first skipped test was skipped, if there is one.
    pub skipped: Option<Reason>,
    /// Whether a runner has said that it has found no tests, which makes it exit with an error code.
    pub has_found_none: bool,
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
    of_python: Results,
    of_node: Results,
    /// The results in the XML files of Maven and Gradle, and in other ones.
    of_java: Results,
    of_xml: Results,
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
    }

    fn end_line(&mut self, now: u64) {
        let text = plain(&String::from_utf8_lossy(&self.line));
        let line = text.trim_end();
        self.line.clear();
        self.printed.iter_mut().for_each(|results| results.now = now);
        let [pytest, unittest, jest, vitest, node, go, cargo, java] = &mut self.printed;
        self.pytest.read(line, pytest);
        self.unittest.read(line, unittest);
        self.jest.read(line, jest);
        self.vitest.read(line, vitest);
        self.node.read(line, node);
        self.go.read(line, go);
        self.cargo.read(line, cargo);
        junit::read_build_output(line, java);
    }

    /// A hook inside the command has sent a report.
    pub fn read_hook(&mut self, report: HookReport, now: u64) {
        let results = if report.is_python { &mut self.of_python } else { &mut self.of_node };
        results.now = now;
        report.apply(results);
    }

    /// Whether a file at this path may be a report. Builds copy the data of tests, which may look like one.
    #[must_use]
    pub fn may_be_report(path: &str) -> bool {
        path.ends_with(".xml") && !contains_any(path, &["classes/", "/resources/", "/testdata/", "/fixtures/"])
    }

    /// The command has written this file at this time.
    pub fn read_file(&mut self, path: &str, content: &[u8], written: u64) {
        let is_of_java = contains_any(path, &["/surefire-reports/", "/failsafe-reports/", "/build/test-results/"]);
        let results = if is_of_java { &mut self.of_java } else { &mut self.of_xml };
        results.now = written;
        junit::read(content, results);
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
    pub fn finish(mut self, now: u64, mask: &dyn Fn(&str) -> String) -> Report {
        self.end_line(now);
        let [mut pytest, unittest, jest, vitest, mut node, mut go, mut cargo, java] = self.printed;
        self.pytest.finish(&mut pytest);
        self.node.finish(&mut node);
        self.go.finish(&mut go);
        self.cargo.finish(&mut cargo);
        let mut sources = vec![go, cargo, java, self.of_java];
        for (hooked, printed) in [(self.of_python, vec![pytest, unittest]), (self.of_node, vec![jest, vitest, node])] {
            if !hooked.is_recognised && !hooked.has_started {
                sources.extend(printed);
            }
            sources.push(hooked);
        }
        let mut all = Results::default();
        all.now = now;
        for source in sources {
            all.absorb(source, "");
        }
        // A file names the same tests in another way. It is better only than output that does not list all tests.
        if self.of_xml.is_recognised && !all.has_started && (self.of_xml.has_failure() || !all.has_failure()) {
            self.of_xml.has_found_none = all.has_found_none;
            self.of_xml.has_run |= all.has_run;
            all = self.of_xml;
        }
        all.skip_reason.message = mask(&all.skip_reason.message);
        for test in &mut all.tests {
            (test.name, test.reason.message) = (mask(&test.name), mask(&test.reason.message));
        }
        Report {
            tests: all.tests,
            is_vacuous: all.is_recognised && !all.has_run,
            skipped: all.has_skipped.then_some(all.skip_reason),
            has_found_none: all.has_found_none,
        }
    }
}
