//! Entries of the plan that wait for a fact, or for an anchor in a program.

use std::collections::BTreeMap;
use std::rc::Rc;

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::{Span, Time};
use seedstorm_model::fault::{AfterFact, FaultEntry, Target};
use seedstorm_model::process::anchor::{Anchor, Watch};

/// These entries, by their indices in the plan.
#[derive(Debug, Default)]
pub(in crate::sim) struct Awaiting {
    /// Those that wait now.
    open: Vec<u32>,
    /// Those that wait from an instant on that has not come yet, the next one last.
    later: Vec<(Time, u32)>,
    /// Number of repairs so far.
    repairs: u64,
    /// Those that wait for an anchor, now or later.
    watches: BTreeMap<u32, Watch>,
}

impl Awaiting {
    pub(super) fn new(timeline: &[FaultEntry]) -> Self {
        let mut awaiting = Self::default();
        for (place, entry) in (0..).zip(timeline).filter(|(_, entry)| entry.after.is_some()) {
            if let Some((Ok(Some(anchor)), remaining)) =
                entry.after.as_ref().map(|it| (Anchor::parse(&it.fact), it.nth))
            {
                awaiting.watches.insert(place, Watch { entry: place, anchor: Rc::new(anchor), remaining });
            }
            match entry.at {
                Some(at) => awaiting.later.push((at, place)),
                None => awaiting.open.push(place),
            }
        }
        awaiting.later.sort_unstable_by(|one, other| other.cmp(one));
        awaiting
    }

    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.open.is_empty() && self.later.is_empty()
    }

    /// Takes those that begin after the `count`-th fact of a kind, each with the time until then.
    pub(super) fn take(&mut self, timeline: &[FaultEntry], (fact, count): (&str, u64), now: Time) -> Vec<(u32, Span)> {
        self.open_due(timeline, now);
        let mut begun = Vec::new();
        self.open.retain(|&entry| {
            let after = timeline[entry as usize].after.as_ref();
            let after = after.filter(|after| after.fact == fact && after.nth <= count);
            begun.extend(after.map(|after| (entry, after.plus)));
            after.is_none()
        });
        begun
    }

    /// The same, when a node or a link returns.
    pub(super) fn take_at_repair(&mut self, timeline: &[FaultEntry], now: Time) -> Vec<(u32, Span)> {
        self.repairs += 1;
        self.take(timeline, (AfterFact::ANY_REPAIR, self.repairs), now)
    }

    /// Those that wait for an anchor on this node: on their targets, or on any node if these are not known yet.
    pub(super) fn watches(&mut self, timeline: &[FaultEntry], node: NodeId, now: Time) -> Vec<Watch> {
        if self.watches.is_empty() {
            return Vec::new();
        }
        self.open_due(timeline, now);
        let is_here = |watch: &&Watch| match &timeline[watch.entry as usize].who {
            Target::Nodes(nodes) => nodes.is_empty() || nodes.contains(node),
            _ => true,
        };
        self.open.iter().filter_map(|entry| self.watches.get(entry)).filter(is_here).cloned().collect()
    }

    /// The anchor of an entry was reached once. Returns whether the entry is due, and so waits no longer.
    pub(super) fn reach(&mut self, entry: u32) -> bool {
        let Some(watch) = self.watches.get_mut(&entry).filter(|_| self.open.contains(&entry)) else { return false };
        watch.remaining = watch.remaining.saturating_sub(1);
        let is_due = watch.remaining == 0;
        self.open.retain(|&other| other != entry || !is_due);
        is_due
    }

    /// Lets those wait whose instant has come. Each replaces an earlier one of its sequence that waits for the same
    /// fact: otherwise a rare fact would start a heap of them at once.
    fn open_due(&mut self, timeline: &[FaultEntry], now: Time) {
        let sort = |entry: u32| {
            let FaultEntry { id, at, after, .. } = &timeline[entry as usize];
            let sequence = id.rsplit_once('-').filter(|(_, number)| number.parse::<u64>().is_ok());
            (at.is_some(), after.as_ref().map(|after| &after.fact), sequence.map_or(id.as_str(), |(name, _)| name))
        };
        while let Some((from, due)) = self.later.pop_if(|(at, _)| *at <= now) {
            self.open.retain(|&entry| sort(entry) != sort(due) || timeline[entry as usize].at == Some(from));
            self.open.push(due);
        }
    }
}
