//! The proxy's half of a TCP connection with one program. Its segments are never lost, so it retransmits no data.

use std::collections::BTreeMap;
use std::rc::Rc;

use seedstorm_machine::segment::{Bytes, Link, Progress, Segment};
use seedstorm_model::process::capture::PacketContent;

/// The receive window that the proxy announces.
const WINDOW: u32 = 1 << 20;

/// A part of a stream.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Item {
    Data(Rc<[u8]>),
    End,
    Reset,
}

impl Item {
    pub(crate) fn content(&self, number: u32) -> PacketContent {
        match self {
            Self::Data(bytes) => PacketContent::Data(number, Rc::clone(bytes)),
            Self::End => PacketContent::End(number),
            Self::Reset => PacketContent::Reset,
        }
    }
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum State {
    /// The server's machine has not answered the SYN.
    #[default]
    Opening,
    /// The last step of the handshake is missing, so the server's program knows nothing of the connection.
    HalfOpen,
    Open,
    /// The proxy has no connection to the server, and opens one when it has something to send.
    Parked,
    Closed,
}

#[derive(Clone, Default)]
pub(crate) struct Endpoint {
    /// The direction to the program.
    pub(crate) link: Link,
    pub(crate) state: State,
    /// The number of the next segment from the program, and the segments that have overtaken it.
    pub(crate) next_in: u32,
    early: BTreeMap<u32, Item>,
    /// The number of the next segment to the program, and of the first one that it has not acknowledged.
    pub(crate) next_out: u32,
    pub(crate) acknowledged: u32,
    /// The timestamp of the program's latest segment.
    echo: u32,
    pub(crate) owes_ack: bool,
    /// Whether the proxy announces a window of zero.
    pub(crate) is_full: bool,
    /// Whether the program has sent its FIN, and whether it has got one.
    pub(crate) has_sent_end: bool,
    pub(crate) has_got_end: bool,
}

impl Endpoint {
    pub(crate) fn new(connection: u64, is_back: bool) -> Self {
        let link = Link { connection, token: 0, is_back };
        Self { link, next_in: 1, next_out: 1, acknowledged: 1, ..Self::default() }
    }

    /// Whether the program's machine has a socket for it.
    pub(crate) fn exists(&self) -> bool {
        !matches!(self.state, State::Parked | State::Closed)
    }

    pub(crate) fn is_finished(&self) -> bool {
        self.state == State::Closed || self.exists() && self.has_sent_end && self.has_got_end
    }

    pub(crate) fn has_gap(&self) -> bool {
        !self.early.is_empty()
    }

    /// The number after that of the program's highest segment so far.
    pub(crate) fn after_highest(&self) -> u32 {
        self.early.last_key_value().map_or(self.next_in, |(number, _)| number + 1)
    }

    /// Takes a segment of the program. Returns the data that is now in order, and the FIN or RST that follows it.
    pub(crate) fn receive(&mut self, segment: &Segment) -> (Vec<Rc<[u8]>>, Option<Item>) {
        let (progress, numbered) = match segment {
            Segment::Data { number, progress, bytes, .. } => (progress, Some((*number, Item::Data(bytes.0.clone())))),
            Segment::End { number, progress, .. } => (progress, Some((*number, Item::End))),
            Segment::Read { progress, .. } => (progress, None),
            Segment::Reset { number, .. } if self.state == State::Open && self.next_in < *number => {
                self.owes_ack = true;
                return (Vec::new(), None);
            }
            Segment::Reset { .. } | Segment::HostUnreachable { .. } => {
                self.state = State::Closed;
                return (Vec::new(), Some(Item::Reset));
            }
            _ => return (Vec::new(), None),
        };
        self.acknowledged = self.acknowledged.max(progress.next);
        self.echo = progress.sent_at;
        self.owes_ack |= numbered.is_some();
        if let Some((number, item)) = numbered.filter(|(number, _)| *number >= self.next_in) {
            self.early.insert(number, item);
        }
        let mut data = Vec::new();
        while let Some(item) = self.early.remove(&self.next_in) {
            self.next_in += 1;
            let Item::Data(bytes) = item else {
                self.has_sent_end = true;
                return (data, Some(item));
            };
            data.push(bytes);
        }
        (data, None)
    }

    pub(crate) fn progress(&mut self) -> Progress {
        self.owes_ack = false;
        let room = if self.is_full { 0 } else { WINDOW };
        Progress { next: self.next_in, room, sent_at: 0, echo: self.echo, has_gap: self.has_gap() }
    }

    /// The segment that gives an item to the program, unless it has no socket.
    pub(crate) fn send(&mut self, item: Item) -> Option<Segment> {
        let (link, number, progress) = (self.link, self.next_out, self.progress());
        self.next_out += 1;
        if !self.exists() {
            return None;
        }
        self.state = if item == Item::Reset { State::Closed } else { State::Open };
        self.has_got_end |= item == Item::End;
        Some(match item {
            Item::Data(bytes) => Segment::Data { link, number, progress, bytes: Bytes(bytes), label: None },
            Item::End => Segment::End { link, number, progress },
            Item::Reset => Segment::Reset { link, number: 0 },
        })
    }

    /// The acknowledgement that the program waits for, if any.
    pub(crate) fn acknowledge(&mut self) -> Option<Segment> {
        let is_due = self.owes_ack && self.state == State::Open;
        is_due.then(|| Segment::Read { link: self.link, progress: self.progress() })
    }
}
