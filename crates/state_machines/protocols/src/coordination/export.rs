//! Operations as a history shows them. Transactions have the form of the workload `revisions`.

use super::op::{Action, Answer, Item, Name, Op, Outcome, Txn};
use super::{Reply, Revision};
use crate::raft::Request;
use seedstorm_history::{HistoryOp, Value};

fn text(text: impl ToString) -> Value {
    text.to_string().as_str().into()
}

fn number(revision: Revision) -> Value {
    Value::Int(revision.cast_signed())
}

pub(super) fn history_op(request: &Request<Op>, reply: Option<&Reply>) -> HistoryOp {
    let asked = || text(reply.map_or_else(|| format!("{request:?}"), |reply| format!("{reply:?}")));
    match (request, reply) {
        (Request::Operation(Op::Txn(txn)), Some(Reply::Answer(Answer::Txn { revision, succeeded, results }))) => {
            HistoryOp::new("transact", answer(txn, *revision, *succeeded, results))
        }
        (Request::Operation(Op::Txn(_)), Some(Reply::Answer(_))) => {
            HistoryOp { refused: Some(asked()), ..HistoryOp::new("transact", Value::Nil) }
        }
        (Request::Operation(Op::Txn(_)), _) => HistoryOp::new("transact", asked()),
        _ => HistoryOp::new("ask", asked()),
    }
}

fn answer(txn: &Txn, revision: Revision, succeeded: bool, results: &[Outcome]) -> Value {
    let (mut wrote, mut read) = (Vec::new(), Vec::new());
    let found =
        |(key, item): &(Name, Item)| Value::List(vec![text(key), text(item.value.text()), number(item.modified)]);
    for (action, outcome) in if succeeded { &txn.then } else { &txn.otherwise }.iter().zip(results) {
        match (action, outcome) {
            (Action::Put(key, value, _), _) => wrote.push(Value::List(vec![text(key), text(value.text())])),
            (Action::Add(key, _), Outcome::Sum(sum)) => wrote.push(Value::List(vec![text(key), text(sum)])),
            (Action::Delete(key), Outcome::Existed(true)) => wrote.push(Value::List(vec![text(key), Value::Nil])),
            (_, Outcome::Items(items)) => read.extend(items.iter().map(found)),
            _ => {}
        }
    }
    let fields = [("read", Value::List(read)), ("revision", number(revision)), ("wrote", Value::List(wrote))];
    Value::Map(fields.map(|(name, value)| (Value::Keyword(name.into()), value)).into())
}
