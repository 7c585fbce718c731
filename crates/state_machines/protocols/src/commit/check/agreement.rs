//! **AC1**: all nodes that decide reach the same decision.

use std::collections::BTreeMap;

use crate::commit::{CommitConfig, CommitNode, Fact, Outcome, Txn};
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, NodeId, Property};

/// The first decision on each transaction, and the node that made it.
#[derive(Clone, Debug, Hash)]
pub struct Agreement(BTreeMap<Txn, (NodeId, Outcome)>);

impl<P: CommitNode> Property<P> for Agreement {
    const NAME: &'static str = "agreement";
    const ABOUT: &'static str = "AC1: all nodes that decide on a transaction reach the same decision";

    fn new(_config: &CommitConfig, _layout: &ClusterLayout) -> Self {
        Self(BTreeMap::new())
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        let Fact::Decided { txn, outcome } = *fact else { return Evaluation::Skip };
        let (first, before) = *self.0.entry(txn).or_insert((at.node, outcome));
        if before == outcome {
            return if first == at.node { Evaluation::Skip } else { Evaluation::Held };
        }
        let evidence = Evidence::new("two outcomes of one transaction").node(first).node(at.node);
        evidence.value("transaction", txn).value("first", before).value("then", outcome).into()
    }
}
