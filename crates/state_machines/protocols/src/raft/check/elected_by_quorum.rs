//! **Elected by a quorum**: the leader of a term has votes from a majority of the voters in its own membership, and in
//! a joint change from both majorities (section 5.2, section 6; thesis 4.2.1 on learners).
//!
//! Votes are taken from the reports of the voters and from their synced disks (a crash may come between the sync and
//! the report), not from the candidate's count.

use super::is_quorum;
use crate::raft::{AsRaftFact, Fact, HardState, Index, RaftNode, RaftView, Term};
use seedstorm_base::vec_map::VecMap;
use seedstorm_model::process::Voters;
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, NodeId, NodeView, Property};

/// The invariant; see the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct ElectedByQuorum {
    /// The voters of each candidate, by term and candidate.
    votes: VecMap<(Term, NodeId), Voters>,
    /// For each node, the last term in which it was checked as leader.
    checked_terms: Vec<Term>,
    /// For each node, the term and vote last seen on its disk.
    disks: Vec<HardState>,
    /// For each node, since which entry its membership was in force at the end of its last turn: it is elected in the
    /// next one under that membership.
    members_since: Vec<Index>,
}

impl<P: RaftNode> Property<P> for ElectedByQuorum {
    const NAME: &'static str = "elected_by_quorum";
    const ABOUT: &'static str =
        "a leader has the votes of a majority, and during a joint change of both the old and the new majority";

    fn new(_config: &P::Config, layout: &ClusterLayout) -> Self {
        let nodes = layout.len() as usize;
        Self {
            votes: VecMap::new(),
            checked_terms: vec![0; nodes],
            disks: vec![HardState::default(); nodes],
            members_since: vec![0; nodes],
        }
    }

    fn on_fact(&mut self, at: EventContext, fact: &P::Fact) -> Evaluation {
        if let Some(&Fact::Voted { term, candidate }) = fact.as_raft() {
            self.votes.or_default((term, candidate)).insert(at.node);
        }
        Evaluation::Skip
    }

    #[inline(always)]
    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, P>) -> Evaluation {
        let hard = P::raft_disk(view.disk).hard;
        if std::mem::replace(&mut self.disks[at.node.index()], hard) != hard
            && let Some(candidate) = hard.vote
        {
            self.votes.or_default((hard.term, candidate)).insert(at.node);
        }
        let RaftView { term, is_leader, members, .. } = view.state.raft();
        let since = std::mem::replace(&mut self.members_since[at.node.index()], members.since());
        let checked_term = &mut self.checked_terms[at.node.index()];
        if !is_leader || std::mem::replace(checked_term, term) == term {
            return Evaluation::Skip;
        }
        let votes = self.votes.get(&(term, at.node)).copied().unwrap_or_default();
        let members = members.at(since);
        if is_quorum(members, |node| votes.contains(node)) {
            return Evaluation::Held;
        }
        let evidence = Evidence::new("a leader was elected without a majority").node(at.node).value("term", term);
        evidence.value("votes", votes).value("members", members).into()
    }
}
