//! Finds out whether a store serves: without one of its servers, or again after the faults.

use std::cell::{Cell, RefCell};

use seedstorm_application::cluster::Probe;
use seedstorm_application::event::{Presence, StoreEvent};
use seedstorm_base::time::Span;

use super::adapter::{Key, Meaning};
use super::requester::{Requester, Write};
use super::survey::PATIENCE;
use super::tasks;

/// Keys may be sharded, so the servers serve once they have taken this many keys in each of this many lanes.
const KEYS: usize = 4;
const LANES: usize = 4;
/// A driver that chooses at random sends some writes to the cut-off server. A key depends on that server if it has
/// failed in this many rounds.
const ROUNDS_BY_CHANCE: u32 = 3;
/// How long clients wait before they try a server again.
pub(super) const PAUSES: [Span; 2] = [Span::ms(100), Span::secs(1)];

/// The writes during a cut.
#[derive(Default)]
pub(super) struct Writes {
    /// The last one that was read back.
    pub(super) applied: RefCell<Option<Write>>,
    /// The last one of each server that had a successful status, and was not read back.
    pub(super) doubtful: RefCell<Vec<Write>>,
    /// When one has last failed that is known to have gone only to other servers than the cut-off one.
    pub(super) refused_at: Cell<Option<u64>>,
}

impl Writes {
    /// The key of the last write that was read back.
    pub(super) fn applied_key(&self) -> Option<Key> {
        self.applied.borrow().as_ref().map(|write| write.key)
    }

    pub(super) fn doubt(&self, write: Write) {
        self.doubtful.borrow_mut().retain(|other| other.place != write.place);
        self.doubtful.borrow_mut().push(write);
    }
}

/// Tells the other clients that a probe waits for service, until it is dropped.
struct Waiting<'a>(&'a Cell<Option<u64>>);

impl<'a> Waiting<'a> {
    fn since(now: u64, unserved_since: &'a Cell<Option<u64>>) -> Self {
        unserved_since.set(Some(now));
        Self(unserved_since)
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.set(None);
    }
}

impl Requester<'_> {
    /// Waits before the next attempt, for longer the more time has passed since the first.
    pub(super) async fn pause(&self, began: u64) {
        self.store.clock.sleep(Span((self.store.now() - began) / 20).clamp(PAUSES[0], PAUSES[1])).await;
    }

    /// Writes a key through one server, and reads it back, all without any other server than those at `places`.
    /// Returns the place of the one that has taken the write.
    async fn serves(&self, key: Key, place: usize, places: &[usize], patience: Span, writes: &Writes) -> Option<usize> {
        // An earlier write of this key may be overwritten, so its absence would show nothing.
        writes.doubtful.borrow_mut().retain(|earlier| earlier.key != key);
        let write = match self.put(key, 0, place, patience).await {
            Ok(write) => Some(write).filter(|write| places.contains(&write.place))?,
            Err(response) => {
                if !response.visited.is_empty() && response.visited.iter().all(|it| places.contains(it)) {
                    writes.refused_at.set(Some(self.store.now()));
                }
                return None;
            }
        };
        let may_be_applied = match write.response.meaning {
            Meaning::Done => true,
            Meaning::Unrecognised => write.may_be_acknowledged(),
            _ => false,
        };
        let mut readers = places.to_vec();
        readers.sort_by_key(|&other| other != write.place);
        if !may_be_applied || self.read_back(write.key, &write.value, &readers, patience).await.is_none() {
            writes.doubt(write);
            return None;
        }
        Some(writes.applied.borrow_mut().insert(write).place)
    }

    /// Waits until one of these servers serves a write. Returns its place, and whether that was at the first attempt.
    ///
    /// A request may hang although a later one would succeed, and a server may be slow while a peer is away. So each
    /// server gets attempts that give up early, and patient ones too while it leaves those unanswered.
    pub(super) async fn await_service(&self, places: &[usize], writes: &Writes) -> (usize, bool) {
        if let Some(object) = self.store.workload.object() {
            return object.await_service(self.store, places, writes).await;
        }
        let (began, usual) = (self.store.now(), self.store.patience());
        let attempts = |(place, start, patience): (usize, Span, Span)| async move {
            self.store.clock.sleep(start).await;
            let mut is_first = start == Span::ZERO;
            loop {
                let is_needed = start == Span::ZERO || self.store.may_be_slow(place);
                if is_needed
                    && let Some(writer) = self.serves(self.store.new_key(), place, places, patience, writes).await
                {
                    return (writer, is_first);
                }
                is_first = false;
                self.pause(began).await;
            }
        };
        let lanes = places.iter().flat_map(|&place| [(place, Span::ZERO, usual), (place, usual, usual.max(PATIENCE))]);
        let _waiting = Waiting::since(began, &self.store.unserved_since);
        tasks::first(lanes.map(attempts)).await
    }

    /// Waits for at most `limit` until the other servers serve without a node. `cut` is its place, if it has a client
    /// port. Otherwise returns their last answers.
    pub(super) async fn probe(&self, cut: Option<usize>, limit: Span, writes: &Writes) -> Result<Probe, Vec<String>> {
        let (store, began) = (self.store, self.store.now());
        let has_one_writer = store.known.get().is_some_and(|known| known.writers.len() == 1);
        let was_only_writer = has_one_writer && cut.is_some() && store.last_writer.get() == cut;
        let mut others = store.places_from(0);
        others.retain(|&place| Some(place) != cut);
        let first = self.store.clock.within(limit, self.await_service(&others, writes)).await;
        let (writer, is_at_once) = first.ok_or_else(|| store.last_answers(&others))?;
        others.sort_by_key(|&place| place != writer);
        let chooses_server = store.chooses_server.get();
        let had_to_wait = if chooses_server { writes.refused_at.get().is_some() } else { !is_at_once };
        let probe = Cell::new(Probe { after: Span(store.now() - began), is_failover: was_only_writer || had_to_wait });
        let serves_key = async |key: Key| {
            for &place in &others {
                if self.serves(key, place, &others, store.patience().max(PATIENCE), writes).await.is_some() {
                    return true;
                }
            }
            false
        };
        let lane = async |_| {
            for _ in 0..KEYS {
                let (key, first_tried, mut rounds) = (store.new_key(), store.now(), 0);
                while !serves_key(key).await {
                    rounds += 1;
                    let is_chance =
                        chooses_server && writes.refused_at.get() < Some(first_tried) && rounds < ROUNDS_BY_CHANCE;
                    if !is_chance && store.now() >= began + limit.0 {
                        return false;
                    }
                    self.pause(began).await;
                    if !is_chance {
                        probe.set(Probe { after: Span(store.now() - began), is_failover: true });
                    }
                }
            }
            true
        };
        let lanes = if store.workload.object().is_some() { 0 } else { LANES };
        if tasks::all((0..lanes).map(lane)).await.contains(&false) {
            return Err(store.last_answers(&others));
        }
        // Half of the clients stay with the cut-off server for as long as it acknowledges their writes.
        store.last_writer.set(Some(writer));
        store.next_writers.borrow_mut().iter_mut().step_by(2).for_each(|(_, next)| *next = writer);
        Ok(probe.get())
    }

    /// Waits until each of these servers has answered a read. `on_round` gets those that have not yet.
    pub(super) async fn await_readers(&self, mut places: Vec<usize>, key: Key, on_round: impl Fn(&[usize])) {
        let (began, patience) = (self.store.now(), self.store.patience().max(PATIENCE));
        let answers = async |&place: &usize| {
            // A server that is behind may lack the key. If it says that with a plain error, an old key shows that it
            // serves.
            for key in [key, self.store.first_key.get()] {
                let Some(response) = self.get(key, place, patience).await else { break };
                if response.meaning == Meaning::Missing || !response.values().is_empty() {
                    // A client that has tried this server and then another one shows that this one does not serve.
                    let is_avoided = !response.visited.contains(&place);
                    if is_avoided {
                        self.store.report(StoreEvent::Avoided(self.store.node(place)));
                    }
                    return is_avoided || response.is_through(place);
                }
                if response.meaning != Meaning::MaybeMissing {
                    break;
                }
            }
            false
        };
        while !places.is_empty() {
            on_round(&places);
            let mut have_answered = tasks::all(places.iter().map(answers)).await.into_iter();
            places
                .retain(|&place| have_answered.next() != Some(true) && self.store.presence(place) == Presence::Member);
            if !places.is_empty() {
                self.pause(began).await;
            }
        }
    }

    /// Whether a server accepts a write that it returns, and that no other one does. An object cannot be read back.
    pub(super) async fn is_alone(&self, place: usize) -> bool {
        if self.store.workload.object().is_some() {
            return false;
        }
        let write = self.put(self.store.new_key(), 0, place, PATIENCE).await;
        let is_its = |write: &Write| self.store.subject(write.place, &write.response) == Some(place);
        let Some(Write { key, value, .. }) = write.ok().filter(is_its) else { return false };
        let others = &self.store.places_from(place)[1..];
        self.read_back(key, &value, &[place], PATIENCE).await.is_some()
            && self.read_back(key, &value, others, PATIENCE).await.is_none()
    }
}
