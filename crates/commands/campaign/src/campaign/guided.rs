//! A search that runs branches of earlier runs beside the seeds, in a campaign with a time limit.

use std::sync::atomic::AtomicBool;

use seedstorm_base::rng::Seed;
use seedstorm_kernel::scenario::Scenario;
use seedstorm_model::fault::FaultPlan;
use serde::{Deserialize, Serialize};

use super::finding::Finding;
use super::restarts::RestartWarning;
use super::run::Job;
use crate::slot::Slot;

/// What a guided search has done. What it has found is among the findings of its scenario.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GuidedResults {
    /// Number of branches that were run.
    pub branches: u64,
    /// Number of different moments that they could start from.
    pub moments: u64,
    /// Number of further branches that ended without a verdict, and the reason of the first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub abandoned: Option<(u64, String)>,
}

/// What came of a step of the search.
pub enum Step {
    /// There is nothing to try now.
    Idle,
    /// A branch has ended. If it is the first to fail in its way, this is its finding.
    Ran(Option<Box<Finding>>),
}

/// A guided search, which all threads of a campaign share.
pub trait GuidedSearch: Sync {
    /// Runs one branch.
    fn step(&self, job: &Job<'_>, stop: &AtomicBool) -> Step;

    /// What it has done so far.
    fn results(&self) -> GuidedResults;

    /// The scenario and the plan of a branch that a finding or a warning names. Only the plan has all faults.
    fn run_of(&self, branch: u64) -> Option<(Scenario, FaultPlan)>;

    /// The failures of its branches.
    fn findings(&self) -> Vec<Finding>;

    /// The exits in its branches after which a service was restarted.
    fn restarts(&self) -> Vec<RestartWarning>;
}

/// Begins the search of a job whose seeds start with this one, if it can have one.
pub type BeginSearch = fn(&Job<'_>, Seed) -> Option<Box<dyn GuidedSearch>>;

/// The guided search of this program.
pub static GUIDED_SEARCH: Slot<BeginSearch> = Slot::new(&((|_, _| None) as BeginSearch));
