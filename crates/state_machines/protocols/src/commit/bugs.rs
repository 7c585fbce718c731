//! Bugs that can be injected. Each is one condition at the place where the rule that it breaks is enforced.

use seedstorm_model::protocol::{BugInfo, Bugs};

/// A bug in a commitment protocol: first those of two-phase commit, then those of three-phase commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Bugs)]
pub(crate) enum Bug {
    /// A participant votes yes before it has synced the changes to its log.
    #[bug(
        breaks("commit_needs_all_yes", "money_conserved"),
        reached = "crashes of participants, and syncs that take time",
        source = "Bernstein, Hadzilacos and Goodman, section 7.4: the yes record is in the log before the vote leaves"
    )]
    YesBeforeForce,
    /// The coordinator tells participants to commit before it has synced the commit to its log.
    #[bug(
        breaks("agreement", "once_per_request"),
        reached = "crashes of the coordinator, and syncs that take time",
        source = "Bernstein, Hadzilacos and Goodman, section 7.4; MartinKalema/horizontal-scaling-convex issue 101"
    )]
    UnloggedCommit,
    /// A participant aborts if it waits too long for the decision, although it voted yes.
    #[bug(
        breaks("agreement", "no_failures_commit", "money_conserved"),
        reached = "a coordinator that is down, cut off or late",
        source = "the heuristic decisions of XA; Mohan, Lindsay and Obermarck, 1986"
    )]
    AbortWhilePrepared,
    /// The coordinator forgets a commit as soon as one participant has acknowledged it.
    #[bug(
        breaks("agreement"),
        reached = "participants that are down when they are told to commit",
        source = "Narayana, JBTM-2356 (jbosstm/narayana pull request 821)"
    )]
    ForgetEarly,
    /// A restarted participant does not reacquire the locks of transactions whose outcome it does not know.
    #[bug(
        breaks("locks_held"),
        reached = "crashes of participants",
        source = "CUBRID, CBRD-27079 (CUBRID/cubrid pull request 7554)"
    )]
    LocksLost,
    /// The coordinator answers a query about an undecided transaction with "aborted".
    #[bug(
        breaks("agreement"),
        reached = "participants that restart, or wait too long, while others still vote",
        source = "Citus, citusdata/citus issue 1030"
    )]
    HastyPresumption,
    /// The coordinator does not check whether it has already executed a request.
    #[bug(
        breaks("once_per_request"),
        reached = "requests that arrive twice",
        source = "Apache Pulsar, apache/pulsar issues 19629 and 19744"
    )]
    RepeatedRequest,
    /// A participant that is uncertain of an outcome queries only the coordinator.
    #[bug(
        breaks("cooperation"),
        reached = "a coordinator that is down for a long time while some participant knows the outcome",
        source = "atomix/atomix issue 360"
    )]
    NoCooperation,
    /// A participant returns a balance that includes the changes of an undecided transaction.
    #[bug(
        breaks("serializable"),
        reached = "reads of accounts with an undecided transaction, and aborts",
        source = "Adya, 1999: G1a; WiredTiger, WT-11186 (wiredtiger/wiredtiger pull request 9284)"
    )]
    DirtyRead,
    /// A transfer with several payees pays everything to the first.
    #[bug(
        breaks("exact_transfers"),
        reached = "transfers with several payees",
        source = "a mutation of this code that conserves money, and that no other invariant noticed"
    )]
    OnePayee,
    /// A restarted participant forgets the transactions that it voted yes on, and still acknowledges their commit.
    #[bug(
        breaks("agreement", "serializable"),
        reached = "participants that restart between their vote and the outcome",
        source = "vitess pull request 16576"
    )]
    VotesLost,
    /// A participant that is queried for an outcome before it has voted replies "abort", and later votes yes.
    #[bug(
        breaks("agreement"),
        reached = "late vote requests, and participants that query each other in the meantime",
        source = "Bernstein, Hadzilacos and Goodman, section 7.4: a participant that answers \"abort\" has decided"
    )]
    YesAfterAbort,
    /// A participant that aborts after a timeout forgets this in a restart, and does the work again.
    #[bug(
        breaks("agreement"),
        reached = "participants that time out before their coordinator and restart, and late duplicates of messages"
    )]
    ForgetsAbort,
    /// A participant that times out decides on its own: it aborts if it is uncertain and commits if it is
    /// pre-committed.
    #[bug(
        breaks("agreement"),
        reached = "a coordinator that crashes or is cut off while it tells the participants that all voted yes",
        source = "Bernstein, Hadzilacos and Goodman, section 7.5: why timeouts alone are not enough"
    )]
    DecideAlone,
    /// A participant that was down joins and leads the termination protocol as if it were uncertain.
    #[bug(
        breaks("agreement"),
        reached = "participants that restart while those that have decided are down",
        source = "Bernstein, Hadzilacos and Goodman, section 7.5: only operational processes terminate"
    )]
    RecoveredTakesPart,
    /// The coordinator commits as soon as one participant is pre-committed.
    #[bug(
        breaks("non_blocking_rule"),
        reached = "two participants",
        source = "Skeen, Nonblocking Commit Protocols, 1981"
    )]
    CommitBeforeAcks,
    /// The coordinator requests votes before it has synced the record of the transaction to its log.
    #[bug(
        breaks("once_per_request", "agreement"),
        reached = "crashes of the coordinator",
        source = "Bernstein, Hadzilacos and Goodman, section 7.5"
    )]
    UnforcedStart,
    /// A restarted coordinator replies again to clients whose transactions it had aborted earlier.
    #[bug(
        breaks("failures_final"),
        reached = "a coordinator that restarts at once, and clients that give up after few attempts",
        source = "found here, by mutation testing"
    )]
    AnswersAgain,
    /// The coordinator announces a commit before it has synced the commit to disk.
    #[bug(breaks("irrevocable"))]
    UnforcedCommit,
}

const BY_PROTOCOL: (&[BugInfo], &[BugInfo]) = Bug::BUGS.split_at(Bug::DecideAlone as usize);

/// The bugs of two-phase commit.
pub(crate) const TWO_PHASE_BUGS: &[BugInfo] = BY_PROTOCOL.0;

/// The bugs of three-phase commit.
pub(crate) const THREE_PHASE_BUGS: &[BugInfo] = BY_PROTOCOL.1;
