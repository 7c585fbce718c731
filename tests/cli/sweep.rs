//! Tests of `sweep`.

mod baseline;
mod closed_forms;
mod corrected;
mod faults;
mod input;
mod lessons;
mod meaning;
mod names;
mod page;
mod resumed;
mod shipped;

use crate::lab::{ProgramOutput, Sandbox, without_numbers};

/// A scenario in which message loss has a measurable effect, and which is short enough for many runs.
pub(crate) const LOSSY: &str = r#"{
  "seedstorm": 1,
  "about": "three replicas on a network that loses messages",
  "protocol": "raft",
  "nodes": 3,
  "network":  { "latency": ["1ms", "5ms"] },
  "disk":     { "sync": "0s" },
  "workload": { "kind": "kv", "clients": 2, "ops": 30, "keys": 2, "timeout": "200ms", "attempts": 2, "stands": "apart" },
  "run_for": "3s",
  "settle": "1s"
}
"#;

pub(crate) fn sandbox_with_scenario() -> Sandbox {
    let lab = Sandbox::new();
    lab.write("lossy.json", LOSSY);
    lab
}

pub(crate) fn sweep(lab: &Sandbox, args: &str) -> ProgramOutput {
    let args: Vec<&str> = ["sweep"].into_iter().chain(args.split(' ')).collect();
    lab.run(&args)
}

pub(crate) const GRID: &str = "lossy.json --vary network.loss=0%..20%/10% --vary nodes=3,5";

#[test]
fn a_sweep_writes_cells_charts_and_a_page() {
    let lab = sandbox_with_scenario();
    let said = sweep(&lab, &format!("{GRID} --seeds 20"));
    assert_eq!(said.code, 0, "{}", said.err);
    let report = without_numbers(&said.unwrapped());
    for part in [
        "varies network.loss and nodes in the scenario",
        "grid # cells (# values of network.loss × # values of nodes), # runs",
        "availability latency, p#",
    ] {
        assert!(report.contains(part), "{report}");
    }
    assert!(said.err.contains("120 runs in 6 cells"), "{}", said.err);
    let files = lab.files_in("reports/lossy");
    for file in ["availability.png", "availability.svg", "cells.csv", "cells.json", "index.html", "latency-p99.svg"] {
        assert!(files.iter().any(|name| name == file), "{files:?}");
    }
    assert!(!files.contains(&".sweep".to_owned()), "{files:?}");
    let cells = lab.json("reports/lossy/cells.json");
    assert_eq!(cells["command"], format!("seedstorm sweep {GRID} --seeds 20"));
    let places: Vec<String> = cells["cells"].as_array().unwrap().iter().map(|cell| cell["at"].to_string()).collect();
    assert_eq!(
        places,
        [r#"["0%","3"]"#, r#"["0%","5"]"#, r#"["10%","3"]"#, r#"["10%","5"]"#, r#"["20%","3"]"#, r#"["20%","5"]"#]
    );
    let availability =
        |cell: usize, part: &str| cells["cells"][cell]["figures"]["availability"][part].as_f64().unwrap();
    assert!(availability(0, "value") > availability(4, "value"), "message loss lowers availability");
    assert!(availability(4, "low") < availability(4, "value") && availability(4, "value") < availability(4, "high"));
    let table = lab.read("reports/lossy/cells.csv");
    let mut rows = table.lines();
    assert_eq!(rows.next(), Some("cell,network.loss,nodes,seeds,figure,unit,value,low,high,runs,open,above"));
    assert!(rows.next().unwrap().starts_with("0,0%,3,20,availability,share,"), "{table}");
    let page = lab.read("reports/lossy/index.html");
    for part in [
        "three replicas on a network",
        GRID,
        "<svg",
        "No run violated a property",
        "seeds 0 to 19",
        "&quot;protocol&quot;: &quot;raft&quot;",
    ] {
        assert!(page.contains(part), "{part}");
    }
    assert!(!page.contains('\u{fffd}'), "a character cannot be shown");
    let links = ["http://www.w3.org/", "https://"].map(|start| page.matches(start).count());
    assert_eq!(links[1], 0, "the page needs no other files");
    assert!(!page.contains("<script"), "the page needs no script");
}

#[test]
fn the_results_can_be_printed_as_json() {
    let lab = sandbox_with_scenario();
    let said = sweep(&lab, "lossy.json --vary nodes=3,5 --seeds 5 --metric availability --json");
    assert_eq!(said.code, 0, "{}", said.err);
    let document = said.json();
    assert_eq!((&document["exit_code"], document["cells"].as_array().unwrap().len()), (&0.into(), 2));
    let names: Vec<&String> = document["cells"][0]["figures"].as_object().unwrap().keys().collect();
    assert_eq!(names, ["availability", "violations"]);
}

#[test]
fn violations_are_counted_and_do_not_stop_the_sweep() {
    let lab = sandbox_with_scenario();
    let said = sweep(&lab, "lossy.json --vary network.loss=10%,20% --vary bug=small-quorum,no-dedup --seeds 20 --json");
    assert_eq!(said.code, 0, "{}", said.err);
    let document = said.json();
    let violations = document["cells"].as_array().unwrap().iter().filter_map(|cell| cell["broke"].as_object());
    assert!(violations.count() > 0, "{document}");
    let page = lab.read("reports/lossy/index.html");
    assert!(page.contains("<h2>Violations</h2>"), "{page}");
}

/// A sweep file with axes that change several settings, named values, a theoretical curve, and marks.
#[test]
fn a_sweep_file_defines_the_axes_and_the_charts() {
    let lab = sandbox_with_scenario();
    lab.write(
        "waits.json",
        r#"{
          "seedstorm": 1, "about": "how long elections take", "scenario": "lossy.json", "seeds": 30,
          "metrics": ["time_to_leader"],
          "vary": [
            { "name": "clients", "points": [{ "at": "few", "set": { "workload.clients": 1, "workload.ops": 2 } },
                                             { "at": "many", "set": { "workload.clients": 4, "workload.ops": 9 } }] },
            { "name": "spread", "points": [{ "at": "100ms", "set": { "params.election_timeout": ["200ms", "$most"], "$most": "300ms", "params.pre_vote": false } },
                                            { "at": "200ms", "set": { "params.election_timeout": ["200ms", "$most"], "$most": "400ms", "params.pre_vote": false } }] }
          ],
          "charts": [{ "name": "wait", "figure": "time_to_leader.mean", "theory": "raft_election",
                       "marks": [{ "at": { "clients": "few" }, "x": "100ms", "y": 0.25, "source": "a guess" }] },
                     { "name": "all", "figure": "time_to_leader", "kind": "cdf", "only": { "clients": ["few"] } }]
        }"#,
    );
    let said = sweep(&lab, "waits.json");
    assert_eq!(said.code, 0, "{}", said.err);
    assert!(said.unwrapped().contains("4 points compared with the mean time until the first leader"), "{}", said.out);
    let files = lab.files_in("reports/waits");
    assert_eq!(
        files,
        [
            "all-tail.png",
            "all-tail.svg",
            "all.png",
            "all.svg",
            "cells.csv",
            "cells.json",
            "index.html",
            "wait.png",
            "wait.svg"
        ]
    );
    let svg = lab.read("reports/waits/wait.svg");
    assert!(svg.contains("a guess") && svg.contains("few") && svg.contains("many"), "{svg}");
    assert!(said.out.starts_with("how long elections take\n"), "{}", said.out);
    let cells = lab.json("reports/waits/cells.json");
    assert_eq!(cells["cells"][1]["curves"]["time_to_leader"].as_array().unwrap().len(), 101);
    assert_eq!(cells["cells"][1]["tails"]["time_to_leader"].as_array().unwrap().len(), 41);
    // If only the charts change, the runs are not repeated.
    let other = lab.read("waits.json").replace("\"name\": \"wait\"", "\"name\": \"waiting\"");
    lab.write("waits.json", &other);
    let said = sweep(&lab, "waits.json");
    assert!(said.code == 0 && said.err.contains("this sweep is already complete"), "{}", said.err);
    assert!(lab.files_in("reports/waits").contains(&"waiting.svg".to_owned()));
}

#[test]
fn charts_show_what_happened_when() {
    let lab = sandbox_with_scenario();
    let file = r#"{
      "seedstorm": 1, "seeds": 5, "vary": [{ "path": "nodes", "values": [3, 5] }],
      "scenario": { "protocol": "raft", "nodes": 3, "run_for": "10s", "settle": "0s", "workload": { "clients": 3, "ops": 300 },
        "faults": { "timeline": [{ "id": "off", "at": "4s", "lasts": "3s", "kind": { "power": {} }, "who": "all" }] } },
      "charts": [{ "name": "answers", "figure": "throughput", "kind": "course" }]
    }"#;
    lab.write("outage.json", file);
    assert_eq!(sweep(&lab, "outage.json").code, 0);
    let course = lab.json("reports/outage/cells.json")["cells"][0]["course"].clone();
    let value = |figure: &str, slot: usize| course["figures"][figure][slot]["value"].as_f64().unwrap();
    assert_eq!((value("throughput", 50), value("faults", 50), value("leader", 50)), (0.0, 1.0, 0.0));
    assert_eq!((value("faults", 20), value("leader", 20)), (0.0, 1.0));
    let page = lab.read("reports/outage/index.html");
    assert!(page.contains("virtual time") && page.contains("Grey: a fault was active"));
    lab.write("outage.json", &file.replace("throughput", "troughput"));
    let said = sweep(&lab, "outage.json");
    let wrong = "the chart \"answers\": a timeline chart has no metric \"troughput\"; did you mean \"throughput\"?";
    assert!(said.code == 2 && said.err.contains(wrong), "{}", said.err);
}
