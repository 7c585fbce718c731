//! The reproducer of a run, and the names of its files.

use std::path::{Path, PathBuf};

use crate::report::files::REPRODUCER_SUFFIX;
use seedstorm_base::rng::{Digest, Seed};
use seedstorm_campaign::campaign::answer::failure_title;
use seedstorm_campaign::revision::revision;
use seedstorm_campaign::runner::Runner;
use seedstorm_kernel::scenario::{FORMAT, Reproducer, Scenario};
use seedstorm_kernel::sim::{Failure, Outcome};
use seedstorm_model::fault::FaultPlan;

/// The directory for the files of failures, unless `--out` names another.
pub const FAILURES: &str = "failures";

/// Makes any text, such as the message of an assertion, fit into the name of a file.
pub fn name_part(text: &str) -> String {
    let words = text.split(|char: char| !char.is_ascii_alphanumeric() && char != '_').filter(|it| !it.is_empty());
    words.collect::<Vec<_>>().join("-").chars().take(60).collect()
}

pub(crate) fn file_name(reproducer: &Reproducer) -> String {
    let property = reproducer.verdict.as_ref().map_or("run", |it| failure_title(&it.property, &it.evidence));
    let property = name_part(property);
    let seed = reproducer.seed.map_or_else(String::new, |seed| format!("-{seed}"));
    format!("{}-{property}{seed}{REPRODUCER_SUFFIX}", reproducer.scenario.protocol)
}

/// The setting that names the version of an installed program.
pub const INSTALLED: &str = "installed";

/// The reproducer of a run.
pub fn create_reproducer(
    runner: &dyn Runner,
    seed: Seed,
    scenario: &Scenario,
    plan: &FaultPlan,
    outcome: &Outcome,
) -> Reproducer {
    reproducer_of(runner, seed, (scenario, plan), (outcome.failure(), outcome.digest, outcome.events))
}

/// The same, from the failure of the run, its digest and its number of events.
pub fn reproducer_of(
    runner: &dyn Runner,
    seed: Seed,
    (scenario, plan): (&Scenario, &FaultPlan),
    (verdict, digest, events): (Option<Failure>, Digest, u64),
) -> Reproducer {
    let mut scenario = scenario.clone();
    if let Some(version) = runner.installed(&scenario) {
        scenario.params.insert(INSTALLED.to_owned(), version.into());
    }
    Reproducer {
        seedstorm: FORMAT,
        version: env!("CARGO_PKG_VERSION").to_owned(),
        revision: revision(),
        seed: Some(seed),
        scenario,
        plan: plan.clone(),
        verdict,
        digest: Some(digest),
        events: Some(events),
        environment: runner.environment_of(digest),
    }
}

/// The default path of the shrunk scenario.
pub fn default_output(reproducer: &Path) -> PathBuf {
    with_ending(reproducer, ".shrunk.json")
}

/// The path of a reproducer, with another suffix.
pub fn with_ending(reproducer: &Path, ending: &str) -> PathBuf {
    let name = reproducer.file_name().and_then(|name| name.to_str()).unwrap_or("run.json");
    let name = name.strip_suffix(REPRODUCER_SUFFIX).or_else(|| name.strip_suffix(".json")).unwrap_or(name);
    reproducer.with_file_name(format!("{name}{ending}"))
}
