//! Bugs that can be injected.

use seedstorm_model::protocol::Bugs;

/// A bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Bugs)]
pub(super) enum Bug {
    /// The primary acknowledges writes before the backups have them.
    #[bug(
        breaks("writes_kept"),
        reached = "a primary that fails",
        source = "Jepsen, Redis Sentinel, 2013: acknowledged writes that the new primary never had"
    )]
    EarlyAnswer,
    /// A primary keeps serving after its lease has expired, and backups accept its writes.
    #[bug(
        breaks("one_primary"),
        reached = "a primary that is cut off or paused",
        source = "GitHub, October 21 post-incident analysis, 2018: writes on both sides"
    )]
    Unfenced,
    /// A new replica counts as complete once it has the data from when copying began, without later writes.
    #[bug(
        breaks("writes_kept"),
        reached = "a server that copies the data while clients write, and a primary that fails then"
    )]
    HalfCopy,
    /// A new primary does not know which requests its predecessor has answered, and executes them again.
    #[bug(breaks("exactly_once", "replicas_equal"), reached = "a primary that fails while clients wait")]
    LostReplies,
    /// A new replica counts as complete only once it has the latest acknowledged write, which never happens under load.
    #[bug(breaks("copies_return"), reached = "so many writes that some are always in flight")]
    NeverJoins,
}
