//! Requests take effect at most once.

use std::collections::BTreeSet;

use crate::kv::Key;
use crate::replicated::Replica;
use crate::service::{KEYS, Service, ServiceConfig};
use seedstorm_base::time::Time;
use seedstorm_model::process::ClusterLayout;
use seedstorm_model::property::{ClusterView, Evaluation, Evidence, Phase, Property, WorldEvent};

/// No request changes the data twice, however often it was tried. It appends its number to a key, so at the end no key
/// contains a number twice.
#[derive(Clone, Debug)]
pub struct AtMostOnce {
    is_over: bool,
}

impl Property<Service> for AtMostOnce {
    const NAME: &'static str = "at_most_once";
    const ABOUT: &'static str = "no request changes the data twice, however often it is retried";

    fn applies(config: &ServiceConfig) -> bool {
        config.has_copies()
    }

    fn new(_: &ServiceConfig, _: &ClusterLayout) -> Self {
        Self { is_over: false }
    }

    fn runs_if_disabled(&self) -> bool {
        false
    }

    fn on_world_event(&mut self, _: Time, event: &WorldEvent) -> Evaluation {
        self.is_over |= *event == WorldEvent::Phase(Phase::Over);
        Evaluation::Skip
    }

    fn on_checkpoint(&mut self, _: Time, nodes: ClusterView<'_, Service>) -> Evaluation {
        let copies = nodes.up_nodes().filter_map(|view| Some((view.node, view.state.data()?)));
        for (node, copy) in copies.filter(|_| self.is_over) {
            for key in (0..KEYS as u32).map(Key) {
                let Some(value) = copy.state().machine().get(key) else { continue };
                let mut seen = BTreeSet::new();
                if let Some(twice) = value.text().split_whitespace().find(|request| !seen.insert(*request)) {
                    let evidence = Evidence::new("a request has changed the data twice").node(node);
                    return evidence.text("request", twice.to_owned()).into();
                }
            }
        }
        if self.is_over { Evaluation::Held } else { Evaluation::Skip }
    }
}
