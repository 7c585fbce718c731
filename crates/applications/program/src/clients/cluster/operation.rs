//! Chooses the servers for the calls of one operation of the workload, and notes what they do.

use std::cell::Cell;

use seedstorm_application::cluster::Rehearsal;
use seedstorm_application::event::{Presence, StoreEvent};
use seedstorm_base::ids::OpId;
use seedstorm_base::time::Span;
use seedstorm_kernel::capture;
use seedstorm_kv::kv::{Answer, Reply};
use seedstorm_model::process::capture::NodeEvent;

use super::adapter::{Call, Key, Meaning, Request, Response};
use super::requester::REPLICATION;
use super::state::{Asked, Store};
use super::tasks::Draws;
use crate::context::RunContext;

/// One in this many clients waits for as long as the workload allows, until the faults stop. A deposed leader may
/// answer wrongly only when it hears from the others again.
const PATIENT_EVERY: u32 = 3;
const FOR_EVER: Span = Span::secs(3_600);
/// How long a client waits before it reads a key again about which the servers disagree.
const UNTIL_NEXT_READ: Span = Span::secs(2);

pub(super) struct Operation<'a> {
    pub(super) store: &'a Store,
    pub(super) known: &'a Rehearsal,
    pub(super) id: OpId,
    pub(super) draws: Draws,
    /// The server about which its latest call has said something.
    last_subject: Cell<Option<usize>>,
}

/// Whether one server has an acknowledged write, with what it has returned.
pub(super) enum Holding<T> {
    Has(T),
    Lacks(T),
    Unknown,
}

/// No server has answered a read.
pub(super) struct Unanswered;

/// What one server has said about a key.
pub(super) enum Reading {
    /// The text at the place of the value.
    Value(String),
    Missing,
    /// A successful answer of an unknown form, with this value.
    Unrecognised(String),
    /// Silence, or an answer that is neither a value nor the absence of one, such as that of a follower.
    Nothing,
}

impl Store {
    /// A wiped server may be a store of its own until it has rejoined, so its answers say nothing.
    pub(super) async fn ask_member(&self, request: Request<'_>) -> Response {
        let is_absent = |&place: &usize| self.presence(place) == Presence::Absent;
        let absent = |meaning| Response::new(meaning, "it is not a member".to_owned());
        if is_absent(&request.place) {
            return absent(Meaning::Unreached);
        }
        let response = self.adapter.ask(request).await;
        if response.is_answer() && response.visited.iter().any(is_absent) {
            return Response { visited: response.visited, server: response.server, ..absent(Meaning::Silence) };
        }
        response
    }
}

impl<'a> Operation<'a> {
    pub(super) fn new(store: &'a Store, known: &'a Rehearsal, id: OpId, draws: Draws) -> Self {
        Self { store, known, id, draws, last_subject: Cell::default() }
    }

    fn have_faults_stopped(&self) -> bool {
        self.store.ending.deadline.get().is_some()
    }

    /// How long this client waits for an answer.
    fn patience(&self) -> Span {
        let is_patient = self.id.client.0 % PATIENT_EVERY == PATIENT_EVERY - 1 && !self.have_faults_stopped();
        if is_patient { FOR_EVER } else { self.store.patience() }
    }

    pub(super) fn returns_values(&self, place: usize) -> bool {
        self.store.standings.borrow()[place].returns_values
    }

    async fn send(&self, call: Call<'_>, place: usize) -> Response {
        let (store, patience, operation) = (self.store, self.patience(), Some(self.id));
        let was_absent = store.presence(place) == Presence::Absent;
        let request = Request { call, place, patience, operation, clock: &store.clock, draws: &self.draws };
        let response = store.ask_member(request).await;
        if !was_absent {
            self.last_subject.set(store.subject(place, &response));
        }
        response
    }

    pub(super) async fn ask(&self, call: Call<'_>, place: usize) -> Response {
        let response = self.send(call, place).await;
        if let Some(place) = self.store.subject(place, &response) {
            self.store.standings.borrow_mut()[place].is_silent = !response.is_from_server;
            if response.is_from_server {
                self.store.note_answer(place);
            }
        }
        response
    }

    /// Counts a call for the server at this place, unless it has gone elsewhere.
    pub(super) fn record(&self, place: usize, is_read: bool, is_served: bool, response: &Response) {
        let result = if is_served { Ok(()) } else { Err(response.text.clone()) };
        let asked = self.store.subject(place, response).map(|place| Asked { place, is_read, result });
        self.store.results.borrow_mut().extend(asked);
    }

    fn report_unrecognised(&self, call: Call<'_>, response: &Response) {
        let place = response.server.unwrap_or(0);
        let (name, call) = (self.store.name(place), self.store.adapter.show(call, place));
        let example = format!("`{}` from {name} for `{call}`", response.text);
        self.store.report(StoreEvent::Unrecognised { outline: response.form.answer.outline(), example });
    }

    /// A value is sent to another server only if it has certainly not reached the previous one.
    pub(super) async fn write(&self, call: Call<'_>) -> Reply {
        let Store { next_writers, last_writer, written, .. } = self.store;
        written.borrow_mut().extend(call.key());
        let mut writers = self.store.places_from(self.draws.below(self.store.count())).into_iter();
        let first =
            writers.find(|&place| self.known.writers.len() > 1 && self.known.writers.contains(self.store.name(place)));
        for _ in 0..self.store.count() {
            let own = next_writers.borrow().get(&self.id.client).copied();
            let place = own.or(first).or(last_writer.get()).unwrap_or(0);
            let following = (place + 1) % self.store.count();
            // This operation may time out.
            next_writers.borrow_mut().insert(self.id.client, following);
            let response = self.ask(call, place).await;
            if response.meaning == Meaning::Unsupported {
                next_writers.borrow_mut().insert(self.id.client, place);
                return Reply::Refused("the program has no such operation");
            }
            let reply = self.reply_to(call, &response).await;
            self.record(place, false, reply.is_some(), &response);
            if let Some(reply) = reply {
                self.note_write(response.server.unwrap_or(place), &response);
                if let Call::Put { key, .. } = call {
                    self.store.last_key.set(key);
                }
                return reply;
            }
            last_writer.set(last_writer.get().filter(|&last| last != place));
            next_writers.borrow_mut().insert(self.id.client, last_writer.get().unwrap_or(following));
            match response.meaning {
                Meaning::Unreached => {}
                Meaning::Failed => return Reply::Busy,
                _ => return Reply::Unknown,
            }
        }
        Reply::Busy
    }

    /// The next writes go where this one has been acknowledged.
    fn note_write(&self, place: usize, response: &Response) {
        self.store.next_writers.borrow_mut().insert(self.id.client, place);
        self.store.last_writer.set(Some(place));
        self.store.note_write(response.server);
    }

    /// The reply to a write, if the server has served it. One with an unrecognised answer counts as served if it can be
    /// read back. It may still be lost without blame, unless the faults have stopped and no server lacks it.
    async fn reply_to(&self, write: Call<'_>, response: &Response) -> Option<Reply> {
        match (&response.meaning, write) {
            (Meaning::Done, Call::Cas { .. }) => return Some(Reply::Answer(Answer::Swapped)),
            (Meaning::Done, _) => return Some(Reply::Answer(Answer::Done)),
            (Meaning::Mismatch, _) => return Some(Reply::Answer(Answer::Mismatch)),
            (Meaning::Unrecognised, _) => self.report_unrecognised(write, response),
            _ => return None,
        }
        let (Call::Put { key, value } | Call::Append { key, value }) = write else { return None };
        let (place, read) = (response.server?, async |place| self.ask(Call::Get { key }, place).await);
        if !read(place).await.values().contains(value) {
            return None;
        }
        if !self.have_faults_stopped() {
            return Some(Reply::Unknown);
        }
        // A deposed leader may have the write for a moment, but it does not reach the others.
        self.store.clock.sleep(REPLICATION).await;
        let again = Some(read(place).await).filter(Response::is_answer)?;
        let mut is_everywhere = again.values().contains(value);
        for other in self.store.places_from(0) {
            is_everywhere &= !(self.returns_values(other) && read(other).await.meaning == Meaning::Missing);
        }
        Some(if is_everywhere { Reply::Answer(Answer::Done) } else { Reply::Unknown })
    }

    /// The places that a client with sessions tries in turn. It reads from its own server, and writes where it last
    /// could.
    pub(super) fn route(&self, is_write: bool) -> Vec<usize> {
        let (store, client) = (self.store, self.id.client);
        let own = client.index() % store.count();
        let usual =
            || Some(own).filter(|&own| self.known.writers.contains(store.name(own))).or(store.last_writer.get());
        let writer = || store.next_writers.borrow().get(&client).copied().or_else(usual);
        store.places_from(if is_write { writer().unwrap_or(own) } else { own })
    }

    /// Makes a call of such a client, which a conflict may refuse although its server works.
    pub(super) async fn ask_in_session(&self, call: Call<'_>, place: usize, is_write: bool) -> Meaning {
        let (store, response) = (self.store, self.send(call, place).await);
        let is_done = matches!(response.meaning, Meaning::Committed(_));
        let is_served = is_done || response.meaning == Meaning::Conflict;
        self.record(place, false, is_done, &response);
        store.subject(place, &response).into_iter().filter(|_| is_served).for_each(|place| store.note_answer(place));
        if is_write && is_done {
            self.note_write(place, &response);
        } else if is_write {
            let next = if is_served { place } else { (place + 1) % store.count() };
            store.next_writers.borrow_mut().insert(self.id.client, next);
        }
        response.meaning
    }

    pub(super) async fn read_at(&self, key: Key, place: usize) -> Reading {
        let (call, response) = (Call::Get { key }, self.ask(Call::Get { key }, place).await);
        let reading = match &response.meaning {
            Meaning::Value(text) => {
                self.store.standings.borrow_mut()[place].returns_values = true;
                Reading::Value(text.clone())
            }
            Meaning::Missing => Reading::Missing,
            Meaning::MaybeMissing if self.confirms_absence(key, place).await => Reading::Missing,
            Meaning::Unrecognised => {
                self.report_unrecognised(call, &response);
                match Vec::from_iter(response.values())[..] {
                    [word] => Reading::Unrecognised(word.to_owned()),
                    _ => Reading::Nothing,
                }
            }
            _ => Reading::Nothing,
        };
        self.record(place, true, !matches!(reading, Reading::Nothing), &response);
        reading
    }

    /// Some stores answer for a missing key with a plain error. The answer counts if the server returns the value of
    /// the key that was written last, and then gives that answer twice more.
    async fn confirms_absence(&self, key: Key, place: usize) -> bool {
        let read = async |key: Key| self.ask(Call::Get { key }, place).await;
        let lacks = async || read(key).await.meaning == Meaning::MaybeMissing;
        !read(self.store.last_key.get()).await.values().is_empty() && lacks().await && lacks().await
    }

    /// The places of all servers. A random one comes first, and then the likely leader. After the faults, those that
    /// have not answered come last.
    fn places(&self) -> Vec<usize> {
        let mut places = self.store.places_from(self.draws.below(self.store.count()));
        if let Some(others) = places.get_mut(1..) {
            others.sort_by_key(|&place| Some(place) != self.store.last_writer.get());
        }
        places.sort_by_key(|&place| self.have_faults_stopped() && self.store.standings.borrow()[place].is_silent);
        places
    }

    /// The text of a key, if a server says whether it has one. After the faults, the server that accepts writes is
    /// believed if no other answers, whatever the form of its answer.
    pub(super) async fn read(&self, key: Key) -> Result<Option<String>, Unanswered> {
        let mut of_writer = None;
        for place in self.places() {
            match self.read_at(key, place).await {
                Reading::Value(text) => return Ok(Some(text)),
                Reading::Missing => return Ok(None),
                Reading::Unrecognised(value) if self.store.last_writer.get() == Some(place) => of_writer = Some(value),
                Reading::Unrecognised(_) | Reading::Nothing => {}
            }
        }
        of_writer.filter(|_| self.have_faults_stopped()).map(Some).ok_or(Unanswered)
    }

    /// A final read that has to be repeated ends as a failed operation. Reports must not call it that if the servers at
    /// some places have answered, and only lack the write.
    fn note_repetition(&self, lacking: &[Option<usize>], is_settled: bool) {
        if is_settled {
            RunContext::with(|context| context.repeated_reads.remove(&self.id));
        } else if !lacking.is_empty() {
            RunContext::with(|context| context.repeated_reads.insert(self.id));
            capture::report(|| NodeEvent::NotFoundYet {
                operation: self.id.to_string(),
                servers: lacking.iter().flatten().map(|&place| self.store.node(place)).collect(),
            });
        }
    }

    /// Asks all servers for an acknowledged write. It is safe once all that answer reads have it. When the time for
    /// that is up, it is lost if none has it, and otherwise the others are behind. Returns what those have read that
    /// have it and those that lack it, or `None` if it is too early to tell.
    pub(super) async fn search_all<T>(&self, read: impl AsyncFn(usize) -> Holding<T>) -> Option<[Vec<T>; 2]> {
        let Store { ending, standings, clock, .. } = self.store;
        let is_time_up = ending.deadline.get().is_none_or(|deadline| self.store.now() >= deadline);
        let (mut values, mut lacking, mut have_all_answered) = (Vec::new(), Vec::new(), true);
        for place in self.places() {
            let is_needed = self.known.all_read || values.is_empty() && lacking.is_empty();
            if !is_needed && standings.borrow()[place].is_silent {
                continue;
            }
            match read(place).await {
                Holding::Has(value) => values.push(value),
                _ if self.store.presence(place) != Presence::Member => {}
                Holding::Lacks(value) => lacking.push((self.last_subject.get(), value)),
                Holding::Unknown => have_all_answered &= !self.known.all_read,
            }
        }
        let is_settled = if values.is_empty() {
            is_time_up && !lacking.is_empty() && have_all_answered
        } else {
            is_time_up || lacking.is_empty() && have_all_answered
        };
        let mut behind: Vec<Option<usize>> = lacking.iter().map(|(place, _)| *place).collect();
        behind.dedup();
        self.note_repetition(&behind, is_settled);
        if is_settled || is_time_up {
            let has_waited = ending.waiting.borrow_mut().remove(&self.id.client);
            if is_time_up && (has_waited || is_settled && ending.last_late_read.get().is_some()) {
                ending.last_late_read.set(Some(self.store.now()));
            }
        } else {
            ending.waiting.borrow_mut().insert(self.id.client);
            clock.sleep(if lacking.is_empty() { Span::ZERO } else { UNTIL_NEXT_READ }).await;
        }
        for &place in behind.iter().flatten().filter(|_| is_settled && !values.is_empty() && self.have_faults_stopped())
        {
            self.store.report(StoreEvent::Lacks(self.store.node(place)));
        }
        is_settled.then(|| [values, lacking.into_iter().map(|(_, value)| value).collect()])
    }
}
