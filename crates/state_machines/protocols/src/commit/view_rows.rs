//! What the cluster view shows of a node in two- or three-phase commit: its part in the transaction that matters.

use super::explain::verb;
use super::{CommitNode, Log, Outcome, Stage, Txn};
use seedstorm_base::ids::NodeId;
use seedstorm_model::view::{Cell, Row, ViewedNode};

/// A node that is down shows the state on its disk. Only three-phase commit can have `pre_committed` a transaction.
pub(crate) fn rows<P: CommitNode>(it: &ViewedNode<'_, P>, pre_committed: fn(&P, Txn) -> bool) -> Vec<Row> {
    let Some(txn) = named(it).or_else(|| current(it)) else { return Vec::new() };
    let log = it.state.map_or(it.disk, P::log);
    // If the violation names no transaction, it can only be about the nodes that have not finished this one.
    let is_marked = it.is_in_evidence() && (named(it).is_some() || it.state.and_then(P::unfinished) == Some(txn));
    let marks_vote = it.violated_here() == Some("commit_needs_all_yes");
    let ongoing = it.state.and_then(|state| state.coordinator_state().ongoing.get(&txn));
    let participant = it.state.map(P::participant_state);
    let has_dropped = log.given_up.contains(&txn) || participant.is_some_and(|it| it.has_dropped(txn));
    let voted_yes = |log: &Log| log.prepared.contains_key(&txn) || log.outcomes.contains_key(&txn);
    let vote = match it.node != txn.coordinator && voted_yes(log) {
        true => Some(Cell { is_unsynced: !voted_yes(it.disk), is_marked: marks_vote, ..Cell::new("yes") }),
        false => has_dropped.then(|| Cell { is_marked: marks_vote, ..Cell::new("no, or gave up") }),
    };
    let logged = |log: &Log| log.outcome(txn).or(log.given_up.contains(&txn).then_some(Outcome::Abort));
    let announced = ongoing.filter(|it| it.stage == Stage::Committing).map(|_| Outcome::Commit);
    let outcome = logged(log).or(announced).or(has_dropped.then_some(Outcome::Abort));
    let decision = outcome.map(|it_is| Cell {
        is_final: true,
        is_unsynced: logged(it.disk) != outcome,
        is_marked,
        ..Cell::new(verb(it_is))
    });
    let state = match ongoing.map(|it| it.stage) {
        Some(Stage::Working) => "waits for the work",
        Some(Stage::Voting) => "waits for votes",
        Some(Stage::PreCommitting) => "sends pre-commit",
        Some(Stage::Committing) => "sends commit",
        Some(Stage::Recovering) => "asks for the outcome",
        None if outcome.is_some() => "finished",
        None if it.state.is_some_and(|state| pre_committed(state, txn)) => "pre-committed",
        None if log.prepared.contains_key(&txn) => "uncertain",
        None if participant.is_some_and(|it| it.active.contains_key(&txn)) => "has done its work",
        None => "has no record",
    };
    let locks = participant.into_iter().flat_map(|it| &it.locks).filter(|&(_, &holder)| holder == txn);
    let mut locks: Vec<Cell> = locks.map(|(account, _)| Cell::new(account)).collect();
    if let Some(account) = it.evidence("account").filter(|_| is_marked) {
        match locks.iter_mut().find(|lock| lock.text == account) {
            Some(lock) => lock.is_marked = true,
            None => locks.push(Cell { caption: account.to_owned(), is_marked, ..Cell::default() }),
        }
    }
    vec![
        Row::value("transaction", txn),
        Row::new("state", [Cell { is_marked: is_marked && outcome.is_none(), ..Cell::new(state) }]),
        Row::new("vote", vote),
        Row::new("decision", decision),
        Row::new("locks", locks),
    ]
}

/// The transaction that the evidence names, in the form `n0.1.7`.
fn named<P: CommitNode>(it: &ViewedNode<'_, P>) -> Option<Txn> {
    let name = it.evidence("transaction").or(it.evidence("then"))?;
    let mut numbers = name.strip_prefix('n')?.split('.').map(|number| number.parse().ok());
    Some(Txn { coordinator: NodeId(numbers.next()??), life: numbers.next()??, n: numbers.next()?? })
}

/// The oldest transaction that some node has not finished, or else the latest one.
fn current<P: CommitNode>(it: &ViewedNode<'_, P>) -> Option<Txn> {
    let up = || it.nodes.up_nodes().map(|view| view.state);
    up().filter_map(P::unfinished).min().or_else(|| up().filter_map(|state| state.log().last).max())
}
