//! The syscall buffer: shared memory with answers that the supervisor has prepared for the running thread, and the code
//! that returns them without a ptrace stop.
//!
//! That code logs each call with its time and its data, and the supervisor replays the log at the next stop. A call
//! without a prepared answer becomes a real system call.

use std::arch::global_asm;
use std::mem::offset_of;
use std::rc::Rc;

use crate::abi::u64_at;
use crate::clock::CALL;
use crate::pages::{self, BUFFER, BUFFER_CODE, PLACE, Pages, VDSO};

/// For how many descriptors answers can be prepared. Each has the slot of its number's remainder.
pub(crate) const SLOTS: usize = 32;
/// How many bytes are prepared for reading, for each descriptor.
pub(crate) const READ: usize = 4096;
/// How many bytes can be written to it.
pub(crate) const WRITTEN: usize = 16 << 10;
/// For how many futexes that threads wait on there is room.
const FUTEXES: usize = 128;
/// The only operation of `futex` that is answered.
pub(crate) const WAKE: i32 = libc::FUTEX_WAKE | libc::FUTEX_PRIVATE_FLAG;
const NOTES: usize = 64 << 10;
/// A note begins with these words: the call's number, its six arguments, its time and its result.
const NOTE: usize = 9 * 8;

/// What is prepared for a descriptor. If all is zero, nothing is.
#[repr(C, align(64))]
#[derive(Clone, Copy, Default)]
struct Slot {
    fd: u64,
    /// It is an `epoll` without events.
    is_quiet: u64,
    /// How many bytes are left to read, and where the next one is.
    left: u64,
    next: u64,
    /// Behind these, reading fails with `EAGAIN`.
    then_refuses: u64,
    /// How many bytes it takes.
    room: u64,
}

#[repr(C)]
struct Layout {
    /// How many more calls may be answered, and before which time.
    calls: u64,
    until: u64,
    /// How many bytes of notes there are.
    noted: u64,
    process: u64,
    thread: u64,
    /// The program's own stack is not touched.
    stack_pointer: u64,
    stack: [u64; 10],
    slots: [Slot; SLOTS],
    notes: [u8; NOTES],
    data: [[u8; READ]; SLOTS],
    /// If one thread may be woken: one more than the number of calls that may follow. Otherwise 0.
    calls_from_wake: u64,
    /// How many futexes of the process threads wait on, or -1 if there are too many, and their addresses.
    futex_count: u64,
    futexes: [u64; FUTEXES],
    /// Whether no other thread is runnable, so that `sched_yield` returns at once.
    is_alone: u64,
}

const _: () = assert!(BUFFER + size_of::<Layout>() <= VDSO && size_of::<Slot>() == 64);

// It comes here in place of the instruction `syscall`, which may change `rcx` and `r11`, too. At `rcx` there is such an
// instruction, and behind that the way back.
global_asm!(
    ".pushsection .rodata",
    ".globl buffer_code, buffer_code_refuse, buffer_code_end",
    "buffer_code:",
    "movabs r11, {buffer}",
    "mov [r11 + {stack_pointer}], rsp",
    "lea rsp, [r11 + {stack_end}]",
    "pushfq",
    ".irp register, rcx, rax, rdi, rsi, rdx, rbx, rbp",
    "push \\register",
    ".endr",
    "cld",
    "cmp qword ptr [r11 + {calls}], 0",
    "je 9f",
    "mov rcx, [r11 - {clock}]",
    "add rcx, {call}",
    "cmp rcx, [r11 + {until}]",
    "jae 9f",
    "mov rbp, [r11 + {noted}]",
    "cmp rbp, {full}",
    "ja 9f",
    "lea rbp, [r11 + rbp + {notes}]",
    "mov [rbp], rax",
    "mov [rbp + 8], rdi",
    "mov [rbp + 16], rsi",
    "mov [rbp + 24], rdx",
    "mov [rbp + 32], r10",
    "mov [rbp + 40], r8",
    "mov [rbp + 48], r9",
    "mov [rbp + 56], rcx",
    // Each answer goes on at 7 with the result in `rcx`, or at 8 with a number of bytes in `rdx`, too.
    "xor ecx, ecx",
    "cmp rax, {sched_yield}",
    "jne 13f",
    "cmp qword ptr [r11 + {is_alone}], 0",
    "je 9f",
    "jmp 7f",
    "13: mov rcx, [r11 + {process}]",
    "cmp rax, {getpid}",
    "je 7f",
    "mov rcx, [r11 + {thread}]",
    "cmp rax, {gettid}",
    "je 7f",
    "cmp rax, {futex}",
    "je 6f",
    "mov ebx, edi",
    "and ebx, {last_slot}",
    "shl ebx, 6",
    "lea rbx, [r11 + rbx + {slots}]",
    "cmp edi, [rbx]",
    "jne 9f",
    "cmp rax, {epoll_wait}",
    "je 2f",
    "cmp rax, {epoll_pwait}",
    "je 2f",
    "test rdx, rdx",
    "jz 9f",
    "cmp rax, {read}",
    "je 3f",
    "cmp rax, {write}",
    "je 5f",
    // Messages with neither an address nor a flag that matters.
    "test r8, r8",
    "jnz 9f",
    "test r10d, {flags}",
    "jnz 9f",
    "cmp rax, {recvfrom}",
    "je 3f",
    "cmp rax, {sendto}",
    "je 5f",
    "jmp 9f",
    // A look for events that does not wait.
    "2: cmp qword ptr [rbx + {is_quiet}], 0",
    "je 9f",
    "test r10d, r10d",
    "jnz 9f",
    "test edx, edx",
    "jle 9f",
    "xor ecx, ecx",
    "jmp 7f",
    // Reading.
    "3: mov rcx, [rbx + {left}]",
    "test rcx, rcx",
    "jz 4f",
    "cmp rcx, rdx",
    "cmova rcx, rdx",
    "mov rdx, rcx",
    "mov rdi, rsi",
    "mov rsi, [rbx + {next}]",
    "rep movsb",
    "mov [rbx + {next}], rsi",
    "sub [rbx + {left}], rdx",
    "mov rcx, rdx",
    "jmp 8f",
    "4: cmp qword ptr [rbx + {then_refuses}], 0",
    "je 9f",
    "mov rcx, {again}",
    "jmp 7f",
    // Writing. The bytes follow the note.
    "5: cmp rdx, [rbx + {room}]",
    "ja 9f",
    "mov rcx, rdx",
    "lea rdi, [rbp + {note}]",
    "rep movsb",
    "sub [rbx + {room}], rdx",
    "add [r11 + {noted}], rdx",
    "mov rcx, rdx",
    "jmp 8f",
    // Waking the threads that wait on a futex: none, or else one.
    "6: cmp esi, {wake}",
    "jne 9f",
    "test dil, 3",
    "jnz 9f",
    "mov rcx, [r11 + {futex_count}]",
    "12: test rcx, rcx",
    "js 9f",
    "jz 7f",
    "dec rcx",
    "cmp rdi, [r11 + 8 * rcx + {futexes}]",
    "jne 12b",
    "cmp edx, 1",
    "jne 9f",
    "xor eax, eax",
    "xchg rax, [r11 + {calls_from_wake}]",
    "test rax, rax",
    "jz 9f",
    "cmp rax, [r11 + {calls}]",
    "cmova rax, [r11 + {calls}]",
    "mov [r11 + {calls}], rax",
    "mov qword ptr [r11 + {is_alone}], 0",
    "mov ecx, 1",
    "7: xor edx, edx",
    "8: add rdx, [rbp + 56]",
    "mov [r11 - {clock}], rdx",
    "mov [rbp + 64], rcx",
    "add qword ptr [r11 + {noted}], {note}",
    "dec qword ptr [r11 + {calls}]",
    // The saved `rax`, and the saved `rcx`, which now leads past the real call.
    "mov [rsp + 40], rcx",
    "add qword ptr [rsp + 48], 2",
    "buffer_code_refuse:",
    "9:",
    ".irp register, rbp, rbx, rdx, rsi, rdi, rax, rcx",
    "pop \\register",
    ".endr",
    // As `syscall` leaves it.
    "mov r11, [rsp]",
    "popfq",
    "mov rsp, [rsp - {stack_end} + {stack_pointer}]",
    "jmp rcx",
    "buffer_code_end:",
    ".popsection",
    buffer = const PLACE + BUFFER as u64,
    clock = const BUFFER,
    call = const CALL,
    calls = const offset_of!(Layout, calls),
    until = const offset_of!(Layout, until),
    noted = const offset_of!(Layout, noted),
    process = const offset_of!(Layout, process),
    thread = const offset_of!(Layout, thread),
    stack_pointer = const offset_of!(Layout, stack_pointer),
    stack_end = const offset_of!(Layout, slots),
    slots = const offset_of!(Layout, slots),
    last_slot = const SLOTS - 1,
    notes = const offset_of!(Layout, notes),
    note = const NOTE,
    full = const NOTES - NOTE - WRITTEN,
    is_quiet = const offset_of!(Slot, is_quiet),
    left = const offset_of!(Slot, left),
    next = const offset_of!(Slot, next),
    then_refuses = const offset_of!(Slot, then_refuses),
    room = const offset_of!(Slot, room),
    flags = const !(libc::MSG_NOSIGNAL | libc::MSG_DONTWAIT),
    again = const -libc::EAGAIN,
    calls_from_wake = const offset_of!(Layout, calls_from_wake),
    futex_count = const offset_of!(Layout, futex_count),
    futexes = const offset_of!(Layout, futexes),
    is_alone = const offset_of!(Layout, is_alone),
    wake = const WAKE,
    futex = const libc::SYS_futex,
    sched_yield = const libc::SYS_sched_yield,
    getpid = const libc::SYS_getpid,
    gettid = const libc::SYS_gettid,
    epoll_wait = const libc::SYS_epoll_wait,
    epoll_pwait = const libc::SYS_epoll_pwait,
    read = const libc::SYS_read,
    write = const libc::SYS_write,
    recvfrom = const libc::SYS_recvfrom,
    sendto = const libc::SYS_sendto,
);

unsafe extern "C" {
    static buffer_code: u8;
    static buffer_code_refuse: u8;
    static buffer_code_end: u8;
}

/// Where the code begins in guests.
pub(crate) const CODE: u64 = PLACE + BUFFER_CODE as u64;

/// Where a thread goes on whose memory the code could not reach; `None` if it is not in the code.
pub(crate) fn way_out(address: u64) -> Option<u64> {
    let place = |label: *const u8| CODE + (label as usize - &raw const buffer_code as usize) as u64;
    (CODE..place(&raw const buffer_code_end)).contains(&address).then(|| place(&raw const buffer_code_refuse))
}

/// Whether a thread that stands here is on its way to the syscall buffer or back.
pub(crate) fn is_calling(address: u64) -> bool {
    Pages::contain(address) && !(PLACE..CODE).contains(&address)
}

/// A call that was answered from the syscall buffer.
pub(crate) struct Note {
    pub(crate) number: u64,
    pub(crate) args: [u64; 6],
    /// When it was made.
    pub(crate) at: u64,
    pub(crate) result: i64,
    pub(crate) written: Vec<u8>,
}

/// What calls with a descriptor are told.
pub(crate) enum Prepared<'a> {
    /// It is an `epoll` without events.
    NoEvents,
    Stream {
        /// What can be read from it.
        unread: &'a [u8],
        /// Whether reading more than that fails with `EAGAIN`.
        then_refuses: bool,
        /// How many bytes it takes.
        room: usize,
    },
}

pub(crate) struct SyscallBuffer {
    pages: Rc<Pages>,
    is_open: bool,
    /// Whether any descriptor has answers.
    has_slots: bool,
}

impl SyscallBuffer {
    pub(crate) fn new(pages: Rc<Pages>) -> Self {
        // SAFETY: the labels are the ends of the code.
        let code = unsafe { pages::between(&raw const buffer_code, &raw const buffer_code_end) };
        assert!(BUFFER_CODE + code.len() <= pages::REMOTE_CODE, "the code fits");
        pages.write(BUFFER_CODE, code);
        Self { pages, is_open: false, has_slots: false }
    }

    fn set(&self, field: usize, value: u64) {
        self.pages.set_word(BUFFER + field, value);
    }

    /// Lets a thread take this many answers before this time.
    pub(crate) fn open(&mut self, [process, thread]: [u32; 2], calls: u64, until: u64) {
        self.is_open = true;
        self.set(offset_of!(Layout, calls), calls);
        self.set(offset_of!(Layout, until), until);
        self.set(offset_of!(Layout, noted), 0);
        self.set(offset_of!(Layout, process), process.into());
        self.set(offset_of!(Layout, thread), thread.into());
    }

    /// Removes the answers for all descriptors.
    pub(crate) fn clear(&mut self) {
        if std::mem::take(&mut self.has_slots) {
            self.pages.write(BUFFER + offset_of!(Layout, slots), &[0; SLOTS * size_of::<Slot>()]);
        }
    }

    /// Lists the futexes that threads wait on. If one of them may be woken, this many calls may follow.
    pub(crate) fn prepare_futexes(&self, mut addresses: impl Iterator<Item = u64>, calls_after_wake: Option<u64>) {
        let places = (0..FUTEXES).map(|index| offset_of!(Layout, futexes) + 8 * index);
        let count = places.zip(&mut addresses).map(|(place, address)| self.set(place, address)).count() as u64;
        self.set(offset_of!(Layout, futex_count), if addresses.next().is_some() { u64::MAX } else { count });
        self.set(offset_of!(Layout, calls_from_wake), calls_after_wake.map_or(0, |calls| calls + 1));
    }

    /// Lets `sched_yield` be answered only while no other thread is runnable.
    pub(crate) fn prepare_yield(&self, is_alone: bool) {
        self.set(offset_of!(Layout, is_alone), is_alone.into());
    }

    pub(crate) fn prepare(&mut self, fd: i32, prepared: &Prepared<'_>) {
        self.has_slots = true;
        let index = fd as usize % SLOTS;
        let slot = offset_of!(Layout, slots) + index * size_of::<Slot>();
        self.set(slot + offset_of!(Slot, fd), fd as u64);
        match *prepared {
            Prepared::NoEvents => self.set(slot + offset_of!(Slot, is_quiet), 1),
            Prepared::Stream { unread, then_refuses, room } => {
                let data = BUFFER + offset_of!(Layout, data) + index * READ;
                self.pages.write(data, &unread[..unread.len().min(READ)]);
                self.set(slot + offset_of!(Slot, left), unread.len().min(READ) as u64);
                self.set(slot + offset_of!(Slot, next), PLACE + data as u64);
                self.set(slot + offset_of!(Slot, then_refuses), then_refuses.into());
                self.set(slot + offset_of!(Slot, room), room.min(WRITTEN) as u64);
            }
        }
    }

    /// A number that grows with each answer that is taken.
    pub(crate) fn taken(&self) -> u64 {
        if self.is_open { self.pages.word(BUFFER + offset_of!(Layout, noted)) } else { 0 }
    }

    /// Gives no more answers. Returns the calls that have taken one.
    pub(crate) fn close(&mut self) -> Vec<Note> {
        if !self.is_open {
            return Vec::new();
        }
        let bytes = self.pages.read(BUFFER + offset_of!(Layout, notes), (self.taken() as usize).min(NOTES));
        self.is_open = false;
        self.set(offset_of!(Layout, calls), 0);
        let (mut notes, mut rest) = (Vec::new(), &bytes[..]);
        while let Some((note, after)) = rest.split_at_checked(NOTE) {
            let [number, args @ .., at, result] = std::array::from_fn::<u64, 9, _>(|index| u64_at(note, 8 * index));
            let writes = matches!(number as i64, libc::SYS_write | libc::SYS_sendto);
            let (written, after) = after.split_at(if writes { after.len().min(result as usize) } else { 0 });
            notes.push(Note { number, args, at, result: result as i64, written: written.to_vec() });
            rest = after;
        }
        notes
    }
}
