//! Operations and answers.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::kv::Value;
use seedstorm_base::time::Span;

/// The name of a key.
pub type Name = Value;

/// The number of a change of the store. All changes of one transaction have the same.
pub type Revision = u64;

/// Identifies a lease. Clients choose it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct LeaseId(pub u64);

impl fmt::Debug for LeaseId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "l{}", self.0)
    }
}

impl fmt::Display for LeaseId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "l{}", self.0)
    }
}

/// An operation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Op {
    /// Compares keys, and then does one of two things.
    Txn(Txn),
    /// Creates a lease that lasts this long after each renewal.
    Grant(LeaseId, Span),
    /// Renews a lease.
    KeepAlive(LeaseId),
    /// Ends a lease.
    Revoke(LeaseId),
    /// Asks for the changes of the keys whose names begin like this, from a revision on.
    Watch(Name, Revision),
    /// Forgets the changes before a revision. Every 1,000 revisions, the service does so by itself, and keeps the last
    /// 1,000.
    Compact(Revision),
    /// Renews all leases. A new leader does so under the setting `fresh_leases`.
    KeepAllAlive,
}

/// A transaction. With no comparison, the first actions are executed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Txn {
    /// What must hold for the first actions.
    pub compare: Vec<Compare>,
    /// The actions if all comparisons hold.
    pub then: Vec<Action>,
    /// The actions if one does not.
    pub otherwise: Vec<Action>,
}

/// A comparison. A key that does not exist has 0 in all fields but its value, with which every comparison fails.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Compare {
    /// The key.
    pub key: Name,
    /// What is compared.
    pub field: Field,
    /// How it is compared.
    pub relation: Relation,
    /// What it is compared with: a text, or a number.
    pub with: Value,
}

/// What is compared of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Field {
    /// Its value.
    Value,
    /// The revision in which it was created.
    Created,
    /// The revision in which it was last modified.
    Modified,
    /// How often it was modified since it was created, the creation included.
    Version,
}

/// How two values are compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Relation {
    /// They are equal.
    Equal,
    /// They differ.
    Different,
    /// The key's is less.
    Less,
    /// The key's is greater.
    Greater,
}

/// One action of a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Action {
    /// Sets the value of a key. It ends with the lease, if one is given.
    Put(Name, Value, Option<LeaseId>),
    /// Deletes a key.
    Delete(Name),
    /// Adds to the number that is the value of a key. A key that does not exist has 0.
    Add(Name, u64),
    /// Reads a key.
    Get(Name),
    /// Reads all keys whose names begin like this.
    List(Name),
}

/// What the store has under a key.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Item {
    /// Its value.
    pub value: Value,
    /// The revision in which it was created.
    pub created: Revision,
    /// The revision in which it was last modified.
    pub modified: Revision,
    /// How often it was modified since it was created, the creation included.
    pub version: u64,
    /// The lease that it ends with.
    pub lease: Option<LeaseId>,
}

/// A change of a key.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Event {
    /// The revision of the change.
    pub revision: Revision,
    /// The key.
    pub key: Name,
    /// Its value from then on, or `None` if it was deleted.
    pub value: Option<Value>,
}

/// The result of an operation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub enum Answer {
    /// It is done.
    #[default]
    Done,
    /// A transaction was executed.
    Txn {
        /// The revision of the store after it.
        revision: Revision,
        /// Whether all comparisons held.
        succeeded: bool,
        /// What its actions found, in their order.
        results: Vec<Outcome>,
    },
    /// The lease lasts this long from now on.
    Lease(Span),
    /// There are these changes, up to this revision.
    Events(Vec<Event>, Revision),
    /// There is no such lease, or not any more. Nothing was changed.
    NoLease(LeaseId),
    /// There is such a lease already. Nothing was changed.
    LeaseExists(LeaseId),
    /// The changes before this revision are no longer known.
    Compacted(Revision),
    /// The store has not reached this revision yet.
    Future(Revision),
    /// One list of actions of the transaction writes this key, and writes or deletes it again. Nothing was changed.
    DuplicateKey(Name),
}

/// What an action of a transaction found.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Outcome {
    /// `put`, and `delete`: whether the key existed.
    Existed(bool),
    /// `add`: the sum.
    Sum(u64),
    /// `get`, and `list`: the keys.
    Items(Vec<(Name, Item)>),
}

impl Op {
    /// Whether it has no effect on the store.
    #[must_use]
    pub fn is_read(&self) -> bool {
        match self {
            Self::Txn(txn) => {
                txn.then.iter().chain(&txn.otherwise).all(|action| matches!(action, Action::Get(_) | Action::List(_)))
            }
            Self::Watch(..) => true,
            Self::Grant(..) | Self::KeepAlive(_) | Self::Revoke(_) | Self::Compact(_) | Self::KeepAllAlive => false,
        }
    }
}

impl From<Txn> for Op {
    fn from(txn: Txn) -> Self {
        Self::Txn(txn)
    }
}

impl From<Action> for Op {
    fn from(action: Action) -> Self {
        Self::Txn(Txn { then: vec![action], ..Txn::default() })
    }
}
