//! The model against the simulator, and its reductions against the plain search.

use std::collections::BTreeSet;

use super::{Visited, Worker};
use crate::finding::Recorded;
use crate::model::Purpose;
use crate::options::Options;
use crate::rules::Rules;
use crate::schedule::CLOSE;
use seedstorm_base::ids::NodeId;
use seedstorm_base::rng::{Seed, content_hash};
use seedstorm_built_in::BUILT_IN;
use seedstorm_kernel::runner::stepwise::Named;
use seedstorm_kernel::runner::{RunOptions, Runner, runner_for};
use seedstorm_kernel::scenario::{Document, Scenario};

const CLASSIC: &str = r#""protocol": "raft", "params": {"pre_vote": false, "check_quorum": false}"#;
const BANK: &str = r#""nodes": {"coordinator": 1, "participant": 2}"#;

/// Each operation is a client's number and its text.
type Script<'a> = &'a [(u32, &'a str)];

fn model(fields: &str, script: Script<'_>, explore: &str) -> (&'static dyn Runner, Scenario) {
    let ops: Vec<String> =
        script.iter().map(|(client, op)| format!(r#"{{"at": "0s", "client": {client}, "op": "{op}"}}"#)).collect();
    let nodes = if fields.contains("nodes") { "" } else { r#""nodes": 3,"# };
    let workload = format!(r#""workload": {{"clients": 2, "attempts": 3, "script": [{}]}}"#, ops.join(", "));
    let text = format!(r#"{{"seedstorm": 1, {nodes} {fields}, {workload}, "explore": {{{explore}}}}}"#);
    let document = Document::parse(&text).unwrap();
    (runner_for(BUILT_IN, &document).unwrap(), document.resolve(Seed(0)).unwrap())
}

fn without_layout(text: &str) -> String {
    text.chars().filter(|&c| !c.is_whitespace() && c != ',').collect()
}

/// Walks are repeated by the simulator, and must end with the same disks, and memories unless these hold the time.
/// `WALKS=1000` makes more of them.
fn assert_simulator_follows(fields: &str, script: Script<'_>, time: &str, stores_time: bool) {
    let budget = format!(r#""timers": 10, "crashes": 3, "duplicates": 2, "losses": 2, "retries": 4, "time": "{time}""#);
    let variants = ["", r#", "disk": {"sync": "0s"}"#, r#", "network": {"fifo": true}"#];
    for (variant, reduces) in variants.into_iter().flat_map(|variant| [(variant, true), (variant, false)]) {
        let (runner, scenario) = model(&format!("{fields}{variant}"), script, &budget);
        let rules = Rules::new(runner, &scenario, &Options { is_plain: !reduces, ..Options::default() }).unwrap();
        let (mut worker, mut steps) = (Worker::new(&rules, Purpose::Follow).unwrap(), Vec::new());
        for walk in 0..std::env::var("WALKS").map_or(15, |walks| walks.parse().unwrap()) {
            // What it may find is not the point here.
            let _ = worker.walk(walk, &mut steps);
            let (end, _) = worker.model.follow(&steps, |_, _| {});
            let Recorded { story, scenario, plan } = Recorded::new(&rules, &steps, false, CLOSE).unwrap();
            let options = RunOptions { nodes: (0..rules.nodes).map(NodeId).collect(), ..RunOptions::default() };
            let run = runner.run(&scenario, plan, options).unwrap();
            let context = format!("walk {walk} of {fields}{variant}, reduced: {reduces}\n{story:#?}");
            assert_eq!(run.outcome.violation, None, "{context}");
            for (machine, node) in worker.model.machines(&end).into_iter().zip(run.nodes) {
                let text = |value| without_layout(&worker.model.code.text(value));
                assert_eq!(text(Named::Disk(machine.disk)), without_layout(&node.disk), "{context}");
                if !stores_time {
                    let memory = machine.memory.map(|memory| text(Named::Memory(memory)));
                    assert_eq!(memory, node.memory.as_deref().map(without_layout), "{context}");
                }
            }
        }
    }
}

#[test]
fn the_simulator_follows_walks_of_paxos() {
    assert_simulator_follows(r#""protocol": "paxos""#, &[(0, "propose"), (1, "propose")], "late", false);
}

#[test]
fn the_simulator_follows_walks_of_commits() {
    let script = [(0, "transfer a0 a1 5"), (0, "balance a0"), (1, "transfer a1 a0 7")];
    assert_simulator_follows(&format!(r#""protocol": "two_phase", {BANK}"#), &script, "late", false);
    assert_simulator_follows(&format!(r#""protocol": "three_phase", {BANK}"#), &script, "in_time", false);
}

#[test]
fn the_simulator_follows_walks_of_logs() {
    let script = [(0, "put k1 a"), (0, "get k1"), (1, "append k1 b"), (1, "cas k1 a c")];
    assert_simulator_follows(CLASSIC, &script, "seen", true);
    assert_simulator_follows(r#""protocol": "raft""#, &script, "seen", true);
    assert_simulator_follows(r#""protocol": "multi_paxos""#, &script, "seen", true);
}

/// The number of all states, and what the nodes can be in them while all are up.
fn reach(rules: &Rules<'_>) -> (usize, BTreeSet<u64>) {
    let (mut worker, visited) = (Worker::new(rules, Purpose::Search).unwrap(), Visited::new(1));
    let (mut pending, mut states, mut clusters) = (vec![worker.model.start()], 0, BTreeSet::new());
    while let Some(world) = pending.pop() {
        states += 1;
        let machines = worker.model.machines(&world);
        clusters.extend(machines.iter().all(|machine| machine.memory.is_some()).then(|| content_hash(&machines)));
        assert!(worker.expand(&world, &visited, |_, after| pending.push(after.clone())).is_ok());
    }
    (states, clusters)
}

#[test]
fn reductions_leave_out_states_but_nothing_that_nodes_can_be() {
    let (paxos, propose) = (r#""protocol": "paxos", "nodes": 2"#, [(0, "propose")]);
    let (commit, transfer) = (format!(r#""protocol": "two_phase", {BANK}"#), [(0, "transfer a0 a1 5")]);
    let (raft, put) = (format!(r#"{CLASSIC}, "nodes": 2"#), [(0, "put k1 a")]);
    let cases: [(&str, Script<'_>, &str); 13] = [
        (r#""protocol": "paxos""#, &propose, r#""timers": 0"#),
        (paxos, &[(0, "propose"), (1, "propose")], r#""timers": 0, "duplicates": 1"#),
        (paxos, &propose, r#""timers": 1, "crashes": 1, "losses": 1"#),
        (paxos, &propose, r#""timers": 0, "retries": 1, "crashes": 1"#),
        (&commit, &transfer, r#""timers": 1, "crashes": 1"#),
        (&commit, &transfer, r#""timers": 0, "retries": 1, "duplicates": 1"#),
        (&format!(r#"{commit}, "disk": {{"sync": "0s"}}"#), &transfer, r#""timers": 0, "crashes": 2"#),
        (&raft, &put, r#""timers": 1, "crashes": 1"#),
        (&raft, &put, r#""timers": 2"#),
        (r#""protocol": "multi_paxos", "nodes": 2"#, &put, r#""timers": 2"#),
        (paxos, &propose, r#""timers": 0, "crashes": 1, "losses": 1, "liveness": true"#),
        (&format!(r#"{paxos}, "network": {{"fifo": true}}"#), &propose, r#""timers": 1, "duplicates": 1, "losses": 1"#),
        (&commit, &transfer, r#""timers": 1, "crashes": 1, "time": "in_time""#),
    ];
    let counts = cases.map(|(fields, script, explore)| {
        let (runner, scenario) = model(fields, script, explore);
        let [plain, reduced] = [false, true].map(|reduces| {
            reach(&Rules::new(runner, &scenario, &Options { is_plain: !reduces, ..Options::default() }).unwrap())
        });
        assert!(plain.1 == reduced.1, "{fields}, {explore}: {} and {}", plain.1.len(), reduced.1.len());
        [plain.0, reduced.0, reduced.1.len()]
    });
    // States of the plain search, states with reductions, and what nodes can be.
    let known = [
        [19501, 3154, 637],
        [55113, 26999, 447],
        [73089, 12591, 967],
        [22021, 14152, 656],
        [36663, 10980, 458],
        [1497, 1120, 26],
        [31519, 7710, 704],
        [2845, 707, 111],
        [5764, 1369, 444],
        [2996, 851, 153],
        [521, 485, 45],
        [4820, 4820, 95],
        [2533, 1849, 207],
    ];
    assert_eq!(counts, known);
}
