//! The property of a database's isolation level, which also counts its commits.

use seedstorm_base::time::Time;
use seedstorm_history::operations::{Answer, History};
use seedstorm_kv::kv::{Op, Reply};
use seedstorm_model::process::{ClusterLayout, Process};
use seedstorm_model::property::measure::{Measure, Reading};
use seedstorm_model::property::{Evaluation, Property, WorldEvent};

use crate::property::Judged;
use crate::transaction_checks::{IsolationPromise, check_isolation};

/// The transactions have the promised isolation level. A lost commit would show as a misleading anomaly, so then only
/// [`Durable`](crate::Durable) is violated.
#[derive(Clone, Debug)]
pub struct Isolation {
    promise: Option<IsolationPromise>,
    committed: u64,
    failed: u64,
}

impl<P: Process<Op = Op, Reply = Reply, Config: Judged>> Property<P> for Isolation {
    const NAME: &'static str = "isolation";
    const ABOUT: &'static str = "transactions have the isolation level that the database promises";

    fn applies(config: &P::Config) -> bool {
        config.judgement().isolation.is_some()
    }

    fn new(config: &P::Config, _: &ClusterLayout) -> Self {
        Self { promise: config.judgement().isolation, committed: 0, failed: 0 }
    }

    fn on_world_event(&mut self, _: Time, event: &WorldEvent) -> Evaluation {
        match event {
            WorldEvent::Return { answer: Answer::Ok, .. } => self.committed += 1,
            WorldEvent::Return { answer: Answer::Fail, .. } => self.failed += 1,
            _ => {}
        }
        Evaluation::Skip
    }

    fn measurements(&self, _: Time) -> Vec<Measure> {
        let share = |part: u64| Reading::Share { part: part.into(), whole: (self.committed + self.failed).into() };
        let commits = "the share of the transactions with a known outcome that committed";
        let aborts = "the share of the transactions with a known outcome that were rolled back or found no server";
        let both = [
            Measure::new("committed", commits, share(self.committed)).larger_is_better(),
            Measure::new("aborted", aborts, share(self.failed)),
        ];
        both.into_iter().filter(|_| self.promise.is_some()).collect()
    }

    fn on_history(&mut self, now: Time, history: &History<Op, Reply>) -> (Time, Evaluation) {
        self.promise.map_or((now, Evaluation::Skip), |promise| check_isolation(promise, now, history))
    }
}
