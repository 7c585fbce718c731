//! Makes the network deterministic: every message takes the same time and none is lost, except for single messages that
//! matter.

use super::pool::Trial;
use super::search::{Search, Trials};
use super::simplify::{rounded_median, rounded_sample};
use seedstorm_base::distribution::Distribution;
use seedstorm_base::rng::Ratio;
use seedstorm_base::time::Time;
use seedstorm_kernel::scenario::Scenario;
use seedstorm_model::fault::{FixedFate, MessageOverride};

/// Maximum number of messages whose fate is fixed one by one. If there are more, a seed describes them more briefly.
const MAX_FIXED_MESSAGES: usize = 8;

/// Maximum number of messages in a run for which fates are fixed at all.
const MAX_MESSAGES_IN_RUN: usize = 20_000;

impl Search<'_> {
    /// Makes the network deterministic, as far as the scenario stays readable.
    pub(super) fn make_network_deterministic(&mut self, tries: u32) {
        if self.make_latency_constant(tries) {
            return;
        }
        self.fix_lost_messages(tries);
        if !matches!(self.best.scenario.network.latency, Distribution::Constant(_)) {
            self.fix_late_messages(tries);
        }
        self.make_disks_constant(tries);
    }

    /// Tries a constant latency without fixing the fate of any message. Returns whether the network is deterministic
    /// now.
    fn make_latency_constant(&mut self, tries: u32) -> bool {
        let network = &self.best.scenario.network;
        let usual = rounded_median(&network.latency);
        let quick = rounded_sample(&network.latency, u64::MAX / 8);
        let slow = rounded_sample(&network.latency, u64::MAX - u64::MAX / 8);
        let frozen = [usual, quick, slow].into_iter().any(|delay| {
            let mut frozen = self.best.scenario.clone();
            frozen.network.latency = Distribution::Constant(delay);
            frozen == self.best.scenario || self.attempt(&frozen, tries).is_reproduced()
        });
        self.make_disks_constant(tries);
        let network = &self.best.scenario.network;
        frozen && network.loss.is_never() && network.duplicate.is_never()
    }

    /// Tries constant durations for the syncs of disks and the turns of nodes.
    fn make_disks_constant(&mut self, tries: u32) {
        let mut frozen = self.best.scenario.clone();
        frozen.disk.sync = Distribution::Constant(rounded_median(&frozen.disk.sync));
        frozen.node.service = Distribution::Constant(rounded_median(&frozen.node.service));
        if frozen != self.best.scenario {
            self.attempt(&frozen, tries);
        }
    }

    /// Tries a network without loss and duplication, except for single messages.
    fn fix_lost_messages(&mut self, tries: u32) {
        let network = &self.best.scenario.network;
        if network.loss.is_never() && network.duplicate.is_never() {
            return;
        }
        let given: Vec<Option<Time>> = fixed_send_times(&self.best.scenario);
        let messages =
            self.message_fates(|fixed| !matches!(fixed.fate, FixedFate::Deliver(_)) || given.contains(&fixed.sent_at));
        self.fix_messages(messages, tries, |scenario| {
            (scenario.network.loss, scenario.network.duplicate) = (Ratio::NEVER, Ratio::NEVER);
        });
    }

    /// Tries a constant latency, except for single messages.
    fn fix_late_messages(&mut self, tries: u32) {
        let delay = rounded_median(&self.best.scenario.network.latency);
        // The messages whose fate is already fixed are among them, with the same fate.
        let messages = self.message_fates(|_| true);
        self.fix_messages(messages, tries.min(2), move |scenario| {
            scenario.network.latency = Distribution::Constant(delay);
        });
    }

    /// Returns the relevant messages of the best case, each with its fate.
    fn message_fates(&mut self, is_relevant: impl Fn(&MessageOverride) -> bool) -> Vec<MessageOverride> {
        let scenario = self.best.scenario.clone();
        let mut trials = Trials::new(0..1, |_| Trial { records_fates: true, ..scenario.clone().into() });
        let fates = self.next_of(&mut trials).map_or_else(Vec::new, |finished| finished.fates);
        fates.into_iter().filter(is_relevant).collect()
    }

    /// Fixes the fate of these messages, then of as few of them as possible. If too many remain, nothing changes.
    fn fix_messages(&mut self, messages: Vec<MessageOverride>, tries: u32, change: impl Fn(&mut Scenario)) {
        let before = self.best.clone();
        let fixed = |some: &[MessageOverride]| {
            let mut scenario = before.scenario.clone();
            change(&mut scenario);
            scenario.faults.messages = some.to_vec();
            scenario
        };
        if messages.is_empty()
            || messages.len() > MAX_MESSAGES_IN_RUN
            || !self.attempt(&fixed(&messages), 1).is_reproduced()
        {
            return;
        }
        let mut some = messages;
        self.reduce(&mut some, |search, rest| {
            let mut candidate = fixed(rest);
            candidate.faults.seeds = search.best.scenario.faults.seeds;
            search.attempt(&candidate, tries).is_reproduced()
        });
        if some.len() > MAX_FIXED_MESSAGES {
            self.best = before;
        }
    }
}

/// Returns when the messages whose fate is already fixed are sent.
fn fixed_send_times(scenario: &Scenario) -> Vec<Option<Time>> {
    scenario.faults.messages.iter().map(|fixed| fixed.sent_at).collect()
}
