//! Matches what programs do against the anchors that faults wait for.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::content_hash;
use seedstorm_base::time::Time;
use seedstorm_kernel::scenario::Scenario;
use seedstorm_kernel::sim::{Ending, Outcome};
use seedstorm_model::fault::FaultPlan;
use seedstorm_model::process::anchor::{Anchor, Mark, Route, Watch, without_numbers};
use seedstorm_model::process::os::Condition;
use seedstorm_model::process::site::{Call, Site};

use crate::route::Passage;

/// How many kinds of lines a machine remembers. After these, none is new.
const MOST_KINDS: usize = 4096;

/// The fault triggers that are armed on one machine.
#[derive(Clone, Debug, Default)]
pub struct Anchors {
    /// What faults wait for in this turn.
    pub watches: Vec<Watch>,
    /// What the simulator has to be told at the end of the turn.
    pub reached: Vec<Condition>,
    /// What the machine has passed in this turn, for the route of the run.
    pub passed: Vec<Passage>,
    /// Whether the machine has to stop, because a fault begins.
    pub is_due: bool,
    /// The test that has started last on any machine, if the run follows tests.
    pub test: Option<Arc<str>>,
    /// The hashes of its lines, without their numbers.
    kinds_of_lines: BTreeSet<u64>,
}

impl Anchors {
    /// Whether a fault waits for more than calls on files.
    #[must_use]
    pub fn watches_streams(&self) -> bool {
        self.watches.iter().any(|watch| !watch.anchor.is_on_file())
    }

    /// `former` is the name that version 0.4 had for the anchor, if that differs.
    fn reach(&mut self, anchor: Anchor, former: Option<Anchor>, changes_files: bool, (at, node): (Time, NodeId)) {
        let is_reached = |watch: &Watch| [&anchor].into_iter().chain(&former).any(|name| watch.anchor.matches(name));
        let is_counted = |watch: &Watch| watch.test.is_none() || watch.test == self.test;
        for watch in self.watches.iter_mut().filter(|watch| is_counted(watch) && is_reached(watch)) {
            // The simulator may let it wait for a further one.
            self.is_due |= watch.remaining <= 1 && watch.is_immediate;
            watch.remaining = watch.remaining.saturating_sub(1);
            self.reached.push(Condition::Anchor(watch.entry));
        }
        self.pass(Passage::Anchor { anchor, at, node, changes_files });
    }

    fn pass(&mut self, passage: Passage) {
        // A route has no room for more visits and marks than this.
        if !self.watches.is_empty() && self.passed.len() <= 2 * Route::MOST_VISITS {
            self.passed.push(passage);
        }
    }

    /// The machine of this node learns which test has started last.
    pub fn enter_test(&mut self, test: &Arc<str>, node: NodeId) {
        if self.test.as_ref() != Some(test) {
            self.test = Some(Arc::clone(test));
            self.pass(Passage::Test(node, Arc::clone(test)));
        }
    }

    /// A program is about to make a call.
    pub fn reach_call(&mut self, site: &Site, at: (Time, NodeId)) {
        self.reach(Anchor::Call(site.anchor_text()), site.former_text().map(Anchor::Call), false, at);
    }

    /// A call has succeeded.
    pub fn reach_return(&mut self, site: &Site, has_changed_files: bool, at: (Time, NodeId)) {
        // Reading and closing change times, and pass on what was stored through memory.
        let changes_files = match site.call {
            _ if site.path().is_none() => false,
            Call::Fsync => true,
            Call::Read | Call::Close => false,
            _ => has_changed_files,
        };
        self.reach(Anchor::Return(site.anchor_text()), site.former_text().map(Anchor::Return), changes_files, at);
    }

    /// Whether a fault waits for a call at one of these sites, or for a line of this text.
    #[must_use]
    pub fn awaits_any<'a>(&self, sites: impl Iterator<Item = &'a Site>, printed: &[u8]) -> bool {
        // The entry that records a route waits for ever.
        let watches: Vec<&Watch> = self.watches.iter().filter(|watch| watch.remaining <= u32::MAX.into()).collect();
        let (calls, text) = (sites.map(Site::anchor_text), String::from_utf8_lossy(printed));
        let calls = calls.flat_map(|site| [Anchor::Call(site.clone()), Anchor::Return(site)]);
        let lines = text.lines().flat_map(|line| [Anchor::NewLine, Anchor::Line(without_numbers(line.trim_end()))]);
        !watches.is_empty() && calls.chain(lines).any(|place| watches.iter().any(|watch| watch.anchor.matches(&place)))
    }

    /// A program has reported progress.
    pub fn mark(&mut self, mark: Mark) {
        self.pass(Passage::Mark(mark));
    }

    /// A program has logged a line.
    pub fn reach_line(&mut self, line: &[u8], at: (Time, NodeId)) {
        let line = without_numbers(String::from_utf8_lossy(line).trim_end());
        if self.kinds_of_lines.len() < MOST_KINDS && self.kinds_of_lines.insert(content_hash(&line)) {
            self.reach(Anchor::NewLine, None, false, at);
        }
        if !line.is_empty() {
            self.reach(Anchor::Line(line), None, false, at);
        }
    }
}

/// A warning for each anchor that the scenario names, with the ids of the entries of which one has to begin there.
/// Anchors that a seed has chosen may well be missed.
#[must_use]
pub fn stated(scenario: &Scenario, plan: &FaultPlan) -> BTreeMap<String, Vec<String>> {
    let (anchors, triggers) = (scenario.faults.anchors(), scenario.faults.triggers());
    let mut stated = BTreeMap::<String, Vec<String>>::new();
    for entry in plan.timeline.iter().filter(|entry| entry.kind.request().is_none()) {
        let Some(after) =
            entry.after.as_ref().filter(|after| anchors.iter().chain(&triggers).any(|it| it.1 == after.fact))
        else {
            continue;
        };
        let is_given = scenario.faults.timeline.iter().any(|given| given.id == entry.id);
        let name = if is_given { &entry.id } else { entry.sequence() };
        let who = if entry.trigger().is_some() { "the run" } else { "its target" };
        let warning = format!("{name} did not begin: {who} did not reach {:?} in time", after.fact);
        stated.entry(warning).or_default().push(entry.id.clone());
    }
    stated
}

/// The warnings about those of the [`stated`] anchors at which no fault has begun.
#[must_use]
pub fn unreached(stated: BTreeMap<String, Vec<String>>, outcome: &Outcome) -> Vec<String> {
    let begun: BTreeSet<&String> = outcome.plan.timeline.iter().map(|entry| &entry.id).collect();
    let is_missed = |ids: &[String]| outcome.ending == Ending::Completed && !ids.iter().any(|id| begun.contains(id));
    stated.into_iter().filter(|(_, ids)| is_missed(ids)).map(|(warning, _)| warning).collect()
}
