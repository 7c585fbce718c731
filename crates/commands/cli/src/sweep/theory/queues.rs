//! Queues: how long requests wait, and when they never stop waiting.

use serde_json::Value;

use super::{TheoryInput, mean};
use seedstorm_base::distribution::Distribution;
use seedstorm_kernel::scenario::Nodes;

/// A balancer that sends every request to one of `servers` with a single worker each.
struct Queues<'a> {
    input: &'a TheoryInput,
    servers: f64,
    /// Mean time for a request.
    work: f64,
}

impl Queues<'_> {
    fn of(input: &TheoryInput) -> Option<Queues<'_>> {
        let Nodes::Groups(groups) = &input.scenario.nodes else { return None };
        let is_covered = input.scenario.protocol == "service"
            && groups.len() == 2
            && groups.get("front")?.members == 1
            && input.number("/back/workers")? == 1.0
            && input.scenario.network.latency.is_zero();
        let work: Distribution = serde_json::from_value(input.params.pointer("/back/work")?.clone()).ok()?;
        is_covered.then_some(Queues { input, servers: groups.get("back")?.members.into(), work: mean(&work)? })
    }

    /// The load of each server, by its capacity.
    fn load(&self) -> Option<f64> {
        Some(self.input.number("/rate")? * self.work / self.servers)
    }
}

/// With the load `p`: `1 / (1 - p)` times the work for one choice, and the sum of `p^(2^i - 2)` for the shorter of two
/// queues.
pub(super) fn time_in_system(input: &TheoryInput) -> Option<f64> {
    let queues = Queues::of(input)?;
    let is_random = input.params.get("arrivals")? == "poisson"
        && input.params.pointer("/back/work/exponential/min").is_some_and(|min| min == "0s");
    let load = queues.load().filter(|load| is_random && *load < 1.0)?;
    let times = match input.params.pointer("/front/balance")?.as_str()? {
        "random" => 1.0 / (1.0 - load),
        "two_choices" => (1..30).map(|i| libm::pow(load, libm::exp2(f64::from(i)) - 2.0)).sum(),
        _ => return None,
    };
    Some(times * queues.work)
}

/// While all requests time out, each is sent as often as its caller tries. The queue only becomes shorter if the
/// servers can handle that many.
pub(super) fn stays_down(input: &TheoryInput) -> Option<f64> {
    let queues = Queues::of(input)?;
    let is_covered = input.params.pointer("/front/budget").is_none_or(Value::is_null)
        && input.params.pointer("/deadlines")? == false
        && !input.scenario.faults.timeline.is_empty();
    let attempts = input.number("/front/attempts")?;
    is_covered.then_some(if queues.load()? * attempts > 1.0 { 1.0 } else { 0.0 })
}
