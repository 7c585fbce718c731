//! The lines that nodes print, and what can be wrong with them.

use std::fmt;
use std::rc::Rc;

use seedstorm_model::process::Names;
use seedstorm_operations::excerpt;
use serde_json::{Map, Value, json};

const FORM: &str =
    r#"a message is one line such as {"src": "n0", "dest": "c1", "body": {"type": "echo_ok", "in_reply_to": 1}}"#;

pub(crate) type Body = Map<String, Value>;

/// A message between nodes and services, as its sender has written it.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Message {
    pub(crate) kind: Kind,
    pub(crate) line: Rc<str>,
    /// Whether the line has the field `id` already.
    has_id: bool,
}

/// The `type` of a message, as a word.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Kind(Rc<str>);

impl fmt::Debug for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Message {
    pub(crate) fn new(envelope: &Envelope, line: &str) -> Self {
        let is_plain =
            |kind: &&str| (1..=40).contains(&kind.len()) && kind.starts_with(|it: char| it.is_ascii_alphabetic());
        let kind =
            envelope.kind().filter(is_plain).unwrap_or("message").replace(|it: char| !it.is_ascii_alphanumeric(), "_");
        Self { kind: Kind(kind.into()), line: line.trim().into(), has_id: envelope.has_id }
    }

    pub(crate) fn of(src: &str, dest: &str, body: &Value) -> Self {
        let line = format!(r#"{{"src":{},"dest":{},"body":{body}}}"#, json!(src), json!(dest));
        Self { kind: Kind(body["type"].as_str().unwrap_or("message").into()), line: line.into(), has_id: false }
    }

    /// The line that its receiver reads. Maelstrom gives each message a number.
    pub(crate) fn numbered(&self, id: u64) -> String {
        if self.has_id { self.line.to_string() } else { format!(r#"{{"id":{id},{}"#, &self.line[1..]) }
    }
}

impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&excerpt(&self.line))
    }
}

/// What a line says.
pub(crate) struct Envelope {
    pub(crate) src: String,
    pub(crate) dest: String,
    pub(crate) body: Body,
    has_id: bool,
}

impl Envelope {
    pub(crate) fn parse(line: &str) -> Result<Self, Complaint> {
        let mut fields = match serde_json::from_str(line) {
            Ok(Value::Object(fields)) => fields,
            Err(error) if line.trim_start().starts_with('{') => {
                return Err(Complaint::new(
                    "a node printed a line that is no JSON",
                    line,
                    format!("{FORM}; here: {error}"),
                ));
            }
            _ => {
                let says = format!("standard output is for messages only, and logs go to standard error; {FORM}");
                return Err(Complaint::new("a node printed a line that is no message", line, says));
            }
        };
        match ["src", "dest", "body"].map(|name| fields.remove(name)) {
            [Some(Value::String(src)), Some(Value::String(dest)), Some(Value::Object(body))] => {
                Ok(Self { src, dest, body, has_id: fields.contains_key("id") })
            }
            _ => Err(Complaint::new("a node printed a message without src, dest or body", line, FORM)),
        }
    }

    /// The `type` of its body.
    pub(crate) fn kind(&self) -> Option<&str> {
        self.body.get("type")?.as_str()
    }

    pub(crate) fn in_reply_to(&self) -> Option<u64> {
        self.body.get("in_reply_to")?.as_u64()
    }
}

/// The kind of complaint about a node that has exited with an error before it was set up.
pub(crate) const EXITED_AT_START: &str = "a node exited with an error";

/// Something that the protocol does not provide for.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Complaint {
    /// What has happened, without details.
    pub(crate) kind: &'static str,
    /// What the node has printed.
    pub(crate) line: String,
    /// What the protocol says.
    pub(crate) says: String,
}

impl Complaint {
    pub(crate) fn new(kind: &'static str, line: &str, says: impl Into<String>) -> Self {
        Self { kind, line: if line.is_empty() { "(empty)".to_owned() } else { excerpt(line) }, says: says.into() }
    }
}

impl fmt::Debug for Complaint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.kind)
    }
}

/// What a node reports.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Names)]
pub(crate) enum Fact {
    /// It has answered `init`, and `topology` if there is one.
    Ready,
    /// It has sent a message that is ignored.
    Stray(Complaint),
    /// It has broken the protocol.
    Breach(Complaint),
    /// It has printed this to standard error.
    Log(String),
}

/// How many messages a node has sent and received since its boot.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Traffic {
    /// Those from and to other nodes and services.
    pub(crate) sent: u64,
    pub(crate) received: u64,
    /// Those from and to clients.
    pub(crate) of_clients: u64,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_reaches_its_receiver_as_it_was_written() {
        let line = r#" {"dest":"n1", "src":"n0","body":{"type":"pre-vote","n":123456789012345678901234567890}}"#;
        let message = Message::new(&Envelope::parse(line).ok().unwrap(), &format!("{line}\r"));
        assert_eq!(message.numbered(7), format!(r#"{{"id":7,{}"#, &line[2..]));
        assert_eq!(format!("{:?}", message.kind), "pre_vote");
    }
}
