//! **Leader completeness**: an entry committed in a term is in the log of every leader of a later term (Figure 3,
//! section 5.4; `LeaderCompleteness`, in etcd `LeaderCompletenessInv`).
//!
//! "Committed in a term" means reported as committed by the leader of that term. The report may be late: a deposed
//! leader may still learn that a majority had the entry before the next leader was elected. The check therefore stores,
//! for every leader, its log at the end of the turn in which it was elected, and compares each report with all later
//! leaders, even former ones. (A leader that crashed in that very turn never led, and is not checked.) By log matching,
//! the last committed entry stands for all entries before it.

use crate::raft::{AsRaftFact, Fact, Log, LogEntry, Position, RaftNode, RaftView, Term};
use seedstorm_base::vec_map::VecMap;
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, NodeId, NodeView, Property};

/// The invariant; see the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct LeaderCompleteness {
    /// By term, ascending: the last entry committed in this term or an earlier one.
    committed: Vec<(Term, Position)>,
    /// For each node, the last term in which it was seen to lead, and the last term in which it was checked as leader.
    led: Vec<(Term, Term)>,
    /// By term, ascending: the elected leader, and the end of its log.
    elected: Vec<(Term, NodeId, Position)>,
    runs: LeaderLogs,
}

/// The logs of all leaders, as runs of entries of one term. A run is identified by its last position: logs with the
/// same entry there do not differ before it.
#[derive(Clone, Debug, Default, Hash)]
struct LeaderLogs {
    /// The end of each run, with the end of the previous run.
    before: VecMap<Position, Position>,
}

impl LeaderLogs {
    fn add(&mut self, log: &Log<impl LogEntry>) {
        let mut end = log.last();
        while end.index > log.start().index && !self.before.contains_key(&end) {
            let before = log.last_up_to(end.index, end.term.saturating_sub(1));
            self.before.insert(end, before);
            end = before;
        }
    }

    /// Whether the log that ended at `end` had this entry. Its compacted entries were committed.
    fn contained(&self, mut end: Position, entry: Position) -> bool {
        if entry.index > end.index {
            return false;
        }
        while let Some(&before) = self.before.get(&end) {
            if before.index < entry.index || before.index >= end.index {
                return end.term == entry.term;
            }
            end = before;
        }
        end.index > entry.index || end == entry
    }
}

impl LeaderCompleteness {
    fn record_commit(&mut self, term: Term, upto: Position) {
        let place = self.committed.partition_point(|&(other, _)| other < term);
        if self.committed.get(place).is_none_or(|&(other, _)| other != term) {
            let before = place.checked_sub(1).map_or(Position::default(), |place| self.committed[place].1);
            self.committed.insert(place, (term, before));
        }
        for (_, furthest) in &mut self.committed[place..] {
            if furthest.index < upto.index {
                *furthest = upto;
            }
        }
    }

    #[cold]
    fn record_leader(&mut self, term: Term, node: NodeId, log: &Log<impl LogEntry>) {
        self.runs.add(log);
        let place = self.elected.partition_point(|&(other, ..)| other <= term);
        self.elected.insert(place, (term, node, log.last()));
    }

    /// Checks that every leader elected after `committed_in` had the entry.
    fn check_later_leaders(&self, committed_in: Term, entry: Position) -> Evaluation {
        let mut evaluation = Evaluation::Skip;
        for &(term, node, end) in self.elected.iter().rev().take_while(|&&(term, ..)| term > committed_in) {
            if !self.runs.contained(end, entry) {
                return missing_entry(node, term, entry, committed_in);
            }
            evaluation = Evaluation::Held;
        }
        evaluation
    }

    /// The last entry committed in this term or an earlier one, with the term in which it was committed.
    #[inline]
    fn last_committed(&self, term: Term) -> Option<(Term, Position)> {
        match self.committed.last() {
            Some(&last) if last.0 <= term => Some(last),
            _ => {
                let place = self.committed.partition_point(|&(other, _)| other <= term);
                place.checked_sub(1).map(|place| self.committed[place])
            }
        }
    }
}

fn missing_entry(leader: NodeId, term: Term, entry: Position, committed_in: Term) -> Evaluation {
    let evidence = Evidence::new("a leader lacks a committed entry").node(leader).value("term", term);
    evidence.value("entry", entry).value("committed_in", committed_in).into()
}

impl<P: RaftNode> Property<P> for LeaderCompleteness {
    const NAME: &'static str = "leader_completeness";
    const ABOUT: &'static str = "an entry committed in a term is in the log of every later leader";

    fn new(_config: &P::Config, layout: &ClusterLayout) -> Self {
        let led = vec![(0, 0); layout.len() as usize];
        Self { committed: Vec::new(), led, elected: Vec::new(), runs: LeaderLogs::default() }
    }

    fn on_fact(&mut self, _at: EventContext, fact: &P::Fact) -> Evaluation {
        if let Some(&Fact::Committed { term, upto }) = fact.as_raft() {
            self.record_commit(term, upto);
            return self.check_later_leaders(term, upto);
        }
        Evaluation::Skip
    }

    #[inline(always)]
    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, P>) -> Evaluation {
        let RaftView { term, is_leader, log, .. } = view.state.raft();
        if !is_leader {
            return Evaluation::Skip;
        }
        if std::mem::replace(&mut self.led[at.node.index()].0, term) != term {
            self.record_leader(term, at.node, log);
        }
        let Some((committed_in, entry)) = self.last_committed(term) else { return Evaluation::Skip };
        if !log.agrees(entry) {
            return missing_entry(at.node, term, entry, committed_in);
        }
        let new = std::mem::replace(&mut self.led[at.node.index()].1, term) != term;
        if new { Evaluation::Held } else { Evaluation::Skip }
    }
}
