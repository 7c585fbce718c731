//! What happened when. Longer runs have longer slots, so that they need no more memory.

use crate::service::{Fact, Why};
use seedstorm_base::time::{Span, Time};

/// What happened in a slot.
#[derive(Clone, Debug, Default)]
pub(super) struct Slot {
    /// Number of requests from outside.
    pub(super) asked: u64,
    /// Of these, those that were answered in time.
    pub(super) served: u64,
    /// Of these, those that were answered or failed, sooner or later.
    ended: u64,
    /// Number of requests that were answered in time in this slot.
    pub(super) answered: u64,
    /// Number of retries and hedged requests of all callers.
    pub(super) retries: u64,
    /// Number of requests that wait for workers at the end of the slot.
    pub(super) queue: u64,
    /// How long some of the requests took that came in this slot and were served.
    pub(super) took: Vec<Span>,
    /// Number of requests that were served, sooner or later.
    finished: usize,
}

/// How many times a slot keeps.
const TIMES: usize = 64;

impl Slot {
    fn add_time(&mut self, took: Span) {
        if self.took.len() < TIMES {
            self.took.push(took);
        } else {
            self.took[self.finished % TIMES] = took;
        }
        self.finished += 1;
    }

    /// Adds what happened in the next slot.
    fn extend(&mut self, next: &Self) {
        self.asked += next.asked;
        self.served += next.served;
        self.ended += next.ended;
        self.answered += next.answered;
        self.retries += next.retries;
        self.queue = next.queue;
        next.took.iter().for_each(|&took| self.add_time(took));
    }
}

/// All slots so far.
#[derive(Clone, Debug)]
pub(super) struct Slots {
    all: Vec<Slot>,
    /// A slot lasts a millisecond, doubled this often.
    doublings: u32,
    patience: Span,
    /// The time of the last event.
    now: Time,
    /// When the first request came that was served.
    pub(super) opened: Option<Time>,
    /// Number of requests that failed.
    failed: u64,
}

/// Maximum number of slots. Beyond it, each two become one.
const MOST: usize = 1 << 14;

impl Slots {
    pub(super) fn new(patience: Span) -> Self {
        Self { all: Vec::new(), doublings: 0, patience, now: Time::ZERO, opened: None, failed: 0 }
    }

    fn place(&self, time: Time) -> usize {
        usize::try_from((time.0 / Span::ms(1).0) >> self.doublings).unwrap_or(usize::MAX)
    }

    pub(super) fn at(&mut self, time: Time) -> &mut Slot {
        self.now = self.now.max(time);
        while self.place(time) >= MOST {
            let pairs = self.all.chunks_mut(2).map(|pair| {
                let mut both = std::mem::take(&mut pair[0]);
                pair[1..].iter().for_each(|next| both.extend(next));
                both
            });
            self.all = pairs.collect();
            self.doublings += 1;
        }
        let place = self.place(time);
        while self.all.len() <= place {
            let queue = self.all.last().map_or(0, |last| last.queue);
            self.all.push(Slot { queue, ..Slot::default() });
        }
        &mut self.all[place]
    }

    pub(super) fn record(&mut self, now: Time, fact: &Fact) {
        match *fact {
            Fact::Asked => self.at(now).asked += 1,
            Fact::Served(came) => {
                let took = now.since(came);
                let is_in_time = u64::from(took <= self.patience);
                self.opened = Some(self.opened.map_or(came, |first| first.min(came)));
                self.at(now).answered += is_in_time;
                let slot = self.at(came);
                slot.served += is_in_time;
                slot.ended += 1;
                slot.add_time(took);
            }
            Fact::Failed(came) => {
                self.failed += 1;
                // A failure does not move the time of the last event, by which recovery is judged.
                let place = self.place(came.min(self.now));
                if let Some(slot) = self.all.get_mut(place) {
                    slot.ended += 1;
                }
            }
            Fact::Tried { why: Why::Retry | Why::Hedge, .. } => self.at(now).retries += 1,
            _ => {}
        }
    }

    /// The slots between two instants.
    pub(super) fn between(&self, from: Time, to: Time) -> &[Slot] {
        let place = |time: Time| self.place(time).min(self.all.len());
        &self.all[place(from)..place(to).max(place(from))]
    }

    /// How many requests got no answer: they failed, or their users ran out of patience and still have none.
    pub(super) fn unanswered(&self) -> u64 {
        let overdue = self.between(Time::ZERO, self.settled());
        let [asked, ended] =
            overdue.iter().fold([0, 0], |[asked, ended], slot| [asked + slot.asked, ended + slot.ended]);
        self.failed + asked.saturating_sub(ended)
    }

    /// The requests before this time can no longer be answered in time.
    pub(super) fn settled(&self) -> Time {
        Time(self.now.0.saturating_sub(self.patience.0))
    }
}

/// How many requests of these slots were answered in time, and how many there were.
pub(super) fn served(slots: &[Slot]) -> [u64; 2] {
    slots.iter().fold([0, 0], |[served, asked], slot| [served + slot.served, asked + slot.asked])
}
