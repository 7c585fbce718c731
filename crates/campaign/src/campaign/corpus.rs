//! The regression corpus: saved failing cases, and what they do now.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::stats::interval;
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
}

/// What a saved case does now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "state", deny_unknown_fields)]
pub enum CorpusStatus {
    /// It no longer fails, and neither do runs with different random choices.
    NotReproduced {
        /// Number of runs.
        tries: u64,
        /// The share of such runs that failed when the case was saved, if the file says so.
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
    /// It fails in another way.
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
}

impl fmt::Display for CorpusCase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let was = self.was.as_deref().unwrap_or("the property it violated");
        match &self.now {
            CorpusStatus::NotReproduced { tries, broke_in } => {
                write!(f, "{was} holds in {tries} runs with different random choices")?;
                match broke_in.map(|share| libm::pow(1.0 - share.as_fraction(), *tries as f64)) {
                    Some(1.0) => {
                        f.write_str("; none of them failed when the case was saved either, so this says little")
                    }
                    Some(missed) if missed < 1e-6 => f.write_str("; if the bug were still there, they would show it"),
                    Some(missed) => write!(f, "; they would miss the bug with probability {missed:.1e}"),
                    None => {
                        let most = interval(0, *tries)[1] * 100.0;
                        write!(f, "; a bug that breaks fewer than {most:.1}% of them can still be there")
                    }
                }
            }
            CorpusStatus::Broken { property, .. } => f.write_str(property),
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
        !matches!(self.now, CorpusStatus::NotReproduced { .. })
    }

    pub(super) fn verdict(&self) -> CampaignVerdict {
        match &self.now {
            CorpusStatus::NotReproduced { .. } => CampaignVerdict::Holds,
            CorpusStatus::Broken { kind, .. } | CorpusStatus::Other { kind, .. } => CampaignVerdict::from(*kind),
            CorpusStatus::Unusable { .. } => CampaignVerdict::UnusableFile,
        }
    }
}
