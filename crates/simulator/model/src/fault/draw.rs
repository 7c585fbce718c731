//! Draws the fault plan from the seed, before the run begins.
//!
//! The name of an entry consists of its kind and its number, such as `crash-3`, or `crash-n2-3` if every node has its
//! own sequence. All random draws of an entry depend on its name, and each question has its own draw. The settings of
//! one kind therefore never change the entries of another, and a shorter distribution of `lasts` does not change the
//! target of an entry.

mod bind;
mod check_spec;
mod futile;
mod jitter;
mod names;
mod swarm;
#[cfg(test)]
mod tests;
mod validate;

use std::collections::BTreeMap;

use super::spec::{Direction, Durability, FaultForm, Faults, KindSpec, LinkHarm, Per, StrikeSpec};
use super::{AfterFact, Budgets, Fault, FaultEntry, FaultPlan, SharedBoot, StrikePoint, Target};
use crate::process::ClusterLayout;
use crate::process::anchor::Anchor;
use seedstorm_base::distribution::{Distribution, exponential};
use seedstorm_base::ids::{ClientId, NodeId, NodeSet};
use seedstorm_base::rng::{RandomSource, Ratio, RngKey, Seed, Seeds};
use seedstorm_base::time::{Span, Time};

pub use bind::Targets;
pub use futile::RuledOut;
pub use names::Names;
pub use swarm::swarm_odds;
pub use validate::{PlanError, no_such, validate};

use swarm::Swarm;

/// What a plan is drawn for, besides the seeds and the specification.
#[derive(Clone, Copy, Debug)]
pub struct PlanContext<'a> {
    /// The nodes, in their groups.
    pub layout: &'a ClusterLayout,
    /// Named sets of nodes.
    pub zones: &'a BTreeMap<String, NodeSet>,
    /// Length of the safety phase, in which all entries begin.
    pub horizon: Span,
    /// Number of clients.
    pub clients: u32,
    /// Where clients are placed.
    pub placement: Placement,
    /// How many nodes may lose synced data before the protocol's guarantees end.
    pub tolerated_losses: u32,
    /// The protocol's leader role, which a swarm targets with some of its faults.
    pub leader: Option<&'a str>,
}

/// Where clients are placed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Placement {
    /// On average, half of them are remote; each of the others is co-located with a random node.
    #[default]
    Drawn,
    /// Each is co-located with a node, in turn.
    CoLocated,
    /// All are remote.
    Remote,
}

/// Draws the plan for these seeds, unless the specification replaces them. The run may begin with a shared boot.
///
/// The specification must have passed [`Faults::check`]; names that it does not know match no node.
#[must_use]
pub fn draw(boot: Option<SharedBoot>, seeds: Seeds, faults: &Faults, context: &PlanContext<'_>) -> FaultPlan {
    let mut plan = FaultPlan { boot, ..FaultPlan::without_faults(faults.seeds.over(seeds)) };
    let start = plan.start();
    plan.noise = faults.noise;
    plan.messages.clone_from(&faults.messages);
    plan.draws.clone_from(&faults.draws);
    plan.waits.clone_from(&faults.waits);
    plan.omit.clone_from(&faults.omit);
    plan.points.clone_from(&faults.points);
    plan.reseeds.clone_from(&faults.reseeds);
    let seed = plan.seeds.plan;
    plan.clients = (0..context.clients).map(|client| place_client(seed, ClientId(client), context)).collect();
    plan.budgets = Budgets {
        availability: faults.budget.availability,
        durability: nodes_that_may_lose_data(seed, faults.budget.durability, context),
    };
    let may_lose_data = plan.budgets.durability.clone();
    let targets = Targets::new(context.layout, context.zones, may_lose_data.as_ref());
    plan.timeline =
        faults.timeline.iter().map(|entry| targets.bind(entry.clone(), entry_rng_key(seed, &entry.id))).collect();
    let swarm = faults.swarm.then(|| Swarm::new(seed, context));
    let (mut specs, mut stated) = (faults.kind_specs(), Vec::new());
    if let Some(swarm) = swarm {
        (stated, specs) = specs.into_iter().partition(|spec| !faults.swarms(spec.kind.name()));
        specs = swarm.subset(specs);
    }
    for (spec, swarm) in specs.iter().map(|spec| (spec, swarm)).chain(stated.iter().map(|spec| (spec, None))) {
        let generator = EntryGenerator { seed, start, context, targets: &targets, spec, swarm, strikes_early: false };
        let before = plan.timeline.len();
        generator.draw_entries(&mut plan.timeline);
        if faults.at_least_once && !plan.timeline[before..].iter().any(|entry| generator.is_early(entry)) {
            plan.timeline.truncate(before);
            EntryGenerator { strikes_early: true, ..generator }.draw_entries(&mut plan.timeline);
        }
    }
    if let Some(spec) = &faults.jitter {
        let entries = jitter::draw(spec, &plan, context, &targets);
        plan.timeline.extend(entries);
    }
    plan.timeline.sort_by_key(|entry| entry.at.unwrap_or(Time::MAX));
    plan
}

/// The key for the random draws of the entry with this name, as returned by [`FaultPlan::entry_rng`].
fn entry_rng_key(plan_seed: Seed, id: &str) -> RngKey {
    RngKey::new(plan_seed).fold_in_str(id)
}

fn place_client(seed: Seed, client: ClientId, context: &PlanContext<'_>) -> Option<NodeId> {
    let mut rng = entry_rng_key(seed, "client").fold_in(client.0.into()).stream();
    match context.placement {
        Placement::Remote => None,
        _ if context.layout.is_empty() => None,
        Placement::CoLocated => Some(NodeId(client.0 % context.layout.len())),
        Placement::Drawn if rng.below(2) == 0 => None,
        Placement::Drawn => Some(NodeId(bind::below(context.layout.len(), &mut rng))),
    }
}

/// The nodes that may ever lose synced data, selected before the run; `None` if all may.
fn nodes_that_may_lose_data(seed: Seed, durability: Durability, context: &PlanContext<'_>) -> Option<NodeSet> {
    let count = match durability {
        Durability::Off => return None,
        Durability::Tolerated => context.tolerated_losses,
        Durability::Count(count) => count.min(context.tolerated_losses),
    };
    Some(bind::some_of(0..context.layout.len(), count, &mut entry_rng_key(seed, "durability").stream()))
}

/// Draws the entries of one kind.
struct EntryGenerator<'a> {
    seed: Seed,
    start: Time,
    context: &'a PlanContext<'a>,
    targets: &'a Targets<'a>,
    spec: &'a KindSpec,
    swarm: Option<Swarm<'a>>,
    /// Whether the first entry of each sequence must be [early](Self::is_early).
    strikes_early: bool,
}

/// In percent of the time in which faults can begin: the earliest and the latest start of an early entry, and its
/// latest end. Clients then have operations before it, during it and after it.
const EARLY: [u64; 3] = [10, 50, 75];

impl EntryGenerator<'_> {
    fn early_limits(&self) -> [Time; 3] {
        let window = self.context.horizon.0.saturating_sub(self.start.0);
        EARLY.map(|percent| self.start + Span(window / 100 * percent))
    }

    fn is_early(&self, entry: &FaultEntry) -> bool {
        let [first, last, end] = self.early_limits();
        entry.at.is_some_and(|at| (first..=last).contains(&at) && at + entry.lasts.unwrap_or_default() <= end)
    }

    /// When the entry with this number and key begins, if the one before it ends at `free`.
    fn start_of(&self, number: u64, key: RngKey, free: Time) -> Time {
        let mut rng = key.fold_in_str("gap").stream();
        if self.strikes_early && number == 1 {
            let [first, last, _] = self.early_limits();
            return first + Span(rng.below(last.since(first).0 + 1));
        }
        free + exponential(self.spec.every, &mut rng)
    }

    /// How long the entry with this number and key lasts, if it begins `at`.
    fn length_of(&self, number: u64, key: RngKey, at: Time) -> Option<Span> {
        let is_limited = self.strikes_early && number == 1;
        self.lasts(key).map(|lasts| if is_limited { lasts.min(self.early_limits()[2].since(at)) } else { lasts })
    }

    fn draw_entries(&self, timeline: &mut Vec<FaultEntry>) {
        match (&self.spec.form, self.spec.per) {
            (FaultForm::Start(at_most), _) => {
                self.draw_one_per_node(self.targets.spares(&self.spec.who), *at_most, timeline);
            }
            (FaultForm::Retire(at_most), _) => {
                let minority = self.context.layout.len().saturating_sub(1) / 2;
                self.draw_one_per_node(
                    self.targets.members(&self.spec.who),
                    Some(at_most.unwrap_or(minority)),
                    timeline,
                );
            }
            (FaultForm::Upgrade(at_most, _), _) => {
                self.draw_one_per_node(self.targets.members(&self.spec.who), *at_most, timeline);
            }
            (_, Per::Cluster) => self.draw_sequence(None, timeline),
            (_, Per::Node) => {
                for node in self.targets.all_of(&self.spec.who).iter() {
                    self.draw_sequence(Some(node), timeline);
                }
            }
            (_, Per::Spread) => self.draw_spread(timeline),
        }
    }

    /// Draws a sequence for each node, so that all of them together have the stated rate.
    fn draw_spread(&self, timeline: &mut Vec<FaultEntry>) {
        let nodes = self.targets.all_of(&self.spec.who);
        let spec = KindSpec { every: self.spec.gap_of_each(nodes.len()), ..self.spec.clone() };
        // One early entry is enough for `at_least_once`.
        let early = entry_rng_key(self.seed, &spec.name()).fold_in_str("early").stream().below(nodes.len() as u64);
        for (node, place) in nodes.iter().zip(0..) {
            let strikes_early = self.strikes_early && place == early;
            EntryGenerator { spec: &spec, strikes_early, ..*self }.draw_sequence(Some(node), timeline);
        }
    }

    fn id(&self, node: Option<NodeId>, number: u64) -> String {
        let kind = self.spec.name();
        node.map_or_else(|| format!("{kind}-{number}"), |node| format!("{kind}-{node}-{number}"))
    }

    /// Draws one entry after another, with an exponential time from the end of each to the start of the next.
    fn draw_sequence(&self, node: Option<NodeId>, timeline: &mut Vec<FaultEntry>) {
        let mut free = self.start;
        for number in 1.. {
            let id = self.id(node, number);
            let key = entry_rng_key(self.seed, &id);
            let at = self.start_of(number, key, free);
            if at.0 >= self.context.horizon.0 {
                return;
            }
            let lasts = self.length_of(number, key, at);
            free = at + lasts.unwrap_or_default();
            let who = node.map_or_else(|| self.who(key), Target::node);
            let kind = self.fault(key, lasts);
            let entry = FaultEntry { id, at: Some(at), after: self.after(key), lasts, kind, who };
            let entry = self.targets.bind(entry, key);
            if !bind::has_no_target(&entry) {
                timeline.push(entry);
            }
        }
    }

    /// Draws entries that each affect another node of `nodes`, in random order.
    fn draw_one_per_node(&self, nodes: NodeSet, at_most: Option<u32>, timeline: &mut Vec<FaultEntry>) {
        let mut order: Vec<NodeId> = nodes.iter().collect();
        let order_key = entry_rng_key(self.seed, &self.spec.name()).fold_in_str("order");
        super::links::shuffle(&mut order, &mut order_key.stream());
        let late = self.spec.who.is_late_bound();
        let count = at_most.map_or(order.len(), |at_most| order.len().min(at_most as usize));
        let mut at = self.start;
        for (&node, number) in order.iter().take(count).zip(1..) {
            let id = self.id(None, number);
            let key = entry_rng_key(self.seed, &id);
            at = self.start_of(number, key, at);
            if at.0 >= self.context.horizon.0 {
                return;
            }
            let who = if late { self.spec.who.clone() } else { Target::node(node) };
            let lasts = self.length_of(number, key, at);
            let kind = self.fault(key, lasts);
            timeline.push(FaultEntry { id, at: Some(at), after: None, lasts, kind, who });
            at = at + lasts.unwrap_or_default();
        }
    }

    fn after(&self, key: RngKey) -> Option<AfterFact> {
        let after = self.spec.after.as_ref()?;
        let plus = after.plus.map_or(Span::ZERO, |plus| plus.sample(key.fold_in_str("plus").bits()));
        Some(AfterFact { fact: after.fact.clone(), plus, nth: 1 })
    }

    fn lasts(&self, key: RngKey) -> Option<Span> {
        let restarts = !matches!(self.spec.form, FaultForm::Pause(_) | FaultForm::Slow(_) | FaultForm::Drift(_))
            && !matches!(self.spec.form, FaultForm::Preempt(_))
            && !matches!(self.spec.form, FaultForm::DiskFull(_) | FaultForm::Links { .. } | FaultForm::Interval(_));
        let instant = self.swarm.is_some_and(|swarm| restarts && swarm.instant.hit(key.fold_in_str("instant").bits()));
        let lasts = self.spec.lasts.map(|lasts| lasts.sample(key.fold_in_str("lasts").bits()));
        lasts.map(|lasts| if instant { Span::ZERO } else { lasts })
    }

    /// The target before random choices are made. The stated share of the entries, or the share that a swarm draws,
    /// targets a role.
    fn who(&self, key: RngKey) -> Target {
        match self.swarm {
            Some(swarm) => {
                swarm.choose_target(self.spec.kind, &self.spec.who, self.targets.is_confined(self.spec.kind), key)
            }
            None if self.spec.aimed.hit(key.fold_in_str("aimed").bits()) => self.spec.who.clone(),
            None => Target::Any,
        }
    }

    fn fault(&self, key: RngKey, lasts: Option<Span>) -> Fault {
        match &self.spec.form {
            &FaultForm::Crash(unsynced, strike) => Fault::Crash { unsynced, strike: self.strike(strike, key) },
            &FaultForm::Kill(strike) => Fault::Kill { strike: self.strike(strike, key) },
            &FaultForm::Power(unsynced) => Fault::Power { unsynced },
            FaultForm::Wipe => Fault::Wipe {},
            FaultForm::Damage(unsynced, what) => {
                let place = key.fold_in_str("what").stream().below(what.len() as u64);
                Fault::Damage { unsynced: *unsynced, what: what[place as usize] }
            }
            &FaultForm::Pause(strike) => Fault::Pause { strike: self.strike(strike, key) },
            FaultForm::Slow(by) => Fault::Slow { by: sample(by, key) },
            FaultForm::Links { shapes, flaps, harm } => {
                link_fault(harm, bind::draw_links(shapes, flaps.as_ref(), lasts, key))
            }
            FaultForm::SyncFail => Fault::SyncFail {},
            FaultForm::DiskFull(down) => Fault::DiskFull { down: down.sample(key.fold_in_str("down").bits()) },
            &FaultForm::Drift([low, high]) => Fault::Drift { ppm: low + draw_drift(high.saturating_sub(low), key) },
            FaultForm::Jump(by, direction) => {
                Fault::Jump { by: sample(by, key), back: draw_direction(*direction, key) }
            }
            &FaultForm::Preempt(most) => Fault::Preempt { instructions: draw_instructions(most, key) },
            FaultForm::Start(_) => Fault::Start {},
            FaultForm::Retire(_) => Fault::Retire {},
            FaultForm::Upgrade(_, fault) | FaultForm::Interval(fault) | FaultForm::Instant(fault) => fault.clone(),
        }
    }

    fn strike(&self, spec: StrikeSpec, key: RngKey) -> StrikePoint {
        let share = self.swarm.map_or(HALF, |swarm| swarm.inside);
        let inside = match spec {
            StrikeSpec::Between => false,
            StrikeSpec::Inside => true,
            // An anchor ends the turn at its exact place.
            StrikeSpec::Either if self.spec.after.as_ref().is_some_and(|after| Anchor::is_one(&after.fact)) => false,
            StrikeSpec::Either => share.hit(key.fold_in_str("strike").bits()),
        };
        if inside { StrikePoint::Inside } else { StrikePoint::Between }
    }
}

const HALF: Ratio = match Ratio::new(1, 2) {
    Some(half) => half,
    None => Ratio::NEVER,
};

fn link_fault(harm: &LinkHarm, links: super::links::Links) -> Fault {
    match *harm {
        LinkHarm::Cut => Fault::Partition { links },
        LinkHarm::Clog => Fault::Clog { links },
        LinkHarm::Lose(odds) => Fault::Loss { links, odds },
        LinkHarm::Delay(by) => Fault::Delay { links, by },
        LinkHarm::Duplicate(odds) => Fault::Duplicate { links, odds },
        LinkHarm::Reset { silent, odds } => Fault::Reset { links, silent, odds },
    }
}

fn sample(by: &Distribution, key: RngKey) -> Span {
    by.sample(key.fold_in_str("by").bits())
}

fn draw_drift(width: i64, key: RngKey) -> i64 {
    let below = u64::try_from(width).unwrap_or(0).saturating_add(1);
    i64::try_from(key.fold_in_str("ppm").stream().below(below)).unwrap_or(0)
}

/// Draws up to `most`, or up to a half, a quarter, an eighth or a sixteenth of it.
fn draw_instructions(most: u16, key: RngKey) -> u16 {
    let mut rng = key.fold_in_str("instructions").stream();
    let limit = most >> rng.below(5);
    u16::try_from(rng.below(u64::from(limit) + 1)).unwrap_or(most)
}

fn draw_direction(direction: Direction, key: RngKey) -> bool {
    match direction {
        Direction::Forward => false,
        Direction::Backward => true,
        Direction::Either => HALF.hit(key.fold_in_str("direction").bits()),
    }
}
