//! Places in the execution of a program at which a fault can begin: system calls, and lines of its log.
//!
//! A call site is named by the call and by what it acts on, such as `fsync /data/wal-#` or `send :5432 COMMIT`. Unlike
//! an address, that stays the same when the program or its libraries are built again, and it tells apart the calls that
//! an interpreter makes from one place.

use std::rc::Rc;

use seedstorm_base::suggest::unknown_name;

/// The names of calls. Each stands for its whole family: `write` for `pwrite64` and `writev` too.
#[rustfmt::skip]
pub const CALLS: [&str; 14] = [
    "accept", "close", "connect", "fsync", "link", "mkdir", "open", "read", "recv", "rename", "send", "truncate",
    "unlink", "write",
];

/// A place that a program has reached, or a pattern for such places.
#[derive(Clone, Debug, PartialEq, Eq)]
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
}

/// Replaces each number by `#`.
#[must_use]
pub fn without_numbers(text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    for char in text.chars().map(|char| if char.is_ascii_digit() { '#' } else { char }) {
        plain.extend((char != '#' || !plain.ends_with('#')).then_some(char));
    }
    plain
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

    /// Whether a place fits this pattern. A call may leave out its last words, or end with `*`.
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
        assert!(!fits("return fsync", "fsync /d"));
        assert_eq!(Anchor::parse("any repair"), Ok(None));
        assert!(Anchor::parse("call fsinc").is_err_and(|why| why.contains("did you mean \"fsync\"")));
    }
}
