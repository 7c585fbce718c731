//! Tests of the invariants on memberships, elections by quorum, and snapshots.

use super::*;
use crate::raft::MembershipLog;
use crate::raft::check::{ElectedByQuorum, OneChangeAtATime, SnapshotFaithful};
use crate::raft::{HardState, Membership, Snapshot};
use crate::replicated::Replicated;
use seedstorm_model::process::Voters;

fn of(nodes: &[u32]) -> Membership {
    Membership::of(nodes.iter().copied().map(NodeId).collect())
}

const TOO_FEW: &str = "a leader was elected without a majority";

fn voted(term: Term, candidate: u32) -> Fact {
    Fact::Voted { term, candidate: NodeId(candidate) }
}

#[test]
fn a_leader_needs_the_votes_of_a_majority() {
    let mut test = Harness::<ElectedByQuorum>::new();
    test.elect(0, 1);
    assert_eq!(test.turn(0), TOO_FEW);
    test.elect(0, 2);
    test.fact(0, &voted(2, 0));
    test.fact(1, &voted(2, 0));
    assert_eq!((test.turn(0).as_str(), test.turn(0).as_str()), (HELD, SKIP));
    test.elect(1, 3);
    test.fact(1, &voted(3, 1));
    test.fact(2, &voted(3, 0));
    assert_eq!(test.turn(1), TOO_FEW, "n2 voted for another node");
    test.elect(0, 4);
    test.fact(0, &voted(4, 0));
    test.disk(2).hard = HardState { term: 4, vote: Some(NodeId(0)) };
    test.turn(2);
    assert_eq!(test.turn(0), HELD, "the vote is on disk, although it was not reported");
}

#[test]
fn a_joint_change_needs_both_majorities_and_learners_never_count() {
    let joint = Membership { outgoing: of(&[0]).voters, ..of(&[1, 2]) };
    let learning = Membership { learners: of(&[1, 2]).voters, ..of(&[0]) };
    let elected = |members: Membership, voters: &[u32]| {
        let mut test = Harness::<ElectedByQuorum>::new();
        test.elect(0, 1);
        test.state(0).members = MembershipLog::starting(0, members);
        voters.iter().for_each(|&voter| drop(test.fact(voter, &voted(1, 0))));
        test.turn(0)
    };
    assert_eq!(elected(joint, &[0, 1, 2]), HELD);
    assert_eq!((elected(joint, &[1, 2]).as_str(), elected(joint, &[0, 1]).as_str()), (TOO_FEW, TOO_FEW));
    assert_eq!((elected(learning, &[0]).as_str(), elected(learning, &[1, 2]).as_str()), (HELD, TOO_FEW));
}

/// Some implementations use a membership only once it is applied, which may be in the turn of the election.
#[test]
fn a_leader_is_elected_by_the_members_of_before_its_turn() {
    let mut test = Harness::<ElectedByQuorum>::new();
    test.state(0).members = MembershipLog::starting(0, of(&[0]));
    test.turn(0);
    test.elect(0, 1);
    test.fact(0, &voted(1, 0));
    test.change(0, 1, of(&[0, 1, 2]));
    assert_eq!(test.turn(0), HELD);
}

impl<C: Property<Raft>> Harness<C> {
    /// Appends a membership change to a node's log.
    fn change(&mut self, node: u32, term: Term, to: Membership) {
        let command = Command::Members { by: None, to };
        let state = self.state(node);
        state.log.push(Entry { term, command: command.into() });
        state.members.push(state.log.last().index, to);
    }
}

#[test]
fn a_change_waits_until_the_previous_one_is_committed() {
    let test = || {
        let mut test = Harness::<OneChangeAtATime>::new();
        test.append(0, &[1]);
        test.elect(0, 2);
        test.append(0, &[2]);
        test
    };
    let mut hasty = test();
    hasty.apply(0, 1);
    hasty.change(0, 2, of(&[0, 1]));
    assert_eq!(hasty.turn(0), "a leader changed the membership before it had committed an entry of its term");

    let mut one_by_one = test();
    one_by_one.apply(0, 2);
    one_by_one.change(0, 2, of(&[0, 1]));
    assert_eq!((one_by_one.turn(0).as_str(), one_by_one.turn(0).as_str()), (HELD, SKIP));
    one_by_one.apply(0, 3);
    one_by_one.change(0, 2, of(&[0]));
    assert_eq!(one_by_one.turn(0), HELD);
    one_by_one.change(0, 2, of(&[0, 2]));
    assert_eq!(one_by_one.turn(0), "a membership change began before the previous one was committed");

    let mut wide = test();
    wide.apply(0, 2);
    wide.change(0, 2, of(&[0]));
    assert_eq!(wide.turn(0), "quorums of consecutive memberships may share no node");
}

/// A node that has applied six appends, with a snapshot of the first five that `snapshot` may modify.
fn with_snapshot(snapshot: impl Fn(&mut Snapshot)) -> Harness<SnapshotFaithful> {
    let mut test = Harness::with(RaftParams { snapshot_every: Some(5), ..RaftParams::default() });
    for n in 0..6 {
        test.state(0).log.push(append(0, n, "x"));
    }
    test.apply(0, 5);
    let machine = test.state(0).state.clone();
    let mut saved = Snapshot { last: at(5, 1), machine, members: of(&[0, 1, 2]) };
    snapshot(&mut saved);
    test.apply(0, 6);
    test.disk(0).snapshot = Some(saved.into());
    test
}

#[test]
fn a_snapshot_equals_the_state_after_its_entries() {
    let evaluation_with = |snapshot: fn(&mut Snapshot)| with_snapshot(snapshot).turn(0);
    assert_eq!(evaluation_with(|_| {}), HELD);
    let another = "a snapshot's state differs from that of its entries";
    assert_eq!(evaluation_with(|snapshot| snapshot.machine = Replicated::default()), another);
    assert_eq!(evaluation_with(|snapshot| snapshot.machine = snapshot.machine.without_sessions()), another);
    assert_eq!(
        evaluation_with(|snapshot| snapshot.members = of(&[0, 1])),
        "a snapshot's membership differs from that of its entries"
    );
    assert_eq!(
        evaluation_with(|snapshot| snapshot.last.term = 2),
        "a snapshot's last entry is not the one committed at that index"
    );
}

#[test]
fn a_node_uses_its_snapshot_and_never_goes_back_before_it() {
    let mut test = with_snapshot(|_| {});
    test.state(0).members = MembershipLog::starting(0, Membership::of(Voters::NONE));
    assert_eq!(test.turn(0), "a node uses another membership than its snapshot contains");
    let mut test = with_snapshot(|_| {});
    assert_eq!(test.turn(0), HELD);
    test.state(0).applied = 4;
    assert_eq!(test.turn(0), "a node has applied fewer entries than its snapshot covers");
    test.state(0).applied = 6;
    test.disk(0).snapshot = Some(Snapshot { last: at(4, 1), machine: Replicated::default(), members: of(&[0]) }.into());
    assert_eq!(test.turn(0), "a snapshot was replaced by an older one");
    assert_eq!(test.checkpoint(), SKIP);
    test.disk(1).log = Log::starting_after(at(3, 1));
    assert_eq!(test.checkpoint(), "entries are missing between a snapshot and the log");
}
