//! `--shard`: which part of the work this machine does. `auto` finds that in the variables of the system that started
//! it.

use std::env;

use crate::terminal::error::CliError;
use seedstorm_campaign::campaign::Shard;

/// The variables with which a system tells the tasks of one job apart.
struct Scheduler {
    name: &'static str,
    /// The number of this task.
    task: &'static str,
    /// The number of the first task.
    first: Source,
    /// The distance between the numbers of two tasks.
    step: Source,
    /// Number of tasks.
    total: Source,
}

/// Where a number comes from.
#[derive(Clone, Copy)]
enum Source {
    Fixed(u64),
    Variable(&'static str),
    /// The system does not tell.
    Unknown,
}

use Source::{Fixed, Unknown, Variable};

/// The number of a process comes last: every job of Slurm has one, also tasks of an array and runners of GitLab.
const SCHEDULERS: [Scheduler; 7] = [
    Scheduler {
        name: "Slurm",
        task: "SLURM_ARRAY_TASK_ID",
        first: Variable("SLURM_ARRAY_TASK_MIN"),
        step: Variable("SLURM_ARRAY_TASK_STEP"),
        total: Variable("SLURM_ARRAY_TASK_COUNT"),
    },
    counted("AWS Batch", "AWS_BATCH_JOB_ARRAY_INDEX", 0, Variable("AWS_BATCH_JOB_ARRAY_SIZE")),
    counted("AWS Batch", "AWS_BATCH_JOB_NODE_INDEX", 0, Variable("AWS_BATCH_JOB_NUM_NODES")),
    counted("Buildkite", "BUILDKITE_PARALLEL_JOB", 0, Variable("BUILDKITE_PARALLEL_JOB_COUNT")),
    counted("GitLab", "CI_NODE_INDEX", 1, Variable("CI_NODE_TOTAL")),
    counted("Kubernetes", "JOB_COMPLETION_INDEX", 0, Unknown),
    counted("Slurm", "SLURM_PROCID", 0, Variable("SLURM_NTASKS")),
];

const fn counted(name: &'static str, task: &'static str, first: u64, total: Source) -> Scheduler {
    Scheduler { name, task, first: Fixed(first), step: Fixed(1), total }
}

/// Parses `2/4`, `auto` or `auto/4`.
pub fn parse(text: &str) -> Result<Shard, String> {
    let variable = |name: &str| env::var(name).ok();
    match text.strip_prefix("auto") {
        Some("") => automatic(None, variable),
        Some(total) if total.starts_with('/') => match total[1..].parse() {
            Ok(total) if total > 0 => automatic(Some(total), variable),
            _ => Err(format!("{text:?}: the number of shards must be at least 1, as in auto/4")),
        },
        _ => text.parse().map_err(|why| format!("{why}, or auto")),
    }
}

/// The shard of this task. `total` replaces the number of tasks that the variables tell, which is wrong or missing on
/// some systems.
fn automatic(total: Option<u64>, variable: impl Fn(&str) -> Option<String>) -> Result<Shard, String> {
    let Some(scheduler) = SCHEDULERS.iter().find(|scheduler| variable(scheduler.task).is_some()) else {
        let known: Vec<String> = SCHEDULERS.iter().map(|known| format!("{} ({})", known.task, known.name)).collect();
        return Err(format!("none of these variables is set: {}; use NUMBER/COUNT, such as 2/4", known.join(", ")));
    };
    let number = |source: Source| match source {
        Fixed(number) => Ok(Some(number)),
        Unknown => Ok(None),
        Variable(name) => variable(name).map(|text| parsed(name, &text)).transpose(),
    };
    let task = parsed(scheduler.task, &variable(scheduler.task).unwrap_or_default())?;
    let Some(of) = total.map_or_else(|| number(scheduler.total), |total| Ok(Some(total)))? else {
        return Err(format!("{} does not report the number of tasks; use auto/COUNT, such as auto/4", scheduler.name));
    };
    // A task that is sent again alone is the first and only one of its array, according to the variables. So if the
    // total is given, tasks always count from 0.
    let counted = |source| match source {
        Variable(_) if total.is_some() => Ok(None),
        source => number(source),
    };
    let (first, step) = (counted(scheduler.first)?.unwrap_or(0), counted(scheduler.step)?.unwrap_or(1).max(1));
    match task.checked_sub(first).map(|place| place / step) {
        Some(place) if place < of => Ok(Shard { number: place + 1, of }),
        _ => Err(format!(
            "{} is {task}, which is too {} for {of} tasks that are counted from {first}",
            scheduler.task,
            if task < first { "small" } else { "large" }
        )),
    }
}

fn parsed(name: &str, text: &str) -> Result<u64, String> {
    text.trim().parse().map_err(|_| format!("{name} is {text:?}, which is not a number"))
}

/// Checks that there are `count` seeds from this one on, and at least one for each shard.
pub fn check_seeds(from: u64, count: u64, shard: Option<Shard>) -> Result<(), CliError> {
    let message = match shard {
        _ if count == 0 => "--seeds must be at least 1".to_owned(),
        _ if from.checked_add(count).is_none() => format!("--from: there are not enough seeds after {from}"),
        Some(Shard { of, .. }) if of > count => {
            format!("--shard: {of} shards need at least as many seeds, not {count}")
        }
        _ => return Ok(()),
    };
    Err(CliError::input(message))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The shard of a task with these variables, written as `NAME=VALUE`.
    fn of(total: Option<u64>, variables: &str) -> Result<String, String> {
        let set = |name: &str| variables.split(' ').find_map(|each| each.strip_prefix(name)?.strip_prefix('='));
        automatic(total, |name| set(name).map(str::to_owned)).map(|shard| shard.to_string())
    }

    #[test]
    fn the_variables_of_each_system_are_known() {
        let slurm = |id, min, count, step| {
            format!(
                "SLURM_PROCID=0 SLURM_NTASKS=1 SLURM_ARRAY_TASK_ID={id} SLURM_ARRAY_TASK_MIN={min} \
                 SLURM_ARRAY_TASK_COUNT={count} SLURM_ARRAY_TASK_STEP={step}"
            )
        };
        for (total, variables, shard) in [
            (None, slurm(2, 0, 4, 1).as_str(), "3/4"),
            (None, &slurm(2, 1, 4, 1), "2/4"),
            (None, &slurm(7, 1, 4, 3), "3/4"),
            (Some(4), &slurm(2, 2, 1, 1), "3/4"),
            (Some(4), "SLURM_PROCID=0 SLURM_ARRAY_TASK_ID=2 SLURM_ARRAY_TASK_COUNT=1", "3/4"),
            (None, "SLURM_PROCID=0 SLURM_NTASKS=1 CI_NODE_INDEX=3 CI_NODE_TOTAL=4", "3/4"),
            (None, "SLURM_PROCID=2 SLURM_NTASKS=4", "3/4"),
            (None, "AWS_BATCH_JOB_ARRAY_INDEX=0 AWS_BATCH_JOB_ARRAY_SIZE=10", "1/10"),
            (None, "BUILDKITE_PARALLEL_JOB=3 BUILDKITE_PARALLEL_JOB_COUNT=4", "4/4"),
            (None, "CI_NODE_INDEX=1 CI_NODE_TOTAL=4", "1/4"),
            (Some(4), "JOB_COMPLETION_INDEX=1", "2/4"),
        ] {
            assert_eq!(of(total, variables).as_deref(), Ok(shard), "{variables}");
        }
    }

    #[test]
    fn what_is_missing_or_wrong_is_named() {
        for (total, variables, why) in [
            (None, "", "none of these variables is set: SLURM_ARRAY_TASK_ID (Slurm), AWS_BATCH"),
            (None, "JOB_COMPLETION_INDEX=1", "Kubernetes does not report the number of tasks; use auto/COUNT"),
            (Some(4), "SLURM_ARRAY_TASK_ID=4 SLURM_ARRAY_TASK_MIN=1 SLURM_ARRAY_TASK_COUNT=4", "counted from 0"),
            (Some(4), "JOB_COMPLETION_INDEX=18446744073709551615", "which is too large"),
            (Some(4), "JOB_COMPLETION_INDEX=4", "is 4, which is too large for 4 tasks that are counted from 0"),
            (None, "CI_NODE_INDEX=0 CI_NODE_TOTAL=4", "is 0, which is too small for 4 tasks that are counted from 1"),
            (None, "CI_NODE_INDEX=x CI_NODE_TOTAL=4", "CI_NODE_INDEX is \"x\", which is not a number"),
        ] {
            assert!(of(total, variables).is_err_and(|error| error.contains(why)), "{variables}");
        }
        assert!(parse("auto/0").is_err() && parse("auto/x").is_err() && parse("autos").is_err());
        assert_eq!(parse("2/4"), Ok(Shard { number: 2, of: 4 }));
    }
}
