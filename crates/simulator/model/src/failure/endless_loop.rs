//! Creates the evidence of a program that is in an endless loop, or that uses something up without end.

use std::fmt;

use seedstorm_base::time::Span;

use super::write::or_none;
use super::{FailureCause, LAST_OUTPUT};
use crate::evidence::Evidence;

/// The name of the liveness property that an endless loop violates.
pub const PROGRESS: &str = "progress";

/// Why a loop counts as endless. It is displayed as the predicate of a sentence about the program.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum LoopSymptom {
    /// It has kept reading from a closed connection for this much virtual time.
    ReadsClosed(Span),
    /// Its machine has done the work of this many system calls, and was never idle.
    NeverWaits(u64),
    /// It has used this much real processor time without a system call.
    Computes(Span),
    /// The programs of its machine have printed more than this many MiB.
    Floods(u64),
    /// Its machine has reached this limit of open files.
    LeaksFiles(u64),
    /// Its machine has reached this limit of processes and threads.
    LeaksProcesses(u64),
    /// Its machine has reached this limit of memory, in MiB.
    LeaksMemory(u64),
}

impl LoopSymptom {
    /// What the user can do.
    #[must_use]
    pub const fn advice(self) -> &'static str {
        match self {
            Self::ReadsClosed(_) => "look for a loop that does not handle the end of the stream",
            Self::NeverWaits(_) => "look for an endless loop, or raise \"work_limit\" if the work is finite",
            Self::Computes(_) => {
                "look for an endless loop, set \"processors\": 1 if it waits for another thread, or raise \
                 \"compute_limit\""
            }
            Self::Floods(_) => "look for a loop that logs, or make it log less",
            Self::LeaksFiles(_) => "look for a leak, or raise params.limits.open_files",
            Self::LeaksProcesses(_) => "look for a leak, or raise params.limits.processes",
            Self::LeaksMemory(_) => "look for a leak, or raise params.limits.memory_mib",
        }
    }
}

impl fmt::Display for LoopSymptom {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ReadsClosed(time) => write!(f, "is busy-looping: it has read from a closed connection for {time}"),
            Self::NeverWaits(calls) => {
                write!(f, "is busy-looping: it has done the work of {calls} system calls without waiting")
            }
            Self::Computes(time) => write!(f, "has computed for {time} without a system call"),
            Self::Floods(mib) => write!(f, "has printed more than {mib} MiB"),
            Self::LeaksFiles(most) => write!(f, "has reached the limit of {most} open files"),
            Self::LeaksProcesses(most) => write!(f, "has reached the limit of {most} processes and threads"),
            Self::LeaksMemory(mib) => write!(f, "has reached the limit of {mib} MiB of memory"),
        }
    }
}

/// A program that is in an endless loop.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoopingProgram {
    /// Its name.
    pub program: String,
    /// Why the loop counts as endless.
    pub symptom: LoopSymptom,
    /// The functions on the stack of the looping thread, from the innermost one on.
    pub stack: Vec<String>,
    /// The last lines that its machine has printed.
    pub last_output: String,
}

impl LoopingProgram {
    /// Its evidence, without a node. `host` is the name of the service's replica.
    #[must_use]
    pub fn evidence(&self, service: &str, host: &str) -> Evidence {
        let Self { program, symptom, stack, last_output } = self;
        let evidence = Evidence::new(&format!("{program} on {host} {symptom}"))
            .text("stack", or_none(&stack.join("; ")))
            .text(LAST_OUTPUT, or_none(last_output));
        FailureCause::EndlessLoop { service: service.to_owned(), program: program.clone() }.add_to(evidence)
    }
}
