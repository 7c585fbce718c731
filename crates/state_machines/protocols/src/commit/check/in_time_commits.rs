//! **AC4**, strictly: if nothing fails and every message arrives in time, transactions that no participant refuses
//! commit.
//!
//! Unlike in [`NoFailuresCommit`](super::NoFailuresCommit), a timeout is no excuse here: if it fires although all nodes
//! have answered in time, that is the bug. Scenarios that name this property must ensure that nothing fails and that
//! timeouts are long enough.

use std::collections::BTreeSet;

use crate::commit::{CommitConfig, CommitNode, Fact, Outcome, Txn};
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, Property};

/// Transactions that no node has decided or refused.
#[derive(Clone, Debug, Hash)]
pub struct InTimeCommits(BTreeSet<Txn>);

impl<P: CommitNode> Property<P> for InTimeCommits {
    const NAME: &'static str = "in_time_commits";
    const ABOUT: &'static str =
        "AC4: if nothing fails and every message arrives in time, transactions that no participant refuses commit";
    const OPTIONAL: bool = true;

    fn new(_config: &CommitConfig, _layout: &ClusterLayout) -> Self {
        Self(BTreeSet::new())
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        match *fact {
            Fact::Begun { txn, .. } => {
                self.0.insert(txn);
                Evaluation::Skip
            }
            Fact::Refused(txn, _) => {
                self.0.remove(&txn);
                Evaluation::Skip
            }
            Fact::Decided { txn, outcome } if self.0.remove(&txn) => match outcome {
                Outcome::Commit => Evaluation::Held,
                Outcome::Abort => {
                    Evidence::new("an abort although nothing failed").node(at.node).value("transaction", txn).into()
                }
            },
            _ => Evaluation::Skip,
        }
    }
}
