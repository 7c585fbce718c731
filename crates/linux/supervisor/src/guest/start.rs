//! Starts a program as a ptrace tracee, with a seccomp filter that stops it at each system call that the supervisor
//! must see.

use std::ffi::{CStr, CString};
use std::io::Error;
use std::ptr;

use libc::{c_char, pid_t};

use super::filter::filter;
use super::{Stop, go, kill, wait};
use crate::host;

/// The size of the stack on which a new process runs until it executes its program.
const CHILD_STACK: usize = 64 << 10;
const TSC_FAULTS: libc::c_ulong = 2;
/// How a child tells that it may not be traced, and that its program does not start.
const IS_FORBIDDEN: i32 = 126;
const DOES_NOT_START: i32 = 127;

/// Why a program was not started.
#[derive(Debug)]
pub(crate) enum Failure {
    /// The system does not allow it.
    Forbidden,
    /// The kernel refuses the program.
    Refused,
    Other(Error),
}

/// Starts a program. It is stopped before its first instruction.
pub(crate) fn start(program: &CStr, args: &[CString], env: &[CString]) -> Result<pid_t, Failure> {
    let pointers = |list: &[CString]| -> Vec<*const c_char> {
        list.iter().map(|entry| entry.as_ptr()).chain([ptr::null()]).collect()
    };
    let (args, env) = (pointers(args), pointers(env));
    let mut filter = filter();
    let filter = libc::sock_fprog { len: filter.len() as u16, filter: filter.as_mut_ptr() };
    let launch = Launch { program, args: &args, env: &env, filter: &filter, stack_limit: host::real_stack_limit() };
    let mut stack = vec![0_u128; CHILD_STACK / 16];
    let (top, launch) = (stack.as_mut_ptr_range().end.cast(), ptr::from_ref(&launch).cast_mut().cast());
    // SAFETY: the child writes only to its own stack, and this function waits until it has executed its program or is
    // gone. It shares this memory meanwhile, because a copy would cost time in proportion to all that the supervisor
    // holds.
    let child = unsafe { libc::clone(become_guest, top, libc::CLONE_VM | libc::SIGCHLD, launch) };
    if child < 0 {
        return Err(Failure::Other(Error::last_os_error()));
    }
    loop {
        match wait(child) {
            Stop::Signal(libc::SIGSTOP) => break,
            Stop::Gone(_) => return Err(Failure::Forbidden),
            _ => go(child, 0),
        }
    }
    let options = libc::PTRACE_O_TRACESYSGOOD
        | libc::PTRACE_O_TRACECLONE
        | libc::PTRACE_O_TRACEFORK
        | libc::PTRACE_O_TRACEVFORK
        | libc::PTRACE_O_TRACEEXEC
        | libc::PTRACE_O_TRACESECCOMP
        | libc::PTRACE_O_EXITKILL;
    // SAFETY: plain values.
    if unsafe { libc::ptrace(libc::PTRACE_SETOPTIONS, child, 0, options) } != 0 {
        let error = Error::last_os_error();
        kill(child);
        wait(child);
        return Err(Failure::Other(error));
    }
    go(child, 0);
    loop {
        match wait(child) {
            Stop::Exec => return Ok(child),
            Stop::Gone(status) if libc::WEXITSTATUS(status) == IS_FORBIDDEN => return Err(Failure::Forbidden),
            Stop::Gone(_) => return Err(Failure::Refused),
            // The file has turned out to be damaged after the old program was gone.
            Stop::Signal(libc::SIGSEGV) => go(child, libc::SIGSEGV),
            _ => go(child, 0),
        }
    }
}

/// What a new process needs. The lists end with null.
struct Launch<'a> {
    program: &'a CStr,
    args: &'a [*const c_char],
    env: &'a [*const c_char],
    filter: &'a libc::sock_fprog,
    stack_limit: u64,
}

/// What the new process does before it becomes a guest. It gets a [`Launch`].
extern "C" fn become_guest(launch: *mut libc::c_void) -> i32 {
    // SAFETY: these ask only the kernel, and the pointers are valid.
    unsafe {
        let Launch { program, args, env, filter, stack_limit } = *launch.cast::<Launch<'_>>();
        // Until the supervisor traces it, this ends it with the supervisor.
        libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL, 0, 0, 0);
        // A signal for this program's group, as from a terminal, must not reach guests.
        libc::setpgid(0, 0);
        if libc::ptrace(libc::PTRACE_TRACEME, 0, 0, 0) != 0 || libc::prctl(libc::PR_SET_TSC, TSC_FAULTS) != 0 {
            libc::_exit(IS_FORBIDDEN);
        }
        // Containers refuse this, and the layout needs it only under `ulimit -v`.
        libc::personality(host::NO_RANDOM_ADDRESSES);
        libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
        for (kind, limit) in [(libc::RLIMIT_STACK, stack_limit), (libc::RLIMIT_CORE, 0)] {
            libc::setrlimit(kind, &libc::rlimit { rlim_cur: limit, rlim_max: limit });
        }
        let nothing = libc::open(c"/dev/null".as_ptr(), libc::O_RDWR);
        for fd in 0..3 {
            libc::dup2(nothing, fd);
        }
        libc::syscall(libc::SYS_close_range, 3, u32::MAX, 0);
        libc::chdir(c"/".as_ptr());
        let mut all: libc::sigset_t = std::mem::zeroed();
        libc::sigemptyset(&raw mut all);
        libc::sigprocmask(libc::SIG_SETMASK, &raw const all, ptr::null_mut());
        for signal in 1..32 {
            libc::signal(signal, libc::SIG_DFL);
        }
        libc::kill(libc::getpid(), libc::SIGSTOP);
        if libc::syscall(libc::SYS_seccomp, libc::SECCOMP_SET_MODE_FILTER, 0, ptr::from_ref(filter)) != 0 {
            libc::_exit(IS_FORBIDDEN);
        }
        libc::execve(program.as_ptr(), args.as_ptr(), env.as_ptr());
        libc::_exit(DOES_NOT_START)
    }
}
