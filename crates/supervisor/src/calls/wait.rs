//! Waits for child processes, by their ids or by a pidfd.

use super::{CallResult, DONE, value};
use crate::abi::{Errno, Fd, Ptr, u32s};
use crate::machine::{Answer, Machine, Process, Wait};
use crate::object::Kind;
use crate::world::World;

/// The size of a `struct rusage`.
const USAGE: usize = 144;

/// The children that a call waits for.
#[derive(Clone, Copy)]
enum Children {
    Any,
    WithId(u32),
    InGroup(u32),
}

/// The code and the status with which a `siginfo_t` reports the end of a child.
pub(super) fn how_ended(status: i32) -> (i32, i32) {
    if libc::WIFSIGNALED(status) {
        (libc::CLD_KILLED, libc::WTERMSIG(status))
    } else {
        (libc::CLD_EXITED, libc::WEXITSTATUS(status))
    }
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

    /// The first of these children that has ended, if one has.
    fn zombie(&self, thread: usize, children: Children) -> Result<Option<usize>, Errno> {
        let is_meant = |child: &Process| match children {
            _ if child.parent != Some(self.threads[thread].process) => false,
            Children::Any => true,
            Children::WithId(id) => child.id == id,
            Children::InGroup(group) => child.group == group,
        };
        let mut meant = self.processes.existing().filter(|&child| is_meant(&self.processes[child])).peekable();
        meant.peek().ok_or(libc::ECHILD)?;
        Ok(meant.find(|&child| self.processes[child].ended.is_some()))
    }

    fn group_or_own(&self, thread: usize, group: u32) -> Children {
        Children::InGroup(if group == 0 { self.process(thread).group } else { group })
    }

    pub(super) fn wait4(&mut self, thread: usize, which: i32, options: i32, [status, usage]: [Ptr; 2]) -> CallResult {
        let children = match which {
            -1 => Children::Any,
            ..=0 => self.group_or_own(thread, which.unsigned_abs()),
            _ => Children::WithId(which.cast_unsigned()),
        };
        let Some(child) = self.zombie(thread, children)? else {
            return if options & libc::WNOHANG != 0 { DONE } else { Ok(Answer::Block(Wait::Child)) };
        };
        self.processes[child].is_reaped = true;
        self.store_optional(thread, status, &self.processes[child].ended.unwrap_or_default().to_le_bytes())?;
        self.store_optional(thread, usage, &[0; USAGE]).and(value(self.processes[child].id.into()))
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
            libc::P_ALL => Children::Any,
            libc::P_PID => Children::WithId(id.cast_unsigned()),
            libc::P_PGID => self.group_or_own(thread, id.cast_unsigned()),
            libc::P_PIDFD => Children::WithId(self.processes[self.pidfd_process(thread, Fd(id))?].id),
            _ => return Err(libc::EINVAL),
        };
        let mut fields = match self.zombie(thread, children)? {
            Some(child) => {
                let Process { id, owner, ended, is_reaped, .. } = &mut self.processes[child];
                let (code, status) = how_ended(ended.unwrap_or_default());
                *is_reaped = options & libc::WNOWAIT == 0;
                vec![libc::SIGCHLD as u32, 0, code as u32, 0, *id, owner[0], status as u32]
            }
            None if options & libc::WNOHANG != 0 => Vec::new(),
            None => return Ok(Answer::Block(Wait::Child)),
        };
        fields.resize(32, 0);
        self.store_optional(thread, info, &u32s(&fields))?;
        self.store_optional(thread, usage, &[0; USAGE]).and(DONE)
    }
}
