//! The runs of the guided search. A branch repeats an earlier run up to an instant, and then has a few faults of its
//! own, or other random draws. It is an ordinary scenario with a timeline, so it replays without the search.

use std::sync::Arc;

use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::rng::{RandomSource, Ratio, Seed, Seeds, Stream};
use seedstorm_base::time::{Span, Time};
use seedstorm_kernel::runner::Runner;
use seedstorm_kernel::scenario::{Scenario, ScenarioError, parse_settings, shared_policy};
use seedstorm_model::fault::{AfterFact, FaultEntry, FaultKind, Reseed};
use seedstorm_model::process::ClusterLayout;

use crate::aim::{is_free, strike_at_once};
use crate::profile::restarts;
use seedstorm_kernel::scenario::with_explicit_plan;

/// From how many plans of its scenario a trunk takes its faults at most, and how many faults are enough.
const SAMPLED_PLANS: u64 = 64;
const ENOUGH_FAULTS: usize = 200;
/// At how many instants of a trunk snapshots are taken.
const SNAPSHOTS: u64 = 16;
/// How many faults follow the first one of a branch. One of these is drawn.
const FURTHER_FAULTS: [usize; 4] = [1, 2, 4, 6];

/// How long programs and services may take to recover if their scenario does not say it. A connection that was cut may
/// wait once more for as long as it has waited already.
#[must_use]
pub fn recovery_bound(run_for: Span) -> Span {
    run_for + Span::secs(30)
}

pub(crate) fn pick<'a, T>(items: &'a [T], rng: &mut Stream) -> Option<&'a T> {
    items.get(rng.below(items.len().max(1) as u64) as usize)
}

/// The run of a seed without those of its faults that the search may place.
#[derive(Debug)]
pub(crate) struct Trunk {
    seed: Seed,
    /// It has an explicit timeline and fixed seeds.
    scenario: Scenario,
    pub(crate) layout: ClusterLayout,
    /// Such faults, as seeds draw them.
    pub(crate) faults: Vec<FaultEntry>,
    /// The end of the shared boot, and that of the faults.
    pub(crate) window: [Time; 2],
    /// The time in which clients make some progress. The gaps between the faults of a branch are multiples of it.
    step: Span,
}

/// An anchor that some nodes reach soon: all the time, or in each recovery.
#[derive(Clone, Debug)]
pub(crate) struct NearAnchor {
    pub(crate) kind: FaultKind,
    pub(crate) nodes: NodeSet,
    pub(crate) anchor: String,
    pub(crate) is_in_recovery: bool,
}

/// A run of the search.
#[derive(Clone, Debug)]
pub struct Branch {
    pub(crate) trunk: Arc<Trunk>,
    /// Its own faults and those of its ancestors, each with the instant at which it begins.
    pub(crate) faults: Vec<(Time, FaultEntry)>,
    reseeds: Vec<Reseed>,
    /// The instant at which it leaves its parent, and the one at which its faults stop.
    pub(crate) window: [Time; 2],
    /// The last instant that it has in common with many other branches.
    shared_until: Option<Time>,
}

impl Branch {
    /// The trunk of a seed, which has drawn this scenario.
    ///
    /// # Errors
    /// A setting is invalid.
    pub fn trunk(
        runner: &dyn Runner,
        (seed, seeds): (Seed, Seeds),
        mut drawn: Scenario,
    ) -> Result<Self, ScenarioError> {
        drawn.faults.anchored = Some(Ratio::NEVER);
        let mut faults = Vec::new();
        for sample in (0..SAMPLED_PLANS).map(Seed) {
            if faults.len() < ENOUGH_FAULTS {
                let plan = runner.plan(&drawn, Seeds::derive(sample))?;
                faults.extend(plan.timeline.into_iter().filter(|entry| is_free(entry, &drawn)));
            }
        }
        let mut plan = runner.plan(&drawn, seeds)?;
        plan.timeline.retain(|entry| !is_free(entry, &drawn));
        let (mut scenario, window) = (with_explicit_plan(&drawn, &plan), [plan.start(), Time::ZERO + drawn.run_for]);
        // A branch that stops its faults early has as long to recover as a seed.
        scenario.settle.get_or_insert(recovery_bound(drawn.run_for));
        // Faults that follow the test end long before `run_for`, unless they block it.
        let last = faults.iter().filter(|entry| entry.follows_test()).filter_map(|entry| entry.at).max();
        let (length, policy) = (last.unwrap_or(window[1]).since(window[0]), shared_policy(&scenario.workload)?.0);
        let step = Span(policy.every.map_or(0, |every| every.0).clamp(length.0 / 200, length.0 / 20).max(1));
        let layout = scenario.nodes.layout(runner.groups())?;
        let reseeds = plan.reseeds;
        let trunk = Arc::new(Trunk { seed, scenario, layout, faults, window, step });
        Ok(Self { trunk, faults: Vec::new(), reseeds, window, shared_until: None })
    }

    /// The seed that has drawn its settings and its workload.
    #[must_use]
    pub fn seed(&self) -> Seed {
        self.trunk.seed
    }

    /// The instant at which its run should take a snapshot.
    #[must_use]
    pub fn shared_until(&self) -> Option<Time> {
        self.shared_until
    }

    /// Its scenario, in which nothing is left to draw.
    #[must_use]
    pub fn scenario(&self) -> Scenario {
        let mut scenario = self.trunk.scenario.clone();
        let faults = &mut scenario.faults;
        faults.timeline.extend(self.faults.iter().map(|(_, entry)| entry.clone()));
        faults.timeline.retain(|entry| entry.at.is_none_or(|at| at < self.window[1]));
        faults.reseeds.clone_from(&self.reseeds);
        if let Some(script) = scenario.workload.get_mut("script").and_then(|script| script.as_array_mut()) {
            script.retain(|step| parse_settings(&step["at"], "").is_ok_and(|at: Time| at < self.window[1]));
        }
        scenario.run_for = Span(self.window[1].0);
        scenario
    }

    /// A run that is the same up to an instant, and has none of the later faults.
    fn until(&self, at: Time) -> Self {
        let faults = self.faults.iter().filter(|(begins, _)| *begins <= at).cloned().collect();
        let reseeds = self.reseeds.iter().filter(|reseed| reseed.at < at).copied().collect();
        Self { trunk: Arc::clone(&self.trunk), faults, reseeds, window: [at; 2], shared_until: self.shared_until }
    }

    /// A branch that goes on from an instant with other draws, and in half of the cases with faults soon after.
    pub(crate) fn redraw(&self, at: Time, near: &[NearAnchor], rng: &mut Stream) -> Self {
        let mut branch = self.until(at);
        if !branch.faults.iter().any(|(_, entry)| restarts(entry)) {
            branch.shared_until = Some(at);
        }
        branch.reseeds.push(Reseed { at, seed: Seed(rng.below(1 << 32)) });
        if rng.below(2) == 0 {
            branch.add_faults(None, near, rng);
        }
        branch.finish(rng)
    }

    /// A branch with a fault of this kind at an anchor that a node reaches at this instant, if one can begin there.
    pub(crate) fn strike(
        &self,
        kind: FaultKind,
        (at, node): (Time, NodeId),
        (after, near): (AfterFact, &[NearAnchor]),
        rng: &mut Stream,
    ) -> Option<Self> {
        let mut branch = self.until(at);
        if branch.faults.is_empty() && branch.reseeds.is_empty() {
            let [start, end] = self.trunk.window;
            let apart = (end.since(start).0 / SNAPSHOTS).max(1);
            branch.shared_until = Some(start + Span(at.since(start).0.saturating_sub(1) / apart * apart));
        }
        let begins = at + after.plus;
        let mut entry = branch.draw_fault(begins, |it| it.kind.kind() == kind && it.watches(node), rng)?;
        (entry.at, entry.after) = (Some(at), Some(after));
        strike_at_once(&mut entry);
        branch.add(begins, entry);
        // Other operations then meet the same fault.
        if rng.below(2) == 0 {
            branch.reseeds.push(Reseed { at, seed: Seed(rng.below(1 << 32)) });
        }
        branch.add_faults(Some(node), near, rng);
        Some(branch.finish(rng))
    }

    /// Draws one of the trunk's faults that can begin at this instant. Those of one sequence never overlap.
    fn draw_fault(&self, begins: Time, fits: impl Fn(&FaultEntry) -> bool, rng: &mut Stream) -> Option<FaultEntry> {
        let is_over = |(began, other): &(Time, FaultEntry)| other.lasts.is_some_and(|lasts| *began + lasts <= begins);
        let is_free = |it: &FaultEntry| self.faults.iter().all(|own| own.1.sequence() != it.sequence() || is_over(own));
        let fitting: Vec<&FaultEntry> = self.trunk.faults.iter().filter(|it| fits(it) && is_free(it)).collect();
        let entry = *pick(&fitting, rng)?;
        // The name decides what a power failure loses.
        let mut names = (1 + rng.below(99)..).map(|number| format!("{}-{number}", entry.sequence()));
        let id = names.find(|name| self.faults.iter().all(|(_, other)| other.id != *name))?;
        (begins < self.trunk.window[1]).then(|| FaultEntry { id, at: Some(begins), after: None, ..entry.clone() })
    }

    fn add(&mut self, begins: Time, entry: FaultEntry) {
        self.window[1] = self.window[1].max(begins + entry.lasts.unwrap_or_default());
        self.faults.push((begins, entry));
    }

    /// Adds some more faults. The first often restarts the node, because the damage of an error may show only then.
    fn add_faults(&mut self, node: Option<NodeId>, near: &[NearAnchor], rng: &mut Stream) {
        // Nobody knows when these begin, so only the simulator can keep later ones of their sequences apart.
        let mut waiting: Vec<String> = Vec::new();
        for number in 0..FURTHER_FAULTS[rng.below(FURTHER_FAULTS.len() as u64) as usize] {
            let from = if rng.below(8) == 0 { self.window[0] } else { self.window[1] };
            let longest = self.trunk.step.0 << rng.below(3);
            let begins = from + Span(1 + rng.below(longest));
            let is_timed = |it: &FaultEntry| waiting.iter().all(|sequence| sequence != it.sequence());
            let is_restart = |it: &FaultEntry| restarts(it) && node.is_none_or(|node| it.watches(node));
            let entry = match rng.below(4) {
                0 | 1 if number == 0 => self.draw_fault(begins, is_restart, rng),
                0 => None,
                _ => self.draw_anchored(begins, near, rng),
            };
            if let Some(entry) = entry.or_else(|| self.draw_fault(begins, is_timed, rng)) {
                waiting.extend(entry.after.as_ref().map(|_| entry.sequence().to_owned()));
                self.add(entry.at.unwrap_or(begins), entry);
            }
        }
    }

    /// Draws a fault that waits for a near anchor: from this instant on, or while a node recovers from the last fault.
    fn draw_anchored(&self, begins: Time, near: &[NearAnchor], rng: &mut Stream) -> Option<FaultEntry> {
        let last = self.faults.last().filter(|(_, last)| restarts(last) && rng.below(3) == 0);
        let is_target = |node: NodeId| last.is_none_or(|(_, last)| last.watches(node));
        let is_near = |it: &&NearAnchor| it.is_in_recovery == last.is_some() && it.nodes.iter().any(is_target);
        let anchor = *pick(&near.iter().filter(is_near).collect::<Vec<_>>(), rng)?;
        let from = last.map_or(begins, |(began, last)| *began + last.lasts.unwrap_or_default());
        let watches = |it: &FaultEntry| anchor.nodes.iter().any(|node| is_target(node) && it.watches(node));
        let mut entry = self.draw_fault(from, |it| it.kind.kind() == anchor.kind && watches(it), rng)?;
        entry.after = Some(AfterFact { fact: anchor.anchor.clone(), plus: Span::ZERO, nth: 1 });
        strike_at_once(&mut entry);
        Some(entry)
    }

    /// Decides how long clients go on after the last fault: mostly for a short time, if the system is then checked
    /// for recovery.
    fn finish(mut self, rng: &mut Stream) -> Self {
        let steps = [2, 2, 2, 4, 4, 4, 8, 32][rng.below(8) as usize];
        let (end, is_checked) = (self.trunk.window[1], self.trunk.scenario.settle != Some(Span::ZERO));
        self.window[1] = if is_checked { end.min(self.window[1] + self.trunk.step.times(steps)) } else { end };
        self
    }
}

#[cfg(test)]
pub(crate) mod tests;
