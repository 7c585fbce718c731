//! Signals: who gets them, and whom they interrupt. The real kernel runs the handlers.

use super::{Call, DONE, failure};
use crate::bytes::{SECOND, half, nanoseconds, word};
use crate::guest::{self, SignalInfo};
use crate::machine::{Answer, Machine, Next, State, Thread, USER, Wait};
use crate::object::Kind;
use crate::world::World;

/// The handler that stands for ignoring a signal.
const IGNORED: u64 = 1;

/// Calls that Linux begins again behind a signal's handler, if that was asked for.
const BEGIN_AGAIN: &[i64] = &[
    libc::SYS_read,
    libc::SYS_readv,
    libc::SYS_write,
    libc::SYS_writev,
    libc::SYS_recvfrom,
    libc::SYS_recvmsg,
    libc::SYS_sendto,
    libc::SYS_sendmsg,
    libc::SYS_accept,
    libc::SYS_accept4,
    libc::SYS_connect,
    libc::SYS_wait4,
    libc::SYS_waitid,
    libc::SYS_flock,
    libc::SYS_fcntl,
    libc::SYS_futex,
];

/// Whether a call that sends a signal names one, or 0.
fn is_signal(call: Call) -> bool {
    let place = if call.number == libc::SYS_tgkill { 2 } else { 1 };
    (0..=64).contains(&(call.args[place] as i32))
}

impl<W: World> Machine<W> {
    pub(super) fn call_signal(&mut self, thread: usize, call: Call) -> Option<Answer> {
        let [a, b, c, ..] = call.args;
        let own = self.processes[self.threads[thread].process].id;
        Some(match call.number {
            libc::SYS_rt_sigaction => {
                if b != 0 && (a as usize) < 65 {
                    let action = self.load(thread, b, 16);
                    let process = self.threads[thread].process;
                    self.processes[process].handlers[a as usize] = word(&action, 0);
                    self.processes[process].restarts[a as usize] = word(&action, 8) & libc::SA_RESTART as u64 != 0;
                }
                Answer::Real
            }
            libc::SYS_kill | libc::SYS_tgkill | libc::SYS_tkill if !is_signal(call) => failure(libc::EINVAL),
            libc::SYS_kill if a as i32 > 0 => self.signal(own, (a as u32, None), b as i32),
            libc::SYS_kill => self.signal_group(thread, a as i32, b as i32),
            libc::SYS_tgkill => self.signal(own, (a as u32, Some(b as u32)), c as i32),
            libc::SYS_tkill => self.signal(own, (0, Some(a as u32)), b as i32),
            libc::SYS_pause => Answer::Block(Wait::Signal),
            libc::SYS_rt_sigsuspend | libc::SYS_rt_sigtimedwait => self.await_signal(thread, call),
            _ => return None,
        })
    }

    /// Waits for certain signals. When one is there, the real kernel delivers it as the call asks for.
    fn await_signal(&mut self, thread: usize, call: Call) -> Answer {
        let given = word(&self.load(thread, call.args[0], 8), 0);
        let suspends = call.number == libc::SYS_rt_sigsuspend;
        let awaited = if suspends { !given } else { given };
        if guest::pending_signals(self.threads[thread].real) & awaited != 0 {
            return if suspends { Answer::Real } else { self.take_signal(thread, call) };
        }
        let timeout = if suspends { 0 } else { call.args[2] };
        if timeout != 0 {
            let timeout = nanoseconds(&self.load(thread, timeout, 16));
            if self.has_expired(thread, Some(timeout)) {
                return failure(libc::EAGAIN);
            }
        }
        self.threads[thread].awaits = Some(awaited);
        Answer::Block(Wait::Signal)
    }

    /// `sigtimedwait`, when one of its signals is there.
    fn take_signal(&mut self, thread: usize, call: Call) -> Answer {
        let (result, to) = (self.real_call(thread, call.number, call.args), call.args[1]);
        if result > 0 && to != 0 {
            let mut info = self.load(thread, to, size_of::<SignalInfo>());
            self.name_sender(self.threads[thread].process, &mut info);
            self.store(thread, to, &info);
        } else if result > 0 {
            self.take_from_timer(self.threads[thread].process, result as i32);
        }
        Answer::Return(result)
    }

    /// Waits for descriptors. Meanwhile, the thread blocks the signals at the address `mask`, unless that is 0.
    pub(super) fn await_files(&mut self, thread: usize, mask: u64) -> Answer {
        if mask != 0 {
            let ignored = (1..=64).filter(|&signal| self.ignores(self.threads[thread].process, signal));
            let awaited = !ignored.fold(word(&self.load(thread, mask, 8), 0), |all, signal| all | 1 << (signal - 1));
            if guest::pending_signals(self.threads[thread].real) & awaited != 0 {
                // So the real kernel runs the handler, and then restores the mask.
                self.real_call(thread, libc::SYS_rt_sigsuspend, [mask, 8, 0, 0, 0, 0]);
                return failure(libc::EINTR);
            }
            self.threads[thread].awaits = Some(awaited);
        }
        Answer::Block(Wait::Files)
    }

    /// Replaces what the real kernel tells a process about the origin of a signal.
    pub(crate) fn name_sender(&mut self, process: usize, info: &mut [u8]) {
        // Places in a `siginfo_t`.
        const CODE: usize = 8;
        const PROCESS: usize = 16;
        const OWNER: usize = 20;
        const STATUS: usize = 24;
        let (signal, code) = (half(info, 0) as i32, half(info, CODE) as i32);
        if !matches!(code, libc::SI_USER | libc::SI_TKILL) {
            return;
        }
        if let Some((id, overrun, value)) = self.take_from_timer(process, signal) {
            info[CODE..][..4].copy_from_slice(&libc::SI_TIMER.to_le_bytes());
            return info[PROCESS..][..16]
                .copy_from_slice(&[u64::from(overrun) << 32 | id as u64, value].map(u64::to_le_bytes).concat());
        }
        let sender = self.processes[process].senders[signal as usize];
        let child = || self.processes.iter().rfind(|child| child.id == sender && child.parent == Some(process));
        if signal == libc::SIGCHLD
            && let Some(status) = child().and_then(|child| child.ended)
        {
            let (code, status) = super::process::how_ended(status);
            info[CODE..][..4].copy_from_slice(&code.to_le_bytes());
            info[STATUS..][..4].copy_from_slice(&status.to_le_bytes());
        }
        info[PROCESS..][..4].copy_from_slice(&sender.to_le_bytes());
        info[OWNER..][..4].copy_from_slice(&(USER as u32).to_le_bytes());
    }

    fn signal(&mut self, sender: u32, (process, thread): (u32, Option<u32>), signal: i32) -> Answer {
        let found = (0..self.processes.len()).find_map(|index| {
            let process_here = &self.processes[index];
            let is_it = process_here.ended.is_none() && (process_here.id == process || thread.is_some());
            let target = match thread {
                None => None,
                Some(id) => Some(process_here.threads.iter().copied().find(|&thread| self.threads[thread].id == id)?),
            };
            is_it.then_some((index, target))
        });
        match found {
            None => failure(libc::ESRCH),
            Some(_) if signal == 0 => DONE,
            Some((process, target)) => Answer::Return(self.send_signal(sender, (process, target), signal)),
        }
    }

    /// Sends a signal to a group, whose id is negated. 0 stands for the own one, and -1 for all other processes.
    fn signal_group(&mut self, thread: usize, group: i32, signal: i32) -> Answer {
        let own = self.threads[thread].process;
        let is_in = |process: usize| match group {
            -1 => process != own,
            0 => self.processes[process].group == self.processes[own].group,
            _ => self.processes[process].group == group.unsigned_abs(),
        };
        let is_meant = |&process: &usize| self.processes[process].ended.is_none() && is_in(process);
        let found: Vec<usize> = (0..self.processes.len()).filter(is_meant).collect();
        if found.is_empty() {
            return failure(libc::ESRCH);
        }
        for process in found.into_iter().filter(|_| signal != 0) {
            self.send_signal(self.processes[own].id, (process, None), signal);
        }
        DONE
    }

    /// Sends a signal to a process, or to one of its threads. `sender` is the id of a process, or 0 for the kernel.
    pub(crate) fn send_signal(&mut self, sender: u32, (process, thread): (usize, Option<usize>), signal: i32) -> i64 {
        self.processes[process].senders[signal as usize] = sender;
        let taker = thread.or_else(|| self.taker(process, signal));
        let Some(target) = taker.or(self.processes[process].threads.first().copied()) else {
            return -i64::from(libc::ESRCH);
        };
        if self.tell_signal(process, target, signal) {
            return 0;
        }
        let real = self.processes[process].real;
        let result = match taker {
            Some(taker) => guest::signal(real, self.threads[taker].real, signal),
            None => guest::signal_process(real, signal),
        };
        if signal == libc::SIGKILL {
            self.end_process(process, signal);
        } else {
            self.interrupt(process, target, signal);
        }
        result
    }

    /// The thread of a process that takes a signal: one that waits for it, or else one that does not block it.
    fn taker(&self, process: usize, signal: i32) -> Option<usize> {
        let threads = &self.processes[process].threads;
        let waits = threads.iter().copied().find(|&thread| self.awaits_signal(thread, signal));
        waits.or_else(|| threads.iter().copied().find(|&thread| !self.blocks_signal(thread, signal)))
    }

    /// A signal has been sent to this thread: wakes it if it will notice.
    fn interrupt(&mut self, process: usize, thread: usize, signal: i32) {
        let Thread { awaits, registers, .. } = &self.threads[thread];
        let takes = registers.orig_rax as i64 == libc::SYS_rt_sigtimedwait;
        if self.awaits_signal(thread, signal) {
            return self.wake(thread, Next::Call);
        }
        if awaits.is_some() && !takes && matches!(self.threads[thread].state, State::Blocked(_)) {
            // Its call blocks this one.
            return;
        }
        if self.ignores(process, signal) || self.blocks_signal(thread, signal) {
            return;
        }
        let number = self.threads[thread].registers.orig_rax as i64;
        let restarts = self.processes[process].restarts[signal as usize] && BEGIN_AGAIN.contains(&number);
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

    /// Whether a signal has no effect on a process.
    fn ignores(&self, process: usize, signal: i32) -> bool {
        let handler = self.processes[process].handlers[signal as usize];
        let does_nothing = matches!(signal, libc::SIGCHLD | libc::SIGURG | libc::SIGWINCH | libc::SIGCONT);
        handler == IGNORED || (handler == 0 && does_nothing)
    }

    /// A thread sleeps no longer: stores how long it should have slept on.
    fn store_rest(&self, thread: usize) {
        let Thread { registers: r, deadline, .. } = &self.threads[thread];
        let to = match r.orig_rax as i64 {
            libc::SYS_nanosleep => r.rsi,
            libc::SYS_clock_nanosleep if r.rsi == 0 => r.r10,
            _ => 0,
        };
        if to != 0 {
            let rest = deadline.unwrap_or(self.now).saturating_sub(self.now);
            self.store(thread, to, &[rest / SECOND, rest % SECOND].map(u64::to_le_bytes).concat());
        }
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
    fn tell_signal(&mut self, process: usize, thread: usize, signal: i32) -> bool {
        let waits = |object: usize| match self.objects[object].kind {
            Kind::Signals { mask, .. } => mask >> (signal - 1) & 1 != 0,
            _ => false,
        };
        let table = &self.tables[self.processes[process].files];
        let object = table.values().map(|file| file.object).find(|&object| waits(object));
        let Some(object) = object.filter(|_| self.blocks_signal(thread, signal)) else { return false };
        if let Kind::Signals { waiting, .. } = &mut self.objects[object].kind
            && !waiting.contains(&signal)
        {
            waiting.push_back(signal);
        }
        self.changed(object);
        self.take_from_timer(process, signal);
        true
    }
}
