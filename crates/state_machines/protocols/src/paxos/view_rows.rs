//! What the cluster view shows of a node that runs Paxos: its promise, what it has accepted, and its decision.

use super::{Ballot, Paxos, Proposal};
use seedstorm_model::view::{Cell, Row, ViewedNode};

/// A node that is down shows the state on its disk.
pub(super) fn rows(it: &ViewedNode<'_, Paxos>) -> Vec<Row> {
    let (acceptor, is_marked) = (it.state.map_or(*it.disk, |state| state.acceptor), it.is_in_evidence());
    let accepted = |proposal: Proposal| Cell {
        epoch: Some(proposal.ballot.round),
        is_unsynced: it.disk.accepted != Some(proposal),
        is_marked,
        ..Cell::new(format_args!("{} in {:?}", proposal.value, proposal.ballot))
    };
    let decision = it.state.and_then(|state| state.chosen);
    let attempt = it.state.and_then(|state| state.ballot.as_ref());
    let attempt = attempt.map(|own| format!("{:?}, promised by {}", own.ballot, own.promises.len()));
    vec![
        promise(acceptor.promised, it.disk.promised, is_marked),
        Row::new("accepted: value in ballot", acceptor.accepted.map(accepted).or(nothing(is_marked))),
        Row::new("decision", decision.map(|value| Cell { is_final: true, is_marked, ..Cell::new(value) })),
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
