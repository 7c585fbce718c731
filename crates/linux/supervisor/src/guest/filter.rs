//! The seccomp filter, which stops a guest at every system call that the table does not leave to the real kernel.
//!
//! In a container, a second filter refuses some calls, and its `SECCOMP_RET_ERRNO` takes precedence over
//! `SECCOMP_RET_TRACE`. The supervisor emulates or refuses those calls anyway, but must see them for a run to be the
//! same. So on every host they raise `SIGSYS` through `SECCOMP_RET_TRAP`, and the supervisor turns that signal into an
//! ordinary stop. The real kernel never executes them.

use libc::{
    BPF_JEQ, BPF_JGE, BPF_JGT, BPF_JSET, SECCOMP_RET_ALLOW, SECCOMP_RET_TRACE, SECCOMP_RET_TRAP, pid_t, sock_filter,
    user_regs_struct,
};

use super::{Stop, block_signals, blocked_signals, go, registers, set_registers, signal_info, wait};
use crate::abi::{Fd, u32_at};
use crate::table;

/// From this length on, some kernels align a mapping for huge pages, and others do not. It is two MiB, less what the
/// kernel adds when it rounds up.
pub(crate) const LARGE_MAPPING: u64 = (2 << 20) - 4095;

/// Offsets in a `struct seccomp_data`.
const NUMBER: u32 = 0;
const ARCHITECTURE: u32 = 4;
const X86_64: u32 = 0xc000_003e;
/// The flags of `clone` that create namespaces.
const NAMESPACES: u32 = 0x7e02_0000;

/// The offset of an argument's lower half.
fn argument(index: u32) -> u32 {
    16 + 8 * index
}

fn statement(code: u32, k: u32) -> sock_filter {
    sock_filter { code: code as u16, jt: 0, jf: 0, k }
}

fn load(offset: u32) -> sock_filter {
    statement(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, offset)
}

fn answer(action: u32) -> sock_filter {
    statement(libc::BPF_RET | libc::BPF_K, action)
}

fn skip_if(test: u32, k: u32, skipped: u8) -> sock_filter {
    sock_filter { jt: skipped, ..statement(libc::BPF_JMP | test, k) }
}

fn skip_unless(test: u32, k: u32, skipped: u8) -> sock_filter {
    sock_filter { jf: skipped, ..statement(libc::BPF_JMP | test, k) }
}

/// Answers with `action` if a test of an argument holds, and with `otherwise` if not.
fn by_argument(index: u32, (test, k): (u32, u32), action: u32, otherwise: u32) -> [sock_filter; 4] {
    [load(argument(index)), skip_unless(test, k, 1), answer(action), answer(otherwise)]
}

/// Shared memory can change a file without a system call, or hold a futex of several processes. The supervisor also
/// places large and low mappings, patches the code of files, and provides their stand-ins. The dynamic loader, which
/// passes `MAP_DENYWRITE`, maps only files that have one.
fn mmap_rule() -> [sock_filter; 16] {
    [
        load(argument(3)),
        statement(libc::BPF_ALU | libc::BPF_AND, (libc::MAP_TYPE | libc::MAP_32BIT) as u32),
        skip_unless(BPF_JEQ, libc::MAP_PRIVATE as u32, 12),
        load(argument(3)),
        skip_if(BPF_JSET, libc::MAP_ANONYMOUS as u32, 3),
        skip_unless(BPF_JSET, libc::MAP_DENYWRITE as u32, 9),
        load(argument(2)),
        skip_if(BPF_JSET, libc::PROT_EXEC as u32, 7),
        load(argument(3)),
        skip_if(BPF_JSET, libc::MAP_FIXED as u32, 4),
        load(argument(1) + 4),
        skip_unless(BPF_JEQ, 0, 3),
        load(argument(1)),
        skip_if(BPF_JGE, LARGE_MAPPING as u32, 1),
        answer(SECCOMP_RET_ALLOW),
        answer(SECCOMP_RET_TRACE),
    ]
}

/// Containers refuse some of the rare address families.
fn socket_rule() -> [sock_filter; 5] {
    [
        load(argument(0)),
        skip_if(BPF_JEQ, libc::AF_NETLINK as u32, 2),
        skip_unless(BPF_JGT, libc::AF_INET6 as u32, 1),
        answer(SECCOMP_RET_TRAP),
        answer(SECCOMP_RET_TRACE),
    ]
}

pub(super) fn filter() -> Vec<sock_filter> {
    let mut program =
        vec![load(ARCHITECTURE), skip_if(BPF_JEQ, X86_64, 1), answer(libc::SECCOMP_RET_KILL_PROCESS), load(NUMBER)];
    let mut add = |number: i64, rule: &[sock_filter]| {
        program.push(skip_unless(BPF_JEQ, number as u32, rule.len() as u8));
        program.extend(rule);
    };
    for number in table::native_calls() {
        add(number, &[answer(SECCOMP_RET_ALLOW)]);
    }
    // Advice from this number on injects memory errors into the host.
    add(
        libc::SYS_madvise,
        &by_argument(2, (BPF_JGE, libc::MADV_HWPOISON as u32), SECCOMP_RET_TRACE, SECCOMP_RET_ALLOW),
    );
    add(libc::SYS_mmap, &mmap_rule());
    add(libc::SYS_socket, &socket_rule());
    add(libc::SYS_clone, &by_argument(0, (BPF_JSET, NAMESPACES), SECCOMP_RET_TRAP, SECCOMP_RET_TRACE));
    // glibc tries it for each thread, with all signals blocked. A trap would then reset the handler of `SIGSYS`.
    add(libc::SYS_clone3, &[answer(libc::SECCOMP_RET_ERRNO | libc::ENOSYS as u32)]);
    // The other calls are tested as ascending ranges of numbers with the same action.
    let action =
        |number: u32| if table::passes_containers(number.into()) { SECCOMP_RET_TRACE } else { SECCOMP_RET_TRAP };
    for last in (0..table::NUMBERS as u32).filter(|&number| action(number) != action(number + 1)) {
        program.extend([skip_if(BPF_JGT, last, 1), answer(action(last))]);
    }
    program.push(answer(SECCOMP_RET_TRAP));
    program
}

/// Handles a thread that has stopped before `SIGSYS`. If the filter has raised that, the thread is put at the entry of
/// its call: it makes a call that is traced, whose number is then replaced.
#[cold]
pub(super) fn stop_of_sigsys(thread: pid_t) -> Stop {
    /// The offset of `si_code`, and its value `SYS_SECCOMP`.
    const CODE: usize = 8;
    const BY_FILTER: u32 = 1;
    if u32_at(&signal_info(thread), CODE) != BY_FILTER {
        return Stop::Signal(libc::SIGSYS);
    }
    let (call, blocked) = (registers(thread), blocked_signals(thread));
    // Signals stay pending meanwhile, except for the `SIGTRAP` of a single step, which is dropped.
    block_signals(thread, blocked | !(1 << (libc::SIGTRAP - 1)));
    let traced = user_regs_struct { rip: call.rip - 2, rax: libc::SYS_getppid as u64, orig_rax: u64::MAX, ..call };
    set_registers(thread, &traced);
    loop {
        go(thread, 0);
        match wait(thread) {
            Stop::Call => break,
            Stop::Signal(libc::SIGTRAP | super::COMPUTES) => {}
            stop => return stop,
        }
    }
    set_registers(thread, &user_regs_struct { orig_rax: call.orig_rax, ..registers(thread) });
    block_signals(thread, blocked);
    Stop::Call
}

/// The descriptor of a call that has stopped only because its file may need a stand-in: a small private mapping of
/// data.
pub(crate) fn mapped_descriptor(call: &user_regs_struct) -> Option<Fd> {
    let (protection, flags) = (call.rdx as i32, call.r10 as i32);
    let is_of_data =
        flags & (libc::MAP_TYPE | libc::MAP_ANONYMOUS) == libc::MAP_PRIVATE && protection & libc::PROT_EXEC == 0;
    let needs_no_place = flags & libc::MAP_FIXED != 0 || call.rsi < LARGE_MAPPING && flags & libc::MAP_32BIT == 0;
    (call.orig_rax == libc::SYS_mmap as u64 && is_of_data && needs_no_place).then_some(Fd(call.r8 as i32))
}
