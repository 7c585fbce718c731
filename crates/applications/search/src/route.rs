//! Records the anchors that the programs of a run reach.

use std::collections::BTreeMap;
use std::sync::Arc;

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::{Span, Time};
use seedstorm_model::fault::{AfterFact, Fault, FaultEntry, FaultPlan, Target};
use seedstorm_model::process::anchor::{Anchor, Mark, Route, Visit};

/// How many different anchors are recorded at most.
const MOST_ANCHORS: usize = 100_000;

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

/// Something on the route of one machine.
#[derive(Clone, Debug)]
pub enum Passage {
    /// A program has reached an anchor.
    Anchor {
        /// The anchor.
        anchor: Anchor,
        /// When it was reached.
        at: Time,
        /// The node of the machine.
        node: NodeId,
        /// Whether the call has changed files.
        changes_files: bool,
    },
    /// A program has reported progress.
    Mark(Mark),
    /// A machine has learned that this test has started.
    Test(NodeId, Arc<str>),
}

/// Joins the passages of all machines into the route of a run.
#[derive(Clone, Debug, Default)]
pub struct Recorder {
    route: Route,
    /// The index of each anchor in the route.
    indices: BTreeMap<Anchor, u32>,
}

impl Recorder {
    /// Adds the passages of one turn.
    pub fn add(&mut self, passages: Vec<Passage>) {
        let Self { route, indices } = self;
        for passage in passages {
            match passage {
                Passage::Mark(mark) if route.marks.len() < Route::MOST_VISITS => route.marks.push(mark),
                Passage::Mark(_) => {}
                Passage::Test(node, test) => route.tests.push((route.visits.len(), node, test)),
                Passage::Anchor { .. } if route.visits.len() == Route::MOST_VISITS || indices.len() == MOST_ANCHORS => {
                    route.is_cut = true;
                }
                Passage::Anchor { anchor, at, node, changes_files } => {
                    let anchor = *indices.entry(anchor).or_insert_with_key(|anchor| {
                        route.anchors.push(anchor.clone());
                        route.anchors.len() as u32 - 1
                    });
                    route.visits.push(Visit { at, node, anchor, changes_files });
                }
            }
        }
    }

    /// The route so far.
    #[must_use]
    pub fn finish(self) -> Route {
        self.route
    }
}

#[cfg(test)]
mod tests {
    use seedstorm_base::rng::Seed;
    use seedstorm_model::fault::SharedBoot;

    use super::*;
    use crate::tests::{ms, plan, route};

    #[test]
    fn a_route_stores_each_anchor_once() {
        let route = route("1ms n0 call send :80; 2ms n1 line ready; 3ms n1 call send :80");
        assert_eq!(route.anchors.len(), 2);
        assert_eq!(route.visits.iter().map(|visit| visit.anchor).collect::<Vec<_>>(), [0, 1, 0]);
        assert!(!route.is_cut);
    }

    #[test]
    fn recording_begins_just_after_the_boot_or_a_later_instant() {
        let boot = Some(SharedBoot { until: ms(5), seed: Seed(0) });
        for (boot, after, expected) in
            [(None, None, Time::ZERO), (boot, Some(ms(3)), ms(5) + Span(1)), (boot, Some(ms(9)), ms(9) + Span(1))]
        {
            let mut plan = FaultPlan { boot, ..plan(Vec::new()) };
            assert!(!is_requested(&plan));
            request(&mut plan, after);
            assert!(is_requested(&plan));
            assert_eq!(plan.timeline[0].at, Some(expected));
        }
    }
}
