//! Compares measurements of the commit protocols with the formulas in their documentation: how often and for how long
//! two-phase commit blocks, and how many messages and forced writes either protocol needs.

use seedstorm::property::measure::Reading;
use seedstorm::rng::Seed;
use seedstorm::runner::{BUILT_IN, RunOptions, prepare, runner_for};
use seedstorm::scenario::Document;
use seedstorm::sweep::theory::theory;

/// Totals over many runs.
#[derive(Default)]
struct Blocking {
    transactions: u128,
    blocked: u128,
    /// How long a participant was blocked, in nanoseconds, for each time.
    times: Vec<u64>,
}

/// The coordinator crashes after exponential times with the mean `up`, at any point of its work. There is a single
/// client, so each crash affects at most one transaction.
fn scenario(up: &str) -> Document {
    let text = format!(
        r#"{{
            "seedstorm": 1, "protocol": "two_phase", "nodes": {{ "coordinator": 1, "participant": 2 }},
            "params": {{ "timeout": "100ms", "retry": "50ms" }},
            "network": {{ "latency": "20ms" }}, "disk": {{ "sync": "5ms" }},
            "workload": {{ "kind": "bank", "clients": 1, "ops": 1000000000, "every": "10ms", "payees": 1, "amount": 1,
                           "accounts": 100000, "reads": 0, "timeout": "400ms", "attempts": 1 }},
            "faults": {{ "crash": {{ "every": "{up}", "per": "node", "strike": "between", "who": {{ "group": "coordinator" }},
                         "down": {{ "exponential": {{ "mean": "10s" }} }} }} }},
            "run_for": "2000s", "budget": {{ "events": 1000000000 }}
        }}"#
    );
    Document::parse(&text).unwrap_or_else(|error| panic!("{error}"))
}

fn measure_blocking(document: &Document, seeds: u64) -> Blocking {
    let runner = runner_for(BUILT_IN, document).unwrap_or_else(|error| panic!("{error}"));
    let mut sum = Blocking::default();
    for seed in 0..seeds {
        let (scenario, plan) = prepare(runner, document, Seed(seed)).unwrap_or_else(|error| panic!("{error}"));
        let outcome =
            runner.run(&scenario, plan, RunOptions::default()).unwrap_or_else(|error| panic!("{error}")).outcome;
        assert!(outcome.violation.is_none(), "seed {seed}: {:?}", outcome.violation);
        for measure in outcome.measures {
            match measure.reading {
                Reading::TimeShare { part, whole } if measure.name == "blocked" => {
                    sum.blocked += part;
                    sum.transactions += whole;
                }
                Reading::Waits(waits) if measure.name == "blocked_time" => {
                    sum.times.extend(waits.ended.iter().map(|time| time.0));
                }
                _ => {}
            }
        }
    }
    sum
}

/// Prints a row of the table. Returns the relative errors of the measurements against the predictions: for the share of
/// transactions that block, and for the blocked time per transaction.
fn compare_with_prediction(up: &str, seeds: u64) -> [f64; 2] {
    let document = scenario(up);
    let Blocking { transactions, blocked, times } = measure_blocking(&document, seeds);
    let predict = |name: &str| theory(name).and_then(|theory| theory.of(BUILT_IN, &document).0).unwrap();
    let predicted = [predict("two_phase_blocked"), predict("two_phase_blocked_time")];
    let share = blocked as f64 / transactions as f64;
    let mean = times.iter().map(|&time| time as f64 / 1e9).sum::<f64>() / times.len() as f64;
    let measured = [share, share * mean];
    let errors = [0, 1].map(|part| measured[part] / predicted[part] - 1.0);
    println!(
        "{up:>8} {transactions:>9} {blocked:>8} | {:.5} {:.5} {:>+6.1} % | {:>8.1} ms {:>8.1} ms {:>+6.1} %",
        measured[0],
        predicted[0],
        errors[0] * 100.0,
        measured[1] * 1000.0,
        predicted[1] * 1000.0,
        errors[1] * 100.0
    );
    errors
}

#[test]
fn blocking_roughly_matches_the_prediction() {
    let [share, time] = compare_with_prediction("500ms", 3);
    assert!(share.abs() < 0.2 && time.abs() < 0.3, "{share} {time}");
}

/// `cargo test-quick --test protocols -- --ignored --nocapture commitment::` prints the table.
#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn blocking_is_within_five_percent_of_the_prediction() {
    println!(
        "      up transactions  blocked | share measured, predicted | blocked per transaction measured, predicted"
    );
    let sweep = [("4s", 160), ("2s", 120), ("1s", 120), ("500ms", 120), ("250ms", 160)];
    let mut worst: f64 = 0.0;
    // The rows with rare crashes need the most transactions.
    let rows = if crate::wants_whole_tables() { &sweep[..] } else { &sweep[3..] };
    for &(up, seeds) in rows {
        let errors = compare_with_prediction(up, seeds);
        worst = errors.iter().fold(worst, |worst, error| worst.max(error.abs()));
    }
    assert!(worst < 0.05, "{worst}");
}

/// Messages and forced writes of a run without faults.
struct Cost {
    /// Number of messages of each requested kind.
    sent: Vec<u64>,
    /// Number of requests to vote: the sum of `n`, the participants of a transaction, over all transactions.
    asked: u64,
    transactions: u64,
    /// Number of forced writes, without those at boots.
    forced: u64,
}

/// Runs transactions of two to four participants, one after another.
fn measure_cost(protocol: &str, kinds: &[&str]) -> Cost {
    let text = format!(
        r#"{{
            "seedstorm": 1, "protocol": "{protocol}", "nodes": {{ "coordinator": 1, "participant": 6 }},
            "network": {{ "latency": "2ms" }}, "disk": {{ "sync": "1ms" }},
            "workload": {{ "kind": "bank", "clients": 1, "ops": 100, "payees": 3, "amount": 1, "accounts": 1000, "timeout": "1s" }},
            "run_for": "5s"
        }}"#
    );
    let document = Document::parse(&text).unwrap_or_else(|error| panic!("{error}"));
    let runner = runner_for(BUILT_IN, &document).unwrap_or_else(|error| panic!("{error}"));
    let (scenario, plan) = prepare(runner, &document, Seed(1)).unwrap_or_else(|error| panic!("{error}"));
    let options = RunOptions { traffic: true, ..RunOptions::default() };
    let outcome = runner.run(&scenario, plan, options).unwrap_or_else(|error| panic!("{error}")).outcome;
    assert!(outcome.violation.is_none(), "{:?}", outcome.violation);
    let traffic = outcome.traffic.unwrap();
    let sent = |kind: &str| traffic.kinds.iter().find(|sent| sent.kind == kind).map_or(0, |sent| sent.sent);
    assert_eq!([sent("refused"), sent("work"), sent("done")], [0, sent("prepare"), sent("prepare")]);
    Cost {
        sent: kinds.iter().map(|kind| sent(kind)).collect(),
        asked: sent("prepare"),
        transactions: outcome.facts.iter().find(|(name, _)| name == "begun").map_or(0, |(_, count)| *count),
        forced: outcome.counters.forced - outcome.counters.boots,
    }
}

#[test]
fn two_phase_commit_sends_4n_messages_and_forces_2n_plus_1_writes() {
    let Cost { sent, asked, transactions, forced } =
        measure_cost("two_phase", &["prepare", "vote", "decision", "acked"]);
    assert!(transactions > 50 && asked > 2 * transactions, "{transactions} {asked}");
    assert_eq!(sent, [asked; 4]);
    assert_eq!(forced, 2 * asked + transactions);
}

#[test]
fn three_phase_commit_sends_5n_messages_and_forces_2n_plus_2_writes() {
    let kinds = ["prepare", "vote", "pre_commit", "pre_committed", "decision"];
    let Cost { sent, asked, transactions, forced } = measure_cost("three_phase", &kinds);
    assert!(transactions > 50 && asked > 2 * transactions, "{transactions} {asked}");
    assert_eq!(sent, [asked; 5]);
    assert_eq!(forced, 2 * asked + 2 * transactions);
}
