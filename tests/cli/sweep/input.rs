//! Invalid sweeps are rejected, and files of other sweeps are not overwritten.

use super::{GRID, LOSSY, sandbox_with_scenario, sweep};

/// `until` is the former name of `precision`, and `most_seeds` that of `max_seeds`.
#[test]
fn old_field_names_are_accepted() {
    let lab = sandbox_with_scenario();
    let mut scenario: serde_json::Value = serde_json::from_str(LOSSY).unwrap();
    scenario["most_seeds"] = 9.into();
    let file = serde_json::json!({
        "seedstorm": 1, "about": "an older file", "scenario": scenario, "seeds": 2,
        "until": { "metric": "availability", "width": "50%" },
        "vary": [{ "path": "nodes", "values": [3] }],
    });
    lab.write("old.json", &file.to_string());
    let said = sweep(&lab, "old.json");
    assert_eq!(said.code, 0, "{}", said.err);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn invalid_input_is_rejected_with_a_hint() {
    let lab = sandbox_with_scenario();
    lab.write(
        "both.json",
        r#"{ "seedstorm": 1, "scenario": "lossy.json", "vary": [{ "path": "nodes", "points": [] }] }"#,
    );
    lab.write(
        "none.json",
        r#"{ "seedstorm": 1, "scenario": "lossi.json", "vary": [{ "path": "nodes", "values": [3] }] }"#,
    );
    lab.write(
        "chart.json",
        r#"{ "seedstorm": 1, "scenario": "lossy.json", "vary": [{ "path": "nodes", "values": [3] }],
        "charts": [{ "name": "a", "figure": "availabilty" }] }"#,
    );
    let chart = |name: &str, chart: &str| {
        let vary = r#"[{ "path": "nodes", "values": [3] }]"#;
        lab.write(
            name,
            &format!(r#"{{ "seedstorm": 1, "scenario": "lossy.json", "vary": {vary}, "charts": [{chart}] }}"#),
        );
    };
    chart("theory.json", r#"{ "name": "a", "figure": "availability", "theory": "raft_elections" }"#);
    chart("outside.json", r#"{ "name": "../a", "figure": "availability" }"#);
    chart("only.json", r#"{ "name": "a", "figure": "availability", "only": { "nodes": [] } }"#);
    chart("no-share.json", r#"{ "name": "a", "figure": "latency.p99", "nines": true }"#);
    chart("nines.json", r#"{ "name": "a", "figure": "availability", "nines": true, "log": ["y"] }"#);
    chart(
        "tail.json",
        r#"{ "name": "a", "figure": "latency", "kind": "cdf" }, { "name": "a-tail", "figure": "latency.p99" }"#,
    );
    lab.write(
        "field.json",
        r#"{ "seedstorm": 1, "scenario": "lossy.json", "vary": [{ "path": "nodes", "valus": [3] }] }"#,
    );
    let cases = [
        ("lossy.json --vary network.los=1%,2%", "did you mean network.loss?"),
        ("lossy.json --vary parms.heartbeat=1ms,2ms", "did you mean params.heartbeat?"),
        ("lossy.json --vary network.loss=20%..0%/2%", "the range is empty"),
        ("lossy.json --vary network.loss=", "no values at all"),
        ("lossy.json --vary network.loss", "expected a setting and its values"),
        ("lossy.json --vary network.loss=1%,2ms", "network.loss: with network.loss=2ms"),
        ("lossy.json --vary nodes=0,3", "with nodes=0"),
        ("lossy.json --vary nodes=3 --vary nodes=5", "two axes change this setting"),
        ("lossy.json --vary protocol=raft,rafd", "did you mean \"raft\"?"),
        ("lossy.json --vary nodes=3,5 --seeds 0", "are out of range"),
        ("lossy.json --vary nodes=3,5 --precision availability", "expected a metric and a width"),
        ("lossy.json --vary nodes=3,5 --precision availabilty=1%", "did you mean \"availability\"?"),
        ("lossy.json --vary nodes=3,5 --metric latncy", "did you mean \"latency\"?"),
        ("lossy.json --vary nodes=3,5 --precision latency=1%", "there is no metric \"latency\""),
        ("lossy.json --vary nodes=3,5 --precision availability=5ms", "availability is not a duration"),
        ("lossy.json --vary $loss=1%,2%", "neither the scenario nor an axis uses this variable"),
        ("lossy.json --vary network.loss=1% --vary network={\"loss\":\"5%\"}", "another axis already changes"),
        ("lossy.json --vary nodes=3,5 --shard 3/3", "3 shards need at least as many cells, not 2"),
        ("lossy.json --vary nodes=3,5 --bug no-such", "raft has no bug \"no-such\" to inject"),
        ("lossy.json --vary nodes=3,5 --baseline none/x.json", "--baseline: none/x.json"),
        ("lossy.json --vary nodes=3,5 --baseline lossy.json", "this is not a sweep results file"),
        ("lossy.json --vary nodes=3,5 --tolerance 1%", "--baseline"),
        ("lossy.json --vary network.loss=0%..50%/0.0005% --vary workload.ops=1..10", "use --yes to run them"),
        ("lossi.json --vary nodes=3,5", "did you mean"),
        ("both.json", "an axis is {\"path\", \"values\"}"),
        ("none.json", "did you mean"),
        ("field.json", "did you mean \"values\"?"),
        ("chart.json", "did you mean \"availability\"?"),
        ("theory.json", "did you mean \"raft_election\"?"),
        ("outside.json", "its name is used for files"),
        ("only.json", "lists no point of nodes"),
        ("no-share.json", "\"nines\" needs a share such as availability, and latency.p99 is not a share"),
        ("nines.json", "\"nines\" is for charts of lines"),
        ("tail.json", "\"a-tail\": two charts have this name"),
    ];
    for (args, message) in cases {
        let said = sweep(&lab, args);
        assert_eq!(said.code, 2, "{args}: {}", said.err);
        assert!(said.err.contains(message), "{args}: {}", said.err);
    }
    let large = sweep(&lab, "lossy.json --vary network.loss=0%..50%/0.0005% --vary workload.ops=1..10");
    assert!(large.err.contains("1,000,010 cells of 200 runs, which would take about"), "{}", large.err);
    assert!(!lab.path("reports").exists(), "nothing was started");
}

#[test]
fn files_of_other_sweeps_are_not_overwritten() {
    let lab = sandbox_with_scenario();
    assert_eq!(sweep(&lab, "lossy.json --vary nodes=3,5 --seeds 5").code, 0);
    let before = lab.read("reports/lossy/cells.json");
    let said = sweep(&lab, &format!("{GRID} --seeds 5"));
    assert_eq!(said.code, 2);
    assert!(said.err.contains("it contains the results of another sweep: the grid differs"), "{}", said.err);
    let said = sweep(&lab, "lossy.json --vary nodes=3,5 --seeds 6");
    assert!(said.code == 2 && said.err.contains("the range of seeds differs"), "{}", said.err);
    assert_eq!(lab.read("reports/lossy/cells.json"), before);
    std::fs::create_dir(lab.path("mine")).unwrap();
    lab.write("mine/notes.txt", "mine");
    let said = sweep(&lab, "lossy.json --vary nodes=3,5 --seeds 5 --out mine");
    assert!(said.code == 2 && said.err.contains("it contains files that do not belong to a sweep"), "{}", said.err);
    assert_eq!(lab.files_in("mine"), ["notes.txt"]);
    let said = sweep(&lab, "lossy.json --vary nodes=3,5 --seeds 5 --out lossy.json");
    assert!(said.code == 2 && said.err.contains("this is not a directory"), "{}", said.err);
    // With --force, an invalid command deletes nothing.
    assert_eq!(sweep(&lab, "lossy.json --vary nodes=3,5 --seeds 6 --metric latncy --force").code, 2);
    assert_eq!(lab.read("reports/lossy/cells.json"), before);
    assert_eq!(sweep(&lab, "lossy.json --vary nodes=3,5 --seeds 6 --force").code, 0);
    assert_ne!(lab.read("reports/lossy/cells.json"), before);
}

#[test]
fn sweep_files_are_not_run_as_scenarios() {
    let lab = sandbox_with_scenario();
    std::fs::create_dir_all(lab.path("scenarios/sweeps")).unwrap();
    lab.write("scenarios/lossy.json", LOSSY);
    let file =
        r#"{ "seedstorm": 1, "scenario": "../lossy.json", "vary": [{ "path": "nodes", "values": [3] }], "seeds": 5 }"#;
    lab.write("scenarios/sweeps/nodes.json", file);
    assert_eq!(sweep(&lab, "scenarios/sweeps/nodes.json").code, 0);
    let said = lab.run(&["gate", "scenarios", "--seeds", "3", "--json"]);
    assert_eq!(said.json()["unusable"], serde_json::Value::Null, "{}", said.err);
    assert_eq!(said.json()["scenarios"].as_array().unwrap().len(), 1);
    for command in ["gate", "run", "bugs"] {
        let said = lab.run(&[command, "scenarios/sweeps/nodes.json"]);
        assert_eq!(said.code, 2, "{command}: {}", said.err);
        assert!(
            said.err.contains("this is a sweep, not a scenario")
                && said.err.contains(" sweep scenarios/sweeps/nodes.json`"),
            "{command}: {}",
            said.err
        );
    }
}
