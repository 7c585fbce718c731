//! Transfers do not change the total amount of money.

use std::collections::BTreeMap;

use crate::commit::{Branch, CommitConfig, CommitNode, Fact, Log, Outcome, Txn};
use seedstorm_base::ids::NodeId;
use seedstorm_model::process::Voters;
use seedstorm_model::property::{ClusterLayout, ClusterView, Evaluation, EventContext, Evidence, Property, Time};

/// **Money is conserved** in every committed state: the balances on the disks, plus committed changes that participants
/// are still uncertain about, add up to the initial total, and no account is overdrawn.
#[derive(Clone, Debug, Hash)]
pub struct MoneyConserved {
    opening: i64,
    /// The participants of each transaction, to find the one whose changes are missing.
    participants: BTreeMap<Txn, Voters>,
}

impl MoneyConserved {
    /// Finds a committed transaction that some participant has neither carried out nor promised to carry out.
    fn find_lost<P: CommitNode>(&self, nodes: ClusterView<'_, P>) -> Option<(Txn, Voters)> {
        let knows = |node: NodeId, txn: Txn| {
            let disk = nodes.disk(node);
            disk.prepared.contains_key(&txn) || disk.outcome(txn) == Some(Outcome::Commit)
        };
        let is_committed =
            |txn: Txn| (0..nodes.count()).any(|n| nodes.disk(NodeId(n)).outcome(txn) == Some(Outcome::Commit));
        let lost = |(&txn, participants): (&Txn, &Voters)| {
            let without: Voters = participants.iter().filter(|&node| !knows(node, txn)).collect();
            (!without.is_empty() && is_committed(txn)).then_some((txn, without))
        };
        self.participants.iter().find_map(lost)
    }
}

impl<P: CommitNode> Property<P> for MoneyConserved {
    const NAME: &'static str = "money_conserved";
    const ABOUT: &'static str = "committed transfers neither create nor lose money, and overdraw no account";

    fn new(config: &CommitConfig, _layout: &ClusterLayout) -> Self {
        Self { opening: config.params.opening.into(), participants: BTreeMap::new() }
    }

    fn on_fact(&mut self, _at: EventContext, fact: &Fact) -> Evaluation {
        if let Fact::Begun { txn, participants, .. } = *fact {
            self.participants.insert(txn, participants);
        }
        Evaluation::Skip
    }

    fn on_checkpoint(&mut self, _now: Time, nodes: ClusterView<'_, P>) -> Evaluation {
        let disks = || (0..nodes.count()).map(|node| (NodeId(node), nodes.disk(NodeId(node))));
        let committed = |txn: Txn| disks().any(|(_, disk)| disk.outcome(txn) == Some(Outcome::Commit));
        let mut sum = 0;
        let mut moved = false;
        for (node, disk) in disks() {
            if let Some((account, balance)) =
                disk.balances.iter().find(|(_, balance)| self.opening + balance.amount < 0)
            {
                let evidence = Evidence::new("an account is overdrawn").node(node).value("account", account);
                return evidence.value("balance", self.opening + balance.amount).into();
            }
            moved |= !disk.balances.is_empty();
            sum += disk.balances.values().map(|balance| balance.amount).sum::<i64>() + owed(disk, &committed);
        }
        if sum != 0 {
            let evidence = Evidence::new("the total amount of money has changed").value("difference", sum);
            let Some((txn, without)) = self.find_lost(nodes) else { return evidence.into() };
            return without.iter().fold(evidence, Evidence::node).value("transaction", txn).into();
        }
        if moved { Evaluation::Held } else { Evaluation::Skip }
    }
}

/// The changes that a participant will apply once it learns of the commits.
fn owed(disk: &Log, committed: &dyn Fn(Txn) -> bool) -> i64 {
    let amounts = |branch: &Branch| branch.changes.iter().map(|&(_, amount)| amount).sum::<i64>();
    disk.prepared.iter().filter(|&(&txn, _)| committed(txn)).map(|(_, branch)| amounts(branch)).sum()
}
