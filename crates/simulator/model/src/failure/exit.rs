//! How a process has ended.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The names of Linux's signals from 1 on, without `SIG`.
const SIGNALS: [&str; 31] = [
    "HUP", "INT", "QUIT", "ILL", "TRAP", "ABRT", "BUS", "FPE", "KILL", "USR1", "SEGV", "USR2", "PIPE", "ALRM", "TERM",
    "STKFLT", "CHLD", "CONT", "STOP", "TSTP", "TTIN", "TTOU", "URG", "XCPU", "XFSZ", "VTALRM", "PROF", "WINCH", "IO",
    "PWR", "SYS",
];

/// The signals by which a program's own errors end it.
const CRASHES: [&str; 7] = ["ILL", "TRAP", "ABRT", "BUS", "FPE", "SEGV", "SYS"];

/// The signals of `abort`. Some runtimes abort with a trap instruction.
const ABORTS: [&str; 3] = ["ABRT", "TRAP", "ILL"];

/// The number of a signal with a name such as `SIGINT`, `INT` or `2`.
#[must_use]
pub fn signal_number(name: &str) -> Option<i32> {
    let short = name.to_ascii_uppercase();
    let named = (1..).zip(SIGNALS).find(|(_, known)| *known == short.strip_prefix("SIG").unwrap_or(&short));
    named.map(|(number, _)| number).or_else(|| name.parse().ok().filter(|number| (1..=64).contains(number)))
}

/// How a process has ended. Its text follows the name of the process: `exited with code 1`, `crashed with SIGSEGV`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Exit {
    /// It exited with this code.
    Code(i32),
    /// The signal with this number ended it.
    Signal(i32),
}

impl Exit {
    /// Decodes the status that Linux's `waitpid` returns for a process that has ended.
    #[must_use]
    pub fn of_status(status: i32) -> Self {
        match status & 0x7f {
            0 | 0x7f => Self::Code((status >> 8) & 0xff),
            signal => Self::Signal(signal),
        }
    }

    /// The name of the signal, without `SIG`.
    pub(super) fn signal_name(self) -> Option<&'static str> {
        let Self::Signal(number) = self else { return None };
        SIGNALS.get(usize::try_from(number).ok()?.checked_sub(1)?).copied()
    }

    /// Whether the program has crashed. A call of `abort` counts unless `may_abort`.
    #[must_use]
    pub fn is_crash(self, may_abort: bool) -> bool {
        self.signal_name().is_some_and(|name| CRASHES.contains(&name) && !(may_abort && ABORTS.contains(&name)))
    }

    /// Whether the program has called `abort`, as a signal or as a shell's exit code says.
    pub(super) fn is_abort(self) -> bool {
        let end = match self {
            Self::Code(code) => Self::Signal(code.saturating_sub(128)),
            Self::Signal(_) => self,
        };
        end.signal_name().is_some_and(|name| ABORTS.contains(&name))
    }

    /// Whether the program itself has reported a failure. Shells report the death of a child by signal N as the code
    /// 128 + N, which is no such report.
    #[must_use]
    pub fn is_error_code(self) -> bool {
        matches!(self, Self::Code(code) if code != 0 && !(129..=128 + SIGNALS.len() as i32).contains(&code))
    }
}

impl fmt::Display for Exit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (*self, self.signal_name()) {
            (Self::Code(code), _) => write!(f, "exited with code {code}"),
            (_, Some(name)) if self.is_crash(false) => write!(f, "crashed with SIG{name}"),
            (_, Some(name)) => write!(f, "was killed by SIG{name}"),
            (Self::Signal(number), None) => write!(f, "was killed by signal {number}"),
        }
    }
}
