//! What the clients of logs remember: where each goes on in the logs that are assigned to it.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_base::ids::ClientId;
use seedstorm_base::time::Span;
use seedstorm_model::workload::Step;
use serde_json::{Value, json};

use crate::message::Body;
use crate::rpc::{Op, Purpose, Reply};

/// For how long clients poll at the end, and how long they wait after a poll without news.
const FINAL_POLLS: Span = Span::secs(10);
const PAUSE: Span = Span::secs(1);

type Offsets = BTreeMap<String, i64>;

#[derive(Default)]
pub(super) struct Consumers {
    /// The next offset that each client asks for.
    next: BTreeMap<ClientId, Offsets>,
    /// The highest offset that a send has got.
    sent: Offsets,
    /// The clients whose last poll has brought them closer to these.
    advancing: BTreeSet<ClientId>,
}

/// The highest offset of each log in the reply to a poll.
fn highest(reply: &Body) -> Offsets {
    let logs = reply.get("msgs").and_then(Value::as_object).into_iter().flatten();
    let of_log = |log: &Value| log.as_array()?.iter().filter_map(|pair| pair[0].as_i64()).max();
    logs.filter_map(|(key, log)| Some((key.clone(), of_log(log)?))).collect()
}

impl Consumers {
    /// The next poll of a client, if it has logs.
    pub(super) fn poll(&self, client: ClientId) -> Option<Value> {
        self.next.get(&client).filter(|next| !next.is_empty()).map(|next| json!({ "type": "poll", "offsets": next }))
    }

    /// A request has got a reply that is well-formed, and no error. A poll counts once its offsets are committed.
    pub(super) fn learn(
        &mut self,
        client: ClientId,
        (op, request): (&Op, &Value),
        (reply, body): (Reply, &Body),
    ) -> Step<Op, Reply> {
        match (&op.purpose, request["type"].as_str()) {
            (Purpose::Commit(line), _) => {
                let polled = Reply { line: line.clone(), ..reply };
                for (key, offset) in highest(&polled.body()) {
                    let Some(next) = self.next.get_mut(&client).and_then(|next| next.get_mut(&key)) else { continue };
                    if offset >= *next && self.sent.get(&key).is_some_and(|sent| *next <= *sent) {
                        self.advancing.insert(client);
                    }
                    *next = offset.saturating_add(1).max(*next);
                }
                return Step::Judge(polled);
            }
            (_, Some("poll")) if !highest(body).is_empty() => {
                let commit = json!({ "type": "commit_offsets", "offsets": highest(body) });
                return Step::Ask(Op::new(&commit, Purpose::Commit(reply.line)));
            }
            (_, Some("send")) => {
                if let Some((key, offset)) = request["key"].as_str().zip(body.get("offset").and_then(Value::as_i64)) {
                    self.sent.entry(key.to_owned()).and_modify(|sent| *sent = offset.max(*sent)).or_insert(offset);
                }
            }
            (_, Some("list_committed_offsets" | "assign")) => {
                let before = self.next.remove(&client).unwrap_or_default();
                let start = |key: &str| before.get(key).copied().or_else(|| body.get("offsets")?[key].as_i64());
                let keys = request["keys"].as_array().into_iter().flatten().filter_map(Value::as_str);
                self.next.insert(client, keys.map(|key| (key.to_owned(), start(key).unwrap_or(0).max(0))).collect());
            }
            _ => {}
        }
        Step::Judge(reply)
    }

    /// At the end, a client gives up its logs, takes all from their beginning, and polls until it has seen every send.
    pub(super) fn final_op(&mut self, client: ClientId, n: u64, polling: Span) -> Option<(Span, Op)> {
        let assign =
            |keys: Vec<&String>| (Span::ZERO, Op::new(&json!({ "type": "assign", "keys": keys }), Purpose::Local));
        let wait = if self.advancing.remove(&client) || n == 2 { Span::ZERO } else { PAUSE };
        let is_behind = |(key, next): (&String, &i64)| self.sent.get(key).is_some_and(|sent| next <= sent);
        match n {
            0 => Some(assign(Vec::new())),
            1 => Some(assign(self.sent.keys().collect())),
            _ if polling >= FINAL_POLLS || !self.next.get(&client)?.iter().any(is_behind) => None,
            _ => Some((wait, Op::new(&self.poll(client)?, Purpose::Final))),
        }
    }
}
