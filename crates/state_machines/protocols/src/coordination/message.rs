//! Messages, timers, facts, and what the disks hold.

use std::fmt::{self, Debug};

use super::store::{StoreReply, StoreRequest, Stored, Updates};
use super::{Answer, Event, Name, Op, Registry, Reply, Revision};
use crate::raft::{self, AsRaftFact};
use seedstorm_base::ids::{NodeId, OpId};
use seedstorm_model::process::{Durable, Names};

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Message {
    /// One between servers.
    Server(raft::Message<Registry>),
    /// A node asks the service.
    Ask(OpId, Op),
    /// The service answers.
    Answer(OpId, Reply),
    /// A node asks for the changes of these keys from a revision on, as soon as there are some.
    Watch(Name, Revision),
    /// The answer to a watch from this revision on.
    Changes(Revision, Answer),
    /// A worker asks the store, with the token of its lock.
    Request(Revision, StoreRequest),
    /// The store answers a request with this token.
    Reply(Revision, StoreReply),
    /// A caller's call with this number.
    Call(u64),
    /// An instance answers it.
    Called(u64),
}

/// A node's timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// One of the server.
    Server(raft::Timer),
    /// The service has not answered: the session with this number asks again.
    Again(u8),
    /// The store or an instance has not answered.
    NoReply,
    /// The lease must be renewed, or the watch.
    KeepAlive,
    /// The node goes on: after its rest, after its work, or to try the lock again.
    Continue,
}

/// What a node reports.
#[derive(Clone, PartialEq, Eq, Hash)]
pub enum Fact {
    /// What a server reports.
    Server(raft::Fact),
    /// What its users report.
    User(UserFact),
}

/// What a node reports that uses the service.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Names)]
pub enum UserFact {
    /// A worker has got the lock.
    Locked {
        /// Its token.
        token: Revision,
    },
    /// The store has written, and confirms it next.
    Stored {
        /// The token of the request.
        token: Revision,
        /// What it holds now.
        updates: Updates,
    },
    /// The store has refused an old token.
    Fenced {
        /// The token of the request.
        token: Revision,
    },
    /// A caller has read who is registered.
    Listed {
        /// In this revision.
        at: Revision,
    },
    /// A caller has seen all changes of who is registered.
    Changed {
        /// From this revision on.
        from: Revision,
        /// Up to this one.
        upto: Revision,
        /// The changes.
        events: Vec<Event>,
    },
    /// A caller has called an instance.
    Called {
        /// The instance.
        to: NodeId,
        /// Whether it answered.
        answered: bool,
    },
    /// The service has counted a caller's call.
    Counted {
        /// In this revision.
        at: Revision,
    },
}

/// Facts are shown without who reports them.
impl Debug for Fact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Server(fact) => fact.fmt(f),
            Self::User(fact) => fact.fmt(f),
        }
    }
}

impl AsRaftFact for Fact {
    fn as_raft(&self) -> Option<&raft::Fact> {
        match self {
            Self::Server(fact) => Some(fact),
            Self::User(_) => None,
        }
    }
}

/// A node's disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Disk {
    /// That of the server.
    pub server: raft::Disk<Registry>,
    /// That of the store.
    pub stored: Stored,
    /// The boot number of a user of the service, counted from a random one.
    pub boots: u32,
}

/// One record.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Write {
    /// One of the server.
    Server(raft::Write<Registry>),
    /// Replaces what the store has.
    Stored(Stored),
    /// Replaces the number of boots.
    Boots(u32),
}

impl Durable for Disk {
    type Write = Write;

    fn apply(&mut self, write: Write) {
        match write {
            Write::Server(write) => self.server.apply(write),
            Write::Stored(stored) => self.stored = stored,
            Write::Boots(boots) => self.boots = boots,
        }
    }

    fn file(write: &Write) -> u8 {
        match write {
            Write::Server(write) => raft::Disk::<Registry>::file(write),
            Write::Stored(_) | Write::Boots(_) => 3,
        }
    }
}
