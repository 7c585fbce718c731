//! Bugs that can be injected. Each is one condition at the place where the rule that it breaks is enforced.

use seedstorm_model::protocol::{BugInfo, Bugs};

/// A bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Bugs)]
pub(super) enum Bug {
    /// A node does not write its vote to disk, and may vote again in the same term after a restart.
    #[bug(breaks("one_vote_per_term"), source = "akka-raft issue 62; raft-java issue 57")]
    VoteAmnesia,
    /// A leader commits entries of earlier terms as soon as a majority has them (Figure 8 of the Raft paper).
    #[bug(
        breaks("leader_completeness"),
        reached = "a leader that commits entries of earlier leaders before it appends any of its own: no_op off, few operations and no reads, small batches",
        source = "Raft paper, section 5.4.2, Figure 8; CCF pull request 4485"
    )]
    CommitOldTerm,
    /// A node votes without comparing the candidate's log with its own.
    #[bug(breaks("leader_completeness"), source = "Raft paper, section 5.4.1; akka-raft issues 30 and 51")]
    NoLogCheck,
    /// A node votes for every candidate whose log is not shorter than its own, and ignores the terms.
    #[bug(breaks("leader_completeness"), source = "Raft paper, section 5.4.1")]
    LengthOnlyCheck,
    /// A candidate counts a duplicated vote twice.
    #[bug(
        breaks("elected_by_quorum", "election_safety"),
        reached = "at least four nodes (with three, one vote and its own are a majority), and duplicated messages",
        source = "akka-raft issue 45"
    )]
    DuplicateVotes,
    /// A follower replaces all entries from the first received one on, even if none of them conflicts.
    #[bug(
        breaks("monotone_terms", "committed_durable", "state_machine_safety", "log_matching"),
        reached = "delayed or duplicated messages, most often with small batches and several in flight",
        source = "openraft commit 9540c904; akka-raft issue 66"
    )]
    TruncateAlways,
    /// A follower commits up to the end of its log, not up to the last entry that it is known to share with the leader.
    #[bug(
        breaks("state_machine_safety"),
        reached = "reads: the messages that confirm them refer to the last matching entry, after which entries may conflict; a heartbeat refers to the last entry sent and would be rejected",
        source = "Raft paper, Figure 2, AppendEntries, rule 5"
    )]
    CommitClamp,
    /// A leader commits entries when one node fewer than a majority has stored them.
    #[bug(breaks("committed_durable", "leader_completeness"), source = "openraft commit d60f1e85; akka-raft issue 42")]
    SmallQuorum,
    /// A follower acknowledges entries before it has synced them to disk.
    #[bug(
        breaks("committed_durable"),
        reached = "disks that take time to sync",
        source = "tikv issue 994; etcd issue 14140"
    )]
    AckBeforeSync,
    /// A leader serves reads from its own state without verifying that it is still the leader.
    #[bug(
        breaks("fresh_reads"),
        reached = "reads that reach a deposed leader before it knows that it was deposed",
        source = "etcd issue 741; aphyr's post 316, \"Call me maybe: etcd and Consul\""
    )]
    LocalRead,
    /// A leader starts its lease when a majority has replied, instead of when it sent the requests.
    #[bug(
        breaks("fresh_reads"),
        reached = "reads by lease, delayed answers, and elections soon after the loss of a leader",
        source = "thesis, section 6.4.1"
    )]
    LeaseFromAnswer,
    /// A restarted node votes immediately, although the leader may still hold a lease that this node granted.
    #[bug(breaks("fresh_reads"), reached = "reads by lease, and fast restarts", source = "tikv issue 15035")]
    ForgottenPromise,
    /// A node that was cut off increments its term without a pre-vote, and so repeatedly deposes a healthy leader;
    /// clients are still served.
    #[bug(
        breaks("stable_leader"),
        reached = "check_quorum off (otherwise nodes that hear from a leader ignore candidates), and faults that \
            persist in the liveness phase (outside: as-is)",
        source = "thesis, section 9.6; etcd's TestDisruptiveFollower"
    )]
    NoPreVote,
    /// A leader that can send but not receive does not step down, and nothing is ever committed.
    #[bug(
        breaks("convergence"),
        reached = "faults that persist in the liveness phase (outside: as-is), and a leader that is not among the \
            nodes that must recover",
        source = "cockroach pull request 79699; thesis, section 6.2"
    )]
    NoCheckQuorum,
    /// All nodes have the same election timeout, and split the votes.
    #[bug(
        breaks("convergence"),
        reached = "pre_vote off, and nearly constant message delays and sync latencies",
        source = "Raft paper, section 5.2; thesis, Figure 9.8"
    )]
    NoRandomness,
    /// A new leader changes the membership before it has committed an entry of its own term.
    #[bug(
        breaks("one_change_at_a_time"),
        reached = "an operator that changes voters",
        source = "Ongaro, \"bug in single-server membership changes\", raft-dev, July 2015"
    )]
    HastyChange,
    /// A leader counts learners toward the majority that has an entry.
    #[bug(
        breaks("committed_durable", "convergence"),
        reached = "an operator that adds learners",
        source = "rabbitmq/ra pull request 427"
    )]
    LearnersCount,
    /// A snapshot is saved without the client sessions.
    #[bug(breaks("snapshot_faithful"), reached = "snapshots", source = "thesis, section 6.3")]
    SessionsForgotten,
    /// A command that is in the log twice takes effect twice.
    #[bug(breaks("exactly_once", "snapshot_faithful"), source = "thesis, section 6.3")]
    NoDedup,
    /// A compare-and-set changes the value without comparing it.
    ///
    /// This is a bug of the state machine, which looks its name up itself.
    #[bug(breaks("exactly_once", "snapshot_faithful"), source = "the store's documentation")]
    BlindCas,
    /// A node compacts its log without waiting until the snapshot is synced.
    #[bug(breaks("clean_boot"), reached = "snapshots", source = "thesis, section 5.1")]
    EarlyCompaction,
    /// A follower installs every snapshot that it receives, even if it has already applied more entries.
    #[bug(
        breaks("monotone_terms", "committed_durable"),
        reached = "snapshots, and delayed or duplicated messages",
        source = "openraft pull request 543"
    )]
    StaleSnapshot,
    /// A follower that installs a snapshot keeps its own membership instead of the snapshot's.
    #[bug(
        breaks("snapshot_faithful"),
        reached = "snapshots, and an operator that changes the membership",
        source = "async-raft issue 133"
    )]
    MembersForgotten,
    /// A follower that installs a snapshot keeps the entries that its own log has after it.
    #[bug(
        breaks("monotone_terms"),
        reached = "snapshots that are sent to a deposed leader with many entries of its own",
        source = "hashicorp/raft issue 697"
    )]
    KeptTail,
    /// A node boots from a log that conflicts with its snapshot.
    #[bug(
        breaks("state_machine_safety"),
        reached = "a crash after a snapshot was installed and before the old log is dropped",
        source = "thesis, section 5.1.3; hashicorp/raft issue 697"
    )]
    LooseLog,
    /// A lease lasts as long as the followers' promise not to vote, with no margin for clock drift.
    #[bug(
        breaks("fresh_reads"),
        reached = "reads by lease, and clocks that drift as much as max_drift_ppm allows",
        source = "thesis, section 6.4.1"
    )]
    NoDriftMargin,
    /// A retried request for a joint membership change is acknowledged as complete when the change has only begun.
    #[bug(
        breaks("changes_done"),
        reached = "joint changes, and a new leader",
        source = "found here, by mutation testing"
    )]
    JointIsDone,
    /// A node whose disk is damaged boots as if it were new.
    #[bug(
        breaks("snapshot_faithful", "committed_durable", "election_safety", "leader_completeness"),
        reached = "damaged disks",
        source = "Alagappan et al., Protocol-Aware Recovery for Consensus-Based Storage, 2018, section 2.3"
    )]
    BlankBoot,
    /// A node boots from a disk with a misdirected write, because checksums do not cover the position of a record.
    #[bug(
        breaks("state_machine_safety", "monotone_terms", "log_matching"),
        reached = "damaged disks with misplaced records",
        source = "Bairavasundaram et al., An Analysis of Data Corruption in the Storage Stack, 2008: misdirected writes"
    )]
    ChecksumAlone,
    /// A new leader waits only for the leases that it knows of itself to expire, not for those that its voters know of.
    #[bug(
        breaks("fresh_reads"),
        reached = "\"lease\": \"waited_out\", and a new leader that was paused or cut off",
        source = "yugabyte-db issue 18121"
    )]
    OwnLeaseView,
    /// A node assumes that the leader's lease has the duration that is set in the node's own settings.
    #[bug(breaks("fresh_reads"), reached = "a rolling change of lease_lasts")]
    OwnLeaseLength,
    /// A leader never resends entries that a follower has acknowledged, even if the follower has lost its disk.
    #[bug(breaks("no_repetition"), reached = "a follower that comes back with an empty disk")]
    TrustsMatched,
    /// A follower keeps using a membership after a new leader has overwritten its log entry.
    #[bug(breaks("one_change_at_a_time"), reached = "a leader that is deposed before its change is committed")]
    KeepsMembers,
}

/// The bugs of Raft, and that of the key-value store.
pub const BUGS: &[BugInfo] = Bug::BUGS;
