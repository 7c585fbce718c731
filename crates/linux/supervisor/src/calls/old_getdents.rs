//! `getdents`, the predecessor of `getdents64`. Sanitizers list threads with it.

use super::CallResult;
use crate::abi::{Fd, Ptr};
use crate::machine::{Answer, Machine};
use crate::world::World;

/// The offsets of `d_reclen` and `d_type` in a `struct linux_dirent64`.
const LENGTH: usize = 16;
const TYPE: usize = 18;

impl<W: World> Machine<W> {
    /// An entry has the same length in both formats. In the old one, its type is the last byte.
    pub(super) fn old_getdents(&mut self, thread: usize, fd: Fd, buffer: Ptr, size: u32) -> CallResult {
        let answer = self.getdents(thread, fd, buffer, size)?;
        let Answer::Return(length @ 1..) = answer else { return Ok(answer) };
        let (mut bytes, mut start) = (self.load(thread, buffer, length as usize)?, 0);
        while let Some(&[low, high]) = bytes.get(start + LENGTH..start + TYPE) {
            let end = start + usize::from(u16::from_le_bytes([low, high]));
            let Some(rest @ [_, ..]) = bytes.get_mut(start + TYPE..end) else { break };
            rest.rotate_left(1);
            start = end;
        }
        self.store(thread, buffer, &bytes).and(Ok(answer))
    }
}
