//! The limits on faults: on each one by itself, and on their combined effect.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::environment::is_within;
use crate::campaign::stated::Stated;
use seedstorm_base::ids::NodeId;
use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::scenario::{Nodes, Scenario};
use seedstorm_model::fault::request::RequestFault;
use seedstorm_model::fault::{Fault, FaultEntry, FaultKind, FaultPlan, Target, Unsynced};

/// The faults of the best case, with which those of a candidate are compared.
pub(super) struct Timeline<'a> {
    /// The entries by their ids, as the scenario states them.
    planned: BTreeMap<&'a str, &'a FaultEntry>,
    /// The same entries. Those that began have the times and the targets of the run.
    resolved: BTreeMap<&'a str, &'a FaultEntry>,
    stated: &'a Stated,
    boot_ends: Time,
    nodes: &'a Nodes,
}

impl<'a> Timeline<'a> {
    pub(super) fn new(scenario: &'a Scenario, executed: &'a FaultPlan, stated: &'a Stated) -> Self {
        let with_id = |entry: &'a FaultEntry| (entry.id.as_str(), entry);
        let planned: BTreeMap<_, _> = scenario.faults.timeline.iter().map(with_id).collect();
        let mut resolved = planned.clone();
        resolved.extend(executed.timeline.iter().map(with_id));
        Self { planned, resolved, stated, boot_ends: executed.start(), nodes: &scenario.nodes }
    }

    /// Returns whether the faults of a candidate are no harsher than these.
    pub(super) fn allows(&self, candidate: &Scenario, groups: &[&str]) -> bool {
        let (timeline, nodes) = (&candidate.faults.timeline, candidate.nodes.total());
        let new: Vec<&FaultEntry> = timeline.iter().collect();
        let old: Vec<&FaultEntry> = self.resolved.values().copied().collect();
        let allows_clocks = |kind| {
            let (new, old) =
                (self.peak_clock_error(&new, kind, nodes), self.peak_clock_error(&old, kind, self.nodes.total()));
            new.absolute <= old.absolute && new.skew <= old.skew
        };
        let mut losses =
            lost_disks(&new, &candidate.nodes, groups).into_iter().zip(lost_disks(&old, self.nodes, groups));
        timeline.iter().all(|entry| self.allows_entry(entry, nodes))
            && self.allows_times(timeline)
            && allows_clocks(FaultKind::Drift)
            && allows_clocks(FaultKind::Jump)
            && losses.all(|(new, old)| new <= old)
    }

    fn allows_entry(&self, new: &FaultEntry, nodes: u64) -> bool {
        let versions = [&self.planned, &self.resolved].map(|entries| entries.get(new.id.as_str()));
        // Clocks that go wrong together still agree with each other.
        let keeps_targets = matches!(new.kind, Fault::Drift { .. } | Fault::Jump { .. }) && nodes == self.nodes.total();
        let keeps_time = !self.stated.may_move(new) && new.after.is_none();
        let delay = |entry: &FaultEntry| entry.after.as_ref().map(|after| after.plus);
        versions.into_iter().flatten().any(|old| {
            is_no_harsher(&new.kind, &old.kind)
                && new.lasts.unwrap_or(Span::MAX) <= old.lasts.unwrap_or(Span::MAX)
                && (!keeps_targets || new.who == old.who)
                && (!keeps_time || new.at == old.at)
                && (!self.stated.has_trigger(new) || delay(new) == delay(old))
        })
    }

    /// Returns whether no fault has moved into the boot phase, or onto another fault of its sequence. A scenario draws
    /// the faults of a sequence one after another: two delays never add up, and two crashes never stop two nodes.
    pub(super) fn allows_times(&self, timeline: &[FaultEntry]) -> bool {
        let mut sequences = BTreeMap::<_, Vec<(Period, Period)>>::new();
        for entry in timeline {
            let old = self.resolved.get(entry.id.as_str()).and_then(|old| Period::of(old));
            let (Some(new), Some(old)) = (Period::of(entry), old) else { continue };
            if new.begins < self.boot_ends && old.begins >= self.boot_ends {
                return false;
            }
            sequences.entry(self.stated.sequence_of(entry)).or_default().push((new, old));
        }
        sequences.into_values().all(|mut periods| {
            periods.sort_by_key(|(new, _)| new.begins);
            periods.iter().enumerate().all(|(index, (new, old))| {
                let mut overlapping = periods[index + 1..].iter().take_while(|(later, _)| new.touches(*later));
                overlapping.all(|(_, later_old)| old.touches(*later_old))
            })
        })
    }

    /// The largest error that scripted drifts or jumps add up to. One of them may undo or match another, so that
    /// the error grows without it. Drawn faults are independent, so the scenario can draw any subset of them.
    fn peak_clock_error(&self, entries: &[&FaultEntry], kind: FaultKind, nodes: u64) -> ClockError {
        let mut changes = BTreeMap::<Time, Vec<(NodeId, i128)>>::new();
        for entry in entries.iter().filter(|entry| entry.kind.kind() == kind && self.stated.is_scripted(entry)) {
            let Some(period) = Period::of(entry) else { continue };
            let (change, is_temporary) = match entry.kind {
                Fault::Drift { ppm } => (i128::from(ppm), entry.lasts.is_some()),
                Fault::Jump { by, back } => (if back { -i128::from(by.0) } else { i128::from(by.0) }, false),
                _ => continue,
            };
            for node in targets(entry) {
                changes.entry(period.begins).or_default().push((node, change));
                if is_temporary {
                    changes.entry(period.ends).or_default().push((node, -change));
                }
            }
        }
        let (mut errors, mut peak) = (BTreeMap::<NodeId, i128>::new(), ClockError::default());
        for simultaneous in changes.into_values() {
            for (node, change) in simultaneous {
                *errors.entry(node).or_default() += change;
            }
            let untouched = ((errors.len() as u64) < nodes).then_some(0);
            let all = errors.values().copied().chain(untouched);
            let (least, most) = (all.clone().min().unwrap_or(0), all.max().unwrap_or(0));
            peak.absolute = peak.absolute.max(most).max(-least);
            peak.skew = peak.skew.max(most - least);
        }
        peak
    }
}

/// How wrong clocks are, in their rates or in their readings.
#[derive(Default)]
struct ClockError {
    /// Between a clock and the true time.
    absolute: i128,
    /// Between two clocks.
    skew: i128,
}

/// The time that a fault occupies in its sequence.
#[derive(Clone, Copy)]
struct Period {
    begins: Time,
    ends: Time,
}

impl Period {
    /// Returns `None` if the fault waits for a trigger.
    fn of(entry: &FaultEntry) -> Option<Self> {
        let begins = entry.at.filter(|_| entry.after.is_none())?;
        Some(Self { begins, ends: begins + entry.lasts.unwrap_or_default() })
    }

    /// Two faults without a gap between them count too, because they act like one longer fault.
    fn touches(self, other: Self) -> bool {
        self.begins <= other.ends && other.begins <= self.ends
    }
}

/// Compares the settings of two faults, apart from the links that they affect and their place within an event.
fn is_no_harsher(new: &Fault, old: &Fault) -> bool {
    let mut new = new.clone();
    if let (Some(links), Some(old)) = (new.links_mut(), old.links()) {
        links.cut.clone_from(&old.cut);
    }
    match (&new, old) {
        (Fault::Crash { unsynced, .. }, Fault::Crash { unsynced: old, .. })
        | (Fault::Power { unsynced }, Fault::Power { unsynced: old }) => {
            let could_lose_all = matches!(old, Unsynced::Prefix | Unsynced::Independent | Unsynced::Only(0));
            unsynced == old || *unsynced == Unsynced::None && could_lose_all
        }
        (Fault::Kill { .. }, Fault::Kill { .. }) | (Fault::Pause { .. }, Fault::Pause { .. }) => true,
        (Fault::Delay { links, by }, Fault::Delay { links: old_links, by: old_by }) => {
            links == old_links && is_within(by, old_by)
        }
        (Fault::Request(new), Fault::Request(old)) => {
            new.most_strikes() <= old.most_strikes() && RequestFault { times: old.times, ..new.clone() } == *old
        }
        _ => new == *old,
    }
}

/// The part of a group's members whose disks are wiped, damaged or retired. It grows when other nodes are removed.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum LostDisks {
    Minority,
    HalfOrMore,
    All,
}

/// Returns the losses of each group.
fn lost_disks(entries: &[&FaultEntry], nodes: &Nodes, groups: &[&str]) -> Vec<LostDisks> {
    let Ok(layout) = nodes.layout(groups) else { return Vec::new() };
    let losses =
        entries.iter().filter(|it| matches!(it.kind, Fault::Wipe {} | Fault::Damage { .. } | Fault::Retire {}));
    let hit: BTreeSet<NodeId> = losses.flat_map(|entry| targets(entry)).collect();
    let part = |members: &Range<u32>| match hit.iter().filter(|node| members.contains(&node.0)).count() {
        lost if 2 * lost < members.len() => LostDisks::Minority,
        lost if lost < members.len() => LostDisks::HalfOrMore,
        _ => LostDisks::All,
    };
    layout.groups().iter().map(|group| part(&group.members)).collect()
}

/// The nodes that a fault hits, as far as they are known.
fn targets(entry: &FaultEntry) -> Vec<NodeId> {
    match &entry.who {
        Target::Nodes(nodes) => nodes.iter().collect(),
        _ => Vec::new(),
    }
}
