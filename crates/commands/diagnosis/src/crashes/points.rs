//! Lists the points at which the programs of a run without faults change files, and the crashes to try at each.

use std::collections::BTreeMap;

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::{Span, Time};
use seedstorm_model::fault::{AfterFact, Fault, FaultEntry, StrikePoint, Target, Unsynced};
use seedstorm_model::process::anchor::{Anchor, Route};
use serde::Serialize;

/// A call that changes or syncs a file. Calls are the same point if their nodes and their sites are the same, and so
/// are the sites of the changes before them.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct CrashPoint {
    /// The node.
    pub(crate) node: NodeId,
    /// The site of the call, such as `rename /data/new`.
    pub(crate) site: String,
    /// The site of the node's change before it.
    pub(crate) follows: Option<String>,
    /// How often the run passes it.
    pub(crate) count: usize,
    /// The indices of those visits in the route.
    #[serde(skip)]
    visits: Vec<usize>,
}

/// Which crashes are tried at each point.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CrashOptions {
    /// At how many of its occurrences at most. They are spread over the run.
    pub(crate) occurrences: usize,
    /// How many states of the disk are drawn, besides those in which all and none of the unsynced changes survive.
    pub(crate) states: usize,
    /// How long the node is down.
    pub(crate) down: Span,
}

/// The distinct points of a route, in the order in which they are first passed.
pub(crate) fn points_of(route: &Route) -> Vec<CrashPoint> {
    let (mut points, mut known, mut previous) = (Vec::<CrashPoint>::new(), BTreeMap::new(), BTreeMap::new());
    for (index, visit) in route.visits.iter().enumerate() {
        let Anchor::Return(site) = route.anchor_of(visit) else { continue };
        if !visit.changes_files || route.spared.contains(visit.node) {
            continue;
        }
        let follows = previous.insert(visit.node, site);
        let place = *known.entry((visit.node, site, follows)).or_insert_with(|| {
            let (site, follows) = (site.clone(), follows.cloned());
            points.push(CrashPoint { node: visit.node, site, follows, count: 0, visits: Vec::new() });
            points.len() - 1
        });
        points[place].count += 1;
        points[place].visits.push(index);
    }
    points
}

impl CrashPoint {
    /// How many crashes are tried at it.
    pub(crate) fn crashes(&self, options: CrashOptions) -> usize {
        self.count.min(options.occurrences) * (2 + options.states)
    }

    /// The crash with this number, in a run whose faults may begin after `start`.
    pub(crate) fn crash(&self, number: usize, (route, start): (&Route, Time), options: CrashOptions) -> FaultEntry {
        let (occurrence, state) = (number / (2 + options.states), number % (2 + options.states));
        let visit = self.visits[(2 * occurrence + 1) * self.count / (2 * self.count.min(options.occurrences))];
        let (at, nth) = route.locate(visit, start, |node| node == self.node);
        let unsynced = [Unsynced::All, Unsynced::None].get(state).copied().unwrap_or(Unsynced::Prefix);
        FaultEntry {
            // The state of the disk is drawn from the name.
            id: format!("crash-{}", number + 1),
            at: Some(at),
            after: Some(AfterFact { fact: Anchor::Return(self.site.clone()).to_string(), plus: Span::ZERO, nth }),
            lasts: Some(options.down),
            kind: Fault::Crash { unsynced, strike: StrikePoint::Between },
            who: Target::node(self.node),
        }
    }
}
