//! The regression corpus: saved failing cases, and what they do now.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::verdict::CampaignVerdict;
use seedstorm_base::rng::Ratio;
use seedstorm_kernel::sim::FailureKind;

/// A saved case.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CorpusCase {
    /// Its file.
    pub file: String,
    /// The property that it violated when it was saved, if the file says so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub was: Option<String>,
    /// What it does now.
    pub now: CorpusStatus,
    /// What was tried, if it has run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub search: Option<CorpusSearch>,
    /// Reasons to doubt its result, such as parts of its plan that no longer take effect.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
}

/// The runs of a saved case.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct CorpusSearch {
    /// Their number, including the run as it was saved.
    pub runs: u64,
    /// How many had a fault at another time or trigger.
    pub moved: u64,
    /// In how many the faults took effect, if the case has faults.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub struck: Option<u64>,
    /// How many had another failure than the saved one.
    pub failed_otherwise: u64,
    /// The first few of those failures.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other_failures: Vec<String>,
    /// How reports name the saved failure, if the last run has shown it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    /// The command that repeats that run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replay: Option<String>,
}

/// What a saved case does now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "state", deny_unknown_fields)]
pub enum CorpusStatus {
    /// Its failure has occurred neither in the saved run nor in any variation.
    NotReproduced {
        /// Number of variations.
        tries: u64,
        /// The share of runs with other seeds that failed when the case was saved, if the file says so.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        broke_in: Option<Ratio>,
    },
    /// It still fails in the same way.
    Broken {
        /// The violated property.
        property: String,
        /// The kind of failure.
        kind: FailureKind,
    },
    /// It fails in another way. Only results of version 0.4 and earlier have this status.
    Other {
        /// The violated property.
        property: String,
        /// The kind of failure.
        kind: FailureKind,
    },
    /// It cannot be run.
    Unusable {
        /// The reason.
        error: String,
    },
    /// No run got into the situation in which it failed, so it no longer tests anything.
    Stale {
        /// What has kept the saved run from getting there.
        reason: String,
        /// What the user can do.
        remedy: String,
    },
}

impl fmt::Display for CorpusSearch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} run{}", self.runs, if self.runs == 1 { "" } else { "s" })?;
        if self.moved > 0 {
            write!(f, ", {} of them with moved faults", self.moved)?;
        }
        if let Some(struck) = self.struck {
            write!(f, "; the faults struck in {struck}")?;
        }
        if self.failed_otherwise > 0 {
            write!(f, "; {} failed in another way: {}", self.failed_otherwise, self.other_failures.join("; "))?;
        }
        Ok(())
    }
}

impl fmt::Display for CorpusCase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let was = self.was.as_deref().unwrap_or("the property it violated");
        match &self.now {
            CorpusStatus::NotReproduced { tries, broke_in } => {
                let search = self.search.clone().unwrap_or(CorpusSearch { runs: *tries, ..CorpusSearch::default() });
                let what = if self.was.is_some() { "the stored failure did not occur" } else { "nothing failed" };
                write!(f, "{what} in {search}")?;
                if broke_in.is_some_and(|share| share.as_fraction() == 0.0) {
                    f.write_str("; other seeds did not fail when it was stored either, so this says little")?;
                }
                Ok(())
            }
            CorpusStatus::Broken { property, .. } => match &self.search {
                Some(search @ CorpusSearch { runs: 2.., title: Some(title), .. }) => {
                    write!(f, "{title}, after {search}")
                }
                Some(CorpusSearch { title: Some(title), .. }) => f.write_str(title),
                _ => f.write_str(property),
            },
            CorpusStatus::Stale { reason, remedy } => match &self.search {
                Some(search) if search.runs > 1 => write!(f, "{reason} ({search}); {remedy}"),
                _ => write!(f, "{reason}; {remedy}"),
            },
            CorpusStatus::Other { property, .. } if property == was => {
                write!(f, "{property}, with another assertion or error than the saved one")
            }
            CorpusStatus::Other { property, .. } => write!(f, "{property} instead of {was}"),
            CorpusStatus::Unusable { error } => f.write_str(error),
        }
    }
}

impl CorpusCase {
    /// Returns whether it fails or cannot be run.
    #[must_use]
    pub fn is_bad(&self) -> bool {
        !matches!(self.now, CorpusStatus::NotReproduced { .. } | CorpusStatus::Stale { .. })
    }

    /// Returns whether it no longer tests anything.
    #[must_use]
    pub fn is_stale(&self) -> bool {
        matches!(self.now, CorpusStatus::Stale { .. })
    }

    /// The command that repeats its failing run.
    #[must_use]
    pub fn replay(&self) -> Option<&str> {
        self.search.as_ref()?.replay.as_deref()
    }

    pub(super) fn verdict(&self) -> CampaignVerdict {
        match &self.now {
            CorpusStatus::NotReproduced { .. } | CorpusStatus::Stale { .. } => CampaignVerdict::Holds,
            CorpusStatus::Broken { kind, .. } | CorpusStatus::Other { kind, .. } => CampaignVerdict::from(*kind),
            CorpusStatus::Unusable { .. } => CampaignVerdict::UnusableFile,
        }
    }
}
