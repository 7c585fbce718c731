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
    let property = it.violated_here();
    let is_election = matches!(property, Some("one_vote_per_term" | "elected_by_quorum" | "election_safety"));
    // A number that went back or is out of order is marked if the evidence has it under one of these names.
    let number = |value: u64, names: &[&str]| {
        let is_named = names.iter().any(|name| it.evidence(name) == Some(&value.to_string()));
        Cell { is_marked: property == Some("monotone_terms") && is_named, ..Cell::new(value) }
    };
    let mut term = Cell { epoch: Some(term), is_unsynced: disk.hard.term != term, ..number(term, &["to", "term"]) };
    term.is_marked |= is_election;
    let mut commit_cell = commit.map(|commit| number(commit, &["to", "committed"]));
    commit_cell.iter_mut().for_each(|cell| cell.is_marked |= property == Some("replicas_equal"));
    let vote = vote.unwrap_or(vote_on_disk);
    let vote = vote.map(|node| Cell { is_unsynced: vote != vote_on_disk, is_marked: is_election, ..Cell::new(node) });
    // These are violated by entries that may have equal terms.
    let compares_entries =
        it.violation.is_some_and(|it| matches!(&*it.property, "log_matching" | "state_machine_safety"));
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
        let is_marked = violated == Some(index);
        let caption = match log.entry(index).filter(|_| is_marked && compares_entries) {
            Some(entry) => {
                format!("{index}: {}", entry.command().id().map_or("none".into(), |id| id.to_string()))
            }
            None => index.to_string(),
        };
        Cell { caption, is_marked, ..cell }
    };
    let longest = (0..it.nodes.count()).map(|node| log_of(it.nodes, NodeId(node)).last().index).max();
    vec![
        Row::new("term", [term]),
        Row::new("vote", vote),
        Row::new("commit", commit_cell),
        Row::new("last", [number(log.last().index, &["last"])]),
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
    let value =
        ["index", "snapshot", "entry", "committed_before", "end"].into_iter().find_map(|name| it.evidence(name))?;
    value.split(' ').rev().find_map(|word| word.parse().ok())
}
