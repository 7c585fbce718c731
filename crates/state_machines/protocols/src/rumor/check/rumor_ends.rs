//! **A rumor ends**: a node that has lost interest does not tell the news again, unless it has lost its disk. That is
//! what limits the traffic, which this property measures.

use crate::rumor::{Fact, Rumor, RumorConfig};
use seedstorm_model::property::measure::{Measure, Reading};
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, Property, Time, WorldEvent};

/// See the module documentation.
#[derive(Debug)]
pub struct RumorEnds {
    /// Whether each node has lost interest.
    is_silent: Vec<bool>,
    told: u64,
}

impl Property<Rumor> for RumorEnds {
    const NAME: &'static str = "rumor_ends";
    const ABOUT: &'static str = "a node that has lost interest does not spread the rumor again";
    const NEEDS_FACT: &'static str = "told";

    fn new(_config: &RumorConfig, layout: &ClusterLayout) -> Self {
        Self { is_silent: vec![false; layout.len() as usize], told: 0 }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        let is_silent = &mut self.is_silent[at.node.index()];
        *is_silent |= *fact == Fact::LostInterest;
        self.told += u64::from(*fact == Fact::Told);
        match fact {
            Fact::Told if *is_silent => {
                Evidence::new("a node tells the news after it has lost interest").node(at.node).into()
            }
            Fact::Told => Evaluation::Held,
            Fact::Heard | Fact::LostInterest => Evaluation::Skip,
        }
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        if let WorldEvent::Crash { node, lost_disk: true } = *event {
            self.is_silent[node.index()] = false;
        }
        Evaluation::Skip
    }

    fn measurements(&self, _now: Time) -> Vec<Measure> {
        let each = Reading::CountEach { total: self.told, of: self.is_silent.len() as u64 };
        vec![Measure::new("rumors_per_node", "traffic: the number of rumor messages per node", each)]
    }
}
