//! Preempts threads between system calls, so that races on shared memory can happen.
//!
//! Now and then a thread is single-stepped for a few instructions, and then another one runs. Each step costs as much
//! as a system call, so steps have a budget. A fault can also preempt a thread at an exact place, and for longer.

use super::scheduler::{Granularity, Preemption, Stage};
use super::{Machine, Next, State};
use crate::abi::SECOND;
use crate::guest::Stop;
use crate::pages::Pages;
use crate::world::World;

/// Out of how many continuations one is short, if another thread of the same memory is ready.
const EVERY: u64 = 2;
/// A short one has fewer than two to this power instructions.
const LONGEST: u64 = 10;
/// How many instructions may be stepped at the start, and how many more in each virtual second.
const BUDGET: [u64; 2] = [600, 10];

/// How many nanoseconds a short turn takes. Faults begin and end only between turns.
const SHORT_TURN: u64 = 25_000;
/// For how many nanoseconds a preemption that begins inside a burst of work may wait for a handoff.
const HANDOFF_WITHIN: u64 = 2_000_000;
/// How many instructions after that handoff it begins at most. That is a few microseconds on a real processor, in which
/// an interpreter releases the locks that it has held for the handoff.
const AFTER_HANDOFF: u64 = 8_192;

impl<W: World> Machine<W> {
    /// Sets whether turns are short, so that a preemption can begin inside a burst of work.
    pub fn set_short_turns(&mut self, are_short: bool) {
        self.scheduler.has_short_turns = are_short;
    }

    /// Sets where threads are preempted at random. The preemptions and delays of faults do not depend on it.
    pub fn set_granularity(&mut self, granularity: Granularity) {
        self.scheduler.granularity = granularity;
    }

    /// Sets when the turn ends at the latest. Returns when its time slice does.
    pub(super) fn plan_end_of_turn(&mut self) -> u64 {
        let scheduler = &mut self.scheduler;
        let slice_ends = match scheduler.stopped_thread {
            // After a stop at an anchor, the turn has only that call. So the shortest fault affects just this one.
            Some(_) => self.now,
            None => scheduler.slice_ends.unwrap_or(self.now + self.busy.time_slice()),
        };
        scheduler.turn_ends =
            if scheduler.has_short_turns { slice_ends.min(self.now + SHORT_TURN) } else { slice_ends };
        slice_ends
    }

    /// No thread is runnable.
    pub(super) fn end_burst(&mut self) {
        self.scheduler.slice_ends = None;
        self.stop_awaiting_handoffs(None, 0, u64::MAX);
    }

    pub(super) fn awaits_handoff(&self) -> bool {
        self.scheduler.preemptions.iter().any(|it| matches!(it.stage, Stage::AwaitsHandoff { .. }))
    }

    /// Gives a thread, or else the next one that runs, the preemptions that would wait no longer than until this time.
    /// They begin `after` this many instructions.
    fn stop_awaiting_handoffs(&mut self, thread: Option<usize>, after: u64, time: u64) {
        for preemption in &mut self.scheduler.preemptions {
            if let Stage::AwaitsHandoff { instructions, until } = preemption.stage
                && until <= time
            {
                preemption.stage = Stage::Pending(thread, after + instructions);
            }
        }
    }

    /// A thread has woken or started another one. Linux often gives the processor to a thread that wakes up, and less
    /// often to a new one.
    pub(super) fn preempt_after_handoff(&mut self, index: usize) {
        let is_new = matches!(self.threads[index].call_number(), libc::SYS_clone | libc::SYS_clone3);
        if self.awaits_handoff() && self.world.random().is_multiple_of(if is_new { 4 } else { 2 }) {
            let after = if self.world.random().is_multiple_of(4) { 0 } else { self.world.random() % AFTER_HANDOFF };
            self.stop_awaiting_handoffs(Some(index), after, u64::MAX);
        }
    }

    /// Before which time a thread is not stepped, unless another one wakes up.
    pub(super) fn unstepped_until(&self, index: usize) -> u64 {
        let memory = |thread: usize| self.processes[self.threads[thread].process].memory;
        if self.scheduler.ready.iter().all(|&other| memory(other) != memory(index)) {
            return u64::MAX;
        }
        self.next_steps_at()
    }

    /// From when on the budget allows single steps again.
    pub(super) fn next_steps_at(&self) -> u64 {
        if self.scheduler.granularity != Granularity::Instructions {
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

    /// Sets the preemptions that faults order, each as its id and its number of instructions. A new one affects the
    /// thread at an anchor, or else the next one that runs. The thread goes on when its preemption is no longer listed.
    /// Inside a burst of work, most wait for a handoff: holding a thread that runs alone changes no order.
    pub fn set_preemptions(&mut self, ordered: &[(u32, u16)]) {
        self.stop_awaiting_handoffs(None, 0, self.now);
        let scheduler = &mut self.scheduler;
        for ended in scheduler.preemptions.extract_if(.., |it| ordered.iter().all(|&(id, _)| id != it.id)) {
            if let Stage::Holding(thread) = ended.stage {
                scheduler.ready.push(thread);
            }
        }
        for &(id, instructions) in ordered {
            if scheduler.preemptions.iter().all(|known| known.id != id) {
                let is_in_burst = scheduler.stopped_thread.is_none() && scheduler.slice_ends.is_some();
                let stage = if is_in_burst && !self.world.random().is_multiple_of(4) {
                    Stage::AwaitsHandoff { instructions: instructions.into(), until: self.now + HANDOFF_WITHIN }
                } else {
                    Stage::Pending(scheduler.stopped_thread, instructions.into())
                };
                scheduler.preemptions.push(Preemption { id, stage });
            }
        }
    }

    /// The ids of the preemptions that have stopped a thread since the last call.
    pub fn take_preempted(&mut self) -> Vec<u32> {
        std::mem::take(&mut self.scheduler.preempted)
    }

    /// Lets a thread run until it stops. Returns `None` if it has lost its turn before.
    pub(super) fn run_on(&mut self, index: usize, signal: i32) -> Option<Stop> {
        let spins = self.threads[index].spins_at.is_some();
        let is_in_call =
            std::mem::take(&mut self.threads[index].has_skipped_call) && !self.threads[index].is_behind_call;
        let ordered = self.scheduler.preemptions.iter().enumerate().find_map(|(place, it)| match it.stage {
            Stage::Pending(thread, left) if !spins && thread.is_none_or(|thread| thread == index) => {
                Some((place, left))
            }
            _ => None,
        });
        let pending = self.threads[index].jitter.pending.as_ref().filter(|_| !spins);
        let before_delay = pending.map(|(fault, delay)| fault.instructions(*delay));
        let drawn = || (!spins).then(|| self.instructions(index)).flatten();
        let Some(mut left) = ordered.map(|(_, left)| left).or(before_delay).or_else(drawn) else {
            return self.run_until_stop(index, signal);
        };
        let registers = self.buffering.patches.settle(self.threads[index].real);
        // How many instructions the dynamic loader needs depends on all libraries that the host has.
        if self.process(index).loader.contains(&registers.rip) {
            return self.run_until_stop(index, signal);
        }
        // The first step only ends the call. It is not counted, so that the count does not depend on stand-ins.
        let early = (is_in_call && left > 0).then(|| self.step(index, registers.rip, &mut 1, signal));
        let (stop, steps) = early
            .filter(|(stop, _)| stop.is_some())
            .unwrap_or_else(|| self.step(index, registers.rip, &mut left, signal));
        if stop.is_none() {
            self.now = self.clock.now();
        }
        match (ordered, stop) {
            (None, _) => {
                self.scheduler.stepped += if before_delay.is_some() { 0 } else { steps };
                stop.is_none().then(|| self.put_back(index, Next::Run));
            }
            (Some((place, _)), Some(_)) => self.scheduler.preemptions[place].stage = Stage::Pending(Some(index), left),
            (Some((place, _)), None) => {
                self.threads[index].state = State::Ready(Next::Run);
                self.scheduler.preemptions[place].stage = Stage::Holding(index);
                self.scheduler.preempted.push(self.scheduler.preemptions[place].id);
            }
        }
        stop
    }

    /// Steps a thread that is at this address. Returns why it has stopped early, and the number of steps.
    fn step(&mut self, index: usize, mut address: u64, left: &mut u64, mut signal: i32) -> (Option<Stop>, u64) {
        let (real, mut steps) = (self.threads[index].real, 0);
        // In the middle of reading a clock, it would write an old time later.
        while *left > 0 || signal != 0 || Pages::contain(address) {
            (*left, steps) = (left.saturating_sub(1), steps + 1);
            loop {
                let registers = match self.executor(index).step(real, std::mem::take(&mut signal)) {
                    Stop::Signal(libc::SIGTRAP) => self.buffering.patches.settle(real),
                    Stop::Call if self.prepare_small_mapping(index) => continue,
                    stop => return (Some(stop), steps),
                };
                address = registers.rip;
                // A detour counts as the one instruction that it stands for.
                if !self.buffering.patches.skip_detour(real, registers) {
                    break;
                }
            }
        }
        (None, steps)
    }
}
