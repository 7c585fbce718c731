//! Tests of the invariants on votes, terms and leaders.

use super::*;
use crate::raft::HardState;
use crate::raft::check::{ElectionSafety, LeaderAppendOnly, LeaderCompleteness, MonotoneTerms, OneVotePerTerm};

const TWO_VOTES: &str = "one node voted for two candidates in a term";

#[test]
fn a_node_votes_once_per_term() {
    let mut test = Harness::<OneVotePerTerm>::new();
    let vote = |term: Term, candidate: u32| Fact::Voted { term, candidate: NodeId(candidate) };
    assert_eq!(test.fact(0, &vote(1, 1)), HELD);
    assert_eq!(test.fact(0, &vote(1, 1)), HELD);
    assert_eq!(test.fact(0, &vote(2, 2)), HELD);
    assert_eq!(test.fact(1, &vote(1, 2)), HELD, "another node's vote");
    assert_eq!(test.fact(0, &Fact::Elected { term: 1 }), SKIP);
    test.crash(0, false);
    assert_eq!(test.fact(0, &vote(1, 2)), TWO_VOTES, "after a restart");
    test.crash(0, true);
    assert_eq!(test.fact(0, &vote(1, 2)), HELD, "excused: its disk was lost");
}

#[test]
fn a_vote_on_disk_counts_like_a_reported_vote() {
    let mut test = Harness::<OneVotePerTerm>::new();
    assert_eq!(test.turn(0), SKIP);
    test.disk(0).hard = HardState { term: 3, vote: Some(NodeId(1)) };
    assert_eq!((test.turn(0).as_str(), test.turn(0).as_str()), (HELD, SKIP));
    test.disk(0).hard.vote = Some(NodeId(2));
    assert_eq!(test.turn(0), TWO_VOTES);
}

#[test]
fn a_term_has_one_leader() {
    let mut test = Harness::<ElectionSafety>::new();
    assert_eq!(test.fact(0, &Fact::Elected { term: 1 }), HELD);
    assert_eq!(test.fact(1, &Fact::Elected { term: 2 }), HELD);
    assert_eq!(test.fact(2, &Fact::Elected { term: 1 }), "two leaders in one term");
    test.crash(1, false);
    assert_eq!(test.fact(1, &Fact::Elected { term: 2 }), "one leader elected twice in a term");
}

#[test]
fn a_leader_is_detected_without_a_report() {
    let mut test = Harness::<ElectionSafety>::new();
    assert_eq!(test.turn(0), SKIP);
    test.elect(0, 4);
    test.elect(1, 4);
    assert_eq!((test.turn(0).as_str(), test.turn(0).as_str()), (HELD, SKIP));
    assert_eq!(test.turn(1), "two leaders in one term");
}

#[test]
fn terms_and_indices_do_not_go_back() {
    let mut test = Harness::<MonotoneTerms>::new();
    test.append(0, &[1, 1, 3]);
    test.apply(0, 2);
    assert_eq!((test.turn(0).as_str(), test.turn(0).as_str()), (HELD, SKIP));
    test.state(0).applied = 1;
    assert_eq!(test.turn(0), "an applied index went back");
    test.apply(0, 2);
    test.turn(0);
    (test.state(0).applied, test.state(0).commit) = (1, 1);
    assert_eq!(test.turn(0), "a commit index went back");
    test.crash(0, false);
    (test.state(0).applied, test.state(0).commit) = (0, 0);
    assert_eq!(test.turn(0), SKIP, "a restarted node learns them again");
    test.rewrite(0, &[1, 1]);
    test.state(0).term = 2;
    assert_eq!(test.turn(0), "a term went back");
    test.state(0).term = 3;
    test.turn(0);
    test.crash(0, false);
    test.state(0).term = 2;
    assert_eq!(test.turn(0), "a term went back", "after a restart");
    test.crash(0, true);
    assert_eq!(test.turn(0), HELD, "excused: its disk was lost");
}

#[test]
fn terms_and_indices_of_one_node_are_consistent() {
    let broken = |change: fn(&mut Raft)| {
        let mut test = Harness::<MonotoneTerms>::new();
        test.append(0, &[1, 2, 2]);
        test.apply(0, 1);
        change(test.state(0));
        test.turn(0)
    };
    assert_eq!(broken(|_| {}), HELD);
    assert_eq!(broken(|state| state.term = 1), "an entry has a later term than its node");
    let order = "applied, committed and last entry out of order";
    assert_eq!(broken(|state| state.applied = 2), order);
    assert_eq!(broken(|state| state.commit = 4), order);
    assert_eq!(
        broken(|state| state.log.push(Entry { term: 1, command: Command::Noop.into() })),
        "terms decrease along a log"
    );
}

#[test]
fn a_change_below_the_commit_index_is_detected() {
    let mut test = Harness::<MonotoneTerms>::new();
    test.append(0, &[2, 2, 2, 2]);
    test.apply(0, 3);
    assert_eq!(test.turn(0), HELD);
    test.rewrite(0, &[2, 1, 1, 3]);
    assert_eq!(test.turn(0), "terms decrease along a log");
}

#[test]
fn a_leader_only_appends() {
    let mut test = Harness::<LeaderAppendOnly>::new();
    test.append(0, &[1, 1]);
    assert_eq!(test.turn(0), SKIP, "it is a follower");
    test.rewrite(0, &[1]);
    assert_eq!(test.turn(0), SKIP, "followers may drop entries");
    test.elect(0, 2);
    assert_eq!(test.turn(0), SKIP);
    test.append(0, &[2, 2]);
    assert_eq!((test.turn(0).as_str(), test.turn(0).as_str()), (HELD, SKIP));
    test.state(0).log.truncate(3);
    let dropped = "a leader dropped or overwrote an entry";
    assert_eq!(test.turn(0), dropped);
    test.state(0).log.truncate(2);
    test.append(0, &[3, 3]);
    test.elect(0, 4);
    test.turn(0);
    test.rewrite(0, &[1, 2, 2, 2]);
    test.state(0).term = 4;
    assert_eq!(test.turn(0), dropped, "a longer log with different entries");
    test.elect(0, 5);
    test.rewrite(0, &[1]);
    test.state(0).term = 5;
    assert_eq!(test.turn(0), SKIP, "the term changed, so it may have been a follower in between");
}

const LACKS: &str = "a leader lacks a committed entry";

#[test]
fn a_later_leader_has_all_committed_entries() {
    let mut test = Harness::<LeaderCompleteness>::new();
    test.append(0, &[1, 1]);
    test.elect(0, 1);
    assert_eq!(test.turn(0), SKIP, "nothing is committed");
    assert_eq!(test.committed(0, 1, at(2, 1)), SKIP);
    test.append(1, &[1, 1]);
    test.elect(1, 2);
    assert_eq!((test.turn(1).as_str(), test.turn(1).as_str()), (HELD, SKIP));
    test.append(2, &[1]);
    assert_eq!(test.turn(2), SKIP, "followers may lag");
    test.elect(2, 3);
    assert_eq!(test.turn(2), LACKS);
}

#[test]
fn an_earlier_leader_may_lack_entries_committed_later() {
    let mut test = Harness::<LeaderCompleteness>::new();
    test.committed(0, 4, at(2, 4));
    test.elect(1, 3);
    assert_eq!(test.turn(1), SKIP);
    test.elect(1, 4);
    assert_eq!(test.turn(1), LACKS, "the leader of that term must have it");
}

/// A leader without the entry led before the old leader learned that a majority had it.
#[test]
fn a_late_report_is_compared_with_former_leaders() {
    let with = |terms: &[Term]| {
        let mut test = Harness::<LeaderCompleteness>::new();
        test.append(0, &[1, 1, 1]);
        test.elect(0, 1);
        test.turn(0);
        test.append(1, terms);
        test.elect(1, 5);
        test.turn(1);
        test.crash(1, false);
        test.rewrite(1, &[]);
        test.committed(0, 1, at(2, 1))
    };
    assert_eq!(with(&[1, 1]), HELD);
    assert_eq!(with(&[1, 1, 1, 2, 4]), HELD);
    assert_eq!(with(&[1]), LACKS);
    assert_eq!(with(&[]), LACKS);
    assert_eq!(with(&[1, 2, 4, 4]), LACKS);
}

#[test]
fn the_log_of_a_leader_may_start_after_a_compacted_prefix() {
    let mut test = Harness::<LeaderCompleteness>::new();
    test.state(1).log = Log::starting_after(at(4, 2));
    test.append(1, &[2, 3]);
    test.elect(1, 4);
    test.turn(1);
    assert_eq!(test.committed(0, 1, at(3, 1)), HELD, "compacted entries were committed");
    assert_eq!(test.committed(0, 2, at(4, 2)), HELD);
    assert_eq!(test.committed(0, 2, at(5, 2)), HELD);
    assert_eq!(test.committed(0, 2, at(6, 2)), LACKS);
}
