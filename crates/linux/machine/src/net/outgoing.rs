//! What one side of a connection sends. It goes out in numbered segments, again and again, until the other side has
//! received it. There is no congestion control, but a limit to the number of segments on their way.

use std::collections::VecDeque;

use super::round_trip::{LONGEST_WAIT, RoundTrip};
use super::segment::{Bytes, Progress};

/// Number of segments that may be on their way. What a program writes beyond that waits, and is joined.
const SEGMENTS_SENT: usize = 32;
/// Largest number of bytes in a segment, which stands for packets that arrive together.
pub(super) const SEGMENT_BYTES: usize = 16 << 10;
/// The payload of a packet with an MTU of 1,500 bytes and timestamps.
pub(super) const MSS: usize = 1_448;
/// How many segments at the start of a burst have one or two packets only.
const SHORT_SEGMENTS: usize = 4;

/// How often opening a connection is tried again: `tcp_syn_linear_timeouts` times after the same wait, and
/// `tcp_syn_retries` times after waits that double.
const EVEN_ATTEMPTS: u32 = 4;
const OPEN_ATTEMPTS: u32 = EVEN_ATTEMPTS + 6;
/// How long an established connection tries to send something again: Linux' limit for a `tcp_retries2` of 15.
const RESENDS_FOR: u64 = 924_600_000_000;
/// Number of questions in a row for more room that may stay without an answer.
const PROBES: u32 = 15;

#[derive(Clone, Debug)]
pub(super) enum Item {
    Open,
    Data(Bytes),
    End,
}

impl Item {
    fn length(&self) -> usize {
        if let Self::Data(bytes) = self { bytes.0.len() } else { 0 }
    }
}

/// What has to be done because an answer has not come in time.
pub(super) enum Overdue {
    /// All that is on its way is sent again.
    Resend,
    /// Only the first segment is, because later ones have arrived (fast retransmit).
    ResendFirst,
    /// What `TCP_CORK` has held back is sent.
    Push,
    /// The other side is asked whether it has room.
    Probe,
    /// The connection breaks.
    GiveUp,
}

/// When data that does not fill a packet waits for more.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Coalescing {
    /// While another such packet is not acknowledged: Nagle's algorithm, in Minshall's form.
    pub(super) nagle: bool,
    /// Always, for up to 200 ms: `TCP_CORK`, and `MSG_MORE` for the latest write.
    pub(super) cork: bool,
    pub(super) more: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Outgoing {
    /// The payload of a full packet, and bits that vary the sizes of segments.
    mss: usize,
    pattern: u64,
    pub(super) coalescing: Coalescing,
    /// The number after that of the latest segment that ends with a partial packet.
    after_partial: u32,
    /// Whether held data is sent in any case.
    pushes: bool,
    /// When the first segment counts as lost because of a gap. It is `u64::MAX` once that was sent again.
    lost_at: Option<u64>,
    /// Segments that the other side has not received yet, the number of the first, and the number of their bytes.
    sent: VecDeque<Item>,
    first: u32,
    sent_bytes: usize,
    /// What the program has written beyond that; the part before `waits_from` was sent since.
    waiting: Vec<u8>,
    waits_from: usize,
    /// Whether the end has yet to be sent, after all data.
    owes_end: bool,
    /// Number of bytes that this side keeps, and number that the other side takes.
    pub(super) capacity: usize,
    room: usize,
    round_trip: RoundTrip,
    /// When the wait for an answer ends, and how long it is.
    overdue_at: Option<u64>,
    wait: u64,
    /// How often there was no answer, and since when there is no progress.
    attempts: u32,
    stuck_since: Option<u64>,
}

/// TCP's timestamp for a time in nanoseconds.
pub(super) fn stamp(now: u64) -> u32 {
    (now / 1_000_000) as u32
}

impl Outgoing {
    /// The first segment gets the number `first`.
    pub(super) fn new(first: u32, capacity: usize, (mss, pattern): (usize, u64)) -> Self {
        Self { mss, pattern, first, capacity, ..Self::default() }
    }

    fn waiting_bytes(&self) -> usize {
        self.waiting.len() - self.waits_from
    }

    fn kept_bytes(&self) -> usize {
        self.sent_bytes + self.waiting_bytes()
    }

    /// Whether the other side has received everything.
    pub(super) fn is_empty(&self) -> bool {
        self.sent.is_empty() && self.waiting_bytes() == 0 && !self.owes_end
    }

    /// Whether a program that waits for room is woken. As on Linux, a third must be free.
    pub(super) fn has_room(&self) -> bool {
        3 * self.kept_bytes() <= 2 * self.capacity
    }

    /// How many more bytes it takes.
    pub(super) fn room(&self) -> usize {
        self.capacity.saturating_sub(self.kept_bytes())
    }

    /// Takes as much as there is room for.
    pub(super) fn write(&mut self, from: &[u8]) -> usize {
        let taken = from.len().min(self.room());
        self.waiting.drain(..std::mem::take(&mut self.waits_from));
        self.waiting.extend_from_slice(&from[..taken]);
        taken
    }

    /// Nothing comes after what was written.
    pub(super) fn end(&mut self) {
        self.owes_end = true;
    }

    /// The segment that opens the connection.
    pub(super) fn open(&mut self, now: u64) {
        self.sent.push_back(Item::Open);
        self.wait_anew(now);
    }

    fn is_corked(&self) -> bool {
        self.coalescing.cork || self.coalescing.more
    }

    /// How many bytes the segment with this number gets, if the other side has room for them.
    fn next_length(&self, number: u32) -> usize {
        let packets = match self.sent.len() {
            ..SHORT_SEGMENTS => 1 + (self.pattern.rotate_right(number) & 1) as usize,
            _ => usize::MAX,
        };
        let length = self.waiting_bytes().min(packets.min(SEGMENT_BYTES / self.mss) * self.mss);
        let waits = self.is_corked() || self.coalescing.nagle && self.after_partial > self.first;
        if waits && !self.pushes && !self.owes_end { length - length % self.mss } else { length }
    }

    pub(super) fn next_number(&self) -> u32 {
        self.first + self.sent.len() as u32
    }

    /// The next segment that may be sent now, with its number.
    pub(super) fn next(&mut self, now: u64) -> Option<(u32, Item)> {
        let number = self.next_number();
        let (length, room) = (self.next_length(number), self.room.saturating_sub(self.sent_bytes));
        // The rest of some room is not worth a segment, unless there is no answer to wait for.
        let length = if room >= length || self.sent.is_empty() { length.min(room) } else { 0 };
        let item = if length > 0 && self.sent.len() < SEGMENTS_SENT {
            let to = self.waits_from + length;
            let bytes = Bytes(self.waiting[self.waits_from..to].into());
            self.waits_from = to;
            if to == self.waiting.len() {
                self.waiting.clear();
                self.waits_from = 0;
            }
            Item::Data(bytes)
        } else if self.waiting_bytes() == 0 && std::mem::take(&mut self.owes_end) {
            Item::End
        } else {
            if self.overdue_at.is_none() && !self.is_empty() {
                self.wait_anew(now);
            }
            return None;
        };
        if !length.is_multiple_of(self.mss) {
            (self.after_partial, self.pushes) = (number + 1, false);
        }
        self.sent_bytes += length;
        self.sent.push_back(item.clone());
        if self.sent.len() == 1 {
            self.wait_anew(now);
        }
        Some((number, item))
    }

    /// All segments on their way, with their numbers.
    pub(super) fn on_their_way(&self) -> Vec<(u32, Item)> {
        (self.first..).zip(self.sent.iter().cloned()).collect()
    }

    /// The number of a segment that the other side has received.
    pub(super) fn known_number(&self) -> u32 {
        self.first.saturating_sub(1)
    }

    /// Waits for an answer, unless there is nothing to wait for.
    fn wait_anew(&mut self, now: u64) {
        (self.wait, self.attempts, self.stuck_since) = (self.round_trip.wait(), 0, None);
        self.overdue_at = (!self.is_empty()).then(|| now + self.wait);
    }

    /// The other side has answered something that was sent at `echo`.
    pub(super) fn measure(&mut self, echo: u32, now: u64) {
        self.round_trip.measure(u64::from(stamp(now).wrapping_sub(echo)) * 1_000_000);
    }

    /// The other side tells what it has received.
    pub(super) fn confirm(&mut self, progress: Progress, now: u64) {
        let room = progress.room as usize;
        if progress.next <= self.first {
            if progress.next == self.first {
                // Copies may arrive in any order. As long as nothing else arrives, there is only ever more room.
                self.room = self.room.max(room);
                if self.sent.is_empty() {
                    self.attempts = 0;
                }
                self.note_gap(progress, now);
            }
            return;
        }
        while self.first < progress.next
            && let Some(item) = self.sent.pop_front()
        {
            self.first += 1;
            self.sent_bytes -= item.length();
        }
        self.room = room;
        self.measure(progress.echo, now);
        self.wait_anew(now);
        self.lost_at = None;
        self.note_gap(progress, now);
    }

    /// As with RACK, a gap counts as a loss if it stays open for a while.
    fn note_gap(&mut self, progress: Progress, now: u64) {
        if progress.has_gap && !self.sent.is_empty() {
            self.lost_at.get_or_insert(now + self.round_trip.reorder_window());
        }
    }

    /// When [`check`](Self::check) has to be called.
    pub(super) fn overdue_at(&self) -> Option<u64> {
        self.overdue_at.map(|at| at.min(self.lost_at.unwrap_or(at)))
    }

    /// What to do if an answer is overdue. `limit` is what the program has set as `TCP_USER_TIMEOUT`.
    pub(super) fn check(&mut self, now: u64, limit: Option<u64>, is_orphan: bool) -> Option<Overdue> {
        if self.lost_at.is_some_and(|at| at <= now) {
            self.lost_at = Some(u64::MAX);
            return Some(Overdue::ResendFirst);
        }
        self.overdue_at.filter(|&at| at <= now)?;
        if self.sent.is_empty() && self.is_corked() && self.room > 0 && !self.pushes {
            self.pushes = true;
            return Some(Overdue::Push);
        }
        let since = *self.stuck_since.get_or_insert(now);
        let (is_opening, is_probe) = (matches!(self.sent.front(), Some(Item::Open)), self.sent.is_empty());
        let gives_up = if is_opening {
            self.attempts >= OPEN_ATTEMPTS
        } else if is_probe {
            self.attempts >= PROBES || is_orphan && self.wait == LONGEST_WAIT
        } else {
            now - since >= limit.unwrap_or(RESENDS_FOR)
        };
        if gives_up || limit.is_some_and(|limit| now - since >= limit) {
            return Some(Overdue::GiveUp);
        }
        self.attempts += 1;
        if !is_opening || self.attempts > EVEN_ATTEMPTS {
            self.wait = (self.wait * 2).min(LONGEST_WAIT);
        }
        let next = now + self.wait;
        self.overdue_at = Some(limit.map_or(next, |limit| next.min(since + limit)));
        Some(if is_probe { Overdue::Probe } else { Overdue::Resend })
    }

    /// Forgets everything, because the connection is broken.
    pub(super) fn clear(&mut self) {
        *self = Self::new(self.first, self.capacity, (self.mss, self.pattern));
    }
}
