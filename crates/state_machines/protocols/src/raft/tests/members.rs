//! Tests of memberships and snapshots on a single node.

use super::*;
use seedstorm_model::process::Voters;

fn set(nodes: &[u32]) -> Voters {
    nodes.iter().copied().map(NodeId).collect()
}

/// The node had received a snapshot, and crashed before it dropped its log.
#[test]
fn a_log_that_does_not_lead_up_to_the_snapshot_is_dropped_at_the_next_boot() {
    let mut env = NodeEnv::new();
    let last = Position { term: 4, index: 3 };
    let entry = |term| Entry { term, command: Command::Noop.into() };
    let mut log = Log::default();
    (0..5).for_each(|_| log.push(entry(2)));
    let snapshot = Snapshot { last, machine: Replicated::default(), members: Membership::of(set(&[0, 1])) };
    let hard = HardState { term: 4, vote: None };
    let disk = Disk { hard, log: log.clone(), snapshot: Some(snapshot.into()), ..Disk::default() };
    let view = disk.view();
    assert_eq!((view.end(), view.lacks(last), view.lacks(Position { term: 2, index: 4 })), (last, false, true));
    let raft = env.boot(&disk);
    assert!(env.effects().contains(&Effect::Write(Write::Restart(last), WriteId(1))));
    assert_eq!((raft.log.start(), raft.applied, raft.members.current().voters), (last, 3, set(&[0, 1])));

    log.compact(4);
    env.boot(&Disk { hard, log, ..Disk::default() });
    assert!(matches!(env.effects().as_slice(), [Effect::Refuse(_)]), "the beginning of the log is lost");
}

/// A learner may not know yet that it has become a voter (tikv/raft-rs issue 57).
#[test]
fn a_learner_votes_on_request_and_never_becomes_a_candidate() {
    let mut env = NodeEnv::new();
    env.config.initial = Membership { learners: set(&[0]), ..Membership::of(set(&[1, 2])) };
    let mut raft = env.boot(&Disk::default());
    let heartbeat = Append { term: 1, prev: Position::default(), entries: [].into(), commit: 0, round: 0 };
    raft.on_message(NodeId(1), Message::Append(heartbeat), &mut env.io());
    raft.on_message(NodeId(1), Message::TimeoutNow { term: 1 }, &mut env.io());
    raft.on_timer(Timer::Election, &mut env.io());
    assert_eq!((raft.term, raft.status().role), (1, "follower"));
    env.effects();
    let ask = Message::RequestVote { term: 2, last: Position::default(), transfer: false };
    raft.on_message(NodeId(1), ask, &mut env.io());
    let vote = Effect::Send { to: NodeId(1), msg: Message::Vote { term: 2, granted: true } };
    assert!(env.effects().contains(&vote));
}

/// The entry that began the joint change may be compacted on all nodes.
#[test]
fn a_joint_change_known_only_from_a_snapshot_is_ended_by_the_next_leader() {
    let mut env = NodeEnv::new();
    let joint = Membership { outgoing: set(&[0, 1, 2]), ..Membership::of(set(&[0, 1])) };
    let last = Position { term: 1, index: 4 };
    let snapshot = Snapshot { last, machine: Replicated::default(), members: joint };
    let hard = HardState { term: 1, vote: None };
    let mut raft = env.boot(&Disk { hard, snapshot: Some(snapshot.into()), ..Disk::default() });
    raft.on_timer(Timer::Election, &mut env.io());
    raft.on_message(NodeId(1), Message::PreVoted { term: 2, granted: true }, &mut env.io());
    raft.on_message(NodeId(1), Message::Vote { term: 2, granted: true }, &mut env.io());
    assert!(raft.is_leader() && raft.members.current() == joint);
    raft.on_synced(WriteId(9), &mut env.io());
    let matches = Message::Appended { term: 2, round: 0, outcome: Outcome::Matches(5) };
    raft.on_message(NodeId(1), matches, &mut env.io());
    assert_eq!((raft.commit, raft.members.current()), (5, Membership::of(set(&[0, 1]))));
}
