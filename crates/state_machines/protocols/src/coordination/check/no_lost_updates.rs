//! **No lost updates**: what the store has confirmed stays in it. Each worker adds to what it has read, so an update is
//! lost if one worker writes between the read and the write of another.

use std::collections::BTreeSet;

use crate::coordination::{Coordination, CoordinationConfig, Fact, Updates, UserFact};
use seedstorm_model::property::measure::{Measure, Reading};
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, Property, Time};

/// The confirmed updates, and those of them that were lost.
#[derive(Debug)]
pub struct NoLostUpdates {
    /// What the store held last.
    stored: Updates,
    confirmed: BTreeSet<u64>,
    lost: BTreeSet<u64>,
}

impl Property<Coordination> for NoLostUpdates {
    const NAME: &'static str = "no_lost_updates";
    const ABOUT: &'static str = "the store never loses an update that it has acknowledged";
    const NEEDS_FACT: &'static str = "stored";
    const OPTIONAL: bool = true;

    fn applies(config: &CoordinationConfig) -> bool {
        config.has("worker")
    }

    fn turned_off_by(config: &CoordinationConfig) -> Option<&'static str> {
        (!config.params.fenced).then_some("fenced")
    }

    fn new(_config: &CoordinationConfig, _layout: &ClusterLayout) -> Self {
        Self { stored: Updates::default(), confirmed: BTreeSet::new(), lost: BTreeSet::new() }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        let Fact::User(UserFact::Stored { token, updates }) = fact else { return Evaluation::Skip };
        let before = std::mem::replace(&mut self.stored, updates.clone());
        if updates.0.starts_with(&before.0) {
            for update in &updates.0[before.0.len()..] {
                self.lost.remove(update);
                self.confirmed.insert(*update);
            }
            return Evaluation::Held;
        }
        let there: BTreeSet<u64> = updates.0.iter().copied().collect();
        let lost = self.confirmed.difference(&there).copied().find(|update| !self.lost.contains(update));
        self.lost = self.confirmed.difference(&there).copied().collect();
        self.confirmed.extend(there);
        match lost {
            Some(update) => {
                let evidence = Evidence::new("a confirmed update was lost").node(at.node);
                evidence.value("update", update).value("by the holder of token", token).into()
            }
            None => Evaluation::Held,
        }
    }

    fn measurements(&self, _now: Time) -> Vec<Measure> {
        let share = Reading::Share { part: self.lost.len() as u128, whole: self.confirmed.len() as u128 };
        vec![Measure::new("lost_updates", "the share of acknowledged updates that the store has lost", share)]
    }
}
