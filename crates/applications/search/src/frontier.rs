//! Chooses the next branch of the guided search.
//!
//! Each kind of moment is tried with each kind of fault that makes a difference there. The pair that was tried least
//! goes first, and rare moments get more tries than frequent ones.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};
use std::sync::Arc;

use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::rng::{RandomSource, RngKey, Seed, Stream};
use seedstorm_base::time::{Span, Time};
use seedstorm_model::fault::{AfterFact, FaultEntry, FaultKind};
use seedstorm_model::process::anchor::{Anchor, Route};
use seedstorm_model::process::site::Site;

use crate::aim::{Aim, delay_after_line};
use crate::branch::{Branch, NearAnchor, pick};
use crate::moments::{Moment, Sites};

/// How many kinds of calls, of lines and of marks are remembered, and how many occurrences of each.
const MOST_CALLS: u64 = 10_000;
const MOST_LINES: u64 = 2_000;
const MOST_MARKS: u64 = 10_000;
const MOST_OCCURRENCES: usize = 4;
/// How many earlier visits of one instant are counted to name an occurrence.
const MOST_AT_ONCE: usize = 500;
/// A try at a line or an assertion costs once more for each so many of them, so that they do not crowd out the calls.
const CROWD: u64 = 50;
/// How many choices in a row may be impossible before the search gives up for now.
const MOST_MISSES: usize = 100;

/// A moment is frequent if a run has more of its kind.
const RARE: u64 = 16;

/// What one try costs. Choices with a lower cost are tried more often. Frequent moments also get the faults that follow
/// the first one of a branch, and those of seeds.
const GUIDANCE: u64 = 25;
const PROGRESS: u64 = 200;
const RARE_CALL: u64 = 200;
const RARE_LINE: u64 = 600;
const FREQUENT: u64 = 1_200;

/// A place in a run.
#[derive(Clone, Debug)]
struct Occurrence {
    branch: Arc<Branch>,
    node: NodeId,
    /// The instant and the anchor of a line or a return, and those of the call before it. A mark has no anchor.
    after: (Time, Option<AfterFact>),
    before: Option<(Time, AfterFact)>,
}

/// Moments that are alike.
#[derive(Debug, Default)]
struct Known {
    /// A sample of those with the fewest faults before them, and how many there were.
    occurrences: Vec<Occurrence>,
    count: u64,
    /// The best guidance value.
    value: Option<i64>,
}

/// What to try: a fault at a kind of moment, or other draws from there.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Choice {
    /// The cost of its tries so far, with a random part of the next one.
    spent: u64,
    cost: u64,
    moment: u64,
    fault: Option<FaultKind>,
    /// The guidance value for which it was made. A better one replaces it.
    value: Option<i64>,
}

/// The moments that the runs so far have reached, and what has been tried at them.
#[derive(Debug)]
pub struct Frontier {
    sites: Sites,
    known: BTreeMap<u64, Known>,
    /// How many of these are calls, lines and marks.
    calls: u64,
    lines: u64,
    marks: u64,
    /// The hashes of the assertions and edges that were passed.
    passed: BTreeSet<u64>,
    near: Vec<NearAnchor>,
    choices: BinaryHeap<Reverse<Choice>>,
    rng: Stream,
}

impl Frontier {
    /// One without any run.
    #[must_use]
    pub fn new(seed: Seed) -> Self {
        let (sites, known, passed, near, choices) = Default::default();
        Self {
            sites,
            known,
            calls: 0,
            lines: 0,
            marks: 0,
            passed,
            near,
            choices,
            rng: RngKey::new(seed).fold_in_str("guided").stream(),
        }
    }

    /// How many kinds of moments were reached.
    #[must_use]
    pub fn moments(&self) -> usize {
        self.known.len()
    }

    /// Learns from a run that has passed. `executed` are the faults that have begun in it.
    pub fn add(&mut self, mut branch: Branch, executed: &[FaultEntry], route: &Route) {
        let began = |entry: &FaultEntry| executed.iter().find(|other| other.id == entry.id)?.at;
        branch.faults.retain_mut(|(begins, entry)| began(entry).map(|at| *begins = at).is_some());
        let branch = Arc::new(branch);
        let mut new = self.sites.moments(&branch, route);
        new.retain(|moment| self.add_moment(moment, &branch, route));
        let returned: BTreeSet<Site> = route.anchors.iter().filter_map(Anchor::returned_site).collect();
        for moment in &new {
            self.add_choices(moment, &branch, route, &returned);
        }
        self.add_marks(&branch, route);
    }

    /// Returns whether it is the first of its kind.
    fn add_moment(&mut self, moment: &Moment, branch: &Arc<Branch>, route: &Route) -> bool {
        let (visit, is_new) = (&route.visits[moment.visit], !self.known.contains_key(&moment.kind));
        let is_line = matches!(route.anchor_of(visit), Anchor::Line(_));
        let (count, most) = if is_line { (&mut self.lines, MOST_LINES) } else { (&mut self.calls, MOST_CALLS) };
        if is_new && *count == most {
            return false;
        }
        *count += u64::from(is_new);
        let known = self.known.entry(moment.kind).or_default();
        let fewest = known.occurrences.first().map_or(usize::MAX, |first| first.faults_before());
        let faults = branch.faults.iter().filter(|(begins, _)| *begins <= visit.at).count();
        if faults > fewest {
            return false;
        }
        if faults < fewest {
            *known = Known::default();
        }
        known.count += 1;
        let place = if known.count <= MOST_OCCURRENCES as u64 { known.count - 1 } else { self.rng.below(known.count) };
        if place < MOST_OCCURRENCES as u64 {
            let (at, after) = locate(route, moment.visit);
            let before = moment.call.map(|call| locate(route, call)).filter(|(at, _)| *at > branch.window[0]);
            let occurrence =
                Occurrence { branch: Arc::clone(branch), node: visit.node, after: (at, Some(after)), before };
            match known.occurrences.get_mut(place as usize) {
                Some(old) => *old = occurrence,
                None => known.occurrences.push(occurrence),
            }
        }
        is_new
    }

    /// A moment that follows faults is tried less often than one of a trunk.
    fn add_choices(&mut self, moment: &Moment, branch: &Branch, route: &Route, returned: &BTreeSet<Site>) {
        let (visit, known) = (&route.visits[moment.visit], &self.known[&moment.kind]);
        let seen_on: NodeSet = known.occurrences.iter().map(|occurrence| occurrence.node).collect();
        let (is_frequent, is_late) = (known.count > RARE, known.occurrences[0].faults_before() > 0);
        let own = branch.trunk.faults.iter().filter(|entry| entry.watches(visit.node));
        let reached = route.anchor_of(visit);
        let site = reached.returned_site();
        let is_reached = |site: &Site| returned.contains(site);
        for kind in own.map(|entry| entry.kind.kind()).collect::<BTreeSet<FaultKind>>() {
            let (anchor, cost) = match (Aim::of(kind), &site) {
                (Some(aim), Some(site)) if aim.fits(site, visit.changes_files, is_reached) => {
                    (aim.anchor(site), RARE_CALL)
                }
                (Some(aim), None) if matches!(reached, Anchor::Line(_)) && aim.lines() > 0 => {
                    (reached.clone(), RARE_LINE * (1 + self.lines / CROWD))
                }
                _ => continue,
            };
            if is_frequent || moment.is_in_recovery {
                let (layout, is_in_recovery) = (&branch.trunk.layout, moment.is_in_recovery);
                // All nodes of a group recover alike, but they may have different roles afterwards.
                let nodes = if is_in_recovery {
                    layout.nodes().filter(|&node| layout.group_of(node) == layout.group_of(visit.node)).collect()
                } else {
                    seen_on.clone()
                };
                self.near.push(NearAnchor { kind, nodes, anchor: anchor.to_string(), is_in_recovery });
            }
            let cost = if is_frequent { FREQUENT } else { cost } * if is_late { 3 } else { 1 };
            self.offer(Choice { spent: 0, cost, moment: moment.kind, fault: Some(kind), value: None });
        }
    }

    fn offer(&mut self, choice: Choice) {
        self.choices.push(Reverse(Choice { spent: self.rng.below(choice.cost), ..choice }));
    }

    /// New assertions and edges of one instant are one moment. Of a guidance value, only the best one is.
    fn add_marks(&mut self, branch: &Arc<Branch>, route: &Route) {
        let mut last = None;
        for mark in route.marks.iter().filter(|mark| branch.window[0] < mark.at && mark.at < branch.window[1]) {
            let is_better = match (mark.value, self.known.get(&mark.subject)) {
                (Some(_), Some(known)) => mark.value > known.value,
                _ if self.marks == MOST_MARKS => false,
                (Some(_), None) => true,
                (None, _) => self.passed.insert(mark.subject) && last.replace(mark.at) != Some(mark.at),
            };
            if is_better {
                let occurrence =
                    Occurrence { branch: Arc::clone(branch), node: NodeId(0), after: (mark.at, None), before: None };
                let known = Known { occurrences: vec![occurrence], count: 1, value: mark.value };
                self.marks += u64::from(self.known.insert(mark.subject, known).is_none());
                let cost = if mark.value.is_some() { GUIDANCE } else { PROGRESS * (1 + self.marks / CROWD) };
                self.offer(Choice { spent: 0, cost, moment: mark.subject, fault: None, value: mark.value });
            }
        }
    }

    /// The next branch, unless there is nothing to try.
    pub fn next_branch(&mut self) -> Option<Branch> {
        let mut misses = 0;
        while misses < MOST_MISSES {
            let Reverse(choice) = self.choices.pop()?;
            let known = &self.known[&choice.moment];
            if known.value != choice.value {
                continue;
            }
            self.choices.push(Reverse(Choice { spent: choice.spent + choice.cost, ..choice }));
            match pick(&known.occurrences, &mut self.rng)?.branch_with(choice.fault, &self.near, &mut self.rng) {
                Some(branch) => return Some(branch),
                None => misses += 1,
            }
        }
        None
    }
}

/// The instant of a visit, and what a fault waits for from then on to begin there.
fn locate(route: &Route, index: usize) -> (Time, AfterFact) {
    let (visit, earlier) = (&route.visits[index], route.visits[..index].iter().rev().take(MOST_AT_ONCE));
    let anchor = route.anchor_of(visit);
    let at_once = earlier.take_while(|other| other.at == visit.at).filter(|other| other.node == visit.node);
    let nth = 1 + at_once.filter(|other| anchor.matches(route.anchor_of(other))).count() as u64;
    (visit.at, AfterFact { fact: anchor.to_string(), plus: Span::ZERO, nth })
}

impl Occurrence {
    fn faults_before(&self) -> usize {
        self.branch.faults.iter().filter(|(begins, _)| *begins <= self.after.0).count()
    }

    fn branch_with(&self, fault: Option<FaultKind>, near: &[NearAnchor], rng: &mut Stream) -> Option<Branch> {
        let Some(kind) = fault else { return Some(self.branch.redraw(self.after.0, near, rng)) };
        let (at, mut after) =
            if Aim::of(kind)?.is_after() { (self.after.0, self.after.1.clone()?) } else { self.before.clone()? };
        if matches!(Anchor::parse(&after.fact), Ok(Some(Anchor::Line(_)))) {
            after.plus = delay_after_line(rng);
        }
        self.branch.strike(kind, (at, self.node), (after, near), rng)
    }
}

#[cfg(test)]
mod tests {
    use seedstorm_model::process::anchor::Mark;

    use super::*;
    use crate::branch::tests::branch;
    use crate::tests::{kill, ms, route};

    fn add(frontier: &mut Frontier, faults: &[FaultEntry], visits: &str) {
        frontier.add(branch(faults), faults, &route(visits));
    }

    fn frontier(visits: &str) -> Frontier {
        let mut frontier = Frontier::new(Seed(0));
        add(&mut frontier, &[], visits);
        frontier
    }

    /// How many of the next branches leave their parent at each millisecond.
    fn tries(frontier: &mut Frontier, branches: usize) -> BTreeMap<u64, usize> {
        let mut tries = BTreeMap::new();
        for branch in std::iter::from_fn(|| frontier.next_branch()).take(branches) {
            *tries.entry(branch.window[0].0 / Span::ms(1).0).or_default() += 1;
        }
        tries
    }

    #[test]
    fn there_is_no_branch_unless_a_fault_fits_a_moment() {
        for visits in ["", "1ms n0 return read /a", "1ms n2 return send :80"] {
            assert!(frontier(visits).next_branch().is_none(), "{visits}");
        }
    }

    #[test]
    fn the_search_gives_up_if_no_fault_can_begin() {
        let mut frontier = Frontier::new(Seed(0));
        add(&mut frontier, &[kill("kill-1", 0, ms(1))], "5ms n1 return send :80");
        assert!(frontier.next_branch().is_none());
    }

    #[test]
    fn a_branch_counts_the_occurrences_on_its_node_at_its_instant() {
        let route = route("1ms n0 line a; 2ms n0 line a; 2ms n1 line a; 2ms n0 line b; 2ms n0 line a");
        assert_eq!(locate(&route, 4), (ms(2), AfterFact { fact: "line a".to_owned(), plus: Span::ZERO, nth: 2 }));
    }

    #[test]
    fn a_rare_call_is_tried_more_often_than_a_line_or_a_frequent_call() {
        let frequent = "3ms n0 return send :81;".repeat(17);
        let mut frontier = frontier(&format!("1ms n0 return send :80; 2ms n0 line ready; {frequent}"));
        assert_eq!(frontier.moments(), 3);
        assert_eq!(tries(&mut frontier, 90), BTreeMap::from([(1, 60), (2, 20), (3, 10)]));
    }

    #[test]
    fn a_moment_after_a_fault_is_tried_a_third_as_often() {
        let mut frontier = frontier("1ms n0 return send :80");
        add(&mut frontier, &[kill("kill-1", 1, ms(1))], "50ms n0 return send :81");
        assert_eq!(tries(&mut frontier, 40), BTreeMap::from([(1, 30), (50, 10)]));
    }

    #[test]
    fn only_the_occurrences_with_the_fewest_faults_before_them_are_tried() {
        let (mut frontier, faults) = (Frontier::new(Seed(0)), [kill("kill-1", 1, ms(1))]);
        add(&mut frontier, &faults, "50ms n0 return send :80");
        add(&mut frontier, &[], "60ms n0 return send :80");
        add(&mut frontier, &faults, "70ms n0 return send :80");
        assert_eq!(tries(&mut frontier, 20), BTreeMap::from([(60, 20)]));
    }

    #[test]
    fn a_fault_that_has_not_begun_is_not_inherited() {
        let mut frontier = Frontier::new(Seed(0));
        frontier.add(branch(&[kill("missed", 1, ms(1))]), &[], &route("50ms n0 return send :80"));
        assert!(frontier.next_branch().unwrap().faults.iter().all(|(_, entry)| entry.id != "missed"));
    }

    fn frontier_of_marks(marks: &[(u64, u64, Option<i64>)]) -> Frontier {
        let marks = marks.iter().map(|&(at, subject, value)| Mark { at: ms(at), subject, value }).collect();
        let mut frontier = Frontier::new(Seed(0));
        frontier.add(branch(&[]), &[], &Route { marks, ..Route::default() });
        frontier
    }

    #[test]
    fn only_the_best_guidance_value_is_followed() {
        let mut frontier = frontier_of_marks(&[(1, 7, Some(3)), (2, 7, Some(5)), (3, 7, Some(5)), (4, 7, Some(4))]);
        assert_eq!(tries(&mut frontier, 10), BTreeMap::from([(2, 10)]));
    }

    #[test]
    fn the_new_assertions_of_one_instant_are_one_moment() {
        let mut frontier = frontier_of_marks(&[(1, 7, None), (1, 8, None), (2, 8, None), (3, 9, None)]);
        assert_eq!(tries(&mut frontier, 10), BTreeMap::from([(1, 5), (3, 5)]));
    }
}
