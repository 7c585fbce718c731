//! Tests of the invariants on logs and disks.

use super::*;
use crate::raft::check::{CommittedDurable, LogMatching};
use seedstorm_model::process::Damage;
use seedstorm_model::property::Phase;

const DIFFER: &str = "two logs differ up to an entry of the same index and term";

#[test]
fn logs_with_the_same_entry_are_identical_up_to_it() {
    let mut test = Harness::<LogMatching>::new();
    assert_eq!(test.turn(0), SKIP);
    test.append(0, &[1, 1, 2]);
    assert_eq!((test.turn(0).as_str(), test.turn(0).as_str()), (HELD, SKIP));
    test.append(1, &[1, 1]);
    assert_eq!(test.turn(1), HELD);
    test.append(1, &[3, 3]);
    assert_eq!(test.turn(1), HELD, "the logs diverge");
    test.append(2, &[1, 2, 2]);
    assert_eq!(test.turn(2), DIFFER, "the same entry after different ones");
}

#[test]
fn entries_are_compared_by_content() {
    let mut test = Harness::<LogMatching>::new();
    test.state(0).log.push(append(0, 1, "a"));
    test.state(1).log.push(append(0, 1, "b"));
    assert_eq!(test.turn(0), HELD);
    assert_eq!(test.turn(1), DIFFER);
}

#[test]
fn overwritten_entries_are_still_compared() {
    let mut test = Harness::<LogMatching>::new();
    test.append(0, &[1, 2, 3]);
    test.turn(0);
    test.rewrite(0, &[1, 4]);
    assert_eq!(test.turn(0), HELD, "the end was overwritten");
    test.append(1, &[2, 2, 3]);
    assert_eq!(test.turn(1), DIFFER);
}

#[test]
fn an_entry_replaced_in_the_middle_is_detected_when_the_phase_changes() {
    let mut test = Harness::<LogMatching>::new();
    test.append(0, &[1, 1, 1]);
    test.turn(0);
    test.rewrite(0, &[1]);
    test.state(0).log.push(append(0, 1, "a"));
    test.append(0, &[1]);
    assert_eq!((test.turn(0).as_str(), test.checkpoint().as_str()), (SKIP, SKIP));
    test.world(&WorldEvent::Phase(Phase::Liveness));
    assert_eq!(test.checkpoint(), DIFFER);
}

#[test]
fn a_log_after_a_compacted_prefix_is_compared_from_the_first_known_entry() {
    let mut test = Harness::<LogMatching>::new();
    test.append(0, &[1, 1, 1, 2]);
    test.turn(0);
    test.state(1).log = Log::starting_after(at(2, 1));
    test.append(1, &[1, 2]);
    assert_eq!(test.turn(1), HELD, "the prefix is known");
    test.state(2).log = Log::starting_after(at(2, 7));
    test.append(2, &[7, 7]);
    assert_eq!(test.turn(2), SKIP, "none of its entries were ever seen");
    test.state(2).log = Log::starting_after(at(2, 7));
    test.append(2, &[1, 2]);
    test.state(2).log.push(append(0, 1, "a"));
    assert_eq!(test.turn(2), HELD, "its entries are known from the second one on");
    test.append(0, &[1]);
    assert_eq!(test.turn(0), DIFFER);
}

const TOO_FEW: &str = "a committed entry is on too few disks";

/// The violation is detected by turns alone, without a fault or a checkpoint.
#[test]
fn a_reported_commit_is_on_the_disks_of_a_majority() {
    let mut test = Harness::<CommittedDurable>::new();
    test.append(0, &[1]);
    test.append(1, &[1]);
    test.turn(1);
    assert_eq!(test.committed(0, 1, at(1, 1)), SKIP);
    assert_eq!(test.turn(2), SKIP, "the leader's turn is not over");
    assert_eq!((test.turn(0).as_str(), test.turn(0).as_str()), (HELD, SKIP));
    test.append(0, &[1]);
    test.state(1).log.push(Entry { term: 1, command: Command::Noop.into() });
    test.turn(1);
    test.committed(0, 1, at(2, 1));
    assert_eq!(test.turn(0), TOO_FEW, "a follower acknowledged an entry that is not synced");
}

#[test]
fn a_log_that_ends_in_an_earlier_term_lacks_the_entry() {
    let mut test = Harness::<CommittedDurable>::new();
    test.append(0, &[1, 2]);
    test.append(1, &[1, 1, 1]);
    test.turn(1);
    test.committed(0, 2, at(2, 2));
    assert_eq!(test.turn(0), TOO_FEW);
    test.rewrite(1, &[1, 2, 3]);
    test.turn(1);
    test.committed(0, 2, at(2, 2));
    assert_eq!(test.turn(0), HELD);
}

/// A crash interrupts the turn after the acknowledgement: the entry is synced, although the check never sees the turn.
#[test]
fn a_node_that_crashed_during_a_turn_may_have_the_entry() {
    let mut test = Harness::<CommittedDurable>::new();
    test.append(0, &[1]);
    test.crash(1, false);
    test.committed(0, 1, at(1, 1));
    assert_eq!(test.turn(0), HELD);
    assert_eq!(test.checkpoint(), TOO_FEW, "its disk shows that it lacks the entry");
    test.turn(1);
    test.committed(0, 1, at(1, 1));
    assert_eq!(test.turn(0), TOO_FEW, "it has restarted without the entry");
    test.committed(0, 1, at(1, 1));
    test.crash(0, false);
    assert_eq!(test.turn(0), SKIP, "the report was from before the crash");
}

/// A pause interrupts the turn after the acknowledgement.
#[test]
fn a_node_that_is_paused_during_a_turn_may_have_the_entry() {
    let mut test = Harness::<CommittedDurable>::new();
    test.append(0, &[1]);
    test.committed(1, 1, at(1, 1));
    test.world(&WorldEvent::Pause { node: NodeId(1) });
    test.committed(0, 1, at(1, 1));
    assert_eq!(test.turn(0), HELD);
    test.append(1, &[1]);
    assert_eq!(test.turn(1), HELD, "its own report is checked at the end of its turn");
    test.disk(1).log = Log::default();
    assert_eq!(test.turn(1), SKIP);
    test.committed(0, 1, at(1, 1));
    assert_eq!(test.turn(0), TOO_FEW, "it has resumed without the entry");
}

#[test]
fn committed_entries_stay_on_the_disks_of_a_majority() {
    let mut test = Harness::<CommittedDurable>::new();
    assert_eq!(test.checkpoint(), SKIP, "no entry is committed");
    for node in 0..3 {
        test.append(node, &[1, 1]);
    }
    test.committed(0, 1, at(2, 1));
    test.rewrite(2, &[1]);
    assert_eq!(test.checkpoint(), HELD, "two nodes have it");
    test.disk(1).damaged = Some(Damage::Bit);
    assert_eq!(test.checkpoint(), HELD, "no node boots from a damaged disk, so no leader without the entry is elected");
    test.disk(1).damaged = None;
    test.rewrite(1, &[1, 2]);
    assert_eq!(test.checkpoint(), TOO_FEW, "another entry is at that index");
    test.disk(1).log = Log::starting_after(at(4, 3));
    assert_eq!(test.checkpoint(), HELD, "compacted entries were committed");
}
