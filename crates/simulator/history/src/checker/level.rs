//! Isolation levels of transactions, by the anomalies that they forbid (Adya, 1999; Cerone and Gotsman, "Analysing
//! snapshot isolation", 2018; for the order of real time, Papadimitriou, 1979).

use std::fmt;

use super::list_append::ListAppendResult;
use super::list_order::check_lists;
use super::registers::check_registers;
use super::{Anomaly, HistoryModel, Initial, Operation, name_in};
use crate::ReadError;
use crate::linearizability::Limits;

/// An isolation level. Of the first five, weaker ones come first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// Transactions may read what others have not committed, but do not overwrite each other in a cycle.
    ReadUncommitted,
    /// Transactions read only what others have committed.
    ReadCommitted,
    /// Each transaction reads a snapshot, and no two that run side by side write the same.
    SnapshotIsolation,
    /// The transactions have the same effect as some serial order of them.
    #[default]
    Serializable,
    /// That order contains each transaction that had ended before another began in this order.
    StrictSerializable,
    /// Adya's PL-2.99. It differs from serializability only for predicates, which these histories do not have.
    RepeatableRead,
    /// Read uncommitted, in the order of each client's transactions.
    StrongSessionReadUncommitted,
    /// The same for read committed.
    StrongSessionReadCommitted,
    /// The same for snapshot isolation.
    StrongSessionSnapshotIsolation,
    /// The same for serializability.
    StrongSessionSerializable,
    /// Read uncommitted, in the order of real time.
    StrongReadUncommitted,
    /// The same for read committed.
    StrongReadCommitted,
    /// The same for snapshot isolation.
    StrongSnapshotIsolation,
}

/// Which transactions that follow each other must take effect in that order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Precedence {
    None,
    /// Those of one client.
    Session,
    /// All.
    RealTime,
}

impl Level {
    /// All levels by name.
    pub const ALL: [(&'static str, Self); 13] = [
        ("read-uncommitted", Self::ReadUncommitted),
        ("read-committed", Self::ReadCommitted),
        ("snapshot-isolation", Self::SnapshotIsolation),
        ("serializable", Self::Serializable),
        ("strict-serializable", Self::StrictSerializable),
        ("repeatable-read", Self::RepeatableRead),
        ("strong-session-read-uncommitted", Self::StrongSessionReadUncommitted),
        ("strong-session-read-committed", Self::StrongSessionReadCommitted),
        ("strong-session-snapshot-isolation", Self::StrongSessionSnapshotIsolation),
        ("strong-session-serializable", Self::StrongSessionSerializable),
        ("strong-read-uncommitted", Self::StrongReadUncommitted),
        ("strong-read-committed", Self::StrongReadCommitted),
        ("strong-snapshot-isolation", Self::StrongSnapshotIsolation),
    ];

    /// The one of the first four levels that it is without its `Precedence`.
    #[must_use]
    pub const fn base(self) -> Self {
        self.parts().0
    }

    /// Whether it orders the transactions of each client, but not all in real time.
    #[must_use]
    pub const fn is_of_sessions(self) -> bool {
        matches!(self.precedence(), Precedence::Session)
    }

    pub(crate) const fn precedence(self) -> Precedence {
        self.parts().1
    }

    const fn parts(self) -> (Self, Precedence) {
        match self {
            Self::ReadUncommitted | Self::ReadCommitted | Self::SnapshotIsolation | Self::Serializable => {
                (self, Precedence::None)
            }
            Self::RepeatableRead => (Self::Serializable, Precedence::None),
            Self::StrongSessionReadUncommitted => (Self::ReadUncommitted, Precedence::Session),
            Self::StrongSessionReadCommitted => (Self::ReadCommitted, Precedence::Session),
            Self::StrongSessionSnapshotIsolation => (Self::SnapshotIsolation, Precedence::Session),
            Self::StrongSessionSerializable => (Self::Serializable, Precedence::Session),
            Self::StrongReadUncommitted => (Self::ReadUncommitted, Precedence::RealTime),
            Self::StrongReadCommitted => (Self::ReadCommitted, Precedence::RealTime),
            Self::StrongSnapshotIsolation => (Self::SnapshotIsolation, Precedence::RealTime),
            Self::StrictSerializable => (Self::Serializable, Precedence::RealTime),
        }
    }

    /// As [`forbids`](Self::forbids), within a check. There, the order of a session is still called that of time.
    pub(super) fn rejects(self, anomaly: &Anomaly) -> bool {
        self.forbids(anomaly.name.trim_end_matches("-realtime"))
    }

    /// Whether an anomaly of this name cannot occur at this level.
    #[must_use]
    pub fn forbids(self, anomaly: &str) -> bool {
        let with = |suffix, precedence| Some((anomaly.strip_suffix(suffix)?, precedence));
        let ordered = with("-realtime", Precedence::RealTime).or_else(|| with("-process", Precedence::Session));
        let (name, precedence) = ordered.unwrap_or((anomaly, Precedence::None));
        let weakest = match name {
            "G1a" | "G1b" | "G1c" => Self::ReadCommitted,
            "G-single" | "G-nonadjacent" | "lost-update" | "internal" | "no-snapshots" => Self::SnapshotIsolation,
            "G2-item" | "no-serial-order" => Self::Serializable,
            _ => Self::ReadUncommitted,
        };
        self.base() >= weakest && self.precedence() >= precedence
    }
}

/// Transactions that were checked.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TransactionCheck {
    /// What is wrong with them.
    pub result: ListAppendResult,
    /// An order that explains all reads, as indices into the history, if one was searched for and found.
    pub order: Option<Vec<usize>>,
}

impl From<ListAppendResult> for TransactionCheck {
    fn from(result: ListAppendResult) -> Self {
        Self { result, order: None }
    }
}

/// Transactions on lists or on registers, and how far their check goes.
#[derive(Clone, Copy, Debug)]
pub struct Transactions<'a> {
    /// Whether they are on lists or on registers.
    pub model: HistoryModel,
    /// What these held at first.
    pub initial: &'a Initial,
    /// The transactions, also those that have failed.
    pub operations: &'a [Operation],
    /// The limits of all searches together.
    pub limits: Limits<'a>,
    /// Whether to search for an order even if the verdict does not need one. Levels up to read committed have none.
    pub wants_order: bool,
}

impl Transactions<'_> {
    /// Steps that take less than a minute, for a check without a time limit.
    pub const DEFAULT_STEPS: u64 = 500_000_000;

    /// Checks them for an isolation level. Other anomalies are left out.
    ///
    /// # Errors
    /// If an operation is no such transaction, or if two wrote the same.
    pub fn check(&mut self, level: Level) -> Result<TransactionCheck, ReadError> {
        let check = if self.model == HistoryModel::Registers { check_registers } else { check_lists };
        let mut check = check(self, level)?;
        if level.precedence() == Precedence::Session {
            check.result.anomalies.iter_mut().for_each(Anomaly::attribute_to_sessions);
        }
        Ok(check)
    }

    /// The strongest of the first five levels that they have, if they are at least read committed, with the anomalies
    /// that forbid the next one.
    ///
    /// # Errors
    /// As those of [`check`](Self::check).
    pub fn strongest(&mut self) -> Result<(Option<Level>, TransactionCheck), ReadError> {
        let mut anomalies = Vec::new();
        let mut level = Level::StrictSerializable;
        loop {
            let mut check = self.check(level)?;
            if check.result.anomalies.is_empty() {
                check.result.anomalies = anomalies;
                return Ok((Some(level), check));
            }
            let is_weaker = |(_, other): &(&str, Level)| (Level::ReadCommitted..level).contains(other);
            let Some((_, weaker)) = Level::ALL.into_iter().rfind(is_weaker) else {
                return Ok((None, check));
            };
            (level, anomalies) = (weaker, check.result.anomalies);
        }
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(name_in(&Self::ALL, *self))
    }
}
