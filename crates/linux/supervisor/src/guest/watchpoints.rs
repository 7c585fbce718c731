//! Watches memory with the debug registers of the processor.

use std::mem::offset_of;

use libc::{c_long, pid_t};

/// How many addresses the processor can watch, and the registers for the status and the settings.
const SLOTS: usize = 4;
const STATUS: usize = 6;
const CONTROL: usize = 7;

/// Memory whose use stops a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Watchpoint {
    /// Where it begins.
    pub address: u64,
    /// Its number of bytes.
    pub length: u64,
    /// Whether reads count, and not only writes.
    pub has_reads: bool,
}

impl Watchpoint {
    /// Its aligned parts of 1, 2, 4 or 8 bytes, each of which needs a register.
    fn parts(self) -> impl Iterator<Item = Self> {
        let mut rest = self;
        std::iter::from_fn(move || {
            let length = [8, 4, 2, 1].into_iter().find(|&it| it <= rest.length && rest.address.is_multiple_of(it))?;
            let part = Self { length, ..rest };
            (rest.address, rest.length) = (rest.address.wrapping_add(length), rest.length - length);
            Some(part)
        })
    }

    /// Whether the processor can watch all of these at once.
    #[must_use]
    pub fn fit(all: &[Self]) -> bool {
        all.iter().flat_map(|it| it.parts()).nth(SLOTS).is_none()
    }
}

fn offset(register: usize) -> usize {
    offset_of!(libc::user, u_debugreg) + 8 * register
}

fn set(thread: pid_t, register: usize, value: u64) {
    // SAFETY: plain values, which the kernel checks.
    unsafe { libc::ptrace(libc::PTRACE_POKEUSER, thread, offset(register), value as c_long) };
}

/// Watches memory while `run` lets a thread run. Also returns the part that has stopped the thread, if any.
pub(crate) fn watching<T>(thread: pid_t, all: &[Watchpoint], run: impl FnOnce() -> T) -> (T, Option<Watchpoint>) {
    if all.is_empty() {
        return (run(), None);
    }
    let parts: Vec<Watchpoint> = all.iter().flat_map(|it| it.parts()).take(SLOTS).collect();
    let mut control = 0;
    for (slot, part) in parts.iter().enumerate() {
        let (access, length) = (if part.has_reads { 3 } else { 1 }, if part.length == 8 { 2 } else { part.length - 1 });
        set(thread, slot, part.address);
        control |= 1 << (2 * slot) | (length << 2 | access) << (16 + 4 * slot);
    }
    set(thread, STATUS, 0);
    set(thread, CONTROL, control);
    let result = run();
    // SAFETY: plain values. It returns -1 if the thread is gone.
    let status = unsafe { libc::ptrace(libc::PTRACE_PEEKUSER, thread, offset(STATUS), 0) };
    set(thread, CONTROL, 0);
    (result, (0..parts.len()).find(|slot| status != -1 && status >> slot & 1 == 1).map(|slot| parts[slot]))
}
