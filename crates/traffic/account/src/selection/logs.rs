//! Selects the exits, the log lines and the facts that the passing run lacks.

use seedstorm_base::time::Span;

use super::{Ranks, Selection};
use crate::blame::{AFTERMATH, distance};
use crate::difference::Difference;
use crate::entry::{Entry, Kind, Topic};
use crate::outline::Table;
use crate::values::pattern;

/// For how long before an exit, and after a failed test, the lines of a log belong to it.
const DYING: Span = Span::ms(20);
/// An ordinary log line that comes this long after the end of the passing run is probably from a timer.
const MUCH_LATER: Span = Span::secs(60);
/// How many of the innermost frames of a logged stack are quoted.
const INNER_FRAMES: usize = 2;
/// How many of the errors during a test are quoted.
const QUOTED_ERRORS: usize = 3;
/// Parts of the frames of runtimes and their libraries.
#[rustfmt::skip]
const RUNTIMES: [&str; 12] = [
    "/src/runtime/", "/src/net/", "/pkg/mod/", "node:", "node_modules/", "java.base/", "/lib/python", "-packages/",
    "/gems/", "/vendor/", "/rustc/", "/.cargo/",
];
/// The starts of the lines that only introduce a stack.
const HEADINGS: [&str; 6] = [
    "Traceback",
    "During handling of",
    "The above exception",
    "Exception occurred during",
    "goroutine ",
    "stack backtrace",
];
/// Parts of the lines that report trouble or a change of roles, in lower case.
#[rustfmt::skip]
const WARNINGS: [&str; 23] = [
    "warn", "error", "fail", "timeout", "timed out", "lost", "refus", "corrupt", "truncat", "invalid", "cannot",
    "unable", "retry", "reconnect", "disconnect", "expired", "discard", "leader", "elected", "switch", "resync",
    "[wrn]", "[err]",
];

/// Whether a log line says something, unlike a frame of a stack or a rule.
pub(super) fn is_message(entry: &Entry) -> bool {
    let text = entry.text.trim_start();
    let is_indented = entry.text.starts_with("  ") || entry.text.starts_with('\t');
    let names_error = text.split_once(": ").is_some_and(|(name, _)| !name.contains(' ') && entry.is_bad);
    let is_go_frame =
        text.ends_with(')') && text.split_once('(').is_some_and(|it| it.0.contains('.') && !it.0.contains(' '));
    (!is_indented || names_error)
        && !is_go_frame
        && text.contains(char::is_alphanumeric)
        && !HEADINGS.iter().any(|it| text.starts_with(it))
}

/// Whether a log line is the message of an error. Structured logs and nginx write its level in lower case.
fn reports_error(entry: &Entry) -> bool {
    let levels = ["[error]", "level=error", "\"error\"", "[ERR]", "CRITICAL"];
    is_message(entry) && (entry.is_bad || levels.iter().any(|level| entry.text.contains(level)))
}

/// Whether an entry is a line of a stack that names a line of the program's own source.
fn is_frame(entry: &Entry) -> bool {
    let has_line =
        |mark: &str| entry.text.split(mark).skip(1).any(|rest| rest.starts_with(|it: char| it.is_ascii_digit()));
    entry.kind == Kind::Log
        && entry.text.starts_with([' ', '\t'])
        && (has_line(":") || has_line("\", line "))
        && !RUNTIMES.iter().any(|name| entry.text.contains(name))
}

impl Selection<'_> {
    /// Whether the passing run lacks an entry. If no run has passed: whether it is the first of its shape.
    fn is_new(&self, index: usize) -> bool {
        let (entry, place) = (&self.of.run.entries[index], self.of.run.places[index]);
        match &self.of.passing {
            Some(passing) if entry.kind == Kind::Fact => passing.count(place.content) == 0,
            Some(passing) => passing.count(place.shape) == 0 || entry.is_bad && self.of.pairs.usual[index].is_none(),
            None => self.of.run.first.get(&place.shape) == Some(&index),
        }
    }

    /// Whether a log line is a part of the verdict, or of the report of a test runner.
    pub(super) fn is_in_verdict(&self, entry: &Entry) -> bool {
        let (evidence, line) = (&self.of.violation.evidence, entry.text.trim());
        let is_last = |ended| entry.at + Span::ms(1) >= ended;
        match self.of.test.filter(|test| entry.node == Some(test.node)) {
            Some(test) if !test.is_exact || test.ended.is_some_and(is_last) => true,
            Some(test) if test.name.as_ref().is_some_and(|name| line.contains(name)) => true,
            _ => entry.at + DYING >= self.of.end && evidence.details().any(|(_, value)| value.contains(line)),
        }
    }

    /// Whether an entry has happened while its node was serving a request that has failed or got another answer.
    fn is_in_bad_request(&self, index: usize) -> bool {
        let difference = self.of.run.places[index].parent.and_then(|it| *self.of.differences.get(it)?);
        matches!(difference, Some(Difference::Answer { .. } | Difference::Failed))
    }

    pub(super) fn add_exits(&mut self) {
        let (of, entries) = (self.of, self.entries);
        let exits = self.select(&|it, entry| {
            entry.topic == Topic::Exit && of.pairs.usual[it].is_none() && (entry.is_bad || of.passing.is_some())
        });
        self.add_distinct(&exits, Difference::Exit, Ranks(1, 5));
        for &crash in exits.iter().rev().filter(|&&it| !entries[it].details.is_empty()).take(2) {
            self.add(crash, Difference::Exit, 0);
        }
        // When a program ends, its children end too.
        let is_alone = |index: usize| {
            let counts = |it: &&Entry| it.kind != Kind::Data;
            let before = entries[..index].iter().rev().filter(counts).take(50);
            !before.chain(entries[index..].iter().filter(counts).take(50)).any(|it| {
                matches!(it.topic, Topic::Down | Topic::Exit)
                    && it.node == entries[index].node
                    && it.at.0.abs_diff(entries[index].at.0) < Span::ms(1).0
            })
        };
        let children = self.select(&|it, entry| entry.topic == Topic::ChildExit && self.is_new(it) && is_alone(it));
        let is_telling = |&it: &usize| self.is_in_bad_request(it) || of.passing.is_some() && !of.run.is_of_test(it);
        let (telling, others): (Vec<usize>, Vec<usize>) = children.into_iter().partition(is_telling);
        self.add_distinct(&telling, Difference::Exit, Ranks(3, 5));
        // The binary of a failed test exits with an error, which says nothing new.
        let is_named = of.test.is_some_and(|test| test.name.is_some());
        self.add_distinct(&others, Difference::Exit, Ranks(if is_named { super::ASIDE } else { 15 }, 5));
        let points = self.select(&|it, entry| entry.topic == Topic::FaultPoint && of.pairs.usual[it].is_none());
        self.add_distinct(&points, Difference::New, Ranks(6, 3));
        if let Some(&exit) = exits.last().filter(|&&it| entries[it].is_bad) {
            self.add_last_words(exit);
        }
    }

    /// Adds the last error and failed request of a program that has ended, and the innermost frames of its own code.
    fn add_last_words(&mut self, exit: usize) {
        let (entries, end) = (self.entries, &self.entries[exit]);
        let last = self.select(&|it, entry| {
            it < exit && entry.kind == Kind::Log && entry.node == end.node && entry.at + DYING >= end.at
        });
        let aside = if self.is_central(exit) || end.at + DYING >= self.of.end { 0 } else { super::ASIDE };
        let mut messages = last.iter().rev().filter(|&&it| is_message(&entries[it]));
        if let Some(&error) =
            messages.clone().find(|&&it| entries[it].is_bad).or(messages.next().filter(|&&it| self.is_new(it)))
            && !self.is_in_verdict(&entries[error])
        {
            self.add(error, Difference::New, aside + if self.of.has_clients { 2 } else { 5 });
        }
        // Even a poll matters if the program has ended because it failed.
        let failed = self.select(&|it, entry| {
            entry.exchange.is_some()
                && entry.node == end.node
                && self.of.differences[it].is_some()
                && entry.is_bad
                && entry.until.is_some_and(|until| until <= end.at && until + DYING >= end.at)
        });
        if let Some(&request) = failed.last() {
            self.add(request, Difference::Context, 2 + aside);
        }
        for (frame, rank) in self.own_frames(last).into_iter().zip([6, 12]) {
            self.add(frame, Difference::Context, rank + aside);
        }
    }

    /// Those of these lines that are frames of the program's own code, from the innermost on.
    fn own_frames(&self, mut lines: Vec<usize>) -> Vec<usize> {
        let entries = &self.of.run.entries;
        lines.retain(|&it| is_frame(&entries[it]));
        // Python prints the innermost frame last, and others print it first.
        if lines.first().is_some_and(|&it| entries[it].text.contains("File \"")) {
            lines.reverse();
        }
        lines
    }

    /// What a service has logged after a blamed fault has broken its call: the first and the last of these errors, and
    /// the frames in which the error was raised and caught. They lead to the code that has mishandled it.
    fn log_of_caller(&self, errors: &[usize]) -> Vec<usize> {
        let entries = &self.of.run.entries;
        let calls = self.blamed.iter().flat_map(|fault| &fault.interrupted).map(|&it| &entries[it]);
        let is_of_caller = |&&it: &&usize| {
            let precedes = |call: &Entry| call.node == entries[it].node && call.at <= entries[it].at;
            self.is_central(it) && !self.of.run.is_of_test(it) && calls.clone().any(precedes)
        };
        let Some(&first) = errors.iter().find(is_of_caller).filter(|_| !self.of.has_clients) else { return Vec::new() };
        let is_near = |&it: &usize| {
            entries[it].node == entries[first].node && entries[it].at.0.abs_diff(entries[first].at.0) <= DYING.0
        };
        // SQLAlchemy follows an exception with a link about "this error".
        let is_exception = |&it: &usize| entries[it].text.split_once(": ").is_some_and(|(name, _)| !name.contains(' '));
        let last = errors.iter().copied().filter(is_near).rfind(is_exception).filter(|&last| last != first);
        let mut frames = self.own_frames((0..entries.len()).filter(is_near).collect());
        if frames.len() > INNER_FRAMES {
            frames.drain(INNER_FRAMES..frames.len() - 1);
        }
        [first].into_iter().chain(last).chain(frames).collect()
    }

    /// Quotes the errors that services have logged during the failed test, unless a passing run has them too. Of many,
    /// it takes the first, which is often the root, and the last ones, which are closest to the failure.
    pub(super) fn quote_errors_during_test(&mut self) {
        let Some(test) = self.of.test else { return };
        let during = test.began..=test.ended.unwrap_or(self.of.end) + DYING;
        let mut seen = Table::new();
        let is_quoted = |&index: &usize| {
            let entry = &self.of.run.entries[index];
            entry.kind == Kind::Log
                && during.contains(&entry.at)
                && reports_error(entry)
                && !self.of.run.is_of_test(index)
                && (self.of.passing.is_none() || self.is_new(index))
                && seen.insert(pattern(&entry.text), index).is_none()
        };
        let mut errors: Vec<usize> = (0..self.of.run.entries.len()).filter(is_quoted).collect();
        if errors.len() > QUOTED_ERRORS {
            errors.drain(1..=errors.len() - QUOTED_ERRORS);
        }
        self.logged = errors;
    }

    pub(super) fn add_logs(&mut self) {
        let (mut errors, mut within, mut warnings, mut others) = (vec![], vec![], vec![], vec![]);
        let boots = self.select(&|_, entry| entry.topic == Topic::Boot);
        // A server may log an exception after it has sent its answer.
        let all = self.of.run.entries.iter().enumerate().take_while(|(_, entry)| entry.at <= self.of.end + DYING);
        for (index, entry) in all.filter(|(_, entry)| matches!(entry.kind, Kind::Log | Kind::Fact)) {
            let is_late = index >= self.entries.len() && !entry.is_bad;
            // A line of the start-up is news if it comes again, as when a replica copies all data once more.
            let shape = self.of.run.places[index].shape;
            let is_again = self.of.passing.as_ref().is_some_and(|it| it.count(shape) == 1)
                && self.of.pairs.usual[index].is_none()
                && !boots.iter().any(|&it| it < index && self.entries[it].node == entry.node);
            if is_late || !(is_again || self.is_new(index)) || !is_message(entry) || self.is_in_verdict(entry) {
                continue;
            }
            let text = entry.text.to_ascii_lowercase();
            if entry.is_bad {
                errors.push(index);
            } else if self.is_in_bad_request(index) {
                within.push(index);
            } else if self.of.passing.is_none() && !self.of.is_in_test(index) {
                // Every line of a start-up is the first of its shape.
            } else if entry.kind == Kind::Fact || WARNINGS.iter().any(|word| text.contains(word)) {
                warnings.push(index);
            } else if self.of.passing.is_some() {
                others.push(index);
            }
        }
        // A fact comes from a line of the log, so what a node says at its violation often is the reason.
        let is_final = |&&it: &&usize| {
            let entry = &self.of.run.entries[it];
            entry.kind == Kind::Log
                && entry.at == self.of.end
                && entry.node.is_some_and(|it| self.of.violation.evidence.nodes.contains(&it))
        };
        if let Some(&line) = [&errors, &warnings, &others].iter().find_map(|all| all.iter().rfind(is_final))
            && self.of.test.is_none()
        {
            self.add(line, Difference::New, 1);
        }
        self.logged = self.log_of_caller(&errors);
        // Of a chain of exceptions, the first is the root and the last is what the program has seen.
        if let Some(last) = errors.iter().rposition(|&it| self.is_central(it)).filter(|&last| last > 1) {
            errors[1..=last].rotate_right(1);
        }
        // One event often causes several lines at once, and the same line on several nodes.
        warnings.dedup_by_key(|it| (self.entries[*it].kind, self.entries[*it].node, self.entries[*it].at));
        let mut seen = Table::new();
        warnings.retain(|&it| {
            self.entries[it].kind == Kind::Fact
                || !self.is_central(it)
                || seen.insert(pattern(&self.entries[it].text), it).is_none()
        });
        self.add_distinct(&errors, Difference::New, Ranks(3, 4));
        self.add_distinct(&within, Difference::New, Ranks(4, 4));
        self.add_distinct(&warnings, Difference::New, if self.of.has_clients { Ranks(5, 1) } else { Ranks(6, 3) });
        let (periodic, others): (Vec<usize>, Vec<usize>) = others.into_iter().partition(|&it| self.may_be_periodic(it));
        self.add_distinct(&others, Difference::New, Ranks(10, 3));
        self.add_distinct(&periodic, Difference::New, Ranks(super::ASIDE, 3));
    }

    /// Whether the passing run may lack a line only because it was shorter, as with a database's periodic checkpoint.
    fn may_be_periodic(&self, index: usize) -> bool {
        let entry = &self.of.run.entries[index];
        self.of.usual().entries.last().is_some_and(|last| entry.at > last.at + MUCH_LATER)
            && self.of.run.places[index].parent.is_none()
            && self.disturbances.iter().all(|&fault| distance(&self.entries[fault], entry) > AFTERMATH)
    }
}
