//! Records the anchors that the programs of a run reach.

use std::cell::RefCell;
use std::collections::BTreeMap;

use seedstorm_base::time::{Span, Time};
use seedstorm_model::fault::{AfterFact, Fault, FaultEntry, FaultPlan, Target};
use seedstorm_model::process::anchor::{Anchor, Mark, Route, Visit};

/// How many different anchors are recorded at most.
const MOST_ANCHORS: usize = 100_000;

thread_local! {
    /// That of the run on this thread if it is recorded, with the index of each anchor.
    static ROUTE: RefCell<Option<(Route, BTreeMap<Anchor, u32>)>> = const { RefCell::new(None) };
}

/// The name of the entry that makes machines report their anchors.
const ENTRY: &str = "(route)";

/// Gives a plan an entry that waits for ever, from the end of the boot or from a later instant. Machines then report
/// their anchors, and none of their turns from there on is played back from another run.
pub fn request(plan: &mut FaultPlan, after: Option<Time>) {
    plan.timeline.push(FaultEntry {
        id: ENTRY.to_owned(),
        at: Some(plan.boot.map(|boot| boot.until).max(after).map_or(Time::ZERO, |last| last + Span(1))),
        after: Some(AfterFact { fact: Anchor::NewLine.to_string(), plus: Span(1), nth: u64::MAX }),
        lasts: Some(Span::ZERO),
        kind: Fault::Slow { by: Span::ZERO },
        who: Target::Any,
    });
}

/// Whether a plan has that entry.
#[must_use]
pub fn is_requested(plan: &FaultPlan) -> bool {
    plan.timeline.last().is_some_and(|entry| entry.id == ENTRY)
}

/// Begins to record the route of the run on this thread.
pub fn begin() {
    ROUTE.set(Some(Default::default()));
}

/// Ends that, and returns the route if it was recorded.
#[must_use]
pub fn finish() -> Option<Route> {
    ROUTE.take().map(|(route, _)| route)
}

/// Adds a mark, if the run is recorded.
pub(crate) fn mark(mark: Mark) {
    ROUTE.with_borrow_mut(|recording| {
        if let Some((route, _)) = recording.as_mut().filter(|(route, _)| route.marks.len() < Route::MOST_VISITS) {
            route.marks.push(mark);
        }
    });
}

/// Adds a visit, if the run is recorded. `visit` gets the index of the anchor.
pub(crate) fn record(anchor: &Anchor, visit: impl FnOnce(u32) -> Visit) {
    ROUTE.with_borrow_mut(|recording| {
        let Some((route, indices)) = recording else { return };
        route.is_cut |= route.visits.len() == Route::MOST_VISITS || route.anchors.len() == MOST_ANCHORS;
        if route.is_cut {
            return;
        }
        let index = indices.get(anchor).copied().unwrap_or_else(|| {
            indices.insert(anchor.clone(), route.anchors.len() as u32);
            route.anchors.push(anchor.clone());
            route.anchors.len() as u32 - 1
        });
        route.visits.push(visit(index));
    });
}
