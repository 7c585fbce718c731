//! **Log matching**: if two logs have an entry with the same index and term, they are identical up to that entry
//! (Figure 3, section 5.3; `LogMatching`, in etcd `LogMatchingInv`).
//!
//! The invariant covers all logs that ever existed. One table therefore stores a hash for every (index, term) ever
//! seen. The hash is chained over the whole log up to that entry, and each node's new entries are compared with it.

use std::collections::BTreeMap;

use super::Reader;
use crate::raft::{Index, Log, LogEntry, Position, RaftNode, RaftView, Term};
use seedstorm_base::rng::content_hash;
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Evaluation, EventContext, Evidence, NodeId, NodeView, Property, Time, WorldEvent,
};

/// The invariant; see the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct LogMatching {
    /// By index: the last term seen there, and the hash.
    latest: Vec<(Term, u64)>,
    /// The hashes of all other terms.
    others: BTreeMap<(Index, Term), u64>,
    readers: Vec<Reader>,
    /// Set when the phase changes: the next checkpoint reads all logs again.
    is_full_check_due: bool,
}

impl LogMatching {
    #[inline]
    fn known_hash(&self, position: Position) -> Option<u64> {
        match self.latest.get(position.index.checked_sub(1)? as usize) {
            Some(&(term, hash)) if term == position.term => Some(hash),
            _ => self.others.get(&(position.index, position.term)).copied(),
        }
    }

    /// The index at which to start in order to check all entries from `from` on, and the hash of the log before it. If
    /// the log begins after an unseen prefix, this is after the first entry whose hash is known; `None` if there is
    /// none.
    fn start_of_check(&self, log: &Log<impl LogEntry>, from: Index) -> Option<(u64, Index)> {
        let hash = |before: Index| if before == 0 { Some(0) } else { self.known_hash(log.position(before)?) };
        let start = log.start().index;
        let known = |before: Index| hash(before).map(|hash| (hash, before + 1));
        known(from - 1).or_else(|| known(start)).or_else(|| (start + 1..=log.last().index).find_map(known))
    }

    fn check_entries(&mut self, node: NodeId, log: &Log<impl LogEntry>, from: Index) -> Evaluation {
        if from > log.last().index {
            return Evaluation::Skip;
        }
        let Some((mut hash, from)) = self.start_of_check(log, from) else { return Evaluation::Skip };
        for (index, entry) in (from..).zip(log.slice(from, usize::MAX)) {
            hash = content_hash(&(hash, entry.term(), entry.content_hash()));
            if !self.record_hash(Position { term: entry.term(), index }, hash) {
                let evidence = Evidence::new("two logs differ up to an entry of the same index and term").node(node);
                return evidence.value("index", index).value("term", entry.term()).into();
            }
        }
        Evaluation::Held
    }

    /// Stores the hash up to a position. Returns `false` if it differs from the known one.
    #[inline]
    fn record_hash(&mut self, position: Position, hash: u64) -> bool {
        if let Some(known) = self.known_hash(position) {
            return known == hash;
        }
        let place = position.index as usize - 1;
        if self.latest.len() <= place {
            self.latest.resize(place + 1, (0, 0));
        }
        let (term, older) = std::mem::replace(&mut self.latest[place], (position.term, hash));
        if term != 0 {
            self.others.insert((position.index, term), older);
        }
        true
    }
}

impl<P: RaftNode> Property<P> for LogMatching {
    const NAME: &'static str = "log_matching";
    const ABOUT: &'static str = "logs with an entry of the same index and term are identical up to that entry";

    fn new(_config: &P::Config, layout: &ClusterLayout) -> Self {
        let readers = vec![Reader::default(); layout.len() as usize];
        Self { latest: Vec::new(), others: BTreeMap::new(), readers, is_full_check_due: false }
    }

    #[inline(always)]
    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, P>) -> Evaluation {
        let RaftView { log, commit, .. } = view.state.raft();
        let new = self.readers[at.node.index()].advance(log, commit);
        if new.is_empty() { Evaluation::Skip } else { self.check_entries(at.node, log, new.start) }
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        self.is_full_check_due |= matches!(event, WorldEvent::Phase(_));
        Evaluation::Skip
    }

    fn on_checkpoint(&mut self, _now: Time, nodes: ClusterView<'_, P>) -> Evaluation {
        if !std::mem::take(&mut self.is_full_check_due) {
            return Evaluation::Skip;
        }
        let views = nodes.up_nodes().filter(|view| !view.mid_turn);
        let mut evaluations = views.map(|view| {
            let log = view.state.raft().log;
            self.check_entries(view.node, log, log.start().index + 1)
        });
        evaluations.find(|evaluation| matches!(evaluation, Evaluation::Broken(_))).unwrap_or(Evaluation::Skip)
    }
}
