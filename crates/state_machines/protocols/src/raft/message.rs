//! Messages, timers and facts.

use std::rc::Rc;

use super::disk::Snapshot;
use super::log::{Entry, Index, Position, Term};
use super::membership::Membership;
use crate::kv::{Op, Store};
use crate::replicated::StateMachine;
use seedstorm_base::ids::{NodeId, OpId};
use seedstorm_base::time::Span;
use seedstorm_model::process::{Names, Payload, Shared};

/// A message between nodes. Each carries its sender's term, except for [`Message::PreVote`] and a granting
/// [`Message::PreVoted`]: these carry the term that the asking node would begin.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Names)]
pub enum Message<M: StateMachine = Store> {
    /// "Would you vote for me in this term, with a log that ends here?"
    PreVote {
        /// The term after the sender's.
        term: Term,
        /// Where the sender's log ends.
        last: Position,
    },
    /// The answer to [`Message::PreVote`].
    PreVoted {
        /// The requested term if granted, otherwise the sender's.
        term: Term,
        /// Whether the sender would vote for it.
        granted: bool,
    },
    /// "Vote for me in this term; my log ends here."
    RequestVote {
        /// The candidate's term.
        term: Term,
        /// Where the candidate's log ends.
        last: Position,
        /// Whether the leader itself asked for this election. If so, nodes that hear from that leader vote, too.
        transfer: bool,
    },
    /// The answer to [`Message::RequestVote`].
    Vote {
        /// The sender's term.
        term: Term,
        /// Whether the sender votes for the candidate.
        granted: bool,
    },
    /// A leader's entries. Without entries, it is a heartbeat.
    Append(Append<M::Op>),
    /// A leader's snapshot, sent instead of entries that the leader has dropped.
    Install {
        /// The leader's term.
        term: Term,
        /// The snapshot.
        snapshot: Shared<Snapshot<M>>,
        /// As in [`Append`].
        round: u64,
    },
    /// A leader asks this node to start an election at once (thesis 3.10).
    TimeoutNow {
        /// The leader's term.
        term: Term,
    },
    /// The answer to [`Message::Append`] and [`Message::Install`].
    Appended {
        /// The sender's term.
        term: Term,
        /// The round of the answered message.
        round: u64,
        /// The result for the entries.
        outcome: Outcome,
    },
    /// A message that says something about leases, too; see `old_lease`.
    WithLease {
        /// With a leader's message: how long the lease lasts that the answer renews. With a vote: how long earlier
        /// leaders may still hold a lease.
        lasts: Span,
        /// The message itself.
        message: Box<Self>,
    },
}

/// Entries that a leader sends.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Append<O: Payload = Op> {
    /// The leader's term.
    pub term: Term,
    /// The position of the entry before these.
    pub prev: Position,
    /// The entries. Messages to different followers share them.
    pub entries: Rc<[Entry<O>]>,
    /// The last entry that the leader knows to be committed.
    pub commit: Index,
    /// The latest round in which the leader confirms that it still leads; see `read`.
    pub round: u64,
}

/// The result of a leader's entries on a follower.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Outcome {
    /// The follower's log matches the leader's up to this entry, and is on disk.
    Matches(Index),
    /// The follower does not have the preceding entry.
    Conflicts {
        /// The index of the preceding entry.
        at: Index,
        /// The follower's last entry that the leader may have, too.
        hint: Position,
    },
    /// The message came from the leader of an earlier term. The receiver of this answer may by now lead the follower's
    /// term; for that term the answer confirms neither a log nor a round.
    Stale,
}

/// The timers of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// When it fires, a follower or candidate starts an election.
    Election,
    /// When it fires, a leader sends heartbeats.
    Heartbeat,
    /// When it fires, a leader checks whether it has heard from a majority.
    Quorum,
    /// When it fires, a node that does not sync each write syncs its log.
    Sync,
    /// When it fires, a leader that does not sync each write counts its own entries as stored.
    Written,
}

/// The facts that nodes report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Names)]
pub enum Fact {
    /// The node asked whether it would win an election.
    PreCampaigned {
        /// The term that it would begin.
        term: Term,
    },
    /// The node became a candidate.
    Campaigned {
        /// The term that it began.
        term: Term,
    },
    /// The node voted, and the vote is on disk.
    Voted {
        /// The term of the vote.
        term: Term,
        /// The candidate that it voted for.
        candidate: NodeId,
    },
    /// The node became leader.
    Elected {
        /// The term that it leads.
        term: Term,
    },
    /// The node was leader, and saw a higher term or lost its quorum. The loss of the quorum is reported separately,
    /// before this.
    SteppedDown {
        /// The term that it led.
        term: Term,
    },
    /// The node was leader and did not hear from a majority.
    QuorumLost {
        /// The term that it led.
        term: Term,
    },
    /// The leader knows that further entries are committed.
    Committed {
        /// The term that it leads.
        term: Term,
        /// The last committed entry.
        upto: Position,
    },
    /// The node dropped entries that its leader does not have.
    Truncated {
        /// The first dropped entry.
        from: Index,
    },
    /// The leader answered reads after a round that confirmed it as leader.
    ReadConfirmed {
        /// The confirmed round.
        round: u64,
    },
    /// The leader serves a read; the answer is sent next.
    ReadServed {
        /// The read operation.
        id: OpId,
        /// The last entry that the leader had applied.
        applied: Index,
    },
    /// The node saved a snapshot of its state.
    SnapshotTaken {
        /// The last entry that the snapshot covers.
        upto: Index,
    },
    /// The node dropped the beginning of its log.
    Compacted {
        /// The last dropped entry.
        upto: Index,
    },
    /// The leader sent a snapshot.
    SnapshotSent {
        /// The follower that it was sent to.
        to: NodeId,
        /// The last entry that the snapshot covers.
        upto: Index,
    },
    /// The node replaced its state and log by a leader's snapshot.
    SnapshotInstalled {
        /// The last entry that the snapshot covers.
        upto: Index,
    },
    /// The leader appended a membership change.
    ChangeBegun {
        /// The index of the change.
        at: Index,
        /// The new membership.
        to: Membership,
    },
    /// The leader knows that a membership change is committed; for a joint change, that its end is committed.
    ChangeDone {
        /// The index of the change.
        at: Index,
    },
    /// The leader asked another node to start an election.
    HandedOver {
        /// The node that was asked.
        to: NodeId,
    },
    /// The node redirected a client to the leader.
    Redirected {
        /// The node that it believes to be the leader.
        to: NodeId,
    },
    /// The node answered a repeated command from the client's session.
    Deduplicated {
        /// The last entry that the node had applied.
        applied: Index,
    },
    /// The leader answered reads under its lease.
    LeaseRead {
        /// The latest round that a majority had answered.
        round: u64,
    },
}
