//! What the cluster view shows of a node that runs Multi-Paxos: its promise and its log.

use super::{Command, MultiPaxos, Slot};
use crate::log_window::log_window;
use crate::paxos::view_rows::promise;
use crate::replicated::StateMachine;
use seedstorm_base::ids::NodeId;
use seedstorm_model::view::{Cell, Row, ViewedNode};

const SLOTS_SHOWN: u64 = 6;

/// A node that is down shows the state on its disk.
pub(super) fn rows<M: StateMachine>(it: &ViewedNode<'_, MultiPaxos<M>>) -> Vec<Row> {
    let log_of = |node| it.nodes.get(node).map_or(&it.nodes.disk(node).log, |view| &view.state.log);
    let (disk, log) = (it.disk, log_of(it.node));
    let (promised, decided) = it.state.map_or((disk.promised, disk.decided), |state| (state.promised, state.decided));
    let violated: Option<Slot> = it.evidence("slot").or(it.evidence("index")).and_then(|slot| slot.parse().ok());
    let entry = |slot: Slot| {
        let cell = log.get(slot).map_or_else(Cell::default, |accepted| {
            let command = match &*accepted.command {
                Command::Noop => "no-op".to_owned(),
                Command::Client(id, _) => id.to_string(),
            };
            // A command that was only learned has no ballot.
            let ballot = Some(accepted.ballot).filter(|ballot| ballot.round > 0);
            Cell {
                epoch: ballot.map(|ballot| ballot.round),
                is_final: slot <= decided,
                is_unsynced: disk.log.get(slot) != Some(accepted),
                ..Cell::new(ballot.map_or(format!("{command}\nlearned"), |ballot| format!("{command}\n{ballot:?}")))
            }
        });
        Cell { caption: slot.to_string(), is_marked: violated == Some(slot), ..cell }
    };
    let longest = (0..it.nodes.count()).map(|node| log_of(NodeId(node)).last()).max();
    let marks_promise = matches!(it.violated_here(), Some("ballots_monotone" | "accepts_current_ballot"));
    vec![
        promise(promised, disk.promised, marks_promise),
        Row::new("decided", [Cell { is_marked: it.violated_here() == Some("replicas_equal"), ..Cell::new(decided) }]),
        Row::value("last", log.last()),
        Row::new("log: requests and ballots", log_window(longest.unwrap_or(0), violated, SLOTS_SHOWN).map(entry)),
    ]
}
