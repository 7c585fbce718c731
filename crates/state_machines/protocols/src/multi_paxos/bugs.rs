//! Bugs that can be injected. Each is one condition at the place where the rule that it breaks is enforced.

use seedstorm_model::protocol::{BugInfo, Bugs};

/// A bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Bugs)]
pub(super) enum Bug {
    /// An acceptor replies before it has synced its acceptance to disk.
    #[bug(
        breaks("acceptances_kept"),
        reached = "disks that take time to sync",
        source = "tikv issue 994; etcd issue 14140"
    )]
    AckBeforeSync,
    /// A restarted acceptor remembers the commands that it accepted, but not its promise.
    #[bug(breaks("ballots_monotone"), reached = "restarts", source = "Paxos Made Simple, section 2.5")]
    PromiseAmnesia,
    /// A node counts rounds only in memory, and may use a ballot again after a restart.
    #[bug(breaks("ballots_monotone"), reached = "restarts", source = "Tencent/phxpaxos issue 145")]
    BallotReuse,
    /// A new leader proposes no-ops for all open slots, even if acceptors that promised have accepted commands there.
    #[bug(
        breaks("choice_is_stable"),
        reached = "a new leader while commands are in flight",
        source = "Paxos Made Simple, section 2.2, P2c, and section 3"
    )]
    IgnoreAccepted,
    /// A new leader proposes the first accepted command that it learns of for a slot, instead of the one with the
    /// highest ballot.
    #[bug(
        breaks("choice_is_stable"),
        reached = "a slot in which different commands were accepted in two ballots",
        source = "Paxos Made Simple, section 2.2, P2c; PMMC, section 2.3, the operator pmax"
    )]
    FirstAccepted,
    /// An acceptor accepts in a ballot below the one that it promised.
    #[bug(
        breaks("accepts_current_ballot"),
        reached = "messages of an old leader that arrive after those of a new one",
        source = "PMMC, section 2.2, A2; scylladb issue 6139"
    )]
    BrokenPromise,
    /// An acceptor acknowledges the last slot that it accepted, even if earlier slots are missing.
    #[bug(
        breaks("decided_prefix", "replicas_equal", "convergence"),
        reached = "several messages in flight, some of them lost or reordered",
        source = "oxia pull request 1239"
    )]
    AckOverGap,
    /// When the leader reports a slot as decided, a follower applies the command that it accepted for that slot, even
    /// if it accepted it in a different ballot.
    #[bug(
        breaks("one_decision_per_slot"),
        reached = "a leader that was preempted while it had commands that no other node had accepted",
        source = "rabbitmq/ra pull request 508, the same bug in an implementation of Raft"
    )]
    WatermarkAnyBallot,
    /// A leader proposes in the first undecided slot, even if it has already proposed another command there.
    #[bug(breaks("one_value_per_ballot_slot"), reached = "two clients", source = "PMMC, section 2.2, C1")]
    SlotReuse,
    /// A new leader does not fill empty slots with no-ops, and no later slot is ever applied.
    #[bug(
        breaks("convergence"),
        reached = "several messages in flight, some of them lost or reordered, when the leader crashes",
        source = "Paxos Made Simple, section 3"
    )]
    NoGapFill,
    /// A node whose disk is damaged boots as if it were new.
    #[bug(
        breaks("decided_prefix", "ballots_monotone"),
        reached = "damaged disks",
        source = "Chandra, Griesemer and Redstone, Paxos Made Live, section 5.1"
    )]
    BlankBoot,
}

/// The bugs of Multi-Paxos.
pub const BUGS: &[BugInfo] = Bug::BUGS;
