//! **Same result**: what the workers tell the outside is what a run without crashes computes, and nothing is missing.
//! In the end, they have computed all steps.

use crate::checkpoint::{CheckpointConfig, Fact, Line, Worker};
use seedstorm_base::digits::one_or_many;
use seedstorm_model::property::measure::{Measure, Reading, Waits};
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Convergence, Evaluation, EventContext, Evidence, NodeId, NodeSet, NodeView, Property,
    Time,
};

/// See the module documentation.
#[derive(Debug)]
pub struct SameResult {
    steps: u64,
    expected: Computation,
    /// For each worker, the number of steps that the outside knows of.
    told: Vec<u64>,
    finished: Option<Time>,
    /// For each worker, the number of steps that it has computed, and how many of these it lost.
    computed: Vec<u64>,
    lost: u64,
}

/// The whole computation, on one machine.
#[derive(Debug)]
struct Computation {
    /// Number of cells of each worker.
    width: usize,
    /// The cells of all workers after the last known step.
    ring: Vec<u64>,
    /// For each known step, the tokens of each worker.
    tokens: Vec<Vec<u64>>,
}

impl Computation {
    fn tokens(&mut self, step: u64, worker: NodeId) -> u64 {
        while self.tokens.len() as u64 <= step {
            self.tokens.push(self.ring.chunks(self.width).map(|cells| cells.iter().sum()).collect());
            let (size, step) = (self.ring.len(), self.tokens.len() - 1);
            let given = |place: usize| self.ring[place] / (3 + (step + place % self.width) as u64 % 3);
            let next = |place: usize| {
                self.ring[place] - 2 * given(place) + given((place + 1) % size) + given((place + size - 1) % size)
            };
            self.ring = (0..size).map(next).collect();
        }
        self.tokens[step as usize][worker.index()]
    }
}

impl Property<Worker> for SameResult {
    const NAME: &'static str = "same_result";
    const ABOUT: &'static str = "the output equals that of a run without crashes";
    const NEEDS_FACT: &'static str = "told";

    fn new(config: &CheckpointConfig, _layout: &ClusterLayout) -> Self {
        let cells = |worker| (0..config.params.cells).map(move |cell| config.tokens(NodeId(worker), cell));
        let ring = (0..config.workers as u32).flat_map(cells).collect();
        Self {
            steps: config.params.steps,
            expected: Computation { width: config.params.cells as usize, ring, tokens: Vec::new() },
            told: vec![0; config.workers],
            finished: None,
            computed: vec![0; config.workers],
            lost: 0,
        }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        let Fact::Told(Line { step, tokens }) = *fact else { return Evaluation::Skip };
        let expected = self.expected.tokens(step, at.node);
        if tokens != expected {
            let evidence = Evidence::new("a worker tells another result than a run without crashes").node(at.node);
            return evidence.value("step", step).value("tokens", tokens).value("expected", expected).into();
        }
        let told = &mut self.told[at.node.index()];
        if step > *told {
            let evidence = Evidence::new("a worker has left out a result").node(at.node);
            return evidence.value("step", *told).value("next told step", step).into();
        }
        *told = (*told).max(step + 1);
        if self.finished.is_none() && self.told.iter().all(|&told| told == self.steps) {
            self.finished = Some(at.now);
        }
        Evaluation::Held
    }

    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, Worker>) -> Evaluation {
        if !view.state.is_lost() {
            let step = view.state.state().step;
            let before = std::mem::replace(&mut self.computed[at.node.index()], step);
            self.lost += before.saturating_sub(step);
        }
        Evaluation::Skip
    }

    fn converged(&self, _core: &NodeSet, _nodes: ClusterView<'_, Worker>) -> Convergence {
        match self.told.iter().position(|&told| told < self.steps) {
            None => Convergence::Done,
            Some(worker) => {
                let told = self.told[worker];
                let steps = one_or_many(self.steps, "step", "steps");
                Convergence::Waiting(format!("n{worker} has reported {told} of {} {steps}", self.steps))
            }
        }
    }

    fn measurements(&self, now: Time) -> Vec<Measure> {
        let (at, mut waits) = (self.finished.unwrap_or(now), Waits::default());
        let of = if self.finished.is_some() { &mut waits.ended } else { &mut waits.open };
        of.push(at.since(Time::ZERO));
        let computed = u128::from(self.lost) + self.computed.iter().map(|&steps| u128::from(steps)).sum::<u128>();
        let lost = Reading::Share { part: self.lost.into(), whole: computed };
        vec![
            Measure::new("total_time", "the time until the final result is output", Reading::Waits(waits)),
            Measure::new("lost_work", "the share of the computed steps that crashes undid", lost),
        ]
    }
}
