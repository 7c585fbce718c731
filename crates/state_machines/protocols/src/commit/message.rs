//! Messages, timers and facts of commitment protocols.

use super::{Account, Change, Outcome, Txn};
use seedstorm_base::ids::OpId;
use seedstorm_model::process::Voters;

/// Messages between nodes. Each protocol uses some of them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Message {
    /// Coordinator to participant: make these changes.
    Work(Txn, Vec<Change>),
    /// The work is done, under this boot number.
    Done(Txn, u32),
    /// The work was refused.
    Refused(Txn, Refusal),
    /// Coordinator to participant: what is the balance of this account?
    Read(OpId, Account),
    /// The balance, or `None` if the account is locked.
    Balance(OpId, Option<i64>),
    /// Request to vote on the work done under this boot number, with all participants.
    Prepare(Txn, u32, Voters),
    /// The vote: `true` for yes.
    Vote(Txn, bool),
    /// All participants have voted yes.
    PreCommit(Txn),
    /// The sender is pre-committed: it knows that all have voted yes.
    PreCommitted(Txn),
    /// The outcome.
    Decision(Txn, Outcome),
    /// The sender has committed and will not ask for the outcome again.
    Acked(Txn),
    /// To the coordinator: what is the outcome?
    Inquire(Txn),
    /// To any other node: do you know the outcome?
    Query(Txn),
    /// From the leader of a termination: what is your state?
    StateRequest(Txn),
    /// The sender is uncertain (`false`) or pre-committed (`true`).
    State(Txn, bool),
    /// The sender was down and knows only that it voted yes.
    Recovering(Txn),
}

/// Why a participant refuses to do its work.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Refusal {
    /// Another transaction has locked an account.
    Locked,
    /// An account has too little money.
    Overdrawn,
}

/// Timers of nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// Coordinator: participants have not answered in time.
    Answers(Txn),
    /// Participant that has not voted: the request to vote is overdue.
    Prepare(Txn),
    /// Participant that voted yes: the next message is overdue.
    Decision(Txn),
    /// Leader of a termination: the answers are due.
    Collect(Txn),
    /// Repeat a question or a notification.
    Again(Txn),
}

/// Facts that nodes report to the invariants.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Fact {
    /// A coordinator began a transaction.
    Begun {
        /// The transaction.
        txn: Txn,
        /// The client's request.
        id: OpId,
        /// The participants.
        participants: Voters,
    },
    /// A participant has done its work.
    Worked {
        /// The transaction.
        txn: Txn,
        /// The version of each account that it found: the last transaction that had changed it.
        seen: Vec<(Account, Option<Txn>)>,
    },
    /// A participant refused to do its work.
    Refused(Txn, Refusal),
    /// A participant returned a balance.
    Read {
        /// The client's request.
        id: OpId,
        /// The account.
        account: Account,
        /// The version that it returned: the last transaction that had changed the account.
        version: Option<Txn>,
    },
    /// A node heard nothing for too long.
    TimedOut(Txn),
    /// A participant voted. A yes vote is on its disk.
    Voted {
        /// The transaction.
        txn: Txn,
        /// The vote.
        yes: bool,
    },
    /// A participant restarted, has voted yes and does not know the outcome.
    Recovered(Txn),
    /// A participant learned that all have voted yes.
    PreCommitted(Txn),
    /// A participant leads the termination of a transaction.
    Leads(Txn),
    /// A node decided. A commit is on its disk. Also reported after a restart.
    Decided {
        /// The transaction.
        txn: Txn,
        /// The decision.
        outcome: Outcome,
    },
    /// A coordinator has finished with a transaction.
    Ended(Txn),
}
