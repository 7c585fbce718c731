//! Lifeguard (Dadgar, Phillips and Currey, "Lifeguard: Local Health Awareness for More Accurate Failure Detection",
//! 2018): a member that is slow itself notices this, and gives the others more time instead of suspecting them.
//!
//! **Local health** (section IV-A). A score of 0 means well. It falls with each answered probe, and rises when the
//! member has to refute a suspicion, and with each failed probe: by the number of helpers that have not even reported
//! that the target is silent, or by 1 if there are no helpers, as in memberlist. The period and the timeout grow with
//! the score.
//!
//! **Suspicion** (section IV-B): see [`suspicions`](super::suspicions).

use std::collections::VecDeque;

use super::{Accusation, Probe, Status, Swim, SwimBug, SwimParams, Update};
use crate::heartbeat::{Fact, Heartbeat, Message, Timer};
use seedstorm_model::process::{Io, MonotonicTime, Span};

/// How well this member hears the others, and whom it helps.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct LocalHealth {
    /// 0 if the member is well.
    score: u32,
    /// By how much the score rises if the current probe fails.
    penalty: u32,
    /// The target's incarnation when the current probe began. If it has changed by the end of the probe, the target is
    /// alive, and the failed probe does not count against it.
    probed_incarnation: u32,
    /// How many periods later than the last one the current or awaited period begins.
    skipped: u64,
    /// Probes that this member makes for others, and when it must report that the target is silent.
    helping: VecDeque<(Probe, MonotonicTime)>,
}

impl LocalHealth {
    /// How much longer than usual periods and timeouts are.
    pub(super) fn stretch(&self) -> u64 {
        u64::from(self.score) + 1
    }

    pub(super) fn skips(&mut self, periods: u64) {
        self.skipped = periods;
    }

    pub(super) fn skipped(&self) -> u64 {
        self.skipped
    }

    pub(super) fn probe_begins(&mut self, incarnation: u32) {
        (self.penalty, self.probed_incarnation) = (1, incarnation);
    }

    pub(super) fn probed_incarnation(&self) -> u32 {
        self.probed_incarnation
    }

    pub(super) fn helpers_asked(&mut self, count: usize) {
        self.penalty = (count as u32).max(1);
    }

    pub(super) fn helper_reported(&mut self) {
        self.penalty = self.penalty.saturating_sub(1);
    }

    pub(super) fn probe_answered(&mut self) {
        self.score = self.score.saturating_sub(1);
    }

    pub(super) fn probe_failed(&mut self, params: &SwimParams) {
        self.worsen(self.penalty, params);
    }

    pub(super) fn refuted(&mut self, params: &SwimParams) {
        self.worsen(1, params);
    }

    fn worsen(&mut self, by: u32, params: &SwimParams) {
        self.score = (self.score + by).min(params.worst_health());
    }

    /// The target has answered this probe.
    fn helped(&mut self, probe: Probe) {
        self.helping.retain(|&(helping, _)| helping != probe);
    }
}

/// How long a helper waits for the target before it reports that it is silent: less than the timeout, and than what is
/// left of the period, so that the report arrives in time.
fn patience(params: &SwimParams) -> Span {
    Span(params.timeout.min(params.period - params.timeout).0 / 5 * 4)
}

impl Swim {
    /// Remembers to report to the member that probes if the target stays silent.
    pub(super) fn begin_to_help(&mut self, params: &SwimParams, probe: Probe, io: &mut Io<'_, Heartbeat>) {
        if params.lifeguard.is_none() {
            return;
        }
        if self.health.helping.is_empty() {
            io.arm(Timer::Silence, patience(params));
        }
        self.health.helping.push_back((probe, io.now() + patience(params)));
    }

    /// Forwards the answer to a probe that this member has made for another.
    pub(super) fn forward_answer(&mut self, params: &SwimParams, probe: Probe, io: &mut Io<'_, Heartbeat>) {
        self.health.helped(probe);
        self.send_with_updates(params, probe.origin, Some(probe), Message::Answer, io);
    }

    /// Reports targets that have been silent for too long.
    pub(super) fn report_silence(&mut self, params: &SwimParams, io: &mut Io<'_, Heartbeat>) {
        while let Some(&(probe, until)) = self.health.helping.front() {
            if until > io.now() {
                io.arm(Timer::Silence, Span(until.0 - io.now().0));
                return;
            }
            self.health.helping.pop_front();
            self.send_with_updates(params, probe.origin, Some(probe), Message::Silent, io);
        }
    }

    /// Counts a member that has failed to reach a suspect. Returns whether it counts, so that others should be told.
    pub(super) fn accused(
        &mut self,
        params: &SwimParams,
        Accusation { suspicion, by }: Accusation,
        io: &mut Io<'_, Heartbeat>,
    ) -> bool {
        let distinct = !io.config().injected_swim_bug.is(SwimBug::CountedTwice);
        let living = io.layout().len() - self.dead;
        let timeout = |others| params.suspicion_lasts(others, living);
        let counts =
            self.state_of(suspicion.of) == suspicion.state && self.suspicions.confirm(suspicion, by, distinct, timeout);
        if counts {
            io.fact(Fact::Confirmed(suspicion, by));
        }
        counts
    }

    /// Who has last been heard to suspect the members in these updates that are suspected.
    pub(super) fn accusations(&self, params: &SwimParams, updates: &[Update]) -> Vec<Accusation> {
        if params.lifeguard.is_none() {
            return Vec::new();
        }
        let suspects = updates.iter().filter(|update| update.state.status() == Status::Suspect);
        let accusation =
            |&suspicion: &Update| Some(Accusation { suspicion, by: self.suspicions.last_accuser(suspicion)? });
        suspects.filter_map(accusation).collect()
    }
}
