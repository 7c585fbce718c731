//! What the cluster view shows of a failure detector: whom it suspects, and whether it is right.

use super::Heartbeat;
use seedstorm_base::ids::NodeId;
use seedstorm_model::view::{Cell, Row, ViewedNode};

pub(super) fn rows(it: &ViewedNode<'_, Heartbeat>) -> Vec<Row> {
    let graph = &it.config.watch_graph;
    let is_down = |peer: NodeId| it.nodes.get(peer).is_none();
    let suspects = |peer: NodeId| it.state.is_some_and(|state| state.suspects(graph, it.node, peer));
    let is_named = |peer: NodeId| it.violation.is_some_and(|violation| violation.evidence.nodes.contains(&peer));
    let cell = |peer: NodeId| Cell {
        caption: if is_down(peer) { "is down" } else { "is up" }.to_owned(),
        is_wrong: suspects(peer) != is_down(peer),
        is_marked: it.is_in_evidence() && is_named(peer),
        ..Cell::new(peer)
    };
    let peers = || graph.watched_by(it.node).filter(|_| it.state.is_some());
    vec![
        Row::new("suspects", peers().filter(|&peer| suspects(peer)).map(cell)),
        Row::new("still trusts", peers().filter(|&peer| is_down(peer) && !suspects(peer)).map(cell)),
    ]
}
