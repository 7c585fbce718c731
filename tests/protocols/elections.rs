//! Compares the duration of the first election with the model behind Figure 9.9 of Ongaro's thesis: five nodes on a
//! wide-area network. One-way latency is uniform in 30–40 ms, timeouts in 300–600 ms, and all timers start at the
//! beginning of the run. The regular test runs 10,000 elections per row; the campaign runs 50,000, or 500,000 with:
//!
//! ```console
//! SEEDSTORM_TEST_SCALE=1000 cargo test-quick --test protocols -- --ignored --nocapture elections::
//! ```

use seedstorm::fault::{Fault, FaultEntry, FaultPlan, StrikePoint, Target, Unsynced};
use seedstorm::ids::NodeSet;
use seedstorm::process::NodeId;
use seedstorm::protocol::raft::Raft;
use seedstorm::rng::{Seed, Seeds};
use seedstorm::runner::{self, ProtocolRunner};
use seedstorm::scenario::{Document, Scenario};
use seedstorm::time::Time;

const WIDE_AREA: &str = r#"{
  "seedstorm": 1, "protocol": "raft", "nodes": 5,
  "params": { "election_timeout": ["300ms", "600ms"], "heartbeat": "100ms", "pre_vote": false, "check_quorum": false },
  "network": { "latency": ["30ms", "40ms"] },
  "disk": { "sync": "0s" },
  "run_for": "1h", "settle": "0s"
}"#;

/// Election times in ms with `failed` of the five nodes down, from a Monte Carlo simulation of the thesis's own model.
/// The means in the figure itself are 430, 469 and 632. The 99.9th percentile with one node down, 1416, is from two
/// million elections of the same model, because both sources have too few elections for it (1459 and 1387).
struct Row {
    failed: u32,
    mean: f64,
    /// Median, 90th, 99th and 99.9th percentile.
    quantiles: [f64; 4],
}

const ROWS: [Row; 3] = [
    Row { failed: 0, mean: 429.0, quantiles: [409.0, 488.0, 831.0, 1000.0] },
    Row { failed: 1, mean: 468.0, quantiles: [423.0, 564.0, 1003.0, 1416.0] },
    Row { failed: 2, mean: 623.0, quantiles: [465.0, 1048.0, 1835.0, 2665.0] },
];

const SHARES: [f64; 4] = [0.5, 0.9, 0.99, 0.999];

/// Returns the scenario, and a plan that crashes the last `failed` nodes before anything else happens.
fn prepare_run(failed: u32) -> (Scenario, FaultPlan) {
    let document = Document::parse(WIDE_AREA).unwrap();
    let (scenario, mut plan) = runner::prepare(ProtocolRunner::<Raft>::NEW, &document, Seed(0)).unwrap();
    if failed > 0 {
        plan.timeline.push(FaultEntry {
            id: "down".to_owned(),
            at: Some(Time::ZERO),
            after: None,
            lasts: None,
            kind: Fault::Crash { unsynced: Unsynced::None, strike: StrikePoint::Between },
            who: Target::Nodes((5 - failed..5).map(NodeId).collect::<NodeSet>()),
        });
    }
    (scenario, plan)
}

/// Returns the time until there is a leader, in milliseconds.
fn run_election(scenario: &Scenario, mut plan: FaultPlan, seed: u64) -> f64 {
    plan.seeds = Seeds::derive(Seed(seed));
    let mut sim = runner::sim::<Raft>(scenario, plan).unwrap();
    while sim.leader().is_none() {
        assert!(sim.step(), "no leader in an hour");
    }
    sim.now().0 as f64 / 1e6
}

/// Returns the mean and the quantiles of the durations of this many elections.
fn measure(failed: u32, elections: u64) -> (f64, [f64; 4]) {
    let (scenario, plan) = prepare_run(failed);
    let mut times: Vec<f64> = (0..elections).map(|seed| run_election(&scenario, plan.clone(), seed)).collect();
    times.sort_by(f64::total_cmp);
    let quantile = |share: f64| times[((elections as f64 * share) as usize).min(times.len() - 1)];
    (times.iter().sum::<f64>() / elections as f64, SHARES.map(quantile))
}

fn relative_error(measured: f64, expected: f64) -> f64 {
    (measured / expected - 1.0).abs()
}

#[test]
fn election_times_match_the_model_of_the_thesis() {
    for row in ROWS {
        let (mean, quantiles) = measure(row.failed, 10_000);
        assert!(relative_error(mean, row.mean) < 0.03, "{} failed: mean {mean} instead of {}", row.failed, row.mean);
        // 10,000 elections are too few for the higher percentiles.
        let [median, ..] = quantiles;
        assert!(relative_error(median, row.quantiles[0]) < 0.03, "{} failed: median {median}", row.failed);
    }
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn election_times_of_a_campaign_match_the_model_of_the_thesis() {
    println!("{:>6} {:>24} {:>24} {:>24} {:>24} {:>24}", "failed", "mean", "p50", "p90", "p99", "p99.9");
    // Percentiles of the smaller sample vary about three times as much.
    let (elections, tolerance) = if crate::wants_whole_tables() { (500_000, 0.03) } else { (50_000, 0.05) };
    let mut worst: f64 = 0.0;
    for row in ROWS {
        let (mean, quantiles) = measure(row.failed, elections);
        print!("{:>6}", row.failed);
        let expected = std::iter::once(row.mean).chain(row.quantiles);
        for (measured, expected) in std::iter::once(mean).chain(quantiles).zip(expected) {
            worst = worst.max(relative_error(measured, expected));
            print!(" {:>24}", format!("{measured:.1} ({expected}, {:+.2} %)", (measured / expected - 1.0) * 100.0));
        }
        println!();
    }
    assert!(worst < tolerance, "{:.2} % away from the model", worst * 100.0);
}

/// n2 waits less long for a leader than its group does, so it is always elected first.
#[test]
fn a_node_can_have_settings_of_its_own() {
    let text = r#"{
      "seedstorm": 1, "protocol": "raft", "nodes": 3, "run_for": "1s", "settle": "0s",
      "params_of": { "replica": { "election_timeout": ["400ms", "500ms"] }, "2": { "election_timeout": ["60ms", "80ms"] } }
    }"#;
    let (document, raft) = (Document::parse(text).unwrap(), ProtocolRunner::<Raft>::NEW);
    for seed in 0..10 {
        let (scenario, plan) = runner::prepare(raft, &document, Seed(seed)).unwrap();
        let mut sim = runner::sim::<Raft>(&scenario, plan).unwrap();
        sim.run_until(Time(300_000_000));
        assert!(sim.node(NodeId(2)).unwrap().is_leader(), "seed {seed}");
    }
}
