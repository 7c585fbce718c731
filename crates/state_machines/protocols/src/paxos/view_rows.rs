//! What the cluster view shows of a node that runs Paxos: its promise, what it has accepted, and its decision.

use super::{Ballot, Paxos, Proposal};
use seedstorm_model::view::{Cell, Row, ViewedNode};

/// A node that is down shows the state on its disk.
pub(super) fn rows(it: &ViewedNode<'_, Paxos>) -> Vec<Row> {
    let acceptor = it.state.map_or(*it.disk, |state| state.acceptor);
    let decision = it.state.and_then(|state| state.chosen);
    let (marks_promise, marks_accepted, marks_decision) = match it.violated_here() {
        Some("ballots_monotone") => (true, it.evidence("accepted").is_some(), false),
        Some("p2c") => (false, true, false),
        Some("nontriviality") => (false, decision.is_none(), decision.is_some()),
        Some("no_false_learning" | "agreement") => (false, false, true),
        _ => (false, false, false),
    };
    let accepted = |proposal: Proposal| Cell {
        epoch: Some(proposal.ballot.round),
        is_unsynced: it.disk.accepted != Some(proposal),
        is_marked: marks_accepted,
        ..Cell::new(format_args!("{} in {:?}", proposal.value, proposal.ballot))
    };
    let decision = decision.map(|value| Cell { is_final: true, is_marked: marks_decision, ..Cell::new(value) });
    let attempt = it.state.and_then(|state| state.ballot.as_ref());
    let attempt = attempt.map(|own| format!("{:?}, promised by {}", own.ballot, own.promises.len()));
    vec![
        promise(acceptor.promised, it.disk.promised, marks_promise),
        Row::new("accepted: value in ballot", acceptor.accepted.map(accepted).or(nothing(marks_accepted))),
        Row::new("decision", decision.or(nothing(marks_decision))),
        Row::new("own ballot", attempt.map(Cell::new)),
    ]
}

/// The row of the ballot that a node has promised, if it has.
pub(crate) fn promise(ballot: Ballot, on_disk: Ballot, is_marked: bool) -> Row {
    let text = format!("{ballot:?}");
    let cell = Cell { text, epoch: Some(ballot.round), is_unsynced: ballot != on_disk, is_marked, ..Cell::default() };
    Row::new("promised: round.node", (ballot != Ballot::default()).then_some(cell).or(nothing(is_marked)))
}

/// A violation marks a missing value too, because the node may have forgotten it.
fn nothing(is_marked: bool) -> Option<Cell> {
    is_marked.then(|| Cell { is_marked, ..Cell::default() })
}
