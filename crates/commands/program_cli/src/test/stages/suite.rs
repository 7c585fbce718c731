//! What `test` asks of the stages, besides a campaign.

use std::path::PathBuf;

use seedstorm_application::cache;
use seedstorm_kernel::runner::Runner;
use seedstorm_kernel::scenario::{Scenario, ScenarioError};
use seedstorm_model::fault::FaultPlan;

use crate::accept::AcceptEntry;
use crate::test::calls::{self, Enumerated, EnumerationOptions};

/// How many seeds of a suite run in any case.
pub(crate) const FIRST_SEEDS: u64 = 4;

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

    /// Whether the result is vacuous if the time runs out before a call is broken.
    pub(super) fn is_vacuous_without_attempt(&self) -> bool {
        self.needs_attempt && self.faults.breaks_calls()
    }

    pub(super) fn has_only_calls(&self) -> bool {
        matches!(self.faults, SuiteFaults::Calls | SuiteFaults::Races)
    }
}

impl SuiteFaults {
    pub(crate) fn breaks_calls(&self) -> bool {
        matches!(self, Self::Calls | Self::Races | Self::SeedsAndCalls)
    }
}
