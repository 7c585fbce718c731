//! Moves a program that the real kernel has just loaded to the addresses of the [layout](crate::layout). It has not run
//! yet, so only its registers and its initial stack refer to the old addresses.

use std::arch::global_asm;
use std::ops::Range;

use libc::{c_long, pid_t, user_regs_struct};

use crate::abi::{Errno, checked, u64s};
use crate::guest::{self, Mapping, Stop};
use crate::layout::{CEILING, LOADER, PLACE, PROGRAM, RANDOMIZED, SHORT_RESERVATION, STACK, TOP};
use crate::pages::{self, BATCH_CODE, PAGE, Pages, SCRATCH, SCRATCH_BYTES};
use crate::{cpu, host};

/// How much of a new stack Linux maps below the arguments.
const STACK_ROOM: u64 = 128 << 10;
/// The size of a `struct prctl_mm_map`. It is at the start of the scratch memory, and the list of calls follows it.
const MEMORY_MAP: usize = 104;

/// The number of a system call, and its six arguments.
type Call = [u64; 7];

fn call(number: c_long, arguments: &[u64]) -> Call {
    let mut call = [number as u64, 0, 0, 0, 0, 0, 0];
    call[1..=arguments.len()].copy_from_slice(arguments);
    call
}

// Makes the `rbx` calls that are listed at `rsp`, until one fails. Then it stops at a call whose argument is the last
// result. This takes a third of the ptrace stops that injecting each call would.
global_asm!(
    ".pushsection .rodata",
    ".globl batch_code, batch_code_end",
    "batch_code:",
    "2:",
    ".irp register, rax, rdi, rsi, rdx, r10, r8, r9",
    "pop \\register",
    ".endr",
    "syscall",
    "test rax, rax",
    "js 3f",
    "dec rbx",
    "jnz 2b",
    "3: mov rdi, rax",
    "mov eax, {stops}",
    "syscall",
    "batch_code_end:",
    ".popsection",
    stops = const libc::SYS_getppid,
);

unsafe extern "C" {
    static batch_code: u8;
    static batch_code_end: u8;
}

/// Lets a thread make a list of calls. It stands behind a system call before and afterwards.
fn run_batch(thread: pid_t, pages: &Pages, calls: &[Call], signals: &mut Vec<i32>) -> Result<(), Errno> {
    // SAFETY: the labels are the ends of the code.
    let code = unsafe { pages::between(&raw const batch_code, &raw const batch_code_end) };
    let (rip, rsp) = (PLACE + BATCH_CODE as u64, SCRATCH + MEMORY_MAP as u64);
    pages.write(BATCH_CODE, code);
    pages.write((rsp - PLACE) as usize, &u64s(calls.as_flattened()));
    let start = user_regs_struct { rip, rsp, rbx: calls.len() as u64, orig_rax: u64::MAX, ..guest::registers(thread) };
    guest::set_registers(thread, &start);
    loop {
        guest::go(thread, 0);
        match guest::wait(thread) {
            Stop::Call if guest::registers(thread).rip == rip + code.len() as u64 => break,
            Stop::Gone(_) => return Err(libc::ESRCH),
            Stop::Signal(number) => signals.push(number),
            _ => {}
        }
    }
    let result = guest::registers(thread).rdi.cast_signed();
    guest::step_to_call(thread, signals);
    checked(result).map(drop)
}

fn map_anonymous(addresses: Range<u64>, protection: i32, flags: i32) -> Call {
    let flags = flags | libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_FIXED;
    call(libc::SYS_mmap, &[addresses.start, addresses.end - addresses.start, protection as u64, flags as u64, u64::MAX])
}

/// The stack with which a program starts.
pub(crate) struct NewStack {
    /// The bytes from the stack pointer to [`TOP`].
    pub(crate) bytes: Vec<u8>,
    /// Where the arguments begin, where the environment begins, and where that ends.
    pub(crate) strings: [u64; 3],
}

impl NewStack {
    fn pointer(&self) -> u64 {
        TOP - self.bytes.len() as u64
    }
}

/// The plan for one program.
pub(crate) struct Relocation {
    /// The mappings of the program and its loader, at their old addresses.
    pub(crate) mappings: Vec<Mapping>,
    /// The old start of the program and of the loader, or [`TOP`] for one that is not moved.
    program: u64,
    loader: u64,
    has_executable_stack: bool,
    /// The address of a `syscall` instruction in the host's vDSO.
    site: u64,
}

impl Relocation {
    /// Makes the plan for a process, from `AT_BASE` and `AT_SYSINFO_EHDR` of its auxiliary vector.
    pub(crate) fn new(process: pid_t, loader: u64, vdso: u64) -> Self {
        let mut mappings = guest::mappings(process);
        let has_executable_stack = mappings.iter().any(|it| it.path == "[stack]" && it.rights.contains('x'));
        // Some kernels call the uninitialized data of a program its heap.
        mappings.retain(|it| !it.path.starts_with('[') || it.path == "[heap]");
        let loader = if RANDOMIZED.contains(&loader) { loader } else { TOP };
        let mut starts = mappings.iter().map(|it| it.addresses.start);
        let program = starts.find(|start| (RANDOMIZED.start..loader).contains(start)).unwrap_or(TOP);
        Self { mappings, program, loader, has_executable_stack, site: guest::call_site_in_vdso(vdso) }
    }

    /// The new address of something in the program or its loader.
    pub(crate) fn moved(&self, address: u64) -> u64 {
        if (self.loader..TOP).contains(&address) {
            address - self.loader + LOADER
        } else if (self.program..TOP).contains(&address) {
            address - self.program + PROGRAM
        } else {
            address
        }
    }

    /// The new addresses of one of the mappings.
    pub(crate) fn moved_range(&self, mapping: &Mapping) -> Range<u64> {
        let start = self.moved(mapping.addresses.start);
        start..start + (mapping.addresses.end - mapping.addresses.start)
    }

    /// The `struct prctl_mm_map` that tells the kernel where the heap and the stack are.
    fn memory_map(&self, stack: &NewStack) -> Vec<u8> {
        let last = self.mappings.iter().rfind(|it| it.addresses.start < self.loader);
        let end = last.map_or(PROGRAM, |it| self.moved_range(it).end);
        // With a gap, no kernel merges the heap with the program's data.
        let heap = end + PAGE as u64;
        let [arguments, environment, strings_end] = stack.strings;
        // The bounds of code and data serve only statistics. The last fields keep the auxiliary vector and the file.
        let segments = [end - 1, end, heap, heap, heap, heap, stack.pointer()];
        u64s(&[&segments[..], &[arguments, environment, environment, strings_end], &[0, u64::MAX << 32]].concat())
    }

    /// The calls that build the new address space. `file` is the guest's descriptor of the shared pages.
    fn calls(&self, stack: &NewStack, file: u64) -> Vec<Call> {
        let mut calls = Vec::new();
        for mapping in self.mappings.iter().filter(|it| RANDOMIZED.contains(&it.addresses.start)) {
            let (Range { start, end }, flags) = (self.moved_range(mapping), libc::MREMAP_MAYMOVE | libc::MREMAP_FIXED);
            calls.push(call(
                libc::SYS_mremap,
                &[mapping.addresses.start, end - start, end - start, flags as u64, start],
            ));
        }
        // This removes the old stack and the host's vDSO.
        calls.push(call(libc::SYS_munmap, &[RANDOMIZED.start, RANDOMIZED.end - RANDOMIZED.start]));
        let reserve = |addresses| map_anonymous(addresses, libc::PROT_NONE, libc::MAP_NORESERVE);
        if host::limits_address_space() {
            calls.push(reserve(CEILING..CEILING + SHORT_RESERVATION));
            // The real limit of the stack is huge in this case, so a guard page ends its growth.
            calls.push(reserve(TOP - STACK - PAGE as u64..TOP - STACK));
        } else {
            calls.push(reserve(CEILING..TOP - 2 * STACK));
        }
        let bottom = (stack.pointer() & !(PAGE as u64 - 1)) - STACK_ROOM;
        let executes = if self.has_executable_stack { libc::PROT_EXEC } else { 0 };
        calls.push(map_anonymous(bottom..TOP, libc::PROT_READ | libc::PROT_WRITE | executes, libc::MAP_GROWSDOWN));
        calls.extend(Pages::entry_mappings(file).map(|arguments| call(libc::SYS_mmap, &arguments)));
        calls.push(call(libc::SYS_close, &[file]));
        let set_map = [libc::PR_SET_MM as u64, libc::PR_SET_MM_MAP as u64, SCRATCH, MEMORY_MAP as u64];
        calls.push(call(libc::SYS_prctl, &set_map));
        if cpu::can_fault() {
            calls.push(call(libc::SYS_arch_prctl, &[cpu::SET_CPUID, 0]));
        }
        calls
    }

    /// Moves the program of a process that has stopped in `execve`, and gives it the shared pages and its stack.
    pub(crate) fn apply(&self, process: pid_t, pages: &Pages, stack: &NewStack) -> Result<(), Errno> {
        let mut signals = Vec::new();
        let first = guest::finish_exec(process, &mut signals);
        guest::write(process, first.rsp, format!("{}\0", pages.path()).as_bytes());
        let mut inject =
            |number, arguments| checked(guest::inject(process, self.site, number, arguments, &mut signals));
        let file = inject(libc::SYS_open, [first.rsp, libc::O_RDWR as u64, 0, 0, 0, 0])?;
        for arguments in Pages::main_mappings(file) {
            inject(libc::SYS_mmap, arguments)?;
        }
        let scratch = (SCRATCH - PLACE) as usize;
        pages.write(scratch, &self.memory_map(stack));
        for calls in self.calls(stack, file).chunks((SCRATCH_BYTES - MEMORY_MAP) / size_of::<Call>()) {
            run_batch(process, pages, calls, &mut signals)?;
        }
        // The old addresses differ from run to run.
        pages.write(scratch, &[0; SCRATCH_BYTES]);
        if !guest::write(process, stack.pointer(), &stack.bytes) {
            return Err(libc::ENOMEM);
        }
        guest::set_registers(process, &user_regs_struct { rip: self.moved(first.rip), rsp: stack.pointer(), ..first });
        for number in signals {
            // A program that was just loaded has one thread.
            guest::signal(process, process, number);
        }
        Ok(())
    }
}
