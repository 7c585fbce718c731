//! The sockets of a node. They behave as Linux' do for a program that uses `epoll`; below them is the simulated
//! network.

mod address;
mod adoption;
mod arrivals;
mod calls;
mod conditions;
mod connection;
mod datagrams;
mod dns;
mod echo;
mod held_ports;
mod incoming;
mod keep_alive;
mod listing;
mod loopback;
mod misses;
mod options;
mod outgoing;
mod round_trip;
mod routing;
mod sites;
mod socket;
#[cfg(test)]
mod tests;
mod topology;

use std::collections::{BTreeMap, VecDeque};
use std::fmt::{self, Debug};
use std::sync::Arc;

use libc::{EBADF, EPOLLERR, EPOLLHUP, EPOLLIN, EPOLLOUT, EPOLLRDHUP, c_int};
use seedstorm_base::ids::NodeId;
use seedstorm_model::process::os::{LookupFault, Moves};

use crate::segment;
pub use address::{Family, Way, address_after, address_of, address6_of, place_after};
pub use connection::Sent;
use connection::{Connection, Ends};
pub use echo::Icmp;
pub use held_ports::HeldPorts;
pub use listing::Listed;
use loopback::Loopback;
pub use loopback::{LocalConnection, Opening, Passage};
pub use misses::{Miss, Misses};
pub use routing::{BoundPort, BoundPorts};
pub use segment::{Bytes, Link, Progress, Segment};
use socket::{Datagrams, Kind, Socket};
pub use topology::{Forward, HOST, Topology, Transport};

/// The first descriptor of a simulated socket. All smaller ones are those of the operating system.
pub const FIRST_DESCRIPTOR: c_int = 1 << 24;

/// The ports that the system chooses from, as on Linux.
const EPHEMERAL_PORTS: std::ops::Range<u16> = 32_768..61_000;

/// Events that `epoll` tells even if they are not asked for.
const ALWAYS_TOLD: u32 = (EPOLLERR | EPOLLHUP) as u32;

/// A connection as a node sees it: its number, and whether the other side opened it. A node may be connected to
/// itself.
type Key = (u64, bool);

/// Says that the caller has to wait, which is an error only for a socket that does not block.
#[derive(Debug)]
pub enum Failure {
    /// There is nothing yet.
    Wait,
    /// A number of `errno`.
    Error(c_int),
}

impl From<c_int> for Failure {
    fn from(error: c_int) -> Self {
        Self::Error(error)
    }
}

/// What a socket answers.
pub type Answer<T> = Result<T, Failure>;

/// The sockets of a node.
#[derive(Clone, Default)]
pub struct Sockets {
    me: NodeId,
    /// Number of nodes in the run.
    nodes: u32,
    /// The time, in nanoseconds.
    pub now: u64,
    sent: Sent,
    sockets: BTreeMap<c_int, Socket>,
    /// In boxes, because the map moves its values.
    connections: BTreeMap<Key, Box<Connection>>,
    /// The sockets of connections.
    streams: BTreeMap<Key, c_int>,
    /// Connections that may owe the other side a message at the end of the turn.
    touched: Vec<Key>,
    /// The lines of `/etc/hosts` that the name server of the machine answers from. Without them there is none.
    pub hosts: Option<std::rc::Rc<str>>,
    /// If that is Docker's name server: the lines of the containers that are not running.
    pub stopped_hosts: Option<std::rc::Rc<str>>,
    /// What is wrong with that name server, its answers that are late, and whether it has given a bad one.
    lookups: Option<LookupFault>,
    late_answers: Vec<(u64, Segment)>,
    has_bad_lookup: bool,
    loopback: Loopback,
    /// What programs have not found, since the caller has last taken this.
    pub misses: Misses,
    moves: Moves,
    topology: Arc<Topology>,
    /// What the machines in shared network stacks had bound at the beginning of this turn.
    pub bound_ports: BoundPorts,
    /// Whether its timers stand still.
    is_frozen: bool,
    /// The ports of connections that have ended, also those of earlier processes.
    pub held_ports: HeldPorts,
    has_served: bool,
    /// Until it has served: the nodes and ports from which a socket has taken a datagram.
    requesters: Vec<(NodeId, u16)>,
    /// Sockets with something new for `epoll`.
    changed: VecDeque<c_int>,
    /// The events of [followed](Self::follow) sockets that have not been taken, the oldest first.
    arrivals: VecDeque<(c_int, u32)>,
    next_port: u16,
    /// Whether something has arrived at a socket since the last call of [`take_news`](Self::take_news).
    has_news: bool,
}

impl Debug for Sockets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut lines = f.debug_list();
        for socket in self.sockets.values() {
            match &socket.kind {
                Kind::Idle(_) => {}
                Kind::Listener { port, waiting, .. } => {
                    lines.entry(&format_args!("listens on {port}, {} waiting", waiting.len()));
                }
                Kind::Stream(key) => {
                    if let Some(connection) = self.connections.get(key) {
                        let Ends { peer, ports: [from, to], .. } = connection.ends;
                        lines.entry(&format_args!("{from} to {peer}:{to}"));
                    }
                }
                Kind::Datagrams(Datagrams { port, waiting, .. }) => {
                    lines.entry(&format_args!("datagrams on {}, {} waiting", port.unwrap_or(0), waiting.len()));
                }
            }
        }
        lines.finish()
    }
}

impl Sockets {
    /// Those of node `me`, which has none yet, in a run with this number of nodes.
    #[must_use]
    pub fn new(me: NodeId, nodes: u32) -> Self {
        Self { me, nodes, next_port: EPHEMERAL_PORTS.start, ..Self::default() }
    }

    // What the network brings.

    /// A message has arrived. `draw` draws a random number.
    pub fn receive(&mut self, from: NodeId, segment: Segment, draw: impl FnOnce() -> u64) {
        let link = match segment {
            Segment::Datagram { ports, way, bytes } => return self.receive_datagram(from, ports, way, bytes, draw),
            Segment::Unreachable { ports, way } => return self.receive_unreachable(from, ports, way),
            Segment::Echo { way, bytes } => return self.receive_echo(from, way, &bytes),
            _ => segment.link().expect("all others have one"),
        };
        let key = (link.connection, !link.is_back);
        if let Segment::Open { link, ports: [there, here], way, progress } = segment
            && !self.connections.contains_key(&key)
        {
            // Never 0, which stands for an unknown token.
            let link = Link { token: draw() as u32 | 1, ..link.reverse() };
            let (place, is_own) = (self.place_of_peer(from, way), from == self.me);
            return self.receive_open(Ends { peer: from, place, is_own, ports: [here, there], way }, link, progress);
        }
        let Some(connection) = self.connections.get_mut(&key).filter(|connection| connection.owns(from, link)) else {
            self.sent.extend(segment.answer_for_dead().map(|reset| (from, reset)));
            return;
        };
        let (was_established, before) = (connection.is_established(), connection.outlook());
        connection.receive(segment, self.now, &mut self.sent);
        let is_same = connection.outlook() == before;
        if key.1 && !was_established && connection.is_established() {
            self.offer(key);
        }
        if is_same {
            // As on Linux, an acknowledgement alone is no event. A program may wait for the room that it makes.
            self.has_news = true;
            self.touch(key);
        } else {
            self.hear(key);
        }
    }

    /// The listener for a connection to this port. One at a certain address comes first; several with `SO_REUSEPORT`
    /// share the connections.
    fn listener(&self, wanted: u16, way: Way, connection: u64) -> Option<c_int> {
        let listens = |socket: &Socket| matches!(socket.kind, Kind::Listener { port, .. } if port == wanted);
        let fits = |is_certain: bool| {
            let fits =
                move |socket: &Socket| socket.address.is_some() == is_certain && listens(socket) && socket.hears(way);
            self.sockets.iter().filter(move |(_, socket)| fits(socket)).map(|(&fd, _)| fd)
        };
        [true, false].into_iter().find_map(|is_certain| {
            let count = fits(is_certain).count() as u64;
            fits(is_certain).nth(connection.checked_rem(count)? as usize)
        })
    }

    fn receive_open(&mut self, ends: Ends, link: Link, progress: Progress) {
        let fd = self.listener(ends.ports[0], ends.way, link.connection);
        let Some(socket) = fd.and_then(|fd| self.sockets.get(&fd)) else {
            return self.sent.push((ends.peer, Segment::Reset { link: Link { token: 0, ..link }, number: 0 }));
        };
        // As on Linux, the other side tries again if too many wait.
        if matches!(&socket.kind, Kind::Listener { waiting, backlog, .. } if waiting.len() <= *backlog) {
            let key = (link.connection, true);
            let connection = Connection::accept(ends, link, progress, &socket.options.tuning(), self.now);
            self.connections.insert(key, connection);
            self.touch(key);
        }
    }

    /// Offers an established connection to the service.
    fn offer(&mut self, key: Key) {
        let Ends { ports: [port, _], way, .. } = self.connections[&key].ends;
        let listener = self.listener(port, way, key.0).and_then(|fd| Some((fd, self.sockets.get_mut(&fd)?)));
        if let Some((fd, Socket { kind: Kind::Listener { waiting, .. }, .. })) = listener {
            waiting.push_back(key);
            self.note_news(fd);
        } else if let Some(connection) = self.connections.get_mut(&key) {
            connection.refuse(&mut self.sent);
        }
    }

    /// Sends again what has waited too long.
    pub fn resend(&mut self) {
        if self.is_frozen {
            return;
        }
        let due = self.late_answers.extract_if(.., |(at, _)| *at <= self.now);
        self.sent.extend(due.map(|(_, answer)| (self.me, answer)));
        let (mut broken, mut over) = (Vec::new(), Vec::new());
        for (&key, connection) in &mut self.connections {
            if connection.resend(self.now, &mut self.sent) {
                broken.push(key);
            }
            over.extend(connection.is_over(self.now).then_some(key));
        }
        broken.into_iter().for_each(|key| self.hear(key));
        over.into_iter().for_each(|key| self.remove(key));
    }

    /// Forgets a connection that is over.
    fn remove(&mut self, key: Key) {
        let waits = self.connections.remove(&key).filter(|connection| connection.would_close_first());
        waits.and_then(|it| it.holder()).into_iter().for_each(|holder| self.held_ports.add(holder, self.now));
    }

    /// When [`resend`](Self::resend) has to be called.
    #[must_use]
    pub fn resend_at(&self) -> Option<u64> {
        let late = self.late_answers.iter().map(|&(at, _)| at).chain(self.loopback.next_arrival());
        self.connections.values().filter_map(|it| it.resend_at()).chain(late).min().filter(|_| !self.is_frozen)
    }

    /// Whether the turn has something to send, or has used a connection.
    #[must_use]
    pub fn has_sent(&self) -> bool {
        !self.sent.is_empty() || !self.touched.is_empty()
    }

    /// Ends a turn: returns what was sent in it.
    pub fn take_sent(&mut self) -> Sent {
        for key in std::mem::take(&mut self.touched) {
            if let Some(connection) = self.connections.get_mut(&key) {
                connection.settle(self.now, &mut self.sent);
                if connection.is_over(self.now) {
                    self.remove(key);
                }
            }
        }
        let is_answer = |(to, segment): &(NodeId, Segment)| match segment {
            _ if *to == self.me => false,
            Segment::Data { link, bytes, .. } => link.is_back && !bytes.0.is_empty(),
            Segment::Datagram { ports: [_, port], .. } => self.requesters.contains(&(*to, *port)),
            _ => false,
        };
        self.has_served = self.has_served || self.sent.iter().any(is_answer);
        std::mem::take(&mut self.sent)
    }

    /// The same after its processes were killed and their sockets closed.
    pub fn take_last_sent(&mut self) -> Sent {
        let mut last = self.take_sent();
        for (_, segment) in &mut last {
            if let Segment::End { progress, .. } = segment {
                progress.sent_at = segment::LAST_STAMP;
            }
        }
        last
    }

    /// Whether the machine has answered another one: with a datagram, or with data on a connection that it accepted.
    #[must_use]
    pub fn has_served(&self) -> bool {
        self.has_served
    }

    /// The network has brought something to a connection.
    fn hear(&mut self, key: Key) {
        self.touched.push(key);
        if let Some(&fd) = self.streams.get(&key) {
            self.note_news(fd);
        }
    }

    /// Something about a connection has changed.
    fn touch(&mut self, key: Key) {
        self.touched.push(key);
        if let Some(&fd) = self.streams.get(&key) {
            self.note_change(fd);
        }
    }

    // For callers that implement `epoll` themselves.

    /// Whether the network has brought something to a socket since the last question.
    pub fn take_news(&mut self) -> bool {
        std::mem::take(&mut self.has_news)
    }

    /// The events of `epoll` that hold for this socket.
    #[must_use]
    pub fn ready(&self, fd: c_int) -> u32 {
        self.sockets.get(&fd).map_or(0, |socket| self.readiness(&socket.kind))
    }

    /// The network has brought something to a socket.
    fn note_news(&mut self, fd: c_int) {
        self.has_news = true;
        self.record_arrival(fd);
        self.note_change(fd);
    }

    // What `epoll` asks.

    /// Something about a socket has changed, or the program has used it.
    fn note_change(&mut self, fd: c_int) {
        let Some(socket) = self.sockets.get(&fd) else { return };
        let Some((asked, _)) = socket.interest else { return };
        let events = self.readiness(&socket.kind) & (asked | ALWAYS_TOLD);
        let Some(socket) = self.sockets.get_mut(&fd) else { return };
        socket.told &= events;
        if events != socket.told && !std::mem::replace(&mut socket.has_changed, true) {
            self.changed.push_back(fd);
        }
    }

    /// Whether `epoll` has something to tell.
    #[must_use]
    pub fn has_events(&self) -> bool {
        !self.changed.is_empty()
    }

    /// Sets which events `epoll` asks for, and the number that it gives them.
    pub fn watch(&mut self, fd: c_int, interest: Option<(u32, u64)>) -> Result<(), c_int> {
        let socket = self.sockets.get_mut(&fd).ok_or(EBADF)?;
        (socket.interest, socket.told) = (interest, 0);
        self.note_change(fd);
        Ok(())
    }

    /// The next event: what has happened, and its number.
    pub fn next_event(&mut self) -> Option<(u32, u64)> {
        while let Some(fd) = self.changed.pop_front() {
            let Some(socket) = self.sockets.get_mut(&fd) else { continue };
            socket.has_changed = false;
            let Some((asked, number)) = socket.interest else { continue };
            let events = self.readiness(&self.sockets[&fd].kind) & (asked | ALWAYS_TOLD);
            if events != 0 {
                self.sockets.get_mut(&fd)?.told = events;
                return Some((events, number));
            }
        }
        None
    }

    fn readiness(&self, kind: &Kind) -> u32 {
        let when = |holds: bool, events: c_int| if holds { events } else { 0 };
        let events = match kind {
            Kind::Idle(_) => EPOLLOUT | EPOLLHUP,
            Kind::Listener { waiting, .. } => when(!waiting.is_empty(), EPOLLIN),
            Kind::Datagrams(Datagrams { waiting, error, is_shut, .. }) => {
                EPOLLOUT
                    | when(!waiting.is_empty(), EPOLLIN)
                    | when(is_shut[0], EPOLLIN | EPOLLRDHUP)
                    | when(*is_shut == [true; 2], EPOLLHUP)
                    | when(error.is_some(), EPOLLERR)
            }
            Kind::Stream(key) => self.connections.get(key).map_or(EPOLLHUP, |connection| {
                when(connection.is_readable(), EPOLLIN)
                    | when(connection.has_read_end(), EPOLLIN | EPOLLRDHUP)
                    | when(connection.is_writable(), EPOLLOUT)
                    | when(connection.has_hung_up(), EPOLLHUP)
                    | when(connection.has_error(), EPOLLERR)
            }),
        };
        events as u32
    }
}
