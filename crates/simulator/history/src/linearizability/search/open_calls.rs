//! Selects the calls without a return that the search tries next.

use super::{Level, Search, Strategy, UNTRIED};
use crate::linearizability::entry_list::{EntryList, NONE, RETURN};
use crate::linearizability::{Model, Unobserved};

/// Number of calls without a return whose inspection counts as one step.
const INSPECTIONS_PER_STEP: u64 = 16;

/// The calls without a return that may change the state.
pub(super) struct OpenCalls {
    /// Those that have not taken effect, in the order of their invocations.
    pub(super) left: EntryList,
    /// When they are tried.
    pub(super) offer: Offer,
    /// For each call, a number that it shares with the calls that can take its place.
    class: Vec<u32>,
    /// How often calls were added to the candidates.
    entered: u64,
    /// For each class, the value of `entered` when it was last added.
    entry: Vec<u64>,
}

/// When calls without a return are tried.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Offer {
    Always,
    /// Only if another call [may need them](Model::may_prepare).
    OnDemand,
    Never,
}

/// The calls that the search does not leave out.
pub(super) fn kept_calls(calls: usize, unobserved: Option<&Unobserved>) -> Vec<u32> {
    let mut is_kept = vec![true; calls];
    if let Some(Unobserved { calls, may_be_noticed: false }) = unobserved {
        calls.iter().for_each(|&call| is_kept[call] = false);
    }
    (0..calls as u32).filter(|&call| is_kept[call as usize]).collect()
}

impl OpenCalls {
    /// `ops` has the number of the operation of each call in the history.
    pub(super) fn new(mut calls: Vec<u32>, ops: &[u32], unobserved: Option<&Unobserved>, strategy: Strategy) -> Self {
        let mut class = if calls.is_empty() { Vec::new() } else { ops.to_vec() };
        if let Some(Unobserved { calls: alike, may_be_noticed: true }) = unobserved {
            alike.iter().for_each(|&call| class[call] = ops.len() as u32);
        }
        let classes = class.len() + 1;
        if strategy == Strategy::Relaxed {
            // The first call of a class is never used up.
            let mut is_known = vec![false; classes];
            calls.retain(|&call| !std::mem::replace(&mut is_known[class[call as usize] as usize], true));
        }
        let offer = if unobserved.is_some() { Offer::OnDemand } else { Offer::Always };
        Self { left: EntryList::new(calls, ops.len()), offer, class, entered: 0, entry: vec![0; classes] }
    }
}

impl<M: Model> Search<'_, M> {
    /// Adds calls without a return to the candidates of a new level, or notes that they may be needed later.
    pub(super) fn offer_open_calls(&mut self, level: &mut Level) {
        match self.open.offer {
            Offer::Always => self.add_open_candidates(level.returning),
            Offer::OnDemand => {
                let first = self.open.left.first();
                level.awaits_open = first != NONE
                    && self.calls[self.open.left.what(first) as usize].invoked <= self.reach(level.returning);
            }
            Offer::Never => {}
        }
    }

    /// Adds the calls without a return that were invoked before this one returned; of each class only the first.
    fn add_open_candidates(&mut self, returning: u32) {
        let until = self.reach(returning);
        let OpenCalls { left, class, entered, entry, .. } = &mut self.open;
        *entered += 1;
        let mut inspected = 0;
        let mut event = left.first();
        while event != NONE {
            let call = left.what(event);
            if self.calls[call as usize].invoked > until {
                break;
            }
            inspected += 1;
            if std::mem::replace(&mut entry[class[call as usize] as usize], *entered) != *entered {
                self.candidates.push((call, UNTRIED));
            }
            event = left.next(event);
        }
        // Inspecting a call costs less than a step, but many inspections must count towards the limit.
        self.cost.steps += inspected / INSPECTIONS_PER_STEP;
    }

    /// Adds to the last level the calls without a return that may prepare a call that returned and can be next. Those
    /// that do so directly come first, and then those that do so through others, as in a chain of `cas`.
    pub(super) fn add_needed_candidates(&mut self) {
        let Some(&Level { state, returning, .. }) = self.levels.last() else { return };
        let start = self.candidates.len();
        self.add_open_candidates(returning);
        let mut needed = self.move_up_preparing(start, state, returning);
        let mut event = self.line.first();
        while self.line.what(event) & RETURN == 0 {
            if self.line.what(event) != returning {
                needed = self.move_up_preparing(needed, state, self.line.what(event));
            }
            event = self.line.next(event);
        }
        let mut followed = start;
        while followed < needed {
            needed = self.move_up_preparing(needed, state, self.candidates[followed].0);
            followed += 1;
        }
        self.candidates.truncate(needed);
    }

    /// Of the candidates from the index `from` on, moves those that may prepare `next` to the front. Returns the index
    /// after them.
    fn move_up_preparing(&mut self, from: usize, state: u32, next: u32) -> usize {
        let (state, next) = (self.states.get(state), &self.calls[next as usize].op);
        let mut end = from;
        for place in from..self.candidates.len() {
            if self.model.may_prepare(state, &self.calls[self.candidates[place].0 as usize].op, next) {
                self.candidates.swap(end, place);
                end += 1;
            }
        }
        self.cost.steps += (self.candidates.len() - from) as u64 / INSPECTIONS_PER_STEP;
        end
    }
}
