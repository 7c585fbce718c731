//! Runs one thread from one system call to the next, until it blocks, exits or is preempted.

use seedstorm_model::process::jitter::DelayPoint;

use super::{Answer, Event, Machine, Next, State, Wait};
use crate::clock::CALL;
use crate::guest::{self, Stop};
use crate::world::World;

/// The least time between two calls of a thread that a fault interrupts, in nanoseconds.
const BETWEEN_INTERRUPTS: u64 = 1_000_000;

impl<W: World> Machine<W> {
    /// Lets a thread run until it waits, ends, or loses its turn.
    pub(super) fn run_thread(&mut self, index: usize) {
        let State::Ready(next) = self.threads[index].state else { return };
        if self.hold_if_traced(index) {
            return;
        }
        self.files.may_have_stores = true;
        let mut signal = 0;
        let mut answer = match next {
            Next::Run => None,
            Next::Call => Some(self.make_call(index)),
            Next::Return(value) => Some(Answer::Return(value)),
            Next::Again => Some(Answer::Again),
        };
        while self.continues(index, answer) {
            let Some(stop) = self.run_with_jitter(index, signal) else { return };
            self.scheduler.has_progressed = true;
            let (real, process) = (self.threads[index].real, self.threads[index].process);
            self.preload.has_read_clock |= self.preload.is_active && self.clock.now() != self.now;
            self.now = self.clock.now();
            (answer, signal) = (None, 0);
            match stop {
                Stop::Call => {
                    self.now += CALL;
                    self.threads[index].registers = guest::registers(real);
                    self.learn(index, self.threads[index].registers.rip);
                    self.buffering.patches.restore(&mut self.threads[index].registers);
                    let reads_clock = self.count_stop(index);
                    let goes_on = self.begin_call(index);
                    if self.is_anchored_before(index) || !goes_on || self.preload.is_active && !self.loads(index) {
                        return self.put_back(index, Next::Call);
                    }
                    // It may wait for another thread, and look at a clock meanwhile.
                    if reads_clock {
                        return self.deschedule(index, Next::Call);
                    }
                    answer = Some(self.make_call(index));
                }
                Stop::Signal(libc::SIGSEGV) if self.read_time_stamp(index) => {
                    if self.clock.count() || self.waits_for_time_stamp(index) {
                        return self.deschedule(index, Next::Run);
                    }
                }
                Stop::Signal(number) => {
                    self.buffering.patches.settle(real);
                    if let Some(info) = self.receive_signal(index, number) {
                        self.show_signal(index, number, &info);
                        self.note_signal(index, number, &info);
                        signal = number;
                    }
                }
                // The supervisor ends a process at once if a guest kills it.
                Stop::Gone(libc::SIGKILL) => {
                    self.give_up(index, "was killed on the real machine, which may have run out of memory");
                    return self.end_process(process, libc::SIGKILL);
                }
                Stop::Gone(status) => return self.end_process(process, status),
                Stop::Exec | Stop::Step | Stop::Born(_) => {}
            }
        }
    }

    /// A thread has made a system call. Returns `false` if another thread or an event comes before its answer.
    pub(super) fn begin_call(&mut self, index: usize) -> bool {
        let thread = &mut self.threads[index];
        (thread.is_behind_call, thread.has_waited, thread.awaits) = (false, false, None);
        thread.loaded.get_mut().clear();
        self.pass_call(index);
        !self.scheduler.should_switch(self.now, || self.world.random()) && !self.is_delayed(index)
    }

    /// Carries out the call of a thread, and notes whether it changes a file.
    fn make_call(&mut self, index: usize) -> Answer {
        let before = self.world.file_changes();
        let answer = self.call_and_count_handoff(index);
        self.threads[index].has_changed_files |= self.world.file_changes() != before;
        if self.world.is_captured() {
            self.capture_call(index, &answer);
        }
        answer
    }

    pub(super) fn call_and_count_handoff(&mut self, index: usize) -> Answer {
        let ready = self.scheduler.ready.len();
        let answer = self.call(index);
        if self.scheduler.ready.len() > ready && matches!(answer, Answer::Return(_)) {
            self.pass_points(index, DelayPoint::Handoff, 1);
            self.preempt_after_handoff(index);
        }
        answer
    }

    /// Whether a fault is due before the call that a thread has made, or the start-up ends there.
    fn is_anchored_before(&mut self, index: usize) -> bool {
        self.threads[index].has_changed_files = false;
        if self.world.is_starting_up() && self.ends_start_up(index) {
            self.world.end_start_up();
        }
        self.threads[index].site = self.world.has_anchors().then(|| self.site(index)).flatten();
        if let Some(site) = &self.threads[index].site {
            self.world.reach_call(site);
        }
        self.scheduler.must_stop |= self.world.take_due_fault();
        self.scheduler.must_stop
    }

    /// Whether a fault is due now that the call of a thread has this result. It may have printed a line, too.
    fn is_anchored_after(&mut self, index: usize, result: i64) -> bool {
        self.follow_test();
        let has_waited = std::mem::take(&mut self.threads[index].has_blocked);
        // The fault may have begun to wait while the thread was blocked.
        let late = |it: &mut Self| (has_waited && it.world.has_anchors()).then(|| it.site(index)).flatten();
        let site = self.threads[index].site.take().or_else(|| late(self));
        let has_changed_files = self.threads[index].has_changed_files;
        if let Some(site) = site
            && result >= 0
        {
            self.world.reach_return(&site, has_changed_files);
        }
        self.scheduler.must_stop |= self.world.take_due_fault();
        self.scheduler.must_stop
    }

    /// The answer to a call while a fault interrupts those that Linux does not restart after `SIGSTOP` and `SIGCONT`.
    fn interrupted_by_fault(&mut self, index: usize, answer: Answer) -> Answer {
        let Some(faults) = self.world.faults().filter(|faults| faults.conditions.interrupts) else { return answer };
        let (thread, Answer::Block(_)) = (&mut self.threads[index], &answer) else { return answer };
        if !thread.fails_after_stop() || self.now < thread.interruptible_from {
            return answer;
        }
        thread.interruptible_from = self.now + BETWEEN_INTERRUPTS;
        faults.notice_interrupt();
        Answer::Return(-i64::from(libc::EINTR))
    }

    /// Gives a thread its answer. Returns `false` if it does not go on.
    fn continues(&mut self, index: usize, answer: Option<Answer>) -> bool {
        let has_woken = std::mem::take(&mut self.scheduler.has_woken);
        let has_yielded = std::mem::take(&mut self.scheduler.has_yielded);
        let answer = answer.map(|answer| self.interrupted_by_fault(index, answer));
        self.clock.set(self.now);
        if self.hold_if_stopped(index, answer.as_ref()) {
            return false;
        }
        if matches!(answer, Some(Answer::Return(_))) && self.threads[index].has_blocked {
            self.pass_end_of_wait(index);
        }
        if let Some(Answer::Return(value)) = answer
            && (self.is_anchored_after(index, value) || self.is_delayed(index))
        {
            self.put_back(index, Next::Return(value));
            return false;
        }
        if has_yielded {
            self.threads[index].state = State::Ready(Next::Return(0));
            self.scheduler.put_last(index);
            return false;
        }
        // The thread that was woken may run first, or even do all of its work.
        if let Some(Answer::Return(value)) = answer
            && has_woken
            && !self.scheduler.ready.is_empty()
            && self.scheduler.switches_after_wake(self.world.random())
        {
            self.deschedule(index, Next::Return(value));
            return false;
        }
        self.note_call(index, answer.as_ref());
        match answer {
            None => {}
            Some(Answer::Native) => self.threads[index].deadline = None,
            Some(Answer::Return(value) | Answer::AsIfNative(value)) => self.finish(index, value),
            Some(Answer::Again) => self.begin_again(index),
            Some(Answer::Block(wait)) if !self.threads[index].is_signalled || !wait.ends_by_signals() => {
                self.block(index, wait);
                return false;
            }
            Some(Answer::Block(_)) => {
                let thread = &mut self.threads[index];
                thread.is_signalled = false;
                match thread.interrupted() {
                    Some(value) => self.finish(index, value),
                    None => self.begin_again(index),
                }
            }
            Some(Answer::End) => return false,
        }
        true
    }

    /// Lets the other runnable threads run before the call returns.
    pub(crate) fn sched_yield(&mut self) -> Answer {
        self.scheduler.has_yielded = self.scheduler.runnable().count() > 0;
        Answer::Return(0)
    }

    /// Takes the processor from a thread until all others wait or have done much.
    fn deschedule(&mut self, index: usize, next: Next) {
        self.threads[index].state = State::Ready(next);
        self.scheduler.deschedule(index);
    }

    /// Ends the run, because of what this thread's program does. The thread does not go on.
    pub(crate) fn give_up(&mut self, index: usize, does: &str) {
        self.fatal.get_or_insert(format!("{} {does}", self.processes[self.threads[index].process].name()));
    }

    fn block(&mut self, index: usize, wait: Wait) {
        self.scheduler.waits += 1;
        let thread = &mut self.threads[index];
        thread.state = State::Blocked(wait);
        (thread.wait, thread.has_waited, thread.has_blocked) = (self.scheduler.waits, true, true);
        if wait != Wait::Files {
            thread.empty_polls = 0;
        }
        if let Some(deadline) = thread.deadline {
            self.scheduler.schedule(deadline, Event::Timeout { thread: index, wait: self.scheduler.waits });
        }
    }

    /// Puts a thread before the system call that it has made.
    fn begin_again(&mut self, index: usize) {
        let thread = &mut self.threads[index];
        thread.end_call();
        let mut registers = thread.registers;
        (registers.rip, registers.rax) = (registers.rip - 2, registers.orig_rax);
        registers.orig_rax = u64::MAX;
        guest::set_registers(thread.real, &registers);
    }

    /// Ends a system call with this result.
    fn finish(&mut self, index: usize, value: i64) {
        let thread = &mut self.threads[index];
        thread.end_call();
        let mut registers = thread.registers;
        registers.rax = value as u64;
        registers.orig_rax = u64::MAX;
        guest::set_registers(thread.real, &registers);
    }
}
