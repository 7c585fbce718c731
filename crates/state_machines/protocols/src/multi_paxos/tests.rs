//! Tests of a single node with given inputs. `tests/protocols` simulates whole clusters.

use super::*;
use crate::kv::{Answer, Key, Op};
use seedstorm_base::ids::ClientId;
use seedstorm_base::time::WallTime;
use seedstorm_model::process::{ClusterLayout, Damage, Durable, Effect, Outbox, Shared};

fn id(n: u64) -> OpId {
    OpId { client: ClientId(0), n }
}

fn put(n: u64) -> Op {
    Op::Put(Key(0), n.to_string().into())
}

fn command(n: u64) -> Shared<Command> {
    Command::Client(id(n), put(n)).into()
}

fn ballot(round: u64, proposer: u32) -> Ballot {
    Ballot { round, proposer: NodeId(proposer) }
}

fn accept(ballot: Ballot, first: Slot, names: &[u64], decided: Slot) -> Message {
    Message::Accept { ballot, first, commands: names.iter().map(|&n| command(n)).collect(), decided }
}

/// A single node, n0 of three, with its environment.
struct TestNode {
    layout: ClusterLayout,
    config: MultiPaxosConfig,
    outbox: Outbox<MultiPaxos>,
    node: MultiPaxos,
    disk: Disk,
    now: MonotonicTime,
}

impl TestNode {
    fn new() -> Self {
        Self::with(Disk::default())
    }

    fn with(disk: Disk) -> Self {
        let layout = ClusterLayout::single("replica", 3);
        let params = MultiPaxosParams::default();
        let config = MultiPaxosConfig::new(&Setup { params: &params, bug: None, layout: &layout }).unwrap();
        let mut outbox = Outbox::default();
        let io = Io::new(NodeId(0), (MonotonicTime(0), WallTime(0)), &layout, &config, &mut outbox);
        let node = seedstorm_model::process::turn::boot(&disk, io);
        Self { layout, config, outbox, node, disk, now: MonotonicTime(0) }
    }

    fn run_turn(&mut self, act: impl FnOnce(&mut MultiPaxos, &mut Io<'_, MultiPaxos>)) -> Vec<Effect<MultiPaxos>> {
        self.outbox.effects.clear();
        let clocks = (self.now, WallTime(0));
        act(&mut self.node, &mut Io::new(NodeId(0), clocks, &self.layout, &self.config, &mut self.outbox));
        let effects: Vec<_> = self.outbox.effects.drain(..).collect();
        for effect in &effects {
            if let Effect::Persist(write) | Effect::Write(write, _) = effect {
                self.disk.apply(write.clone());
            }
        }
        effects
    }

    /// Delivers a message. Returns the messages that the node sends.
    fn deliver(&mut self, from: u32, msg: Message) -> Vec<Message> {
        sent(self.run_turn(|node, io| node.on_message(NodeId(from), msg, io)))
    }

    /// Fires the election timer, so that the node begins a ballot. Returns the messages that it sends.
    fn campaign(&mut self) -> Vec<Message> {
        sent(self.run_turn(|node, io| node.on_timer(Timer::Election, io)))
    }

    fn promise(&mut self, from: u32, first: Slot, accepted: &[Option<Accepted>], decided: Slot) -> Vec<Message> {
        let promise = Promise { ballot: self.node.promised, first, accepted: accepted.into(), decided };
        self.deliver(from, Message::Promise(promise))
    }

    fn log_contents(&self) -> Vec<Option<(Ballot, Command)>> {
        let held = |slot: &Option<Accepted>| slot.as_ref().map(|held| (held.ballot, (*held.command).clone()));
        self.node.log().accepted_from(1).iter().map(held).collect()
    }
}

fn sent(effects: Vec<Effect<MultiPaxos>>) -> Vec<Message> {
    let sent = effects.into_iter().filter_map(|effect| match effect {
        Effect::Send { msg, .. } => Some(msg),
        _ => None,
    });
    sent.collect()
}

fn accepted(round: u64, proposer: u32, n: u64) -> Option<Accepted> {
    Some(Accepted { ballot: ballot(round, proposer), command: command(n) })
}

#[test]
fn a_damaged_disk_is_refused() {
    let n0 = TestNode::with(Disk { damaged: Some(Damage::Bit), ..Disk::default() });
    assert!(matches!(n0.outbox.effects.back(), Some(Effect::Refuse(_))));
}

#[test]
fn a_promise_is_sent_only_after_it_is_written() {
    let mut n0 = TestNode::new();
    let ask = Message::Prepare { ballot: ballot(3, 2), first: 1 };
    let effects = n0.run_turn(|node, io| node.on_message(NodeId(2), ask, io));
    assert_eq!(effects[0], Effect::Persist(Write::Promise { ballot: ballot(3, 2), decided: 0 }));
    let promise = Promise { ballot: ballot(3, 2), first: 1, accepted: [].into(), decided: 0 };
    assert_eq!(effects.last(), Some(&Effect::Send { to: NodeId(2), msg: Message::Promise(promise) }));
}

#[test]
fn a_ballot_is_written_before_it_is_announced_and_is_used_once() {
    let mut n0 = TestNode::new();
    let effects = n0.run_turn(|node, io| node.on_timer(Timer::Election, io));
    assert_eq!(effects[0], Effect::Persist(Write::Promise { ballot: ballot(1, 0), decided: 0 }));
    let mut again = TestNode::with(n0.disk.clone());
    assert_eq!(again.campaign()[0], Message::Prepare { ballot: ballot(2, 0), first: 1 });
}

#[test]
fn lower_ballots_are_rejected() {
    let mut n0 = TestNode::new();
    n0.deliver(2, Message::Prepare { ballot: ballot(3, 2), first: 1 });
    let rejected = [Message::Rejected { ballot: ballot(3, 2) }];
    assert_eq!(n0.deliver(1, Message::Prepare { ballot: ballot(3, 1), first: 1 }), rejected);
    assert_eq!(n0.deliver(1, accept(ballot(2, 1), 1, &[1], 0)), rejected);
    assert_eq!(n0.deliver(1, Message::Heartbeat { ballot: ballot(2, 1), decided: 0 }), rejected);
    assert_eq!(n0.node.log().last(), 0);
}

/// The leader may still be alive; after the shortest election timeout without a message, nodes answer candidates again.
#[test]
fn a_node_that_hears_from_a_leader_ignores_candidates() {
    let mut n0 = TestNode::new();
    n0.deliver(1, Message::Heartbeat { ballot: ballot(1, 1), decided: 0 });
    let ask = Message::Prepare { ballot: ballot(2, 2), first: 1 };
    assert_eq!(n0.deliver(2, ask.clone()), []);
    n0.now = MonotonicTime(0) + Span::ms(150);
    assert!(matches!(n0.deliver(2, ask).as_slice(), [Message::Promise(_)]));
}

#[test]
fn slots_are_accepted_in_any_order_and_answered_up_to_the_first_missing_one() {
    let mut n0 = TestNode::new();
    let one = ballot(1, 1);
    let upto = |upto| [Message::Accepted { ballot: one, upto }];
    assert_eq!(n0.deliver(1, accept(one, 3, &[3], 0)), upto(0));
    assert_eq!(n0.deliver(1, accept(one, 1, &[1], 3)), upto(1));
    assert_eq!(n0.node.applied(), 1);
    assert_eq!(n0.deliver(1, accept(one, 2, &[2], 3)), upto(3));
    assert_eq!(n0.node.applied(), 3);
    assert_eq!(n0.node.log(), &n0.disk.log);
    let again = n0.run_turn(|node, io| node.on_message(NodeId(1), accept(one, 2, &[2], 3), io));
    assert!(!again.iter().any(|effect| matches!(effect, Effect::Persist(_))), "these slots are already on disk");
}

/// The node accepted a command for slot 1 in an older ballot. That slot 1 is decided says nothing about this command.
#[test]
fn a_command_accepted_in_another_ballot_is_not_considered_decided() {
    let mut n0 = TestNode::new();
    n0.deliver(1, accept(ballot(1, 1), 1, &[1], 0));
    let heard = |upto| [Message::Heard { ballot: ballot(2, 2), upto }];
    assert_eq!(n0.deliver(2, Message::Heartbeat { ballot: ballot(2, 2), decided: 1 }), heard(0));
    assert_eq!(n0.node.applied(), 0);
    let learn = Message::Decided { ballot: ballot(2, 2), first: 1, commands: [command(7)].into() };
    assert_eq!(n0.deliver(2, learn), heard(1));
    assert_eq!((n0.node.applied(), n0.node.state().machine().get(Key(0))), (1, Some("7".into())));
}

/// The slots that the node reported to a leader are still decided after a restart, although it learned of the decision
/// in an older ballot.
#[test]
fn decided_slots_are_on_disk_before_another_leader_relies_on_them() {
    let mut n0 = TestNode::new();
    n0.deliver(1, accept(ballot(1, 1), 1, &[1], 0));
    n0.deliver(1, Message::Heartbeat { ballot: ballot(1, 1), decided: 1 });
    assert_eq!((n0.node.applied(), n0.disk.decided), (1, 0));
    n0.deliver(2, Message::Heartbeat { ballot: ballot(2, 2), decided: 1 });
    assert_eq!(n0.disk.decided, 1);
    assert_eq!(TestNode::with(n0.disk).node.applied(), 1);
}

#[test]
fn a_new_leader_proposes_the_commands_of_the_highest_ballots_and_fills_gaps() {
    let mut n0 = TestNode::new();
    n0.deliver(1, accept(ballot(1, 1), 1, &[1, 2], 0));
    assert_eq!(n0.campaign()[0], Message::Prepare { ballot: ballot(2, 0), first: 1 });
    let lower = Some(Accepted { ballot: ballot(0, 2), command: command(20) });
    let messages = n0.promise(2, 1, &[accepted(1, 2, 10), lower, None, accepted(1, 2, 40)], 0);
    let mine = |command: Command| Some((ballot(2, 0), command));
    let client = |n| mine(Command::Client(id(n), put(n)));
    assert_eq!(n0.log_contents(), [client(10), client(2), mine(Command::Noop), client(40)]);
    assert!(matches!(&messages[0], Message::Accept { first: 1, commands, .. } if commands.len() == 4));
    n0.deliver(1, Message::Accepted { ballot: ballot(2, 0), upto: 4 });
    assert_eq!(n0.node.applied(), 0, "only one of three has accepted: the leader's own acceptance is not synced");
    n0.deliver(2, Message::Accepted { ballot: ballot(2, 0), upto: 3 });
    assert_eq!(n0.node.applied(), 3);
}

#[test]
fn promises_include_decided_slots() {
    let mut n0 = TestNode::new();
    n0.campaign();
    let messages = n0.promise(2, 1, &[accepted(1, 2, 10), None], 1);
    assert_eq!((n0.node.applied(), n0.disk.decided), (1, 1));
    assert_eq!(messages, vec![Message::Heartbeat { ballot: ballot(1, 0), decided: 1 }; 2], "no slot is open");
    let lags = n0.deliver(1, Message::Heard { ballot: ballot(1, 0), upto: 0 });
    let decided = Message::Decided { ballot: ballot(1, 0), first: 1, commands: [command(10)].into() };
    assert_eq!(lags, [decided]);
}

#[test]
fn a_command_is_proposed_once_and_answered_when_a_majority_has_accepted_it() {
    let mut n0 = TestNode::new();
    n0.campaign();
    n0.promise(2, 1, &[], 0);
    let ask = |n0: &mut TestNode, n| n0.run_turn(|node, io| node.on_request(id(n), put(n), io));
    assert_eq!(sent(ask(&mut n0, 5)), vec![accept(ballot(1, 0), 1, &[5], 0); 2]);
    assert_eq!(ask(&mut n0, 5), [], "it is in progress");
    let heard = n0.run_turn(|node, io| {
        node.on_message(NodeId(1), Message::Accepted { ballot: ballot(1, 0), upto: 1 }, io);
        node.on_synced(WriteId(1), io);
    });
    let answer = Effect::Reply { id: id(5), reply: Reply::Answer(Answer::Done) };
    assert!(heard.contains(&answer));
    assert!(ask(&mut n0, 5).contains(&answer), "answered from the session");
}

#[test]
fn a_leader_that_sees_a_higher_ballot_becomes_a_follower() {
    let mut n0 = TestNode::new();
    n0.campaign();
    n0.promise(2, 1, &[], 0);
    assert_eq!(n0.node.status().role, "leader");
    n0.deliver(1, Message::Rejected { ballot: ballot(4, 1) });
    assert_eq!(n0.node.status().role, "follower");
    assert_eq!(n0.campaign()[0], Message::Prepare { ballot: ballot(5, 0), first: 1 });
}
