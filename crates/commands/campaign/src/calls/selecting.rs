//! After a command that has run out of time, searches first with only the tests that add something, and then with all.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;

use seedstorm_oracle::experiment::Stepping;
use seedstorm_oracle::history::History;
use seedstorm_oracle::results::{AttemptEnd, CallResults, Gap, PointResult};
use seedstorm_suite::selection::{contains, go_test, group_of};

use super::runs::Runs;
use super::{Enumerated, EnumerationOptions, driver};

/// The tests that the next search leaves out. Go cannot skip a test and run one of its subtests.
fn left_out(history: &History) -> Vec<String> {
    let mut names = history.needless_tests();
    let parent = |name: &str| Some(name[..name.len() - go_test(name)?.split_once('/')?.1.len() - 1].to_owned());
    let parents: BTreeSet<String> = history.test_names().filter_map(parent).collect();
    names.retain(|name| !parents.contains(name));
    names
}

/// Adds what an earlier search of the same command has found. Its attempts count too, unless the later one is complete.
fn add_earlier(later: &mut CallResults, earlier: CallResults, is_complete: bool) {
    earlier.findings.into_iter().for_each(|finding| later.add_finding(finding));
    let unconfirmed = Vec::from_iter(earlier.unconfirmed.into_iter().filter(|finding| !later.has_equal(finding)));
    later.unconfirmed.extend(unconfirmed);
    if is_complete {
        return;
    }
    let mut places: BTreeMap<_, usize> = later.points.iter().map(PointResult::key).zip(0..).collect();
    for mut point in earlier.points {
        point.attempts.retain(|attempt| attempt.end != AttemptEnd::NotTried);
        match places.get(&point.key()) {
            Some(&place) => later.points[place].attempts.append(&mut point.attempts),
            None if point.attempts.is_empty() => {}
            None => {
                places.insert(point.key(), later.points.len());
                later.points.push(point);
            }
        }
    }
    let known: BTreeSet<String> = later.write_routes.iter().map(|it| it.route.clone()).collect();
    later.write_routes.extend(earlier.write_routes.into_iter().filter(|it| !known.contains(&it.route)));
    earlier.gaps.into_iter().for_each(|gap| later.add_gap(gap));
    if !later.has_reference && later.tests < earlier.tests {
        (later.tests, later.left_out_tests) = (earlier.tests, earlier.left_out_tests);
    }
    later.judge_routes();
}

pub(super) fn search(runs: &Runs<'_>, options: &EnumerationOptions<'_>) -> Enumerated {
    let mut is_selecting = options.has_limit && options.history.is_unfinished;
    let mut earlier: Option<Enumerated> = None;
    loop {
        let history = earlier.as_ref().map_or(options.history, |earlier| &earlier.history);
        let left_out = if is_selecting { left_out(history) } else { Vec::new() };
        let runs = runs.with(Stepping { left_out, ..runs.stepping.clone() });
        let mut found = driver::run(runs, &EnumerationOptions { history, ..*options });
        let has_left_out = found.results.left_out_tests > 0;
        if has_left_out {
            // A test that fails may only lack the others of its file.
            let failed = std::mem::take(&mut found.failed_tests);
            found
                .results
                .gaps
                .retain(|gap| !matches!(gap, Gap::FailingTests(_) | Gap::FailedRun(_) | Gap::InProcess | Gap::NoCalls));
            is_selecting = found.history.keep_groups(failed.iter().map(|test| group_of(test).to_owned()), contains);
        }
        if let Some(earlier) = earlier {
            add_earlier(&mut found.results, earlier.results, !found.history.is_unfinished);
            found.progress.made += earlier.progress.made;
            found.progress.planned += earlier.progress.made;
            found.time_of_attempts += earlier.time_of_attempts;
            found.joint_coverage = earlier.joint_coverage;
        }
        if !has_left_out || options.stop.load(Ordering::Relaxed) {
            return found;
        }
        earlier = Some(found);
    }
}
