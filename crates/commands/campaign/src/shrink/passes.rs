//! Removes faults, operations, clients and nodes, and everything after the violation.

use std::collections::BTreeSet;

use super::elements::{self, Element, keep_clients, set_workload};
use super::search::Search;
use seedstorm_base::ids::{ClientId, NodeId, OpId};
use seedstorm_base::rng::Ratio;
use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::scenario::Scenario;
use seedstorm_model::fault::FaultEntry;
use seedstorm_model::fault::FaultKind;

/// A run continues after its violation for this part of the time until then: one in four. A violation that comes
/// slightly later under another seed then counts as well.
const SLACK_DIVISOR: u64 = 4;
/// A run continues after its violation for at least this long.
const MIN_SLACK: Span = Span::ms(50);

/// Number of seeds for a first attempt if there can be very many candidates.
const FEW_TRIES: u32 = 4;

/// Returns the duration with slack added.
pub(super) fn add_slack(time: Span) -> Span {
    time + Span((time.0 / SLACK_DIVISOR).max(MIN_SLACK.0))
}

impl Search<'_> {
    /// Whether the run judges a broken call. It then ends by itself, and is compared with a run without faults that had
    /// the same settings.
    pub fn is_stepped(&self) -> bool {
        self.runner.testing(&self.best.scenario).is_stepped
    }

    /// Cuts off the run after the violation.
    pub fn cut_tail(&mut self) {
        let mut shorter = self.best.scenario.clone();
        let at = self.best.failure.at;
        let horizon = Time::ZERO + shorter.run_for;
        if self.is_liveness_failure() || self.is_stepped() {
            return;
        }
        if at < horizon {
            shorter.run_for = add_slack(Span(at.0)).min(shorter.run_for);
            shorter.settle = Some(Span::ZERO);
            // The executed plan contains no entry that never started, and all of its targets are bound.
            let waiting = if self.runner.capabilities().has_expensive_runs || self.runner.has_anchors() {
                &shorter.faults.timeline[..]
            } else {
                &[]
            };
            shorter.faults.timeline = self.best.plan.clone().waiting_as_in(waiting).timeline;
        }
        shorter.faults.timeline.retain(|entry| entry.at.is_none_or(|at| at.0 < shorter.run_for.0));
        if shorter != self.best.scenario {
            self.attempt(&shorter, 1);
        }
    }

    /// Halves the number of operations in the same time, as often as possible. This speeds up all later runs.
    pub(super) fn halve_operations(&mut self, tries: u32) {
        loop {
            let policy = self.policy();
            let (Some(every), 2..) = (policy.every, policy.ops / u64::from(policy.clients.max(1))) else { return };
            let mut thinner = self.best.scenario.clone();
            set_workload(&mut thinner, "ops", policy.ops / 2);
            set_workload(&mut thinner, "every", every.times(2));
            if !self.attempt(&thinner, tries).is_reproduced() {
                return;
            }
            self.cut_tail();
        }
    }

    /// Removes faults: first each kind as a whole, then all of them, halves, and single ones.
    pub(super) fn drop_faults(&mut self, tries: u32) {
        for kind in FaultKind::ALL {
            let is_of = |entry: &FaultEntry| entry.kind.kind() == *kind;
            let timeline = &self.best.scenario.faults.timeline;
            if timeline.iter().any(is_of) && !timeline.iter().all(is_of) {
                let mut without = self.best.scenario.clone();
                without.faults.timeline.retain(|entry| !is_of(entry));
                if self.attempt(&without, tries).is_reproduced() {
                    self.cut_tail();
                }
            }
        }
        let mut timeline = self.best.scenario.faults.timeline.clone();
        self.reduce(&mut timeline, |search, rest| {
            let mut candidate = search.best.scenario.clone();
            candidate.faults.timeline = rest.to_vec();
            search.attempt(&candidate, tries).is_reproduced()
        });
        self.cut_tail();
    }

    /// Lets timers and syncs take their usual time again, as far as possible.
    pub(super) fn drop_waits(&mut self) {
        let mut waits = self.best.scenario.faults.waits.clone();
        self.reduce(&mut waits, |search, rest| {
            let mut candidate = search.best.scenario.clone();
            candidate.faults.waits = rest.to_vec();
            search.attempt(&candidate, 1).is_reproduced()
        });
    }

    /// Lets the run keep its draws from start to end, as far as possible. No later candidate adds a change of them.
    pub(super) fn drop_reseeds(&mut self, tries: u32) {
        self.redraws_late = false;
        let mut reseeds = self.best.scenario.faults.reseeds.clone();
        self.reduce(&mut reseeds, |search, rest| {
            let mut candidate = search.best.scenario.clone();
            candidate.faults.reseeds = rest.to_vec();
            search.attempt(&candidate, if rest.is_empty() { tries } else { 1 }).is_reproduced()
        });
    }

    /// Switches fault points off, one by one.
    pub(super) fn drop_points(&mut self, tries: u32) {
        for point in self.best.points.clone() {
            if let Some(without) = point.without(&self.best.scenario, self.runner.groups()) {
                self.attempt(&without, tries);
            }
        }
    }

    /// Simplifies the settings of the environment one after another. The fault budgets stay, because the protocol does
    /// not promise to survive more faults.
    pub(super) fn simplify_environment(&mut self, tries: u32) {
        let plainer: [fn(&mut Scenario); 9] = [
            |scenario| scenario.boot.iter_mut().for_each(|boot| boot.snapshot_every = None),
            |scenario| (scenario.network.loss, scenario.network.duplicate) = (Ratio::NEVER, Ratio::NEVER),
            |scenario| scenario.network.loss = Ratio::NEVER,
            |scenario| scenario.network.duplicate = Ratio::NEVER,
            |scenario| scenario.network.links.clear(),
            |scenario| {
                scenario.network.zone_latency.clear();
                scenario.network.regions = None;
            },
            |scenario| scenario.network.capacity = None,
            |scenario| (scenario.clock.drift_ppm, scenario.clock.offset) = (0, Span::ZERO),
            |scenario| scenario.faults.draws.clear(),
        ];
        for make in plainer {
            let mut plain = self.best.scenario.clone();
            make(&mut plain);
            if plain != self.best.scenario && !self.is_stepped() {
                self.attempt(&plain, tries);
            }
        }
    }

    /// Removes many clients at once, then operations (fewer per client, then single ones), then single clients.
    pub(super) fn drop_operations(&mut self, tries: u32) {
        let policy = self.policy();
        if policy.clients == 0 {
            return;
        }
        for count in [0, policy.clients / 4, policy.clients / 2] {
            if count < self.policy().clients {
                let mut fewer = self.best.scenario.clone();
                keep_clients(&mut fewer, count);
                self.attempt(&fewer, tries);
            }
        }
        self.reduce_operations_per_client(tries);
        self.omit_operations(FEW_TRIES.min(tries));
        self.omit_operations(tries);
        for client in (0..self.policy().clients).rev().map(ClientId) {
            let groups = self.runner.groups();
            if let Some(without) = Element::Client(client).without(&self.best.scenario, groups) {
                self.attempt(&without, tries);
            }
        }
        let mut tidy = self.best.scenario.clone();
        elements::equalise_operations(&mut tidy);
        self.attempt(&tidy, 1);
    }

    /// Reduces the number of operations per client: halves it as long as the run still fails, then searches for the
    /// lowest one.
    fn reduce_operations_per_client(&mut self, tries: u32) {
        let each = |search: &Self| search.policy().ops.div_ceil(u64::from(search.policy().clients.max(1)));
        let ask = |search: &mut Self, each: u64, tries: u32| {
            let mut fewer = search.best.scenario.clone();
            set_workload(&mut fewer, "ops", each * u64::from(search.policy().clients));
            search.attempt(&fewer, tries).is_reproduced()
        };
        while each(self) > 0 {
            let half = each(self) / 2;
            if !ask(self, half, tries) {
                break;
            }
        }
        let (mut too_few, mut enough) = (each(self) / 2, each(self));
        while enough - too_few > 1 {
            let middle = too_few.midpoint(enough);
            if ask(self, middle, 1) { enough = middle } else { too_few = middle }
        }
    }

    fn omit_operations(&mut self, tries: u32) {
        let given = self.best.scenario.faults.omit.clone();
        let all = elements::operations(&self.policy(), &given);
        let mut asked = all.clone();
        // Remove operations of about the same time together.
        asked.sort_by_key(|op| (op.n, op.client));
        self.reduce(&mut asked, |search, rest| {
            let mut candidate = search.best.scenario.clone();
            let rest: BTreeSet<OpId> = rest.iter().copied().collect();
            let left_out = all.iter().filter(|op| !rest.contains(op));
            candidate.faults.omit = given.iter().chain(left_out).copied().collect();
            search.attempt(&candidate, tries).is_reproduced()
        });
    }

    /// Removes nodes, the last one first.
    pub(super) fn drop_nodes(&mut self, tries: u32) {
        let groups = self.runner.groups();
        let nodes = self.best.scenario.nodes.layout(groups).map_or(0, |layout| layout.len());
        for node in (0..nodes).rev().map(NodeId) {
            let without = Element::Node(node).without(&self.best.scenario, groups);
            if let Some(without) = without.filter(|without| self.is_valid(without)) {
                self.attempt(&without, tries);
            }
        }
    }
}
