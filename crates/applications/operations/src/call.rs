//! An operation, and what came of it.

use seedstorm_base::intern::intern;
use seedstorm_base::json;
use seedstorm_history::HistoryOp;
use seedstorm_kv::kv::{Answer, Kv, Op, Reply};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::judge::excerpt;

/// An operation that a client is asked for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Call {
    /// Its name in the scenario's table. Without a table it is `get`, `put`, `append` or `cas`.
    pub f: String,
    /// The key that it works on; null if it has none.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub key: Value,
    /// Its argument; null if it has none.
    #[serde(default)]
    pub value: Value,
    /// Whether it is asked after all faults have ended.
    #[serde(default, rename = "final", skip_serializing_if = "std::ops::Not::not")]
    pub is_final: bool,
    /// The name under which its outcome is counted, if that is not `f`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) counted_as: Option<String>,
}

/// What came of an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Completion {
    /// It took effect, with this result. One without a result returns its argument.
    Done(Value),
    /// It has had no effect, and never will.
    Failed,
    /// It may have had its effect, or may still have it.
    Unknown,
}

/// Digests cover this text.
const FAILED: &str = "failed";

impl Call {
    /// The call that an operation of the simulator stands for.
    #[must_use]
    pub fn of(op: &Op) -> Self {
        Self::own(op).unwrap_or_else(|| {
            let (f, value) = match op {
                Op::Get(_) => ("get", Value::Null),
                Op::Put(_, value) => ("put", json!(value)),
                Op::Append(_, more) => ("append", json!(more)),
                Op::Cas { old, new, .. } => ("cas", json!([old, new])),
            };
            Self { f: f.to_owned(), key: op.key().to_string().into(), value, is_final: false, counted_as: None }
        })
    }

    /// The same, unless it is an operation of the store.
    pub(crate) fn own(op: &Op) -> Option<Self> {
        serde_json::from_str(op.carried()?).ok()
    }

    /// A call without a key.
    #[must_use]
    pub fn new(f: &str, value: Value) -> Self {
        Self { f: f.to_owned(), key: Value::Null, value, is_final: false, counted_as: None }
    }

    /// The same call as one that seedstorm makes on its own, to probe a store.
    #[must_use]
    pub fn as_probe(&self) -> Self {
        Self { counted_as: Some("probe".to_owned()), ..self.clone() }
    }

    /// The operation of the simulator that carries it.
    #[must_use]
    pub fn to_op(&self) -> Op {
        Op::carrying(json::to_string(self))
    }
}

impl Completion {
    /// The reply to an operation that is none of the key-value store, and has had this result.
    #[must_use]
    pub fn reply_with(result: &Value) -> Reply {
        Reply::Answer(Answer::Value(Some(result.to_string().into())))
    }

    /// The reply to this operation. If the outcome is unknown there is none, and the client's timeout ends it.
    ///
    /// # Errors
    /// An operation of the store can't have this result.
    pub fn reply_to(self, op: &Op) -> Result<Option<Reply>, String> {
        let is_own = op.carried().is_some();
        let value = match self {
            Self::Unknown => return Ok(None),
            Self::Failed => return Ok(Some(if is_own { Reply::Refused(FAILED) } else { Reply::Busy })),
            Self::Done(value) => value,
        };
        let held = value.as_str().map(Into::into);
        let wrong = |expected: &str| Err(format!("{op} returns {expected}, not {}", excerpt(&value.to_string())));
        Ok(Some(Reply::Answer(match (op, &value) {
            (Op::Cas { .. }, Value::Bool(false)) => Answer::Mismatch,
            (_, Value::Bool(false)) if Call::of(op).f == "cas" => return Ok(Some(Reply::Refused(FAILED))),
            _ if is_own => return Ok(Some(Self::reply_with(&value))),
            (Op::Get(_), Value::String(_) | Value::Null) => Answer::Value(held),
            (Op::Get(_), _) => return wrong("a string, or null if the key has no value"),
            (Op::Put(..), _) => Answer::Done,
            (Op::Append(..), _) => match value.as_u64() {
                Some(length) => Answer::Length(length),
                None => return wrong("the new length of the value in bytes (\"appends\": 0 asks for none)"),
            },

            (Op::Cas { old, .. }, Value::String(_) | Value::Null) if held.as_ref() != Some(old) => {
                Answer::Differs(held)
            }
            (Op::Cas { .. }, Value::String(_) | Value::Bool(true) | Value::Array(_)) => Answer::Swapped,
            (Op::Cas { .. }, _) => return wrong("what the key held before, or whether it was changed"),
        })))
    }
}

/// An operation as a history shows it.
pub(crate) fn history_op(op: &Op, reply: Option<&Reply>) -> HistoryOp {
    let Some(Call { f, key, value, .. }) = Call::own(op) else { return Kv::history_op_of(op, reply) };
    let result = match reply {
        Some(Reply::Answer(Answer::Value(Some(text)))) => serde_json::from_str(text.text()).ok(),
        _ => None,
    };
    let exported = HistoryOp::new(intern(&f), (&result.unwrap_or(value)).into());
    if key.is_null() { exported } else { exported.with_key((&key).into()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_of_the_store_become_its_answers() {
        let reply = |op: &str, value: Value| Completion::Done(value).reply_to(&Kv::parse_op(op).unwrap());
        for (op, value, answer) in [
            ("get k1", json!(null), Answer::Value(None)),
            ("append k1 x", json!(3), Answer::Length(3)),
            ("cas k1 a b", json!("a"), Answer::Swapped),
            ("cas k1 a b", json!(true), Answer::Swapped),
            ("cas k1 a b", json!("c"), Answer::Differs(Some("c".into()))),
            ("cas k1 a b", json!(null), Answer::Differs(None)),
            ("cas k1 a b", json!(false), Answer::Mismatch),
        ] {
            assert_eq!(reply(op, value), Ok(Some(Reply::Answer(answer))), "{op}");
        }
        assert!(reply("get k1", json!(7)).unwrap_err().contains("returns a string"));
    }

    #[test]
    fn a_failed_operation_is_refused_and_an_unknown_one_gets_no_reply() {
        let own = |f: &str| {
            Call { f: f.to_owned(), key: json!(1), value: json!(2), is_final: false, counted_as: None }.to_op()
        };
        let refused = Ok(Some(Reply::Refused(FAILED)));
        assert_eq!(Completion::Unknown.reply_to(&own("pay")), Ok(None));
        assert_eq!(Completion::Failed.reply_to(&own("pay")), refused);
        assert_eq!(Completion::Failed.reply_to(&Kv::parse_op("get k1").unwrap()), Ok(Some(Reply::Busy)));
        assert_eq!(Completion::Done(json!(false)).reply_to(&own("cas")), refused);
        assert!(matches!(Completion::Done(json!(false)).reply_to(&own("pay")), Ok(Some(Reply::Answer(_)))));
    }

    #[test]
    fn an_own_operation_and_its_result_reach_the_history() {
        let call =
            Call { f: "pay".to_owned(), key: json!(1), value: json!({ "to": "a" }), is_final: false, counted_as: None };
        let op = call.to_op();
        assert_eq!((Call::of(&op), format!("{op:?}")), (call, r#"{"f":"pay","key":1,"value":{"to":"a"}}"#.to_owned()));
        let reply = Completion::Done(json!([7])).reply_to(&op).unwrap();
        let [asked, done] = [None, reply.as_ref()].map(|reply| history_op(&op, reply).value.to_string());
        assert_eq!([asked, done], [r#"{"to" "a"}"#, "[7]"]);
    }
}
