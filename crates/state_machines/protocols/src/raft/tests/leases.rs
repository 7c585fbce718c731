//! Tests of reads by lease, and of the promises that leases depend on.

use super::*;

/// A node with reads by lease, whose clock shows `ms` milliseconds.
fn env_at(ms: u64) -> NodeEnv {
    let mut env = NodeEnv::new();
    let params = RaftParams { reads: ReadBy::Lease, pre_vote: false, ..params() };
    env.config = RaftConfig::new(&Setup { params: &params, bug: None, layout: &env.layout }).unwrap();
    env.now = MonotonicTime::default() + Span::ms(ms);
    env
}

/// Whether the node answers a candidate of this term at this time.
fn answers(env: &mut NodeEnv, raft: &mut Raft, term: Term, ms: u64) -> bool {
    env.now = MonotonicTime::default() + Span::ms(ms);
    env.effects();
    let last = Position::default();
    let mut replies_to = |msg: Message| {
        raft.on_message(NodeId(2), msg, &mut env.io());
        env.effects().iter().any(|effect| matches!(effect, Effect::Send { to: NodeId(2), .. }))
    };
    let answers = replies_to(Message::PreVote { term, last });
    assert_eq!(replies_to(Message::RequestVote { term, last, transfer: false }), answers, "pre-vote and vote agree");
    answers
}

fn heartbeat(term: Term) -> Message {
    Message::Append(Append { term, prev: Position::default(), entries: [].into(), commit: 0, round: 1 })
}

#[test]
fn a_restarted_node_keeps_a_promise_that_it_may_have_given() {
    let mut env = env_at(1_000);
    let mut raft = env.boot(&Disk::default());
    assert!(!answers(&mut env, &mut raft, 1, 1_149));
    assert!(answers(&mut env, &mut raft, 1, 1_150));
    let mut env = NodeEnv::new();
    let mut raft = env.boot(&Disk::default());
    assert!(answers(&mut env, &mut raft, 1, 0), "without leases there is no promise");
}

/// A follower may learn of a later term from a delayed answer to its own request. Its leader does not know that term
/// yet, and relies on the promise.
#[test]
fn a_promise_outlives_the_term_in_which_it_was_given() {
    let mut env = env_at(1_000);
    let mut raft = env.boot(&Disk::default());
    env.now = MonotonicTime::default() + Span::ms(2_000);
    raft.on_message(NodeId(1), heartbeat(1), &mut env.io());
    raft.on_message(NodeId(2), Message::Vote { term: 7, granted: false }, &mut env.io());
    assert_eq!(raft.term, 7);
    assert!(!answers(&mut env, &mut raft, 8, 2_149));
    assert!(answers(&mut env, &mut raft, 8, 2_150));
}

/// Whether the leader answers a read at once.
fn answers_read_at_once(env: &mut NodeEnv, raft: &mut Raft, n: u64, ms: u64) -> bool {
    env.now = MonotonicTime::default() + Span::ms(ms);
    env.effects();
    raft.on_request(id(n), Op::Get(Key(0)).into(), &mut env.io());
    env.effects().iter().any(|effect| matches!(effect, Effect::Reply { .. }))
}

/// n0, elected at 1.2 s, with its first entry committed at 1.21 s.
fn leader(env: &mut NodeEnv) -> Raft {
    let mut raft = env.boot(&Disk::default());
    env.now = MonotonicTime::default() + Span::ms(1_200);
    raft.on_timer(Timer::Election, &mut env.io());
    raft.on_message(NodeId(1), Message::Vote { term: 1, granted: true }, &mut env.io());
    assert!(raft.is_leader() && !answers_read_at_once(env, &mut raft, 1, 1_205), "no follower has answered");
    raft.on_synced(WriteId(u64::MAX), &mut env.io());
    answer_round(env, &mut raft, 1, 1_210);
    assert_eq!(raft.commit, 1);
    raft
}

/// n1 answers a round.
fn answer_round(env: &mut NodeEnv, raft: &mut Raft, round: u64, ms: u64) {
    env.now = MonotonicTime::default() + Span::ms(ms);
    let answer = Message::Appended { term: 1, round, outcome: Outcome::Matches(1) };
    raft.on_message(NodeId(1), answer, &mut env.io());
}

#[test]
fn a_leader_answers_reads_at_once_while_its_lease_lasts() {
    let mut env = env_at(1_000);
    let mut raft = leader(&mut env);
    // The lease lasts 150 ms · 99/101, a little over 147 ms, from the start of the round at 1.2 s, not from the answer.
    assert!(answers_read_at_once(&mut env, &mut raft, 2, 1_211) && answers_read_at_once(&mut env, &mut raft, 3, 1_347));
    assert!(!answers_read_at_once(&mut env, &mut raft, 4, 1_348), "the lease has ended");
    answer_round(&mut env, &mut raft, 2, 1_352);
    assert!(env.effects().iter().any(|effect| matches!(effect, Effect::Reply { .. })), "it confirms this read");
    assert!(answers_read_at_once(&mut env, &mut raft, 5, 1_480), "the round renewed the lease");
    raft.give_up_lease();
    assert!(!answers_read_at_once(&mut env, &mut raft, 6, 1_481));
    answer_round(&mut env, &mut raft, 3, 1_485);
    assert!(!answers_read_at_once(&mut env, &mut raft, 7, 1_486), "no later round gives a new lease");
}

#[test]
fn every_heartbeat_renews_the_lease() {
    let mut env = env_at(1_000);
    let mut raft = leader(&mut env);
    env.now = MonotonicTime::default() + Span::ms(1_250);
    raft.on_timer(Timer::Heartbeat, &mut env.io());
    answer_round(&mut env, &mut raft, 2, 1_260);
    assert!(
        answers_read_at_once(&mut env, &mut raft, 2, 1_397) && !answers_read_at_once(&mut env, &mut raft, 3, 1_398)
    );
}

/// Like [`env_at`], but later leaders wait for the end of a lease. This node's own would last 100 ms.
fn waiting_env(ms: u64) -> NodeEnv {
    let mut env = env_at(ms);
    let params =
        RaftParams { lease: LeaseGuard::WaitedOut, lease_lasts: Some(Span::ms(100)), ..env.config.params.clone() };
    env.config = RaftConfig::new(&Setup { params: &params, bug: None, layout: &env.layout }).unwrap();
    env
}

fn with_lease(ms: u64, message: Message) -> Message {
    Message::WithLease { lasts: Span::ms(ms), message: message.into() }
}

/// What a node says of leases when it votes for n2 in this term.
fn lease_in_vote(env: &mut NodeEnv, raft: &mut Raft, term: Term, ms: u64) -> Option<Span> {
    env.now = MonotonicTime::default() + Span::ms(ms);
    env.effects();
    let last = Position::default();
    raft.on_message(NodeId(2), Message::RequestVote { term, last, transfer: true }, &mut env.io());
    env.effects().into_iter().find_map(|effect| match effect {
        Effect::Send { msg: Message::WithLease { lasts, .. }, .. } => Some(lasts),
        _ => None,
    })
}

#[test]
fn a_voter_states_what_is_left_of_the_lease_that_it_renewed() {
    let mut env = waiting_env(1_000);
    let mut raft = env.boot(&Disk::default());
    env.effects();
    raft.on_message(NodeId(1), with_lease(500, heartbeat(1)), &mut env.io());
    assert_eq!(env.effects().first(), Some(&Effect::Persist(Write::Lease(Span::ms(500)))), "before it is confirmed");
    assert_eq!(lease_in_vote(&mut env, &mut raft, 2, 1_400), Some(Span::ms(100)));
    assert_eq!(lease_in_vote(&mut env, &mut raft, 3, 1_500), None, "it is over");
    raft.on_message(NodeId(1), with_lease(500, heartbeat(1)), &mut env.io());
    assert_eq!(lease_in_vote(&mut env, &mut raft, 4, 1_501), None, "a deposed leader gets no lease");

    let mut rebooted = env.boot(&Disk { lease: Span::ms(500), ..Disk::default() });
    assert_eq!(lease_in_vote(&mut env, &mut rebooted, 5, 1_600), Some(Span::ms(401)), "it booted at 1501 ms");
}

#[test]
fn a_new_leader_commits_nothing_before_the_last_lease_is_over() {
    let mut env = waiting_env(1_000);
    let mut raft = env.boot(&Disk::default());
    env.now = MonotonicTime::default() + Span::ms(1_200);
    raft.on_timer(Timer::Election, &mut env.io());
    let vote = Message::Vote { term: 1, granted: true };
    raft.on_message(NodeId(1), with_lease(300, vote), &mut env.io());
    raft.on_synced(WriteId(u64::MAX), &mut env.io());
    answer_round(&mut env, &mut raft, 1, 1_210);
    for (ms, commit) in [(1_499, 0), (1_500, 1)] {
        env.now = MonotonicTime::default() + Span::ms(ms);
        raft.on_timer(Timer::Heartbeat, &mut env.io());
        assert_eq!((raft.is_leader(), raft.commit), (true, commit), "at {ms} ms");
    }
}
