//! Places in the execution of a program at which a fault can begin: system calls, and lines of its log.
//!
//! A call site is named by the call and by what it acts on, such as `fsync /data/wal-#` or `send :5432 COMMIT`. Unlike
//! an address, that stays the same when the program or its libraries are built again, and it tells apart the calls that
//! an interpreter makes from one place.

use std::fmt;
use std::rc::Rc;
use std::sync::Arc;

use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::suggest::unknown_name;
use seedstorm_base::time::Time;
use serde::{Deserialize, Serialize};

/// The names of calls. Each stands for its whole family: `write` for `pwrite64` and `writev` too.
#[rustfmt::skip]
pub const CALLS: [&str; 14] = [
    "accept", "close", "connect", "fsync", "link", "mkdir", "open", "read", "recv", "rename", "send", "truncate",
    "unlink", "write",
];

/// A system call or a log line that a program has reached, or a pattern that matches such anchors.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Anchor {
    /// A thread is about to make this call.
    Call(String),
    /// This call has succeeded, and its thread has not gone on yet.
    Return(String),
    /// A line of the log contains this text.
    Line(String),
    /// The machine logs a line that differs by more than its numbers from all since its boot.
    NewLine,
}

/// An entry of the plan that waits for an anchor on a machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Watch {
    /// Its index in the plan.
    pub entry: u32,
    /// What it waits for.
    pub anchor: Rc<Anchor>,
    /// How often that must still be reached.
    pub remaining: u64,
    /// Whether the fault begins without a delay, so that the machine has to stop there.
    pub is_immediate: bool,
    /// The test during which the anchor counts, if it does not always.
    pub test: Option<Arc<str>>,
}

/// The anchors that the programs of a run have reached, from the end of its shared boot until its faults stop.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Route {
    /// Each anchor once.
    pub anchors: Vec<Anchor>,
    /// Each time that one was reached, in order.
    pub visits: Vec<Visit>,
    /// The progress that they have reported, in order.
    pub marks: Vec<Mark>,
    /// Each time that a machine has learned of the start of a test, with the index of the next visit.
    #[serde(skip)]
    pub tests: Vec<(usize, NodeId, Arc<str>)>,
    /// Whether the run had more than [`Route::MOST_VISITS`].
    pub is_cut: bool,
    /// The nodes that do not crash unless a scenario names them, such as those of tests.
    pub spared: NodeSet,
}

/// A program has reported progress: it has passed an assertion or an edge of its code, or has a new guidance value.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Mark {
    /// The instant of its machine's turn.
    pub at: Time,
    /// A hash that identifies the assertion, the edge or the value.
    pub subject: u64,
    /// The guidance value, of which higher ones are better. Other marks have none.
    pub value: Option<i64>,
}

/// A program has reached an anchor.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Visit {
    /// The instant of its machine's turn.
    pub at: Time,
    /// The machine.
    pub node: NodeId,
    /// The index in [`Route::anchors`].
    pub anchor: u32,
    /// Whether this is the return of a call that has changed or synced a file.
    pub changes_files: bool,
}

impl Route {
    /// How many visits are recorded at most. They take 48 MB.
    pub const MOST_VISITS: usize = 2_000_000;

    /// The anchor of a visit.
    #[must_use]
    pub fn anchor_of(&self, visit: &Visit) -> &Anchor {
        &self.anchors[visit.anchor as usize]
    }

    /// Names the visit with this index for a fault that watches these nodes: from when it has to wait, and for which
    /// occurrence. It waits from halfway since the previous one, so that it survives shifts in time.
    #[must_use]
    pub fn locate(&self, index: usize, start: Time, is_watched: impl Fn(NodeId) -> bool) -> (Time, u64) {
        let visit = &self.visits[index];
        let is_alike = |other: &&Visit| is_watched(other.node) && self.anchor_of(visit).matches(self.anchor_of(other));
        let mut earlier = self.visits[..index].iter().rev().filter(is_alike).peekable();
        let at_once = std::iter::from_fn(|| earlier.next_if(|other| other.at == visit.at)).count();
        let from = earlier.next().map_or(start.0 + 1, |previous| previous.at.0.midpoint(visit.at.0 + 1));
        (Time(from.min(visit.at.0)), at_once as u64 + 1)
    }
}

/// Replaces each number by `#`. A word of hexadecimal digits is one number, unless it has only letters.
#[must_use]
pub fn without_numbers(text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    for part in text.split_inclusive(|char: char| !char.is_ascii_alphanumeric()) {
        let (word, end) = part.split_at(part.trim_end_matches(|char: char| !char.is_ascii_alphanumeric()).len());
        let is_number = word.bytes().all(|it| it.is_ascii_hexdigit()) && word.bytes().any(|it| it.is_ascii_digit());
        for char in if is_number { "#" } else { word }.chars().chain(end.chars()) {
            let char = if char.is_ascii_digit() { '#' } else { char };
            plain.extend((char != '#' || !plain.ends_with('#')).then_some(char));
        }
    }
    plain
}

/// The text that [`Anchor::parse`] reads.
impl fmt::Display for Anchor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Call(site) => write!(f, "call {site}"),
            Self::Return(site) => write!(f, "return {site}"),
            Self::Line(text) => write!(f, "line {text}"),
            Self::NewLine => f.write_str("new line"),
        }
    }
}

impl Anchor {
    /// The anchor that an entry waits for. It is `None` if the text is the name of a fact.
    ///
    /// # Errors
    /// It names no known call.
    pub fn parse(text: &str) -> Result<Option<Self>, String> {
        let site = |site: &str| {
            let (name, subject) = site.split_at(site.find(' ').unwrap_or(site.len()));
            if !CALLS.contains(&name) {
                return Err(unknown_name(&format!("a fault cannot wait for the call {name:?}"), name, CALLS));
            }
            Ok(format!("{name}{}", if subject.starts_with(" /") { without_numbers(subject) } else { subject.into() }))
        };
        Ok(match text.split_once(' ') {
            Some(("call", rest)) => Some(Self::Call(site(rest)?)),
            Some(("return", rest)) => Some(Self::Return(site(rest)?)),
            Some(("line", rest)) => Some(Self::Line(without_numbers(rest))),
            Some(("new", "line")) => Some(Self::NewLine),
            _ => None,
        })
    }

    /// Whether an entry that waits for this text waits for an anchor.
    #[must_use]
    pub fn is_one(text: &str) -> bool {
        Self::parse(text) != Ok(None)
    }

    /// Whether this pattern matches a reached anchor. The pattern of a call may omit its last words, or end with `*`.
    #[must_use]
    pub fn matches(&self, reached: &Self) -> bool {
        match (self, reached) {
            (Self::Call(pattern), Self::Call(site)) | (Self::Return(pattern), Self::Return(site)) => {
                pattern.strip_suffix('*').map_or_else(
                    || site.strip_prefix(pattern).is_some_and(|rest| rest.is_empty() || rest.starts_with(' ')),
                    |start| site.starts_with(start),
                )
            }
            (Self::Line(part), Self::Line(line)) => line.contains(part),
            _ => self == reached,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_fits_whole_words_and_any_number() {
        let fits =
            |pattern: &str, site: &str| Anchor::parse(pattern).unwrap().unwrap().matches(&Anchor::Call(site.into()));
        assert!(fits("call fsync", "fsync /d/wal-#") && fits("call fsync /d/wal-12", "fsync /d/wal-#"));
        assert!(fits("call fsync /d/*", "fsync /d/wal-#") && fits("call send :80", "send :80 HTTP"));
        assert!(!fits("call fsync /d", "fsync /d/wal-#") && !fits("call send :80", "send :8080"));
        assert_eq!(without_numbers("/d/00a1-7.wal data12 cafe ä1"), "/d/#-#.wal data# cafe ä#");
        assert!(!fits("return fsync", "fsync /d"));
        assert_eq!(Anchor::parse("any repair"), Ok(None));
        assert!(Anchor::parse("call fsinc").is_err_and(|why| why.contains("did you mean \"fsync\"")));
    }
}
