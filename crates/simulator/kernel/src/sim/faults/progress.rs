//! Which entries of the plan have begun, on which nodes, and what they did.

use std::collections::BTreeSet;

use super::awaiting::Awaiting;
use super::cuts_of;
use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::content_hash;
use seedstorm_base::time::Time;
use seedstorm_model::fault::coverage::{FaultCoverage, FaultLength};
use seedstorm_model::fault::links::Cut;
use seedstorm_model::fault::{FaultEntry, FaultKind, FaultPlan};

/// The progress of the fault plan. It does not depend on the protocol, so all protocols share its code.
#[derive(Clone)]
pub(in crate::sim) struct Faults {
    pub(in crate::sim) entries: Vec<EntryState>,
    /// Entries that still wait for a fact.
    pub(super) awaiting: Awaiting,
    /// Active entries in the order in which they began: the index among the resolved entries, and the index in the
    /// plan.
    active: BTreeSet<(u32, u32)>,
    /// Active entries that took effect while no client was waiting. They will overlap the next operation.
    not_overlapped: Vec<u32>,
    /// Whether a fault took effect since the last checkpoint.
    pub(in crate::sim) needs_checkpoint: bool,
    pub(in crate::sim) coverage: FaultCoverage,
    /// The plan as it was executed, with all targets resolved.
    pub(in crate::sim) resolved: Vec<FaultEntry>,
    /// Which of the plan's fixed draws were used.
    pub(in crate::sim) drawn: Vec<bool>,
    /// Whether a fact can end any entry.
    ends_at_facts: bool,
    /// When the safety phase would have ended without the entries that it waits for.
    pub(super) extended_since: Option<Time>,
}

#[derive(Clone, Debug)]
pub(in crate::sim) struct EntryState {
    /// A hash of the entry's id, which identifies it in digests and random draws.
    pub(super) key: u64,
    /// Its index among the resolved entries, once it has begun.
    resolved: Option<u32>,
    /// The affected nodes on which it has not ended yet.
    pub(in crate::sim) nodes: Vec<AffectedNode>,
    pub(in crate::sim) took_effect: bool,
    pub(in crate::sim) overlapped: bool,
    /// For flapping faults: whether the fault is currently on.
    pub(in crate::sim) is_switched_on: bool,
    /// Whether the safety phase waits for it.
    pub(super) is_awaited: bool,
    /// When it begins, once its anchor or trigger was reached.
    pub(super) due_at: Option<Time>,
    /// When the orchestrator has ended it before its time.
    pub(super) cut_at: Option<Time>,
}

impl EntryState {
    pub(super) fn new(entry: &FaultEntry) -> Self {
        let key = content_hash(entry.id.as_str());
        Self {
            key,
            resolved: None,
            nodes: Vec::new(),
            took_effect: false,
            overlapped: false,
            is_switched_on: false,
            is_awaited: super::triggers::is_awaited(entry),
            due_at: None,
            cut_at: None,
        }
    }
}

/// A node affected by an entry.
#[derive(Clone, Copy, Debug)]
pub(in crate::sim) struct AffectedNode {
    pub(in crate::sim) node: NodeId,
    /// The node's boot number when the entry began.
    pub(in crate::sim) life: u32,
    /// When the entry ends on this node. An entry that waits for a turn or a sync begins late, and therefore ends late.
    pub(in crate::sim) ends: Option<Time>,
}

impl Faults {
    pub(in crate::sim) fn new(plan: &FaultPlan) -> Self {
        let mut coverage = FaultCoverage::default();
        for entry in &plan.timeline {
            coverage.counts_mut(entry.kind.kind()).planned += 1;
        }
        Self {
            entries: plan.timeline.iter().map(EntryState::new).collect(),
            awaiting: Awaiting::new(&plan.timeline),
            active: BTreeSet::new(),
            not_overlapped: Vec::new(),
            needs_checkpoint: false,
            coverage,
            resolved: Vec::new(),
            ends_at_facts: plan
                .timeline
                .iter()
                .any(|entry| entry.kind.links().is_some_and(|links| links.until.is_some())),
            extended_since: None,
            drawn: vec![false; plan.draws.len()],
        }
    }

    #[inline]
    pub(in crate::sim) fn is_waiting_for_facts(&self) -> bool {
        !self.awaiting.is_empty() || self.ends_at_facts
    }

    /// Moves the end of the active entries that last until this fact to now, and returns them.
    pub(super) fn end_at(&mut self, fact: &str, now: Time) -> Vec<u32> {
        let mut ended = Vec::new();
        for &(place, entry) in self.active.iter().filter(|_| self.ends_at_facts) {
            let resolved = &mut self.resolved[place as usize];
            if resolved.kind.links().is_some_and(|links| links.until.as_deref() == Some(fact)) {
                resolved.lasts = resolved.at.map(|at| now.since(at));
                self.entries[entry as usize].nodes.iter_mut().for_each(|target| target.ends = Some(now));
                ended.push(entry);
            }
        }
        ended
    }

    /// Begins an entry, with its targets resolved as in `bound`.
    pub(super) fn begin(&mut self, entry: u32, bound: FaultEntry) {
        let place = u32::try_from(self.resolved.len()).unwrap_or(u32::MAX);
        self.resolved.push(bound);
        self.entries[entry as usize].resolved = Some(place);
        self.active.insert((place, entry));
    }

    /// Makes an entry active that has begun before. Returns `false` if it has not.
    pub(super) fn begin_again(&mut self, entry: u32) -> bool {
        let Some(place) = self.entries[entry as usize].resolved else { return false };
        self.active.insert((place, entry));
        true
    }

    /// Removes an entry from the active ones.
    pub(super) fn remove_active(&mut self, entry: u32) {
        if let Some(place) = self.entries[entry as usize].resolved {
            self.active.remove(&(place, entry));
        }
    }

    pub(in crate::sim) fn is_on(&self, entry: u32) -> bool {
        self.entries[entry as usize].resolved.is_some_and(|place| self.active.contains(&(place, entry)))
    }

    /// The entry as it was resolved when it began.
    pub(in crate::sim) fn resolved(&self, entry: u32) -> Option<&FaultEntry> {
        self.entries[entry as usize].resolved.map(|place| &self.resolved[place as usize])
    }

    /// The same, mutable, for details that only become known during the run.
    pub(in crate::sim) fn resolved_mut(&mut self, entry: u32) -> Option<&mut FaultEntry> {
        self.entries[entry as usize].resolved.map(|place| &mut self.resolved[place as usize])
    }

    /// The last fault that has begun, for the evidence of a fact that is forbidden.
    pub(in crate::sim) fn describe_last(&self) -> String {
        let last = self.resolved.last().and_then(|entry| Some(format!("{} at {}", entry.id, entry.at?)));
        last.or_else(|| Some(self.resolved.last()?.id.clone())).unwrap_or_else(|| "none".to_owned())
    }

    /// Counts an effect of an entry of this kind. `is_awaited` says whether a client is waiting for an answer.
    pub(super) fn record_effect(&mut self, entry: u32, kind: FaultKind, is_awaited: bool) {
        self.needs_checkpoint = true;
        let counts = self.coverage.counts_mut(kind);
        let state = &mut self.entries[entry as usize];
        if !state.took_effect {
            state.took_effect = true;
            counts.took_effect += 1;
        }
        if is_awaited && !state.overlapped {
            state.overlapped = true;
            counts.overlapped += 1;
        } else if !state.overlapped {
            self.not_overlapped.push(entry);
        }
    }

    /// The active entries whose end is known, each with that time.
    pub(in crate::sim) fn active_ends(&self) -> Vec<(u32, Time)> {
        let mut all = Vec::new();
        for &(place, entry) in &self.active {
            let resolved = &self.resolved[place as usize];
            let on_nodes = self.entries[entry as usize].nodes.iter().filter_map(|node| node.ends).max();
            let on_links = resolved.kind.links().and_then(|_| Some(resolved.at? + resolved.lasts?));
            all.extend(on_nodes.or(on_links).map(|ends| (entry, ends)));
        }
        all
    }

    /// The longest of the faults that have taken effect, if all have ended by `end`.
    pub(in crate::sim) fn longest(&self, end: Time) -> Option<FaultLength> {
        use FaultKind::{Clog, Crash, DiskStall, Drift, Jitter, Kill, Partition, Pause, Power};
        let length = |state: &EntryState| {
            let entry = &self.resolved[state.resolved? as usize];
            let (kind, most) = (entry.kind.kind(), state.cut_at.unwrap_or(end).since(entry.at?));
            let lasted = match (kind, entry.lasts) {
                // These describe a machine, and interrupt nothing.
                (Jitter | Drift, _) => return None,
                (_, Some(lasts)) => lasts.min(most),
                (Partition | Clog | Pause | Kill | Crash | Power | DiskStall, None) => most,
                (_, None) => return None,
            };
            Some(FaultLength { lasted, kind })
        };
        self.entries.iter().filter(|state| state.took_effect).filter_map(length).max()
    }

    /// Whether an entry of this sequence has begun, and its length has not passed.
    pub(super) fn is_sequence_active(&self, sequence: &str, now: Time) -> bool {
        let mut active = self.active.iter().map(|&(place, _)| &self.resolved[place as usize]);
        active.any(|it| it.sequence() == sequence && it.at.zip(it.lasts).is_some_and(|(at, lasts)| now < at + lasts))
    }

    /// The links that active entries cut or clog. Flapping links count even while the fault is off.
    pub(super) fn active_cuts(&self) -> impl Iterator<Item = &Cut> {
        self.active.iter().flat_map(|&(place, _)| cuts_of(&self.resolved[place as usize].kind))
    }

    /// Takes the affected nodes on which an entry ends by now. Returns them, and whether it has ended on all.
    pub(super) fn take_ended(&mut self, entry: u32, now: Time) -> (Vec<AffectedNode>, bool) {
        let targets = std::mem::take(&mut self.entries[entry as usize].nodes);
        let (ended, later): (Vec<AffectedNode>, Vec<AffectedNode>) =
            targets.into_iter().partition(|target| target.ends.is_some_and(|ends| ends <= now));
        let is_over = later.is_empty();
        self.entries[entry as usize].nodes = later;
        if is_over {
            self.remove_active(entry);
        }
        (ended, is_over)
    }

    /// Drops the entries that wait for a fact.
    pub(in crate::sim) fn stop_waiting(&mut self) {
        self.awaiting = Awaiting::default();
    }

    /// Removes and returns all active entries, pauses last: a resumed node continues at once, and no other fault may
    /// affect it then.
    pub(super) fn take_active(&mut self, plan: &FaultPlan) -> Vec<u32> {
        let mut active: Vec<u32> = std::mem::take(&mut self.active).into_iter().map(|(_, entry)| entry).collect();
        active.sort_by_key(|&entry| plan.timeline[entry as usize].kind.kind() == FaultKind::Pause);
        active
    }

    /// A client starts to wait: all active faults overlap its operation.
    pub(in crate::sim) fn overlap(&mut self, plan: &FaultPlan) {
        for entry in std::mem::take(&mut self.not_overlapped) {
            let overlapped = self.is_on(entry) && !self.entries[entry as usize].overlapped;
            if overlapped {
                self.entries[entry as usize].overlapped = true;
                self.coverage.counts_mut(plan.timeline[entry as usize].kind.kind()).overlapped += 1;
            }
        }
    }
}
