//! The work at each context switch: counts processor time, and holds back the threads of stopped processes.

use super::{Answer, Machine, Next, State};
use crate::world::World;

impl<W: World> Machine<W> {
    /// Lets a thread run until it waits, ends, or loses its turn, unless it is delayed or its process is stopped.
    pub(super) fn switch_to(&mut self, thread: usize) {
        if self.hold_if_delayed(thread) {
            return;
        }
        self.processes.running_thread = thread;
        self.count_processor_time(thread, true);
        self.check_processor_timers(thread);
        if self.process(thread).pending.count() > 0 {
            // A signalfd may be readable for this thread only.
            self.buffering.prepared_for = None;
        }
        if self.threads[thread].lock_wait.is_some() {
            self.wake_lock_waiter_behind(thread);
        }
        if self.process(thread).is_stopped {
            self.threads[thread].is_held = true;
        } else {
            self.run_thread(thread);
        }
        // A thread that is parked in a busy loop would use a processor all the time.
        let it = &self.threads[thread];
        self.count_processor_time(thread, it.spins_at.is_some() && !it.is_held);
    }

    /// Adds the time for which a thread has run to its processor time and to that of its process.
    pub(crate) fn count_processor_time(&mut self, thread: usize, goes_on: bool) {
        let it = &mut self.threads[thread];
        let time = it.uncounted_time(self.now);
        it.running_since = goes_on.then_some(self.now);
        it.processor_time += time;
        self.processes[it.process].processor_time += time;
    }

    /// Holds back the running thread with its answer if it has stopped its own process. Returns whether it has.
    pub(super) fn hold_if_stopped(&mut self, thread: usize, answer: Option<&Answer>) -> bool {
        if !self.process(thread).is_stopped {
            return false;
        }
        let next = match answer {
            None => Next::Run,
            Some(&Answer::Return(value)) => Next::Return(value),
            Some(Answer::Again) => Next::Again,
            Some(Answer::Block(_)) => Next::Call,
            Some(Answer::Native | Answer::AsIfNative(_) | Answer::End) => return false,
        };
        (self.threads[thread].state, self.threads[thread].is_held) = (State::Ready(next), true);
        true
    }

    pub(crate) fn release_held_threads(&mut self, process: usize) {
        for &thread in &self.processes[process].threads {
            if std::mem::take(&mut self.threads[thread].is_held) {
                self.scheduler.wake(thread);
            }
        }
    }
}
