//! The files that `cluster` reads, and the scenario that it prints.

use std::fs;

use super::{HTTP, ONE_SEED, PORTS, SHORT, assert_says, cluster, run, with_store};
use crate::lab::Sandbox;

const COMPOSE: &str = "services:
  node0: {command: '/store 7000 7000 needs-init', volumes: ['./store:/store:ro'], ports: ['7000:7000']}
  node1: {command: '/store 7000 node0:7000 stale', volumes: ['./store:/store:ro'], ports: ['7001:7000']}
  node2: {command: '/store 7000 node0:7000 stale', volumes: ['./store:/store:ro'], ports: ['7002:7000']}
";

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_compose_file_takes_its_published_ports_or_one_port_for_all() {
    let Some(lab) = with_store("") else { return };
    lab.write("compose.yaml", COMPOSE);
    let requests = [&HTTP[..], &["--setup", "/store ask 7000 INIT"]].concat();
    let test = |options: &str| run(&lab, &format!("cluster compose.yaml {SHORT} {ONE_SEED} {options}"), &requests);
    for ports in ["--ports 7000,7001,7002", "--ports 7000"] {
        assert_says(&test(ports), 1, &["VIOLATED: linearizable"]);
    }
    lab.write("compose.yaml", &COMPOSE.replace("node0", "zleader"));
    assert_says(&test("--ports 7000,7001,7002 --promise durable"), 0, &["HOLDS"]);
}

#[test]
fn a_procfile_may_have_comments_crlf_continued_lines_and_variables() {
    let Some(lab) = with_store("") else { return };
    lab.write("Procfile", "# The leader\r\n\r\na: ./store $PORT \\\r\n  $LEADER\r\nb: store $PORT $LEADER &\r\n");
    lab.write(".env", "PORT=7000\r\nLEADER=7000\r\n");
    assert_says(&run(&lab, "cluster", &[]), 2, &["a listens on 7000 b listens on 7100"]);
    assert_says(&run(&lab, &format!("cluster --ports 7000,7100 {SHORT} {ONE_SEED}"), &HTTP), 0, &["HOLDS"]);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_secret_reaches_the_nodes_but_no_output() {
    const SECRET: &str = "k3y-of-the-store-91";
    let Some(lab) = with_store("stale") else { return };
    lab.write(".env", &format!("API_TOKEN={SECRET}\n"));
    lab.write("Procfile", &lab.read("Procfile").replace("./store", "echo has $API_TOKEN of ${#API_TOKEN}; ./store"));
    let found = cluster(&lab, ONE_SEED, &HTTP);
    assert_says(&found, 1, &["VIOLATED: linearizable"]);
    let reproducer = found.row("reproducer");
    let replayed = lab.run(&["replay", reproducer, "--logs"]);
    assert_says(&replayed, 1, &["has [secret:API_TOKEN] of 19", "Replayed exactly"]);
    print_scenario(&lab);
    for text in [&lab.read("cluster.yaml"), &lab.read(reproducer), &found.out, &found.err, &replayed.out, &replayed.err]
    {
        assert!(!text.contains(SECRET), "{text}");
    }
}

/// Writes `cluster.yaml`.
fn print_scenario(lab: &Sandbox) {
    let said = run(lab, &format!("cluster {PORTS} --print"), &HTTP);
    assert_says(&said, 0, &["put: 'PUT /{key} {value}'"]);
    assert!(said.out.lines().count() < 50, "{}", said.out);
    lab.write("cluster.yaml", &said.out);
}

#[test]
fn the_printed_scenario_is_gated_and_its_finding_is_replayed_and_kept_in_a_corpus() {
    let Some(lab) = with_store("stale") else { return };
    print_scenario(&lab);
    let found = run(&lab, &format!("gate cluster.yaml {SHORT} --seeds 1 --no-reports --shrink-time 1h"), &[]);
    assert_says(&found, 1, &["VIOLATED: linearizable", "no fault is needed"]);
    assert_says(&lab.run(&["replay", found.row("reproducer")]), 1, &["returned an older value", "Replayed exactly"]);

    fs::create_dir(lab.path("corpus")).unwrap();
    lab.write("corpus/stale.shrunk.json", &lab.read(found.row("shrunk")));
    // The seed holds under the weaker promise, so only the corpus fails.
    let options = format!("{SHORT} {ONE_SEED} --set workload.promise=durable");
    let said = run(&lab, &format!("gate cluster.yaml --corpus corpus {options}"), &[]);
    assert_says(&said, 1, &["corpus/stale.shrunk.json fails linearizable", "HOLDS", "1 of 1 corpus case failed"]);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn the_printed_scenario_is_swept() {
    let Some(lab) = with_store("") else { return };
    print_scenario(&lab);
    let said = run(&lab, &format!("sweep cluster.yaml --vary crashes=0,120 --seeds 1 {SHORT}"), &[]);
    assert_says(&said, 0, &["crashes availability", "latency", " 0 100 %"]);
    assert!(!said.unwrapped().contains(" 120 100 %"), "{}", said.out);
    assert!(lab.path("reports/cluster-crashes/index.html").is_file());
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn results_can_be_merged_without_a_printed_scenario() {
    let Some(lab) = with_store("stale") else { return };
    assert_says(&cluster(&lab, &format!("{ONE_SEED} --results results.json"), &HTTP), 1, &[]);
    assert_says(&lab.run(&["merge", "results.json"]), 1, &["VIOLATED: linearizable"]);
}
