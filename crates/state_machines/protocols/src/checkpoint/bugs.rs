//! Bugs that can be injected.

use seedstorm_model::protocol::Bugs;

/// A bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Bugs)]
pub(super) enum Bug {
    /// A worker sends messages from after its checkpoint ahead of the snapshot marker.
    #[bug(breaks("consistent_cut"), reached = "coordinated checkpoints")]
    LateMarker,
    /// A worker drops its last checkpoint and the log since then before the new checkpoint is synced.
    #[bug(
        breaks("checkpoint_there"),
        reached = "uncoordinated checkpoints, and a crash while a worker saves its state"
    )]
    EarlyCut,
    /// A worker deletes its previous checkpoint as soon as it has a new one, although other workers do not have theirs
    /// yet.
    #[bug(
        breaks("checkpoint_there", "clean_boot"),
        reached = "coordinated checkpoints, and a crash while workers save their states"
    )]
    EarlyDelete,
    /// Only the worker that has crashed rolls back to the checkpoint.
    #[bug(breaks("consistent_cut", "same_result"), reached = "coordinated checkpoints, and a crash")]
    PartialRollback,
    /// A checkpoint counts as complete before all of its records are synced.
    #[bug(breaks("same_result"), reached = "uncoordinated checkpoints, and a crash while a worker saves its state")]
    TornCheckpoint,
    /// A worker outputs results that no complete checkpoint covers yet.
    #[bug(breaks("nothing_taken_back"), reached = "coordinated checkpoints")]
    EarlyOutput,
}
