//! Each property accepts correct sequences of facts and rejects incorrect ones.

use super::{
    Agreement, CommitNeedsAllYes, Cooperation, ExactTransfers, InTimeCommits, Irrevocable, NeverBlocks,
    NoFailuresCommit, NonBlockingRule, OncePerRequest, Serializable,
};
use crate::commit::tests::verdict_text;
use crate::commit::workload::{Op, Reply};
use crate::commit::{Account, CommitConfig, CommitParams, Fact, Outcome, Refusal, Txn};
use crate::tests::{HELD, SKIP};
use crate::two_phase::TwoPhase;
use seedstorm_base::ids::ClientId;
use seedstorm_base::time::Span;
use seedstorm_history::operations::{Answer, History, Operation};
use seedstorm_model::property::measure::{Reading, Waits};
use seedstorm_model::property::{ClusterLayout, EventContext, NodeId, OpId, Phase, Property, Time, WorldEvent};
use seedstorm_model::protocol::InjectedBug;

/// n0 is the coordinator; n1, n2 and n3 are participants.
struct Harness<C> {
    check: C,
    now: Time,
    lives: [u32; 4],
}

fn txn(n: u32) -> Txn {
    Txn { coordinator: NodeId(0), life: 1, n }
}

fn id(n: u64) -> OpId {
    OpId { client: ClientId(0), n }
}

impl<C: Property<TwoPhase>> Harness<C> {
    fn new() -> Self {
        let layout = ClusterLayout::new(&[("coordinator", 1, 0), ("participant", 3, 0)]);
        let config = CommitConfig::new(&CommitParams::default(), true, &layout, InjectedBug(None)).unwrap();
        Self { check: C::new(&config, &layout), now: Time::ZERO, lives: [1; 4] }
    }

    fn fact(&mut self, node: u32, fact: &Fact) -> String {
        let at = EventContext { now: self.now, node: NodeId(node), life: self.lives[node as usize] };
        verdict_text(self.check.on_fact(at, fact))
    }

    fn begun(&mut self, n: u32) -> String {
        let participants = (1..4).map(NodeId).collect();
        self.fact(0, &Fact::Begun { txn: txn(n), id: id(n.into()), participants })
    }

    fn voted(&mut self, node: u32, n: u32, yes: bool) -> String {
        self.fact(node, &Fact::Voted { txn: txn(n), yes })
    }

    fn recovered(&mut self, node: u32, n: u32) -> String {
        self.fact(node, &Fact::Recovered(txn(n)))
    }

    fn decided(&mut self, node: u32, n: u32, outcome: Outcome) -> String {
        self.fact(node, &Fact::Decided { txn: txn(n), outcome })
    }

    fn crash(&mut self, node: u32) -> String {
        self.lives[node as usize] += 1;
        verdict_text(self.check.on_world_event(self.now, &WorldEvent::Crash { node: NodeId(node), lost_disk: false }))
    }

    fn over(&mut self) -> String {
        verdict_text(self.check.on_world_event(self.now, &WorldEvent::Phase(Phase::Over)))
    }

    fn pass(&mut self, ms: u64) {
        self.now = self.now + Span::ms(ms);
    }
}

use Outcome::{Abort, Commit};

#[test]
fn agreement_rejects_two_outcomes_of_one_transaction() {
    let mut harness: Harness<Agreement> = Harness::new();
    assert_eq!(harness.decided(0, 1, Commit), SKIP);
    assert_eq!(harness.decided(1, 1, Commit), HELD);
    assert_eq!(harness.decided(1, 2, Abort), SKIP, "another transaction");
    let evidence = "two outcomes of one transaction: transaction n0.1.1, first Commit, then Abort";
    assert_eq!(harness.decided(2, 1, Abort), evidence);
}

#[test]
fn irrevocable_rejects_a_reversed_decision() {
    let mut harness: Harness<Irrevocable> = Harness::new();
    assert_eq!(harness.decided(1, 1, Commit), HELD);
    harness.crash(1);
    assert_eq!(harness.decided(1, 1, Commit), HELD, "it is reported again after the restart");
    assert_eq!(harness.decided(2, 1, Abort), HELD, "decisions of other nodes do not count");
    let evidence = "a node reversed its decision: transaction n0.1.1, first Commit, then Abort";
    assert_eq!(harness.decided(1, 1, Abort), evidence);
}

#[test]
fn commit_needs_all_yes_rejects_a_missing_vote() {
    let mut harness: Harness<CommitNeedsAllYes> = Harness::new();
    harness.begun(1);
    harness.voted(1, 1, true);
    harness.voted(2, 1, true);
    harness.voted(3, 1, false);
    assert_eq!(harness.decided(3, 1, Abort), SKIP);
    assert_eq!(harness.decided(0, 1, Commit), "a commit without all yes votes: transaction n0.1.1, without [n3]");
    harness.voted(3, 1, true);
    assert_eq!(harness.decided(0, 1, Commit), HELD);
}

#[test]
fn no_failures_commit_rejects_an_abort_without_a_failure() {
    let aborts_after = |event: &dyn Fn(&mut Harness<NoFailuresCommit>)| {
        let mut harness: Harness<NoFailuresCommit> = Harness::new();
        harness.crash(1);
        harness.begun(1);
        (1..4).for_each(|node| drop(harness.voted(node, 1, true)));
        event(&mut harness);
        harness.decided(0, 1, Abort)
    };
    let broken = "an abort without a failure: transaction n0.1.1";
    assert_eq!(aborts_after(&|_| {}), broken);
    assert_eq!(aborts_after(&|harness| drop(harness.fact(2, &Fact::TimedOut(txn(2))))), broken, "another transaction");
    assert_eq!(
        aborts_after(&|harness| drop(harness.fact(2, &Fact::TimedOut(txn(1))))),
        broken,
        "it has voted, so it asks"
    );
    assert_eq!(aborts_after(&|harness| drop(harness.fact(0, &Fact::TimedOut(txn(1))))), SKIP);
    assert_eq!(aborts_after(&|harness| drop(harness.fact(2, &Fact::Leads(txn(1))))), SKIP);
    assert_eq!(aborts_after(&|harness| drop(harness.fact(2, &Fact::Refused(txn(1), Refusal::Locked)))), SKIP);
    assert_eq!(aborts_after(&|harness| drop(harness.voted(3, 1, false))), SKIP);
    assert_eq!(aborts_after(&|harness| drop(harness.crash(3))), SKIP);
    let mut harness: Harness<NoFailuresCommit> = Harness::new();
    harness.begun(1);
    assert_eq!([harness.decided(0, 1, Commit), harness.decided(1, 1, Commit)], [HELD, SKIP], "each is checked once");
}

#[test]
fn participant_may_abort_before_its_vote_after_a_timeout() {
    let aborts = |waiting: u32, aborting: u32| {
        let mut harness: Harness<NoFailuresCommit> = Harness::new();
        harness.begun(1);
        harness.voted(1, 1, true);
        harness.fact(waiting, &Fact::TimedOut(txn(1)));
        harness.decided(aborting, 1, Abort)
    };
    let broken = "an abort without a failure: transaction n0.1.1";
    assert_eq!([aborts(2, 2), aborts(2, 0)], [SKIP; 2], "n2 has not voted");
    assert_eq!([aborts(1, 2), aborts(1, 1), aborts(1, 0)], [SKIP, broken, broken], "n1 has voted and asks n2");
}

#[test]
fn in_time_commits_does_not_excuse_timeouts() {
    let mut harness: Harness<InTimeCommits> = Harness::new();
    (1..4).for_each(|n| drop(harness.begun(n)));
    assert_eq!([harness.decided(0, 1, Commit), harness.decided(1, 1, Commit)], [HELD, SKIP], "each is checked once");
    harness.fact(2, &Fact::Refused(txn(2), Refusal::Overdrawn));
    assert_eq!(harness.decided(0, 2, Abort), SKIP, "n2 refused the work");
    harness.fact(0, &Fact::TimedOut(txn(3)));
    assert_eq!(harness.decided(0, 3, Abort), "an abort although nothing failed: transaction n0.1.3");
}

#[test]
fn non_blocking_rule_rejects_a_commit_while_a_participant_is_uncertain() {
    let with_precommitted = |precommitted: &[u32]| {
        let mut harness: Harness<NonBlockingRule> = Harness::new();
        harness.begun(1);
        (1..4).for_each(|node| drop(harness.voted(node, 1, true)));
        precommitted.iter().for_each(|&node| drop(harness.fact(node, &Fact::PreCommitted(txn(1)))));
        harness
    };
    assert_eq!(with_precommitted(&[1, 2, 3]).decided(0, 1, Commit), HELD);
    let broken = "a commit while an operational node is uncertain: transaction n0.1.1, uncertain [n3]";
    assert_eq!(with_precommitted(&[1, 2]).decided(0, 1, Commit), broken);
    let mut harness = with_precommitted(&[1, 2]);
    harness.crash(3);
    assert_eq!(harness.decided(0, 1, Commit), HELD, "n3 is down");
    harness.recovered(3, 1);
    assert_eq!(harness.decided(1, 1, Commit), HELD, "n3 has restarted and is not operational");
    assert_eq!(with_precommitted(&[]).decided(1, 1, Abort), SKIP, "nodes may be uncertain about an abort");
}

#[test]
fn once_per_request_rejects_a_second_commit() {
    let mut harness: Harness<OncePerRequest> = Harness::new();
    harness.begun(1);
    let again = Fact::Begun { txn: txn(2), id: id(1), participants: (1..4).map(NodeId).collect() };
    harness.fact(0, &again);
    assert_eq!(harness.decided(0, 1, Abort), SKIP, "the first attempt is aborted");
    assert_eq!(harness.decided(0, 2, Commit), HELD);
    assert_eq!(harness.decided(1, 2, Commit), HELD, "the same transaction on another node");
    let evidence = "a request was executed twice: request c0#1, first n0.1.2, then n0.1.1";
    assert_eq!(harness.decided(2, 1, Commit), evidence);
}

impl Harness<Serializable> {
    /// Reports work on accounts, given as pairs of an account and the number of the transaction that left its version;
    /// 0 stands for the initial version.
    fn worked(&mut self, node: u32, n: u32, seen: &[(u32, u32)]) -> String {
        let seen = seen.iter().map(|&(account, by)| (Account(account), (by > 0).then(|| txn(by)))).collect();
        self.fact(node, &Fact::Worked { txn: txn(n), seen })
    }

    fn read(&mut self, node: u32, account: u32, by: u32) -> String {
        let version = (by > 0).then(|| txn(by));
        self.fact(node, &Fact::Read { id: id(1), account: Account(account), version })
    }
}

#[test]
fn serializable_reports_an_aborted_read_at_once() {
    let broken = "not serializable: G1a, aborted read: a transaction read what an aborted one wrote: for \
                  the read c0#1 read a3 at version n0.1.1, which n0.1.1 had written (wr), and n0.1.1 aborted";
    let mut harness: Harness<Serializable> = Harness::new();
    harness.worked(1, 1, &[(3, 0)]);
    assert_eq!(harness.read(1, 3, 1), SKIP, "the outcome is not known yet");
    assert_eq!(harness.decided(0, 1, Abort), broken);
    let mut harness: Harness<Serializable> = Harness::new();
    harness.worked(1, 1, &[(3, 0)]);
    assert_eq!([harness.decided(0, 1, Abort), harness.read(1, 3, 1)], [SKIP, broken]);
    let mut harness: Harness<Serializable> = Harness::new();
    harness.worked(1, 1, &[(3, 0)]);
    harness.read(1, 3, 1);
    assert_eq!([harness.decided(0, 1, Commit), harness.decided(1, 1, Commit), harness.over()], [SKIP, SKIP, HELD]);
}

#[test]
fn serializable_reports_cycles_at_the_end() {
    // Each participant, on its own, has seen a serial order.
    let mut harness: Harness<Serializable> = Harness::new();
    assert_eq!(harness.over(), SKIP, "there are no writes");
    harness.worked(1, 1, &[(0, 0)]);
    harness.decided(1, 1, Commit);
    harness.worked(1, 2, &[(0, 1)]);
    harness.decided(1, 2, Commit);
    harness.decided(1, 2, Commit);
    harness.worked(2, 2, &[(1, 0)]);
    harness.decided(2, 2, Commit);
    assert_eq!(harness.over(), HELD);
    harness.worked(2, 1, &[(1, 2)]);
    let broken = "not serializable: G1c, circular information flow: transactions depend on each other's writes in \
                  a cycle: for n0.1.2 read a0 at version n0.1.1, which n0.1.1 had written (wr); \
                  n0.1.1 read a1 at version n0.1.2, which n0.1.2 had written (wr)";
    assert_eq!(harness.over(), broken, "n2 has not applied it yet");
    harness.decided(2, 1, Commit);
    let broken = "not serializable: G0, write cycle: transactions overwrote each other in a cycle: for \
                  n0.1.2 wrote version n0.1.2 of a0 over n0.1.1, which n0.1.1 had written (ww); \
                  n0.1.1 wrote version n0.1.1 of a1 over n0.1.2, which n0.1.2 had written (ww)";
    assert_eq!(harness.over(), broken);
    // A lost update: both transactions found the initial version.
    let mut harness: Harness<Serializable> = Harness::new();
    for n in [1, 2] {
        harness.worked(1, n, &[(0, 0)]);
    }
    for n in [1, 2] {
        harness.decided(1, n, Commit);
    }
    let broken = "not serializable: G-single, single anti-dependency cycle: a lost update or a torn read: for \
                  n0.1.2 read a0 as it was at first, before n0.1.1 wrote version n0.1.1 (rw); \
                  n0.1.2 wrote version n0.1.2 of a0 over n0.1.1, which n0.1.1 had written (ww)";
    assert_eq!(harness.over(), broken);
}

/// Work that a crash has undone is repeated, and finds newer versions.
#[test]
fn serializable_uses_the_latest_work_of_a_participant() {
    let mut harness: Harness<Serializable> = Harness::new();
    harness.worked(1, 1, &[(0, 0)]);
    harness.crash(1);
    harness.worked(1, 2, &[(0, 0)]);
    harness.decided(1, 2, Commit);
    harness.worked(1, 1, &[(0, 2)]);
    harness.decided(1, 1, Commit);
    assert_eq!(harness.over(), HELD);
}

/// The bound is four timeouts of 50 ms and a retry of 50 ms.
#[test]
fn cooperation_rejects_late_learners() {
    let uncertain = || {
        let mut harness: Harness<Cooperation> = Harness::new();
        harness.begun(1);
        (1..4).for_each(|node| drop(harness.voted(node, 1, true)));
        harness.crash(0);
        harness.pass(1000);
        assert_eq!(harness.voted(3, 2, true), SKIP, "all are uncertain");
        assert_eq!(harness.decided(1, 1, Commit), SKIP, "one knows the outcome");
        harness
    };
    let broken = "a participant does not learn an outcome that another knows: transaction n0.1.1";
    let mut harness = uncertain();
    harness.pass(250);
    assert_eq!(harness.decided(2, 1, Commit), HELD, "just in time");
    harness.pass(1);
    assert_eq!(harness.voted(3, 3, true), broken, "n3 is too late");

    let mut harness = uncertain();
    harness.crash(3);
    harness.crash(2);
    harness.pass(1000);
    assert_eq!(harness.recovered(2, 1), SKIP, "the bound starts anew after a restart");
    harness.crash(1);
    harness.pass(1000);
    assert_eq!(harness.voted(3, 1, true), SKIP, "no node that knows the outcome is up");

    let mut harness = uncertain();
    harness.pass(251);
    assert_eq!(harness.decided(2, 1, Commit), broken, "too late, with no event in between");
    let mut harness = uncertain();
    harness.pass(251);
    assert_eq!(harness.crash(2), broken, "it should have learned the outcome before its crash");
}

/// The bound is 1600 ms: eight timeouts of 50 ms, four times.
#[test]
fn never_blocks_rejects_and_measures_long_uncertainty() {
    let mut harness: Harness<NeverBlocks> = Harness::new();
    harness.begun(1);
    harness.voted(1, 1, true);
    harness.voted(3, 1, true);
    harness.pass(10);
    harness.crash(0);
    harness.pass(5);
    harness.voted(2, 1, true);
    harness.crash(3);
    harness.pass(1000);
    harness.recovered(3, 1);
    assert_eq!(harness.decided(1, 1, Abort), HELD);
    harness.pass(601);
    let broken = "a participant is up but blocked: transaction n0.1.1, undecided at 1.615s";
    assert_eq!(harness.decided(2, 1, Abort), broken);
    harness.begun(2);
    harness.pass(10_000);
    assert_eq!(harness.decided(3, 1, Abort), SKIP, "it was down and has no deadline");
    harness.voted(1, 2, true);
    harness.decided(0, 2, Commit);
    harness.crash(0);
    assert_eq!(harness.decided(1, 2, Commit), HELD, "the coordinator crashed after it had decided");
    let readings: Vec<Reading> = harness.check.readings().into_iter().collect();
    let times = [1005, 1601, 10_601].map(Span::ms).to_vec();
    // Some participant was blocked all the time, from the coordinator's crash to the last decision.
    let per_transaction = Reading::TimeEach { total: 11_606_000_000, of: 2 };
    let [blocked, until_restart] = [1, 0].map(|part| Reading::TimeShare { part, whole: 2 });
    let waits = Reading::Waits(Waits { ended: times, open: Vec::new() });
    assert_eq!(readings, [blocked, until_restart, waits, per_transaction]);
}

impl NeverBlocks {
    fn readings(&self) -> Vec<Reading> {
        let measures = Property::<TwoPhase>::measurements(self, Time::ZERO);
        measures.into_iter().map(|measure| measure.reading).collect()
    }
}

#[test]
fn a_balance_is_the_sum_of_what_clients_transferred() {
    let told = |balance: i64| {
        let mut harness = Harness::<ExactTransfers>::new();
        harness.begun(1);
        harness.fact(1, &Fact::Worked { txn: txn(1), seen: vec![(Account(0), None)] });
        let operation = |n, op, reply| Operation {
            id: id(n),
            process: 0,
            op,
            invoked: Time::ZERO,
            returned: Some((Time::ZERO, Answer::Ok)),
            reply: Some(reply),
        };
        let transfer = Op::Transfer { from: Account(0), to: vec![Account(1), Account(2)], amount: 5 };
        let operations =
            vec![operation(1, transfer, Reply::Done), operation(2, Op::Balance(Account(0)), Reply::Balance(balance))];
        let history = History { operations, moments: Vec::new() };
        verdict_text(Property::<TwoPhase>::on_history(&mut harness.check, Time::ZERO, &history).1)
    };
    assert_eq!([told(100), told(90)], [SKIP, SKIP]);
    assert_eq!(told(95), "a client was told a balance that the account never had: read c0#2, account a0, told 95");
}

#[test]
fn versions_in_a_circle_have_no_balance_to_compare() {
    let mut harness = Harness::<ExactTransfers>::new();
    for (n, before) in [(1, 2), (2, 1)] {
        harness.begun(n);
        harness.fact(1, &Fact::Worked { txn: txn(n), seen: vec![(Account(0), Some(txn(before)))] });
    }
    let read = Operation {
        id: id(3),
        process: 0,
        op: Op::Balance(Account(0)),
        invoked: Time::ZERO,
        returned: Some((Time::ZERO, Answer::Ok)),
        reply: Some(Reply::Balance(7)),
    };
    let history = History { operations: vec![read], moments: Vec::new() };
    let (_, evaluation) = Property::<TwoPhase>::on_history(&mut harness.check, Time::ZERO, &history);
    assert_eq!(verdict_text(evaluation), SKIP);
}
