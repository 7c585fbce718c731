//! Delivers signals: queues them, chooses a thread, and interrupts its system call. The real kernel runs the handlers.

use crate::abi::{TIMESPEC, encode_time};
use crate::guest::{self, SignalInfo};
use crate::machine::pending::{FAULT_SIGNALS, FIRST_REAL_TIME, Queue, STOP_SIGNALS, Signal, has_signal, signal_set};
use crate::machine::{Action, Machine, Next, State, Thread, Wait};
use crate::object::Kind;
use crate::table;
use crate::world::World;

/// The pending signals that are discarded when this one is sent.
fn cancelled_by(signal: i32) -> u64 {
    match signal {
        libc::SIGCONT => STOP_SIGNALS,
        _ if has_signal(STOP_SIGNALS, signal) => signal_set(&[libc::SIGCONT]),
        _ => 0,
    }
}

impl<W: World> Machine<W> {
    /// Sends a signal to a process, or to one of its threads. `sender` is the id of a process, or 0 for the kernel.
    pub(crate) fn send_signal(&mut self, sender: u32, (process, thread): (usize, Option<usize>), signal: i32) {
        let user = self.processes.by_id(sender).map_or(0, |sender| self.processes[sender].owner[0]);
        self.queue_signal((process, thread), None, Signal::new(signal, libc::SI_USER, &[sender, user]));
    }

    /// Sends a signal with its details. One for a whole process goes to the `preferred` thread, by default the main
    /// thread, unless that blocks it.
    pub(super) fn queue_signal(
        &mut self,
        (process, thread): (usize, Option<usize>),
        preferred: Option<usize>,
        signal: Signal,
    ) {
        let Some(&main) = self.processes[process].threads.first() else { return };
        let (number, first) = (signal.number, thread.or(preferred).unwrap_or(main));
        let cancelled = cancelled_by(number);
        if cancelled != 0 {
            self.processes[process].pending.discard(|other| has_signal(cancelled, other.number));
        }
        match number {
            libc::SIGKILL => {
                self.locate_crash(process, None);
                return self.kill_process(process, number);
            }
            libc::SIGSTOP => return self.stop_process(process, number),
            libc::SIGCONT => self.continue_process(process),
            _ => {}
        }
        let is_ignored = self.processes[process].signals.ignores(number) && !self.has_in_mask(first, number);
        if is_ignored || self.is_ignored_by_init(process, number) {
            return;
        }
        let is_new = self.processes[process].pending.push(thread, signal);
        if is_new || thread.is_some() || !self.is_on_its_way(process, number) {
            self.route(process, (thread, number), first);
        }
        if is_new {
            self.notify_signalfds(first, number);
        }
    }

    /// Whether a process handles a signal, blocks it or waits for it. Process 1 gets no others, except for `SIGKILL`.
    pub(crate) fn takes_signal(&self, process: usize, signal: i32) -> bool {
        let it = &self.processes[process];
        signal == libc::SIGKILL
            || it.signals.handlers[signal as usize] != 0
            || it.threads.iter().any(|&thread| self.has_in_mask(thread, signal))
    }

    /// Whether a signal from inside a container has no effect, because it is for process 1. On Linux, `abort` then ends
    /// that process with `SIGSEGV`. Here its signal arrives, so that reports name the cause.
    pub(super) fn is_ignored_by_init(&self, process: usize, signal: i32) -> bool {
        self.root.container.is_docker
            && self.processes[process].id == crate::machine::INIT
            && signal != libc::SIGABRT
            && (matches!(signal, libc::SIGKILL | libc::SIGSTOP) || !self.takes_signal(process, signal))
    }

    /// Whether a signal is in the mask that a thread has outside of its current system call.
    pub(super) fn has_in_mask(&self, thread: usize, signal: i32) -> bool {
        has_signal(guest::blocked_signals(self.threads[thread].real), signal)
    }

    /// Whether a thread blocks a signal now. Its system call may wait with another mask.
    pub(super) fn blocks_signal(&self, thread: usize, signal: i32) -> bool {
        match self.threads[thread].awaited_signals() {
            Some(awaited) if has_signal(awaited, signal) => false,
            Some(_) if self.threads[thread].call_number() != libc::SYS_rt_sigtimedwait => true,
            _ => self.has_in_mask(thread, signal),
        }
    }

    /// The thread that takes a signal. As on Linux, that is `first`, or else the next one from the last that took one.
    fn choose_taker(&mut self, process: usize, (thread, signal): Queue, first: usize) -> Option<usize> {
        if !self.blocks_signal(first, signal) {
            return Some(first);
        }
        if thread.is_some() {
            return None;
        }
        let it = &self.processes[process];
        let start = it.threads.iter().position(|&thread| Some(thread) == it.pending.last_taker);
        let (before, after) = it.threads.split_at(start.unwrap_or(0));
        let taker = after.iter().chain(before).copied().find(|&thread| !self.blocks_signal(thread, signal))?;
        self.processes[process].pending.last_taker = Some(taker);
        Some(taker)
    }

    /// Makes a thread notice a pending signal, now or when it unblocks it.
    fn route(&mut self, process: usize, queue: Queue, first: usize) {
        let Some(taker) = self.choose_taker(process, queue, first) else { return self.raise(process, queue) };
        let (signal, it) = (queue.1, &self.threads[taker]);
        let is_awaited = it.awaited_signals().is_some_and(|awaited| has_signal(awaited, signal));
        if is_awaited && it.call_number() == libc::SYS_rt_sigtimedwait {
            return self.wake(taker, Next::Call);
        }
        match self.processes[process].signals.action(signal) {
            Action::Ignore => _ = self.processes[process].pending.pop(queue),
            Action::Stop => {
                self.processes[process].pending.pop(queue);
                self.stop_process(process, signal);
            }
            Action::Handle | Action::Terminate | Action::DumpCore => {
                self.raise(process, (Some(taker), signal));
                if is_awaited { self.wake(taker, Next::Call) } else { self.interrupt(taker, signal) }
            }
        }
    }

    /// Whether a signal has been raised for a thread that does not block it.
    fn is_on_its_way(&self, process: usize, signal: i32) -> bool {
        let mut raised = self.processes[process].pending.raised.iter();
        raised.any(|&(thread, number)| number == signal && thread.is_some_and(|it| !self.blocks_signal(it, signal)))
    }

    /// Chooses threads for the pending signals again, because one that was chosen may not take its signal any more.
    pub(super) fn route_pending(&mut self, process: usize) {
        let Some(&main) = self.processes[process].threads.first() else { return };
        for (thread, signal) in self.processes[process].pending.queues().collect::<Vec<Queue>>() {
            if thread.is_some() || !self.is_on_its_way(process, signal) {
                self.route(process, (thread, signal), thread.unwrap_or(main));
            }
        }
    }

    /// Makes a signal pending in the real kernel, at most once.
    pub(super) fn raise(&mut self, process: usize, (thread, signal): Queue) {
        let it = &mut self.processes[process];
        it.pending.raised.retain(|&(_, other)| !has_signal(cancelled_by(signal), other));
        if it.pending.raised.insert((thread, signal)) || signal < FIRST_REAL_TIME {
            match thread {
                Some(thread) => guest::signal(it.real, self.threads[thread].real, signal),
                None => guest::signal_process(it.real, signal),
            };
        }
    }

    /// The real kernel discards a pending `SIGCONT` when the supervisor interrupts a thread with `SIGSTOP`, which
    /// depends on real time. This raises it again, unless the thread has just stopped to receive it.
    pub(crate) fn restore_sigcont(&mut self, thread: usize, stop: guest::Stop) {
        let process = self.threads[thread].process;
        if self.processes[process].pending.raised.is_empty() {
            return;
        }
        let raised = self.processes[process].pending.raised.iter().copied();
        let received = (stop == guest::Stop::Signal(libc::SIGCONT)).then(|| self.raised_for(thread, libc::SIGCONT));
        let lost: Vec<Queue> = raised.filter(|&queue| queue.1 == libc::SIGCONT && Some(queue) != received).collect();
        if !matches!(stop, guest::Stop::Gone(_)) {
            for queue in lost {
                self.raise(process, queue);
            }
        }
    }

    /// The queue from which the real kernel gives a thread this signal.
    fn raised_for(&self, thread: usize, signal: i32) -> Queue {
        let own = (Some(thread), signal);
        if self.process(thread).pending.raised.contains(&own) { own } else { (None, signal) }
    }

    /// Ends the wait of a thread that is about to get a signal.
    fn interrupt(&mut self, thread: usize, signal: i32) {
        let restarts = self.process(thread).signals.has_flag(signal, libc::SA_RESTART)
            && table::row(self.threads[thread].call_number()).is_some_and(|row| row.restarts);
        (self.threads[thread].is_signalled, self.threads[thread].restarts) = (true, restarts);
        if let State::Blocked(wait) = self.threads[thread].state
            && wait.ends_by_signals()
        {
            if wait == Wait::Time {
                self.store_rest(thread);
            }
            self.wake(thread, self.threads[thread].interrupted().map_or(Next::Again, Next::Return));
        }
    }

    /// Stores how much of an interrupted sleep is left.
    pub(super) fn store_rest(&self, thread: usize) {
        let Thread { remaining_to, deadline, .. } = self.threads[thread];
        let rest = deadline.unwrap_or(self.now).saturating_sub(self.now);
        let _ = self.store_optional(thread, remaining_to, &encode_time(rest, TIMESPEC));
    }

    /// Tells the signalfds of a thread's process that a signal is pending.
    fn notify_signalfds(&mut self, thread: usize, signal: i32) {
        let is_meant =
            |&object: &usize| matches!(self.objects[object].kind, Kind::SignalFd { mask } if has_signal(mask, signal));
        let objects: Vec<usize> =
            self.process(thread).descriptors.values().map(|it| it.object).filter(is_meant).collect();
        // Whether a signalfd is readable depends on the thread that asks.
        let running = std::mem::replace(&mut self.processes.running_thread, thread);
        for object in objects {
            self.changed(object);
        }
        self.processes.running_thread = running;
    }

    /// Removes the next signal of a set that is pending for a thread.
    pub(super) fn take_signal(&mut self, thread: usize, set: u64) -> Option<Signal> {
        let pending = &mut self.process_mut(thread).pending;
        let mut signal = pending.pop(pending.next_for(thread, set)?)?;
        if let Some(timer) = signal.timer {
            signal.details[1] = self.restart_timer(self.threads[thread].process, timer);
        }
        Some(signal)
    }

    /// A thread has stopped for a real signal. Returns its `siginfo_t`, or `None` if the thread must not get it.
    pub(crate) fn receive_signal(&mut self, thread: usize, number: i32) -> Option<SignalInfo> {
        let Thread { real, process, .. } = self.threads[thread];
        (self.threads[thread].is_signalled, self.threads[thread].awaits) = (false, None);
        let mut info = guest::signal_info(real);
        let raised = self.raised_for(thread, number);
        if Signal::decode(&info).code <= 0 && self.processes[process].pending.raised.remove(&raised) {
            info = self.take_signal(thread, signal_set(&[number]))?.encode();
            guest::set_signal_info(real, &info);
            let (pending, shared) = (&self.processes[process].pending, (None, number));
            if pending.has(raised) || pending.has(shared) && !pending.raised.contains(&shared) {
                self.raise(process, raised);
            }
        }
        let it = &mut self.processes[process];
        // The real kernel resets the action of a fault that cannot be handled, such as a stack overflow. Other
        // processes see that only in shared memory.
        let is_forced =
            || has_signal(FAULT_SIGNALS, number) && !it.views.is_empty() && guest::has_default_action(real, number);
        match it.signals.action(number) {
            Action::Stop => {
                self.stop_process(process, number);
                return None;
            }
            Action::Terminate | Action::DumpCore => self.abandon_mutexes(process),
            _ if is_forced() => self.abandon_mutexes(process),
            Action::Handle if it.signals.has_flag(number, libc::SA_RESETHAND) => {
                it.signals.handlers[number as usize] = 0;
            }
            Action::Handle | Action::Ignore => {}
        }
        Some(info)
    }
}
