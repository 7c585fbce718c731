//! Finds out under which file systems a violation occurs, so that users know whether it concerns theirs.

use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use seedstorm_base::rng::{Seed, Seeds};
use seedstorm_campaign::runner::{RunOptions, Runner};
use seedstorm_cli::report::run::replay_diff::has_same_verdict;
use seedstorm_cli::report::terminal::plural;
use seedstorm_kernel::panics::catch_panic;
use seedstorm_kernel::scenario::Reproducer;
use seedstorm_model::fault::{Fault, FaultEntry, FaultKind, Unsynced};
use seedstorm_model::process::os::FileSystem;

use crate::early_end;

/// How many runs are made under each other file system.
const MOST_RUNS: u64 = 12;

/// Whether the file system decides what a fault loses.
fn depends_on_file_system(entry: &FaultEntry) -> bool {
    match entry.kind {
        Fault::Crash { unsynced, .. } | Fault::Power { unsynced } | Fault::Damage { unsynced, .. } => {
            unsynced != Unsynced::All
        }
        ref other => other.kind() == FaultKind::SyncFail,
    }
}

/// Repeats a run with the same faults under the other file systems, and with other draws of what survives. Returns a
/// sentence about the result, unless no file system can matter.
pub(crate) fn compare(
    runner: &dyn Runner,
    reproducer: &Reproducer,
    time: Option<Duration>,
    stop: &AtomicBool,
) -> Option<String> {
    let failed_at = reproducer.verdict.as_ref()?.at;
    let has_begun = |entry: &&FaultEntry| entry.at.is_none_or(|at| at <= failed_at);
    reproducer.plan.timeline.iter().filter(has_begun).find(|entry| depends_on_file_system(entry))?;
    let end = early_end::end_of(&reproducer.scenario, &reproducer.plan, failed_at);
    let (mut scenario, plan) = early_end::shortened(&reproducer.scenario, reproducer.plan.clone(), end);
    let (mut found, mut missed) = (Vec::new(), Vec::new());
    for (model, name) in FileSystem::ALL {
        scenario.disk.model = Some(model);
        // State machines refuse the setting.
        runner.check(&scenario).ok()?;
        let (started, mut runs) = (Instant::now(), 0);
        let mut occurs = model == reproducer.scenario.disk.model.unwrap_or_default();
        while !occurs && runs < MOST_RUNS && (runs == 0 || time.is_none_or(|time| started.elapsed() < time / 2)) {
            let mut plan = plan.clone();
            if runs > 0 {
                plan.seeds.plan = Seeds::derive(Seed(plan.seeds.plan.0.wrapping_add(runs))).plan;
            }
            let options = RunOptions { stop: Some(stop), ..RunOptions::default() };
            let result =
                catch_panic(|| runner.run(&scenario, plan, options)).ok()?.ok().filter(|it| !it.interrupted)?;
            (occurs, runs) = (has_same_verdict(reproducer, &result.outcome), runs + 1);
        }
        if occurs { found.push(name) } else { missed.push(format!("; not on {name} in {}", plural(runs, "run"))) }
    }
    Some(format!("occurs on {}{}", found.join(", "), missed.concat()))
}
