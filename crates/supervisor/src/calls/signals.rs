//! Sends signals, and interrupts the threads that receive them. The real kernel runs the handlers.

use std::collections::VecDeque;

use super::wait::how_ended;
use super::{CallResult, DONE, NATIVE, value};
use crate::abi::{Errno, Fd, Ptr, TIMESPEC, encode_time, u32_at, u32s, u64_at, u64s};
use crate::guest::{self, SignalInfo};
use crate::machine::{Answer, INIT, Machine, Next, SIGNALS, State, Thread, Wait};
use crate::object::Kind;
use crate::table;
use crate::world::World;

impl<W: World> Machine<W> {
    pub(super) fn sigaction(&mut self, thread: usize, signal: i32, new: Ptr) -> CallResult {
        if !new.is_null()
            && (1..SIGNALS).contains(&(signal as usize))
            && ![libc::SIGKILL, libc::SIGSTOP].contains(&signal)
        {
            let (action, signals) = (self.load(thread, new, 32)?, &mut self.process_mut(thread).signals);
            signals.handlers[signal as usize] = u64_at(&action, 0);
            signals.restarts[signal as usize] = u64_at(&action, 8) & libc::SA_RESTART as u64 != 0;
        }
        NATIVE
    }

    pub(super) fn signalfd(&mut self, thread: usize, fd: Fd, mask: Ptr, flags: i32) -> CallResult {
        let mask = self.load_u64(thread, mask)?;
        if fd == Fd(-1) {
            return self.open_new(thread, Kind::SignalFd { mask, waiting: VecDeque::new() }, flags);
        }
        let object = self.object(thread, fd)?;
        let Kind::SignalFd { mask: old, .. } = &mut self.objects[object].kind else { return Err(libc::EINVAL) };
        *old = mask;
        value(fd.register())
    }

    /// The `signalfd_siginfo` of a signal that a thread reads.
    pub(super) fn signalfd_info(&self, thread: usize, signal: i32) -> Vec<u8> {
        let [sender, user, code, status] = self.origin_of(self.threads[thread].process, signal, libc::SI_USER);
        let mut bytes = u32s(&[signal.cast_unsigned(), 0, code, sender, user, 0, 0, 0, 0, 0, status]);
        bytes.resize(size_of::<libc::signalfd_siginfo>(), 0);
        bytes
    }

    fn has_pending(&self, thread: usize, signals: u64) -> bool {
        guest::pending_signals(self.threads[thread].real) & signals != 0
    }

    /// Once a signal is pending, the real kernel delivers it with this mask.
    pub(super) fn sigsuspend(&mut self, thread: usize, mask: Ptr) -> CallResult {
        let awaited = !self.load_u64(thread, mask)?;
        if self.has_pending(thread, awaited) {
            return NATIVE;
        }
        self.threads[thread].awaits = Some(awaited);
        Ok(Answer::Block(Wait::Signal))
    }

    pub(super) fn sigtimedwait(&mut self, thread: usize, set: Ptr, to: Ptr, timeout: Ptr) -> CallResult {
        let (awaited, timeout) = (self.load_u64(thread, set)?, self.load_timeout(thread, timeout, TIMESPEC)?);
        if !self.has_pending(thread, awaited) {
            self.threads[thread].awaits = Some(awaited);
            return if self.has_expired(thread, timeout) { Err(libc::EAGAIN) } else { Ok(Answer::Block(Wait::Signal)) };
        }
        let (signal, process) = (self.repeat_natively(thread)?, self.threads[thread].process);
        if to.is_null() {
            self.take_from_timer(process, signal as i32);
            return value(signal);
        }
        let mut info = self.load(thread, to, size_of::<SignalInfo>())?;
        self.name_sender(process, &mut info);
        self.store(thread, to, &info).and(value(signal))
    }

    /// Blocks until something happens to a descriptor. Meanwhile the thread has the signal mask at `mask`, if any.
    pub(super) fn await_files(&mut self, thread: usize, mask: Ptr) -> CallResult {
        if !mask.is_null() {
            let ignored = (1..=64).filter(|&signal| self.process(thread).signals.ignores(signal));
            let awaited = !ignored.fold(self.load_u64(thread, mask)?, |all, signal| all | 1 << (signal - 1));
            if self.has_pending(thread, awaited) {
                // So the real kernel runs the handler, and then restores the mask.
                let _ = self.native_call(thread, libc::SYS_rt_sigsuspend, &[mask.0, 8]);
                return Err(libc::EINTR);
            }
            self.threads[thread].awaits = Some(awaited);
        }
        Ok(Answer::Block(Wait::Files))
    }

    /// The id and the user of the process that has sent a signal, the signal's code, and the status of a child.
    fn origin_of(&self, process: usize, signal: i32, code: i32) -> [u32; 4] {
        let id = self.processes[process].signals.senders[signal as usize];
        let sender = self.processes.iter().rfind(|sender| sender.id == id);
        let ended = sender.filter(|it| signal == libc::SIGCHLD && it.parent == Some(process)).and_then(|it| it.ended);
        let (code, status) = ended.map_or((code, 0), how_ended);
        [id, sender.unwrap_or(&self.processes[process]).owner[0], code.cast_unsigned(), status.cast_unsigned()]
    }

    /// Replaces what the real kernel says in a `siginfo_t` about the origin of a signal.
    pub(crate) fn name_sender(&mut self, process: usize, info: &mut [u8]) {
        /// The offsets of `si_code` and of the fields that depend on it.
        const CODE: usize = 8;
        const DETAILS: usize = 16;
        let (signal, code) = (u32_at(info, 0).cast_signed(), u32_at(info, CODE).cast_signed());
        if !matches!(code, libc::SI_USER | libc::SI_TKILL) {
            return;
        }
        let (code, details) = match self.take_from_timer(process, signal) {
            Some((id, overrun, value)) => {
                (libc::SI_TIMER.cast_unsigned(), u64s(&[u64::from(overrun) << 32 | id as u64, value]))
            }
            None => {
                let [sender, user, code, status] = self.origin_of(process, signal, code);
                (code, u32s(&[sender, user, status]))
            }
        };
        info[CODE..][..4].copy_from_slice(&code.to_le_bytes());
        info[DETAILS..][..details.len()].copy_from_slice(&details);
    }

    /// Sends a signal on behalf of a thread, if that is permitted. The signal 0 only checks that.
    fn signal_from(
        &mut self,
        sender: usize,
        (process, thread): (usize, Option<usize>),
        signal: i32,
    ) -> Result<(), Errno> {
        let Some(&first) = self.processes[process].threads.first() else { return Ok(()) };
        match signal {
            _ if process != self.threads[sender].process
                && !self.credentials(sender).may_signal(self.credentials(first)) =>
            {
                return Err(libc::EPERM);
            }
            0 => {}
            // The supervisor needs it for itself.
            libc::SIGSTOP => return Err(self.unsupported(sender, "SIGSTOP", libc::EPERM)),
            libc::SIGTSTP | libc::SIGTTIN | libc::SIGTTOU
                if self.processes[process].signals.handlers[signal as usize] == 0 =>
            {
                return Err(self.unsupported(sender, "stopping a process by a signal", libc::EPERM));
            }
            1..=64 => self.send_signal(self.process(sender).id, (process, thread), signal),
            _ => return Err(libc::EINVAL),
        }
        Ok(())
    }

    /// The result of a call that has sent a signal, which may have killed the caller.
    fn after_signalling(&self, thread: usize, result: Result<(), Errno>) -> CallResult {
        if self.threads[thread].state == State::Gone { Ok(Answer::End) } else { result.and(DONE) }
    }

    /// `which` is a process, or a process group if it is negative. 0 stands for the own group, and -1 for all others.
    pub(super) fn kill_processes(&mut self, thread: usize, which: i32, signal: i32) -> CallResult {
        let own = self.threads[thread].process;
        let is_meant = |&process: &usize| match which {
            -1 => process != own && self.processes[process].id != INIT,
            0 => self.processes[process].group == self.processes[own].group,
            ..0 => self.processes[process].group == which.unsigned_abs(),
            _ => self.processes[process].id == which.cast_unsigned(),
        };
        let mut meant: Vec<usize> = self.processes.existing().filter(is_meant).collect();
        // The caller may kill itself.
        meant.sort_by_key(|&process| process == own);
        let mut result = Err(if which.cast_unsigned() == INIT { libc::EPERM } else { libc::ESRCH });
        for process in meant {
            let sent = self.signal_from(thread, (process, None), signal);
            result = result.or(sent);
        }
        self.after_signalling(thread, result)
    }

    pub(super) fn kill_thread(&mut self, thread: usize, process: Option<i32>, id: i32, signal: i32) -> CallResult {
        let is_in_process = |&it: &usize| process.is_none_or(|id| self.process(it).id == id.cast_unsigned());
        let target = self.thread_by_id(id.cast_unsigned()).filter(is_in_process).ok_or(libc::ESRCH)?;
        let result = self.signal_from(thread, (self.threads[target].process, Some(target)), signal);
        self.after_signalling(thread, result)
    }

    pub(super) fn pidfd_send_signal(&mut self, thread: usize, fd: Fd, signal: i32) -> CallResult {
        let process =
            Some(self.pidfd_process(thread, fd)?).filter(|&it| !self.processes[it].is_reaped).ok_or(libc::ESRCH)?;
        let result = self.signal_from(thread, (process, None), signal);
        self.after_signalling(thread, result)
    }

    /// Sends a signal to a process, or to one of its threads. `sender` is the id of a process, or 0 for the kernel.
    pub(crate) fn send_signal(&mut self, sender: u32, (process, thread): (usize, Option<usize>), signal: i32) {
        self.processes[process].signals.senders[signal as usize] = sender;
        let taker = thread.or_else(|| self.taker(process, signal));
        let Some(target) = taker.or(self.processes[process].threads.first().copied()) else { return };
        if self.queue_for_signalfd(process, target, signal) {
            return;
        }
        let real = self.processes[process].real;
        match taker {
            Some(taker) => guest::signal(real, self.threads[taker].real, signal),
            None => guest::signal_process(real, signal),
        };
        if signal == libc::SIGKILL {
            self.end_process(process, signal);
        } else {
            self.interrupt(process, target, signal);
        }
    }

    /// Whether a process has a handler for a signal, or blocks it. Process 1 gets no others, except for `SIGKILL`.
    pub(crate) fn takes_signal(&self, process: usize, signal: i32) -> bool {
        let it = &self.processes[process];
        signal == libc::SIGKILL
            || it.signals.handlers[signal as usize] != 0
            || it.threads.iter().any(|&thread| self.blocks_signal(thread, signal))
    }

    /// The thread of a process that takes a signal: one that waits for it, or else one that does not block it.
    fn taker(&self, process: usize, signal: i32) -> Option<usize> {
        let threads = &self.processes[process].threads;
        let waits = threads.iter().copied().find(|&thread| self.awaits_signal(thread, signal));
        waits.or_else(|| threads.iter().copied().find(|&thread| !self.blocks_signal(thread, signal)))
    }

    /// A signal has been sent to this thread: wakes it if it will notice.
    fn interrupt(&mut self, process: usize, thread: usize, signal: i32) {
        let (awaits, number) = (self.threads[thread].awaits, self.threads[thread].call_number());
        let takes = number == libc::SYS_rt_sigtimedwait;
        if self.awaits_signal(thread, signal) {
            return self.wake(thread, Next::Call);
        }
        if awaits.is_some() && !takes && matches!(self.threads[thread].state, State::Blocked(_)) {
            // Its call blocks this one.
            return;
        }
        if self.processes[process].signals.ignores(signal) || self.blocks_signal(thread, signal) {
            return;
        }
        let restarts = self.processes[process].signals.restarts[signal as usize]
            && table::row(number).is_some_and(|row| row.restarts);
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
    fn store_rest(&self, thread: usize) {
        let Thread { remaining_to, deadline, .. } = self.threads[thread];
        let rest = deadline.unwrap_or(self.now).saturating_sub(self.now);
        let _ = self.store_optional(thread, remaining_to, &encode_time(rest, TIMESPEC));
    }

    /// Whether a thread has asked for this signal, and waits.
    fn awaits_signal(&self, thread: usize, signal: i32) -> bool {
        let Thread { state, awaits, .. } = &self.threads[thread];
        matches!(state, State::Blocked(_)) && awaits.is_some_and(|awaited| awaited >> (signal - 1) & 1 != 0)
    }

    fn blocks_signal(&self, thread: usize, signal: i32) -> bool {
        let is_blocked = guest::blocked_signals(self.threads[thread].real) >> (signal - 1) & 1 != 0;
        is_blocked && !self.awaits_signal(thread, signal)
    }

    /// Passes a signal to a descriptor that waits for it, if there is one.
    fn queue_for_signalfd(&mut self, process: usize, thread: usize, signal: i32) -> bool {
        let waits = |object: usize| match self.objects[object].kind {
            Kind::SignalFd { mask, .. } => mask >> (signal - 1) & 1 != 0,
            _ => false,
        };
        let table = &self.processes[process].descriptors;
        let object = table.values().map(|file| file.object).find(|&object| waits(object));
        let Some(object) = object.filter(|_| self.blocks_signal(thread, signal)) else { return false };
        if let Kind::SignalFd { waiting, .. } = &mut self.objects[object].kind
            && !waiting.contains(&signal)
        {
            waiting.push_back(signal);
        }
        self.changed(object);
        self.take_from_timer(process, signal);
        true
    }
}
