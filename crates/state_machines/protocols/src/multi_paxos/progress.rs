//! How far one follower has got, and how much is sent to it at once.
//!
//! The leader *streams* to a follower that keeps up: it sends messages without waiting for answers, up to a window.
//! These messages may overtake each other, because a follower accepts a slot even if earlier ones are missing; its
//! answers contain the last slot up to which it has all slots. The window also produces batches: while it is full,
//! commands accumulate.
//!
//! The leader *probes* if an answer shows that the follower lacks slots from before the leader's ballot, or if messages
//! are in flight and no answer has arrived for a whole heartbeat interval. It then sends one message at a time,
//! starting with the first missing slot, and repeats it with each heartbeat. If it hears nothing from a follower for
//! two heartbeat intervals, it sends only heartbeats, until an answer shows what is missing.

use std::collections::VecDeque;

use super::log::Slot;
use crate::quorum::DENIALS;
use seedstorm_base::time::{MonotonicTime, Span};

/// How far one follower has got.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Progress {
    /// The last slot up to which the follower has all slots on its disk, accepted in the leader's ballot or decided.
    /// `None` if it has not answered in this ballot.
    matched: Option<Slot>,
    /// The next slot to send.
    next: Slot,
    /// When the follower was last heard from.
    pub(super) last_contact: MonotonicTime,
    state: SendState,
    /// At the last heartbeat: `matched`, and the last slot sent.
    before: (Option<Slot>, Slot),
    /// Number of answers in a row with less than it had confirmed.
    denials: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum SendState {
    /// `under_way` is the last slot of the probe in flight, if any.
    Probing { under_way: Option<Slot> },
    /// The last slot of each message in flight, in order.
    Streaming { under_way: VecDeque<Slot> },
    /// The follower has not been heard from for two heartbeat intervals.
    Silent,
}

impl Progress {
    /// Creates the progress of a follower. `promised` is the last decided slot that it reported with its promise, if it
    /// promised.
    pub(super) fn new(promised: Option<Slot>, next: Slot, now: MonotonicTime) -> Self {
        let state = SendState::Streaming { under_way: VecDeque::new() };
        let mut progress = Self { matched: None, next, last_contact: now, state, before: (None, 0), denials: 0 };
        if let Some(decided) = promised {
            progress.answered(decided, next);
        }
        progress
    }

    /// The last slot up to which the follower counts toward a majority.
    pub(super) fn matched(&self) -> Slot {
        self.matched.unwrap_or(0)
    }

    /// The next slot to send, if the window allows another message.
    pub(super) fn next(&self, window: u32) -> Option<Slot> {
        let may_send = match &self.state {
            SendState::Probing { under_way } => under_way.is_none(),
            SendState::Streaming { under_way } => under_way.len() < window as usize,
            SendState::Silent => false,
        };
        may_send.then_some(self.next)
    }

    /// Records that a message with slots up to `last` was sent.
    pub(super) fn sent(&mut self, last: Slot) {
        match &mut self.state {
            SendState::Probing { under_way } => *under_way = Some(last),
            SendState::Streaming { under_way } => {
                under_way.push_back(last);
                self.next = last + 1;
            }
            SendState::Silent => {}
        }
    }

    /// Records that the follower has all slots up to `upto`. `base` is the first slot that the leader proposed. Returns
    /// `false` if the answer is out of date, since answers may overtake each other.
    pub(super) fn answered(&mut self, upto: Slot, base: Slot) -> bool {
        self.denials = if upto < self.matched() { self.denials + 1 } else { 0 };
        if self.denials >= DENIALS {
            // These are no late answers: it has lost its disk.
            (self.matched, self.denials) = (Some(upto), 0);
            self.probe();
        }
        let is_new = self.matched < Some(upto);
        let matched = self.matched().max(upto);
        self.matched = Some(matched);
        match &mut self.state {
            SendState::Probing { under_way: Some(last) } if *last > matched => {}
            SendState::Probing { .. } | SendState::Silent => {
                self.state = SendState::Streaming { under_way: VecDeque::new() };
                self.next = matched + 1;
            }
            SendState::Streaming { under_way } => {
                while under_way.front().is_some_and(|&last| last <= matched) {
                    under_way.pop_front();
                }
                self.next = self.next.max(matched + 1);
            }
        }
        if matched + 1 < base && matches!(self.state, SendState::Streaming { .. }) {
            self.probe();
        }
        is_new
    }

    /// Called at each heartbeat. Messages that have been in flight since the last heartbeat without any answer are
    /// considered lost.
    pub(super) fn on_heartbeat(&mut self, now: MonotonicTime, heartbeat: Span) {
        let last = self.next - 1;
        let is_stuck = self.matched == self.before.0 && self.matched.is_some_and(|matched| matched < self.before.1);
        if now.since(self.last_contact) >= heartbeat.times(2) {
            self.state = SendState::Silent;
        } else if is_stuck || matches!(self.state, SendState::Probing { .. }) {
            self.probe();
        }
        self.before = (self.matched, last);
    }

    fn probe(&mut self) {
        self.state = SendState::Probing { under_way: None };
        self.next = self.matched() + 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WINDOW: u32 = 2;

    fn on_heartbeat(progress: &mut Progress) {
        progress.on_heartbeat(MonotonicTime(0), Span::ms(1));
    }

    /// The leader proposed from slot 5 on, and the follower promised with slots 1 to 4 decided.
    fn streaming() -> Progress {
        Progress::new(Some(4), 5, MonotonicTime(0))
    }

    #[test]
    fn a_stream_respects_its_window() {
        let mut progress = streaming();
        assert_eq!(progress.next(WINDOW), Some(5));
        progress.sent(5);
        progress.sent(9);
        assert_eq!((progress.next(WINDOW), progress.next(3)), (None, Some(10)));
        assert!(!progress.answered(4, 5), "the second message arrived first");
        assert_eq!(progress.next(WINDOW), None);
        assert!(progress.answered(9, 5));
        assert_eq!((progress.next(WINDOW), progress.matched()), (Some(10), 9));
        assert!(!progress.answered(7, 5), "an older answer");
        assert_eq!((progress.next(WINDOW), progress.matched()), (Some(10), 9));
    }

    #[test]
    fn messages_without_an_answer_for_a_heartbeat_are_resent_one_at_a_time() {
        let mut progress = streaming();
        progress.sent(5);
        progress.sent(6);
        on_heartbeat(&mut progress);
        assert_eq!(progress.next(WINDOW), None, "the messages have just been sent");
        on_heartbeat(&mut progress);
        assert_eq!(progress.next(WINDOW), Some(5));
        progress.sent(5);
        assert_eq!(progress.next(WINDOW), None);
        on_heartbeat(&mut progress);
        assert_eq!(progress.next(WINDOW), Some(5), "the probe may be lost, too");
        progress.sent(5);
        assert!(progress.answered(6, 5), "only the first message was missing");
        assert_eq!(progress.next(WINDOW), Some(7));
        progress.sent(7);
        assert_eq!(progress.next(WINDOW), Some(8), "it streams");
    }

    #[test]
    fn nothing_is_resent_to_a_slow_follower_that_makes_progress() {
        let mut progress = streaming();
        (5..9).for_each(|slot| progress.sent(slot));
        on_heartbeat(&mut progress);
        progress.answered(5, 5);
        on_heartbeat(&mut progress);
        assert_eq!(progress.next(9), Some(9));
    }

    #[test]
    fn a_follower_that_lacks_earlier_decisions_is_caught_up_first() {
        let mut progress = Progress::new(None, 5, MonotonicTime(0));
        assert_eq!((progress.next(WINDOW), progress.matched()), (Some(5), 0));
        progress.sent(6);
        on_heartbeat(&mut progress);
        on_heartbeat(&mut progress);
        assert_eq!(progress.next(WINDOW), Some(7), "it has not answered yet");
        progress.answered(1, 5);
        assert_eq!(progress.next(WINDOW), Some(2));
        progress.sent(3);
        progress.answered(3, 5);
        assert_eq!(progress.next(WINDOW), Some(4));
        progress.sent(4);
        assert_eq!(progress.next(WINDOW), None);
        progress.answered(6, 5);
        assert_eq!(progress.next(WINDOW), Some(7), "slots that it accepted meanwhile count");
        assert_eq!(Progress::new(Some(2), 5, MonotonicTime(0)).next(WINDOW), Some(3), "known from its promise");
    }

    #[test]
    fn a_silent_follower_is_sent_only_heartbeats_until_it_answers() {
        let mut progress = streaming();
        progress.sent(5);
        progress.on_heartbeat(MonotonicTime(0) + Span::ms(2), Span::ms(1));
        assert_eq!(progress.next(WINDOW), None);
        progress.answered(4, 5);
        assert_eq!(progress.next(WINDOW), Some(5));
    }
}
