//! The precision at which a cell stops early: its confidence interval is narrow enough.

use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::cell::Figure;
use super::sample::Unit;
use seedstorm_base::rng::Ratio;
use seedstorm_base::time::Span;

/// A metric, and the maximum width of its confidence interval.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct PrecisionTarget {
    /// The metric, such as `availability` or `latency.p99`.
    pub metric: String,
    /// The maximum width of the confidence interval. `"1%"` means one percentage point for a share, and one hundredth
    /// of the value for other metrics. `"5ms"` is an absolute width.
    pub width: Width,
}

/// The width of a confidence interval, or a tolerance: a percentage or a duration.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(try_from = "String", into = "String")]
#[cfg_attr(feature = "schema", schemars(with = "String"))]
pub enum Width {
    /// A percentage: absolute for shares, and relative to the value for other metrics.
    Part(Ratio),
    /// A duration.
    Time(Span),
}

impl Width {
    /// Returns the width in the unit of the figure, for a figure with this value.
    #[must_use]
    pub fn of(self, value: f64, unit: Unit) -> f64 {
        match self {
            Self::Part(part) if unit == Unit::Share => part.as_fraction(),
            Self::Part(part) => part.as_fraction() * value.abs(),
            Self::Time(Span(nanos)) => nanos as f64 / 1e9,
        }
    }
}

impl FromStr for Width {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if let Ok(part) = text.parse() {
            return Ok(Self::Part(part));
        }
        let time = text.parse().map(Self::Time);
        time.map_err(|_| format!("{text:?} is not a width: expected a percentage or a duration, such as 1% or 5ms"))
    }
}

impl TryFrom<String> for Width {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<Width> for String {
    fn from(width: Width) -> Self {
        match width {
            Width::Part(part) => part.to_string(),
            Width::Time(time) => time.to_string(),
        }
    }
}

impl FromStr for PrecisionTarget {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let Some((metric, width)) = text.split_once('=') else {
            return Err(format!("{text:?}: expected a metric and a width, such as availability=1%"));
        };
        Ok(Self { metric: metric.trim().to_owned(), width: width.trim().parse()? })
    }
}

impl PrecisionTarget {
    /// Returns whether the confidence interval of the figure is narrow enough.
    #[must_use]
    pub fn is_met(&self, figure: &Figure, unit: Unit) -> bool {
        figure.estimate().width().is_some_and(|width| width <= self.width.of(figure.value, unit))
    }
}

/// Returns the number of seeds after which the precision is checked next: 50, 100, 200, 400, … A check after every seed
/// would stop at the first interval that is narrow by chance.
#[must_use]
pub fn next_check(seeds: u64) -> u64 {
    let mut next = 50;
    while next <= seeds {
        next *= 2;
    }
    next
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentages_are_absolute_for_shares_and_relative_for_other_figures() {
        let target: PrecisionTarget = "latency.p99=10%".parse().unwrap();
        let figure =
            |low, high| Figure { value: 2.0, low: Some(low), high: Some(high), runs: 50, open: 0, above: false };
        assert!(target.is_met(&figure(1.95, 2.15), Unit::Seconds));
        assert!(!target.is_met(&figure(1.9, 2.19), Unit::Seconds));
        assert!(!target.is_met(&figure(1.95, 2.15), Unit::Share));
        assert!(
            !target.is_met(&Figure { high: None, ..figure(1.99, 2.0) }, Unit::Seconds),
            "an open end is not narrow"
        );
        let target: PrecisionTarget = "latency.p99=300ms".parse().unwrap();
        assert!(target.is_met(&figure(1.9, 2.19), Unit::Seconds) && !target.is_met(&figure(1.8, 2.2), Unit::Seconds));
        assert!(
            "availability".parse::<PrecisionTarget>().is_err() && "availability=x".parse::<PrecisionTarget>().is_err()
        );
    }

    #[test]
    fn intervals_between_checks_double() {
        assert_eq!([0, 49, 50, 99, 100, 399].map(next_check), [50, 50, 100, 100, 200, 400]);
    }
}
