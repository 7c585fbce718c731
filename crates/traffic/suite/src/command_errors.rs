//! Finds the errors of a command that its failed tests do not explain.
//!
//! In `pytest; ./check.py`, a known failure makes pytest exit with code 1. The exit code alone then does not show
//! whether the check has failed too.

use crate::reason::Reason;
use crate::results::Results;
use crate::text::{add_line, contains_any, starts_with_any};

/// The codes with which most runners, `xargs` and Task report failed tests.
const USUAL_CODES: [i32; 3] = [1, 123, 201];

/// The starts of the lines in which runners report an error outside their tests.
const ANNOUNCEMENTS: [&str; 3] = ["Vitest caught ", "Error: Jest: Got error running global", "[ERROR] Crashed tests:"];

/// The exceptions of a script that has only started the runner, and of a server that a script stops at its end.
const CONSEQUENCES: [&str; 3] = ["CalledProcessError", "Command failed", "KeyboardInterrupt"];

#[derive(Clone, Default)]
pub(crate) struct CommandErrors {
    announced: Option<Reason>,
    /// The output from the last result or summary of a runner on.
    tail: String,
}

/// Whether the last thing in this output is the uncaught exception that has ended Node.js or Python.
fn ends_with_exception(output: &str) -> bool {
    let mut lines = output.lines().rev().filter(|line| !line.is_empty() && !starts_with_any(line, &["make", "npm "]));
    if lines.next().is_some_and(|last| last.starts_with("Node.js v")) {
        return true;
    }
    // Python goes on after an exception in a thread, a task, an exit handler or a `Deferred` of Twisted, and names
    // these above the traceback.
    let survived = ["Exception ", "future: ", "Error in ", "Unhandled error in "];
    lines.find(|line| !line.starts_with(' ')) == Some("Traceback (most recent call last):")
        && !lines.next().is_some_and(|line| starts_with_any(line, &survived))
}

impl CommandErrors {
    pub(crate) fn read(&mut self, line: &str, is_of_runner: bool) {
        if starts_with_any(line, &ANNOUNCEMENTS) {
            self.announced.get_or_insert_with(|| Reason::new(line, ""));
        }
        if is_of_runner {
            self.tail.clear();
        }
        add_line(&mut self.tail, line);
    }

    /// The error of a command with these results and this exit code. It is empty if only the code shows it.
    pub(crate) fn finish(self, results: &Results, code: Option<i32>) -> Option<Reason> {
        let exception = ends_with_exception(&self.tail).then(|| Reason::of_output(&self.tail));
        let exception = exception.filter(|it| !contains_any(&it.message, &CONSEQUENCES));
        let is_usual = |code| {
            USUAL_CODES.contains(&code) || results.exit_codes.contains(&code) || code <= results.counted_failures
        };
        let printed = self.announced.or_else(|| results.late_error.clone()).or(exception);
        printed.or_else(|| code.is_some_and(|code| !is_usual(code)).then(Reason::default))
    }
}
