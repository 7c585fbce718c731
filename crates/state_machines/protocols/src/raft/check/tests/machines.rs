//! Tests of the invariants on applied entries, replicated state and reads.

use super::*;
use crate::raft::check::{ExactlyOnce, FreshReads, ReplicasEqual, StateMachineSafety};
use crate::replicated::Replicated;
use seedstorm_model::property::{Convergence, NodeSet};

impl<C: Property<Raft>> Harness<C> {
    fn push(&mut self, node: u32, entries: &[Entry]) {
        entries.iter().for_each(|entry| self.state(node).log.push(entry.clone()));
    }
}

const DIFFERENT: &str = "two nodes applied different entries at one index";

#[test]
fn nodes_apply_the_same_entries() {
    let mut test = Harness::<StateMachineSafety>::new();
    for node in 0..2 {
        test.push(node, &[append(0, 1, "a"), append(1, 1, "b")]);
    }
    assert_eq!(test.turn(0), SKIP, "no entry is applied");
    test.apply(0, 2);
    test.apply(1, 1);
    assert_eq!((test.turn(0).as_str(), test.turn(0).as_str()), (HELD, SKIP));
    assert_eq!(test.turn(1), HELD);
    test.push(2, &[append(0, 1, "a"), append(2, 1, "b")]);
    test.apply(2, 2);
    assert_eq!(test.turn(2), DIFFERENT);
}

#[test]
fn a_restarted_node_applies_the_same_entries() {
    let mut test = Harness::<StateMachineSafety>::new();
    test.append(0, &[1, 1]);
    test.apply(0, 2);
    test.turn(0);
    test.crash(0, false);
    test.rewrite(0, &[1, 3]);
    assert_eq!(test.turn(0), DIFFERENT);
}

#[test]
fn a_node_may_apply_entries_after_a_prefix_that_no_other_node_has_applied() {
    let mut test = Harness::<StateMachineSafety>::new();
    test.state(0).log = Log::starting_after(at(3, 1));
    test.state(0).applied = 3;
    test.append(0, &[2]);
    test.apply(0, 4);
    assert_eq!(test.turn(0), HELD);
    test.append(1, &[1, 1, 1, 2]);
    test.apply(1, 4);
    assert_eq!(test.turn(1), HELD, "each entry is compared at its own index");
    test.append(2, &[1, 1, 1, 1]);
    test.apply(2, 4);
    assert_eq!(test.turn(2), DIFFERENT);
}

const MORE_THAN_ONCE: &str = "a command took effect more or less than once";
const OTHERWISE: &str = "a repeated command would get a different answer";

/// The same command twice, a command of another client, and an outdated command.
fn repeated() -> [Entry; 4] {
    [append(0, 5, "a"), append(0, 5, "a"), append(1, 1, "b"), append(0, 4, "late")]
}

#[test]
fn a_repeated_command_takes_effect_once() {
    let mut test = Harness::<ExactlyOnce>::new();
    assert_eq!(test.turn(0), SKIP);
    for node in 0..2 {
        test.push(node, &repeated());
    }
    test.apply(0, 4);
    assert_eq!((test.turn(0).as_str(), test.turn(0).as_str()), (HELD, SKIP));
    for upto in 1..=4 {
        test.apply(1, upto);
        assert_eq!(test.turn(1), HELD, "one by one, after the first node");
    }
    test.crash(1, false);
    test.state(1).applied = 0;
    test.state(1).state = Replicated::default();
    test.apply(1, 3);
    assert_eq!(test.turn(1), HELD, "after a restart");
}

/// The faulty state machine changes a key without recording it in the session, as if it did not check sessions.
#[test]
fn a_command_that_takes_effect_twice_or_never_is_detected_by_the_value_of_its_key() {
    let mut test = Harness::<ExactlyOnce>::new();
    test.push(0, &repeated());
    let other = |n: u64| OpId { client: ClientId(9), n };
    test.apply(0, 1);
    assert_eq!(test.turn(0), HELD);
    test.apply(0, 2);
    test.state(0).state.apply(other(1), &Op::Append(Key(0), "a".into()));
    assert_eq!(test.turn(0), MORE_THAN_ONCE);

    let mut test = Harness::<ExactlyOnce>::new();
    test.push(0, &repeated());
    (test.state(0).applied, test.state(0).commit) = (1, 1);
    assert_eq!(test.turn(0), MORE_THAN_ONCE, "it was not applied");
}

#[test]
fn a_session_with_a_missing_or_different_answer_is_detected() {
    let mut test = Harness::<ExactlyOnce>::new();
    let put = |client: u32, n: u64| command(client, n, Op::Put(Key(0), "a".into()));
    test.push(0, &[put(0, 1), put(1, 1)]);
    test.state(0).state.apply(OpId { client: ClientId(9), n: 1 }, &Op::Put(Key(0), "a".into()));
    (test.state(0).applied, test.state(0).commit) = (1, 1);
    assert_eq!(test.turn(0), OTHERWISE, "the key has the value, the session lacks the answer");
    test.state(0).state.apply(OpId { client: ClientId(1), n: 1 }, &Op::Append(Key(0), "".into()));
    (test.state(0).applied, test.state(0).commit) = (2, 2);
    assert_eq!(test.turn(0), OTHERWISE, "\"length\", not \"done\"");
}

#[test]
fn checks_without_comparable_data_are_skipped() {
    let mut test = Harness::<ExactlyOnce>::new();
    test.append(0, &[1, 1]);
    test.apply(0, 2);
    assert_eq!(test.turn(0), SKIP, "there are no client commands");
    let mut test = Harness::<ExactlyOnce>::new();
    test.state(0).log = Log::starting_after(at(3, 1));
    test.push(0, &[append(0, 1, "a")]);
    test.state(0).applied = 3;
    test.apply(0, 4);
    assert_eq!(test.turn(0), SKIP, "the effect of the prefix is unknown");
}

#[test]
fn replicas_with_the_same_applied_index_are_equal() {
    let mut test = Harness::<ReplicasEqual>::new();
    assert_eq!(test.checkpoint(), SKIP, "no entry is applied");
    for node in 0..3 {
        test.push(node, &[append(0, 1, "a"), append(0, 2, "b")]);
    }
    test.apply(0, 2);
    test.apply(1, 1);
    assert_eq!(test.checkpoint(), SKIP, "no two replicas have the same applied index");
    test.apply(1, 2);
    assert_eq!(test.checkpoint(), HELD);
    test.state(2).state.apply(OpId { client: ClientId(0), n: 1 }, &Op::Put(Key(0), "other".into()));
    (test.state(2).applied, test.state(2).commit) = (2, 2);
    assert_eq!(test.checkpoint(), "two replicas differ");
}

#[test]
fn a_core_has_converged_when_its_replicas_have_the_same_index_and_state() {
    let mut test = Harness::<ReplicasEqual>::new();
    let waits = |test: &Harness<ReplicasEqual>, core: std::ops::Range<u32>| {
        test.check.converged(&NodeSet::range(core), ClusterView::new(&View(&test.nodes))) != Convergence::Done
    };
    for node in 0..2 {
        test.push(node, &[append(0, 1, "a")]);
    }
    assert!(!waits(&test, 0..2) && waits(&test, 0..3), "one replica lags");
    test.push(2, &[append(0, 1, "a")]);
    for node in 0..3 {
        test.apply(node, 1);
    }
    assert!(!waits(&test, 0..3));
    test.state(2).state.apply(OpId { client: ClientId(9), n: 1 }, &Op::Put(Key(0), "other".into()));
    assert!(waits(&test, 0..3), "one replica differs");
}

const STALE: &str = "a stale read was served";

#[test]
fn a_read_reflects_the_entries_committed_before_it_was_sent() {
    let mut test = Harness::<FreshReads>::new();
    let id = |client: u32, n: u64| OpId { client: ClientId(client), n };
    let served = |id: OpId, applied: Index| Fact::ReadServed { id, applied };
    test.committed(0, 1, at(3, 1));
    test.world(&WorldEvent::Invoke { id: id(0, 1) });
    test.committed(1, 2, at(5, 2));
    test.world(&WorldEvent::Invoke { id: id(1, 1) });
    // A deposed leader may report its committed entries late.
    test.committed(0, 1, at(4, 1));
    test.world(&WorldEvent::Invoke { id: id(2, 1) });
    assert_eq!(test.fact(0, &served(id(0, 1), 3)), HELD, "entries committed later need not be visible");
    assert_eq!(test.fact(0, &served(id(0, 1), 2)), STALE);
    for client in [1, 2] {
        assert_eq!(test.fact(0, &served(id(client, 1), 4)), STALE);
        assert_eq!(test.fact(1, &served(id(client, 1), 5)), HELD);
    }
    test.world(&WorldEvent::Invoke { id: id(1, 2) });
    assert_eq!(test.fact(0, &served(id(1, 1), 4)), SKIP, "its client waits for another operation");
    assert_eq!(test.fact(0, &served(id(7, 1), 4)), SKIP, "no client sent it");
}
