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
