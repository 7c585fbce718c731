//! Gates, replays, shrinks and sweeps the built-in protocols.

use seedstorm::cli::Exit;
use serde_json::json;

use crate::project::{Project, column, effective_faults, list, number};

/// The correct protocol holds. With the bug, the same seeds violate the property, and the failure replays and shrinks.
fn check(scenario: &str, first_seed: u64, bug: &str, property: &str, violated: Exit) {
    let project = Project::new();
    let correct = project.gate(Exit::Holds, &format!("{scenario} --from {first_seed} --seeds 5"));
    assert_eq!(correct["runs"], 5);
    assert_eq!(correct["recheck"], json!({ "twice": 1, "elsewhere": 1, "differed": [] }));
    assert!(number(&correct["evaluated"][property]) > 0 && effective_faults(&correct).contains(&"crash"), "{correct}");

    let broken = project.gate(violated, &format!("{scenario} --from {first_seed} --seeds 5 --bug {bug}"));
    let finding = list(&broken["findings"]).iter().find(|it| it["property"] == property).expect(property);
    let mut shrunk = project.shrink(violated, project.replay(violated, finding));
    assert!(number(&shrunk["after"]["faults"]) <= 3, "{shrunk}");

    assert_eq!(shrunk["scenario"].as_object_mut().unwrap().remove("bug").unwrap(), bug);
    project.write("fixed.json", &shrunk["scenario"].to_string());
    project.json(Exit::Holds, "run fixed.json");
}

#[test]
fn heartbeat() {
    check("heartbeat", 0, "never-again", "eventual_strong_accuracy", Exit::Liveness);
}

#[test]
fn paxos() {
    check("paxos", 0, "acceptor-amnesia", "ballots_monotone", Exit::Safety);
}

#[test]
fn raft() {
    check("raft", 5, "no-log-check", "leader_completeness", Exit::Safety);
}

#[test]
fn two_phase_commit() {
    check("two_phase", 0, "yes-before-force", "commit_needs_all_yes", Exit::Safety);
}

#[test]
fn a_sweep_measures_each_cell_and_writes_a_chart() {
    let project = Project::new();
    let points = ["1ms", "10ms"].map(|delay| json!({ "at": delay, "set": { "network.latency": delay } }));
    let design = json!({
        "seedstorm": 1,
        "scenario": { "protocol": "raft", "nodes": 3, "workload": { "clients": 1, "ops": 20 }, "run_for": "2s" },
        "vary": [{ "name": "one-way delay", "points": points }],
        "metrics": ["latency"],
        "charts": [{ "name": "latency", "figure": "latency.p50" }],
    });
    project.write("design.json", &design.to_string());
    let swept = project.json(Exit::Holds, "sweep design.json --seeds 3 --out swept");
    assert_eq!(column(&swept["cells"], "/seeds"), [3, 3]);
    let medians = column(&swept["cells"], "/figures/latency.p50/value");
    assert!(medians[1].as_f64().unwrap() > 3.0 * medians[0].as_f64().unwrap(), "{medians:?}");
    let chart = project.read("swept/latency.svg");
    assert!(chart.contains("<svg") && chart.contains("one-way delay"), "{chart}");
    assert!(std::fs::read(project.path("swept/latency.png")).unwrap().starts_with(b"\x89PNG"));
}

#[test]
fn merged_shards_equal_one_gate_whatever_the_number_of_jobs() {
    let (project, gate) = (Project::new(), "paxos --bug acceptor-amnesia --from 5 --seeds 11");
    let whole = project.gate(Exit::Safety, &format!("{gate} --jobs 3"));
    assert_eq!(whole["seeds"], json!([[5, 16]]));
    for shard in [1, 2] {
        project.gate(Exit::Safety, &format!("{gate} --jobs 1 --shard {shard}/2 --results {shard}.json"));
    }
    let merged = &project.json(Exit::Safety, "merge 2.json 1.json")["scenarios"][0];
    for field in ["seeds", "runs", "events", "lasted", "slowest", "ledger", "evaluated", "facts", "by_operation"] {
        assert_eq!(merged.get(field).unwrap(), &whole[field], "{field}");
    }
    for field in ["/count", "/first", "/cheapest", "/failing_seeds"] {
        assert_eq!(column(&merged["findings"], field), column(&whole["findings"], field), "{field}");
    }
}

#[test]
fn a_missing_or_repeated_shard_does_not_pass() {
    let project = Project::new();
    project.gate(Exit::Holds, "paxos --seeds 4 --shard 1/2 --results 1.json");
    project.json(Exit::Vacuous, "merge 1.json");
    project.write("again.json", &project.read("1.json"));
    project.json(Exit::Input, "merge 1.json again.json");
}

#[test]
fn a_gate_reports_what_its_seeds_do_one_by_one() {
    let (project, scenario) = (Project::new(), "paxos --bug acceptor-amnesia");
    let gate = project.gate(Exit::Safety, &format!("{scenario} --seeds 6"));
    let finding = &gate["findings"][0];
    let failing = column(&finding["failing_seeds"], "/seed");
    let runs = ["0", "1", "2", "3", "4", "5"].map(|seed| {
        let verdict = if failing.contains(&json!(seed)) { Exit::Safety } else { Exit::Holds };
        project.json(verdict, &format!("run {scenario} --seed {seed}"))["outcome"].take()
    });
    assert_eq!(gate["events"], runs.iter().map(|run| number(&run["events"])).sum::<u64>());
    let failed = || runs.iter().filter(|run| run["ending"] == "safety");
    assert_eq!(finding["count"], failed().count());
    assert_eq!(finding["first"]["digest"], failed().next().unwrap()["digest"]);
    assert_eq!(finding["cheapest"]["digest"], failed().min_by_key(|run| number(&run["events"])).unwrap()["digest"]);
    let stopped = project.gate(Exit::Safety, &format!("{scenario} --seeds 100 --fail-fast --jobs 1"));
    assert_eq!(column(&stopped["findings"], "/count"), [1]);
}

#[test]
fn a_corpus_case_fails_until_its_bug_is_fixed() {
    let project = Project::new();
    let gate = project.json(Exit::Safety, "gate paxos --bug acceptor-amnesia --seeds 1 --no-reports --jobs 1");
    let mut case = project.read_json(gate["scenarios"][0]["findings"][0]["kept"]["shrunk"].as_str().unwrap());
    for (verdict, state) in [(Exit::Safety, "broken"), (Exit::Holds, "not_reproduced")] {
        project.write("corpus/case.json", &case.to_string());
        assert_eq!(column(&project.json(verdict, "gate --corpus corpus")["corpus"], "/now/state"), [state]);
        case.as_object_mut().unwrap().remove("bug");
    }
    project.write("corpus/case.json", "{");
    project.json(Exit::Input, "gate --corpus corpus");
}
