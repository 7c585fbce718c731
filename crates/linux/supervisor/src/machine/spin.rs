//! Detects threads that busy-wait for another thread without making a system call.
//!
//! A thread that computes for long is single-stepped for a while. If it returns to the same state, apart from counters,
//! only another thread can end its loop, so it is parked until one has made progress. It is parked at the lowest state
//! of the loop, so nothing depends on when it was interrupted. Any other computation takes no virtual time, and goes on
//! until its next system call. Real time can only end the run.

mod effects;

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};

use libc::{pid_t, user_regs_struct};

use super::{Machine, Next, State};

use crate::debug::Executor;
use crate::guest::{self, Stop};
use crate::pages::Pages;
use crate::syscall_buffer;
use crate::world::World;
use effects::Effects;

/// How long a thread computes before it is first interrupted, in nanoseconds of processor time, and how many times as
/// long before each further interruption.
const FIRST_INTERRUPTION: i64 = 2_000_000;
const BACKOFF: i64 = 4;
/// After how long it is stepped although it is in no known loop: at first, and after stepping has found no loop.
const PATIENCE: [i64; 2] = [32_000_000, 128_000_000];
/// How long it computes between two looks at most.
const RAREST: i64 = 500_000_000;
/// About how much processor time a stopped system call takes, in nanoseconds.
const REAL_CALL: u64 = 5_000;
/// How many instructions a loop may have: at first, and once a thread is looked at most rarely.
const LOOP: [usize; 2] = [1_000, 8_000];

/// The addresses of the instructions of all loops that were found. Stepping is slow, so a thread elsewhere gets more
/// time.
static KNOWN_LOOPS: Mutex<BTreeSet<u64>> = Mutex::new(BTreeSet::new());

fn known_loops() -> MutexGuard<'static, BTreeSet<u64>> {
    KNOWN_LOOPS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A place in the program, with all registers.
type Place = [u64; 20];

/// A loop that a thread cannot leave by itself.
#[derive(Clone, Copy, PartialEq)]
pub(crate) struct Spin {
    lowest: Place,
    instructions: usize,
}

fn place(r: &user_regs_struct, ignored_flags: u64) -> Place {
    // Without the flag of single steps.
    let flags = r.eflags & 0xcd5 & !ignored_flags;
    [
        r.rip, r.rsp, r.rax, r.rbx, r.rcx, r.rdx, r.rsi, r.rdi, r.rbp, r.r8, r.r9, r.r10, r.r11, r.r12, r.r13, r.r14,
        r.r15, flags, r.fs_base, r.gs_base,
    ]
}

/// What a thread does that computes for long.
enum Found {
    /// It stands at the lowest place of a loop that it can't leave.
    Loop(Spin),
    Computes,
    /// It has stopped by itself.
    Stopped(Stop),
}

fn step(thread: pid_t, executor: &mut Executor<'_>) -> Option<Stop> {
    Some(executor.step(thread, 0)).filter(|&stop| stop != Stop::Signal(libc::SIGTRAP))
}

/// The instruction that a thread is about to execute, as a file and an offset if it is in a file.
pub(super) fn location(thread: pid_t) -> String {
    let at = guest::registers(thread).rip;
    let file = guest::mappings(thread).into_iter().find(|it| it.addresses.contains(&at) && it.path.starts_with('/'));
    file.map_or(format!("{at:#x}"), |it| format!("{}+{:#x}", it.path, at - it.addresses.start + it.offset))
}

/// Steps a thread until it is at this place.
fn step_to(thread: pid_t, executor: &mut Executor<'_>, wanted: Place, ignored_flags: u64) -> Option<Stop> {
    while place(&guest::registers(thread), ignored_flags) != wanted {
        if let Some(stop) = step(thread, executor) {
            return Some(stop);
        }
    }
    None
}

/// Steps a thread, to see whether it is in a loop that it cannot leave. `was_interrupted` says that real time has
/// decided where it is.
fn look(thread: pid_t, executor: &mut Executor<'_>, most_steps: usize, was_interrupted: bool) -> Found {
    let (first, vectors) = (guest::registers(thread), guest::vector_registers(thread));
    let (mut visited, mut effects) = (Vec::new(), Effects::default());
    let mut now = first;
    while visited.is_empty() || place(&now, effects.counted_flags()) != place(&first, effects.counted_flags()) {
        // Time or a system call ends the loop, and no other thread.
        if visited.len() == most_steps || Pages::contain(now.rip) || !effects.note(thread, &now) {
            return Found::Computes;
        }
        if let Some(stop) = step(thread, executor) {
            return Found::Stopped(stop);
        }
        now = guest::registers(thread);
        visited.push(now);
    }
    let Some(counters) = effects.counters(thread).filter(|_| guest::vector_registers(thread) == vectors) else {
        return Found::Computes;
    };
    let ignored_flags = if counters.is_empty() { 0 } else { u64::MAX };
    let lowest = visited.iter().map(|registers| place(registers, ignored_flags)).min().unwrap_or_default();
    let mut stop = step_to(thread, executor, lowest, ignored_flags);
    if stop.is_none() && was_interrupted && !counters.is_empty() {
        if !counters.skip_rounds(thread) {
            return Found::Computes;
        }
        // One more round sets the flags as the new counts do.
        stop = step(thread, executor).or_else(|| step_to(thread, executor, lowest, ignored_flags));
    }
    known_loops().extend(visited.iter().map(|registers| registers.rip));
    stop.map_or(Found::Loop(Spin { lowest, instructions: visited.len() }), Found::Stopped)
}

impl<W: World> Machine<W> {
    /// Lets a thread run until it stops. Returns `None` if it waits for another one.
    pub(super) fn run_until_stop(&mut self, index: usize, signal: i32) -> Option<Stop> {
        let real = self.threads[index].real;
        if let Some(before) = self.threads[index].spins_at.take() {
            match look(real, &mut self.executor(index), before.instructions.max(LOOP[0]), false) {
                Found::Stopped(Stop::Call) if self.prepare_small_mapping(index) => self.scheduler.has_progressed = true,
                Found::Stopped(stop) => return Some(stop),
                Found::Loop(spin) => return self.let_spin(index, spin, spin != before),
                // It has left its loop, for which others may have waited.
                Found::Computes => self.scheduler.has_progressed = true,
            }
        }
        self.open_buffer(index);
        let found = self.watch_computing(index, signal);
        self.close_buffer(index);
        match found {
            Found::Stopped(stop) => Some(stop),
            Found::Loop(spin) => self.let_spin(index, spin, true),
            Found::Computes if self.fatal.is_some() => None,
            // Real time has chosen this moment, so the run must not go on from it.
            Found::Computes => {
                self.exceed_compute_limit(index);
                None
            }
        }
    }

    /// Lets a thread run until it stops, is found in a loop, or has computed for as long as it may.
    fn watch_computing(&mut self, index: usize, mut signal: i32) -> Found {
        let (real, process) = (self.threads[index].real, self.threads[index].process);
        let mut patience = if self.threads.len() > 1 { FIRST_INTERRUPTION } else { RAREST };
        let (mut taken, mut spent) = (0, 0_u64);
        loop {
            let leader = self.processes[process].real;
            let stop = self.executor(index).run((leader, real), std::mem::take(&mut signal), patience);
            self.restore_sigcont(index, stop);
            let is_cut_short = self.attachment.as_mut().is_some_and(|it| std::mem::take(&mut it.has_cut_short));
            if !self.has_memory_left(index) {
                return Found::Computes;
            }
            match stop {
                Stop::Signal(guest::COMPUTES) => {}
                Stop::Call if self.prepare_small_mapping(index) => {
                    spent += REAL_CALL;
                    if spent >= self.world.settings().compute_limit.0 || self.world.is_cancelled() {
                        return Found::Computes;
                    }
                    continue;
                }
                Stop::Signal(libc::SIGSEGV | libc::SIGBUS) => {
                    // Neither takes any time, or is a chance for a context switch.
                    let registers = guest::registers(real);
                    if Self::leave_buffer(real, registers) || guest::answer_cpuid(real, registers, self.cpu) {
                        continue;
                    }
                    return Found::Stopped(stop);
                }
                _ => return Found::Stopped(stop),
            }
            // It has made calls meanwhile, or is making one.
            let has_called = std::mem::replace(&mut taken, self.buffering.buffer.taken()) != taken;
            if has_called || syscall_buffer::is_calling(guest::registers(real).rip) {
                continue;
            }
            spent += if is_cut_short { 0 } else { patience.unsigned_abs() };
            self.world.count_work(self.processes[process].name(), None, patience.unsigned_abs() / REAL_CALL);
            if spent >= self.world.settings().compute_limit.0 || self.world.is_cancelled() {
                return Found::Computes;
            }
            let is_known = known_loops().contains(&guest::registers(real).rip);
            let is_due = patience >= PATIENCE[usize::from(self.processes[process].computes_long)];
            let most_steps = LOOP[usize::from(patience == RAREST)];
            match if is_known || is_due {
                look(real, &mut self.executor(index), most_steps, true)
            } else {
                Found::Computes
            } {
                Found::Computes => {
                    patience = (patience * BACKOFF).min(RAREST);
                    self.processes[process].computes_long |= is_due;
                }
                Found::Stopped(Stop::Call) if self.prepare_small_mapping(index) => {}
                found => return found,
            }
        }
    }

    /// Lets a thread wait until another one has done something.
    fn let_spin(&mut self, index: usize, spin: Spin, has_moved: bool) -> Option<Stop> {
        self.now = self.clock.now();
        let thread = &mut self.threads[index];
        (thread.state, thread.spins_at) = (State::Ready(Next::Run), Some(spin));
        self.scheduler.has_progressed |= has_moved;
        self.scheduler.park(index);
        self.note_parked(index, has_moved);
        None
    }
}
