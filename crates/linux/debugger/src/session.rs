//! Speaks GDB's remote protocol whenever a process has stopped. The run stands still until gdb resumes it.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;

use gdbstub::common::{Signal, Tid};
use gdbstub::conn::Connection;
use gdbstub::stub::state_machine::GdbStubStateMachine;
use gdbstub::stub::{GdbStub, MultiThreadStopReason};
use gdbstub::target::ext::breakpoints::WatchKind;
use seedstorm_model::process::computer::DebuggerLink;
use seedstorm_supervisor::{Debugger, Exit, Inferior, Resume, StopReason};

use crate::target::{Process, SharedLink};

/// gdb reads files in parts of half this size.
const PACKET_BYTES: usize = 128 << 10;

/// gdb's own number for each of the signals 1 to 31 of Linux.
const SIGNALS: [u8; 31] = [
    1, 2, 3, 4, 5, 6, 10, 8, 9, 30, 11, 31, 13, 14, 15, 143, 20, 19, 17, 18, 21, 22, 16, 24, 25, 26, 27, 28, 23, 32, 12,
];

fn signal_of(number: i32) -> Signal {
    Signal(match number {
        1..=31 => SIGNALS[number as usize - 1],
        32 => 77,
        33..=63 => number as u8 + 12,
        _ => 78,
    })
}

/// Sends each packet at once.
struct Output(SharedLink, Vec<u8>);

impl Connection for Output {
    type Error = io::Error;

    fn write(&mut self, byte: u8) -> io::Result<()> {
        self.1.push(byte);
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.borrow_mut().send(&std::mem::take(&mut self.1))
    }
}

type Stub = GdbStubStateMachine<'static, Process, Output>;

/// One connection of gdb to one process.
pub struct Session {
    link: SharedLink,
    /// `None` before the first stop.
    state: Option<(Stub, Process)>,
}

impl Session {
    /// A session that begins at the first stop.
    #[must_use]
    pub fn new(link: Box<dyn DebuggerLink>) -> Self {
        Self { link: Rc::new(RefCell::new(link)), state: None }
    }

    fn begin(&mut self, inferior: &Inferior) -> Option<(Stub, Process)> {
        let link = Rc::clone(&self.link);
        let stub =
            GdbStub::builder(Output(Rc::clone(&link), Vec::new())).packet_buffer_size(PACKET_BYTES).build().ok()?;
        let mut process =
            Process { inferior: inferior.clone(), resume: Resume::default(), link, files: BTreeMap::new() };
        Some((stub.run_state_machine(&mut process).ok()?, process))
    }

    /// What gdb is told about a stop. Where its protocol has no word for the reason, the user gets a note.
    fn translate(&self, process: &Inferior, tid: Tid, reason: StopReason) -> MultiThreadStopReason<u64> {
        let stopped = |signal| MultiThreadStopReason::SignalWithThread { tid, signal };
        let noted = |text: &str| {
            self.link.borrow_mut().note(&format!("process {} {text}", process.id()));
            stopped(Signal::SIGZERO)
        };
        match reason {
            StopReason::Attached | StopReason::Stepped => stopped(Signal::SIGTRAP),
            StopReason::Interrupted => stopped(Signal::SIGINT),
            StopReason::Breakpoint => MultiThreadStopReason::SwBreak(tid),
            StopReason::Watched(used) => {
                let kind = if used.has_reads { WatchKind::ReadWrite } else { WatchKind::Write };
                MultiThreadStopReason::Watch { tid, kind, addr: used.address }
            }
            StopReason::Signal(number) => stopped(signal_of(number)),
            StopReason::Executed => {
                noted(&format!("has executed {}; `process {}` attaches to that", process.executable(), process.id()))
            }
            StopReason::Exiting(code) => noted(&format!("is about to exit with code {code}")),
            StopReason::Killed => noted("is about to be killed"),
            StopReason::EndOfRun => noted("has reached the end of the run"),
            StopReason::Ended(Exit::Code(code)) => MultiThreadStopReason::Exited(code as u8),
            StopReason::Ended(Exit::Signal(number)) => MultiThreadStopReason::Terminated(signal_of(number)),
        }
    }

    /// Answers gdb until it resumes the process. Returns `None` if it disconnects instead.
    fn serve(&self, mut stub: Stub, process: &mut Process) -> Option<Stub> {
        loop {
            stub = match stub {
                Stub::Idle(idle) => {
                    let byte = self.link.borrow_mut().receive().ok()?;
                    idle.incoming_data(process, byte).ok()?
                }
                Stub::CtrlCInterrupt(it) => it.interrupt_handled(process, None::<MultiThreadStopReason<u64>>).ok()?,
                Stub::Running(mut running) => return running.borrow_conn().flush().ok().map(|()| running.into()),
                Stub::Disconnected(mut it) => return it.borrow_conn().flush().ok().and(None),
            };
        }
    }
}

impl Debugger for Session {
    fn on_stop(&mut self, inferior: &Inferior, thread: u32, reason: StopReason) -> Option<Resume> {
        let (mut stub, mut process) = self.state.take().or_else(|| self.begin(inferior))?;
        process.inferior = inferior.clone();
        if let Stub::Running(running) = stub {
            let reason = self.translate(inferior, Tid::new(thread as usize)?, reason);
            stub = running.report_stop(&mut process, reason).ok()?;
        }
        let stub = self.serve(stub, &mut process)?;
        let resume = process.resume.clone();
        self.state = Some((stub, process));
        if reason == StopReason::EndOfRun {
            return self.on_stop(inferior, thread, StopReason::Ended(Exit::Signal(libc::SIGKILL)));
        }
        Some(resume)
    }

    /// While the process runs, gdb sends nothing but an interrupt.
    fn is_interrupting(&mut self) -> bool {
        self.link.borrow_mut().has_input()
    }
}
