//! What happened when, over the runs of a cell: throughput, latency and leadership in slots of virtual time.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::sample::{Metric, Unit};
use seedstorm_base::time::Time;
use seedstorm_kernel::sim::Course;
use seedstorm_model::property::measure::percentile;
use seedstorm_model::property::series::{Series, SeriesUnit};

/// The figures that a course consists of, with their units and meanings.
pub const COURSE_FIGURES: [(&str, Unit, &str); 5] = [
    ("throughput", Unit::PerSecond, "responses per second"),
    ("latency.p50", Unit::Seconds, "median latency of the operations that were due in each hundredth of the run"),
    (
        "latency.p99",
        Unit::Seconds,
        "99th percentile of the latency of the operations that were due in each hundredth of the run",
    ),
    ("leader", Unit::Share, "share of the time with a leader that could commit"),
    (FAULTS, Unit::Share, "share of the time with an active fault"),
];

/// The figure that charts of courses also show as their background.
pub const FAULTS: &str = "faults";

/// Number of slots that a course is divided into.
const SLOTS: usize = Series::SLOTS as usize;

/// The course of one run. Instants and durations are in nanoseconds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RunCourse {
    ended: u64,
    /// When each answered operation was due, and its latency.
    answers: Vec<[u64; 2]>,
    unanswered: Vec<u64>,
    led: Vec<[u64; 2]>,
    faults: Vec<[u64; 2]>,
    /// What the properties measured.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    series: Vec<Series>,
}

impl From<&Course> for RunCourse {
    fn from(course: &Course) -> Self {
        let periods =
            |all: &[[Time; 2]]| -> Vec<[u64; 2]> { all.iter().map(|period| period.map(|end| end.0)).collect() };
        let (bands, series) = course.series.iter().cloned().partition::<Vec<_>, _>(|it| it.unit == SeriesUnit::Period);
        let mut faults = periods(&course.faults);
        faults.extend(bands.iter().flat_map(active_slots));
        Self {
            ended: course.ended.0,
            answers: course.answers.iter().map(|(due, latency)| [due.0, latency.0]).collect(),
            unanswered: course.unanswered.iter().map(|due| due.0).collect(),
            led: periods(&course.led),
            faults,
            series,
        }
    }
}

/// The slots in which something was the case.
fn active_slots(Series { slot, values, .. }: &Series) -> Vec<[u64; 2]> {
    let active = (0..).zip(values).filter(|(_, value)| value.is_some_and(|value| value > 0));
    active.map(|(n, _): (u64, _)| [n * slot.0, (n + 1) * slot.0]).collect()
}

impl RunCourse {
    /// The figures that only this protocol has.
    #[must_use]
    pub fn own_figures(&self) -> Vec<Metric> {
        let metric = |Series { name, about, unit, .. }: &Series| {
            let unit = match unit {
                SeriesUnit::Rate => Unit::PerSecond,
                SeriesUnit::Time => Unit::Seconds,
                SeriesUnit::Number | SeriesUnit::Period => Unit::Number,
            };
            Metric { name: name.clone(), about: about.clone(), unit, more_is_better: false }
        };
        self.series.iter().map(metric).collect()
    }
}

/// The course of all runs of a cell.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CellCourse {
    /// The length of a slot in seconds.
    pub slot: f64,
    /// The figures by name, with a value for each slot in which there was something to measure.
    pub figures: BTreeMap<String, Vec<Option<SlotValue>>>,
    /// Those that only this protocol has.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub own: Vec<Metric>,
}

/// A value in a slot.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SlotValue {
    /// The value, in the unit of its figure. If each run has its own, this is their median.
    pub value: f64,
    /// The 10th and the 90th percentile of the runs, if each has its own value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub runs: Option<[f64; 2]>,
    /// The value is only a lower bound: too many operations had no answer.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub above: bool,
}

/// Nanoseconds per second.
const SECOND: f64 = 1e9;

impl CellCourse {
    /// Returns the course of these runs. `None` if there are none, or if they ended at once.
    #[must_use]
    pub fn of(runs: &[&RunCourse]) -> Option<Self> {
        let ended = runs.iter().map(|run| run.ended).max().filter(|&ended| ended > 0)?;
        let length = ended.div_ceil(SLOTS as u64);
        let place = |at: u64| usize::try_from(at / length).unwrap_or(SLOTS).min(SLOTS - 1);
        let known = |value: f64| Some(SlotValue { value, runs: None, above: false });
        // A run that ended early says nothing about later slots.
        let observed = overlaps(runs.iter().map(|run| [0, run.ended]), length);
        let share = |of: fn(&RunCourse) -> &[[u64; 2]]| -> Vec<Option<SlotValue>> {
            let active = overlaps(runs.iter().flat_map(|run| union(of(run))), length);
            let share = |(active, all): (u64, &u64)| (*all > 0).then(|| known(active as f64 / *all as f64)).flatten();
            active.into_iter().zip(&observed).map(share).collect()
        };
        let mut answered = vec![0_u64; SLOTS];
        let mut waits: Vec<Vec<(u64, bool)>> = vec![Vec::new(); SLOTS];
        for run in runs {
            for &[due, latency] in &run.answers {
                answered[place(due + latency)] += 1;
                waits[place(due)].push((latency, false));
            }
            for &due in &run.unanswered {
                waits[place(due)].push((run.ended.saturating_sub(due), true));
            }
        }
        // What was never answered took longer than all that was.
        waits.iter_mut().for_each(|waits| waits.sort_unstable_by_key(|&(wait, is_open)| (is_open, wait)));
        let quantile = |q: f64| {
            let nearest = |waits: &Vec<(u64, bool)>| {
                let rank = (q * waits.len() as f64).ceil().max(1.0) as usize;
                let &(wait, above) = waits.get(rank - 1)?;
                // Operations that fell due just before the end say nothing.
                let is_known = !above || wait > 2 * length;
                is_known.then_some(SlotValue { value: wait as f64 / SECOND, runs: None, above })
            };
            waits.iter().map(nearest).collect::<Vec<_>>()
        };
        let rate = |(answered, time): (&u64, &u64)| {
            (*time > 0).then(|| known(*answered as f64 * SECOND / *time as f64)).flatten()
        };
        let figures = [
            answered.iter().zip(&observed).map(rate).collect(),
            quantile(0.5),
            quantile(0.99),
            share(|run| &run.led),
            share(|run| &run.faults),
        ];
        let names = COURSE_FIGURES.iter().map(|(name, ..)| (*name).to_owned());
        let mut figures: BTreeMap<String, _> = names.zip(figures).collect();
        let own = runs.first().map(|run| run.own_figures()).unwrap_or_default();
        figures.extend(own.iter().map(|metric| (metric.name.clone(), medians(runs, &metric.name))));
        Some(Self { slot: length as f64 / SECOND, figures, own })
    }
}

/// Returns the median of the runs in each slot of a series.
fn medians(runs: &[&RunCourse], name: &str) -> Vec<Option<SlotValue>> {
    let all: Vec<&Series> = runs.iter().flat_map(|run| &run.series).filter(|series| series.name == name).collect();
    let in_slot = |n: usize| {
        let value = |series: &&Series| {
            let value = (*series.values.get(n)?)? as f64;
            Some(match series.unit {
                SeriesUnit::Rate => value * SECOND / series.slot.0 as f64,
                SeriesUnit::Time => value / SECOND,
                SeriesUnit::Number | SeriesUnit::Period => value,
            })
        };
        let mut values: Vec<f64> = all.iter().filter_map(value).collect();
        values.sort_unstable_by(f64::total_cmp);
        let [low, value, high] = [100, 500, 900].map(|part| (!values.is_empty()).then(|| percentile(&values, part)));
        Some(SlotValue { value: value?, runs: low.zip(high).map(|(low, high)| [low, high]), above: false })
    };
    (0..SLOTS).map(in_slot).collect()
}

/// Returns how much of these periods falls into each slot.
fn overlaps(periods: impl Iterator<Item = [u64; 2]>, length: u64) -> Vec<u64> {
    let mut slots = vec![0; SLOTS];
    for [begins, ends] in periods {
        for (slot, begin) in slots.iter_mut().zip((0..).step_by(usize::try_from(length).unwrap_or(usize::MAX))) {
            *slot += ends.min(begin + length).saturating_sub(begins.max(begin));
        }
    }
    slots
}

/// Joins periods that overlap.
fn union(periods: &[[u64; 2]]) -> Vec<[u64; 2]> {
    let mut sorted = periods.to_vec();
    sorted.sort_unstable();
    let mut joined: Vec<[u64; 2]> = Vec::new();
    for [begins, ends] in sorted {
        match joined.last_mut() {
            Some(last) if begins <= last[1] => last[1] = last[1].max(ends),
            _ => joined.push([begins, ends]),
        }
    }
    joined
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedstorm_base::time::Span;

    #[test]
    fn slots_show_what_happened_in_them() {
        let queue = |waiting: u64| Series {
            name: "queue".to_owned(),
            about: "requests that wait".to_owned(),
            unit: SeriesUnit::Number,
            slot: Span::secs(1),
            values: vec![Some(waiting); 100],
        };
        // An operation falls due every second. From 40 s to 60 s nobody answers; the last one is never answered.
        let second = 1_000_000_000;
        let answer = |n: u64| [n * second, if (40..60).contains(&n) { (60 - n) * second } else { second / 10 }];
        let run = RunCourse {
            ended: 100 * second,
            answers: (0..99).filter(|&n| n != 90).map(answer).collect(),
            unanswered: vec![90 * second, 99 * second],
            led: vec![[10 * second, 40 * second], [60 * second, 100 * second]],
            faults: vec![[40 * second, 55 * second], [50 * second, 60 * second]],
            series: Vec::new(),
        };
        let runs = [1, 7, 9].map(|waiting| RunCourse { series: vec![queue(waiting)], ..run.clone() });
        let course = CellCourse::of(&runs.each_ref()).unwrap();
        let at = |figure: &str, slot: usize| course.figures[figure][slot].unwrap();
        let value = |figure: &str, slot: usize| at(figure, slot).value;
        assert_eq!(course.slot, 1.0);
        assert_eq!([5, 45, 60, 70].map(|slot| value("throughput", slot)), [1.0, 0.0, 21.0, 1.0]);
        assert_eq!([5, 40, 59].map(|slot| value("latency.p99", slot)), [0.1, 20.0, 1.0]);
        assert_eq!(at("latency.p50", 90), SlotValue { value: 10.0, runs: None, above: true });
        assert_eq!(course.figures["latency.p50"][99], None);
        assert_eq!([5, 20, 45, 80].map(|slot| value("leader", slot)), [0.0, 1.0, 0.0, 1.0]);
        assert_eq!([39, 40, 52, 59, 60].map(|slot| value(FAULTS, slot)), [0.0, 1.0, 1.0, 1.0, 0.0]);
        assert_eq!(at("queue", 3), SlotValue { value: 7.0, runs: Some([1.0, 9.0]), above: false });
        assert_eq!(CellCourse::of(&[]), None);
    }
}
