//! Limits the memory that the writes in the recorded turns of a server take.

use std::rc::Rc;

use seedstorm_machine::files::{BLOCK, Change, Data, Usage};

use crate::world::volumes::Updates;

/// The first bytes are recorded as they are, which is the fastest to play back.
const MOST_UNPACKED: u64 = 32 << 20;
/// How many bytes a recording may hold that it does not share with files, besides a quarter of what files hold.
const MOST_UNSHARED: u64 = 256 << 20;

/// The data of a write, in pages that it shares with the file for as long as the file has them.
pub(crate) struct PackedWrite {
    /// The index of the change in its turn.
    index: usize,
    data: Data,
}

/// The offset and the data of a change that has data.
fn data_of(change: &mut Change) -> Option<(u64, &mut Rc<[u8]>)> {
    match change {
        Change::Write { at, data, .. } => Some((*at, data)),
        Change::Install { data, .. } => Some((0, data)),
        _ => None,
    }
}

/// Counts the bytes of the recorded writes.
#[derive(Clone, Copy, Default)]
pub(crate) struct RecordedWrites {
    packed: u64,
    unpacked: u64,
}

impl RecordedWrites {
    /// Counts the writes of a turn, and takes the data out of those that consist mostly of whole pages.
    pub(crate) fn pack(&mut self, changes: &mut [(Change, Option<u64>)]) -> Vec<PackedWrite> {
        let mut packed = Vec::new();
        for (index, (change, _)) in changes.iter_mut().enumerate() {
            let Some((at, bytes)) = data_of(change) else { continue };
            let length = bytes.len() as u64;
            let shortest = if at.is_multiple_of(BLOCK) { BLOCK } else { 4 * BLOCK };
            if length < shortest || self.unpacked + length <= MOST_UNPACKED {
                self.unpacked += length;
                continue;
            }
            let mut data = Data::default();
            data.write(at, &std::mem::take(bytes));
            packed.push(PackedWrite { index, data });
            self.packed += length;
        }
        packed
    }

    /// Counts the writes to shared volumes.
    pub(crate) fn count(&mut self, updates: &Updates) {
        for change in updates.values().flat_map(|update| &update.changes) {
            if let Change::Write { data, .. } | Change::Install { data, .. } = change {
                self.unpacked += data.len() as u64;
            }
        }
    }

    /// About how many bytes only the recording holds, if the files of the server have this usage.
    pub(crate) fn unshared(self, usage: Usage) -> u64 {
        self.unpacked + self.packed.saturating_sub(usage.disk + usage.memory)
    }

    /// Whether the recording takes too much memory to be continued.
    pub(crate) fn is_too_large(self, usage: Usage) -> bool {
        self.unshared(usage) > MOST_UNSHARED + usage.disk / 4
    }
}

/// Puts the data back into the changes of a turn.
pub(crate) fn unpack(packed: &[PackedWrite], changes: &mut [(Change, Option<u64>)]) {
    for PackedWrite { index, data } in packed {
        if let Some((at, bytes)) = data_of(&mut changes[*index].0) {
            let mut all = vec![0; (data.len() - at) as usize];
            data.read(at, &mut all);
            *bytes = all.into();
        }
    }
}
