//! `gate`, `replay`, `shrink`, `sweep` and ready clients with Compose files.

use super::{assert_has, expect, project};
use crate::lab::{ProgramOutput, Sandbox};
use crate::require::require;

/// A worker that forgets its state when it is killed, and a final test that notices.
fn forgetful() -> Sandbox {
    let compose = r"
x-seedstorm: {run_for: 8s}
services:
  db: {command: sleep infinity}
  worker:
    command: sh -c 'echo >>/tmp/lives; exec sleep infinity'
    deploy: {replicas: 2}
    x-seedstorm:
      tests: [{command: sh audit, when: finally}]
";
    let audit = r#"n=$(wc -l </tmp/lives); echo "{\"seedstorm\": {\"measure\": \"lives\", \"value\": $n}}"; [ $n -le ${MOST:-1} ]"#;
    project(compose, &[("audit", audit)])
}

#[test]
fn a_finding_replays_in_another_checkout_and_shrinks_to_its_fault() {
    let lab = forgetful();
    let gate = expect(&lab, 1, "gate compose.yaml --seeds 10");
    assert_has(&gate.out, &["VIOLATED: worker: sh audit", "1 fault (kill-1 of worker", "identical"]);
    let (reproducer, other) = (gate.row("reproducer"), forgetful());
    other.write("r.reproducer.json", &lab.read(reproducer));
    let replay = expect(&other, 1, "replay r.reproducer.json --node worker-2 --verbose");
    assert_has(&replay.out, &["worker-2 at", "worker-1: write /tmp/lives", "nodes worker-1", "digest"]);
    assert!(!replay.out.split([' ', '{', '}']).any(|word| ["n0", "n1", "n2"].contains(&word)), "{}", replay.out);
    assert_has(&expect(&other, 2, "replay r.reproducer.json --node wroker-2").err, &["did you mean \"worker-2\""]);
    assert_has(&expect(&lab, 1, &format!("run {} --json", gate.row("shrunk"))).out, &[r#""on": "n"#]);
    lab.write("audit", "true");
    expect(&lab, 0, &format!("run {}", gate.row("shrunk")));
}

#[test]
fn a_sweep_draws_the_numbers_that_tests_report() {
    let lab = forgetful();
    lab.write("compose.override.yaml", "services: {worker: {environment: {MOST: 99}}}");
    expect(&lab, 0, "sweep compose.yaml --vary params.fault_level=none,harsh --seeds 8 --out out");
    let csv = lab.read("out/cells.csv");
    let values = csv.lines().filter_map(|line| line.split_once(",lives,,")?.1.split(',').next());
    let lives: Vec<f64> = values.map(|value| value.parse().unwrap()).collect();
    assert!(lives[0] == 1.0 && lives[1] > 1.0, "{csv}");
    assert!(lab.files_in("out").iter().any(|file| file.contains("lives") && file.ends_with(".svg")));
}

#[test]
fn a_gate_without_a_number_of_seeds_runs_for_a_time() {
    let lab = project("x-seedstorm: {max_seeds: 3}\nservices: {test: {command: 'true'}}", &[]);
    let said: ProgramOutput = expect(&lab, 0, "gate compose.yaml");
    assert_has(&(said.err + &said.out), &["gate runs for 5min", "no failure in 3 seeds"]);
    assert_has(&expect(&lab, 2, "gate compose.yaml --shard 1/2").err, &["needs --seeds"]);
}

#[test]
fn ready_clients_check_that_a_service_is_linearizable() {
    if !require("/usr/bin/redis-server") {
        return;
    }
    let compose = r"
x-seedstorm:
  servers: cache
  client: redis
  port: 6379
  workload: {clients: 2, ops: 60, keys: 2, cas: 0}
  run_for: 3s
  faults: {kill: {every: 1s, down: 50ms}}
services:
  cache:
    command: redis-server --protected-mode no --dir /tmp --appendonly ${DURABLE:-yes} --appendfsync always
";
    let lab = project(compose, &[]);
    assert_has(&expect(&lab, 0, "gate compose.yaml --seeds 3").out, &["linearizable", "HOLDS"]);
    lab.write(".env", "DURABLE=no");
    assert_has(&expect(&lab, 1, "gate compose.yaml --seeds 3 --no-shrink").out, &["VIOLATED: linearizable"]);
}

#[test]
fn stored_files_find_their_project_from_another_directory() {
    let lab = project(
        "",
        &[("app/compose.yaml", "services: {test: {command: sh test}}"), ("app/test", "ls; echo wrong; exit 1")],
    );
    std::fs::remove_file(lab.path("compose.yaml")).unwrap();
    let gate = expect(&lab, 1, "gate app --seeds 1 --junit app/junit.xml");
    for (command, file) in [("replay", gate.row("reproducer")), ("run", gate.row("shrunk"))] {
        let inside = lab.command(&[command, &format!("../{file}")]).current_dir(lab.path("app")).output().unwrap();
        let said = ProgramOutput::of(&inside);
        assert_has(&said.out, &["wrong", if command == "replay" { "Replayed exactly" } else { "VIOLATED" }]);
    }
    let elsewhere = Sandbox::new();
    elsewhere.write("r.json", &lab.read(gate.row("reproducer")));
    assert_has(&expect(&elsewhere, 2, "replay r.json").err, &["there is no app/compose.yaml"]);
}
