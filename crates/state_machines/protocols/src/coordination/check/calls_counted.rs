//! **Calls are counted**: the counter of calls is at least the sum of the additions that were answered, and at most the
//! number of calls to be counted. (Jepsen's checker for counters has the same bounds.)

use std::collections::BTreeSet;

use crate::coordination::caller::calls;
use crate::coordination::{Coordination, CoordinationConfig, Fact, Name, Op, Reply, Revision, UserFact};
use crate::raft::Request;
use crate::replicated::Replica;
use seedstorm_history::operations::History;
use seedstorm_model::property::measure::{Measure, Reading};
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, NodeView, Property, Time};

/// See the module documentation.
#[derive(Debug)]
pub struct CallsCounted {
    /// Number of calls that were answered. Each is to be counted once.
    calls: u64,
    /// The revisions of the additions that were answered.
    counted: BTreeSet<Revision>,
    /// The latest counter that any node had, and the revision of that node's store.
    counter: u64,
    revision: Revision,
    key: Name,
}

impl Property<Coordination> for CallsCounted {
    const NAME: &'static str = "calls_counted";
    const ABOUT: &'static str =
        "a counter is at least the number of acknowledged calls, and at most the number of attempted calls";
    const NEEDS_FACT: &'static str = "counted";
    const OPTIONAL: bool = true;

    fn applies(config: &CoordinationConfig) -> bool {
        config.has("caller")
    }

    fn turned_off_by(config: &CoordinationConfig) -> Option<&'static str> {
        (!config.params.nonces).then_some("nonces")
    }

    fn new(_config: &CoordinationConfig, _layout: &ClusterLayout) -> Self {
        Self { calls: 0, counted: BTreeSet::new(), counter: 0, revision: 0, key: calls() }
    }

    fn on_fact(&mut self, _at: EventContext, fact: &Fact) -> Evaluation {
        match fact {
            Fact::User(UserFact::Called { answered: true, .. }) => self.calls += 1,
            Fact::User(UserFact::Counted { at }) => drop(self.counted.insert(*at)),
            _ => {}
        }
        Evaluation::Skip
    }

    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, Coordination>) -> Evaluation {
        let registry = view.state.state().machine();
        if registry.revision() <= self.revision {
            return Evaluation::Skip;
        }
        self.revision = registry.revision();
        self.counter = registry.value(&self.key).parse().unwrap_or(0);
        if self.counter > self.calls {
            let evidence = Evidence::new("a call was counted twice").node(at.node);
            return evidence.value("calls", self.calls).value("counter", self.counter).into();
        }
        Evaluation::Skip
    }

    fn on_history(&mut self, now: Time, _history: &History<Request<Op>, Reply>) -> (Time, Evaluation) {
        let confirmed = self.counted.range(..=self.revision).count() as u64;
        let evaluation = match confirmed {
            0 => Evaluation::Skip,
            _ if confirmed <= self.counter => Evaluation::Held,
            _ => {
                let evidence = Evidence::new("a confirmed call is not in the counter");
                evidence.value("confirmed", confirmed).value("counter", self.counter).into()
            }
        };
        (now, evaluation)
    }

    fn measurements(&self, _now: Time) -> Vec<Measure> {
        let twice = self.counter.saturating_sub(self.calls);
        let share = Reading::Share { part: twice.into(), whole: self.calls.into() };
        vec![Measure::new("counted_twice", "the share of calls that were counted more than once", share)]
    }
}
