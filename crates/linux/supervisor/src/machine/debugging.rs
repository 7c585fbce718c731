//! Attaches a debugger to a process, and tells it and the world about signals and exits.

use std::cell::OnceCell;
use std::rc::Rc;

use super::crashes::bad_address;
use super::{Machine, Next, State};
use crate::debug::{Attachment, Debugger, Executor, StopReason};
use crate::exit::Exit;
use crate::guest::{self, SignalInfo};
use crate::inferior::{Inferior, InferiorThread, LoadedProgram, RunningProcess};
use crate::world::World;

impl<W: World> Machine<W> {
    /// The id and the command line of each running process, the oldest first.
    #[must_use]
    pub fn running_processes(&self) -> Vec<(u32, String)> {
        self.running().iter().map(RunningProcess::describe).collect()
    }

    fn running(&self) -> Vec<RunningProcess> {
        let view = |process: &super::Process| {
            let real = self.threads[*process.threads.first()?].real;
            Some(RunningProcess { id: process.id, real, arguments: process.strings[0]..process.strings[1] })
        };
        self.processes.iter().filter_map(view).collect()
    }

    /// Attaches a debugger to the running process with this id, which stops at once.
    pub fn attach(&mut self, id: u32, debugger: Box<dyn Debugger>) {
        let Some(process) = self.processes.by_id(id).ok().filter(|&it| self.processes[it].ended.is_none()) else {
            return;
        };
        // A patched call site would hide the instructions that follow it from breakpoints.
        self.stop_at_each_call();
        self.buffering.patches.remove_from(self.threads[self.processes[process].threads[0]].real);
        self.attachment = Some(Attachment::new(process, self.inferior(process, None), debugger));
        self.interrupt_for_debugger(StopReason::Attached);
    }

    /// Stops the process of the debugger between two turns.
    pub fn interrupt_for_debugger(&mut self, reason: StopReason) {
        let Some(process) = self.attachment.as_ref().map(|attachment| attachment.process) else { return };
        // The thread at the anchor of a fault is the one of interest.
        let stopped = self.scheduler.stopped_thread.map(|thread| self.threads[thread].real);
        self.attached_to(process, None).into_iter().for_each(|attachment| attachment.report(stopped, reason));
    }

    /// `running` is the thread whose registers are the real ones, whatever its state says.
    fn threads_of(&self, process: usize, running: Option<usize>) -> Vec<InferiorThread> {
        let view = |&index: &usize| {
            let thread = &self.threads[index];
            let is_in_call = Some(index) != running && thread.state != State::Ready(Next::Run);
            let (name, in_call) = (thread.inherited.name.clone(), is_in_call.then_some(thread.registers));
            InferiorThread { id: thread.id, name, real: thread.real, in_call }
        };
        self.processes[process].threads.iter().map(view).collect()
    }

    pub(super) fn inferior(&self, index: usize, running: Option<usize>) -> Inferior {
        let process = &self.processes[index];
        let program = LoadedProgram {
            real: process.real,
            id: process.id,
            name: process.name().to_owned(),
            executable: process.executable.clone(),
            auxiliary: Rc::clone(&process.auxiliary),
            root: self.root.clone(),
            files: self.world.files().clone(),
            patches: self.buffering.patches.clone(),
            headers: OnceCell::new(),
        };
        Inferior { program: Rc::new(program), threads: self.threads_of(index, running), processes: self.running() }
    }

    /// The debugger of a process, if it has one, with the threads and the processes as they are now.
    fn attached_to(&mut self, process: usize, running: Option<usize>) -> Option<&mut Attachment> {
        self.attachment.as_ref().filter(|it| it.process == process && it.is_active())?;
        let now = (self.threads_of(process, running), self.running());
        let attachment = self.attachment.as_mut()?;
        (attachment.inferior.threads, attachment.inferior.processes) = now;
        Some(attachment)
    }

    pub(super) fn executor(&mut self, thread: usize) -> Executor<'_> {
        Executor { cpu: self.cpu, attachment: self.attached_to(self.threads[thread].process, Some(thread)) }
    }

    /// Stops a process if it has a debugger. `running` is its thread that has caused that, if any.
    pub(crate) fn tell_debugger(&mut self, process: usize, running: Option<usize>, reason: StopReason) {
        let real = running.map(|thread| self.threads[thread].real);
        self.attached_to(process, running).into_iter().for_each(|attachment| attachment.report(real, reason));
    }

    /// A thread has executed another program.
    pub(super) fn show_new_program(&mut self, thread: usize) {
        let process = self.threads[thread].process;
        if self.attached_to(process, Some(thread)).is_some() {
            let inferior = self.inferior(process, Some(thread));
            self.attachment.iter_mut().for_each(|attachment| attachment.inferior = inferior.clone());
            self.tell_debugger(process, Some(thread), StopReason::Executed);
        }
    }

    /// A thread is about to get a signal.
    pub(super) fn show_signal(&mut self, thread: usize, signal: i32, info: &SignalInfo) {
        let (process, real) = (self.threads[thread].process, self.threads[thread].real);
        if self.attached_to(process, Some(thread)).is_some_and(|attachment| attachment.may_stop(real)) {
            self.tell_debugger(process, Some(thread), StopReason::Signal(signal));
        }
        if self.world.is_captured() && Exit::Signal(signal).is_crash(false) && guest::has_default_action(real, signal) {
            let inferior = self.inferior(process, Some(thread));
            self.world.capture_crash(&inferior, self.threads[thread].id, (signal, bad_address(signal, info)));
        }
    }
}
