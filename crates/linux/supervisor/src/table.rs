//! The table of system calls. The seccomp filter, the dispatch to handlers, traces and the reference page all come
//! from it. A call without a row is unknown.

mod flags;
mod reference;
mod rows;

use syscalls::Sysno;

pub(crate) use flags::check_flags;
pub use reference::reference_page;
pub(crate) use rows::with_rows;

/// The type of an argument, which decides how it is decoded and traced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Type {
    /// `i32`.
    Int,
    /// `u32`.
    Uint,
    /// `i32`, traced in hexadecimal.
    Flags,
    /// `u32`, traced in octal.
    Mode,
    /// `u64`.
    Size,
    /// `i64`.
    Offset,
    Fd,
    Ptr,
    /// A pointer to a string.
    Str,
}

/// Who answers a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Support {
    /// A handler in `calls`, after a ptrace stop.
    Emulated,
    /// The real kernel, without a stop. With one running thread and with fixed addresses, its answer is always
    /// the same, and concerns only the calling process.
    Native,
    /// Nobody: it fails with this error, for which programs are prepared.
    Refused(&'static str),
}

#[derive(Debug)]
pub(crate) struct Row {
    pub(crate) number: Sysno,
    pub(crate) arguments: &'static [(&'static str, Type)],
    pub(crate) support: Support,
    /// Whether Linux restarts it after a signal handler with `SA_RESTART`.
    pub(crate) restarts: bool,
    /// Whether the syscall buffer has code for it.
    pub(crate) is_buffered: bool,
    /// How it differs from Linux.
    pub(crate) note: &'static str,
}

impl Row {
    const fn new(number: Sysno, arguments: &'static [(&'static str, Type)], support: Support) -> Self {
        Self { number, arguments, support, restarts: false, is_buffered: false, note: "" }
    }

    const fn restarts(self) -> Self {
        Self { restarts: true, ..self }
    }

    const fn buffered(self) -> Self {
        Self { is_buffered: true, ..self }
    }

    const fn noted(self, note: &'static str) -> Self {
        Self { note, ..self }
    }
}

macro_rules! define_rows {
    (|$machine:ident, $thread:ident|
        emulated { $($name:ident($($arg:ident: $type:ident),*) $([$($trait:ident),*])? $($note:literal)? => $_:expr;)* }
        native { $($native:ident($($native_arg:ident: $native_type:ident),*);)* }
        refused { $($($refused:ident)|+ => $errno:ident, $why:literal;)* }
    ) => {
        const ROWS: &[Row] = &[
            $(Row::new(Sysno::$name, &[$((stringify!($arg), Type::$type)),*], Support::Emulated)
                $($(.$trait())*)? $(.noted($note))?,)*
            $(Row::new(Sysno::$native, &[$((stringify!($native_arg), Type::$native_type)),*], Support::Native),)*
            $($(Row::new(Sysno::$refused, &[], Support::Refused(stringify!($errno))).noted($why),)+)*
        ];
    };
}

with_rows!(define_rows);

/// All system calls of Linux have a number below this one.
pub(crate) const NUMBERS: usize = 512;

/// The rows by their numbers. A call with two rows does not compile.
static BY_NUMBER: [Option<&Row>; NUMBERS] = {
    let (mut all, mut at) = ([None; NUMBERS], 0);
    while at < ROWS.len() {
        assert!(all[ROWS[at].number as usize].replace(&ROWS[at]).is_none());
        at += 1;
    }
    all
};

pub(crate) fn row(number: i64) -> Option<&'static Row> {
    *BY_NUMBER.get(usize::try_from(number).ok()?)?
}

/// The name that Linux has for a call, also for one without a row.
pub(crate) fn name_of(number: i64) -> Option<&'static str> {
    Some(Sysno::new(usize::try_from(number).ok()?)?.name())
}

/// The calls that the seccomp filter lets pass.
pub(crate) fn native_calls() -> impl Iterator<Item = i64> {
    ROWS.iter().filter(|row| row.support == Support::Native).map(|row| row.number as i64)
}

/// Whether the default seccomp profile of Docker is known to allow a call, whatever the container's capabilities are.
/// For `clone` and `socket`, that also depends on the arguments.
pub(crate) fn passes_containers(number: i64) -> bool {
    let Some(row) = row(number) else { return false };
    match row.number {
        // Older profiles do not know `fchmodat2`.
        Sysno::chroot | Sysno::personality | Sysno::fchmodat2 => false,
        Sysno::rseq | Sysno::openat2 | Sysno::sched_getattr | Sysno::sched_setattr => true,
        _ => !matches!(row.support, Support::Refused(_)),
    }
}

/// The number of a system call whose result a user may fix.
///
/// # Errors
/// Linux has no such call, or the supervisor does not always see it.
pub fn system_call_number(name: &str) -> Result<i64, String> {
    let number = (0..BY_NUMBER.len() as i64).find(|&number| name_of(number) == Some(name));
    let number =
        number.ok_or_else(|| format!("Linux has no system call {name:?}; write a name such as \"mlockall\""))?;
    let is_unseen = row(number).is_some_and(|row| row.support == Support::Native || row.is_buffered);
    if is_unseen || [libc::SYS_mmap, libc::SYS_madvise].contains(&number) {
        return Err(format!(
            "the result of {name} cannot be fixed, because seedstorm does not intercept every use of that system call"
        ));
    }
    Ok(number)
}

/// The number of an error, by a name such as `EPERM`.
#[must_use]
pub fn errno_number(name: &str) -> Option<i32> {
    (1..200).find(|&errno| errno_name(errno) == Some(name))
}

pub(crate) fn errno_name(errno: i32) -> Option<&'static str> {
    syscalls::Errno::new(errno).name()
}
