//! What the cluster view shows of a node that runs Raft: its term, its vote and its log.

use super::{Index, Log, LogEntry, RaftNode};
use crate::log_window::log_window;
use seedstorm_base::ids::NodeId;
use seedstorm_model::property::ClusterView;
use seedstorm_model::view::{Cell, Row, ViewedNode};

const ENTRIES_SHOWN: u64 = 9;

/// `vote` is the one in the node's memory, if that is known. A node that is down shows the state on its disk.
pub(super) fn rows<P: RaftNode>(it: &ViewedNode<'_, P>, vote: Option<Option<NodeId>>) -> Vec<Row> {
    let (memory, disk) = (it.state.map(P::raft), P::raft_disk(it.disk));
    let term = memory.as_ref().map_or(disk.hard.term, |raft| raft.term);
    let commit = memory.as_ref().map(|raft| raft.commit);
    let vote_on_disk = disk.hard.vote.filter(|_| disk.hard.term == term);
    let (log, violated) = (log_of(it.nodes, it.node), violated_index(it));
    let is_marked = violated.is_none() && it.is_in_evidence();
    let term = Cell { epoch: Some(term), is_unsynced: disk.hard.term != term, is_marked, ..Cell::new(term) };
    let vote = vote.unwrap_or(vote_on_disk);
    let vote = vote.map(|node| Cell { is_unsynced: vote != vote_on_disk, is_marked, ..Cell::new(node) });
    let entry = |index: Index| {
        let cell = match log.entry(index).map(LogEntry::term) {
            Some(term) => Cell {
                epoch: Some(term),
                is_final: commit.is_some_and(|commit| index <= commit),
                is_unsynced: disk.log.term_at(index) != Some(term) && index > disk.snapshot_end().index,
                ..Cell::new(term)
            },
            // A snapshot has replaced it.
            None if index <= log.start().index => Cell { is_final: true, ..Cell::new("S") },
            None => Cell::default(),
        };
        Cell { caption: index.to_string(), is_marked: violated == Some(index), ..cell }
    };
    let longest = (0..it.nodes.count()).map(|node| log_of(it.nodes, NodeId(node)).last().index).max();
    vec![
        Row::new("term", [term]),
        Row::new("vote", vote),
        Row::new("commit", commit.map(Cell::new)),
        Row::value("last", log.last().index),
        Row::new(
            "log: terms; S is in a snapshot",
            log_window(longest.unwrap_or(0), violated, ENTRIES_SHOWN).map(entry),
        ),
    ]
}

/// The log in a node's memory, or on its disk while it is down.
pub(super) fn log_of<P: RaftNode>(nodes: ClusterView<'_, P>, node: NodeId) -> &Log<P::Entry> {
    nodes.get(node).map_or(P::raft_disk(nodes.disk(node)).log, |view| view.state.raft().log)
}

/// The index that the evidence names, alone or as the last number of a position.
fn violated_index<P: RaftNode>(it: &ViewedNode<'_, P>) -> Option<Index> {
    let value = ["index", "snapshot", "entry", "committed_before"].into_iter().find_map(|name| it.evidence(name))?;
    value.split(' ').rev().find_map(|word| word.parse().ok())
}
