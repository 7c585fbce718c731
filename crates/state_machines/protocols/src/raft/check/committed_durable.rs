//! **Committed is durable**: an entry that a leader reports as committed is on the synced disks of a majority of the
//! voters (in a joint change, of both sets), from the end of the reporting turn on, whether the nodes are running or
//! not (section 5.4; etcd's `QuorumLogInv` and `CommittedIsDurableInv`).
//!
//! At each report, only the last entry of each synced log after its node's last turn is checked. That is sufficient,
//! because a node acknowledges entries at the end of the turn in which they were synced. A log that ends before the
//! entry, or in an earlier term, lacks the entry. A log that ends in the entry's term or a later one has it; otherwise
//! a later leader lacked it, which violates leader completeness. (If a crash interrupts a turn, only its sent messages
//! are visible, and if a pause interrupts it, nothing is visible yet. Until the node is seen again, it may have the
//! entry.) At every checkpoint, the disks themselves are checked. The last committed entry stands for all entries
//! before it.
//!
//! A wiped disk lacks the entry: a leader may be elected without it. A damaged disk does not count as one that lacks
//! it, because no node boots from it: it can no longer help to elect a leader without the entry.

use super::is_quorum;
use super::lost_entries::LostEntries;
use crate::raft::{AsRaftFact, Fact, Membership, Position, RaftNode};
use seedstorm_model::property::measure::Measure;
use seedstorm_model::property::{
    ClusterLayout, ClusterView, Evaluation, EventContext, Evidence, NodeId, NodeView, Property, Time, WorldEvent,
};

/// The invariant; see the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct CommittedDurable {
    /// The membership that each node uses, and on which its next report is based.
    members: Vec<Membership>,
    /// The last entry reported as committed, and the membership that committed it.
    upto: (Position, Membership),
    /// For each node, its report in the current turn.
    reports: Vec<Option<(Position, Membership)>>,
    /// For each node, the end of its synced log after its last turn; `None` from a crash or a pause until its next
    /// turn.
    ends: Vec<Option<Position>>,
    /// What is lost, if the run goes on after violations.
    lost: Option<Box<LostEntries>>,
}

impl CommittedDurable {
    fn check_on_disks((entry, members): (Position, Membership), lacks: impl Fn(NodeId) -> bool) -> Evaluation {
        if is_quorum(members, |node| !lacks(node)) {
            return Evaluation::Held;
        }
        let evidence = Evidence::new("a committed entry is on too few disks").value("entry", entry);
        members.electorate().iter().filter(|&node| lacks(node)).fold(evidence, Evidence::node).into()
    }
}

impl<P: RaftNode> Property<P> for CommittedDurable {
    const NAME: &'static str = "committed_durable";
    const ABOUT: &'static str = "committed entries are on the disks of a majority";

    fn new(config: &P::Config, layout: &ClusterLayout) -> Self {
        let initial = config.as_ref().initial;
        let nodes = layout.len() as usize;
        Self {
            members: vec![initial; nodes],
            upto: (Position::default(), initial),
            reports: vec![None; nodes],
            ends: vec![Some(Position::default()); nodes],
            lost: None,
        }
    }

    fn on_counting(&mut self) {
        self.lost = Some(Box::default());
    }

    fn on_fact(&mut self, at: EventContext, fact: &P::Fact) -> Evaluation {
        if let (Some(lost), Some(fact)) = (&mut self.lost, fact.as_raft()) {
            lost.on_fact(at, fact);
        }
        match fact.as_raft() {
            Some(&Fact::Committed { upto, .. }) => {
                let report = (upto, self.members[at.node.index()]);
                self.reports[at.node.index()] = Some(report);
                if upto.index > self.upto.0.index {
                    self.upto = report;
                }
            }
            Some(&Fact::ChangeBegun { to, .. }) => self.members[at.node.index()] = to,
            _ => {}
        }
        Evaluation::Skip
    }

    #[inline(always)]
    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, P>) -> Evaluation {
        if let Some(lost) = &mut self.lost {
            lost.on_turn(at, view);
        }
        self.ends[at.node.index()] = Some(P::raft_disk(view.disk).end());
        self.members[at.node.index()] = view.state.raft().members.current();
        let Some(report) = self.reports[at.node.index()].take() else { return Evaluation::Skip };
        let ends_before = |end: Position| end.index < report.0.index || end.term < report.0.term;
        Self::check_on_disks(report, |node| self.ends[node.index()].is_some_and(ends_before))
    }

    fn on_world_event(&mut self, now: Time, event: &WorldEvent) -> Evaluation {
        if let Some(lost) = &mut self.lost {
            lost.on_world_event(now, event, self.upto.1);
        }
        match *event {
            WorldEvent::Crash { node, .. } | WorldEvent::Refused { node } | WorldEvent::Retire { node } => {
                self.ends[node.index()] = None;
                self.reports[node.index()] = None;
            }
            WorldEvent::Pause { node } => self.ends[node.index()] = None,
            _ => {}
        }
        Evaluation::Skip
    }

    fn on_checkpoint(&mut self, _now: Time, nodes: ClusterView<'_, P>) -> Evaluation {
        let (entry, _) = self.upto;
        if entry.index == 0 {
            return Evaluation::Skip;
        }
        Self::check_on_disks(self.upto, |node| P::raft_disk(nodes.disk(node)).lacks(entry))
    }

    fn measurements(&self, now: Time) -> Vec<Measure> {
        self.lost.as_ref().map_or_else(Vec::new, |lost| lost.measurements(now))
    }
}
