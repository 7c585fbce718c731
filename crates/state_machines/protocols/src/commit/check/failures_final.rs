//! A request that its client was told has failed never commits. Otherwise the client pays again.

use std::collections::{BTreeMap, BTreeSet};

use crate::commit::{CommitConfig, CommitNode, Fact, Outcome, Txn};
use seedstorm_history::operations::Answer;
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, OpId, Property, Time, WorldEvent};

/// The request of each transaction, the requests that committed, and those that failed.
#[derive(Clone, Debug, Hash)]
pub struct FailuresFinal {
    requests: BTreeMap<Txn, OpId>,
    committed: BTreeSet<OpId>,
    failed: BTreeSet<OpId>,
}

impl FailuresFinal {
    fn check(&self, id: OpId) -> Evaluation {
        if self.committed.contains(&id) && self.failed.contains(&id) {
            return Evidence::new("a client was told that its request has failed, and it committed")
                .value("request", id)
                .into();
        }
        Evaluation::Held
    }
}

impl<P: CommitNode> Property<P> for FailuresFinal {
    const NAME: &'static str = "failures_final";
    const ABOUT: &'static str = "a request never commits if its client was told that it failed";

    fn new(_config: &CommitConfig, _layout: &ClusterLayout) -> Self {
        Self { requests: BTreeMap::new(), committed: BTreeSet::new(), failed: BTreeSet::new() }
    }

    fn on_fact(&mut self, _at: EventContext, fact: &Fact) -> Evaluation {
        match *fact {
            Fact::Begun { txn, id, .. } => {
                self.requests.insert(txn, id);
                Evaluation::Skip
            }
            Fact::Decided { txn, outcome: Outcome::Commit } => {
                let Some(&id) = self.requests.get(&txn) else { return Evaluation::Skip };
                self.committed.insert(id);
                self.check(id)
            }
            _ => Evaluation::Skip,
        }
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        match *event {
            WorldEvent::Return { id, answer: Answer::Fail } => {
                self.failed.insert(id);
                self.check(id)
            }
            _ => Evaluation::Skip,
        }
    }
}
