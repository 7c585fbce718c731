//! Headline figures, held against small scenarios in which the right value is known.

use std::path::Path;

use serde_json::Value;

use crate::lab::Sandbox;
use crate::scale::scaled;

fn scenario(name: &str) -> String {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/figures/{name}.json")).display().to_string()
}

fn outcome(name: &str, seed: u64) -> Value {
    let said = Sandbox::new().run(&["run", &scenario(name), "--seed", &seed.to_string(), "--json"]);
    said.json()["outcome"].clone()
}

/// Returns the share of the time in which the cluster served, in per cent.
fn served(outcome: &Value) -> f64 {
    100.0 * outcome["clients"]["served_time_share"].as_f64().unwrap()
}

#[test]
fn served_time_is_the_time_without_an_outage() {
    // Power, links, or a majority are missing for half of the time. Two-phase commit has a coordinator for a third of
    // it.
    for (name, right, within) in
        [("outage", 50.0, 1.0), ("cut", 50.0, 1.0), ("majority-down", 50.0, 2.0), ("cut-off-leader", 82.0, 1.0)]
    {
        for seed in 1..=3 {
            let served = served(&outcome(name, seed));
            assert!((served - right).abs() <= within, "{name}, seed {seed}: {served} %");
        }
    }
    // It does not depend on how long clients wait.
    let lab = Sandbox::new();
    lab.write("patient.json", &std::fs::read_to_string(scenario("outage")).unwrap().replace("\"1s\"", "\"200s\""));
    let patient = served(&lab.run(&["run", "patient.json", "--json"]).json()["outcome"]);
    assert!((patient - 50.0).abs() <= 1.0, "{patient} %");
    let mean = (1..=8).map(|seed| served(&outcome("coordinator", seed))).sum::<f64>() / 8.0;
    assert!((mean - 33.0).abs() < 3.0, "{mean} %");
}

#[test]
fn operations_that_were_due_in_an_outage_count() {
    for name in ["outage", "cut"] {
        let clients = &outcome(name, 1)["clients"];
        let [due, in_time] = ["due", "in_time"].map(|field| clients[field].as_f64().unwrap());
        assert!((0.45..0.52).contains(&(in_time / due)), "{name}: {clients}");
    }
    // Half of all operations waited for the repair, and some were never answered.
    let latency = &outcome("majority-down", 1)["clients"]["latency"];
    assert!(latency["p99"].as_str().unwrap().starts_with("> "), "{latency}");
}

#[test]
fn a_leader_without_a_majority_has_failed() {
    let outcome = outcome("cut-off-leader", 1);
    let failover = outcome["measures"].as_array().unwrap().iter().find(|measure| measure["name"] == "failover_time");
    let failover = failover.unwrap();
    assert!(failover["count"] == 2 && failover.get("open").is_none(), "{failover}");
    let longest = failover["max"].as_str().unwrap();
    assert!(longest.starts_with("5.0") && longest.ends_with('s'), "{failover}");
}

fn cells(args: &[&str]) -> Vec<Value> {
    let lab = Sandbox::new();
    let said = lab.run(&[&["sweep"], args, &["--out", "results"]].concat());
    assert_eq!(said.code, 0, "{}", said.err);
    lab.json("results/cells.json")["cells"].as_array().unwrap().clone()
}

/// The mean failover takes about 27 s. Runs of 10 s see few of them end; they must not be taken for all.
#[test]
fn failovers_that_have_not_ended_are_not_left_out() {
    let lab = Sandbox::new();
    let mut sweep: Value = serde_json::from_str(&std::fs::read_to_string(scenario("censor")).unwrap()).unwrap();
    let points = sweep["vary"][0]["points"].as_array_mut().unwrap();
    let mut longest = points[1].clone();
    (longest["at"], longest["set"]["run_for"]) = ("300s".into(), "300s".into());
    points.push(longest);
    lab.write("censor.json", &sweep.to_string());
    let seeds = &scaled(300).to_string();
    assert_eq!(lab.run(&["sweep", "censor.json", "--seeds", seeds, "--out", "results"]).code, 0);
    let cells = lab.json("results/cells.json")["cells"].as_array().unwrap().clone();
    let figure = |cell: usize, part: &str| cells[cell]["figures"][format!("failover_time.{part}")].clone();
    let median = [0, 1, 2].map(|cell| figure(cell, "p50"));
    assert!(median[0]["above"] == true && median[0]["value"].as_f64().unwrap() > 9.0, "{median:?}");
    // What two lengths can both see, they measure alike.
    assert_eq!(["value", "low"].map(|end| &median[1][end]), ["value", "low"].map(|end| &median[2][end]));
    let ended = |cell: usize, within: f64| {
        let curve = cells[cell]["curves"]["failover_time"].as_array().unwrap();
        curve.iter().filter(|time| time.as_f64().unwrap() < within).count()
    };
    assert_eq!([ended(0, 9.0), ended(1, 9.0)], [ended(2, 9.0); 2]);
    assert_eq!(ended(1, 29.0), ended(2, 29.0));
    // Only the longest runs see the tail, without which there is no mean.
    assert!(figure(0, "mean").is_null() && figure(1, "mean").is_null());
    let mean = figure(2, "mean");
    assert!(mean["low"].as_f64().unwrap() < 27.0 && mean["high"].as_f64().unwrap() > 27.0, "{mean}");
}

#[test]
fn more_nodes_are_more_available_if_only_links_between_nodes_lose_messages() {
    let cells = cells(&[&scenario("loss-between-nodes"), "--seeds", &scaled(100).to_string()]);
    let lossy = cells.iter().filter(|cell| cell["at"][1] == "30%");
    let shares: Vec<f64> = lossy.map(|cell| cell["figures"]["availability"]["value"].as_f64().unwrap()).collect();
    assert!(shares.len() == 3 && shares.is_sorted() && shares[0] > 0.85, "{shares:?}");
}

/// Ongaro (2014), figure 9.8: milliseconds from a leader's crash to the next election, in 1,000 trials for each range
/// of election timeouts.
#[test]
fn elections_on_a_local_network_take_as_long_as_published() {
    const PUBLISHED: [[f64; 3]; 5] = [
        [345.0, 287.0, 609.0],
        [164.0, 141.0, 291.0],
        [156.0, 146.0, 194.0],
        [181.0, 171.0, 244.0],
        [126.0, 120.0, 166.0],
    ];
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios/sweeps/failover.json").display().to_string();
    for (cell, published) in cells(&[&file]).iter().zip(PUBLISHED) {
        for (part, published) in ["mean", "p50", "p90"].into_iter().zip(published) {
            let measured = 1000.0 * cell["figures"][format!("election_time.{part}")]["value"].as_f64().unwrap();
            // A thousand trials do not fix the tail of the first row better.
            let within = if published > 600.0 { 0.2 } else { 0.05 };
            assert!((measured / published - 1.0).abs() < within, "{} {part}: {measured} ms", cell["at"][0]);
        }
    }
}
