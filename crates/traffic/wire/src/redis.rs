//! Redis' protocols RESP2 and RESP3. A frame is one simple value, or the header of an aggregate.

use std::collections::VecDeque;
use std::ops::Range;

use crate::frame::Undecoded::{Malformed, TooLarge, Unsupported};
use crate::frame::{Input, MAX_PENDING, Result, Side, sized_value};
use crate::message::{Message, Operation, Outcome, Request, Response, Status, Transaction, Verb};
use crate::value::{MAX_VALUES, Value, lossy};

#[rustfmt::skip]
const WITHOUT_KEY: [&str; 17] = [
    "ACL", "AUTH", "CLIENT", "CLUSTER", "COMMAND", "CONFIG", "DEBUG", "ECHO", "FLUSHALL", "FLUSHDB", "HELLO", "INFO",
    "PING", "SCAN", "SCRIPT", "SELECT", "WAIT",
];

/// A command or a reply, with its nested values flattened.
#[derive(Clone, Default)]
struct Item {
    /// The type of the outermost value, and the number of its elements.
    kind: u8,
    count: u64,
    /// How many frames are still to come.
    left: u64,
    values: Vec<Value>,
    range: Range<u64>,
}

/// A command that has not been answered.
#[derive(Clone)]
struct Pending {
    id: u64,
    name: String,
    key: String,
}

#[derive(Clone, Default)]
pub(crate) struct Redis {
    items: [Item; 2],
    next_id: u64,
    pending: VecDeque<Pending>,
    /// Whether arrays can be messages of a channel, as they are in RESP2.
    is_subscriber: bool,
    transaction: Transaction,
}

impl Item {
    /// The value at this index, or an empty string if it is not text.
    fn word(&self, index: usize) -> &str {
        if let Some(Value::Text(word)) = self.values.get(index) { word } else { "" }
    }

    fn position(&self, word: &str) -> Option<usize> {
        (0..self.values.len()).find(|&index| self.word(index).eq_ignore_ascii_case(word))
    }

    /// The first key or channel of the command with this name.
    fn key(&self, name: &str) -> &str {
        match name {
            "EVAL" | "EVALSHA" | "FCALL" | "EVAL_RO" | "EVALSHA_RO" | "FCALL_RO" if self.word(2) == "0" => "",
            "EVAL" | "EVALSHA" | "FCALL" | "EVAL_RO" | "EVALSHA_RO" | "FCALL_RO" | "BLMPOP" | "BZMPOP" => self.word(3),
            "BITOP" | "LMPOP" | "OBJECT" | "XGROUP" | "XINFO" | "ZMPOP" => self.word(2),
            "XREAD" | "XREADGROUP" => self.position("STREAMS").map_or("", |index| self.word(index + 1)),
            _ if WITHOUT_KEY.contains(&name) => "",
            _ => self.word(1),
        }
    }
}

impl Redis {
    pub(crate) fn decode(&mut self, input: Input<'_>, found: &mut Vec<Message>) -> Result<usize> {
        let Some(end) = input.bytes.iter().position(|&byte| byte == b'\n') else { return Ok(0) };
        let [kind, line @ .., b'\r'] = &input.bytes[..end] else { return Err(Malformed) };
        let number = || lossy(line).parse::<u32>().map(u64::from).or(Err(Malformed));
        let mut length = end + 1;
        let value = match kind {
            b'_' => Some(Value::Null),
            b'$' | b'*' if line == b"-1" => Some(Value::Null),
            b'+' | b'-' => Some(Value::string(line)),
            b':' | b'(' => Some(Value::integer(line)),
            b',' => Some(Value::decimal(line)),
            b'#' => Some(Value::Bool(line == b"t")),
            b'$' | b'=' | b'!' => {
                length += number()? as usize + b"\r\n".len();
                let Some(frame) = input.frame(length) else { return Ok(0) };
                Some(sized_value(&mut &frame[end + 1..], number()?, Value::string))
            }
            b'*' | b'~' | b'>' | b'%' | b'|' => None,
            _ => return Err(Malformed),
        };
        let item = &mut self.items[input.side as usize];
        if item.left == 0 {
            let count = value.as_ref().map_or_else(number, |value| Ok(u64::from(*value != Value::Null)))?;
            *item = Item { kind: *kind, count, left: 1, ..Item::default() };
        }
        match value {
            Some(value) if item.values.len() < MAX_VALUES => item.values.push(value),
            Some(_) => {}
            // An attribute is a map that is followed by the value which it describes.
            None if *kind == b'|' => item.left = item.left.saturating_add(2 * number()? + 1),
            None => item.left = item.left.saturating_add(number()? * if *kind == b'%' { 2 } else { 1 }),
        }
        item.left -= 1;
        input.extend(&mut item.range, length);
        if item.left == 0 {
            let item = std::mem::take(item);
            found.push(match input.side {
                Side::Client => Message::Request(self.read_command(item)?),
                Side::Server => Message::Response(self.read_reply(item)),
            });
        }
        Ok(length)
    }

    fn read_command(&mut self, mut item: Item) -> Result<Request> {
        let name = item.word(0).to_ascii_uppercase();
        let key = item.key(&name).to_owned();
        match name.as_str() {
            // After these, commands and replies no longer match one to one.
            "PSYNC" | "SYNC" | "MONITOR" => return Err(Unsupported),
            "CLIENT" if item.position("REPLY") == Some(1) => return Err(Unsupported),
            // These contain a password.
            "AUTH" | "HELLO" if item.position("AUTH").is_some() => item.values = vec![Value::Text(name.clone())],
            _ => {}
        }
        let operation = Operation { parameters: item.values, ..Operation::new(Verb::Redis(name.clone()), &*key) };
        let id = self.next_id;
        self.next_id += 1;
        self.pending.push_back(Pending { id, name, key });
        if self.pending.len() > MAX_PENDING {
            return Err(TooLarge);
        }
        Ok(Request::complete(id, item.range, operation))
    }

    /// Removes and returns the command that this reply answers, unless the server has sent it on its own.
    fn answered(&mut self, item: &Item) -> Option<Pending> {
        let word = item.word(0);
        let confirms = |command: &Pending| {
            command.name.eq_ignore_ascii_case(word) && (command.key.is_empty() || command.key == item.word(1))
        };
        let is_confirmation = matches!(item.kind, b'*' | b'>') && word.ends_with("subscribe");
        // There is one confirmation for each channel. The first one is the response.
        let is_awaited = is_confirmation && self.pending.front().is_some_and(confirms);
        let is_event = self.is_subscriber && item.kind == b'*' && (is_confirmation || word.ends_with("message"));
        if item.kind == b'*' && is_confirmation && (is_awaited || is_event) {
            self.is_subscriber = item.values.get(2) != Some(&Value::Integer(0));
        }
        if (is_event || item.kind == b'>') && !is_awaited { None } else { self.pending.pop_front() }
    }

    fn read_reply(&mut self, item: Item) -> Response {
        let command = self.answered(&item);
        let is_error = matches!(item.kind, b'-' | b'!');
        match command.as_ref().map(|command| command.name.as_str()) {
            Some("MULTI") if !is_error => self.transaction = Transaction::Open,
            Some("EXEC" | "DISCARD") => self.transaction = Transaction::Idle,
            Some("RESET") => (self.transaction, self.is_subscriber) = (Transaction::Idle, false),
            // Redis refuses these within a transaction, but the transaction goes on.
            Some("MULTI" | "WATCH") => {}
            _ if is_error && self.transaction == Transaction::Open => self.transaction = Transaction::Failed,
            _ => {}
        }
        let outcome = if is_error {
            let text = if let Value::Truncated(start) | Value::Bytes(start) = &item.values[0] {
                lossy(start)
            } else {
                item.word(0).to_owned()
            };
            let (code, message) = text.split_once(' ').unwrap_or((&text, ""));
            Outcome::new(Status::RedisError(code.to_owned()), message)
        } else {
            Outcome { row_count: item.count, rows: vec![item.values], ..Outcome::new(Status::RedisOk, "") }
        };
        let request = command.map(|command| command.id);
        let transaction = Some(self.transaction);
        Response { request, range: item.range, is_complete: true, outcomes: vec![outcome], transaction }
    }
}
