//! Tells a program that cannot start at all, which is a mistake in the scenario, from one that fails in a certain run.

use super::{RunOptions, RunResult};
use crate::scenario::{Expect, Scenario, ScenarioError};
use crate::sim::Outcome;
use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::{Ratio, Seed, Seeds};
use seedstorm_base::time::{Span, Time};
use seedstorm_model::failure::BEFORE_SERVING;
pub use seedstorm_model::failure::before_serving;
use seedstorm_model::fault::{FaultPlan, Noise, SharedBoot};
use seedstorm_model::property::{Evidence, Violation};

/// The seeds of the runs that must fail in the same way.
const OTHER_SEEDS: [u64; 3] = [0x5e70_0001, 0x5e70_0002, 0x5e70_0003];

/// The delay of each message in those runs, if the network must not lose any.
const CALM_DELAY: Span = Span::ms(1);

/// Runs a plan with `run`. `groups` are those of the protocol; clients send their requests to the first two.
///
/// # Errors
/// Those of `run`. Also, a program exits with an error [before serving](before_serving), without any fault, and does so
/// under other seeds too.
pub fn run_checked(
    (scenario, groups): (&Scenario, &[&str]),
    plan: FaultPlan,
    options: RunOptions<'_>,
    run: &dyn Fn(FaultPlan, RunOptions<'_>) -> Result<RunResult, ScenarioError>,
) -> Result<RunResult, ScenarioError> {
    let (stop, is_suspect) = (options.stop, |outcome: &Outcome| is_suspect(outcome, scenario, groups));
    let result = run(plan, options)?;
    let Outcome { violation, plan, ended_at, .. } = &result.outcome;
    let Some(violation) = violation.as_ref().filter(|_| is_suspect(&result.outcome)) else { return Ok(result) };
    if matches!(&scenario.expect, Expect::Violates(property) if *property == violation.property) {
        return Ok(result);
    }
    let is_lossy =
        scenario.network.loss != Ratio::NEVER || result.outcome.counters.lost + result.outcome.counters.doubled > 0;
    for seed in OTHER_SEEDS.map(Seed) {
        let boot = plan.boot.map(|boot| SharedBoot { seed, ..boot });
        let mut other =
            FaultPlan { boot, clients: plan.clients.clone(), ..FaultPlan::without_faults(Seeds::derive(seed)) };
        if is_lossy {
            other.noise = Noise::Calm { from: Time::ZERO, delay: CALM_DELAY };
        }
        let until = Some(Time(ended_at.0.saturating_mul(2)) + Span::secs(1));
        let again = crate::logs::read_during(None, || run(other, RunOptions { until, stop, ..RunOptions::default() }))?;
        if again.interrupted {
            return Ok(RunResult { interrupted: true, ..result });
        }
        if again.outcome.has_faults() || !is_suspect(&again.outcome) {
            return Ok(result);
        }
    }
    Err(error(&violation.evidence))
}

/// Whether a program has exited before serving. Once an operation has succeeded, that counts only before any fault, and
/// only for programs that clients talk to: a worker may serve without answering anybody.
fn is_suspect(outcome: &Outcome, scenario: &Scenario, groups: &[&str]) -> bool {
    let Some(Violation { evidence, .. }) = &outcome.violation else { return false };
    let is_asked = |node: &NodeId| scenario.nodes.layout(groups).is_ok_and(|layout| layout.group_of(*node) <= 1);
    evidence.get(BEFORE_SERVING.0) == Some(BEFORE_SERVING.1)
        && (!outcome.has_faults() && evidence.nodes.iter().all(is_asked)
            || outcome.by_operation.values().all(|counts| counts.ok == 0))
}

fn error(evidence: &Evidence) -> ScenarioError {
    let details = evidence.details().filter(|(name, _)| name != BEFORE_SERVING.0);
    let details: Vec<String> = details.map(|(name, text)| format!("{name}: {text}")).collect();
    let message = format!(
        "{}; {}. The program exits before it answers any request, also without faults under {} other seeds, so check \
         its command and its files",
        evidence.kind,
        details.join("; "),
        OTHER_SEEDS.len()
    );
    ScenarioError::new("", message)
}
