//! Sweeps that version 0.6 has stored keep their runs, and their figures are not mixed with corrected ones.

use std::path::Path;

use serde_json::{Value, json};

use super::sweep;
use crate::lab::Sandbox;

/// A sandbox with a stored design, in which crashes came one at a time. Also returns its results.
fn stored() -> (Sandbox, Value) {
    let read =
        |file| std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/stored/sweep").join(file));
    let lab = Sandbox::new();
    lab.write("in-turn.json", &read("in-turn.json").unwrap());
    (lab, serde_json::from_str(&read("in-turn/cells.json").unwrap()).unwrap())
}

/// The uptime of the cell with crashes. Its definition has not changed, so it shows whether the runs have.
fn uptime(results: &Value) -> &Value {
    &results["cells"][1]["figures"]["served_time_share"]
}

#[test]
fn a_corrected_figure_is_not_worse_than_its_baseline() {
    let (lab, mut before) = stored();
    before["cells"][0]["figures"]["messages_per_operation"] = json!({ "value": 1, "low": 1, "high": 1, "runs": 4 });
    lab.write("before.json", &before.to_string());
    let said = sweep(&lab, "in-turn.json --baseline before.json --json");
    assert_eq!((said.code, &uptime(&said.json())["value"]), (0, &uptime(&before)["value"]), "{}", said.err);
    for why in ["crashes keep the schedule of these results", "not compared, because version 0.6 included the start-up"]
    {
        assert!(said.err.contains(why), "{}", said.err);
    }
    let anew = sweep(&lab, "in-turn.json --force --json").json();
    assert_ne!(uptime(&anew)["value"], uptime(&before)["value"]);
    before["metrics_edition"] = 1.into();
    lab.write("before.json", &before.to_string());
    assert_eq!(sweep(&lab, "in-turn.json --baseline before.json --out again").code, 7);
}

#[test]
fn an_unfinished_sweep_is_measured_again_with_the_same_runs() {
    let (lab, before) = stored();
    let mut header = before.clone();
    header.as_object_mut().unwrap().retain(|field, _| field != "cells" && field != "metrics");
    std::fs::create_dir_all(lab.path("out/.sweep")).unwrap();
    lab.write("out/.sweep/sweep.json", &header.to_string());
    let first = json!({ "cell": before["cells"][0], "metrics": before["metrics"] });
    lab.write("out/.sweep/cells.jsonl", &format!("{first}\n"));
    let said = sweep(&lab, "in-turn.json --out out --json");
    assert!(said.code == 0 && said.err.contains("one chart must not mix both kinds"), "{}", said.err);
    let results = said.json();
    assert_eq!(uptime(&results)["value"], uptime(&before)["value"]);
    let latency = |results: &Value| results["cells"][0]["figures"]["latency.p99"]["value"].as_f64();
    assert!(latency(&results) < latency(&before));
}
