//! Distributions of durations.

use serde::{Deserialize, Serialize};

use crate::rng::{RandomSource, Ratio, scale};
use crate::time::Span;

/// A distribution of durations: a constant (`"5ms"`), a uniform range (`["1ms", "10ms"]`), or a named distribution such
/// as `{"exponential": {"mean": "5ms"}}`.
///
/// Samples are whole nanoseconds. They are computed only with `+ − × ÷ √` and `libm`, and are therefore the same on
/// every platform.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(try_from = "Spelling", into = "Spelling")]
#[cfg_attr(feature = "schema", schemars(with = "Spelling"))]
pub enum Distribution {
    /// Always the same.
    Constant(Span),
    /// Uniform, both ends included.
    Uniform(Span, Span),
    /// `min` plus an exponential time.
    Exponential {
        /// The minimum.
        min: Span,
        /// The mean of the exponential time.
        mean: Span,
    },
    /// Normal, cut off at zero.
    Normal {
        /// Its mean.
        mean: Span,
        /// Its standard deviation.
        deviation: Span,
    },
    /// Log-normal: the logarithm is normal.
    LogNormal {
        /// Half of the samples are below this.
        median: Span,
        /// Standard deviation of the natural logarithm, in thousandths.
        sigma_milli: u64,
    },
    /// Pareto: heavy-tailed.
    Pareto {
        /// The minimum.
        min: Span,
        /// The shape, in thousandths: below 2000 the variance is infinite.
        alpha_milli: u64,
    },
    /// Mostly around `fast`, sometimes around `slow`, each spread uniformly by ±10 %.
    Bimodal {
        /// The usual case.
        fast: Span,
        /// The unusual case.
        slow: Span,
        /// The probability of the unusual case.
        odds: Ratio,
    },
    /// Pareto, or exponential with some probability: the fits of measured latencies in Bailis and others,
    /// "Probabilistically bounded staleness", 2012.
    ParetoExponential {
        /// The minimum of the Pareto distribution.
        min: Span,
        /// Its shape, in thousandths.
        alpha_milli: u64,
        /// The mean of the exponential distribution.
        mean: Span,
        /// The probability of the exponential distribution.
        odds: Ratio,
    },
}

/// How a [`Distribution`] is written in files.
#[derive(Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(
    untagged,
    expecting = "expected a duration (\"5ms\"), a uniform pair ([\"1ms\", \"10ms\"]), or one of {\"uniform\": [a, b]}, {\"exponential\": {\"min\", \"mean\"}}, {\"normal\": {\"mean\", \"deviation\"}}, {\"log_normal\": {\"median\", \"sigma_milli\"}}, {\"pareto\": {\"min\", \"alpha_milli\"}}, {\"bimodal\": {\"fast\", \"slow\", \"odds\"}}, {\"pareto_exponential\": {\"min\", \"alpha_milli\", \"mean\", \"odds\"}}, with every duration a string with its unit"
)]
enum Spelling {
    /// A constant duration, such as `"5ms"`.
    Constant(Span),
    /// A uniform distribution between two durations, both included, such as `["1ms", "10ms"]`.
    Uniform([Span; 2]),
    /// A named distribution with its parameters, such as `{"exponential": {"mean": "5ms"}}`.
    Named(#[serde(with = "Named")] Distribution),
}

/// A named distribution of durations: an object with one field, which holds the distribution's parameters.
#[derive(Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Named"))]
#[serde(remote = "Distribution", rename_all = "snake_case", deny_unknown_fields)]
enum Named {
    /// Every sample is this duration.
    Constant(Span),
    /// A uniform distribution between two durations, both included. The shorter duration comes first.
    #[cfg_attr(feature = "schema", schemars(with = "[Span; 2]"))]
    Uniform(Span, Span),
    /// The constant `min` plus an exponentially distributed duration.
    Exponential {
        /// The constant that is added to every sample.
        #[serde(default)]
        min: Span,
        /// The mean of the exponential part, not counting `min`.
        mean: Span,
    },
    /// A normal distribution, cut off at zero.
    Normal {
        /// The mean of the normal distribution.
        mean: Span,
        /// The standard deviation of the normal distribution.
        deviation: Span,
    },
    /// A log-normal distribution: the logarithm of the duration is normally distributed.
    LogNormal {
        /// The median of the log-normal distribution.
        median: Span,
        /// The standard deviation of the natural logarithm, in thousandths: 900 means 0.9.
        sigma_milli: u64,
    },
    /// A Pareto distribution, which has a heavy tail.
    Pareto {
        /// The shortest possible duration (the scale of the Pareto distribution).
        min: Span,
        /// The Pareto shape α, in thousandths. Smaller values give a heavier tail; below 2000 the variance is infinite.
        alpha_milli: u64,
    },
    /// Most samples are near `fast` and some are near `slow`, each spread uniformly by ±10%.
    Bimodal {
        /// The duration in the usual case.
        fast: Span,
        /// The duration in the rare case.
        slow: Span,
        /// The probability that a sample is near `slow`.
        odds: Ratio,
    },
    /// A mixture: a sample is exponentially distributed with the probability `odds`, and otherwise Pareto distributed.
    ParetoExponential {
        /// The shortest duration of the Pareto part.
        min: Span,
        /// The shape α of the Pareto part, in thousandths.
        alpha_milli: u64,
        /// The mean of the exponential part.
        mean: Span,
        /// The probability that a sample comes from the exponential part.
        odds: Ratio,
    },
}

impl TryFrom<Spelling> for Distribution {
    type Error = String;

    fn try_from(spelling: Spelling) -> Result<Self, String> {
        let distribution = match spelling {
            Spelling::Constant(span) => Self::Constant(span),
            Spelling::Uniform([low, high]) => Self::Uniform(low, high),
            Spelling::Named(distribution) => distribution,
        };
        match distribution {
            Self::Uniform(low, high) if low > high => {
                Err(format!("the shorter duration comes first: [\"{high}\", \"{low}\"]"))
            }
            Self::Pareto { alpha_milli: 0, .. } | Self::ParetoExponential { alpha_milli: 0, .. } => {
                Err("\"alpha_milli\" cannot be 0; 1500 is heavy-tailed, 3000 less so".to_owned())
            }
            _ => Ok(distribution),
        }
    }
}

impl From<Distribution> for Spelling {
    fn from(distribution: Distribution) -> Self {
        match distribution {
            Distribution::Constant(span) => Self::Constant(span),
            Distribution::Uniform(low, high) => Self::Uniform([low, high]),
            named => Self::Named(named),
        }
    }
}

impl Default for Distribution {
    fn default() -> Self {
        Self::ZERO
    }
}

impl Distribution {
    /// No time at all.
    pub const ZERO: Self = Self::Constant(Span::ZERO);

    /// Whether every sample is zero.
    #[must_use]
    #[inline]
    pub fn is_zero(&self) -> bool {
        matches!(self, Self::Constant(Span::ZERO))
    }

    /// Returns one sample, from uniform `bits`. Shapes that need more bits derive them from these.
    #[inline(always)]
    #[must_use]
    pub fn sample(&self, bits: u64) -> Span {
        match *self {
            Self::Constant(span) => span,
            Self::Uniform(low, high) => Span(low.0 + scale(bits, (high.0 - low.0).saturating_add(1))),
            _ => self.sample_shaped(bits).min(Span::MAX),
        }
    }

    #[cold]
    fn sample_shaped(&self, bits: u64) -> Span {
        match *self {
            Self::Constant(span) => span,
            Self::Uniform(low, _) => low,
            Self::Exponential { min, mean } => min + rounded(-libm::log(unit(bits)) * mean.0 as f64),
            Self::Normal { mean, deviation } => rounded(mean.0 as f64 + deviation.0 as f64 * normal(bits)),
            Self::LogNormal { median, sigma_milli } => {
                rounded(median.0 as f64 * libm::exp(sigma_milli as f64 / 1000.0 * normal(bits)))
            }
            Self::Pareto { min, alpha_milli } => {
                rounded(min.0 as f64 * libm::exp(-libm::log(unit(bits)) * 1000.0 / alpha_milli.max(1) as f64))
            }
            Self::Bimodal { fast, slow, odds } => {
                let mode = if odds.hit(bits) { slow } else { fast };
                let tenth = mode.0 / 10;
                let spread = scale(remix(bits), tenth.saturating_mul(2).saturating_add(1));
                Span((mode.0 - tenth).saturating_add(spread))
            }
            Self::ParetoExponential { min, alpha_milli, mean, odds } => {
                let part = if odds.hit(bits) {
                    Self::Exponential { min: Span::ZERO, mean }
                } else {
                    Self::Pareto { min, alpha_milli }
                };
                part.sample_shaped(remix(bits))
            }
        }
    }

    /// A duration that almost no sample falls below: at most one in 1000.
    #[must_use]
    pub fn lower(&self) -> Span {
        match *self {
            Self::Constant(span) => span,
            Self::Uniform(low, _) => low,
            Self::Exponential { min, .. } | Self::Pareto { min, .. } => min,
            Self::Normal { mean, deviation } => rounded(mean.0 as f64 - 3.1 * deviation.0 as f64),
            Self::LogNormal { median, sigma_milli } => {
                rounded(median.0 as f64 * libm::exp(-3.1 * sigma_milli as f64 / 1000.0))
            }
            Self::Bimodal { fast, slow, .. } => rounded(fast.min(slow).0 as f64 * 0.9),
            Self::ParetoExponential { .. } => Span::ZERO,
        }
    }

    /// A duration that a sample exceeds with a probability of at most 1/1000.
    #[must_use]
    pub fn upper(&self) -> Span {
        match *self {
            Self::Constant(span) => span,
            Self::Uniform(_, high) => high,
            Self::Exponential { min, mean } => min + rounded(6.91 * mean.0 as f64),
            Self::Normal { mean, deviation } => mean + rounded(3.1 * deviation.0 as f64),
            Self::LogNormal { median, sigma_milli } => {
                rounded(median.0 as f64 * libm::exp(3.1 * sigma_milli as f64 / 1000.0))
            }
            Self::Pareto { min, alpha_milli } => {
                rounded(min.0 as f64 * libm::exp(6.91 * 1000.0 / alpha_milli.max(1) as f64))
            }
            Self::Bimodal { fast, slow, .. } => rounded(fast.max(slow).0 as f64 * 1.1),
            Self::ParetoExponential { min, alpha_milli, mean, .. } => {
                Self::Pareto { min, alpha_milli }.upper().max(Self::Exponential { min: Span::ZERO, mean }.upper())
            }
        }
    }

    /// The mean of evenly spaced samples, in whole milliseconds if it is longer than ten.
    #[must_use]
    pub fn mean(&self) -> Span {
        const SAMPLES: u64 = 1_000;
        let samples = (0..SAMPLES).map(|n| self.sample(u64::MAX / (2 * SAMPLES) * (2 * n + 1)).0 as f64);
        let mean = samples.sum::<f64>() / SAMPLES as f64;
        let unit = if mean > 1e7 { 1e6 } else { 1.0 };
        rounded(libm::round(mean / unit) * unit)
    }

    /// The same shape with every duration multiplied by `factor`.
    #[must_use]
    pub fn scaled(&self, factor: f64) -> Self {
        let by = |span: Span| rounded(span.0 as f64 * factor);
        match *self {
            Self::Constant(span) => Self::Constant(by(span)),
            Self::Uniform(low, high) => Self::Uniform(by(low), by(high)),
            Self::Exponential { min, mean } => Self::Exponential { min: by(min), mean: by(mean) },
            Self::Normal { mean, deviation } => Self::Normal { mean: by(mean), deviation: by(deviation) },
            Self::LogNormal { median, sigma_milli } => Self::LogNormal { median: by(median), sigma_milli },
            Self::Pareto { min, alpha_milli } => Self::Pareto { min: by(min), alpha_milli },
            Self::Bimodal { fast, slow, odds } => Self::Bimodal { fast: by(fast), slow: by(slow), odds },
            Self::ParetoExponential { min, alpha_milli, mean, odds } => {
                Self::ParetoExponential { min: by(min), alpha_milli, mean: by(mean), odds }
            }
        }
    }
}

/// A number from 1/100 to 1, uniform on a logarithmic scale.
#[must_use]
pub fn log_uniform(rng: &mut dyn RandomSource) -> f64 {
    libm::exp(-unit(rng.next()) * libm::log(100.0))
}

/// An exponential time of the given mean.
#[must_use]
pub fn exponential(mean: Span, rng: &mut dyn RandomSource) -> Span {
    Distribution::Exponential { min: Span::ZERO, mean }.sample(rng.next())
}

/// Uniform in (0, 1], from the upper 53 bits.
fn unit(bits: u64) -> f64 {
    ((bits >> 11) + 1) as f64 / (1u64 << 53) as f64
}

/// A standard normal sample (Box–Muller).
fn normal(bits: u64) -> f64 {
    let radius = libm::sqrt(-2.0 * libm::log(unit(bits)));
    radius * libm::cos(std::f64::consts::TAU * unit(remix(bits)))
}

/// Bits that are independent of `bits` for all practical purposes (the finaliser of SplitMix64).
const fn remix(bits: u64) -> u64 {
    let x = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let x = (x ^ (x >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    x ^ (x >> 31)
}

/// Rounds to whole nanoseconds. Negative values and NaN become zero, and values that are too large become the maximum.
fn rounded(ns: f64) -> Span {
    Span(libm::round(ns) as u64)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rng::{RngKey, Seed};

    fn mean_ms(distribution: Distribution) -> f64 {
        let mut rng = RngKey::new(Seed(5)).stream();
        let sum: f64 = (0..100_000).map(|_| distribution.sample(rng.next()).0 as f64).sum();
        sum / 100_000.0 / 1e6
    }

    #[test]
    fn samples_have_the_mean_of_their_distribution() {
        let ms = Span::ms;
        let close = |distribution, expected: f64| {
            let mean = mean_ms(distribution);
            assert!((mean / expected - 1.0).abs() < 0.03, "{distribution:?}: {mean} instead of {expected}");
        };
        close(Distribution::Constant(ms(5)), 5.0);
        close(Distribution::Uniform(ms(1), ms(10)), 5.5);
        close(Distribution::Exponential { min: ms(2), mean: ms(8) }, 10.0);
        close(Distribution::Normal { mean: ms(20), deviation: ms(3) }, 20.0);
        close(Distribution::LogNormal { median: ms(10), sigma_milli: 500 }, 10.0 * libm::exp(0.125));
        close(Distribution::Pareto { min: ms(1), alpha_milli: 3000 }, 1.5);
        let odds = Ratio::new(1, 2).unwrap();
        close(Distribution::ParetoExponential { min: ms(1), alpha_milli: 3000, mean: ms(3), odds }, 2.25);
        close(Distribution::Bimodal { fast: ms(1), slow: ms(101), odds: Ratio::new(1, 10).unwrap() }, 11.0);
    }

    #[test]
    fn samples_are_pinned() {
        let ms = Span::ms;
        let shapes = [
            Distribution::Exponential { min: ms(2), mean: ms(8) },
            Distribution::Normal { mean: ms(20), deviation: ms(3) },
            Distribution::LogNormal { median: ms(10), sigma_milli: 500 },
            Distribution::Pareto { min: ms(1), alpha_milli: 1500 },
        ];
        let bits = RngKey::new(Seed(1)).bits();
        assert_eq!(shapes.map(|shape| shape.sample(bits).0), PINNED);
    }

    #[test]
    fn samples_of_any_length_can_be_written() {
        let longest = [Span::MAX, Span(u64::MAX)];
        let bits = [0, 1, u64::MAX / 3, u64::MAX].into_iter();
        let shapes = longest.into_iter().flat_map(|span| {
            [
                Distribution::Exponential { min: span, mean: span },
                Distribution::Normal { mean: span, deviation: span },
                Distribution::LogNormal { median: span, sigma_milli: 5000 },
                Distribution::Pareto { min: span, alpha_milli: 100 },
                Distribution::Bimodal { fast: span, slow: span, odds: Ratio::NEVER },
            ]
        });
        for (shape, bits) in shapes.flat_map(|shape| bits.clone().map(move |bits| (shape, bits))) {
            let sample = shape.sample(bits);
            assert_eq!(sample.to_string().parse(), Ok(sample), "{shape:?}");
        }
    }

    const PINNED: [u64; 4] = [2_575_996, 19_537_056, 9_257_442, 1_049_170];

    #[test]
    fn a_distribution_is_written_as_it_is_read() {
        let texts = [
            r#""5ms""#,
            r#"["1ms","10ms"]"#,
            r#"{"exponential":{"min":"0s","mean":"3ms"}}"#,
            r#"{"normal":{"mean":"5ms","deviation":"1ms"}}"#,
            r#"{"log_normal":{"median":"5ms","sigma_milli":700}}"#,
            r#"{"pareto":{"min":"1ms","alpha_milli":1500}}"#,
            r#"{"bimodal":{"fast":"1ms","slow":"80ms","odds":"1%"}}"#,
        ];
        for text in texts {
            let parsed: Distribution = serde_json::from_str(text).unwrap();
            assert_eq!(serde_json::to_string(&parsed).unwrap(), text);
        }
        let wrong = |text| serde_json::from_str::<Distribution>(text).unwrap_err().to_string();
        assert_eq!(wrong(r#"["9ms","2ms"]"#), r#"the shorter duration comes first: ["2ms", "9ms"]"#);
        assert!(wrong(r#"{"pareto":{"min":"1ms","alpha_milli":0}}"#).contains("cannot be 0"));
        let long: Distribution = serde_json::from_str(r#"{"uniform":["1ms","10ms"]}"#).unwrap();
        assert_eq!(long, Distribution::Uniform(Span::ms(1), Span::ms(10)));
    }
}
