//! The order of a node's effects, and what it knows after a restart.

use super::*;
use crate::commit::check::{AllDecide, LocksHeld, LocksReleased, MoneyConserved};
use crate::commit::tests::{self, ID, TXN, verdict_text};
use crate::commit::{Account, Balance, CoordinatorRecord, Outcome, Refusal, Txn};
use seedstorm_model::process::{Durable, Voters};
use seedstorm_model::property::measure::Reading;
use seedstorm_model::property::{EventContext, Property, Time};

type Cluster = tests::Cluster<TwoPhase>;

fn both() -> Voters {
    [NodeId(1), NodeId(2)].into_iter().collect()
}

#[test]
fn votes_and_decisions_are_forced_before_they_are_sent() {
    let mut cluster = Cluster::new(2);
    cluster.run_until_vote();
    let vote = cluster.vote(1);
    assert!(vote[0].starts_with("force Prepared(n0.1.1"), "{vote:?}");
    assert_eq!(vote[1..], ["Voted { txn: n0.1.1, yes: true }", "n0 Vote(n0.1.1, true)"]);
    cluster.vote(2);
    assert!(cluster.deliver(0, 1, Message::Vote(TXN, true)).is_empty());
    assert!(cluster.deliver(0, 1, Message::Vote(TXN, true)).is_empty(), "a vote counts once");
    let commit = cluster.deliver(0, 2, Message::Vote(TXN, true));
    assert!(commit[0].starts_with("force Noted(n0.1.1"), "{commit:?}");
    let expected = ["n1 Decision(n0.1.1, Commit)", "n2 Decision(n0.1.1, Commit)"];
    assert_eq!(commit[1..3], expected);
    assert_eq!(commit[3..], ["Decided { txn: n0.1.1, outcome: Commit }", "c0#7 Done"]);
    let decided = ["force Decided(n0.1.1, Commit)", "Decided { txn: n0.1.1, outcome: Commit }", "n0 Acked(n0.1.1)"];
    for node in [1, 2] {
        assert_eq!(cluster.deliver(node, 0, Message::Decision(TXN, Outcome::Commit)), decided);
    }
    assert!(cluster.deliver(0, 1, Message::Acked(TXN)).is_empty());
    let ended = ["write Ended(n0.1.1)", "Ended(n0.1.1)"];
    assert_eq!(cluster.deliver(0, 2, Message::Acked(TXN)), ended);
    assert_eq!(cluster.nodes.iter().find_map(CommitNode::unfinished), None);
}

#[test]
fn abort_forces_nothing_and_is_presumed_later() {
    let mut cluster = Cluster::new(2);
    cluster.run_until_vote();
    cluster.vote(1);
    let no = cluster.deliver(0, 2, Message::Vote(TXN, false));
    assert!(no.iter().all(|did| !did.starts_with("force")), "{no:?}");
    assert_eq!(cluster.deliver(0, 1, Message::Inquire(TXN)), ["n1 Decision(n0.1.1, Abort)"]);
    let abort = cluster.deliver(1, 0, Message::Decision(TXN, Outcome::Abort));
    assert_eq!(abort, ["write Decided(n0.1.1, Abort)", "Decided { txn: n0.1.1, outcome: Abort }"]);
    assert!(cluster.nodes[1].participant_state.locks.is_empty());
}

#[test]
fn aborts_are_presumed_only_after_a_crash() {
    let mut cluster = Cluster::new(2);
    cluster.run_until_vote();
    cluster.vote(1);
    assert!(cluster.deliver(0, 1, Message::Inquire(TXN)).is_empty());
    cluster.boot(0);
    assert_eq!(cluster.deliver(0, 1, Message::Inquire(TXN)), ["n1 Decision(n0.1.1, Abort)"]);
}

#[test]
fn restarted_participant_keeps_its_locks_and_asks_all_nodes() {
    let mut cluster = Cluster::new(2);
    cluster.run_until_vote();
    cluster.vote(1);
    let asks = ["force Booted", "Recovered(n0.1.1)", "n0 Inquire(n0.1.1)", "n2 Query(n0.1.1)"];
    assert_eq!(cluster.boot(1), asks);
    let mut property: LocksHeld = cluster.new_property();
    assert_eq!(cluster.check_turn(&mut property, 1), "held");
    let refused = cluster.deliver(1, 0, Message::Work(Txn { n: 2, ..TXN }, vec![(Account(0), 1)]));
    assert_eq!(refused.last().unwrap(), &format!("n0 {:?}", Message::Refused(Txn { n: 2, ..TXN }, Refusal::Locked)));
    cluster.nodes[1].participant_state.locks.clear();
    assert!(cluster.check_turn(&mut property, 1).starts_with("a participant is uncertain about an unlocked account"));
}

#[test]
fn participant_asked_before_its_vote_aborts_and_never_votes_yes() {
    let mut cluster = Cluster::new(2);
    cluster.run_until_vote();
    let abort = ["Decided { txn: n0.1.1, outcome: Abort }", "n1 Decision(n0.1.1, Abort)"];
    assert_eq!(cluster.deliver(2, 1, Message::Query(TXN)), abort);
    assert!(cluster.deliver(2, 0, Message::Work(TXN, vec![(Account(1), 5)])).is_empty(), "a late duplicate");
    assert_eq!(cluster.vote(2).last().unwrap(), "n0 Vote(n0.1.1, false)");
    // This also holds after a restart: the work was done before the boot.
    cluster.boot(2);
    cluster.deliver(2, 0, Message::Work(TXN, vec![(Account(1), 5)]));
    assert_eq!(cluster.vote(2).last().unwrap(), "n0 Vote(n0.1.1, false)");
    assert!(cluster.nodes[2].participant_state.locks.is_empty());
}

#[test]
fn uncertain_participant_does_not_answer_queries() {
    let mut cluster = Cluster::new(2);
    cluster.run_until_vote();
    cluster.vote(1);
    cluster.vote(2);
    assert!(cluster.deliver(2, 1, Message::Query(TXN)).is_empty());
    cluster.deliver(2, 0, Message::Decision(TXN, Outcome::Commit));
    assert_eq!(cluster.deliver(2, 1, Message::Query(TXN)), ["n1 Decision(n0.1.1, Commit)"]);
}

#[test]
fn restarted_coordinator_repeats_its_commits_and_answers_old_requests() {
    let mut cluster = Cluster::new(2);
    cluster.run_until_vote();
    cluster.vote(1);
    cluster.vote(2);
    cluster.deliver(0, 1, Message::Vote(TXN, true));
    cluster.deliver(0, 2, Message::Vote(TXN, true));
    let expected = [
        "force Booted",
        "Decided { txn: n0.1.1, outcome: Commit }",
        "n1 Decision(n0.1.1, Commit)",
        "n2 Decision(n0.1.1, Commit)",
    ];
    assert_eq!(cluster.boot(0), expected);
    let op = Op::Transfer { from: Account(0), to: vec![Account(1)], amount: 5 };
    let ask =
        |cluster: &mut Cluster, n: u64| cluster.call(0, |state, io| state.on_request(OpId { n, ..ID }, op.clone(), io));
    assert_eq!(ask(&mut cluster, 7), ["c0#7 Done"]);
    assert!(ask(&mut cluster, 6).is_empty(), "the client has sent a later request");
    assert!(ask(&mut cluster, 8)[0].starts_with("Begun { txn: n0.2.1"));
    assert!(ask(&mut cluster, 8).is_empty(), "it is already being executed");
}

#[test]
fn overdrafts_and_locked_accounts_are_refused() {
    let mut cluster = Cluster::new(2);
    let work = |cluster: &mut Cluster, n: u32, amount: i64| {
        let did = cluster.deliver(1, 0, Message::Work(Txn { n, ..TXN }, vec![(Account(0), amount)]));
        did.last().cloned().unwrap()
    };
    assert_eq!(work(&mut cluster, 1, -101), "n0 Refused(n0.1.1, Overdrawn)");
    assert_eq!(work(&mut cluster, 2, -100), "n0 Done(n0.1.2, 1)");
    assert_eq!(work(&mut cluster, 3, 1), "n0 Refused(n0.1.3, Locked)");
    assert_eq!(cluster.deliver(1, 0, Message::Read(ID, Account(0))), ["n0 Balance(c0#7, None)"]);
    let read = ["n0 Balance(c0#7, Some(100))", "Read { id: c0#7, account: a2, version: None }"];
    assert_eq!(cluster.deliver(1, 0, Message::Read(ID, Account(2))), read);
}

#[test]
fn account_version_is_the_last_transaction_that_changed_it() {
    let mut cluster = Cluster::new(2);
    cluster.run_until_vote();
    cluster.vote(1);
    cluster.deliver(1, 0, Message::Decision(TXN, Outcome::Commit));
    let read = |cluster: &mut Cluster| cluster.deliver(1, 0, Message::Read(ID, Account(0)));
    let left = ["n0 Balance(c0#7, Some(95))", "Read { id: c0#7, account: a0, version: Some(n0.1.1) }"];
    assert_eq!(read(&mut cluster), left);
    cluster.boot(1);
    assert_eq!(read(&mut cluster), left);
    let did = cluster.deliver(1, 0, Message::Work(Txn { n: 2, ..TXN }, vec![(Account(0), 1), (Account(2), -1)]));
    assert_eq!(did[0], "Worked { txn: n0.1.2, seen: [(a0, Some(n0.1.1)), (a2, None)] }");
}

#[test]
fn locks_released_rejects_a_lock_after_the_decision() {
    let mut cluster = Cluster::new(2);
    cluster.run_until_vote();
    cluster.vote(1);
    let mut property: LocksReleased = cluster.new_property();
    assert_eq!(cluster.check_turn(&mut property, 1), "skip");
    cluster.deliver(1, 0, Message::Decision(TXN, Outcome::Commit));
    cluster.now = cluster.now + Span::ms(7);
    assert_eq!(cluster.check_turn(&mut property, 1), "held");
    assert_eq!(cluster.check_turn(&mut property, 1), "skip", "there was no lock to release");
    cluster.nodes[1].participant_state.locks.insert(Account(0), TXN);
    let evidence = "a lock outlived its transaction: account a0, transaction n0.1.1";
    assert_eq!(cluster.check_turn(&mut property, 1), evidence);
    let at = EventContext { now: cluster.now, node: NodeId(1), life: 1 };
    let begun = |n| Fact::Begun { txn: Txn { n, ..TXN }, id: ID, participants: both() };
    let refusals = [Fact::Refused(TXN, Refusal::Locked), Fact::Refused(Txn { n: 2, ..TXN }, Refusal::Overdrawn)];
    for fact in [begun(1), begun(2)].iter().chain(&refusals) {
        Property::<TwoPhase>::on_fact(&mut property, at, fact);
    }
    let measures = Property::<TwoPhase>::measurements(&property, cluster.now);
    let readings: Vec<Reading> = measures.into_iter().map(|measure| measure.reading).collect();
    assert_eq!(readings, [Reading::Times(vec![Span::ms(7)]), Reading::Share { part: 1, whole: 2 }]);
}

#[test]
fn money_conserved_counts_changes_that_are_not_applied_yet() {
    let mut cluster = Cluster::new(2);
    let evaluate = |cluster: &Cluster| {
        let mut property: MoneyConserved = cluster.new_property();
        verdict_text(Property::<TwoPhase>::on_checkpoint(&mut property, Time::ZERO, cluster.view()))
    };
    cluster.run_until_vote();
    cluster.vote(1);
    cluster.vote(2);
    assert_eq!(evaluate(&cluster), "skip", "no account has changed");
    cluster.deliver(1, 0, Message::Decision(TXN, Outcome::Commit));
    assert_eq!(evaluate(&cluster), "held", "n2 will still apply its part");
    cluster.disks[2].prepared.clear();
    assert_eq!(evaluate(&cluster), "the total amount of money has changed: difference -5");
    cluster.disks[2].balances.insert(Account(3), Balance { amount: -101, version: TXN });
    assert_eq!(evaluate(&cluster), "an account is overdrawn: account a3, balance -1");
}

#[test]
fn all_decide_waits_for_unfinished_transactions() {
    let mut cluster = Cluster::new(2);
    let property: AllDecide = cluster.new_property();
    let core: NodeSet = (0..3).map(NodeId).collect();
    let settled = |cluster: &Cluster| Property::<TwoPhase>::converged(&property, &core, cluster.view());
    assert_eq!(settled(&cluster), seedstorm_model::property::Convergence::Done);
    let record = CoordinatorRecord { id: ID, participants: both(), outcome: Some(Outcome::Commit) };
    cluster.disks[0].apply(Record::Noted(TXN, record));
    cluster.boot(0);
    assert_eq!(
        settled(&cluster),
        seedstorm_model::property::Convergence::Waiting("n0 has not finished n0.1.1".to_owned())
    );
}
