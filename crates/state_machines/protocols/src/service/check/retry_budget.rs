//! Retries stay within their budget.

use crate::service::{Fact, Service, ServiceConfig, Why};
use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::Ratio;
use seedstorm_base::time::Time;
use seedstorm_model::process::ClusterLayout;
use seedstorm_model::property::measure::{Measure, Reading};
use seedstorm_model::property::{Evaluation, EventContext, Evidence, Property};

/// A caller sends no more retries and hedged requests than its requests have earned.
#[derive(Clone, Debug)]
pub struct RetryBudget {
    callers: Vec<Caller>,
    /// The callers of the last layer.
    last: std::ops::Range<u32>,
    asked: u64,
    /// Attempts at the last layer.
    attempts: u64,
}

#[derive(Clone, Debug)]
struct Caller {
    budget: Option<Ratio>,
    requests: u64,
    retries: u64,
}

/// Number of retries that are free after each start.
const FREE: u64 = 10;

impl Property<Service> for RetryBudget {
    const NAME: &'static str = "retry_budget";
    const ABOUT: &'static str = "callers send no more retries and hedged requests than their budget allows";
    const NEEDS_FACT: &'static str = "tried";

    fn applies(config: &ServiceConfig) -> bool {
        (0..=config.outermost).any(|group| !config.called_by(group).is_empty() && config.layer(group).budget.is_some())
    }

    fn new(config: &ServiceConfig, layout: &ClusterLayout) -> Self {
        let budget = |node: NodeId| config.layer(layout.group_of(node)).budget;
        let caller = |node| Caller { budget: budget(node), requests: 0, retries: 0 };
        let last = (0..layout.groups().len()).find(|&group| !config.called_by(group).is_empty());
        Self {
            callers: layout.nodes().map(caller).collect(),
            last: last.map_or(0..0, |group| config.members(group)),
            asked: 0,
            attempts: 0,
        }
    }

    fn on_fact(&mut self, at: EventContext, fact: &Fact) -> Evaluation {
        let Fact::Tried { why, .. } = *fact else {
            self.asked += u64::from(*fact == Fact::Asked);
            return Evaluation::Skip;
        };
        self.attempts += u64::from(self.last.contains(&at.node.0));
        let caller = &mut self.callers[at.node.index()];
        match why {
            Why::First => caller.requests += 1,
            Why::Retry | Why::Hedge => caller.retries += 1,
            Why::Redirect => {}
        }
        let Some(budget) = caller.budget else { return Evaluation::Skip };
        let earned = u128::from(caller.requests) * u128::from(budget.part_of(1_000_000)) / 1_000_000;
        let free = if budget.is_never() { 0 } else { FREE * u64::from(at.life) };
        let allowed = earned + u128::from(free);
        if u128::from(caller.retries) <= allowed {
            return Evaluation::Held;
        }
        let evidence = Evidence::new("a caller sends more retries than its budget allows").node(at.node);
        evidence.value("requests", caller.requests).value("retries", caller.retries).value("allowed", allowed).into()
    }

    fn measurements(&self, _: Time) -> Vec<Measure> {
        vec![Measure::new(
            "attempts_per_request",
            "attempts at the last layer per external request",
            Reading::CountEach { total: self.attempts, of: self.asked },
        )]
    }
}
