//! Creates and ends threads and processes, and keeps process groups and sessions.

use libc::pid_t;

use super::{CallResult, DONE, value};
use crate::abi::{Errno, Ptr, checked};
use crate::debug::StopReason;
use crate::exit::Exit;
use crate::guest::{self, Stop};
use crate::machine::pending::Pending;
use crate::machine::{Answer, Machine, Next, State, Wait};
use crate::object::Kind;
use crate::world::World;

/// `ERESTARTNOINTR`, with which the kernel restarts a call after a signal.
const RESTARTS: Errno = 513;

const NAMESPACES: i32 = libc::CLONE_NEWNS
    | libc::CLONE_NEWCGROUP
    | libc::CLONE_NEWUTS
    | libc::CLONE_NEWIPC
    | libc::CLONE_NEWUSER
    | libc::CLONE_NEWPID
    | libc::CLONE_NEWNET;

/// The flags of `clone` that the real kernel does not get. With `CLONE_VFORK`, the parent would block in the real
/// kernel, and look as if it ran.
const EMULATED: i32 = libc::CLONE_VFORK | libc::CLONE_PIDFD | libc::CLONE_UNTRACED | libc::CLONE_PTRACE;

impl<W: World> Machine<W> {
    /// The process that a call names. 0 stands for the caller's.
    pub(super) fn named_process(&self, thread: usize, id: i32) -> Result<usize, Errno> {
        if id == 0 { Ok(self.threads[thread].process) } else { self.processes.by_id(id.cast_unsigned()) }
    }

    pub(super) fn set_tid_address(&mut self, thread: usize, address: Ptr) -> CallResult {
        self.threads[thread].clear_at_end = address;
        value(self.threads[thread].id.into())
    }

    pub(super) fn setpgid(&mut self, thread: usize, id: i32, group: i32) -> CallResult {
        let (own, index) = (self.threads[thread].process, self.named_process(thread, id)?);
        let (it, group) = (&self.processes[index], u32::try_from(group).map_err(|_| libc::EINVAL)?);
        let group = if group == 0 { it.id } else { group };
        let is_in_session =
            |other: usize| (self.processes[other].group, self.processes[other].session) == (group, it.session);
        match () {
            () if index != own && it.parent != Some(own) => return Err(libc::ESRCH),
            () if it.session != self.processes[own].session => return Err(libc::EPERM),
            () if group != it.id && !self.processes.existing().any(is_in_session) => return Err(libc::EPERM),
            () => self.processes[index].group = group,
        }
        DONE
    }

    pub(super) fn setsid(&mut self, thread: usize) -> CallResult {
        let (index, id) = (self.threads[thread].process, self.process(thread).id);
        // A program that the machine starts behaves as if a script had started it.
        if self.processes[index].origin != index && self.processes.existing().any(|it| self.processes[it].group == id) {
            return Err(libc::EPERM);
        }
        (self.processes[index].group, self.processes[index].session) = (id, id);
        value(id.into())
    }

    /// `clone`, `fork` and `vfork`.
    pub(super) fn clone_task(&mut self, thread: usize, flags: i32, [parent_id, child_id]: [Ptr; 2]) -> CallResult {
        let has = |flag: i32| flags & flag != 0;
        if has(NAMESPACES) {
            return Err(libc::EPERM);
        }
        if has(libc::CLONE_FILES) != has(libc::CLONE_THREAD) {
            return Err(self.unsupported(
                thread,
                "a table of descriptors that is not that of one process",
                libc::EINVAL,
            ));
        }
        self.check_tasks(thread)?;
        if !has(libc::CLONE_THREAD) {
            // Parent and child share the locks of their open files.
            self.provide_stand_ins(thread, |_, kind| matches!(kind, Kind::File(_)))?;
        }
        let child = match self.clone_natively(thread, flags) {
            Err(RESTARTS) => return Ok(Answer::Again),
            child => child.map_err(|errno| self.unless_shortage(errno))?,
        };
        let (id, parent) = (self.processes.new_id(), self.threads[thread].process);
        let process = if has(libc::CLONE_THREAD) { parent } else { self.add_process(thread, (child, id), flags) };
        let new = self.add_thread(child, id, process, self.threads[thread].inherited.clone());
        // Linux ignores invalid pointers here.
        if has(libc::CLONE_PARENT_SETTID) {
            let _ = self.store(thread, parent_id, &id.to_le_bytes());
        }
        if has(libc::CLONE_CHILD_SETTID) {
            let _ = self.store(new, child_id, &id.to_le_bytes());
        }
        if has(libc::CLONE_PIDFD) {
            let object = self.add_object(Kind::PidFd(process));
            let fd = self.open_object(thread, object, libc::O_CLOEXEC).map_or(u32::MAX, |fd| fd as u32);
            let _ = self.store(thread, parent_id, &fd.to_le_bytes());
        }
        if has(libc::CLONE_CHILD_CLEARTID) {
            self.threads[new].clear_at_end = child_id;
        }
        if has(libc::CLONE_VFORK) {
            self.threads[thread].born = id;
            return Ok(Answer::Block(Wait::Vfork(process)));
        }
        value(id.into())
    }

    /// Lets the real kernel make the child, which then is stopped before its first instruction.
    fn clone_natively(&mut self, thread: usize, flags: i32) -> Result<pid_t, Errno> {
        let (before, real) = (self.threads[thread].registers, self.threads[thread].real);
        let mut registers = before;
        // For the real kernel, all processes are children of the supervisor. Their copies can have no other parent.
        let parent = if flags & libc::CLONE_THREAD == 0 { libc::CLONE_PARENT } else { 0 };
        (registers.orig_rax, registers.rdi) =
            (libc::SYS_clone as u64, (flags & !EMULATED | parent).cast_unsigned().into());
        if self.threads[thread].call_number() != libc::SYS_clone {
            (registers.rsi, registers.rdx, registers.r10, registers.r8) = (0, 0, 0, 0);
        }
        guest::set_registers(real, &registers);
        let mut born = None;
        loop {
            guest::step(real);
            match guest::wait(real) {
                Stop::Born(child) => born = Some(child),
                Stop::Step | Stop::Gone(_) => break,
                _ => {}
            }
        }
        self.threads[thread].is_behind_call = true;
        let child =
            born.ok_or_else(|| checked(guest::registers(real).rax.cast_signed()).err().unwrap_or(libc::EAGAIN))?;
        while !matches!(guest::wait(child), Stop::Signal(libc::SIGSTOP) | Stop::Gone(_)) {
            guest::go(child, 0);
        }
        let mut registers = guest::registers(child);
        (registers.rdi, registers.rsi, registers.rdx) = (before.rdi, before.rsi, before.rdx);
        (registers.r10, registers.r8, registers.orig_rax) = (before.r10, before.r8, u64::MAX);
        guest::set_registers(child, &registers);
        Ok(child)
    }

    fn add_process(&mut self, thread: usize, ids: (pid_t, u32), flags: i32) -> usize {
        let parent = self.threads[thread].process;
        let mut child = self.processes[parent].child(parent, ids, self.now);
        (child.parent_thread, child.ticket) = (self.threads[thread].id, self.processes.new_ticket());
        if flags & libc::CLONE_VM == 0 {
            child.memory = self.processes.new_memory();
        }
        if flags & libc::CLONE_PARENT != 0 {
            child.parent = self.processes[parent].parent;
        }
        child.descriptors.values().for_each(|descriptor| self.objects[descriptor.object].users += 1);
        self.processes.push(child);
        self.processes.len() - 1
    }

    pub(super) fn exit_group(&mut self, thread: usize, code: i32) -> CallResult {
        self.tell_debugger(self.threads[thread].process, Some(thread), StopReason::Exiting(code & 0xff));
        self.locate_crash(self.threads[thread].process, Some(thread));
        self.capture_child_exit(self.threads[thread].process, (code & 0xff) << 8);
        self.abandon_mutexes(self.threads[thread].process);
        guest::go(self.threads[thread].real, 0);
        self.end_process(self.threads[thread].process, (code & 0xff) << 8);
        Ok(Answer::End)
    }

    pub(super) fn exit(&mut self, thread: usize, code: i32) -> CallResult {
        if self.process(thread).threads.len() == 1 {
            return self.exit_group(thread, code);
        }
        let real = self.threads[thread].real;
        self.abandon_mutexes_of(thread);
        self.clear_word(thread);
        self.remove_thread(thread);
        self.process_mut(thread).threads.retain(|&other| other != thread);
        guest::go(real, 0);
        // The first thread stays until the others are gone.
        if real != self.process(thread).real {
            while !matches!(guest::wait(real), Stop::Gone(_)) {
                guest::go(real, 0);
            }
        }
        self.after_threads_ended(self.threads[thread].process, None);
        Ok(Answer::End)
    }

    /// Passes on the mutexes and the signals of the threads that a process has lost.
    fn after_threads_ended(&mut self, process: usize, executed: Option<usize>) {
        self.pass_on_mutexes(process, executed);
        let it = &mut self.processes[process];
        it.pending.keep_threads(&it.threads);
        self.route_pending(process);
    }

    /// Releases what the former program of a thread has held, after a successful `execve`.
    pub(super) fn leave_old_program(&mut self, thread: usize) {
        self.threads[thread].robust_list = Ptr::NULL;
        self.process_mut(thread).pending.discard(|signal| signal.timer.is_some());
        self.after_threads_ended(self.threads[thread].process, Some(thread));
        // Another of its threads may have been the first in the queue for a file lock.
        if self.threads.iter().any(|other| other.lock_wait.is_some()) {
            self.wake_for_files();
        }
    }

    /// Ends a process at once. Its parent sees that this signal has killed it.
    pub(crate) fn kill_process(&mut self, process: usize, signal: i32) {
        self.abandon_mutexes(process);
        guest::kill(self.processes[process].real);
        self.end_process(process, signal);
    }

    /// A process has ended, or is just ending. Waits for its real threads, and notifies its parent and its children.
    pub(crate) fn end_process(&mut self, process: usize, status: i32) {
        if self.processes[process].ended.is_some() {
            return;
        }
        if libc::WIFSIGNALED(status) {
            self.capture_child_exit(process, status);
        }
        self.processes[process].is_stopped = false;
        let (leader, stopped_jobs) = (self.processes[process].real, self.stopped_jobs());
        let mut threads = std::mem::take(&mut self.processes[process].threads);
        threads.sort_by_key(|&thread| self.threads[thread].real == leader);
        for &thread in &threads {
            let real = self.threads[thread].real;
            while !matches!(guest::wait(real), Stop::Gone(_)) {
                guest::go(real, 0);
            }
            self.count_processor_time(thread, false);
            self.remove_thread(thread);
        }
        if threads.iter().all(|&thread| self.threads[thread].real != leader) {
            while !matches!(guest::wait(leader), Stop::Gone(_)) {}
        }
        (self.processes[process].ended, self.buffering.prepared_for) = (Some(status), None);
        if self.processes[process].origin == 0 {
            self.processes.last_ended = process;
        }
        self.pass_on_crash(process, Exit::of_status(status));
        self.tell_debugger(process, None, StopReason::Ended(Exit::of_status(status)));
        self.processes[process].timers.clear();
        self.processes[process].pending = Pending::default();
        self.pass_on_mutexes(process, None);
        self.undo_semaphores(process);
        for (_, descriptor) in std::mem::take(&mut self.processes[process].descriptors) {
            self.release(descriptor.object);
        }
        self.notify_objects_of_exit(process);
        // It may have held a lock, or have a pidfd.
        self.wake_for_files();
        self.release_parent(process);
        self.release_tracees(process);
        self.hand_over_children(process);
        self.hang_up_orphans(&stopped_jobs);
        self.notify_parent(process);
    }

    fn hand_over_children(&mut self, process: usize) {
        let (reaper, id) = (self.processes.reaper_for(process), self.processes[process].id);
        let children = self.processes.existing().filter(|&it| self.processes[it].parent == Some(process));
        for child in children.collect::<Vec<usize>>() {
            (self.processes[child].parent, self.processes[child].ticket) = (reaper, self.processes.new_ticket());
            match (self.processes[child].ended, self.processes[child].signals.on_parent_death) {
                (Some(_), _) => self.notify_parent(child),
                (None, 0) => {}
                (None, signal) => self.send_signal(id, (child, None), signal),
            }
        }
    }

    /// Tells the parent of a zombie about it.
    fn notify_parent(&mut self, process: usize) {
        let parent = self.processes[process].parent;
        self.processes[process].is_reaped = parent.is_none_or(|parent| self.processes[parent].signals.reaps_at_once());
        self.report_to_parent(process, self.processes[process].ended.unwrap_or_default());
    }

    /// A child of `vfork` no longer needs its parent's memory.
    pub(crate) fn release_parent(&mut self, process: usize) {
        for thread in 0..self.threads.len() {
            if self.threads[thread].state == State::Blocked(Wait::Vfork(process)) {
                self.wake(thread, Next::Return(self.threads[thread].born.into()));
            }
        }
    }
}
