//! Requests of a bank's clients, drawn at random or written in a script.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Account, CommitNode, Refusal};
use seedstorm_base::ids::{ClientId, NodeId};
use seedstorm_base::rng::RandomSource;
use seedstorm_history::{HistoryOp, Value};
use seedstorm_model::workload::{Outcome, Workload};

/// A client's request.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    /// A transfer.
    Transfer {
        /// The account that pays.
        from: Account,
        /// The accounts that are paid.
        to: Vec<Account>,
        /// The amount that each of them is paid.
        amount: u32,
    },
    /// The balance of an account.
    Balance(Account),
}

/// As written in a script.
impl fmt::Display for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Transfer { from, to, amount } => {
                write!(f, "transfer {from}")?;
                to.iter().try_for_each(|payee| write!(f, " {payee}"))?;
                write!(f, " {amount}")
            }
            Self::Balance(account) => write!(f, "balance {account}"),
        }
    }
}

/// The answer to a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Reply {
    /// The transfer has committed.
    Done,
    /// The balance.
    Balance(i64),
    /// This node is the client's coordinator.
    Redirect(NodeId),
    /// The transfer was aborted, and a retry may succeed.
    Busy,
    /// The transfer was aborted, and a retry would fail as well.
    Refused(Refusal),
}

/// Settings of the workload.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct BankParams {
    /// The kind of workload. `"bank"` transfers money between accounts.
    pub kind: Kind,
    /// Number of accounts.
    pub accounts: u32,
    /// Maximum number of accounts that one transfer pays. Each transfer picks a number from 1 to this.
    pub payees: u32,
    /// Maximum amount that a transfer pays to each account. The amount is chosen at random from 1 to this.
    pub amount: u32,
    /// Relative frequency of transfers.
    pub transfers: u32,
    /// Relative frequency of `balance` operations, which read an account.
    pub reads: u32,
}

impl Default for BankParams {
    fn default() -> Self {
        Self { kind: Kind::Bank, accounts: 12, payees: 2, amount: 20, transfers: 4, reads: 1 }
    }
}

/// Available workloads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// Transfers between accounts.
    #[default]
    Bank,
}

/// Draws bank operations. There are always at least two accounts. If both frequencies are 0, all operations are
/// transfers.
#[derive(Clone, Debug)]
pub struct Bank {
    params: BankParams,
}

/// Numbers of the accounts that are used after the heal begin here. Each client has two of its own.
const OWN: u32 = 1_000_000;

impl Bank {
    fn random_account(&self, rng: &mut dyn RandomSource) -> Account {
        Account(below(self.params.accounts.max(2), rng))
    }

    fn transfer(&self, rng: &mut dyn RandomSource) -> Op {
        let from = self.random_account(rng);
        let accounts = self.params.accounts.max(2);
        let payees = (1 + below(self.params.payees.max(1), rng)).min(accounts - 1);
        let mut to: Vec<Account> = Vec::new();
        while to.len() < payees as usize {
            let payee = self.random_account(rng);
            if payee != from && !to.contains(&payee) {
                to.push(payee);
            }
        }
        Op::Transfer { from, to, amount: 1 + below(self.params.amount.max(1), rng) }
    }
}

fn below(n: u32, rng: &mut dyn RandomSource) -> u32 {
    u32::try_from(rng.below(n.into())).unwrap_or(0)
}

fn account(word: &str) -> Result<Account, String> {
    let number = word.strip_prefix('a').and_then(|number| number.parse().ok());
    number
        .map(Account)
        .ok_or_else(|| format!("{word:?} is not an account; expected \"a\" and a number, such as \"a3\""))
}

fn parse_op(text: &str) -> Result<Op, String> {
    let words: Vec<&str> = text.split_whitespace().collect();
    match *words.as_slice() {
        ["balance", name] => Ok(Op::Balance(account(name)?)),
        ["transfer", from, ref to @ .., amount] if !to.is_empty() => {
            let to = to.iter().map(|name| account(name)).collect::<Result<Vec<_>, _>>()?;
            let amount = amount.parse().map_err(|_| format!("{amount:?} is not an amount"))?;
            Ok(Op::Transfer { from: account(from)?, to, amount })
        }
        _ => Err(format!("{text:?} is not an operation; expected \"transfer FROM TO… AMOUNT\" or \"balance A\"")),
    }
}

impl<P: CommitNode> Workload<P> for Bank {
    type Params = BankParams;

    fn new(params: &BankParams) -> Self {
        Self { params: params.clone() }
    }

    fn op(&self, _client: ClientId, _n: u64, rng: &mut dyn RandomSource) -> Option<Op> {
        let BankParams { transfers, reads, .. } = self.params;
        let is_read = rng.below(u64::from(transfers) + u64::from(reads)) >= u64::from(transfers);
        Some(if is_read && reads > 0 { Op::Balance(self.random_account(rng)) } else { self.transfer(rng) })
    }

    /// Reads of shared accounts, which show that no lock is left, and transfers between the client's own accounts.
    fn liveness_op(&self, client: ClientId, n: u64, rng: &mut dyn RandomSource) -> Option<Op> {
        if n.is_multiple_of(2) {
            return Some(Op::Balance(self.random_account(rng)));
        }
        let own = |place: u32| Account(OWN + client.0 * 2 + place);
        let back = u32::from(n / 2 % 2 == 1);
        Some(Op::Transfer { from: own(back), to: vec![own(1 - back)], amount: 1 })
    }

    fn parse(text: &str) -> Result<Op, String> {
        parse_op(text)
    }

    fn outcome(_op: &Op, reply: &Reply) -> Outcome {
        match *reply {
            Reply::Done | Reply::Balance(_) => Outcome::Ok,
            Reply::Redirect(node) => Outcome::Redirect(node),
            Reply::Busy => Outcome::Busy,
            Reply::Refused(_) => Outcome::Refused,
        }
    }

    fn to_history_op(op: &Op, reply: Option<&Reply>) -> HistoryOp {
        let account = |account: &Account| Value::from(account.to_string().as_str());
        match (op, reply) {
            (Op::Balance(from), Some(Reply::Balance(balance))) => {
                HistoryOp::new("read", Value::Int(*balance)).with_key(account(from))
            }
            (Op::Balance(from), _) => HistoryOp::new("read", Value::Nil).with_key(account(from)),
            (Op::Transfer { from, to, amount }, _) => {
                let to = to.iter().map(account).collect();
                let value =
                    [("from", account(from)), ("to", Value::List(to)), ("amount", Value::Int((*amount).into()))];
                let value = value.map(|(name, value)| (Value::Keyword(name.into()), value));
                HistoryOp::new("transfer", Value::map(value.into()).unwrap_or_else(|twice| twice))
            }
        }
    }

    /// The coordinator remembers the requests that it has executed.
    fn idempotent(_op: &Op) -> bool {
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::two_phase::TwoPhase;
    use seedstorm_base::rng::{RngKey, Seed};

    #[test]
    fn operations_parse_from_their_displayed_form() {
        for text in ["transfer a0 a1 5", "transfer a7 a1 a2 20", "balance a12"] {
            assert_eq!(parse_op(text).unwrap().to_string(), text);
        }
        assert!(parse_op("transfer a0 5").unwrap_err().contains("expected \"transfer FROM TO… AMOUNT\""));
        assert!(parse_op("balance x1").unwrap_err().contains("not an account"));
        assert!(parse_op("transfer a0 a1 -5").unwrap_err().contains("not an amount"));
    }

    #[test]
    fn transfers_pay_distinct_accounts_and_match_the_frequencies() {
        let workload: Bank = Workload::<TwoPhase>::new(&BankParams { accounts: 3, payees: 5, ..BankParams::default() });
        let mut reads = 0;
        for n in 0..1000 {
            let mut rng = RngKey::new(Seed(n)).stream();
            match Workload::<TwoPhase>::op(&workload, ClientId(0), n, &mut rng).unwrap() {
                Op::Balance(account) => reads += u32::from(account.0 < 3),
                Op::Transfer { from, mut to, amount } => {
                    to.push(from);
                    to.sort_unstable();
                    let before = to.len();
                    to.dedup();
                    assert!(to.len() == before && to.len() >= 2 && to.iter().all(|account| account.0 < 3));
                    assert!((1..=20).contains(&amount));
                }
            }
        }
        assert!((150..250).contains(&reads), "{reads}");
    }

    #[test]
    fn clients_change_only_their_own_accounts_after_the_heal() {
        let workload: Bank = Workload::<TwoPhase>::new(&BankParams::default());
        let mut owners = std::collections::BTreeMap::new();
        for (client, n) in (0..5).flat_map(|client| (0..8).map(move |n| (client, n))) {
            let mut rng = RngKey::new(Seed(n)).stream();
            let op = Workload::<TwoPhase>::liveness_op(&workload, ClientId(client), n, &mut rng);
            if let Some(Op::Transfer { from, to, .. }) = op {
                for account in to.into_iter().chain([from]) {
                    assert_eq!(*owners.entry(account).or_insert(client), client);
                }
            }
        }
        assert_eq!(owners.len(), 10);
    }
}
