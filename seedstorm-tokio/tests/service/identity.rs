//! Two assertions in one service are two failures, whatever values their messages have.

use std::sync::atomic::AtomicBool;
use std::time::Duration;

use seedstorm_tokio::seedstorm::campaign::Check;
use seedstorm_tokio::seedstorm::rng::Seed;
use seedstorm_tokio::seedstorm::runner::{RunOptions, prepare};
use seedstorm_tokio::seedstorm::scenario::{FORMAT, Reproducer};
use seedstorm_tokio::seedstorm::shrink::{NoListener, ShrinkBudget, shrink};
use seedstorm_tokio::{Service, fs};
use tokio::time::{Instant, sleep};

use super::lab::{failure, scenario};

/// The kill fails the first assertion, and the pause alone would fail the second.
const KILL_AND_PAUSE: &str = r#""faults": { "timeline": [
    { "id": "kill", "at": "500ms", "lasts": "10ms", "kind": { "kill": {} }, "who": [1] },
    { "id": "pause", "at": "1s", "lasts": "5s", "kind": { "pause": {} }, "who": [1] }] }"#;

fn fragile() -> Service {
    Service::new("test", "must be neither restarted nor slow").server(|_| async {
        let has_restarted = fs::read("started").await.is_ok();
        fs::write("started", "yes").await.unwrap();
        let start = Instant::now();
        sleep(Duration::from_secs(2)).await;
        assert!(!has_restarted, "restarted {:?} ago", start.elapsed());
        assert!(start.elapsed() < Duration::from_secs(3), "slow: {:?}", start.elapsed());
        std::future::pending::<()>().await;
    })
}

#[test]
fn each_assertion_is_one_finding() {
    let faults = r#""faults": { "kill": { "every": "4s", "down": "10ms" },
        "pause": { "every": "2s", "lasts": ["2s", "4s"] } }"#;
    let check = Check::new(seedstorm_tokio::runner(fragile), scenario(faults)).unwrap();
    let findings = check.tally(30).findings;
    assert_eq!(findings.iter().filter(|finding| finding.name() == "panic").count(), 2, "{findings:#?}");
}

#[cfg(all(feature = "programs", target_arch = "x86_64"))]
#[test]
fn two_assertions_differ_in_processes_too() {
    let identity = |faults: &str| failure(|| fragile().in_processes(), faults).identity();
    let restarted = identity(KILL_AND_PAUSE);
    assert!(restarted == identity(&KILL_AND_PAUSE.replace("500ms", "700ms")));
    assert!(restarted != identity(&KILL_AND_PAUSE.replace("500ms", "15s")));
}

#[test]
fn shrinking_keeps_the_assertion() {
    let runner = seedstorm_tokio::runner(fragile);
    let (scenario, plan) = prepare(runner, &scenario(KILL_AND_PAUSE), Seed(0)).unwrap();
    let outcome = runner.run(&scenario, plan.clone(), RunOptions::default()).unwrap().outcome;
    let reproducer = Reproducer {
        seedstorm: FORMAT,
        version: String::new(),
        revision: None,
        seed: None,
        scenario,
        plan,
        verdict: outcome.failure(),
        digest: Some(outcome.digest),
        events: Some(outcome.events),
        environment: None,
    };
    let budget = ShrinkBudget { runs: 200, ..ShrinkBudget::default() };
    let shrunk = shrink(runner, &reproducer, budget, &AtomicBool::new(false), &NoListener).unwrap();
    assert!(shrunk.failure.evidence.get("message").unwrap().starts_with("restarted"), "{:?}", shrunk.failure);
}

#[test]
fn a_stored_panic_recurs_after_its_line_has_moved() {
    let now = failure(fragile, KILL_AND_PAUSE);
    let mut stored = now.clone();
    stored.evidence.kind = format!("panicked at {}:1:1", file!());
    assert!(stored.identity() != now.identity() && stored.recurs_as(&now));
    assert!(!stored.recurs_as(&failure(fragile, &KILL_AND_PAUSE.replace("500ms", "15s"))));
}
