//! Settings of the alarms.

use serde::{Deserialize, Serialize};

use seedstorm_base::rng::Ratio;
use seedstorm_base::time::Span;
use seedstorm_model::protocol::ParamError;

/// When the metrics nodes raise an alarm.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct AlarmParams {
    /// Raises an alarm as soon as a report exceeds fixed thresholds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub threshold: Option<ThresholdParams>,
    /// Raises an alarm if requests fail so often that a month's error budget would be used up in days.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub burn: Option<BurnParams>,
    /// Raises an alarm if a cumulative sum (CUSUM) shows a lasting increase in the reported mean latency.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cusum: Option<CusumParams>,
}

/// Thresholds for the values that a node reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct ThresholdParams {
    /// The highest fraction of failed requests that raises no alarm.
    pub errors: Ratio,
    /// The highest mean latency that raises no alarm.
    pub latency: Span,
    /// Number of requests that may wait for a worker.
    pub queue: u64,
}

impl Default for ThresholdParams {
    fn default() -> Self {
        Self { errors: Ratio::new(1, 20).unwrap_or(Ratio::ALWAYS), latency: Span::secs(1), queue: 1_000 }
    }
}

/// A burn rate over two windows (Beyer and others, "The Site Reliability Workbook", 2018, chapter 5).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct BurnParams {
    /// The error budget: the fraction of requests that may fail in the long run.
    pub allowed: Ratio,
    /// The burn rate that raises the alarm: the multiple of the error budget that must fail in both windows.
    pub factor: u32,
    /// The short and the long window. The short one ends the alarm soon after the errors, and the long one ignores
    /// blips.
    pub windows: [Span; 2],
}

impl Default for BurnParams {
    fn default() -> Self {
        let allowed = Ratio::new(1, 1_000).unwrap_or(Ratio::ALWAYS);
        Self { allowed, factor: 14, windows: [Span::secs(5), Span::secs(60)] }
    }
}

/// A cumulative sum (CUSUM) of the amounts by which the reported mean latency exceeds the normal latency (Page,
/// "Continuous inspection schemes", 1954).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct CusumParams {
    /// The mean latency in normal operation.
    pub mean: Span,
    /// The standard deviation of the latency in normal operation.
    pub deviation: Span,
    /// The slack that is subtracted from each excess (k), in thousandths of `deviation`.
    pub slack_milli: u32,
    /// The sum that raises an alarm (h), in thousandths of `deviation`.
    pub limit_milli: u32,
}

impl Default for CusumParams {
    fn default() -> Self {
        Self { mean: Span::ms(10), deviation: Span::ms(5), slack_milli: 500, limit_milli: 5_000 }
    }
}

impl AlarmParams {
    pub(super) fn check(&self) -> Result<(), ParamError> {
        if self.cusum.is_some_and(|cusum| cusum.deviation == Span::ZERO) {
            return Err(ParamError::new("alarms.cusum.deviation", "must be longer than 0"));
        }
        if let Some(burn) = self.burn.filter(|burn| burn.allowed.scaled(burn.factor.into(), 1) == Ratio::ALWAYS) {
            let message = format!("{} times {} is all requests, so there is never an alarm", burn.factor, burn.allowed);
            return Err(ParamError::new("alarms.burn.factor", message));
        }
        if self.burn.is_some_and(|burn| burn.windows[0] > burn.windows[1]) {
            return Err(ParamError::new("alarms.burn.windows", "the shorter window comes first"));
        }
        Ok(())
    }
}
