//! The workload that tests the promise of a replicated store.
//!
//! A key that is overwritten all the time hides a lost write, and one that a snapshot should have kept. So some keys
//! are written only once, and appends may have keys that are never overwritten. After the faults, each client waits
//! until the store accepts a write again, and then reads the keys whose writes were acknowledged.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_base::ids::{ClientId, OpId};
use seedstorm_base::rng::RandomSource;
use seedstorm_base::time::Span;
use seedstorm_kv::kv::{Answer, Key, Kv, Op, Reply, Value};

use crate::params::{Params, Promise};

/// The first key that all clients share, and the first that is written only once. Requests pad a key to a multiple of
/// four characters, and these need no padding, so they have the same name in findings as in the store's log.
const FIRST_SHARED_KEY: u32 = 100;
const FIRST_OWN_KEY: u32 = 1_000_000;
/// With the promise `linearizable`, one in this many operations writes such a key.
const OWN_KEY_EVERY: u64 = 8;
/// One in this many compare-and-sets expects a value that was replaced, and must fail.
const OUTDATED_EVERY: u64 = 3;
/// The numbers of final operations begin here.
const FIRST_FINAL: u64 = 90_000;
/// How long a client waits before it repeats a final operation.
const RETRY_AFTER: Span = Span::ms(500);

/// How far a client has got after the faults.
#[derive(Clone, Debug, Default)]
struct Finale {
    /// The keys whose writes by this client were acknowledged, and that it has yet to read.
    unread: BTreeSet<Key>,
    has_begun: bool,
    has_written: bool,
    /// The final operation that has not succeeded yet.
    pending: Option<Op>,
}

#[derive(Clone, Debug)]
pub(crate) struct PromiseLoad {
    promise: Promise,
    shared: Kv,
    /// How many keys get appends. They follow the other shared keys.
    lists: u32,
    first_own_key: u32,
    clients: u64,
    /// The value that each key was last known to have, so that a compare-and-set often succeeds, and the one before.
    latest: BTreeMap<Key, Value>,
    earlier: BTreeMap<Key, Value>,
    finales: BTreeMap<ClientId, Finale>,
}

/// The value that an operation writes. It is unique, and has only letters and digits.
fn value_of(client: ClientId, n: u64) -> Value {
    format!("v{}n{n:05}", client.0).into()
}

impl PromiseLoad {
    pub(crate) fn of(params: &Params) -> Option<Self> {
        if !params.operations.is_empty() || params.kind.object().is_some() {
            return None;
        }
        Some(Self {
            promise: *params.promise.0.first()?,
            shared: Kv::new(&params.of_store()),
            lists: if params.separate_appends { params.keys } else { 0 },
            first_own_key: FIRST_OWN_KEY.max(params.keys.saturating_mul(2).saturating_add(FIRST_SHARED_KEY)),
            clients: params.clients.into(),
            latest: BTreeMap::new(),
            earlier: BTreeMap::new(),
            finales: BTreeMap::new(),
        })
    }

    pub(crate) fn why_unused(&self, field: &str) -> Option<&'static str> {
        let is_of_shared_keys = ["keys", "reads", "writes", "appends", "separate_appends", "cas"].contains(&field);
        (is_of_shared_keys && self.promise == Promise::Durable).then_some("each operation writes a key of its own")
    }

    fn own_write(&self, client: ClientId, n: u64) -> Op {
        let number = u64::from(self.first_own_key) + n * self.clients + u64::from(client.0);
        Op::Put(Key(u32::try_from(number).unwrap_or(self.first_own_key)), value_of(client, n))
    }

    pub(crate) fn op(&self, client: ClientId, n: u64, rng: &mut dyn RandomSource) -> Op {
        if self.promise == Promise::Durable || rng.below(OWN_KEY_EVERY) == 0 {
            return self.own_write(client, n);
        }
        let new = value_of(client, n);
        let drawn = self.shared.draw(client, n, rng);
        let key = Key(drawn.key().0.saturating_add(FIRST_SHARED_KEY));
        let list = Key(key.0.saturating_add(self.lists));
        match drawn {
            Op::Get(_) if self.lists > 0 && rng.below(2) == 0 => Op::Get(list),
            Op::Get(_) => Op::Get(key),
            Op::Cas { .. } if self.latest.contains_key(&key) => {
                let old = self.earlier.get(&key).filter(|_| rng.below(OUTDATED_EVERY) == 0);
                Op::Cas { key, old: old.unwrap_or(&self.latest[&key]).clone(), new }
            }
            Op::Append(..) => Op::Append(list, new),
            _ => Op::Put(key, new),
        }
    }

    pub(crate) fn on_reply(&mut self, id: OpId, op: &Op, reply: &Reply) {
        let Reply::Answer(answer) = reply else { return };
        let finale = self.finales.entry(id.client).or_default();
        let is_final = finale.pending.take_if(|pending| pending == op).is_some();
        match (op, answer) {
            (Op::Put(key, _), _) if is_final => {
                finale.has_written = true;
                finale.unread.insert(*key);
            }
            (Op::Get(key), _) if is_final => _ = finale.unread.remove(key),
            (Op::Put(key, value), _) | (Op::Cas { key, new: value, .. }, Answer::Swapped) => {
                finale.unread.insert(*key);
                self.learn(*key, value);
            }
            (Op::Append(key, _), _) => _ = finale.unread.insert(*key),
            (Op::Get(key), Answer::Value(Some(value))) => self.learn(*key, value),
            _ => {}
        }
    }

    fn learn(&mut self, key: Key, value: &Value) {
        let replaced = self.latest.insert(key, value.clone()).filter(|old| old != value);
        self.earlier.extend(replaced.map(|old| (key, old)));
    }

    /// The `n`-th final operation of a client, and how long it waits before that.
    pub(crate) fn final_op(&mut self, client: ClientId, n: u64) -> Option<(Span, Op)> {
        let write = self.own_write(client, FIRST_FINAL + n);
        let finale = self.finales.entry(client).or_default();
        let is_first = !std::mem::replace(&mut finale.has_begun, true);
        let wait = if is_first || finale.pending.is_some() { RETRY_AFTER } else { Span::ZERO };
        finale.pending = if finale.has_written { finale.unread.first().copied().map(Op::Get) } else { Some(write) };
        Some((wait, finale.pending.clone()?))
    }
}

#[cfg(test)]
mod tests {
    use seedstorm_base::rng::{RngKey, Seed};

    use super::*;
    use crate::params::Promises;

    const CLIENT: ClientId = ClientId(1);
    const ID: OpId = OpId { client: CLIENT, n: 0 };

    fn load(promise: Promise) -> PromiseLoad {
        PromiseLoad::of(&Params { promise: Promises(vec![promise]), clients: 3, appends: 0, ..Params::default() })
            .unwrap()
    }

    fn draw(load: &PromiseLoad, client: u32, n: u64) -> Op {
        load.op(ClientId(client), n, &mut RngKey::new(Seed(n)).fold_in(client.into()).stream())
    }

    #[test]
    fn a_durable_store_gets_each_key_once() {
        let load = load(Promise::Durable);
        let ops: Vec<Op> =
            (0..3).flat_map(|client| (0..50).map(move |n| (client, n))).map(|(c, n)| draw(&load, c, n)).collect();
        assert!(ops.iter().all(|op| matches!(op, Op::Put(..))));
        assert_eq!(ops.iter().map(Op::key).collect::<BTreeSet<_>>().len(), ops.len());
    }

    #[test]
    fn keys_that_get_appends_are_read_and_never_overwritten() {
        let load = PromiseLoad::of(&Params {
            promise: Promises(vec![Promise::Linearizable]),
            clients: 1,
            separate_appends: true,
            ..Params::default()
        })
        .unwrap();
        let keys =
            |name| (0..500).map(|n| draw(&load, 0, n)).filter(|op| op.name() == name).map(|op| op.key()).collect();
        let [appended, put, read]: [BTreeSet<Key>; 3] = ["append", "put", "get"].map(keys);
        assert!(!appended.is_empty() && appended.is_disjoint(&put) && appended.is_subset(&read));
    }

    #[test]
    fn a_client_writes_again_and_then_reads_its_acknowledged_keys() {
        let mut load = load(Promise::Durable);
        let [acknowledged, unknown] = [0, 1].map(|n| draw(&load, CLIENT.0, n));
        load.on_reply(ID, &acknowledged, &Reply::Answer(Answer::Done));
        load.on_reply(ID, &unknown, &Reply::Unknown);
        let mut finals = Vec::new();
        for (n, succeeds) in (0..).zip([false, true, false, true, true]) {
            let (wait, op) = load.final_op(CLIENT, n).unwrap();
            load.on_reply(ID, &op, &if succeeds { Reply::Answer(Answer::Done) } else { Reply::Busy });
            finals.push((wait > Span::ZERO, op.is_read().then(|| op.key())));
        }
        let key = Some(acknowledged.key());
        let last = Some(load.own_write(CLIENT, FIRST_FINAL + 1).key());
        assert_eq!(finals, [(true, None), (true, None), (false, key), (true, key), (false, last)]);
        assert_eq!(load.final_op(CLIENT, 5), None);
    }

    #[test]
    fn a_compare_and_set_expects_the_latest_value_or_the_one_before() {
        let mut load = load(Promise::Linearizable);
        for value in ["first", "older", "newer"] {
            load.on_reply(ID, &Op::Put(Key(FIRST_SHARED_KEY), value.into()), &Reply::Answer(Answer::Done));
        }
        let swaps = (0..1_000).map(|n| draw(&load, 0, n)).filter(|op| matches!(op, Op::Cas { .. }));
        let expected: BTreeSet<String> = swaps.map(|op| op.to_string()[..14].to_owned()).collect();
        assert_eq!(Vec::from_iter(expected), ["cas k100 newer", "cas k100 older"]);
    }
}
