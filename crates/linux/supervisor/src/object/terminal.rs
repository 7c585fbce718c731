//! The state of a pseudo-terminal.

use libc::{EPOLLERR, EPOLLHUP, EPOLLIN, EPOLLOUT, EPOLLPRI};

use super::line_discipline::LineDiscipline;

/// An open master or slave of a pseudo-terminal.
#[derive(Clone, Debug)]
pub(crate) struct TerminalEnd {
    /// The number of the terminal in `/dev/pts`.
    pub(crate) number: u32,
    pub(crate) is_master: bool,
    /// Whether it reads, and whether it writes.
    pub(crate) access: [bool; 2],
    pub(crate) path: String,
}

/// The session that has a terminal as its controlling terminal.
#[derive(Clone, Debug)]
pub(crate) struct Control {
    pub(crate) session: u32,
    /// The foreground process group.
    pub(crate) foreground: u32,
    /// The processes of the session that have given up the terminal with `TIOCNOTTY`.
    pub(crate) detached: Vec<usize>,
}

/// A pseudo-terminal. It exists while its master or a slave is open, or a session has it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Terminal {
    pub(crate) discipline: LineDiscipline,
    /// The object of its master. Closing that hangs up the terminal.
    pub(crate) master: Option<usize>,
    pub(crate) slaves: Vec<usize>,
    /// Whether the last slave was closed, and none has been opened since.
    pub(crate) is_deserted: bool,
    /// Whether `unlockpt` was called.
    pub(crate) is_unlocked: bool,
    /// `TIOCEXCL` and `TIOCPKT`.
    pub(crate) is_exclusive: bool,
    pub(crate) has_packets: bool,
    /// Whether its output goes to the log of the machine, unprocessed.
    pub(crate) is_logged: bool,
    pub(crate) control: Option<Control>,
    /// Its `struct winsize`.
    pub(crate) window: [u8; 8],
    /// The owner and the permissions of its file in `/dev/pts`.
    pub(crate) owner: [u32; 2],
    pub(crate) mode: u32,
    /// How much input there was when the timer of `VTIME` last started.
    pub(crate) timed_input: usize,
}

impl Terminal {
    pub(crate) fn is_hung_up(&self) -> bool {
        self.master.is_none()
    }

    /// The events of `epoll` that hold for the master or for a slave.
    pub(crate) fn readiness(&self, is_master: bool) -> i32 {
        let when = |holds: bool, events: i32| if holds { events } else { 0 };
        let discipline = &self.discipline;
        if is_master {
            when(!discipline.output.is_empty(), EPOLLIN)
                | when(self.has_packets && discipline.status != 0, EPOLLIN | EPOLLPRI)
                | when(discipline.input_room() > 0, EPOLLOUT)
                | when(self.is_deserted, EPOLLHUP)
        } else {
            when(discipline.is_readable(), EPOLLIN)
                | when(discipline.output_room() > 0, EPOLLOUT)
                | when(self.is_hung_up(), EPOLLIN | EPOLLOUT | EPOLLERR | EPOLLHUP)
        }
    }
}
