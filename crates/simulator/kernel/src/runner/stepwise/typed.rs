//! The tables behind the handles of one protocol, and the calls of its code.

use std::cell::Cell;

use super::{Broken, Call, Called, Effect, Handle, Input, Machine, Named, Scene, Shown, Sight, Stepwise, Table};
use crate::panics::catch_panic;
use crate::runner::typed::ProtocolSetup;
use crate::scenario::{Scenario, ScenarioError, split_workload};
use crate::sim::{kind_of, message_kind};
use seedstorm_base::ids::{NodeId, NodeSet, OpId};
use seedstorm_base::rng::content_hash;
use seedstorm_base::time::{MonotonicTime, WallTime};
use seedstorm_history::operations::{History, Operation};
use seedstorm_model::process::{self, ChosenDraws, Durable, Io, Outbox, Process, WriteOf, turn};
use seedstorm_model::property::{
    ClusterView, Convergence, Evaluation, EventContext, Evidence, Fork, NodeSource, NodeView, Properties,
};
use seedstorm_model::protocol::{Copier, Protocol, WorkloadParams};
use seedstorm_model::workload::{Outcome, Step, Workload};

/// A protocol under a scenario, with every value that its code has produced.
pub(in crate::runner) struct Typed<P: Protocol> {
    setup: ProtocolSetup<P>,
    workload: WorkloadParams<P>,
    copier: Copier<P::Node, P::Checks>,
    outbox: Outbox<P::Node>,
    values: Values<P::Node>,
    forks: Table<NumberedFork<P::Node>>,
    properties: Vec<(&'static str, Handle)>,
    script: Vec<Handle>,
}

/// A state of a property, and the place of that in the tuple.
type NumberedFork<N> = (usize, Box<dyn Fork<N>>);

struct Values<N: Process> {
    memories: Table<N>,
    disks: Table<N::Disk>,
    records: Table<WriteOf<N>>,
    messages: Table<N::Msg>,
    timers: Table<N::Timer>,
    facts: Table<N::Fact>,
    ops: Table<N::Op>,
    replies: Table<N::Reply>,
}

impl<P: Protocol> Typed<P> {
    pub(in crate::runner) fn new(
        setup: ProtocolSetup<P>,
        copier: Copier<P::Node, P::Checks>,
        scenario: &Scenario,
    ) -> Result<Self, ScenarioError> {
        let left_out = [
            (P::Node::NOTICES_RECONNECTS, "connections that break (`NOTICES_RECONNECTS`)"),
            (P::Node::OUTLIVED_BY_MACHINE, "operating systems (`OUTLIVED_BY_MACHINE`)"),
            (P::CLIENTS_ARE_NODES, "clients that run on nodes (`CLIENTS_ARE_NODES`)"),
            (P::SPARES_LAST_GROUP, "nodes that faults spare (`SPARES_LAST_GROUP`)"),
        ];
        if let Some((_, what)) = left_out.iter().find(|(is_needed, _)| *is_needed) {
            return Err(ScenarioError::new("protocol", format!("model checking does not support {what}")));
        }
        let mut values = Values::<P::Node> {
            memories: Table::default(),
            disks: Table::default(),
            records: Table::default(),
            messages: Table::default(),
            timers: Table::default(),
            facts: Table::default(),
            ops: Table::default(),
            replies: Table::default(),
        };
        let script = setup.script()?.into_iter().map(|(_, op)| values.ops.add(op)).collect();
        let config = setup.configs.shared();
        let (enabled, optional) = (P::Checks::enabled_by_default(config), scenario.optional_properties());
        let (mut forks, mut properties) = (Table::default(), Vec::new());
        let all = (copier.forks)(P::Checks::new(config, &setup.settings.layout)).into_iter().zip(P::Checks::infos());
        for (n, (fork, info)) in all.enumerate() {
            if enabled[n] || optional.contains(&info.name) {
                properties.push((info.name, forks.add_hashed(content_hash(&(n, fork.content_hash())), (n, fork))));
            }
        }
        let (_, workload) = split_workload(&scenario.workload)?;
        Ok(Self { setup, workload, copier, outbox: Outbox::default(), values, forks, properties, script })
    }

    fn run_handler(&mut self, Call { node, machine, input, now, .. }: Call) -> P::Node {
        let Self { setup, values, .. } = self;
        let own = setup.configs.own().filter(|(nodes, _)| nodes.contains(node)).last();
        let config = setup.configs.numbered(own.map_or(0, |(_, number)| number));
        let clocks = (MonotonicTime(now.0), WallTime(i64::try_from(now.0).unwrap_or(i64::MAX)));
        let io = Io::new(node, clocks, &setup.settings.layout, config, &mut self.outbox);
        let Some((memory, input)) = machine.memory.zip(input) else {
            return turn::boot(&values.disks[machine.disk], io);
        };
        let input = match input {
            Input::Message(from, msg) => turn::Input::Message { from, msg: values.messages[msg].clone() },
            Input::Timer(timer) => turn::Input::Timer(values.timers[timer]),
            Input::Request(id, op) => turn::Input::Request { id, op: values.ops[op].clone() },
            Input::Synced(upto) => turn::Input::Synced(upto),
        };
        let mut state = (self.copier.clone)(&values.memories[memory]);
        turn::turn(&mut state, input, io);
        state
    }
}

impl<N: Process> Values<N> {
    fn add_effect(&mut self, effect: process::Effect<N>) -> Option<Effect> {
        use process::Effect as Of;
        Some(match effect {
            Of::Send { to, msg } => Effect::Send(to, self.messages.add(msg)),
            Of::Arm { timer, after } => Effect::Arm(self.timers.add(timer), after),
            Of::Disarm(timer) => Effect::Disarm(self.timers.add(timer)),
            Of::Persist(record) => Effect::Persist(self.records.add(record)),
            Of::Write(record, id) => Effect::Write(self.records.add(record), id),
            Of::WriteUnforced(record) => Effect::WriteUnforced(self.records.add(record)),
            Of::Reply { id, reply } => Effect::Reply(id, self.replies.add(reply)),
            Of::Invoke { id, op } => Effect::Invoke(id, self.ops.add(op)),
            Of::Return { id, reply } => Effect::Return(id, self.replies.add(reply)),
            Of::Fact(fact) => Effect::Fact(self.facts.add(fact)),
            Of::Refuse(why) => Effect::Refuse(why),
            Of::WriteRefused | Of::Affected(_) | Of::Exit => return None,
        })
    }

    fn view(&self, node: NodeId, machine: Machine) -> Option<NodeView<'_, N>> {
        Some(NodeView {
            node,
            state: &self.memories[machine.memory?],
            disk: &self.disks[machine.disk],
            mid_turn: false,
        })
    }

    fn history(&self, history: &History<Handle, Handle>) -> History<N::Op, N::Reply> {
        let typed = |&Operation { id, process, op, invoked, returned, reply }: &Operation<Handle, Handle>| {
            let reply = reply.map(|reply| self.replies[reply].clone());
            Operation { id, process, op: self.ops[op].clone(), invoked, returned, reply }
        };
        History { operations: history.operations.iter().map(typed).collect(), moments: history.moments.clone() }
    }
}

/// The nodes of a checkpoint. They note whether a property looks at them.
struct Nodes<'a, N: Process> {
    values: &'a Values<N>,
    machines: &'a [Machine],
    were_seen: Cell<bool>,
}

impl<N: Process> NodeSource<N> for Nodes<'_, N> {
    fn count(&self) -> u32 {
        self.machines.len() as u32
    }

    fn node_view(&self, node: NodeId) -> Option<NodeView<'_, N>> {
        self.were_seen.set(true);
        self.values.view(node, self.machines[node.index()])
    }

    fn disk(&self, node: NodeId) -> &N::Disk {
        self.were_seen.set(true);
        &self.values.disks[self.machines[node.index()].disk]
    }
}

fn evaluate<N: Process>(fork: &mut dyn Fork<N>, sight: &Sight, scene: &Scene<'_>, nodes: &Nodes<'_, N>) -> Evaluation {
    let (now, values) = (scene.now, nodes.values);
    match *sight {
        Sight::Fact(node, life, fact) => fork.fact(EventContext { now, node, life }, &values.facts[fact]),
        Sight::Turn(node, life, machine) => values
            .view(node, machine)
            .map_or(Evaluation::Skip, |view| fork.turn(EventContext { now, node, life }, view)),
        Sight::Event(ref event) => fork.world_event(now, event),
        Sight::Checkpoint => fork.checkpoint(now, ClusterView::new(nodes)),
        Sight::History => fork.history(now, &values.history(scene.history)),
    }
}

impl<P: Protocol> Stepwise for Typed<P> {
    fn call(&mut self, call: Call, draws: ChosenDraws) -> (Result<Called, Evidence>, ChosenDraws) {
        self.outbox.effects.clear();
        (self.outbox.last_write, self.outbox.rng.chosen) = (call.last_write, Some(Box::new(draws)));
        let called = catch_panic(|| self.run_handler(call)).map_err(|panic| panic.evidence()).map(|state| Called {
            memory: self.values.memories.add_hashed((self.copier.hash)(&state), state),
            last_write: self.outbox.last_write,
            effects: self.outbox.effects.drain(..).filter_map(|effect| self.values.add_effect(effect)).collect(),
        });
        (called, self.outbox.rng.chosen.take().map(|draws| *draws).unwrap_or_default())
    }

    fn empty_disk(&mut self) -> Handle {
        self.values.disks.add(Default::default())
    }

    fn apply(&mut self, disk: Handle, record: Handle) -> Result<Handle, Evidence> {
        let mut disk = self.values.disks[disk].clone();
        catch_panic(|| disk.apply(self.values.records[record].clone())).map_err(|panic| panic.evidence())?;
        Ok(self.values.disks.add(disk))
    }

    fn file(&self, record: Handle) -> u8 {
        <P::Node as Process>::Disk::file(&self.values.records[record])
    }

    fn properties(&self) -> &[(&'static str, Handle)] {
        &self.properties
    }

    fn show(&mut self, property: Handle, sights: &[Sight], scene: &Scene<'_>) -> Shown {
        let (n, mut fork) = (self.forks[property].0, self.forks[property].1.fork());
        let nodes = Nodes { values: &self.values, machines: scene.nodes, were_seen: Cell::new(false) };
        let mut shown = Shown { property, was_evaluated: false, is_unknown: false, needs_nodes: false, broken: None };
        for (place, sight) in sights.iter().enumerate() {
            let broken = |is_panic, evidence| Some(Box::new(Broken { sight: place, is_panic, evidence }));
            match catch_panic(|| evaluate(&mut *fork, sight, scene, &nodes)) {
                Ok(Evaluation::Skip) => {}
                Ok(Evaluation::Held) => shown.was_evaluated = true,
                Ok(Evaluation::Unknown) => shown.is_unknown = true,
                Ok(Evaluation::Broken(evidence)) => shown.broken = broken(false, *evidence),
                Err(panic) => shown.broken = broken(true, panic.evidence()),
            }
            if shown.broken.is_some() {
                break;
            }
        }
        shown.needs_nodes = nodes.were_seen.get();
        if sights.last() != Some(&Sight::History) {
            shown.property = self.forks.add_hashed(content_hash(&(n, fork.content_hash())), (n, fork));
        }
        shown
    }

    fn waiting(&self, property: Handle, machines: &[Machine]) -> Option<String> {
        let nodes = Nodes { values: &self.values, machines, were_seen: Cell::new(false) };
        match self.forks[property].1.convergence(&NodeSet::range(0..nodes.count()), ClusterView::new(&nodes)) {
            Convergence::Done => None,
            Convergence::Waiting(why) => Some(why),
        }
    }

    fn script(&self) -> &[Handle] {
        &self.script
    }

    fn on_reply(&mut self, id: OpId, op: Handle, reply: Handle) -> Step<Handle, (Outcome, Handle)> {
        let Values { ops, replies, .. } = &mut self.values;
        match P::Workload::new(&self.workload).on_reply(id, &ops[op], replies[reply].clone()) {
            Step::Judge(reply) => Step::Judge((P::Workload::outcome(&ops[op], &reply), replies.add(reply))),
            Step::Ask(op) => Step::Ask(ops.add(op)),
            Step::Ignore => Step::Ignore,
        }
    }

    fn is_idempotent(&self, op: Handle) -> bool {
        P::Workload::idempotent(&self.values.ops[op])
    }

    fn keeps_refusals(&self) -> bool {
        P::Workload::KEEPS_REFUSALS
    }

    fn text(&self, value: Named) -> String {
        let values = &self.values;
        let value: &dyn std::fmt::Debug = match value {
            Named::Memory(memory) => &values.memories[memory],
            Named::Disk(disk) => &values.disks[disk],
            Named::Message(msg) => &values.messages[msg],
            Named::Timer(timer) => &values.timers[timer],
            Named::Fact(fact) => &values.facts[fact],
            Named::Op(op) => &values.ops[op],
            Named::Reply(reply) => &values.replies[reply],
        };
        format!("{value:?}")
    }

    fn kind(&self, value: Named) -> String {
        match value {
            Named::Message(msg) => message_kind::<P::Node>(&self.values.messages[msg]),
            value => kind_of(&crate::sim::Verbatim(&self.text(value))),
        }
    }
}
