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

#[cfg(test)]
mod tests {
    use std::rc::Rc;

    use seedstorm_base::time::Span;
    use seedstorm_model::fault::{AfterFact, FaultEntry};

    use super::*;
    use crate::tests::{anchor, kill, ms, plan, scenario, site};

    const HERE: (Time, NodeId) = (Time::ZERO, NodeId(0));

    fn watching(text: &str, remaining: u64) -> Anchors {
        let watch = Watch { entry: 7, anchor: Rc::new(anchor(text)), remaining, is_immediate: true, test: None };
        Anchors { watches: vec![watch], ..Anchors::default() }
    }

    #[test]
    fn a_fault_is_due_at_the_last_occurrence_that_it_waits_for() {
        let mut anchors = watching("call fsync /wal-#", 2);
        anchors.reach_call(&site("fsync /wal-1"), HERE);
        anchors.reach_return(&site("fsync /wal-1"), true, HERE);
        anchors.reach_call(&site("fsync /index"), HERE);
        assert!(!anchors.is_due);
        anchors.reach_call(&site("fsync /wal-2"), HERE);
        assert!(anchors.is_due);
        assert!(matches!(anchors.reached[..], [Condition::Anchor(7), Condition::Anchor(7)]));
    }

    #[test]
    fn a_delayed_fault_does_not_stop_the_machine() {
        let mut anchors = watching("line ready", 1);
        anchors.watches[0].is_immediate = false;
        anchors.reach_line(b"server ready\n", HERE);
        assert_eq!((anchors.is_due, anchors.reached.len()), (false, 1));
    }

    #[test]
    fn an_anchor_in_a_test_counts_only_during_that_test() {
        let mut anchors = watching("call send", 1);
        anchors.watches[0].test = Some("b".into());
        for (test, is_due) in [("a", false), ("b", true)] {
            anchors.enter_test(&test.into(), NodeId(0));
            anchors.reach_call(&site("send :80"), HERE);
            assert_eq!(anchors.is_due, is_due, "{test}");
        }
    }

    #[test]
    fn an_anchor_with_the_former_port_still_matches() {
        let mut anchors = watching("call send :1024", 1);
        anchors.reach_call(&Site { former_port: Some(1024), ..site("send :8080") }, HERE);
        assert!(anchors.is_due);
    }

    #[test]
    fn a_line_is_new_only_if_more_than_its_numbers_differ() {
        let mut anchors = watching("new line", 9);
        for line in ["term 1\n", "term 22", "elected"] {
            anchors.reach_line(line.as_bytes(), HERE);
        }
        assert_eq!(anchors.reached.len(), 2);
    }

    #[test]
    fn a_sync_always_changes_files_and_reads_and_sockets_never_do() {
        for (text, has_changed, expected) in [
            ("fsync /a", false, true),
            ("open /a", true, true),
            ("open /a", false, false),
            ("read /a", true, false),
            ("close /a", true, false),
            ("send :80", true, false),
        ] {
            let mut anchors = watching("new line", 1);
            anchors.reach_return(&site(text), has_changed, HERE);
            let [Passage::Anchor { changes_files, .. }] = anchors.passed[..] else { panic!("{text} is not recorded") };
            assert_eq!(changes_files, expected, "{text}");
        }
    }

    #[test]
    fn nothing_is_recorded_while_no_fault_waits() {
        let mut anchors = Anchors::default();
        anchors.reach_line(b"ready", HERE);
        assert!(anchors.passed.is_empty());
    }

    #[test]
    fn sites_and_output_are_awaited_only_by_a_fault_that_can_begin() {
        for (text, remaining, expected) in [
            ("return fsync /wal-#", 1, true),
            ("line term 5", 1, true),
            ("new line", 1, true),
            ("new line", u64::MAX, false),
            ("call write", 1, false),
        ] {
            let is_awaited = watching(text, remaining).awaits_any([site("fsync /wal-3")].iter(), b"boot\nterm 7\n");
            assert_eq!(is_awaited, expected, "{text}");
        }
    }

    #[test]
    fn only_an_anchor_that_the_scenario_states_gets_a_warning() {
        let given = r#"{"id": "stop-1", "after": {"fact": "call fsync"}, "kind": {"kill": {}}}"#;
        let scenario = scenario(&format!(r#""faults": {{"timeline": [{given}]}}"#));
        let after = Some(AfterFact { fact: "call write".to_owned(), plus: Span::ZERO, nth: 1 });
        let drawn = FaultEntry { after, ..kill("kill-1", 0, ms(1)) };
        let warnings = stated(&scenario, &plan(vec![scenario.faults.timeline[0].clone(), drawn]));
        let expected = "stop-1 did not begin: its target did not reach \"call fsync\" in time";
        assert_eq!(warnings, BTreeMap::from([(expected.to_owned(), vec!["stop-1".to_owned()])]));
    }
}
