//! **AC3**: a commit is only possible if all participants voted yes.

use std::collections::BTreeMap;

use crate::commit::{CommitConfig, CommitNode, Fact, Outcome, Txn};
use seedstorm_model::process::Voters;
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, Property};

/// The participants of each transaction, and those that have voted yes. A vote counts once it is on the voter's disk.
#[derive(Clone, Debug, Hash)]
pub struct CommitNeedsAllYes {
    participants: BTreeMap<Txn, Voters>,
    yes: BTreeMap<Txn, Voters>,
}

impl<P: CommitNode> Property<P> for CommitNeedsAllYes {
    const NAME: &'static str = "commit_needs_all_yes";
    const ABOUT: &'static str =
        "AC3: a transaction commits only if all participants voted yes, with the votes on their disks";

    fn new(_config: &CommitConfig, _layout: &ClusterLayout) -> Self {
        Self { participants: BTreeMap::new(), yes: BTreeMap::new() }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        match *fact {
            Fact::Begun { txn, participants, .. } => {
                self.participants.insert(txn, participants);
                Evaluation::Skip
            }
            Fact::Voted { txn, yes: true } | Fact::Recovered(txn) => {
                self.yes.entry(txn).or_insert(Voters::NONE).insert(at.node);
                Evaluation::Skip
            }
            Fact::Decided { txn, outcome: Outcome::Commit } => {
                let participants = self.participants.get(&txn).copied().unwrap_or_default();
                let missing = participants.without(self.yes.get(&txn).copied().unwrap_or_default());
                if missing.is_empty() {
                    return Evaluation::Held;
                }
                let evidence = Evidence::new("a commit without all yes votes").node(at.node).value("transaction", txn);
                missing
                    .iter()
                    .fold(evidence, Evidence::node)
                    .value("without", missing.iter().collect::<Vec<_>>())
                    .into()
            }
            _ => Evaluation::Skip,
        }
    }
}
