//! Gives mappings the same addresses and the same code on every host.
//!
//! Whether the kernel aligns a large mapping for huge pages depends on its version and on the file system. So the
//! supervisor places those itself, one after another. It also places those with `MAP_32BIT`, whose addresses the kernel
//! randomizes separately.

use std::ops::Range;

use crate::abi::{Errno, Fd, Ptr};
use crate::cpu::{self, sites};
use crate::guest::{self, LARGE_MAPPING};
use crate::layout::{LARGE, LOW, OVERFLOW};
use crate::machine::Machine;
use crate::object::Kind;
use crate::pages::PAGE;
use crate::world::World;

const HUGE_PAGE: u64 = 2 << 20;
/// The longest mapping that each host has room for. It is far more than programs reserve.
const LONGEST: u64 = 1 << 45;
/// The swap space that the heuristic for overcommitted memory counts, besides the machine's memory.
const SWAP: u64 = 64 << 30;

/// How far the next large mapping is from one of this length.
fn room_for(length: u64) -> u64 {
    length.next_multiple_of(HUGE_PAGE) + HUGE_PAGE
}

/// Whether a large mapping at this address ends in the region in which it begins.
fn fits(start: u64, length: u64) -> bool {
    start + room_for(length) <= if start >= LARGE.start { LARGE.end } else { OVERFLOW.end }
}

impl<W: World> Machine<W> {
    /// Chooses the address of a large mapping. Returns 0 if the regions for them are used up.
    fn place_large(&mut self, thread: usize, length: u64) -> u64 {
        let mut start = self.process(thread).next_large;
        if start >= LARGE.start && !fits(start, length) {
            start = OVERFLOW.start;
        }
        // Runtimes such as V8 choose addresses of their own in that region.
        while OVERFLOW.contains(&start) {
            match self.first_free(thread, start, length).next_multiple_of(HUGE_PAGE) {
                free if free == start => break,
                free if free >= OVERFLOW.end => return 0,
                free => start = free,
            }
        }
        if !fits(start, length) {
            return 0;
        }
        self.reserve_until(thread, start + room_for(length));
        start
    }

    /// The lowest address from `start` on at which this many bytes are free.
    fn first_free(&self, thread: usize, mut start: u64, length: u64) -> u64 {
        for mapping in guest::mappings(self.threads[thread].real) {
            if mapping.addresses.start < start + length {
                start = start.max(mapping.addresses.end);
            }
        }
        start
    }

    /// Chooses the address of a mapping with `MAP_32BIT`.
    fn place_low(&self, thread: usize, hint: u64, length: u64) -> Result<u64, Errno> {
        /// The usual value of `vm.mmap_min_addr`.
        const LOWEST: u64 = 64 << 10;
        let (hint, last) = (hint & !(PAGE as u64 - 1), LOW.end.saturating_sub(length));
        if (LOWEST..=last).contains(&hint) && self.first_free(thread, hint, length) == hint {
            return Ok(hint);
        }
        let start = self.first_free(thread, LOW.start, length);
        if start <= last { Ok(start) } else { Err(libc::ENOMEM) }
    }

    fn reserve_until(&mut self, thread: usize, end: u64) {
        // The child of `vfork` shares the addresses of its parent.
        let memory = self.process(thread).memory;
        self.processes.iter_mut().filter(|it| it.memory == memory).for_each(|it| it.next_large = end);
    }

    fn check_length(&self, thread: usize, length: u64) -> Result<(), Errno> {
        let most = self.process(thread).limit(libc::RLIMIT_AS as _)[0].min(LONGEST);
        if length > most { Err(libc::ENOMEM) } else { Ok(()) }
    }

    /// Lets the real kernel make a mapping. Returns its address.
    pub(super) fn map_natively(
        &mut self,
        thread: usize,
        Ptr(hint): Ptr,
        length: u64,
        [protection, flags]: [i32; 2],
        (fd, offset): (Fd, u64),
    ) -> Result<u64, Errno> {
        self.check_length(thread, length)?;
        let is_committed = protection & libc::PROT_WRITE != 0
            && flags & (libc::MAP_ANONYMOUS | libc::MAP_NORESERVE) == libc::MAP_ANONYMOUS;
        if flags & libc::MAP_HUGETLB != 0
            || is_committed && length > (self.world.settings().limits.memory_mib << 20) + SWAP
        {
            return Err(libc::ENOMEM);
        }
        let is_bound = flags & (libc::MAP_FIXED | libc::MAP_FIXED_NOREPLACE) != 0;
        // How much memory the host has, and may lock, must not decide the result.
        let flags = flags & !libc::MAP_LOCKED | libc::MAP_NORESERVE;
        let map = |machine: &mut Self, at: u64, flags: i32| {
            let arguments = [at, length, protection as u64, flags as u64, fd.register(), offset];
            machine.native_call(thread, libc::SYS_mmap, &arguments)
        };
        if is_bound {
            return map(self, hint, flags);
        }
        if flags & libc::MAP_32BIT != 0 {
            let at = self.place_low(thread, hint, length)?;
            return map(self, at, flags | libc::MAP_FIXED_NOREPLACE);
        }
        let mut at = hint;
        if length >= LARGE_MAPPING {
            if let Some(Ok(start)) = (hint != 0).then(|| map(self, hint, flags | libc::MAP_FIXED_NOREPLACE)) {
                return Ok(start);
            }
            at = self.place_large(thread, length);
        }
        // With the region for large mappings used up, the program has exhausted its own address space.
        let is_exhausted = length >= LARGE_MAPPING && at == 0;
        map(self, at, flags).map_err(|errno| if is_exhausted { errno } else { self.unless_shortage(errno) })
    }

    /// Lets the real kernel resize a mapping. Returns its address.
    pub(super) fn remap_natively(
        &mut self,
        thread: usize,
        old: Ptr,
        [before, length]: [u64; 2],
        flags: i32,
    ) -> Result<u64, Errno> {
        self.check_length(thread, length)?;
        let grows = flags == libc::MREMAP_MAYMOVE && length > before;
        if !grows || length < LARGE_MAPPING {
            return self
                .repeat_natively(thread)
                .map_err(|errno| if grows { self.unless_shortage(errno) } else { errno });
        }
        // Only the last one may grow in place.
        let is_last = old.0.checked_add(room_for(before)) == Some(self.process(thread).next_large);
        if is_last
            && fits(old.0, length)
            && let Ok(start) = self.native_call(thread, libc::SYS_mremap, &[old.0, before, length, 0])
        {
            self.reserve_until(thread, old.0 + room_for(length));
            return Ok(start);
        }
        let at = self.place_large(thread, length);
        let flags = if at == 0 { flags } else { flags | libc::MREMAP_FIXED };
        let result = self.native_call(thread, libc::SYS_mremap, &[old.0, before, length, flags as u64, at]);
        result.map_err(|errno| self.unless_shortage(errno))
    }

    /// Makes each `cpuid` fault in the code that a thread has mapped from this offset of a file.
    pub(super) fn patch_library(&self, thread: usize, object: usize, addresses: Range<u64>, offset: u64) {
        let patches = match &self.objects[object].kind {
            _ if cpu::can_fault() => return,
            Kind::Installed(path) => self.root.cpuid_patches(path),
            Kind::File(open) => sites::patches(&open.path, &|at, most| self.read_disk(open.file, at, most)).into(),
            _ => return,
        };
        self.patch_code(thread, addresses, offset, &patches);
    }
}
