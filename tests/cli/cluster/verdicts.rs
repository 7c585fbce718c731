//! The rehearsal, the learned answers and the end of a run, on the store in `replicas.c`.

use super::{HTTP, ONE_SEED, SHORT, assert_says, cluster, run, with_store};
use crate::lab::{ProgramOutput, Sandbox};
use crate::programs::compile;

/// A seed that restarts all nodes.
const WITH_RESTARTS: &str = "--from 5 --set workload.value_bytes=8";

pub(super) fn with_replicas(flags: &str) -> Option<Sandbox> {
    let lab = Sandbox::new();
    lab.write("Procfile", &[0, 1, 2].map(|node| format!("node{node}: ./replicas {node} {flags}\n")).concat());
    compile(&lab, "replicas", include_str!("replicas.c"), &["-pthread"]).then_some(lab)
}

fn one_seed(lab: &Sandbox, options: &str) -> ProgramOutput {
    cluster(lab, &format!("{ONE_SEED} {options}"), &HTTP)
}

#[test]
fn a_store_whose_errors_have_the_status_200_holds_without_a_warning() {
    let Some(lab) = with_replicas("codes") else { return };
    let said = one_seed(&lab, "--failover 2s");
    let learned = r#"a write gets `HTTP 200 {"code": 200, "data": "stored"}`"#;
    assert_says(
        &said,
        0,
        &[learned, "without node0 or node1 or node2: the others go on", "; served without each node"],
    );
    assert!(!said.out.contains("warning"), "{}", said.out);
    assert!(!run(&lab, "cluster --ports 7000,7001,7002 --print", &HTTP).out.contains("rehearsal"));
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_slow_failover_is_waited_for_and_so_is_the_loss_after_it() {
    let Some(lab) = with_replicas("primary") else { return };
    let said = one_seed(&lab, "--promise durable");
    assert_says(&said, 1, &["rehearsal without node0: failover in", "VIOLATED: durable"]);
    let reproducer = "failures/Procfile-program-durable-0.reproducer.json";
    assert!(lab.json(reproducer)["scenario"]["params"]["rehearsal"]["answers"]["found"].is_array());
    assert_says(&run(&lab, "replay", &[reproducer]), 1, &["Replayed exactly"]);
}

#[test]
fn a_pass_counts_its_failovers() {
    let Some(lab) = with_replicas("first-only") else { return };
    assert_says(
        &one_seed(&lab, ""),
        0,
        &["the node that acknowledges writes", " failovers; 11 of the 12 mixtures of faults not tried"],
    );
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_fixed_primary_gets_a_warning_and_fails_if_a_failover_is_promised() {
    let Some(lab) = with_store("") else { return };
    assert_says(&one_seed(&lab, ""), 0, &["no failover: nothing was served without node0;", "; no failover"]);
    let said = one_seed(&lab, "--failover none");
    assert!(said.code == 0 && !said.out.contains("nothing was served"), "{}", said.out);
    assert_says(&one_seed(&lab, "--failover 3s"), 3, &["VIOLATED: failover", "service without node0 within 3s"]);
    assert_says(&one_seed(&lab, "--failover soon"), 2, &["--failover", r#"expected "none", or a time"#]);
}

#[test]
fn one_node_is_restarted_in_place_of_a_cut() {
    let Some(lab) = with_store("") else { return };
    lab.write("Procfile", "only: ./store 7000 7000\n");
    assert_says(&run(&lab, &format!("cluster --ports 7000 {ONE_SEED}"), &HTTP), 0, &["; one node, no failover"]);
}

#[test]
fn a_node_that_never_joins_is_named() {
    let Some(lab) = with_replicas("never-joins") else { return };
    let texts = ["nothing was served without node0, nor without node1;", "node2 served nothing"];
    assert_says(&one_seed(&lab, ""), 0, &texts);
}

#[test]
fn nodes_that_are_not_connected_do_not_pass() {
    let Some(lab) = with_replicas("alone") else { return };
    assert_says(&one_seed(&lab, "--promise durable"), 5, &["VACUOUS", "the nodes are not connected"]);
    let said = one_seed(&lab, "");
    assert_says(&said, 1, &["VIOLATED: linearizable", "the nodes are not connected"]);
    assert!(!said.out.contains("--promise durable"), "{}", said.out);
}

#[test]
fn a_node_that_does_not_return_is_named_with_its_last_answer() {
    let Some(lab) = with_replicas("no-rejoin") else { return };
    let texts = ["VIOLATED: convergence", "an answer to a read from node2", "node2: HTTP 503"];
    assert_says(&one_seed(&lab, WITH_RESTARTS), 3, &texts);
}

#[test]
fn a_value_that_nobody_wrote_is_a_violation() {
    let Some(lab) = with_replicas("garbles") else { return };
    assert_says(&one_seed(&lab, WITH_RESTARTS), 1, &["VIOLATED: linearizable", "????????"]);
}

#[test]
fn an_unrecognised_answer_is_shown_and_accuses_nobody() {
    let Some(lab) = with_replicas("renames") else { return };
    let more = &format!("--promise durable {WITH_RESTARTS}");
    assert_says(&one_seed(&lab, more), 0, &["were not recognised", "`HTTP 200 kept` from node"]);
    let said = one_seed(&lab, &format!("{more} --acknowledged ^200 --missing ^404"));
    assert!(said.code == 0 && !said.out.contains("not recognised"), "{}{}", said.out, said.err);
    assert_says(&one_seed(&lab, "--missing ^410"), 2, &["--missing", "no answer for an unwritten key matched"]);
    assert_says(&one_seed(&lab, "--acknowledged ("), 2, &["--acknowledged", "no regular expression"]);
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_refusal_that_looks_like_an_acknowledgement_needs_an_option() {
    let Some(lab) = with_replicas("counter") else { return };
    assert_says(&one_seed(&lab, ""), 2, &["--put", "got the answer `200 503`", "--acknowledged REGEX"]);
    assert_says(&one_seed(&lab, r"--acknowledged ^200.(\d\d?|[1-4]\d\d)$"), 0, &["HOLDS"]);
}

#[test]
fn a_printed_scenario_promises_the_failover_that_the_store_has_shown() {
    let Some(lab) = with_replicas("") else { return };
    let printed = run(&lab, "cluster --ports 7000,7001,7002 --print", &HTTP).out;
    assert!(printed.contains("failover: 90s"), "{printed}");
    // A shorter promise is broken sooner.
    lab.write("gate.yaml", &printed.replace("failover: 90s", "failover: 2s"));
    lab.write("Procfile", &lab.read("Procfile").replace('\n', "sharded\n"));
    let said = run(&lab, &format!("gate gate.yaml {SHORT} {ONE_SEED} --recheck-every 0"), &[]);
    assert_says(&said, 3, &["VIOLATED: failover"]);
}

#[test]
fn a_redirect_to_the_node_that_is_cut_off_is_no_service_without_it() {
    let Some(lab) = with_replicas("redirects alone") else { return };
    let said = run(&lab, "cluster --ports 7000,7001,7002 --print --failover none", &HTTP);
    assert_says(&said, 0, &["without node0 or node1 or node2: nothing is served"]);
}

#[test]
fn a_node_that_answers_before_it_has_caught_up_has_rejoined() {
    let Some(lab) = with_replicas("lags") else { return };
    let said = run(&lab, "cluster --ports 7000,7001,7002 --print", &HTTP);
    assert_says(&said, 0, &["without node0 or node1 or node2: the others go on serving"]);
    assert!(!said.err.contains("did not rejoin"), "{}", said.err);
}

#[test]
fn a_node_that_hangs_without_its_peers_is_cut_off_until_it_gives_them_up() {
    let Some(lab) = with_replicas("gives-up") else { return };
    assert_says(&one_seed(&lab, ""), 1, &["the others go on serving", "VIOLATED: linearizable"]);
}
