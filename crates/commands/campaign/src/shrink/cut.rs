//! Removes what comes after the violation, and the operations that have nothing to do with it, in a few runs.

use std::collections::BTreeSet;

use super::elements::{equalise_operations, operations};
use super::history::{self, Relevance};
use super::passes::add_slack;
use super::search::{Case, Search, policy_of};
use seedstorm_base::ids::OpId;
use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::scenario::Scenario;
use seedstorm_model::fault::FaultEntry;

/// After this many removals of operations, the best case is verified.
const MOST_UNVERIFIED: usize = 4;
/// How many small sets of operations are tried for a race.
const SMALL_SETS: usize = 10;

impl Case {
    /// The operations that its scenario plans.
    pub(super) fn operations(&self) -> Vec<OpId> {
        operations(&policy_of(&self.scenario), &self.scenario.faults.omit)
    }

    fn horizon(&self) -> Time {
        Time::ZERO + self.scenario.run_for
    }

    fn has_begun_by(&self, entry: &FaultEntry, end: Time) -> bool {
        self.plan.timeline.iter().any(|begun| begun.id == entry.id && begun.at.is_none_or(|at| at <= end))
    }

    /// When the last fault ends among those that have begun by this instant.
    fn end_of_faults(&self, begun_by: Time) -> Time {
        let end = |entry: &FaultEntry| Some(entry.at.filter(|&at| at <= begun_by)? + entry.lasts.unwrap_or_default());
        self.plan.timeline.iter().filter_map(end).fold(self.plan.start(), Time::max)
    }

    /// Its scenario with only these of its operations.
    pub(super) fn with_operations(&self, kept: &[OpId]) -> Scenario {
        let (mut scenario, kept) = (self.scenario.clone(), kept.iter().copied().collect::<BTreeSet<OpId>>());
        scenario.faults.omit.extend(self.operations().into_iter().filter(|id| !kept.contains(id)));
        // The operations after the heal depend on how many were planned before it.
        if scenario != self.scenario && self.failure.at < self.horizon() {
            equalise_operations(&mut scenario);
        }
        scenario
    }

    /// Its scenario without the faults and operations that have not begun by `end`.
    fn without_parts_after(&self, end: Time) -> Scenario {
        let is_final = |at: Time| at >= self.horizon() && at <= self.failure.at;
        let mut scenario = match &self.sent {
            Some(sent) => {
                let kept = sent.iter().filter(|it| it.invoked <= end || is_final(it.invoked));
                self.with_operations(&kept.map(|it| it.id).collect::<Vec<_>>())
            }
            None => self.scenario.clone(),
        };
        scenario.faults.timeline.retain(|entry| self.has_begun_by(entry, end));
        scenario
    }

    /// The same with a shorter run, and with faults whose targets no longer depend on each other.
    fn cut_at(&self, end: Time) -> Scenario {
        let mut scenario = self.without_parts_after(end);
        scenario.faults.timeline = self.plan.clone().waiting_as_in(&self.scenario.faults.timeline).timeline;
        scenario.faults.timeline.retain(|entry| self.has_begun_by(entry, end));
        if !self.tests.is_empty() {
            // A test runner needs the rest of the run to report its results.
            return scenario;
        }
        let needs_heal = self.failure.at >= self.horizon();
        let end = if needs_heal { end.max(self.end_of_faults(end)) } else { end };
        // A history is judged only at the end of the run. Any other violation ends the run, so slack costs little.
        let start = if self.operations().is_empty() { Time::ZERO } else { self.plan.start().min(end) };
        let length = (start + add_slack(end.since(start))).0.next_multiple_of(Span::ms(10).0);
        scenario.run_for = scenario.run_for.min(Span(length));
        if !needs_heal {
            scenario.settle = Some(Span::ZERO);
            scenario.faults.reseeds.retain(|reseed| reseed.at <= end);
        }
        scenario
    }

    /// The instants by which the cause of its violation may be complete, in the order in which they are tried.
    ///
    /// A checker may date a violation at a write that a later fault loses, and that a still later read misses. It may
    /// also date it at a final read, long after the write was lost.
    fn possible_ends(&self) -> Vec<Time> {
        let (at, horizon, sent) = (self.failure.at, self.horizon(), self.sent.as_deref().unwrap_or_default());
        let mut ends = vec![at];
        let named = history::named(sent, &self.failure);
        if let Some(subject) = named.iter().map(|&index| &sent[index]).rfind(|it| it.invoked < horizon) {
            let revealed_after = |from: Time| history::revealed_at(sent, subject, &(from..horizon));
            ends.push(revealed_after(subject.ended.max(self.end_of_faults(subject.ended))));
            let next_fault = self.plan.timeline.iter().filter_map(|it| it.at).filter(|&it| it > subject.ended).min();
            ends.extend(next_fault.map(|began| revealed_after(self.end_of_faults(began))));
        } else if !sent.is_empty() && !self.plan.timeline.is_empty() {
            ends.push(self.end_of_faults(horizon));
        }
        ends.retain(|&end| end < horizon && (at >= horizon || end >= at));
        ends
    }

    /// Its planned operations, the most relevant first.
    fn ranked_operations(&self) -> Vec<(OpId, Relevance)> {
        let onsets: Vec<Time> = self.plan.timeline.iter().filter_map(|entry| entry.at).collect();
        let mut ranked = history::ranked(self.sent.as_deref().unwrap_or_default(), &self.failure, &onsets);
        let mut rest: BTreeSet<OpId> = self.operations().into_iter().collect();
        ranked.retain(|(id, _)| rest.remove(id));
        ranked.extend(rest.into_iter().map(|id| (id, Relevance::Unrelated)));
        ranked
    }

    /// The last instant that the run of a candidate has in common with this one, if a snapshot there is worthwhile.
    pub(super) fn shared_with(&self, candidate: &Scenario) -> Option<Time> {
        let own = &self.scenario;
        if (&own.nodes, &own.params, &own.network) != (&candidate.nodes, &candidate.params, &candidate.network) {
            return None;
        }
        let [old, new] = [own, candidate].map(|scenario| &scenario.faults.timeline);
        let changed = old.iter().chain(new).filter(|entry| !old.contains(entry) || !new.contains(entry));
        let began = |entry: &FaultEntry| self.plan.timeline.iter().find(|begun| begun.id == entry.id)?.at;
        let kept: BTreeSet<OpId> = operations(&policy_of(candidate), &candidate.faults.omit).into_iter().collect();
        let omitted = self.sent.iter().flatten().find(|it| !kept.contains(&it.id)).map(|it| it.invoked);
        let first = changed.filter_map(|entry| entry.at.or_else(|| began(entry))).chain(omitted).min()?;
        let (start, end) = (self.plan.start(), self.failure.at.min(self.horizon()));
        (first < end && first.0.saturating_sub(start.0) > end.0.saturating_sub(start.0) / 8).then(|| Time(first.0 - 1))
    }
}

impl Search<'_> {
    /// Removes the faults that begin after the violation, or never.
    pub fn drop_late_faults(&mut self) {
        let mut candidate = self.best.scenario.clone();
        candidate.faults.timeline.retain(|entry| self.best.has_begun_by(entry, self.best.failure.at));
        if candidate != self.best.scenario {
            self.attempt(&candidate, 1);
        }
    }

    /// Ends the run as soon after the violation as possible, and removes the faults and operations after it.
    pub(super) fn cut_at_violation(&mut self) {
        let best = self.best.clone();
        let ends = if self.is_liveness_failure() || self.is_stepped() { Vec::new() } else { best.possible_ends() };
        let uncut = [best.failure.at, Time::MAX].map(|end| best.without_parts_after(end));
        for candidate in ends.into_iter().map(|end| best.cut_at(end)).chain(uncut) {
            let is_worth_a_run = candidate.faults.timeline.len() < best.scenario.faults.timeline.len()
                || operations(&policy_of(&candidate), &candidate.faults.omit).len() < best.operations().len()
                || candidate.run_for.0 < best.scenario.run_for.0 / 10 * 9;
            if !is_worth_a_run || self.attempt(&candidate, 1).is_reproduced() {
                return;
            }
        }
    }

    /// Tries to keep only the operations that the evidence names, then also those next to them, then all of their keys.
    pub(super) fn keep_relevant_operations(&mut self) {
        let ranked = self.best.ranked_operations();
        for least in [Relevance::Named, Relevance::Adjacent, Relevance::SameKey] {
            let kept: Vec<OpId> = ranked.iter().filter(|(_, rank)| *rank <= least).map(|(id, _)| *id).collect();
            if kept.len() == ranked.len() || self.attempt(&self.best.with_operations(&kept), 1).is_reproduced() {
                return;
            }
        }
    }

    /// Tries the operations next to the failure with one more, then with two more, and so on.
    ///
    /// Any removal may hide a race, because it shifts the timing or a driver's choice of a server. A small candidate is
    /// then about as likely to fail as a large one.
    pub(super) fn keep_operations_near_race(&mut self) {
        let ranked = self.best.ranked_operations();
        let adjacent = ranked.partition_point(|(_, rank)| *rank <= Relevance::Adjacent);
        for count in (adjacent + 1..=ranked.len() / 4).take(if adjacent > 0 { SMALL_SETS } else { 0 }) {
            let kept: Vec<OpId> = ranked[..count].iter().map(|(id, _)| *id).collect();
            if self.attempt(&self.best.with_operations(&kept), 1).is_reproduced() {
                return;
            }
        }
    }

    /// Removes halves of the operations, then quarters and so on, the least relevant first. The named ones come last.
    /// It gives up after `patience` runs in a row without progress.
    pub(super) fn bisect_operations(&mut self, patience: u64) {
        for spares_named in [true, false] {
            let (mut spared, mut others) = (Vec::new(), Vec::new());
            for (id, rank) in self.best.ranked_operations() {
                if spares_named && rank == Relevance::Named { spared.push(id) } else { others.push(id) }
            }
            let mut progressed_at = self.runs;
            self.reduce(&mut others, |search, rest| {
                let is_enough = search.runs - progressed_at < patience
                    && search.attempt(&search.best.with_operations(&[&spared, rest].concat()), 1).is_reproduced();
                if is_enough {
                    progressed_at = search.runs;
                }
                // An interrupt loses what has not been verified.
                is_enough && (search.controls.unverified.len() < MOST_UNVERIFIED || search.checkpoint())
            });
            if spared.is_empty() {
                return;
            }
        }
    }
}
