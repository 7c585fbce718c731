//! The data that survives a crash. It is one file, so an acceptance is never on disk without the promise written before
//! it.

use super::log::{Commands, Log, Slot};
use crate::kv::Op;
use crate::paxos::Ballot;
use seedstorm_model::process::{Damage, Durable, Payload, RandomSource};

/// A node's disk.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Disk<O: Payload = Op> {
    /// The node takes part in no ballot below this one.
    pub promised: Ballot,
    /// The last slot up to which the log is known to hold the decided commands. The node may have known more before a
    /// crash.
    pub decided: Slot,
    /// The accepted commands.
    pub log: Log<O>,
    /// What is wrong with it, if anything.
    pub damaged: Option<Damage>,
}

/// One record written to disk.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Write<O: Payload = Op> {
    /// A promise to take part in no lower ballot.
    Promise {
        /// The promised ballot.
        ballot: Ballot,
        /// The last slot known to be decided.
        decided: Slot,
    },
    /// Accepted commands.
    Accept {
        /// The ballot in which they were accepted.
        ballot: Ballot,
        /// The slot of the first command.
        first: Slot,
        /// The commands, for consecutive slots.
        commands: Commands<O>,
        /// The last slot known to be decided. Slots up to it are not overwritten.
        decided: Slot,
    },
    /// Decided commands, for the slots right after the last one known to be decided.
    Learn {
        /// The slot of the first command.
        first: Slot,
        /// The commands, for consecutive slots.
        commands: Commands<O>,
    },
}

impl<O: Payload> Default for Disk<O> {
    fn default() -> Self {
        Self { promised: Ballot::default(), decided: 0, log: Log::default(), damaged: None }
    }
}

impl<O: Payload> Durable for Disk<O> {
    type Write = Write<O>;

    fn apply(&mut self, write: Write<O>) {
        match write {
            Write::Promise { ballot, decided } => {
                self.promised = ballot;
                self.decided = decided;
            }
            Write::Accept { ballot, first, commands, decided } => {
                self.promised = self.promised.max(ballot);
                self.decided = decided;
                self.log.accept(first, ballot, &commands, decided);
            }
            Write::Learn { first, commands } => {
                self.decided = first - 1 + commands.len() as u64;
                self.log.learn(first, &commands);
            }
        }
    }

    fn damage(&mut self, damage: Damage, rng: &mut dyn RandomSource) -> bool {
        self.damaged = Some(damage);
        self.log.damage(damage, rng);
        true
    }
}
