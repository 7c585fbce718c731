//! The line that a client program gets for a call, and what its answer means.

use std::cell::RefCell;

use seedstorm_application::secrets::Secrets;
use seedstorm_kv::kv::{Op, Reply};
use seedstorm_operations::{Completion, MicroOp, Transaction, Value, excerpt, json};

use crate::clients::cluster::adapter::{Call, Key, Meaning, Response};
use crate::clients::cluster::workload::abridged;
use crate::clients::programs::{PROTOCOL, completion};

const STEPS: &str = r#"txn returns its steps, with the list of each read, as in [["append", 4, 7], ["r", 4, [3, 7]]]"#;

/// The kind of answer that a call needs.
pub(super) enum Expected {
    KeyValue(Op),
    Object(Op),
    Transaction(Transaction),
    /// A transaction that stands for a `put` or a `get` of this key.
    InPlaceOf(Transaction, Key),
}

pub(super) struct Lines {
    /// If the program has only transactions: the values of the clients' own writes. Such a write appends the number of
    /// its value to a list, and a read returns the value of the last number.
    values: Option<RefCell<Vec<String>>>,
}

impl Lines {
    pub(super) fn new(has_transactions: bool) -> Self {
        Self { values: has_transactions.then(RefCell::default) }
    }

    pub(super) const fn has_transactions(&self) -> bool {
        self.values.is_some()
    }

    fn expected(&self, call: Call<'_>) -> Expected {
        let in_place_of = |step, key| Expected::InPlaceOf(Transaction { steps: vec![step], is_final: false }, key);
        match (call, &self.values) {
            (Call::Object { call, .. }, _) => Expected::Object(call.to_op()),
            (Call::Transaction(transaction), _) => Expected::Transaction(transaction.clone()),
            (Call::Get { key }, Some(_)) => in_place_of(MicroOp::Read(key.number().0.into(), None), key),
            (Call::Put { key, value }, Some(values)) => {
                let mut values = values.borrow_mut();
                let index = values.iter().rposition(|known| known == value).unwrap_or_else(|| {
                    values.push(value.to_owned());
                    values.len() - 1
                });
                in_place_of(MicroOp::Append(key.number().0.into(), index as u64), key)
            }
            _ => Expected::KeyValue(call.to_op().expect("the other calls have a key")),
        }
    }

    /// The line for a call, without its client and its server.
    pub(super) fn of(&self, call: Call<'_>) -> (Value, Expected) {
        let expected = self.expected(call);
        let seedstorm_operations::Call { f, key, value, .. } = seedstorm_operations::Call::of(&expected.op());
        let f = if matches!(call, Call::LocalGet { .. }) { "local_get" } else { &f };
        (json!({ "f": f, "key": key, "value": value }), expected)
    }

    /// A call as messages show it.
    pub(super) fn show(&self, call: Call<'_>) -> String {
        let seedstorm_operations::Call { f, value, .. } = match self.expected(call) {
            Expected::KeyValue(op) => return abridged(&op.to_string()),
            other => seedstorm_operations::Call::of(&other.op()),
        };
        if value.is_null() { f } else { format!("{f} {value}") }
    }

    /// The meaning of a transaction that stands for a `put` or a `get`.
    fn meaning_for_key(&self, results: &Transaction, key: Key) -> Meaning {
        let [MicroOp::Read(_, Some(list))] = &results.steps[..] else { return Meaning::Done };
        let Some(last) = list.last() else { return Meaning::Missing };
        let own = || self.values.as_ref()?.borrow().get(last.parse::<usize>().ok()?).cloned();
        match key {
            Key::OfWorkload(_) => Meaning::Value(list.join(",")),
            Key::Own(_) => Meaning::Value(own().unwrap_or_else(|| last.clone())),
        }
    }

    /// What a process has said with this line, after it has `logged` something. The error says why that is no answer.
    pub(super) fn response_to(
        &self,
        expected: &Expected,
        line: &str,
        logged: Option<&str>,
        secrets: &Secrets,
    ) -> Result<Response, String> {
        let with_log = |word: &str| logged.map_or_else(|| word.to_owned(), |text| format!("{word} ({text})"));
        let field = |name: &str| line.parse::<Value>().map(|mut answer| answer[name].take()).unwrap_or_default();
        let value = match completion(line, &expected.op()).ok_or(PROTOCOL)? {
            Completion::Failed if matches!(expected, Expected::Transaction(_)) && field("conflict") == true => {
                return Ok(Response::new(Meaning::Conflict, with_log("failed")));
            }
            Completion::Failed => return Ok(Response::new(Meaning::Failed, with_log("failed"))),
            Completion::Unknown => return Ok(Response::new(Meaning::Unknown, with_log("unknown"))),
            Completion::Done(value) => value,
        };
        let text = || if value.is_null() { "done".to_owned() } else { excerpt(&secrets.mask(&value.to_string())) };
        Ok(match expected {
            // Reads show what the list has, so its length is not needed.
            Expected::KeyValue(Op::Append(..)) => Response::new(Meaning::Done, "done".to_owned()),
            Expected::KeyValue(op) => match Completion::Done(value).reply_to(op)? {
                Some(Reply::Answer(answer)) => Response::of(answer, secrets),
                _ => Response::new(Meaning::Unknown, with_log("unknown")),
            },
            Expected::Object(_) => {
                Response::new(Meaning::Returned { value: value.clone(), position: field("position") }, text())
            }
            Expected::Transaction(asked) => {
                Response::new(Meaning::Committed(asked.with_results(&value).ok_or(STEPS)?), text())
            }
            Expected::InPlaceOf(asked, key) => {
                Response::new(self.meaning_for_key(&asked.with_results(&value).ok_or(STEPS)?, *key), text())
            }
        })
    }
}

impl Expected {
    fn op(&self) -> Op {
        match self {
            Self::KeyValue(op) | Self::Object(op) => op.clone(),
            Self::Transaction(transaction) | Self::InPlaceOf(transaction, _) => transaction.to_op(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn meaning(lines: &Lines, call: Call<'_>, answer: &str) -> Result<Meaning, String> {
        lines.response_to(&lines.of(call).1, answer, None, &Secrets::default()).map(|response| response.meaning)
    }

    #[test]
    fn a_program_with_only_transactions_gets_the_probes_as_transactions() {
        let (lines, key) = (Lines::new(true), Key::Own(3));
        let [_, second] = ["first", "second"].map(|value| lines.show(Call::Put { key, value }));
        assert_eq!(second, r#"txn [["append",2000000003,1]]"#);
        let read = |list: &str| {
            meaning(&lines, Call::Get { key }, &format!(r#"{{"type": "done", "value": [["r", 2000000003, {list}]]}}"#))
        };
        assert_eq!([read("[0, 1]"), read("null")], [Ok(Meaning::Value("second".to_owned())), Ok(Meaning::Missing)]);
        assert_eq!(read("7"), Err(STEPS.to_owned()));
    }

    #[test]
    fn a_transaction_must_return_its_own_steps() {
        let (lines, asked) = (Lines::new(true), Transaction { steps: vec![MicroOp::Append(4, 7)], is_final: false });
        let meaning = |answer| meaning(&lines, Call::Transaction(&asked), answer);
        assert_eq!(meaning(r#"{"type": "done"}"#), Ok(Meaning::Committed(asked.clone())));
        assert_eq!(meaning(r#"{"type": "failed", "conflict": true}"#), Ok(Meaning::Conflict));
        assert_eq!(meaning(r#"{"type": "done", "value": [["append", 4, 8]]}"#), Err(STEPS.to_owned()));
    }
}
