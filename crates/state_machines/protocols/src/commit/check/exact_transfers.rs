//! **Transfers are those that clients asked for**: in the end every account holds what the committed requests leave in
//! it, and every balance that a client was told is the sum of the transfers up to some version of the account. Whether
//! it was the right version is for `serializable` to judge.
//!
//! The amounts come from the requests alone, so the check shares nothing with the code that turns a request into
//! changes.

use std::collections::{BTreeMap, BTreeSet};

use crate::commit::workload::{Op, Reply};
use crate::commit::{Account, CommitConfig, CommitNode, Fact, Outcome, Txn};
use seedstorm_history::operations::History;
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Evaluation, EventContext, Evidence, NodeId, OpId, Phase, Property, Time, WorldEvent,
};

/// The invariant; see the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct ExactTransfers {
    opening: i64,
    /// The request of each transaction.
    requests: BTreeMap<Txn, OpId>,
    /// The versions of each account: for each transaction, the one before it.
    versions: BTreeMap<Account, BTreeMap<Txn, Option<Txn>>>,
    is_over: bool,
    /// What the disks say at the end: the committed transactions, and what these have added to each account.
    end: Option<(BTreeSet<Txn>, BTreeMap<Account, i64>)>,
}

impl ExactTransfers {
    /// The amount that a transaction should add to an account. `None` if its request is unknown.
    fn requested(&self, txn: Txn, account: Account, ops: &BTreeMap<OpId, &Op>) -> Option<i64> {
        let Op::Transfer { from, to, amount } = ops.get(self.requests.get(&txn)?)? else { return None };
        let amount = i64::from(*amount);
        let received = to.iter().filter(|&&payee| payee == account).count() as i64 * amount;
        let paid = if *from == account { to.len() as i64 * amount } else { 0 };
        Some(received - paid)
    }

    /// The balances that an account had in any of its versions. `None` if a part of its past is unknown, or if versions
    /// follow each other in a circle, which `serializable` reports.
    fn balances(&self, account: Account, ops: &BTreeMap<OpId, &Op>) -> Option<BTreeSet<i64>> {
        let mut known = BTreeMap::from([(None, self.opening)]);
        let Some(versions) = self.versions.get(&account) else { return Some([self.opening].into()) };
        for &txn in versions.keys() {
            // Back to a version whose balance is known, and forth again.
            let (mut unknown, mut at) = (Vec::new(), Some(txn));
            while let Some(txn) = at.filter(|_| !known.contains_key(&at)) {
                if unknown.len() == versions.len() {
                    return None;
                }
                unknown.push(txn);
                at = *versions.get(&txn)?;
            }
            for txn in unknown.into_iter().rev() {
                let balance = known.get(&versions[&txn])? + self.requested(txn, account, ops)?;
                known.insert(Some(txn), balance);
            }
        }
        Some(known.into_values().collect())
    }

    fn check_end(&self, ops: &BTreeMap<OpId, &Op>) -> Evaluation {
        let Some((committed, balances)) = &self.end else { return Evaluation::Skip };
        let mut expected: BTreeMap<Account, i64> = balances.keys().map(|&account| (account, 0)).collect();
        for &txn in committed {
            let Some(Op::Transfer { from, to, .. }) = self.requests.get(&txn).and_then(|id| ops.get(id)) else {
                return Evaluation::Skip;
            };
            for &account in to.iter().chain([from]).collect::<BTreeSet<_>>() {
                *expected.entry(account).or_default() += self.requested(txn, account, ops).unwrap_or_default();
            }
        }
        let wrong = expected.iter().find(|(account, sum)| balances.get(account).copied().unwrap_or_default() != **sum);
        match wrong {
            None if committed.is_empty() => Evaluation::Skip,
            None => Evaluation::Held,
            Some((account, sum)) => {
                let held = balances.get(account).copied().unwrap_or_default();
                let evidence = Evidence::new("an account does not hold what clients transferred");
                evidence
                    .value("account", account)
                    .value("expected", self.opening + sum)
                    .value("found", self.opening + held)
            }
            .into(),
        }
    }
}

impl<P: CommitNode> Property<P> for ExactTransfers {
    const NAME: &'static str = "exact_transfers";
    const ABOUT: &'static str =
        "committed transfers move the amounts that clients requested, and balances equal the sum of these transfers";

    fn new(config: &CommitConfig, _layout: &ClusterLayout) -> Self {
        let (requests, versions) = (BTreeMap::new(), BTreeMap::new());
        Self { opening: config.params.opening.into(), requests, versions, is_over: false, end: None }
    }

    fn on_fact(&mut self, _at: EventContext, fact: &Fact) -> Evaluation {
        match fact {
            Fact::Begun { txn, id, .. } => drop(self.requests.insert(*txn, *id)),
            Fact::Worked { txn, seen } => seen.iter().for_each(|&(account, before)| {
                self.versions.entry(account).or_default().insert(*txn, before);
            }),
            _ => {}
        }
        Evaluation::Skip
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        self.is_over |= matches!(event, WorldEvent::Phase(Phase::Over));
        Evaluation::Skip
    }

    fn on_checkpoint(&mut self, _now: Time, nodes: ClusterView<'_, P>) -> Evaluation {
        if !self.is_over {
            return Evaluation::Skip;
        }
        let disks = || (0..nodes.count()).map(|node| nodes.disk(NodeId(node)));
        let committed = |&txn: &Txn| disks().any(|disk| disk.outcome(txn) == Some(Outcome::Commit));
        let committed: BTreeSet<Txn> = self.requests.keys().copied().filter(committed).collect();
        let mut balances: BTreeMap<Account, i64> = BTreeMap::new();
        for disk in disks() {
            let owed = disk.prepared.iter().filter(|(txn, _)| committed.contains(txn));
            let owed = owed.flat_map(|(_, branch)| branch.changes.iter().copied());
            let held = disk.balances.iter().map(|(&account, balance)| (account, balance.amount));
            held.chain(owed).for_each(|(account, amount)| *balances.entry(account).or_default() += amount);
        }
        self.end = Some((committed, balances));
        Evaluation::Skip
    }

    fn on_history(&mut self, now: Time, history: &History<Op, Reply>) -> (Time, Evaluation) {
        let ops: BTreeMap<OpId, &Op> =
            history.operations.iter().map(|operation| (operation.id, &operation.op)).collect();
        let mut possible: BTreeMap<Account, Option<BTreeSet<i64>>> = BTreeMap::new();
        for operation in &history.operations {
            let (&Op::Balance(account), &Some(Reply::Balance(told))) = (&operation.op, &operation.reply) else {
                continue;
            };
            let balances = possible.entry(account).or_insert_with(|| self.balances(account, &ops));
            if balances.as_ref().is_some_and(|balances| !balances.contains(&told)) {
                let evidence = Evidence::new("a client was told a balance that the account never had");
                let evidence = evidence.value("read", operation.id).value("account", account).value("told", told);
                return (operation.returned.map_or(now, |(at, _)| at), evidence.into());
            }
        }
        (now, self.check_end(&ops))
    }
}
