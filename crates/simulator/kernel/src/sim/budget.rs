//! The limits on events, in a whole run and at one instant.

use super::Sim;
use super::config::EventBudget;
use super::outcome::{ENDLESS, Ending};
use seedstorm_model::process::Process;
use seedstorm_model::property::{Evidence, Properties};
use seedstorm_model::workload::Workload;

/// A tenth of the event budget, but few enough to count messages without a noticeable cost.
pub(super) fn watched_events(budget: &EventBudget) -> u64 {
    (budget.total().min(budget.per_instant) / 10).min(10_000)
}

impl<P: Process, C: Properties<P>, W: Workload<P>> Sim<P, C, W> {
    #[inline(always)]
    pub(super) fn check_event_budget(&mut self) {
        if self.instant_guard.at != self.now {
            (self.instant_guard.at, self.instant_guard.first_event) = (self.now, self.log.events);
        }
        if self.log.events > self.instant_guard.last_event {
            self.instant_guard.last_event = self.last_event_of_instant();
            if self.log.events > self.instant_guard.last_event {
                self.run_out_of_events();
            }
        }
    }

    /// Ends the run. Shortly before that, begins to count its messages, to say who sends what.
    #[cold]
    fn run_out_of_events(&mut self) {
        let watched = std::mem::take(&mut self.watched_events);
        if watched > 0 {
            self.instant_guard.last_event += watched;
            self.counts_for_itself = self.message_counter.is_none();
            self.count_messages();
            return;
        }
        let evidence = Evidence::new("the run exceeded its event budget").value("events", self.log.events);
        let evidence = match &self.message_counter {
            Some(counter) => counter.counts().describe(evidence),
            None => evidence,
        };
        self.end_early(Ending::OutOfEvents, ENDLESS, evidence);
    }

    /// The highest event number allowed at this instant.
    #[cold]
    fn last_event_of_instant(&self) -> u64 {
        let budget = &self.world.budget;
        self.instant_guard
            .first_event
            .saturating_add(budget.per_instant)
            .min(budget.total())
            .saturating_sub(self.watched_events)
    }
}
