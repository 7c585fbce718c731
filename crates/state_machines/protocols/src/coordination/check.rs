//! The invariants of the service and its users. Those of Raft apply as well.

mod calls_counted;
mod leases_end;
mod leases_last;
mod model;
mod no_lost_updates;
mod tokens_grow;
mod users_served;
mod watches_complete;

use super::Registry;
use crate::raft::check as raft;
use crate::replicated::check::{LogOrder, ReplicasEqual};

pub use calls_counted::CallsCounted;
pub use leases_end::LeasesEnd;
pub use leases_last::LeasesLast;
pub use model::RegistryModel;
pub use no_lost_updates::NoLostUpdates;
pub use tokens_grow::TokensGrow;
pub use users_served::UsersServed;
pub use watches_complete::WatchesComplete;

/// All invariants, causes before consequences: a run reports the first violation.
pub type All = (
    raft::OneVotePerTerm,
    raft::ElectionSafety,
    raft::LogMatching,
    raft::LeaderCompleteness,
    raft::StateMachineSafety,
    raft::CommittedDurable,
    raft::SnapshotFaithful<Registry>,
    raft::FreshReads,
    ReplicasEqual,
    TokensGrow,
    NoLostUpdates,
    LeasesEnd,
    LeasesLast,
    WatchesComplete,
    CallsCounted,
    UsersServed,
    LogOrder<RegistryModel>,
);
