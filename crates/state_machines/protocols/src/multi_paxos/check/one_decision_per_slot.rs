//! **One decision per slot** (R1): no two replicas ever apply different commands in one slot, nor does one replica
//! before and after a restart.

use crate::kv::Op;
use crate::multi_paxos::{Command, MultiPaxos, MultiPaxosConfig, Slot};
use crate::replicated::{Replica, StateMachine};
use seedstorm_model::process::{Payload, Shared};
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, NodeId, NodeView, Property};

/// The invariant; see the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct OneDecisionPerSlot<O: Payload = Op> {
    /// The command applied in each slot, and the node that applied it first.
    applied: Vec<Option<(Shared<Command<O>>, NodeId)>>,
    /// For each node: its boot number, and the last applied slot that was checked since that boot.
    checked: Vec<(u32, Slot)>,
}

impl<O: Payload> OneDecisionPerSlot<O> {
    fn check_slot(&mut self, node: NodeId, slot: Slot, command: &Shared<Command<O>>) -> Evaluation {
        let place = slot as usize - 1;
        if self.applied.len() <= place {
            self.applied.resize(place + 1, None);
        }
        let (first, by) = self.applied[place].get_or_insert_with(|| (command.clone(), node));
        if first == command {
            return Evaluation::Held;
        }
        let evidence = Evidence::new("two commands were decided for one slot").node(*by).node(node);
        evidence.value("slot", slot).value("first", first).value("second", command).into()
    }
}

impl<M: StateMachine> Property<MultiPaxos<M>> for OneDecisionPerSlot<M::Op> {
    const NAME: &'static str = "one_decision_per_slot";
    const ABOUT: &'static str = "no two replicas apply different commands in one slot";

    fn new(_config: &MultiPaxosConfig, layout: &ClusterLayout) -> Self {
        Self { applied: Vec::new(), checked: vec![(0, 0); layout.len() as usize] }
    }

    #[inline]
    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, MultiPaxos<M>>) -> Evaluation {
        let applied = view.state.applied();
        let checked = &mut self.checked[at.node.index()];
        if *checked == (at.life, applied) {
            return Evaluation::Skip;
        }
        let from = if checked.0 == at.life { checked.1 } else { 0 };
        *checked = (at.life, applied);
        let mut evaluation = Evaluation::Skip;
        for slot in from + 1..=applied {
            let Some(accepted) = view.state.log().get(slot) else { continue };
            evaluation = self.check_slot(at.node, slot, &accepted.command);
            if matches!(evaluation, Evaluation::Broken(_)) {
                break;
            }
        }
        evaluation
    }
}
