//! Files that are merged, scenarios that name them, and scenarios in YAML.

use super::{assert_has, expect, log, project};
use crate::lab::{CALM, Sandbox};

#[test]
fn override_files_and_profiles_apply() {
    let lab = project(
        r"
services:
  app: {image: app, command: [sh, -c, 'echo $$A $$B; exec sleep infinity'], environment: {A: base, B: base}}
  debugger: {image: tools, profiles: [debug]}
  mock: {command: sh -c 'echo up; exec sleep infinity', profiles: [mocks]}
  app-tests: {command: echo tested, profiles: [test]}
",
        &[
            ("compose.override.yaml", "services: {app: {environment: {B: override}}}"),
            ("compose.seedstorm.yaml", "x-seedstorm: {installed: true, profiles: mocks}"),
        ],
    );
    assert_eq!(log(&lab, "--faults none"), ["app base override", "mock up", "app-tests tested"]);
    assert_has(&expect(&lab, 0, "gate . --seeds 2 --faults none").out, &["compose.yaml (program)", "HOLDS"]);
}

#[test]
fn a_scenario_names_compose_files_and_its_paths_are_relative_to_it() {
    let scenario = "seedstorm: 1\ncompose: [../app/a.yml, ../app/b.yml]\ntest: check\nfaults: none\nservices:\n  check: {command: sh check}";
    let files = [
        ("app/a.yml", "services: {check: {image: x, environment: {A: one}}}"),
        ("app/b.yml", "services: {check: {environment: {B: two}}}"),
        ("app/check", "echo $A $B"),
        ("sim/s.yaml", scenario),
        ("sim/s.json", r#"{"seedstorm": 1, "compose": "../app/a.yml", "services": {"check": {"commnd": "x"}}}"#),
    ];
    let lab = project("", &files);
    assert_has(&expect(&lab, 0, "run sim/s.yaml --logs").err, &["check one two"]);
    assert_has(
        &expect(&lab, 2, "run sim/s.json").err,
        &["sim/s.json:1:", "services.check.commnd: unknown key; did you mean"],
    );
}

#[test]
fn a_scenario_in_yaml_runs_as_in_json() {
    let lab = Sandbox::new();
    lab.write("calm.json", CALM);
    let yaml = "seedstorm: 1\nprotocol: raft\nnodes: 3\nnetwork:\n  latency: [1ms, 5ms]\n\
                workload: {kind: kv, clients: 2, ops: 20, keys: 2, stands: apart}\nrun_for: 2s\nsettle: 1s\n";
    lab.write("calm.yaml", yaml);
    assert_eq!(expect(&lab, 0, "run calm.yaml").row("digest"), expect(&lab, 0, "run calm.json").row("digest"));
    assert_has(&expect(&lab, 0, "gate . --seeds 2").out, &["2 scenarios"]);
    lab.write("wrong.yml", &yaml.replace("latency", "latncy"));
    assert_has(&expect(&lab, 2, "run wrong.yml").err, &["wrong.yml:5:3: network.latncy: unknown field; did you mean"]);
}

#[test]
fn scenarios_with_groups_have_names_jobs_and_health_checks() {
    let scenario = r#"{
      "seedstorm": 1, "protocol": "program", "nodes": {"db": 1, "migrate": 1, "worker": 2}, "run_for": "2s",
      "params": {"command": "sh up"},
      "params_of": {
        "db": {"healthcheck": {"command": "true"}},
        "migrate": {"command": "echo done", "depends_on": {"db": "healthy"}},
        "worker": {"depends_on": {"migrate": "completed"}, "restart": "always"}
      },
      "faults": {"timeline": [{"id": "k", "at": "1s", "kind": {"kill": {"strike": "between"}}, "who": "worker-2", "lasts": "10ms"}]}
    }"#;
    let lab = project("", &[("app/s.json", scenario), ("app/up", "echo up; exec sleep infinity")]);
    let said = expect(&lab, 0, "run app/s.json --logs");
    let lines: Vec<&str> = said.err.lines().filter_map(|line| Some(line.split_once(' ')?.1)).take(5).collect();
    assert_eq!(lines, ["db up", "migrate done", "worker-1 up", "worker-2 up", "worker-2 up"]);
    lab.write("count.json", r#"{"seedstorm": 1, "protocol": "program", "nodes": 3, "params": {"command": "true"}}"#);
    assert_has(&expect(&lab, 2, "run count.json").err, &["clients need servers"]);
    let with_servers = scenario.replace(r#""db": 1"#, r#""client": 1, "server": 2, "db": 1"#);
    lab.write("s.json", &with_servers.replace(r#""sh up""#, r#""sleep infinity", "port": 1"#));
    assert_has(&expect(&lab, 0, "run s.json").out, &["client, server0, server1, db, migrate, worker-1, worker-2"]);
}
