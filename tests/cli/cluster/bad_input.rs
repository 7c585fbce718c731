//! A mistake in the set-up ends the trial run with exit code 2 and its cause.

use super::{HTTP, ONE_SEED, assert_says, cluster, run, with_store};

#[test]
fn a_start_line_that_fails_is_named_with_its_output() {
    let Some(lab) = with_store("") else { return };
    for (line, cause) in [("./store", "usage: store PORT"), ("./absent 7001", "there is no executable file ./absent")] {
        lab.write("Procfile", &format!("node0: ./store 7000 7000\nnode1: {line}\nnode2: ./store 7002 7000\n"));
        assert_says(&cluster(&lab, ONE_SEED, &HTTP), 2, &["Procfile:2", "node1", cause]);
    }
}

#[test]
fn a_port_on_which_no_node_listens_is_named() {
    let Some(lab) = with_store("") else { return };
    for (ports, cause) in [
        ("7000,7001,7009", "node2 listens on 7002, but not on 7009"),
        ("7001,7000,7002", "node0 listens on 7000, but not on 7001"),
        ("7000,7009", "no node listens on 7009"),
    ] {
        assert_says(&run(&lab, &format!("cluster --ports {ports} {ONE_SEED}"), &HTTP), 2, &["--ports:", cause]);
    }
}

#[test]
fn a_request_that_cannot_be_sent_is_named() {
    let Some(lab) = with_store("") else { return };
    for (put, get, cause) in [
        ("PUT /a {value}", "GET /{key}", "--put: the request lacks {key}"),
        ("PUT /{key}", "GET /{key}", "--put: the request lacks {value}"),
        ("PUT /{key} {value}", "GET /a", "--get: the request lacks {key}"),
        ("absent-client {key} {value}", "absent-client {key}", "--put: absent-client is not installed"),
    ] {
        assert_says(&cluster(&lab, ONE_SEED, &["--put", put, "--get", get]), 2, &[cause]);
    }
}

#[test]
fn a_store_that_accepts_no_write_is_shown_with_the_answer_of_each_node() {
    let Some(lab) = with_store("read-only") else { return };
    let said = cluster(&lab, ONE_SEED, &HTTP);
    assert_says(&said, 2, &["no put could be read back", "=> HTTP 503 the store is read-only"]);
    assert_says(&said, 2, &["node0: PUT /", "node1: PUT /", "node2: PUT /"]);
}

#[test]
fn a_setup_command_that_fails_is_named_with_its_output() {
    let Some(lab) = with_store("") else { return };
    let requests = [&HTTP[..], &["--setup", "./store ask 7000 JOIN"]].concat();
    assert_says(&cluster(&lab, ONE_SEED, &requests), 2, &["--setup:", "exited with code 1", "unknown request"]);
}
