//! What one side of a connection receives. The system takes it at once, and keeps it until the program reads it.

use std::collections::{BTreeMap, VecDeque};

use super::outgoing::{Item, SEGMENT_BYTES};
use super::segment::{Bytes, Progress};

/// How long an acknowledgement waits for data to go with, in nanoseconds.
const ACK_DELAY: u64 = 40_000_000;

#[derive(Clone, Debug, Default)]
pub(super) struct Incoming {
    /// The payload of a full packet.
    mss: usize,
    /// Whether the program has answered data quickly. Only then does Linux delay acknowledgements.
    pub(super) is_interactive: bool,
    /// When the latest data has arrived.
    data_at: Option<u64>,
    /// When a delayed acknowledgement is due, and how many bytes it covers.
    pub(super) ack_at: Option<u64>,
    unacknowledged: usize,
    /// The next segment that was not received yet, and what has come before its turn.
    next: u32,
    early: BTreeMap<u32, Item>,
    /// What the program has not read: a part of the first piece may be read, and `held` is the number of bytes.
    unread: VecDeque<Bytes>,
    read_from: usize,
    pub(super) held: usize,
    /// Number of bytes that have room.
    pub(super) capacity: usize,
    has_ended: bool,
    /// Whether the other side has yet to be told what has arrived, and the room that it knows of.
    pub(super) owes_answer: bool,
    told_room: usize,
    /// When the newest segment was sent that was in order.
    pub(super) echo: u32,
}

impl Incoming {
    /// The first segment will have this number.
    pub(super) fn new(next: u32, capacity: usize, mss: usize) -> Self {
        Self { mss, next, capacity, told_room: capacity, ..Self::default() }
    }

    /// Whether this segment has arrived before.
    pub(super) fn knows(&self, number: u32) -> bool {
        number < self.next
    }

    /// Whether a segment before the one with this number has not arrived.
    pub(super) fn lacks_one_before(&self, number: u32) -> bool {
        self.next < number
    }

    /// The program sends data.
    pub(super) fn note_reply(&mut self, now: u64) {
        self.is_interactive |= self.data_at.is_some_and(|at| now - at < ACK_DELAY);
    }

    /// Takes a segment, and all that have waited for it.
    pub(super) fn take(&mut self, number: u32, item: Item, sent_at: u32, now: u64) {
        if number > self.next {
            self.early.insert(number, item);
            // The other side learns of the gap, and once more in case that news is lost.
            self.owes_answer |= matches!(self.early.len(), 1 | 3);
            return;
        }
        self.echo = sent_at;
        match &item {
            Item::Data(bytes) if number == self.next => {
                (self.data_at, self.unacknowledged) = (Some(now), self.unacknowledged + bytes.0.len());
                self.owes_answer |= !self.is_interactive || self.unacknowledged > self.mss || !self.early.is_empty();
                self.ack_at.get_or_insert(now + ACK_DELAY);
            }
            // Also if it is a copy: the other side does not know yet that it has arrived.
            _ => self.owes_answer = true,
        }
        let mut due = Some(item).filter(|_| number == self.next);
        while let Some(item) = due {
            match item {
                Item::Data(bytes) => {
                    self.held += bytes.0.len();
                    self.unread.push_back(bytes);
                }
                Item::End => self.has_ended = true,
                Item::Open => {}
            }
            self.next += 1;
            due = self.early.remove(&self.next);
        }
    }

    /// How much the other side may send. It is not told of little room, so that it sends no tiny segments.
    fn room(&self) -> usize {
        let room = self.capacity.saturating_sub(self.held);
        if room < SEGMENT_BYTES.min(self.capacity / 2) { 0 } else { room }
    }

    /// What a segment that is sent now says.
    pub(super) fn progress(&mut self, sent_at: u32) -> Progress {
        (self.owes_answer, self.told_room) = (false, self.room());
        (self.ack_at, self.unacknowledged) = (None, 0);
        let has_gap = !self.early.is_empty();
        Progress { next: self.next, room: self.told_room as u32, sent_at, echo: self.echo, has_gap }
    }

    /// Whether the other side must be told something: what has arrived, or that there is much more room than it knows.
    pub(super) fn has_news(&self) -> bool {
        let has_grown = || self.told_room <= self.capacity / 2 && self.room() >= (2 * self.told_room).max(1);
        self.owes_answer || has_grown()
    }

    pub(super) fn has_data(&self) -> bool {
        !self.unread.is_empty()
    }

    /// Whether data has arrived that the program will never read if it closes its socket now.
    pub(super) fn would_lose(&self) -> bool {
        self.has_data() || self.early.values().any(|item| matches!(item, Item::Data(_)))
    }

    /// Whether the other side has sent its end, and everything before has arrived.
    pub(super) fn has_ended(&self) -> bool {
        self.has_ended
    }

    /// Reads as much as there is. With `peeks`, it can be read again.
    pub(super) fn read(&mut self, into: &mut [u8], peeks: bool) -> usize {
        let (mut length, mut from) = (0, self.read_from);
        for Bytes(bytes) in &self.unread {
            let taken = (bytes.len() - from).min(into.len() - length);
            into[length..length + taken].copy_from_slice(&bytes[from..from + taken]);
            (length, from) = (length + taken, 0);
            if length == into.len() {
                break;
            }
        }
        if !peeks {
            self.held -= length;
            self.read_from += length;
            while let Some(first) = self.unread.front().map(|bytes| bytes.0.len())
                && first <= self.read_from
            {
                self.read_from -= first;
                self.unread.pop_front();
            }
        }
        length
    }
}
