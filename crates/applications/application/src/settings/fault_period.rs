//! The settings that tie faults to the progress of a test. Their times count from the end of the boot.

use seedstorm_base::time::Span;
use serde::{Deserialize, Serialize};

/// When faults stop, if that is before the end of `run_for`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct QuietAfter {
    /// How long after the boot the faults stop, not counting the time for which the test is blocked.
    pub time: Span,
    /// The test counts as blocked once it has waited longer than this for an answer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub longest_wait: Option<Span>,
    /// The test counts as blocked once it has paused longer than this after an answer, as it does before a retry.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub longest_pause: Option<Span>,
    /// Whether the faults that have begun by then last for their whole length.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub finish_faults: bool,
    /// Whether the faults also stop when the tests have ended.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub at_end_of_tests: bool,
}

/// Where the drawn faults begin.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Traffic {
    /// Faults are drawn for a period of this length, and then moved into the time before `quiet_after`.
    pub drawn_for: Span,
    /// The start and the end of each period with requests, after the boot. Most faults are moved into these.
    pub busy: Vec<[Span; 2]>,
}
