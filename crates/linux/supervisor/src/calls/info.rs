//! Describes the machine. The answers are the same on every host.

use super::{CallResult, DONE, value};
use crate::abi::{Ptr, SECOND, u64s};
use crate::machine::Machine;
use crate::world::World;

/// The length of each field of a `utsname`.
const NAME: usize = 65;

impl<W: World> Machine<W> {
    /// How many bytes of memory the machine has.
    pub(super) fn memory_size(&self) -> u64 {
        self.world.settings().limits.memory_mib << 20
    }

    pub(super) fn getrandom(&mut self, thread: usize, to: Ptr, count: u64, flags: i32) -> CallResult {
        if flags & !7 != 0 {
            return Err(libc::EINVAL);
        }
        let bytes = self.random_bytes(thread, count.min(1 << 20) as usize);
        self.store(thread, to, &bytes).and(value(bytes.len() as u64))
    }

    pub(super) fn uname(&mut self, thread: usize, to: Ptr) -> CallResult {
        let fields = ["Linux", self.world.settings().name, "6.1.0", "#1", "x86_64", ""]
            .map(|text| text.bytes().take(NAME - 1).chain(std::iter::repeat(0)).take(NAME).collect::<Vec<u8>>());
        self.store(thread, to, &fields.concat()).and(DONE)
    }

    pub(super) fn sysinfo(&mut self, thread: usize, to: Ptr) -> CallResult {
        let (uptime, processes, unit) = (self.boot() / SECOND, 10, 1);
        let fields = [uptime, 0, 0, 0, self.memory_size(), self.memory_size() / 2, 0, 0, 0, 0, processes, 0, 0, unit];
        self.store(thread, to, &u64s(&fields)).and(DONE)
    }
}
