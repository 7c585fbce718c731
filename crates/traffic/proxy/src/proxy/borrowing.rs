//! Takes an SQL connection away from a service, in order to read rows without a password. The run must end afterwards.

use std::rc::Rc;
use std::sync::Arc;

use seedstorm_base::ids::NodeSet;
use seedstorm_base::time::Time;
use seedstorm_machine::segment::{Link, Segment};
use seedstorm_wire::{CallKind, Message, Protocol, Response, Side, Value};

use super::Proxy;
use crate::connection::{Connection, Mode};
use crate::endpoint::{Item, State};
use crate::notice::Notice;

impl Proxy {
    /// Takes the idle connection between these callers and callees that was used last. Returns whether there is one.
    /// Otherwise it takes the next one on which a caller sends a statement, which then never arrives.
    pub fn borrow(&mut self, ends: [NodeSet; 2], now: Time) -> bool {
        self.set_time(now);
        self.wanted = Some(ends);
        let idle = self.connections.values().filter(|it| it.has_worked && self.may_borrow(it));
        let Some(id) = idle.max_by_key(|it| it.requests.last_at).map(|it| it.id()) else { return false };
        self.update(id, &mut Self::take);
        true
    }

    /// Takes the next connection on which a caller sends a statement that names this table. The settings of its
    /// transaction may be needed to see any row.
    pub fn borrow_before(&mut self, ends: [NodeSet; 2], table: Arc<str>) {
        (self.wanted, self.wanted_table) = (Some(ends), table);
    }

    /// Sends a query on the borrowed connection. The reply is a [`Notice::Rows`].
    pub fn query(&mut self, sql: &str, now: Time) {
        self.set_time(now);
        let Some(id) = self.borrowed else { return };
        self.update(id, &mut |proxy, connection| {
            let segment = connection.decoder.query(sql).and_then(|it| connection.server.send(Item::Data(it.into())));
            proxy.notices.extend(segment.is_none().then_some(Notice::Rows(None)));
            proxy.inject(connection, segment);
        });
    }

    fn may_borrow(&self, connection: &Connection) -> bool {
        let Connection { caller, callee, client, server, requests, decoder, .. } = connection;
        self.wanted.as_ref().is_some_and(|[callers, callees]| callers.contains(*caller) && callees.contains(*callee))
            && matches!(decoder.protocol(), Some(Protocol::Postgres | Protocol::Mysql))
            && matches!(connection.mode, Mode::Watching | Mode::Relaying)
            && [client, server].iter().all(|half| half.state == State::Open && !half.has_sent_end)
            && connection.calls.is_empty()
            && requests.forwarded == requests.length
            && decoder.undecoded().is_none()
            && !connection.is_caller_gone
    }

    fn take(&mut self, connection: &mut Connection) {
        connection.take_over();
        (connection.mode, self.wanted, self.borrowed) = (Mode::Borrowed, None, Some(connection.id()));
        self.notices.extend(connection.decoder.protocol().map(Notice::Borrowed));
    }

    /// Takes a connection if the client's new data is a statement. By then the client has selected its database.
    pub(super) fn borrow_at_statement(&mut self, connection: &mut Connection, data: &[Rc<[u8]>]) -> bool {
        let Some(protocol) = connection.decoder.protocol().filter(|_| self.may_borrow(connection)) else {
            return false;
        };
        let (mut tracker, mut routes) = (connection.tracker.clone(), self.routes.clone());
        let is_statement = |message: &Message| match message {
            Message::Request(request) => {
                let call = tracker.request(request, protocol, &mut routes);
                call.kind != CallKind::Setup && call.shape.contains(&*self.wanted_table)
            }
            Message::Response(_) => false,
        };
        let is_taken = connection.decoder.clone().push(Side::Client, &data.concat()).iter().any(is_statement);
        if is_taken {
            self.take(connection);
        }
        is_taken
    }

    pub(super) fn receive_rows(&mut self, connection: &mut Connection, link: Link, segment: &Segment) {
        if !link.is_back {
            return;
        }
        let (data, close) = connection.server.receive(segment);
        for message in connection.decoder.push(Side::Server, &data.concat()) {
            if let Message::Response(response @ Response { request: Some(_), is_complete: true, .. }) = message {
                let rows =
                    Some(response).filter(|it| !it.is_error()).map(|mut it| it.outcomes.pop().unwrap_or_default().rows);
                let texts = |row: Vec<Value>| row.into_iter().map(|value| self.masked(value)).collect();
                let rows = rows.map(|rows| rows.into_iter().map(texts).collect());
                self.notices.push(Notice::Rows(rows));
            }
        }
        if close.is_some() || connection.decoder.undecoded().is_some() {
            self.notices.push(Notice::Rows(None));
        }
    }

    fn masked(&self, value: Value) -> Option<String> {
        let mut text = Arc::from(value.into_text()?);
        self.hide_secrets(&mut text);
        Some(text.to_string())
    }
}
