//! The requests of clients, and what their replies must look like.

use std::fmt;
use std::rc::Rc;

use seedstorm_base::ids::{NodeId, OpId};
use seedstorm_history::{self as history, HistoryOp};
use seedstorm_model::workload::Outcome;
use seedstorm_operations::excerpt;
use serde_json::{Value, json};

use crate::message::{Body, Complaint, Envelope};
use crate::settings::Name;

/// The codes of errors after which an operation has certainly had no effect.
const DEFINITE: [i64; 9] = [1, 10, 11, 12, 14, 20, 21, 22, 30];

pub(crate) const UNKNOWN_TYPE: &str = "a node replied with an unknown type";

/// A request of a client.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Op {
    /// Its body, without `msg_id`.
    body: Rc<str>,
    pub(crate) purpose: Purpose,
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) enum Purpose {
    Usual,
    /// It comes after the recovery.
    Final,
    /// It changes only what the client remembers, and reaches no program.
    Local,
    /// It commits the offsets of a poll, which had this reply.
    Commit(Rc<str>),
}

impl Op {
    pub(crate) fn new(body: &Value, purpose: Purpose) -> Self {
        Self { body: body.to_string().into(), purpose }
    }

    pub(crate) fn body(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_default()
    }

    /// Which request of its operation it is.
    pub(crate) fn step(&self) -> u64 {
        u64::from(matches!(self.purpose, Purpose::Commit(_)))
    }
}

impl fmt::Debug for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&excerpt(&self.body))
    }
}

/// How many requests an operation may have.
fn steps(name: Name) -> u64 {
    if name == Name::Kafka { 2 } else { 1 }
}

/// A `msg_id` names its operation, since a node may pass a request on, and any node may answer it.
pub(crate) fn msg_id(name: Name, id: OpId, step: u64) -> u64 {
    id.n * steps(name) + step + 1
}

/// The number of the operation and the step that a `msg_id` stands for.
pub(crate) fn request_of(name: Name, msg_id: u64) -> Option<[u64; 2]> {
    msg_id.checked_sub(1).map(|n| [n / steps(name), n % steps(name)])
}

/// A reply to a client.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Reply {
    pub(crate) from: NodeId,
    pub(crate) step: u64,
    /// Empty for a local operation.
    pub(crate) line: Rc<str>,
    pub(crate) ending: Ending,
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) enum Ending {
    Ok,
    /// An error, with its code if it has one.
    Error(Option<i64>),
    Malformed(Box<Complaint>),
}

impl Reply {
    pub(crate) fn body(&self) -> Body {
        Envelope::parse(&self.line).map(|envelope| envelope.body).unwrap_or_default()
    }

    pub(crate) fn outcome(&self) -> Outcome {
        match self.ending {
            Ending::Ok => Outcome::Ok,
            Ending::Error(Some(code)) if DEFINITE.contains(&code) => Outcome::Refused,
            _ => Outcome::Unknown,
        }
    }
}

impl fmt::Debug for Reply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&excerpt(if self.line.is_empty() { "done" } else { &self.line }))
    }
}

/// Whether this is a list of such items. Many languages write an empty one as null, which Maelstrom accepts.
fn is_list(value: &Value, is_item: impl Fn(&Value) -> bool) -> bool {
    value.as_array().map_or(value.is_null(), |items| items.iter().all(is_item))
}

fn is_map(value: &Value, is_item: impl Fn(&Value) -> bool) -> bool {
    value.as_object().map_or(value.is_null(), |fields| fields.values().all(is_item))
}

/// Whether a transaction is the one that was asked for, with its reads filled in.
fn completes(name: Name, asked: &Value, done: &Value) -> bool {
    let is_same = |(asked, done): (&Value, &Value)| match done.as_array().map(Vec::as_slice) {
        Some([f, key, read]) if asked[0] == "r" => {
            *f == asked[0] && *key == asked[1] && (name == Name::TxnRwRegister || is_list(read, |_| true))
        }
        _ => asked == done,
    };
    let both = asked.as_array().zip(done.as_array());
    both.is_some_and(|(asked, done)| asked.len() == done.len() && asked.iter().zip(done).all(is_same))
}

/// The field that the reply to this request has, what it holds, and whether that is so in this reply.
fn result(name: Name, request: &Value, reply: &Body) -> Option<(&'static str, &'static str, bool)> {
    let rule =
        |field, holds, is_right: &dyn Fn(&Value) -> bool| Some((field, holds, reply.get(field).is_some_and(is_right)));
    let is_pair = |pair: &Value| pair.as_array().is_some_and(|pair| pair.len() == 2 && pair[0].is_i64());
    match (request["type"].as_str()?, name) {
        ("echo", _) => rule("echo", "what was sent", &|_| true),
        ("generate", _) => rule("id", "any value", &|_| true),
        ("read", Name::Broadcast) => rule("messages", "a list", &|value| is_list(value, |_| true)),
        ("read", Name::GSet) => rule("value", "a list", &|value| is_list(value, |_| true)),
        ("read", Name::GCounter | Name::PnCounter) => rule("value", "a whole number", &Value::is_i64),
        ("read", _) => rule("value", "any value", &|_| true),
        ("txn", _) => rule("txn", "the same steps, with what was read", &|txn| completes(name, &request["txn"], txn)),
        ("send", _) => rule("offset", "a whole number", &Value::is_i64),
        ("poll", _) => {
            rule("msgs", "a list of [offset, message] for each key", &|it| is_map(it, |log| is_list(log, is_pair)))
        }
        ("list_committed_offsets", _) => {
            rule("offsets", "a whole number for each key", &|it| is_map(it, Value::is_i64))
        }
        _ => None,
    }
}

/// Checks a reply that is no error.
pub(crate) fn check(name: Name, request: &Value, (reply, line): (&Body, &str)) -> Result<(), Complaint> {
    let asked = request["type"].as_str().unwrap_or_default();
    let (kind, result) = (format!("{asked}_ok"), result(name, request, reply));
    let is_known = |(field, value): (&String, &Value)| match field.as_str() {
        "type" | "in_reply_to" => true,
        "msg_id" => value.is_i64() || value.is_u64(),
        field => result.is_some_and(|(known, ..)| known == field),
    };
    let what = if reply.get("type").is_none_or(|it| *it != kind) {
        UNKNOWN_TYPE
    } else if result.is_some_and(|(.., is_right)| !is_right) {
        "a node replied without the result that was asked for"
    } else if !reply.iter().all(is_known) {
        "a node replied with a field that the reply may not have"
    } else {
        return Ok(());
    };
    let field = result.map_or_else(String::new, |(field, holds, _)| format!(" \"{field}\" ({holds}),"));
    let says = format!(
        "the reply to {} has the type \"{kind}\",{field} \"in_reply_to\", perhaps a number \"msg_id\", and nothing else; \
         or it has the type \"error\" and a \"code\"",
        excerpt(&request.to_string())
    );
    Err(Complaint::new(what, line, says))
}

/// An identifier. JSON's reader rounds numbers beyond 64 bits, so their digits are taken from the line.
fn identifier(id: &Value, line: &str) -> Value {
    let long =
        |text: &str| text.split(|it: char| !it.is_ascii_digit()).filter(|digits| digits.len() > 18).collect::<String>();
    let [read, written] = [id.to_string().as_str(), line].map(long);
    if read.len() == written.len() { id.clone() } else { json!([id, written]) }
}

/// An operation as Maelstrom's histories have it.
pub(crate) fn history_op(op: &Op, reply: Option<&Reply>) -> HistoryOp {
    let request = op.body();
    let done = reply.filter(|reply| reply.ending == Ending::Ok);
    let body = done.map(|reply| Value::Object(reply.body()));
    let result = |field: &str, asked: &Value| body.as_ref().map_or(asked, |body| &body[field]).clone();
    let either = |one: &str, other: &str| request.get(one).unwrap_or(&request[other]).clone();
    let (f, value) = match request["type"].as_str().unwrap_or_default() {
        "echo" => ("echo", result("echo", &request["echo"])),
        "generate" => ("generate", identifier(&result("id", &Value::Null), done.map_or("", |reply| &reply.line))),
        "broadcast" => ("broadcast", request["message"].clone()),
        "add" => ("add", either("element", "delta")),
        "read" if body.as_ref().is_some_and(|body| body.get("messages").is_some()) => {
            ("read", result("messages", &Value::Null))
        }
        "read" => ("read", result("value", &Value::Null)),
        "write" => ("write", request["value"].clone()),
        "cas" => ("cas", json!([request["from"], request["to"]])),
        "txn" => ("txn", result("txn", &request["txn"])),
        "send" => {
            let sent = body.as_ref().map_or(request["msg"].clone(), |body| json!([body["offset"], request["msg"]]));
            ("send", json!([["send", request["key"], sent]]))
        }
        "poll" => {
            let mut logs = result("msgs", &Value::Null);
            logs.as_object_mut().into_iter().for_each(|logs| logs.retain(|_, log| !log.is_null()));
            ("poll", if logs.is_null() { json!([["poll"]]) } else { json!([["poll", logs]]) })
        }
        _ => ("assign", request["keys"].clone()),
    };
    let mut exported = HistoryOp::new(f, (&value).into());
    exported.key = request.get("key").filter(|_| f != "send").map(Into::into);
    exported.refused = reply.and_then(|reply| match reply.ending {
        Ending::Ok => None,
        Ending::Error(code) => Some((&json!([code, reply.body().get("text")])).into()),
        Ending::Malformed(_) => Some(history::Value::from("malformed")),
    });
    exported
}

#[cfg(test)]
mod tests {
    use super::*;

    fn complaint(name: Name, request: &Value, reply: Value) -> &'static str {
        check(name, request, (reply.as_object().unwrap(), "")).err().map_or("", |complaint| complaint.kind)
    }

    #[test]
    fn replies_have_the_fields_of_their_workload_and_no_others() {
        let read = json!({ "type": "read" });
        assert_eq!(complaint(Name::Broadcast, &read, json!({ "type": "read_ok", "messages": null, "msg_id": 1 })), "");
        assert!(
            complaint(Name::GSet, &read, json!({ "type": "read_ok", "messages": [] })).contains("without the result")
        );
        assert!(
            complaint(Name::GCounter, &read, json!({ "type": "read_ok", "value": 1.5 })).contains("without the result")
        );
        assert!(
            complaint(Name::LinKv, &read, json!({ "type": "read_ok", "value": 1, "key": 0 })).contains("may not have")
        );
        assert!(complaint(Name::LinKv, &read, json!({ "value": 1 })).contains("unknown type"));
        let txn = json!({ "type": "txn", "txn": [["r", 1, null], ["append", 1, 2]] });
        let done = |steps: Value| complaint(Name::TxnListAppend, &txn, json!({ "type": "txn_ok", "txn": steps }));
        assert_eq!(done(json!([["r", 1, [7]], ["append", 1, 2]])), "");
        for wrong in
            [json!([["r", 1, 7], ["append", 1, 2]]), json!([["r", 1, []]]), json!([["r", 1, []], ["append", 1, 3]])]
        {
            assert_ne!(done(wrong), "");
        }
    }

    #[test]
    fn identifiers_beyond_64_bits_keep_their_digits() {
        let of = |id: &str| identifier(&serde_json::from_str(id).unwrap(), &format!(r#"{{"id":{id}}}"#));
        assert_ne!(of("340282366920938463463374607431768211454"), of("340282366920938463463374607431768211455"));
        assert_eq!(of("18446744073709551615"), json!(u64::MAX));
    }
}
