//! The signals that are pending for a process and for its threads.
//!
//! The supervisor keeps the queues. Only the real kernel sees a thread unblock a signal, so a pending signal is also
//! *raised*: sent for real, once for each queue. When a thread stops for the real signal, it gets the first entry of
//! the queue. If `sigwait` or a signalfd has taken that meanwhile, the real signal is suppressed.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::abi::{u32_at, u32s};
use crate::guest::SignalInfo;

/// The first real-time signal. These are queued as often as they are sent.
pub(crate) const FIRST_REAL_TIME: i32 = 32;

/// The signals whose default action stops a process.
pub(crate) const STOP_SIGNALS: u64 = signal_set(&[libc::SIGSTOP, libc::SIGTSTP, libc::SIGTTIN, libc::SIGTTOU]);

/// The signals that an instruction can cause. Linux delivers them before the others.
pub(crate) const FAULT_SIGNALS: u64 =
    signal_set(&[libc::SIGSEGV, libc::SIGBUS, libc::SIGILL, libc::SIGTRAP, libc::SIGFPE, libc::SIGSYS]);

/// The `sigset_t` with these signals.
pub(crate) const fn signal_set(signals: &[i32]) -> u64 {
    match signals {
        [] => 0,
        [first, rest @ ..] => 1 << (*first - 1) | signal_set(rest),
    }
}

pub(crate) fn has_signal(set: u64, signal: i32) -> bool {
    set >> (signal - 1) & 1 != 0
}

/// A signal with the contents of its `siginfo_t`.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Signal {
    pub(crate) number: i32,
    pub(crate) errno: u32,
    pub(crate) code: i32,
    /// The fields that depend on the code. Most signals begin with the id and the user of their sender.
    pub(crate) details: [u32; 8],
    /// The POSIX timer that has sent it.
    pub(crate) timer: Option<i32>,
}

impl Signal {
    /// How many bytes of a `siginfo_t` Linux keeps.
    pub(crate) const BYTES: usize = 48;

    pub(crate) fn new(number: i32, code: i32, details: &[u32]) -> Self {
        let mut signal = Self { number, code, ..Self::default() };
        signal.details[..details.len()].copy_from_slice(details);
        signal
    }

    pub(crate) fn decode(info: &[u8]) -> Self {
        Self {
            number: u32_at(info, 0).cast_signed(),
            errno: u32_at(info, 4),
            code: u32_at(info, 8).cast_signed(),
            details: std::array::from_fn(|index| u32_at(info, 16 + 4 * index)),
            timer: None,
        }
    }

    pub(crate) fn encode(&self) -> SignalInfo {
        let mut info = [0; size_of::<SignalInfo>()];
        info[..12].copy_from_slice(&u32s(&[self.number.cast_unsigned(), self.errno, self.code.cast_unsigned()]));
        info[16..Self::BYTES].copy_from_slice(&u32s(&self.details));
        info
    }

    /// Its `signalfd_siginfo`.
    pub(crate) fn encode_for_signalfd(&self) -> Vec<u8> {
        let [first, second, low, high, ..] = self.details;
        // The fields are pid, uid, fd, tid, band, overrun, trapno, status, int and the two halves of ptr.
        let fields = match self.code {
            libc::SI_TIMER => [0, 0, 0, first, 0, second, 0, 0, low, low, high],
            ..0 => [first, second, 0, 0, 0, 0, 0, 0, low, low, high],
            _ => [first, second, 0, 0, 0, 0, 0, low, 0, 0, 0],
        };
        let mut bytes = [&self.encode()[..12], &u32s(&fields)].concat();
        bytes.resize(size_of::<libc::signalfd_siginfo>(), 0);
        bytes
    }
}

/// A thread, or `None` for the whole process, and the number of a signal.
pub(crate) type Queue = (Option<usize>, i32);

#[derive(Clone, Default)]
pub(crate) struct Pending {
    /// The queues that are not empty.
    queues: BTreeMap<Queue, VecDeque<Signal>>,
    /// The signals that are pending in the real kernel.
    pub(crate) raised: BTreeSet<Queue>,
    /// The thread at which the search for one that takes a signal begins.
    pub(crate) last_taker: Option<usize>,
}

impl Pending {
    pub(crate) fn count(&self) -> usize {
        self.queues.values().map(VecDeque::len).sum()
    }

    pub(crate) fn has(&self, queue: Queue) -> bool {
        self.queues.contains_key(&queue)
    }

    pub(crate) fn queues(&self) -> impl Iterator<Item = Queue> {
        self.queues.keys().copied()
    }

    /// The signals that are pending for one thread, or for the whole process.
    pub(crate) fn set_of(&self, thread: Option<usize>) -> u64 {
        self.queues().filter(|queue| queue.0 == thread).fold(0, |set, (_, signal)| set | signal_set(&[signal]))
    }

    /// Adds a signal. Returns `false` if it is merged with one that is already pending.
    pub(crate) fn push(&mut self, thread: Option<usize>, signal: Signal) -> bool {
        let queue = self.queues.entry((thread, signal.number)).or_default();
        let is_new = queue.is_empty() || signal.number >= FIRST_REAL_TIME || signal.timer.is_some();
        if is_new {
            queue.push_back(signal);
        }
        is_new
    }

    /// The queue from which a thread gets its next signal of a set: its own come first, and then the lowest number.
    pub(crate) fn next_for(&self, thread: usize, set: u64) -> Option<Queue> {
        self.queues()
            .filter(|&(owner, signal)| owner.is_none_or(|owner| owner == thread) && has_signal(set, signal))
            .min_by_key(|&(owner, signal)| (owner.is_none(), !has_signal(FAULT_SIGNALS, signal), signal))
    }

    pub(crate) fn pop(&mut self, queue: Queue) -> Option<Signal> {
        let signals = self.queues.get_mut(&queue)?;
        let first = signals.pop_front();
        if signals.is_empty() {
            self.queues.remove(&queue);
        }
        first
    }

    pub(crate) fn discard(&mut self, is_meant: impl Fn(&Signal) -> bool) {
        self.queues.retain(|_, signals| {
            signals.retain(|signal| !is_meant(signal));
            !signals.is_empty()
        });
    }

    /// Forgets the signals of all threads but these.
    pub(crate) fn keep_threads(&mut self, threads: &[usize]) {
        let is_kept = |queue: &Queue| queue.0.is_none_or(|thread| threads.contains(&thread));
        self.queues.retain(|queue, _| is_kept(queue));
        self.raised.retain(is_kept);
    }
}
