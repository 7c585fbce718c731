//! How a process has ended.

use std::fmt;

/// The names of the signals from 1 on, without `SIG`.
const SIGNALS: [&str; 31] = [
    "HUP", "INT", "QUIT", "ILL", "TRAP", "ABRT", "BUS", "FPE", "KILL", "USR1", "SEGV", "USR2", "PIPE", "ALRM", "TERM",
    "STKFLT", "CHLD", "CONT", "STOP", "TSTP", "TTIN", "TTOU", "URG", "XCPU", "XFSZ", "VTALRM", "PROF", "WINCH", "IO",
    "PWR", "SYS",
];

/// The signals by which a program's own errors end it.
const CRASHES: [i32; 7] =
    [libc::SIGILL, libc::SIGTRAP, libc::SIGABRT, libc::SIGBUS, libc::SIGFPE, libc::SIGSEGV, libc::SIGSYS];

/// The number of a signal with a name such as `SIGINT`, `INT` or `2`.
#[must_use]
pub fn signal_number(name: &str) -> Option<i32> {
    let short = name.to_ascii_uppercase();
    let named = (1..).zip(SIGNALS).find(|(_, known)| *known == short.strip_prefix("SIG").unwrap_or(&short));
    named.map(|(number, _)| number).or_else(|| name.parse().ok().filter(|number| (1..=64).contains(number)))
}

/// How a process has ended. Its text follows the name of the process: `exited with code 1`, `crashed with SIGSEGV`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// It exited with this code.
    Code(i32),
    /// The signal with this number ended it.
    Signal(i32),
}

impl Exit {
    /// Decodes a status of `waitpid`.
    pub(crate) fn of_status(status: i32) -> Self {
        if libc::WIFSIGNALED(status) {
            Self::Signal(libc::WTERMSIG(status))
        } else {
            Self::Code(libc::WEXITSTATUS(status))
        }
    }

    /// Whether the program has crashed. A call of `abort` counts unless `may_abort`.
    #[must_use]
    pub fn is_crash(self, may_abort: bool) -> bool {
        // Some runtimes abort with a trap instruction.
        let aborts = [libc::SIGABRT, libc::SIGTRAP, libc::SIGILL];
        matches!(self, Self::Signal(number) if CRASHES.contains(&number) && !(may_abort && aborts.contains(&number)))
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
        match *self {
            Self::Code(code) => write!(f, "exited with code {code}"),
            Self::Signal(number) => {
                let verb = if CRASHES.contains(&number) { "crashed with" } else { "was killed by" };
                match usize::try_from(number - 1).ok().and_then(|place| SIGNALS.get(place)) {
                    Some(name) => write!(f, "{verb} SIG{name}"),
                    None => write!(f, "{verb} signal {number}"),
                }
            }
        }
    }
}
