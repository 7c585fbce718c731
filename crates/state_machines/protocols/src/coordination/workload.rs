//! What clients request.

use serde::{Deserialize, Serialize};

use super::op::{Action, Compare, Field, LeaseId, Name, Op, Relation, Txn};
use super::{Coordination, Reply};
use crate::kv::Value;
use crate::raft::Request;
use seedstorm_base::ids::{ClientId, OpId};
use seedstorm_base::rng::RandomSource;
use seedstorm_base::time::Span;
use seedstorm_history::HistoryOp;
use seedstorm_model::workload::{Outcome, Workload};

/// Settings of the clients.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct LoadParams {
    /// Number of keys that clients operate on.
    pub keys: u32,
    /// How long a client's lease lasts after each renewal.
    pub ttl: Span,
    /// Number of operations after which a client acquires a new lease. The first of these operations acquires the
    /// lease, and the second, the fifth, the eighth and so on renew it.
    pub per_lease: u32,
}

impl Default for LoadParams {
    fn default() -> Self {
        Self { keys: 5, ttl: Span::secs(2), per_lease: 12 }
    }
}

/// Draws operations: each client has one lease at a time, and keys under it.
#[derive(Clone, Debug)]
pub struct Load(LoadParams);

impl Load {
    fn draw(&self, client: ClientId, n: u64, rng: &mut dyn RandomSource) -> Op {
        let LoadParams { keys, ttl, per_lease } = self.0;
        let per_lease = u64::from(per_lease.max(1));
        let lease = LeaseId(u64::from(client.0) * 1_000_000 + n / per_lease);
        match n % per_lease {
            0 => return Op::Grant(lease, ttl),
            since if since % 3 == 1 => return Op::KeepAlive(lease),
            _ => {}
        }
        let mut name = || Name::from(format!("k{}", rng.below(u64::from(keys.max(1)))));
        let (key, other) = (name(), name());
        let value = Value::from(OpId { client, n }.to_string());
        let is_free = Compare { key: key.clone(), field: Field::Created, relation: Relation::Equal, with: "0".into() };
        match rng.below(12) {
            0 => Action::Get(key).into(),
            1 => Action::List("k".into()).into(),
            2 => Op::Watch("k".into(), 1 + rng.below(2 * n + 1)),
            3 => Op::Compact(rng.below(n + 1)),
            4 => Op::Revoke(lease),
            5 if rng.below(2) == 0 => Action::Add("n".into(), 1 + rng.below(9)).into(),
            5 => Action::Delete(key).into(),
            // A lock: the first one to create the key has it.
            6..=8 => Op::Txn(Txn {
                compare: vec![is_free],
                then: vec![Action::Put(key.clone(), value, Some(lease))],
                otherwise: vec![Action::Get(key)],
            }),
            9 => {
                let relation =
                    [Relation::Equal, Relation::Different, Relation::Less, Relation::Greater][rng.below(4) as usize];
                let field = [Field::Value, Field::Created, Field::Modified, Field::Version][rng.below(4) as usize];
                let with = if field == Field::Value { value.clone() } else { rng.below(4).to_string().into() };
                Op::Txn(Txn {
                    compare: vec![Compare { key: key.clone(), field, relation, with }],
                    then: vec![Action::Put(key, value, None), Action::Delete(other.clone())],
                    otherwise: vec![Action::Get(other)],
                })
            }
            // Two keys that change together. If they are one, that is refused.
            _ => Op::Txn(Txn {
                then: vec![Action::Put(key, value.clone(), None), Action::Put(other, value, Some(lease))],
                ..Txn::default()
            }),
        }
    }
}

impl Workload<Coordination> for Load {
    type Params = LoadParams;

    fn new(params: &LoadParams) -> Self {
        Self(params.clone())
    }

    fn op(&self, client: ClientId, n: u64, rng: &mut dyn RandomSource) -> Option<Request<Op>> {
        Some(Request::Operation(self.draw(client, n, rng)))
    }

    fn parse(text: &str) -> Result<Request<Op>, String> {
        text.parse().map(Request::Operation)
    }

    fn outcome(_op: &Request<Op>, reply: &Reply) -> Outcome {
        reply.outcome()
    }

    fn to_history_op(op: &Request<Op>, reply: Option<&Reply>) -> HistoryOp {
        super::export::history_op(op, reply)
    }

    /// Sessions make every attempt repeatable.
    fn idempotent(_op: &Request<Op>) -> bool {
        true
    }
}
