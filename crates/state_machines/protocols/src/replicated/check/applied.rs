//! The applied commands, read from whichever replica applies them first.

use crate::replicated::{CommandKind, OpOf, Replica};
use seedstorm_base::ids::{ClientId, OpId};
use seedstorm_base::time::Span;
use seedstorm_kv::lookup::Lookup;

/// Reads each applied entry once, in order.
#[derive(Clone, Debug, Default, Hash)]
pub struct AppliedLog {
    /// Number of entries read.
    read: u64,
    /// The last entry that any node has applied.
    applied: u64,
    /// Each client's last command.
    last: Lookup<ClientId, u64>,
}

/// An applied entry.
#[derive(Debug)]
pub struct Applied<'a, O> {
    /// Its index.
    pub index: u64,
    /// The time in it, if the machine asks for it.
    pub now: Option<Span>,
    /// The operation on the machine that takes effect here. Later copies of a command have none.
    pub by: Option<(OpId, &'a O)>,
}

impl AppliedLog {
    /// Reads what `replica` has applied and no other had.
    #[inline]
    pub fn read<P: Replica>(&mut self, replica: &P, mut each: impl FnMut(Applied<'_, OpOf<P>>)) {
        let applied = replica.applied();
        self.applied = self.applied.max(applied);
        while self.read < applied {
            let index = self.read + 1;
            let Some(command) = replica.command(index) else { return };
            self.read = index;
            let is_new = command.id().is_some_and(|id| self.last.raise(id.client, id.n));
            let by = match command {
                CommandKind::Operation(id, op) if is_new => Some((id, op)),
                _ => None,
            };
            each(Applied { index, now: replica.time(index), by });
        }
    }

    /// Whether it has read everything that any node has applied. It has not if an entry was dropped before it could
    /// be read.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.read == self.applied
    }
}
