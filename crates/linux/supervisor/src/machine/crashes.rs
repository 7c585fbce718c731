//! Finds out whether a process ends because of a crash, and has the world name its place.
//!
//! A signal such as `SIGSEGV` need not be a crash: a JVM handles many, and goes on. So each thread only remembers where
//! it got such signals. When the process ends, one of them is the cause if the thread has not left its handler, or is
//! back at the same instruction. Nothing here influences the run.

use seedstorm_base::time::Span;
use seedstorm_model::failure::Crash;

use super::pending::{FAULT_SIGNALS, Signal, has_signal};
use super::{Action, Helper, Machine};
use crate::abi::u64_at;
use crate::exit::Exit;
use crate::guest::{self, SignalInfo};
use crate::inferior::CrashSignal;
use crate::world::World;

/// How many signals a thread remembers. A handler may crash too, or probe memory.
const MOST_SIGNALS: usize = 16;

/// How soon after the crash of a child a process must end for that to count as the cause, unless its status says so.
const SHUTDOWN: Span = Span::secs(1);

/// What is known about the end of a process.
#[derive(Clone, Default)]
pub(crate) struct Crashes {
    /// The crash that ends it.
    own: Option<Crash>,
    /// Whether an instruction has caused that, and not a call such as `raise`.
    is_fault: bool,
    /// The last crash among its children, with the time and the status of that child's end.
    of_child: Option<(Crash, u64, Exit)>,
}

/// The address of a bad memory access.
pub(super) fn bad_address(signal: i32, info: &SignalInfo) -> Option<u64> {
    /// The offset of `si_addr`.
    const ADDRESS: usize = 16;
    let has_address =
        [libc::SIGSEGV, libc::SIGBUS].contains(&signal) && (1..libc::SI_KERNEL).contains(&Signal::decode(info).code);
    has_address.then(|| u64_at(info, ADDRESS))
}

/// Whether a parent ends with the status of its child, as a shell or `init` does.
fn passes_on(parent: Exit, child: Exit) -> bool {
    parent == child || matches!(child, Exit::Signal(signal) if parent == Exit::Code(128 + signal))
}

impl<W: World> Machine<W> {
    /// The crash that has [ended](Self::ended) the first program, if its place is known.
    #[must_use]
    pub fn crash(&self) -> Option<&Crash> {
        self.processes[self.ended_process()?].crashes.own.as_ref()
    }

    /// The same for a command that has ended.
    #[must_use]
    pub fn crash_of(&self, command: Helper) -> Option<&Crash> {
        self.processes[command.process].crashes.own.as_ref()
    }

    /// A thread is about to get a signal.
    pub(super) fn note_signal(&mut self, thread: usize, signal: i32, info: &SignalInfo) {
        if Exit::Signal(signal).is_crash(false) {
            self.remember_signal(thread, signal, info);
        }
        let (process, real) = (self.threads[thread].process, self.threads[thread].real);
        let action = self.processes[process].signals.action(signal);
        // The real kernel resets the action of a fault that cannot be handled, such as a stack overflow.
        if matches!(action, Action::Terminate | Action::DumpCore)
            || has_signal(FAULT_SIGNALS, signal) && guest::has_default_action(real, signal)
        {
            self.locate_crash(process, Some(thread));
        }
    }

    /// A signal that another thread has sent says nothing about the code that it interrupts, and is left out.
    fn remember_signal(&mut self, thread: usize, signal: i32, info: &SignalInfo) {
        let (Signal { code, details: [sender, ..], .. }, id) = (Signal::decode(info), self.process(thread).id);
        let it = &mut self.threads[thread];
        let has_sent = sender == id && matches!(it.call_number(), libc::SYS_kill | libc::SYS_tkill | libc::SYS_tgkill);
        let is_fault = code > 0;
        if !is_fault && !has_sent {
            return;
        }
        if it.crash_signals.len() == MOST_SIGNALS {
            it.crash_signals.remove(0);
        }
        let (libc::user_regs_struct { rip, rsp, .. }, address) = (guest::registers(it.real), bad_address(signal, info));
        it.crash_signals.push(CrashSignal { thread: it.id, signal, is_fault, address, rip, rsp, at: self.now });
    }

    /// A process is about to end, and still has its memory. `running` is its thread that causes that, if any.
    pub(crate) fn locate_crash(&mut self, process: usize, running: Option<usize>) {
        let it = &self.processes[process];
        let signals: Vec<CrashSignal> =
            it.threads.iter().flat_map(|&thread| &self.threads[thread].crash_signals).copied().collect();
        if signals.is_empty() || self.processes[it.origin].is_probe {
            return;
        }
        if let Some((first, crash)) = self.world.locate_crash(&self.inferior(process, running), &signals) {
            let crashes = &mut self.processes[process].crashes;
            (crashes.own, crashes.is_fault) = (Some(crash), first.is_fault);
        }
    }

    /// A process has ended. If a child has crashed before, that may be why, even if it has raised a signal itself.
    pub(crate) fn pass_on_crash(&mut self, process: usize, exit: Exit) {
        let (now, it) = (self.now, &mut self.processes[process]);
        let has_chosen_end = matches!(exit, Exit::Code(_)) || exit.is_crash(false);
        if let Some((crash, at, of_child)) = it.crashes.of_child.take().filter(|_| !it.crashes.is_fault) {
            let is_soon = now.saturating_sub(at) <= SHUTDOWN.0;
            // Only the status of a crash is rare enough to be recognized later.
            let is_same = passes_on(exit, of_child) && (is_soon || !of_child.is_error_code());
            if has_chosen_end && exit != Exit::Code(0) && is_same {
                it.crashes.own = Some(crash);
            } else if has_chosen_end && is_soon {
                it.crashes.own = Some(Crash { is_in_child: true, ..crash });
            }
        }
        if let Some((parent, crash)) = it.parent.zip(it.crashes.own.clone()) {
            self.processes[parent].crashes.of_child = Some((crash, now, exit));
        }
    }
}
