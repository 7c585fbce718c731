//! Clocks that guests read without a system call.
//!
//! Linux maps a small library into each process, the vDSO, whose functions read the real clocks. Here they jump to the
//! code below, which reads virtual time from a page that all guests and the supervisor share. Each reading takes some
//! virtual time itself. So loops that wait for time to pass end, and the time in a trace also tells how often the
//! clocks were read.

use std::arch::global_asm;
use std::ptr;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::bytes::word;
use crate::guest;

const PAGE: usize = 4096;
/// Room for one lent text.
const LENT: usize = 2000;
/// Where the shared page and the code are in all guests. Nothing else is there.
const PLACE: u64 = 0x10_0000_0000;

global_asm!(
    ".pushsection .rodata",
    ".globl clock_code, clock_code_time, clock_code_day, clock_code_seconds, clock_code_refuse, clock_code_cpu",
    ".globl clock_code_end",
    "clock_code:",
    // clock_gettime(edi, rsi)
    "clock_code_time:",
    "cmp edi, 11",
    "ja 3f",
    "mov eax, edi",
    "and eax, 0xe",
    "cmp eax, 2", // The clocks for processor time.
    "je 3f",
    "movabs r8, {place}",
    "mov rax, [r8]",
    "add rax, 50",
    "mov [r8], rax",
    "mov rcx, [r8 + 8]",
    "test edi, edi",
    "je 2f",
    "cmp edi, 5",
    "je 2f",
    "cmp edi, 11",
    "je 2f",
    "mov rcx, [r8 + 16]",
    "2: add rax, rcx",
    "xor edx, edx",
    "mov ecx, 1000000000",
    "div rcx",
    "mov [rsi], rax",
    "mov [rsi + 8], rdx",
    "xor eax, eax",
    "ret",
    "3: mov eax, 228",
    "syscall",
    "ret",
    // gettimeofday(rdi, rsi)
    "clock_code_day:",
    "test rdi, rdi",
    "je 2f",
    "movabs r8, {place}",
    "mov rax, [r8]",
    "add rax, 50",
    "mov [r8], rax",
    "mov rcx, [r8 + 8]",
    "add rax, rcx",
    "xor edx, edx",
    "mov ecx, 1000",
    "div rcx",
    "xor edx, edx",
    "mov ecx, 1000000",
    "div rcx",
    "mov [rdi], rax",
    "mov [rdi + 8], rdx",
    "2: xor eax, eax",
    "ret",
    // time(rdi)
    "clock_code_seconds:",
    "movabs r8, {place}",
    "mov rax, [r8]",
    "mov rcx, [r8 + 8]",
    "add rax, rcx",
    "xor edx, edx",
    "mov ecx, 1000000000",
    "div rcx",
    "test rdi, rdi",
    "je 2f",
    "mov [rdi], rax",
    "2: ret",
    // Says that there is no such function.
    "clock_code_refuse:",
    "mov rax, -38",
    "ret",
    // getcpu(rdi, rsi): always the first.
    "clock_code_cpu:",
    "xor eax, eax",
    "test rdi, rdi",
    "je 2f",
    "mov [rdi], eax",
    "2: test rsi, rsi",
    "je 2f",
    "mov [rsi], eax",
    "2: ret",
    "clock_code_end:",
    ".popsection",
    place = const PLACE,
);

unsafe extern "C" {
    static clock_code: u8;
    static clock_code_time: u8;
    static clock_code_day: u8;
    static clock_code_seconds: u8;
    static clock_code_refuse: u8;
    static clock_code_cpu: u8;
    static clock_code_end: u8;
}

pub(crate) struct Clock {
    now: *const AtomicU64,
    file: i32,
    path: String,
    /// Where functions of the vDSO begin, and what replaces them.
    jumps: Vec<(u64, u64)>,
    /// Where the vDSO has an instruction that calls the system.
    call: u64,
}

impl Clock {
    pub(crate) fn new() -> Self {
        let code = |label: *const u8| label as usize - &raw const clock_code as usize;
        // SAFETY: the labels are the ends of the code; the new file is as long as its mapping.
        let (now, path, file) = unsafe {
            let file = libc::memfd_create(c"clock".as_ptr(), libc::MFD_CLOEXEC);
            assert!(file >= 0 && libc::ftruncate(file, 2 * PAGE as i64) == 0, "the clock needs a page");
            let access = libc::PROT_READ | libc::PROT_WRITE;
            let pages = libc::mmap(ptr::null_mut(), 2 * PAGE, access, libc::MAP_SHARED, file, 0);
            assert!(pages != libc::MAP_FAILED, "the clock can be mapped");
            ptr::copy_nonoverlapping(
                &raw const clock_code,
                pages.cast::<u8>().add(PAGE),
                code(&raw const clock_code_end),
            );
            (pages.cast::<AtomicU64>().cast_const(), format!("/proc/{}/fd/{file}\0", libc::getpid()), file)
        };
        // SAFETY: the kernel has mapped it into this process too.
        let start = unsafe { libc::getauxval(libc::AT_SYSINFO_EHDR) } as *const u8;
        assert!(!start.is_null(), "the kernel has a vDSO");
        // SAFETY: it is at least one page long, and its last segment tells how long.
        let library = unsafe {
            let first = std::slice::from_raw_parts(start, PAGE);
            std::slice::from_raw_parts(start, first_segment(first).next_multiple_of(PAGE))
        };
        let target = |label: *const u8| PLACE + (PAGE + code(label)) as u64;
        let functions = guest::library::functions(library).expect("the vDSO is a library");
        let jumps = functions.into_iter().filter_map(|function| {
            let label = match str::from_utf8(function.name).ok()?.trim_start_matches("__vdso_") {
                "clock_gettime" => &raw const clock_code_time,
                "gettimeofday" => &raw const clock_code_day,
                "time" => &raw const clock_code_seconds,
                "getrandom" => &raw const clock_code_refuse,
                "getcpu" => &raw const clock_code_cpu,
                _ => return None,
            };
            Some((function.at as u64, target(label)))
        });
        let mut jumps: Vec<_> = jumps.collect();
        jumps.sort_unstable();
        jumps.dedup();
        let call = library.windows(2).position(|code| code == [0x0f, 0x05]).expect("it calls the system") as u64;
        Self { now, file, path, jumps, call }
    }

    pub(crate) fn now(&self) -> u64 {
        // SAFETY: the page stays mapped. Guests only write to it while the supervisor waits.
        unsafe { &*self.now }.load(Ordering::Relaxed)
    }

    pub(crate) fn set(&self, now: u64) {
        // SAFETY: as above.
        unsafe { &*self.now }.store(now, Ordering::Relaxed);
    }

    /// Sets what the clocks show at 0: since boot, and since 1970.
    pub(crate) fn set_offsets(&self, boot: u64, wall: u64) {
        // SAFETY: as above.
        let words = unsafe { std::slice::from_raw_parts(self.now, 3) };
        words[1].store(wall, Ordering::Relaxed);
        words[2].store(boot, Ordering::Relaxed);
    }

    /// The offsets of the wall clock and of the others.
    pub(crate) fn offsets(&self) -> [u64; 2] {
        // SAFETY: as above.
        let words = unsafe { std::slice::from_raw_parts(self.now, 3) };
        [words[1].load(Ordering::Relaxed), words[2].load(Ordering::Relaxed)]
    }

    /// Whether a thread that stands here is reading a clock.
    pub(crate) fn is_read_at(&self, address: u64) -> bool {
        (PLACE..PLACE + 2 * PAGE as u64).contains(&address)
    }

    /// Puts bytes where all guests can read them, and returns the address. There are two such places.
    pub(crate) fn lend(&self, place: usize, bytes: &[u8]) -> u64 {
        let offset = 64 + place * LENT;
        assert!(bytes.len() <= LENT, "a path is too long");
        // SAFETY: the page has room behind the clock, and guests are stopped.
        unsafe { ptr::copy_nonoverlapping(bytes.as_ptr(), self.now.cast_mut().cast::<u8>().add(offset), bytes.len()) };
        PLACE + offset as u64
    }

    /// Gives a program that has just been loaded this clock. Its vDSO is at `library`.
    pub(crate) fn install(&self, thread: libc::pid_t, library: u64) {
        let mut signals = Vec::new();
        let before = guest::finish_exec(thread, &mut signals);
        let mut call =
            |number: libc::c_long, args| guest::inject(thread, library + self.call, number, args, &mut signals);
        let path = before.rsp - 1024;
        guest::write(thread, path, self.path.as_bytes());
        let at = libc::AT_FDCWD as u64;
        let file = call(libc::SYS_openat, [at, path, libc::O_RDWR as u64, 0, 0, 0]) as u64;
        let flags = (libc::MAP_SHARED | libc::MAP_FIXED) as u64;
        for (page, access) in [libc::PROT_READ | libc::PROT_WRITE, libc::PROT_READ | libc::PROT_EXEC].iter().enumerate()
        {
            let offset = (page * PAGE) as u64;
            let place = PLACE + offset;
            let mapped = call(libc::SYS_mmap, [place, PAGE as u64, *access as u64, flags, file, offset]);
            assert_eq!(mapped, place as i64, "a guest can map the clock");
        }
        call(libc::SYS_close, [file, 0, 0, 0, 0, 0]);
        guest::set_registers(thread, &before);
        for &(from, to) in &self.jumps {
            // mov rax, to; jmp rax
            let mut code = [0x48, 0xb8, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xe0, 0xcc, 0xcc, 0xcc, 0xcc];
            code[2..10].copy_from_slice(&to.to_le_bytes());
            guest::patch(thread, library + from, &code);
        }
        // A program that was just loaded has one thread.
        signals.into_iter().for_each(|number| _ = guest::signal(thread, thread, number));
    }
}

fn first_segment(library: &[u8]) -> usize {
    let header = word(library, 32) as usize;
    word(library, header + 40) as usize
}

impl Drop for Clock {
    fn drop(&mut self) {
        // SAFETY: the pages were mapped by `new`, and no guest is left.
        unsafe {
            libc::munmap(self.now.cast_mut().cast(), 2 * PAGE);
            libc::close(self.file);
        }
    }
}
