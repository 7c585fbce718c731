//! Quantiles of durations of which some had not ended when the observation stopped. Leaving those out would favour
//! short ones; Kaplan and Meier's product-limit estimate (1958) uses what is known of them: that they lasted longer.

use std::fmt;

use serde::{Serialize, Serializer};

/// A quantile. It is written as `36ms`, or as `> 12s`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quantile<T> {
    /// Its value.
    Is(T),
    /// More than this, which is all that the observation shows.
    Above(T),
}

impl<T> Quantile<T> {
    /// Applies a function to the value, or to its lower bound.
    pub fn map<U>(self, of: impl FnOnce(T) -> U) -> Quantile<U> {
        match self {
            Self::Is(value) => Quantile::Is(of(value)),
            Self::Above(value) => Quantile::Above(of(value)),
        }
    }
}

impl<T: fmt::Display> fmt::Display for Quantile<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Is(value) => value.fmt(f),
            Self::Above(value) => write!(f, "> {value}"),
        }
    }
}

impl<T: fmt::Display> Serialize for Quantile<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// A duration that ended.
#[derive(Clone, Copy, Debug)]
struct Step {
    time: u64,
    /// The estimated share of all durations that last longer.
    lasting: f64,
    /// The variance of that share, divided by its square (Greenwood, 1926).
    variance: f64,
}

/// How a set of durations is distributed.
#[derive(Clone, Debug, Default)]
pub struct Survival {
    /// The distinct durations that ended, in ascending order.
    steps: Vec<Step>,
    /// The longest time for which any duration is known to have lasted.
    longest: u64,
    /// The number of durations, ended or not.
    count: usize,
}

/// Products of ratios are rounded: a share that is this close to a limit has reached it.
const ROUNDING: f64 = 1e-9;

impl Survival {
    /// `ended` are durations from beginning to end, `open` the times for which the others were observed. Either may be
    /// in any order.
    pub fn new(mut ended: Vec<u64>, mut open: Vec<u64>) -> Self {
        ended.sort_unstable();
        open.sort_unstable();
        let count = ended.len() + open.len();
        let longest = open.last().max(ended.last()).copied().unwrap_or(0);
        let (mut steps, mut lasting, mut variance, mut at_risk, mut stopped) = (Vec::new(), 1.0, 0.0, count, 0);
        for same in ended.chunk_by(|one, other| one == other) {
            // Those that were last seen before this instant say nothing about it.
            let before = open[stopped..].partition_point(|&time| time < same[0]);
            (stopped, at_risk) = (stopped + before, at_risk - before);
            let (ends, all) = (same.len() as f64, at_risk as f64);
            lasting *= 1.0 - ends / all;
            variance += ends / (all * (all - ends));
            at_risk -= same.len();
            steps.push(Step { time: same[0], lasting, variance });
        }
        Self { steps, longest, count }
    }

    /// The number of durations.
    pub fn count(&self) -> usize {
        self.count
    }

    /// The time after which a share `q` of the durations has ended; `None` without any. If all have ended, this is the
    /// quantile by nearest rank.
    pub fn quantile(&self, q: f64) -> Option<Quantile<u64>> {
        let found = self.step(q).map(|step| Quantile::Is(step.time));
        (self.count > 0).then(|| found.unwrap_or(Quantile::Above(self.longest)))
    }

    fn step(&self, q: f64) -> Option<&Step> {
        self.steps.get(self.steps.partition_point(|step| 1.0 - step.lasting < q - ROUNDING))
    }

    /// How many durations that all ended would show the `q`-quantile as precisely (Dorey and Korn, 1987).
    pub fn effective_count(&self, q: f64) -> f64 {
        let all = self.count as f64;
        let Some(Step { lasting, variance, .. }) = self.step(q).or(self.steps.last()) else { return 0.0 };
        let as_precise = (1.0 - lasting) / (lasting * variance);
        if as_precise.is_finite() { (as_precise + ROUNDING).min(all) } else { all }
    }

    /// The mean duration; `None` if the longest ones have not ended, since the mean depends on them.
    pub fn mean(&self) -> Option<f64> {
        let mut before = 1.0;
        let share = |step: &Step| std::mem::replace(&mut before, step.lasting) - step.lasting;
        let shares: Vec<f64> = self.steps.iter().map(share).collect();
        let mean = self.steps.iter().zip(shares).map(|(step, share)| step.time as f64 * share).sum();
        self.steps.last().filter(|last| last.lasting < ROUNDING).map(|_| mean)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Kaplan and Meier (1958), section 2: deaths at 0.8, 3.1, 5.4 and 9.2 months, losses at 1.0, 2.7, 7.0 and 12.1.
    #[test]
    fn it_reproduces_the_published_example() {
        let survival = Survival::new(vec![92, 8, 31, 54], vec![121, 10, 27, 70]);
        let expected = [(8, 0.875), (31, 0.7), (54, 0.525), (92, 0.2625)];
        for (&Step { time, lasting, .. }, expected) in survival.steps.iter().zip(expected) {
            assert!(time == expected.0 && (lasting - expected.1).abs() < 1e-12, "{time} {lasting}");
        }
        assert_eq!(survival.quantile(0.5), Some(Quantile::Is(92)));
        assert_eq!(survival.quantile(0.9), Some(Quantile::Above(121)));
        assert_eq!((survival.mean(), survival.count()), (None, 8));
    }

    #[test]
    fn without_open_durations_it_is_the_nearest_rank() {
        let survival = Survival::new((1..=1000).rev().collect(), Vec::new());
        for q in [0.0, 0.001, 0.5, 0.9, 0.99, 0.999, 1.0] {
            let rank = (q * 1000.0_f64).ceil().max(1.0) as u64;
            assert_eq!(survival.quantile(q), Some(Quantile::Is(rank)), "{q}");
        }
        assert!((survival.mean().unwrap() - 500.5).abs() < 1e-6);
        assert!((survival.effective_count(0.5) - 1000.0).abs() < 1e-6);
        assert_eq!(Survival::default().quantile(0.5), None);
    }
}
