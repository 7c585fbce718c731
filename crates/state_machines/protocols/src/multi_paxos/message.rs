//! Messages, timers and facts.

use std::rc::Rc;

use super::log::{Accepted, Commands, Slot};
use crate::kv::Op;
use crate::paxos::Ballot;
use seedstorm_base::ids::NodeId;
use seedstorm_model::process::{Names, Payload};

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Names)]
pub enum Message<O: Payload = Op> {
    /// Asks for a promise to take part in no lower ballot, and for the commands accepted from a slot on (phase 1a, for
    /// all slots at once).
    Prepare {
        /// The sender's ballot.
        ballot: Ballot,
        /// The first slot that the sender does not know to be decided.
        first: Slot,
    },
    /// The answer to [`Message::Prepare`] (phase 1b).
    Promise(Promise<O>),
    /// Asks acceptors to accept commands (phase 2a).
    Accept {
        /// The sender's ballot.
        ballot: Ballot,
        /// The slot of the first command.
        first: Slot,
        /// The commands, for consecutive slots. Messages to different followers share them.
        commands: Commands<O>,
        /// The last decided slot. The slots up to it hold the commands accepted in this ballot, or were decided
        /// earlier.
        decided: Slot,
    },
    /// The answer to [`Message::Accept`] (phase 2b).
    Accepted {
        /// The ballot of the answered message.
        ballot: Ballot,
        /// The last slot up to which the acceptor has each slot on its disk, accepted in this ballot or decided.
        upto: Slot,
    },
    /// A sign of life from the leader.
    Heartbeat {
        /// The leader's ballot.
        ballot: Ballot,
        /// As in [`Message::Accept`].
        decided: Slot,
    },
    /// Commands that were decided before the leader's ballot, for a follower that lacks them.
    Decided {
        /// The leader's ballot.
        ballot: Ballot,
        /// The slot of the first command.
        first: Slot,
        /// The commands, for consecutive slots.
        commands: Commands<O>,
    },
    /// The answer to [`Message::Heartbeat`] and [`Message::Decided`].
    Heard {
        /// The ballot of the answered message.
        ballot: Ballot,
        /// As in [`Message::Accepted`].
        upto: Slot,
    },
    /// Rejects a message because the sender has promised a higher ballot.
    Rejected {
        /// The promised ballot.
        ballot: Ballot,
    },
}

/// An acceptor's answer to the proposer of a ballot.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Promise<O: Payload = Op> {
    /// The promised ballot: the acceptor takes part in no lower one.
    pub ballot: Ballot,
    /// The requested slot, which is that of the first element of `accepted`.
    pub first: Slot,
    /// The command that it accepted last in each slot from there on, with `None` for empty slots.
    pub accepted: Rc<[Option<Accepted<O>>]>,
    /// The last slot up to which the accepted commands are decided.
    pub decided: Slot,
}

/// The timers of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// When it fires, a follower or candidate begins a ballot.
    Election,
    /// When it fires, a leader sends heartbeats.
    Heartbeat,
    /// When it fires, a leader checks whether it has heard from a majority.
    Quorum,
}

/// The facts that nodes report.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Names)]
pub enum Fact<O: Payload = Op> {
    /// The node began a ballot.
    Prepared {
        /// The new ballot.
        ballot: Ballot,
    },
    /// The node promised to take part in no lower ballot, and the promise is on disk.
    Promised {
        /// The promised ballot.
        ballot: Ballot,
    },
    /// A majority promised, and the node leads.
    Elected {
        /// The ballot in which it leads.
        ballot: Ballot,
    },
    /// The new leader must propose commands that earlier ballots may have had decided.
    Bound {
        /// The first slot of these commands.
        first: Slot,
        /// The last slot.
        last: Slot,
    },
    /// The new leader proposes no-ops for empty slots.
    GapFilled {
        /// Number of these slots.
        slots: u64,
    },
    /// The leader proposes commands.
    Proposed {
        /// The leader's ballot.
        ballot: Ballot,
        /// The slot of the first command.
        first: Slot,
        /// The commands, for consecutive slots.
        commands: Commands<O>,
    },
    /// The node accepted commands, and they are on disk.
    Accepted {
        /// The ballot in which it accepted them.
        ballot: Ballot,
        /// The first accepted slot.
        first: Slot,
        /// The last accepted slot.
        last: Slot,
    },
    /// The node restarted, and found accepted commands on its disk.
    Recovered {
        /// The ballot in which it accepted them.
        ballot: Ballot,
        /// The first accepted slot.
        first: Slot,
        /// The last accepted slot.
        last: Slot,
    },
    /// The leader knows that further slots are decided.
    Chosen {
        /// The leader's ballot.
        ballot: Ballot,
        /// The last decided slot.
        upto: Slot,
    },
    /// The node received decided commands that it had missed.
    CaughtUp {
        /// The last slot that it knows to be decided now.
        upto: Slot,
    },
    /// A candidate or leader gave up its own ballot because of a higher one.
    Preempted {
        /// The higher ballot.
        by: Ballot,
    },
    /// The node was leader and did not hear from a majority.
    QuorumLost {
        /// The ballot in which it led.
        ballot: Ballot,
    },
    /// The node redirected a client to the leader.
    Redirected {
        /// The node that it believes to be the leader.
        to: NodeId,
    },
    /// The node answered a repeated command from the client's session.
    Deduplicated {
        /// The last slot that it had applied.
        applied: Slot,
    },
}
