//! Tests of each invariant, with facts and node states that are built by hand.

use super::check::{Agreement, BallotsMonotone, NoFalseLearning, Nontriviality, P2c};
use super::*;
use crate::tests::{HELD, SKIP, verdict_text};
use seedstorm_model::process::{ClientId, ClusterLayout};
use seedstorm_model::property::{EventContext, NodeView, Property, Time, WorldEvent};

struct Harness<C>(C);

impl<C: Property<Paxos>> Harness<C> {
    /// Creates the property for three nodes.
    fn new() -> Self {
        let layout = ClusterLayout::single("replica", 3);
        let setup = Setup { params: &PaxosParams::default(), bug: None, layout: &layout };
        Self(C::new(&<Paxos as Protocol>::config(&setup).unwrap(), &layout))
    }

    fn fact(&mut self, node: u32, fact: Fact) -> String {
        verdict_text(self.0.on_fact(at(node), &fact))
    }

    /// Ends a turn of a node with this acceptor state.
    fn turn(&mut self, node: u32, acceptor: Acceptor) -> String {
        let state = Paxos {
            acceptor,
            highest: acceptor.promised,
            ballot: None,
            backoff: Span::ZERO,
            waiting: Vec::new(),
            accepted_by: VecMap::new(),
            chosen: None,
        };
        verdict_text(
            self.0.on_turn(at(node), NodeView { node: NodeId(node), state: &state, disk: &acceptor, mid_turn: false }),
        )
    }
}

fn at(node: u32) -> EventContext {
    EventContext { now: Time::ZERO, node: NodeId(node), life: 1 }
}

fn ballot(round: u64, proposer: u32) -> Ballot {
    Ballot { round, proposer: NodeId(proposer) }
}

fn value(n: u64) -> Value {
    OpId { client: ClientId(0), n }
}

fn proposal(round: u64, proposer: u32, n: u64) -> Proposal {
    Proposal { ballot: ballot(round, proposer), value: value(n) }
}

#[test]
fn ballots_are_ordered_by_round_then_by_proposer() {
    assert!(ballot(1, 2) < ballot(2, 0) && ballot(2, 0) < ballot(2, 1) && Ballot::default() < ballot(1, 0));
}

#[test]
fn a_ballot_is_begun_once_by_its_own_proposer() {
    const OLD: &str = "a proposer began a ballot that is not new or not its own";
    let mut test = Harness::<BallotsMonotone>::new();
    assert_eq!(test.fact(1, Fact::Prepared(ballot(1, 1))), HELD);
    assert_eq!(test.fact(1, Fact::Prepared(ballot(3, 1))), HELD);
    assert_eq!(test.fact(1, Fact::Prepared(ballot(3, 1))), OLD);
    assert_eq!(test.fact(0, Fact::Prepared(ballot(4, 1))), OLD);
}

#[test]
fn promises_only_increase_and_limit_acceptances() {
    let mut test = Harness::<BallotsMonotone>::new();
    let promised = |round| Acceptor { promised: ballot(round, 0), accepted: None };
    assert_eq!(test.turn(0, promised(2)), HELD);
    assert_eq!(test.turn(0, promised(2)), SKIP);
    assert_eq!(test.turn(1, promised(1)), HELD, "another acceptor");
    assert_eq!(test.turn(0, promised(1)), "an acceptor's promise went back");
    let above = Acceptor { promised: ballot(3, 0), accepted: Some(proposal(4, 0, 1)) };
    assert_eq!(test.turn(0, above), "an acceptor accepted above its promise");
}

#[test]
fn a_proposal_needs_a_supporting_majority() {
    const ALONE: &str = "no majority supports a proposal";
    let mut test = Harness::<P2c>::new();
    assert_eq!(test.fact(0, Fact::Proposed(proposal(1, 0, 7))), HELD, "no acceptor has accepted a proposal");
    assert_eq!(test.fact(0, Fact::Accepted(proposal(1, 0, 7))), HELD);
    assert_eq!(test.fact(1, Fact::Proposed(proposal(2, 1, 8))), HELD, "the other two are a majority");
    assert_eq!(test.fact(1, Fact::Accepted(proposal(1, 0, 7))), ALONE, "one of them accepted a lower ballot later");
    assert_eq!(test.fact(2, Fact::Proposed(proposal(3, 2, 9))), ALONE);
    let mut test = Harness::<P2c>::new();
    test.fact(0, Fact::Proposed(proposal(1, 0, 7)));
    test.fact(0, Fact::Accepted(proposal(1, 0, 7)));
    test.fact(1, Fact::Accepted(proposal(1, 0, 7)));
    assert_eq!(test.fact(2, Fact::Proposed(proposal(2, 2, 7))), HELD, "the value of the highest ballot");
    assert_eq!(test.fact(2, Fact::Proposed(proposal(2, 2, 9))), "one ballot proposes two values");
}

#[test]
fn a_proposal_must_have_the_value_of_the_highest_accepted_ballot() {
    let mut test = Harness::<P2c>::new();
    test.fact(0, Fact::Accepted(proposal(1, 0, 7)));
    test.fact(1, Fact::Accepted(proposal(2, 1, 8)));
    assert_eq!(test.fact(2, Fact::Proposed(proposal(3, 2, 7))), HELD, "n0 and n2 support it");
    test.fact(2, Fact::Accepted(proposal(2, 1, 8)));
    assert_eq!(test.fact(0, Fact::Proposed(proposal(4, 0, 8))), HELD);
    assert_ne!(test.fact(0, Fact::Proposed(proposal(5, 0, 7))), HELD);
}

#[test]
fn a_learned_value_was_accepted_by_a_majority_in_one_ballot() {
    let mut test = Harness::<NoFalseLearning>::new();
    test.fact(0, Fact::Accepted(proposal(1, 0, 7)));
    test.fact(1, Fact::Accepted(proposal(2, 1, 7)));
    assert_eq!(test.fact(0, Fact::Learned(value(7))), "a node learned a value that was not chosen");
    test.fact(2, Fact::Accepted(proposal(2, 1, 7)));
    assert_eq!(test.fact(0, Fact::Learned(value(7))), HELD);
}

#[test]
fn only_values_from_clients_are_proposed_and_learned() {
    const UNKNOWN: &str = "no client proposed this value";
    let mut test = Harness::<Nontriviality>::new();
    assert_eq!(test.fact(0, Fact::Proposed(proposal(1, 0, 7))), UNKNOWN);
    assert_eq!(verdict_text(test.0.on_world_event(Time::ZERO, &WorldEvent::Invoke { id: value(7) })), SKIP);
    assert_eq!(test.fact(0, Fact::Proposed(proposal(1, 0, 7))), HELD);
    assert_eq!(test.fact(0, Fact::Learned(value(8))), UNKNOWN);
}

#[test]
fn all_nodes_learn_the_same_value() {
    let mut test = Harness::<Agreement>::new();
    assert_eq!(test.fact(0, Fact::Learned(value(7))), HELD);
    assert_eq!(test.fact(1, Fact::Learned(value(7))), HELD);
    assert_eq!(test.fact(0, Fact::Learned(value(8))), "two values were learned");
}

#[test]
fn invalid_settings_are_rejected() {
    let refused = |params: PaxosParams, nodes: u32| {
        let layout = ClusterLayout::single("replica", nodes);
        <Paxos as Protocol>::config(&Setup { params: &params, bug: None, layout: &layout }).unwrap_err().field
    };
    let usual = PaxosParams::default();
    assert_eq!(refused(PaxosParams { backoff: Span::ZERO, ..usual.clone() }, 3), "backoff");
    assert_eq!(refused(PaxosParams { backoff_max: Span::ms(1), ..usual.clone() }, 3), "backoff_max");
    assert_eq!(refused(PaxosParams { query: Span::ZERO, ..usual.clone() }, 3), "query");
    assert_eq!(refused(usual, 129), "");
}
