//! **One change at a time**: a leader changes the membership only after the previous change and an entry of its own
//! term are committed, and only in a way that old and new quorums share a node: by one voter, or jointly (thesis 4.1,
//! 4.3; Ongaro's correction of 2015, on the raft-dev list, to single-server changes).
//!
//! The check runs at the end of the turn in which a new change appears in a leader's log. All of this presumes that a
//! node gives up a membership together with its entry, which is checked after each turn.

use crate::raft::{Index, RaftNode, RaftView};
use seedstorm_model::property::{ClusterLayout, Evaluation, EventContext, Evidence, NodeView, Property};

/// The invariant; see the module documentation.
#[derive(Clone, Debug, Hash)]
pub struct OneChangeAtATime {
    /// For each node, the index from which its latest membership is in force.
    since: Vec<Index>,
}

impl<P: RaftNode> Property<P> for OneChangeAtATime {
    const NAME: &'static str = "one_change_at_a_time";
    const ABOUT: &'static str =
        "a membership change waits until the previous one is committed, and consecutive quorums overlap";
    const NEEDS_FACT: &'static str = "change_begun";

    fn new(_config: &P::Config, layout: &ClusterLayout) -> Self {
        Self { since: vec![0; layout.len() as usize] }
    }

    #[inline(always)]
    fn on_turn(&mut self, at: EventContext, view: NodeView<'_, P>) -> Evaluation {
        let RaftView { term, is_leader, log, commit, members, .. } = view.state.raft();
        let since = members.since();
        if since > log.start().index
            && since > P::raft_disk(view.disk).snapshot_end().index
            && view.state.change_at(since) != Some(members.current())
        {
            let evidence = Evidence::new("a node uses a membership that its log does not contain").node(at.node);
            return evidence.value("index", since).value("members", members.current()).into();
        }
        if std::mem::replace(&mut self.since[at.node.index()], since) == since || !is_leader {
            return Evaluation::Skip;
        }
        if log.term_at(since) != Some(term) {
            return Evaluation::Skip;
        }
        let Some((before, replaced)) = members.previous() else { return Evaluation::Skip };
        let broken = |kind: &str| Evidence::new(kind).node(at.node).value("index", since).value("committed", commit);
        if log.term_at(commit) != Some(term) {
            let evidence = broken("a leader changed the membership before it had committed an entry of its term");
            return evidence.value("term", term).into();
        }
        if before > commit {
            return broken("a membership change began before the previous one was committed")
                .value("last", before)
                .into();
        }
        if !members.current().is_safe_after(replaced) {
            let evidence = broken("quorums of consecutive memberships may share no node");
            return evidence.value("from", replaced).value("to", members.current()).into();
        }
        Evaluation::Held
    }
}
