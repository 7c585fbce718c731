//! Preempts threads between system calls, so that races on shared memory can happen.
//!
//! Now and then a thread is single-stepped for a few instructions, and then another one runs. Each step costs as much
//! as a system call, so steps have a budget.

use super::{Machine, Next};
use crate::abi::SECOND;
use crate::guest::{self, Stop};
use crate::pages::Pages;
use crate::world::World;

/// Out of how many continuations one is short, if another thread of the same memory is ready.
const EVERY: u64 = 2;
/// A short one has fewer than two to this power instructions.
const LONGEST: u64 = 10;
/// How many instructions may be stepped at the start, and how many more in each virtual second.
const BUDGET: [u64; 2] = [600, 10];

impl<W: World> Machine<W> {
    /// Before which time a thread is not stepped, unless another one wakes up.
    pub(super) fn unstepped_until(&self, index: usize) -> u64 {
        let memory = |thread: usize| self.processes[self.threads[thread].process].memory;
        if self.scheduler.ready.iter().all(|&other| memory(other) != memory(index)) {
            return u64::MAX;
        }
        self.scheduler.stepped.checked_sub(BUDGET[0]).map_or(0, |over| (over / BUDGET[1] + 1) * SECOND)
    }

    /// After how many instructions a thread loses its turn. Mostly few: many orders differ if another thread comes
    /// right behind a call.
    fn instructions(&mut self, index: usize) -> Option<u64> {
        if self.unstepped_until(index) > self.now || !self.world.random().is_multiple_of(EVERY) {
            return None;
        }
        let least = 1 << (self.world.random() % (1 + self.world.random() % LONGEST));
        Some(least + self.world.random() % least)
    }

    /// Lets a thread run until it stops. Returns `None` if it has lost its turn before.
    pub(super) fn run_on(&mut self, index: usize, mut signal: i32) -> Option<Stop> {
        let real = self.threads[index].real;
        let spins = self.threads[index].spins_at.is_some();
        let Some(instructions) = (!spins).then(|| self.instructions(index)).flatten() else {
            return self.run_until_stop(index, signal);
        };
        let mut left = instructions;
        let mut registers = self.buffering.patches.settle(real);
        // How many instructions the dynamic loader needs depends on all libraries that the host has.
        if self.process(index).loader.contains(&registers.rip) {
            return self.run_until_stop(index, signal);
        }
        // In the middle of reading a clock, it would write an old time later.
        while left > 0 || Pages::contain(registers.rip) {
            left = left.saturating_sub(1);
            self.scheduler.stepped += 1;
            loop {
                match guest::step_instruction(real, self.cpu, std::mem::take(&mut signal)) {
                    Stop::Signal(libc::SIGTRAP) => registers = self.buffering.patches.settle(real),
                    stop => return Some(stop),
                }
                // A detour counts as the one instruction that it stands for.
                if !self.buffering.patches.skip_detour(real, registers) {
                    break;
                }
            }
        }
        self.now = self.clock.now();
        self.put_back(index, Next::Run);
        None
    }
}
