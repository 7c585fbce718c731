//! Which requests clients make, and what they do with the replies.

mod kafka;

use seedstorm_base::ids::{ClientId, OpId};
use seedstorm_base::rng::RandomSource;
use seedstorm_base::time::Span;
use seedstorm_history::HistoryOp;
use seedstorm_model::process::Process;
use seedstorm_model::workload::{Outcome, Step, Workload};
use serde_json::{Value, json};

use crate::rpc::{self, Ending, Op, Purpose, Reply};
use crate::settings::{Load, Name};
use kafka::Consumers;

/// How long after the heal the final operations come.
pub(crate) const RECOVERY: Span = Span::secs(10);

/// The types of request that a script may have.
const TYPES: [&str; 9] = ["echo", "generate", "broadcast", "add", "read", "write", "cas", "txn", "send"];

pub(crate) struct Requests {
    load: Load,
    consumers: Consumers,
}

impl Requests {
    /// Draws one of the keys that are in use at this rank. An operation writes `writes` tenths of a time on average.
    fn key(&self, rank: u64, writes: u64, rng: &mut dyn RandomSource) -> u64 {
        let Load { name, key_count, max_writes_per_key, .. } = self.load;
        let keys = u64::from(key_count.unwrap_or(if name == Name::LinKv { 1 } else { 10 }));
        let most = u64::from(max_writes_per_key.unwrap_or(if name == Name::Kafka { 1024 } else { 16 }));
        let (slot, life) = (rng.below(keys), (most * keys * 10 / writes).max(1));
        // The keys are replaced one after another.
        slot + keys * ((rank + slot * life / keys) / life)
    }

    fn transaction(&self, write: &str, (unique, rank): (u64, u64), rng: &mut dyn RandomSource) -> Value {
        let longest = u64::from(self.load.max_txn_length);
        let steps = (0..=rng.below(longest)).map(|step| {
            let key = self.key(rank, (longest + 1) * 10 / 4, rng);
            if rng.below(2) == 0 { json!(["r", key, null]) } else { json!([write, key, unique * longest + step + 1]) }
        });
        json!({ "type": "txn", "txn": steps.collect::<Vec<_>>() })
    }

    fn register(&self, rank: u64, rng: &mut dyn RandomSource) -> Value {
        let key = self.key(rank, 3, rng);
        match rng.below(6) {
            0..3 => json!({ "type": "read", "key": key }),
            3 => json!({ "type": "write", "key": key, "value": rng.below(5) }),
            _ => json!({ "type": "cas", "key": key, "from": rng.below(5), "to": rng.below(5) }),
        }
    }

    fn log(&self, client: ClientId, (unique, rank): (u64, u64), rng: &mut dyn RandomSource) -> Value {
        let key = |rng: &mut dyn RandomSource| self.key(rank, 5, rng).to_string();
        match (rng.below(16), self.consumers.poll(client)) {
            (0..8, _) => json!({ "type": "send", "key": key(rng), "msg": unique }),
            (8..15, Some(poll)) => poll,
            _ => {
                let keys: std::collections::BTreeSet<String> = (0..=rng.below(4)).map(|_| key(rng)).collect();
                json!({ "type": "list_committed_offsets", "keys": keys })
            }
        }
    }

    fn draw(&self, OpId { client, n }: OpId, rank: u64, rng: &mut dyn RandomSource) -> Op {
        let unique = n * u64::from(self.load.clients) + u64::from(client.0);
        let body = match self.load.name {
            Name::Echo => json!({ "type": "echo", "echo": format!("Please echo {}", rng.below(128)) }),
            Name::UniqueIds => json!({ "type": "generate" }),
            Name::LinKv => self.register(rank, rng),
            Name::TxnListAppend => self.transaction("append", (unique, rank), rng),
            Name::TxnRwRegister => self.transaction("w", (unique, rank), rng),
            Name::Kafka => self.log(client, (unique, rank), rng),
            _ if rng.below(2) == 0 => json!({ "type": "read" }),
            Name::Broadcast => json!({ "type": "broadcast", "message": unique }),
            Name::GSet => json!({ "type": "add", "element": unique }),
            Name::GCounter => json!({ "type": "add", "delta": rng.below(5) }),
            Name::PnCounter => json!({ "type": "add", "delta": rng.below(10) as i64 - 5 }),
        };
        Op::new(&body, Purpose::Usual)
    }
}

impl<P: Process<Op = Op, Reply = Reply>> Workload<P> for Requests {
    type Params = Load;

    const KEEPS_REFUSALS: bool = true;

    fn new(load: &Load) -> Self {
        Self { load: load.clone(), consumers: Consumers::default() }
    }

    fn op(&self, client: ClientId, n: u64, rng: &mut dyn RandomSource) -> Option<Op> {
        Some(self.draw(OpId { client, n }, n * u64::from(self.load.clients), rng))
    }

    fn op_at(&self, id: OpId, rank: u64, rng: &mut dyn RandomSource) -> Option<Op> {
        Some(self.draw(id, rank, rng))
    }

    fn why_unused(&self, field: &str) -> Option<&'static str> {
        let name = self.load.name;
        let has_transactions = matches!(name, Name::TxnListAppend | Name::TxnRwRegister);
        let is_used = match field {
            "topology" => name == Name::Broadcast,
            "consistency_models" | "max_txn_length" => has_transactions,
            "key_count" | "max_writes_per_key" => has_transactions || matches!(name, Name::LinKv | Name::Kafka),
            _ => true,
        };
        (!is_used).then_some("this workload does not use it")
    }

    fn parse(text: &str) -> Result<Op, String> {
        let body =
            serde_json::from_str(text).ok().filter(|body: &Value| TYPES.iter().any(|kind| body["type"] == *kind));
        let expected = || {
            format!(
                r#"expected the body of a request, such as {{"type": "read"}}; its type is one of {}"#,
                TYPES.join(", ")
            )
        };
        body.map(|body| Op::new(&body, Purpose::Usual)).ok_or_else(expected)
    }

    fn outcome(_: &Op, reply: &Reply) -> Outcome {
        reply.outcome()
    }

    fn to_history_op(op: &Op, reply: Option<&Reply>) -> HistoryOp {
        rpc::history_op(op, reply)
    }

    fn idempotent(_: &Op) -> bool {
        false
    }

    fn on_reply(&mut self, id: OpId, op: &Op, reply: Reply) -> Step<Op, Reply> {
        if reply.step != op.step() {
            return Step::Ignore;
        }
        if reply.ending != Ending::Ok {
            return Step::Judge(reply);
        }
        let (request, body) = (op.body(), reply.body());
        match rpc::check(self.load.name, &request, (&body, &reply.line)) {
            Err(complaint) if op.purpose != Purpose::Local => {
                Step::Judge(Reply { ending: Ending::Malformed(Box::new(complaint)), ..reply })
            }
            _ => self.consumers.learn(id.client, (op, &request), (reply, &body)),
        }
    }

    fn has_finale(&self) -> bool {
        true
    }

    fn final_op(&mut self, client: ClientId, n: u64, since_heal: Span) -> Option<(Span, Op)> {
        let (wait, op) = match self.load.name {
            Name::Broadcast | Name::GSet | Name::GCounter | Name::PnCounter if n == 0 => {
                (Span::ZERO, Op::new(&json!({ "type": "read" }), Purpose::Final))
            }
            Name::Kafka => self.consumers.final_op(client, n, Span(since_heal.0.saturating_sub(RECOVERY.0)))?,
            _ => return None,
        };
        Some((wait.max(Span(RECOVERY.0.saturating_sub(since_heal.0))), op))
    }
}
