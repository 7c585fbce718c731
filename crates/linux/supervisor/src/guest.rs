//! Controls guest threads with ptrace: resumes them, waits for their stops, and reads and writes their registers and
//! memory.

mod filter;
mod memory;
mod start;
mod watchpoints;

use std::cell::Cell;
use std::io::Error;
use std::ptr;

use crate::cpu::Cpu;
use crate::cpu::sites::{CPUID, REPLACEMENT};
pub(crate) use filter::{LARGE_MAPPING, mapped_descriptor};
use libc::{c_long, c_void, pid_t, user_regs_struct};
pub use memory::Mapping;
pub(crate) use memory::{Window, call_site_in_vdso, in_memory, mapped_memfds, mappings, path_of, touched};
pub(crate) use start::{Failure, start};
pub use watchpoints::Watchpoint;
pub(crate) use watchpoints::watching;

const GET_SIGNAL_MASK: libc::c_uint = 0x420a;
const SET_SIGNAL_MASK: libc::c_uint = 0x420b;
/// The set of registers for vectors and floating point.
pub(crate) const NT_X86_XSTATE: usize = 0x202;

/// Interrupts a thread that computes for long. Programs can't block it, and never get it.
pub(crate) const COMPUTES: i32 = libc::SIGSTOP;
/// Interrupts the supervisor while it waits. Linux never sends this signal.
const TICK: i32 = 16;
/// How often it is looked whether a thread computes for long, in nanoseconds.
const LOOK: i64 = 1_000_000;

/// Why a guest thread has stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stop {
    /// At the entry of a system call, before it has any effect.
    Call,
    /// At the entry or the exit of a real system call that is being stepped.
    Step,
    /// Before it receives this signal.
    Signal(i32),
    /// It has made this new thread or process.
    Born(pid_t),
    /// It has replaced its program.
    Exec,
    /// It is gone; this is the status that `wait` would return.
    Gone(i32),
}

/// Lets a thread run until it stops by itself, and delivers a signal if `signal` is not 0.
pub(crate) fn go(thread: pid_t, signal: i32) {
    // SAFETY: plain values. It fails only if the thread was killed, which `wait` tells.
    unsafe { libc::ptrace(libc::PTRACE_CONT, thread, 0, signal as c_long) };
}

/// As [`go`], but it also stops where a system call begins or ends.
pub(crate) fn step(thread: pid_t) {
    // SAFETY: as above.
    unsafe { libc::ptrace(libc::PTRACE_SYSCALL, thread, 0, 0) };
}

/// Lets a thread do one instruction, and delivers a signal if `signal` is not 0. Afterwards it has stopped by
/// `SIGTRAP`, or for another reason.
pub(crate) fn step_instruction(thread: pid_t, cpu: Cpu, mut signal: i32) -> Stop {
    let before = registers(thread);
    loop {
        // SAFETY: as above.
        unsafe { libc::ptrace(libc::PTRACE_SINGLESTEP, thread, 0, signal as c_long) };
        let stop = wait(thread);
        if stop != Stop::Signal(COMPUTES) {
            hide_trap_flag(thread, &before);
            let was_emulated = stop == Stop::Signal(libc::SIGSEGV) && answer_cpuid(thread, registers(thread), cpu);
            return if was_emulated { Stop::Signal(libc::SIGTRAP) } else { stop };
        }
        // It came too late for what it was meant to interrupt.
        signal = 0;
    }
}

/// Removes what a single step leaves of its flag, with which the thread would die of `SIGTRAP` when it runs freely:
/// `pushf` saves it, and after `popf` Linux takes it for the program's own.
fn hide_trap_flag(thread: pid_t, before: &user_regs_struct) {
    const TRAP: u16 = 0x100;
    const PUSHF: u8 = 0x9c;
    let mut after = registers(thread);
    if after.eflags & u64::from(TRAP) != 0 {
        after.eflags ^= u64::from(TRAP);
        set_registers(thread, &after);
    }
    let has_pushed = [after.rip.wrapping_sub(before.rip), before.rsp.wrapping_sub(after.rsp)] == [1, 8];
    let (mut code, mut saved) = ([0], [0; 2]);
    if has_pushed && read(thread, before.rip, &mut code) == 1 && code == [PUSHF] {
        read(thread, after.rsp, &mut saved);
        write(thread, after.rsp, &(u16::from_le_bytes(saved) & !TRAP).to_le_bytes());
    }
}

/// Waits until this thread stops.
pub(crate) fn wait(thread: pid_t) -> Stop {
    wait_patiently(thread, || ())
}

/// Lets a thread run the program's own code until it stops, and delivers a signal if `signal` is not 0. If it computes
/// for longer than `patience`, in nanoseconds of processor time, it is interrupted by [`COMPUTES`].
pub(crate) fn run((process, thread): (pid_t, pid_t), delivered: i32, patience: i64) -> Stop {
    let (mut began, mut is_interrupted) = (None, false);
    go(thread, delivered);
    loop {
        let stop = wait_patiently(thread, || {
            let now = processor_time(process);
            if now - *began.get_or_insert(now) > patience && !is_interrupted {
                is_interrupted = true;
                signal(process, thread, COMPUTES);
            }
        });
        if stop != Stop::Signal(COMPUTES) || is_interrupted {
            return stop;
        }
        // It came too late for what it was meant to interrupt.
        go(thread, 0);
    }
}

/// The processor time that a process has used, in nanoseconds.
pub(crate) fn processor_time(process: pid_t) -> i64 {
    // The clock of a process, as `clock_getcpuclockid` makes it.
    let clock = !process << 3 | 2;
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: `time` is valid. If the process is gone, it stays 0.
    unsafe { libc::clock_gettime(clock, &raw mut time) };
    time.tv_sec * 1_000_000_000 + time.tv_nsec
}

/// Waits until this thread stops, and calls `tick` whenever the timer of [`tick`] interrupts it.
fn wait_patiently(thread: pid_t, mut tick: impl FnMut()) -> Stop {
    let (mut status, mut ticks) = (0, 0_u32);
    KNOWN.set(None);
    // SAFETY: `status` is valid.
    while unsafe { libc::waitpid(thread, &raw mut status, libc::__WALL) } < 0 {
        if Error::last_os_error().raw_os_error() == Some(libc::ECHILD) {
            return Stop::Gone(0);
        }
        tick();
        ticks += 1;
        // Rarely, since it takes time.
        if ticks % 4 == 0 {
            reap_followers(thread);
        }
    }
    stop_of(thread, status)
}

/// The next stop of this thread, if it has happened already.
pub(crate) fn try_wait(thread: pid_t) -> Option<Stop> {
    let mut status = 0;
    KNOWN.set(None);
    // SAFETY: `status` is valid.
    match unsafe { libc::waitpid(thread, &raw mut status, libc::__WALL | libc::WNOHANG) } {
        0 => None,
        ..0 => Some(Stop::Gone(0)),
        _ => Some(stop_of(thread, status)),
    }
}

/// Decodes a status of `waitpid`.
fn stop_of(thread: pid_t, status: i32) -> Stop {
    if !libc::WIFSTOPPED(status) {
        return Stop::Gone(status);
    }
    match (libc::WSTOPSIG(status), status >> 16) {
        (_, libc::PTRACE_EVENT_SECCOMP) => Stop::Call,
        (_, libc::PTRACE_EVENT_CLONE | libc::PTRACE_EVENT_FORK | libc::PTRACE_EVENT_VFORK) => {
            let mut born: libc::c_ulong = 0;
            // SAFETY: `born` is valid.
            unsafe { libc::ptrace(libc::PTRACE_GETEVENTMSG, thread, 0, &raw mut born) };
            Stop::Born(born as pid_t)
        }
        (_, libc::PTRACE_EVENT_EXEC) => Stop::Exec,
        (signal, 0) if signal == libc::SIGTRAP | 0x80 => Stop::Step,
        (libc::SIGSYS, 0) => filter::stop_of_sigsys(thread),
        (signal, _) => Stop::Signal(signal),
    }
}

thread_local! {
    static TIMER: libc::timer_t = make_timer();
    static TICKS: Cell<bool> = const { Cell::new(false) };
    /// The registers that were read last, until any thread stops or gets new ones.
    static KNOWN: Cell<Option<(pid_t, user_regs_struct)>> = const { Cell::new(None) };
}

/// A timer that sends a signal to this thread only, which does nothing but interrupt it.
fn make_timer() -> libc::timer_t {
    extern "C" fn nothing(_: i32) {}
    // SAFETY: all structures are valid, and the handler does nothing.
    unsafe {
        let mut action: libc::sigaction = std::mem::zeroed();
        action.sa_sigaction = nothing as extern "C" fn(i32) as usize;
        libc::sigaction(TICK, &raw const action, ptr::null_mut());
        let mut event: libc::sigevent = std::mem::zeroed();
        event.sigev_notify = libc::SIGEV_THREAD_ID;
        event.sigev_signo = TICK;
        event.sigev_notify_thread_id = libc::gettid();
        let mut timer = ptr::null_mut();
        assert_eq!(libc::timer_create(libc::CLOCK_MONOTONIC, &raw mut event, &raw mut timer), 0, "a timer");
        timer
    }
}

/// A signal has ended a process. The kernel tells that of its first thread only when the others are reaped.
fn reap_followers(first: pid_t) {
    let status = std::fs::read_to_string(format!("/proc/{first}/stat")).unwrap_or_default();
    let state = status.rsplit_once(") ").and_then(|(_, rest)| rest.chars().next());
    if state != Some('Z') {
        return;
    }
    let threads = std::fs::read_dir(format!("/proc/{first}/task")).into_iter().flatten().flatten();
    let others = threads.filter_map(|thread| thread.file_name().to_str()?.parse().ok()).filter(|&other| other != first);
    others.for_each(reap);
}

/// From now on, waiting is interrupted from time to time.
pub(crate) fn tick() {
    if !TICKS.replace(true) {
        set_timer(LOOK);
    }
}

/// Ends what [`tick`] has begun.
pub(crate) fn stop_ticks() {
    if TICKS.replace(false) {
        set_timer(0);
    }
}

fn set_timer(every: i64) {
    let time = libc::timespec { tv_sec: 0, tv_nsec: every };
    let spec = libc::itimerspec { it_interval: time, it_value: time };
    // SAFETY: the timer exists as long as its thread.
    TIMER.with(|&timer| unsafe { libc::timer_settime(timer, 0, &raw const spec, ptr::null_mut()) });
}

pub(crate) fn registers(thread: pid_t) -> user_regs_struct {
    if let Some((_, registers)) = KNOWN.get().filter(|&(of, _)| of == thread) {
        return registers;
    }
    // SAFETY: all bit patterns are valid.
    let mut registers: user_regs_struct = unsafe { std::mem::zeroed() };
    // SAFETY: `registers` is valid.
    unsafe { libc::ptrace(libc::PTRACE_GETREGS, thread, 0, &raw mut registers) };
    KNOWN.set(Some((thread, registers)));
    registers
}

/// Gives a thread what it reads from the processor's own clock. Returns `false` if it stands elsewhere.
pub(crate) fn give_time_stamp(thread: pid_t, count: impl FnOnce(&user_regs_struct) -> u64) -> bool {
    let mut registers = registers(thread);
    let mut code = [0; 3];
    read(thread, registers.rip, &mut code);
    let length = match code {
        [0x0f, 0x31, _] => 2,
        [0x0f, 0x01, 0xf9] => 3,
        _ => return false,
    };
    let shown = count(&registers);
    (registers.rax, registers.rdx) = (shown & 0xffff_ffff, shown >> 32);
    if length == 3 {
        registers.rcx = 0;
    }
    registers.rip += length;
    set_registers(thread, &registers);
    true
}

/// Executes `cpuid` for a thread that has faulted there. Returns `false` if it stands elsewhere.
pub(crate) fn answer_cpuid(thread: pid_t, mut registers: user_regs_struct, cpu: Cpu) -> bool {
    let mut code = [0; 2];
    read(thread, registers.rip, &mut code);
    if code != CPUID && code != REPLACEMENT {
        return false;
    }
    let answer = cpu.answer(registers.rax as u32, registers.rcx as u32);
    [registers.rax, registers.rbx, registers.rcx, registers.rdx] = answer.map(u64::from);
    registers.rip += 2;
    set_registers(thread, &registers);
    true
}

/// The registers for vectors and floating point, as the kernel lays them out.
pub(crate) fn vector_registers(thread: pid_t) -> Vec<u8> {
    let mut bytes = vec![0; 16 << 10];
    let mut part = libc::iovec { iov_base: bytes.as_mut_ptr().cast(), iov_len: bytes.len() };
    // SAFETY: `part` is valid, and says afterwards how much was written.
    unsafe { libc::ptrace(libc::PTRACE_GETREGSET, thread, NT_X86_XSTATE, &raw mut part) };
    bytes.truncate(part.iov_len);
    bytes
}

pub(crate) fn set_registers(thread: pid_t, registers: &user_regs_struct) {
    KNOWN.set(None);
    // SAFETY: `registers` is valid.
    unsafe { libc::ptrace(libc::PTRACE_SETREGS, thread, 0, ptr::from_ref(registers)) };
}

/// The signals that a thread blocks: signal 1 is the lowest bit.
pub(crate) fn blocked_signals(thread: pid_t) -> u64 {
    let mut mask = 0_u64;
    // SAFETY: `mask` has the size that is passed.
    unsafe { libc::ptrace(GET_SIGNAL_MASK, thread, size_of::<u64>(), &raw mut mask) };
    mask
}

/// Sets the signals that a thread blocks.
pub(crate) fn block_signals(thread: pid_t, mask: u64) {
    // SAFETY: `mask` has the size that is passed.
    unsafe { libc::ptrace(SET_SIGNAL_MASK, thread, size_of::<u64>(), &raw const mask) };
}

/// What a thread is told about a signal: a `siginfo_t`.
pub(crate) type SignalInfo = [u8; 128];

/// What a thread that has stopped before a signal will be told about it.
pub(crate) fn signal_info(thread: pid_t) -> SignalInfo {
    let mut info = [0; size_of::<SignalInfo>()];
    // SAFETY: `info` has the size of a `siginfo_t`.
    unsafe { libc::ptrace(libc::PTRACE_GETSIGINFO, thread, 0, info.as_mut_ptr()) };
    info
}

pub(crate) fn set_signal_info(thread: pid_t, info: &SignalInfo) {
    // SAFETY: as above.
    unsafe { libc::ptrace(libc::PTRACE_SETSIGINFO, thread, 0, info.as_ptr()) };
}

/// The signals that wait for a thread until it takes them.
pub(crate) fn pending_signals(thread: pid_t) -> u64 {
    let [own, shared] = pending(thread);
    own | shared
}

/// The signals that wait for this thread, and for any of its process.
pub(crate) fn pending(thread: pid_t) -> [u64; 2] {
    signal_masks(thread, ["SigPnd:", "ShdPnd:"]).map(|mask| mask & !(1 << (COMPUTES - 1)))
}

/// Whether the process of a thread neither handles a signal nor ignores it.
pub(crate) fn has_default_action(thread: pid_t, signal: i32) -> bool {
    signal_masks(thread, ["SigCgt:", "SigIgn:"]).iter().all(|mask| mask >> (signal - 1) & 1 == 0)
}

/// The signals that a thread blocks now, even if that is the temporary mask of `sigsuspend`.
pub(crate) fn current_mask(thread: pid_t) -> u64 {
    signal_masks(thread, ["SigBlk:"; 2])[0]
}

fn signal_masks(thread: pid_t, names: [&str; 2]) -> [u64; 2] {
    let status = std::fs::read_to_string(format!("/proc/{thread}/status")).unwrap_or_default();
    let mask = |name| u64::from_str_radix(status.lines().find_map(|line| line.strip_prefix(name))?.trim(), 16).ok();
    names.map(|name| mask(name).unwrap_or(0))
}

/// Reads as many bytes as there are, at most those of `into`.
pub(crate) fn read(process: pid_t, from: u64, into: &mut [u8]) -> usize {
    let here = libc::iovec { iov_base: into.as_mut_ptr().cast(), iov_len: into.len() };
    let there = libc::iovec { iov_base: from as *mut c_void, iov_len: into.len() };
    // SAFETY: `here` is valid; the kernel checks `there`.
    unsafe { libc::process_vm_readv(process, &raw const here, 1, &raw const there, 1, 0) }.max(0) as usize
}

/// Writes bytes. Returns whether there is such memory.
pub(crate) fn write(process: pid_t, to: u64, bytes: &[u8]) -> bool {
    let here = libc::iovec { iov_base: bytes.as_ptr().cast_mut().cast(), iov_len: bytes.len() };
    let there = libc::iovec { iov_base: to as *mut c_void, iov_len: bytes.len() };
    // SAFETY: as above.
    unsafe { libc::process_vm_writev(process, &raw const here, 1, &raw const there, 1, 0) == bytes.len() as isize }
}

/// Writes code, even where the guest cannot write.
pub(crate) fn patch(thread: pid_t, at: u64, code: &[u8]) {
    let start = at & !7;
    let mut words = vec![0; ((at - start) as usize + code.len()).next_multiple_of(8)];
    read(thread, start, &mut words);
    words[(at - start) as usize..][..code.len()].copy_from_slice(code);
    for (part, to) in words.chunks_exact(8).zip((start..).step_by(8)) {
        let word = i64::from_le_bytes(part.try_into().expect("eight bytes"));
        // SAFETY: the kernel checks the address.
        unsafe { libc::ptrace(libc::PTRACE_POKEDATA, thread, to, word) };
    }
}

/// Steps to the next beginning or end of a system call. Signals that come meanwhile are sent again, so that the
/// program gets them when it goes on.
pub(crate) fn step_to_call(thread: pid_t, signals: &mut Vec<i32>) {
    step(thread);
    loop {
        match wait(thread) {
            Stop::Step | Stop::Gone(_) => return,
            Stop::Signal(number) if number != libc::SIGTRAP => signals.push(number),
            _ => {}
        }
        step(thread);
    }
}

/// A program was loaded: goes on to the end of that system call, and returns the registers with which it begins.
pub(crate) fn finish_exec(thread: pid_t, signals: &mut Vec<i32>) -> user_regs_struct {
    step_to_call(thread, signals);
    registers(thread)
}

/// Makes a thread that stands behind a system call do another one, by the instruction at `site`.
pub(crate) fn inject(thread: pid_t, site: u64, number: c_long, args: [u64; 6], signals: &mut Vec<i32>) -> i64 {
    let mut changed = registers(thread);
    (changed.rip, changed.rax, changed.orig_rax) = (site, number as u64, u64::MAX);
    [changed.rdi, changed.rsi, changed.rdx, changed.r10, changed.r8, changed.r9] = args;
    set_registers(thread, &changed);
    // Its entry and its exit.
    for _ in 0..2 {
        step_to_call(thread, signals);
    }
    registers(thread).rax as i64
}

/// Sends a real signal to one thread.
pub(crate) fn signal(process: pid_t, thread: pid_t, signal: i32) -> i64 {
    // SAFETY: plain values.
    result_of(unsafe { libc::syscall(libc::SYS_tgkill, process, thread, signal) })
}

/// Sends a signal to a process, none of whose threads takes it now. The first that does will get it.
pub(crate) fn signal_process(process: pid_t, signal: i32) -> i64 {
    // SAFETY: plain values.
    result_of(unsafe { libc::syscall(libc::SYS_kill, process, signal) })
}

/// What the real kernel has answered just now, as guests see it.
fn result_of(answer: c_long) -> i64 {
    if answer < 0 { -i64::from(Error::last_os_error().raw_os_error().unwrap_or(0)) } else { 0 }
}

/// Forgets a thread that has ended.
fn reap(process: pid_t) {
    let mut status = 0;
    // SAFETY: `status` is valid.
    unsafe { libc::waitpid(process, &raw mut status, libc::__WALL | libc::WNOHANG) };
}

/// Ends a process with all threads, wherever they are.
pub(crate) fn kill(process: pid_t) {
    // SAFETY: plain values.
    unsafe { libc::kill(process, libc::SIGKILL) };
}
