//! Merges the results of an enumeration of calls, and counts them.

use std::collections::BTreeMap;
use std::time::Duration;

use seedstorm_oracle::results::{AttemptEnd, CallResults, Gap, Injection, PointResult};
use serde::{Deserialize, Serialize};

/// How much of an enumeration has been done.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct CallCounts {
    /// The number of points.
    pub(crate) points: u64,
    /// The number of points with an attempt that has not been made, and cannot wait for the last pass.
    pub(crate) remaining: u64,
    /// The number of attempts that have been made.
    pub(crate) attempts: u64,
    /// The number of those that could not be judged.
    pub(crate) inconclusive: u64,
    /// The number of test failures that a fault excuses.
    pub(crate) excused: u64,
    /// The number of attempts that have not been made, without those of the last pass.
    pub(crate) missing: u64,
    /// The number of runs that the last pass has yet to make.
    pub(crate) last_pass: u64,
    /// The number of pairs of requests.
    pub(crate) pairs: u64,
    /// The number of those that have not been tried.
    pub(crate) pairs_left: u64,
    /// The number of routes that may change data.
    pub(crate) write_routes: u64,
    /// The number of those that have had a fault.
    pub(crate) tried_routes: u64,
}

impl CallCounts {
    /// Counts these results.
    pub(crate) fn of(calls: &CallResults) -> Self {
        let mut counts = Self { points: calls.points.len() as u64, ..Self::default() };
        let mut routes = BTreeMap::<&str, bool>::new();
        for point in calls.points.iter().filter(|point| point.is_write && !point.attempts.is_empty()) {
            *routes.entry(&point.route).or_default() |= point.attempts.iter().any(|it| it.end != AttemptEnd::NotTried);
        }
        counts.write_routes = routes.len().max(calls.write_routes.len()) as u64;
        counts.tried_routes = routes.values().filter(|&&is_tried| is_tried).count() as u64;
        for point in &calls.points {
            counts.remaining += u64::from(!point.is_tried());
            for attempt in &point.attempts {
                counts.attempts += u64::from(attempt.end != AttemptEnd::NotTried);
                counts.inconclusive += u64::from(attempt.end == AttemptEnd::Inconclusive);
                counts.missing += u64::from(attempt.is_missing());
                let is_pair = attempt.fault == Injection::Overtake;
                counts.last_pass += u64::from(attempt.awaits_last_pass && !is_pair);
                counts.pairs += u64::from(is_pair);
                counts.pairs_left += u64::from(attempt.awaits_last_pass && is_pair);
                counts.excused += u64::from(attempt.excused);
            }
        }
        counts
    }
}

/// How far an enumeration had got when its time ran out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Incomplete {
    /// The number of runs with a broken call that were made.
    pub(crate) runs: u64,
    /// The number of all such runs, unless the calls were still being recorded.
    pub(crate) planned_runs: Option<u64>,
    /// The real time that the remaining runs would take at the speed of the others, if there were any.
    pub(crate) seconds_left: Option<u64>,
    /// Whether the tests take seconds each.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_slow_tests: bool,
    /// Whether the next command can go on where this one has ended.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_cache: bool,
}

impl Incomplete {
    /// Returns `None` if nothing is left to do. `runs` of the `planned` runs were made in the time `spent`, and `left`
    /// are not made or not confirmed.
    pub(crate) fn of(calls: &CallResults, [runs, planned, left]: [u64; 3], spent: Duration) -> Option<Self> {
        let seconds_left = (runs > 0).then(|| (spent.as_secs_f64() / runs as f64 * left as f64).ceil() as u64);
        let is_known = calls.has_reference || has_no_point(calls);
        (left > 0 || !is_known).then_some(Self {
            runs,
            planned_runs: is_known.then_some(planned),
            seconds_left,
            ..Self::default()
        })
    }
}

/// Whether there is no call to break, however much time the enumeration gets.
pub(crate) fn has_no_point(calls: &CallResults) -> bool {
    let is_final = |gap: &Gap| matches!(gap, Gap::NoCalls | Gap::InProcess | Gap::FailedRun(_));
    calls.points.is_empty() && (calls.has_reference || calls.gaps.iter().any(is_final))
}

/// The worst result of these points with one fault or with any, or `None` if they have no such attempt. A good result
/// needs all attempts but those of the last pass.
pub(crate) fn worst_end(points: &[&PointResult], fault: Option<Injection>) -> Option<AttemptEnd> {
    let attempts = points.iter().flat_map(|point| &point.attempts);
    let of_fault = attempts.filter(|attempt| fault.is_none_or(|fault| fault == attempt.fault));
    of_fault.max_by_key(|it| (it.end != AttemptEnd::NotTried || it.is_missing(), severity(it.end))).map(|it| it.end)
}

fn severity(end: AttemptEnd) -> (bool, bool, AttemptEnd) {
    (end >= AttemptEnd::Warned, end == AttemptEnd::NotTried, end)
}

/// Each route with its points. Those with the worst results come first.
pub(crate) fn routes(calls: &CallResults) -> Vec<(&str, Vec<&PointResult>)> {
    let mut routes: BTreeMap<&str, Vec<&PointResult>> = BTreeMap::new();
    for point in &calls.points {
        routes.entry(&point.route).or_default().push(point);
    }
    for finding in &calls.findings {
        routes.entry(&finding.route).or_default();
    }
    let mut sorted: Vec<(&str, Vec<&PointResult>)> = Vec::new();
    let key = |points: &[&PointResult]| worst_end(points, None).map(severity);
    for route in routes {
        sorted.insert(sorted.partition_point(|earlier| key(&earlier.1) >= key(&route.1)), route);
    }
    sorted
}

fn is_same_point((one, other): (&PointResult, &PointResult)) -> bool {
    let bare = |point: &PointResult| PointResult { attempts: Vec::new(), ..point.clone() };
    bare(one) == bare(other) && one.attempts.iter().map(|it| it.fault).eq(other.attempts.iter().map(|it| it.fault))
}

/// Adds the results of another shard. Returns false, and changes nothing, if it has other points.
pub(crate) fn merge(into: &mut Option<CallResults>, other: Option<CallResults>) -> bool {
    let Some(mut other) = other else { return true };
    let sum = into.get_or_insert_default();
    let is_same = sum.points.len() == other.points.len() && sum.points.iter().zip(&other.points).all(is_same_point);
    if !sum.has_reference {
        std::mem::swap(sum, &mut other);
    } else if other.has_reference && !is_same {
        return false;
    }
    for (point, more) in sum.points.iter_mut().zip(other.points).filter(|_| is_same) {
        for (attempt, more) in point.attempts.iter_mut().zip(more.attempts) {
            if (more.end, more.excused) > (attempt.end, attempt.excused) {
                *attempt = more;
            }
        }
    }
    other.findings.into_iter().for_each(|finding| sum.add_finding(finding));
    other.unconfirmed.retain(|finding| !sum.has_equal(finding));
    sum.unconfirmed.append(&mut other.unconfirmed);
    other.gaps.into_iter().for_each(|gap| sum.add_gap(gap));
    sum.judge_routes();
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_enumeration_is_incomplete_until_all_attempts_are_made() {
        let incomplete = |counts: [u64; 3], has_reference| {
            let points = Vec::from_iter((counts[1] > 0).then(PointResult::default));
            let calls = CallResults { has_reference, points, ..CallResults::default() };
            let incomplete = Incomplete::of(&calls, counts, Duration::from_secs(10));
            incomplete.map(|it| (it.runs, it.planned_runs, it.seconds_left))
        };
        assert_eq!(incomplete([1, 3, 2], true), Some((1, Some(3), Some(20))));
        assert_eq!(incomplete([0, 1, 1], true), Some((0, Some(1), None)));
        assert_eq!(incomplete([0; 3], false), Some((0, None, None)));
        assert_eq!([incomplete([1, 1, 0], true), incomplete([0; 3], true)], [None, None]);
    }
}
