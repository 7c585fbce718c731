//! Fills the syscall buffer before a thread runs, and replays its log afterwards.
//!
//! The buffer gets the answers to calls that do not block, for as long as the thread would not be preempted. Of these,
//! only one `futex` call may wake another thread. After the next stop, each logged call goes through its ordinary
//! handler, and both answers are compared. So a run is the same with and without the buffer.

use std::rc::Rc;

use libc::pid_t;
use seedstorm_model::process::jitter::DelayPoint;

use super::{Answer, Machine, Memory, POLLS_WITHOUT_DELAY, State, Wait};
use crate::abi::Fd;
use crate::guest;
use crate::object::{Kind, PRINTED, socket_of};
use crate::pages::Pages;
use crate::syscall_buffer::{self, Note, Prepared, READ, SLOTS, SyscallBuffer, WAKE, WRITTEN};
use crate::syscall_patch::Patches;
use crate::table::{self, Type};
use crate::world::World;

/// How often the syscall buffer is filled for a thread that makes no call which it can answer.
const BUFFER_TRIES: u32 = 8;

/// The syscall buffer of a machine, and what decides its content.
pub(crate) struct Buffering {
    pub(super) is_enabled: bool,
    pub(super) buffer: SyscallBuffer,
    pub(super) patches: Patches,
    /// The descriptors that buffered calls have used last, each with its process.
    used: [Option<(usize, Fd)>; SLOTS],
    /// The process for whose descriptors the buffer still has the right answers, and whether one of them is an `epoll`.
    pub(crate) prepared_for: Option<(usize, bool)>,
    /// While a logged call is replayed: the data that it has written. The guest's memory has changed since.
    pub(super) replayed: Option<Vec<u8>>,
    /// How many calls the buffer has answered, and how many have stopped their threads.
    pub(super) answered: u64,
    pub(super) stops: u64,
}

impl Buffering {
    pub(super) fn new(pages: Rc<Pages>) -> Self {
        let (patches, used, prepared_for, replayed, answered, stops) = Default::default();
        let buffer = SyscallBuffer::new(pages);
        Self { is_enabled: true, buffer, patches, used, prepared_for, replayed, answered, stops }
    }

    /// A copy for a snapshot, in other pages.
    pub(super) fn copy_to(&self, pages: Rc<Pages>) -> Self {
        let (buffer, patches) = (SyscallBuffer::new(pages), self.patches.clone());
        Self { buffer, patches, prepared_for: None, replayed: None, ..*self }
    }

    /// Forgets the prepared answers, unless the call with this number cannot change the state of any descriptor.
    pub(crate) fn note_call(&mut self, number: i64) {
        if !matches!(number, libc::SYS_futex | libc::SYS_nanosleep | libc::SYS_clock_nanosleep | libc::SYS_sched_yield)
        {
            self.prepared_for = None;
        }
    }
}

impl<W: World> Machine<W> {
    /// Notes a call at which a thread has stopped, so that the buffer can answer the next one. `behind` is its real
    /// instruction pointer.
    pub(super) fn learn(&mut self, index: usize, behind: u64) {
        let thread = &self.threads[index];
        let Some(row) = table::row(thread.call_number()).filter(|row| row.is_buffered) else { return };
        if thread.call_number() == libc::SYS_futex {
            if thread.call_arguments()[1] as i32 == WAKE && self.buffering.is_enabled {
                self.buffering.patches.count(thread.real, behind, &self.clock.pages);
            }
            return;
        }
        if let Some((_, Type::Fd)) = row.arguments.first() {
            let fd = Fd(thread.call_arguments()[0] as i32);
            match self.object(index, fd).map(|object| &self.objects[object].kind) {
                Ok(Kind::Socket | Kind::Epoll(_) | Kind::Captured(_)) => {}
                Ok(Kind::Output) if self.is_in_session(index) => {}
                _ => return,
            }
            self.buffering.used[fd.0 as usize % SLOTS] = Some((thread.process, fd));
        }
        if self.buffering.is_enabled {
            self.buffering.patches.count(thread.real, behind, &self.clock.pages);
            self.threads[index].buffer_tries = BUFFER_TRIES;
        }
    }

    /// Prepares the syscall buffer for a thread that is about to run.
    pub(super) fn open_buffer(&mut self, index: usize) {
        let thread = &mut self.threads[index];
        thread.buffer_tries = thread.buffer_tries.saturating_sub(1);
        if !self.buffering.patches.has_detours() || self.world.has_anchors_on_streams() {
            return;
        }
        if self.world.faults().is_some_and(|faults| faults.conditions.has_short_writes) {
            return;
        }
        let (calls, until) = self.scheduler.undisturbed();
        let calls = [DelayPoint::Effect, DelayPoint::Call, DelayPoint::Instruction]
            .into_iter()
            .fold(calls, |calls, point| calls.min(self.undelayed_points(index, point)));
        // The bytes of a call take time, too.
        let until = until.min(self.unstepped_until(index).saturating_sub(WRITTEN as u64));
        if calls == 0 || until <= self.now || self.is_delayed(index) || self.threads[index].jitter.pending.is_some() {
            return;
        }
        let own = self.threads[index].process;
        let has_epoll = match self.buffering.prepared_for.filter(|&(of, _)| of == own) {
            Some((_, has_epoll)) => has_epoll,
            None => self.prepare_descriptors(index),
        };
        self.prepare_futexes(index, until);
        self.buffering.buffer.prepare_yield(self.scheduler.runnable().next().is_none());
        // A thread that keeps polling in vain is delayed, which the buffer cannot do.
        let polls = POLLS_WITHOUT_DELAY.saturating_sub(self.threads[index].empty_polls);
        let calls = if has_epoll { calls.min(polls) } else { calls };
        self.buffering.buffer.open([self.processes[own].id, self.threads[index].id], calls, until);
    }

    /// Prepares the answers for the descriptors of a thread's process. Returns whether one of them is an `epoll`.
    fn prepare_descriptors(&mut self, index: usize) -> bool {
        let (own, mut has_epoll) = (self.threads[index].process, false);
        self.buffering.buffer.clear();
        self.buffering.prepared_for = None;
        if self.threads[index].buffer_tries == 0 {
            return false;
        }
        // What is read by one descriptor is gone for its copies.
        let mut prepared = [usize::MAX; SLOTS];
        for slot in 0..SLOTS {
            let Some((_, fd)) = self.buffering.used[slot].filter(|&(of, _)| of == own) else { continue };
            match self.object(index, fd).ok() {
                Some(object) if !prepared.contains(&object) => {
                    prepared[slot] = object;
                    has_epoll |= matches!(self.objects[object].kind, Kind::Epoll(_));
                    self.prepare_answers(index, fd.0, object);
                }
                Some(_) => {}
                None => self.buffering.used[slot] = None,
            }
        }
        self.buffering.prepared_for = Some((own, has_epoll));
        has_epoll
    }

    /// A thread may wake another one if it is known to go on afterwards, without single steps before the time `until`.
    fn prepare_futexes(&mut self, index: usize, until: u64) {
        let goes_on = self.world.next_random().is_some_and(|drawn| !self.scheduler.switches_after_wake(drawn))
            && self.undelayed_points(index, DelayPoint::Handoff) > 0;
        let may_wake =
            goes_on && !self.awaits_handoff() && self.next_steps_at().saturating_sub(WRITTEN as u64) >= until;
        let own = Memory::Own(self.process(index).memory);
        let awaited = self.threads.iter().filter_map(|thread| match thread.state {
            State::Blocked(Wait::Futex { memory, address, bits }) if memory == own && bits != 0 => Some(address),
            _ => None,
        });
        self.buffering.buffer.prepare_futexes(awaited, may_wake.then(|| self.scheduler.calls_before_switch()));
    }

    /// Whether the standard output of a thread is that of a [`Session`](crate::Session).
    pub(crate) fn is_in_session(&self, index: usize) -> bool {
        self.object(index, Fd(1)).is_ok_and(|it| matches!(self.objects[it].kind, Kind::Captured(_)))
    }

    fn prepare_answers(&mut self, index: usize, fd: i32, object: usize) {
        match self.objects[object].kind {
            Kind::Epoll(_) => {
                let is_quiet = !self.has_events(object);
                is_quiet.then(|| self.buffering.buffer.prepare(fd, &Prepared::NoEvents));
            }
            Kind::Socket => {
                let Some((unread, room)) = self.world.sockets().open_stream(socket_of(object)) else { return };
                let mut bytes = vec![0; if unread <= READ { unread } else { 0 }];
                self.world.sockets().peek(socket_of(object), &mut bytes);
                let then_refuses = unread <= READ && !self.objects[object].is_blocking;
                self.buffering.buffer.prepare(fd, &Prepared::Stream { unread: &bytes, then_refuses, room });
            }
            // What other programs print may be a question, which has its own answer.
            Kind::Captured(_) if self.world.follows_tests() => {}
            Kind::Captured(_) | Kind::Output if self.is_in_session(index) && self.printed < PRINTED / 2 => {
                self.buffering
                    .buffer
                    .prepare(fd, &Prepared::Stream { unread: &[], then_refuses: false, room: WRITTEN });
            }
            _ => {}
        }
    }

    /// A thread has stopped: catches up with the calls that it has made since the syscall buffer was opened.
    pub(super) fn close_buffer(&mut self, index: usize) {
        for note in self.buffering.buffer.close() {
            if self.fatal.is_none() && !self.repeat(index, note) {
                self.fatal = Some(format!(
                    "{} got a wrong result from a system call, or has written to the simulation's memory; set \
                     \"shortcuts\": false, and report this if the program then runs",
                    self.processes[self.threads[index].process].name()
                ));
            }
        }
    }

    /// Answers a call that has its answer already. Returns whether both are the same.
    fn repeat(&mut self, index: usize, Note { number, args, at, result, written }: Note) -> bool {
        let is_buffered = table::row(number.cast_signed()).is_some_and(|row| row.is_buffered);
        if !is_buffered || !(self.now..=self.clock.now()).contains(&at) {
            return false;
        }
        let r = &mut self.threads[index].registers;
        (r.orig_rax, [r.rdi, r.rsi, r.rdx, r.r10, r.r8, r.r9]) = (number, args);
        (self.now, self.scheduler.has_progressed) = (at, true);
        self.buffering.answered += 1;
        self.busy.count_call(index, number.cast_signed());
        let is_futex = number == libc::SYS_futex as u64;
        if !is_futex {
            self.threads[index].buffer_tries = BUFFER_TRIES;
        }
        let (goes_on, ready) = (self.begin_call(index), self.scheduler.ready.len());
        self.buffering.replayed = Some(written);
        let answer = self.call_and_count_handoff(index);
        self.buffering.replayed = None;
        self.note_call(index, Some(&answer));
        self.threads[index].end_call();
        let keeps_running = self.scheduler.ready.len() == ready
            || is_futex
                && std::mem::take(&mut self.scheduler.has_woken)
                && !self.scheduler.switches_after_wake(self.world.random());
        let has_yielded = std::mem::take(&mut self.scheduler.has_yielded);
        goes_on && keeps_running && !has_yielded && matches!(answer, Answer::Return(value) if value == result)
    }

    /// If a signal has stopped a thread in the code of the syscall buffer, then because it can't reach the memory that
    /// its call names. It then goes on with a real call, and the answer is `true`.
    pub(super) fn leave_buffer(thread: pid_t, mut registers: libc::user_regs_struct) -> bool {
        let Some(way_out) = syscall_buffer::way_out(registers.rip) else { return false };
        registers.rip = way_out;
        guest::set_registers(thread, &registers);
        true
    }
}
