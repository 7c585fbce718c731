//! **Leader append-only**: a leader never overwrites or drops entries of its log (Figure 3, section 5.3;
//! `LeaderAppendOnly`).
//!
//! The check is that the former last entry is still there. Then the entries before it are also there: a log is
//! truncated and extended only at its end, and by log matching an entry that reappears with the same index and term is
//! the same entry. If an entry in the middle of a log were replaced, log matching would detect it, but only when the
//! phase changes.

use crate::raft::{Position, RaftNode, RaftView, Term};
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, NodeView, Property};

/// The invariant; see the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct LeaderAppendOnly {
    /// For each leader: its term, and the end of its log.
    leading: Vec<Option<(Term, Position)>>,
}

impl<P: RaftNode> Property<P> for LeaderAppendOnly {
    const NAME: &'static str = "leader_append_only";
    const ABOUT: &'static str = "a leader never overwrites or drops entries of its own log";

    fn new(_config: &P::Config, layout: &ClusterLayout) -> Self {
        Self { leading: vec![None; layout.len() as usize] }
    }

    #[inline(always)]
    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, P>) -> Evaluation {
        let RaftView { term, is_leader, log, .. } = view.state.raft();
        let leading = &mut self.leading[at.node.index()];
        if !is_leader {
            *leading = None;
            return Evaluation::Skip;
        }
        let last = log.last();
        match leading.replace((term, last)) {
            Some((then, end)) if then == term && !log.agrees(end) => {
                let evidence = Evidence::new("a leader dropped or overwrote an entry").node(at.node);
                evidence.value("entry", end).value("end", last).value("term", term).into()
            }
            Some((then, end)) if then == term && last != end => Evaluation::Held,
            _ => Evaluation::Skip,
        }
    }
}
