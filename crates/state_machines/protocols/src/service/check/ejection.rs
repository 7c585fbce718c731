//! What callers do with servers that they have ejected.

use crate::service::{Fact, Service, ServiceConfig};
use seedstorm_base::ids::NodeId;
use seedstorm_base::time::Time;
use seedstorm_base::vec_map::{VecMap, VecSet};
use seedstorm_model::process::ClusterLayout;
use seedstorm_model::property::{Evaluation, EventContext, Evidence, Property, WorldEvent};

/// A caller sends nothing but probes to a server that it has ejected, and never ejects more than a stated part of them.
#[derive(Clone, Debug)]
pub struct Ejections {
    /// The servers that each caller has ejected.
    ejected: VecMap<NodeId, VecSet<NodeId>>,
    /// How many each node may eject.
    most: Vec<u32>,
}

impl Property<Service> for Ejections {
    const NAME: &'static str = "ejection";
    const ABOUT: &'static str =
        "callers eject at most the configured fraction of the servers, and send only probes to ejected servers";
    const NEEDS_FACT: &'static str = "ejected";

    fn applies(config: &ServiceConfig) -> bool {
        (0..=config.outermost)
            .any(|group| !config.called_by(group).is_empty() && config.layer(group).ejection.is_some())
    }

    fn new(config: &ServiceConfig, layout: &ClusterLayout) -> Self {
        let most = |node: NodeId| {
            let group = layout.group_of(node);
            let called = config.called_by(group).len() as u32;
            config.layer(group).ejection.map_or(0, |ejection| ejection.most.part_of(called))
        };
        Self { ejected: VecMap::new(), most: layout.nodes().map(most).collect() }
    }

    fn runs_if_disabled(&self) -> bool {
        false
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        match *fact {
            Fact::Ejected(server) => {
                let ejected = self.ejected.or_default(at.node);
                ejected.insert(server);
                let most = self.most[at.node.index()];
                if ejected.len() as u32 <= most {
                    return Evaluation::Held;
                }
                let evidence = Evidence::new("a caller has ejected too many servers").node(at.node);
                evidence.value("ejected", ejected).value("at most", most).into()
            }
            Fact::Returned(server) => {
                self.ejected.or_default(at.node).remove(&server);
                Evaluation::Skip
            }
            Fact::Tried { to, is_probe: false, .. } => match self.ejected.get(&at.node) {
                Some(ejected) if ejected.contains(&to) => {
                    Evidence::new("a caller uses a server that it has ejected").node(at.node).node(to).into()
                }
                Some(ejected) if !ejected.is_empty() => Evaluation::Held,
                _ => Evaluation::Skip,
            },
            _ => Evaluation::Skip,
        }
    }

    fn on_world_event(&mut self, _: Time, event: &WorldEvent) -> Evaluation {
        if let WorldEvent::Boot { node, .. } = event {
            self.ejected.remove(node);
        }
        Evaluation::Skip
    }
}
