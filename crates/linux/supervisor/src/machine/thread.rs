//! Threads: their state, and what they wait for.

use std::cell::RefCell;

use libc::{pid_t, user_regs_struct};
use seedstorm_machine::files::FileId;
use seedstorm_model::process::site::Site;

use super::jitter::ThreadJitter;
use super::process::Memory;
use super::semaphores::Operation;
use super::spin::Spin;
use super::traced::Traced;
use crate::abi::Ptr;
use crate::credentials::Credentials;
use crate::guest;
use crate::inferior::CrashSignal;
use crate::object::QueuePlace;
use crate::table::{self, Type};

/// How often in a row a thread can poll in vain, with a timeout of zero, before it is delayed. It is then busy-waiting,
/// and virtual time would hardly pass.
pub(crate) const POLLS_WITHOUT_DELAY: u64 = 256;

/// What the answer to a system call is.
#[derive(Debug)]
pub(crate) enum Answer {
    Return(i64),
    /// The real kernel answers.
    Native,
    /// The real kernel would answer this, but lacks the descriptor.
    AsIfNative(i64),
    Block(Wait),
    /// The program gets its signals, and then makes the call again.
    Again,
    /// The thread does not go on: it has exited, or the run ends.
    End,
}

/// What a thread waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Wait {
    /// For something to happen to a socket, pipe or the like.
    Files,
    /// For the disk.
    Disk,
    Futex {
        memory: Memory,
        address: u64,
        bits: u32,
    },
    /// For a priority-inheriting mutex, which the thread `owner` has locked.
    PiFutex {
        word: (Memory, u64),
        owner: usize,
    },
    /// For the set of System V semaphores with this id.
    Semaphores(i32),
    Time,
    Child,
    /// For a signal.
    Signal,
    /// For this child to leave the memory that it has borrowed.
    Vfork(usize),
}

impl Wait {
    /// Whether a signal ends it. The disk and a child that borrows memory are waited for in any case.
    pub(crate) fn ends_by_signals(self) -> bool {
        !matches!(self, Self::Disk | Self::Vfork(_))
    }
}

/// How a thread goes on when its turn comes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Next {
    Run,
    /// Its system call is answered (again).
    Call,
    Return(i64),
    /// It makes the call again, after its signals.
    Again,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    Ready(Next),
    Blocked(Wait),
    Gone,
}

#[derive(Clone)]
pub(crate) struct Thread {
    pub(crate) real: pid_t,
    pub(crate) id: u32,
    pub(crate) process: usize,
    pub(crate) registers: user_regs_struct,
    /// It stands behind a real system call, not before one.
    pub(crate) is_behind_call: bool,
    /// Its current call has made a descriptor without a real system call.
    pub(crate) has_skipped_call: bool,
    /// The arguments that its call has read from memory, each with its address. Linux reads them once, too.
    pub(crate) loaded: RefCell<Vec<(Ptr, Vec<u8>)>>,
    pub(crate) state: State,
    /// Until when the current system call may wait.
    pub(crate) deadline: Option<u64>,
    /// The number of its latest wait, so that a late timeout is noticed, and who came first.
    pub(crate) wait: u64,
    /// Its place among the waiters of a futex.
    pub(crate) ticket: u64,
    pub(crate) lock_wait: Option<LockWait>,
    /// The operations of the `semop` in which it is blocked.
    pub(crate) semaphore_operations: Vec<Operation>,
    /// The head of the list of the robust mutexes that it has locked.
    pub(crate) robust_list: Ptr,
    /// Whether it is ready but in no run queue, because its process is stopped.
    pub(super) is_held: bool,
    /// Its processor time up to its last context switch, and the time of that if it has been running since.
    pub(crate) processor_time: u64,
    pub(super) running_since: Option<u64>,
    /// Where to write a zero when it ends.
    pub(crate) clear_at_end: Ptr,
    /// The child that borrows its memory.
    pub(crate) born: u32,
    /// The sync that it waits for.
    pub(crate) sync: Option<u64>,
    /// How many bytes the current system call has moved already.
    pub(crate) written: usize,
    /// Whether a call that a signal interrupts begins again.
    pub(crate) restarts: bool,
    /// Whether the current system call has waited already.
    pub(crate) has_waited: bool,
    /// The only signals that end its current system call, if that names them. It may block them otherwise.
    pub(crate) awaits: Option<u64>,
    /// A signal is about to interrupt it.
    pub(crate) is_signalled: bool,
    /// The latest signals that it has got and that may have been crashes.
    pub(super) crash_signals: Vec<CrashSignal>,
    /// The loop in which it waits for others.
    pub(crate) spins_at: Option<Spin>,
    /// Set while another guest is attached to it with `ptrace`.
    pub(crate) traced: Option<Traced>,
    /// How many naps it has taken since it has read or written.
    pub(crate) naps: u64,
    /// How many more times the syscall buffer is prepared for it.
    pub(crate) buffer_tries: u32,
    /// How often in a row it has polled without a timeout and without a result.
    pub(crate) empty_polls: u64,
    /// Where its sleep stores the remaining time if a signal interrupts it.
    pub(crate) remaining_to: Ptr,
    pub(crate) opening: Option<Opening>,
    pub(crate) queue_place: Option<QueuePlace>,
    /// The site of its system call, if a fault may wait for the return from it.
    pub(super) site: Option<Site>,
    /// Whether it has blocked since its last return was reported.
    pub(super) has_blocked: bool,
    /// Whether its system call has changed a file.
    pub(crate) has_changed_files: bool,
    /// From when on a fault may interrupt its calls again.
    pub(super) interruptible_from: u64,
    pub(super) jitter: ThreadJitter,
    pub(crate) inherited: Inherited,
}

/// What a new thread or process takes over from the thread that creates it.
#[derive(Clone)]
pub(crate) struct Inherited {
    pub(crate) credentials: Credentials,
    /// Its `comm`, of at most 15 bytes.
    pub(crate) name: Vec<u8>,
    /// Scheduling attributes. They are remembered, and have no effect.
    pub(crate) nice: i32,
    pub(crate) policy: [i32; 2],
    pub(crate) processors: u64,
}

impl Inherited {
    pub(super) fn new(owner: [u32; 2]) -> Self {
        Self { credentials: Credentials::new(owner), name: Vec::new(), nice: 0, policy: [0; 2], processors: u64::MAX }
    }

    pub(crate) fn set_name(&mut self, name: &[u8]) {
        self.name = name.iter().copied().take_while(|&byte| byte != 0).take(15).collect();
    }
}

/// The place of a thread among those that wait for file locks.
#[derive(Clone, Copy)]
pub(crate) struct LockWait {
    pub(crate) ticket: u64,
    /// The earlier waiter that has to try its lock before this one does.
    pub(crate) behind: Option<usize>,
}

/// An `open` of a named pipe that waits for the other end.
#[derive(Clone, Copy)]
pub(crate) struct Opening {
    pub(crate) file: FileId,
    /// 0 if it opens the pipe for reading, and 1 for writing.
    pub(crate) side: usize,
    /// How often the other side had been opened when it began to wait.
    pub(crate) seen: u64,
}

impl Thread {
    pub(super) fn new(real: pid_t, id: u32, process: usize, inherited: Inherited) -> Self {
        Self {
            real,
            id,
            process,
            registers: guest::registers(real),
            is_behind_call: false,
            has_skipped_call: false,
            loaded: RefCell::default(),
            state: State::Ready(Next::Run),
            deadline: None,
            wait: 0,
            ticket: 0,
            lock_wait: None,
            semaphore_operations: Vec::new(),
            robust_list: Ptr::NULL,
            is_held: false,
            processor_time: 0,
            running_since: None,
            clear_at_end: Ptr::NULL,
            born: 0,
            sync: None,
            written: 0,
            restarts: false,
            has_waited: false,
            awaits: None,
            is_signalled: false,
            crash_signals: Vec::new(),
            spins_at: None,
            traced: None,
            naps: 0,
            buffer_tries: 0,
            empty_polls: 0,
            remaining_to: Ptr::NULL,
            opening: None,
            queue_place: None,
            site: None,
            has_blocked: false,
            has_changed_files: false,
            interruptible_from: 0,
            jitter: ThreadJitter::default(),
            inherited,
        }
    }

    /// The number of its current or latest system call.
    pub(crate) fn call_number(&self) -> i64 {
        self.registers.orig_rax.cast_signed()
    }

    /// The registers that hold the arguments of that call.
    pub(crate) fn call_arguments(&self) -> [u64; 6] {
        let r = &self.registers;
        [r.rdi, r.rsi, r.rdx, r.r10, r.r8, r.r9]
    }

    /// Forgets how far its system call has come.
    pub(crate) fn end_call(&mut self) {
        self.queue_place = None;
        (self.deadline, self.sync, self.written, self.opening) = (None, None, 0, None);
        self.lock_wait = None;
    }

    /// The processor time that it has used since its last context switch.
    pub(crate) fn uncounted_time(&self, now: u64) -> u64 {
        self.running_since.map_or(0, |since| now.saturating_sub(since))
    }

    /// The signals that its system call waits for, if that names them and has no result yet.
    pub(crate) fn awaited_signals(&self) -> Option<u64> {
        self.awaits.filter(|_| matches!(self.state, State::Blocked(_) | State::Ready(Next::Call)))
    }

    /// The operation without its flags, if its system call is `futex`.
    pub(crate) fn futex_command(&self) -> Option<i32> {
        (self.call_number() == libc::SYS_futex).then(|| self.call_arguments()[1] as i32 & libc::FUTEX_CMD_MASK)
    }

    /// Whether its blocked system call fails with `EINTR` after `SIGSTOP` and `SIGCONT`, as `signal(7)` lists them.
    pub(crate) fn fails_after_stop(&self) -> bool {
        match self.call_number() {
            libc::SYS_rt_sigtimedwait | libc::SYS_semop | libc::SYS_semtimedop => true,
            libc::SYS_epoll_wait | libc::SYS_epoll_pwait | libc::SYS_epoll_pwait2 => true,
            // A call on a descriptor has a deadline only by the timeout of a socket.
            number => {
                let row = table::row(number).filter(|row| row.restarts);
                let has_descriptor = row.is_some_and(|row| matches!(row.arguments.first(), Some((_, Type::Fd))));
                has_descriptor && self.deadline.is_some() && self.written == 0
            }
        }
    }

    /// What its system call returns if a signal ends the wait; `None` if the call begins again.
    pub(crate) fn interrupted(&self) -> Option<i64> {
        if self.written > 0 {
            return Some(self.written as i64);
        }
        if matches!(
            self.futex_command(),
            Some(libc::FUTEX_LOCK_PI | libc::FUTEX_LOCK_PI2 | libc::FUTEX_WAIT_REQUEUE_PI)
        ) {
            return None;
        }
        (!self.restarts || self.deadline.is_some()).then_some(-i64::from(libc::EINTR))
    }
}
