//! The client `requests`, which needs only the requests of a store. It learns the answers, looks for the server that
//! accepts writes, and reads from all servers, because stale values come from followers and deposed leaders.

mod answers;
mod channel;
mod login;
mod processes;
mod warm_up;

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::BTreeMap;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

use seedstorm_application::event::Event;
use seedstorm_application::secrets::Secrets;
use seedstorm_application::settings::{Settings, StoreRequests};
use seedstorm_base::ids::{ClientId, NodeId, OpId};
use seedstorm_base::rng::Stream;
use seedstorm_base::time::Span;
use seedstorm_kernel::capture;
use seedstorm_kv::kv::{Answer, Op, Reply, Value};
use seedstorm_model::process::capture::NodeEvent;
use seedstorm_operations::{Params, Promise};

use crate::clients::records::Records;
use crate::clients::{Attempt, Client, Progress};
use crate::launch::cluster::Cluster;
use crate::server::Server;
use answers::{Response, Words, key_word};
pub(crate) use channel::Transport;
use channel::{Channel, Draws, Endpoint, NoAnswer, Request};
pub(crate) use processes::Processes;
use warm_up::Knowledge;

/// A client turns to another server after this time, or after this multiple of the slowest request without faults.
const PATIENCE: Span = Span::ms(500);
const PATIENCE_FACTOR: u64 = 3;
/// One in this many clients waits for as long as the workload allows. A deposed leader may answer wrongly only when it
/// hears from the others again.
const PATIENT_EVERY: u32 = 3;
const FOR_EVER: Span = Span::secs(3_600);
/// How long a write that no server has gets to appear, before it counts as lost.
const LAST_CHANCE: Span = Span::secs(1);

type Work<T> = Pin<Box<dyn Future<Output = T>>>;

/// What all clients on a node share.
struct Store {
    channel: Channel,
    workload: Rc<Params>,
    known: OnceCell<Knowledge>,
    words: RefCell<Words>,
    /// The place of the server to which each client sends its next write, and of the one that has accepted the last.
    next_writers: RefCell<BTreeMap<ClientId, usize>>,
    last_writer: Cell<Option<usize>>,
    /// The key of the last write that was acknowledged.
    last_key: RefCell<String>,
    /// The requests that are not in the records yet.
    results: RefCell<Vec<Asked>>,
}

/// A request to the server at this place, and its error.
struct Asked {
    place: usize,
    is_read: bool,
    result: Result<(), String>,
}

/// One operation in progress.
struct Operation<'a> {
    store: &'a Store,
    known: &'a Knowledge,
    id: OpId,
    draws: Draws,
}

/// What one server has said about a key.
enum Reading {
    Value(Option<Value>),
    /// An answer that is neither a value nor the absence of one, such as that of a follower.
    Other,
    Silence,
}

impl Operation<'_> {
    async fn carry_out(&self, op: &Op) -> Reply {
        let length =
            self.store.workload.value_bytes.filter(|_| self.known.refusal_of_large_value.is_none()).unwrap_or(0)
                as usize;
        let (key, word) = (&key_word(op.key()), |value| self.store.words.borrow_mut().of(value, length));
        match op {
            Op::Get(_) if self.store.workload.promise == Some(Promise::Durable) => self.search(key).await,
            Op::Get(_) => self.read(key).await,
            Op::Put(_, value) => self.write(Request::Put { key, value: &word(value) }).await,
            Op::Cas { old, new, .. } if self.store.channel.requests.cas.is_some() => {
                self.write(Request::Cas { key, old: &word(old), new: &word(new) }).await
            }
            Op::Cas { .. } | Op::Append(..) => Reply::Refused("the program has no such operation"),
        }
    }

    async fn ask(&self, request: Request<'_>, place: usize) -> Result<Response, NoAnswer> {
        let (channel, usual) = (&self.store.channel, PATIENCE.max(self.known.slowest.times(PATIENCE_FACTOR)));
        let patience = if self.id.client.0 % PATIENT_EVERY == PATIENT_EVERY - 1 { FOR_EVER } else { usual };
        let result = channel.ask(request, place, patience, &self.draws).await;
        // The traffic of a command may be in any protocol, so reports cannot show it.
        if matches!(channel.transport, Transport::Commands(_)) {
            capture::report(|| NodeEvent::ClientCommand {
                operation: self.id.to_string(),
                server: channel.servers[place].node,
                command: channel.show(request, place),
                output: channel.show_result(&result),
            });
        }
        result
    }

    fn record(&self, place: usize, is_read: bool, is_served: bool, result: &Result<Response, NoAnswer>) {
        let result = if is_served { Ok(()) } else { Err(self.store.channel.show_result(result)) };
        self.store.results.borrow_mut().push(Asked { place, is_read, result });
    }

    /// A value is sent to another server only if it has certainly not reached the previous one.
    async fn write(&self, request: Request<'_>) -> Reply {
        let Store { channel, next_writers, last_writer, .. } = self.store;
        let first = self.known.writers.iter().nth(self.draws.below(self.known.writers.len())).copied();
        for _ in &channel.servers {
            let place = next_writers.borrow().get(&self.id.client).copied().or(first).unwrap_or(0);
            let following = (place + 1) % channel.servers.len();
            // This operation may time out.
            next_writers.borrow_mut().insert(self.id.client, following);
            let result = self.ask(request, place).await;
            let answer =
                result.as_ref().ok().and_then(|response| Some((self.answer_to(request, response)?, response.server)));
            self.record(place, false, answer.is_some(), &result);
            if let Some((answer, server)) = answer {
                let place = channel.servers.iter().position(|it| it.node == server).unwrap_or(place);
                next_writers.borrow_mut().insert(self.id.client, place);
                last_writer.set(Some(place));
                if let Request::Put { key, .. } = request {
                    self.store.last_key.replace(key.to_owned());
                }
                return Reply::Answer(answer);
            }
            last_writer.set(last_writer.get().filter(|&last| last != place));
            next_writers.borrow_mut().insert(self.id.client, last_writer.get().unwrap_or(following));
            if !result.is_err_and(|none| !none.may_have_effect) {
                return Reply::Unknown;
            }
        }
        Reply::Busy
    }

    fn answer_to(&self, write: Request<'_>, response: &Response) -> Option<Answer> {
        match write {
            Request::Cas { .. } if self.known.swapped.include(response) => Some(Answer::Swapped),
            Request::Cas { .. } => self.known.mismatch.include(response).then_some(Answer::Mismatch),
            _ => self.known.written.include(response).then_some(Answer::Done),
        }
    }

    async fn read_at(&self, key: &str, place: usize) -> Reading {
        let result = self.ask(Request::Get { key }, place).await;
        let reading = match (&result, result.as_ref().ok().and_then(Response::word)) {
            (Ok(response), Some(word)) if self.known.found.have_status_of(response) => {
                Reading::Value(Some(self.store.words.borrow().value(&word)))
            }
            (Ok(response), None) if self.known.missing.include(response) => {
                let is_clear = response.is_specific() && self.store.workload.promise != Some(Promise::Durable);
                let is_certain = is_clear || self.confirms_absence(key, place).await;
                if is_certain { Reading::Value(None) } else { Reading::Other }
            }
            (Ok(_), _) => Reading::Other,
            (Err(_), _) => Reading::Silence,
        };
        self.record(place, true, matches!(reading, Reading::Value(_)), &result);
        reading
    }

    /// Some stores answer for a missing key with a plain error, and a follower may not have any key. The answer counts
    /// if the server returns the value of the key that was written last, and then gives that answer again.
    async fn confirms_absence(&self, key: &str, place: usize) -> bool {
        let last = self.store.last_key.borrow().clone();
        self.ask(Request::Get { key: &last }, place).await.is_ok_and(|it| it.word().is_some())
            && self.ask(Request::Get { key }, place).await.is_ok_and(|it| self.known.missing.include(&it))
    }

    /// The places of all servers. A random one comes first, and then the likely leader.
    fn places(&self) -> Vec<usize> {
        let count = self.store.channel.servers.len();
        let first = self.draws.below(count);
        let mut places: Vec<usize> = (0..count).map(|step| (first + step) % count).collect();
        places[1..].sort_by_key(|&place| Some(place) != self.store.last_writer.get());
        places
    }

    async fn read(&self, key: &str) -> Reply {
        for place in self.places() {
            if let Reading::Value(value) = self.read_at(key, place).await {
                return Reply::Answer(Answer::Value(value));
            }
        }
        Reply::Busy
    }

    /// Returns the value that any server has. A key has none if all servers answer, and some say so.
    async fn search(&self, key: &str) -> Reply {
        for pause in [Span::ZERO, LAST_CHANCE] {
            self.store.channel.sleep(pause).await;
            let (mut is_missing, mut have_answered) = (false, true);
            for place in self.places() {
                match self.read_at(key, place).await {
                    Reading::Value(None) => is_missing = true,
                    Reading::Value(value) => return Reply::Answer(Answer::Value(value)),
                    // Only the leader of such a store answers reads.
                    Reading::Other if !self.known.all_read => {}
                    Reading::Other | Reading::Silence => have_answered = false,
                }
            }
            if !is_missing || !have_answered {
                return Reply::Busy;
            }
        }
        Reply::Answer(Answer::Value(None))
    }
}

/// The clients of a store on one node.
pub(crate) struct StoreClients {
    store: Rc<Store>,
    warm_up: Option<Work<Event>>,
    /// The latest operation of each client, unless it has ended.
    open: BTreeMap<ClientId, (OpId, Work<Reply>)>,
    /// What they have done so far in this turn.
    progress: Progress,
}

impl StoreClients {
    pub(crate) fn new(
        requests: &StoreRequests,
        transport: Transport,
        cluster: &Cluster,
        node: NodeId,
        settings: &Settings,
        workload: &Rc<Params>,
    ) -> Self {
        let endpoint = |server| Endpoint::new(cluster, node, server);
        let servers = settings.server_nodes(&cluster.application.layout).into_iter().map(endpoint).collect();
        let (secrets, workload) = (Secrets::of(settings), Rc::clone(workload));
        let (now, wakes_at, known, words, next_writers, last_writer, results) = Default::default();
        let last_key = warm_up::KEY.to_owned().into();
        let channel = Channel { requests: requests.clone(), servers, transport, secrets, now, wakes_at };
        let store = Store { channel, workload, known, words, next_writers, last_writer, last_key, results };
        Self { store: Rc::new(store), warm_up: None, open: BTreeMap::new(), progress: Progress::default() }
    }

    /// The processes of its requests, if these are commands.
    fn processes(&self) -> Option<&Processes> {
        if let Transport::Commands(processes) = &self.store.channel.transport { Some(processes) } else { None }
    }

    /// Goes on with the warm-up and with all operations as far as possible.
    fn poll(&mut self, now: u64, records: &mut Records) {
        let (channel, progress) = (&self.store.channel, &mut self.progress);
        let context = &mut Context::from_waker(Waker::noop());
        channel.now.set(now);
        if let Some(Poll::Ready(event)) = self.warm_up.as_mut().map(|work| work.as_mut().poll(context)) {
            (self.warm_up, progress.event) = (None, Some(event));
        }
        self.open.retain(|_, (id, work)| {
            let Poll::Ready(reply) = work.as_mut().poll(context) else { return true };
            progress.replies.push((*id, reply));
            false
        });
        // A follower that serves nothing is no surprise in a store whose followers never do.
        let all_read = self.store.known.get().is_some_and(|known| known.all_read);
        if let Some(refusal) = self.store.known.get().and_then(|known| known.refusal_of_large_value.as_ref()) {
            let error = || Err(format!("put of 1 kB, so clients wrote only small values: {refusal}"));
            records.by_operation.entry("large put").or_insert_with(error);
        }
        for Asked { place, is_read, result } in self.store.results.take() {
            let server: (NodeId, &str) = (channel.servers[place].node, &channel.servers[place].name);
            records.add(server, is_read && all_read, result);
        }
        if let Transport::Sockets(network) = &channel.transport {
            network.close_disturbed();
        }
        progress.wakes_at = channel.wakes_at.take();
    }
}

impl Client for StoreClients {
    /// Begins to learn the answers of the store.
    fn warm_up(&mut self, random: Stream) {
        let store = Rc::clone(&self.store);
        self.warm_up = Some(Box::pin(async move {
            let result = warm_up::learn(&store.channel, Draws(random.into())).await;
            Event::WarmedUp(result.map(|known| _ = store.known.set(known)))
        }));
    }

    /// Abandons an earlier operation of the same client.
    fn begin(&mut self, Attempt { id, op, random, .. }: Attempt<'_>, _: Option<&mut Server>, _: &mut Records) {
        let store = Rc::clone(&self.store);
        let work = async move {
            let Some(known) = store.known.get() else { return Reply::Busy };
            Operation { store: &store, known, id, draws: Draws(random.into()) }.carry_out(&op).await
        };
        self.open.insert(id.client, (id, Box::pin(work)));
    }

    fn go_on(&mut self, now: u64, _: Option<&mut Server>, records: &mut Records) -> Progress {
        self.poll(now, records);
        let mut progress = std::mem::take(&mut self.progress);
        if self.processes().is_some_and(Processes::need_update) {
            progress.wakes_at = Some(now + 1);
        }
        progress
    }

    /// Starts the commands of new operations, so that they run in this turn.
    fn before_programs(&mut self, now: u64, machine: &mut Server, records: &mut Records) {
        self.poll(now, records);
        self.processes().into_iter().for_each(|processes| processes.update(machine.machine()));
    }

    fn after_programs(&mut self, machine: &mut Server) {
        self.processes().into_iter().for_each(|processes| processes.update(machine.machine()));
    }
}
