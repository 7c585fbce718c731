//! How far one follower has got, and how much is sent to it at once.
//!
//! At first, a leader does not know where a follower's log stops matching its own. It *probes*: it sends one message at
//! a time, further back each time. Once a probe is accepted, it *streams*: it sends messages without waiting for
//! answers, up to a window. A rejection means that a message was lost or overtaken, and leads back to probing. (These
//! are the states of etcd.) If the follower needs entries that the leader has compacted, the leader sends a snapshot,
//! and nothing else until it is answered.
//!
//! A follower rejects messages that arrive before their predecessors. On links that reorder messages, most of a wide
//! stream is therefore wasted. So the window size is adapted as in TCP (RFC 5681, section 3.1): it starts at four
//! messages, and grows by one for each accepted message while it is full. The first rejection that ends a stream halves
//! it; from then on it grows by one only after a whole window of messages was accepted. It is halved once per flight of
//! messages: if one message was overtaken, the others will be rejected, too.

use std::collections::VecDeque;

use super::log::Index;
use crate::quorum::DENIALS;
use seedstorm_base::time::{MonotonicTime, Span};

/// How far one follower has got.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Progress {
    /// The last entry up to which the follower's log matches the leader's and is on the follower's disk.
    pub(super) matched: Index,
    /// The next entry to send.
    pub(super) next: Index,
    /// When the follower was last heard from.
    pub(super) last_contact: MonotonicTime,
    /// The latest round that it answered; see `read`.
    pub(super) round: u64,
    state: SendState,
    window: Window,
    /// Number of rejections in a row of an entry that the follower had confirmed.
    denials: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum SendState {
    /// `under_way` is the last entry of the probe in flight, if any.
    Probing { under_way: Option<Index> },
    /// The last entry of each message in flight, in order.
    Streaming { under_way: VecDeque<Index> },
    /// A snapshot up to this entry has been in flight since then.
    Installing { upto: Index, since: MonotonicTime },
}

/// The number of messages that may be in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Window {
    size: u32,
    /// Number of messages accepted since the window last changed.
    accepted: u32,
    largest: u32,
    /// The last entry in flight when the window was last halved.
    halved_at: Option<Index>,
}

/// The initial window size, in messages (RFC 5681 allows up to four).
const INITIAL_WINDOW: u32 = 4;

impl Window {
    fn grow(&mut self) {
        self.accepted += 1;
        if self.halved_at.is_none() || self.accepted >= self.size {
            *self = Self { size: self.largest.min(self.size + 1), accepted: 0, ..*self };
        }
    }

    /// Halves the window after a rejection at entry `at`, when entries up to `last` were in flight.
    fn halve(&mut self, at: Index, last: Index) {
        if self.halved_at.is_none_or(|before| at > before) {
            *self = Self { size: (self.size / 2).max(1), accepted: 0, halved_at: Some(last), ..*self };
        }
    }
}

impl Progress {
    /// Creates the progress of a follower whose log is unknown. At most `window` messages may ever be in flight.
    pub(super) fn new(next: Index, window: u32, now: MonotonicTime) -> Self {
        let window = Window { size: INITIAL_WINDOW.min(window), accepted: 0, largest: window, halved_at: None };
        Self {
            matched: 0,
            next,
            last_contact: now,
            round: 0,
            state: SendState::Probing { under_way: None },
            window,
            denials: 0,
        }
    }

    /// Whether a message with entries may be sent now.
    #[inline]
    pub(super) fn may_send(&self) -> bool {
        match &self.state {
            SendState::Probing { under_way } => under_way.is_none(),
            SendState::Streaming { under_way } => under_way.len() < self.window.size as usize,
            SendState::Installing { .. } => false,
        }
    }

    /// Whether the last matching entry is still unknown.
    pub(super) fn is_probing(&self) -> bool {
        matches!(self.state, SendState::Probing { .. })
    }

    /// Whether a snapshot is in flight.
    pub(super) fn is_installing(&self) -> bool {
        matches!(self.state, SendState::Installing { .. })
    }

    /// Records that a message with entries up to `last` was sent.
    #[inline]
    pub(super) fn sent(&mut self, last: Index) {
        match &mut self.state {
            SendState::Probing { under_way } => *under_way = Some(last),
            SendState::Streaming { under_way } => {
                under_way.push_back(last);
                self.next = last + 1;
            }
            SendState::Installing { .. } => {}
        }
    }

    /// Records that a snapshot up to this entry was sent.
    pub(super) fn snapshot_sent(&mut self, upto: Index, now: MonotonicTime) {
        self.state = SendState::Installing { upto, since: now };
    }

    /// Allows another probe, since the last one may be lost. A snapshot is considered lost only after
    /// `snapshot_timeout`, because it is large.
    pub(super) fn retry_probe(&mut self, now: MonotonicTime, snapshot_timeout: Span) {
        let lost = match self.state {
            SendState::Probing { .. } => true,
            SendState::Streaming { .. } => false,
            SendState::Installing { since, .. } => now.since(since) >= snapshot_timeout,
        };
        if lost {
            self.state = SendState::Probing { under_way: None };
        }
    }

    /// Records that the follower has all entries up to `index`. Returns whether that was unknown.
    #[inline]
    pub(super) fn accepted(&mut self, index: Index) -> bool {
        let is_new = index > self.matched;
        if index >= self.matched {
            self.denials = 0;
        }
        self.matched = self.matched.max(index);
        match &mut self.state {
            SendState::Probing { under_way } => {
                // The answer to an older message does not answer the probe.
                if index >= under_way.unwrap_or(self.next - 1) {
                    self.state = SendState::Streaming { under_way: VecDeque::new() };
                }
            }
            SendState::Streaming { under_way } => {
                let is_full = under_way.len() >= self.window.size as usize;
                while under_way.front().is_some_and(|&last| last <= index) {
                    under_way.pop_front();
                    if is_full {
                        self.window.grow();
                    }
                }
            }
            SendState::Installing { upto, .. } => {
                if index >= *upto {
                    self.state = SendState::Streaming { under_way: VecDeque::new() };
                }
            }
        }
        self.next = self.next.max(self.matched + 1);
        is_new
    }

    /// Records that the follower lacks the entry at `at`, which it may have confirmed. One such answer is a late one.
    /// Many in a row show that it has lost its disk, and it is then probed from `hint` on. Returns whether that is so.
    pub(super) fn has_lost_log(&mut self, at: Index, hint: Index) -> bool {
        self.denials += u32::from(at == self.matched);
        let is_lost = self.denials >= DENIALS;
        if is_lost {
            (self.matched, self.next, self.denials) = (0, hint + 1, 0);
            self.state = SendState::Probing { under_way: None };
        }
        is_lost
    }

    /// Records that the follower lacks the entry at `at`; the logs may match up to `hint`. Returns `false` if the
    /// answer is out of date: answers may be delayed, duplicated or overtaken.
    pub(super) fn rejected(&mut self, at: Index, hint: Index) -> bool {
        let stale = match self.state {
            SendState::Probing { .. } => at + 1 != self.next,
            SendState::Streaming { .. } => at <= self.matched,
            // This answers an older message: a snapshot is never rejected.
            SendState::Installing { .. } => true,
        };
        if stale {
            return false;
        }
        if self.is_probing() {
            self.next = at.min(hint + 1).max(self.matched + 1);
        } else {
            self.window.halve(at, self.next - 1);
            self.next = self.matched + 1;
        }
        self.state = SendState::Probing { under_way: None };
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn probing(next: Index) -> Progress {
        Progress::new(next, 4, MonotonicTime(0))
    }

    /// The progress of a follower in streaming mode with this window size.
    fn streaming(next: Index, window: u32) -> Progress {
        let mut progress = probing(next);
        progress.accepted(next - 1);
        progress.window.size = window;
        progress
    }

    #[test]
    fn a_probe_waits_for_its_answer() {
        let mut progress = probing(8);
        assert!(progress.may_send());
        progress.sent(9);
        assert!(!progress.may_send());
        assert_eq!(progress.next, 8);
        progress.retry_probe(MonotonicTime(0), Span::ms(1));
        assert!(progress.may_send());
    }

    #[test]
    fn an_older_answer_does_not_answer_the_probe() {
        let mut progress = probing(8);
        progress.sent(9);
        assert!(progress.accepted(7) && progress.is_probing());
        assert!(progress.accepted(9) && !progress.is_probing());
        assert_eq!(progress.next, 10);
    }

    #[test]
    fn a_rejected_probe_goes_back_but_not_before_the_matching_entry() {
        let mut progress = probing(8);
        assert!(progress.rejected(7, 3));
        assert_eq!(progress.next, 4);
        assert!(!progress.rejected(7, 3), "the same answer again");
        progress.matched = 3;
        assert!(progress.rejected(3, 0));
        assert_eq!(progress.next, 4);
    }

    #[test]
    fn a_stream_respects_its_window_and_a_rejection_leads_back_to_probing() {
        let mut progress = streaming(4, 2);
        progress.sent(4);
        progress.sent(5);
        assert!(!progress.may_send());
        assert!(progress.accepted(4));
        assert!(progress.may_send() && progress.next == 6);
        assert!(!progress.rejected(4, 2), "older than the matching entry");
        assert!(progress.rejected(5, 2));
        assert!(progress.is_probing() && progress.next == 5);
        assert!(!progress.accepted(3) && progress.is_probing(), "older than the matching entry");
        assert!(!progress.accepted(4) && !progress.is_probing());
    }

    #[test]
    fn entries_are_streamed_after_the_snapshot_is_answered() {
        let (early, late, snapshot_timeout) = (MonotonicTime(5), MonotonicTime(5 + Span::ms(9).0), Span::ms(9));
        let mut progress = probing(3);
        progress.snapshot_sent(7, early);
        assert!(!progress.may_send() && !progress.rejected(2, 1));
        progress.retry_probe(early, snapshot_timeout);
        assert!(progress.accepted(1) && !progress.may_send(), "this does not answer the snapshot");
        progress.retry_probe(late, snapshot_timeout);
        assert!(progress.may_send() && progress.next == 3);
        progress.snapshot_sent(7, late);
        assert!(progress.accepted(9) && progress.may_send() && progress.next == 10);
    }

    /// Fills the window and accepts its first message. Returns the window size after that.
    fn next_accepted(progress: &mut Progress) -> u32 {
        while progress.may_send() {
            progress.sent(progress.next);
        }
        let first = progress.matched + 1;
        assert!(progress.accepted(first));
        progress.window.size
    }

    #[test]
    fn the_window_grows_with_accepted_messages_while_it_is_full() {
        let mut progress = Progress::new(1, 7, MonotonicTime(0));
        progress.accepted(0);
        assert_eq!([(); 5].map(|()| next_accepted(&mut progress)), [5, 6, 7, 7, 7]);
        let mut idle = Progress::new(1, 7, MonotonicTime(0));
        idle.accepted(0);
        for last in 1..9 {
            idle.sent(last);
            assert!(idle.accepted(last));
        }
        assert_eq!(idle.window.size, 4);
    }

    #[test]
    fn a_rejection_halves_the_window_once_per_flight_and_slows_its_growth() {
        let mut progress = streaming(1, 4);
        (1..5).for_each(|last| progress.sent(last));
        assert!(progress.rejected(1, 0));
        assert!(progress.accepted(1) && !progress.is_probing());
        assert!(progress.rejected(2, 1), "it was in flight together with the first");
        assert_eq!(progress.window.size, 2);
        assert!(progress.accepted(2) && !progress.is_probing());
        assert_eq!([(); 5].map(|()| next_accepted(&mut progress)), [2, 3, 3, 3, 4]);
        assert!(progress.rejected(9, 8));
        assert_eq!(progress.window.size, 2);
    }
}
