//! Records what one round of a loop does to memory, to tell whether the next round will be the same.
//!
//! A loop may count its rounds, as MongoDB's mutexes do for statistics. A counter is a 64-bit word that the loop only
//! adds 1 to. Nothing in the loop reads it, or the flags that the addition sets, so it cannot end the loop.

use std::collections::{BTreeMap, BTreeSet};

use iced_x86::{Code, Decoder, DecoderOptions, Instruction, InstructionInfoFactory, OpAccess, Register, RflagsBits};
use libc::{pid_t, user_regs_struct};

use crate::guest;

/// Counters advance to multiples of this number. No processor counts to a quarter of it while a thread is watched.
const STRIDE: u64 = 1 << 42;
/// The status flags, as the decoder and as the processor number them.
const FLAGS: [(u32, u64); 6] = [
    (RflagsBits::CF, 0x1),
    (RflagsBits::PF, 0x4),
    (RflagsBits::AF, 0x10),
    (RflagsBits::ZF, 0x40),
    (RflagsBits::SF, 0x80),
    (RflagsBits::OF, 0x800),
];

fn value(r: &user_regs_struct, register: Register) -> Option<u64> {
    let whole = match register.full_register() {
        Register::RAX => r.rax,
        Register::RBX => r.rbx,
        Register::RCX => r.rcx,
        Register::RDX => r.rdx,
        Register::RSI => r.rsi,
        Register::RDI => r.rdi,
        Register::RBP => r.rbp,
        Register::RSP => r.rsp,
        Register::R8 => r.r8,
        Register::R9 => r.r9,
        Register::R10 => r.r10,
        Register::R11 => r.r11,
        Register::R12 => r.r12,
        Register::R13 => r.r13,
        Register::R14 => r.r14,
        Register::R15 => r.r15,
        Register::FS => r.fs_base,
        Register::GS => r.gs_base,
        Register::CS | Register::DS | Register::ES | Register::SS => 0,
        _ => return None,
    };
    Some(if register.size() == 4 { whole & u64::from(u32::MAX) } else { whole })
}

fn is_increment(instruction: &Instruction) -> bool {
    instruction.code() == Code::Inc_rm64 || instruction.code() == Code::Add_rm64_imm8 && instruction.immediate8() == 1
}

fn word(thread: pid_t, address: u64) -> u64 {
    let mut bytes = [0; 8];
    guest::read(thread, address, &mut bytes);
    u64::from_le_bytes(bytes)
}

/// The addresses of a loop's counters, each with how much a round adds to it.
pub(super) struct Counters(BTreeMap<u64, u64>);

impl Counters {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Real time has decided how many rounds the thread has made. So it skips ahead, to the last round but one before
    /// its first counter reaches a fixed value. Returns `false` if real time may also have decided which value that is.
    pub(super) fn skip_rounds(&self, thread: pid_t) -> bool {
        let Some((&first, &step)) = self.0.first_key_value() else { return true };
        let offset = word(thread, first).wrapping_add(STRIDE / 2) % STRIDE;
        if offset < STRIDE / 4 {
            return false;
        }
        let rounds = (STRIDE + STRIDE / 2 - offset) / step - 1;
        for (&address, &step) in &self.0 {
            guest::write(thread, address, &word(thread, address).wrapping_add(rounds * step).to_le_bytes());
        }
        true
    }
}

/// The effects of one round.
#[derive(Default)]
pub(super) struct Effects {
    /// The bytes that it has written, as they were before.
    before: BTreeMap<u64, u8>,
    /// The words that it has incremented, and how often.
    increments: BTreeMap<u64, u64>,
    /// The bytes that any other instruction has read or written.
    used: BTreeSet<u64>,
    /// The flags that an increment has set last, those that it has set at all, and those that it has read before that.
    counted_flags: u32,
    written_flags: u32,
    inherited_flags: u32,
    /// Whether its course may depend on any word that it increments.
    may_depend_on_counts: bool,
    info: Option<InstructionInfoFactory>,
}

impl Effects {
    /// Notes what the next instruction does. Returns `false` if that cannot be known, or if it enters the kernel.
    pub(super) fn note(&mut self, thread: pid_t, registers: &user_regs_struct) -> bool {
        let mut code = [0; 15];
        let length = guest::read(thread, registers.rip, &mut code);
        let next = Decoder::with_ip(64, &code[..length], registers.rip, DecoderOptions::NONE).decode();
        if next.is_invalid() || matches!(next.code(), Code::Syscall | Code::Int3 | Code::Int1) {
            return false;
        }
        self.may_depend_on_counts |= next.rflags_read() & self.counted_flags != 0;
        self.inherited_flags |= next.rflags_read() & !self.written_flags;
        self.written_flags |= next.rflags_modified();
        self.counted_flags &= !next.rflags_modified();
        for used in self.info.get_or_insert_with(InstructionInfoFactory::new).info(&next).used_memory() {
            let writes = !matches!(used.access(), OpAccess::Read | OpAccess::CondRead | OpAccess::NoMemAccess);
            let size = used.memory_size().size();
            let address = used.virtual_address(0, |register, _, _| value(registers, register));
            let Some(address) = address.filter(|_| size > 0) else {
                self.may_depend_on_counts = true;
                if writes { return false } else { continue }
            };
            if is_increment(&next) {
                *self.increments.entry(address).or_default() += 1;
                self.counted_flags |= next.rflags_modified();
            } else {
                self.used.extend(address..address.saturating_add(size as u64));
            }
            if writes {
                let mut bytes = vec![0; size];
                guest::read(thread, address, &mut bytes);
                bytes.into_iter().zip(address..).for_each(|(byte, at)| _ = self.before.entry(at).or_insert(byte));
            }
        }
        true
    }

    /// The bits of the flags register that an increment has set last.
    pub(super) fn counted_flags(&self) -> u64 {
        FLAGS.iter().filter(|(flag, _)| self.counted_flags & flag != 0).map(|(_, bit)| bit).sum()
    }

    /// The counters, if all other memory is as it was before the round.
    pub(super) fn counters(mut self, thread: pid_t) -> Option<Counters> {
        let may_count = !self.may_depend_on_counts && self.inherited_flags & self.counted_flags == 0;
        self.increments.retain(|&word, _| may_count && self.used.range(word..word.saturating_add(8)).next().is_none());
        let is_counted = |at: u64| self.increments.range(at.saturating_sub(7)..=at).next().is_some();
        let is_same = |(&at, &byte): (&u64, &u8)| {
            let mut now = [0];
            is_counted(at) || guest::read(thread, at, &mut now) == 1 && now[0] == byte
        };
        self.before.iter().all(is_same).then_some(Counters(self.increments))
    }
}
