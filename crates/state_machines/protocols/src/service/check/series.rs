//! What charts show of a run over time.

use super::slots::{Slot, Slots};
use crate::service::Burst;
use seedstorm_base::time::{Span, Time};
use seedstorm_model::property::measure::percentile;
use seedstorm_model::property::series::{Series, SeriesUnit};

/// How a series is computed from the slots of a part of the run.
type Value = fn(&[Slot]) -> Option<u64>;

fn sum(slots: &[Slot], count: fn(&Slot) -> u64) -> Option<u64> {
    Some(slots.iter().map(count).sum())
}

fn quantile(slots: &[Slot], part: usize) -> Option<u64> {
    let mut times: Vec<Span> = slots.iter().flat_map(|slot| &slot.took).copied().collect();
    times.sort_unstable();
    (!times.is_empty()).then(|| percentile(&times, part).0)
}

const SERIES: [(&str, &str, SeriesUnit, Value); 6] = [
    ("load", "external requests", SeriesUnit::Rate, |slots| sum(slots, |slot| slot.asked)),
    ("goodput", "requests that were answered in time", SeriesUnit::Rate, |slots| sum(slots, |slot| slot.answered)),
    ("retries", "retries and hedged requests of all callers", SeriesUnit::Rate, |slots| {
        sum(slots, |slot| slot.retries)
    }),
    ("queue", "requests that wait for workers", SeriesUnit::Number, |slots| slots.last().map(|slot| slot.queue)),
    ("response.p50", "median time from a request to its answer", SeriesUnit::Time, |slots| quantile(slots, 500)),
    ("response.p99", "99th percentile of the time from a request to its answer", SeriesUnit::Time, |slots| {
        quantile(slots, 990)
    }),
];

pub(super) fn all(slots: &Slots, bursts: &[Burst], until: Time) -> Vec<Series> {
    let length = Series::slot(until);
    let starts = || (0..Series::SLOTS).map(|n| Time(n * length.0));
    let series = |(name, about, unit, value): (&str, &str, SeriesUnit, Value)| {
        let values = starts().map(|from| value(slots.between(from, (from + length).min(until)))).collect();
        Series { name: name.to_owned(), about: about.to_owned(), unit, slot: length, values }
    };
    let mut all: Vec<Series> = SERIES.into_iter().map(series).collect();
    if !bursts.is_empty() {
        let is_active = |from: Time| {
            let overlaps = |burst: &Burst| burst.at < from + length && from < burst.at + burst.lasts;
            Some(u64::from(bursts.iter().any(overlaps)))
        };
        let (name, about) = ("burst".to_owned(), "a burst of requests".to_owned());
        let values = starts().map(is_active).collect();
        all.push(Series { name, about, unit: SeriesUnit::Period, slot: length, values });
    }
    all
}
