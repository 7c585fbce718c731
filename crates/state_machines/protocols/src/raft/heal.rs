//! The choice of the healed core: the nodes that must make progress after the heal.
//!
//! The core needs a majority of the voters, but the voters may have changed, or may be about to. The next leader is
//! elected, and commits entries, under the membership in its own log. It is not known yet which node that will be, so
//! the core contains a quorum of every membership that may be in force in any log. In each node's memory and on each
//! disk, these are the membership in force at the last entry that any running node knows to be committed, all later
//! ones, and the one that a leader is about to append. (Earlier memberships are in force only on nodes that lack a
//! committed entry, and these cannot be elected.)

use super::membership::Membership;
use super::membership_log::MembershipLog;
use super::{Index, Log, LogEntry, Raft, RaftConfig, RaftNode};
use crate::replicated::StateMachine;
use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_model::process::{RandomSource, Voters};
use seedstorm_model::property::ClusterView;
use seedstorm_model::protocol::convergence_bound::quorum_core;

/// Draws a set of candidates that contains a quorum whichever node is elected, and adds each learner with probability
/// 1/2.
pub(super) fn choose_core<M: StateMachine>(
    config: &RaftConfig,
    nodes: ClusterView<'_, Raft<M>>,
    candidates: &NodeSet,
    rng: &mut dyn RandomSource,
) -> Option<NodeSet> {
    let committed = nodes.up_nodes().map(|view| view.state.commit).max().unwrap_or(0);
    let mut possible: Vec<Membership> = Vec::new();
    for node in (0..nodes.count()).map(NodeId) {
        let disk = nodes.disk(node);
        if disk.view().end().index >= committed {
            let log = if disk.view().keeps_log() { &disk.log } else { &Log::default() };
            let members = MembershipLog::from_snapshot_and_log(disk.snapshot.as_deref(), log, config.initial);
            possible.extend(members.from_index(committed).map(|(_, membership)| membership));
        }
    }
    for view in nodes.up_nodes().filter(|view| view.state.log.last().index >= committed) {
        possible.extend(view.state.members.from_index(committed).map(|(_, membership)| membership));
        possible.extend(view.state.pending_membership());
    }
    let furthest = possible.iter().fold(Voters::NONE, |all, membership| all.or(membership.electorate()));
    let voting_only = config.voting_only();
    let can_serve = |nodes: Voters, voters: Voters| nodes.without(voting_only).iter().any(|node| voters.contains(node));
    let is_enough = |nodes: Voters| {
        possible.iter().all(|membership| membership.has_quorum(nodes) && can_serve(nodes, membership.voters))
    };
    let mut core = quorum_core(furthest, candidates, is_enough, rng)?;
    let learners = possible.iter().fold(Voters::NONE, |all, membership| all.or(membership.learners));
    for learner in learners.without(furthest).iter().filter(|&learner| candidates.contains(learner)) {
        if rng.below(2) == 0 {
            core.insert(learner);
        }
    }
    Some(core)
}

/// Whether the candidates can make progress with a Raft whose nodes go by a membership only once they have applied it:
/// they must be a quorum of the one that each running node goes by, and after each change that is in some log but not
/// yet applied. A change that would leave no voters is refused by all nodes when they apply it.
pub(super) fn is_quorum_when_applied<N: RaftNode>(
    config: &RaftConfig,
    nodes: ClusterView<'_, N>,
    candidates: &NodeSet,
) -> bool {
    let able: Voters = candidates.iter().filter(|&NodeId(node)| node < Voters::MAX).collect();
    let running = nodes.up_nodes().map(|view| view.state.raft()).max_by_key(|raft| raft.applied);
    let latest = running.map(|raft| (raft.applied, raft.members.current()));
    let suffices = |(applied, mut members): (Index, Membership), log: &Log<N::Entry>| {
        (applied + 1..=log.last().index).all(|index| {
            let change = log.entry(index).and_then(LogEntry::change_when_applied);
            let after = change.map(|change| members.after(change)).filter(|after| !after.voters.is_empty());
            members = after.unwrap_or(members);
            members.has_quorum(able)
        })
    };
    (0..nodes.count()).map(NodeId).all(|node| {
        if let Some(view) = nodes.get(node) {
            let raft = view.state.raft();
            let own = raft.members.current();
            return own.has_quorum(able) && suffices(latest.unwrap_or((raft.applied, own)), raft.log);
        }
        let disk = N::raft_disk(nodes.disk(node));
        let first = || disk.snapshot.map_or((0, config.initial), |saved| (saved.last.index, saved.members));
        !disk.keeps_log() || suffices(latest.unwrap_or_else(first), disk.log)
    })
}
