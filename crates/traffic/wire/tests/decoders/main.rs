//! Tests of the decoders, with recorded traffic of real clients and with conversations that are written out here.

mod calls;
mod examples;
mod properties;
mod recordings;
mod shapes;

use std::collections::BTreeMap;

use seedstorm_wire::{Connection, Message, Protocol, Request, Response, Side, Undecoded};

/// The traffic of a connection, in the order in which it was sent.
type Turns = Vec<(Side, Vec<u8>)>;

/// The last version of each message of a connection.
#[derive(Debug, Default, PartialEq)]
struct Decoded {
    protocol: Option<Protocol>,
    undecoded: Option<Undecoded>,
    requests: BTreeMap<u64, Request>,
    responses: BTreeMap<u64, Response>,
    pushed: Vec<Response>,
}

impl Decoded {
    fn whole(turns: &Turns) -> Self {
        Self::in_pieces(turns, &[usize::MAX])
    }

    /// Cuts the turns into pieces whose sizes repeat. Each turn goes to a copy of the decoder, as after a snapshot.
    fn in_pieces(turns: &Turns, sizes: &[usize]) -> Self {
        let mut connection = Connection::default();
        let mut messages = Vec::new();
        let mut next_size = sizes.iter().cycle();
        for (side, bytes) in turns {
            connection = connection.clone();
            let mut rest = &bytes[..];
            while !rest.is_empty() {
                let piece = rest.split_off(..rest.len().min(*next_size.next().unwrap())).unwrap();
                messages.extend(connection.push(*side, piece));
            }
        }
        messages.extend(connection.close());
        let mut decoded =
            Self { protocol: connection.protocol(), undecoded: connection.undecoded(), ..Self::default() };
        for message in messages {
            decoded.add(message);
        }
        decoded
    }

    /// Where an incomplete message ends depends on the pieces, so that is left out.
    fn add(&mut self, message: Message) {
        match message {
            Message::Request(mut request) => {
                if !request.is_complete {
                    request.range.end = 0;
                }
                self.requests.insert(request.id, request);
            }
            Message::Response(mut response) => {
                if !response.is_complete {
                    response.range.end = 0;
                }
                match response.request {
                    Some(id) => _ = self.responses.insert(id, response),
                    None if response.is_complete => self.pushed.push(response),
                    None => {}
                }
            }
        }
    }

    /// Each request with its response, as text. An error is marked with `!`.
    fn lines(&self) -> Vec<String> {
        let line = |request: &Request| match self.responses.get(&request.id) {
            Some(response) => format!("{request} => {}{response}", if response.is_error() { "!" } else { "" }),
            None => request.to_string(),
        };
        self.requests.values().map(line).chain(self.pushed.iter().map(|pushed| format!("pushed {pushed}"))).collect()
    }
}
