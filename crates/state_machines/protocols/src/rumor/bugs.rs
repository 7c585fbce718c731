//! Bugs that can be injected.

use seedstorm_model::protocol::Bugs;

/// A bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Bugs)]
pub(super) enum Bug {
    /// A node that has stopped spreading the rumor starts again when it receives the rumor again.
    #[bug(breaks("rumor_ends"))]
    Rekindled,
    /// Anti-entropy passes the update on only while a node is still spreading the rumor.
    #[bug(breaks("all_told"), reached = "a node that the rumor misses")]
    OnlyHotNews,
    /// A node keeps the update in memory and does not write it to disk.
    #[bug(breaks("all_told"))]
    UnstoredNews,
}
