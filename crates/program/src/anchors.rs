//! Matches what programs do against the anchors that faults wait for.

use std::collections::BTreeSet;

use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::content_hash;
use seedstorm_base::time::Time;
use seedstorm_kernel::sim::{Ending, Outcome};
use seedstorm_model::process::anchor::{Anchor, Visit, Watch, without_numbers};
use seedstorm_model::process::os::Condition;

use crate::route;

/// How many kinds of lines a machine remembers. After these, none is new.
const MOST_KINDS: usize = 4096;

/// Those of one machine.
#[derive(Clone, Default)]
pub(crate) struct Anchors {
    pub(crate) watches: Vec<Watch>,
    /// What the simulator has to be told at the end of the turn.
    pub(crate) reached: Vec<Condition>,
    pub(crate) is_due: bool,
    /// Whether a file has been changed since the last anchor.
    pub(crate) has_changed_files: bool,
    /// The hashes of its lines, without their numbers.
    kinds_of_lines: BTreeSet<u64>,
}

impl Anchors {
    /// Whether a fault waits for more than calls on files.
    pub(crate) fn watches_streams(&self) -> bool {
        let is_of_file =
            |anchor: &Anchor| matches!(anchor, Anchor::Call(site) | Anchor::Return(site) if site.contains(" /"));
        self.watches.iter().any(|watch| !is_of_file(&watch.anchor))
    }

    fn reach(&mut self, place: &Anchor, changes_files: bool, (at, node): (Time, NodeId)) {
        if !self.watches.is_empty() {
            route::record(place, |anchor| Visit { at, node, anchor, changes_files });
        }
        for watch in self.watches.iter_mut().filter(|watch| watch.anchor.matches(place)) {
            // The simulator may let it wait for a further one.
            self.is_due |= watch.remaining <= 1 && watch.is_immediate;
            watch.remaining = watch.remaining.saturating_sub(1);
            self.reached.push(Condition::Anchor(watch.entry));
        }
    }

    pub(crate) fn reach_call(&mut self, site: String, is_return: bool, at: (Time, NodeId)) {
        let is_of_file = site.contains(" /");
        let has_changed = std::mem::take(&mut self.has_changed_files) && is_of_file;
        let changes_files = match site.split(' ').next() {
            Some("fsync") => is_of_file,
            name => has_changed && !matches!(name, Some("read" | "close")),
        };
        let site = if is_of_file { without_numbers(&site) } else { site };
        self.reach(&if is_return { Anchor::Return(site) } else { Anchor::Call(site) }, changes_files && is_return, at);
    }

    pub(crate) fn reach_line(&mut self, line: &[u8], at: (Time, NodeId)) {
        let line = without_numbers(String::from_utf8_lossy(line).trim_end());
        if self.kinds_of_lines.len() < MOST_KINDS && self.kinds_of_lines.insert(content_hash(&line)) {
            self.reach(&Anchor::NewLine, false, at);
        }
        if !line.is_empty() {
            self.reach(&Anchor::Line(line), false, at);
        }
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
