//! A queue of unique numbers, which the clients drain after the faults.
//!
//! An empty answer proves nothing, because a queue may deliver a message again only after half a minute. So the clients
//! dequeue until each acknowledged message has come out. If some are still missing when the time is up, and nothing has
//! come for a while, a probe enqueues a *marker*. The missing messages are lost only if the marker is delivered.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;

use seedstorm_application::event::StoreEvent;
use seedstorm_base::digits::plural;
use seedstorm_base::ids::ClientId;
use seedstorm_base::time::Span;
use seedstorm_kv::kv::Reply;
use seedstorm_operations::{
    Call, Completion, DEQUEUE, DRAIN, DRAINED, ENQUEUE, HAS_POSITIONS, Object, Params, Promise, Value, json,
};

use crate::clients::cluster::object::{Caller, ObjectWorkload, Returned, SharedObject};
use crate::clients::cluster::probe::Writes;
use crate::clients::cluster::state::Store;
use crate::clients::cluster::tasks::Task;
use crate::facts::fact::Fact;

/// The messages of probes begin here. They fit into a signed 32-bit number.
const FIRST_OF_PROBES: u64 = 1_000_000_000;
/// How long a queue may take to deliver a message again.
const REDELIVERY: Span = Span::secs(35);
/// For how long after the time for the recovery a drain goes on at most.
const OVERTIME: Span = Span::secs(90);
/// After how long another marker follows, since a dequeue with an unknown outcome may take one.
const NEXT_MARKER: Span = Span::secs(5);
const POLL: Span = Span::ms(250);

#[derive(Default)]
pub(super) struct Queue {
    /// Whether the drain also waits for messages that have come out already.
    awaits_duplicates: bool,
    /// The acknowledged messages that have not come out, and the messages that have.
    missing: RefCell<BTreeSet<u64>>,
    delivered: RefCell<BTreeSet<u64>>,
    probes: Cell<u64>,
    /// The clients whose latest dequeue has no result.
    unanswered: RefCell<BTreeSet<ClientId>>,
    /// When a missing message last came out, and when a client last dequeued again after it got no result.
    delivered_at: Cell<u64>,
    disturbed_at: Cell<u64>,
    has_positions: Cell<bool>,
    is_drained: Cell<bool>,
}

/// Keeps the run going until it is dropped, which a later order may do in the middle of a drain.
struct Draining<'a>(&'a Store);

impl Drop for Draining<'_> {
    fn drop(&mut self) {
        self.0.ending.is_draining.set(false);
    }
}

impl Queue {
    pub(super) fn new(params: &Params) -> Self {
        Self { awaits_duplicates: params.promise.has(Promise::ExactlyOnce), ..Self::default() }
    }

    fn reply(&self, store: &Store, message: &Value, position: &Value) -> Reply {
        if message.is_null() || position.is_null() {
            return Completion::reply_with(message);
        }
        if !self.has_positions.replace(true) {
            store.reports.borrow_mut().push(Fact::new(HAS_POSITIONS, Vec::new()).into());
        }
        Completion::reply_with(&json!({ "message": message, "position": position }))
    }

    async fn enqueue(&self, caller: &Caller<'_>, call: &Call) -> Reply {
        let position = match caller.ask(call).await {
            Ok(returned) => returned.position,
            Err(why) => return why.into(),
        };
        if let Some(message) = call.value.as_u64().filter(|message| !self.delivered.borrow().contains(message)) {
            self.missing.borrow_mut().insert(message);
        }
        self.reply(caller.store, &call.value, &position)
    }

    async fn dequeue(&self, caller: &Caller<'_>, call: &Call) -> Reply {
        if call.is_final && self.is_drained.get() {
            return DRAINED;
        }
        if !self.unanswered.borrow_mut().insert(caller.client) {
            self.disturbed_at.set(caller.store.now());
        }
        let Returned { value, position } = match caller.ask(call).await {
            Ok(returned) => returned,
            Err(why) => return why.into(),
        };
        self.unanswered.borrow_mut().remove(&caller.client);
        if let Some(message) = value.as_u64() {
            self.delivered.borrow_mut().insert(message);
            if self.missing.borrow_mut().remove(&message) {
                self.delivered_at.set(caller.store.now());
            }
        }
        self.reply(caller.store, &value, &position)
    }

    /// Enqueues markers until one is delivered. Returns whether that happened in time.
    async fn delivers_marker(&self, object: &SharedObject, store: &Store) -> bool {
        let first = FIRST_OF_PROBES + self.probes.get();
        let has_come = || self.delivered.borrow().range(first..).next().is_some();
        let markers = async {
            while !has_come() {
                object.await_service(store, &store.places_from(0), &Writes::default()).await;
                let next = store.now() + NEXT_MARKER.0;
                while !has_come() && store.now() < next {
                    store.clock.sleep(POLL).await;
                }
            }
        };
        store.clock.within(REDELIVERY + NEXT_MARKER, markers).await.is_some()
    }

    async fn drain(&self, object: &SharedObject, store: &Store) -> Result<(), String> {
        let (began, deadline) = (store.now(), store.ending.deadline.get().unwrap_or_default());
        let drain = Call::new(DRAIN, Value::Null);
        let is_quiet_since = |at: u64| store.now() >= deadline.max(at.max(began) + REDELIVERY.0);
        if self.awaits_duplicates {
            store.clock.sleep(REDELIVERY).await;
        }
        let empty = Completion::reply_with(&json!([]));
        loop {
            let (due, is_over) = (self.missing.borrow().clone(), store.now() >= deadline + OVERTIME.0);
            if due.is_empty() {
                SharedObject::record(store, object.new_probe(), &drain, async { empty }).await;
                return Ok(());
            }
            if is_quiet_since(self.delivered_at.get()) && (is_over || is_quiet_since(self.disturbed_at.get())) {
                let has_marker = Cell::new(false);
                let marker = async {
                    has_marker.set(self.delivers_marker(object, store).await);
                    // The marker may have woken a consumer that had stalled.
                    let is_still_missing = due.is_subset(&self.missing.borrow());
                    if has_marker.get() && is_still_missing { empty.clone() } else { Reply::Busy }
                };
                if SharedObject::record(store, object.new_probe(), &drain, marker).await == empty {
                    return Ok(());
                }
                if !has_marker.get() && due.is_subset(&self.missing.borrow()) {
                    let missing = plural(due.len() as u64, "acknowledged message");
                    return Err(format!("the delivery of a new message, and of {missing}"));
                }
            } else if is_over {
                store.report(StoreEvent::StillDelivers);
                return Ok(());
            }
            store.clock.sleep(POLL).await;
        }
    }
}

impl ObjectWorkload for Queue {
    fn kind(&self) -> Object {
        Object::Queue
    }

    fn carry_out<'a>(&'a self, caller: &'a Caller<'a>, call: &'a Call) -> Task<'a, Reply> {
        if call.f == ENQUEUE { Box::pin(self.enqueue(caller, call)) } else { Box::pin(self.dequeue(caller, call)) }
    }

    fn value_of_probe(&self) -> Value {
        (FIRST_OF_PROBES + self.probes.replace(self.probes.get() + 1)).into()
    }

    fn unproven(&self) -> Option<(Call, &'static str)> {
        let probes = FIRST_OF_PROBES..FIRST_OF_PROBES + self.probes.get();
        let has_delivered = self.delivered.borrow().range(probes).next().is_some();
        (!has_delivered).then(|| (Call::new(DEQUEUE, Value::Null), "no `dequeue` has returned an enqueued message"))
    }

    fn end<'a>(&'a self, object: &'a SharedObject, store: &'a Store) -> Task<'a, Result<(), String>> {
        Box::pin(async move {
            // A change of membership may end after the drain, when no client dequeues any more.
            if self.is_drained.get() {
                return Ok(());
            }
            store.ending.is_draining.set(true);
            let _draining = Draining(store);
            let result = self.drain(object, store).await;
            self.is_drained.set(result.is_ok());
            if store.ending.deadline.get().is_some_and(|deadline| store.now() + NEXT_MARKER.0 >= deadline) {
                // The clients need a moment to end their dequeues.
                store.ending.last_late_read.set(Some(store.now()));
            }
            result
        })
    }
}
