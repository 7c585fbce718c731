//! **Watches are complete**: a caller sees every change of the registered instances once and in order, those of one
//! revision together. If some of them were compacted, it reads the list again.
//!
//! After the heal, each caller learns what had changed until then.

use super::model::{Past, RegistryModel};
use crate::coordination::instance::instances;
use crate::coordination::{Coordination, CoordinationConfig, Fact, Revision, UserFact};
use crate::replicated::check::{Applied, AppliedLog, Model};
use seedstorm_base::vec_map::VecMap;
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Convergence, Evaluation, EventContext, Evidence, NodeSet, NodeView, Phase, Property,
    Time, WorldEvent,
};

/// See the module documentation.
#[derive(Debug)]
pub struct WatchesComplete {
    has_callers: bool,
    log: AppliedLog,
    past: Past,
    /// For each caller, the first revision of which it does not know the changes.
    next: VecMap<u32, Revision>,
    /// The last revision with a change of the instances before the heal.
    healed_at: Revision,
}

impl Property<Coordination> for WatchesComplete {
    const NAME: &'static str = "watches_complete";
    const ABOUT: &'static str = "a watcher sees every change once and in order, or learns that it was compacted";
    const NEEDS_FACT: &'static str = "changed";

    fn applies(config: &CoordinationConfig) -> bool {
        config.has("caller")
    }

    fn new(config: &CoordinationConfig, _layout: &ClusterLayout) -> Self {
        let (log, past, next) = (AppliedLog::default(), Past::default(), VecMap::new());
        Self { has_callers: Self::applies(config), log, past, next, healed_at: 0 }
    }

    fn on_turn(&mut self, _at: EventContext, view: NodeView<'_, Coordination>) -> Evaluation {
        if !self.has_callers {
            return Evaluation::Skip;
        }
        let past = &mut self.past;
        self.log.read(view.state, |Applied { now, by, .. }| {
            now.into_iter().for_each(|now| RegistryModel::pass_time(past, now));
            by.into_iter().for_each(|(_, op)| drop(RegistryModel::execute(past, op)));
        });
        Evaluation::Skip
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        match fact {
            Fact::User(UserFact::Listed { at: revision }) => {
                self.next.insert(at.node.0, revision + 1);
                Evaluation::Skip
            }
            Fact::User(UserFact::Changed { from, upto, events }) => {
                let next = self.next.insert(at.node.0, upto + 1);
                if next != Some(*from) {
                    let evidence = Evidence::new("a watch does not go on where it stopped").node(at.node);
                    return evidence.value("expected", next).value("from", from).into();
                }
                if !self.log.is_complete() || self.past.revision() < *upto {
                    return Evaluation::Skip;
                }
                let expected = self.past.changes(&instances(), *from, *upto);
                if expected == *events {
                    return Evaluation::Held;
                }
                let evidence = Evidence::new("a watcher did not see what changed").node(at.node);
                evidence.value("seen", events).value("changed", expected).into()
            }
            _ => Evaluation::Skip,
        }
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        if *event == WorldEvent::Phase(Phase::Liveness) {
            let changes = self.past.changes(&instances(), 0, self.past.revision());
            self.healed_at = changes.last().map_or(0, |event| event.revision);
        }
        Evaluation::Skip
    }

    fn converged(&self, core: &NodeSet, nodes: ClusterView<'_, Coordination>) -> Convergence {
        for view in core.iter().filter_map(|node| nodes.get(node)) {
            if let Some(next) = view.state.next_change().filter(|&next| next <= self.healed_at) {
                let missing = self.healed_at;
                return Convergence::Waiting(format!(
                    "{} knows no change from revision {next} to {missing}",
                    view.node
                ));
            }
        }
        Convergence::Done
    }
}
