//! The log of a machine: what its programs print, and write to certain files.

use std::collections::{BTreeMap, VecDeque};

use crate::fact::{Fact, Pattern};

/// Number of bytes at its end that are kept.
const KEPT: usize = 16 << 10;
/// Number of bytes at the start of a line in which patterns are looked for.
const LINE: usize = 16 << 10;

/// How many facts may be found in one turn.
pub(crate) const MOST_FACTS: usize = 10_000;

#[derive(Clone, Default)]
pub(crate) struct Log {
    /// The paths of its files.
    pub(crate) files: Vec<String>,
    /// The patterns of facts, with their names.
    pub(crate) patterns: Vec<(String, Pattern)>,
    /// The facts that were found and not taken yet.
    pub(crate) facts: Vec<Fact>,
    end: VecDeque<u8>,
    /// The lines that have no end yet, by the indexes of their files. What is printed has none.
    begun: BTreeMap<Option<usize>, Vec<u8>>,
}

impl Log {
    pub(crate) fn add(&mut self, file: Option<usize>, bytes: &[u8]) {
        self.end.extend(bytes);
        self.end.drain(..self.end.len().saturating_sub(KEPT));
        if self.patterns.is_empty() {
            return;
        }
        let line = self.begun.entry(file).or_default();
        for part in bytes.split_inclusive(|&byte| byte == b'\n') {
            line.extend(&part[..part.len().min(LINE - line.len())]);
            if part.ends_with(b"\n") && self.facts.len() <= MOST_FACTS {
                let text = String::from_utf8_lossy(line);
                for (name, pattern) in &self.patterns {
                    let found = pattern.matches(text.trim_end_matches(['\r', '\n'])).next();
                    self.facts.extend(found.map(|values| Fact::new(name, values)));
                }
                line.clear();
            }
        }
    }

    /// Its end, as text.
    pub(crate) fn end(&self) -> String {
        let (first, second) = self.end.as_slices();
        String::from_utf8_lossy(&[first, second].concat()).into_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_counts_once_it_is_whole() {
        let mut log =
            Log { patterns: vec![("term".to_owned(), Pattern::new(r"^term (\d+)$").unwrap())], ..Log::default() };
        log.add(None, b"term 1");
        log.add(Some(0), b"term 7\r\n\xff\nterm 8");
        log.add(None, b"2\n");
        log.add(None, &[b'x'; 3 * LINE]);
        log.add(None, b"\nterm 3\n");
        assert_eq!(format!("{:?}", log.facts), "[term(7), term(12), term(3)]");
    }
}
