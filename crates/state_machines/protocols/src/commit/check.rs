//! What atomic commitment protocols guarantee, one property per file: the conditions AC1 to AC5 of Bernstein,
//! Hadzilacos and Goodman (section 7.3), and what a bank relies on.

mod agreement;
mod all_decide;
mod commit_needs_all_yes;
mod cooperation;
mod deadlines;
mod exact_transfers;
mod failures_final;
mod in_time_commits;
mod irrevocable;
mod locks;
mod money_conserved;
mod never_blocks;
mod no_failures_commit;
mod non_blocking_rule;
mod once_per_request;
mod serializable;
#[cfg(test)]
mod tests;

pub use agreement::Agreement;
pub use all_decide::AllDecide;
pub use commit_needs_all_yes::CommitNeedsAllYes;
pub use cooperation::Cooperation;
pub use exact_transfers::ExactTransfers;
pub use failures_final::FailuresFinal;
pub use in_time_commits::InTimeCommits;
pub use irrevocable::Irrevocable;
pub use locks::{LocksHeld, LocksReleased};
pub use money_conserved::MoneyConserved;
pub use never_blocks::NeverBlocks;
pub use no_failures_commit::NoFailuresCommit;
pub use non_blocking_rule::NonBlockingRule;
pub use once_per_request::OncePerRequest;
pub use serializable::Serializable;

use seedstorm_model::property::{NodeId, WorldEvent};

/// The node that loses its memory in this event, temporarily or for good.
fn crashed_node(event: &WorldEvent) -> Option<NodeId> {
    match *event {
        WorldEvent::Crash { node, .. } | WorldEvent::Refused { node } | WorldEvent::Retire { node } => Some(node),
        _ => None,
    }
}

/// The properties of two-phase commit. Causes come before their consequences, because a run reports the first
/// violation.
pub type OfTwoPhase = (
    CommitNeedsAllYes,
    Irrevocable,
    Agreement,
    InTimeCommits,
    NoFailuresCommit,
    LocksHeld,
    LocksReleased,
    OncePerRequest,
    FailuresFinal,
    MoneyConserved,
    ExactTransfers,
    Serializable,
    Cooperation,
    NeverBlocks,
    AllDecide,
);

/// The properties of three-phase commit, causes before their consequences.
pub type OfThreePhase = (
    NonBlockingRule,
    CommitNeedsAllYes,
    Irrevocable,
    Agreement,
    InTimeCommits,
    NoFailuresCommit,
    LocksHeld,
    LocksReleased,
    OncePerRequest,
    FailuresFinal,
    MoneyConserved,
    ExactTransfers,
    Serializable,
    NeverBlocks,
    AllDecide,
);
