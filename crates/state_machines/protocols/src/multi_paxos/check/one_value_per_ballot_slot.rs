//! **One value per ballot and slot** (A4, C1): in one ballot, at most one command is proposed for a slot. Only the node
//! that the ballot belongs to proposes it, and acceptors accept no other command in that ballot.
//!
//! Accepted commands are read from the synced disk at the end of the turn that reported them. (If a crash interrupts
//! the turn, they are not checked until the restarted node reports them again.)

use super::ballots::Ballots;
use crate::kv::Op;
use crate::multi_paxos::{Commands, Disk, Fact, MultiPaxos, MultiPaxosConfig, Slot};
use crate::paxos::Ballot;
use crate::replicated::StateMachine;
use seedstorm_model::process::Payload;
use seedstorm_model::property::{
    ClusterLayout, Evaluation, EventContext, Evidence, NodeId, NodeView, Property, Time, WorldEvent,
};

/// The invariant; see the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct OneValuePerBallotSlot<O: Payload = Op> {
    ballots: Ballots<O>,
    /// For each node, the acceptances reported in the current turn.
    reports: Vec<Vec<(Ballot, Slot, Slot)>>,
}

impl<O: Payload> OneValuePerBallotSlot<O> {
    fn propose(&mut self, node: NodeId, ballot: Ballot, first: Slot, commands: &Commands<O>) -> Evaluation {
        if ballot.proposer != node {
            let evidence = Evidence::new("a node proposed in a ballot that is not its own").node(node);
            return evidence.value("ballot", ballot).value("slot", first).into();
        }
        for (slot, command) in (first..).zip(commands.iter()) {
            if let Some(before) = self.ballots.propose(ballot, slot, command) {
                let evidence = Evidence::new("one ballot proposes two commands for a slot").node(node);
                let evidence = evidence.value("ballot", ballot).value("slot", slot);
                return evidence.value("first", before).value("then", command).into();
            }
        }
        Evaluation::Held
    }

    fn check_acceptance(&mut self, node: NodeId, ballot: Ballot, slot: Slot, disk: &Disk<O>) -> Evaluation {
        let held = disk.log.get(slot).filter(|accepted| accepted.ballot == ballot).map(|accepted| &accepted.command);
        let proposed = self.ballots.proposed(ballot, slot);
        // The node may have replaced the command by the decided one in the meantime.
        if held.is_none() {
            return Evaluation::Skip;
        }
        if held == proposed {
            return Evaluation::Held;
        }
        let evidence = Evidence::new("an acceptor accepted a command that the ballot does not propose").node(node);
        let evidence = evidence.value("ballot", ballot).value("slot", slot);
        evidence.value("proposed", proposed).value("accepted", held).into()
    }
}

impl<M: StateMachine> Property<MultiPaxos<M>> for OneValuePerBallotSlot<M::Op> {
    const NAME: &'static str = "one_value_per_ballot_slot";
    const ABOUT: &'static str = "in one ballot at most one command is proposed and accepted for a slot";

    fn new(config: &MultiPaxosConfig, layout: &ClusterLayout) -> Self {
        Self { ballots: Ballots::new(config), reports: vec![Vec::new(); layout.len() as usize] }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact<M::Op>) -> Evaluation {
        match *fact {
            Fact::Proposed { ballot, first, ref commands } => self.propose(at.node, ballot, first, commands),
            Fact::Accepted { ballot, first, last } | Fact::Recovered { ballot, first, last } => {
                self.reports[at.node.index()].push((ballot, first, last));
                Evaluation::Skip
            }
            _ => Evaluation::Skip,
        }
    }

    #[inline]
    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, MultiPaxos<M>>) -> Evaluation {
        let mut evaluation = Evaluation::Skip;
        while let Some((ballot, first, last)) = self.reports[at.node.index()].pop() {
            for slot in first..=last {
                evaluation = self.check_acceptance(at.node, ballot, slot, view.disk);
                if matches!(evaluation, Evaluation::Broken(_)) {
                    return evaluation;
                }
            }
        }
        evaluation
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        if let WorldEvent::Crash { node, .. } = *event {
            self.reports[node.index()].clear();
        }
        Evaluation::Skip
    }
}
