//! The verdict on a whole campaign, and the files that it could not run.

use serde::{Deserialize, Serialize};

use seedstorm_kernel::sim::FailureKind;

/// A file that could not be run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UnusableFile {
    /// Path of the file.
    pub file: String,
    /// Why it could not be run.
    pub error: String,
}

/// The verdict on a campaign, worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CampaignVerdict {
    /// A protocol panicked.
    Panicked,
    /// A file could not be run.
    UnusableFile,
    /// Two runs of one seed differed.
    Differed,
    /// A safety property was violated.
    Safety,
    /// A liveness property was violated.
    Liveness,
    /// No failure, but a required fault, event or check never happened.
    Vacuous,
    /// A run reached its limit of events.
    Endless,
    /// No failure, but the time limit or an interrupt has left calls or tests of a suite untried. The exit code is 0.
    Incomplete,
    /// None of these.
    Holds,
}

impl From<FailureKind> for CampaignVerdict {
    fn from(kind: FailureKind) -> Self {
        match kind {
            FailureKind::Panic => Self::Panicked,
            FailureKind::Safety => Self::Safety,
            FailureKind::Liveness => Self::Liveness,
            FailureKind::Endless => Self::Endless,
        }
    }
}
