//! Follows the packets of all connections, and makes entries of their requests.
//!
//! Bytes are decoded when they are first sent, so that a request is known even if it never arrives. A message has
//! arrived once its last segment and all before it have.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::content_hash;
use seedstorm_base::shorten::clipped;
use seedstorm_base::time::{Span, Time};
use seedstorm_model::process::capture::{Packet, PacketContent};
use seedstorm_wire::{self as wire, CallTracker, Message, Protocol, Routes, Side, Undecoded};

use crate::credentials::Credentials;
use crate::entry::{Ending, Entry, Exchange, Kind, Purpose, Response};
use crate::text::{LONGEST, dump, is_text};
use crate::timeline::{EntryId, Timeline};

/// How many connections that have ended are still followed, since a response may come late.
const MOST_ENDED: usize = 10_000;

/// A client that closes its side within this time of a request only says that it sends no more.
const HALF_CLOSE: Span = Span::us(100);

/// Binary protocols have their length, flags and sequence number within this many bytes.
const HEADER: usize = 8;

/// What all connections have shown so far.
#[derive(Default)]
pub(crate) struct Known {
    routes: Routes,
    pub(crate) credentials: Credentials,
    /// When an SQL server has first answered a query that no program has sent.
    pub(crate) unasked_answer: Option<Time>,
}

/// One direction of a connection.
struct Direction {
    /// The number of the next new segment, and that of the first which has not arrived.
    sent: u32,
    arrived: u32,
    early: BTreeSet<u32>,
    /// The number of its FIN.
    end: Option<u32>,
    /// The entries whose messages are under way, each with its last segment.
    under_way: VecDeque<(u32, EntryId)>,
}

impl Default for Direction {
    /// The handshake has the number 0.
    fn default() -> Self {
        Self { sent: 1, arrived: 1, early: BTreeSet::new(), end: None, under_way: VecDeque::new() }
    }
}

#[derive(Default)]
struct Connection {
    id: u64,
    omits_data: bool,
    /// The client and the server, and their ports.
    nodes: [NodeId; 2],
    ports: [u16; 2],
    /// The names of their processes, if both are on one machine.
    processes: Option<[Arc<str>; 2]>,
    decoder: wire::Connection,
    tracker: CallTracker,
    directions: [Direction; 2],
    /// The entry of the connection itself, unless it has had requests and is still decoded.
    summary: Option<EntryId>,
    /// The requests whose responses have not arrived, by their numbers.
    open: BTreeMap<u64, EntryId>,
    /// The highest number of a request so far.
    last_request: Option<u64>,
    /// Whether the client has sent bytes since the last complete request.
    has_sent_more: bool,
    /// The requests whose responses have arrived after the client's FIN, each with the time of that. The client has
    /// read them, unless it answers with a reset.
    late: Vec<(EntryId, Time)>,
    is_accepted: bool,
    /// How it has ended for the client, if it has.
    ending: Option<Ending>,
}

fn exchange_of(timeline: &mut Timeline, id: EntryId) -> Option<&mut Exchange> {
    timeline.get(id)?.exchange.as_deref_mut()
}

pub(crate) fn new_entry(
    kind: Kind,
    (at, [from, peer]): (Time, [NodeId; 2]),
    (protocol, port): (&'static str, u16),
    processes: Option<[Arc<str>; 2]>,
    text: String,
) -> Entry {
    let exchange = Exchange { peer, processes, port, protocol, ..Exchange::default() };
    Entry { exchange: Some(Box::new(exchange)), ..Entry::new(kind, (at, Some(from)), text) }
}

/// The key, the table or the collection that a request is about.
fn resource_of<'a>(request: &'a wire::Request, call: &'a wire::Call) -> Option<&'a str> {
    let mut words = call.shape.split([' ', '(', '"', '`', ';']).filter(|word| !word.is_empty());
    match call.protocol? {
        Protocol::Redis => Some(&*request.operations.first()?.target).filter(|key| !key.is_empty()),
        Protocol::Http1 | Protocol::Http2 => words.nth(1)?.split("/#").next(),
        Protocol::Postgres | Protocol::Mysql => {
            words.find(|word| ["FROM", "INTO", "UPDATE"].iter().any(|it| it.eq_ignore_ascii_case(word)))?;
            words.next()
        }
    }
}

impl Connection {
    /// The entry of something that one side sends.
    fn entry(&self, kind: Kind, (at, side): (Time, Side), text: String) -> Entry {
        let (mut nodes, mut processes, is_from_server) = (self.nodes, self.processes.clone(), side == Side::Server);
        if is_from_server {
            nodes.reverse();
            processes.iter_mut().for_each(|names| names.reverse());
        }
        let protocol = self.decoder.protocol().filter(|_| kind == Kind::Request).map_or("TCP", Protocol::name);
        let mut entry = new_entry(kind, (at, nodes), (protocol, self.ports[1]), processes, text);
        if let Some(exchange) = &mut entry.exchange {
            (exchange.connection, exchange.is_from_server) = (self.id, is_from_server);
            exchange.is_one_way = is_from_server || kind == Kind::Data;
        }
        entry
    }

    fn add_summary(&mut self, at: Time, timeline: &mut Timeline) -> EntryId {
        let mut entry = self.entry(Kind::Connection, (at, Side::Client), format!("connect to port {}", self.ports[1]));
        entry.exchange.iter_mut().for_each(|exchange| exchange.arrived = self.is_accepted.then_some(at));
        *self.summary.insert(timeline.add(entry))
    }

    /// Whether these bytes of an SQL server answer something that its client has not sent.
    fn is_unasked_answer(&self, bytes: &[u8]) -> bool {
        let is_answer = match self.decoder.protocol() {
            // It also sends notifications and fatal errors, and answers a `Flush` before the request is complete.
            Some(Protocol::Postgres) => !matches!(bytes, [b'A' | b'E', ..]) && !self.has_sent_more,
            other => other == Some(Protocol::Mysql),
        };
        is_answer && self.open.is_empty() && self.last_request.is_some()
    }

    fn send_data(
        &mut self,
        (at, side): (Time, Side),
        (number, bytes): (u32, &[u8]),
        known: &mut Known,
        timeline: &mut Timeline,
    ) {
        if side == Side::Server && self.is_unasked_answer(bytes) {
            known.unasked_answer.get_or_insert(at);
        }
        self.has_sent_more |= side == Side::Client;
        let messages = self.decoder.push(side, bytes);
        if self.decoder.protocol() == Some(Protocol::Http1) {
            known.credentials.0.add_from_http(bytes);
        }
        // A short text may be too little to rule out the known protocols.
        let is_short_text = self.decoder.protocol().is_none() && is_text(bytes);
        let has_data = !self.omits_data && self.decoder.undecoded().map_or(is_short_text, |why| why != Undecoded::Tls);
        if messages.is_empty() {
            if self.decoder.undecoded().is_some() && self.summary.is_none() {
                self.add_summary(at, timeline);
            }
            if has_data {
                let mut entry = self.entry(Kind::Data, (at, side), dump(bytes));
                if let Some(Exchange { traffic, .. }) = entry.exchange.as_deref_mut() {
                    traffic.is_text = is_text(bytes);
                    traffic.payload = bytes.get(HEADER..).filter(|rest| rest.len() > HEADER / 2).map(content_hash);
                }
                self.directions[side as usize].under_way.push_back((number, timeline.add(entry)));
            }
        } else if let Some(id) = self.summary.take() {
            timeline.remove(id);
        }
        for message in messages {
            self.add(at, number, message, known, timeline);
        }
        let Some(entry) = self.summary.and_then(|id| timeline.get(id)) else { return };
        let Some(exchange) = &mut entry.exchange else { return };
        let protocol = match self.decoder.undecoded() {
            Some(Undecoded::Tls) => "TLS",
            Some(_) => "TCP",
            None => self.decoder.protocol().map_or("TCP", Protocol::name),
        };
        if exchange.bytes == [0; 2] || exchange.protocol != protocol {
            exchange.protocol = protocol;
            entry.text = format!("{protocol} connection to port {}", exchange.port);
        }
        exchange.bytes[side as usize] += bytes.len() as u64;
        exchange.traffic.is_text = has_data && is_text(bytes);
        if side == Side::Client {
            exchange.traffic.waits_since.get_or_insert(at);
        }
    }

    /// Adds a request, or more of one. Returns its entry, unless it has been answered.
    fn add_request(
        &mut self,
        at: Time,
        request: &wire::Request,
        known: &mut Known,
        timeline: &mut Timeline,
    ) -> Option<EntryId> {
        let is_new = !self.open.contains_key(&request.id);
        // A server may answer before the request is complete.
        if is_new && Some(request.id) <= self.last_request {
            return None;
        }
        self.last_request = self.last_request.max(Some(request.id));
        self.has_sent_more &= !request.is_complete;
        let protocol = self.decoder.protocol();
        if is_new {
            self.open.insert(request.id, timeline.add(self.entry(Kind::Request, (at, Side::Client), String::new())));
        }
        let id = self.open[&request.id];
        if let Some(Entry { text, exchange: Some(exchange), .. }) = timeline.get(id) {
            *text = clipped(known.credentials.hide_in_request(request.clone(), protocol).to_string(), LONGEST);
            (exchange.purpose, exchange.arrived) = (Purpose::of(&request.operations), None);
            if let Some(protocol) = protocol.filter(|_| is_new || request.is_complete) {
                let (call, meaning) =
                    (self.tracker.request(request, protocol, &mut known.routes), &mut exchange.meaning);
                (meaning.shape, meaning.kind) = (content_hash(&*call.shape), Some(call.kind));
                meaning.resource = resource_of(request, &call).map(content_hash);
            }
        }
        Some(id)
    }

    /// Adds a message that ends in the segment with this number.
    fn add(&mut self, at: Time, number: u32, message: Message, known: &mut Known, timeline: &mut Timeline) {
        let (side, id) = match message {
            Message::Request(request) => {
                let Some(id) = self.add_request(at, &request, known, timeline) else { return };
                (Side::Client, id)
            }
            Message::Response(ref response @ wire::Response { request: Some(request), is_complete, .. }) => {
                let Some(&id) = self.open.get(&request) else { return };
                if let Some(exchange) = exchange_of(timeline, id) {
                    let text = clipped(known.credentials.hide_in_response(response.clone()).to_string(), LONGEST);
                    let is_error = response.is_error();
                    if let Some(reply) = is_complete.then(|| self.tracker.reply(response)).flatten() {
                        (exchange.meaning.answer, exchange.meaning.is_empty) = (reply.answer, reply.is_empty);
                    }
                    exchange.response = Some(Response { sent: at, arrived: None, text, is_complete, is_error });
                }
                if is_complete {
                    self.open.remove(&request);
                }
                (Side::Server, id)
            }
            Message::Response(pushed) if pushed.is_complete => {
                let text = clipped(known.credentials.hide_in_response(pushed).to_string(), LONGEST);
                (Side::Server, timeline.add(self.entry(Kind::Request, (at, Side::Server), text)))
            }
            Message::Response(_) => return,
        };
        let under_way = &mut self.directions[side as usize].under_way;
        // Only the last part of a message counts.
        if under_way.back().is_some_and(|&(_, last)| last == id) {
            under_way.pop_back();
        }
        under_way.push_back((number, id));
    }

    fn send(&mut self, (at, side): (Time, Side), content: &PacketContent, known: &mut Known, timeline: &mut Timeline) {
        let direction = &mut self.directions[side as usize];
        match *content {
            PacketContent::Data(number, ref bytes) if number == direction.sent => {
                direction.sent += 1;
                self.send_data((at, side), (number, bytes), known, timeline);
                // The client has not read the end of the connection yet, and can get no answer.
                if (side, self.ending) == (Side::Client, Some(Ending::ClosedByServer)) {
                    self.end(at, Ending::ClosedByServer, timeline);
                }
            }
            PacketContent::End(number) if direction.end.is_none() => {
                direction.end = Some(number);
                if side == Side::Client {
                    return self.end(at, Ending::ClosedByClient, timeline);
                }
                if let Some(message) = self.decoder.close() {
                    self.add(at, number, message, known, timeline);
                }
            }
            PacketContent::Reset if side == Side::Client => {
                for (id, closed) in self.late.drain(..) {
                    exchange_of(timeline, id)
                        .into_iter()
                        .for_each(|it| it.ending = Some((closed, Ending::ClosedByClient)));
                }
                self.end(at, Ending::ClosedByClient, timeline);
            }
            _ => {}
        }
    }

    /// `side` has sent the packet.
    fn receive(&mut self, (at, side): (Time, Side), content: &PacketContent, timeline: &mut Timeline) {
        let ending = match (side, content) {
            (Side::Server, PacketContent::Reset) => {
                Some(if self.is_accepted { Ending::Reset } else { Ending::Refused })
            }
            (Side::Server, PacketContent::HostUnreachable) => Some(Ending::Unreachable),
            _ => None,
        };
        if let Some(ending) = ending {
            return self.end(at, ending, timeline);
        }
        if side == Side::Server && !std::mem::replace(&mut self.is_accepted, true) {
            self.summary.and_then(|id| exchange_of(timeline, id)).into_iter().for_each(|it| it.arrived = Some(at));
        }
        let (PacketContent::Data(number, _) | PacketContent::End(number)) = *content else { return };
        if let (Side::Server, PacketContent::Data(..)) = (side, content)
            && let Some(Exchange { traffic, ending: None, .. }) = self.summary.and_then(|id| exchange_of(timeline, id))
        {
            traffic.longest_wait = traffic.longest_wait.max(traffic.waits_since.take().map(|it| (at.since(it), it)));
        }
        let (has_fin, direction) = (self.directions[0].end.is_some(), &mut self.directions[side as usize]);
        direction.early.extend(Some(number).filter(|&number| number >= direction.arrived));
        while direction.early.remove(&direction.arrived) {
            direction.arrived += 1;
        }
        while let Some(&(_, id)) = direction.under_way.front().filter(|(last, _)| *last < direction.arrived) {
            direction.under_way.pop_front();
            match exchange_of(timeline, id) {
                Some(Exchange { response: Some(response), ending, .. }) if side == Side::Server => {
                    response.arrived = Some(at);
                    let is_half_close = |&mut (_, how): &mut (Time, Ending)| has_fin && how == Ending::ClosedByClient;
                    self.late.extend(ending.take_if(is_half_close).map(|(closed, _)| (id, closed)));
                }
                Some(exchange) => exchange.arrived = Some(at),
                None => {}
            }
        }
        if side == Side::Server && direction.end.is_some_and(|end| end < direction.arrived) {
            self.end(at, Ending::ClosedByServer, timeline);
        }
    }

    /// The connection has ended for the client.
    fn end(&mut self, at: Time, ending: Ending, timeline: &mut Timeline) {
        let answering = self.directions[1].under_way.iter().map(|(_, id)| id);
        for &id in self.open.values().chain(answering).chain(&self.summary) {
            let Some(entry) = timeline.get(id) else { continue };
            let is_half_close =
                ending == Ending::ClosedByClient && entry.kind == Kind::Request && at.since(entry.at) < HALF_CLOSE;
            entry
                .exchange
                .iter_mut()
                .filter(|_| !is_half_close)
                .for_each(|it| _ = it.ending.get_or_insert((at, ending)));
        }
        self.ending.get_or_insert(ending);
    }
}

/// All connections of a run.
#[derive(Default)]
pub(crate) struct Connections {
    all: BTreeMap<u64, Connection>,
    ended: VecDeque<u64>,
    pub(crate) known: Known,
    /// Whether the bytes of other protocols are only counted.
    pub(crate) omits_data: bool,
    /// The processes at the ends of the connections within a machine that are about to open.
    pub(crate) announced: BTreeMap<u64, [Arc<str>; 2]>,
    /// The entry of the datagrams from one node to a port of another.
    datagrams: BTreeMap<([NodeId; 2], u16), EntryId>,
}

impl Connections {
    /// A packet leaves the first node for the second, or arrives there.
    pub(crate) fn observe(
        &mut self,
        (at, nodes): (Time, [NodeId; 2]),
        (packet, is_sent): (&Packet, bool),
        timeline: &mut Timeline,
    ) {
        let side = if packet.is_from_server { Side::Server } else { Side::Client };
        match packet.content {
            PacketContent::Datagram(ports, ref bytes) if is_sent => {
                self.count_datagram((at, nodes), ports, bytes.len(), timeline);
            }
            PacketContent::Open(ports) if is_sent => self.open((at, nodes), (packet.connection, ports), timeline),
            ref content => {
                let Some(connection) = self.all.get_mut(&packet.connection) else { return };
                let had_ended = connection.ending.is_some();
                if is_sent {
                    connection.send((at, side), content, &mut self.known, timeline);
                } else {
                    connection.receive((at, side), content, timeline);
                }
                self.ended.extend((connection.ending.is_some() && !had_ended).then_some(packet.connection));
            }
        }
        if let Some(oldest) = (self.ended.len() > MOST_ENDED).then(|| self.ended.pop_front()).flatten()
            && self.all.get(&oldest).is_some_and(|connection| connection.ending.is_some())
        {
            self.all.remove(&oldest);
        }
    }

    fn open(&mut self, (at, nodes): (Time, [NodeId; 2]), (id, ports): (u64, [u16; 2]), timeline: &mut Timeline) {
        // It may be sent again.
        if self.all.get(&id).is_some_and(|known| (known.nodes, known.ports) == (nodes, ports) && known.ending.is_none())
        {
            return;
        }
        let (omits_data, processes) = (self.omits_data, self.announced.remove(&id));
        let mut connection = Connection { id, omits_data, nodes, ports, processes, ..Connection::default() };
        connection.add_summary(at, timeline);
        self.all.insert(id, connection);
    }

    fn count_datagram(
        &mut self,
        (at, nodes): (Time, [NodeId; 2]),
        ports: [u16; 2],
        bytes: usize,
        timeline: &mut Timeline,
    ) {
        // The higher port is usually a random one.
        let port = ports[0].min(ports[1]);
        let new = || {
            timeline.add(new_entry(
                Kind::Connection,
                (at, nodes),
                ("UDP", port),
                None,
                format!("UDP datagrams on port {port}"),
            ))
        };
        let id = *self.datagrams.entry((nodes, port)).or_insert_with(new);
        if let Some(exchange) = exchange_of(timeline, id) {
            (exchange.is_one_way, exchange.arrived) = (true, Some(at));
            exchange.bytes[0] += bytes as u64;
        }
    }
}

#[cfg(test)]
mod tests;
