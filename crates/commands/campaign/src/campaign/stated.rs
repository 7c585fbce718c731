//! Tells the times and triggers that a scenario states from those that a seed or the guided search chose.

use std::collections::BTreeSet;

use seedstorm_base::json::to_value;
use seedstorm_model::fault::spec::Faults;
use seedstorm_model::fault::{FaultEntry, FaultKind};

/// What the `faults` section of a scenario says about when its faults begin.
pub struct Stated {
    /// The ids of the faults under `timeline`.
    scripted: BTreeSet<String>,
    /// Those of them that have no trigger.
    timed: BTreeSet<String>,
    /// How the ids of random faults with a trigger begin, such as `kill-` or `kill.1-`.
    triggered_prefixes: Vec<String>,
}

impl Stated {
    /// What these faults of a scenario state.
    pub fn new(faults: &Faults) -> Self {
        let mut triggered_prefixes = Vec::new();
        for (number, section) in std::iter::once(faults).chain(&faults.also).map(to_value).enumerate() {
            let suffix = if number == 0 { String::new() } else { format!(".{number}") };
            let kinds = FaultKind::ALL.iter().filter(|kind| section[kind.name()]["after"].is_object());
            triggered_prefixes.extend(kinds.map(|kind| format!("{kind}{suffix}-")));
        }
        let id = |entry: &FaultEntry| entry.id.clone();
        Self {
            scripted: faults.timeline.iter().map(id).collect(),
            timed: faults.timeline.iter().filter(|entry| entry.after.is_none()).map(id).collect(),
            triggered_prefixes,
        }
    }

    /// Whether the scenario has this entry in its timeline.
    pub fn is_scripted(&self, entry: &FaultEntry) -> bool {
        self.scripted.contains(&entry.id)
    }

    /// Returns whether the scenario gives this fault a trigger. The entry does not show that: it loses its trigger in
    /// an executed plan, and a search may add an anchor.
    pub fn has_trigger(&self, entry: &FaultEntry) -> bool {
        if self.is_scripted(entry) {
            return !self.timed.contains(&entry.id);
        }
        self.triggered_prefixes.iter().any(|prefix| entry.id.starts_with(prefix))
    }

    /// Returns whether the scenario could have drawn any other time for this fault.
    pub fn may_move(&self, entry: &FaultEntry) -> bool {
        !self.is_scripted(entry) && !self.has_trigger(entry)
    }

    /// The sequence within which a fault must not come to overlap another. All faults with scripted times form one
    /// sequence, which has no name.
    pub(crate) fn sequence_of<'e>(&self, entry: &'e FaultEntry) -> Option<&'e str> {
        (!self.timed.contains(&entry.id)).then(|| entry.sequence())
    }
}
