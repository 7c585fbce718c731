//! Finds out from a program's output which assertion or error has made it fail.
//!
//! If a test runner has printed the output, only the report of the first failed test counts, because later failures
//! often follow from it. The error in that report is identified by its type and by its place in the user's own code.
//! Its message counts only if there is no such place, and then without numbers, ids and quoted values.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use regex_lite::{Captures, Regex};
use seedstorm_base::credentials::Known;
use serde::{Deserialize, Serialize};

use super::hidden::{agree, reduced};

/// Matches colour codes, carriage returns, and the lines in which a program reports its assertions to seedstorm.
const NOISE: &str = r#"(?m)\x1b\[[\d;]*[A-Za-z]|\r|^\{ ?"(?:seedstorm"|antithesis_).*"#;

/// The lines that begin the report of a failed test. The name excludes parameters and Go's subtests.
const HEADINGS: [&str; 7] = [
    r"(?m)^(?:FAIL|ERROR): (?<name>\w+ \([\w.]+\))",    // unittest
    r"(?m)^_+ (?<name>[A-Za-z][\w. ]*)(?:\[.*\])? _+$", // pytest
    r"(?m)^(?:FAILED|ERROR) \S+?::(?<name>[\w:]+)",     // pytest's summary, if the reports are cut off
    r"(?m)^--- FAIL: (?<name>[^/\s]+)",                 // go test
    r"(?m)^---- (?<name>\S+) stdout ----",              // cargo test
    r"(?m)^ *not ok \d+ (?:- )?(?<name>.*)",            // TAP, as from node --test
    r"(?m)^ *✖ (?<name>.*) \([\d.]+ms\)",               // node --test in a terminal
];

/// How a language or a test runner reports an error.
struct Format {
    /// Matches the report, with the optional groups `error`, `message` and `stack`. The last match counts.
    /// The group `continued` matches if the program has printed more, and so may have handled the error.
    report: &'static str,
    /// Matches a frame, with the groups `file` and `line`, and optionally `function` and `code`.
    frame: &'static str,
    is_innermost_first: bool,
}

/// A frame such as `at main (/app/test.js:2:25)` or `src/lib.rs:3:5`.
const FRAME: &str =
    r"(?m)^.*?(?:(?<function>[\w$./<>]+) ?\()?(?<file>[^\s()]+?):(?<line>\d+(?::\d+)?)\)?(?: \{| \+0x\w+)?$";

impl Format {
    const fn new(report: &'static str) -> Self {
        Self { report, frame: FRAME, is_innermost_first: true }
    }
}

/// The first format that matches is used.
const FORMATS: [Format; 9] = [
    // pytest
    Format {
        report: r"(?m)\A(?<stack>(?s:.*)^[^E].*\nE   +(?:(?<error>[\w.]+)(?::|$))? ?(?<message>.*)(?s:.*))",
        frame: r"(?m)(?:^> +(?<code>.*)\n(?:.*\n)*?)?^(?<file>\S+\.py):(?<line>\d+): ?(?:in (?<function>.*))?",
        is_innermost_first: false,
    },
    // Python
    Format {
        report: concat!(
            r"(?m)(?<stack>^  File .*\n(?:  .*\n)*)(?<error>[\w.]+):? ?(?<message>.*)",
            // The errors of database drivers have further lines.
            r"(?:\n(?:[ \t].*|(?:DETAIL|HINT|CONTEXT|QUERY|LINE \d+):.*|Multiple connection attempts .*|- host.*|",
            r"(?:\[SQL: (?s:.*?))?^\(Background .*)?$)*",
            r"(?<continued>\n\S)?",
        ),
        frame: r#"File "(?<file>.*)", line (?<line>\d+), in (?<function>.*)(?:\n    (?<code>.*))?"#,
        is_innermost_first: false,
    },
    // Rust. The first panic counts, because threads that wait for the first one panic too.
    Format::new(r"panicked at (?<stack>.+?:\d+:\d+):?\s?(?<message>.*)(?s:.*)"),
    // A panic in Go
    Format::new(r"(?m)^panic: (?<message>.*)(?<stack>(?s:.*))"),
    // go test
    Format::new(r"(?m)^ +(?<stack>\w+\.go:\d+): ?(?<message>.*)"),
    // TAP from node --test
    Format::new(r"(?m)^ +error: (?:\|-\n)?'?(?<message>.*?)'?\n(?s:.*?) code: '(?<error>\w+)'(?<stack>(?s:.*))"),
    // Java and JavaScript
    Format::new(concat!(
        r#"(?m)^ *(?:Exception in thread ".*" )?(?<error>[\w.$]*(?:Error|Exception|Failure))\b[^:\n]*:? ?"#,
        r"(?<message>.*)\n(?:.*\n)*?(?<stack>(?:[ \t]+at .*\n?)+)",
    )),
    // Rust's `assert_eq!`, if the line with its place has been cut off
    Format::new(r"(?m)^assertion `left .= right` (?<message>failed.*)"),
    // A final error whose stack has been removed
    Format::new(concat!(
        r#"(?m)^(?:Exception in thread ".*" )?(?<error>[\w.$]*(?:Error|Exception|\.errors\.\w+))(?: \[\w+\])?"#,
        r"(?:: (?<message>.*))?(?:\n(?:DETAIL:|HINT:|CONTEXT:|\(Background |Caused by: |Node\.js v).*)*\s*\z",
    )),
];

/// Matches the function or the file of a frame that belongs to a runtime, a test framework or a dependency.
const LIBRARY: &str = concat!(
    r"/lib/python|-packages/|<frozen |node:|node_modules/|/src/(?:runtime|testing)/.*\.go$|/pkg/mod/|",
    r"^(?:javax?|jdk|sun|junit|org\.(?:junit|opentest4j|assertj|hamcrest|testng))\.",
);

/// Matches the start of the path of a Rust dependency, which differs between machines and compilers.
const CARGO_DIRECTORY: &str = r"^.*/(?:registry/src/[^/]+|git/checkouts|rustc/[^/]+)/";

/// Matches the names of functions that check a condition for their callers, such as `check(ok, message)`.
const ASSERTION_FUNCTION: &str = r"(?i)(?:^|\.)_?(?:check|verify|require|ensure|must|fail|die|assert\w*|expect\w*)$";

/// Matches the types of errors that say no more than that an assertion has failed.
const ASSERTION_ERROR: &str = r"(?i)assert|^Failed$|ComparisonFailure|ERR_TEST_FAILURE";

/// Matches what may differ between two occurrences of one message.
const VALUES: &str = concat!(
    r#"\B'[^']*'|\bb'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|\{.*\}|"#, // quoted values and collections
    r"\S*[\d/]\S*|\b[0-9a-f]{6,}\b|\w+=\S*|\S*\.\.\.$|", // numbers, paths, ids, settings, a word that is cut off
    r"\b(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun) \w{3}\b",        // the output of `date`
);

/// The maximum number of characters that are kept of a message, and of a line of code.
const LONGEST_TEXT: usize = 200;

/// The assertion or error that has made a program fail. Cases are equal if they are the same one in the same code.
#[derive(Clone, Debug, Default, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TestCase {
    /// The name of the test. It is empty for an unexpected error at a known place, which may fail any test.
    test: String,
    /// The type of the error. It is empty for an assertion.
    error: String,
    /// The innermost frame of the user's code. If that is an assertion function, its caller follows.
    frames: Vec<Frame>,
    /// The message, without its values.
    message: String,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Frame {
    /// The name of the file. In the output of a program, its directory does not count.
    file: String,
    /// The number of the line, and of the column if that is known.
    line: String,
    /// The text of the line, if the output has it.
    code: String,
}

impl TestCase {
    /// Finds the failure in the end of a failed test command's output. If no known format of an error matches, the last
    /// line is taken as its message. Returns `None` if the output has no words.
    #[must_use]
    pub fn in_output(output: &str) -> Option<Self> {
        let output = regex(NOISE).replace_all(output, "");
        let (test, report) = first_failed_test(&output).unwrap_or(("", &output));
        let Some(case) = Self::of_error(report, !test.is_empty()) else {
            // A test runner ends with a summary, which says nothing about the error.
            let last_line = report.lines().rev().map(without_values).find(|words| !words.is_empty());
            let message = if test.is_empty() { last_line? } else { String::new() };
            return Some(Self { test: test.to_owned(), message, ..Self::default() });
        };
        let may_fail_any_test = !case.error.is_empty() && !case.frames.is_empty();
        Some(if may_fail_any_test { case } else { Self { test: test.to_owned(), ..case } })
    }

    /// The panic in a text such as `panicked at src/log.rs:10:5`, whose message follows.
    pub(super) fn of_panic(text: &str) -> Option<Self> {
        let panic = regex(r"panicked at (?<file>.+?):(?<line>\d+:\d+):?\s?(?<message>.*)").captures(text)?;
        let frame = Frame {
            file: regex(CARGO_DIRECTORY).replace(group(&panic, "file"), "").into_owned(),
            line: group(&panic, "line").to_owned(),
            code: String::new(),
        };
        Some(Self { frames: vec![frame], message: without_values(group(&panic, "message")), ..Self::default() })
    }

    /// Finds an error in one of the known formats. `is_reported` says that a test runner has given the text as the
    /// reason of a failure. Otherwise, an exception that more output follows may have been handled.
    pub(super) fn of_error(text: &str, is_reported: bool) -> Option<Self> {
        FORMATS.iter().find_map(|format| {
            let report = regex(format.report).captures_iter(text).last()?;
            let error = group(&report, "error");
            let is_assertion = regex(ASSERTION_ERROR).is_match(error);
            if !is_reported && !is_assertion && report.name("continued").is_some() {
                return None;
            }
            Some(Self {
                test: String::new(),
                error: if is_assertion { "" } else { error }.to_owned(),
                frames: own_frames(group(&report, "stack"), format),
                message: reduced(group(&report, "message"), without_values),
            })
        })
    }

    /// Replaces the credentials in its message and in its lines of code.
    pub fn hide(&mut self, known: &Known) {
        self.message = known.hide_words(&self.message);
        for frame in &mut self.frames {
            frame.code = known.hide(&frame.code);
        }
    }

    /// Whether `now` may be this case in code that has been edited since, so that its lines have moved.
    pub(super) fn recurs_as(&self, now: &Self) -> bool {
        let is_same_place = |(old, new): (&Frame, &Frame)| {
            let is_recognized = !old.code.is_empty() || old.line == new.line || agree(&self.message, &now.message);
            old.file == new.file && agree(&old.code, &new.code) && is_recognized
        };
        self.test == now.test
            && self.error == now.error
            && self.frames.is_empty() == now.frames.is_empty()
            && (!self.frames.is_empty() || agree(&self.message, &now.message))
            && self.frames.iter().zip(&now.frames).all(is_same_place)
    }

    /// The message if there is nothing better to go by. Even its words can vary between seeds.
    fn decisive_message(&self) -> Option<&str> {
        self.frames.is_empty().then_some(&self.message)
    }
}

impl Ord for TestCase {
    fn cmp(&self, other: &Self) -> Ordering {
        let own = (&self.test, &self.error, &self.frames, self.decisive_message());
        own.cmp(&(&other.test, &other.error, &other.frames, other.decisive_message()))
    }
}

impl PartialOrd for TestCase {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for TestCase {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

/// The name and the report of the first failed test.
fn first_failed_test(output: &str) -> Option<(&str, &str)> {
    HEADINGS.iter().find_map(|pattern| {
        let pattern = regex(pattern);
        let heading = pattern.captures(output)?;
        let (name, line) = (group(&heading, "name"), heading.get(0)?);
        let end = pattern.find_at(output, line.end()).map_or(output.len(), |next| next.start());
        // `go test -v` prints the messages of a test before its result.
        let start = output[..line.start()].rfind(&format!("=== RUN   {name}\n"));
        let report = match start {
            Some(start) if !output[line.end()..end].contains("\npanic: ") => &output[start..line.start()],
            _ => &output[line.end()..end],
        };
        Some((name, report))
    })
}

fn own_frames(stack: &str, format: &Format) -> Vec<Frame> {
    let (library, assertion_function) = (regex(LIBRARY), regex(ASSERTION_FUNCTION));
    let mut all: Vec<Captures<'_>> = regex(format.frame).captures_iter(stack).collect();
    if !format.is_innermost_first {
        all.reverse();
    }
    let mut frames = Vec::new();
    for frame in all {
        let (function, path) = (group(&frame, "function"), group(&frame, "file"));
        if library.is_match(function) || library.is_match(path) {
            continue;
        }
        frames.push(Frame {
            file: path.rsplit('/').next().unwrap_or(path).to_owned(),
            line: group(&frame, "line").to_owned(),
            code: group(&frame, "code").trim().chars().take(LONGEST_TEXT).collect(),
        });
        if !assertion_function.is_match(function) {
            break;
        }
    }
    frames
}

/// The words of a message that are the same each time it is printed.
fn without_values(message: &str) -> String {
    // In a line of JSON, the message itself is quoted.
    let field = regex(r#"^\{.*?"(?:error|message|msg)": ?"(?<text>(?:[^"\\]|\\.)*)""#).captures(message);
    let text = regex(VALUES).replace_all(field.as_ref().map_or(message, |field| group(field, "text")), " ");
    let words: Vec<&str> = text.split(|char: char| !char.is_alphabetic()).filter(|word| !word.is_empty()).collect();
    words.join(" ").chars().take(LONGEST_TEXT).collect()
}

/// Compiles each pattern only once.
pub(super) fn regex(pattern: &'static str) -> Regex {
    static COMPILED: Mutex<BTreeMap<&str, Regex>> = Mutex::new(BTreeMap::new());
    let compile = || Regex::new(pattern).expect("the patterns of this module are valid");
    COMPILED.lock().unwrap_or_else(PoisonError::into_inner).entry(pattern).or_insert_with(compile).clone()
}

pub(super) fn group<'a>(captures: &Captures<'a>, name: &str) -> &'a str {
    captures.name(name).map_or("", |found| found.as_str())
}

#[cfg(test)]
mod tests;
