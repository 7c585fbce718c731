//! Membership changes, learners, snapshots and transfers of Raft, in simulated clusters with all invariants enabled.

use std::collections::BTreeMap;

use crate::raft_cluster::{Cluster, put, wrong_answer};
use seedstorm::history::operations::Answer as Ended;
use seedstorm::ids::OpId;
use seedstorm::process::{NodeId, Voters};
use seedstorm::protocol::kv::{Answer, Key, Op, Reply};
use seedstorm::protocol::raft::{Change, Membership, Raft, RaftNode, RaftView, Request};
use seedstorm::protocol::replicated::ServiceRequest;

const DONE: Reply = Reply::Answer(Answer::Done);
const REFUSED: Reply = Reply::Refused("…");

fn set(nodes: &[u32]) -> Voters {
    nodes.iter().copied().map(NodeId).collect()
}

/// Five nodes, three of them voters. n0 starts first and leads.
fn five_nodes(params: &str, timeline: &str) -> Cluster {
    let late = r#"{ "id": "late", "at": "0ms", "lasts": "140ms", "who": [1, 2, 3, 4], "kind": { "kill": {} } }"#;
    let timeline = if timeline.is_empty() { late.to_owned() } else { format!("{late}, {timeline}") };
    let mut cluster = Cluster::without_faults(5, &format!(r#""voters": 3{params}"#), &timeline);
    cluster.run_until(1_000);
    assert_eq!(cluster.leader(), NodeId(0));
    cluster
}

/// A timeline entry that cuts these nodes off from the others, from second `from` to second `until`.
fn partition_of(nodes: &[u32], from: u32, until: u32) -> String {
    let others: Vec<u32> = (0..5).filter(|node| !nodes.contains(node)).collect();
    let cut = format!(r#"[{{ "from": {nodes:?}, "to": {others:?} }}, {{ "from": {others:?}, "to": {nodes:?} }}]"#);
    let lasts = until - from;
    format!(
        r#"{{ "id": "cut{from}", "at": "{from}s", "lasts": "{lasts}s", "who": {nodes:?}, "kind": {{ "partition": {{ "links": {{ "shape": "all", "cut": {cut} }} }} }} }}"#
    )
}

impl Cluster {
    /// Sends a request to the leader, and returns the answers after one second.
    fn request_and_wait(&mut self, n: u64, request: impl Into<Request>) -> Vec<Reply> {
        self.send_request(self.leader(), n, request);
        let now = self.sim.now();
        self.run_until(now.0 / 1_000_000 + 1_000);
        self.answers_to(n)
    }

    fn view(&self, node: u32) -> RaftView<'_> {
        self.sim.node(NodeId(node)).unwrap().raft()
    }

    fn members(&self, node: u32) -> Membership {
        self.view(node).members.current()
    }
}

fn learner(node: u32) -> Request {
    Request::Change(Change::Learner(NodeId(node)))
}

fn voter(node: u32) -> Request {
    Request::Change(Change::Voter(NodeId(node)))
}

#[test]
fn a_learner_receives_the_log_and_counts_in_no_majority() {
    let mut cluster = five_nodes("", &partition_of(&[1, 2], 5, 8));
    assert_eq!(cluster.request_and_wait(1, put("a")), [DONE]);
    assert_eq!(cluster.request_and_wait(2, learner(3)), [DONE]);
    assert_eq!(cluster.request_and_wait(3, learner(4)), [DONE]);
    assert_eq!(cluster.sim.node(NodeId(4)).unwrap().machine().get(Key(0)), Some("a".into()));
    cluster.run_until(5_000);
    assert_eq!(cluster.request_and_wait(4, put("b")), [], "only one of the three voters is reachable");
    assert!(cluster.view(3).log.last().index > cluster.view(3).commit);
    cluster.run_until(9_000);
    assert_eq!(cluster.request_and_wait(5, voter(3)), [DONE]);
    assert_eq!(cluster.members(1), Membership { learners: set(&[4]), ..Membership::of(set(&[0, 1, 2, 3])) });
}

#[test]
fn a_learner_that_lags_is_not_made_a_voter() {
    let mut cluster = five_nodes(r#", "max_entries_per_append": 2"#, &partition_of(&[3], 3, 6));
    assert_eq!(cluster.request_and_wait(1, learner(3)), [DONE]);
    cluster.run_until(3_000);
    for n in 2..7 {
        cluster.send_request(NodeId(0), n, put("x"));
    }
    cluster.run_until(4_000);
    assert_eq!(cluster.request_and_wait(7, voter(3)), [REFUSED]);
    assert_eq!(cluster.request_and_wait(8, voter(4)), [REFUSED], "it is not a learner");
    cluster.run_until(7_000);
    assert_eq!(cluster.request_and_wait(9, voter(3)), [DONE]);
}

/// With unreachable new voters, the change could never be committed.
#[test]
fn a_change_that_would_leave_no_quorum_is_refused() {
    let mut cluster = five_nodes("", &partition_of(&[3, 4], 5, 9));
    assert_eq!(cluster.request_and_wait(1, learner(3)), [DONE]);
    assert_eq!(cluster.request_and_wait(2, learner(4)), [DONE]);
    cluster.run_until(5_000);
    assert_eq!(cluster.request_and_wait(3, Request::Change(Change::Voters(set(&[2, 3, 4])))), [REFUSED]);
    assert_eq!(cluster.request_and_wait(4, put("a")), [DONE]);
    cluster.run_until(10_000);
    assert_eq!(cluster.request_and_wait(5, Request::Change(Change::Voters(set(&[2, 3, 4])))), [DONE]);
}

#[test]
fn a_joint_change_replaces_the_leader_and_most_of_the_voters_at_once() {
    let mut cluster = five_nodes("", &partition_of(&[0, 1], 5, 20));
    assert_eq!(cluster.request_and_wait(1, learner(3)), [DONE]);
    assert_eq!(cluster.request_and_wait(2, learner(4)), [DONE]);
    assert_eq!(cluster.request_and_wait(3, Request::Change(Change::Voters(set(&[2, 3, 4])))), [DONE]);
    assert_eq!(cluster.count("change_begun"), 4, "two learners, the joint membership and its end");
    assert_ne!(cluster.leader(), NodeId(0));
    cluster.run_until(5_500);
    assert_eq!(cluster.request_and_wait(4, put("a")), [DONE], "the old voters are not needed any more");
    assert_eq!(cluster.members(2), Membership::of(set(&[2, 3, 4])));
}

#[test]
fn a_removed_leader_transfers_leadership_and_does_not_disturb_the_cluster() {
    let mut cluster = five_nodes("", "");
    assert_eq!(cluster.request_and_wait(1, Request::Change(Change::Remove(NodeId(0)))), [DONE]);
    let leader = cluster.leader();
    assert_ne!(leader, NodeId(0));
    let before = cluster.sim.leader();
    cluster.run_until(8_000);
    assert_eq!(
        cluster.sim.leader().map(|(node, status)| (node, status.epoch)),
        before.map(|(node, status)| (node, status.epoch))
    );
    assert_eq!(cluster.request_and_wait(2, Request::Change(Change::Remove(NodeId(3 - leader.0)))), [DONE]);
    assert_eq!(cluster.request_and_wait(3, Request::Change(Change::Remove(leader))), [REFUSED], "it is the only voter");
    assert_eq!(cluster.request_and_wait(4, put("a")), [DONE]);
}

#[test]
fn leadership_is_transferred_to_the_given_node() {
    let mut cluster = five_nodes("", &partition_of(&[2], 4, 8));
    assert_eq!(cluster.request_and_wait(1, Request::Transfer(NodeId(0))), [DONE]);
    assert_eq!(
        cluster.request_and_wait(2, Request::Transfer(NodeId(1))),
        [],
        "the old leader does not know the outcome"
    );
    assert_eq!(cluster.leader(), NodeId(1));
    assert_eq!(cluster.request_and_wait(2, Request::Transfer(NodeId(1))), [DONE], "the new leader knows it");
    cluster.run_until(4_500);
    assert_eq!(cluster.request_and_wait(3, put("a")), [DONE]);
    assert_eq!(
        cluster.request_and_wait(4, Request::Transfer(NodeId(2))),
        [REFUSED],
        "it is cut off and lacks the last entry"
    );
    assert_eq!(cluster.request_and_wait(5, Request::Transfer(NodeId(4))), [REFUSED], "it is not a voter");
    assert_eq!(cluster.request_and_wait(6, put("b")), [DONE], "the leader continues");
    assert_eq!(cluster.leader(), NodeId(1));
}

#[test]
fn a_repeated_change_is_made_once() {
    let mut cluster = five_nodes("", "");
    assert_eq!(cluster.request_and_wait(1, learner(3)), [DONE]);
    assert_eq!(cluster.request_and_wait(2, Request::Change(Change::Remove(NodeId(3)))), [DONE]);
    assert_eq!(cluster.request_and_wait(2, Request::Change(Change::Remove(NodeId(3)))), [DONE, DONE]);
    assert_eq!(
        cluster.request_and_wait(1, learner(3)),
        [DONE],
        "the client has sent later requests, so it is not answered again"
    );
    assert_eq!(cluster.members(0), Membership::of(set(&[0, 1, 2])));
}

#[test]
fn a_follower_that_lacks_compacted_entries_is_sent_a_snapshot() {
    let mut cluster = five_nodes(r#", "snapshot_every": 5, "snapshot_keep": 2"#, &partition_of(&[2], 2, 5));
    assert_eq!(cluster.request_and_wait(1, learner(3)), [DONE]);
    for n in 2..30 {
        cluster.send_request(NodeId(0), n, Op::Append(Key(0), "x".into()));
        cluster.run_until(2_000 + 50 * n);
    }
    cluster.run_until(4_900);
    let kept = cluster.view(0).log.start().index;
    assert!(cluster.view(2).log.last().index < kept);
    assert_eq!(cluster.count("snapshot_installed"), 0);
    cluster.run_until(7_000);
    assert!(cluster.count("snapshot_installed") > 0);
    let machine = |node: u32| cluster.sim.node(NodeId(node)).unwrap().machine();
    let [leader, away] = [0, 2].map(|node| cluster.view(node));
    assert_eq!(
        (away.applied, machine(2), away.members.current()),
        (leader.applied, machine(0), leader.members.current())
    );
    assert!(leader.log.start().index >= 20 && leader.log.last().index >= 30);
}

const ROLLING: &str = include_str!("../../scenarios/raft/rolling.json");

/// The first acknowledged append that this node's state does not contain exactly once.
fn lost_append(cluster: &Cluster, node: &Raft) -> Option<OpId> {
    let acknowledged = cluster
        .sim
        .history()
        .operations
        .iter()
        .filter(|operation| operation.returned.is_some_and(|(_, ended)| ended == Ended::Ok));
    let lost = acknowledged.filter(|operation| match operation.op.operation() {
        Some(Op::Append(key, piece)) => {
            let held = node.machine().get(*key);
            held.is_none_or(|value| value.text().split('+').filter(|part| *part == &piece.text()[1..]).count() != 1)
        }
        _ => false,
    });
    lost.map(|operation| operation.id).next()
}

/// The members change from n0–n2 to all five nodes and then to n2–n4, under changing partitions. (A cluster does not
/// reach the last step if all attempts at one step happen while there is no leader.) Clients only append, so every
/// acknowledged append must be present at the end.
#[test]
fn a_rolling_replacement_under_partitions_loses_no_data() {
    let (mut arrived, keys) = (0, r#""keys": 3"#);
    assert!(ROLLING.contains(keys));
    let appends = ROLLING.replace(keys, r#""keys": 3, "reads": 0, "writes": 0, "cas": 0"#);
    let seeds = crate::scaled(80);
    for seed in 0..seeds {
        let mut cluster = Cluster::new(&appends, seed);
        while cluster.sim.step() {}
        let outcome = cluster.sim.outcome();
        assert_eq!((outcome.violation, wrong_answer(&cluster)), (None, None), "seed {seed}");
        let furthest = (0..5).filter_map(|node| cluster.sim.node(NodeId(node))).max_by_key(|node| node.raft().applied);
        let furthest = furthest.expect("some node is running");
        assert_eq!(lost_append(&cluster, furthest), None, "seed {seed}");
        arrived += u32::from(furthest.raft().members.current().voters == set(&[2, 3, 4]));
    }
    assert!(arrived * 6 > seeds as u32 * 5, "{arrived} of {seeds} clusters reached the last step");
    let mut facts: BTreeMap<String, u64> = BTreeMap::new();
    for seed in 0..seeds {
        let mut sim = crate::sim::<Raft>(ROLLING, seed);
        while sim.step() {}
        sim.outcome().facts.into_iter().for_each(|(kind, count)| *facts.entry(kind).or_default() += count);
    }
    assert!(facts["quorum_lost"] > 0 && facts["change_done"] >= seeds * 5, "{facts:?}");
}

/// A delayed attempt must not undo later changes of the same client.
#[test]
fn a_change_is_ignored_after_a_later_request_of_its_client() {
    let mut cluster = five_nodes("", "");
    assert_eq!(cluster.request_and_wait(3, put("a")), [DONE]);
    assert_eq!(cluster.request_and_wait(2, learner(3)), []);
    assert_eq!(cluster.members(0), Membership::of(set(&[0, 1, 2])));
}
