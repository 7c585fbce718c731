//! Reads the local copy of each server, which ordinary reads do not show if the leader answers them.
//!
//! No answer has to be learned for that: two copies are equal if they have the same values in the same order.

use std::collections::BTreeSet;

use seedstorm_application::cluster::VALUE;
use seedstorm_application::event::{Difference, Presence, WarmUpFailure};
use seedstorm_base::time::Span;

use super::adapter::{Call, Key, Problem, Response};
use super::requester::{Requester, Write};
use super::survey::PATIENCE;
use super::tasks;

/// How long a write may take to reach all copies without faults.
const REACHES_ALL: Span = Span::secs(10);
/// For how long a difference must last at least. A replica of Redis or PostgreSQL needs a minute to notice that its
/// primary has lost power, and only then begins to catch up.
const LASTS: Span = Span::secs(90);
const UNTIL_NEXT_READ: Span = Span::secs(1);
/// How many keys a copy must have, to show that it has all.
const SAMPLED_KEYS: usize = 8;

/// The values in the copy of the server at this place, or `None` if that server has not answered.
fn values_in(response: &Response, place: usize) -> Option<Vec<&str>> {
    let is_its = response.visited.contains(&place) && response.server.is_none_or(|server| server == place);
    let answer = &response.form.answer;
    let values = VALUE.find_iter(&answer.body).filter(|_| answer.status.is_success());
    (is_its && response.is_answer()).then(|| values.map(|found| found.as_str()).collect())
}

impl Requester<'_> {
    async fn read_copies(&self, key: Key, places: &[usize]) -> Vec<Response> {
        let patience = self.store.patience().max(PATIENCE);
        tasks::all(places.iter().map(|&place| self.ask(Call::LocalGet { key }, place, patience))).await
    }

    /// The names of the servers whose copies get all writes to the one at `writer`. One that gets none, such as an
    /// arbiter, has no copy.
    pub(super) async fn find_copies(&self, writer: usize) -> Result<BTreeSet<String>, WarmUpFailure> {
        let mut writes = Vec::new();
        for _ in 0..SAMPLED_KEYS {
            writes.extend(self.sample_write(self.store.new_key(), 0, writer).await);
        }
        if writes.is_empty() {
            return Err(self.problem(Problem::NoWrite));
        }
        let (store, places, deadline) = (self.store, self.store.places_from(0), self.store.now() + REACHES_ALL.0);
        loop {
            let mut counts = vec![0; places.len()];
            for Write { key, value, .. } in &writes {
                self.exchanges.take();
                let responses = self.read_copies(*key, &places).await;
                for ((count, response), &place) in counts.iter_mut().zip(&responses).zip(&places) {
                    *count += usize::from(values_in(response, place).is_some_and(|it| it.contains(&value.as_str())));
                }
            }
            let whole = places.iter().zip(&counts).filter(|&(_, &count)| count == writes.len());
            let names: BTreeSet<String> = whole.map(|(&place, _)| store.name(place).to_owned()).collect();
            if names.len() < places.len() && store.now() < deadline {
                store.clock.sleep(UNTIL_NEXT_READ).await;
            } else if counts.iter().any(|count| (1..writes.len()).contains(count)) {
                return Err(self.problem(Problem::PartialCopy));
            } else if names.len() < places.len().min(2) {
                return Err(self.problem(Problem::NoCopies));
            } else {
                return Ok(names);
            }
        }
    }

    /// Reads a key until its copies agree, or until that is overdue.
    async fn lasting_difference(&self, key: Key, copies: &BTreeSet<String>) -> Option<Difference> {
        let (store, began) = (self.store, self.store.now());
        let deadline = store.ending.deadline.get().unwrap_or(0).max(began + LASTS.0);
        loop {
            let mut places = store.places_from(0);
            places.retain(|&it| store.presence(it) == Presence::Member && copies.contains(store.name(it)));
            if places.len() < 2 {
                return None;
            }
            let responses = self.read_copies(key, &places).await;
            let all: BTreeSet<_> = responses.iter().zip(&places).map(|(it, &place)| values_in(it, place)).collect();
            // This key is known to have a value, so equal errors of all servers do not pass for equal copies.
            let may_be_empty = key != store.first_key.get();
            if all.len() == 1 && all.first()?.as_ref().is_some_and(|values| may_be_empty || !values.is_empty()) {
                return None;
            }
            if store.now() >= deadline {
                let copies = places.iter().zip(responses).map(|(&place, it)| (store.node(place), it.text)).collect();
                let read = store.adapter.show(Call::LocalGet { key }, places[0]);
                return Some(Difference { read, copies, lasted: Span::secs((store.now() - began) / Span::secs(1).0) });
            }
            store.clock.sleep(UNTIL_NEXT_READ).await;
        }
    }

    /// Compares the copies of all keys that the clients have tried to write. Returns the first difference that lasts.
    pub(super) async fn compare_copies(&self) -> Option<Difference> {
        let (store, copies) = (self.store, &self.store.known.get()?.copies);
        for key in store.written.take() {
            if let Some(difference) = self.lasting_difference(key, copies).await {
                return Some(difference);
            }
        }
        None
    }
}
