//! What the disks hold. A checkpoint is many records, and the one that makes them count.

use std::collections::BTreeMap;

use super::message::{Item, RecoveryId};
use super::stencil::State;
use seedstorm_base::ids::NodeId;
use seedstorm_model::process::Durable;

/// An item that arrived after the state was saved.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Received {
    /// The sender.
    pub from: NodeId,
    /// Its number on the link.
    pub number: u64,
    /// The item.
    pub item: Item,
}

/// A checkpoint of one worker.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Saved {
    /// The state.
    pub state: State,
    /// What has arrived since then. With coordinated checkpoints, it is what was on its way; otherwise, all.
    pub received: Vec<Received>,
    /// Whether all of it is there. Checkpoint 0, the state before the first step, is never saved.
    pub is_whole: bool,
}

/// A worker's disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Disk {
    /// The last recovery that it took part in.
    pub recovery: u64,
    /// The checkpoint from which it goes on after a crash.
    pub complete: u64,
    /// Its checkpoints, by number.
    pub checkpoints: BTreeMap<u64, Saved>,
}

/// One record.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Write {
    /// The state of this checkpoint, still without cells.
    State(u64, Box<State>),
    /// Its next cell.
    Cell(u64, u64),
    /// What has arrived since this checkpoint.
    Received(u64, Received),
    /// This checkpoint is whole.
    Whole(u64),
    /// Older checkpoints than this one are not needed any more, nor what arrived before it.
    Complete(u64),
    /// All go on from a checkpoint, and newer ones do not count.
    Recovery(RecoveryId),
}

impl Disk {
    /// The last recovery, as messages name it.
    pub(super) fn recovery_id(&self) -> RecoveryId {
        RecoveryId { number: self.recovery, checkpoint: self.complete }
    }

    fn saved(&mut self, checkpoint: u64) -> &mut Saved {
        self.checkpoints.entry(checkpoint).or_default()
    }
}

impl Durable for Disk {
    type Write = Write;

    fn apply(&mut self, write: Write) {
        match write {
            Write::Cell(checkpoint, tokens) => self.saved(checkpoint).state.cells.push(tokens),
            Write::State(checkpoint, state) => self.saved(checkpoint).state = *state,
            Write::Received(checkpoint, received) => self.saved(checkpoint).received.push(received),
            Write::Whole(checkpoint) => self.saved(checkpoint).is_whole = true,
            Write::Complete(checkpoint) => {
                self.complete = checkpoint;
                self.checkpoints.retain(|&number, _| number >= checkpoint);
            }
            Write::Recovery(RecoveryId { number, checkpoint }) => {
                (self.recovery, self.complete) = (number, checkpoint);
                self.checkpoints.retain(|&number, _| number == checkpoint);
            }
        }
    }
}
