//! **A decided prefix** (R2, R4): a replica applies only chosen commands, slot by slot without a gap. A command is
//! chosen for a slot if a majority of acceptors has accepted exactly that command there in one ballot. The progress of
//! a replica never goes back: neither its last applied slot between restarts, nor the last decided slot on its disk
//! across restarts.
//!
//! A node that lost its disk starts from the beginning.

use super::ballots::Ballots;
use crate::kv::Op;
use crate::multi_paxos::{Command, Fact, MultiPaxos, MultiPaxosConfig, Slot};
use crate::replicated::{Replica, StateMachine};
use seedstorm_model::process::{Payload, Shared};
use seedstorm_model::property::{
    ClusterLayout, Evaluation, EventContext, Evidence, NodeView, Property, Time, WorldEvent,
};

/// The invariant; see the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct DecidedPrefix<O: Payload = Op> {
    ballots: Ballots<O>,
    /// The chosen command of each slot, once it was looked up.
    chosen: Vec<Option<Shared<Command<O>>>>,
    nodes: Vec<LastSeen>,
}

/// What was last seen of a node.
#[derive(Clone, Copy, Debug, Default, Hash)]
struct LastSeen {
    life: u32,
    applied: Slot,
    on_disk: Slot,
}

impl<O: Payload> DecidedPrefix<O> {
    /// The chosen command of a slot, if any. The result is cached.
    fn chosen(&mut self, slot: Slot) -> Option<&Shared<Command<O>>> {
        let place = slot as usize - 1;
        if self.chosen.len() <= place {
            self.chosen.resize(place + 1, None);
        }
        if self.chosen[place].is_none() {
            self.chosen[place] = self.ballots.chosen(slot).cloned();
        }
        self.chosen[place].as_ref()
    }

    fn check_slot<M: StateMachine<Op = O>>(&mut self, view: NodeView<'_, MultiPaxos<M>>, slot: Slot) -> Evaluation {
        let broken = |kind: &str| Evidence::new(kind).node(view.node).value("slot", slot);
        let Some(accepted) = view.state.log().get(slot) else {
            return broken("a replica skipped an empty slot").into();
        };
        match self.chosen(slot) {
            Some(chosen) if *chosen == accepted.command => Evaluation::Held,
            Some(chosen) => broken("a replica applied another command than the chosen one")
                .value("applied", &accepted.command)
                .value("chosen", chosen)
                .into(),
            None => {
                broken("a replica applied a command that was not chosen").value("applied", &accepted.command).into()
            }
        }
    }
}

impl<M: StateMachine> Property<MultiPaxos<M>> for DecidedPrefix<M::Op> {
    const NAME: &'static str = "decided_prefix";
    const ABOUT: &'static str = "replicas apply only chosen commands, without gaps, and never go back";

    fn new(config: &MultiPaxosConfig, layout: &ClusterLayout) -> Self {
        let nodes = vec![LastSeen::default(); layout.len() as usize];
        Self { ballots: Ballots::new(config), chosen: Vec::new(), nodes }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact<M::Op>) -> Evaluation {
        match *fact {
            Fact::Proposed { ballot, first, ref commands } => {
                for (slot, command) in (first..).zip(commands.iter()) {
                    self.ballots.propose(ballot, slot, command);
                }
            }
            Fact::Accepted { ballot, first, last } | Fact::Recovered { ballot, first, last } => {
                self.ballots.accept(at.node, ballot, first, last);
            }
            _ => {}
        }
        Evaluation::Skip
    }

    #[inline]
    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, MultiPaxos<M>>) -> Evaluation {
        let (applied, on_disk) = (view.state.applied(), view.disk.decided);
        let known = self.nodes[at.node.index()];
        if known.life == at.life && (known.applied, known.on_disk) == (applied, on_disk) {
            return Evaluation::Skip;
        }
        self.nodes[at.node.index()] = LastSeen { life: at.life, applied, on_disk };
        let before = if known.life == at.life { known.applied } else { 0 };
        if applied < before || on_disk < known.on_disk || applied < on_disk {
            let evidence = Evidence::new("a replica's progress went back").node(at.node).value("applied", applied);
            return evidence.value("before", before).value("on_disk", on_disk).value("then", known.on_disk).into();
        }
        let mut evaluation = Evaluation::Skip;
        for slot in before + 1..=applied {
            evaluation = self.check_slot(view, slot);
            if matches!(evaluation, Evaluation::Broken(_)) {
                break;
            }
        }
        evaluation
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        if let WorldEvent::Crash { node, lost_disk: true } = *event {
            self.nodes[node.index()] = LastSeen::default();
        }
        Evaluation::Skip
    }
}
