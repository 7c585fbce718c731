//! Threads and processes: what they are doing, and what they wait for.

use std::collections::BTreeMap;
use std::fs::File;
use std::ops::Range;
use std::rc::Rc;

use libc::{pid_t, user_regs_struct};
use seedstorm_machine::files::FileId;

use super::spin::Place;

/// What the answer to a system call is.
#[derive(Debug)]
pub(crate) enum Answer {
    Return(i64),
    /// The real kernel answers.
    Real,
    Block(Wait),
    /// The program gets its signals, and then makes the call again.
    Again,
    /// The thread is gone.
    End,
    /// The simulation does not know this, which ends the run.
    Unknown(String),
    /// The program has done this, which is more than a run can take.
    TooMuch(String),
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
    Time,
    Child,
    /// For a signal.
    Signal,
    /// For this child to leave the memory that it has borrowed.
    Borrower(usize),
}

impl Wait {
    /// Whether a signal ends it. The disk and a child that borrows memory are waited for in any case.
    pub(crate) fn ends_by_signals(self) -> bool {
        !matches!(self, Self::Disk | Self::Borrower(_))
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
    pub(crate) state: State,
    /// Until when the current system call may wait.
    pub(crate) deadline: Option<u64>,
    /// The number of its latest wait, so that a late timeout is noticed, and who came first.
    pub(crate) wait: u64,
    /// Where to write a zero when it ends.
    pub(crate) clear_at_end: u64,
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
    /// The lowest place of the loop in which it waits for others.
    pub(crate) spins_at: Option<Place>,
    /// How many naps it has taken since it has read or written.
    pub(crate) naps: u64,
    /// How many more times the board is prepared for it.
    pub(crate) hopes: u32,
}

impl Thread {
    /// Forgets how far its system call has come.
    pub(crate) fn end_call(&mut self) {
        (self.deadline, self.sync, self.written) = (None, None, 0);
    }

    /// What its system call returns if a signal ends the wait; `None` if the call begins again.
    pub(crate) fn interrupted(&self) -> Option<i64> {
        if self.written > 0 {
            return Some(self.written as i64);
        }
        (!self.restarts || self.deadline.is_some()).then_some(-i64::from(libc::EINTR))
    }
}

#[derive(Clone)]
pub(crate) struct Process {
    pub(crate) real: pid_t,
    pub(crate) id: u32,
    pub(crate) parent: Option<usize>,
    /// The id of its group.
    pub(crate) group: u32,
    pub(crate) memory: usize,
    pub(crate) files: usize,
    pub(crate) threads: Vec<usize>,
    /// How long its threads compute before one is looked at.
    pub(crate) patience: i64,
    /// Addresses of the handlers of signals, and whether calls begin again behind them.
    pub(crate) handlers: [u64; 65],
    pub(crate) restarts: [bool; 65],
    /// The process that has sent each signal last; 0 stands for the kernel.
    pub(crate) senders: [u32; 65],
    /// The soft and hard limits that it has set, by their resources.
    pub(crate) limits: BTreeMap<u64, [u64; 2]>,
    /// The working directory.
    pub(crate) folder: String,
    /// The permissions that its new files do not get.
    pub(crate) umask: u32,
    /// The path of its program.
    pub(crate) program: String,
    pub(crate) alarm: Alarm,
    pub(crate) timers: BTreeMap<i32, Timer>,
    /// Where it has mapped what others may have mapped elsewhere, the latest last.
    pub(crate) views: Vec<View>,
    /// The status with which it ended.
    pub(crate) ended: Option<i32>,
    pub(crate) is_reaped: bool,
}

impl Process {
    /// The shared memory at an address, and the offset in it, if others may have that elsewhere.
    pub(crate) fn shared_at(&self, address: u64) -> Option<(Memory, u64)> {
        let view = self.views.iter().rfind(|view| view.addresses.contains(&address))?;
        Some((view.memory, view.offset + address - view.addresses.start))
    }

    /// The name of its program.
    pub(crate) fn name(&self) -> &str {
        self.program.rsplit('/').next().unwrap_or_default()
    }
}

/// The timer of a process that sends `SIGALRM`.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Alarm {
    /// Counts how often it was set, so that a late event is noticed.
    pub(crate) set: u64,
    /// When it is due, and after which time it is again; 0 stands for never.
    pub(crate) at: u64,
    pub(crate) every: u64,
}

impl Alarm {
    /// How long it is until it is next due; 0 if it never is.
    pub(crate) fn left(self, now: u64) -> u64 {
        match now.checked_sub(self.at) {
            None => self.at - now,
            Some(late) => late.checked_rem(self.every).map_or(0, |passed| self.every - passed),
        }
    }
}

/// A timer of POSIX.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Timer {
    pub(crate) is_wall: bool,
    pub(crate) signal: Option<i32>,
    /// The id of the thread that gets the signal, if it is a certain one.
    pub(crate) taker: Option<u32>,
    /// What the signal carries.
    pub(crate) value: u64,
    pub(crate) alarm: Alarm,
    /// Whether its signal waits to be taken, and how often it had expired in vain when that was last done.
    pub(crate) has_expired: bool,
    pub(crate) overrun: u32,
}

/// A piece of System V shared memory.
#[derive(Clone)]
pub(crate) struct Shared {
    pub(crate) key: u64,
    pub(crate) size: u64,
    pub(crate) content: Rc<File>,
    /// Whether it goes once no process has it.
    pub(crate) is_removed: bool,
}

/// Whose the word of a futex is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Memory {
    /// That of a process.
    Own(usize),
    /// Processes that share it have it from their parent, at the same address.
    Inherited,
    File(FileId),
    /// System V memory with this number.
    Shared(usize),
}

/// Addresses at which a process sees shared memory, from this offset on.
#[derive(Clone, Debug)]
pub(crate) struct View {
    pub(crate) addresses: Range<u64>,
    pub(crate) memory: Memory,
    pub(crate) offset: u64,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Descriptor {
    pub(crate) object: usize,
    pub(crate) closes_on_exec: bool,
}
