//! A client's request moves money once, however often it is sent.

use std::collections::BTreeMap;

use crate::commit::{CommitConfig, CommitNode, Fact, Outcome, Txn};
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, OpId, Property};

/// The request of each transaction, and the transaction that committed for each request.
#[derive(Clone, Debug, Hash)]
pub struct OncePerRequest {
    requests: BTreeMap<Txn, OpId>,
    committed: BTreeMap<OpId, Txn>,
}

impl<P: CommitNode> Property<P> for OncePerRequest {
    const NAME: &'static str = "once_per_request";
    const ABOUT: &'static str = "at most one of the transactions for a request commits";

    fn new(_config: &CommitConfig, _layout: &ClusterLayout) -> Self {
        Self { requests: BTreeMap::new(), committed: BTreeMap::new() }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        match *fact {
            Fact::Begun { txn, id, .. } => {
                self.requests.insert(txn, id);
                Evaluation::Skip
            }
            Fact::Decided { txn, outcome: Outcome::Commit } => {
                let Some(&id) = self.requests.get(&txn) else { return Evaluation::Skip };
                let first = *self.committed.entry(id).or_insert(txn);
                if first == txn {
                    return Evaluation::Held;
                }
                let evidence = Evidence::new("a request was executed twice").node(txn.coordinator).node(at.node);
                evidence.value("request", id).value("first", first).value("then", txn).into()
            }
            _ => Evaluation::Skip,
        }
    }
}
