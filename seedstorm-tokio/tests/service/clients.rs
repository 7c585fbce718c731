//! The way from a client to the node that it runs on.

use std::future::pending;
use std::panic::catch_unwind;

use seedstorm_tokio::seedstorm::campaign::Check;
use seedstorm_tokio::seedstorm::process::{ClusterLayout, NodeSet, Process};
use seedstorm_tokio::seedstorm::property::{ClusterView, Convergence, Property};
use seedstorm_tokio::seedstorm::protocol::kv::{Answer, Reply};
use seedstorm_tokio::seedstorm::scenario::Document;
use seedstorm_tokio::{Node, Service, fact};

use super::lab::facts;

#[derive(Debug)]
struct Asked;

fn service() -> Service {
    Service::new("test", "answers without the network").client(|_, _| async {
        fact(Asked);
        Some(Reply::Answer(Answer::Done))
    })
}

#[test]
fn each_operation_reaches_its_node_exactly_once() {
    let bad = r#""network": { "latency": "1s", "loss": "90%", "duplicate": "10%" },
        "workload": { "clients": 3, "ops": 60, "reads": 0, "appends": 0, "cas": 0 }"#;
    // Each client asks three more times after the heal.
    assert_eq!(facts(service, bad, 0), vec!["n0: Asked"; 60 + 3 * 3]);
}

/// All nodes run in the end.
struct AllRun;

impl Property<Node> for AllRun {
    const NAME: &'static str = "all_run";
    const ABOUT: &'static str = "in the end, all nodes run";

    fn new(_: &<Node as Process>::Config, _: &ClusterLayout) -> Self {
        Self
    }

    fn converged(&self, core: &NodeSet, nodes: ClusterView<'_, Node>) -> Convergence {
        if nodes.up_nodes().count() >= core.len() {
            Convergence::Done
        } else {
            Convergence::Waiting("a node is down".to_owned())
        }
    }
}

/// It requires nothing.
struct Silent;

impl Property<Node> for Silent {
    const NAME: &'static str = "silent";
    const ABOUT: &'static str = "nothing";

    fn new(_: &<Node as Process>::Config, _: &ClusterLayout) -> Self {
        Self
    }
}

/// It has no clients to judge, and a final state is a check, too.
#[test]
fn a_service_without_requests_can_hold() {
    let idle = || Service::new("test", "nodes without requests").server(|_| pending::<()>()).invariant::<AllRun>();
    let text = r#"{ "seedstorm": 1, "protocol": "test", "nodes": { "client": 1, "server": 2 }, "run_for": "5s" }"#;
    let check = |text: &str| Check::new(seedstorm_tokio::runner(idle), Document::parse(text).unwrap()).unwrap();
    assert_eq!(check(text).seeds(3).evaluated["all_run"], 3);
    let silent = || Service::new("test", "nothing is checked").server(|_| pending::<()>()).invariant::<Silent>();
    let unchecked = || Check::new(seedstorm_tokio::runner(silent), Document::parse(text).unwrap()).unwrap().seeds(3);
    let unchecked = catch_unwind(unchecked).unwrap_err();
    assert!(unchecked.downcast_ref::<String>().unwrap().contains("no invariant was evaluated"), "{unchecked:?}");
    // With clients that ask, their answers must be judged.
    let asking = text.replace("\"run_for\"", r#""workload": { "clients": 1, "ops": 5 }, "run_for""#);
    let vacuous = catch_unwind(|| check(&asking).seeds(3)).unwrap_err();
    assert!(vacuous.downcast_ref::<String>().unwrap().contains("linearizable"), "{vacuous:?}");
}
