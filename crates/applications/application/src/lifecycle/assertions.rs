//! Collects what programs report in a run: assertions, numbers, and lines that cannot be read.
//!
//! A failed assertion does not end the run, so that it cannot hide the others. If several fail, the seed selects the
//! one that the run reports. Over a gate, each of them then becomes a finding with its own reproducer.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_base::ids::{NodeId, NodeNames};
use seedstorm_base::intern::intern;
use seedstorm_base::rng::{Seed, content_hash};
use seedstorm_base::time::Time;
use seedstorm_model::failure::FailedAssertion;
use seedstorm_model::orchestrator::{Assertion, AssertionKind, Assertions, Conclusion, REPORTED};
use seedstorm_model::property::Violation;
use seedstorm_model::property::measure::{Measure, Reading};

use super::selection::all_tests;
use crate::event::{Evaluation, Event};
use crate::spec::Application;

/// How many different metrics programs may report.
const MOST_METRICS: usize = 100;

/// The values that programs have reported for one metric.
#[derive(Clone, Default)]
struct Metric {
    thousandths: u64,
    count: u64,
}

#[derive(Clone, Default)]
pub(super) struct Reports {
    names: NodeNames,
    seed: Seed,
    assertions: Assertions,
    /// The first failure of the assertion with the highest rank so far, and that rank.
    reported: Option<(u64, Violation)>,
    /// The nodes that use an SDK.
    pub(super) with_sdk: BTreeSet<NodeId>,
    /// The nodes that have sent a catalog of their assertions.
    with_catalog: BTreeSet<NodeId>,
    metrics: BTreeMap<String, Metric>,
    /// The note about the first report that could not be read.
    malformed: Option<String>,
}

impl Reports {
    pub(super) fn new(application: &Application, seed: Seed) -> Self {
        let tests = all_tests(application).into_iter();
        Self {
            names: application.names(),
            seed,
            assertions: tests.map(|test| (test.name, Assertion::new(AssertionKind::Test, String::new()))).collect(),
            ..Self::default()
        }
    }

    pub(super) fn add(&mut self, now: Time, node: NodeId, event: &Event) {
        match event {
            Event::Assertion(evaluation) => self.evaluate(now, node, evaluation),
            Event::UsesSdk => {
                self.with_sdk.insert(node);
            }
            Event::Measured { name, thousandths }
                if self.metrics.len() < MOST_METRICS || self.metrics.contains_key(name) =>
            {
                let metric = self.metrics.entry(name.clone()).or_default();
                metric.thousandths = metric.thousandths.saturating_add(*thousandths);
                metric.count += 1;
            }
            Event::MalformedReport(why) => {
                let name = self.names.of(node);
                self.malformed.get_or_insert(format!("a malformed assertion line was ignored: on {name}, {why}"));
            }
            _ => {}
        }
    }

    pub(super) fn has_assertions(&self) -> bool {
        !self.assertions.is_empty()
    }

    /// A test has ended. `has_passed` is `None` if a fault has killed it.
    pub(super) fn add_test(&mut self, name: &str, has_passed: Option<bool>) {
        if let Some(test) = self.assertions.get_mut(name) {
            test.reached = 1;
            test.passed |= u64::from(has_passed == Some(true));
            test.failed |= u64::from(has_passed == Some(false));
        }
    }

    fn evaluate(&mut self, now: Time, node: NodeId, evaluation: &Evaluation) {
        let Evaluation { kind, message, condition, location, details } = evaluation;
        let known = self.assertions.entry(message.clone()).or_insert_with(|| Assertion::new(*kind, location.clone()));
        let Some(holds) = *condition else {
            self.with_catalog.insert(node);
            return;
        };
        let has_failed = match kind {
            AssertionKind::Unreachable => true,
            AssertionKind::Always | AssertionKind::AlwaysOrUnreachable => !holds,
            _ => false,
        };
        known.reached = 1;
        known.passed |= u64::from(holds && !has_failed);
        known.failed |= u64::from(has_failed);
        let rank = content_hash(&(self.seed.0, message));
        if has_failed && self.reported.as_ref().is_none_or(|(highest, _)| rank > *highest) {
            let is_unreachable = *kind == AssertionKind::Unreachable;
            let evidence = FailedAssertion { node, is_unreachable, location, details }.evidence();
            self.reported = Some((rank, Violation { property: message.clone(), at: now, evidence }));
        }
    }

    pub(super) fn conclusion(&self) -> Conclusion {
        let mut conclusion = Conclusion {
            violation: self.reported.clone().map(|(_, violation)| violation),
            assertions: self.assertions.clone(),
            ..Conclusion::default()
        };
        for (name, metric) in &self.metrics {
            let mean = Reading::CountEach { total: metric.thousandths, of: metric.count * 1000 };
            conclusion.measures.push(Measure::new(intern(name), REPORTED, mean));
        }
        let without: Vec<String> =
            self.with_sdk.difference(&self.with_catalog).map(|&node| self.names.of(node)).collect();
        if !without.is_empty() {
            let what = "there is no catalog of assertions, so an assertion that is never reached goes unnoticed";
            conclusion.notes.push(format!("{what}: {} sent none", without.join(", ")));
        }
        conclusion.notes.extend(self.malformed.clone());
        conclusion
    }
}
