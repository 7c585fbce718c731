//! Runs a guest's own instructions, with the breakpoints and single steps of a debugger if one is attached.
//!
//! A debugger must not change the run. So its breakpoints are in memory only while a thread runs freely, its stops are
//! hidden from the scheduler, and it cannot write to memory or to registers.

use std::collections::BTreeSet;

use libc::pid_t;

use crate::abi::u32_at;
use crate::cpu::Cpu;
use crate::exit::Exit;
use crate::guest::{self, Stop, Watchpoint};
use crate::inferior::Inferior;

const BREAKPOINT: u8 = 0xcc;
const TRAPPED: Stop = Stop::Signal(libc::SIGTRAP);

/// After this many steps or breakpoints without a system call, a thread may be waiting for another one.
const MOST_STOPS: u32 = 2_000;

/// Decides how a process goes on after each of its stops.
pub trait Debugger {
    /// This thread has stopped, and with it the whole machine. Returns how the process goes on, or `None` to detach.
    fn on_stop(&mut self, process: &Inferior, thread: u32, reason: StopReason) -> Option<Resume>;

    /// Whether the user wants to stop the process now.
    fn is_interrupting(&mut self) -> bool;
}

/// Why a process has stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StopReason {
    /// The debugger has just been attached.
    Attached,
    /// The user has asked for it.
    Interrupted,
    /// A thread has reached a breakpoint.
    Breakpoint,
    /// A thread has used this memory.
    Watched(Watchpoint),
    /// A thread has executed one instruction.
    Stepped,
    /// A thread is about to get this signal.
    Signal(i32),
    /// The process has executed another program. Breakpoints are ignored from now on.
    Executed,
    /// The process is about to exit with this code.
    Exiting(i32),
    /// The process is about to be killed, or its machine to be switched off.
    Killed,
    /// The run is over.
    EndOfRun,
    /// The process is gone.
    Ended(Exit),
}

/// How a process goes on.
#[derive(Clone, Debug, Default)]
pub struct Resume {
    /// The addresses at which it stops.
    pub breakpoints: BTreeSet<u64>,
    /// The memory whose use stops it.
    pub watchpoints: Vec<Watchpoint>,
    /// The thread that stops after its next instruction.
    pub step: Option<u32>,
    /// Whether only that thread may stop. The others still run whenever the schedule says so.
    pub is_exclusive: bool,
}

/// A debugger with its process.
pub(crate) struct Attachment {
    /// The index of the process.
    pub(crate) process: usize,
    pub(crate) inferior: Inferior,
    /// `None` once it has detached.
    debugger: Option<Box<dyn Debugger>>,
    resume: Resume,
    has_executed: bool,
    /// Whether its stops, and not the time that a thread has computed, have ended that thread's last run.
    pub(crate) has_cut_short: bool,
    /// The thread that is to do a step, where it began, and how often it has been stepped since.
    step: Option<(pid_t, u64, u32)>,
    /// The thread and the address of the last stop, until that thread has moved.
    reported: Option<(pid_t, u64)>,
}

impl Attachment {
    pub(crate) fn new(process: usize, inferior: Inferior, debugger: Box<dyn Debugger>) -> Self {
        let (resume, has_executed, has_cut_short, step, reported) = Default::default();
        Self { process, inferior, debugger: Some(debugger), resume, has_executed, has_cut_short, step, reported }
    }

    pub(crate) fn is_active(&self) -> bool {
        self.debugger.is_some()
    }

    /// Reports a stop of this thread, or else of the first one, and waits until the debugger resumes.
    pub(crate) fn report(&mut self, real: Option<pid_t>, reason: StopReason) {
        let Some(debugger) = &mut self.debugger else { return };
        let threads = self.inferior.threads();
        let id =
            threads.iter().find(|it| Some(it.real) == real).or(threads.first()).map_or(self.inferior.id(), |it| it.id);
        let resume = debugger.on_stop(&self.inferior, id, reason);
        if resume.is_none() {
            self.debugger = None;
        }
        self.resume = resume.unwrap_or_default();
        self.has_executed |= reason == StopReason::Executed;
        self.resume.breakpoints.retain(|_| !self.has_executed);
        self.resume.watchpoints.retain(|_| !self.has_executed);
        let stepped = threads.iter().find(|it| Some(it.id) == self.resume.step);
        self.step = stepped.map(|it| (it.real, self.inferior.registers(it).rip, 0));
    }

    /// Whether a stop of this thread may be reported.
    pub(crate) fn may_stop(&self, real: pid_t) -> bool {
        !self.resume.is_exclusive || self.step.is_none_or(|(stepped, ..)| stepped == real)
    }

    /// Reports a thread that is about to execute an instruction, if the debugger waits for that. Returns whether it
    /// must not run freely.
    fn before_instruction(&mut self, real: pid_t) -> bool {
        let registers = guest::registers(real);
        let (rip, is_in_call) =
            (registers.rip, registers.rax.cast_signed() == -i64::from(libc::ENOSYS) && registers.orig_rax != u64::MAX);
        self.reported.take_if(|&mut (thread, at)| thread == real && at != rip);
        // The first step after a system call only ends that call.
        let has_stepped = self.step.is_some_and(|(thread, from, steps)| thread == real && (rip != from || steps > 1));
        let reason = match () {
            () if is_in_call || !self.may_stop(real) => None,
            () if has_stepped => Some(StopReason::Stepped),
            () if self.resume.breakpoints.contains(&rip) && self.reported != Some((real, rip)) => {
                Some(StopReason::Breakpoint)
            }
            () => self.debugger.as_mut().is_some_and(|it| it.is_interrupting()).then_some(StopReason::Interrupted),
        };
        if let Some(reason) = reason {
            self.report(Some(real), reason);
            self.reported = Some((real, rip));
        }
        self.step.iter_mut().filter(|(thread, ..)| *thread == real).for_each(|(.., steps)| *steps += 1);
        self.step.is_some_and(|(thread, ..)| thread == real) || self.resume.breakpoints.contains(&rip)
    }

    /// Lets a thread execute one instruction, and reports whether that uses watched memory.
    fn step(&mut self, (real, cpu): (pid_t, Cpu), signal: i32) -> Stop {
        let (stop, used) =
            guest::watching(real, &self.resume.watchpoints, || guest::step_instruction(real, cpu, signal));
        self.report_use(real, used);
        stop
    }

    fn report_use(&mut self, real: pid_t, used: Option<Watchpoint>) {
        if let Some(used) = used.filter(|_| self.may_stop(real)) {
            self.report(Some(real), StopReason::Watched(used));
        }
    }

    /// Lets a thread run with all breakpoints and watchpoints in place. Returns `None` if it has reached one.
    fn run_freely(&mut self, (process, real): (pid_t, pid_t), signal: i32, patience: i64) -> Option<Stop> {
        let byte_at = |address: u64| {
            let mut byte = [0];
            (guest::read(real, address, &mut byte) == 1).then_some(byte[0])
        };
        let inserted: Vec<(u64, u8)> =
            self.resume.breakpoints.iter().filter_map(|&at| Some((at, byte_at(at)?))).collect();
        inserted.iter().for_each(|&(at, _)| guest::patch(real, at, &[BREAKPOINT]));
        let (stop, used) =
            guest::watching(real, &self.resume.watchpoints, || guest::run((process, real), signal, patience));
        let left = inserted.iter().filter(|&&(at, _)| byte_at(at) == Some(BREAKPOINT));
        left.for_each(|&(at, byte)| guest::patch(real, at, &[byte]));
        self.reported.take_if(|(thread, _)| *thread == real);
        if stop == TRAPPED && used.is_some() {
            self.report_use(real, used);
            return None;
        }
        let mut registers = guest::registers(real);
        registers.rip = registers.rip.wrapping_sub(1);
        if stop != TRAPPED || !inserted.iter().any(|&(at, _)| at == registers.rip) {
            return Some(stop);
        }
        guest::set_registers(real, &registers);
        None
    }
}

/// Executes the instructions of one thread.
pub(crate) struct Executor<'a> {
    pub(crate) cpu: Cpu,
    pub(crate) attachment: Option<&'a mut Attachment>,
}

impl Executor<'_> {
    /// As [`guest::step_instruction`].
    pub(crate) fn step(&mut self, thread: pid_t, signal: i32) -> Stop {
        let Some(attachment) = &mut self.attachment else { return guest::step_instruction(thread, self.cpu, signal) };
        attachment.before_instruction(thread);
        attachment.step((thread, self.cpu), signal)
    }

    /// As [`guest::run`].
    pub(crate) fn run(&mut self, (process, thread): (pid_t, pid_t), mut signal: i32, patience: i64) -> Stop {
        /// The offset of `si_code`, and the flag of single steps.
        const CODE: usize = 8;
        const TRAP_FLAG: u64 = 0x100;
        let Some(attachment) = &mut self.attachment else { return guest::run((process, thread), signal, patience) };
        for _ in 0..MOST_STOPS {
            let signal = std::mem::take(&mut signal);
            if !attachment.before_instruction(thread) {
                let Some(stop) = attachment.run_freely((process, thread), signal, patience) else { continue };
                return stop;
            }
            match attachment.step((thread, self.cpu), signal) {
                Stop::Call => {
                    // `syscall` copies the flags.
                    let registers = guest::registers(thread);
                    guest::set_registers(
                        thread,
                        &libc::user_regs_struct { r11: registers.r11 & !TRAP_FLAG, ..registers },
                    );
                    return Stop::Call;
                }
                TRAPPED => {
                    let info = guest::signal_info(thread);
                    let [signal, code] = [0, CODE].map(|at| u32_at(&info, at).cast_signed());
                    // The program has executed a breakpoint of its own, or has sent itself this signal.
                    if signal == libc::SIGTRAP && (code == libc::SI_KERNEL || code <= 0) {
                        return TRAPPED;
                    }
                }
                stop => return stop,
            }
        }
        attachment.has_cut_short = true;
        Stop::Signal(guest::COMPUTES)
    }
}
