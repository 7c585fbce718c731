//! What a handler may know, and what it can ask for.

use std::collections::VecDeque;
use std::mem::ManuallyDrop;

use super::os::{Condition, Conditions};
use super::{ClusterLayout, Durable, FaultPoints, Process, TurnRng, WriteId};
use seedstorm_base::ids::{NodeId, OpId};
use seedstorm_base::time::{MonotonicTime, Span, Time, WallTime};

/// One action that a turn requests. Effects leave in the order in which they were requested.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect<P: Process> {
    /// Sends a message to another node, or to the node itself.
    Send {
        /// The receiver.
        to: NodeId,
        /// The message.
        msg: P::Msg,
    },
    /// Starts or restarts a timer.
    Arm {
        /// The timer. It replaces an armed timer that is equal.
        timer: P::Timer,
        /// The duration, on the node's own clock, from the moment when this effect leaves.
        after: Span,
    },
    /// Stops a timer.
    Disarm(P::Timer),
    /// Writes a record, and holds back all later effects until it is synced.
    Persist(<P::Disk as Durable>::Write),
    /// Writes a record without waiting.
    Write(<P::Disk as Durable>::Write, WriteId),
    /// Writes a record without forcing it to the disk.
    WriteUnforced(<P::Disk as Durable>::Write),
    /// Answers a client.
    Reply {
        /// The operation that is answered.
        id: OpId,
        /// The answer.
        reply: P::Reply,
    },
    /// Begins an operation of the node's own, which becomes a part of the history.
    Invoke {
        /// Its identifier, which no client uses.
        id: OpId,
        /// The operation.
        op: P::Op,
    },
    /// Ends an operation of the node's own, with this reply.
    Return {
        /// Its identifier.
        id: OpId,
        /// The reply.
        reply: P::Reply,
    },
    /// Reports a fact to the properties.
    Fact(P::Fact),
    /// Refuses to run, for a reason that is shown to users. The node stays down.
    Refuse(String),
    /// Notes that the node has been told of its full disk, and not only by a failed sync.
    WriteRefused,
    /// Notes that a program has been affected by this condition of its machine.
    Affected(Condition),
    /// The program has ended after [`Strike::Terminate`](super::os::Strike::Terminate).
    Exit,
}

/// Collects the effects of a turn, and provides its random draws. One outbox is reused for all turns.
#[derive(Clone, Debug)]
pub struct Outbox<P: Process> {
    /// The requested effects, in order.
    pub effects: VecDeque<Effect<P>>,
    /// The id of the node's last write.
    pub last_write: WriteId,
    /// The node's random draws.
    pub rng: TurnRng,
    /// The fault points of the run.
    pub points: FaultPoints,
}

impl<P: Process> Default for Outbox<P> {
    fn default() -> Self {
        Self {
            effects: VecDeque::new(),
            last_write: WriteId(0),
            rng: TurnRng::default(),
            points: FaultPoints::default(),
        }
    }
}

impl<P: Process> Outbox<P> {
    /// Appends an effect, which the compiler then constructs in its place.
    ///
    /// If a panic had to drop the effect, it would be constructed on the stack and copied, and reading it back in wider
    /// pieces stalls the processor. So it is not dropped while the outbox grows, and the assertion shows the compiler
    /// that `push_back` cannot panic.
    #[inline(always)]
    fn push(&mut self, effect: Effect<P>) {
        let effect = ManuallyDrop::new(effect);
        if self.effects.len() == self.effects.capacity() {
            self.grow();
        }
        assert!(self.effects.len() != self.effects.capacity(), "the outbox has grown");
        self.effects.push_back(ManuallyDrop::into_inner(effect));
    }

    #[cold]
    #[inline(never)]
    fn grow(&mut self) {
        self.effects.reserve(1);
    }
}

/// Connects a node to its environment while one of its handlers runs. It provides what the node may know, and collects
/// the effects that it requests. Handlers never change the simulation directly.
pub struct Io<'a, P: Process> {
    pub(super) me: NodeId,
    pub(super) now: MonotonicTime,
    pub(super) wall: WallTime,
    pub(super) group: usize,
    pub(super) layout: &'a ClusterLayout,
    pub(super) config: &'a P::Config,
    pub(super) disk_is_full: bool,
    pub(super) machine: Option<(&'a Conditions, &'a P::Disk)>,
    pub(super) outbox: &'a mut Outbox<P>,
}

impl<'a, P: Process> Io<'a, P> {
    /// Creates the interface for one call of a handler. Only the kernel and unit tests need this.
    #[inline]
    pub fn new(
        me: NodeId,
        (now, wall): (MonotonicTime, WallTime),
        layout: &'a ClusterLayout,
        config: &'a P::Config,
        outbox: &'a mut Outbox<P>,
    ) -> Self {
        Self { me, now, wall, group: usize::MAX, layout, config, disk_is_full: false, machine: None, outbox }
    }

    /// Says whether the node's disk is full.
    #[inline]
    #[must_use]
    pub fn with_full_disk(self, disk_is_full: bool) -> Self {
        Self { disk_is_full, ..self }
    }

    /// Gives a node whose disk has a page cache its conditions and its disk.
    #[inline]
    #[must_use]
    pub fn with_machine(self, conditions: &'a Conditions, disk: &'a P::Disk) -> Self {
        Self { disk_is_full: conditions.is_full, machine: Some((conditions, disk)), ..self }
    }

    /// The id of this node.
    #[must_use]
    pub fn me(&self) -> NodeId {
        self.me
    }

    /// What the monotonic clock showed when the turn began.
    #[must_use]
    pub fn now(&self) -> MonotonicTime {
        self.now
    }

    /// What the wall clock showed when the turn began.
    #[must_use]
    pub fn wall(&self) -> WallTime {
        self.wall
    }

    /// The true instant. It is for adapters that report what a node does; what a node does must not depend on it.
    #[must_use]
    pub fn true_time(&self) -> Time {
        Time(self.outbox.rng.instant)
    }

    /// The configuration of this node.
    #[must_use]
    pub fn config(&self) -> &'a P::Config {
        self.config
    }

    /// The nodes of the run, in their groups.
    #[must_use]
    pub fn layout(&self) -> &'a ClusterLayout {
        self.layout
    }

    /// Whether the disk has no room for more data. A node that simulates an operating system tells its programs, and
    /// then calls [`write_refused`](Io::write_refused). Other nodes need not ask: their syncs fail.
    #[must_use]
    pub fn disk_is_full(&self) -> bool {
        self.disk_is_full
    }

    /// A write was refused because the disk is full.
    pub fn write_refused(&mut self) {
        self.outbox.push(Effect::WriteRefused);
    }

    /// What faults do to this machine now, if its disk has a [page cache](Durable::HAS_PAGE_CACHE).
    #[must_use]
    pub fn conditions(&self) -> Conditions {
        self.machine.map(|(conditions, _)| conditions.clone()).unwrap_or_default()
    }

    /// The disk, if it has a page cache. It lacks the records that are still on their way.
    #[must_use]
    pub fn disk(&self) -> Option<&'a P::Disk> {
        self.machine.map(|(_, disk)| disk)
    }

    /// A program has been affected by this condition.
    pub fn affected(&mut self, condition: Condition) {
        self.outbox.push(Effect::Affected(condition));
    }

    /// The program has ended after it was asked to.
    pub fn exit(&mut self) {
        self.outbox.push(Effect::Exit);
    }

    fn own_group(&self) -> usize {
        if self.group == usize::MAX { self.layout.group_of(self.me) } else { self.group }
    }

    /// The members of this node's group, without itself.
    pub fn peers(&self) -> impl Iterator<Item = NodeId> + use<P> {
        let me = self.me;
        self.layout.groups()[self.own_group()].members.clone().map(NodeId).filter(move |&node| node != me)
    }

    /// The members of the `n`-th group.
    ///
    /// # Panics
    /// If there are fewer groups.
    pub fn group(&self, n: usize) -> impl Iterator<Item = NodeId> + use<P> {
        self.layout.groups()[n].members.clone().map(NodeId)
    }

    /// The size of a majority of this node's group.
    #[must_use]
    pub fn majority(&self) -> usize {
        self.layout.groups()[self.own_group()].members.len() / 2 + 1
    }

    /// Sends a message. A message to the node itself arrives in the same turn.
    #[inline(always)]
    pub fn send(&mut self, to: NodeId, msg: P::Msg) {
        self.outbox.push(Effect::Send { to, msg });
    }

    /// Sends a message to all [`peers`](Io::peers), one after another.
    pub fn broadcast(&mut self, msg: P::Msg) {
        for to in self.peers() {
            self.send(to, msg.clone());
        }
    }

    /// Starts a timer, or restarts it if an equal one is armed.
    #[inline]
    pub fn arm(&mut self, timer: P::Timer, after: Span) {
        self.outbox.push(Effect::Arm { timer, after });
    }

    /// Starts a timer with a random duration from `low` to `high`.
    #[inline]
    pub fn arm_within(&mut self, timer: P::Timer, low: Span, high: Span) {
        let after = self.jitter(low, high);
        self.arm(timer, after);
    }

    /// Stops a timer. Does nothing if it is not armed.
    #[inline]
    pub fn disarm(&mut self, timer: P::Timer) {
        self.outbox.push(Effect::Disarm(timer));
    }

    /// Writes a record, and holds back all effects requested after it until it is synced. Until then, the node handles
    /// no input.
    #[inline]
    pub fn persist(&mut self, write: <P::Disk as Durable>::Write) {
        self.outbox.push(Effect::Persist(write));
    }

    /// Writes records in order, and holds back everything that is requested after it until all are synced.
    pub fn persist_all(&mut self, records: impl IntoIterator<Item = <P::Disk as Durable>::Write>) {
        let mut records = records.into_iter().peekable();
        while let Some(record) = records.next() {
            if records.peek().is_some() {
                self.write(record);
            } else {
                self.persist(record);
            }
        }
    }

    /// Writes a record without forcing it to the disk. It stays in the page cache until the next forced record of the
    /// same file, or until the operating system writes it back, which takes seconds.
    pub fn write_unforced(&mut self, write: <P::Disk as Durable>::Write) {
        self.outbox.push(Effect::WriteUnforced(write));
    }

    /// Writes a record without waiting. Returns the id with which [`Process::on_synced`] is called once it is synced.
    #[inline]
    pub fn write(&mut self, write: <P::Disk as Durable>::Write) -> WriteId {
        self.outbox.last_write.0 += 1;
        let id = self.outbox.last_write;
        self.outbox.push(Effect::Write(write, id));
        id
    }

    /// Answers a client.
    #[inline]
    pub fn reply(&mut self, id: OpId, reply: P::Reply) {
        self.outbox.push(Effect::Reply { id, reply });
    }

    /// Begins an operation that the node requests as a client does: it becomes a part of the history. No client may
    /// use the `id`.
    pub fn invoke(&mut self, id: OpId, op: P::Op) {
        self.outbox.push(Effect::Invoke { id, op });
    }

    /// Ends an operation of the node's own. Those that never end have an unknown outcome.
    pub fn returned(&mut self, id: OpId, reply: P::Reply) {
        self.outbox.push(Effect::Return { id, reply });
    }

    /// Reports a fact to the properties and to the report of the run.
    #[inline]
    pub fn fact(&mut self, fact: P::Fact) {
        self.outbox.push(Effect::Fact(fact));
    }

    /// Refuses to run, usually in [`Process::boot`] because of what is on the disk. The node stops, and stays down.
    pub fn refuse(&mut self, why: impl Into<String>) {
        self.outbox.push(Effect::Refuse(why.into()));
    }

    /// A fault point: whether to do something now that is allowed but rare, as in `if io.maybe("flush early", "10%")`.
    /// In half of all runs it is `true` with these odds until the heal, and in the others never. Reports count the
    /// hits, and shrinking switches off the points that a failure does not need.
    ///
    /// # Panics
    /// If `odds` is no probability, such as `"10%"` or `"1/1000"`.
    #[must_use]
    #[track_caller]
    pub fn maybe(&mut self, name: &str, odds: &str) -> bool {
        if let Some(chosen) = &mut self.outbox.rng.chosen {
            chosen.points.push(name.to_owned());
        }
        self.outbox.points.reach(self.me, name, FaultPoints::odds(name, odds))
    }

    /// The fault points of the run, for an adapter whose code has no `Io`.
    pub fn points(&mut self) -> &mut FaultPoints {
        &mut self.outbox.points
    }

    /// Returns a uniform random number below `n`; 0 if `n` is 0.
    #[inline(always)]
    pub fn choose(&mut self, n: u64) -> u64 {
        self.outbox.rng.draw(0, n.saturating_sub(1), false)
    }

    /// Returns 64 random bits that depend on the seed, the node, its boot and `subject`, but not on the instant.
    #[must_use]
    pub fn draw_for(&self, subject: u64) -> u64 {
        let [node, boot] = self.outbox.rng.node_and_boot;
        self.outbox.rng.key.fold_in_str("subject").fold_in4([node, boot, subject, 0]).bits()
    }

    /// Returns a random duration from `low` to `high`, both included.
    #[inline]
    pub fn jitter(&mut self, low: Span, high: Span) -> Span {
        Span(self.outbox.rng.draw(low.0, high.0, true))
    }
}
