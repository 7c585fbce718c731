//! The test of a queue, a lock or a counter, which all clients share.
//!
//! A probe is an operation on that object: an enqueue, an acquire or an addition. It changes what the other operations
//! see, so it is a part of the history. It also competes with them, as for a lock. So the store *serves* as soon as any
//! such operation succeeds, whether it is a probe or one of the workload.

mod probes;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::task::Poll;

use seedstorm_base::ids::{ClientId, OpId};
use seedstorm_base::time::Span;
use seedstorm_history::operations::FIRST_PROBE;
use seedstorm_kernel::runner::give_up;
use seedstorm_kernel::scenario::ScenarioError;
use seedstorm_kv::kv::{Op, Reply};
use seedstorm_operations::{self as operations, Object, Params, Value, excerpt};

use super::adapter::{Call, Meaning, Request, Response};
use super::operation::Operation;
use super::probe::Writes;
use super::state::{Asked, Store};
use super::tasks::{Draws, Task};
use super::workload::StoreWorkload;
use crate::clients::ProbeStep;

/// One kind of object.
pub(super) trait ObjectWorkload {
    fn kind(&self) -> Object;

    /// Turns an operation into calls, and their results into its reply.
    fn carry_out<'a>(&'a self, caller: &'a Caller<'a>, call: &'a operations::Call) -> Task<'a, Reply>;

    /// The argument of the next probe.
    fn value_of_probe(&self) -> Value;

    /// An operation that has not worked yet, and what to say if it never does. No fault begins while there is one.
    fn unproven(&self) -> Option<(operations::Call, &'static str)>;

    /// What the clients do after the recovery, apart from their final operations. The error says what never happened.
    fn end<'a>(&'a self, _object: &'a SharedObject, _store: &'a Store) -> Task<'a, Result<(), String>> {
        Box::pin(async { Ok(()) })
    }
}

/// Makes the calls of one operation, with the process of one client.
pub(super) struct Caller<'a> {
    pub(super) store: &'a Store,
    pub(super) client: ClientId,
    /// The operation of the workload, unless it is a probe.
    operation: Option<OpId>,
    place: usize,
    patience: Span,
    draws: &'a Draws,
    /// The response to its latest call.
    response: RefCell<Option<Response>>,
}

/// The result of an operation that has taken effect.
pub(super) struct Returned {
    pub(super) value: Value,
    pub(super) position: Value,
}

/// Why an operation has no result.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum NoResult {
    Failed,
    Unknown,
    /// It needed the process that has answered the last call, and that has ended.
    Replaced,
}

impl From<NoResult> for Reply {
    fn from(why: NoResult) -> Self {
        if why == NoResult::Unknown { Self::Unknown } else { Self::Busy }
    }
}

impl Caller<'_> {
    pub(super) async fn ask(&self, call: &operations::Call) -> Result<Returned, NoResult> {
        self.send(call, false).await
    }

    /// The same for a call that only the process of the client's last call can carry out.
    pub(super) async fn ask_same_process(&self, call: &operations::Call) -> Result<Returned, NoResult> {
        self.send(call, true).await
    }

    async fn send(&self, call: &operations::Call, continues: bool) -> Result<Returned, NoResult> {
        let &Self { store, client, operation, place, patience, draws, .. } = self;
        let call = Call::Object { call, client, continues };
        let request = Request { call, place, patience, operation, clock: &store.clock, draws };
        // A holder must get its release, whichever server is suggested.
        let response = if continues { store.adapter.ask(request).await } else { store.ask_member(request).await };
        match self.response.borrow_mut().insert(response).meaning.clone() {
            Meaning::Returned { value, position } => {
                // Many drivers return numbers as text.
                let number = value.as_str().and_then(|text| text.parse::<i64>().ok());
                Ok(Returned { value: number.map_or(value, Value::from), position })
            }
            Meaning::Failed => Err(NoResult::Failed),
            Meaning::Unreached if continues => Err(NoResult::Replaced),
            Meaning::Unreached => Err(NoResult::Failed),
            _ => Err(NoResult::Unknown),
        }
    }

    /// Ends the process of the client if its answer is missing or void, since it may have got a lock nevertheless.
    pub(super) fn replace_if_silent(&self) {
        if self.response.borrow().as_ref().is_some_and(|response| response.meaning == Meaning::Silence) {
            self.store.adapter.replace(self.client);
        }
    }

    /// Ends the run, because the client has returned something else than this.
    pub(super) fn refuse(&self, call: &operations::Call, expected: &str) -> ! {
        let answer = self.response.borrow().as_ref().map(|response| excerpt(&response.text)).unwrap_or_default();
        let message = format!("`{}` must return {expected}, but the client has answered: {answer}", call.f);
        give_up(ScenarioError::new("params.client.program", message))
    }
}

pub(super) struct SharedObject {
    workload: Box<dyn ObjectWorkload>,
    clients: u32,
    /// The servers through which service is awaited, if it is.
    wanted: RefCell<Vec<usize>>,
    /// When the latest operation began that has shown service, by the place of its server.
    served: RefCell<BTreeMap<usize, u64>>,
    /// When a probe has last failed that went only to wanted servers.
    refused_at: Cell<Option<u64>>,
    /// How many probes have begun.
    probes: Cell<u32>,
}

/// Asks for probes until it is dropped.
struct Demand<'a>(&'a RefCell<Vec<usize>>);

impl Drop for Demand<'_> {
    fn drop(&mut self) {
        self.0.take();
    }
}

impl SharedObject {
    pub(super) fn new(params: &Params, workload: impl ObjectWorkload + 'static) -> Self {
        let (wanted, served, refused_at, probes) = Default::default();
        Self { workload: Box::new(workload), clients: params.clients, wanted, served, refused_at, probes }
    }

    /// What shows service.
    pub(super) fn service(&self) -> &'static str {
        match self.workload.kind() {
            Object::Queue => "an acknowledged enqueue",
            Object::Lock => "a grant of the lock",
            Object::Counter => "an acknowledged addition",
        }
    }

    /// Carries out an operation, and notes whether it shows service.
    async fn perform(&self, caller: &Caller<'_>, call: &operations::Call) -> Reply {
        let (store, began) = (caller.store, caller.store.now());
        let reply = self.workload.carry_out(caller, call).await;
        if let (Reply::Answer(_), Some(response)) = (&reply, &*caller.response.borrow())
            && call.f == self.workload.kind().probe()
        {
            let place = response.server.unwrap_or(caller.place);
            let mut served = self.served.borrow_mut();
            let latest = served.entry(place).or_default();
            *latest = began.max(*latest);
            if store.known.get().is_some() {
                store.last_writer.set(Some(place));
                store.note_write(response.server);
            }
            if !self.wanted.borrow().is_empty() {
                store.clock.has_come(store.now() + 1);
            }
        }
        reply
    }

    /// The id of a further probe. Each has a client of its own, because none follows an unknown outcome.
    pub(super) fn new_probe(&self) -> OpId {
        OpId { client: ClientId(FIRST_PROBE + self.probes.replace(self.probes.get() + 1)), n: 0 }
    }

    /// Adds an operation to the history, and does the work for it.
    pub(super) async fn record(
        store: &Store,
        id: OpId,
        call: &operations::Call,
        work: impl Future<Output = Reply>,
    ) -> Reply {
        store.probes.borrow_mut().push(ProbeStep::Invoked(id, call.as_probe().to_op()));
        let reply = work.await;
        store.probes.borrow_mut().push(ProbeStep::Returned(id, reply.clone()));
        reply
    }

    /// Waits until an operation that begins from now on shows that one of these servers serves. Returns its place, and
    /// whether no probe has failed before that.
    pub(super) async fn await_service(&self, store: &Store, places: &[usize], writes: &Writes) -> (usize, bool) {
        let (began, _demand) = (store.now(), Demand(&self.wanted));
        self.wanted.replace(places.to_vec());
        self.refused_at.take();
        let serves = |place: &&usize| self.served.borrow().get(place).is_some_and(|&since| since >= began);
        let place = poll_fn(|_| places.iter().find(serves).map_or(Poll::Pending, |&place| Poll::Ready(place))).await;
        writes.refused_at.set(self.refused_at.get());
        (place, self.refused_at.get().is_none())
    }

    /// See [`ObjectWorkload::end`].
    pub(super) async fn end(&self, store: &Store) -> Result<(), String> {
        if self.clients == 0 { Ok(()) } else { self.workload.end(self, store).await }
    }
}

impl StoreWorkload for SharedObject {
    /// A client stays with its server until that fails.
    fn carry_out<'a>(&'a self, operation: &'a Operation<'a>, op: &'a Op) -> Task<'a, Reply> {
        Box::pin(async move {
            let (store, client) = (operation.store, operation.id.client);
            let Some(&place) = operation.route(true).first() else { return Reply::Busy };
            // This operation may time out.
            store.next_writers.borrow_mut().insert(client, (place + 1) % store.count());
            let (draws, patience, response) = (&operation.draws, store.patience(), RefCell::default());
            let caller = Caller { store, client, operation: Some(operation.id), place, patience, draws, response };
            let reply = self.perform(&caller, &operations::Call::of(op)).await;
            let is_served = matches!(reply, Reply::Answer(_) | Reply::Refused(_));
            let next = if is_served { Some(place) } else { store.last_writer.get().filter(|&last| last != place) };
            store.next_writers.borrow_mut().extend(next.map(|next| (client, next)));
            if let Some(response) = caller.response.take() {
                let subject = store.subject(place, &response);
                store.note(subject, &response);
                if let Some(place) = subject {
                    let result = if is_served { Ok(()) } else { Err(response.text) };
                    store.results.borrow_mut().push(Asked { place, is_read: false, result });
                    if is_served {
                        store.note_answer(place);
                    }
                }
            }
            reply
        })
    }

    fn object(&self) -> Option<&SharedObject> {
        Some(self)
    }
}
