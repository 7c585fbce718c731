//! Keeps a thread from running while another guest is attached to it with `ptrace`.

use libc::user_regs_struct;

use super::{Machine, Next, State};
use crate::world::World;

/// The state of a thread that a guest has attached to.
#[derive(Clone, Copy)]
pub(crate) struct Traced {
    /// The index of the tracing process.
    pub(crate) tracer: usize,
    /// Whether `wait4` has reported the stop.
    pub(crate) is_reported: bool,
    /// Whether the thread is ready, but has been taken out of the run queue.
    is_held: bool,
}

impl<W: World> Machine<W> {
    pub(crate) fn attach_tracer(&mut self, thread: usize, tracer: usize) {
        self.threads[thread].traced = Some(Traced { tracer, is_reported: false, is_held: false });
    }

    /// Returns `true` if a thread that the scheduler has chosen must wait for its tracer.
    pub(super) fn hold_if_traced(&mut self, thread: usize) -> bool {
        let Some(traced) = &mut self.threads[thread].traced else { return false };
        traced.is_held = true;
        true
    }

    pub(crate) fn detach_tracer(&mut self, thread: usize) {
        let was_held = self.threads[thread].traced.take().is_some_and(|traced| traced.is_held);
        if was_held && matches!(self.threads[thread].state, State::Ready(_)) {
            self.scheduler.wake(thread);
        }
    }

    /// Detaches a process that has ended from all threads.
    pub(crate) fn release_tracees(&mut self, tracer: usize) {
        for thread in 0..self.threads.len() {
            if self.threads[thread].traced.is_some_and(|traced| traced.tracer == tracer) {
                self.detach_tracer(thread);
            }
        }
    }

    /// The registers of a thread that does not run, without the effects of the syscall buffer and of injected calls.
    pub(crate) fn visible_registers(&self, thread: usize) -> user_regs_struct {
        let thread = &self.threads[thread];
        if thread.state == State::Ready(Next::Run) {
            self.buffering.patches.settle(thread.real)
        } else {
            thread.registers
        }
    }
}
