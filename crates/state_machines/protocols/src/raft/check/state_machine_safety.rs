//! **State machine safety**: no two nodes ever apply different entries at the same index (Figure 3, section 5.4.3;
//! `StateMachineSafety`, in etcd `LogInv`).
//!
//! Entries are compared by term and operation id, because the content of an operation never changes under its id. Log
//! matching compares whole contents. A log that begins after a snapshot must continue the entries that were applied.

use crate::raft::{LogEntry, Position, RaftNode, RaftView, Term};
use crate::replicated::check::FirstApplied;
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, NodeView, OpId, Property};

/// The invariant; see the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct StateMachineSafety {
    applied: FirstApplied<(Term, Option<OpId>)>,
    /// Where each node's log began after its last turn.
    starts: Vec<Position>,
}

impl<P: RaftNode> Property<P> for StateMachineSafety {
    const NAME: &'static str = "state_machine_safety";
    const ABOUT: &'static str = "no two nodes apply different entries at the same index";

    fn new(_config: &P::Config, layout: &ClusterLayout) -> Self {
        Self { applied: FirstApplied::new(layout), starts: vec![Position::default(); layout.len() as usize] }
    }

    #[inline(always)]
    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, P>) -> Evaluation {
        let RaftView { log, applied, .. } = view.state.raft();
        let entry_id = |index| log.entry(index).map(|entry| (entry.term(), entry.command().id()));
        let start = log.start();
        if std::mem::replace(&mut self.starts[at.node.index()], start) != start
            && let Some((term, _)) = self.applied.first_at(start.index)
            && term != start.term
        {
            let evidence = Evidence::new("a log continues after an entry that was not applied").node(at.node);
            return evidence.value("entry", start).value("applied in term", term).into();
        }
        self.applied.check(at, start.index, applied, entry_id)
    }
}
