//! A lock service on Raft: clients acquire and release locks, and Raft stores the owner of each lock.
//!
//! Acquiring a lock is a compare-and-set of its key from "free" to the client's name; releasing it is the reverse.
//! Each node of the service contains a whole Raft node: requests are translated on the way in, answers on the way out.
//! To show that both layers can use the disk, the service also writes each grant to a journal before it answers the
//! client.

use std::collections::{BTreeMap, VecDeque};

use seedstorm::history::operations::Answer as Ended;
use seedstorm::process::{
    ClientId, Durable, Embed, Io, NodeId, NodeSet, NodeStatus, OpId, Process, RandomSource, Span, WriteId, WriteOf,
};
use seedstorm::property::projected::{self, Projected, Projection};
use seedstorm::property::{ClusterLayout, ClusterView, Evaluation, EventContext, Evidence, Property, Time, WorldEvent};
use seedstorm::protocol::kv::{self, Answer, Key, Value};
use seedstorm::protocol::raft::{self, Raft, RaftConfig, RaftParams, check};
use seedstorm::protocol::{BugInfo, HealedTiming, ParamError, Protocol, Setup};
use seedstorm::workload::{NoParams, Outcome, Workload};

#[derive(Debug)]
pub(crate) struct LockConfig {
    raft: RaftConfig,
    hasty: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Msg {
    Raft(raft::Message),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Timer {
    Raft(raft::Timer),
}

/// Raft's two files, and the journal.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Disk {
    pub(crate) raft: raft::Disk,
    pub(crate) journal: Vec<OpId>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Write {
    Raft(raft::Write),
    Granted(OpId),
}

impl Durable for Disk {
    type Write = Write;

    fn apply(&mut self, write: Write) {
        match write {
            Write::Raft(write) => self.raft.apply(write),
            Write::Granted(id) => self.journal.push(id),
        }
    }

    fn file(write: &Write) -> u8 {
        match write {
            Write::Raft(write) => raft::Disk::file(write),
            Write::Granted(_) => 2,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Op {
    Acquire(Key),
    Release(Key),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Reply {
    Granted,
    Taken,
    Released,
    NotHeld,
    Redirect(NodeId),
    Busy,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Fact {
    Raft(raft::Fact),
    /// The grant is on disk, and the answer to the client is being sent.
    Granted {
        id: OpId,
        lock: Key,
    },
}

/// A node of the service.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct LockService {
    raft: Raft,
    /// The latest request of each client.
    asked: BTreeMap<ClientId, (OpId, Op)>,
    /// Grants whose journal entry is not synced yet.
    granted: VecDeque<(WriteId, OpId, Key)>,
}

/// Turns Raft's effects into effects of the service, and collects its answers.
#[derive(Debug, Default)]
pub(crate) struct RaftEmbedding {
    answers: Vec<(OpId, kv::Reply)>,
}

impl Embed for RaftEmbedding {
    type Inner = Raft;
    type Outer = LockService;

    fn config(config: &LockConfig) -> &RaftConfig {
        &config.raft
    }

    fn msg(&mut self, _to: NodeId, msg: raft::Message) -> Msg {
        Msg::Raft(msg)
    }

    fn timer(&mut self, timer: raft::Timer) -> Timer {
        Timer::Raft(timer)
    }

    fn write(&mut self, write: WriteOf<Raft>) -> Write {
        Write::Raft(write)
    }

    fn fact(&mut self, fact: raft::Fact) -> Option<Fact> {
        Some(Fact::Raft(fact))
    }

    fn reply(&mut self, id: OpId, reply: kv::Reply) -> Option<Reply> {
        self.answers.push((id, reply));
        None
    }
}

impl Process for LockService {
    type Config = LockConfig;
    type Msg = Msg;
    type Timer = Timer;
    type Disk = Disk;
    type Op = Op;
    type Reply = Reply;
    type Fact = Fact;

    fn boot(disk: &Disk, io: &mut Io<'_, Self>) -> Self {
        let raft = io.run_inner(0, &mut RaftEmbedding::default(), |io| Raft::boot(&disk.raft, io));
        Self { raft, asked: BTreeMap::new(), granted: VecDeque::new() }
    }

    fn on_message(&mut self, from: NodeId, Msg::Raft(msg): Msg, io: &mut Io<'_, Self>) {
        self.raft(io, |raft, io| raft.on_message(from, msg, io));
    }

    fn on_timer(&mut self, Timer::Raft(timer): Timer, io: &mut Io<'_, Self>) {
        self.raft(io, |raft, io| raft.on_timer(timer, io));
    }

    fn on_request(&mut self, id: OpId, op: Op, io: &mut Io<'_, Self>) {
        if self.asked.get(&id.client).is_some_and(|(asked, _)| asked.n > id.n) {
            return;
        }
        self.asked.insert(id.client, (id, op));
        let is_free = |lock| self.raft.machine().get(lock) == Some(free());
        if let Op::Acquire(lock) = op
            && io.config().hasty
            && self.raft.is_leader()
            && is_free(lock)
        {
            self.grant(id, lock, io);
        }
        self.raft(io, |raft, io| raft.on_request(id, command(id.client, op).into(), io));
    }

    fn on_synced(&mut self, upto: WriteId, io: &mut Io<'_, Self>) {
        while let Some(&(_, id, lock)) = self.granted.front().filter(|&&(ticket, ..)| ticket <= upto) {
            self.granted.pop_front();
            io.fact(Fact::Granted { id, lock });
            io.reply(id, Reply::Granted);
        }
        self.raft(io, |raft, io| raft.on_synced(upto, io));
    }

    fn status(&self) -> NodeStatus {
        self.raft.status()
    }
}

impl LockService {
    /// Runs a turn of the inner Raft node and handles its answers.
    fn raft(&mut self, io: &mut Io<'_, Self>, turn: impl FnOnce(&mut Raft, &mut Io<'_, Raft>)) {
        let mut wrap = RaftEmbedding::default();
        io.run_inner(0, &mut wrap, |io| turn(&mut self.raft, io));
        for (id, answer) in wrap.answers {
            self.answer(id, answer, io);
        }
    }

    fn answer(&mut self, id: OpId, answer: kv::Reply, io: &mut Io<'_, Self>) {
        let Some(&(asked, op)) = self.asked.get(&id.client) else { return };
        if asked != id {
            return;
        }
        match (op, answer) {
            (Op::Acquire(lock), kv::Reply::Answer(Answer::Swapped)) => self.grant(id, lock, io),
            (Op::Acquire(lock), kv::Reply::Answer(Answer::Differs(None))) => {
                io.reply(id, Reply::Taken);
                self.create(lock, io);
            }
            (Op::Acquire(_), kv::Reply::Answer(_)) => io.reply(id, Reply::Taken),
            (Op::Release(_), kv::Reply::Answer(Answer::Swapped)) => io.reply(id, Reply::Released),
            (Op::Release(_), kv::Reply::Answer(_)) => io.reply(id, Reply::NotHeld),
            (_, kv::Reply::Redirect(to)) => io.reply(id, Reply::Redirect(to)),
            (_, kv::Reply::Busy | kv::Reply::Refused(_)) => io.reply(id, Reply::Busy),
            // The client's operation times out, so its outcome is unknown too.
            _ => {}
        }
    }

    fn grant(&mut self, id: OpId, lock: Key, io: &mut Io<'_, Self>) {
        let ticket = io.write(Write::Granted(id));
        self.granted.push_back((ticket, id, lock));
    }

    /// Creates a lock that has no value yet because no client has requested it before. Each lock has a client id of its
    /// own for this one request, so deduplication creates the lock only once, however many clients request it.
    fn create(&mut self, Key(lock): Key, io: &mut Io<'_, Self>) {
        let id = OpId { client: ClientId(u32::MAX - lock), n: 0 };
        self.raft(io, |raft, io| raft.on_request(id, kv::Op::Put(Key(lock), free()).into(), io));
    }

    /// Returns the inner Raft node.
    pub(crate) fn inner(&self) -> &Raft {
        &self.raft
    }
}

fn free() -> Value {
    "free".into()
}

fn command(client: ClientId, op: Op) -> kv::Op {
    let owner = Value::from(client.to_string());
    match op {
        Op::Acquire(key) => kv::Op::Cas { key, old: free(), new: owner },
        Op::Release(key) => kv::Op::Cas { key, old: owner, new: free() },
    }
}

/// Every client acquires a lock, releases it, and acquires the next one.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Locks;

const LOCKS: u64 = 2;

impl Workload<LockService> for Locks {
    type Params = NoParams;

    fn new(_params: &NoParams) -> Self {
        Self
    }

    fn op(&self, _client: ClientId, n: u64, _rng: &mut dyn RandomSource) -> Option<Op> {
        let lock = Key(u32::try_from(n / 2 % LOCKS).unwrap_or(0));
        Some(if n.is_multiple_of(2) { Op::Acquire(lock) } else { Op::Release(lock) })
    }

    fn parse(text: &str) -> Result<Op, String> {
        match text.split_once(' ') {
            Some(("acquire", lock)) => lock.parse().map(Op::Acquire),
            Some(("release", lock)) => lock.parse().map(Op::Release),
            _ => Err(format!("{text:?} is not an operation; expected \"acquire K\" or \"release K\"")),
        }
    }

    fn outcome(_op: &Op, reply: &Reply) -> Outcome {
        match *reply {
            Reply::Granted | Reply::Taken | Reply::Released | Reply::NotHeld => Outcome::Ok,
            Reply::Redirect(to) => Outcome::Redirect(to),
            Reply::Busy => Outcome::Busy,
        }
    }

    fn idempotent(_op: &Op) -> bool {
        true
    }
}

/// **One owner**: no two clients hold a lock at once. A client holds it from when it receives the grant until it sends
/// its next request.
#[derive(Debug)]
pub(crate) struct OneOwner {
    granted: BTreeMap<OpId, Key>,
    owners: BTreeMap<Key, ClientId>,
}

impl Property<LockService> for OneOwner {
    const NAME: &'static str = "one_owner";
    const ABOUT: &'static str = "no two clients have a lock at once";

    fn new(_config: &LockConfig, _layout: &ClusterLayout) -> Self {
        Self { granted: BTreeMap::new(), owners: BTreeMap::new() }
    }

    fn on_fact(&mut self, _at: EventContext, fact: &Fact) -> Evaluation {
        if let Fact::Granted { id, lock } = *fact {
            self.granted.insert(id, lock);
        }
        Evaluation::Skip
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        match *event {
            WorldEvent::Invoke { id } => self.owners.retain(|_, owner| *owner != id.client),
            WorldEvent::Return { id, answer: Ended::Ok } => {
                let Some(&lock) = self.granted.get(&id) else { return Evaluation::Skip };
                if let Some(other) = self.owners.insert(lock, id.client) {
                    let evidence = Evidence::new("two clients have one lock").value("lock", lock);
                    return evidence.value("first", other).value("second", id.client).into();
                }
                return Evaluation::Held;
            }
            _ => {}
        }
        Evaluation::Skip
    }
}

pub(crate) const HASTY: BugInfo = BugInfo {
    name: "hasty-grant",
    about: "the leader grants a lock that is free in its own memory, before Raft has ordered the request",
    breaks: &["one_owner"],
    reached: "",
    source: "",
};

/// The bugs of the service, and those of the inner Raft.
const BUGS: &[BugInfo] = &{
    let mut bugs = [HASTY; 1 + <Raft>::BUGS.len()];
    let mut n = 0;
    while n < <Raft>::BUGS.len() {
        bugs[n + 1] = <Raft>::BUGS[n];
        n += 1;
    }
    bugs
};

/// Projects the service onto its inner Raft node, for Raft's invariants.
#[derive(Debug)]
pub(crate) struct RaftProjection;

impl Projection for RaftProjection {
    type Inner = Raft;
    type Outer = LockService;

    fn config(config: &LockConfig) -> &RaftConfig {
        &config.raft
    }

    fn state(state: &LockService) -> &Raft {
        &state.raft
    }

    fn disk(disk: &Disk) -> &raft::Disk {
        &disk.raft
    }

    fn fact(fact: &Fact) -> Option<&raft::Fact> {
        match fact {
            Fact::Raft(fact) => Some(fact),
            Fact::Granted { .. } => None,
        }
    }
}

impl Protocol for LockService {
    type Node = Self;
    type Checks = (
        Projected<RaftProjection, check::OneVotePerTerm>,
        Projected<RaftProjection, check::ElectedByQuorum>,
        Projected<RaftProjection, check::ElectionSafety>,
        Projected<RaftProjection, check::OneChangeAtATime>,
        Projected<RaftProjection, check::MonotoneTerms>,
        Projected<RaftProjection, check::LeaderAppendOnly>,
        Projected<RaftProjection, check::LogMatching>,
        Projected<RaftProjection, check::LeaderCompleteness>,
        Projected<RaftProjection, check::StateMachineSafety>,
        Projected<RaftProjection, check::CommittedDurable>,
        Projected<RaftProjection, check::SnapshotFaithful>,
        Projected<RaftProjection, check::FreshReads>,
        Projected<RaftProjection, check::ExactlyOnce>,
        Projected<RaftProjection, check::ReplicasEqual>,
        OneOwner,
    );
    type Workload = Locks;
    type Params = RaftParams;

    const ROLES: &'static [&'static str] = <Raft>::ROLES;
    const FACTS: &'static [&'static str] = &["raft", "granted"];
    const MESSAGES: &'static [&'static str] = &["raft"];
    const NAME: &'static str = "lock-service";
    const ABOUT: &'static str = "locks stored in a replicated log";
    const BUGS: &'static [BugInfo] = BUGS;
    const PROGRESS_FACTS: &'static [&'static str] = &["granted"];
    const LEADER_ROLE: Option<&'static str> = <Raft>::LEADER_ROLE;

    fn config(setup: &Setup<'_, RaftParams>) -> Result<LockConfig, ParamError> {
        Ok(LockConfig { raft: RaftConfig::new(setup)?, hasty: setup.bug == Some(HASTY.name) })
    }

    fn core(
        config: &LockConfig,
        nodes: ClusterView<'_, Self>,
        candidates: &NodeSet,
        rng: &mut dyn RandomSource,
    ) -> Option<NodeSet> {
        projected::with_inner_nodes::<RaftProjection, _>(nodes, |nodes| {
            Raft::core(&config.raft, nodes, candidates, rng)
        })
    }

    fn bound(config: &LockConfig, healed: &HealedTiming) -> Span {
        <Raft>::bound(&config.raft, healed)
    }
}
