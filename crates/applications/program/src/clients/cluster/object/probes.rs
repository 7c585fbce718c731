//! Probes an object: in the warm-up, in a survey, and whenever service is awaited.

use std::cell::RefCell;
use std::future::poll_fn;
use std::task::Poll;

use seedstorm_application::cluster::Survey;
use seedstorm_application::event::WarmUpFailure;
use seedstorm_base::ids::{ClientId, OpId};
use seedstorm_base::time::Span;
use seedstorm_kv::kv::Reply;
use seedstorm_operations::{self as operations, ACQUIRE, Object, RELEASE, Value};

use super::{Caller, SharedObject};
use crate::clients::cluster::adapter::{Call, Meaning, Problem, Response};
use crate::clients::cluster::requester::{PROCESSES_AT_BOOT, Requester};
use crate::clients::cluster::warm_up::PAUSES_MS;

/// How long a probe may take.
const PATIENCE: Span = Span::secs(5);
/// The last process of the boot, which no client of the usual workload has.
const SPARE: ClientId = ClientId(PROCESSES_AT_BOOT - 1);
/// How long the other operations may take until they work. A consumer may first have to join a group.
const OTHERS_WITHIN: Span = Span::secs(60);
/// How many probes each server gets in a survey.
const IN_SURVEY: usize = 2;

/// What came of a probe.
struct Probed {
    is_served: bool,
    response: Response,
}

impl Requester<'_> {
    /// Makes an operation that is a part of the history. A lock is released at once.
    async fn operate(
        &self,
        object: &SharedObject,
        call: &operations::Call,
        client: ClientId,
        (place, patience): (usize, Span),
    ) -> Probed {
        let (store, id) = (self.store, object.new_probe());
        let step = async |id: OpId, call: &operations::Call| {
            let (began, response) = (store.now(), RefCell::default());
            let caller = Caller { store, client, operation: None, place, patience, draws: &self.draws, response };
            let reply = SharedObject::record(store, id, call, object.perform(&caller, call)).await;
            let response = caller.response.take().unwrap_or_else(|| Response::late(patience));
            self.note(Call::Object { call, client, continues: false }, (place, began), &response);
            Probed { is_served: matches!(reply, Reply::Answer(_)), response }
        };
        let probed = step(id, call).await;
        if probed.is_served && call.f == ACQUIRE {
            step(OpId { n: 1, ..id }, &operations::Call::new(RELEASE, Value::Null)).await;
        }
        probed
    }

    async fn probe_once(&self, object: &SharedObject, client: ClientId, target: (usize, Span)) -> Probed {
        let call = operations::Call::new(object.workload.kind().probe(), object.workload.value_of_probe());
        self.operate(object, &call, client, target).await
    }

    /// Makes a probe with the process of this client, if the workload has an object.
    pub(crate) async fn probe_with_process(&self, client: ClientId, place: usize, patience: Span) -> Option<Response> {
        Some(self.probe_once(self.store.workload.object()?, client, (place, patience)).await.response)
    }

    /// Makes one probe after another, whenever service is awaited.
    pub(in crate::clients::cluster) async fn probe_on_demand(&self) {
        let Some(object) = self.store.workload.object() else { return };
        let (client, mut began, mut turn) = (ClientId(object.clients).max(SPARE), None, 0);
        loop {
            began = began.filter(|_| !object.wanted.borrow().is_empty());
            poll_fn(|_| if object.wanted.borrow().is_empty() { Poll::Pending } else { Poll::Ready(()) }).await;
            let mut places = object.wanted.borrow().clone();
            places.sort_by_key(|&place| Some(place) != self.store.last_writer.get());
            turn = if began.is_some() { turn + 1 } else { 0 };
            let since = *began.get_or_insert(self.store.now());
            let Probed { is_served, response } =
                self.probe_once(object, client, (places[turn % places.len()], PATIENCE)).await;
            // A refused acquire may only have met a holder.
            let is_contention = object.workload.kind() == Object::Lock
                && !matches!(response.meaning, Meaning::Unknown | Meaning::Silence);
            let went_there = !response.visited.is_empty() && response.visited.iter().all(|it| places.contains(it));
            if !is_served && !is_contention && went_there {
                object.refused_at.set(Some(self.store.now()));
            }
            self.pause(since).await;
        }
    }

    async fn first_service(&self, object: &SharedObject) -> Result<(usize, Response), WarmUpFailure> {
        for pause in PAUSES_MS {
            self.exchanges.take();
            for place in self.store.places_from(0) {
                let Probed { is_served, response } = self.probe_once(object, SPARE, (place, PATIENCE)).await;
                if is_served {
                    return Ok((response.server.unwrap_or(place), response));
                }
            }
            self.store.clock.sleep(Span::ms(pause)).await;
        }
        Err(self.problem(Problem::OfObject(match object.workload.kind() {
            Object::Queue => "no `enqueue` was acknowledged",
            Object::Lock => "no `acquire` has got the lock",
            Object::Counter => "no `add` was acknowledged",
        })))
    }

    /// Waits until each operation has worked. Returns the place of the server that has served, and its response.
    pub(in crate::clients::cluster) async fn await_object(
        &self,
        object: &SharedObject,
    ) -> Result<(usize, Response), WarmUpFailure> {
        let (place, response) = self.first_service(object).await?;
        let began = self.store.now();
        // The spare process never dequeues, because a consumer that stops may keep messages from the others.
        while let Some((call, summary)) = object.workload.unproven() {
            if self.store.now() >= began + OTHERS_WITHIN.0 {
                return Err(self.problem(Problem::OfObject(summary)));
            }
            self.exchanges.take();
            self.operate(object, &call, ClientId(0), (place, PATIENCE)).await;
            self.pause(began).await;
        }
        Ok((place, response))
    }

    /// Finds out which servers take operations, and whether the client goes to the one that is suggested. The server at
    /// `writer` has just served. The processes take turns, since each may stay with a server of its own.
    pub(in crate::clients::cluster) async fn survey_object(&self, object: &SharedObject, writer: usize) -> Survey {
        let (store, mut writers) = (self.store, vec![writer]);
        self.has_stray.take();
        self.slowest.take();
        for (turn, place) in (0..).zip(store.places_from(0).repeat(IN_SURVEY)) {
            let probed = self.probe_once(object, ClientId(turn % PROCESSES_AT_BOOT), (place, PATIENCE)).await;
            if probed.is_served {
                writers.push(probed.response.server.unwrap_or(place));
            }
        }
        if store.known.get().is_none() {
            store.chooses_server.set(self.has_stray.get());
        }
        Survey {
            writers: writers.into_iter().map(|place| store.name(place).to_owned()).collect(),
            chooses_server: store.chooses_server.get(),
            slowest: self.slowest.get(),
            has_one_object: true,
            has_lock: object.workload.kind() == Object::Lock,
            ..Survey::default()
        }
    }
}
