//! Holds faults back while a test asks for that, and ends them when the test has got far enough.

use std::collections::BTreeMap;

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::{Span, Time};
use seedstorm_model::orchestrator::Action;

use super::agenda::Agenda;
use super::test_clock::TestClock;
use crate::settings::QuietAfter;

/// The faults of the ordinary presets are shorter than this, and are often cut short. Losing more deserves a warning.
const NOTABLE_CUT: Span = Span::secs(2);

#[derive(Clone)]
pub(super) struct FaultControl {
    pub(super) clock: TestClock,
    quiet_after: Option<QuietAfter>,
    is_over: bool,
    /// Until when a test has asked for no faults.
    stopped_until: Time,
    /// How many pauses the programs of each node have begun and not ended.
    pauses: BTreeMap<NodeId, u64>,
    /// The warning about the first fault that has lost much of its length.
    pub(super) note: Option<String>,
}

fn end_active_faults(agenda: &mut Agenda) {
    if agenda.healed.is_none() {
        agenda.actions.push(Action::EndFaults);
    }
}

impl FaultControl {
    pub(super) fn new(quiet_after: Option<QuietAfter>, boot_ends: Time) -> Self {
        Self {
            clock: TestClock::new(quiet_after, boot_ends),
            quiet_after,
            is_over: false,
            stopped_until: Time::ZERO,
            pauses: BTreeMap::new(),
            note: None,
        }
    }

    pub(super) fn stop_for(&mut self, span: Span, agenda: &mut Agenda) {
        self.stopped_until = self.stopped_until.max(agenda.now + span);
        end_active_faults(agenda);
    }

    pub(super) fn pause(&mut self, node: NodeId, agenda: &mut Agenda) {
        *self.pauses.entry(node).or_default() += 1;
        end_active_faults(agenda);
    }

    pub(super) fn unpause(&mut self, node: NodeId) {
        self.pauses.entry(node).and_modify(|count| *count = count.saturating_sub(1));
    }

    /// The programs of a node have ended, so they cannot end their pauses.
    pub(super) fn forget_pauses(&mut self, node: NodeId) {
        self.pauses.remove(&node);
    }

    /// Ends the fault period if it is time for that.
    pub(super) fn work(&mut self, agenda: &mut Agenda) {
        if let Some(quiet) = self.quiet_after.filter(|_| !self.is_over && agenda.healed.is_none())
            && let Some(at) = self.clock.reaches(agenda.boot_ends + quiet.time, agenda.now)
            && agenda.has_come(at)
        {
            self.is_over = true;
            agenda.actions.push(if quiet.finish_faults { Action::HealAfterActiveFaults } else { Action::Heal });
            agenda.wake(agenda.now);
        }
    }

    /// Why no fault may begin now, if none may.
    pub(super) fn objection(&self, now: Time) -> Option<&'static str> {
        if self.is_over {
            return Some("the fault period is over");
        }
        self.objection_of_tests(now)
    }

    /// The same for a fault that prolongs the fault period.
    pub(super) fn objection_of_tests(&self, now: Time) -> Option<&'static str> {
        let is_paused = now < self.stopped_until || self.pauses.values().any(|&count| count > 0);
        is_paused.then_some("a test has requested a period without faults")
    }

    pub(super) fn on_cut_short(&mut self, id: &str, lasted: Span, planned: Span) {
        if planned > lasted + NOTABLE_CUT {
            let [lasted, planned] = [lasted, planned].map(|span| Span::ms(span.0 / Span::ms(1).0));
            self.note.get_or_insert(format!(
                "a fault was cut short: {id} lasted {lasted} instead of {planned}, because the fault period ended; \
                 `run_for` makes that period longer"
            ));
        }
    }
}
