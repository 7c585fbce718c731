//! The invariants of Raft, one per file: the five of the paper's Figure 3, the lemmas of its proof, and what clients
//! and operators rely on. Names in parentheses are those of the TLA+ specifications by Ongaro and by etcd.
//!
//! The checks inspect only what changed, and never whole logs, except when the phase changes.

mod changes_done;
mod committed_durable;
mod consistent_view;
mod elected_by_quorum;
mod election_safety;
mod fresh_reads;
mod leader_append_only;
mod leader_completeness;
mod log_matching;
mod lost_entries;
mod monotone_terms;
mod one_change_at_a_time;
mod one_vote_per_term;
mod snapshot_faithful;
mod state_machine_safety;
#[cfg(test)]
mod tests;

use std::ops::Range;

use super::{Index, Log, LogEntry, Membership, Position};
use crate::kv::check::StoreModel;
use crate::replicated;
use crate::replicated::check::Model;
use seedstorm_model::process::NodeId;

pub use crate::kv::check::{ExactlyOnce, Linearizable, ReplicasEqual, SessionOrder};
pub use changes_done::ChangesDone;
pub use committed_durable::CommittedDurable;
pub use consistent_view::ConsistentView;
pub use elected_by_quorum::ElectedByQuorum;
pub use election_safety::ElectionSafety;
pub use fresh_reads::FreshReads;
pub use leader_append_only::LeaderAppendOnly;
pub use leader_completeness::LeaderCompleteness;
pub use log_matching::LogMatching;
pub use monotone_terms::MonotoneTerms;
pub use one_change_at_a_time::OneChangeAtATime;
pub use one_vote_per_term::OneVotePerTerm;
pub use snapshot_faithful::SnapshotFaithful;
pub use state_machine_safety::StateMachineSafety;

/// Whether these nodes are a majority of the voters, and in a joint change also of the previous ones. The protocol has
/// its own code for this, so that a mistake there is noticed.
fn is_quorum(members: Membership, has: impl Fn(NodeId) -> bool) -> bool {
    let both = [members.voters, members.outgoing];
    both.iter().all(|voters| voters.is_empty() || voters.iter().filter(|&node| has(node)).count() * 2 > voters.len())
}

/// All invariants, causes before consequences: a run reports the first violation. They begin with the given one, and
/// end with what the model `$model` says about the machine and its clients.
macro_rules! all {
    ($first:ident, $model:ty $(, $last:ident)?) => {
        (
            $first,
            OneVotePerTerm,
            ElectedByQuorum,
            ElectionSafety,
            OneChangeAtATime,
            MonotoneTerms,
            LeaderAppendOnly,
            LogMatching,
            LeaderCompleteness,
            StateMachineSafety,
            CommittedDurable,
            SnapshotFaithful<<$model as Model>::Machine>,
            FreshReads,
            replicated::check::ExactlyOnce<$model>,
            ReplicasEqual,
            replicated::check::Linearizable<$model>,
            $($last,)?
        )
    };
}

/// All invariants of our own Raft with the key-value store.
pub type All = all!(ChangesDone, StoreModel, SessionOrder);

/// All invariants of our own Raft with another machine, which has this [`Model`].
pub type AllOf<S> = all!(ChangesDone, S);

/// All invariants of another implementation, which an adapter shows as [`RaftNode`](super::RaftNode)s.
pub type AllOfAdapter = all!(ConsistentView, StoreModel, SessionOrder);

/// Remembers how far one node's log has been read, so that each entry is read once. A log changes only at its end:
/// entries are appended or truncated. If it still has its former last entry, with the same index and term, it is known
/// up to that entry. (This misses an entry that was replaced in the middle; the whole log is checked when the phase
/// changes.)
#[derive(Clone, Copy, Debug, Default, Hash)]
struct Reader {
    seen: Position,
    /// The last committed entry at that time. A truncation should not reach it, so the log need not be read again from
    /// the start.
    committed: Position,
}

impl Reader {
    /// Marks the log as read. Returns the indices that may be new.
    #[inline(always)]
    fn advance(&mut self, log: &Log<impl LogEntry>, commit: Index) -> Range<Index> {
        let last = log.last();
        // The log continues from a snapshot of entries that were not known to be committed. What follows may be old.
        let is_replaced = log.start().index > self.committed.index;
        if self.seen == last && !is_replaced {
            if commit != self.committed.index {
                self.committed = log.position(commit).unwrap_or(log.start());
            }
            return 0..0;
        }
        let known = [self.seen, self.committed].into_iter().find(|&known| !is_replaced && log.contains(known));
        let known = known.unwrap_or(log.start());
        self.seen = last;
        self.committed = log.position(commit).unwrap_or(log.start());
        known.index + 1..last.index + 1
    }
}
