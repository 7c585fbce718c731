//! Emulates `rdtsc`, and shortens the loops that wait for it.
//!
//! Each reading is a signal, which is a thousand times slower than the instruction. An idle thread of OpenBLAS spins
//! until the counter has advanced by millions of readings, so importing NumPy would take minutes.

use seedstorm_base::rng::content_hash;

use super::Machine;
use crate::guest;
use crate::world::World;

/// The virtual time that a reading takes, in nanoseconds.
const READING: u64 = 20;
/// In a loop that only waits, a reading takes this fraction of the time so far, up to a limit.
const DIVISOR: u64 = 128;
const LONGEST_READING: u64 = 100_000;

/// The readings that a thread has made in the same state, without any system call but `sched_yield` between them.
#[derive(Clone, Copy)]
pub(super) struct StampLoop {
    state: u64,
    spent: u64,
}

impl StampLoop {
    fn next_reading(self) -> u64 {
        (self.spent / DIVISOR).clamp(READING, LONGEST_READING)
    }

    fn is_waiting(self) -> bool {
        self.next_reading() > READING
    }
}

/// A hash of the registers that neither a reading nor a system call overwrites.
fn state_of(it: &libc::user_regs_struct) -> u64 {
    content_hash(&[
        it.rip, it.rsp, it.rbp, it.rbx, it.rsi, it.rdi, it.r8, it.r9, it.r10, it.r12, it.r13, it.r14, it.r15,
    ])
}

impl<W: World> Machine<W> {
    /// Whether a thread is in a loop that only waits for the counter.
    pub(super) fn waits_for_time_stamp(&self, index: usize) -> bool {
        self.busy.stamp_loop(index).is_some_and(StampLoop::is_waiting)
    }

    /// Answers the reading at which a thread has faulted. Returns `false` if it has faulted elsewhere.
    pub(super) fn read_time_stamp(&mut self, index: usize) -> bool {
        guest::give_time_stamp(self.threads[index].real, |registers| {
            let new = StampLoop { state: state_of(registers), spent: 0 };
            let mut own = self.busy.stamp_loop(index).filter(|old| old.state == new.state).unwrap_or(new);
            // A real machine has other processors for the threads that work, so the loop must not delay them.
            let all_wait = own.is_waiting() && self.scheduler.runnable().all(|other| self.waits_for_time_stamp(other));
            let time = if all_wait { own.next_reading() } else { READING };
            own.spent += time;
            self.busy.count_call_in(index, Some(own));
            self.now += time;
            self.now
        })
    }
}
