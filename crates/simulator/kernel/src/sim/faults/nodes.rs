//! Node faults: how entries of the plan affect nodes, between turns or inside one, and how they end.

use serde_json::{Map, Value};

use super::AffectedNode;
use crate::sim::Sim;
use crate::sim::clock::Clock;
use crate::sim::disk::CrashEffect;
use crate::sim::event::Event;
use crate::sim::node::{ColdState, Status, Waiting, Work};
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::rng::{RngKey, Seed, scale};
use seedstorm_base::time::Span;
use seedstorm_model::fault::{Fault, FaultEntry, StrikePoint, Target, Unsynced};
use seedstorm_model::process::turn::Input;
use seedstorm_model::process::{Durable, Effect, Process};
use seedstorm_model::property::{Properties, WorldEvent};
use seedstorm_model::workload::Workload;

impl<P: Process, C: Properties<P>, W: Workload<P>> Sim<P, C, W> {
    pub(in crate::sim) fn change(&mut self, entry: u32, nodes: &NodeSet, mut change: impl FnMut(&mut ColdState<P>)) {
        for node in nodes.iter() {
            let slot = &mut self.nodes.0[node.index()];
            if slot.status == Status::Removed {
                continue;
            }
            change(slot.cold());
            slot.update_plain();
            self.took_effect(entry, Some(node));
        }
    }

    /// Registers a fault that will affect these nodes later. Nothing has happened yet.
    pub(in crate::sim) fn prepare_for(&mut self, nodes: &NodeSet, mut prepare: impl FnMut(&mut ColdState<P>)) {
        for node in nodes.iter() {
            let slot = &mut self.nodes.0[node.index()];
            prepare(slot.cold());
            slot.update_plain();
        }
    }

    /// Applies the crashes and pauses that wait for a turn: the node's handler has run, and its effects have not left
    /// yet.
    pub(in crate::sim) fn apply_waiting_faults(&mut self, node: NodeId) {
        loop {
            let Some(cold) = &mut self.nodes.0[node.index()].cold else { return };
            let Some(entry) = cold.waiting_for_turn.pop_front() else { return };
            let is_atomic = self.nodes.0[node.index()].state.as_ref().is_some_and(P::is_turn_atomic);
            match self.entry(entry).kind {
                _ if is_atomic => return self.nodes.0[node.index()].cold().due_in_turn.push((u32::MAX, entry)),
                Fault::Pause { strike: StrikePoint::After(kept) } if kept > 0 => {
                    self.nodes.0[node.index()].cold().due_in_turn.push((kept, entry));
                }
                Fault::Pause { .. } => self.pause(entry, node),
                Fault::Crash { strike: StrikePoint::Inside, .. } | Fault::Kill { strike: StrikePoint::Inside }
                    if P::Disk::HAS_PAGE_CACHE && self.is_turn_empty() =>
                {
                    return self.nodes.0[node.index()].cold().waiting_for_turn.push_front(entry);
                }
                _ => {
                    let kept = self.effects_before_crash(entry, node);
                    // With a number, it would no longer pass over empty turns.
                    if !P::Disk::HAS_PAGE_CACHE {
                        self.resolve_strike(entry, kept);
                    }
                    self.nodes.0[node.index()].cold().due_in_turn.push((kept, entry));
                    // Only one crash can end this turn; others wait until after the next boot.
                    return;
                }
            }
        }
    }

    /// Applies a kill or a crash to the nodes on which it still waits for a turn that writes or sends.
    pub(in crate::sim) fn kill_idle_nodes(&mut self, entry: u32) {
        if !P::HAS_SOCKETS {
            return;
        }
        for target in self.faults.entries[entry as usize].nodes.clone() {
            let slot = &mut self.nodes.0[target.node.index()];
            if slot.is_up() && slot.cold().waiting_for_turn.contains(&entry) {
                slot.cold().waiting_for_turn.retain(|&other| other != entry);
                self.crash_by(entry, target.node);
            }
        }
        self.checkpoint_if_due();
    }

    /// Whether the current turn neither writes nor sends. A program has such a turn for each finished write.
    fn is_turn_empty(&self) -> bool {
        !self
            .outbox
            .effects
            .iter()
            .any(|it| matches!(it, Effect::Write(..) | Effect::Send { .. } | Effect::Reply { .. }))
    }

    /// Applies the crashes and pauses that are due after the effects that have left so far, or all of them at the end
    /// of the turn. If a pause and a crash are due at the same place, the pause comes first. Returns whether the turn
    /// must stop for now.
    pub(in crate::sim) fn apply_due_faults(&mut self, node: NodeId, at_end: bool) -> bool {
        if self.is_frozen() {
            return false;
        }
        let strikes = &self.nodes.0[node.index()].cold().due_in_turn;
        let due: Vec<u32> = strikes.iter().filter(|(left, _)| at_end || *left == 0).map(|&(_, entry)| entry).collect();
        let (pauses, crashes): (Vec<u32>, Vec<u32>) =
            due.into_iter().partition(|&entry| matches!(self.entry(entry).kind, Fault::Pause { .. }));
        for &entry in &pauses {
            self.nodes.0[node.index()].cold().due_in_turn.retain(|&(_, other)| other != entry);
            self.pause(entry, node);
        }
        match crashes.first() {
            _ if !pauses.is_empty() => true,
            Some(&entry) => {
                self.outbox.effects.clear();
                self.crash_by(entry, node);
                true
            }
            None => false,
        }
    }

    pub(in crate::sim) fn effects_before_crash(&self, entry: u32, node: NodeId) -> u32 {
        let entry = self.entry(entry);
        if let Fault::Crash { strike: StrikePoint::After(kept), .. }
        | Fault::Kill { strike: StrikePoint::After(kept) } = entry.kind
        {
            return kept;
        }
        let key = self.plan.entry_rng(&entry.id).fold_in_str("strike").fold_in(node.0.into());
        let effects = self.outbox.effects.len() as u64;
        u32::try_from(scale(key.bits(), effects + 1)).unwrap_or(u32::MAX)
    }

    pub(in crate::sim) fn resolve_strike(&mut self, entry: u32, kept: u32) {
        // With several nodes each one keeps its own prefix, and a replay draws it again from the same random numbers.
        if let Some(FaultEntry {
            kind: Fault::Crash { strike, .. } | Fault::Kill { strike },
            who: Target::Nodes(nodes),
            ..
        }) = self.faults.resolved_mut(entry)
            && nodes.len() == 1
        {
            *strike = StrikePoint::After(kept);
        }
    }

    /// Crashes a node because of this entry.
    pub(in crate::sim) fn crash_by(&mut self, entry: u32, node: NodeId) {
        let original = self.entry(entry);
        let key = self.plan.entry_rng(&original.id).fold_in_str("unsynced").fold_in(node.0.into());
        let machine = match original.kind {
            Fault::Kill { .. }
            | Fault::Request(_)
            | Fault::Upgrade { .. }
            | Fault::GracefulUpgrade { .. }
            | Fault::Terminate { .. } => None,
            Fault::NewAddress {} => Some((Unsynced::All, key)),
            Fault::Crash { unsynced, .. } | Fault::Power { unsynced } | Fault::Damage { unsynced, .. } => {
                Some((unsynced, key))
            }
            _ => Some((Unsynced::Prefix, key)),
        };
        let slot = &self.nodes.0[node.index()];
        // A machine can crash while its process is already down.
        let can_crash = slot.is_up() || machine.is_some() && slot.is_only_process_down();
        if !can_crash {
            return self.no_effect_on(entry, node, "it is down already");
        }
        let original = self.entry(entry);
        let wiped = matches!(original.kind, Fault::Wipe {});
        let damaged = matches!(original.kind, Fault::Damage { .. });
        if wiped || damaged {
            let cold = self.nodes.0[node.index()].cold();
            cold.has_lost_disk = true;
            cold.latent_error = damaged.then_some(entry).or(cold.latent_error);
        }
        // A grace period may reach into the liveness phase, in which no node stays down.
        let is_late = P::HAS_SOCKETS
            && self.nodes.0[node.index()].cold().terminated_by == Some(entry)
            && !self.phase_state.admits_faults(self.now);
        let down = if is_late { Some(Span::ZERO) } else { self.entry(entry).lasts };
        self.took_effect(entry, Some(node));
        self.begin_on_node(entry, node);
        self.take_down(node, CrashEffect { machine, down, wiped, lost_disk: wiped || damaged });
    }

    /// Crashes a node because this entry made a sync fail.
    pub(in crate::sim) fn fail_sync(&mut self, entry: u32, node: NodeId) {
        let original = self.entry(entry);
        let down = match original.kind {
            Fault::DiskFull { down } => Some(down),
            _ => original.lasts,
        };
        let key = self.plan.entry_rng(&original.id).fold_in_str("unsynced").fold_in(node.0.into()).fold_in(self.now.0);
        let cold = self.nodes.0[node.index()].cold();
        cold.failing_syncs.retain(|&failing| failing != entry);
        self.took_effect(entry, Some(node));
        self.begin_on_node(entry, node);
        self.take_down(
            node,
            CrashEffect { machine: Some((Unsynced::Prefix, key)), down, wiped: false, lost_disk: false },
        );
    }

    pub(in crate::sim) fn pause(&mut self, entry: u32, node: NodeId) {
        let slot = &mut self.nodes.0[node.index()];
        if !slot.is_up() {
            return self.no_effect_on(entry, node, "it is down");
        }
        let now = self.now;
        let cold = slot.cold();
        cold.pauses += 1;
        if P::HAS_SOCKETS {
            cold.inbox.push_back(Waiting::Input(Input::Wake));
        }
        if cold.pauses == 1 && cold.work == Work::Serving {
            cold.remaining_service = cold.service_ends.since(now);
        }
        slot.update_plain();
        self.begin_on_node(entry, node);
        self.took_effect(entry, Some(node));
        self.world_event(&WorldEvent::Pause { node });
    }

    pub(in crate::sim) fn resume(&mut self, node: NodeId) {
        let cold = self.nodes.0[node.index()].cold();
        cold.pauses -= 1;
        if cold.pauses > 0 {
            return;
        }
        let work = cold.work;
        self.world_event(&WorldEvent::Resume { node });
        match work {
            Work::Due => self.continue_turn(node),
            Work::Serving => self.continue_service(node),
            Work::Syncing => {}
            Work::Idle => self.handle_waiting_inputs(node),
        }
    }

    pub(in crate::sim) fn end_on_node(
        &mut self,
        entry: u32,
        AffectedNode { node, life, .. }: AffectedNode,
        kind: &Fault,
    ) {
        let slot = &mut self.nodes.0[node.index()];
        let same_boot = slot.is_up() && slot.life == life;
        match kind {
            Fault::Pause { .. } if same_boot && slot.is_paused() => self.resume(node),
            Fault::Slow { by } => {
                let cold = slot.cold();
                cold.slow = cold.slow - *by;
            }
            Fault::DiskFull { .. } => slot.cold().full_disks.retain(|&full| full != entry),
            Fault::DiskStall {} => self.end_stall(entry, node),
            Fault::ReadError {}
            | Fault::ReadOnly {}
            | Fault::TooManyFiles {}
            | Fault::Dns { .. }
            | Fault::ShortWrite {}
            | Fault::Jitter(_)
            | Fault::Interrupt {} => {
                slot.cold().conditions.retain(|(active, _)| *active != entry);
            }
            Fault::Delay { .. } if P::HAS_SOCKETS && kind.is_on_loopback() => {
                slot.cold().conditions.retain(|(active, _)| *active != entry);
            }
            Fault::Preempt { .. } if P::HAS_ANCHORS => {
                slot.cold().conditions.retain(|(active, _)| *active != entry);
                if slot.is_up() {
                    self.input_outlined(node, Input::Wake);
                }
            }
            Fault::Drift { ppm } => self.add_drift(node, ppm.saturating_neg()),
            _ => {}
        }
        self.nodes.0[node.index()].update_plain();
    }

    pub(in crate::sim) fn drift(&mut self, entry: u32, nodes: &NodeSet, ppm: i64) {
        for node in nodes.iter() {
            if self.nodes.0[node.index()].status != Status::Removed {
                self.add_drift(node, ppm);
                self.took_effect(entry, Some(node));
            }
        }
    }

    pub(in crate::sim) fn add_drift(&mut self, node: NodeId, ppm: i64) {
        let now = self.now;
        let slot = &mut self.nodes.0[node.index()];
        let cold = slot.cold();
        cold.drift_ppm = cold.drift_ppm.saturating_add(ppm);
        let total = cold.drift_ppm;
        cold.clock.set_drift(now, total);
        let clock = cold.clock.clone();
        let queue = &mut self.queue;
        slot.timers.retime(
            |deadline| clock.instant(deadline).max(now),
            |at, order| queue.push_with(at.0, order, Event::Timer { node }),
        );
        slot.update_plain();
    }

    pub(in crate::sim) fn set_clocks(&mut self) {
        let config = self.world.clock.clone();
        let offset = config.offset.0.min(1 << 60);
        if config.drift_ppm == 0 && config.offset == Span::ZERO {
            return;
        }
        for node in self.layout.nodes() {
            let cold = self.nodes.0[node.index()].cold();
            (cold.drift_ppm, cold.clock) = draw_clock(self.plan.seeds.plan, node, config.drift_ppm, offset);
        }
    }

    pub(in crate::sim) fn start(&mut self, entry: u32, node: NodeId) {
        if self.nodes.0[node.index()].status != Status::NotStarted {
            return self.no_effect_on(entry, node, "it is not a spare node, or has started already");
        }
        self.took_effect(entry, Some(node));
        self.boot(node);
    }

    pub(in crate::sim) fn retire(&mut self, entry: u32, node: NodeId) {
        if self.nodes.0[node.index()].status == Status::Removed {
            return self.no_effect_on(entry, node, "it has already stopped permanently");
        }
        self.took_effect(entry, Some(node));
        self.stop_node(node);
        self.network.reset_links(node);
        self.world_event(&WorldEvent::Retire { node });
    }

    /// Gives a node these settings, and restarts it.
    pub(in crate::sim) fn upgrade(&mut self, entry: u32, node: NodeId, params: &Map<String, Value>) {
        let slot = &mut self.nodes.0[node.index()];
        if slot.status == Status::Removed {
            return self.no_effect_on(entry, node, "it has stopped permanently");
        }
        slot.config = self.configs.after_upgrade(slot.config, params);
        if slot.is_up() {
            self.crash_by(entry, node);
        } else {
            self.took_effect(entry, Some(node));
        }
    }
}

/// Draws a node's clock within these bounds, and returns its drift in millionths with it.
fn draw_clock(plan_seed: Seed, node: NodeId, drift_ppm: u64, offset: u64) -> (i64, Clock) {
    let key = RngKey::new(plan_seed).fold_in_str("clock").fold_in(node.0.into());
    let drift = scale(key.fold_in(1).bits(), 2 * drift_ppm + 1) as i64 - drift_ppm as i64;
    let offset = scale(key.fold_in(2).bits(), 2 * offset + 1) as i64 - offset as i64;
    (drift, Clock::new(drift, offset))
}
