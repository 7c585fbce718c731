//! Reads and changes the users, groups and capabilities of threads.

use super::{CallResult, DONE, value};
use crate::abi::{Errno, Ptr, u32_at, u32s};
use crate::credentials::{Capability, Credentials, IdKind};
use crate::machine::Machine;
use crate::world::World;

/// `NGROUPS_MAX`.
const MOST_GROUPS: u32 = 65_536;

/// The versions of the structures of `capget` and `capset`.
const CAPABILITY_VERSIONS: [u32; 3] = [0x1998_0330, 0x2007_1026, 0x2008_0522];

impl<W: World> Machine<W> {
    pub(super) fn change_credentials(
        &mut self,
        thread: usize,
        change: impl FnOnce(&mut Credentials) -> Result<(), Errno>,
    ) -> CallResult {
        change(&mut self.threads[thread].inherited.credentials)?;
        self.process_mut(thread).owner = self.credentials(thread).owner();
        DONE
    }

    pub(super) fn store_ids(&mut self, thread: usize, kind: IdKind, to: [Ptr; 3]) -> CallResult {
        let mut ids = self.credentials(thread).ids(kind).all().into_iter().zip(to);
        ids.try_for_each(|(id, to)| self.store(thread, to, &id.to_le_bytes())).and(DONE)
    }

    pub(super) fn getgroups(&mut self, thread: usize, room: i32, to: Ptr) -> CallResult {
        let groups = &self.credentials(thread).groups;
        match usize::try_from(room) {
            Ok(0) => {}
            Ok(room) if room >= groups.len() => self.store(thread, to, &u32s(groups))?,
            _ => return Err(libc::EINVAL),
        }
        value(groups.len() as u64)
    }

    pub(super) fn setgroups(&mut self, thread: usize, count: u32, from: Ptr) -> CallResult {
        self.credentials(thread).require(Capability::Setgid)?;
        if count > MOST_GROUPS {
            return Err(libc::EINVAL);
        }
        let mut groups: Vec<u32> =
            self.load(thread, from, 4 * count as usize)?.chunks(4).map(|id| u32_at(id, 0)).collect();
        groups.sort_unstable();
        self.threads[thread].inherited.credentials.groups = groups;
        DONE
    }

    /// How many 32-bit words each set has in the version that a header names, and the thread that it names.
    fn capability_header(&self, thread: usize, header: Ptr) -> Result<(usize, usize), Errno> {
        let version = self.load_u32(thread, header)?;
        if !CAPABILITY_VERSIONS.contains(&version) {
            return self.store(thread, header, &CAPABILITY_VERSIONS[2].to_le_bytes()).and(Err(libc::EINVAL));
        }
        let named = self.named_thread(thread, self.load_u32(thread, header.plus(4))?.cast_signed())?;
        Ok((if version == CAPABILITY_VERSIONS[0] { 1 } else { 2 }, named))
    }

    pub(super) fn capget(&mut self, thread: usize, header: Ptr, to: Ptr) -> CallResult {
        let (words, named) = match self.capability_header(thread, header) {
            // This is how programs ask for the version.
            Err(libc::EINVAL) if to.is_null() => return DONE,
            header => header?,
        };
        let Credentials { effective, permitted, inheritable, .. } = *self.credentials(named);
        let halves =
            (0..words).flat_map(|word| [effective, permitted, inheritable].map(|set| (set >> (32 * word)) as u32));
        self.store_optional(thread, to, &u32s(&halves.collect::<Vec<u32>>())).and(DONE)
    }

    pub(super) fn capset(&mut self, thread: usize, header: Ptr, from: Ptr) -> CallResult {
        let (words, named) = self.capability_header(thread, header)?;
        if named != thread {
            return Err(libc::EPERM);
        }
        let mut given = self.load(thread, from, 12 * words)?;
        given.resize(24, 0);
        let sets = [0, 4, 8].map(|at| u64::from(u32_at(&given, at)) | u64::from(u32_at(&given, at + 12)) << 32);
        self.change_credentials(thread, |credentials| credentials.set_capabilities(sets))
    }
}
