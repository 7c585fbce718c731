//! Finds the `cpuid` instructions in a program or a library, for hosts that cannot make them fault.
//!
//! Their two bytes also occur inside other instructions, and in tables between functions. So each occurrence is
//! checked by decoding its function. Where unwind information is missing, as in Go, the code before it must look right.

use std::ops::Range;

use iced_x86::{Code, Decoder, DecoderOptions, Instruction, Mnemonic, OpKind, Register};

use crate::elf::{Elf, Reader};

pub(crate) const CPUID: [u8; 2] = [0x0f, 0xa2];
/// `clts`, which only the kernel may execute.
pub(crate) const REPLACEMENT: [u8; 2] = [0x0f, 0x06];

/// How many bytes are searched at once.
const CHUNK: u64 = 1 << 18;
/// How many bytes are decoded before an occurrence: in a known function at most, and otherwise.
const LONGEST_FUNCTION: u64 = 1 << 16;
const CONTEXT: u64 = 64;
/// The function with which the JVM generates the instruction at run time.
const JVM_EMITTER: &str = "_ZN9Assembler5cpuidEv";

/// Bytes to write at an offset of the file.
pub(crate) type Patch = (u64, Vec<u8>);

/// The instructions in a part of a file. Their addresses are their offsets.
fn decode(read: Reader<'_>, part: Range<u64>) -> Vec<Instruction> {
    let code = read(part.start, (part.end - part.start).min(LONGEST_FUNCTION + 2) as usize);
    Decoder::with_ip(64, &code, part.start, DecoderOptions::NONE).into_iter().collect()
}

fn ends_in_cpuid(code: &[Instruction]) -> bool {
    code.last().is_some_and(|last| last.code() == Code::Cpuid && last.len() == CPUID.len())
}

/// Whether these instructions, whose first few may be decoded wrongly, choose a leaf and then ask for it.
fn looks_like_a_query(code: &[Instruction]) -> bool {
    let is_ordinary = |it: &Instruction| !it.is_invalid() && !it.is_privileged();
    let sets_leaf = |it: &Instruction| {
        let is_assignment = matches!(it.mnemonic(), Mnemonic::Mov | Mnemonic::Lea)
            || it.mnemonic() == Mnemonic::Xor && it.op0_register() == it.op1_register();
        is_assignment && it.op0_kind() == OpKind::Register && matches!(it.op0_register(), Register::EAX | Register::RAX)
    };
    ends_in_cpuid(code) && code.iter().rev().take(8).all(is_ordinary) && code.iter().rev().take(5).any(sets_leaf)
}

/// Makes the JVM generate the replacement. Compilers load the two bytes as an immediate or from a constant.
fn in_jvm(elf: &Elf<'_>) -> Option<Patch> {
    decode(elf.read, elf.function_named(JVM_EMITTER)?).into_iter().find_map(|it| {
        let bytes = (elf.read)(it.ip(), it.len());
        if it.code() == Code::Movzx_r32_rm16 && it.is_ip_rel_memory_operand() && it.len() == 7 {
            // mov REGISTER, REPLACEMENT; nop
            let opcode = 0xb8 + it.op0_register().number() as u8;
            return Some((it.ip(), [&[opcode][..], &REPLACEMENT, &[0, 0, 0x66, 0x90]].concat()));
        }
        let value = it.try_immediate(1).ok().filter(|_| it.mnemonic() == Mnemonic::Mov)?.to_le_bytes();
        let at = bytes.iter().rposition(|&byte| byte == CPUID[1]).filter(|_| value[..2].contains(&CPUID[1]))?;
        Some((it.ip() + at as u64, vec![REPLACEMENT[1]]))
    })
}

/// The patches that make each `cpuid` of the file with this path fault.
pub(crate) fn patches(path: &str, read: Reader<'_>) -> Vec<Patch> {
    let Some(elf) = Elf::new(read) else { return Vec::new() };
    let (functions, mut found) = (elf.functions(), Vec::new());
    let is_instruction = |at: u64, code_starts: u64| {
        let function = functions.around(at).filter(|function| at - function.start <= LONGEST_FUNCTION);
        match function.map(|function| decode(read, function.start..at + 2)) {
            // The last one is invalid if it is cut off.
            Some(code) if !code.iter().rev().skip(1).any(Instruction::is_invalid) => ends_in_cpuid(&code),
            _ => looks_like_a_query(&decode(read, at.saturating_sub(CONTEXT).max(code_starts)..at + 2)),
        }
    };
    for code in elf.code() {
        for start in code.clone().step_by(CHUNK as usize) {
            let chunk = read(start, (code.end - start).min(CHUNK + 1) as usize);
            let occurrences = memchr::memmem::find_iter(&chunk, &CPUID).map(|at| start + at as u64);
            found.extend(occurrences.filter(|&at| is_instruction(at, code.start)).map(|at| (at, REPLACEMENT.to_vec())));
            if chunk.len() <= CHUNK as usize {
                break;
            }
        }
    }
    found.extend(path.ends_with("/libjvm.so").then(|| in_jvm(&elf)).flatten());
    found
}
