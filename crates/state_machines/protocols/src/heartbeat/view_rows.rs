//! What the cluster view shows of a failure detector: whom it suspects, and whether it is right.

use super::Heartbeat;
use super::explain::state_text;
use seedstorm_base::ids::NodeId;
use seedstorm_model::view::{Cell, Row, ViewedNode};

pub(super) fn rows(it: &ViewedNode<'_, Heartbeat>) -> Vec<Row> {
    let graph = &it.config.watch_graph;
    let is_down = |peer: NodeId| it.nodes.get(peer).is_none();
    let suspects = |peer: NodeId| it.state.is_some_and(|state| state.reports_suspicion(it.config, it.node, peer));
    // The story is about what the first of these nodes believes of the last one.
    let subject = it.violation.map_or(&[][..], |violation| &violation.evidence.nodes);
    let is_marked = |peer: NodeId| (subject.first(), subject.last()) == (Some(&it.node), Some(&peer));
    let cell = |peer: NodeId| {
        let (caption, is_wrong) = if is_down(peer) {
            ("is down", !suspects(peer))
        } else if (it.is_paused)(peer) {
            // A detector cannot tell a pause from a crash, so it may suspect or trust this peer.
            ("is paused", false)
        } else {
            ("is up", suspects(peer))
        };
        Cell { caption: caption.to_owned(), is_wrong, is_marked: is_marked(peer), ..Cell::new(peer) }
    };
    let peers = || graph.watched_by(it.node).filter(|_| it.state.is_some());
    let swim = it.state.and_then(Heartbeat::swim);
    // A crash that went unnoticed for too long may be found only when the peer is up again.
    let is_notable = |peer: NodeId| is_down(peer) || is_marked(peer) && swim.is_none();
    let mut rows = vec![
        Row::new("suspects", peers().filter(|&peer| suspects(peer)).map(cell)),
        Row::new("still trusts", peers().filter(|&peer| is_notable(peer) && !suspects(peer)).map(cell)),
    ];
    // The properties of SWIM are also about incarnations, and about members that are suspect but not yet dead.
    if let Some((swim, &peer)) = swim.zip(subject.last()) {
        let view = Cell { is_marked: is_marked(peer), ..Cell::new(state_text(swim.state_of(peer))) };
        rows.push(Row::new(&format!("view of {peer}"), [view]));
    }
    rows
}
