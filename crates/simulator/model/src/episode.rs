//! The operations on a queue, a lock or a counter that show a violation, as data for reports.

use seedstorm_base::time::Time;
use serde::{Deserialize, Serialize};

use crate::evidence::Evidence;

/// The name under which evidence has an episode as JSON.
const IN_EVIDENCE: &str = "seedstorm.episode";

/// Which operations the first values of some evidence describe, and when they happened.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Episode {
    /// The id of the operation in each of these values, such as `c7#0`.
    pub operations: Vec<String>,
    /// When the first of them began, and when it ended.
    pub first_step: [Time; 2],
    /// The time in which a fault can have caused the violation.
    pub period: [Time; 2],
}

impl Episode {
    /// The episode of a failed run, if its evidence has one.
    #[must_use]
    pub fn of(evidence: &Evidence) -> Option<Self> {
        serde_json::from_str(evidence.get(IN_EVIDENCE)?).ok()
    }

    /// Adds it to the evidence of its failure.
    #[must_use]
    pub fn add_to(&self, evidence: Evidence) -> Evidence {
        evidence.text(IN_EVIDENCE, seedstorm_base::json::to_string(self))
    }
}
