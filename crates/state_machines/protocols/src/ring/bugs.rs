//! Bugs that can be injected.

use seedstorm_model::protocol::Bugs;

/// A bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Bugs)]
pub(super) enum Bug {
    /// Replicas are placed on the next points of the ring, even if several of these points belong to one machine.
    #[bug(breaks("enough_copies"))]
    SameMachine,
    /// New replicas serve reads before they have received their keys.
    #[bug(breaks("fresh_reads", "counters_exact"), reached = "members that join or leave")]
    EarlyRange,
    /// Merging two replicas of a counter adds their counts, although one count already includes the other.
    #[bug(breaks("counters_exact"), reached = "\"counters\": \"merged\"")]
    AddingMerge,
    /// A replica that has lost or removed its keys restarts its version counter from zero under its old identity.
    #[bug(breaks("fresh_reads"), reached = "a member that is removed and joins again")]
    OldName,
    /// Replicas accept operations from members that use an outdated view of the ring.
    #[bug(breaks("writes_kept", "fresh_reads"), reached = "members that join or leave")]
    OldRing,
}
