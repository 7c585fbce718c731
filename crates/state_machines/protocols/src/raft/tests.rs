//! Tests of a single node with given inputs. `tests/protocols` simulates whole clusters.

mod leases;
mod members;

use super::*;
use crate::kv::{Key, Op};
use seedstorm_base::ids::ClientId;
use seedstorm_model::process::{ClusterLayout, Damage, Effect, Outbox};

fn params() -> RaftParams {
    RaftParams::default()
}

fn id(n: u64) -> OpId {
    OpId { client: ClientId(0), n }
}

/// A single node's environment, which records the effects of its turns.
struct NodeEnv {
    layout: ClusterLayout,
    config: RaftConfig,
    outbox: Outbox<Raft>,
    now: MonotonicTime,
}

impl NodeEnv {
    fn new() -> Self {
        let layout = ClusterLayout::single("replica", 3);
        let config = RaftConfig::new(&Setup { params: &params(), bug: None, layout: &layout }).expect("valid settings");
        Self { layout, config, outbox: Outbox::default(), now: MonotonicTime(0) }
    }

    fn boot(&mut self, disk: &Disk) -> Raft {
        seedstorm_model::process::turn::boot(disk, self.io())
    }

    fn io(&mut self) -> Io<'_, Raft> {
        let clocks = (self.now, seedstorm_base::time::WallTime(0));
        Io::new(NodeId(0), clocks, &self.layout, &self.config, &mut self.outbox)
    }

    fn effects(&mut self) -> Vec<Effect<Raft>> {
        self.outbox.effects.drain(..).collect()
    }
}

#[test]
fn a_damaged_disk_is_refused() {
    let mut env = NodeEnv::new();
    env.boot(&Disk { damaged: Some(Damage::Bit), ..Disk::default() });
    assert!(matches!(env.effects().as_slice(), [Effect::Refuse(_)]));
}

#[test]
fn a_vote_is_sent_only_after_it_is_written() {
    let mut env = NodeEnv::new();
    let mut raft = env.boot(&Disk::default());
    env.effects();
    let ask = Message::RequestVote { term: 3, last: Position::default(), transfer: false };
    raft.on_message(NodeId(2), ask, &mut env.io());
    let hard = HardState { term: 3, vote: Some(NodeId(2)) };
    let effects = env.effects();
    assert_eq!(effects[0], Effect::Persist(Write::Hard(hard)));
    assert_eq!(effects.last(), Some(&Effect::Send { to: NodeId(2), msg: Message::Vote { term: 3, granted: true } }));
}

/// Nodes that hear from a leader never answer pre-vote requests. With check-quorum, they also ignore requests for
/// votes.
#[test]
fn a_node_that_hears_from_a_leader_ignores_candidates() {
    let sent = |check_quorum: bool, msg: &Message| {
        let mut env = NodeEnv::new();
        env.config.params.check_quorum = check_quorum;
        let mut raft = env.boot(&Disk::default());
        let heartbeat = Append { term: 1, prev: Position::default(), entries: [].into(), commit: 0, round: 0 };
        raft.on_message(NodeId(1), Message::Append(heartbeat), &mut env.io());
        env.effects();
        raft.on_message(NodeId(2), msg.clone(), &mut env.io());
        env.effects().into_iter().any(|effect| matches!(effect, Effect::Send { .. }))
    };
    let last = Position::default();
    for check_quorum in [true, false] {
        assert!(!sent(check_quorum, &Message::PreVote { term: 2, last }));
        assert_eq!(sent(check_quorum, &Message::RequestVote { term: 2, last, transfer: false }), !check_quorum);
    }
}

/// A node that leads term 1 and later term 3 may receive in term 3 an answer to a message of term 1. If that answer
/// confirmed the repeated round, a read could be confirmed by a message older than the read.
#[test]
fn a_stale_answer_confirms_no_round() {
    let mut env = NodeEnv::new();
    let hard = HardState { term: 2, vote: None };
    let mut raft = env.boot(&Disk { hard, ..Disk::default() });
    env.effects();
    let late = Append { term: 1, prev: Position::default(), entries: [].into(), commit: 0, round: 7 };
    raft.on_message(NodeId(1), Message::Append(late), &mut env.io());
    let stale = Message::Appended { term: 2, round: 7, outcome: Outcome::Stale };
    assert_eq!(env.effects(), [Effect::Send { to: NodeId(1), msg: stale.clone() }]);

    raft.on_timer(Timer::Election, &mut env.io());
    raft.on_message(NodeId(1), Message::PreVoted { term: 3, granted: true }, &mut env.io());
    raft.on_message(NodeId(1), Message::Vote { term: 3, granted: true }, &mut env.io());
    assert!(raft.is_leader());
    let matches = Message::Appended { term: 3, round: 0, outcome: Outcome::Matches(1) };
    raft.on_message(NodeId(1), matches.clone(), &mut env.io());
    raft.on_message(NodeId(2), matches, &mut env.io());
    assert_eq!(raft.commit, 1);
    env.effects();
    raft.on_request(id(1), Request::Operation(Op::Get(Key(0))), &mut env.io());
    raft.on_message(NodeId(1), Message::Appended { term: 3, round: 7, outcome: Outcome::Stale }, &mut env.io());
    let answers = |effects: &[Effect<Raft>]| effects.iter().any(|effect| matches!(effect, Effect::Reply { .. }));
    assert!(!answers(&env.effects()));
    let confirms = Message::Appended { term: 3, round: 1, outcome: Outcome::Matches(1) };
    raft.on_message(NodeId(1), confirms, &mut env.io());
    assert!(answers(&env.effects()));
}
