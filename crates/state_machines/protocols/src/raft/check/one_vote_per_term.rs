//! **One vote per term**: a node votes for at most one candidate in a term, even across restarts (section 5.2; thesis
//! section 3.8; the lemma that `votedFor` changes at most once per term).
//!
//! Votes are read from the reports, which are sent after the sync, and from the synced disk. A vote that was lost in a
//! crash before it was synced was never sent, and does not count. A node that lost its disk is excused; other
//! invariants report the consequences.

use crate::raft::{AsRaftFact, Fact, HardState, RaftNode, Term};
use seedstorm_base::vec_map::VecMap;
use seedstorm_model::property::{
    ClusterLayout, Evaluation, EventContext, Evidence, NodeId, NodeView, Property, Time, WorldEvent,
};

/// The invariant; see the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct OneVotePerTerm {
    votes: Vec<VecMap<Term, NodeId>>,
    disks: Vec<HardState>,
}

impl OneVotePerTerm {
    fn record_vote(&mut self, node: NodeId, term: Term, candidate: NodeId) -> Evaluation {
        let first = *self.votes[node.index()].or_insert(term, candidate);
        if first == candidate {
            return Evaluation::Held;
        }
        let evidence = Evidence::new("one node voted for two candidates in a term").node(node);
        evidence.value("term", term).value("first", first).value("second", candidate).into()
    }
}

impl<P: RaftNode> Property<P> for OneVotePerTerm {
    const NAME: &'static str = "one_vote_per_term";
    const ABOUT: &'static str = "a node votes for at most one candidate in a term, even across restarts";

    fn new(_config: &P::Config, layout: &ClusterLayout) -> Self {
        let nodes = layout.len() as usize;
        Self { votes: vec![VecMap::new(); nodes], disks: vec![HardState::default(); nodes] }
    }

    fn on_fact(&mut self, at: EventContext, fact: &P::Fact) -> Evaluation {
        match fact.as_raft() {
            Some(&Fact::Voted { term, candidate }) => self.record_vote(at.node, term, candidate),
            _ => Evaluation::Skip,
        }
    }

    #[inline(always)]
    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, P>) -> Evaluation {
        let hard = P::raft_disk(view.disk).hard;
        if hard == self.disks[at.node.index()] {
            return Evaluation::Skip;
        }
        self.disks[at.node.index()] = hard;
        hard.vote.map_or(Evaluation::Skip, |candidate| self.record_vote(at.node, hard.term, candidate))
    }

    fn on_world_event(&mut self, _now: Time, event: &WorldEvent) -> Evaluation {
        if let WorldEvent::Crash { node, lost_disk: true } = *event {
            self.votes[node.index()].clear();
        }
        Evaluation::Skip
    }
}
