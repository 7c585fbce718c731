//! What nodes log. A record is *forced* (`persist`) if a guarantee depends on it; otherwise, it is only written.

use std::collections::{BTreeMap, BTreeSet};

use super::{Account, Change, Outcome, Txn};
use seedstorm_base::ids::{ClientId, OpId};
use seedstorm_model::process::{Durable, Voters};

/// A participant's part of a transaction.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Branch {
    /// The changes to its accounts.
    pub changes: Vec<Change>,
    /// All participants, known once the vote has been requested.
    pub participants: Voters,
}

/// What a coordinator logs about a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct CoordinatorRecord {
    /// The request that it executes.
    pub id: OpId,
    /// The participants.
    pub participants: Voters,
    /// The outcome. In two-phase commit, a record is written when the transaction commits. In three-phase commit, it is
    /// written before the outcome is known, and removed when it is.
    pub outcome: Option<Outcome>,
}

/// The effect of committed transactions on an account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Balance {
    /// The sum of their changes.
    pub amount: i64,
    /// The version: the last of these transactions.
    pub version: Txn,
}

/// A log record.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Record {
    /// The node booted.
    Booted,
    /// A participant voted yes. Contains what it must be able to carry out, and who takes part.
    Prepared(Txn, Branch),
    /// The node learned the outcome.
    Decided(Txn, Outcome),
    /// A coordinator logged a transaction.
    Noted(Txn, CoordinatorRecord),
    /// A coordinator has finished with a transaction.
    Ended(Txn),
    /// A participant aborted on its own, before it was asked to vote.
    GaveUp(Txn),
}

/// The state that results from the records.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Log {
    /// Number of boots.
    pub life: u32,
    /// The effect of committed transactions, for accounts that any of them changed.
    pub balances: BTreeMap<Account, Balance>,
    /// Transactions on which the participant voted yes without knowing the outcome.
    pub prepared: BTreeMap<Txn, Branch>,
    /// Outcomes of transactions that were in `prepared` or `coordinated`.
    pub outcomes: BTreeMap<Txn, Outcome>,
    /// The latest of these transactions.
    pub last: Option<Txn>,
    /// Transactions that the coordinator has not finished.
    pub coordinated: BTreeMap<Txn, CoordinatorRecord>,
    /// Each client's last committed request, plus 1.
    pub committed_requests: BTreeMap<ClientId, u64>,
    /// Number of transactions that the coordinator has committed.
    pub commits: u64,
    /// Transactions that the participant has aborted on its own.
    pub given_up: BTreeSet<Txn>,
}

impl Durable for Log {
    type Write = Record;

    fn apply(&mut self, record: Record) {
        match record {
            Record::Booted => self.life += 1,
            Record::GaveUp(txn) => {
                self.given_up.insert(txn);
            }
            Record::Prepared(txn, branch) => {
                self.prepared.insert(txn, branch);
            }
            Record::Decided(txn, outcome) => self.decide(txn, outcome),
            Record::Noted(txn, coordinated) => {
                let committed = coordinated.outcome == Some(Outcome::Commit);
                let id = coordinated.id;
                self.coordinated.insert(txn, coordinated);
                if committed {
                    self.record_committed(id);
                }
            }
            Record::Ended(txn) => {
                self.coordinated.remove(&txn);
            }
        }
    }
}

impl Log {
    fn decide(&mut self, txn: Txn, outcome: Outcome) {
        if let Some(branch) = self.prepared.remove(&txn) {
            self.outcomes.insert(txn, outcome);
            self.last = Some(txn);
            if outcome == Outcome::Commit {
                for (account, amount) in branch.changes {
                    let balance = self.balances.entry(account).or_insert(Balance { amount: 0, version: txn });
                    *balance = Balance { amount: balance.amount + amount, version: txn };
                }
            }
        }
        if let Some(CoordinatorRecord { id, .. }) = self.coordinated.remove(&txn) {
            self.outcomes.insert(txn, outcome);
            self.last = Some(txn);
            if outcome == Outcome::Commit {
                self.record_committed(id);
            }
        }
    }

    fn record_committed(&mut self, id: OpId) {
        let last = self.committed_requests.entry(id.client).or_default();
        *last = (*last).max(id.n + 1);
        self.commits += 1;
    }

    /// Whether this request, or a later one of the same client, was committed.
    #[must_use]
    pub fn request_status(&self, id: OpId) -> Option<CompletedRequest> {
        let next = *self.committed_requests.get(&id.client)?;
        match id.n + 1 {
            n if n == next => Some(CompletedRequest::This),
            n if n < next => Some(CompletedRequest::Later),
            _ => None,
        }
    }

    /// The sum of committed changes to an account, and the transaction that made the last one.
    #[must_use]
    pub fn balance(&self, account: Account) -> (i64, Option<Txn>) {
        self.balances.get(&account).map_or((0, None), |balance| (balance.amount, Some(balance.version)))
    }

    /// The outcome of a transaction, if logged.
    #[must_use]
    pub fn outcome(&self, txn: Txn) -> Option<Outcome> {
        self.outcomes.get(&txn).copied().or_else(|| self.coordinated.get(&txn)?.outcome)
    }
}

/// How a client's last committed request relates to a given one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CompletedRequest {
    /// It is the same one.
    This,
    /// It is a later one.
    Later,
}
