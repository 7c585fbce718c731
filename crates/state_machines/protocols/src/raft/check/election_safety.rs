//! **Election safety**: at most one leader is ever elected in a term (Figure 3, section 5.2; `ElectionSafety`, in etcd
//! `MoreThanOneLeaderInv`).
//!
//! A node that is elected twice in one term, before and after a restart, counts as two leaders: it has forgotten the
//! entries from before the restart. Implementations whose leaders forget nothing are excused
//! ([`RaftNode::LEADERS_SURVIVE_RESTARTS`]).

use crate::raft::{AsRaftFact, Fact, RaftNode, RaftView, Term};
use seedstorm_base::vec_map::VecMap;
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, NodeId, NodeView, Property};

/// The invariant; see the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct ElectionSafety {
    leaders: VecMap<Term, (NodeId, u32)>,
    latest: (Term, (NodeId, u32)),
}

impl ElectionSafety {
    fn record_leader(&mut self, leader: (NodeId, u32), term: Term) -> Evaluation {
        let first = *self.leaders.or_insert(term, leader);
        self.latest = (term, leader);
        if first == leader {
            return Evaluation::Held;
        }
        let kind = if first.0 == leader.0 { "one leader elected twice in a term" } else { "two leaders in one term" };
        Evidence::new(kind).node(first.0).node(leader.0).value("term", term).into()
    }
}

/// The leader: the node, and its boot number unless leaders survive restarts.
fn leader<P: RaftNode>(at: EventContext) -> (NodeId, u32) {
    (at.node, if P::LEADERS_SURVIVE_RESTARTS { 0 } else { at.life })
}

impl<P: RaftNode> Property<P> for ElectionSafety {
    const NAME: &'static str = "election_safety";
    const ABOUT: &'static str = "at most one leader is elected in a term";

    fn new(_config: &P::Config, _layout: &ClusterLayout) -> Self {
        Self { leaders: VecMap::new(), latest: (0, (NodeId(0), 0)) }
    }

    fn on_fact(&mut self, at: EventContext, fact: &P::Fact) -> Evaluation {
        match fact.as_raft() {
            Some(&Fact::Elected { term }) => self.record_leader(leader::<P>(at), term),
            _ => Evaluation::Skip,
        }
    }

    #[inline(always)]
    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, P>) -> Evaluation {
        let RaftView { term, is_leader, .. } = view.state.raft();
        if !is_leader || self.latest == (term, leader::<P>(at)) {
            return Evaluation::Skip;
        }
        self.record_leader(leader::<P>(at), term)
    }
}
