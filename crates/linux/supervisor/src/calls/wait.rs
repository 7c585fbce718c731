//! Waits for child processes, by their ids or by a pidfd.

use super::time::encode_usage;
use super::{CallResult, DONE, value};
use crate::abi::{Errno, Fd, Ptr};
use crate::machine::pending::Signal;
use crate::machine::{Answer, Machine, Next, Process, State, Wait};
use crate::object::Kind;
use crate::world::World;

/// The status of a child that has continued.
pub(super) const CONTINUED: i32 = 0xffff;

/// The options that both `wait4` and `waitid` have.
const OPTIONS: i32 =
    libc::WNOHANG | libc::WSTOPPED | libc::WCONTINUED | libc::__WNOTHREAD | libc::__WCLONE | libc::__WALL;

/// The children that a call waits for.
#[derive(Clone, Copy)]
enum Children {
    Any,
    WithId(u32),
    InGroup(u32),
}

/// The `SIGCHLD` that reports a status of a child.
fn child_signal(child: &Process, status: i32) -> Signal {
    let (code, detail) = match status {
        CONTINUED => (libc::CLD_CONTINUED, libc::SIGCONT),
        _ if libc::WIFSTOPPED(status) => (libc::CLD_STOPPED, libc::WSTOPSIG(status)),
        _ if libc::WIFSIGNALED(status) => (libc::CLD_KILLED, libc::WTERMSIG(status)),
        _ => (libc::CLD_EXITED, libc::WEXITSTATUS(status)),
    };
    Signal::new(libc::SIGCHLD, code, &[child.id, child.owner[0], detail.cast_unsigned()])
}

impl<W: World> Machine<W> {
    pub(super) fn pidfd_open(&mut self, thread: usize, id: i32, flags: i32) -> CallResult {
        if id <= 0 || flags & !libc::O_NONBLOCK != 0 {
            return Err(libc::EINVAL);
        }
        self.open_new(thread, Kind::PidFd(self.processes.by_id(id.cast_unsigned())?), flags | libc::O_CLOEXEC)
    }

    pub(super) fn pidfd_process(&self, thread: usize, fd: Fd) -> Result<usize, Errno> {
        if let Kind::PidFd(process) = self.objects[self.object(thread, fd)?].kind {
            Ok(process)
        } else {
            Err(libc::EBADF)
        }
    }

    /// Tells the parent of a process that this has ended, stopped or continued.
    pub(super) fn report_to_parent(&mut self, process: usize, status: i32) {
        let Some(parent) = self.processes[process].parent else { return };
        for thread in self.processes[parent].threads.clone() {
            if self.threads[thread].state == State::Blocked(Wait::Child) {
                self.wake(thread, Next::Call);
            }
        }
        let child = &self.processes[process];
        if self.processes[parent].signals.wants_sigchld(child.ended.is_some()) {
            self.queue_signal((parent, None), self.thread_of(parent, child.parent_thread), child_signal(child, status));
        }
    }

    /// Takes the status of the first of these children that has one to report. As on Linux, the children of the
    /// calling thread come first, and then the oldest, whichever has ended first.
    fn take_status(&mut self, thread: usize, children: Children, options: i32) -> Result<Option<(usize, i32)>, Errno> {
        let (parent, has) = (self.threads[thread].process, |option: i32| options & option != 0);
        let is_meant = |child: &Process| match children {
            _ if child.parent != Some(parent) || child.ended.is_some() && !has(libc::WEXITED) => false,
            Children::Any => true,
            Children::WithId(id) => child.id == id,
            Children::InGroup(group) => child.group == group,
        };
        let is_wanted = |&status: &i32| has(if status == CONTINUED { libc::WCONTINUED } else { libc::WSTOPPED });
        let status_of = |child: &Process| child.ended.or(child.job_status.filter(is_wanted));
        let rank =
            |child: &Process| (self.thread_of(parent, child.parent_thread).unwrap_or(thread) != thread, child.ticket);
        let mut meant = self.processes.existing().filter(|&child| is_meant(&self.processes[child])).peekable();
        meant.peek().ok_or(libc::ECHILD)?;
        let reports = meant.filter_map(|child| Some((child, status_of(&self.processes[child])?)));
        let first = reports.min_by_key(|&(child, _)| rank(&self.processes[child]));
        if let Some((child, _)) = first
            && !has(libc::WNOWAIT)
        {
            self.processes[child].job_status = None;
            if self.processes[child].ended.is_some() {
                let time = self.time_with_children(child);
                self.processes[child].is_reaped = true;
                self.processes[parent].children_time += time;
            }
        }
        Ok(first)
    }

    fn time_with_children(&self, process: usize) -> u64 {
        self.process_time(process) + self.processes[process].children_time
    }

    fn group_or_own(&self, thread: usize, group: u32) -> Children {
        Children::InGroup(if group == 0 { self.process(thread).group } else { group })
    }

    pub(super) fn wait4(&mut self, thread: usize, which: i32, options: i32, [status, usage]: [Ptr; 2]) -> CallResult {
        let children = match which {
            _ if options & !OPTIONS != 0 => return Err(libc::EINVAL),
            -1 => Children::Any,
            ..=0 => self.group_or_own(thread, which.unsigned_abs()),
            _ => Children::WithId(which.cast_unsigned()),
        };
        let Some((child, reported)) = self.take_status(thread, children, options | libc::WEXITED)? else {
            return if options & libc::WNOHANG != 0 { DONE } else { Ok(Answer::Block(Wait::Child)) };
        };
        self.store_optional(thread, status, &reported.to_le_bytes())?;
        self.store_optional(thread, usage, &encode_usage(self.time_with_children(child)))?;
        value(self.processes[child].id.into())
    }

    pub(super) fn waitid(
        &mut self,
        thread: usize,
        (kind, id): (u32, i32),
        options: i32,
        [info, usage]: [Ptr; 2],
    ) -> CallResult {
        let children = match kind {
            _ if options & (libc::WEXITED | libc::WSTOPPED | libc::WCONTINUED) == 0 => return Err(libc::EINVAL),
            _ if options & !(OPTIONS | libc::WEXITED | libc::WNOWAIT) != 0 => return Err(libc::EINVAL),
            libc::P_ALL => Children::Any,
            libc::P_PID if id > 0 => Children::WithId(id.cast_unsigned()),
            libc::P_PGID if id >= 0 => self.group_or_own(thread, id.cast_unsigned()),
            libc::P_PIDFD => Children::WithId(self.processes[self.pidfd_process(thread, Fd(id))?].id),
            _ => return Err(libc::EINVAL),
        };
        let (signal, time) = match self.take_status(thread, children, options)? {
            Some((child, status)) => (child_signal(&self.processes[child], status), self.time_with_children(child)),
            None if options & libc::WNOHANG != 0 => (Signal::default(), 0),
            None if kind == libc::P_PIDFD && !self.objects[self.object(thread, Fd(id))?].is_blocking => {
                return Err(libc::EAGAIN);
            }
            None => return Ok(Answer::Block(Wait::Child)),
        };
        self.store_optional(thread, info, &signal.encode())?;
        self.store_optional(thread, usage, &encode_usage(time)).and(DONE)
    }
}
