//! The plain names of faults, and the calm cluster that a protocol's name stands for.

use serde_json::{Value, json};

use super::sweep;
use crate::lab::Sandbox;
use seedstorm::report::sweep::charts::chart_specs;
use seedstorm::sweep::Results;
use seedstorm::sweep::chart_spec::Side;

/// The results of a sweep that draws only the charts of this figure, and the figure's value in each cell.
fn measured(lab: &Sandbox, args: &str, figure: &str) -> (Value, Vec<f64>) {
    let said = sweep(lab, &format!("{args} --metric {figure} --json"));
    assert_eq!(said.code, 0, "{}", said.err);
    let results: Value = serde_json::from_str(&said.out).unwrap();
    let cells = results["cells"].as_array().unwrap().iter();
    let values = cells.map(|cell| cell["figures"][figure]["value"].as_f64().unwrap()).collect();
    (results, values)
}

#[test]
fn more_crashes_cost_a_calm_cluster_its_uptime() {
    let lab = Sandbox::new();
    let (results, uptime) = measured(&lab, "2pc --vary crashes=0,10,30 --seeds 3", "served_time_share");
    assert!(uptime[0] == 1.0 && uptime[1] < 0.99 && uptime[2] < uptime[1] - 0.02, "{uptime:?}");
    assert_eq!(results["design"]["scenario"]["faults"], json!({ "crash": { "down": "1s" } }));
    let chart = lab.read("reports/2pc-crashes/served_time_share.svg");
    assert!(chart.contains("Two-phase commit: How much") && chart.contains("crashes per minute"), "{chart}");
}

#[test]
fn without_axes_each_fault_takes_its_turn_and_flat_curves_are_explained() {
    let said = sweep(&Sandbox::new(), "heartbeat --set nodes=3 --seeds 20");
    for part in [
        "25 cells (one fault at a time), 500 runs, with nodes=3",
        "crashes: per minute in the whole cluster, independently for each node; faults.crash.down is",
        "partitions 30",
        "delay 400ms",
        "the curve of detection time over crashes is flat within its intervals: it depends on the detector's timeouts",
        "there is no curve of detection time over partitions, loss and delay: no node crashes",
    ] {
        assert!(said.code == 0 && said.unwrapped().contains(part), "{part}: {}{}", said.out, said.err);
    }
}

#[test]
fn one_setting_of_a_fault_is_enough_and_never_turns_it_off() {
    let lab = Sandbox::new();
    let said = sweep(&lab, "2pc --vary faults.pause.every=0s,100ms --seeds 2 --metric served_time_share");
    let report = said.unwrapped();
    assert!(report.contains(r#"by default, faults.pause.lasts is ["100ms","1s"]"#), "{report}{}", said.err);
    assert!(report.contains("never 100 %"), "{report}");
}

#[test]
fn a_geometric_series_has_a_logarithmic_axis_and_two_axes_have_a_heat_map() {
    let lab = Sandbox::new();
    let args = "2pc --vary faults.crash.every=250ms..16s*4 --vary loss=0%,1% --set run_for=1s --seeds 2 --out out";
    let said = sweep(&lab, &format!("{args} --metric availability"));
    let chart = lab.read("out/availability.svg");
    assert!(chart.contains("time between crashes"), "{chart}");
    assert_eq!(chart_specs(&Results::load(&lab.path("out/cells.json")).unwrap())[0].log, [Side::X]);
    assert!(lab.files_in("out").contains(&"availability-heat.svg".to_owned()));
    assert!(
        said.unwrapped().contains("faults.crash.every=16s is one fault in 16s, but a run lasts 1s"),
        "{}",
        said.out
    );
}

const SWARM: &str = r#"{ "seedstorm": 1, "protocol": "raft", "nodes": 3, "workload": { "clients": 3, "ops": 50 },
    "faults": { "swarm": true, "pause": { "every": "1h", "lasts": "1ms" } }, "run_for": "5s", "settle": "0s" }"#;

#[test]
fn a_swarm_does_not_scale_a_varied_setting_unless_stored_results_did() {
    let lab = Sandbox::new();
    lab.write("swarm.json", SWARM);
    let args = "swarm.json --vary network.loss=30% --seeds 8";
    let (mut stored, stated) = measured(&lab, args, "availability");
    assert!(stated[0] < 0.3, "{stated:?}");
    stored["design"]["scenario"] = serde_json::from_str(SWARM).unwrap();
    stored.as_object_mut().unwrap().retain(|field, _| field != "theory" && field != "exit_code");
    lab.write("earlier.json", &stored.to_string());
    let (_, scaled) = measured(&lab, &format!("{args} --baseline earlier.json --out again"), "availability");
    assert!(scaled[0] > 0.6, "{scaled:?}");
}

#[test]
fn a_baseline_of_the_bug_hunt_is_compared_with_the_bug_hunt() {
    let lab = Sandbox::new();
    let args = "--vary run_for=1s --seeds 3 --metric availability";
    assert_eq!(sweep(&lab, &format!("paxos/default {args}")).code, 0);
    let said = sweep(&lab, &format!("paxos {args} --baseline reports/default/cells.json"));
    assert!(said.code == 0 && said.err.contains("the scenario of these results is used"), "{}", said.err);
}

#[test]
fn near_misses_lead_to_the_right_word() {
    let lab = Sandbox::new();
    for (option, hint) in [
        ("--vary crash=0..30", "did you mean crashes or faults.crash?"),
        ("--vary latency=1ms,5ms", "did you mean delay or network.latency?"),
        ("--vary latency=0ms..50ms", "did you mean delay or"),
        ("--set partition=3", "--set partition: scenarios have no such setting; did you mean partitions"),
        ("--vary delay=10,20", "delay: expected a duration, such as 20ms, found 10"),
        ("--vary loss=1%,2% --vary network.loss=3%", "another axis already changes loss"),
        ("--vary crashes=0..400 --set repair=1s", "fewer than 300 fit into a minute of 5 nodes"),
    ] {
        let said = sweep(&lab, &format!("paxos {option}"));
        assert!(said.code == 2 && said.err.contains(hint), "{option}: {}", said.err);
    }
}
