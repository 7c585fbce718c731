//! Clocks that guests read without a system call.
//!
//! Linux maps a small library into each process, the vDSO, whose functions read the real clocks. Guests get the code
//! below instead, which reads virtual time from a page that they share with the supervisor. Each reading takes some
//! virtual time itself. So loops that wait for time to pass end, and the time in a trace also tells how often the
//! clocks were read. Now and then a reading is a system call, so that such loops end if they wait for another thread.

use std::arch::global_asm;
use std::rc::Rc;

use crate::pages::{self, CLOCK_CODE, PLACE, Pages, VDSO};
use crate::vdso;

/// What a system call costs in virtual time.
pub(crate) const CALL: u64 = 500;
/// What a reading costs. .NET repeats a loop with ever more rounds until two readings are more than a microsecond
/// apart, and computing takes no time.
pub(crate) const READING: u64 = 1024;
/// Out of how many readings on a machine one is a system call. It is a power of two.
pub(crate) const READINGS: u64 = 256;

/// Where the first page has the time, and what the wall clock and the others show at 0.
const NOW: usize = 0;
const OFFSETS: [usize; 2] = [8, 16];
/// Where it counts the readings.
const COUNT: usize = 24;

global_asm!(
    ".pushsection .rodata",
    ".globl clock_code, clock_code_time, clock_code_day, clock_code_seconds, clock_code_cpu",
    ".globl clock_code_polled, clock_code_end",
    // Leaves the time in `rax` and the page in `r8`, or makes the system call of this number in place of the function.
    ".macro clock_read number",
    "movabs r8, {place}",
    "mov eax, \\number",
    "inc qword ptr [r8 + {count}]",
    "test qword ptr [r8 + {count}], {readings} - 1",
    "jz 4f",
    "mov rax, [r8]",
    "add rax, {reading}",
    "mov [r8], rax",
    ".endm",
    "clock_code:",
    // clock_gettime(edi, rsi)
    "clock_code_time:",
    "cmp edi, 11",
    "ja 3f",
    "mov eax, edi",
    "and eax, 0xe",
    "cmp eax, 2", // The clocks for processor time.
    "je 3f",
    "clock_read 228",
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
    "clock_read 96",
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
    "clock_read 201",
    "mov rcx, [r8 + 8]",
    "add rax, rcx",
    "xor edx, edx",
    "mov ecx, 1000000000",
    "div rcx",
    "test rdi, rdi",
    "je 2f",
    "mov [rdi], rax",
    "2: ret",
    "4: syscall",
    "clock_code_polled:",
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
    ".purgem clock_read",
    ".popsection",
    place = const PLACE,
    count = const COUNT,
    reading = const READING,
    readings = const READINGS,
);

unsafe extern "C" {
    static clock_code: u8;
    static clock_code_time: u8;
    static clock_code_day: u8;
    static clock_code_seconds: u8;
    static clock_code_polled: u8;
    static clock_code_cpu: u8;
    static clock_code_end: u8;
}

#[derive(Clone)]
pub(crate) struct Clock {
    pub(crate) pages: Rc<Pages>,
}

/// The number of readings when a countdown began, and by how much the page overstates that number meanwhile.
pub(crate) struct Countdown {
    count: u64,
    skipped: u64,
}

/// Where a label of the code is in guests.
fn place_of(label: *const u8) -> u64 {
    PLACE + (CLOCK_CODE + label as usize - &raw const clock_code as usize) as u64
}

impl Clock {
    pub(crate) fn new(pages: Rc<Pages>) -> Self {
        // SAFETY: the labels are the ends of the code.
        pages.write(CLOCK_CODE, unsafe { pages::between(&raw const clock_code, &raw const clock_code_end) });
        let functions = [
            ("__vdso_clock_gettime", &raw const clock_code_time),
            ("__vdso_gettimeofday", &raw const clock_code_day),
            ("__vdso_time", &raw const clock_code_seconds),
            ("__vdso_getcpu", &raw const clock_code_cpu),
        ];
        pages.write(VDSO, &vdso::image(&functions.map(|(name, label)| (name, place_of(label) - PLACE - VDSO as u64))));
        Self { pages }
    }

    /// Whether a thread that stands here has made the system call that stands for a reading.
    pub(crate) fn has_polled(behind: u64) -> bool {
        behind == place_of(&raw const clock_code_polled)
    }

    /// Counts a reading that the supervisor has answered. Returns whether other threads get a chance behind it.
    pub(crate) fn count(&self) -> bool {
        let count = self.pages.word(COUNT).wrapping_add(1);
        self.pages.set_word(COUNT, count);
        count.is_multiple_of(READINGS)
    }

    /// Makes the reading after this many further ones a system call, unless an earlier one is.
    pub(crate) fn stop_after(&self, readings: u64) -> Countdown {
        let count = self.pages.word(COUNT);
        let skipped = (READINGS - 1 - count % READINGS).saturating_sub(readings);
        self.pages.set_word(COUNT, count.wrapping_add(skipped));
        Countdown { count, skipped }
    }

    /// Ends a countdown, and returns the number of readings during it.
    pub(crate) fn readings_since(&self, countdown: Countdown) -> u64 {
        let count = self.pages.word(COUNT).wrapping_sub(countdown.skipped);
        self.pages.set_word(COUNT, count);
        count.wrapping_sub(countdown.count).min(READINGS)
    }

    pub(crate) fn now(&self) -> u64 {
        self.pages.word(NOW)
    }

    pub(crate) fn set(&self, now: u64) {
        self.pages.set_word(NOW, now);
    }

    /// Sets what the clocks show at 0: since boot, and since 1970.
    pub(crate) fn set_offsets(&self, boot: u64, wall: u64) {
        self.pages.set_word(OFFSETS[0], wall);
        self.pages.set_word(OFFSETS[1], boot);
    }

    /// The offsets of the wall clock and of the others.
    pub(crate) fn offsets(&self) -> [u64; 2] {
        OFFSETS.map(|at| self.pages.word(at))
    }
}
