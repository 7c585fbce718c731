//! The store: it holds the updates of all workers, and refuses tokens that are out of date.

use std::fmt;

use super::bugs::Bug;
use super::message::{Disk, Fact, Message, UserFact, Write};
use super::{Coordination, Revision};
use seedstorm_base::ids::NodeId;
use seedstorm_model::process::{Io, Shared};

/// The updates that a store holds, each identified by a number.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct Updates(pub Shared<Vec<u64>>);

/// There can be thousands.
impl fmt::Debug for Updates {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} updates", self.0.len())
    }
}

/// What a worker asks the store.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum StoreRequest {
    /// What it holds.
    Read,
    /// To hold this from now on.
    Write(Updates),
}

/// What the store answers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum StoreReply {
    /// It holds this.
    Holds(Updates),
    /// It was written.
    Written,
    /// The token is out of date.
    Refused,
}

/// What the store has on its disk, and in its memory.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Stored {
    /// The newest token that it has seen.
    pub token: Revision,
    /// The updates.
    pub updates: Updates,
}

impl Stored {
    pub(super) fn boot(disk: &Disk, io: &Io<'_, Coordination>) -> Self {
        let mut stored = disk.stored.clone();
        if io.config().injected_bug.is(Bug::ForgottenToken) {
            stored.token = 0;
        }
        stored
    }

    pub(super) fn on_request(
        &mut self,
        from: NodeId,
        token: Revision,
        request: StoreRequest,
        io: &mut Io<'_, Coordination>,
    ) {
        let injected_bug = io.config().injected_bug;
        let is_read = request == StoreRequest::Read;
        let is_fenced = io.config().params.fenced
            && !injected_bug.is(Bug::IgnoredToken)
            && !(is_read && injected_bug.is(Bug::FenceWritesOnly));
        if is_fenced && token < self.token {
            io.fact(Fact::User(UserFact::Fenced { token }));
            return io.send(from, Message::Reply(token, StoreReply::Refused));
        }
        let is_new = is_fenced && token > self.token;
        if is_new {
            self.token = token;
        }
        match request {
            StoreRequest::Read => {
                if is_new {
                    io.persist(Write::Stored(self.clone()));
                }
                io.send(from, Message::Reply(token, StoreReply::Holds(self.updates.clone())));
            }
            StoreRequest::Write(updates) => {
                self.updates = updates.clone();
                io.persist(Write::Stored(self.clone()));
                io.fact(Fact::User(UserFact::Stored { token, updates }));
                io.send(from, Message::Reply(token, StoreReply::Written));
            }
        }
    }
}
