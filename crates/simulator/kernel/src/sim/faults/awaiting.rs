//! Entries of the plan that wait for a fact, or for an anchor in a program.

use std::collections::BTreeMap;
use std::rc::Rc;

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::{Span, Time};
use seedstorm_model::fault::trigger::{Trigger, TriggerEvent};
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
    watches: BTreeMap<u32, (Watch, Option<Trigger>)>,
    /// When the last of those ends that has reached its anchor, for each sequence.
    busy_until: BTreeMap<String, Time>,
}

impl Awaiting {
    pub(super) fn new(timeline: &[FaultEntry]) -> Self {
        let mut awaiting = Self::default();
        for (place, entry) in (0..).zip(timeline).filter(|(_, entry)| entry.after.is_some() && !entry.follows_test()) {
            let trigger = entry.trigger();
            let anchor = match trigger.as_ref().map(|trigger| &trigger.event) {
                Some(TriggerEvent::Anchor(anchor)) => Some(anchor.clone()),
                // The orchestrator follows tests and requests.
                Some(_) => continue,
                None => entry.after.as_ref().and_then(|after| Anchor::parse(&after.fact).ok().flatten()),
            };
            if let Some((after, anchor)) = entry.after.as_ref().zip(anchor) {
                let (anchor, is_immediate) = (Rc::new(anchor), after.plus == Span::ZERO);
                let test = trigger.as_ref().and_then(|trigger| trigger.test.clone());
                let watch = Watch { entry: place, anchor, remaining: after.nth, is_immediate, test };
                awaiting.watches.insert(place, (watch, trigger));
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

    /// Those that wait for an anchor on this node. `is_named` says whether a name stands for it.
    pub(super) fn watches(
        &mut self,
        timeline: &[FaultEntry],
        (node, is_named): (NodeId, &dyn Fn(&str) -> bool),
        now: Time,
        counts_triggers: bool,
    ) -> Vec<Watch> {
        if self.watches.is_empty() {
            return Vec::new();
        }
        self.open_due(timeline, now);
        let mut here = Vec::new();
        for (watch, trigger) in self.open.iter().filter_map(|entry| self.watches.get(entry)) {
            let machine = trigger.as_ref().and_then(|trigger| trigger.machine.as_deref());
            let is_here = machine.map_or_else(|| timeline[watch.entry as usize].watches(node), is_named);
            if is_here && (counts_triggers || trigger.is_none()) {
                here.push(watch.clone());
            }
        }
        here
    }

    /// The anchor of an entry was reached once. Returns when the entry begins, if it waits no longer. It goes on
    /// waiting rather than overlap another entry of its sequence.
    pub(super) fn reach(&mut self, timeline: &[FaultEntry], place: u32, now: Time) -> Option<Time> {
        let (watch, _) = self.watches.get_mut(&place).filter(|_| self.open.contains(&place))?;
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
