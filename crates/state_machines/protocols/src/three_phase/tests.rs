//! The order of a node's effects, how terminations are led and end, and what a node knows after a restart.

use super::*;
use crate::commit::Outcome;
use crate::commit::check::NonBlockingRule;
use crate::commit::tests::{Cluster, TXN, verdict_text};
use seedstorm_model::process::Durable;
use seedstorm_model::property::{EventContext, Property, Time};

const DECIDED: &str = "Decided { txn: n0.1.1, outcome: Commit }";
const ABORTED: &str = "Decided { txn: n0.1.1, outcome: Abort }";

/// Three participants have voted yes. The coordinator does not know this yet.
fn voted() -> Cluster<ThreePhase> {
    let mut cluster = Cluster::new(3);
    cluster.run_until_vote();
    for node in 1..4 {
        assert_eq!(cluster.vote(node).last().unwrap(), "n0 Vote(n0.1.1, true)");
    }
    cluster
}

fn decisions_to(outcome: Outcome, nodes: &[u32]) -> Vec<String> {
    nodes.iter().map(|node| format!("n{node} Decision(n0.1.1, {outcome:?})")).collect()
}

fn precommit(cluster: &mut Cluster<ThreePhase>, node: usize, from: u32) {
    let did = cluster.deliver(node, from, Message::PreCommit(TXN));
    assert_eq!(did, ["PreCommitted(n0.1.1)".to_owned(), format!("n{from} PreCommitted(n0.1.1)")]);
}

#[test]
fn commit_is_sent_only_after_all_are_pre_committed() {
    let mut cluster = voted();
    cluster.deliver(0, 1, Message::Vote(TXN, true));
    cluster.deliver(0, 2, Message::Vote(TXN, true));
    let third = cluster.deliver(0, 3, Message::Vote(TXN, true));
    assert_eq!(third, ["n1 PreCommit(n0.1.1)", "n2 PreCommit(n0.1.1)", "n3 PreCommit(n0.1.1)"]);
    for node in 1..4 {
        precommit(&mut cluster, node, 0);
    }
    assert!(cluster.deliver(0, 1, Message::PreCommitted(TXN)).is_empty());
    assert!(cluster.deliver(0, 1, Message::PreCommitted(TXN)).is_empty(), "an answer counts once");
    assert!(cluster.deliver(0, 2, Message::PreCommitted(TXN)).is_empty());
    let commit = cluster.deliver(0, 3, Message::PreCommitted(TXN));
    assert_eq!(commit[..2], ["force Decided(n0.1.1, Commit)", DECIDED]);
    assert_eq!(commit[2..5], decisions_to(Outcome::Commit, &[1, 2, 3]));
    assert_eq!(commit[5..], ["c0#7 Done"]);
    let decided = ["force Decided(n0.1.1, Commit)", DECIDED];
    assert_eq!(cluster.deliver(1, 0, Message::Decision(TXN, Outcome::Commit)), decided);
    assert!(cluster.nodes[1].unfinished().is_none() && cluster.nodes[0].unfinished().is_none());
}

#[test]
fn coordinator_commits_without_participants_that_are_down() {
    let mut cluster = voted();
    (1..4).for_each(|node| drop(cluster.deliver(0, node, Message::Vote(TXN, true))));
    cluster.deliver(0, 1, Message::PreCommitted(TXN));
    let commit = cluster.fire_timer(0, Timer::Answers(TXN));
    assert_eq!(commit[..3], ["TimedOut(n0.1.1)", "force Decided(n0.1.1, Commit)", DECIDED]);
}

#[test]
fn coordinator_aborts_without_all_votes() {
    let mut cluster = voted();
    cluster.deliver(0, 1, Message::Vote(TXN, true));
    let abort = cluster.fire_timer(0, Timer::Answers(TXN));
    assert_eq!(abort[..3], ["TimedOut(n0.1.1)", "write Decided(n0.1.1, Abort)", ABORTED]);
    assert_eq!(abort[3..6], decisions_to(Outcome::Abort, &[1, 2, 3]));
}

#[test]
fn participant_with_the_lowest_number_leads_the_termination() {
    let mut cluster = voted();
    let leads = cluster.fire_timer(2, Timer::Decision(TXN));
    let asked = ["n1 StateRequest(n0.1.1)", "n3 StateRequest(n0.1.1)"];
    assert_eq!(leads[..2], ["TimedOut(n0.1.1)", "Leads(n0.1.1)"]);
    assert_eq!(leads[2..], asked);
    assert_eq!(cluster.deliver(3, 2, Message::StateRequest(TXN)), ["n2 State(n0.1.1, false)"]);
    let takes_over = cluster.deliver(1, 2, Message::StateRequest(TXN));
    assert_eq!(takes_over[..2], ["n2 State(n0.1.1, false)", "Leads(n0.1.1)"]);
    cluster.deliver(2, 3, Message::State(TXN, false));
    cluster.deliver(2, 1, Message::State(TXN, false));
    assert!(cluster.nodes[2].leading.is_empty());
    assert!(cluster.fire_timer(2, Timer::Collect(TXN)).is_empty());
    assert_eq!(cluster.deliver(2, 1, Message::StateRequest(TXN)), ["n1 State(n0.1.1, false)"]);
    cluster.deliver(1, 2, Message::State(TXN, false));
    let abort = cluster.fire_timer(1, Timer::Collect(TXN));
    assert_eq!(abort[..2], ["write Decided(n0.1.1, Abort)", ABORTED], "all are uncertain");
    assert_eq!(abort[2..], decisions_to(Outcome::Abort, &[2, 3, 0]));
}

#[test]
fn leader_pre_commits_all_participants_before_it_commits() {
    let mut cluster = voted();
    precommit(&mut cluster, 3, 0);
    cluster.fire_timer(1, Timer::Decision(TXN));
    cluster.deliver(1, 2, Message::State(TXN, false));
    cluster.deliver(1, 3, Message::State(TXN, true));
    let pushes = cluster.fire_timer(1, Timer::Collect(TXN));
    assert_eq!(pushes, ["PreCommitted(n0.1.1)", "n2 PreCommit(n0.1.1)"]);
    precommit(&mut cluster, 2, 1);
    let commit = cluster.deliver(1, 2, Message::PreCommitted(TXN));
    assert_eq!(commit[..2], ["force Decided(n0.1.1, Commit)", DECIDED]);
    assert_eq!(commit[2..], decisions_to(Outcome::Commit, &[2, 3, 0]));
    assert_eq!(cluster.deliver(2, 3, Message::StateRequest(TXN))[0], "n3 State(n0.1.1, true)");
    assert_eq!(cluster.deliver(1, 3, Message::StateRequest(TXN)), decisions_to(Outcome::Commit, &[3]));
}

#[test]
fn leader_does_not_wait_for_participants_that_crash_after_answering() {
    let mut cluster = voted();
    precommit(&mut cluster, 1, 0);
    cluster.fire_timer(1, Timer::Decision(TXN));
    cluster.deliver(1, 2, Message::State(TXN, false));
    assert_eq!(cluster.fire_timer(1, Timer::Collect(TXN)), ["n2 PreCommit(n0.1.1)"]);
    assert_eq!(cluster.fire_timer(1, Timer::Collect(TXN))[..2], ["force Decided(n0.1.1, Commit)", DECIDED]);
}

#[test]
fn restarted_participant_asks_and_does_not_take_part() {
    let mut cluster = voted();
    let asks = ["force Booted", "Recovered(n0.1.1)", "n0 Query(n0.1.1)", "n2 Query(n0.1.1)", "n3 Query(n0.1.1)"];
    assert_eq!(cluster.boot(1), asks);
    assert!(cluster.deliver(1, 2, Message::StateRequest(TXN)).is_empty());
    assert!(cluster.deliver(1, 0, Message::PreCommit(TXN)).is_empty());
    assert!(cluster.fire_timer(1, Timer::Decision(TXN)).is_empty());
    assert!(cluster.deliver(2, 1, Message::Query(TXN)).is_empty(), "uncertain participants do not answer");
    cluster.deliver(3, 0, Message::Decision(TXN, Outcome::Commit));
    assert_eq!(cluster.deliver(3, 1, Message::Query(TXN)), decisions_to(Outcome::Commit, &[1]));
    let decided = cluster.deliver(1, 3, Message::Decision(TXN, Outcome::Commit));
    assert_eq!(decided, ["force Decided(n0.1.1, Commit)", DECIDED]);
}

#[test]
fn after_a_total_failure_participants_wait_for_all_nodes_and_abort() {
    let mut cluster = voted();
    (0..4).for_each(|node| drop(cluster.boot(node)));
    assert_eq!(cluster.deliver(2, 1, Message::Query(TXN)), ["n1 Recovering(n0.1.1)"]);
    assert_eq!(cluster.deliver(0, 1, Message::Query(TXN)), ["n1 Recovering(n0.1.1)"]);
    assert!(cluster.deliver(1, 2, Message::Recovering(TXN)).is_empty());
    assert!(cluster.deliver(1, 0, Message::Recovering(TXN)).is_empty());
    assert!(cluster.deliver(1, 2, Message::Recovering(TXN)).is_empty(), "n3 may have committed before it crashed");
    let abort = cluster.deliver(1, 3, Message::Recovering(TXN));
    assert_eq!(abort[..2], ["write Decided(n0.1.1, Abort)", ABORTED]);
    assert_eq!(abort[2..], decisions_to(Outcome::Abort, &[0, 2, 3]));
    let coordinator = cluster.deliver(0, 1, Message::Decision(TXN, Outcome::Abort));
    assert_eq!(coordinator[..2], ["write Decided(n0.1.1, Abort)", ABORTED]);
}

#[test]
fn coordinator_announces_the_abort_after_a_total_failure_once() {
    let mut cluster = voted();
    (0..4).for_each(|node| drop(cluster.boot(node)));
    (1..3).for_each(|node| drop(cluster.deliver(0, node, Message::Recovering(TXN))));
    let abort = cluster.deliver(0, 3, Message::Recovering(TXN));
    assert_eq!(abort[..2], ["write Decided(n0.1.1, Abort)", ABORTED]);
    assert_eq!(abort[2..], decisions_to(Outcome::Abort, &[1, 2, 3]), "the client may have been answered before");
}

#[test]
fn leader_passes_on_a_decision_from_an_answer() {
    let mut cluster = voted();
    cluster.deliver(3, 0, Message::Decision(TXN, Outcome::Commit));
    cluster.fire_timer(1, Timer::Decision(TXN));
    assert_eq!(cluster.deliver(3, 1, Message::StateRequest(TXN)), decisions_to(Outcome::Commit, &[1]));
    let learned = cluster.deliver(1, 3, Message::Decision(TXN, Outcome::Commit));
    assert_eq!(learned[..2], ["force Decided(n0.1.1, Commit)", DECIDED]);
    assert_eq!(learned[2..], decisions_to(Outcome::Commit, &[2, 3, 0]));
}

#[test]
fn non_blocking_rule_detects_a_commit_that_was_not_reported() {
    let mut cluster = voted();
    let mut rule: NonBlockingRule = cluster.new_property();
    let evaluate = |rule: &mut NonBlockingRule, cluster: &Cluster<ThreePhase>| {
        verdict_text(Property::<ThreePhase>::on_checkpoint(rule, Time::ZERO, cluster.view()))
    };
    let at = EventContext { now: Time::ZERO, node: NodeId(3), life: 1 };
    Property::<ThreePhase>::on_fact(&mut rule, at, &Fact::Voted { txn: TXN, yes: true });
    assert_eq!(evaluate(&mut rule, &cluster), "skip");
    cluster.disks[1].apply(Record::Decided(TXN, Outcome::Commit));
    let broken = "a commit while an operational node is uncertain: transaction n0.1.1, uncertain [n3]";
    assert_eq!(evaluate(&mut rule, &cluster), broken);
}

#[test]
fn commit_known_to_one_node_survives_a_total_failure() {
    let mut cluster = voted();
    cluster.deliver(3, 0, Message::Decision(TXN, Outcome::Commit));
    (0..4).for_each(|node| drop(cluster.boot(node)));
    assert_eq!(cluster.deliver(3, 1, Message::Query(TXN)), decisions_to(Outcome::Commit, &[1]));
    let learned = cluster.deliver(0, 3, Message::Decision(TXN, Outcome::Commit));
    assert_eq!(learned[..2], ["force Decided(n0.1.1, Commit)", DECIDED]);
    assert_eq!(learned.last().unwrap(), "c0#7 Done");
}

#[test]
fn participant_asked_before_its_vote_aborts() {
    let mut cluster: Cluster<ThreePhase> = Cluster::new(3);
    cluster.run_until_vote();
    cluster.vote(1);
    let abort = [ABORTED.to_owned(), "n1 Decision(n0.1.1, Abort)".to_owned()];
    assert_eq!(cluster.deliver(3, 1, Message::StateRequest(TXN)), abort);
    assert_eq!(cluster.vote(3).last().unwrap(), "n0 Vote(n0.1.1, false)");
    cluster.boot(2);
    assert_eq!(cluster.deliver(2, 1, Message::Query(TXN)), abort);
    assert_eq!(cluster.vote(2).last().unwrap(), "n0 Vote(n0.1.1, false)");
}
