//! **Monotone terms**: the basic lemmas of the proof (thesis, appendix B; etcd's `LogInv` family). A node's term never
//! decreases, even across restarts. No entry has a later term than its node. Terms never decrease along a log. Applied
//! entries are committed, committed entries are in the log, and neither index goes back before a restart.

use std::ops::Range;

use super::Reader;
use crate::raft::{Index, Log, LogEntry, RaftNode, RaftView, Term};
use seedstorm_model::property::{
    ClusterLayout, Evaluation, EventContext, Evidence, NodeView, Property, Time, WorldEvent,
};

/// The invariant; see the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct MonotoneTerms {
    nodes: Vec<LastSeen>,
}

/// What was last seen of a node.
#[derive(Clone, Copy, Debug, Default, Hash)]
struct LastSeen {
    life: u32,
    term: Term,
    lasting_term: Term,
    commit: Index,
    applied: Index,
    reader: Reader,
}

impl<P: RaftNode> Property<P> for MonotoneTerms {
    const NAME: &'static str = "monotone_terms";
    const ABOUT: &'static str =
        "terms, commit indices and applied indices never decrease, nor do the terms along a log";

    fn new(_config: &P::Config, layout: &ClusterLayout) -> Self {
        Self { nodes: vec![LastSeen::default(); layout.len() as usize] }
    }

    #[inline(always)]
    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, P>) -> Evaluation {
        let known = &mut self.nodes[at.node.index()];
        if known.life != at.life {
            *known = LastSeen { life: at.life, term: known.lasting_term, commit: 0, applied: 0, ..*known };
        }
        let evaluation = known.check_node(view);
        let RaftView { term, commit, applied, .. } = view.state.raft();
        (known.term, known.commit, known.applied) = (term, commit, applied);
        known.lasting_term = view.state.lasting_term(view.disk);
        evaluation
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        if let WorldEvent::Crash { node, lost_disk: true } = *event {
            self.nodes[node.index()] = LastSeen::default();
        }
        Evaluation::Skip
    }
}

impl LastSeen {
    #[inline(always)]
    fn check_node<P: RaftNode>(&mut self, view: NodeView<'_, P>) -> Evaluation {
        let RaftView { term, log, commit, applied, .. } = view.state.raft();
        let last = log.last();
        let broken = |kind: &str| Evidence::new(kind).node(view.node);
        if term < self.term {
            return broken("a term went back").value("from", self.term).value("to", term).into();
        }
        if last.term > term {
            let evidence = broken("an entry has a later term than its node");
            return evidence.value("entry", last).value("term", term).into();
        }
        if applied > commit || commit > last.index {
            let evidence = broken("applied, committed and last entry out of order").value("applied", applied);
            return evidence.value("committed", commit).value("last", last.index).into();
        }
        if commit < self.commit {
            return broken("a commit index went back").value("from", self.commit).value("to", commit).into();
        }
        if applied < self.applied {
            return broken("an applied index went back").value("from", self.applied).value("to", applied).into();
        }
        let new = self.reader.advance(log, commit);
        match first_decrease(log, new.clone()) {
            Some(index) => broken("terms decrease along a log").value("index", index).into(),
            None if !new.is_empty() || term > self.term => Evaluation::Held,
            None => Evaluation::Skip,
        }
    }
}

/// The first of these entries that has an earlier term than its predecessor.
#[inline(always)]
fn first_decrease(log: &Log<impl LogEntry>, indices: Range<Index>) -> Option<Index> {
    if indices.is_empty() {
        return None;
    }
    let mut before = log.term_at(indices.start - 1).unwrap_or(0);
    let mut terms = log.slice(indices.start, usize::MAX).iter().map(LogEntry::term);
    let place = terms.position(|term| term < std::mem::replace(&mut before, term))?;
    Some(indices.start + place as u64)
}
