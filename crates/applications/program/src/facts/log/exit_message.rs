//! Finds the line with which a program says why it ends.
//!
//! The log of a machine also has the output of health checks and of earlier starts, which must not count here.

use std::collections::VecDeque;

use seedstorm_application::secrets::Secrets;
use seedstorm_base::time::{Span, Time};

use super::{without_colours, without_stacks};
use crate::facts::reports;

/// Number of bytes at the end of the output that are kept.
const KEPT: usize = 16 << 10;
/// After this long without output, the next line is about something else.
const SILENCE: Span = Span::ms(100);
/// How many of the last lines that are not indented may have the message.
const SEARCHED: usize = 20;
/// The maximum number of characters in a message.
const LONGEST: usize = 400;

/// Words of a line that gives the reason for an end, and of one that may also report a handled error.
const FATAL_WORDS: [&str; 9] =
    ["fatal", "Fatal", "FATAL", "panic", "PANIC", "Assertion", "assertion", "Error: ", "Exception"];
const ERROR_WORDS: [&str; 4] = ["error", "Error", "ERROR", "CRITICAL"];

/// The end of what a program has printed since its latest start.
#[derive(Clone, Default)]
pub(super) struct OwnOutput {
    bytes: VecDeque<u8>,
    /// How many of these bytes it has printed since its last silence.
    recent: usize,
    written_at: Time,
}

impl OwnOutput {
    pub(super) fn add(&mut self, bytes: &[u8], now: Time) {
        self.advance_to(now);
        self.bytes.extend(bytes);
        self.bytes.drain(..self.bytes.len().saturating_sub(KEPT));
        (self.recent, self.written_at) = (self.bytes.len().min(self.recent + bytes.len()), now);
    }

    /// Time has passed without any output.
    pub(super) fn advance_to(&mut self, now: Time) {
        if now > self.written_at + SILENCE {
            self.recent = 0;
        }
    }

    /// The message of a program that has just ended, or an empty string.
    ///
    /// Earlier output counts only if it calls itself fatal, because a server may take a while to shut down. Otherwise,
    /// whatever a program has logged last would split its silent exits into many findings.
    pub(super) fn exit_message(&self, secrets: &Secrets) -> String {
        let text = |length: usize| {
            let bytes: Vec<u8> = self.bytes.range(self.bytes.len() - length..).copied().collect();
            secrets.mask(&String::from_utf8_lossy(&without_colours(&bytes)))
        };
        let (recent, all) = (text(self.recent), text(self.bytes.len()));
        let (recent, all) = (lines_of(&recent), lines_of(&all));
        let message = last_with(&recent, &FATAL_WORDS)
            .or_else(|| last_with(&recent, &ERROR_WORDS))
            .or_else(|| last_with(&all[all.len().saturating_sub(recent.len() + 1)..], &FATAL_WORDS))
            .or_else(|| recent.last().map(|line| line.trim().to_owned()));
        message.unwrap_or_default().chars().take(LONGEST).collect()
    }
}

fn lines_of(text: &str) -> Vec<&str> {
    without_stacks(text).into_iter().filter(|line| !reports::may_be_in(line.as_bytes())).collect()
}

fn is_indented(line: &str) -> bool {
    line.starts_with([' ', '\t'])
}

/// The last message that has one of these words, or that ends a traceback of Python.
fn last_with(lines: &[&str], words: &[&str]) -> Option<String> {
    let frames_before = |place: usize| lines[..place].iter().rev().take_while(|line| is_indented(line));
    let ends_traceback = |place: usize| frames_before(place).any(|line| line.starts_with("  File \""));
    let mut places = (0..lines.len()).rev().filter(|&place| !is_indented(lines[place])).take(SEARCHED);
    let place = places.find(|&place| words.iter().any(|word| lines[place].contains(word)) || ends_traceback(place))?;
    let line = lines[place].trim_end();
    // A panic of Rust and an exception of C++ have their message on the next line.
    let next = lines.get(place + 1).filter(|next| line.ends_with(':') || next.starts_with("  what():"));
    // An `assert` of Python without a message has only its code.
    let code = frames_before(place).find(|code| line == "AssertionError" && code.trim_start().starts_with("assert"));
    Some(next.or(code).map_or_else(|| line.to_owned(), |more| format!("{line} {}", more.trim())))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The message of a program that prints these texts, with a second after each but the last, and then ends.
    fn message(texts: &[&str]) -> String {
        let mut output = OwnOutput::default();
        (0..).zip(texts).for_each(|(second, text)| output.add(text.as_bytes(), Time::ZERO + Span::secs(second)));
        output.exit_message(&Secrets::default())
    }

    #[test]
    fn the_message_is_the_error_or_else_the_last_line() {
        assert_eq!(message(&["error: retrying\n", "ready\nthe log is empty\n"]), "the log is empty");
        assert_eq!(message(&["\x1b[31mfatal: no log\x1b[0m\nerror: cannot start\nbye\n"]), "fatal: no log");
        assert_eq!(message(&["ERROR no log\nbye\n"]), "ERROR no log");
        assert_eq!(message(&["FATAL: no log\n", "shut down\n"]), "FATAL: no log");
        assert_eq!(message(&["ready\n", ""]), "");
    }

    #[test]
    fn each_runtime_has_its_message() {
        let python =
            |end: &str| message(&[&format!("OSError: x\n  File \"a.py\", line 1\n    assert a\n    ^\n{end}\n")]);
        assert_eq!(python("LeaseLost: 7"), "LeaseLost: 7");
        assert_eq!(python("AssertionError"), "AssertionError assert a");
        assert_eq!(message(&["panicked at a.rs:1:1:\nno log\nnote: run with\n"]), "panicked at a.rs:1:1: no log");
        assert_eq!(message(&["a.c:1: f: Assertion `a' failed.\nAborted\n"]), "a.c:1: f: Assertion `a' failed.");
        assert_eq!(
            message(&["throwing 'runtime_error'\n  what():  no log\n"]),
            "throwing 'runtime_error' what():  no log"
        );
    }
}
