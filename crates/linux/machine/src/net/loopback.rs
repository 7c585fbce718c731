//! Follows the TCP connections between different processes of one machine, and applies delays and resets to them.
//!
//! The supervisor says which connections these are. All other segments that a machine sends to itself arrive at once.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use libc::c_int;
use seedstorm_base::rng::{Ratio, content_hash};
use seedstorm_model::process::os::LoopbackDelay;

use super::Sockets;
use super::segment::{Link, Segment};
use super::socket::Kind;

/// What happens to a segment that a machine sends to itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Passage {
    /// It is sent.
    Departure,
    /// It reaches the other socket.
    Arrival,
    /// It arrives at once, because its connection is not exposed to faults, for example within one process.
    Unexposed,
}

/// A connection that a program has just begun to open to its own machine.
#[derive(Clone, Copy, Debug)]
pub struct LocalConnection {
    /// Its id.
    pub id: u64,
    /// The socket that listens for it, if any does.
    pub listener: Option<c_int>,
    /// The id of the process that has last called `accept` on that socket.
    pub acceptor: Option<u32>,
}

/// A connection that a process has begun to open, on a machine whose loopback passes the proxy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Opening {
    /// Its id.
    pub connection: u64,
    /// The ids of the process and of its parent.
    pub processes: [u32; 2],
    /// The processes that have its listener, if that is on the same machine.
    pub servers: Vec<u32>,
}

/// The connections between the processes of a machine.
#[derive(Clone, Default)]
pub(super) struct Loopback {
    pub(super) connections: BTreeSet<u64>,
    delays: Vec<LoopbackDelay>,
    /// The delayed segments of each connection and direction, each with the earliest time at which it may arrive.
    held: BTreeMap<(u64, bool), VecDeque<(u64, Segment)>>,
    /// The active entries of the plan that have delayed a segment, and those of them that have not been taken.
    effective: Vec<u32>,
    newly_effective: Vec<u32>,
    /// The connections that a fault has reset since the last turn.
    broken: Vec<u64>,
    /// Whether a handshake has ended in the middle of this turn.
    has_shaken_hands: bool,
    /// The connections whose segments leave the machine, so that a proxy sees them. `None` if there is no such proxy.
    routed: Option<BTreeSet<u64>>,
    /// `None` if nobody asks for them.
    openings: Option<Vec<Opening>>,
}

impl Loopback {
    pub(super) fn set_delays(&mut self, delays: &[LoopbackDelay]) {
        delays.clone_into(&mut self.delays);
        self.effective.retain(|&entry| delays.iter().any(|delay| delay.entry == entry));
    }

    /// When the next delayed segment arrives.
    pub(super) fn next_arrival(&self) -> Option<u64> {
        self.held.values().filter_map(|queue| Some(queue.front()?.0)).min()
    }

    /// Only what programs send is delayed. Even a busy kernel answers a handshake on loopback at once.
    fn delay_of(&mut self, segment: &Segment) -> u64 {
        let (Segment::Data { link, number, .. } | Segment::End { link, number, .. }) = segment else { return 0 };
        let mut total = 0_u64;
        for delay in &self.delays {
            let by = delay.by.sample(content_hash(&(delay.drawn, link.connection, link.is_back, number))).0;
            if by > 0 && !self.effective.contains(&delay.entry) {
                self.effective.push(delay.entry);
                self.newly_effective.push(delay.entry);
            }
            total = total.saturating_add(by);
        }
        total
    }
}

impl Sockets {
    /// The connection of a socket that has just called `connect`, if it leads to this machine.
    #[must_use]
    pub fn local_connection(&self, fd: c_int) -> Option<LocalConnection> {
        let Kind::Stream(key) = self.sockets.get(&fd)?.kind else { return None };
        let ends = Some(self.connections.get(&key)?.ends).filter(|ends| ends.is_own)?;
        let listener = self.listener(ends.ports[1], ends.way, key.0);
        Some(LocalConnection { id: key.0, listener, acceptor: listener.and_then(|fd| self.sockets[&fd].acceptor) })
    }

    /// The process with this id calls `accept` on a socket.
    pub fn note_acceptor(&mut self, fd: c_int, process: u32) {
        if let Some(socket) = self.sockets.get_mut(&fd) {
            socket.acceptor = Some(process);
        }
    }

    /// Exposes a [local connection](Self::local_connection) to reports, and to faults with the shape `loopback`.
    pub fn expose(&mut self, connection: u64) {
        let open = &self.connections;
        self.loopback.connections.retain(|&id| open.contains_key(&(id, false)) || open.contains_key(&(id, true)));
        self.loopback.connections.insert(connection);
    }

    /// From now on, the machine reports [openings](Self::take_openings).
    pub fn watch_openings(&mut self) {
        self.loopback.openings.get_or_insert_default();
    }

    /// Whether it does.
    #[must_use]
    pub fn notes_openings(&self) -> bool {
        self.loopback.openings.is_some()
    }

    /// The same, and new connections on loopback pass the proxy.
    pub fn route_loopback(&mut self) {
        self.watch_openings();
        self.loopback.routed.get_or_insert_default();
    }

    /// Whether that is so.
    #[must_use]
    pub fn routes_loopback(&self) -> bool {
        self.loopback.routed.is_some()
    }

    /// Lets the segments of a connection on loopback pass the proxy, if there is one.
    pub fn pass_to_proxy(&mut self, connection: u64) {
        self.loopback.routed.iter_mut().for_each(|routed| _ = routed.insert(connection));
    }

    /// Whether a segment to this machine passes the proxy.
    pub(crate) fn is_routed(&self, segment: &Segment) -> bool {
        segment
            .link()
            .zip(self.loopback.routed.as_ref())
            .is_some_and(|(link, routed)| routed.contains(&link.connection))
    }

    /// The process with these ids has called `connect` on a socket. A connection that has servers passes the proxy.
    pub fn note_opening(&mut self, fd: c_int, processes: [u32; 2], servers: Vec<u32>) {
        if let Some(Kind::Stream((connection, _))) = self.sockets.get(&fd).map(|socket| &socket.kind) {
            let connection = *connection;
            if !servers.is_empty() {
                self.pass_to_proxy(connection);
            }
            self.loopback.openings.get_or_insert_default().push(Opening { connection, processes, servers });
        }
    }

    /// The connections that were noted since the last call.
    pub fn take_openings(&mut self) -> Vec<Opening> {
        self.loopback.openings.as_mut().map(std::mem::take).unwrap_or_default()
    }

    /// Completes or refuses a [local connection](Self::local_connection) at once, as Linux does within `connect`.
    pub fn shake_hands(
        &mut self,
        connection: u64,
        draw: &mut dyn FnMut() -> u64,
        observe: &mut dyn FnMut(Passage, &Segment),
    ) {
        let is_own = |(_, segment): &(_, Segment)| segment.link().is_some_and(|link| link.connection == connection);
        while let Some(index) = self.sent.iter().position(|it| is_own(it) && !self.is_routed(&it.1)) {
            let (_, segment) = self.sent.remove(index);
            if let Some(segment) = self.loop_back(segment, observe) {
                self.receive(self.me, segment, &mut *draw);
            }
            for is_accepted in [false, true] {
                if let Some(end) = self.connections.get_mut(&(connection, is_accepted)) {
                    end.settle(self.now, &mut self.sent);
                }
            }
        }
        self.loopback.has_shaken_hands = true;
    }

    /// Whether that has happened since the last call. Programs that wait for the connection then need a turn.
    pub(crate) fn take_handshake(&mut self) -> bool {
        std::mem::take(&mut self.loopback.has_shaken_hands)
    }

    /// Takes a segment that the machine sends to itself. Returns it if it arrives at once.
    pub(crate) fn loop_back(
        &mut self,
        segment: Segment,
        observe: &mut dyn FnMut(Passage, &Segment),
    ) -> Option<Segment> {
        let Some(link) = segment.link().filter(|link| self.loopback.connections.contains(&link.connection)) else {
            observe(Passage::Unexposed, &segment);
            return Some(segment);
        };
        observe(Passage::Departure, &segment);
        let (delay, direction) = (self.loopback.delay_of(&segment), (link.connection, link.is_back));
        if delay > 0 || self.loopback.held.contains_key(&direction) {
            self.loopback.held.entry(direction).or_default().push_back((self.now.saturating_add(delay), segment));
            return None;
        }
        observe(Passage::Arrival, &segment);
        Some(segment)
    }

    /// Takes the delayed segments that arrive now.
    pub(crate) fn take_due(&mut self, observe: &mut dyn FnMut(Passage, &Segment)) -> Vec<Segment> {
        for connection in std::mem::take(&mut self.loopback.broken) {
            let reset = Segment::Reset { link: Link { connection, token: 0, is_back: true }, number: 0 };
            observe(Passage::Departure, &reset);
            observe(Passage::Arrival, &reset);
        }
        let mut due = Vec::new();
        self.loopback.held.retain(|_, queue| {
            let count = queue.iter().take_while(|(at, _)| *at <= self.now && !self.is_frozen).count();
            due.extend(queue.drain(..count).map(|(_, segment)| segment));
            !queue.is_empty()
        });
        for segment in &due {
            observe(Passage::Arrival, segment);
        }
        due
    }

    /// The entries of the plan that have delayed their first segment since the last call.
    pub fn take_effective_delays(&mut self) -> Vec<u32> {
        std::mem::take(&mut self.loopback.newly_effective)
    }

    /// Breaks each established connection between processes with these odds. Returns whether it has broken any.
    pub fn reset_loopback(&mut self, silent: bool, odds: Ratio, drawn: u64) -> bool {
        let mut has_effect = false;
        for id in self.loopback.connections.clone() {
            let ends = [(id, false), (id, true)];
            let is_open = ends.iter().any(|key| self.connections.get(key).is_some_and(|it| it.carries_data()));
            if !is_open || !odds.hit(content_hash(&(drawn, id))) {
                continue;
            }
            for key in ends {
                self.loopback.held.remove(&key);
                match self.connections.get_mut(&key) {
                    Some(connection) if silent => connection.drop_silently(),
                    Some(connection) => {
                        connection.break_off();
                        self.hear(key);
                    }
                    None => {}
                }
            }
            self.loopback.broken.extend((!silent).then_some(id));
            has_effect = true;
        }
        has_effect
    }
}
