//! The report of a lost write describes one run: its cause, its lost bytes, its leaders and its recovery.

use regex_lite::Regex;
use seedstorm::rng::{RngKey, Seed};
use serde_json::{Value, json};

use super::{HTTP, assert_says, cluster, run, with_store};
use crate::lab::Sandbox;
use crate::scale::scaled;

const POWER_FAILURES: u64 = 3;
const WRITES_BETWEEN: u64 = 4;

/// Writes a scenario in which a store without `fsync` gets some writes before each of its power failures. All keys
/// are read after the last one. The seed decides the lengths of the values, and the order of the reads.
fn write_scenario(lab: &Sandbox, seed: u64) {
    let draw = |what: &str, number: u64| RngKey::new(Seed(seed)).fold_in_str(what).fold_in(number).bits();
    let at = |milliseconds: u64| format!("{}ms", 1_100 + milliseconds);
    let mut keys: Vec<u64> = (0..POWER_FAILURES * WRITES_BETWEEN).collect();
    let mut script = Vec::new();
    for &key in &keys {
        let put = format!("put k{key} value{key}-{}", "pad".repeat((draw("length", key) % 300) as usize));
        script.push((at(1_000 * (key / WRITES_BETWEEN) + 20 * (key % WRITES_BETWEEN)), put));
    }
    keys.sort_by_key(|&key| draw("order", key));
    script.extend((0..).zip(keys).map(|(n, key)| (at(1_000 * POWER_FAILURES + 20 * n), format!("get k{key}"))));
    let step = |(at, op)| json!({ "at": at, "client": 0, "op": op, "to": 1 });
    let fault = |n: u64| {
        let (id, at) = (format!("power-{n}"), at(1_000 * n + 200));
        json!({ "id": id, "at": at, "lasts": "100ms", "who": 1, "kind": { "crash": {} } })
    };
    let scenario = json!({
        "seedstorm": 1, "protocol": "program", "nodes": { "a": 1, "client": 1 }, "run_for": "5s",
        "params": { "containers": true, "network_mode": "host", "project": ".", "servers": ["a"], "client": "redis" },
        "params_of": { "a": { "command": "./store 7000 7000 no-sync", "port": 7000 } },
        "workload": { "clients": 1, "ops": 0, "script": Vec::from_iter(script.into_iter().map(step)) },
        "faults": { "timeline": Vec::from_iter((0..POWER_FAILURES).map(fault)) },
    });
    lab.write("s.json", &scenario.to_string());
}

/// The log of the store at an instant of a reproducer.
fn log_at(lab: &Sandbox, reproducer: &str, instant: &str, path: &str) -> Vec<u8> {
    let to = lab.path("exported");
    let said = run(lab, &format!("replay {reproducer} --at {instant} --files a --to exported"), &[]);
    let log = std::fs::read(to.join(&path[1..])).unwrap_or_else(|error| panic!("{error}: {}{}", said.out, said.err));
    std::fs::remove_dir_all(to).unwrap();
    log
}

fn text_of<'a>(rows: &'a Value, label: &str) -> &'a str {
    rows.as_array().unwrap().iter().find(|row| row[0] == label).unwrap()[1].as_str().unwrap()
}

#[test]
fn the_bytes_that_the_blamed_power_failure_has_lost_contain_the_write() {
    let Some(lab) = with_store("") else { return };
    let row = Regex::new(r#"of ([\d,]+) bytes to (\S+) at offset ([\d,]+), with "value[^"]*" at ([\d,]+)"#).unwrap();
    let mut blamed_before_last = 0;
    for seed in 0..scaled(24) {
        write_scenario(&lab, seed);
        let said = run(&lab, &format!("gate s.json --from {seed} --seeds 1 --no-shrink --recheck-every 0 --json"), &[]);
        // The power failures may have kept everything.
        if said.code == 0 {
            continue;
        }
        let kept = &said.json()["scenarios"][0]["findings"][0]["kept"];
        let (answer, reproducer) = (&kept["diagnosis"], kept["reproducer"].as_str().unwrap());
        let (_, write) = text_of(&answer["messages"], "write").split_once("put k").unwrap();
        let key: u64 = write.split(' ').next().unwrap().parse().unwrap();
        let fault = format!("power-{}", key / WRITES_BETWEEN);
        assert_eq!(answer["faults"], json!([fault]), "seed {seed}: {answer:#}");
        blamed_before_last += u64::from(key / WRITES_BETWEEN + 1 < POWER_FAILURES);

        let (fate, text) = (&answer["effects"][0][0], answer["effects"][0][1].as_str().unwrap());
        let found = row.captures(text).unwrap_or_else(|| panic!("seed {seed}: {answer:#}"));
        let [length, offset, place] = [1, 3, 4].map(|it| found[it].replace(',', "").parse::<usize>().unwrap());
        let (log, value) = (log_at(&lab, reproducer, &fault, &found[2]), format!("value{key}-"));
        assert!((offset..offset + length).contains(&place), "seed {seed}: {text}");
        assert!(log[place..].starts_with(value.as_bytes()), "seed {seed}: {text}");
        // The store drops all records after a damaged one, so an intact write needs an earlier loss.
        let has_damage = answer["effects"].as_array().unwrap().iter().any(|row| row[0] != "kept");
        assert!(fate != "kept" || has_damage, "seed {seed}: {answer:#}");
        let last = log_at(&lab, reproducer, "violation", &found[2]);
        assert!(!String::from_utf8_lossy(&last).contains(&value), "seed {seed}: {text}");
    }
    assert!(blamed_before_last >= 2, "only {blamed_before_last} runs had a later power failure");
}

#[test]
fn the_pages_have_the_faults_that_the_terminal_leaves_out() {
    let Some(lab) = with_store("") else { return };
    write_scenario(&lab, 0);
    // Only the write before the first power failure is read.
    let mut scenario = lab.json("s.json");
    let script = scenario["workload"]["script"].as_array_mut().unwrap();
    script.retain(|step| step["op"].as_str().is_some_and(|op| op.starts_with("put") || op == "get k3"));
    lab.write("s.json", &scenario.to_string());
    let said = run(&lab, "gate s.json --seeds 4 --no-shrink --recheck-every 0 --report gate.html", &[]);
    assert_says(&said, 1, &["(fault `power-0`)", "and 1 more fault at that time"]);
    let report = lab.files_in("failures").into_iter().find(|file| file.ends_with(".report.html")).unwrap();
    for page in [lab.read(&format!("failures/{report}")), lab.read("gate.html")] {
        let (_, row) = page.split_once("data-label=\"faults\">").unwrap();
        assert_eq!(row.split_once("</dd>").unwrap().0.matches("(fault `").count() as u64, POWER_FAILURES);
    }
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn the_wait_for_a_lost_write_is_no_outage() {
    let Some(lab) = with_store("no-sync") else { return };
    let options = "--seeds 1 --from 5 --no-shrink --promise durable --report gate.html --results r.json";
    assert_says(&cluster(&lab, options, &HTTP), 1, &["VIOLATED: durable", "power failure of node0", ", with \"v"]);
    let results = &lab.json("r.json")["scenarios"][0];
    assert_eq!(results["by_operation"]["get"]["fail"], 0, "{}", results["by_operation"]);
    let page = lab.read(results["findings"][0]["kept"]["report"].as_str().unwrap());
    assert!(page.contains("href=\"../gate.html\""));
    assert!(Regex::new(r"clients were answered 5\d\dms after").unwrap().is_match(&page));
}
