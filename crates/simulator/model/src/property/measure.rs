//! What properties measure in addition to their verdicts: durations, frequencies and shares, as plain integers.

use std::num::NonZeroU64;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use seedstorm_base::intern::intern;
pub use seedstorm_base::survival::Quantile;
use seedstorm_base::survival::Survival;
use seedstorm_base::time::{Span, Time};

/// One quantity that was measured in a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Measure {
    /// Its name in reports, such as `"detection_time"`.
    pub name: &'static str,
    /// What it is, in a sentence.
    pub about: &'static str,
    /// The measured values.
    pub reading: Reading,
    /// Whether larger values are better. For most quantities, smaller ones are.
    pub more_is_better: bool,
}

impl Measure {
    /// A quantity for which smaller values are better.
    #[must_use]
    pub fn new(name: &'static str, about: &'static str, reading: Reading) -> Self {
        Self { name, about, reading, more_is_better: false }
    }

    /// Marks larger values as better.
    #[must_use]
    pub fn larger_is_better(self) -> Self {
        Self { more_is_better: true, ..self }
    }
}

/// The measured values of a quantity.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reading {
    /// A duration for each occurrence, in any order.
    Times(Vec<Span>),
    /// Durations, some of which had not ended when the measurement did.
    Waits(Waits),
    /// A number for each occurrence, in any order.
    Counts(Vec<u64>),
    /// A share of a whole.
    Share {
        /// The part.
        part: u128,
        /// The whole; zero if there was nothing to measure.
        whole: u128,
    },
    /// A share of the time, or of items that share their fate. Unlike those of other shares, they are no independent
    /// observations.
    TimeShare {
        /// The part in nanoseconds.
        part: u128,
        /// The whole time in nanoseconds.
        whole: u128,
    },
    /// How often something happened in the total time in which it could happen, such as the summed time of all pairs of
    /// nodes.
    Rate {
        /// Number of occurrences.
        count: u64,
        /// The total time in nanoseconds.
        over: u128,
    },
    /// An average duration per item.
    TimeEach {
        /// The total time in nanoseconds.
        total: u128,
        /// The number of items that it is divided by.
        of: u64,
    },
    /// An average count, such as messages per operation.
    CountEach {
        /// The total count.
        total: u64,
        /// The number of items that it is divided by.
        of: u64,
    },
}

/// Measures for how long something was the case.
#[derive(Clone, Debug, Default)]
pub struct TimeWhile {
    since: Option<Time>,
    /// The earlier periods together, in nanoseconds.
    before: u128,
}

impl TimeWhile {
    /// Records whether it is the case from now on.
    pub fn set(&mut self, now: Time, is_so: bool) {
        if let Some(since) = self.since.take_if(|_| !is_so) {
            self.before += u128::from(now.since(since).0);
        }
        if is_so {
            self.since.get_or_insert(now);
        }
    }

    /// The share of the time until now.
    #[must_use]
    pub fn share(&self, now: Time) -> Reading {
        let open = self.since.map_or(0, |since| now.since(since).0);
        Reading::TimeShare { part: self.before + u128::from(open), whole: now.0.into() }
    }
}

/// A summary of a distribution.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Summary<T> {
    /// Number of values.
    pub count: u64,
    /// Their mean, rounded down.
    pub mean: T,
    /// The minimum.
    pub min: T,
    /// The median. All percentiles are by nearest rank.
    pub p50: T,
    /// The 90th percentile.
    pub p90: T,
    /// The 99th percentile.
    pub p99: T,
    /// The maximum.
    pub max: T,
}

impl<T> Summary<T> {
    /// Applies a function to all numbers but the count.
    pub fn map<U>(self, of: impl Fn(T) -> U) -> Summary<U> {
        let Self { count, mean, min, p50, p90, p99, max } = self;
        Summary { count, mean: of(mean), min: of(min), p50: of(p50), p90: of(p90), p99: of(p99), max: of(max) }
    }
}

/// Summarises numbers. Returns `None` if there are none.
#[must_use]
pub fn summary(values: &[u64]) -> Option<Summary<u64>> {
    let mut sorted = values.to_vec();
    sorted.sort_unstable();
    let (&min, &max) = (sorted.first()?, sorted.last()?);
    let sum: u128 = sorted.iter().map(|&value| u128::from(value)).sum();
    let mean = u64::try_from(sum / sorted.len() as u128).unwrap_or(max);
    let [p50, p90, p99] = [500, 900, 990].map(|part| percentile(&sorted, part));
    Some(Summary { count: sorted.len() as u64, mean, min, p50, p90, p99, max })
}

/// Summarises durations. Returns `None` if there are none.
#[must_use]
pub fn summary_of_times(times: &[Span]) -> Option<Summary<Span>> {
    let values: Vec<u64> = times.iter().map(|time| time.0).collect();
    summary(&values).map(|summary| summary.map(Span))
}

/// The percentile `part`, in thousandths, of sorted values, by nearest rank.
///
/// # Panics
/// If there are no values.
#[must_use]
pub fn percentile<T: Copy>(sorted: &[T], part: usize) -> T {
    let rank = (sorted.len() * part).div_ceil(1000).max(1);
    sorted[rank.min(sorted.len()) - 1]
}

/// A share as a decimal fraction with nine places, rounded down: `"0.999702000"`. If the whole is zero, the share is
/// zero.
#[must_use]
pub fn fraction(part: u128, whole: u128) -> String {
    const PLACES: u128 = 1_000_000_000;
    let scaled = match part.checked_mul(PLACES) {
        Some(product) => product.checked_div(whole),
        None => part.checked_div((whole / PLACES).max(1)),
    };
    let scaled = scaled.unwrap_or(0);
    format!("{}.{:09}", scaled / PLACES, scaled % PLACES)
}

/// A rate per second as a decimal fraction: `"0.000412000"`.
#[must_use]
pub fn per_second(count: u64, over: u128) -> String {
    fraction(u128::from(count) * 1_000_000_000, over)
}

/// The average duration, rounded down; zero if there are no items.
#[must_use]
pub fn each(total: u128, of: u64) -> Span {
    let each = total.checked_div(of.into()).unwrap_or(0);
    Span(u64::try_from(each).unwrap_or(u64::MAX))
}

/// Durations, some of which had not ended when the measurement did. Those count as longer than what was seen of them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Waits {
    /// The durations that ended, in any order.
    pub ended: Vec<Span>,
    /// What was seen of the others, in any order.
    pub open: Vec<Span>,
}

/// A summary of durations.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct WaitSummary {
    /// Number of durations.
    pub count: u64,
    /// How many of them had not ended.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub open: Option<NonZeroU64>,
    /// Their mean; `None` if the longest ones have not ended, since the mean depends on them.
    pub mean: Option<Span>,
    /// The minimum.
    pub min: Quantile<Span>,
    /// The median.
    pub p50: Quantile<Span>,
    /// The 90th percentile.
    pub p90: Quantile<Span>,
    /// The 99th percentile.
    pub p99: Quantile<Span>,
    /// The maximum.
    pub max: Quantile<Span>,
}

impl Waits {
    /// The time from the start of the run until something happened, or until now if it has not.
    #[must_use]
    pub fn until(happened: Option<Time>, now: Time) -> Self {
        let time = vec![happened.unwrap_or(now).since(Time::ZERO)];
        if happened.is_some() { Self { ended: time, open: Vec::new() } } else { Self { ended: Vec::new(), open: time } }
    }

    /// Summarises the durations. Returns `None` if there are none.
    #[must_use]
    pub fn summary(&self) -> Option<WaitSummary> {
        let nanos = |times: &[Span]| times.iter().map(|time| time.0).collect();
        let survival = Survival::new(nanos(&self.ended), nanos(&self.open));
        let quantile = |q| survival.quantile(q).map(|quantile| quantile.map(Span));
        Some(WaitSummary {
            count: survival.count() as u64,
            open: NonZeroU64::new(self.open.len() as u64),
            mean: survival.mean().map(|mean| Span(mean as u64)),
            min: quantile(0.0)?,
            p50: quantile(0.5)?,
            p90: quantile(0.9)?,
            p99: quantile(0.99)?,
            max: quantile(1.0)?,
        })
    }
}

/// For people it is written as its summary.
impl Serialize for Waits {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if !serializer.is_human_readable() {
            return (&self.ended, &self.open).serialize(serializer);
        }
        self.summary().serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Waits {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let (ended, open) = Deserialize::deserialize(deserializer)?;
        Ok(Self { ended, open })
    }
}

#[derive(Serialize)]
#[serde(rename_all = "snake_case", tag = "kind")]
enum SerializedMeasure<'a> {
    #[serde(rename = "times")]
    Waits {
        name: &'a str,
        about: &'a str,
        #[serde(flatten)]
        times: Option<WaitSummary>,
    },
    Times {
        name: &'a str,
        about: &'a str,
        #[serde(flatten)]
        times: Option<Summary<Span>>,
    },
    Counts {
        name: &'a str,
        about: &'a str,
        #[serde(flatten)]
        counts: Option<Summary<u64>>,
    },
    Share {
        name: &'a str,
        about: &'a str,
        part: String,
        whole: String,
        share: String,
    },
    Rate {
        name: &'a str,
        about: &'a str,
        count: u64,
        over: String,
        per_second: String,
    },
    TimeEach {
        name: &'a str,
        about: &'a str,
        total: String,
        of: u64,
        each: Span,
    },
    CountEach {
        name: &'a str,
        about: &'a str,
        total: u64,
        of: u64,
        each: String,
    },
}

/// For people, distributions are written as summaries.
impl Serialize for Measure {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self { name, about, reading, more_is_better } = self;
        if !serializer.is_human_readable() {
            return (name, about, reading, more_is_better).serialize(serializer);
        }
        let written = match reading {
            Reading::Times(times) => SerializedMeasure::Times { name, about, times: summary_of_times(times) },
            Reading::Waits(waits) => SerializedMeasure::Waits { name, about, times: waits.summary() },
            Reading::Counts(counts) => SerializedMeasure::Counts { name, about, counts: summary(counts) },
            Reading::Share { part, whole } | Reading::TimeShare { part, whole } => SerializedMeasure::Share {
                name,
                about,
                part: part.to_string(),
                whole: whole.to_string(),
                share: fraction(*part, *whole),
            },
            Reading::Rate { count, over } => SerializedMeasure::Rate {
                name,
                about,
                count: *count,
                over: over.to_string(),
                per_second: per_second(*count, *over),
            },
            Reading::TimeEach { total, of } => {
                SerializedMeasure::TimeEach { name, about, total: total.to_string(), of: *of, each: each(*total, *of) }
            }
            Reading::CountEach { total, of } => SerializedMeasure::CountEach {
                name,
                about,
                total: *total,
                of: *of,
                each: fraction((*total).into(), (*of).into()),
            },
        };
        written.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Measure {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let (name, about, reading, more_is_better): (String, String, _, _) = Deserialize::deserialize(deserializer)?;
        Ok(Self { name: intern(&name), about: intern(&about), reading, more_is_better })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn periods_add_up() {
        let mut time = TimeWhile::default();
        for (at, is_so) in [(10, true), (20, true), (40, false), (50, false), (70, true)] {
            time.set(Time(at), is_so);
        }
        assert_eq!(time.share(Time(100)), Reading::TimeShare { part: 60, whole: 100 });
    }

    #[test]
    fn percentiles_are_by_nearest_rank() {
        let values: Vec<u64> = (1..=10).rev().collect();
        let expected = Summary { count: 10, mean: 5, min: 1, p50: 5, p90: 9, p99: 10, max: 10 };
        assert_eq!(summary(&values), Some(expected));
        assert_eq!(percentile(&[7], 10), 7);
        assert_eq!(summary(&[]), None);
    }

    #[test]
    fn shares_have_nine_decimal_places() {
        assert_eq!(fraction(1, 3), "0.333333333");
        assert_eq!(fraction(5, 5), "1.000000000");
        assert_eq!(fraction(0, 0), "0.000000000");
        assert_eq!(fraction(u128::MAX / 2, u128::MAX), "0.500000000");
    }

    #[test]
    fn rates_are_per_second() {
        assert_eq!(per_second(3, 2_400_000_000), "1.250000000");
        assert_eq!(per_second(0, 0), "0.000000000");
        let reading = Reading::Rate { count: 3, over: 2_400_000_000 };
        let written = serde_json::to_value(Measure::new("mistakes", "how often", reading)).unwrap();
        let expected = serde_json::json!({
            "kind": "rate", "name": "mistakes", "about": "how often",
            "count": 3, "over": "2400000000", "per_second": "1.250000000",
        });
        assert_eq!(written, expected);
    }

    #[test]
    fn average_durations_are_whole_nanoseconds() {
        assert_eq!(each(1_000_000_001, 2), Span(500_000_000));
        assert_eq!(each(1, 0), Span::ZERO);
        let reading = Reading::TimeEach { total: 3_000_000, of: 2 };
        let written = serde_json::to_value(Measure::new("blocked", "how long", reading)).unwrap();
        assert_eq!((&written["kind"], &written["each"]), (&"time_each".into(), &"1.5ms".into()));
    }

    #[test]
    fn distributions_are_serialised_as_summaries() {
        let times = Reading::Times(vec![Span::ms(3), Span::ms(1)]);
        let measure = Measure::new("blocked_time", "how long", times);
        let written = serde_json::to_value(&measure).unwrap();
        let expected = serde_json::json!({
            "kind": "times", "name": "blocked_time", "about": "how long",
            "count": 2, "mean": "2ms", "min": "1ms", "p50": "1ms", "p90": "3ms", "p99": "3ms", "max": "3ms",
        });
        assert_eq!(written, expected);
    }
}
