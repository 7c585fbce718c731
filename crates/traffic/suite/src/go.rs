//! Reads the output of `go test` and of its test binaries, also with `-v` and `-json`.
//!
//! With `-v`, the messages of a test come before its result, and otherwise after it. A panic follows in both cases. The
//! name of the package comes last.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::reason::Reason;
use crate::results::{Change, MOST_RUNNING, Results, Status};
use crate::text::{add_line, contains_any, cut, number_at, plain, starts_with_any, without_duration};

/// The words that tell an error from a log, in lower case. A space marks the start or the end of a word.
#[rustfmt::skip]
const ERROR_WORDS: [&str; 27] = [
    "fail", "error", " err ", " err:", "want", "expect", " got ", "wrong", "missing", "mismatch", "differ", "invalid",
    "incorrect", " bad ", "broken", " lost", "leak", " left", "still", " no ", " not ", "n't ", "cannot", "unable",
    "should", "must", "!=",
];

/// The packages that have not ended. Only `-json` mixes several, and names them in advance.
#[derive(Clone, Default)]
pub(crate) struct Go(BTreeMap<String, Package>);

#[derive(Clone, Default)]
struct Package {
    /// Its name, if a line `pkg: NAME` has announced it.
    name: Option<String>,
    results: Results,
    /// The test to which messages belong.
    current: String,
    /// The messages of the tests that are running or have failed.
    messages: BTreeMap<String, String>,
    /// The errors among the messages that failed tests have printed before their results.
    errors: BTreeMap<String, Reason>,
    /// Without `-v`: the indentation and the name of the last failed test and of its parents.
    headings: Vec<(usize, String)>,
    /// The output from a panic on, and the tests that it ends.
    panic: Option<(String, Vec<String>)>,
    /// Whether nothing but messages has followed the failure of the current test.
    has_just_failed: bool,
    has_no_tests: bool,
    /// The output since a test last began or ended.
    output: String,
}

/// Splits the output of a test into its messages, each of which begins with its place.
fn split_messages(messages: &str) -> Vec<Reason> {
    let lines: Vec<&str> = messages.lines().collect();
    let has_place = |line: &&str| number_at(cut(cut(line.trim_start(), " ").0, ".go:").1).is_some();
    let mut reasons = Vec::new();
    for lines in lines.chunk_by(|_, next| !has_place(next)).filter(|lines| has_place(&lines[0])) {
        let text = lines.join("\n");
        let (place, message) = cut(&text, ": ");
        reasons.push(Reason::new(message, place));
    }
    reasons
}

/// Go prints logs and errors alike. The reason is the first error of testify, or else the first comparison,
/// preferably one that no outage explains, or else the last message.
fn reason_in(messages: &str) -> Reason {
    if let Some((_, trace)) = messages.split_once("Error Trace:") {
        return Reason::new(cut(cut(trace, "\tError:").1, "\tTest:").0, trace);
    }
    let reasons = split_messages(messages);
    let best = reasons.iter().find(|it| it.is_wrong_result()).or(reasons.iter().find(|it| it.is_comparison()));
    best.or(reasons.last()).cloned().unwrap_or_else(|| Reason::new(messages, ""))
}

/// The first message that reads like an error. A test fails with its subtest, so only the words show whether it has
/// also called `t.Error`, or just `t.Log("starting the server")`. Messages from other files are those of a logger.
fn error_in(messages: &str) -> Option<Reason> {
    if messages.contains("Error Trace:") {
        return Some(reason_in(messages));
    }
    let has_words = |it: &Reason| contains_any(&format!(" {} ", it.message.to_lowercase()), &ERROR_WORDS);
    let mut own = split_messages(messages).into_iter().filter(|it| it.place().contains("_test.go:"));
    own.find(|it| has_words(it) || it.is_comparison() || it.outage_error().is_some())
}

fn indent_of(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

fn parents_of(name: &str) -> Vec<String> {
    name.match_indices('/').map(|(end, _)| name[..end].to_owned()).collect()
}

/// Go says that a test has passed if all of its subtests were skipped.
fn skip_idle_parents(results: &mut Results) {
    let parents: BTreeSet<String> = results.tests.iter().flat_map(|test| parents_of(&test.name)).collect();
    let mut idle = parents.clone();
    for test in results.tests.iter().filter(|test| test.status != Status::Skipped && !parents.contains(&test.name)) {
        for parent in parents_of(&test.name) {
            idle.remove(&parent);
        }
    }
    for test in results.tests.iter_mut().filter(|test| test.status == Status::Passed && idle.contains(&test.name)) {
        test.status = Status::Skipped;
    }
}

/// A package has failed. Blames the test that was running, if there is just one. Returns the reason of the package's
/// own failure, if no test explains it.
fn explain_exit(results: &mut Results, output: &str, has_own_error: bool) -> Option<Reason> {
    let is_explained = results.has_failure() && !has_own_error;
    let mut running: Vec<_> = results.tests.iter_mut().filter(|test| test.status == Status::Unfinished).collect();
    // The last lines of goleak are a stack.
    let reason = output.find("goleak: ").map_or_else(|| Reason::of_output(output), |at| Reason::new(&output[at..], ""));
    match &mut running[..] {
        [] if is_explained => None,
        [test] => {
            (test.status, test.reason) = (Status::Failed, reason);
            None
        }
        _ => {
            results.tests.retain(|test| test.status != Status::Unfinished);
            Some(reason)
        }
    }
}

impl Go {
    pub(crate) fn read(&mut self, line: &str, results: &mut Results) {
        if !starts_with_any(line, &["{\"Time\":", "{\"Action\":"]) {
            self.read_text("", line, results);
        } else if let Ok(event) = serde_json::from_str::<Value>(line) {
            let field = |name: &str| event[name].as_str().unwrap_or_default();
            let is_message = field("Output").starts_with("    ") && !field("Output").trim_start().starts_with("--- ");
            if let Some(package) = self.0.get_mut(field("Package"))
                && (is_message || !package.has_just_failed)
                && !field("Test").is_empty()
            {
                field("Test").clone_into(&mut package.current);
            }
            for line in plain(field("Output")).lines() {
                self.read_text(field("Package"), line, results);
            }
        }
    }

    fn read_text(&mut self, key: &str, line: &str, results: &mut Results) {
        let name = line.split_whitespace().nth(1).unwrap_or_default();
        let is_of_test = self
            .0
            .get(key)
            .is_some_and(|it| it.results.has_running() && it.name.as_ref().is_some_and(|own| own != name));
        if !is_of_test && starts_with_any(line, &["ok  \t", "FAIL\t", "?   \t"]) {
            let mut package = self.0.remove(key).unwrap_or_default();
            let (prefix, running) = (package.prefix(key), package.results.running());
            let is_listed = package.results.has_started || package.has_no_tests || line.contains("[no test");
            if line.starts_with("ok") {
                package.pass();
            }
            let is_of_go = is_listed
                || package.name.is_some()
                || line.ends_with(" failed]")
                || number_at(cut(cut(line, "\t").1, "\t").1).is_some();
            let has_failed = is_of_go && line.starts_with("FAIL");
            results.summarise(!is_listed && !has_failed, false);
            let has_own_error = package.has_own_error();
            let output = std::mem::take(&mut package.output);
            let mut own = package.into_results();
            if has_failed && let Some(reason) = explain_exit(&mut own, &output, has_own_error) {
                results.fail_without_running(name, reason);
            }
            // A panic or an exit ends tests without a line of their own.
            let failed = own.tests.iter().filter(|test| test.status == Status::Failed).cloned();
            for change in failed.map(Change::End).chain(running.into_iter().map(Change::Stop)) {
                results.note(change, &prefix);
            }
            results.absorb(own, &format!("{name}."));
        } else if self.0.len() < MOST_RUNNING {
            let package = self.0.entry(key.to_owned()).or_default();
            package.results.now = results.now;
            package.read(line);
            for change in std::mem::take(&mut package.results.changes) {
                results.note(change, &package.prefix(key));
            }
            results.has_started |= package.results.has_started;
        }
    }

    /// The reason that has been printed after the failure of a test, in a package that has not ended.
    pub(crate) fn late_reason(&self, test: &str) -> Option<Reason> {
        self.0.iter().find_map(|(key, package)| {
            let name = test.strip_prefix(&package.prefix(key))?;
            match package.panic.as_ref().filter(|(_, ended)| ended.iter().any(|it| it == name)) {
                Some((panic, _)) => Some(Reason::new(cut(panic, "\n").0, panic)),
                None => package.messages.get(name).map(|messages| reason_in(messages)),
            }
        })
    }

    /// The results so far of the packages that have not ended.
    pub(crate) fn unfinished(&self) -> impl Iterator<Item = &Results> {
        self.0.values().map(|package| &package.results)
    }

    pub(crate) fn finish(self, results: &mut Results) {
        for (key, package) in self.0 {
            let prefix = package.prefix(&key);
            results.absorb(package.into_results(), &prefix);
        }
        // A test binary exits with this code after a panic.
        results.exit_codes.extend(results.has_failure().then_some(2));
    }
}

impl Package {
    /// What stands before the names of its tests, as far as that is known before its last line.
    fn prefix(&self, key: &str) -> String {
        let name = self.name.as_deref().unwrap_or(key);
        if name.is_empty() { String::new() } else { format!("{name}.") }
    }

    fn read(&mut self, line: &str) {
        if starts_with_any(line.trim_start(), &["=== ", "--- "]) {
            self.output.clear();
        } else if !["PASS", "FAIL"].contains(&line) && !line.starts_with("pkg: ") {
            add_line(&mut self.output, line);
        }
        // A test may have printed something without a line feed.
        let (verdict, rest) = line.rsplit_once("--- ").map_or(("", ""), |(_, result)| cut(result, ": "));
        if let Some((verb @ ("RUN" | "CONT" | "NAME" | "PAUSE"), name)) =
            line.strip_prefix("=== ").map(|it| cut(it, " "))
        {
            (self.current, self.panic, self.has_just_failed) = (name.trim().to_owned(), None, false);
            match verb {
                "PAUSE" => self.results.stop(&self.current),
                "NAME" => {}
                _ => self.results.start(&self.current),
            }
        } else if ["PASS", "FAIL", "SKIP"].contains(&verdict) && rest.ends_with("s)") {
            self.end_test(without_duration(rest), verdict);
            self.headings.retain(|(indent, _)| *indent < indent_of(line));
            self.headings.push((indent_of(line), self.current.clone()));
        } else if line == "testing: warning: no tests to run" {
            self.has_no_tests = true;
            self.results.summarise(false, false);
        } else if let Some(name) = line.strip_prefix("pkg: ").filter(|_| !self.results.has_running()) {
            self.name.get_or_insert_with(|| name.to_owned());
        } else if line == "PASS" {
            self.panic = None;
            self.results.has_run |= !self.results.has_started && !std::mem::take(&mut self.has_no_tests);
            self.has_no_tests = !self.results.has_run;
        } else if let Some((text, _)) = &mut self.panic {
            add_line(text, line);
        } else if starts_with_any(line, &["panic: ", "fatal error: "]) {
            let is_reported = self.has_just_failed && line.contains(" [recovered");
            let tests = if is_reported { vec![self.current.clone()] } else { self.results.innermost_running() };
            self.panic = Some((format!("{}\n", cut(line, " [recovered").0), tests));
        } else if (line.starts_with("    ") || self.current.starts_with("Example"))
            && !self.current.is_empty()
            && self.messages.len() < MOST_RUNNING
        {
            self.add_message(line);
        }
    }

    fn add_message(&mut self, line: &str) {
        // Without `-v`, only the indentation shows that a message after those of a subtest belongs to its parent.
        if !self.results.has_started {
            self.headings.retain(|(indent, _)| *indent < indent_of(line));
            if let Some((_, test)) = self.headings.last() {
                self.current.clone_from(test);
            }
        }
        add_line(self.messages.entry(self.current.clone()).or_default(), line);
    }

    /// Whether a goroutine has panicked outside any test, or `TestMain` has exited with a code of its own.
    fn has_own_error(&self) -> bool {
        // A binary that goes on to print `FAIL` has not died, so one of its tests has only printed the panic.
        let is_fatal = |text: &str| !contains_any(text, &["\trunning tests:\n", "\nFAIL\n"]);
        let code = self.output.lines().last().and_then(|line| number_at(line.strip_prefix("exit status ")?));
        self.panic.as_ref().is_some_and(|(text, ended)| ended.is_empty() && is_fatal(text)) || code > Some(2)
    }

    fn end_test(&mut self, name: &str, verdict: &str) {
        // After a panic, `-test.v=test2json` reports a subtest before its parents.
        let is_parent = self.current.strip_prefix(name).is_some_and(|rest| rest.starts_with('/'));
        if !(is_parent && self.has_just_failed) {
            name.clone_into(&mut self.current);
        }
        (self.panic, self.has_just_failed) = (None, verdict == "FAIL");
        if self.has_just_failed {
            // With `-count`, the test runs again, and its messages then are not those of this failure.
            let messages = self.messages.remove(name).unwrap_or_default();
            if let Some(error) = error_in(&messages).filter(|_| self.errors.len() < MOST_RUNNING) {
                self.errors.entry(name.to_owned()).or_insert(error);
            }
            return self.results.end(name, Status::Failed, reason_in(&messages));
        }
        let messages = self.messages.remove(name).filter(|_| verdict == "SKIP").unwrap_or_default();
        self.results.end(name, if verdict == "SKIP" { Status::Skipped } else { Status::Passed }, reason_in(&messages));
    }

    /// The package has passed, so any failure in its output was printed by one of its tests.
    fn pass(&mut self) {
        let mut all = Results::default();
        all.absorb(std::mem::take(&mut self.results), "");
        self.panic = None;
        for test in all.tests.into_iter().filter(|test| test.status <= Status::Passed) {
            self.results.add(test);
        }
    }

    fn into_results(mut self) -> Results {
        let (panic, mut ended) = self.panic.unwrap_or_default();
        let (message, running) = cut(cut(&panic, "\n\n").0, "\trunning tests:\n");
        if !running.is_empty() {
            ended = running.lines().map(|line| without_duration(line.trim()).to_owned()).collect();
        }
        let of_panic = Reason::new(cut(message, "\n").0, if running.is_empty() { &panic } else { "" });
        for name in &ended {
            self.results.end(name, Status::Failed, Reason::default());
        }
        let mut parents = BTreeSet::new();
        for test in self.results.tests.iter_mut().filter(|test| test.status == Status::Failed) {
            parents.extend(parents_of(&test.name));
            if ended.contains(&test.name) {
                test.reason = of_panic.clone();
            } else if let Some(messages) = self.messages.get(&test.name).filter(|_| test.reason.is_empty()) {
                test.reason = reason_in(messages);
            }
        }
        // The failure of a subtest is not a further failure of its parent, unless that has a panic or an error too.
        let interrupted: BTreeSet<String> = ended.iter().flat_map(|name| parents_of(name)).collect();
        let mut inherited = BTreeSet::new();
        for test in self.results.tests.iter_mut().filter(|it| it.status == Status::Failed && parents.contains(&it.name))
        {
            let has_panicked = ended.contains(&test.name) && !interrupted.contains(&test.name);
            match self.errors.remove(&test.name).or_else(|| error_in(self.messages.get(&test.name)?)) {
                _ if has_panicked => {}
                Some(error) => test.reason = error,
                None => _ = inherited.insert(test.name.clone()),
            }
        }
        let mut all = Results::default();
        all.now = self.results.now;
        all.absorb(self.results, "");
        skip_idle_parents(&mut all);
        // A panic interrupts all other tests.
        all.tests
            .retain(|test| !inherited.contains(&test.name) && (ended.is_empty() || test.status != Status::Unfinished));
        all
    }
}
