//! The workload that tests a database: transactions that read lists and append to them.
//!
//! Clients use a window of keys that moves with time. So lists stay short, and new rows are inserted all the time,
//! which some bugs need. After the faults, clients read each list that has a committed append.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_base::ids::{ClientId, OpId};
use seedstorm_base::rng::RandomSource;
use seedstorm_base::time::Span;
use seedstorm_kv::kv::{Op, Reply};
use serde_json::{Value, json};

use crate::call::{Call, Completion};
use crate::params::Params;

/// The name of the operation, and that under which transactions without an append are counted.
pub const TRANSACTION: &str = "txn";
const READ_ONLY: &str = "read-only txn";
/// The most steps of a transaction. Half of all steps are appends, so four transactions have five on average.
const MOST_STEPS: u64 = 4;
/// One in this many transactions may deadlock, which can stall its clients for a second. The others append to their
/// keys in ascending order.
const UNORDERED_EVERY: u64 = 16;
/// How long a client waits before its first final read, and before it repeats one.
const RETRY_AFTER: Span = Span::ms(500);

/// A step of a transaction, with the key of its list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MicroOp {
    /// It reads the list, and gets these elements. They are text, because a broken database may return anything.
    Read(u64, Option<Vec<String>>),
    /// It appends this element, which no other step does.
    Append(u64, u64),
}

/// A transaction, as it is asked for or with the results of its reads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transaction {
    /// Its steps.
    pub steps: Vec<MicroOp>,
    /// Whether it is the read of one list after the faults.
    pub is_final: bool,
}

impl MicroOp {
    /// The elements of a list that is stored as one text, with commas between them.
    #[must_use]
    pub fn elements(text: &str) -> Vec<String> {
        text.split(',').map(str::to_owned).collect()
    }

    fn of(step: &Value) -> Option<Self> {
        let text = |element: &Value| element.as_str().map_or_else(|| element.to_string(), str::to_owned);
        let [f, key, value] = step.as_array()?.as_slice() else { return None };
        match f.as_str()? {
            "r" => Some(Self::Read(key.as_u64()?, value.as_array().map(|list| list.iter().map(text).collect()))),
            "append" => Some(Self::Append(key.as_u64()?, value.as_u64()?)),
            _ => None,
        }
    }

    fn to_value(&self) -> Value {
        let element = |text: &String| text.parse::<u64>().map_or_else(|_| json!(text), Value::from);
        match self {
            Self::Read(key, list) => json!(["r", key, list.as_ref().map(|it| Vec::from_iter(it.iter().map(element)))]),
            Self::Append(key, element) => json!(["append", key, element]),
        }
    }
}

impl Transaction {
    /// The transaction that an operation carries.
    #[must_use]
    pub fn of(op: &Op) -> Option<Self> {
        let Call { value, is_final, .. } = Call::own(op).filter(|call| call.f == TRANSACTION)?;
        Some(Self { steps: value.as_array()?.iter().map(MicroOp::of).collect::<Option<_>>()?, is_final })
    }

    fn to_value(&self) -> Value {
        self.steps.iter().map(MicroOp::to_value).collect()
    }

    /// The same transaction with the results that a client has returned for it, if they fit its steps.
    #[must_use]
    pub fn with_results(&self, results: &Value) -> Option<Self> {
        let results = results.as_array().filter(|results| results.len() == self.steps.len())?;
        let with_result = |(step, result): (&MicroOp, &Value)| match (step, MicroOp::of(result)?) {
            (&MicroOp::Read(key, _), MicroOp::Read(same, list)) if key == same => {
                (list.is_some() || result[2].is_null()).then(|| MicroOp::Read(key, Some(list.unwrap_or_default())))
            }
            (_, other) => (other == *step).then_some(other),
        };
        Some(Self { steps: self.steps.iter().zip(results).map(with_result).collect::<Option<_>>()?, ..*self })
    }

    /// The operation that carries it.
    #[must_use]
    pub fn to_op(&self) -> Op {
        let counted_as = (!self.is_final && self.appends().next().is_none()).then(|| READ_ONLY.to_owned());
        let (f, value) = (TRANSACTION.to_owned(), self.to_value());
        Call { f, key: Value::Null, value, is_final: self.is_final, counted_as }.to_op()
    }

    /// Says that it has committed with these results.
    #[must_use]
    pub fn committed(&self) -> Completion {
        Completion::Done(self.to_value())
    }

    /// Its appends, each as a key and an element.
    pub fn appends(&self) -> impl Iterator<Item = (u64, u64)> {
        self.steps.iter().filter_map(|step| if let MicroOp::Append(key, it) = *step { Some((key, it)) } else { None })
    }
}

#[derive(Clone, Debug)]
pub(crate) struct TransactionLoad {
    keys: u64,
    appends_per_key: u64,
    clients: u64,
    /// The keys with a committed append that no final read has followed yet.
    unread: BTreeSet<u64>,
    /// The key that each client tries to read, once it has begun with its final reads.
    reading: BTreeMap<ClientId, Option<u64>>,
}

impl TransactionLoad {
    pub(crate) fn of(params: &Params) -> Option<Self> {
        Some(Self {
            keys: params.keys.max(1).into(),
            appends_per_key: params.transactions.as_ref()?.appends_per_key.get().into(),
            clients: params.clients.into(),
            unread: BTreeSet::new(),
            reading: BTreeMap::new(),
        })
    }

    /// The transaction with this id, before which `rank` others are due.
    pub(crate) fn op(&self, OpId { client, n }: OpId, rank: u64, rng: &mut dyn RandomSource) -> Op {
        let first_key = rank.saturating_mul(5) / 4 / self.appends_per_key;
        let first_element = (n * self.clients + u64::from(client.0)) * MOST_STEPS + 1;
        let count = 1 + rng.below(MOST_STEPS);
        let draw = |step| {
            let key = first_key + rng.below(self.keys);
            if rng.below(2) == 0 { MicroOp::Read(key, None) } else { MicroOp::Append(key, first_element + step) }
        };
        let mut steps: Vec<MicroOp> = (0..count).map(draw).collect();
        if rng.below(UNORDERED_EVERY) != 0 {
            let written =
                steps.iter_mut().filter_map(|it| if let MicroOp::Append(key, _) = it { Some(key) } else { None });
            let written: Vec<&mut u64> = written.collect();
            let mut sorted: Vec<u64> = written.iter().map(|key| **key).collect();
            sorted.sort_unstable();
            written.into_iter().zip(sorted).for_each(|(key, lowest)| *key = lowest);
        }
        Transaction { steps, is_final: false }.to_op()
    }

    pub(crate) fn on_reply(&mut self, id: OpId, op: &Op, reply: &Reply) {
        let Some(transaction) = Transaction::of(op).filter(|_| matches!(reply, Reply::Answer(_))) else { return };
        self.unread.extend(transaction.appends().map(|(key, _)| key));
        if transaction.is_final {
            self.reading.insert(id.client, None);
        }
    }

    /// The next final read of a client, and how long it waits before that.
    pub(crate) fn final_op(&mut self, client: ClientId) -> Option<(Span, Op)> {
        let wait = if self.reading.get(&client) == Some(&None) { Span::ZERO } else { RETRY_AFTER };
        let reading = self.reading.entry(client).or_default();
        *reading = reading.or_else(|| self.unread.pop_first());
        Some((wait, Transaction { steps: vec![MicroOp::Read((*reading)?, None)], is_final: true }.to_op()))
    }
}

#[cfg(test)]
mod tests {
    use seedstorm_base::rng::{RngKey, Seed};

    use super::*;
    use crate::params::TransactionParams;

    fn load() -> TransactionLoad {
        let transactions = Some(TransactionParams::default());
        TransactionLoad::of(&Params { transactions, keys: 4, clients: 3, ..Params::default() }).unwrap()
    }

    #[test]
    fn elements_are_unique_and_keys_retire_after_about_sixteen_appends() {
        let (load, mut rng) = (load(), RngKey::new(Seed(1)).stream());
        let mut draw = |rank: u64| load.op(OpId { client: ClientId(rank as u32 % 3), n: rank / 3 }, rank, &mut rng);
        let all: Vec<Transaction> = (0..3_000).map(|rank| Transaction::of(&draw(rank)).unwrap()).collect();
        let (keys, elements): (BTreeSet<u64>, Vec<u64>) = all.iter().flat_map(Transaction::appends).unzip();
        assert_eq!(BTreeSet::from_iter(&elements).len(), elements.len());
        assert!((15..=17).contains(&(elements.len() / keys.len())), "{} on {}", elements.len(), keys.len());
        assert_eq!(BTreeSet::from_iter(all.iter().map(|it| it.steps.len())), [1, 2, 3, 4].into());
    }

    #[test]
    fn each_list_with_a_commit_is_read_until_that_succeeds() {
        let (mut load, id) = (load(), OpId { client: ClientId(0), n: 0 });
        let append = |key| Transaction { steps: vec![MicroOp::Append(key, 1)], is_final: false };
        let done = append(7).committed().reply_to(&append(7).to_op()).unwrap().unwrap();
        load.on_reply(id, &append(7).to_op(), &done);
        load.on_reply(id, &append(8).to_op(), &Reply::Unknown);
        let (_, read) = load.final_op(id.client).unwrap();
        assert_eq!(Transaction::of(&read).unwrap().steps, [MicroOp::Read(7, None)]);
        load.on_reply(id, &read, &Reply::Busy);
        assert_eq!(load.final_op(id.client), Some((RETRY_AFTER, read.clone())));
        load.on_reply(id, &read, &done);
        assert_eq!(load.final_op(id.client), None);
    }
}
