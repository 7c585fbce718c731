//! Tests of each clause of each invariant, with correct and incorrect node states that are built by hand.

mod elections;
mod logs;
mod machines;
mod members;
mod views;

use crate::kv::{Key, Op};
use crate::raft::election::Role;
use crate::raft::{
    Command, Disk, Entry, Fact, Index, Log, Message, Position, Raft, RaftConfig, RaftParams, Term, Timer,
};
use crate::tests::{HELD, SKIP, verdict_text};
use seedstorm_base::ids::ClientId;
use seedstorm_model::process::{Io, MonotonicTime, Outbox, Process, WallTime};
use seedstorm_model::property::{
    ClusterLayout, ClusterView, EventContext, NodeId, NodeSource, NodeView, OpId, Property, Time, WorldEvent,
};
use seedstorm_model::protocol::Setup;

/// Three nodes whose state the test controls, and the property under test.
struct Harness<C> {
    check: C,
    nodes: Vec<TestNode>,
    layout: ClusterLayout,
    config: RaftConfig,
}

struct TestNode {
    state: Raft,
    disk: Disk,
    life: u32,
}

impl<C: Property<Raft>> Harness<C> {
    fn new() -> Self {
        Self::with(RaftParams::default())
    }

    fn with(params: RaftParams) -> Self {
        let layout = ClusterLayout::single("replica", 3);
        let params = RaftParams { pre_vote: false, no_op: false, ..params };
        let config = RaftConfig::new(&Setup { params: &params, bug: None, layout: &layout }).unwrap();
        let mut outbox = Outbox::default();
        let nodes = layout.nodes().map(|node| {
            let io = Io::new(node, (MonotonicTime(0), WallTime(0)), &layout, &config, &mut outbox);
            TestNode {
                state: seedstorm_model::process::turn::boot(&Disk::default(), io),
                disk: Disk::default(),
                life: 1,
            }
        });
        Self { check: C::new(&config, &layout), nodes: nodes.collect(), layout, config }
    }

    fn at(&self, node: u32) -> EventContext {
        EventContext { now: Time::ZERO, node: NodeId(node), life: self.nodes[node as usize].life }
    }

    fn state(&mut self, node: u32) -> &mut Raft {
        &mut self.nodes[node as usize].state
    }

    fn disk(&mut self, node: u32) -> &mut Disk {
        &mut self.nodes[node as usize].disk
    }

    /// Adds entries of these terms to a node's log, in memory and on disk.
    fn append(&mut self, node: u32, terms: &[Term]) {
        for &term in terms {
            let entry = Entry { term, command: Command::Noop.into() };
            self.state(node).log.push(entry.clone());
            self.disk(node).log.push(entry);
            self.state(node).term = self.state(node).term.max(term);
        }
    }

    /// Replaces a node's log.
    fn rewrite(&mut self, node: u32, terms: &[Term]) {
        self.state(node).log = Log::default();
        self.disk(node).log = Log::default();
        self.append(node, terms);
    }

    /// Makes a node the leader of this term.
    fn elect(&mut self, node: u32, term: Term) {
        let (config, layout) = (&self.config, &self.layout);
        let state = &mut self.nodes[node as usize].state;
        let mut outbox = Outbox::default();
        let mut io = Io::new(NodeId(node), (MonotonicTime(0), WallTime(0)), layout, config, &mut outbox);
        (state.role, state.term) = (Role::Follower, term - 1);
        state.on_timer(Timer::Election, &mut io);
        state.on_message(NodeId((node + 1) % 3), Message::Vote { term, granted: true }, &mut io);
        assert!(state.is_leader() && state.term == term);
    }

    /// Applies all entries up to this index.
    fn apply(&mut self, node: u32, upto: Index) {
        let state = self.state(node);
        for index in state.applied + 1..=upto {
            if let Some(Command::Client(id, op)) = state.log.entry(index).map(|entry| &*entry.command) {
                state.state.apply(*id, op);
            }
        }
        state.applied = state.applied.max(upto);
        state.commit = state.commit.max(upto);
    }

    fn fact(&mut self, node: u32, fact: &Fact) -> String {
        verdict_text(self.check.on_fact(self.at(node), fact))
    }

    fn committed(&mut self, node: u32, term: Term, upto: Position) -> String {
        self.fact(node, &Fact::Committed { term, upto })
    }

    fn turn(&mut self, node: u32) -> String {
        let at = self.at(node);
        let TestNode { state, disk, .. } = &self.nodes[node as usize];
        verdict_text(self.check.on_turn(at, NodeView { node: at.node, state, disk, mid_turn: false }))
    }

    fn crash(&mut self, node: u32, lost_disk: bool) {
        self.nodes[node as usize].life += 1;
        self.world(&WorldEvent::Crash { node: NodeId(node), lost_disk });
    }

    fn world(&mut self, event: &WorldEvent) {
        assert_eq!(verdict_text(self.check.on_world_event(Time::ZERO, event)), SKIP);
    }

    fn checkpoint(&mut self) -> String {
        verdict_text(self.check.on_checkpoint(Time::ZERO, ClusterView::new(&View(&self.nodes))))
    }
}

struct View<'a>(&'a [TestNode]);

impl NodeSource<Raft> for View<'_> {
    fn count(&self) -> u32 {
        self.0.len() as u32
    }

    fn node_view(&self, node: NodeId) -> Option<NodeView<'_, Raft>> {
        let TestNode { state, disk, .. } = &self.0[node.index()];
        Some(NodeView { node, state, disk, mid_turn: false })
    }

    fn disk(&self, node: NodeId) -> &Disk {
        &self.0[node.index()].disk
    }
}

fn at(index: Index, term: Term) -> Position {
    Position { term, index }
}

/// The log entry of a client's n-th command.
fn command(client: u32, n: u64, op: Op) -> Entry {
    Entry { term: 1, command: Command::Client(OpId { client: ClientId(client), n }, op).into() }
}

fn append(client: u32, n: u64, text: &str) -> Entry {
    command(client, n, Op::Append(Key(0), text.into()))
}
