//! What a command asks of the pipeline for one scenario, and what it gets back.

use std::num::NonZeroUsize;
use std::ops::Range;
use std::path::PathBuf;
use std::thread;
use std::time::Duration;

use seedstorm_application::cache;
use seedstorm_campaign::accept::AcceptEntry;
use seedstorm_campaign::calls::{self, Enumerated, EnumerationOptions};
use seedstorm_campaign::campaign::{
    CampaignOptions, Job, RecheckSample, Results, ScenarioResults, Shard, UnusableFile,
};
use seedstorm_kernel::runner::Runner;
use seedstorm_kernel::scenario::{Scenario, ScenarioError};
use seedstorm_model::fault::FaultPlan;

use super::budget::{Clock, TimeLimit};
use super::files::Files;
use crate::terminal::error::CliError;

/// How long a Compose file or a suite runs if no option limits it.
pub(crate) const COMPOSE_TIME: Duration = Duration::from_secs(300);

/// More seeds than can ever run.
pub(crate) const UNLIMITED: u64 = u64::MAX / 4;

/// One in this many runs is repeated.
pub(crate) const RECHECK_EVERY: u64 = 100;

/// How many seeds of a suite run in any case.
pub(crate) const FIRST_SEEDS: u64 = 4;

/// One scenario under many seeds.
pub(crate) struct Campaign<'a> {
    pub(crate) job: Job<'a>,
    /// Its seeds and its threads. The budget sets the deadline.
    pub(crate) options: CampaignOptions,
    /// The seeds that all shards run together, if their number is known.
    pub(crate) asked: Option<Range<u64>>,
    pub(crate) shard: Option<Shard>,
    pub(crate) changes: Changes,
    /// Whether a guided search may run beside the seeds.
    pub(crate) is_guided: bool,
    /// Whether the frequencies of these runs become what is usual.
    pub(crate) saves_frequencies: bool,
    pub(crate) limit: TimeLimit,
    /// Whether a quarter of a strict limit is kept for a finding, even while there is none.
    pub(crate) keeps_time_to_shrink: bool,
    pub(crate) clock: Clock,
    pub(crate) files: &'a Files,
    pub(crate) suite: Option<Suite>,
}

/// How options have changed the scenario.
#[derive(Default)]
pub(crate) struct Changes {
    pub(crate) bug: Option<String>,
    /// Whether the results are vacuous if that bug is not found.
    pub(crate) must_find_bug: bool,
    /// The settings of `--set`.
    pub(crate) set: Vec<String>,
    /// The services that `--only` names.
    pub(crate) only: Vec<String>,
}

/// Breaks each call, as [`calls::enumerate`] does.
pub(crate) type Enumerate =
    fn(&dyn Runner, &Scenario, &FaultPlan, &EnumerationOptions<'_>) -> Result<Enumerated, ScenarioError>;

/// What `test` adds to a campaign.
pub(crate) struct Suite {
    pub(crate) faults: SuiteFaults,
    /// Whether an option asks for all seeds, and not only for the first ones.
    pub(crate) runs_all_seeds: bool,
    /// Whether the result is vacuous if the time runs out before a call is broken. It is not with `--seed`.
    pub(crate) needs_attempt: bool,
    /// Whether an option asks for the determinism check, so that a large suite gets it too.
    pub(crate) must_recheck: bool,
    /// Whether the user has stated the time limit, so that it also cancels the first run.
    pub(crate) has_stated_limit: bool,
    pub(crate) accepted: Vec<AcceptEntry>,
    pub(crate) enumerate: Enumerate,
    /// The directory in which the results of earlier commands are kept.
    pub(crate) cache: Option<PathBuf>,
}

#[derive(PartialEq)]
pub(crate) enum SuiteFaults {
    /// The seeds have the faults of the scenario, and no call is broken.
    Seeds,
    /// The same with the preset of this name, which needs a service that it can strike.
    Preset(String),
    /// The seeds have no faults, and only show whether the tests pass.
    Calls,
    /// The same, but only pairs and duplicates are tried.
    Races,
    SeedsAndCalls,
}

/// The results, which are kept if something could not be read or saved.
pub(crate) struct Ended {
    pub(crate) results: ScenarioResults,
    pub(crate) errors: Vec<CliError>,
    pub(crate) interrupted: bool,
}

impl Ended {
    /// The results of a command that has run only this campaign.
    pub(crate) fn into_results(self) -> Results {
        let unusable = |error: CliError| UnusableFile { file: self.results.file.clone(), error: error.message };
        let unusable = self.errors.into_iter().map(unusable).collect();
        Results::new(vec![self.results], unusable, self.interrupted)
    }
}

impl<'a> Campaign<'a> {
    /// These seeds, with the defaults of `gate`.
    pub(crate) fn new(job: &Job<'a>, seeds: Range<u64>, files: &'a Files) -> Self {
        Self {
            job: job.clone(),
            options: CampaignOptions {
                seeds: seeds.clone(),
                jobs: all_cores(),
                fail_fast: false,
                max_failures: None,
                deadline: None,
                sample: RecheckSample { one_in: RECHECK_EVERY, first: seeds.start },
            },
            asked: Some(seeds),
            shard: None,
            changes: Changes::default(),
            is_guided: false,
            saves_frequencies: false,
            limit: TimeLimit::None,
            keeps_time_to_shrink: false,
            clock: Clock::real(),
            files,
            suite: None,
        }
    }

    pub(super) fn accepted(&self) -> &[AcceptEntry] {
        self.suite.as_ref().map_or(&[], |suite| &suite.accepted)
    }

    /// Whether the result is vacuous if the time runs out before a call is broken.
    pub(super) fn needs_attempt(&self) -> bool {
        self.suite.as_ref().is_some_and(|suite| suite.needs_attempt && suite.faults.breaks_calls())
    }

    pub(super) fn has_only_calls(&self) -> bool {
        self.suite.as_ref().is_some_and(|suite| matches!(suite.faults, SuiteFaults::Calls | SuiteFaults::Races))
    }
}

impl Suite {
    pub(crate) fn new(faults: SuiteFaults, runs_all_seeds: bool, accepted: Vec<AcceptEntry>) -> Self {
        Self {
            faults,
            runs_all_seeds,
            needs_attempt: true,
            must_recheck: false,
            has_stated_limit: false,
            accepted,
            enumerate: calls::enumerate,
            cache: cache::directory(),
        }
    }
}

impl SuiteFaults {
    pub(crate) fn breaks_calls(&self) -> bool {
        matches!(self, Self::Calls | Self::Races | Self::SeedsAndCalls)
    }
}

pub(crate) fn all_cores() -> NonZeroUsize {
    thread::available_parallelism().unwrap_or(NonZeroUsize::MIN)
}

pub(crate) fn scenario_path(job: &Job<'_>) -> String {
    job.document.file().unwrap_or_default().to_owned()
}
