//! Decodes the data of a connection, and reports when each call begins and ends.

use std::rc::Rc;
use std::sync::Arc;

use seedstorm_base::time::Span;
use seedstorm_wire::{Answer, Call, CallKind, Message, Protocol, Reply, Request, Response, Side, Undecoded};

use super::{Proxy, Timer};
use crate::connection::{Connection, Gate, Mode, OpenCall, Piece};
use crate::endpoint::Item;
use crate::http::{LONGEST_HEAD, announces_close};
use crate::notice::{CallId, Notice, Origin, SeenCall};

/// A client that sends nothing for this long has sent all that it can. It is longer than a delayed acknowledgement.
pub(super) const PAUSE: Span = Span::ms(50);

fn is_http(connection: &Connection) -> bool {
    matches!(connection.decoder.protocol(), Some(Protocol::Http1 | Protocol::Http2))
}

fn opaque_reply() -> Reply {
    Reply { answer: Answer::Ok, ..Reply::default() }
}

impl Proxy {
    /// Takes the data of the client's segments from the number `first` on.
    pub(super) fn read_requests(&mut self, connection: &mut Connection, first: u32, data: Vec<Rc<[u8]>>) {
        let (start, pause) = (connection.requests.length, self.now.since(connection.requests.last_at));
        let mut requests: Vec<Request> = Vec::new();
        for (number, bytes) in (first..).zip(data) {
            for message in connection.decoder.push(Side::Client, &bytes) {
                if let Message::Request(request) = message {
                    requests.pop_if(|earlier| earlier.id == request.id);
                    requests.push(request);
                }
            }
            let piece = Piece { start: connection.requests.length, number, bytes };
            connection.requests.length = piece.end();
            connection.requests.pieces.push_back(piece);
        }
        connection.requests.last_at = self.now;
        self.note_protocol(connection);
        self.step_if_http(connection);
        if requests.is_empty() && connection.decoder.undecoded().is_some() {
            self.read_burst(connection, start, pause);
        }
        for request in requests {
            self.read_request(connection, request);
        }
        if connection.is_gated() {
            self.cancel_timer(connection.id(), Timer::Accept);
            if connection.requests.reported >= connection.requests.length {
                self.cancel_timer(connection.id(), Timer::Report);
            } else if connection.requests.reported >= start {
                self.set_timer(connection.id(), Timer::Report, PAUSE);
            }
        }
    }

    fn note_protocol(&mut self, connection: &Connection) {
        if connection.is_http1() || !connection.may_be_http1() {
            *self.serves_http.entry(connection.address()).or_default() |= connection.is_http1();
        }
        let Connection { caller, callee, ports: [_, port], .. } = *connection;
        // Each test may start a server on another port. Test runners and browsers have protocols of their own.
        let port = if caller == callee { 0 } else { port };
        if let Some(why) = connection.decoder.undecoded().filter(|&why| caller != callee || why == Undecoded::Tls)
            && self.undecoded.insert((caller, callee, port))
        {
            let protocol = connection.decoder.protocol();
            self.notices.push(Notice::Undecoded { caller, callee, port, why, protocol });
        }
    }

    fn read_burst(&mut self, connection: &mut Connection, start: u64, pause: Span) {
        if connection.calls.back().is_some_and(|call| call.request.is_none()) {
            if pause < PAUSE {
                return;
            }
            // The earlier burst has needed no reply.
            self.answer(connection, connection.calls.len() - 1, opaque_reply(), false);
        }
        let (call, end) = (Call::opaque(connection.ports[1]), connection.requests.length);
        self.begin_call(connection, call, None, (start, Some(end)));
    }

    fn read_request(&mut self, connection: &mut Connection, request: Request) {
        if request.is_complete {
            connection.requests.complete = request.range.end;
        }
        if Some(request.id) <= connection.requests.last_id {
            if request.is_complete {
                connection.requests.reported = request.range.end;
                if let Some(call) = connection.calls.iter_mut().rfind(|call| call.request == Some(request.id)) {
                    call.end = Some(request.range.end);
                    // The tracker needs the body. The call keeps the shape under which it was reported.
                    if let Some(protocol) = call.seen.call.protocol.filter(|_| !call.is_answered) {
                        _ = connection.tracker.request(&request, protocol, &mut self.routes);
                    }
                }
            }
        } else if request.is_complete || is_http(connection) && !connection.is_gated() {
            self.report_request(connection, &request);
        } else if connection.is_gated() {
            // The body may say what the request does, as in GraphQL.
            connection.requests.unreported = Some(request);
        }
    }

    /// A test has sent only a part of a request, and may wait for the server.
    pub(super) fn report_incomplete(&mut self, connection: &mut Connection) {
        match connection.requests.unreported.take() {
            Some(request) if connection.is_gated() => self.report_request(connection, &request),
            _ => connection.requests.reported = connection.requests.length,
        }
    }

    fn report_request(&mut self, connection: &mut Connection, request: &Request) {
        let Some(protocol) = connection.decoder.protocol() else { return };
        let end = request.is_complete.then_some(request.range.end);
        connection.requests.unreported = None;
        connection.requests.last_id = Some(request.id);
        connection.requests.reported = end.unwrap_or(u64::MAX);
        let mut call = connection.tracker.request(request, protocol, &mut self.routes);
        self.hide_secrets(&mut call.shape);
        self.begin_call(connection, call, Some(request.id), (request.range.start, end));
    }

    pub(super) fn hide_secrets(&self, shape: &mut Arc<str>) {
        if let Some(masked) = self.mask.as_ref().and_then(|mask| mask(shape)) {
            *shape = masked.into();
        }
    }

    fn begin_call(
        &mut self,
        connection: &mut Connection,
        call: Call,
        request: Option<u64>,
        (start, end): (u64, Option<u64>),
    ) {
        connection.has_worked |= call.kind != CallKind::Setup;
        connection.is_subscriber |= call.kind == CallKind::Subscribe;
        let Connection { caller, callee, origin, .. } = *connection;
        let serves_request = origin == Origin::Program && self.serves_request(connection);
        let id = CallId(self.next_call);
        let seen = SeenCall { id, caller, callee, call, origin, connection: connection.id(), serves_request };
        self.next_call += 1;
        let gate = if connection.is_gated() { Gate::Waiting } else { Gate::Free };
        connection.calls.push_back(OpenCall {
            seen: seen.clone(),
            request,
            start,
            end,
            gate,
            has_reply: false,
            is_answered: false,
            is_dialogue: false,
            is_awaited: false,
        });
        if gate == Gate::Waiting {
            self.notices.push(Notice::Waiting(seen));
            self.begin_waiting(connection);
        } else {
            self.ask(connection, connection.calls.len() - 1);
        }
    }

    pub(super) fn ask(&mut self, connection: &mut Connection, index: usize) {
        self.active_at = self.now;
        self.notices.push(Notice::Asked(connection.calls[index].seen.clone()));
        self.strike_request(connection, index);
        self.delay_if_write(connection, index);
    }

    /// Takes data of the server. If a fault strikes one of its replies, all of it is lost.
    pub(super) fn read_replies(&mut self, connection: &mut Connection, data: &[Rc<[u8]>]) {
        let mut responses = Vec::new();
        for bytes in data {
            for message in connection.decoder.push(Side::Server, bytes) {
                if let Message::Response(response) = message {
                    responses.push(response);
                }
            }
            if connection.is_gated() && connection.keep_alive.head.len() < LONGEST_HEAD {
                connection.keep_alive.head.extend_from_slice(bytes);
            }
            connection.replies.length += bytes.len() as u64;
            self.queue_reply(connection, Item::Data(Rc::clone(bytes)));
        }
        connection.replies.last_at = self.now;
        connection.keep_alive.first_segment = None;
        self.note_protocol(connection);
        let mut is_lost = self.has_outage(connection);
        for index in replying_calls(connection, &responses) {
            if !std::mem::replace(&mut connection.calls[index].has_reply, true) && !is_lost {
                is_lost = self.strike_reply(connection, index);
            }
        }
        if is_lost {
            self.cut(connection);
        }
        for response in responses.iter().filter(|response| response.is_complete) {
            self.read_response(connection, response);
        }
        while connection.decoder.undecoded().is_some()
            && let Some(index) = connection.calls.iter().position(OpenCall::is_active)
        {
            self.answer(connection, index, opaque_reply(), connection.mode == Mode::Cut);
        }
    }

    /// The server's FIN ends a response that has no length.
    pub(super) fn read_end_of_replies(&mut self, connection: &mut Connection) {
        if let Some(Message::Response(response)) = connection.decoder.close() {
            self.read_response(connection, &response);
        }
    }

    fn read_response(&mut self, connection: &mut Connection, response: &Response) {
        let mut reply = connection.tracker.reply(response);
        for write in reply.iter_mut().flat_map(|reply| &mut reply.writes) {
            self.hide_secrets(&mut write.shape);
        }
        for text in reply.iter_mut().flat_map(|reply| reply.body.iter_mut().chain(&mut reply.long_shape)) {
            self.hide_secrets(text);
        }
        let Some(index) = connection.index_of_request(response.request) else { return };
        if connection.is_gated() {
            let start = connection.calls[index].start;
            let request = connection.requests.between(start, start + LONGEST_HEAD as u64);
            let head = std::mem::take(&mut connection.keep_alive.head);
            connection.keep_alive.is_closing = announces_close(&head) || announces_close(&request);
        }
        // Only HTTP clients read a reply after their FIN.
        let has_left = connection.is_caller_gone || connection.client.has_sent_end && !is_http(connection);
        self.answer(connection, index, reply.unwrap_or_else(opaque_reply), has_left || connection.mode == Mode::Cut);
    }

    pub(super) fn answer(&mut self, connection: &mut Connection, index: usize, reply: Reply, is_lost: bool) {
        let call = &mut connection.calls[index];
        call.is_answered = true;
        let seen = call.seen.clone();
        if call.gate != Gate::Admitted {
            connection.calls.remove(index);
        }
        if seen.origin != Origin::Program {
            connection.client.has_sent_end = true;
            self.on_end_of_copy(seen.id);
        }
        self.active_at = self.now;
        self.notices.push(Notice::Answered { seen, reply, is_lost });
    }

    /// Ends these calls without a reply.
    pub(super) fn fail_calls(&mut self, connection: &mut Connection, is_meant: fn(&OpenCall) -> bool) {
        while let Some(index) = connection.calls.iter().position(|call| !call.is_answered && is_meant(call)) {
            self.answer(connection, index, Reply::default(), false);
        }
    }
}

/// The indices of the calls whose replies have bytes in the server's latest data, which has given these responses.
fn replying_calls(connection: &mut Connection, responses: &[Response]) -> Vec<usize> {
    let (mut indices, mut next) = (Vec::new(), 0);
    for response in responses {
        if response.is_complete {
            connection.replies.complete = response.range.end;
        }
        let Some(index) = connection.index_of_request(response.request) else { continue };
        if response.is_complete || is_http(connection) {
            indices.push(index);
            next = index + usize::from(response.is_complete);
        } else {
            connection.calls[index].is_dialogue = true;
        }
    }
    // Further bytes begin the reply to the oldest call, except in HTTP/2, which answers in any order.
    let is_ordered = connection.decoder.protocol() != Some(Protocol::Http2) || connection.decoder.undecoded().is_some();
    if is_ordered && connection.replies.complete < connection.replies.length {
        let oldest = connection.calls.iter().enumerate().skip(next).find(|(_, call)| call.is_active());
        let is_delivered = |call: &OpenCall| call.end.is_some_and(|end| end <= connection.requests.forwarded);
        indices.extend(oldest.filter(|(_, call)| is_delivered(call) && !call.is_dialogue).map(|(index, _)| index));
    }
    indices
}
