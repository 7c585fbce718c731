//! Learns which calls the services make well after the answers of a route, in order to wait no longer than these take.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::record::{Step, StepCall};

/// After this many full holds in a row with the same late work, the holds of a route may end early.
const EXAMPLES: u32 = 8;

/// The work that has followed the answers of one route.
#[derive(Clone, Default)]
pub(super) struct LateWork {
    examples: u32,
    /// How often one step has made each call at most.
    calls: BTreeMap<Arc<str>, usize>,
}

/// How often a step has made each call after its answer, without those that have failed or found nothing.
fn background_calls(step: &Step) -> BTreeMap<&str, usize> {
    let mut counts = BTreeMap::new();
    for call in step.activity.calls.iter().filter(|it| it.is_background && !it.is_empty && it.answer.is_success()) {
        *counts.entry(&*call.seen.call.shape).or_default() += 1;
    }
    counts
}

impl LateWork {
    /// Adds a step that has made these late calls.
    pub(super) fn learn(&mut self, step: &Step, late: &[&StepCall]) {
        let counts = background_calls(step);
        let is_same = self.calls.iter().all(|(shape, most)| counts.get(&**shape) == Some(most))
            && (self.calls.is_empty() || late.iter().all(|call| self.calls.contains_key(&call.seen.call.shape)));
        self.examples = if is_same { self.examples + 1 } else { 0 };
        for shape in late.iter().map(|call| &call.seen.call.shape) {
            let most = self.calls.entry(shape.clone()).or_insert(1);
            *most = counts.get(&**shape).map_or(*most, |&count| count.max(*most));
        }
    }

    pub(super) fn is_known(&self) -> bool {
        self.examples >= EXAMPLES
    }

    /// Whether, with its last call, a step has done all the work that any earlier one has done.
    pub(super) fn is_done_in(&self, step: &Step) -> bool {
        if !step.activity.calls.last().is_some_and(|it| !it.is_empty && self.calls.contains_key(&it.seen.call.shape)) {
            return false;
        }
        let counts = background_calls(step);
        self.calls.iter().all(|(shape, most)| counts.get(&**shape) >= Some(most))
    }
}
