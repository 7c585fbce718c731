//! A run whose boot an earlier one has had starts no program.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use std::fs;

use seedstorm_base::rng::{Digest, Seed};
use seedstorm_kernel::runner::{DrawnRun, RunOptions};
use seedstorm_kernel::scenario::Document;
use seedstorm_program::RUNNER;
use serde_json::json;

/// The program reads a real file when it boots. So a run that boots shows whether that has changed.
#[test]
fn a_group_of_seeds_boots_once() {
    let path = format!("{}/boots-{}", env!("CARGO_TARGET_TMPDIR"), std::process::id());
    let command = format!("sh -c 'read text <{path}; echo $text; while sleep 0.1; do head -c 4 /dev/urandom; done'");
    let scenario = json!({
        "seedstorm": 1, "protocol": "program", "nodes": { "client": 1, "server": 2 },
        "params": { "command": command, "port": 80, "read_only": [path] },
        "boot": { "lasts": "250ms", "seeds": 2 }, "run_for": "500ms", "settle": "0s",
    });
    let document = Document::parse(&scenario.to_string()).unwrap();
    let digest = |seed: u64, plain: bool| -> Digest {
        let run = DrawnRun::of(RUNNER, &document, Seed(seed)).unwrap();
        run.run(RunOptions { plain, ..RunOptions::default() }).unwrap().1.outcome.digest
    };
    fs::write(&path, "old\n").unwrap();
    let booted = [0, 1, 2].map(|seed| digest(seed, true));
    assert_eq!(digest(0, false), booted[0]);
    fs::write(&path, "new\n").unwrap();
    assert_eq!(digest(1, false), booted[1]);
    assert_ne!(digest(1, true), booted[1], "a plain run boots");
    assert_ne!(digest(2, false), booted[2], "another group boots");
    assert_eq!(RUNNER.take_slowdowns(), [""; 0]);
    fs::remove_file(path).unwrap();
}

#[test]
fn the_conditions_of_a_sweep_share_a_boot() {
    let path = format!("{}/conditions-{}", env!("CARGO_TARGET_TMPDIR"), std::process::id());
    let digest = |conditions: &serde_json::Value, loss: &str, plain: bool| -> Digest {
        let scenario = json!({
            "seedstorm": 1, "protocol": "program", "nodes": { "db": 1, "test": 1 }, "network": { "loss": loss },
            "params": { "read_only": [path], "measure": { "conditions": { "db": conditions } } },
            "params_of": {
                "db": { "command": format!("sh -c 'read text <{path}; while sleep 0.5; do echo $text; done'") },
                "test": { "command": "sleep 1", "test": "once" },
            },
        });
        let run = DrawnRun::of(RUNNER, &Document::parse(&scenario.to_string()).unwrap(), Seed(0)).unwrap();
        run.run(RunOptions { plain, ..RunOptions::default() }).unwrap().1.outcome.digest
    };
    let harsh = json!({ "latency": "50ms", "loss": "5%", "outage": "30s" });
    fs::write(&path, "old\n").unwrap();
    let booted = digest(&harsh, "10%", true);
    assert_ne!(digest(&json!({}), "0%", false), booted);
    fs::write(&path, "new\n").unwrap();
    assert_eq!(digest(&harsh, "10%", false), booted);
    assert_ne!(digest(&harsh, "10%", true), booted, "a plain run boots");
    fs::remove_file(&path).unwrap();
}
