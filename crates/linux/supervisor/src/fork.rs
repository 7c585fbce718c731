//! Forks a stopped guest with all its threads, by injecting system calls. The guest does not notice it.

use std::arch::global_asm;
use std::fs;
use std::ops::Range;

use libc::{c_long, pid_t, user_regs_struct};

use crate::abi::u32_at;
use crate::guest::{
    self, Mapping, NT_X86_XSTATE, Stop, block_signals, blocked_signals, go, read, registers, set_registers, signal,
    signal_process, wait,
};
use crate::pages::{self, PLACE, Pages, REMOTE_CODE};

// Makes a call, and stops at another one with the result as its argument.
global_asm!(
    ".pushsection .rodata",
    ".globl remote_code, remote_code_end",
    "remote_code:",
    "syscall",
    "mov rdi, rax",
    "mov eax, {stops}",
    "syscall",
    "remote_code_end:",
    ".popsection",
    stops = const libc::SYS_getppid,
);

unsafe extern "C" {
    static remote_code: u8;
    static remote_code_end: u8;
}

/// The code that threads need in their pages to be copied.
fn code() -> &'static [u8] {
    // SAFETY: the labels are its ends.
    unsafe { pages::between(&raw const remote_code, &raw const remote_code_end) }
}

/// Makes the processes that have these pages ready to be copied.
pub(crate) fn prepare(pages: &Pages) {
    pages.write(REMOTE_CODE, code());
}

/// A stopped thread that blocks all signals, and makes system calls for the supervisor.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RemoteSyscalls(pub(crate) pid_t);

impl RemoteSyscalls {
    /// Returns the result of a call. A thread or process that it makes is stopped, and a remote thread, too.
    pub(crate) fn call(self, number: c_long, args: &[u64]) -> i64 {
        let mut all = [0; 6];
        all[..args.len()].copy_from_slice(args);
        let (mut changed, start) = (registers(self.0), PLACE + REMOTE_CODE as u64);
        (changed.rip, changed.rsp, changed.rax, changed.orig_rax) = (start, 0, number as u64, u64::MAX);
        [changed.rdi, changed.rsi, changed.rdx, changed.r10, changed.r8, changed.r9] = all;
        set_registers(self.0, &changed);
        loop {
            go(self.0, 0);
            match wait(self.0) {
                Stop::Call => {
                    let now = registers(self.0);
                    if now.rip == start + code().len() as u64 {
                        return now.rdi as i64;
                    }
                }
                // It stops before its first instruction.
                Stop::Born(child) => _ = wait(child),
                Stop::Gone(_) => return -i64::from(libc::ESRCH),
                _ => {}
            }
        }
    }

    /// Lets a stopped thread make calls, and puts it back where it was: at the entry of a call, or behind one.
    pub(crate) fn borrow<T>(thread: pid_t, is_at_call: bool, calls: impl FnOnce(Self) -> T) -> T {
        let (registers, blocked) = (registers(thread), blocked_signals(thread));
        block_signals(thread, u64::MAX);
        let result = calls(Self(thread));
        Self(thread).put_back(&registers, blocked, is_at_call);
        result
    }

    fn put_back(self, own: &user_regs_struct, blocked: u64, is_at_call: bool) {
        if !is_at_call {
            // Behind a call, a thread goes on as from any other stop.
            set_registers(self.0, &user_regs_struct { orig_rax: u64::MAX, ..registers(self.0) });
            guest::step_to_call(self.0, &mut Vec::new());
        }
        set_registers(self.0, own);
        block_signals(self.0, blocked);
    }

    /// As [`call`](Self::call), for one that must work. `what` says what it is for.
    pub(crate) fn must(self, what: &str, number: c_long, args: &[u64]) -> Result<u64, String> {
        let result = self.call(number, args);
        u64::try_from(result)
            .map_err(|_| format!("the kernel can't {what}: {}", std::io::Error::from_raw_os_error(-result as i32)))
    }

    /// Whether it is still a guest of this program.
    fn exists(self) -> bool {
        let options = libc::WEXITED | libc::WNOHANG | libc::WNOWAIT | libc::__WALL;
        // SAFETY: zeros are a valid `siginfo_t`, which is only written.
        unsafe { libc::waitid(libc::P_PID, self.0 as libc::id_t, &mut std::mem::zeroed(), options) == 0 }
    }

    /// Puts bytes into its memory, and returns their address. The next ones replace them.
    pub(crate) fn lend(self, bytes: &[u8]) -> u64 {
        guest::write(self.0, pages::SCRATCH, bytes);
        pages::SCRATCH
    }

    /// Returns what a call writes to memory, whose address is its second argument.
    fn ask<const LENGTH: usize>(self, number: c_long, first: u64) -> [u8; LENGTH] {
        let mut bytes = [0; LENGTH];
        self.call(number, &[first, self.lend(&bytes)]);
        read(self.0, pages::SCRATCH, &mut bytes);
        bytes
    }

    pub(crate) fn open(self, path: &str, flags: u64) -> Result<u64, String> {
        let path = self.lend(format!("{path}\0").as_bytes());
        self.must("open a file again", libc::SYS_openat, &[libc::AT_FDCWD as u64, path, flags])
    }

    /// Copies its process, with this thread only.
    pub(crate) fn fork(self) -> Result<Forked, String> {
        let process = self.must("copy a process", libc::SYS_clone, &[(libc::CLONE_PARENT | libc::SIGCHLD) as u64])?;
        Ok(Forked(vec![Self(process as pid_t)]))
    }
}

/// The threads of a new process, the first one first. Dropping this ends it.
#[derive(Debug)]
pub(crate) struct Forked(Vec<RemoteSyscalls>);

impl Forked {
    pub(crate) fn first(&self) -> RemoteSyscalls {
        self.0[0]
    }

    pub(crate) fn add_thread(&mut self) -> Result<(), String> {
        let shared = libc::CLONE_VM | libc::CLONE_FS | libc::CLONE_FILES | libc::CLONE_SIGHAND | libc::CLONE_SYSVSEM;
        let thread = self.first().must("start a thread", libc::SYS_clone, &[(shared | libc::CLONE_THREAD) as u64])?;
        self.0.push(RemoteSyscalls(thread as pid_t));
        Ok(())
    }

    /// Gives the threads to someone who ends them.
    pub(crate) fn release(mut self) -> Vec<RemoteSyscalls> {
        std::mem::take(&mut self.0)
    }
}

impl Drop for Forked {
    fn drop(&mut self) {
        // The number of one that the system has ended may be another's by now.
        self.0.first().into_iter().filter(|first| first.exists()).for_each(|first| guest::kill(first.0));
        for thread in self.0.iter().rev() {
            while !matches!(wait(thread.0), Stop::Gone(_)) {}
        }
    }
}

/// What the real kernel knows of a thread.
pub(crate) struct ThreadImage {
    registers: user_regs_struct,
    vectors: Vec<u8>,
    /// Whether it has stopped at the entry of a call.
    is_at_call: bool,
    blocked: u64,
    /// The signals that wait for it, and for any thread of its process.
    pending: [u64; 2],
    /// Its stack for signals, as a `stack_t`.
    other_stack: [u8; 24],
    name: [u8; 16],
}

impl ThreadImage {
    /// Looks at a stopped thread, which is a remote thread until it gets the image back.
    pub(crate) fn take(thread: pid_t, is_at_call: bool) -> Self {
        let (registers, blocked, remote) = (registers(thread), blocked_signals(thread), RemoteSyscalls(thread));
        let (vectors, pending) = (guest::vector_registers(thread), guest::pending(thread));
        block_signals(thread, u64::MAX);
        let other_stack = remote.ask(libc::SYS_sigaltstack, 0);
        let name = remote.ask(libc::SYS_prctl, libc::PR_GET_NAME as u64);
        Self { registers, vectors, is_at_call, blocked, pending, other_stack, name }
    }

    /// Whether a signal waits for a stopped thread that a copy would not get in the same way.
    pub(crate) fn awaits_signal(thread: pid_t, is_at_call: bool) -> bool {
        !is_at_call && guest::pending_signals(thread) & !guest::current_mask(thread) != 0
    }

    /// Makes the remote thread that it was taken from what it was before.
    pub(crate) fn give_back(&self, thread: RemoteSyscalls) {
        thread.put_back(&self.registers, self.blocked, self.is_at_call);
    }

    /// Makes a new thread of `process` what the old one was.
    pub(crate) fn give(&self, process: pid_t, new: RemoteSyscalls) {
        if u32_at(&self.other_stack, 8) as i32 & libc::SS_DISABLE == 0 {
            new.call(libc::SYS_sigaltstack, &[new.lend(&self.other_stack)]);
        }
        new.call(libc::SYS_prctl, &[libc::PR_SET_NAME as u64, new.lend(&self.name)]);
        let part = libc::iovec { iov_base: self.vectors.as_ptr().cast_mut().cast(), iov_len: self.vectors.len() };
        // SAFETY: `part` is valid, and only read.
        unsafe { libc::ptrace(libc::PTRACE_SETREGSET, new.0, NT_X86_XSTATE, &raw const part) };
        let signals = |mask: u64| (1..=64).filter(move |number| mask >> (number - 1) & 1 != 0);
        signals(self.pending[0]).for_each(|number| _ = signal(process, new.0, number));
        if new.0 == process {
            signals(self.pending[1]).for_each(|number| _ = signal_process(process, number));
        }
        self.give_back(new);
    }
}

/// Memory of which a process has asked that it be missing or empty in its forks, as V8 and some libraries for
/// cryptography do.
pub(crate) struct Withheld(Vec<(Range<u64>, [i32; 2])>);

impl Withheld {
    pub(crate) fn of(process: pid_t) -> Self {
        // The flags in `smaps`, each with the advice that sets it and that which clears it.
        const KINDS: [(&str, [i32; 2]); 2] =
            [("dc", [libc::MADV_DONTFORK, libc::MADV_DOFORK]), ("wf", [libc::MADV_WIPEONFORK, libc::MADV_KEEPONFORK])];
        let text = fs::read_to_string(format!("/proc/{process}/smaps")).unwrap_or_default();
        let (mut parts, mut addresses) = (Vec::<(Range<u64>, [i32; 2])>::new(), 0..0);
        for line in text.lines() {
            let Some(flags) = line.strip_prefix("VmFlags:") else {
                addresses = Mapping::parse(line).map_or(addresses, |mapping| mapping.addresses);
                continue;
            };
            for (_, advice) in KINDS.into_iter().filter(|(flag, _)| flags.split_whitespace().any(|it| it == *flag)) {
                match parts.last_mut() {
                    Some((last, same)) if last.end == addresses.start && *same == advice => last.end = addresses.end,
                    _ => parts.push((addresses.clone(), advice)),
                }
            }
        }
        Self(parts)
    }

    /// Sets whether the forks of a process get it.
    pub(crate) fn pass_on(&self, process: RemoteSyscalls, is_passed_on: bool) {
        for (addresses, advice) in &self.0 {
            let advice = advice[usize::from(is_passed_on)] as u64;
            process.call(libc::SYS_madvise, &[addresses.start, addresses.end - addresses.start, advice]);
        }
    }
}
