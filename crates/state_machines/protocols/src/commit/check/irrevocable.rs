//! **AC2**: a node cannot reverse its decision, not even after a restart. So a commit is on its disk by the end
//! of the turn in which it reports it.

use std::collections::BTreeMap;

use crate::commit::{CommitConfig, CommitNode, Fact, Outcome, Txn};
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, NodeId, NodeView, Property};

/// The decision of each node on each transaction.
#[derive(Clone, Debug, Hash)]
pub struct Irrevocable {
    decisions: BTreeMap<(Txn, NodeId), Outcome>,
    /// The commits that were reported in turns that have not ended, with the boot number of the node.
    reported: Vec<(Txn, NodeId, u32)>,
}

impl<P: CommitNode> Property<P> for Irrevocable {
    const NAME: &'static str = "irrevocable";
    const ABOUT: &'static str = "AC2: no node reverses its decision, not even after a restart";

    fn new(_config: &CommitConfig, _layout: &ClusterLayout) -> Self {
        Self { decisions: BTreeMap::new(), reported: Vec::new() }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        let Fact::Decided { txn, outcome } = *fact else { return Evaluation::Skip };
        if outcome == Outcome::Commit {
            self.reported.push((txn, at.node, at.life));
        }
        let before = *self.decisions.entry((txn, at.node)).or_insert(outcome);
        if before == outcome {
            return Evaluation::Held;
        }
        let evidence = Evidence::new("a node reversed its decision").node(at.node);
        evidence.value("transaction", txn).value("first", before).value("then", outcome).into()
    }

    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, P>) -> Evaluation {
        let mut lacking = None;
        self.reported.retain(|&(txn, node, life)| {
            let is_lacking = || life == at.life && view.disk.outcome(txn) != Some(Outcome::Commit);
            lacking = lacking.or((node == at.node && is_lacking()).then_some(txn));
            node != at.node
        });
        let evidence = |txn| {
            Evidence::new("a node announced a commit that a crash would take from it")
                .node(at.node)
                .value("transaction", txn)
        };
        lacking.map_or(Evaluation::Skip, |txn| evidence(txn).into())
    }
}
