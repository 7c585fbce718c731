//! A cluster whose nodes are called by hand, for the unit tests of commitment protocols.

use super::{Account, CommitConfig, CommitNode, Log, Message, Op, Txn};
use seedstorm_base::ids::{ClientId, NodeId, OpId};
use seedstorm_model::process::{ClusterLayout, Durable, Effect, Io, MonotonicTime, Outbox, Voters, WallTime};
use seedstorm_model::property::{ClusterView, Evaluation, EventContext, NodeSource, NodeView, Property, Time};
use seedstorm_model::protocol::{Protocol, Setup};

/// n0 is the coordinator, all others are participants. With two participants, n1 stores the accounts with even numbers.
pub(crate) struct Cluster<P: CommitNode> {
    pub(crate) layout: ClusterLayout,
    pub(crate) config: CommitConfig,
    pub(crate) disks: Vec<Log>,
    pub(crate) nodes: Vec<P>,
    /// The time at which properties are evaluated.
    pub(crate) now: Time,
}

pub(crate) const TXN: Txn = Txn { coordinator: NodeId(0), life: 1, n: 1 };
pub(crate) const ID: OpId = OpId { client: ClientId(0), n: 7 };

fn numbered(node: usize) -> NodeId {
    NodeId(u32::try_from(node).unwrap())
}

impl<P: CommitNode + Protocol<Node = P>> Cluster<P> {
    pub(crate) fn new(participants: u32) -> Self {
        let layout = ClusterLayout::new(&[("coordinator", 1, 0), ("participant", participants, 0)]);
        let config = P::config(&Setup { params: &P::Params::default(), bug: None, layout: &layout }).unwrap();
        let disks = vec![Log::default(); layout.len() as usize];
        let mut cluster = Self { layout, config, disks, nodes: Vec::new(), now: Time::ZERO };
        for node in 0..cluster.disks.len() {
            let booted = cluster.booted(node).0;
            cluster.nodes.push(booted);
        }
        cluster
    }

    fn booted(&mut self, node: usize) -> (P, Vec<String>) {
        let mut outbox = Outbox::default();
        let io = Io::new(numbered(node), (MonotonicTime(0), WallTime(0)), &self.layout, &self.config, &mut outbox);
        let booted = seedstorm_model::process::turn::boot(&self.disks[node], io);
        (booted, self.apply_effects(node, outbox))
    }

    /// Restarts a node. Returns its effects.
    pub(crate) fn boot(&mut self, node: usize) -> Vec<String> {
        let (booted, effects) = self.booted(node);
        self.nodes[node] = booted;
        effects
    }

    /// Calls a handler. Returns its effects.
    pub(crate) fn call(&mut self, node: usize, handler: impl FnOnce(&mut P, &mut Io<'_, P>)) -> Vec<String> {
        let mut outbox = Outbox::default();
        let mut io = Io::new(numbered(node), (MonotonicTime(0), WallTime(0)), &self.layout, &self.config, &mut outbox);
        handler(&mut self.nodes[node], &mut io);
        self.apply_effects(node, outbox)
    }

    pub(crate) fn deliver(&mut self, node: usize, from: u32, message: Message) -> Vec<String> {
        self.call(node, |state, io| state.on_message(NodeId(from), message, io))
    }

    pub(crate) fn fire_timer(&mut self, node: usize, timer: super::Timer) -> Vec<String> {
        self.call(node, |state, io| state.on_timer(timer, io))
    }

    /// Applies all writes to the disk. Returns the effects as text, without timers.
    fn apply_effects(&mut self, node: usize, outbox: Outbox<P>) -> Vec<String> {
        let mut effects = Vec::new();
        for effect in outbox.effects {
            match effect {
                Effect::Persist(record) => {
                    effects.push(format!("force {record:?}"));
                    self.disks[node].apply(record);
                }
                Effect::Write(record, _) | Effect::WriteUnforced(record) => {
                    effects.push(format!("write {record:?}"));
                    self.disks[node].apply(record);
                }
                Effect::Send { to, msg } => effects.push(format!("{to} {msg:?}")),
                Effect::Reply { id, reply } => effects.push(format!("{id} {reply:?}")),
                Effect::Fact(fact) => effects.push(format!("{fact:?}")),
                Effect::Arm { .. }
                | Effect::Disarm(_)
                | Effect::Refuse(_)
                | Effect::WriteRefused
                | Effect::Affected(_)
                | Effect::Exit
                | Effect::Invoke { .. }
                | Effect::Return { .. } => {}
            }
        }
        effects
    }

    /// Runs a transfer of 5 from a0 to one account of each other participant, until all are asked to vote.
    pub(crate) fn run_until_vote(&mut self) {
        let participants = u32::try_from(self.nodes.len() - 1).unwrap();
        let to = (1..participants).map(Account).collect();
        let op = Op::Transfer { from: Account(0), to, amount: 5 };
        self.call(0, |state, io| state.on_request(ID, op, io));
        for node in 1..=participants {
            let amount = if node == 1 { -5 * i64::from(participants - 1) } else { 5 };
            self.deliver(node as usize, 0, Message::Work(TXN, vec![(Account(node - 1), amount)]));
        }
        for node in 1..=participants {
            self.deliver(0, node, Message::Done(TXN, 1));
        }
    }

    pub(crate) fn all(&self) -> Voters {
        (1..self.layout.len()).map(NodeId).collect()
    }

    pub(crate) fn vote(&mut self, node: usize) -> Vec<String> {
        self.deliver(node, 0, Message::Prepare(TXN, 1, self.all()))
    }

    /// Evaluates a property after a turn of this node.
    pub(crate) fn check_turn(&self, property: &mut impl Property<P>, node: usize) -> String {
        let id = numbered(node);
        let view = NodeView { node: id, state: &self.nodes[node], disk: &self.disks[node], mid_turn: false };
        verdict_text(property.on_turn(EventContext { now: self.now, node: id, life: 1 }, view))
    }

    pub(crate) fn new_property<C: Property<P>>(&self) -> C {
        C::new(&self.config, &self.layout)
    }

    pub(crate) fn view(&self) -> ClusterView<'_, P> {
        ClusterView::new(self)
    }
}

impl<P: CommitNode> NodeSource<P> for Cluster<P> {
    fn count(&self) -> u32 {
        self.layout.len()
    }

    fn node_view(&self, node: NodeId) -> Option<NodeView<'_, P>> {
        let (state, disk) = (&self.nodes[node.index()], self.disk(node));
        Some(NodeView { node, state, disk, mid_turn: false })
    }

    fn disk(&self, node: NodeId) -> &Log {
        &self.disks[node.index()]
    }
}

/// The verdict as a word, or the whole evidence of the violation.
pub(crate) fn verdict_text(evaluation: Evaluation) -> String {
    match evaluation {
        Evaluation::Broken(evidence) => evidence.to_string(),
        other => crate::tests::verdict_text(other),
    }
}
