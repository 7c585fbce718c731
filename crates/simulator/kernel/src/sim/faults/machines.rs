//! Faults that act on the operating system of a machine: its conditions, its connections and its processes.

use crate::sim::Sim;
use crate::sim::event::Event;
use crate::sim::node::{Status, Work};
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::rng::{Ratio, Seed};
use seedstorm_base::time::Span;
use seedstorm_model::fault::Fault;
use seedstorm_model::fault::links::Links;
use seedstorm_model::process::jitter::ActiveJitter;
use seedstorm_model::process::os::{Condition, Conditions, LoopbackDelay, Paused, Strike};
use seedstorm_model::process::turn::Input;
use seedstorm_model::process::{Durable, Process};
use seedstorm_model::property::Properties;
use seedstorm_model::workload::Workload;

impl<P: Process, C: Properties<P>, W: Workload<P>> Sim<P, C, W> {
    /// Applies one of these faults. Scenarios of other protocols cannot have them, so those need no code for them.
    pub(super) fn apply_to_machines(&mut self, entry: u32, nodes: &NodeSet, fault: &Fault) {
        if !P::Disk::HAS_PAGE_CACHE {
            return self.no_effect(entry, "its nodes have no operating system");
        }
        match *fault {
            Fault::Reset { silent, odds, .. } if fault.is_on_loopback() => {
                nodes.iter().for_each(|node| self.reset_loopback(entry, node, silent, odds));
            }
            Fault::Reset { ref links, silent, odds } => self.reset(entry, links, silent, odds),
            Fault::KillChild {} => nodes.iter().for_each(|node| self.kill_child(entry, node)),
            Fault::NewAddress {} => nodes.iter().for_each(|node| self.move_machine(entry, node)),
            Fault::Terminate { grace } | Fault::GracefulUpgrade { grace, .. } => {
                nodes.iter().for_each(|node| self.terminate(entry, node, grace));
            }
            // These take effect only when a program notices them.
            _ => {
                let moves = self.conditions.moves.clone();
                self.prepare_for(nodes, |cold| cold.conditions.push((entry, moves.clone())));
            }
        }
    }

    /// Sets the conditions for a turn of this node.
    #[inline(always)]
    pub(in crate::sim) fn update_conditions(&mut self, node: NodeId) {
        if !P::Disk::HAS_PAGE_CACHE {
            return;
        }
        let mut conditions = Conditions { moves: std::mem::take(&mut self.conditions.moves), ..Conditions::default() };
        if let Some(cold) = &self.nodes.0[node.index()].cold {
            let paused = if cold.work == Work::Idle { Paused::BetweenTurns } else { Paused::InsideTurn };
            conditions.paused = (P::HAS_SOCKETS && cold.pauses > 0).then_some(paused);
            conditions.is_full = !cold.full_disks.is_empty();
            for (entry, moves) in &cold.conditions {
                match self.entry(*entry).kind {
                    Fault::ReadOnly {} => conditions.is_read_only = true,
                    Fault::ReadError {} => conditions.reads_fail = true,
                    Fault::TooManyFiles {} => conditions.lacks_descriptors = true,
                    Fault::ShortWrite {} => conditions.has_short_writes = true,
                    Fault::Interrupt {} => conditions.interrupts = true,
                    Fault::Preempt { instructions } => conditions.preemptions.push((*entry, instructions)),
                    Fault::Jitter(ref jitter) => {
                        let seed = Seed(self.plan.entry_rng(&self.entry(*entry).id).fold_in(node.0.into()).bits());
                        conditions.jitter.push(ActiveJitter { entry: *entry, seed, jitter: jitter.clone() });
                    }
                    Fault::Delay { by, .. } => {
                        let drawn = self.plan.entry_rng(&self.entry(*entry).id).fold_in_str("loopback").bits();
                        conditions.loopback_delays.push(LoopbackDelay { entry: *entry, by, drawn });
                    }
                    Fault::Dns { how } => conditions.lookups = Some((how, moves.clone())),
                    _ => {}
                }
            }
        }
        if let Some(orchestrator) = self.orchestrator() {
            conditions.stopped = orchestrator.stopped_for(node, self.now);
        }
        if P::HAS_ANCHORS {
            let (now, mut counts_triggers) = (self.now, false);
            if let Some(source) = self.triggers() {
                conditions.test = source.latest_test().filter(|(runner, _)| *runner != node).map(|(_, test)| test);
                counts_triggers = source.holds_triggers_back(now).is_none();
            }
            let is_named = |name: &str| self.layout.nodes_named(name).is_some_and(|nodes| nodes.contains(&node.0));
            conditions.watches =
                self.faults.awaiting.watches(&self.plan.timeline, (node, &is_named), now, counts_triggers);
        }
        self.conditions = conditions;
    }

    /// A program has noticed a condition of its machine.
    #[cold]
    pub(in crate::sim) fn note_affected(&mut self, node: NodeId, condition: Condition) {
        if !P::Disk::HAS_PAGE_CACHE || condition == Condition::Full {
            return self.write_refused(node);
        }
        if let Condition::Anchor(entry) = condition {
            if let Some(begins) = self.faults.awaiting.reach(&self.plan.timeline, entry, self.now) {
                self.schedule_reached(entry, begins);
            }
            return;
        }
        let is_cause = |entry: &u32| match self.entry(*entry).kind {
            Fault::ReadOnly {} => condition == Condition::ReadOnly,
            Fault::ReadError {} => condition == Condition::ReadsFail,
            Fault::TooManyFiles {} => condition == Condition::LacksDescriptors,
            Fault::ShortWrite {} => condition == Condition::ShortWrites,
            Fault::Interrupt {} => condition == Condition::Interrupts,
            Fault::Preempt { .. } => condition == Condition::Preempted(*entry),
            Fault::Jitter(_) | Fault::Delay { .. } => condition == Condition::Delayed(*entry),
            _ => condition == Condition::Lookups,
        };
        let active = self.nodes.0[node.index()].cold.iter().flat_map(|cold| &cold.conditions);
        if let Some(entry) = active.map(|(entry, _)| *entry).rfind(is_cause) {
            self.took_effect(entry, Some(node));
        }
    }

    /// Returns whether the node is up and the strike has an effect on it.
    pub(in crate::sim) fn strike(&mut self, node: NodeId, strike: &Strike) -> bool {
        self.nodes.0[node.index()].state.as_mut().is_some_and(|state| state.strike(strike))
    }

    fn reset(&mut self, entry: u32, links: &Links, silent: bool, odds: Ratio) {
        let (drawn, mut struck) = (self.plan.entry_rng(&self.entry(entry).id).fold_in_str("reset").bits(), Vec::new());
        for (ends, peers) in links.cut.iter().flat_map(|cut| [(&cut.from, &cut.to), (&cut.to, &cut.from)]) {
            let strike = Strike::Reset { peers: peers.clone(), silent, odds, drawn };
            struck.extend(ends.iter().filter(|&node| self.strike(node, &strike)));
        }
        if struck.is_empty() {
            return self.no_effect(entry, "no connection is open on its links");
        }
        self.took_effect(entry, None);
        struck.into_iter().collect::<NodeSet>().iter().for_each(|node| self.input_outlined(node, Input::Wake));
    }

    fn reset_loopback(&mut self, entry: u32, node: NodeId, silent: bool, odds: Ratio) {
        let drawn = self.plan.entry_rng(&self.entry(entry).id).fold_in_str("reset").bits();
        if !self.strike(node, &Strike::ResetLoopback { silent, odds, drawn }) {
            return self.no_effect_on(entry, node, "no connection is open between its processes");
        }
        self.took_effect(entry, Some(node));
        self.input_outlined(node, Input::Wake);
    }

    fn kill_child(&mut self, entry: u32, node: NodeId) {
        let drawn = self.plan.entry_rng(&self.entry(entry).id).fold_in_str("child").fold_in(node.0.into()).bits();
        if !self.strike(node, &Strike::KillChild(drawn)) {
            return self.no_effect_on(entry, node, "it has no child process");
        }
        self.took_effect(entry, Some(node));
        self.input_outlined(node, Input::Wake);
    }

    fn move_machine(&mut self, entry: u32, node: NodeId) {
        let slot = &self.nodes.0[node.index()];
        if slot.is_up() || slot.is_only_process_down() {
            self.conditions.moves.add(node);
        }
        self.crash_by(entry, node);
    }

    pub(super) fn terminate(&mut self, entry: u32, node: NodeId, grace: Span) {
        let slot = &mut self.nodes.0[node.index()];
        if slot.cold().terminated_by.is_some() {
            return self.no_effect_on(entry, node, "it is shutting down already");
        }
        if slot.status != Status::Up {
            return match self.entry(entry).kind.clone() {
                Fault::GracefulUpgrade { params, .. } => self.upgrade(entry, node, &params),
                _ => self.no_effect_on(entry, node, "it is down already"),
            };
        }
        slot.cold().terminated_by = Some(entry);
        let life = slot.life;
        if !self.strike(node, &Strike::Terminate) {
            // Code that cannot handle signals ends at once.
            return self.end_grace(node, life);
        }
        self.took_effect(entry, Some(node));
        self.queue.push((self.now + grace).0, Event::GraceEnds { node, life });
        self.input_outlined(node, Input::Wake);
    }

    /// Kills what is left of a program that got SIGTERM.
    #[cold]
    pub(in crate::sim) fn end_grace(&mut self, node: NodeId, life: u32) {
        let slot = &mut self.nodes.0[node.index()];
        if let Some(entry) = slot.cold().terminated_by.filter(|_| P::HAS_SOCKETS && slot.life == life) {
            self.crash_by(entry, node);
            self.checkpoint_if_due();
        }
    }

    /// A node stops. If it got SIGTERM for an upgrade, it has the new settings from now on.
    pub(in crate::sim) fn end_termination(&mut self, node: NodeId) {
        let slot = &mut self.nodes.0[node.index()];
        if P::HAS_SOCKETS
            && let Some(entry) = slot.cold().terminated_by.take()
            && let Fault::GracefulUpgrade { params, .. } = &self.plan.timeline[entry as usize].kind
        {
            slot.config = self.configs.after_upgrade(slot.config, params);
        }
    }
}
