//! Redis' protocols RESP2 and RESP3.

use std::collections::BTreeMap;

use super::{Decoder, LOOKED_AT, Message, Opaque, Side, Status, TCP, frame};
use crate::text::{append, readable};

/// The commands after which a server sends something else than replies.
const STREAMING: [&str; 3] = ["PSYNC", "SYNC", "MONITOR"];
/// The first words of what a subscriber gets without asking.
const PUSHED: [&str; 3] = ["message ", "pmessage ", "smessage "];

/// A value that has begun. Nested values are flattened.
#[derive(Default)]
struct Value {
    /// The type of the outermost value.
    kind: u8,
    /// How many more simple values it has.
    left: u64,
    text: String,
}

#[derive(Default)]
pub(super) struct Redis {
    values: [Value; 2],
    asked: u64,
    answered: u64,
    is_subscriber: bool,
    /// The name and the first channel of each open request that subscribes or unsubscribes, by its number.
    subscriptions: BTreeMap<u64, String>,
}

impl Redis {
    fn ask(&mut self, text: String, found: &mut Vec<Message>) -> Result<(), Opaque> {
        let command = text.split(' ').next().unwrap_or_default().to_ascii_uppercase();
        let has_password = command == "AUTH" || command == "HELLO" && text.to_ascii_uppercase().contains(" AUTH ");
        if command.ends_with("SUBSCRIBE") {
            self.is_subscriber = true;
            self.subscriptions.insert(self.asked, text.split(' ').take(2).collect::<Vec<_>>().join(" ").to_lowercase());
        }
        if STREAMING.contains(&command.as_str()) || text.to_ascii_uppercase().starts_with("CLIENT REPLY") {
            return Err(TCP);
        }
        found.push(Message::Request(self.asked, if has_password { command } else { text }));
        self.asked += 1;
        Ok(())
    }

    fn answer(&mut self, Value { kind, text, .. }: Value, found: &mut Vec<Message>) {
        let is_message = (self.is_subscriber || kind == b'>') && PUSHED.iter().any(|start| text.starts_with(start));
        // There is one confirmation for each channel, and only the first one is the response.
        let confirms = self.is_subscriber
            && matches!(kind, b'*' | b'>')
            && text.split(' ').next().is_some_and(|word| word.ends_with("subscribe"));
        let is_awaited =
            self.subscriptions.get(&self.answered).is_some_and(|start| text.to_lowercase().starts_with(start));
        if self.answered == self.asked || is_message || (confirms || kind == b'>') && !is_awaited {
            return found.push(Message::Push(text));
        }
        self.subscriptions.remove(&self.answered);
        let status = if matches!(kind, b'-' | b'!') { Status::Error } else { Status::Success };
        found.push(Message::Response(self.answered, status, if text.is_empty() { "(empty)".to_owned() } else { text }));
        self.answered += 1;
    }
}

impl Decoder for Redis {
    fn decode(&mut self, side: Side, input: &[u8], found: &mut Vec<Message>) -> Result<usize, Opaque> {
        let Some(end) = input.iter().take(LOOKED_AT / 2).position(|&byte| byte == b'\n') else {
            return if input.len() < LOOKED_AT / 2 { Ok(0) } else { Err(TCP) };
        };
        let (&kind, line) = input[..end].strip_suffix(b"\r").and_then(<[u8]>::split_first).ok_or(TCP)?;
        let count = || str::from_utf8(line).ok().and_then(|digits| digits.parse::<u32>().ok()).ok_or(TCP);
        let (mut length, mut inner) = (end + 1, 0);
        let word = match kind {
            b'_' => "(nil)".to_owned(),
            b'$' | b'*' if line == b"-1" => "(nil)".to_owned(),
            b'+' | b'-' | b':' | b',' | b'#' | b'(' => readable(line),
            b'$' | b'=' | b'!' => {
                let data_ends = length + count()? as usize;
                let Some(start) = frame(input, data_ends + 2) else { return Ok(0) };
                length = data_ends + 2;
                readable(&start[end + 1..data_ends.min(start.len())])
            }
            b'*' | b'~' | b'>' | b'%' | b'|' => {
                // An attribute is followed by the value that it belongs to.
                inner = u64::from(count()?) * if matches!(kind, b'%' | b'|') { 2 } else { 1 } + u64::from(kind == b'|');
                String::new()
            }
            _ => return Err(TCP),
        };
        let value = &mut self.values[side as usize];
        if value.left == 0 {
            (value.kind, value.left) = (kind, 1);
        }
        append(&mut value.text, " ", &word);
        value.left = (value.left - 1).saturating_add(inner);
        if value.left == 0 {
            let value = std::mem::take(value);
            match side {
                Side::Client => self.ask(value.text, found)?,
                Side::Server => self.answer(value, found),
            }
        }
        Ok(length)
    }
}
