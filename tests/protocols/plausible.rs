//! Correct code holds in any plausible scenario, or the failure names a timeout that is too short for the network.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::{Value, json};

use crate::scaled;
use seedstorm::rng::{RandomSource, RngKey, Seed};
use seedstorm::runner::{BUILT_IN, RunOptions, prepare, runner_for, tight_timeout};
use seedstorm::scenario::Document;
use seedstorm::sweep::{Design, SweepOverrides};
use seedstorm::time::Span;

fn pick<T: Clone>(rng: &mut dyn RandomSource, choices: &[T]) -> T {
    choices[rng.below(choices.len() as u64) as usize].clone()
}

/// Any of the distributions, around this typical delay.
fn latency(rng: &mut dyn RandomSource, typical: Span) -> Value {
    let part = |divisor: u64| Span(typical.0 / divisor);
    let all = [
        json!(typical),
        json!([part(4), typical.times(2)]),
        json!({ "exponential": { "min": part(10), "mean": typical } }),
        json!({ "normal": { "mean": typical, "deviation": part(3) } }),
        json!({ "log_normal": { "median": typical, "sigma_milli": 900 } }),
        json!({ "pareto": { "min": part(2), "alpha_milli": 1500 } }),
        json!({ "bimodal": { "fast": typical, "slow": typical.times(20), "odds": "5%" } }),
        json!({ "pareto_exponential": { "min": part(2), "alpha_milli": 1500, "mean": typical, "odds": "10%" } }),
    ];
    pick(rng, &all)
}

fn plausible(number: u64) -> Value {
    let rng = &mut RngKey::new(Seed(number)).stream();
    let (timeout, nodes) = (Span::ms(pick(rng, &[50, 150, 150, 500])), pick(rng, &[3, 4, 5, 7]));
    let elections = json!({ "election_timeout": [timeout, timeout.times(2)], "heartbeat": Span(timeout.0 / 3) });
    let banks = json!({ "coordinator": pick(rng, &[1, 2]), "participant": nodes - 1 });
    let detectors = [
        json!({ "active": { "timeout": timeout } }),
        json!({ "passive": { "shift": timeout } }),
        json!({ "swim": { "period": timeout, "timeout": Span(timeout.0 / 3) } }),
    ];
    let protocols = [
        json!({ "protocol": "raft", "nodes": nodes, "params": elections }),
        json!({ "protocol": "multi_paxos", "nodes": nodes, "params": elections }),
        json!({ "protocol": "paxos", "nodes": nodes, "params": { "backoff_max": timeout } }),
        json!({ "protocol": "two_phase", "nodes": banks, "params": { "timeout": timeout } }),
        json!({ "protocol": "three_phase", "nodes": banks, "params": { "timeout": timeout } }),
        json!({
            "protocol": "heartbeat", "nodes": nodes, "params": { "detector": pick(rng, &detectors) },
            "checks": ["eventual_strong_accuracy"],
        }),
    ];
    let mut scenario = pick(rng, &protocols);
    if scenario["protocol"] != "heartbeat" {
        let timeout = pick(rng, &["100ms", "500ms", "2s"]);
        scenario["workload"] = json!({ "clients": pick(rng, &[1, 3, 8]), "ops": 24, "timeout": timeout });
    }
    let typical = Span::us(pick(rng, &[500, 2_000, 5_000, 10_000, 25_000, 50_000, 100_000]));
    scenario["network"] = json!({ "latency": latency(rng, typical) });
    scenario["disk"] = json!({ "sync": pick(rng, &["1ms", "1ms", "5ms", "20ms"]) });
    scenario["faults"] = pick(rng, &[json!({}), json!({ "crash": { "every": "1s", "down": ["0ms", "1s"] } })]);
    // Nodes whose timeouts are too short go on electing until the events are used up.
    scenario["budget"] = json!({ "events": 60_000 });
    (scenario["seedstorm"], scenario["run_for"]) = (1.into(), "2s".into());
    scenario
}

#[test]
fn correct_code_holds_or_a_timeout_is_named() {
    let (mut derived, mut named, all) = (0, 0, scaled(200));
    for number in 0..all {
        let text = plausible(number).to_string();
        let document = Document::parse(&text).unwrap();
        let runner = runner_for(BUILT_IN, &document).unwrap_or_else(|error| panic!("{text}: {error}"));
        let (scenario, plan) = prepare(runner, &document, Seed(number)).unwrap();
        let outcome = runner.run(&scenario, plan, RunOptions::default()).unwrap().outcome;
        derived += u64::from(scenario.settle_delay.is_some());
        if let Some(failure) = outcome.failure() {
            assert!(tight_timeout(runner, &scenario, &failure).is_some(), "seed {number} of {text}: {failure:?}");
            named += 1;
        }
    }
    println!("of {all} scenarios, {derived} got a shorter settle_delay, and {named} failed with a named timeout");
    assert!(derived > 0 && named > 0 && named < all / 3, "{derived} and {named} of {all}");
}

#[test]
fn only_a_run_that_does_not_recover_gets_a_shorter_delay() {
    let text = r#"{ "seedstorm": 1, "protocol": "raft", "nodes": 3, "run_for": "1s", "workload": { "clients": 1 },
        "network": { "latency": { "exponential": { "mean": "30ms" } } } }"#;
    let document = Document::parse(text).unwrap();
    let runner = runner_for(BUILT_IN, &document).unwrap();
    let is_shortened = |seed: u64| {
        let (mut scenario, plan) = prepare(runner, &document, Seed(seed)).unwrap();
        let fails = |it: &_| runner.run(it, plan.clone(), RunOptions::default()).unwrap().outcome.failure().is_some();
        assert!(!fails(&scenario), "seed {seed}");
        let is_shortened = scenario.settle_delay.take().is_some();
        assert_eq!(is_shortened, fails(&scenario), "seed {seed}");
        is_shortened
    };
    assert_eq!((0..20).map(is_shortened).collect::<BTreeSet<bool>>().len(), 2);
}

/// The scenario in a file, or the cells of a sweep at the start, the middle and the end of its grid.
fn scenarios_in(file: &Path) -> Vec<Document> {
    let Ok(design) = Design::load(file, SweepOverrides::default()) else { return Vec::new() };
    let last = design.cells().unwrap() - 1;
    BTreeSet::from([0, last / 2, last]).into_iter().map(|cell| design.scenario(cell).unwrap()).collect()
}

#[test]
fn shipped_scenarios_keep_their_liveness_phase() {
    let folders = std::fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios")).unwrap();
    let folders = folders.map(|folder| folder.unwrap().path()).filter(|folder| folder.is_dir());
    let files = folders.flat_map(|folder| std::fs::read_dir(folder).unwrap());
    let documents = files.flat_map(|file| scenarios_in(&file.unwrap().path()));
    let (mut checked, mut changed) = (0, Vec::new());
    for document in documents.filter(|it| it.value()["settle_delay"].is_null() && it.value()["max_seeds"].is_null()) {
        let Some(runner) = BUILT_IN.iter().find(|runner| Some(runner.name()) == document.protocol()) else { continue };
        let seeds = if seedstorm::scenario::open_settings(document.value()).is_empty() { 1 } else { scaled(200) };
        let is_changed = |&seed: &u64| prepare(*runner, &document, Seed(seed)).unwrap().0.settle_delay.is_some();
        changed.extend((0..seeds).find(is_changed).map(|seed| format!("seed {seed} of {}", document.value())));
        checked += 1;
    }
    assert!(checked > 50 && changed.is_empty(), "of {checked} scenarios: {changed:#?}");
}
