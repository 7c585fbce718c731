//! Bugs that can be injected. Each is one condition at the place where the rule that it breaks is enforced.

use seedstorm_model::protocol::Bugs;

/// A bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Bugs)]
pub(super) enum Bug {
    /// An acceptor forgets its promises and acceptances when it restarts.
    #[bug(
        breaks("ballots_monotone"),
        reached = "restarts before all nodes know the decision",
        source = "Paxos Made Simple, section 2.5; Chandra, Griesemer and Redstone, Paxos Made Live, section 5.1"
    )]
    AcceptorAmnesia,
    /// A proposer proposes its own value, even if acceptors that promised have accepted another one.
    #[bug(breaks("p2c", "agreement"), reached = "two proposers", source = "Paxos Made Simple, section 2.2, P2c")]
    IgnoreAccepted,
    /// An acceptor accepts a ballot below the one that it promised.
    #[bug(
        breaks("p2c"),
        reached = "two proposers, and messages that overtake each other",
        source = "Paxos Made Simple, section 2.2, P1a"
    )]
    BrokenPromise,
    /// With an even number of acceptors, half of them are enough to choose a value.
    #[bug(
        breaks("p2c", "no_false_learning"),
        reached = "an even number of nodes",
        source = "Paxos Made Simple, section 2.2: any two majorities share a member"
    )]
    HalfQuorum,
    /// A proposer counts its rounds only in memory, and may use a ballot again after a restart.
    #[bug(breaks("ballots_monotone"), reached = "restarts of proposers", source = "Tencent/phxpaxos issue 145")]
    BallotReuse,
    /// A proposer that is preempted by a higher ballot retries without any backoff.
    #[bug(
        breaks("convergence"),
        reached = "several proposers, and nearly constant message delays",
        source = "Paxos Made Simple, section 2.4"
    )]
    Duel,
    /// An acceptor replies before it has synced its promise or acceptance to disk.
    #[bug(
        breaks("ballots_monotone", "p2c"),
        reached = "crashes, and disks that take time to sync",
        source = "Paxos Made Simple, section 2.5"
    )]
    AckBeforeSync,
}
