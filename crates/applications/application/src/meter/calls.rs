//! Turns TCP segments into the beginnings and ends of calls, as each caller sees them: a call begins when its request
//! leaves the caller, and ends when the whole response has arrived there.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;

use seedstorm_base::ids::NodeId;
use seedstorm_base::time::{Span, Time};
use seedstorm_proxy::Segment;
use seedstorm_wire::{
    self as wire, Answer, Call, CallTracker, Message, Protocol, Response, Routes, Side, Status, Undecoded,
};

/// A request that follows the handshake this closely has waited for it.
const WAITED_FOR_HANDSHAKE: Span = Span::ms(5);
/// A FIN that follows a request this closely only says that no other request follows.
const HALF_CLOSE_WITHIN: Span = Span::ms(1);
/// On a connection that is not decoded, data after a pause of this length is a new call.
const PAUSE: Span = Span::ms(50);

/// A socket ignores that its peer's machine is off until it has tried to connect for this long.
const UNREACHABLE_AFTER: Span = Span::secs(3);
/// A client that leaves this soon after the last data of a response has not waited for more.
const HAS_ENOUGH_WITHIN: Span = Span::ms(10);

/// A response of this type has no end, so its head is the answer.
const EVENT_STREAM: &[u8] = b"text/event-stream";

/// Identifies a call or a handshake within a run. Later ones have greater numbers.
pub(super) type CallId = u64;

/// How a call has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum End {
    Answered(Answer),
    /// The connection was refused, reset, or closed by the server.
    Broken,
    /// The caller has stopped waiting.
    Abandoned,
    /// It has needed no answer.
    Void,
}

impl End {
    pub(super) fn is_success(self) -> bool {
        matches!(self, Self::Answered(answer) if !answer.is_server_error())
    }
}

/// What a segment has shown. Pairs of nodes are the caller and the callee.
#[derive(Clone)]
pub(super) enum Notice {
    /// A call has begun, or a handshake if `call` is `None`.
    Began {
        id: CallId,
        nodes: [NodeId; 2],
        call: Option<Call>,
        at: Time,
    },
    /// Data of this call has reached the callee.
    Delivered(CallId),
    /// The callee has begun to send its answer.
    Answering(CallId),
    Ended(CallId, End, Time),
    /// A connection was refused, or is used for the first time since the measurement began.
    Connection([NodeId; 2]),
    /// Such a connection was reset, or closed without an answer.
    Reset([NodeId; 2]),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Awaited {
    Handshake,
    /// The response to the request that has this id in the decoder.
    Response(u64),
    AnyData,
}

#[derive(Clone)]
struct OpenCall {
    id: CallId,
    awaits: Awaited,
    /// The status of a response whose body has not ended, and when it has arrived.
    head: Option<(Answer, Time)>,
}

#[derive(Clone, Default)]
struct Connection {
    nodes: [NodeId; 2],
    port: u16,
    is_ipv6: bool,
    opened_at: Time,
    /// When the handshake has ended, until the first call begins.
    accepted_at: Option<Time>,
    /// The token of the server's socket, once that is known.
    token: Option<u32>,
    decoder: wire::Connection,
    tracker: CallTracker,
    calls: VecDeque<OpenCall>,
    last_request: Option<u64>,
    /// The number and the time of the caller's last new segment.
    last_sent: (u32, Time),
    /// Since when the caller has sent data that belongs to no call yet.
    unassigned_since: Option<Time>,
    /// The number of the callee's last segment in order, and the later ones that have arrived. `None` is its FIN.
    received: u32,
    early: BTreeMap<u32, Option<Rc<[u8]>>>,
    last_received_at: Time,
    is_counted: bool,
    has_caller_closed: bool,
}

impl Connection {
    /// The notice for a call that ends without a complete answer.
    fn notice_of(&self, call: &OpenCall, end: End, now: Time) -> Notice {
        let has_enough = end == End::Abandoned && now.since(self.last_received_at) <= HAS_ENOUGH_WITHIN;
        match call.head {
            // A client need not read the whole body.
            Some((answer, at)) if has_enough => Notice::Ended(call.id, End::Answered(answer), at),
            // Many protocols end with a message that gets no answer.
            _ if call.awaits == Awaited::AnyData && self.has_caller_closed => Notice::Ended(call.id, End::Void, now),
            _ => Notice::Ended(call.id, end, now),
        }
    }

    fn is_undecoded(&self) -> bool {
        self.decoder.undecoded().is_some() || self.decoder.protocol().is_none()
    }
}

/// Whether a segment of a TLS client has only records of the handshake, or an alert.
fn is_tls_overhead(mut bytes: &[u8]) -> bool {
    const CHANGE_CIPHER_SPEC: u8 = 20;
    const APPLICATION_DATA: u8 = 23;
    // TLS 1.3 disguises alerts and the end of the handshake as data. The latter follows a change of the cipher.
    const ALERT_BYTES: usize = 19;
    let mut previous = 0;
    while let &[kind @ CHANGE_CIPHER_SPEC..=APPLICATION_DATA, 3, _, high, low, ref rest @ ..] = bytes {
        let length = usize::from(u16::from_be_bytes([high, low]));
        if kind == APPLICATION_DATA && length != ALERT_BYTES && previous != CHANGE_CIPHER_SPEC {
            return false;
        }
        (previous, bytes) = (kind, rest.get(length..).unwrap_or_default());
    }
    bytes.is_empty()
}

/// Follows all connections between machines.
#[derive(Clone, Default)]
pub(super) struct Calls {
    connections: BTreeMap<u64, Box<Connection>>,
    /// The ports whose last connection has used IPv6.
    ipv6_ports: BTreeSet<(NodeId, u16)>,
    routes: Routes,
    last_id: CallId,
    pub(super) notices: Vec<Notice>,
}

impl Calls {
    /// The measurement begins, so the open connections count when they are used again.
    pub(super) fn start(&mut self) {
        self.connections.values_mut().for_each(|connection| connection.is_counted = false);
    }

    pub(super) fn on_segment(&mut self, now: Time, nodes: [NodeId; 2], is_departure: bool, segment: &Segment) {
        let Some(link) = segment.link() else { return };
        let Some(mut connection) = self.connections.remove(&link.connection) else {
            if let (&Segment::Open { ports: [_, port], way, .. }, true) = (segment, is_departure) {
                let is_ipv6 = way.is_of_version_6();
                let mut connection = Connection { nodes, port, is_ipv6, opened_at: now, ..Connection::default() };
                self.begin(&mut connection, Awaited::Handshake, None, now);
                self.connections.insert(link.connection, Box::new(connection));
            }
            return;
        };
        let has_data = matches!(segment, Segment::Data { bytes, .. } if !bytes.0.is_empty());
        match (link.is_back, is_departure) {
            // A late copy of a SYN gets answers that belong to no socket of the caller.
            _ if connection.token.is_some_and(|token| token != link.token) => {}
            (false, true) => self.on_sent(&mut connection, now, segment),
            (true, false) => self.on_received(&mut connection, now, segment),
            (false, false) if has_data => {
                self.notices.extend(connection.calls.iter().map(|it| Notice::Delivered(it.id)));
            }
            (true, true) if has_data && connection.calls.len() == 1 => {
                self.notices.push(Notice::Answering(connection.calls[0].id));
            }
            _ => {}
        }
        if !(connection.has_caller_closed && connection.calls.is_empty()) {
            self.connections.insert(link.connection, connection);
        }
    }

    /// Ends the calls of these callers, and forgets their connections.
    pub(super) fn abandon(&mut self, now: Time, is_meant: &dyn Fn(NodeId) -> bool) {
        for (id, mut connection) in std::mem::take(&mut self.connections) {
            if is_meant(connection.nodes[0]) {
                self.close(&mut connection, End::Abandoned, now);
            } else {
                self.connections.insert(id, connection);
            }
        }
    }

    fn begin(&mut self, connection: &mut Connection, awaits: Awaited, call: Option<Call>, now: Time) {
        let nodes = connection.nodes;
        if connection.token.is_some() && !std::mem::replace(&mut connection.is_counted, true) {
            self.notices.push(Notice::Connection(nodes));
        }
        let sent = connection.unassigned_since.take().unwrap_or(now);
        let has_waited = connection.accepted_at.take().is_some_and(|at| sent.since(at) <= WAITED_FOR_HANDSHAKE);
        let at = if has_waited { connection.opened_at } else { sent };
        self.last_id += 1;
        connection.calls.push_back(OpenCall { id: self.last_id, awaits, head: None });
        self.notices.push(Notice::Began { id: self.last_id, nodes, call, at });
    }

    fn end(&mut self, connection: &mut Connection, awaited: Awaited, end: End, now: Time) {
        let index = connection.calls.iter().position(|call| call.awaits == awaited);
        if let Some(call) = index.and_then(|index| connection.calls.remove(index)) {
            self.notices.push(Notice::Ended(call.id, end, now));
        }
    }

    fn end_all(&mut self, connection: &mut Connection, end: End, now: Time) {
        for call in std::mem::take(&mut connection.calls) {
            self.notices.push(connection.notice_of(&call, end, now));
        }
    }

    fn close(&mut self, connection: &mut Connection, end: End, now: Time) {
        self.end_all(connection, end, now);
        connection.has_caller_closed = true;
    }

    fn on_sent(&mut self, connection: &mut Connection, now: Time, segment: &Segment) {
        let (last_number, last_at) = connection.last_sent;
        match segment {
            Segment::Data { number, bytes, .. } if *number > last_number && !bytes.0.is_empty() => {
                connection.last_sent = (*number, now);
                self.read_requests(connection, &bytes.0, now);
                if connection.decoder.undecoded() == Some(Undecoded::Tls) && is_tls_overhead(&bytes.0) {
                    (connection.last_sent.1, connection.unassigned_since) = (last_at, None);
                    if last_number == 0 {
                        self.begin(connection, Awaited::Handshake, None, now);
                    }
                } else if connection.is_undecoded() {
                    if now.since(last_at) >= PAUSE {
                        self.end(connection, Awaited::AnyData, End::Void, now);
                    }
                    self.begin_burst(connection, now);
                }
            }
            Segment::End { .. } if connection.has_caller_closed || now.since(last_at) <= HALF_CLOSE_WITHIN => {
                connection.has_caller_closed = true;
            }
            Segment::End { .. } | Segment::Reset { .. } => self.close(connection, End::Abandoned, now),
            _ => {}
        }
    }

    fn begin_burst(&mut self, connection: &mut Connection, now: Time) {
        if connection.calls.is_empty() && connection.unassigned_since.is_some() {
            let call = Call::opaque(connection.port);
            self.begin(connection, Awaited::AnyData, Some(call), now);
        }
        connection.unassigned_since = None;
    }

    fn read_requests(&mut self, connection: &mut Connection, bytes: &[u8], now: Time) {
        // Frames that are no requests, such as the pings of HTTP/2, must not make the next request seem older.
        connection.unassigned_since = Some(now);
        let mut requests: Vec<wire::Request> = Vec::new();
        for message in connection.decoder.push(Side::Client, bytes) {
            if let Message::Request(request) = message {
                requests.pop_if(|earlier| earlier.id == request.id);
                requests.push(request);
            }
        }
        let Some(protocol) = connection.decoder.protocol() else { return };
        if protocol == Protocol::Http2 {
            self.end_cancelled(connection, now);
        }
        let is_http = matches!(protocol, Protocol::Http1 | Protocol::Http2);
        for request in requests.iter().filter(|request| request.is_complete || is_http) {
            let call = connection.tracker.request(request, protocol, &mut self.routes);
            if Some(request.id) > connection.last_request {
                connection.last_request = Some(request.id);
                self.end(connection, Awaited::AnyData, End::Void, now);
                self.begin(connection, Awaited::Response(request.id), Some(call), now);
            }
        }
    }

    fn end_cancelled(&mut self, connection: &mut Connection, now: Time) {
        for call in std::mem::take(&mut connection.calls) {
            match call.awaits {
                Awaited::Response(id) if connection.decoder.is_cancelled(id) => {
                    self.notices.push(connection.notice_of(&call, End::Abandoned, now));
                }
                _ => connection.calls.push_back(call),
            }
        }
    }

    fn on_received(&mut self, connection: &mut Connection, now: Time, segment: &Segment) {
        let is_patient = connection.token.is_some() || now.since(connection.opened_at) < UNREACHABLE_AFTER;
        match segment {
            Segment::HostUnreachable { .. } if is_patient => return,
            // The client ignores a reset that has overtaken data.
            Segment::Reset { number, .. } if connection.token.is_some() && connection.received + 1 < *number => return,
            Segment::Reset { .. } | Segment::HostUnreachable { .. } => return self.on_reset(connection, now),
            _ => {}
        }
        if connection.token.is_none() {
            (connection.token, connection.accepted_at) = (segment.link().map(|link| link.token), Some(now));
            self.end(connection, Awaited::Handshake, End::Void, now);
            let address = (connection.nodes[1], connection.port);
            if connection.is_ipv6 {
                self.ipv6_ports.insert(address);
            } else {
                self.ipv6_ports.remove(&address);
            }
        }
        let (number, content) = match segment {
            Segment::Data { number, bytes, .. } if !bytes.0.is_empty() => (*number, Some(Rc::clone(&bytes.0))),
            Segment::End { number, .. } => (*number, None),
            _ => return,
        };
        if number > connection.received {
            connection.early.insert(number, content);
        }
        while let Some(content) = connection.early.remove(&(connection.received + 1)) {
            connection.received += 1;
            connection.last_received_at = now;
            match content {
                Some(bytes) => self.read_responses(connection, &bytes, now),
                None => self.on_server_close(connection, now),
            }
        }
    }

    fn on_reset(&mut self, connection: &mut Connection, now: Time) {
        if connection.token.is_some() {
            self.note_reset(connection);
        } else if connection.is_ipv6 == self.ipv6_ports.contains(&(connection.nodes[1], connection.port)) {
            self.notices.push(Notice::Connection(connection.nodes));
        } else {
            // A client tries both addresses of a name such as `localhost`. Only the one that usually works counts.
            self.end(connection, Awaited::Handshake, End::Void, now);
        }
        self.close(connection, End::Broken, now);
    }

    fn note_reset(&mut self, connection: &mut Connection) {
        if std::mem::take(&mut connection.is_counted) && !connection.has_caller_closed {
            self.notices.push(Notice::Reset(connection.nodes));
        }
    }

    fn on_server_close(&mut self, connection: &mut Connection, now: Time) {
        if let Some(Message::Response(response)) = connection.decoder.close() {
            self.read_response(connection, &response, now);
        }
        if !connection.calls.is_empty() {
            self.note_reset(connection);
            self.end_all(connection, End::Broken, now);
        }
    }

    fn read_responses(&mut self, connection: &mut Connection, bytes: &[u8], now: Time) {
        for message in connection.decoder.push(Side::Server, bytes) {
            if let Message::Response(response) = message {
                self.read_response(connection, &response, now);
            }
        }
        if let Some(call) = connection.calls.front()
            && let Some((answer, at)) = call.head
            && at == now
            && bytes.windows(EVENT_STREAM.len()).any(|it| it == EVENT_STREAM)
        {
            let awaited = call.awaits;
            self.end(connection, awaited, End::Answered(answer), now);
        }
        if connection.is_undecoded() {
            self.end(connection, Awaited::Handshake, End::Void, now);
            self.begin_burst(connection, now);
            let ends = connection.calls.drain(..).map(|call| Notice::Ended(call.id, End::Answered(Answer::Ok), now));
            self.notices.extend(ends);
        }
    }

    fn read_response(&mut self, connection: &mut Connection, response: &Response, now: Time) {
        let Some(awaited) = response.request.map(Awaited::Response) else { return };
        if response.is_complete {
            let answer = connection.tracker.reply(response).map_or(Answer::Ok, |reply| reply.answer);
            self.end(connection, awaited, End::Answered(answer), now);
        } else if let Some(&Status::Http(status @ 200..)) = response.outcomes.first().map(|it| &it.status)
            && let Some(call) = connection.calls.iter_mut().find(|call| call.awaits == awaited)
        {
            call.head.get_or_insert((Answer::Http(status), now));
        }
    }
}

#[cfg(test)]
mod tests;
