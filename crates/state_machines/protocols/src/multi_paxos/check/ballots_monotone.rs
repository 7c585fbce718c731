//! **Ballots are monotone** (A1): the promises of an acceptor only increase, even across restarts, and so do the
//! ballots that a node begins. No ballot is used twice.
//!
//! Promises are read from the reports and from the synced disk. A node that lost its disk is excused; other invariants
//! report the consequences.

use crate::multi_paxos::{Fact, MultiPaxos, MultiPaxosConfig};
use crate::paxos::Ballot;
use crate::paxos::check::promise_text;
use crate::replicated::StateMachine;
use seedstorm_model::property::{
    ClusterLayout, Evaluation, EventContext, Evidence, NodeId, NodeView, Property, Time, WorldEvent,
};

/// The invariant; see the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct BallotsMonotone {
    promised: Vec<Ballot>,
    begun: Vec<Ballot>,
}

impl BallotsMonotone {
    fn promise(&mut self, node: NodeId, promised: Ballot) -> Evaluation {
        let before = std::mem::replace(&mut self.promised[node.index()], promised);
        if promised < before {
            let evidence = Evidence::new("an acceptor's promise went back").node(node);
            return evidence.value("promised", before).text("then", promise_text(promised)).into();
        }
        if promised == before { Evaluation::Skip } else { Evaluation::Held }
    }
}

impl<M: StateMachine> Property<MultiPaxos<M>> for BallotsMonotone {
    const NAME: &'static str = "ballots_monotone";
    const ABOUT: &'static str = "promises only increase, even across restarts, and no ballot is used twice";

    fn new(_config: &MultiPaxosConfig, layout: &ClusterLayout) -> Self {
        let zero = vec![Ballot::default(); layout.len() as usize];
        Self { promised: zero.clone(), begun: zero }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact<M::Op>) -> Evaluation {
        match *fact {
            Fact::Prepared { ballot } => {
                let before = std::mem::replace(&mut self.begun[at.node.index()], ballot);
                if ballot <= before || ballot.proposer != at.node {
                    let evidence = Evidence::new("a node began a ballot that is not new or not its own").node(at.node);
                    return evidence.value("ballot", ballot).value("before", before).into();
                }
                Evaluation::Held
            }
            Fact::Promised { ballot } => self.promise(at.node, ballot),
            _ => Evaluation::Skip,
        }
    }

    #[inline]
    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, MultiPaxos<M>>) -> Evaluation {
        if view.disk.promised == self.promised[at.node.index()] {
            return Evaluation::Skip;
        }
        self.promise(at.node, view.disk.promised)
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        if let WorldEvent::Crash { node, lost_disk: true } = *event {
            self.promised[node.index()] = Ballot::default();
            self.begun[node.index()] = Ballot::default();
        }
        Evaluation::Skip
    }
}
