//! `--set` in `gate`, `merge` and `run`.

use crate::lab::Sandbox;
use crate::report::payload;

#[test]
fn shards_and_their_merge_keep_the_settings() {
    let lab = Sandbox::new();
    for shard in ["1", "2"] {
        let (part, file) = (format!("{shard}/2"), format!("{shard}.json"));
        let options = ["--set", "crashes=0", "--set", "nodes=3", "--seeds", "6", "--recheck-every", "2"];
        let said = lab.run(&[&["gate", "paxos/start", "--shard", &part, "--results", &file], &options[..]].concat());
        assert!(said.code == 0 && !said.err.contains("frequencies"), "{}{}", said.out, said.err);
    }
    let said = lab.run(&["merge", "1.json", "2.json"]);
    assert!(said.code == 0 && said.out.contains("paxos/start (paxos, with crashes=0 nodes=3)"), "{}", said.out);
    assert!(said.out.contains(" partition ") && !said.out.contains(" crash "), "{}", said.out);
    assert_eq!(lab.run(&["gate", "paxos", "--set", "nodes=3", "--save-frequencies"]).code, 2);
}

#[test]
fn a_run_has_the_stated_loss_despite_its_swarm_and_its_report_repeats_it() {
    let lab = Sandbox::new();
    let said = lab.run(&["run", "2pc", "--set", "loss=30%", "--keep", "--out", "kept.json"]);
    assert!(said.code == 0 && said.err.contains("loss: messages are lost on all links"), "{}", said.err);
    assert_eq!(lab.json("kept.json")["scenario"]["network"]["loss"], "30%");
    let command = ["run", "scenarios/paxos/calm.json", "--set", "nodes=3", "--seed", "0"];
    assert_eq!(lab.run(&[&command[..], &["--report", "run.html"]].concat()).code, 0);
    assert!(payload(&lab.read("run.html"))["replay"].as_str().unwrap().ends_with(&command.join(" ")));
    let said = lab.run(&[&command[..], &["--until", "100ms", "--node", "n2"]].concat());
    assert!(said.code == 0 && said.out.contains("STOPPED at 100ms") && said.out.contains("n2"), "{}", said.out);
}

#[test]
fn choices_of_a_bug_hunt_give_way_to_a_setting_but_those_of_a_file_do_not() {
    let lab = Sandbox::new();
    for (protocol, setting) in [
        ("raft", "params.heartbeat=50ms"),
        ("heartbeat", "nodes=9"),
        ("heartbeat", "timeout=1s"),
        ("paxos", "timeout=60ms"),
        ("paxos", "crashes=900"),
    ] {
        let said = lab.run(&["run", protocol, "--set", setting]);
        assert!(said.code == 0 && said.err.contains("to fit the given settings"), "{}", said.err);
    }
    let said = lab.run(&["run", "raft", "--set", "crashes=20", "--set", "repair=5s", "--set", "faults.crash.per=node"]);
    assert!(said.err.contains("faults.crash.who has its default"), "{}", said.err);
    lab.write("own.json", r#"{ "seedstorm": 1, "protocol": "raft", "params": { "election_timeout": ["30ms", "90ms"], "heartbeat": "8ms" } }"#);
    let said = lab.run(&["run", "own.json", "--set", "interval=50ms"]);
    let names_both = said.err.contains("with --set interval=50ms") && said.err.contains("election timeout (30ms)");
    assert!(said.code == 2 && names_both, "{}", said.err);
}

#[test]
fn a_file_may_use_the_names_of_set() {
    let lab = Sandbox::new();
    let file = |faults| {
        format!(
            r#"{{ "seedstorm": 1, "protocol": "paxos", "workload": {{ "clients": 1, "ops": 5 }}, "faults": {faults} }}"#
        )
    };
    lab.write("named.json", &file(r#"{ "crashes": 10, "partitions": 5, "loss": "5%" }"#));
    lab.write("calm.json", &file("{}"));
    let named = lab.run(&["run", "named.json", "--seed", "1", "--json"]).json();
    let options = ["--set", "crashes=10", "--set", "partitions=5", "--set", "loss=5%", "--seed", "1", "--json"];
    let set = lab.run(&[&["run", "calm.json"], &options[..]].concat()).json();
    assert!(named["outcome"]["counters"]["lost"].as_u64() > Some(0));
    assert_eq!(named["outcome"]["digest"], set["outcome"]["digest"]);
}
