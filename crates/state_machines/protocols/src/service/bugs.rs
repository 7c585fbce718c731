//! Bugs that can be injected.

use seedstorm_model::protocol::Bugs;

/// A bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Bugs)]
pub(super) enum Bug {
    /// Callers in every layer retry regardless of their retry budget.
    #[bug(breaks("retry_budget"), reached = "a budget, and requests that fail")]
    RetriesEverywhere,
    /// Callers wait longer for the next layer than their own callers wait for them.
    #[bug(breaks("no_late_work"), reached = "deadlines")]
    LongInnerTimeout,
    /// Callers never probe whether a server that they have ejected works again.
    #[bug(breaks("recovers"), reached = "ejection of all servers")]
    NeverHalfOpen,
    /// Callers eject every server that seems to fail, even if none is left.
    #[bug(breaks("ejection"), reached = "ejection of some servers, and a fault that affects all of them")]
    EjectAll,
    /// Servers start work on requests whose callers have already timed out.
    #[bug(breaks("no_late_work"), reached = "deadlines, and requests that wait")]
    LateWork,
    /// The stores treat a retry as a new operation.
    #[bug(breaks("at_most_once"), reached = "replicated stores")]
    NewNumber,
    /// Hedged requests also go to servers that were ejected.
    #[bug(breaks("ejection"), reached = "hedged requests, and ejection")]
    HedgeAnywhere,
}
