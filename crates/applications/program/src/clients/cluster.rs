//! The clients that test a replicated store, whatever its protocol and its data.
//!
//! The test has four parts:
//!
//! | part | job | knows |
//! |---|---|---|
//! | [`Adapter`] | carries out one call, and says what came of it and where it went | one protocol |
//! | [`workload`] | turns operations into calls, and results into replies | one kind of data |
//! | [`StoreClients`] | chooses servers, probes, rehearses and follows the recovery | only those two |
//! | `Director` | cuts links, follows the leader, and restarts, removes and adds servers | events and orders |
//!
//! The director is a part of the lifecycle. It gives the clients [orders](StoreOrder), and gets [events](StoreEvent)
//! from them. A test goes like this:
//!
//! 1. The *warm-up* waits until a write can be read back. No fault begins before that, in any run.
//! 2. In the trial run, a *survey* then sends each kind of call to each server. It shows which servers accept writes
//!    and which answer reads, whether writes reach the others, and whether a driver chooses its server by itself. An
//!    adapter that learns gets its samples here.
//! 3. The *rehearsal* has one run for each node, from the same boot. That node is cut off under load, and the clients
//!    *probe*: they write and read back 16 fresh keys without it. That gives the failover time and the rule that names
//!    the leader. Further runs replace a server. All of it is stored in the scenario, as a [`Rehearsal`].
//! 4. The cuts that have failed are the first seeds. Each other seed gets a mixture of faults, scaled to the failover
//!    time. Clients write to the server that has accepted the last write, and read from all, because stale values come
//!    from followers and deposed leaders.
//! 5. When the faults stop, the clients follow the *recovery*: some server must serve a write, and each that used to
//!    answer reads must do so again. The final reads of the workload look for each acknowledged write on all servers.
//!    If the clients can read the *local copy* of each server, they then compare those.
//! 6. Some runs end with one more cut and a probe, because a follower that never rejoins shows only when it is needed.
//!
//! A queue, a lock or a counter has no keys to write and read back. Its probe is an operation on that [`object`], and
//! is a part of the history.
//!
//! A driver may ignore the server that it is offered. A response then says something about a server only if its call
//! went there and nowhere else. The checks of single servers are left out, and the clients are cut off from a server
//! whenever the time without it is measured.

pub(crate) mod adapter;
mod copies;
#[cfg(test)]
mod fake;
mod object;
mod operation;
mod probe;
mod rehearsal;
mod replication;
pub(crate) mod requester;
mod state;
pub(crate) mod survey;
pub(crate) mod tasks;
#[cfg(test)]
mod tests;
mod warm_up;
pub(crate) mod workload;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

use seedstorm_application::cluster::{FAILED_OVER, Probe, Rehearsal, SERVED_WITHOUT_NODE};
use seedstorm_application::event::{Event, Order, Presence, Recovery, StoreEvent, StoreOrder};
use seedstorm_base::ids::{ClientId, OpId};
use seedstorm_base::rng::Stream;
use seedstorm_base::time::Span;
use seedstorm_kv::kv::{Op, Reply};
use seedstorm_model::orchestrator::Awaited;
use seedstorm_operations::Params;

use crate::clients::records::Records;
use crate::clients::{Attempt, Client, Progress};
use crate::facts::fact::Fact;
use crate::server::Server;
use adapter::Adapter;
use object::SharedObject;
use operation::Operation;
use probe::Writes;
use rehearsal::DuringCut;
use requester::Requester;
pub(crate) use state::Setup;
use state::{Asked, Store};
use tasks::{Draws, Task};

/// For how long after a late read the run goes on, so that the next one can follow.
const NEXT_LATE_READ: Span = Span::secs(6);
/// For how long after the time for the recovery it waits for a read that has to ask all servers again.
const LAST_SEARCH: Span = Span::secs(30);

/// For how long after the faults the connections are left alone, so that a holder can release its lock.
const FOR_RELEASE: Span = Span::ms(500);

/// The clients of a store on one node.
pub(crate) struct StoreClients {
    store: Rc<Store>,
    /// What the rehearsal has recorded, until the warm-up takes it.
    recorded: Option<Rehearsal>,
    /// Whether the store has promised to keep acknowledged writes.
    is_durable: bool,
    /// What they have done during the cut of a rehearsal, until they look at its effects.
    during_cut: Rc<Cell<Option<DuringCut>>>,
    /// The work for the latest order, unless it has ended.
    task: Option<Task<'static, ()>>,
    /// The comparison of the copies. No later order replaces it, because the run waits for its result.
    comparison: Option<Task<'static, ()>>,
    /// The probes of an object. No order replaces them, because a probe must release the lock that it gets.
    prober: Option<Task<'static, ()>>,
    /// How far the store has recovered, and what the lifecycle knows about that.
    recovery: Rc<RefCell<Recovery>>,
    reported: Recovery,
    /// The latest operation of each client, unless it has ended.
    open: BTreeMap<ClientId, (OpId, Task<'static, Reply>)>,
    /// What they have done so far in this turn.
    progress: Progress,
}

/// Follows the recovery after the faults. Some server must serve a write. If all have always answered reads, each must
/// do so again. Otherwise nothing is required of single servers, because roles move.
async fn follow_recovery(requester: &Requester<'_>, recovery: &RefCell<Recovery>) {
    let (store, writes) = (requester.store, &Writes::default());
    let places = store.places_from(requester.draws.below(store.count()));
    let wait_for = |what: &str, places: &[usize]| {
        let mut places = places.to_vec();
        places.sort_unstable();
        let nodes = places.iter().map(|&place| store.node(place)).collect();
        let what = format!("{what}; last answers: {}", store.last_answers(&places).join("; "));
        recovery.borrow_mut().awaited = Some(Awaited { what, nodes });
    };
    let show_answers = async {
        loop {
            wait_for(store.workload.object().map_or("a write that can be read back", SharedObject::service), &places);
            store.clock.sleep(Span::secs(1)).await;
        }
    };
    let object = store.workload.object();
    let service: Task<'_, _> = Box::pin(async {
        if object.is_some() {
            store.clock.sleep(FOR_RELEASE).await;
            store.adapter.reconnect();
        }
        requester.await_service(&places, writes).await
    });
    let (writer, _) = tasks::first([service, Box::pin(show_answers)]).await;
    // A proxy needs a moment to notice that the faults have stopped, so the connections since then may be outdated too.
    if object.is_none() {
        store.adapter.reconnect();
    }
    store.last_writer.set(Some(writer));
    recovery.borrow_mut().writer = Some(store.node(writer));
    if let Some(key) = writes.applied_key().filter(|_| store.known.get().is_some_and(|known| known.all_read)) {
        let on_round = |left: &[usize]| {
            let names: Vec<&str> = left.iter().map(|&place| store.name(place)).collect();
            wait_for(&format!("an answer to a read from {}, as before the faults", names.join(" and ")), left);
        };
        requester.await_readers(places.clone(), key, on_round).await;
    }
    recovery.borrow_mut().awaited = None;
    if let Some(object) = object
        && let Err(what) = object.end(store).await
    {
        wait_for(&what, &places);
    }
}

/// Reports the result of a probe, and the fact that it shows if it `is_counted`.
fn report_probe(store: &Store, result: Result<Probe, Vec<String>>, is_counted: bool) {
    if is_counted && let Ok(probe) = &result {
        let name = if probe.is_failover { FAILED_OVER } else { SERVED_WITHOUT_NODE };
        store.reports.borrow_mut().push(Fact::new(name, Vec::new()).into());
    }
    store.report(StoreEvent::Probed(result));
}

impl StoreClients {
    /// `recorded` is what the rehearsal has shown, if there was one.
    pub(crate) fn new(setup: Setup, adapter: Box<dyn Adapter>, params: &Params, recorded: Option<Rehearsal>) -> Self {
        let store = Rc::new(Store::new(setup, adapter, workload::of(params)));
        let (during_cut, task, comparison, prober, recovery, reported, open, progress) = Default::default();
        let is_durable = !params.promise.is_empty() || params.transactions.is_some();
        Self { store, recorded, is_durable, during_cut, task, comparison, prober, recovery, reported, open, progress }
    }

    /// Begins an operation, and abandons an earlier one of the same client.
    fn begin_operation(&mut self, id: OpId, op: Op, random: Stream) {
        let store = Rc::clone(&self.store);
        let work = async move {
            let Some(known) = store.known.get() else { return Reply::Busy };
            if !store.admits(id.client).await {
                return Reply::Busy;
            }
            store.workload.carry_out(&Operation::new(&store, known, id, Draws(random.into())), &op).await
        };
        self.open.insert(id.client, (id, Box::pin(work)));
    }

    fn task_for(&self, random: Stream, work: impl AsyncFnOnce(&Requester<'_>) + 'static) -> Task<'static, ()> {
        let store = Rc::clone(&self.store);
        Box::pin(async move { work(&Requester::new(&store, Draws(random.into()))).await })
    }

    /// Replaces the work for an earlier order.
    fn start(&mut self, random: Stream, work: impl AsyncFnOnce(&Requester<'_>) + 'static) {
        self.task = Some(self.task_for(random, work));
    }

    fn follow(&mut self, order: StoreOrder, random: Stream) {
        let place_of = |node| self.store.setup.servers.iter().position(|server| server.0 == node);
        match order {
            StoreOrder::Rehearse { node, limit, after_failover, is_counted } => {
                let (cut, during_cut) = (place_of(node), Rc::clone(&self.during_cut));
                self.start(random, async move |requester| {
                    let on_probe = |result| report_probe(requester.store, result, is_counted);
                    during_cut.set(Some(requester.rehearse(cut, [limit, after_failover], on_probe).await));
                });
            }
            StoreOrder::Survey => {
                let (Some(during_cut), is_durable) = (self.during_cut.take(), self.is_durable) else { return };
                self.start(random, async move |requester| requester.conclude_rehearsal(during_cut, is_durable).await);
            }
            StoreOrder::Probe { node, limit, is_counted } => {
                let cut = place_of(node);
                self.start(random, async move |requester| {
                    report_probe(requester.store, requester.probe(cut, limit, &Writes::default()).await, is_counted);
                });
            }
            StoreOrder::Expect(node, presence) => {
                let Some(place) = place_of(node) else { return };
                let standing = &mut self.store.standings.borrow_mut()[place];
                standing.presence = presence;
                standing.is_new |= presence == Presence::Absent;
            }
            StoreOrder::Examine(node) => {
                let Some(place) = place_of(node) else { return };
                self.start(random, async move |requester| {
                    requester.store.report(StoreEvent::IsAlone(requester.is_alone(place).await));
                });
            }
            StoreOrder::WriteLarger => self.start(random, async move |requester| {
                requester.store.report(StoreEvent::WroteLarger(requester.takes_larger_values().await));
            }),
            StoreOrder::Compare => {
                self.comparison = Some(self.task_for(random, async move |requester| {
                    requester.store.report(StoreEvent::Compared(requester.compare_copies().await));
                }));
            }
            StoreOrder::Recover(within) => {
                if self.store.workload.object().is_none() {
                    self.store.adapter.reconnect();
                }
                let recovery = Rc::clone(&self.recovery);
                self.start(random, async move |requester| {
                    requester.store.ending.deadline.set(Some(requester.store.now() + within.0));
                    follow_recovery(requester, &recovery).await;
                });
            }
        }
    }

    /// Tells the lifecycle how far the store has recovered, if that has changed.
    fn report_recovery(&mut self) {
        let Store { ending, clock, .. } = &*self.store;
        let has_next_read = ending.last_late_read.get().is_some_and(|at| !clock.has_come(at + NEXT_LATE_READ.0));
        let is_in_time = || ending.deadline.get().is_none_or(|at| !clock.has_come(at + LAST_SEARCH.0));
        self.recovery.borrow_mut().is_reading =
            has_next_read || ending.is_draining.get() || !ending.waiting.borrow().is_empty() && is_in_time();
        if self.reported != *self.recovery.borrow() {
            self.reported = self.recovery.borrow().clone();
            self.store.report(StoreEvent::Recovery(self.reported.clone()));
        }
    }

    /// Goes on with all work as far as possible.
    fn poll(&mut self, now: u64, records: &mut Records) {
        let context = &mut Context::from_waker(Waker::noop());
        self.store.clock.now.set(now);
        for slot in [&mut self.task, &mut self.comparison, &mut self.prober] {
            slot.take_if(|task| task.as_mut().poll(context).is_ready());
        }
        self.open.retain(|_, (id, work)| {
            let Poll::Ready(reply) = work.as_mut().poll(context) else { return true };
            self.progress.replies.push((*id, reply));
            false
        });
        self.report_recovery();
        // A follower that serves nothing is no surprise in a store whose followers never do.
        let all_read = self.store.known.get().is_some_and(|known| known.all_read);

        for Asked { place, is_read, result } in self.store.results.take() {
            let server = (self.store.node(place), self.store.name(place));
            if self.store.presence(place) == Presence::Member {
                records.add(server, is_read && all_read, result);
            }
        }
        self.store.adapter.end_turn(&self.store.clock);
        self.progress.facts.extend(self.store.adapter.take_facts().into_iter().chain(self.store.reports.take()));
        self.progress.probes.extend(self.store.probes.take());
        self.progress.wakes_at = self.store.clock.wakes_at.take();
    }
}

impl Client for StoreClients {
    fn on_order(&mut self, order: Order, random: Stream) {
        match order {
            Order::Start => {
                let recorded = self.recorded.take();
                self.prober = Some(self.task_for(random.clone(), async |requester| requester.probe_on_demand().await));
                self.start(random, async move |requester| {
                    let result = requester.warm_up(recorded).await;
                    requester.store.reports.borrow_mut().push(Event::WarmedUp(result).into());
                });
            }
            Order::Store(order) if self.store.known.get().is_some() => self.follow(order, random),
            _ => {}
        }
    }

    fn begin(&mut self, Attempt { id, op, random, .. }: Attempt<'_>, _: Option<&mut Server>, _: &mut Records) {
        self.begin_operation(id, op, random);
    }

    fn go_on(&mut self, now: u64, _: Option<&mut Server>, records: &mut Records) -> Progress {
        self.poll(now, records);
        std::mem::take(&mut self.progress)
    }

    /// Starts the calls of new operations, so that their programs run in this turn.
    fn before_programs(&mut self, now: u64, machine: Option<&mut Server>, records: &mut Records) {
        self.poll(now, records);
        machine.into_iter().for_each(|machine| self.store.adapter.use_machine(machine));
    }

    fn after_programs(&mut self, machine: &mut Server) {
        self.store.adapter.use_machine(machine);
    }

    fn pause(&mut self, client: ClientId) -> bool {
        self.store.adapter.pause(client)
    }

    /// The evidence of a failed recovery has the last answer of each server.
    fn last_error(&self, _: Option<&Server>, records: &Records) -> Option<String> {
        records.last_error().filter(|_| self.reported.awaited.is_none())
    }
}
