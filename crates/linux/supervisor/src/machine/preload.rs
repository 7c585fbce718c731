//! Runs the dynamic loader of the first program in advance. Loading needs neither time nor random numbers, so all
//! machines with this command can start from one snapshot of it.

use super::Machine;
use crate::abi::Ptr;
use crate::world::World;

#[derive(Clone, Copy, Default)]
pub(crate) struct Preload {
    /// Whether the latest program has a dynamic loader, and the address of its `AT_RANDOM` bytes.
    pub(super) has_loader: bool,
    pub(super) random_at: Ptr,
    /// Whether the loader is running in advance, and whether it has read a clock meanwhile.
    pub(crate) is_active: bool,
    pub(super) has_read_clock: bool,
}

impl<W: World> Machine<W> {
    /// Lets a machine that has had no turn load the libraries of its program. Afterwards it may get another world.
    /// Returns `false` if the program has read a clock meanwhile, or has ended: the machine is then of no use.
    pub fn load_libraries(&mut self) -> bool {
        if self.preload.has_loader {
            (self.preload.is_active, self.scheduler.turn_ends) = (true, u64::MAX);
            let first = self.scheduler.ready.pop().expect("it has had no turn");
            self.switch_to(first);
            self.preload.is_active = false;
        }
        !self.preload.has_read_clock && self.fatal.is_none() && self.ended().is_none()
    }

    /// Gives a machine another world, before its first turn.
    pub fn move_to(&mut self, world: W) {
        self.world = world;
        let bytes = self.random_bytes(0, 16);
        // It fails only if the host has killed the process, which its next stop reports.
        let _ = self.store(0, self.preload.random_at, &bytes);
    }

    /// Whether the call that a thread has stopped at belongs to loading, and needs nothing of the world.
    pub(super) fn loads(&self, index: usize) -> bool {
        let r = &self.threads[index].registers;
        let is_installed = |path: &str| {
            let container = &self.root.container;
            let may_change = container.is_volume(path) || container.shared_at(path).is_some();
            !may_change && (self.root.has_image() || self.root.contains(path))
        };
        let is_library = |address: u64| {
            let path = self.load_path(index, Ptr(address)).unwrap_or_default();
            path.contains(".so") && !path.contains("..") && is_installed(&path)
        };
        // Only libraries are open, besides the standard descriptors.
        let is_open = r.rdi as i32 > 2;
        match r.orig_rax as i64 {
            libc::SYS_access | libc::SYS_open => is_library(r.rdi),
            libc::SYS_openat => is_library(r.rsi),
            libc::SYS_newfstatat => is_open && self.load_path(index, Ptr(r.rsi)).is_ok_and(|path| path.is_empty()),
            libc::SYS_mmap => r.r10 as i32 & libc::MAP_TYPE == libc::MAP_PRIVATE,
            libc::SYS_read | libc::SYS_pread64 | libc::SYS_fstat | libc::SYS_close => is_open,
            libc::SYS_set_tid_address | libc::SYS_set_robust_list | libc::SYS_rseq => true,
            _ => false,
        }
    }
}
