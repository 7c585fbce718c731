//! The invariants of Multi-Paxos, one per file. The labels in parentheses are those of van Renesse and Altinbuken,
//! "Paxos Made Moderately Complex" (2015): R1 to R4 for replicas, A1 to A5 for acceptors, C1 and C2 for commanders,
//! which are part of the leader here.
//!
//! Promises, acceptances and proposals are read from reports and disks, never from memory. A report is sent after the
//! sync that makes it true, and a proposal is reported before any message about it is sent. The checks inspect only
//! what changed, and never whole logs.

mod acceptances_kept;
mod accepts_current_ballot;
mod ballots;
mod ballots_monotone;
mod choice_is_stable;
mod decided_prefix;
mod one_decision_per_slot;
mod one_value_per_ballot_slot;
#[cfg(test)]
mod tests;

use crate::kv::check::StoreModel;
use crate::replicated::check::{self, ModelOp};

pub use crate::kv::check::{ExactlyOnce, Linearizable, ReplicasEqual, SessionOrder};
pub use acceptances_kept::AcceptancesKept;
pub use accepts_current_ballot::AcceptsCurrentBallot;
pub use ballots_monotone::BallotsMonotone;
pub use choice_is_stable::ChoiceIsStable;
pub use decided_prefix::DecidedPrefix;
pub use one_decision_per_slot::OneDecisionPerSlot;
pub use one_value_per_ballot_slot::OneValuePerBallotSlot;

/// All invariants, causes before consequences: a run reports the first violation. [`ExactlyOnce`] also covers R3: the
/// state is the result of applying the decided commands in order.
macro_rules! all {
    ($model:ty $(, $last:ident)?) => {
        (
            BallotsMonotone,
            AcceptsCurrentBallot,
            AcceptancesKept,
            OneValuePerBallotSlot<ModelOp<$model>>,
            ChoiceIsStable<ModelOp<$model>>,
            OneDecisionPerSlot<ModelOp<$model>>,
            DecidedPrefix<ModelOp<$model>>,
            check::ExactlyOnce<$model>,
            ReplicasEqual,
            check::Linearizable<$model>,
            $($last,)?
        )
    };
}

/// All invariants with the key-value store.
pub type All = all!(StoreModel, SessionOrder);

/// All invariants with another machine, which has this [`Model`](check::Model).
pub type AllOf<S> = all!(S);
