//! Starts the entries that wait for a [trigger](seedstorm_model::fault::trigger), prolongs the safety phase for them,
//! and lists those that have waited in vain.

use super::Faults;
use crate::sim::Sim;
use crate::sim::event::Event;
use seedstorm_base::time::{Span, Time};
use seedstorm_model::fault::trigger::{Missing, TriggerEvent, Unreached};
use seedstorm_model::fault::{Fault, FaultEntry};
use seedstorm_model::orchestrator::TriggerSource;
use seedstorm_model::process::Process;
use seedstorm_model::process::anchor::Anchor;
use seedstorm_model::property::Properties;
use seedstorm_model::workload::Workload;

/// By how much the safety phase is prolonged at a time, and in all.
const STEP: Span = Span::ms(5);
const LONGEST_EXTENSION: Span = Span::secs(600);

/// Whether the safety phase waits for an entry. One with `at` belongs to the clock, as all drawn ones do.
pub(super) fn is_awaited(entry: &FaultEntry) -> bool {
    matches!(&entry.kind, Fault::Jitter(jitter) if jitter.test.is_some())
        || entry.at.is_none() && entry.trigger().is_some() && !entry.only_records()
}

impl Faults {
    /// Whether an entry needs a longer safety phase. `is_patient` says whether its trigger may still come.
    fn needs_time(&self, index: u32, entry: &FaultEntry, now: Time, is_patient: bool) -> bool {
        let state = &self.entries[index as usize];
        match entry.kind.request() {
            _ if !state.is_awaited => false,
            Some(fault) => self.is_on(index) || is_patient && (fault.most_strikes() > 1 || !state.took_effect),
            None if self.is_on(index) && entry.lasts.is_some() && !entry.kind.is_deferred() => true,
            None if self.is_on(index) && entry.lasts.is_some() => is_patient || state.took_effect,
            None if self.is_on(index) => is_patient && matches!(entry.kind, Fault::Jitter(_)),
            None => state.due_at.map_or(is_patient && self.resolved(index).is_none(), |at| now < at),
        }
    }

    /// The next end of a safety phase that would end now, if it has to go on.
    fn extension(&mut self, timeline: &[FaultEntry], now: Time, patience: Span) -> Option<Time> {
        let waited = now.since(*self.extended_since.get_or_insert(now));
        let is_needed = (0..).zip(timeline).any(|(index, it)| self.needs_time(index, it, now, waited < patience));
        (is_needed && waited < LONGEST_EXTENSION && now < Time::MAX).then(|| now + STEP)
    }

    fn missing(&self, index: u32, entry: &FaultEntry, source: Option<&dyn TriggerSource>) -> Option<Missing> {
        if let Some(test) = entry.test().filter(|test| !source.is_some_and(|it| it.has_started(test))) {
            return Some(Missing::Test(test));
        }
        if self.entries[index as usize].due_at.is_some() || self.resolved(index).is_some() || entry.only_records() {
            return None;
        }
        if let Some(fault) = entry.kind.request() {
            return Some(Missing::Request(fault.call.clone()));
        }
        let text = &entry.after.as_ref()?.fact;
        match entry.trigger().map(|trigger| trigger.event) {
            Some(TriggerEvent::Request(call) | TriggerEvent::Reply(call)) => Some(Missing::Request(call.to_string())),
            event => (event.is_some() || Anchor::is_one(text)).then(|| Missing::Anchor(text.clone())),
        }
    }

    /// The entries whose anchor, test or request has not come.
    pub(in crate::sim) fn unreached(
        &self,
        timeline: &[FaultEntry],
        source: Option<&dyn TriggerSource>,
    ) -> Vec<Unreached> {
        let mut all = Vec::new();
        for (index, entry) in (0..).zip(timeline) {
            all.extend(self.missing(index, entry, source).map(|missing| Unreached { id: entry.id.clone(), missing }));
        }
        all
    }
}

impl<P: Process, C: Properties<P>, W: Workload<P>> Sim<P, C, W> {
    #[inline(always)]
    pub(in crate::sim) fn triggers(&mut self) -> Option<&mut dyn TriggerSource> {
        self.orchestrator_mut()?.triggers()
    }

    /// Schedules the entries whose triggers the orchestrator has seen.
    #[inline(always)]
    pub(in crate::sim) fn start_triggered(&mut self) {
        if P::HAS_SOCKETS
            && let Some(source) = self.triggers()
        {
            for entry in source.take_triggered() {
                let plus = self.entry(entry).after.as_ref().map_or(Span::ZERO, |after| after.plus);
                self.schedule_reached(entry, self.now + plus);
            }
        }
    }

    /// Schedules an entry whose anchor or trigger was reached.
    pub(super) fn schedule_reached(&mut self, entry: u32, at: Time) {
        self.faults.entries[entry as usize].due_at = Some(at);
        self.queue.push_last(at.0, entry, Event::FaultBegins { entry });
    }

    /// The safety phase would end now. Returns its new end, if an entry with a trigger has yet to begin or to end.
    pub(in crate::sim) fn extension_for_triggers(&mut self) -> Option<Time> {
        let patience = self.triggers()?.patience();
        self.faults.extension(&self.plan.timeline, self.now, patience)
    }
}
