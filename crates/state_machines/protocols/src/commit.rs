//! What the atomic commitment protocols have in common: bank transactions over several participants, messages, logs and
//! guarantees.
//!
//! Accounts are distributed over *participants*. A client asks a *coordinator* to transfer money between accounts. The
//! client's number determines the coordinator, so that no other node can execute the same request. A transaction has
//! three stages.
//!
//! **Work.** The coordinator sends each participant its changes ([`Message::Work`]). A participant locks the accounts
//! and confirms ([`Message::Done`]). It never waits for a lock: if one is taken, it refuses at once, the
//! transaction aborts, and the client may retry. Deadlocks are therefore impossible. Work is kept in memory only and is
//! undone by a crash. Until it has voted, a participant may also drop the work itself if it hears nothing for too long.
//!
//! **Vote.** The coordinator asks whether the work can be made permanent ([`Message::Prepare`]). A participant that
//! votes yes first forces the changes to its log. From then on it is *uncertain*: it cannot decide alone any more, and
//! keeps its locks, even after a crash.
//!
//! **Decision.** The protocols differ in how participants learn the decision despite failures:
//! [`two_phase`](super::two_phase) and [`three_phase`](super::three_phase).
//!
//! **Boot numbers.** A crash erases what a participant knew of work that it had not voted on. If it forgot a refusal, a
//! duplicated message could make it repeat the work and vote differently. The boots of a node are therefore counted on
//! its disk. A participant sends its boot number with its work, and votes only on work from the same boot; until the
//! next crash, it remembers which transactions it has dropped. This way, a refusal need not be logged. Only an abort
//! after a timeout is, since the coordinator may not have heard of any boot by then. For the same reason as there are
//! boot numbers, the name of a transaction contains that of its coordinator.
//!
//! **Reads.** A transaction that only reads has a single participant here. The participant answers and votes in one
//! message, holds no lock afterwards and needs no decision: the read-only vote of R* (Mohan, Lindsay and Obermarck,
//! "Transaction Management in the R* Distributed Database Management System", 1986).
//!
//! Simplifications: participants never prune the outcomes in their logs, and all locks are exclusive.

mod bugs;
pub mod check;
mod config;
mod coordinator_state;
mod explain;
mod log;
mod message;
mod participant_state;
#[cfg(test)]
pub(super) mod tests;
pub(super) mod view_rows;
mod workload;

use std::fmt;

pub(super) use bugs::{Bug, THREE_PHASE_BUGS, TWO_PHASE_BUGS};
pub use config::{CommitConfig, CommitParams};
pub(super) use config::{all_nodes, bound, node_status};
pub use coordinator_state::{CoordinatorState, OngoingTxn, Stage};
pub(super) use coordinator_state::{send_decision, write_forced, write_unforced};
pub(super) use explain::explain;
pub use log::{Balance, Branch, CoordinatorRecord, Log, Record};
pub use message::{Fact, Message, Refusal, Timer};
pub use participant_state::ParticipantState;
pub use workload::{Bank as BankLoad, BankParams, Op, Reply};

use seedstorm_model::process::{NodeId, Process};

/// An account. Its number determines the participant that stores it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Account(pub u32);

impl fmt::Debug for Account {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a{}", self.0)
    }
}

impl fmt::Display for Account {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a{}", self.0)
    }
}

/// A transaction, named by its coordinator, the coordinator's boot number and a counter.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Txn {
    /// The coordinator.
    pub coordinator: NodeId,
    /// The coordinator's boot number, as counted on its disk.
    pub life: u32,
    /// Counted from 1 after each boot.
    pub n: u32,
}

/// Short form: `n0.1.7`.
impl fmt::Display for Txn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.coordinator, self.life, self.n)
    }
}

impl fmt::Debug for Txn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The outcome of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Outcome {
    /// All changes take effect.
    Commit,
    /// No change takes effect.
    Abort,
}

/// An account, and the amount that is added to it.
pub type Change = (Account, i64);

/// A node of a commitment protocol, as the shared code sees it.
pub trait CommitNode:
    Process<Config = CommitConfig, Msg = Message, Timer = Timer, Disk = Log, Op = Op, Reply = Reply, Fact = Fact>
{
    /// Its memory as a participant.
    fn participant_state(&self) -> &ParticipantState;

    /// Its copy of the log on its disk.
    fn log(&self) -> &Log;

    /// Its memory as a coordinator.
    fn coordinator_state(&self) -> &CoordinatorState;

    /// A transaction that the node has not finished: it works on it, does not know the outcome, or must still tell
    /// others about it.
    fn unfinished(&self) -> Option<Txn> {
        let working = self.coordinator_state().ongoing.keys().chain(self.participant_state().active.keys());
        working.chain(self.log().prepared.keys()).copied().next()
    }
}
