//! Looks for a reproducer's violation in runs that have its faults and operations, and other random draws.

use std::time::{Duration, Instant};

use crate::pipeline::run_request::RunRequest;
use crate::report::run::replay_diff::has_same_verdict;
use crate::terminal::error::CliError;
use crate::terminal::units::wall_time;
use seedstorm_base::rng::{Seed, Seeds};
use seedstorm_campaign::runner::{RunOptions, RunResult};
use seedstorm_kernel::logs;
use seedstorm_kernel::scenario::Reproducer;
use seedstorm_model::fault::FaultPlan;

#[derive(Debug, clap::Args)]
pub(crate) struct NearbyArgs {
    /// {programs} Maximum number of nearby runs. If the violation is gone after the programs or the host have changed,
    /// seedstorm looks for it in nearby runs, which have the same faults
    #[arg(long, value_name = "RUNS", default_value = "50")]
    nearby: u64,
    /// {programs} Start no more nearby runs after this much real time
    #[arg(long, value_name = "TIME", value_parser = wall_time, default_value = "2min")]
    nearby_time: Duration,
}

/// The plan of a nearby run. Each has another schedule of threads and other latencies of disks. Every second one also
/// has other delays in the network.
fn nearby(plan: &FaultPlan, attempt: u64) -> FaultPlan {
    let (mut plan, drawn) = (plan.clone(), Seeds::derive(Seed(plan.seeds.node.0.wrapping_add(attempt))));
    plan.seeds.node = drawn.node;
    if attempt.is_multiple_of(2) {
        plan.seeds.network = drawn.network;
        plan.boot.iter_mut().for_each(|boot| boot.seed = drawn.plan);
    }
    plan
}

impl NearbyArgs {
    /// Returns how many runs were made, and the last one with its plan if it has the violation.
    pub(crate) fn search(
        &self,
        request: RunRequest<'_>,
        reproducer: &Reproducer,
    ) -> Result<(u64, Option<(FaultPlan, RunResult)>), CliError> {
        let (started, mut runs) = (Instant::now(), 0);
        while runs < self.nearby && started.elapsed() < self.nearby_time {
            runs += 1;
            let (plan, options) = (nearby(request.plan, runs), RunOptions { traffic: true, ..RunOptions::default() });
            let result = logs::read_during(None, || RunRequest { plan: &plan, ..request }.run(options))?;
            if has_same_verdict(reproducer, &result.outcome) {
                return Ok((runs, Some((plan, result))));
            }
        }
        Ok((runs, None))
    }
}
