//! Clients: they send requests from outside the cluster, time out, follow redirects, retry, and record the results.

mod answers;
mod finale;
mod holds;
mod of_nodes;
mod placement;
mod schedule;
mod standing;
mod stats;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::Sim;
use super::config::WorldConfig;
use super::event::Event;
use super::measures::messages::IdleTraffic;
use super::network::{ClientMessage, Envelope, Fate};
use super::trace::{RecordKind, return_detail};
use seedstorm_base::ids::{ClientId, Endpoint, NodeId, OpId};
use seedstorm_base::rng::{RngKey, Seed, content_hash};
use seedstorm_base::time::{Span, Time};
use seedstorm_history::operations::{Answer, History, Operation};
use seedstorm_model::fault::{FaultPlan, Wait};
use seedstorm_model::process::{ClusterLayout, Process};
use seedstorm_model::property::{Properties, WorldEvent};
use seedstorm_model::workload::{ClientPolicy, Load, Scripted, Workload};
pub(super) use stats::ClientStats;

/// All clients.
#[derive(Clone)]
pub(super) struct Clients<P: Process, W> {
    workload: W,
    policy: ClientPolicy,
    rng_key: RngKey,
    every: Span,
    /// Nodes that clients may send requests to.
    askable_nodes: Vec<NodeId>,
    /// Whether each client runs on one of these nodes, and asks only that one.
    are_nodes: bool,
    omit: BTreeSet<OpId>,
    list: Vec<Client<P>>,
    pub(super) history: History<P::Op, P::Reply>,
    /// The operations that nodes request themselves and that have not ended, with their indices in the history.
    of_nodes: BTreeMap<OpId, usize>,
    waiting: u32,
    /// Whether the core is healed. From then on, clients do not give up.
    healed: bool,
    /// The entries that pause the next holders of a lock.
    pub(super) pauses: VecDeque<u32>,
    pub(super) stats: ClientStats,
    pub(super) idle: IdleTraffic,
}

#[derive(Clone)]
struct Client<P: Process> {
    colocated_node: Option<NodeId>,
    process: u64,
    /// Number of its next operation.
    n: u64,
    /// How many operations it runs.
    quota: u64,
    /// When its next operation is due: the schedule does not wait for answers.
    due: Time,
    script: VecDeque<(Scripted, P::Op)>,
    /// Identifies its latest timer; earlier ones are ignored.
    timer_id: u64,
    stage: Stage<P>,
    /// The likely leader: the node that answered last, or that a redirect named.
    likely_leader: Option<NodeId>,
    /// The node that the plan makes it ask when its present wait is over.
    then_asks: Option<NodeId>,
    /// Number of operations that the healed core must still answer.
    required_answers: u32,
    /// How many final operations it has drawn, and the final operation or the release that it invokes next.
    finals: u64,
    next_fixed: Option<P::Op>,
}

impl<P: Process> Client<P> {
    fn new(number: u32, quota: u64, plan: &FaultPlan) -> Self {
        Self {
            colocated_node: plan.clients.get(number as usize).copied().flatten(),
            process: number.into(),
            n: 0,
            quota,
            due: plan.start(),
            script: VecDeque::new(),
            timer_id: 0,
            stage: Stage::Idle,
            likely_leader: None,
            then_asks: None,
            required_answers: 0,
            finals: 0,
            next_fixed: None,
        }
    }
}

#[derive(Clone)]
enum Stage<P: Process> {
    Idle,
    Waiting(Attempt<P>),
    BackingOff(Attempt<P>),
    Done,
}

/// An operation in progress.
#[derive(Clone)]
struct Attempt<P: Process> {
    id: OpId,
    op: P::Op,
    /// Its index in the history.
    place: usize,
    /// When the operation was due.
    due: Time,
    /// When the current attempt was sent.
    sent: Time,
    tries: u32,
    /// Number of requests sent, including those that followed a redirect.
    requests: u32,
    /// How often it has backed off.
    backoffs: u32,
    /// Requests that may still take effect, because they were not answered or the network duplicated them.
    unsettled: u32,
    to: NodeId,
    /// Whether the last answer was a redirect.
    redirected: bool,
    /// Whether the likely leader did not answer the last request. The client then asks another node, which may know
    /// better.
    is_leader_silent: bool,
}

/// The indices of these instants, earliest first. Equal instants keep their order.
fn chronological(times: &[Time]) -> Vec<usize> {
    let mut order: Vec<usize> = (0..times.len()).collect();
    order.sort_by_key(|&place| times[place]);
    order
}

/// The members of the first group that has any.
fn first_group(layout: &ClusterLayout) -> Vec<NodeId> {
    let group = layout.groups().iter().find(|group| !group.members.is_empty());
    group.map_or(0..0, |group| group.members.clone()).map(NodeId).collect()
}

fn omitted(plan: &FaultPlan) -> BTreeSet<OpId> {
    plan.omit.iter().copied().collect()
}

impl<P: Process, W: Workload<P>> Clients<P, W> {
    pub(super) fn new(
        policy: &ClientPolicy,
        workload: W,
        script: Vec<(Scripted, P::Op)>,
        plan: &FaultPlan,
        world: &WorldConfig,
        (layout, are_nodes): (&ClusterLayout, bool),
    ) -> Self {
        let share = |client: u32| {
            let n = u64::from(policy.clients.max(1));
            policy.ops / n + u64::from(u64::from(client) < policy.ops % n)
        };
        let mut list: Vec<Client<P>> =
            (0..policy.clients).map(|client| Client::new(client, share(client), plan)).collect();
        let times: Vec<Time> = script.iter().map(|(scripted, _)| scripted.at).collect();
        let mut script: Vec<Option<(Scripted, P::Op)>> = script.into_iter().map(Some).collect();
        for place in chronological(&times) {
            if let Some((scripted, op)) = script[place].take()
                && let Some(client) = list.get_mut(scripted.client.index())
            {
                client.quota = 0;
                client.script.push_back((scripted, op));
            }
        }
        let spread = Span(
            world.run_for.0.saturating_sub(plan.start().0) / (policy.ops / u64::from(policy.clients.max(1))).max(1),
        );
        Self {
            workload,
            every: policy.every.unwrap_or(spread),
            policy: policy.clone(),
            rng_key: RngKey::new(plan.seeds.workload),
            askable_nodes: first_group(layout),
            are_nodes,
            omit: omitted(plan),
            list,
            history: History::default(),
            of_nodes: BTreeMap::new(),
            waiting: 0,
            healed: false,
            pauses: VecDeque::new(),
            stats: ClientStats::default(),
            idle: IdleTraffic::default(),
        }
    }

    /// The clients' random draws use another seed from now on.
    pub(super) fn reseed(&mut self, seed: Seed) {
        self.rng_key = RngKey::new(seed);
    }

    pub(super) fn contains(&self, client: ClientId) -> bool {
        client.index() < self.list.len()
    }

    /// Whether the scenario has no clients.
    pub(super) fn are_none(&self) -> bool {
        self.list.is_empty()
    }

    /// Whether any client is waiting for an answer.
    pub(super) fn are_waiting(&self) -> bool {
        self.waiting > 0
    }

    /// How many clients the healed core must still answer.
    pub(super) fn clients_awaiting_core(&self) -> usize {
        self.list.iter().filter(|client| client.required_answers > 0).count()
    }

    fn op_key(&self, client: ClientId, n: u64) -> RngKey {
        self.rng_key.fold_in(client.0.into()).fold_in(n)
    }

    /// Whether a client has reached this operation.
    pub(super) fn has_reached(&self, op: OpId) -> bool {
        self.list.get(op.client.index()).is_some_and(|client| op.n < client.n)
    }
}

impl<P: Process, C: Properties<P>, W: Workload<P>> Sim<P, C, W> {
    /// Returns the events of all clients so far. Operations of an operator appear as nemesis events, as in Jepsen,
    /// because they do not come from a client.
    #[must_use]
    pub fn history_events(&self) -> Vec<seedstorm_history::Event> {
        self.clients.history.events(&W::to_history_op)
    }

    pub(super) fn wake_clients(&mut self) {
        for client in 0..self.clients.list.len() {
            self.schedule_next(ClientId(u32::try_from(client).unwrap_or(u32::MAX)));
        }
    }

    fn schedule_next(&mut self, client: ClientId) {
        match self.clients.draw_next_time(client) {
            Some(due) => self.set_timer(client, due.max(self.now)),
            None => self.clients.list[client.index()].stage = Stage::Done,
        }
    }

    fn set_timer(&mut self, client: ClientId, at: Time) {
        let it = &mut self.clients.list[client.index()];
        it.timer_id += 1;
        self.queue.push(at.0, Event::ClientTimer { client, timer_id: it.timer_id });
    }

    pub(super) fn handle_timer(&mut self, client: ClientId, token: u64) {
        let it = &mut self.clients.list[client.index()];
        if it.timer_id != token {
            return;
        }
        match std::mem::replace(&mut it.stage, Stage::Idle) {
            Stage::Idle
                if !self.clients.healed
                    && self.clients.list[client.index()].next_fixed.is_none()
                    && self.orchestrator().is_some_and(|it| it.skips_operation(client, self.now)) =>
            {
                self.clients.list[client.index()].n += 1;
                self.schedule_next(client);
            }
            Stage::Idle => self.invoke(client),
            Stage::Waiting(attempt) => self.handle_timeout(attempt),
            Stage::BackingOff(attempt) => self.retry(attempt),
            Stage::Done => self.clients.list[client.index()].stage = Stage::Done,
        }
    }

    fn invoke(&mut self, client: ClientId) {
        let Some((n, op, fixed)) = self.clients.next_op(client) else {
            let it = &mut self.clients.list[client.index()];
            it.stage = Stage::Done;
            it.required_answers = 0;
            return;
        };
        let id = OpId { client, n };
        let leader = self.clients.list[client.index()].likely_leader;
        let own = self.clients.own_node(client);
        let Some(to) = own.or(fixed).or(leader).or_else(|| self.clients.random_node(id, 0, None)) else { return };
        let process = self.clients.list[client.index()].process;
        let operation = Operation { id, process, op: op.clone(), invoked: self.now, returned: None, reply: None };
        let place = self.clients.history.invoke(operation);
        if self.clients.waiting == 0 {
            self.clients.idle.end(self.now, self.counters.sent);
        }
        self.clients.waiting += 1;

        let due = self.clients.list[client.index()].due;
        self.faults.overlap(&self.plan);
        self.world_event(&WorldEvent::Invoke { id });
        self.send_attempt(Attempt {
            id,
            op,
            place,
            due,
            sent: self.now,
            tries: 0,
            requests: 0,
            backoffs: 0,
            unsettled: 0,
            to,
            redirected: false,
            is_leader_silent: false,
        });
    }

    fn send_attempt(&mut self, mut attempt: Attempt<P>) {
        // Whoever follows a redirect has not been answered yet: that is still the same attempt.
        attempt.tries += u32::from(!attempt.redirected);
        attempt.requests += 1;
        attempt.unsettled += 1;
        attempt.sent = self.now;
        let (id, to) = (attempt.id, attempt.to);
        let from = Endpoint::Client(id.client);
        self.log.record_event(self.now, RecordKind::Invoke, from.word(), to.0.into(), content_hash(&(id, &attempt.op)));
        let envelope = Envelope {
            from,
            to: Endpoint::Node(to),
            from_node: self.clients.colocated_node(id.client),
            to_node: Some(to),
            sent: self.now,
            hash: content_hash(&id),
            ordinal: attempt.requests.into(),
            place: None,
        };
        let fate = self.client_fate(&envelope, &ClientMessage("request", &attempt.op));
        let detail = || format!("{id} {:?}", attempt.op);
        self.trace_message(
            RecordKind::Invoke,
            envelope.ends(),
            |queue| fate.arrives().then(|| queue.peek_seq()),
            detail,
        );
        self.capture_access(&attempt, None);
        if let Fate::Twice(..) = fate {
            // One copy of a duplicated request may be refused while the other takes effect.
            attempt.unsettled += 1;
        }
        self.put_in_transit(&envelope, fate, attempt.op.clone(), |op, _| Event::Request { to, id, op });
        self.clients.list[id.client.index()].stage = Stage::Waiting(attempt);
        self.wait(id.client, self.clients.policy.timeout);
    }

    /// Lets a client wait before its next attempt: for this long, unless the plan fixes the time.
    fn wait(&mut self, client: ClientId, usual: Span) {
        let fixed = self.waits.begin(Endpoint::Client(client), 1, Wait::Timer);
        self.clients.list[client.index()].then_asks = fixed.and_then(|fixed| fixed.then_asks);
        self.set_timer(client, self.now + fixed.map_or(usual, |fixed| fixed.lasts));
    }

    fn handle_timeout(&mut self, mut attempt: Attempt<P>) {
        self.clients.record_request(&attempt, None);
        attempt.is_leader_silent = self.clients.list[attempt.id.client.index()].likely_leader == Some(attempt.to);
        attempt.redirected = false;
        self.retry(attempt);
    }

    fn retry(&mut self, mut attempt: Attempt<P>) {
        let again = W::idempotent(&attempt.op) || attempt.unsettled == 0;
        let is_last = attempt.tries >= self.clients.policy.attempts && !attempt.redirected;
        if !again || (is_last && (!self.clients.healed || self.clients.workload.has_finale())) {
            return self.give_up(attempt, None);
        }
        let leader = self.clients.list[attempt.id.client.index()].likely_leader.filter(|_| !attempt.is_leader_silent);
        let own = self.clients.own_node(attempt.id.client);
        let fixed = self.clients.list[attempt.id.client.index()].then_asks.filter(|_| !attempt.redirected);
        let node = own
            .or(fixed)
            .or(leader)
            .or_else(|| self.clients.random_node(attempt.id, attempt.requests, Some(attempt.to)));
        match node {
            Some(to) => {
                attempt.to = to;
                self.send_attempt(attempt);
            }
            None => self.give_up(attempt, None),
        }
    }

    fn give_up(&mut self, attempt: Attempt<P>, reply: Option<P::Reply>) {
        if !self.clients.healed {
            self.clients.stats.unanswered(attempt.id.client, self.now, attempt.due);
        }
        self.end_unsuccessfully(attempt, reply);
    }

    fn end_unsuccessfully(&mut self, attempt: Attempt<P>, reply: Option<P::Reply>) {
        let answer = if attempt.unsettled == 0 { Answer::Fail } else { Answer::Info };
        self.end_operation(attempt, answer, reply);
    }

    /// Ends an operation.
    fn end_operation(&mut self, attempt: Attempt<P>, answer: Answer, reply: Option<P::Reply>) {
        let id = attempt.id;
        self.clients.waiting -= 1;
        if self.clients.waiting == 0 && !self.clients.healed {
            self.clients.idle.begin(self.now, self.counters.sent);
        }
        self.clients.history.close(attempt.place, self.now, answer, reply);
        let latency = self.now.since(self.clients.history.operations[attempt.place].invoked);
        let number = self.clients.list.len() as u64;
        let it = &mut self.clients.list[id.client.index()];
        if answer == Answer::Info {
            it.process += number;
        }
        self.log.record(self.now, RecordKind::Return, Self::client_endpoint(id).word(), id.n, answer as u64);
        self.trace(RecordKind::Return, Self::client_endpoint(id), None, || return_detail(id, answer, Some(latency)));
        self.world_event(&WorldEvent::Return { id, answer });
        if answer != Answer::Ok || !self.begin_hold(id, &attempt.op) {
            self.schedule_next_operation(id.client, answer);
        }
    }

    fn schedule_next_operation(&mut self, client: ClientId, answer: Answer) {
        let healed = self.clients.healed;
        let it = &mut self.clients.list[client.index()];
        it.stage = Stage::Idle;
        if !healed {
            if self.clients.policy.load == Load::Closed {
                self.clients.list[client.index()].due = self.now;
            }
            return self.schedule_next(client);
        }
        if self.clients.workload.has_finale() {
            return self.schedule_final(client);
        }
        if answer == Answer::Ok {
            it.required_answers = it.required_answers.saturating_sub(1);
        }
        if it.required_answers > 0 {
            let wait = if answer == Answer::Ok { Span::ZERO } else { self.clients.policy.backoff };
            self.set_timer(client, self.now + wait);
        } else {
            it.stage = Stage::Done;
        }
    }
}
