//! Makes calls that are not those of the workload, for keys of their own, and checks their effect by reading.

use std::cell::{Cell, RefCell};

use seedstorm_application::cluster::{Answer, Sample};
use seedstorm_application::event::WarmUpFailure;
use seedstorm_base::time::Span;

use super::adapter::{Call, Key, Problem, Request, Response};
use super::state::{Store, UNNAMED};
use super::tasks::Draws;

/// How long a write may take to become visible, in a store whose reads can be stale.
pub(super) const REPLICATION: Span = Span::secs(1);

/// How many processes of a client program start during the boot: those of four clients, and one more.
pub(crate) const PROCESSES_AT_BOOT: u32 = 5;

/// A write whose answer has a successful status.
#[derive(Clone)]
pub(crate) struct Write {
    pub(crate) key: Key,
    pub(crate) value: String,
    pub(super) response: Response,
    /// The place of the server that has answered, or else of the one that was asked.
    pub(super) place: usize,
}

impl Write {
    pub(super) fn answer(&self) -> Answer {
        self.response.form.answer.clone()
    }

    pub(super) const fn may_be_acknowledged(&self) -> bool {
        self.response.form.may_acknowledge
    }
}

pub(crate) struct Requester<'a> {
    pub(crate) store: &'a Store,
    pub(crate) draws: Draws,
    /// The answers whose meaning has become known.
    pub(crate) samples: RefCell<Vec<Sample>>,
    /// The recent calls with their results.
    pub(crate) exchanges: RefCell<Vec<String>>,
    /// The longest time that a successful call has taken.
    pub(super) slowest: Cell<Span>,
    /// Whether one has not gone to just the server that it was meant for.
    pub(super) has_stray: Cell<bool>,
}

impl<'a> Requester<'a> {
    pub(super) fn new(store: &'a Store, draws: Draws) -> Self {
        let (samples, exchanges, slowest, has_stray) = Default::default();
        Self { store, draws, samples, exchanges, slowest, has_stray }
    }

    pub(crate) fn add(&self, sample: Sample) {
        self.samples.borrow_mut().push(sample);
    }

    /// The failure of the warm-up for this problem, with the recent calls.
    pub(super) fn problem(&self, problem: Problem) -> WarmUpFailure {
        self.store.adapter.explain(problem, self.exchanges.take())
    }

    pub(crate) async fn ask(&self, call: Call<'_>, place: usize, patience: Span) -> Response {
        let (store, began) = (self.store, self.store.now());
        let request = Request { call, place, patience, operation: None, clock: &store.clock, draws: &self.draws };
        let response = store.adapter.ask(request).await;
        self.note(call, (place, began), &response);
        response
    }

    /// Notes the response to a call that went to the server at this place, and began at this time.
    pub(super) fn note(&self, call: Call<'_>, (place, began): (usize, u64), response: &Response) {
        const KEPT: usize = 32;
        let (store, subject) = (self.store, self.store.subject(place, response));
        store.note(subject, response);
        if self.exchanges.borrow().len() < KEPT {
            let name = subject.map_or(UNNAMED, |place| store.name(place));
            self.exchanges.borrow_mut().push(format!(
                "{name}: {} => {}",
                store.adapter.show(call, place),
                response.text
            ));
        }
        if response.form.is_success {
            self.slowest.set(self.slowest.get().max(Span(store.now() - began)));
            self.has_stray.set(self.has_stray.get() || !response.is_through(place));
        }
    }

    /// Writes a fresh value. The error is a response with the status of an error, or without an answer.
    pub(crate) async fn put(&self, key: Key, length: usize, place: usize, patience: Span) -> Result<Write, Response> {
        let value = self.store.new_value(length);
        self.store.written.borrow_mut().insert(key);
        let response = self.ask(self.store.workload.write(key, &value), place, patience).await;
        if response.form.may_acknowledge || response.form.answer.status.is_success() {
            Ok(Write { key, value, place: response.server.unwrap_or(place), response })
        } else {
            Err(response)
        }
    }

    /// Reads a key. Returns `None` if there is no answer.
    pub(crate) async fn get(&self, key: Key, place: usize, patience: Span) -> Option<Response> {
        Some(self.ask(self.store.workload.read(key), place, patience).await).filter(Response::is_answer)
    }

    /// The answer of the first of these servers that returns a value of a key, now or soon. A server that redirects to
    /// another one counts only if that is among them too.
    pub(crate) async fn read_back(&self, key: Key, value: &str, places: &[usize], patience: Span) -> Option<Answer> {
        for pause in [Span::ZERO, REPLICATION] {
            self.store.clock.sleep(pause).await;
            for &place in places {
                let Some(response) = self.get(key, place, patience).await else { continue };
                if response.server.is_none_or(|it| places.contains(&it)) && response.values().contains(value) {
                    self.store.standings.borrow_mut()[place].returns_values = true;
                    return Some(response.form.answer);
                }
            }
        }
        None
    }
}
