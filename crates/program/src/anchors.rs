//! Matches what programs do against the anchors that faults wait for.

use std::collections::BTreeSet;

use seedstorm_base::rng::content_hash;
use seedstorm_kernel::sim::{Ending, Outcome};
use seedstorm_model::process::anchor::{Anchor, Watch, without_numbers};
use seedstorm_model::process::os::Condition;

/// How many kinds of lines a machine remembers. After these, none is new.
const MOST_KINDS: usize = 4096;

/// Those of one machine.
#[derive(Clone, Default)]
pub(crate) struct Anchors {
    pub(crate) watches: Vec<Watch>,
    /// What the simulator has to be told at the end of the turn.
    pub(crate) reached: Vec<Condition>,
    pub(crate) is_due: bool,
    /// The hashes of its lines, without their numbers.
    kinds_of_lines: BTreeSet<u64>,
}

impl Anchors {
    fn reach(&mut self, place: &Anchor) {
        for watch in self.watches.iter_mut().filter(|watch| watch.remaining > 0 && watch.anchor.matches(place)) {
            watch.remaining -= 1;
            self.is_due |= watch.remaining == 0;
            self.reached.push(Condition::Anchor(watch.entry));
        }
    }

    pub(crate) fn reach_call(&mut self, site: String, is_return: bool) {
        let site = if site.contains(" /") { without_numbers(&site) } else { site };
        self.reach(&if is_return { Anchor::Return(site) } else { Anchor::Call(site) });
    }

    pub(crate) fn reach_line(&mut self, line: &[u8]) {
        let line = without_numbers(&String::from_utf8_lossy(line));
        if self.kinds_of_lines.len() < MOST_KINDS && self.kinds_of_lines.insert(content_hash(&line)) {
            self.reach(&Anchor::NewLine);
        }
        self.reach(&Anchor::Line(line));
    }
}

/// A warning for each anchor at which no fault has begun. `planned` has the ids of entries, each with its anchor.
pub(crate) fn unreached(planned: &[(String, String)], outcome: &Outcome) -> BTreeSet<String> {
    let has_begun = |id: &String| outcome.plan.timeline.iter().any(|entry| entry.id == *id);
    let is_unreached = |anchor: &&String| planned.iter().all(|(id, other)| other != *anchor || !has_begun(id));
    let anchors = planned.iter().map(|(_, anchor)| anchor).filter(|_| outcome.ending == Ending::Completed);
    let warning = |anchor| format!("no fault began at {anchor:?}: its target did not reach that in time");
    anchors.filter(is_unreached).map(warning).collect()
}
