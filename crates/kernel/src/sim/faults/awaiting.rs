//! Entries of the plan that wait for a fact, or for an anchor in a program.

use std::collections::BTreeMap;
use std::rc::Rc;

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::{Span, Time};
use seedstorm_model::fault::{AfterFact, FaultEntry};
use seedstorm_model::process::anchor::{Anchor, Watch};

/// These entries, by their indices in the plan.
#[derive(Clone, Debug, Default)]
pub(in crate::sim) struct Awaiting {
    /// Those that wait now.
    open: Vec<u32>,
    /// Those that wait from an instant on that has not come yet, the next one last.
    later: Vec<(Time, u32)>,
    /// Number of repairs so far.
    repairs: u64,
    /// Those that wait for an anchor, now or later.
    watches: BTreeMap<u32, Watch>,
    /// When the last of those ends that has reached its anchor, for each sequence.
    busy_until: BTreeMap<String, Time>,
}

impl Awaiting {
    pub(super) fn new(timeline: &[FaultEntry]) -> Self {
        let mut awaiting = Self::default();
        for (place, entry) in (0..).zip(timeline).filter(|(_, entry)| entry.after.is_some() && !entry.follows_test()) {
            if let Some(after) = &entry.after
                && let Ok(Some(anchor)) = Anchor::parse(&after.fact)
            {
                let (anchor, is_immediate) = (Rc::new(anchor), after.plus == Span::ZERO);
                awaiting.watches.insert(place, Watch { entry: place, anchor, remaining: after.nth, is_immediate });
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

    /// Those that wait for an anchor on this node.
    pub(super) fn watches(&mut self, timeline: &[FaultEntry], node: NodeId, now: Time) -> Vec<Watch> {
        if self.watches.is_empty() {
            return Vec::new();
        }
        self.open_due(timeline, now);
        let here = self.open.iter().filter(|&&entry| timeline[entry as usize].watches(node));
        here.filter_map(|entry| self.watches.get(entry)).cloned().collect()
    }

    /// The anchor of an entry was reached once. Returns when the entry begins, if it waits no longer. It goes on
    /// waiting rather than overlap another entry of its sequence.
    pub(super) fn reach(&mut self, timeline: &[FaultEntry], place: u32, now: Time) -> Option<Time> {
        let watch = self.watches.get_mut(&place).filter(|_| self.open.contains(&place))?;
        let entry = &timeline[place as usize];
        let begins = now + entry.after.as_ref()?.plus;
        if watch.remaining > 1 || self.busy_until.get(entry.sequence()).is_some_and(|&until| begins < until) {
            watch.remaining = watch.remaining.saturating_sub(1).max(1);
            return None;
        }
        self.busy_until.insert(entry.sequence().to_owned(), begins + entry.lasts.unwrap_or_default().max(Span(1)));
        self.open.retain(|&other| other != place);
        Some(begins)
    }

    /// Lets those wait whose instant has come. Each replaces an earlier one of its sequence that waits for the same
    /// fact: otherwise a rare fact would start a heap of them at once.
    fn open_due(&mut self, timeline: &[FaultEntry], now: Time) {
        let sort = |entry: u32| {
            let entry = &timeline[entry as usize];
            (entry.at.is_some(), entry.after.as_ref().map(|after| &after.fact), entry.sequence())
        };
        while let Some((from, due)) = self.later.pop_if(|(at, _)| *at <= now) {
            self.open.retain(|&entry| sort(entry) != sort(due) || timeline[entry as usize].at == Some(from));
            self.open.push(due);
        }
    }
}
