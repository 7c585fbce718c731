//! Tests of what is told about an adapter whose view of a node contradicts itself.

use super::*;
use crate::raft::check::ConsistentView;
use crate::raft::{Membership, MembershipLog, Snapshot};
use seedstorm_model::property::Evaluation;

/// What is reported after a change of n0, which has applied two entries.
fn told(change: impl FnOnce(&mut Harness<ConsistentView>)) -> String {
    let mut test = Harness::<ConsistentView>::new();
    test.append(0, &[1, 1]);
    test.apply(0, 2);
    assert_eq!(test.turn(0), HELD);
    change(&mut test);
    let TestNode { state, disk, .. } = &test.nodes[0];
    let view = NodeView { node: NodeId(0), state, disk, mid_turn: false };
    match test.check.on_turn(test.at(0), view) {
        Evaluation::Broken(evidence) => evidence.to_string(),
        other => format!("{other:?}"),
    }
}

#[test]
fn a_contradiction_is_told_with_the_field() {
    let behind_snapshot = |test: &mut Harness<ConsistentView>| {
        let members = Membership::of([NodeId(0)].into_iter().collect());
        test.disk(0).snapshot = Some(Snapshot { last: at(3, 1), machine: Default::default(), members }.into());
    };
    let all = [
        told(behind_snapshot),
        told(|test| test.state(0).log = Log::starting_after(at(3, 1))),
        told(|test| test.state(0).log = Log::starting_after(at(2, 0))),
        told(|test| {
            test.elect(0, 1);
            test.state(0).term = 0;
        }),
        told(|test| test.state(0).members = MembershipLog::starting(0, Membership::default())),
    ];
    insta::assert_snapshot!(all.join("\n"), @"
    a mistake of the adapter, not of the protocol: field applied, shows 2, although the snapshot on the disk covers everything up to Position { term: 1, index: 3 }
    a mistake of the adapter, not of the protocol: field applied, shows 2, although the log begins after Position { term: 1, index: 3 }
    a mistake of the adapter, not of the protocol: field log, shows Position { term: 0, index: 2 }, although entries and terms count from 1, and only a log without entries ends at 0
    a mistake of the adapter, not of the protocol: field term, shows 0, although the node leads, and the first term is 1
    a mistake of the adapter, not of the protocol: field members, shows {}, although there are always nodes that vote
    ");
}
