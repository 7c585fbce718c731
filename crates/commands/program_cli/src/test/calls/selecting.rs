//! After a command that has run out of time, searches first with only the tests that add something, and then with all.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;

use seedstorm_oracle::experiment::Stepping;
use seedstorm_oracle::history::History;
use seedstorm_oracle::results::{AttemptEnd, CallFinding, CallResults, Gap, PointResult};
use seedstorm_suite::selection::{contains, go_test, group_of};

use super::driver;
use super::enumeration::{Enumerated, EnumerationOptions};
use super::runs::Runs;
use super::work::{Dismissal, Event};

/// The part of a name by which a runner skips a test. Go and Rust do not know the package, and Jasmine does not know
/// the number of a repeated name.
fn skipped_as(name: &str) -> &str {
    let of_rust = name.split_once("::").filter(|(package, _)| !package.contains('.')).map(|(_, path)| path);
    let unnumbered = name.strip_suffix(')').and_then(|it| it.trim_end_matches(char::is_numeric).strip_suffix(" ("));
    go_test(name).or(of_rust).or(unnumbered).unwrap_or(name)
}

/// The tests that the next search leaves out. Go cannot skip a test and run one of its subtests.
fn left_out(history: &History) -> Vec<String> {
    let mut names: BTreeSet<String> = history.needless_tests().into_iter().collect();
    let parent = |name: &str| Some(name[..name.len() - go_test(name)?.split_once('/')?.1.len() - 1].to_owned());
    let parents: BTreeSet<String> = history.test_names().filter_map(parent).collect();
    let kept: BTreeSet<&str> = history.test_names().filter(|name| !names.contains(*name)).map(skipped_as).collect();
    names.retain(|name| !parents.contains(name) && !kept.contains(skipped_as(name)));
    names.into_iter().collect()
}

/// The findings of a search with fewer tests that a complete one does not have.
fn dismissed(complete: &CallResults, earlier: CallResults) -> Vec<CallFinding> {
    let all = earlier.findings.into_iter().chain(earlier.unconfirmed);
    all.filter(|finding| !complete.findings.iter().any(|it| it.has_same_cause(finding))).collect()
}

/// Adds what an earlier search of the same command has found and tried.
fn add_earlier(later: &mut CallResults, earlier: CallResults) {
    earlier.findings.into_iter().for_each(|finding| later.add_finding(finding));
    let unconfirmed = Vec::from_iter(earlier.unconfirmed.into_iter().filter(|finding| !later.has_equal(finding)));
    later.unconfirmed.extend(unconfirmed);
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
            if found.history.is_unfinished {
                add_earlier(&mut found.results, earlier.results);
            } else {
                for finding in dismissed(&found.results, earlier.results) {
                    options.observer.on(&Event::Dismissed(finding, Dismissal::LaterTests));
                }
            }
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

#[cfg(test)]
mod tests {
    use super::*;

    fn with_findings(routes: &[&str]) -> CallResults {
        let finding = |route| {
            let rest = r#""variant": "", "rank": 0, "summary": "", "details": [], "is_lasting": false"#;
            serde_json::from_str(&format!(r#"{{"rule": "lost_work", "route": "{route}", {rest}}}"#)).unwrap()
        };
        CallResults { findings: routes.iter().map(finding).collect(), ..CallResults::default() }
    }

    #[test]
    fn a_finding_with_fewer_tests_stays_unless_a_complete_search_lacks_it() {
        let (earlier, mut later) = (with_findings(&["PUT /a", "PUT /b"]), with_findings(&["PUT /b"]));
        assert_eq!(dismissed(&later, earlier.clone()), with_findings(&["PUT /a"]).findings);
        add_earlier(&mut later, earlier.clone());
        assert_eq!(later.findings, earlier.findings);
    }

    #[test]
    fn tests_that_a_runner_cannot_tell_apart_are_skipped_together() {
        for [one, other] in [["a.TestCreate", "b.TestCreate"], ["a::api::adds", "b::api::adds"], ["a > x", "a > x (2)"]]
        {
            assert_eq!(skipped_as(one), skipped_as(other));
        }
        assert_ne!(skipped_as("a.py::test_x"), skipped_as("b.py::test_x"));
    }
}
