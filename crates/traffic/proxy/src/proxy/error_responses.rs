//! Answers an HTTP/1 request with an error in place of its server, and then closes the connection.
//!
//! The proxy takes the connection over at the head of the request, and discards all that the server sends from then on.
//! It sends the error when the request is complete and a sign of the server has crossed the network: the head of the
//! real response, or else the acknowledgement of a FIN that the server gets instead of the request. So latency, loss
//! and partitions delay the error as they would delay a real response.

use std::rc::Rc;

use seedstorm_base::time::Span;
use seedstorm_machine::segment::Segment;
use seedstorm_model::fault::request::RequestAction;
use seedstorm_wire::{Answer, Message, Reply, Side};

use super::relay::DRAIN_WITHIN;
use super::{Proxy, Timer};
use crate::connection::{Connection, ErrorResponse, Mode, Upstream};
use crate::endpoint::{Item, State};
use crate::http::{CONTINUE, LONGEST_HEAD, error_response, expects_continue};

/// When the FIN is first sent again, as on Linux. The wait doubles each time.
const RESEND_AFTER: Span = Span::ms(200);
/// After this many FINs without an answer, the client gets its error anyway.
const MOST_FINS: u32 = 9;

impl Proxy {
    /// The fault with this index has struck the oldest call of a connection.
    pub(super) fn begin_error(&mut self, connection: &mut Connection, fault: usize) {
        let (fault, call) = (&self.faults[fault].fault, &connection.calls[0]);
        let Some(status) = fault.error_status() else { return };
        let head = connection.requests.between(call.start, call.start + LONGEST_HEAD as u64);
        connection.mode = Mode::Answering;
        connection.error = ErrorResponse {
            status,
            unsent: Some(error_response(&head, status, fault.retry_after).as_bytes().into()),
            upstream: if fault.action == RequestAction::Error { Upstream::Bypassed } else { Upstream::Working },
            request_end: call.end,
            has_partial_head: connection.requests.forwarded > call.start,
            passed: connection.server.next_out..connection.client.after_highest(),
            fins: 0,
        };
        if call.end.is_none() && expects_continue(&head) {
            self.queue_reply(connection, Item::Data(CONTINUE.into()));
        }
    }

    /// Takes what the server has sent since the strike.
    pub(super) fn discard_replies(&mut self, connection: &mut Connection, data: &[Rc<[u8]>], close: Option<Item>) {
        let before = connection.error.upstream;
        if matches!(before, Upstream::Bypassed | Upstream::Done) {
            return;
        }
        for bytes in data {
            for message in connection.decoder.push(Side::Server, bytes) {
                if let Message::Response(response) = message {
                    connection.error.upstream = if response.is_complete { Upstream::Done } else { Upstream::Replying };
                }
            }
            if !connection.is_http1() {
                connection.error.upstream = Upstream::Done;
            }
        }
        if let Some(close) = close {
            // A server that has failed without a response has none to replace.
            if std::mem::replace(&mut connection.error.upstream, Upstream::Done) == Upstream::Working {
                connection.error.unsent = None;
                self.queue_reply(connection, close);
            }
        } else if (before, connection.error.upstream) == (Upstream::Working, Upstream::Replying) {
            self.set_timer(connection.id(), Timer::Upstream, DRAIN_WITHIN);
        }
    }

    /// Sends the server its part, and the client its error once that is due.
    pub(super) fn advance_error(&mut self, connection: &mut Connection) {
        let Connection { error, calls, .. } = connection;
        error.request_end = error.request_end.or(calls.front().and_then(|call| call.end));
        let is_complete = error.request_end.is_some() || connection.client.has_sent_end || !connection.is_http1();
        match connection.error.upstream {
            Upstream::Working | Upstream::Replying => self.forward_requests(connection),
            Upstream::Bypassed if is_complete && connection.error.fins == 0 => self.send_fin(connection),
            Upstream::Done if is_complete && !connection.server.has_got_end => {
                self.forward_requests(connection);
                let end = if connection.server.has_got_end { None } else { connection.server.send(Item::End) };
                self.inject(connection, end);
            }
            Upstream::Bypassed | Upstream::Done => {}
        }
        let Connection { error, server, .. } = connection;
        if error.upstream == Upstream::Bypassed && (!server.exists() || server.acknowledged > error.passed.start) {
            error.upstream = Upstream::Done;
            if error.has_partial_head {
                server.state = State::Closed;
            }
        }
        let is_due = is_complete && matches!(error.upstream, Upstream::Replying | Upstream::Done);
        if let Some(response) = error.unsent.take_if(|_| is_due) {
            let reply = Reply { answer: Answer::Http(error.status), ..Reply::default() };
            self.queue_reply(connection, Item::Data(response));
            self.queue_reply(connection, Item::End);
            self.answer(connection, 0, reply, connection.is_caller_gone);
        }
        if connection.error.unsent.is_none() {
            self.fail_calls(connection, |_| true);
        }
    }

    /// Ends the stream to the server where the request would have begun.
    fn send_fin(&mut self, connection: &mut Connection) {
        let Connection { error, server, .. } = connection;
        if !server.exists() {
            return;
        }
        (server.state, server.has_got_end) = (State::Open, true);
        let (link, progress, wait) = (server.link, server.progress(), RESEND_AFTER.times(1 << error.fins));
        error.fins += 1;
        // Some servers execute a head that a FIN has cut short.
        self.inject(connection, connection.error.has_partial_head.then_some(Segment::Reset { link, number: 0 }));
        // Segments that have overtaken the head wait in the server's socket. A FIN with the same number replaces each.
        for number in connection.error.passed.clone().rev() {
            self.inject(connection, Some(Segment::End { link, number, progress }));
        }
        self.set_timer(connection.id(), Timer::Upstream, wait);
    }

    /// The server has not acknowledged the FIN in time, or has not finished its response.
    pub(super) fn on_slow_upstream(&mut self, connection: &mut Connection) {
        match connection.error.upstream {
            Upstream::Working | Upstream::Done => {}
            Upstream::Bypassed if connection.error.fins < MOST_FINS => self.send_fin(connection),
            Upstream::Replying if connection.error.unsent.is_some() && !connection.is_caller_gone => {
                self.set_timer(connection.id(), Timer::Upstream, DRAIN_WITHIN);
            }
            Upstream::Bypassed | Upstream::Replying => {
                connection.error.upstream = Upstream::Done;
                let reset = connection.server.send(Item::Reset);
                self.inject(connection, reset);
            }
        }
    }
}
