//! Tests of each clause of each invariant, with correct and incorrect reports and node states that are built by hand.

use super::*;
use crate::kv::{Key, Op};
use crate::multi_paxos::{Command, Disk, Fact, MultiPaxos, MultiPaxosConfig, MultiPaxosParams, Slot, Write};
use crate::paxos::Ballot;
use crate::tests::{HELD, SKIP, verdict_text};
use seedstorm_base::ids::ClientId;
use seedstorm_model::process::Durable;
use seedstorm_model::process::{Io, MonotonicTime, Outbox, Shared, WallTime};
use seedstorm_model::property::{ClusterLayout, EventContext, NodeId, NodeView, OpId, Property, Time, WorldEvent};
use seedstorm_model::protocol::Setup;

/// Three nodes whose state the test controls, and the property under test.
struct Harness<C> {
    check: C,
    nodes: Vec<TestNode>,
}

struct TestNode {
    state: MultiPaxos,
    disk: Disk,
    life: u32,
}

impl<C: Property<MultiPaxos>> Harness<C> {
    fn new() -> Self {
        let layout = ClusterLayout::single("replica", 3);
        let params = MultiPaxosParams::default();
        let config = MultiPaxosConfig::new(&Setup { params: &params, bug: None, layout: &layout }).unwrap();
        let mut outbox = Outbox::default();
        let nodes = layout.nodes().map(|node| {
            let io = Io::new(node, (MonotonicTime(0), WallTime(0)), &layout, &config, &mut outbox);
            TestNode {
                state: seedstorm_model::process::turn::boot(&Disk::default(), io),
                disk: Disk::default(),
                life: 1,
            }
        });
        Self { check: C::new(&config, &layout), nodes: nodes.collect() }
    }

    fn at(&self, node: u32) -> EventContext {
        EventContext { now: Time::ZERO, node: NodeId(node), life: self.nodes[node as usize].life }
    }

    fn fact(&mut self, node: u32, fact: &Fact) -> String {
        verdict_text(self.check.on_fact(self.at(node), fact))
    }

    fn propose(&mut self, node: u32, ballot: Ballot, first: Slot, names: &[u64]) -> String {
        let commands = names.iter().map(|&n| command(n)).collect();
        self.fact(node, &Fact::Proposed { ballot, first, commands })
    }

    fn accept(&mut self, node: u32, ballot: Ballot, first: Slot, last: Slot) -> String {
        self.fact(node, &Fact::Accepted { ballot, first, last })
    }

    /// Stores a command on a node's disk and in its memory.
    fn store(&mut self, node: u32, ballot: Ballot, slot: Slot, name: u64) {
        let TestNode { state, disk, .. } = &mut self.nodes[node as usize];
        let write = Write::Accept { ballot, first: slot, commands: [command(name)].into(), decided: disk.decided };
        disk.apply(write);
        state.log.accept(slot, ballot, &[command(name)], 0);
    }

    fn apply(&mut self, node: u32, upto: Slot) {
        self.nodes[node as usize].state.decided = upto;
    }

    fn turn(&mut self, node: u32) -> String {
        let at = self.at(node);
        let TestNode { state, disk, .. } = &self.nodes[node as usize];
        verdict_text(self.check.on_turn(at, NodeView { node: at.node, state, disk, mid_turn: false }))
    }

    fn crash(&mut self, node: u32, lost_disk: bool) {
        let test_node = &mut self.nodes[node as usize];
        test_node.life += 1;
        test_node.state.decided = 0;
        let evaluation = self.check.on_world_event(Time::ZERO, &WorldEvent::Crash { node: NodeId(node), lost_disk });
        assert_eq!(verdict_text(evaluation), SKIP);
    }
}

fn ballot(round: u64, proposer: u32) -> Ballot {
    Ballot { round, proposer: NodeId(proposer) }
}

fn command(n: u64) -> Shared<Command> {
    Command::Client(OpId { client: ClientId(0), n }, Op::Get(Key(0))).into()
}

#[test]
fn a_ballot_is_begun_once_by_its_own_node() {
    const OLD: &str = "a node began a ballot that is not new or not its own";
    let mut test = Harness::<BallotsMonotone>::new();
    assert_eq!(test.fact(1, &Fact::Prepared { ballot: ballot(1, 1) }), HELD);
    assert_eq!(test.fact(1, &Fact::Prepared { ballot: ballot(3, 1) }), HELD);
    test.crash(1, false);
    assert_eq!(test.fact(1, &Fact::Prepared { ballot: ballot(3, 1) }), OLD);
    assert_eq!(test.fact(0, &Fact::Prepared { ballot: ballot(4, 1) }), OLD);
    test.crash(1, true);
    assert_eq!(test.fact(1, &Fact::Prepared { ballot: ballot(1, 1) }), HELD, "it lost its disk");
}

#[test]
fn promises_only_increase_in_reports_and_on_disk() {
    const BACK: &str = "an acceptor's promise went back";
    let mut test = Harness::<BallotsMonotone>::new();
    assert_eq!(test.turn(0), SKIP);
    assert_eq!(test.fact(0, &Fact::Promised { ballot: ballot(2, 1) }), HELD);
    assert_eq!(test.turn(0), BACK, "the promise is not on the disk");
    let mut test = Harness::<BallotsMonotone>::new();
    test.store(0, ballot(2, 1), 1, 7);
    assert_eq!((test.turn(0).as_str(), test.turn(0).as_str()), (HELD, SKIP));
    test.crash(0, false);
    assert_eq!(test.fact(0, &Fact::Promised { ballot: ballot(2, 0) }), BACK);
}

#[test]
fn acceptances_respect_promises() {
    let mut test = Harness::<AcceptsCurrentBallot>::new();
    assert_eq!(test.fact(0, &Fact::Promised { ballot: ballot(2, 1) }), SKIP);
    assert_eq!(test.accept(0, ballot(2, 1), 1, 1), HELD);
    assert_eq!(test.accept(1, ballot(1, 0), 1, 1), HELD, "another acceptor");
    assert_eq!(test.fact(0, &Fact::Recovered { ballot: ballot(1, 0), first: 1, last: 1 }), SKIP);
    test.crash(0, false);
    assert_eq!(test.accept(0, ballot(1, 2), 2, 3), "an acceptor accepted below its promise");
    test.crash(0, true);
    assert_eq!(test.accept(0, ballot(1, 2), 2, 3), HELD, "it lost its disk");
}

#[test]
fn a_ballot_proposes_one_command_per_slot_from_its_own_node() {
    let mut test = Harness::<OneValuePerBallotSlot>::new();
    assert_eq!(test.propose(1, ballot(1, 1), 3, &[30, 40]), HELD);
    assert_eq!(test.propose(1, ballot(1, 1), 4, &[40, 50]), HELD, "the same again");
    assert_eq!(test.propose(1, ballot(1, 1), 1, &[10]), HELD, "a slot before the first one");
    assert_eq!(test.propose(2, ballot(2, 2), 3, &[99]), HELD, "another ballot");
    assert_eq!(test.propose(1, ballot(1, 1), 4, &[41]), "one ballot proposes two commands for a slot");
    assert_eq!(test.propose(0, ballot(3, 1), 9, &[90]), "a node proposed in a ballot that is not its own");
}

#[test]
fn accepted_commands_were_proposed_in_that_ballot() {
    let mut test = Harness::<OneValuePerBallotSlot>::new();
    test.propose(1, ballot(1, 1), 1, &[10, 20]);
    test.store(0, ballot(1, 1), 1, 10);
    assert_eq!(test.accept(0, ballot(1, 1), 1, 1), SKIP);
    assert_eq!((test.turn(0).as_str(), test.turn(0).as_str()), (HELD, SKIP));
    test.store(0, ballot(1, 1), 2, 21);
    test.accept(0, ballot(1, 1), 2, 2);
    test.crash(0, false);
    assert_eq!(test.turn(0), SKIP, "an interrupted turn is not checked");
    test.fact(0, &Fact::Recovered { ballot: ballot(1, 1), first: 2, last: 2 });
    assert_eq!(test.turn(0), "an acceptor accepted a command that the ballot does not propose");
}

#[test]
fn higher_ballots_propose_the_chosen_command() {
    const OTHER: &str = "a higher ballot proposes another command than the chosen one";
    let mut test = Harness::<ChoiceIsStable>::new();
    test.propose(0, ballot(1, 0), 1, &[10, 20]);
    assert_eq!(test.accept(0, ballot(1, 0), 1, 2), SKIP);
    assert_eq!(test.propose(1, ballot(2, 1), 1, &[11, 21]), SKIP, "nothing is chosen yet");
    assert_eq!(test.accept(1, ballot(2, 1), 2, 2), SKIP);
    assert_eq!(test.accept(2, ballot(2, 1), 2, 2), SKIP, "chosen, and there is no higher ballot");
    assert_eq!(test.propose(2, ballot(3, 2), 1, &[10, 21]), HELD);
    assert_eq!(test.propose(0, ballot(4, 0), 2, &[20]), OTHER);
    assert_eq!(test.propose(0, ballot(1, 2), 2, &[20]), SKIP, "a late proposal in a lower ballot is not restricted");
}

#[test]
fn a_command_may_be_chosen_after_a_higher_ballot_has_begun() {
    let mut test = Harness::<ChoiceIsStable>::new();
    test.propose(0, ballot(1, 0), 1, &[10]);
    test.accept(0, ballot(1, 0), 1, 1);
    test.propose(1, ballot(2, 1), 1, &[11]);
    assert_eq!(test.accept(0, ballot(1, 0), 1, 1), SKIP, "the same acceptor");
    let below = "a command was chosen, but a higher ballot proposes another one";
    assert_eq!(test.fact(2, &Fact::Recovered { ballot: ballot(1, 0), first: 1, last: 1 }), below);
}

#[test]
fn replicas_apply_the_same_command_in_a_slot() {
    const TWO: &str = "two commands were decided for one slot";
    let mut test = Harness::<OneDecisionPerSlot>::new();
    for node in 0..2 {
        test.store(node, ballot(1, 0), 1, 10);
        test.store(node, ballot(1 + u64::from(node), 0), 2, 20);
    }
    assert_eq!(test.turn(0), SKIP, "no slot is applied");
    test.apply(0, 2);
    test.apply(1, 2);
    assert_eq!((test.turn(0).as_str(), test.turn(0).as_str()), (HELD, SKIP));
    assert_eq!(test.turn(1), HELD, "the ballot does not matter");
    test.store(2, ballot(1, 0), 1, 11);
    test.apply(2, 1);
    assert_eq!(test.turn(2), TWO);
    test.crash(0, false);
    test.store(0, ballot(3, 0), 2, 21);
    test.apply(0, 2);
    assert_eq!(test.turn(0), TWO, "after a restart");
}

#[test]
fn replicas_apply_only_chosen_commands() {
    const NOT: &str = "a replica applied a command that was not chosen";
    let mut test = Harness::<DecidedPrefix>::new();
    test.propose(0, ballot(1, 0), 1, &[10, 20]);
    test.propose(1, ballot(2, 1), 2, &[21]);
    for node in 0..3 {
        test.store(node, ballot(1, 0), 1, 10);
        test.accept(node, ballot(1, 0), 1, 1);
    }
    test.accept(0, ballot(1, 0), 2, 2);
    test.accept(1, ballot(2, 1), 2, 2);
    test.apply(0, 1);
    assert_eq!((test.turn(0).as_str(), test.turn(0).as_str()), (HELD, SKIP));
    test.store(0, ballot(1, 0), 2, 20);
    test.apply(0, 2);
    assert_eq!(test.turn(0), NOT, "two nodes accepted it, but in two ballots");
    test.accept(2, ballot(2, 1), 2, 2);
    test.store(1, ballot(1, 0), 2, 20);
    test.apply(1, 2);
    assert_eq!(test.turn(1), "a replica applied another command than the chosen one");
    test.apply(2, 2);
    assert_eq!(test.turn(2), "a replica skipped an empty slot");
}

#[test]
fn the_progress_of_a_replica_never_goes_back() {
    const BACK: &str = "a replica's progress went back";
    let test = || {
        let mut test = Harness::<DecidedPrefix>::new();
        test.propose(0, ballot(1, 0), 1, &[10, 20]);
        for node in 0..2 {
            test.store(node, ballot(1, 0), 1, 10);
            test.store(node, ballot(1, 0), 2, 20);
            test.accept(node, ballot(1, 0), 1, 2);
        }
        test.nodes[0].disk.decided = 1;
        test.apply(0, 2);
        assert_eq!(test.turn(0), HELD);
        test
    };
    let mut within = test();
    within.apply(0, 1);
    assert_eq!(within.turn(0), BACK);
    let mut later = test();
    later.crash(0, false);
    assert_eq!(later.turn(0), BACK, "its disk knows more decided slots");
    later.crash(0, false);
    later.apply(0, 1);
    assert_eq!(later.turn(0), HELD);
    later.nodes[0].disk.decided = 0;
    assert_eq!(later.turn(0), BACK);
}

#[test]
fn accepted_slots_stay_on_the_disk_across_restarts() {
    const LOST: &str = "a slot reported as accepted is missing on the acceptor's disk";
    let mut test = Harness::<AcceptancesKept>::new();
    test.store(0, ballot(1, 1), 1, 7);
    test.accept(0, ballot(1, 1), 1, 1);
    assert_eq!((test.turn(0).as_str(), test.turn(0).as_str()), (HELD, SKIP));
    test.crash(0, false);
    assert_eq!(test.turn(0), HELD, "the slot is still there after the restart");
    test.store(0, ballot(2, 2), 1, 8);
    test.crash(0, false);
    assert_eq!(test.turn(0), HELD, "in a higher ballot");
    test.nodes[0].disk = Disk::default();
    test.crash(0, true);
    assert_eq!(test.turn(0), SKIP, "a lost disk is excused");

    test.accept(1, ballot(1, 1), 1, 2);
    assert_eq!(test.turn(1), LOST, "the slot never was on its disk");
    test.store(2, ballot(3, 1), 1, 7);
    test.accept(2, ballot(3, 1), 1, 1);
    assert_eq!(test.turn(2), HELD);
    test.nodes[2].disk = Disk { decided: 1, ..Disk::default() };
    test.crash(2, false);
    assert_eq!(test.turn(2), HELD, "the slot is decided");
    test.nodes[2].disk = Disk::default();
    test.crash(2, false);
    assert_eq!(test.turn(2), LOST);
}
