//! What all clients of a store on one node share.

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::task::Poll;

use seedstorm_application::cluster::Rehearsal;
use seedstorm_application::event::{Event, Presence, StoreEvent};
use seedstorm_base::ids::{ClientId, NodeId};
use seedstorm_base::time::Span;

use super::adapter::{Adapter, Key, Meaning, Response};
use super::tasks::Clock;
use super::workload::StoreWorkload;
use crate::clients::ProbeStep;
use crate::facts::fact::NodeFact;

/// A client turns to another server after this time, or after this multiple of the slowest request without faults.
const PATIENCE: Span = Span::ms(500);
const PATIENCE_FACTOR: u64 = 3;
/// After how long without a write a store counts as down, and how long an operation then waits for it.
const DOWN_AFTER: Span = Span::secs(2);
/// How far apart the [own keys](Key::Own) of two nodes of clients begin.
const OWN_KEYS_OF_NODE: u32 = 900_000;

/// What stands in place of the name of a server that is not known.
pub(super) const UNNAMED: &str = "the client";

/// The servers of a store, and how the clients on one node see them.
pub(crate) struct Setup {
    /// The node and the name of the server at each place.
    pub(crate) servers: Vec<(NodeId, String)>,
    /// The place of this node among those of clients.
    pub(crate) rank: u32,
    /// Whether a call may go to a server without the adapter noticing that in time, as after a redirect.
    pub(crate) hides_route: bool,
    /// Whether the adapter can read the local copy of a server.
    pub(crate) has_local_reads: bool,
}

/// What the clients know about one server.
#[derive(Clone, Default)]
pub(super) struct Standing {
    /// Its last answer, or why there was none.
    pub(super) last_answer: String,
    /// Whether it has left the last request unanswered.
    pub(super) is_silent: bool,
    /// Whether the time for an answer has run out in one of the last two calls that the clients have made on their own.
    is_slow: bool,
    was_late: bool,
    /// Whether it has ever returned a value. Otherwise it may be a follower that calls every key missing.
    pub(super) returns_values: bool,
    pub(super) presence: Presence,
    /// Whether it has not answered since it was absent.
    pub(super) is_new: bool,
}

/// A request to the server at this place, and its error.
pub(super) struct Asked {
    pub(super) place: usize,
    pub(super) is_read: bool,
    pub(super) result: Result<(), String>,
}

/// How far the clients are after the faults have stopped.
#[derive(Default)]
pub(super) struct Ending {
    /// When the time for the recovery is up. It is `None` until the faults stop.
    pub(super) deadline: Cell<Option<u64>>,
    /// The clients that wait for the servers to agree about a key.
    pub(super) waiting: RefCell<BTreeSet<ClientId>>,
    /// When the last of those reads was settled that had to wait until the deadline.
    pub(super) last_late_read: Cell<Option<u64>>,
    /// Whether a queue is being drained, which may take longer than the time for the recovery.
    pub(super) is_draining: Cell<bool>,
}

pub(crate) struct Store {
    pub(super) setup: Setup,
    pub(super) adapter: Box<dyn Adapter>,
    pub(super) workload: Box<dyn StoreWorkload>,
    pub(crate) clock: Clock,
    /// What the rehearsal and the warm-up have shown. It is set at the end of the warm-up.
    pub(super) known: OnceCell<Rehearsal>,
    /// Whether calls go where a driver chooses. It is set as soon as that is known.
    pub(super) chooses_server: Cell<bool>,
    /// The servers, by their places.
    pub(super) standings: RefCell<Vec<Standing>>,
    /// The last answer of which it is not known whose it is.
    last_unnamed_answer: RefCell<Option<String>>,
    /// The place of the server to which each client sends its next write, and of the one that has accepted the last.
    pub(super) next_writers: RefCell<BTreeMap<ClientId, usize>>,
    pub(super) last_writer: Cell<Option<usize>>,
    /// The keys of the first and of the last write that was acknowledged.
    pub(super) first_key: Cell<Key>,
    pub(super) last_key: Cell<Key>,
    /// The keys to which a write was sent.
    pub(super) written: RefCell<BTreeSet<Key>>,
    /// The number of the next key or value for other calls than those of the workload.
    next_own: Cell<u32>,
    pub(super) ending: Ending,
    /// While a probe waits for service: since when no write was acknowledged.
    pub(super) unserved_since: Cell<Option<u64>>,
    /// The requests that are not in the records yet, and what the node has yet to report.
    pub(super) results: RefCell<Vec<Asked>>,
    pub(super) reports: RefCell<Vec<NodeFact>>,
    pub(super) probes: RefCell<Vec<ProbeStep>>,
}

impl Store {
    pub(super) fn new(setup: Setup, adapter: Box<dyn Adapter>, workload: Box<dyn StoreWorkload>) -> Self {
        Self {
            standings: vec![Standing::default(); setup.servers.len()].into(),
            next_own: (setup.rank * OWN_KEYS_OF_NODE).into(),
            setup,
            adapter,
            workload,
            clock: Clock::default(),
            known: OnceCell::new(),
            chooses_server: Cell::default(),
            last_unnamed_answer: RefCell::default(),
            next_writers: RefCell::default(),
            last_writer: Cell::default(),
            first_key: Key::Own(0).into(),
            last_key: Key::Own(0).into(),
            written: RefCell::default(),
            ending: Ending::default(),
            unserved_since: Cell::default(),
            results: RefCell::default(),
            reports: RefCell::default(),
            probes: RefCell::default(),
        }
    }

    pub(super) fn now(&self) -> u64 {
        self.clock.now()
    }

    pub(super) fn report(&self, event: StoreEvent) {
        self.reports.borrow_mut().push(Event::Store(event).into());
    }

    /// How many servers there are.
    pub(crate) fn count(&self) -> usize {
        self.setup.servers.len()
    }

    pub(super) fn node(&self, place: usize) -> NodeId {
        self.setup.servers[place].0
    }

    pub(crate) fn name(&self, place: usize) -> &str {
        &self.setup.servers[place].1
    }

    /// The places of the servers that are not absent, beginning with `first`.
    pub(crate) fn places_from(&self, first: usize) -> Vec<usize> {
        let places = (0..self.count()).map(|step| (first + step) % self.count());
        places.filter(|&place| self.presence(place) != Presence::Absent).collect()
    }

    pub(super) fn presence(&self, place: usize) -> Presence {
        self.standings.borrow()[place].presence
    }

    fn is_paced(&self) -> bool {
        self.known.get().is_some_and(Rehearsal::is_paced)
    }

    /// Whether the server at this place may answer a client that waits for longer than the last one did.
    pub(super) fn may_be_slow(&self, place: usize) -> bool {
        self.standings.borrow()[place].is_slow || self.chooses_server.get() || !self.is_paced()
    }

    /// The server about which the response to a call for the one at `asked` says something, if there is one.
    pub(super) fn subject(&self, asked: usize, response: &Response) -> Option<usize> {
        if response.is_through(asked) && !self.chooses_server.get() { Some(asked) } else { response.server }
    }

    /// How long most clients wait for an answer.
    pub(super) fn patience(&self) -> Span {
        PATIENCE.max(self.known.get().map_or(Span::ZERO, |known| known.slowest.times(PATIENCE_FACTOR)))
    }

    /// Notes the result of a call that the clients have made on their own.
    pub(super) fn note(&self, subject: Option<usize>, response: &Response) {
        let Some(place) = subject else {
            self.last_unnamed_answer.replace(Some(response.text.clone()));
            return;
        };
        let standing = &mut self.standings.borrow_mut()[place];
        standing.is_silent = !response.is_from_server;
        let is_late = response.meaning == Meaning::Silence;
        standing.is_slow = std::mem::replace(&mut standing.was_late, is_late) || is_late;
        standing.last_answer.clone_from(&response.text);
    }

    /// The server at this place has answered an operation.
    pub(super) fn note_answer(&self, place: usize) {
        if std::mem::take(&mut self.standings.borrow_mut()[place].is_new) {
            self.report(StoreEvent::Answered(self.node(place)));
        }
    }

    /// A write was acknowledged, by the server at this place if that is known.
    pub(super) fn note_write(&self, server: Option<usize>) {
        self.unserved_since.set(self.unserved_since.get().map(|_| self.now()));
        self.report(StoreEvent::Acknowledged(server.map(|place| self.node(place))));
    }

    /// Holds back an operation while a probe waits for a store that is down, since each attempt may cost that store a
    /// process. Returns whether the operation may begin. During a cut, the first client goes on, because a server that
    /// is cut off may begin to serve alone.
    pub(super) async fn admits(&self, client: ClientId) -> bool {
        let is_exempt = client.0 == 0 && self.ending.deadline.get().is_none() || !self.is_paced();
        let is_down = || self.unserved_since.get().is_some_and(|since| self.now() >= since + DOWN_AFTER.0);
        let service = poll_fn(|_| if is_down() && !is_exempt { Poll::Pending } else { Poll::Ready(()) });
        self.clock.within(DOWN_AFTER, service).await.is_some()
    }

    /// The last answers of the servers at these places, each with its name.
    pub(super) fn last_answers(&self, places: &[usize]) -> Vec<String> {
        let (standings, unnamed) = (self.standings.borrow(), self.last_unnamed_answer.borrow());
        let answer = |&place: &usize| match &*standings[place].last_answer {
            "" if self.chooses_server.get() => None,
            "" => Some(format!("{}: none", self.name(place))),
            answer => Some(format!("{}: {answer}", self.name(place))),
        };
        places.iter().filter_map(answer).chain(unnamed.iter().map(|answer| format!("{UNNAMED}: {answer}"))).collect()
    }

    /// A key that is used nowhere else.
    pub(crate) fn new_key(&self) -> Key {
        Key::Own(self.next_own.replace(self.next_own.get() + 1))
    }

    /// A value that no operation of the workload has.
    pub(crate) fn new_value(&self, length: usize) -> String {
        let number = self.next_own.replace(self.next_own.get() + 1);
        format!("{:x<length$}", format!("v0n{}", 99_999 - number % 9_000))
    }
}
