//! The state of a node, turn by turn, stored as differences.
//!
//! A state is the abbreviated `Debug` text of a node's memory and disk. Only a few fields change from turn to turn.
//! The text is therefore split into pieces where fields and elements end, each distinct piece is stored once, and a
//! state is a list of piece numbers. Joined, the pieces are the original text; the page breaks it into lines.

use std::collections::VecDeque;
use std::fmt::{self, Write};
use std::hash::BuildHasher;

use hashbrown::HashTable;
use rustc_hash::FxBuildHasher;
use serde::Serialize;
use similar::{Algorithm, DiffOp, capture_diff_slices};

use crate::runner::NodeSnapshot;

/// Number of bytes kept from the beginning of a node's memory or disk, and as many from its end.
const KEPT_BYTES: usize = 24 << 10;

/// Formatting a memory or a disk stops after this many bytes.
const MAX_FORMATTED_BYTES: usize = 512 << 10;

/// Marks a piece as a heading. No `Debug` text contains it.
const HEADING: char = '\u{1f}';

/// Replaces some pieces of a state: the index of the first, how many are removed, and the numbers of the new ones.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Patch(pub(super) usize, pub(super) usize, pub(super) Vec<u32>);

/// All states of a node.
#[derive(Debug, Default)]
pub(super) struct StateHistory {
    /// All distinct pieces, by number.
    pub(super) pieces: Vec<String>,
    /// The numbers of the pieces, by their text.
    numbers: HashTable<u32>,
    /// The changes of the state, each with the number of records before it.
    pub(super) changes: VecDeque<(u64, Vec<Patch>)>,
    /// The state before the first change.
    pub(super) base: Vec<u32>,
    /// The last state, as text and as piece numbers.
    text: String,
    last: Vec<u32>,
    /// The number of turns to skip before the next state is recorded.
    turns_to_skip: usize,
    /// The number of turns skipped so far.
    pub(super) skipped_turns: u64,
}

impl StateHistory {
    /// Records the state of a node, unless this turn is skipped. `after` is the number of records before it.
    ///
    /// A state of up to `bytes_per_turn` is recorded every turn; a larger one less often, in proportion to its size.
    /// `None` records it now, however large it is.
    pub(super) fn record(&mut self, after: u64, snapshot: &NodeSnapshot<'_>, bytes_per_turn: Option<usize>) {
        if self.turns_to_skip > 0 && bytes_per_turn.is_some() {
            self.turns_to_skip -= 1;
            self.skipped_turns += 1;
            return;
        }
        let (text, formatted) = state_text(snapshot);
        self.turns_to_skip = bytes_per_turn.map_or(0, |bytes| formatted / bytes);
        if text == self.text {
            return;
        }
        let patches = self.patches(&text);
        for Patch(at, gone, pieces) in patches.iter().rev() {
            self.last.splice(*at..at + gone, pieces.iter().copied());
        }
        self.changes.push_back((after, patches));
        self.text = text;
    }

    /// Returns the changes from the last state to the next. The common beginning and end of both texts are skipped,
    /// since they are usually most of it.
    fn patches(&mut self, next: &str) -> Vec<Patch> {
        // Where a text is split depends on two bytes on either side.
        const AROUND: usize = 2;
        let (old, new) = (self.text.as_bytes(), next.as_bytes());
        let same = common_prefix(old, new);
        let alike = common_suffix(&old[same..], &new[same..]);
        let length = |&number: &u32| self.pieces[number as usize].len();
        let (mut first, mut begins) = (0, 0);
        while let Some(number) = self.last.get(first).filter(|number| begins + length(number) + AROUND <= same) {
            (first, begins) = (first + 1, begins + length(number));
        }
        let (mut end, mut behind) = (self.last.len(), 0);
        while end > first && behind + length(&self.last[end - 1]) + AROUND <= alike {
            (end, behind) = (end - 1, behind + length(&self.last[end - 1]));
        }
        let fresh: Vec<u32> = pieces(&next[begins..next.len() - behind]).map(|piece| self.number(piece)).collect();
        patches(first, &self.last[first..end], &fresh)
    }

    fn number(&mut self, piece: &str) -> u32 {
        let Self { pieces, numbers, .. } = self;
        let hash = |piece: &str| FxBuildHasher.hash_one(piece);
        if let Some(&number) = numbers.find(hash(piece), |&number| pieces[number as usize] == piece) {
            return number;
        }
        let number = u32::try_from(pieces.len()).unwrap_or(u32::MAX);
        numbers.insert_unique(hash(piece), number, |&number| hash(&pieces[number as usize]));
        pieces.push(piece.to_owned());
        number
    }

    /// Merges all changes before this record into the base.
    pub(super) fn merge_before(&mut self, first: u64) {
        while self.changes.front().is_some_and(|(after, _)| *after < first) {
            let Some((_, patches)) = self.changes.pop_front() else { return };
            for Patch(at, gone, pieces) in patches.into_iter().rev() {
                self.base.splice(at..at + gone, pieces);
            }
        }
    }
}

/// Returns memory and disk as text, and the number of bytes that were formatted for it.
fn state_text(snapshot: &NodeSnapshot<'_>) -> (String, usize) {
    let mut text = String::new();
    let mut formatted = add_section(&mut text, "disk", snapshot.disk);
    let disk = std::mem::take(&mut text);
    match snapshot.memory {
        Some(memory) => formatted += add_section(&mut text, "memory", memory),
        None => text.push_str("\u{1f}memory: none, it is down\n"),
    }
    (text + &disk, formatted)
}

fn add_section(text: &mut String, name: &str, value: &dyn fmt::Debug) -> usize {
    let mut ends = HeadAndTail::default();
    // Formatting fails on purpose once the text is too long.
    let whole = write!(ends, "{value:-?}").is_ok();
    let HeadAndTail { head, tail, read, .. } = ends;
    let _ = write!(text, "{HEADING}{name}\n{head}");
    if !whole {
        let _ = write!(text, "\n{HEADING}the rest is too long for this report; replay to see it\n");
    } else if read > head.len() + tail.len() {
        let omitted = (read - head.len() - tail.len()) >> 10;
        let _ = write!(text, "\n{HEADING}about {omitted} KiB are omitted here; replay to see them\n{tail}\n");
    } else {
        let _ = writeln!(text, "{tail}");
    }
    read
}

/// Collects the beginning and the end of a long text.
#[derive(Default)]
struct HeadAndTail {
    head: String,
    tail: String,
    read: usize,
}

impl Write for HeadAndTail {
    fn write_str(&mut self, piece: &str) -> fmt::Result {
        self.read += piece.len();
        if self.tail.is_empty() && self.head.len() + piece.len() <= KEPT_BYTES {
            self.head.push_str(piece);
            return Ok(());
        }
        self.tail.push_str(piece);
        if self.tail.len() > 4 * KEPT_BYTES {
            let least = self.tail.len() - KEPT_BYTES;
            let cut = (least..).find(|&at| self.tail.is_char_boundary(at)).unwrap_or(least);
            self.tail.drain(..cut);
        }
        if self.read > MAX_FORMATTED_BYTES { Err(fmt::Error) } else { Ok(()) }
    }
}

/// The number of bytes that are compared at a time: far quicker than one by one.
const BLOCK: usize = 256;

fn common_prefix(old: &[u8], new: &[u8]) -> usize {
    let blocks = old.chunks_exact(BLOCK).zip(new.chunks_exact(BLOCK));
    let same = BLOCK * blocks.take_while(|(old, new)| old == new).count();
    same + old[same..].iter().zip(&new[same..]).take_while(|(old, new)| old == new).count()
}

fn common_suffix(old: &[u8], new: &[u8]) -> usize {
    let blocks = old.rchunks_exact(BLOCK).zip(new.rchunks_exact(BLOCK));
    let same = BLOCK * blocks.take_while(|(old, new)| old == new).count();
    let (old, new) = (&old[..old.len() - same], &new[..new.len() - same]);
    same + old.iter().rev().zip(new.iter().rev()).take_while(|(old, new)| old == new).count()
}

/// Splits a text into pieces: after opening brackets and commas, and before closing brackets.
fn pieces(text: &str) -> impl Iterator<Item = &str> {
    let mut rest = text;
    std::iter::from_fn(move || {
        let bytes = rest.as_bytes();
        let ends = |&at: &usize| match (bytes[at - 1], bytes[at]) {
            (b'[' | b'(' | b'\n', _) | (_, b']' | b')') => true,
            (b' ', b'}') => false,
            (b' ', _) => at >= 2 && matches!(bytes[at - 2], b',' | b'{'),
            (_, b' ') => bytes.get(at + 1) == Some(&b'}'),
            _ => false,
        };
        let end = (1..bytes.len()).find(ends).unwrap_or(bytes.len());
        let (piece, behind) = rest.split_at(end);
        rest = behind;
        (!piece.is_empty()).then_some(piece)
    })
}

/// Returns the patches that turn `old` into `new`. `first` is the index of `old` within the state.
fn patches(first: usize, old: &[u32], new: &[u32]) -> Vec<Patch> {
    let ops = capture_diff_slices(Algorithm::Myers, old, new);
    let patch = |op: &DiffOp| {
        let (_, was, is) = op.as_tag_tuple();
        (!matches!(op, DiffOp::Equal { .. })).then(|| Patch(first + was.start, was.len(), new[is].to_vec()))
    };
    ops.iter().filter_map(patch).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedstorm_base::ids::NodeId;
    use seedstorm_base::time::Time;

    fn record(states: &mut StateHistory, after: u64, memory: &dyn fmt::Debug) {
        let disk: &dyn fmt::Debug = &"disk";
        let (at, node) = (Time::ZERO, NodeId(0));
        let snapshot = NodeSnapshot { at, node, events: 0, status: None, memory: Some(memory), disk };
        states.record(after, &snapshot, Some(8 << 10));
    }

    /// Applies all changes to the base.
    fn replayed(states: &StateHistory) -> String {
        let mut pieces = states.base.clone();
        for (_, patches) in &states.changes {
            for Patch(at, gone, new) in patches.iter().rev() {
                pieces.splice(*at..at + gone, new.iter().copied());
            }
        }
        pieces.iter().map(|&piece| states.pieces[piece as usize].as_str()).collect()
    }

    #[test]
    fn states_are_restored_from_their_differences() {
        let mut states = StateHistory::default();
        for n in 0..20_u64 {
            record(&mut states, n, &(n / 2, vec![n; usize::try_from(n % 7).unwrap()], "the same"));
        }
        let whole = replayed(&states);
        assert_eq!(whole, states.text);
        assert!(whole.contains("the same") && whole.contains("\u{1f}disk\n"), "{whole}");
        assert_eq!(states.changes.len(), 20);
        states.merge_before(12);
        assert_eq!((states.changes.len(), replayed(&states)), (8, whole));
        record(&mut states, 20, &(9, vec![19; 5], "the same"));
        assert_eq!(states.changes.len(), 8, "nothing has changed");
    }

    #[test]
    fn a_field_is_a_piece() {
        let text = "Node { term: 3, log: [Put(1), Noop], none: {}, leader: Some(n2) }\n";
        let cut: Vec<&str> = pieces(text).collect();
        let expected =
            ["Node { ", "term: 3, ", "log: [", "Put(", "1", "), ", "Noop", "], ", "none: {}, ", "leader: Some(", "n2"];
        assert_eq!(cut[..11], expected);
        assert_eq!(cut.concat(), text);
        assert!(cut.contains(&" }\n"), "{cut:?}");
    }

    #[test]
    fn a_large_state_is_abbreviated_and_recorded_less_often() {
        let mut states = StateHistory::default();
        for n in 0..100_u64 {
            record(&mut states, n, &("first", vec![n; 50_000], "last"));
        }
        assert!(states.text.len() < 8 * KEPT_BYTES, "{}", states.text.len());
        for words in ["first", "last", "KiB are omitted here; replay to see them"] {
            assert!(states.text.contains(words), "{words}");
        }
        let kept = states.changes.len() as u64;
        assert!(kept < 20 && kept + states.skipped_turns == 100, "{kept} kept, {} passed", states.skipped_turns);
        record(&mut StateHistory::default(), 0, &vec![1; 500_000]);
    }
}
