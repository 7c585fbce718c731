//! The exits of many runs after which a restart policy has started the program again. Each service gets one warning.

use serde::{Deserialize, Serialize};

use seedstorm_base::rng::{Digest, Seed};
use seedstorm_kernel::sim::{Failure, Outcome};
use seedstorm_model::failure::{ExitReason, MOST_EXIT_REASONS, ServiceRestarts};

/// How to make these exits violations.
pub const RESTART_ADVICE: &str = "`fail_on_exit: true` under `x-seedstorm` or `params` makes that a violation";

/// The exits of one service in all runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RestartWarning {
    /// The name of the service.
    pub service: String,
    /// Number of exits, including those whose reason is not kept.
    pub exits: u64,
    /// Number of seeds with such an exit.
    pub runs: u64,
    /// Number of branches of the guided search with one.
    pub branches: u64,
    /// Its different reasons, sorted by their identity.
    pub reasons: Vec<RestartExample>,
    /// Names the setting that makes these exits violations, for those who read the results as JSON.
    pub advice: String,
}

/// One reason for exits, and the first run that has it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestartExample {
    /// The message and the time are those of that run. The number of exits is that of all runs.
    #[serde(flatten)]
    pub reason: ExitReason,
    /// The seed of the run.
    pub seed: Seed,
    /// Its number, if it is a branch of the guided search.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub branch: Option<u64>,
    /// Identifies everything that happened in the run.
    pub digest: Digest,
    /// Number of events.
    pub events: u64,
    /// How the run has failed later, if it has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<Failure>,
    /// The path of its reproducer, if that could be written.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reproducer: Option<String>,
    /// The command that replays it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replay: Option<String>,
}

/// The warnings of one run, which is a seed or the branch with this number.
pub fn of_run(seed: Seed, branch: Option<u64>, outcome: &Outcome) -> Vec<RestartWarning> {
    let example = |reason: &ExitReason| RestartExample {
        reason: reason.clone(),
        seed,
        branch,
        digest: outcome.digest,
        events: outcome.events,
        failure: outcome.failure(),
        reproducer: None,
        replay: None,
    };
    let warning = |ServiceRestarts { service, exits, reasons }: &ServiceRestarts| RestartWarning {
        service: service.clone(),
        exits: *exits,
        runs: branch.is_none().into(),
        branches: branch.is_some().into(),
        reasons: reasons.iter().map(example).collect(),
        advice: RESTART_ADVICE.to_owned(),
    };
    outcome.restarts.iter().map(warning).collect()
}

/// Merges warnings into others, which are sorted by service. The result does not depend on the order of merging.
pub fn merge(into: &mut Vec<RestartWarning>, more: Vec<RestartWarning>) {
    for warning in more {
        match into.binary_search_by(|known| known.service.cmp(&warning.service)) {
            Ok(place) => into[place].add(warning),
            Err(place) => into.insert(place, warning),
        }
    }
}

impl RestartWarning {
    fn add(&mut self, other: Self) {
        self.exits = self.exits.saturating_add(other.exits);
        self.runs = self.runs.saturating_add(other.runs);
        self.branches = self.branches.saturating_add(other.branches);
        for example in other.reasons {
            match self.reasons.binary_search_by_key(&example.reason.identity(), |known| known.reason.identity()) {
                Ok(place) => self.reasons[place].add(example),
                Err(place) => self.reasons.insert(place, example),
            }
        }
        self.reasons.truncate(MOST_EXIT_REASONS);
    }
}

impl RestartExample {
    fn add(&mut self, other: Self) {
        let exits = self.reason.exits.saturating_add(other.reason.exits);
        if (other.branch, other.seed) < (self.branch, self.seed) {
            *self = other;
        }
        self.reason.exits = exits;
    }
}
