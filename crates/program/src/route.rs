//! Records the anchors that the programs of a run reach.

use std::cell::RefCell;
use std::collections::BTreeMap;

use seedstorm_base::time::{Span, Time};
use seedstorm_model::fault::{AfterFact, Fault, FaultEntry, FaultPlan, Target};
use seedstorm_model::process::anchor::{Anchor, Route, Visit};

/// How many different anchors are recorded at most.
const MOST_ANCHORS: usize = 100_000;

thread_local! {
    /// That of the run on this thread if it is recorded, with the index of each anchor.
    static ROUTE: RefCell<Option<(Route, BTreeMap<Anchor, u32>)>> = const { RefCell::new(None) };
}

/// Runs a plan with `run`, and records its route.
///
/// The plan gets an entry that waits for ever. Machines then report their anchors, and none of their turns after the
/// shared boot is played back from another run.
pub(crate) fn recorded<T>(mut plan: FaultPlan, run: impl FnOnce(FaultPlan) -> T) -> (T, Route) {
    plan.timeline.push(FaultEntry {
        id: "(route)".to_owned(),
        at: Some(plan.boot.map_or(Time::ZERO, |boot| boot.until + Span(1))),
        after: Some(AfterFact { fact: Anchor::NewLine.to_string(), plus: Span(1), nth: u64::MAX }),
        lasts: Some(Span::ZERO),
        kind: Fault::Slow { by: Span::ZERO },
        who: Target::Any,
    });
    ROUTE.set(Some(Default::default()));
    (run(plan), ROUTE.take().unwrap_or_default().0)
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
