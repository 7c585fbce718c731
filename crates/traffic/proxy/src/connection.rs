//! What the proxy knows about one connection: its two halves, the bytes between them, and its open calls.

use std::collections::VecDeque;
use std::ops::Range;
use std::rc::Rc;

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::{Span, Time};
use seedstorm_machine::segment::Way;
use seedstorm_wire::{self as wire, CallKind, CallTracker, Protocol, Request};

use crate::endpoint::{Endpoint, Item, State};
use crate::notice::{CallId, Origin, SeenCall};

/// How far a request may go.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Gate {
    /// A test's request is held until it is admitted.
    Waiting,
    /// The response to a test's request is held until it is released.
    Admitted,
    /// A service's request is held for a while.
    Delayed,
    Free,
}

/// A call that has not ended, or whose response is held.
#[derive(Clone)]
pub(crate) struct OpenCall {
    pub(crate) seen: SeenCall,
    /// The decoder's id of the request. A burst has none.
    pub(crate) request: Option<u64>,
    /// Where it begins in the client's stream, and where it ends once it is complete.
    pub(crate) start: u64,
    pub(crate) end: Option<u64>,
    pub(crate) gate: Gate,
    /// Whether the first bytes of its reply have arrived, and whether its end has been reported.
    pub(crate) has_reply: bool,
    pub(crate) is_answered: bool,
    /// Whether the server's data may only ask the client for more, as in `COPY`.
    pub(crate) is_dialogue: bool,
    /// Whether the proxy waits for its reply although the client is gone.
    pub(crate) is_awaited: bool,
}

impl OpenCall {
    /// Whether it has been asked and not answered.
    pub(crate) fn is_active(&self) -> bool {
        !self.is_answered && self.gate != Gate::Waiting
    }

    fn is_database_write(&self) -> bool {
        use CallKind::{Commit, Publish, Push, Write};
        matches!(self.seen.call.protocol, Some(Protocol::Postgres | Protocol::Mysql | Protocol::Redis))
            && matches!(self.seen.call.kind, Write | Commit | Push | Publish)
    }
}

/// The data of one segment of the client.
#[derive(Clone)]
pub(crate) struct Piece {
    pub(crate) start: u64,
    pub(crate) number: u32,
    pub(crate) bytes: Rc<[u8]>,
}

impl Piece {
    pub(crate) fn end(&self) -> u64 {
        self.start + self.bytes.len() as u64
    }

    /// Its bytes between two positions of the stream.
    pub(crate) fn between(&self, start: u64, end: u64) -> &[u8] {
        let index = |position: u64| (position.clamp(self.start, self.end()) - self.start) as usize;
        &self.bytes[index(start)..index(end)]
    }
}

/// The stream from the client.
#[derive(Clone, Default)]
pub(crate) struct Requests {
    /// The data that has not been forwarded, or that may have to be sent again.
    pub(crate) pieces: VecDeque<Piece>,
    /// How many bytes have arrived, and when the last ones did.
    pub(crate) length: u64,
    pub(crate) last_at: Time,
    /// How many bytes the server has got.
    pub(crate) forwarded: u64,
    /// Where the last complete request ends.
    pub(crate) complete: u64,
    /// Where the reported requests end. A test's bytes after that are held.
    pub(crate) reported: u64,
    /// The decoder's id of the last request that was reported.
    pub(crate) last_id: Option<u64>,
    /// A request of a test that is reported when its body has arrived.
    pub(crate) unreported: Option<Request>,
}

impl Requests {
    pub(crate) fn between(&self, start: u64, end: u64) -> Vec<u8> {
        let mut bytes = Vec::new();
        for piece in &self.pieces {
            bytes.extend_from_slice(piece.between(start, end));
        }
        bytes
    }
}

/// The stream from the server.
#[derive(Clone, Default)]
pub(crate) struct Replies {
    /// What the client has not got, and the number of its bytes.
    pub(crate) held: VecDeque<Item>,
    pub(crate) held_bytes: usize,
    /// How many bytes have arrived, and when the last ones did.
    pub(crate) length: u64,
    pub(crate) last_at: Time,
    /// Where the last complete response ends.
    pub(crate) complete: u64,
}

/// What is needed to hide from a test that its server has closed an idle connection.
#[derive(Clone, Default)]
pub(crate) struct KeepAlive {
    /// The start of the current response.
    pub(crate) head: Vec<u8>,
    /// Whether the last request or its response has announced the end of the connection.
    pub(crate) is_closing: bool,
    /// The number of the first segment of the admitted request, until the server sends data.
    pub(crate) first_segment: Option<u32>,
    /// For how long the connection had been idle when the server closed it.
    pub(crate) timeout: Option<Span>,
    /// Whether the server's program has ended.
    pub(crate) is_server_gone: bool,
}

/// What the server does about a request that gets an injected error.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Upstream {
    /// It gets a FIN instead of the request, and has not acknowledged that.
    Bypassed,
    /// It gets the request, and has not answered.
    Working,
    /// The head of its response has arrived.
    Replying,
    #[default]
    Done,
}

/// The error with which the proxy answers the oldest call of a connection.
#[derive(Clone, Default)]
pub(crate) struct ErrorResponse {
    pub(crate) status: u16,
    /// Its bytes, until they are sent.
    pub(crate) unsent: Option<Rc<[u8]>>,
    pub(crate) upstream: Upstream,
    /// Where the request ends in the client's stream, once it is complete.
    pub(crate) request_end: Option<u64>,
    /// Whether the server could read the start of the request before the strike.
    pub(crate) has_partial_head: bool,
    /// The numbers from the struck segment to the highest one that has overtaken it.
    pub(crate) passed: Range<u32>,
    /// How often the server has been sent its FIN.
    pub(crate) fins: u32,
}

/// What the proxy does with the segments of a connection.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Mode {
    /// They pass unchanged.
    #[default]
    Watching,
    /// The proxy acknowledges them, and sends their data on in segments of its own.
    Relaying,
    /// The client's half is reset. The server's half stays until the awaited replies have arrived.
    Cut,
    /// They are dropped.
    Silent,
    /// The proxy acknowledges them, answers the client with an error, and closes both halves.
    Answering,
    /// The proxy sends its own queries to the server, and drops the client's segments.
    Borrowed,
}

#[derive(Clone, Default)]
pub(crate) struct Connection {
    pub(crate) caller: NodeId,
    pub(crate) callee: NodeId,
    /// The ports of the caller and of the callee.
    pub(crate) ports: [u16; 2],
    pub(crate) way: Way,
    pub(crate) origin: Origin,
    pub(crate) mode: Mode,
    pub(crate) client: Endpoint,
    pub(crate) server: Endpoint,
    pub(crate) requests: Requests,
    pub(crate) replies: Replies,
    pub(crate) decoder: wire::Connection,
    pub(crate) tracker: CallTracker,
    pub(crate) calls: VecDeque<OpenCall>,
    pub(crate) keep_alive: KeepAlive,
    pub(crate) error: ErrorResponse,
    /// The request that is sent a second time as soon as it is complete.
    pub(crate) to_duplicate: Option<CallId>,
    /// Whether it belongs to a test whose requests are admitted one by one.
    pub(crate) is_stepped: bool,
    /// Whether a server on the machine of the tests has used it.
    pub(crate) is_of_server: bool,
    /// Whether the proxy has answered a request for TLS itself.
    pub(crate) has_declined_tls: bool,
    pub(crate) is_subscriber: bool,
    /// Whether it has had a call that is more than a login or a ping.
    pub(crate) has_worked: bool,
    /// Whether it carries a replica's stream of changes, and whether a fault holds that now.
    pub(crate) is_replication: bool,
    pub(crate) is_held: bool,
    /// Whether the caller's program has ended.
    pub(crate) is_caller_gone: bool,
}

impl Connection {
    pub(crate) fn new(id: u64, [caller, callee]: [NodeId; 2], ports: [u16; 2], way: Way) -> Self {
        let (client, server) = (Endpoint::new(id, true), Endpoint::new(id, false));
        Self { caller, callee, ports, way, client, server, ..Self::default() }
    }

    /// The number that the client has given it.
    pub(crate) fn id(&self) -> u64 {
        self.client.link.connection
    }

    /// The machine and the port of the server.
    pub(crate) fn address(&self) -> (NodeId, u16) {
        (self.callee, self.ports[1])
    }

    pub(crate) fn is_http1(&self) -> bool {
        self.decoder.undecoded().is_none() && self.decoder.protocol() == Some(Protocol::Http1)
    }

    /// Whether it carries HTTP/1, or has carried too little to tell.
    pub(crate) fn may_be_http1(&self) -> bool {
        self.is_http1()
            || self.decoder.undecoded().is_none() && self.decoder.protocol().is_none() && self.replies.length == 0
    }

    /// Whether its new requests wait to be admitted.
    pub(crate) fn is_gated(&self) -> bool {
        self.is_stepped && self.mode == Mode::Relaying && self.may_be_http1()
    }

    pub(crate) fn has_gate(&self, gate: Gate) -> bool {
        self.calls.iter().any(|call| call.gate == gate)
    }

    /// Whether the server has no request on it, nor a part of one.
    pub(crate) fn is_idle(&self) -> bool {
        !self.calls.iter().any(OpenCall::is_active) && self.requests.forwarded <= self.requests.complete
    }

    /// Whether the segments of its two halves may have different numbers, so that the proxy must stay between them.
    pub(crate) fn is_renumbered(&self) -> bool {
        self.is_stepped && self.decoder.protocol() == Some(Protocol::Http1)
            || self.has_declined_tls
            || self.mode == Mode::Answering
            || self.server.state == State::Parked
            || self.server.link.connection != self.id()
    }

    /// Whether the next bytes that the client reads can be a response of the proxy to this call.
    pub(crate) fn can_answer(&self, id: CallId) -> bool {
        let is_server_quiet = self.server.exists() && !self.server.has_sent_end && !self.server.has_gap();
        self.index_of(id) == Some(0) && is_server_quiet && !self.is_renumbered()
    }

    pub(crate) fn index_of(&self, id: CallId) -> Option<usize> {
        self.calls.iter().position(|call| call.seen.id == id)
    }

    pub(crate) fn index_of_request(&self, request: Option<u64>) -> Option<usize> {
        self.calls.iter().position(|call| request.is_some() && call.request == request && call.is_active())
    }

    /// Begins to relay it. The acknowledgements that are on their way no longer arrive, so the proxy sends its own.
    pub(crate) fn take_over(&mut self) {
        if self.mode == Mode::Watching {
            self.mode = Mode::Relaying;
            self.client.owes_ack = self.client.next_in > 1;
            self.server.owes_ack = self.server.next_in > 1;
        }
    }

    /// Marks the writes that the server has got and not answered. Returns whether any call is awaited.
    pub(crate) fn await_writes(&mut self) -> bool {
        for call in &mut self.calls {
            call.is_awaited |= call.is_database_write() && call.end.is_some_and(|end| end <= self.requests.forwarded);
        }
        self.calls.iter().any(|call| call.is_awaited)
    }

    /// How many of the client's bytes the server may get.
    pub(crate) fn forward_limit(&self) -> u64 {
        let Requests { length, reported, .. } = self.requests;
        if self.mode == Mode::Watching {
            return length;
        }
        if self.mode == Mode::Answering {
            return self.error.request_end.unwrap_or(length);
        }
        let held = self.calls.iter().find(|call| matches!(call.gate, Gate::Waiting | Gate::Delayed));
        held.map_or(length, |call| call.start).min(if self.is_gated() { reported } else { length })
    }

    /// Whether the server's data waits for a release. A client needs `100 Continue` in order to finish its request.
    pub(crate) fn holds_replies(&self) -> bool {
        let is_response = |call: &OpenCall| call.gate == Gate::Admitted && (call.has_reply || call.is_answered);
        self.is_held || self.calls.front().is_some_and(is_response)
    }

    /// Drops the client's data that is no longer needed.
    pub(crate) fn trim(&mut self) {
        let mut needed = self.requests.forwarded;
        if self.may_be_http1() {
            needed = needed.min(self.calls.front().map_or(self.requests.complete, |call| call.start));
        }
        while self.requests.pieces.front().is_some_and(|piece| piece.end() <= needed) {
            self.requests.pieces.pop_front();
        }
    }
}
