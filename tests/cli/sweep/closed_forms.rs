//! The default sweeps measure the system, and not the harness: they agree with closed forms, and leave out the start-up
//! and the liveness phase.

use seedstorm::sweep::Results;
use seedstorm::sweep::cell::Figure;

use super::sweep;
use crate::lab::Sandbox;

/// Runs a sweep. Returns its results, its text, and the names of its charts.
pub(super) fn swept(args: &str) -> (Results, String, Vec<String>) {
    let lab = Sandbox::new();
    let said = sweep(&lab, &format!("{args} --out out"));
    assert_eq!(said.code, 0, "{args}: {}", said.err);
    let charts = lab.files_in("out").into_iter().filter_map(|file| Some(file.strip_suffix(".svg")?.to_owned()));
    (Results::load(&lab.path("out/cells.json")).unwrap(), said.unwrapped(), charts.collect())
}

pub(super) fn figure(results: &Results, cell: usize, name: &str) -> Figure {
    results.cells[cell].figure(name).unwrap_or_else(|| panic!("cell {cell} has no {name}"))
}

/// Each cell's figure has the expected value within its interval, or within three per cent.
fn assert_agrees(results: &Results, name: &str, expected: &[f64]) {
    assert_eq!(results.cells.len(), expected.len());
    for (cell, &expected) in expected.iter().enumerate() {
        let measured = figure(results, cell, name);
        let agrees = measured.estimate().contains(expected) || (measured.value / expected - 1.0).abs() <= 0.03;
        assert!(agrees, "{name} in cell {cell}: {measured:?} instead of {expected}");
    }
}

#[test]
fn a_crash_is_detected_after_the_shift_and_half_an_interval() {
    let (results, text, _) = swept("heartbeat --vary crashes=10,20");
    assert_agrees(&results, "detection_time.p50", &[0.35, 0.35]);
    assert!(text.contains("2 points compared with the median time to detect a crash"), "{text}");
    let (results, ..) = swept("heartbeat --vary faults.kill.every=3s --seeds 100");
    assert_agrees(&results, "detection_time.p50", &[0.35]);
    let (results, ..) = swept("heartbeat --vary interval=100ms,500ms --seeds 50");
    assert_agrees(&results, "detection_time.p50", &[0.35, 0.55]);
}

#[test]
fn a_false_suspicion_takes_three_lost_heartbeats() {
    let (results, ..) = swept("heartbeat --vary loss=10%,20%,30%");
    assert_agrees(&results, "mistakes", &[0.1, 0.2, 0.3].map(|loss: f64| 10.0 * loss.powi(3) * (1.0 - loss)));
}

/// A transfer has one or two payees, so it has one, two or three of the three participants with the chances 2, 6 and 1
/// in 9. Each needs four messages.
#[test]
fn a_transaction_without_retries_commits_if_no_message_is_lost() {
    let (results, text, charts) = swept("2pc --vary loss=5%,20% --set workload.attempts=1 --seeds 60");
    let commits = |loss: f64| {
        let one = (1.0 - loss).powi(4);
        (2.0 * one + 6.0 * one.powi(2) + one.powi(3)) / 9.0
    };
    assert_agrees(&results, "committed", &[0.05, 0.2].map(commits));
    assert_agrees(&results, "aborted", &[0.05, 0.2].map(|loss| 1.0 - commits(loss)));
    assert!(text.contains("loss committed aborted availability") && !text.contains("uptime"), "{text}");
    assert_eq!(charts, ["aborted", "availability", "committed"]);
}

#[test]
fn retries_do_not_overload_the_calm_commit_protocol() {
    let (results, ..) = swept("2pc --vary workload.attempts=1,20 --set loss=10% --set timeout=150ms --seeds 10");
    let [without, with] = [0, 1].map(|cell| figure(&results, cell, "availability").value);
    assert!(with > without + 0.1, "{without} {with}");
}

#[test]
fn a_majority_is_up_with_the_binomial_chance() {
    // Each of three nodes is down for this share of the time.
    let majority = |down: f64| (1.0 - down).powi(3) + 3.0 * down * (1.0 - down).powi(2);
    let (results, ..) = swept("raft --vary crashes=30,90 --set nodes=3 --metric majority_up");
    assert_agrees(&results, "majority_up", &[30.0, 90.0].map(|rate| majority(rate / 60.0 * 0.5 / 3.0)));
    assert!(figure(&results, 0, "majority_up").high < Some(0.99), "crashes overlap");
    let (results, ..) =
        swept("raft --vary repair=1s,3s --set crashes=20 --set nodes=3 --metric majority_up --seeds 30");
    assert_agrees(&results, "majority_up", &[1.0, 3.0].map(|repair| majority(20.0 / 60.0 * repair / 3.0)));
}

#[test]
fn figures_leave_out_the_first_election_and_the_liveness_phase() {
    let (results, _, charts) = swept("raft --vary delay=0ms,5ms --seeds 20");
    let (without_phase, ..) = swept("raft --vary delay=0ms,5ms --set settle=0s --seeds 20");
    for cell in [0, 1] {
        // An election takes at least 150 ms.
        assert!(figure(&results, cell, "latency.p99").value < 0.1, "{:?}", results.cells[cell]);
        for cost in ["messages_per_operation", "forced_writes_per_operation"] {
            assert_eq!(figure(&results, cell, cost), figure(&without_phase, cell, cost));
        }
        assert_eq!(results.cells[cell].figure("recovery.p50"), None);
    }
    assert!(charts.len() <= 3 && !charts.contains(&"availability".to_owned()), "{charts:?}");
    let (ring, ..) = swept("ring --vary loss=0% --seeds 10");
    assert_eq!(figure(&ring, 0, "availability").value, 1.0);
}

#[test]
fn nothing_recovers_if_nothing_failed() {
    let (results, ..) = swept("raft --vary partitions=0,30 --metric recovery.p50 --seeds 5");
    assert_eq!([0, 1].map(|cell| results.cells[cell].figure("recovery.p50").is_some()), [false, true]);
}

#[test]
fn the_interval_of_a_point_without_failures_does_not_make_a_curve_flat() {
    let (results, text, _) = swept("raft --vary crashes=0,30 --metric availability --seeds 10");
    let [calm, crashing] = [0, 1].map(|cell| figure(&results, cell, "availability"));
    assert!(calm.estimate().contains(crashing.value), "{calm:?} {crashing:?}");
    assert!(!text.contains("flat within"), "{text}");
}
