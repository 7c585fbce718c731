//! **Consistent view**: what an adapter shows of a node makes sense in itself. If it does not, the adapter is wrong,
//! and nothing that the other invariants say can be relied on.
//!
//! Our own Raft needs no adapter, and is not checked for this.

use std::fmt::Debug;

use crate::raft::{RaftNode, RaftView};
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, NodeView, Property};

/// See the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct ConsistentView;

/// The first contradiction: the field of [`RaftView`] that is wrong, what it shows, and why that cannot be.
fn contradiction<P: RaftNode>(view: NodeView<'_, P>) -> Option<(&'static str, String, String)> {
    let RaftView { term, is_leader, log, commit, applied, members } = view.state.raft();
    let [start, end, covered] = [log.start(), log.last(), P::raft_disk(view.disk).snapshot_end()];
    let wrong = |field, shown: &dyn Debug, why: String| Some((field, format!("{shown:?}"), why));
    if let Some(half) = [start, end].into_iter().find(|at| (at.index == 0) != (at.term == 0)) {
        return wrong(
            "log",
            &half,
            "entries and terms count from 1, and only a log without entries ends at 0".to_owned(),
        );
    }
    if is_leader && term == 0 {
        return wrong("term", &0, "the node leads, and the first term is 1".to_owned());
    }
    if applied < start.index {
        return wrong("applied", &applied, format!("the log begins after {start:?}"));
    }
    if applied < covered.index {
        return wrong("applied", &applied, format!("the snapshot on the disk covers everything up to {covered:?}"));
    }
    if !(applied..=end.index).contains(&commit) {
        return wrong(
            "commit",
            &commit,
            format!("entries are applied up to {applied}, and the last one is {}", end.index),
        );
    }
    if members.current().voters.is_empty() {
        return wrong("members", &members.current(), "there are always nodes that vote".to_owned());
    }
    None
}

impl<P: RaftNode> Property<P> for ConsistentView {
    const NAME: &'static str = "consistent_view";
    const ABOUT: &'static str = "the state that the adapter reports for a node is self-consistent";

    fn new(_config: &P::Config, _layout: &ClusterLayout) -> Self {
        Self
    }

    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, P>) -> Evaluation {
        match contradiction(view) {
            Some((field, shown, why)) => Evidence::new("a mistake of the adapter, not of the protocol")
                .node(at.node)
                .text("field", field.to_owned())
                .text("shows", shown)
                .text("although", why)
                .into(),
            None => Evaluation::Held,
        }
    }
}
