//! **All are told**: with anti-entropy, every node hears the news in the end, and has it on its disk from then on. Who
//! hears it, and when, is measured also without anti-entropy.

use crate::rumor::{Rumor, RumorConfig};
use seedstorm_base::time::Span;
use seedstorm_model::property::measure::{Measure, Reading};
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Convergence, Evaluation, EventContext, Evidence, NodeSet, NodeView, Property, Time,
};

/// See the module documentation.
#[derive(Debug)]
pub struct AllTold {
    /// When each node first heard the news.
    heard: Vec<Option<Time>>,
}

impl Property<Rumor> for AllTold {
    const NAME: &'static str = "all_told";
    const ABOUT: &'static str = "with anti-entropy, every node receives the update and stores it";

    fn turned_off_by(config: &RumorConfig) -> Option<&'static str> {
        config.params.anti_entropy.is_none().then_some("anti_entropy")
    }

    fn new(_config: &RumorConfig, layout: &ClusterLayout) -> Self {
        Self { heard: vec![None; layout.len() as usize] }
    }

    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, Rumor>) -> Evaluation {
        if !view.state.knows() {
            return Evaluation::Skip;
        }
        self.heard[at.node.index()].get_or_insert(at.now);
        if view.disk.0 {
            Evaluation::Held
        } else {
            Evidence::new("a node has not stored the news").node(at.node).into()
        }
    }

    fn converged(&self, _core: &NodeSet, nodes: ClusterView<'_, Rumor>) -> Convergence {
        match nodes.up_nodes().find(|view| !view.state.knows()) {
            Some(view) => Convergence::Waiting(format!("{} has not heard the news", view.node)),
            None => Convergence::Done,
        }
    }

    fn measurements(&self, _now: Time) -> Vec<Measure> {
        let delays: Vec<Span> = self.heard.iter().flatten().map(|at| at.since(Time::ZERO)).collect();
        let last = delays.iter().max().copied().into_iter().collect();
        let residue =
            Reading::TimeShare { part: (self.heard.len() - delays.len()) as u128, whole: self.heard.len() as u128 };
        vec![
            Measure::new("residue", "the share of the nodes that have not received the update at the end", residue),
            Measure::new(
                "news_delay",
                "the time until a node receives the update, for nodes that do",
                Reading::Times(delays),
            ),
            Measure::new(
                "last_delay",
                "the time until the update reaches the last node that receives it",
                Reading::Times(last),
            ),
        ]
    }
}
