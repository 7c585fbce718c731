//! **Consistent cut**: coordinated checkpoints belong together, as do the states with which the workers compute.
//! Nothing was received that was not sent, what was on its way is there, and no token is missing (Chandy and Lamport,
//! 1985, theorem 1).

use crate::checkpoint::{CheckpointConfig, Item, Link, Saved, State, Worker};
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Evaluation, EventContext, Evidence, NodeId, NodeView, Property, Time,
};

/// See the module documentation.
#[derive(Debug)]
pub struct ConsistentCut {
    /// Number of tokens in all cells before the first step.
    tokens: u64,
    /// The newest checkpoint, with the recovery since which it is being taken, and the parts that are there.
    newest: (u64, u64),
    parts: Vec<Option<Part>>,
}

/// What one worker contributes.
#[derive(Clone, Debug)]
struct Part {
    tokens: u64,
    links: Vec<Link>,
}

fn tokens_in(item: &Item) -> u64 {
    if let Item::Tokens(_, tokens) = *item { tokens } else { 0 }
}

impl Part {
    /// A state that was not saved completely lacks links.
    fn of_state(state: &State, workers: usize) -> Self {
        let tokens = state.cells.iter().chain(state.arrived.iter().flatten()).sum();
        let mut links = state.links.clone();
        links.resize(workers, Link::default());
        Self { tokens, links }
    }

    fn of_checkpoint(saved: &Saved, workers: usize) -> Self {
        let mut part = Self::of_state(&saved.state, workers);
        for received in &saved.received {
            part.tokens += tokens_in(&received.item);
            part.links[received.from.index()].received += 1;
        }
        part
    }
}

impl ConsistentCut {
    fn judge(&self, parts: &[&Part]) -> Evaluation {
        let mut tokens: u64 = parts.iter().map(|part| part.tokens).sum();
        for (from, sender) in parts.iter().enumerate() {
            for (to, receiver) in parts.iter().enumerate() {
                let (link, received) = (&sender.links[to], receiver.links[from].received);
                let evidence = |kind: &str| {
                    let [from, to] = [from, to].map(|node| NodeId(node as u32));
                    let evidence = Evidence::new(kind).node(from).node(to);
                    evidence.value("sent", link.sent).value("received", received).into()
                };
                if received > link.sent {
                    return evidence("a worker has received what another has not sent");
                }
                let on_the_way = (link.sent - received) as usize;
                if on_the_way > link.unacked.len() {
                    return evidence("a message that was on its way is missing");
                }
                tokens += link.unacked.iter().rev().take(on_the_way).map(tokens_in).sum::<u64>();
            }
        }
        if tokens != self.tokens {
            let evidence = Evidence::new("the number of tokens has changed");
            return evidence.value("at first", self.tokens).value("now", tokens).into();
        }
        Evaluation::Held
    }
}

impl Property<Worker> for ConsistentCut {
    const NAME: &'static str = "consistent_cut";
    const ABOUT: &'static str = "each coordinated checkpoint is a consistent cut, and so are the states of all workers";

    fn turned_off_by(config: &CheckpointConfig) -> Option<&'static str> {
        (!config.is_coordinated()).then_some("method")
    }

    fn new(config: &CheckpointConfig, _layout: &ClusterLayout) -> Self {
        let cells = |worker| (0..config.params.cells).map(move |cell| config.tokens(NodeId(worker), cell));
        let tokens = (0..config.workers as u32).flat_map(cells).sum();
        Self { tokens, newest: (0, 0), parts: vec![None; config.workers] }
    }

    /// Judges a checkpoint once the last worker has saved it.
    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, Worker>) -> Evaluation {
        let Some((&number, saved)) = view.disk.checkpoints.last_key_value() else { return Evaluation::Skip };
        let name = (view.disk.recovery, number);
        let is_known = name < self.newest || name == self.newest && self.parts[at.node.index()].is_some();
        if is_known || !saved.is_whole {
            return Evaluation::Skip;
        }
        if name > self.newest {
            self.newest = name;
            self.parts.fill(None);
        }
        self.parts[at.node.index()] = Some(Part::of_checkpoint(saved, self.parts.len()));
        match self.parts.iter().map(Option::as_ref).collect::<Option<Vec<_>>>() {
            Some(parts) => self.judge(&parts),
            None => Evaluation::Skip,
        }
    }

    /// Judges the states with which the workers compute, unless some have not gone back yet.
    fn on_checkpoint(&mut self, _now: Time, nodes: ClusterView<'_, Worker>) -> Evaluation {
        let workers: Vec<&Worker> =
            nodes.up_nodes().map(|view| view.state).filter(|worker| !worker.is_lost()).collect();
        let is_complete = workers.len() == self.parts.len();
        if !is_complete || workers.iter().any(|worker| worker.recovery() != workers[0].recovery()) {
            return Evaluation::Skip;
        }
        let parts: Vec<Part> =
            workers.into_iter().map(|worker| Part::of_state(worker.state(), self.parts.len())).collect();
        self.judge(&parts.iter().collect::<Vec<_>>())
    }
}
