//! The files through which programs report assertions, at the paths where the SDKs of Antithesis look for them: a
//! shared library, a file for lines of JSON, and commands that stop the faults for a while.

use std::fs::File;
use std::path::PathBuf;
use std::sync::OnceLock;

use crate::abi::{u32s, u64s};
use crate::guest::{in_memory, path_of};

/// The directory of [`OUTPUT`] and of the commands.
pub const DIRECTORY: &str = "/run/antithesis";
/// Each line that a program writes to this file is a [report](crate::Observer::report). It is not on the disk, so
/// neither a truncation nor a power failure loses a line.
pub const OUTPUT: &str = "/run/antithesis/sdk.jsonl";
/// A command whose argument is a number of seconds without faults.
pub const STOP_FAULTS: &str = "/run/antithesis/stop_faults";
/// A command that stops the faults with `--pause`, until it is called with `--unpause`.
pub const FAULT_CONTROL: &str = "/run/antithesis/fault_control";
const LIBRARY: &str = "/usr/lib/libvoidstar.so";

/// The system call with which the library passes on a report. Its arguments are the address and the length,
/// or the number of an edge and [`EDGE`].
pub(crate) const REPORT_CALL: i64 = 0x5eed;
pub(crate) const EDGE: u64 = u64::MAX;
/// How many bytes of a report are kept.
pub(crate) const LONGEST_REPORT: usize = 16 << 20;

/// `mov eax, REPORT_CALL; syscall; ret`
const REPORT: &[u8] = &[0xb8, 0xed, 0x5e, 0, 0, 0x0f, 0x05, 0xc3];
/// `push rax; mov rdi, rsp; mov esi, 8; xor edx, edx; mov eax, SYS_getrandom; syscall; pop rax; ret`
const RANDOM: &[u8] =
    &[0x50, 0x48, 0x89, 0xe7, 0xbe, 8, 0, 0, 0, 0x31, 0xd2, 0xb8, 0x3e, 1, 0, 0, 0x0f, 0x05, 0x58, 0xc3];
/// `xor eax, eax; ret`
const NOTHING: &[u8] = &[0x31, 0xc0, 0xc3];

/// Reports an edge if its bit in the table behind the code was not set. The table's address holds only at the start of
/// the code. `and edi, 0x7fffff; lea rax, [rip + 0xff3]; mov ecx, edi; shr ecx, 5; mov edx, [rax + 4 * rcx];
/// bts edx, edi; jc done; mov [rax + 4 * rcx], edx; or rsi, -1; mov eax, REPORT_CALL; syscall; done: xor eax, eax; ret`
#[rustfmt::skip]
const COVERAGE: &[u8] = &[
    0x81, 0xe7, 0xff, 0xff, 0x7f, 0, 0x48, 0x8d, 0x05, 0xf3, 0x0f, 0, 0, 0x89, 0xf9, 0xc1, 0xe9, 5, 0x8b, 0x14, 0x88,
    0x0f, 0xab, 0xfa, 0x72, 14, 0x89, 0x14, 0x88, 0x48, 0x83, 0xce, 0xff, 0xb8, 0xed, 0x5e, 0, 0, 0x0f, 0x05,
    0x31, 0xc0, 0xc3,
];
const TABLE_BYTES: u64 = 1 << 20;

/// The same for the address of a guard, as the n-th function after that one. `shr rdi, 2; jmp COVERAGE`
const fn guard(nth: u8) -> [u8; 6] {
    [0x48, 0xc1, 0xef, 2, 0xeb, 0_u8.wrapping_sub(COVERAGE.len() as u8 + 6 * nth)]
}

/// The functions of the library.
const FUNCTIONS: [(&str, &[u8]); 9] = [
    ("notify_coverage", COVERAGE),
    ("__sanitizer_cov_trace_pc_guard", &guard(1)),
    ("__sanitizer_cov_trace_pc_guard_internal", &guard(2)),
    ("fuzz_json_data", REPORT),
    ("fuzz_get_random", RANDOM),
    ("fuzz_flush", NOTHING),
    ("fuzz_set_source_name", NOTHING),
    ("init_coverage_module", NOTHING),
    ("__sanitizer_cov_trace_pc_guard_init", NOTHING),
];

/// An ELF library with two pages: its tables, which older loaders write to, and its code. The table of edges follows.
fn library() -> Vec<u8> {
    const DYNAMIC: u64 = 0x160;
    const HASH: u64 = 0x200;
    const SYMBOLS: u64 = 0x300;
    const NAMES: u64 = 0x600;
    const CODE: u64 = 0x1000;
    let (mut names, mut symbols, mut code) = (b"\0libvoidstar.so\0".to_vec(), vec![0; 24], Vec::new());
    for (name, body) in FUNCTIONS {
        // A global function in section 1.
        symbols.extend(u64s(&[names.len() as u64 | 0x12 << 32 | 1 << 48, CODE + code.len() as u64, body.len() as u64]));
        names.extend(name.bytes().chain([0]));
        code.extend(body);
    }
    let count = FUNCTIONS.len() as u32 + 1;
    // One bucket, whose chain has all symbols.
    let hash: Vec<u32> = [1, count, 1, 0].into_iter().chain(2..count).chain([0]).collect();
    let header = [0x0001_0102_464c_457f, 0, 0x1_003e_0003, 0, 64, 0, 0x0038_0040 << 32, 5 | 64 << 16];
    let segment = |kind: u32, rights: u64, at: u64, size: u64, alignment: u64| {
        [u64::from(kind) | rights << 32, at, at, at, size, size, alignment]
    };
    let segments = [
        segment(libc::PT_LOAD, 6, 0, CODE, CODE),
        segment(libc::PT_LOAD, 5, CODE, code.len() as u64, CODE),
        [u64::from(libc::PT_LOAD) | 6 << 32, 0, 2 * CODE, 2 * CODE, 0, TABLE_BYTES, CODE],
        segment(libc::PT_DYNAMIC, 6, DYNAMIC, HASH - DYNAMIC, 8),
        segment(libc::PT_GNU_STACK, 6, 0, 0, 16),
    ];
    // `DT_HASH`, `DT_STRTAB`, `DT_SYMTAB`, `DT_STRSZ`, `DT_SYMENT` and `DT_SONAME`.
    let tags = [4, HASH, 5, NAMES, 6, SYMBOLS, 10, names.len() as u64, 11, 24, 14, 1];
    let mut image = u64s(&[&header[..], &segments.concat()].concat());
    for (at, table) in [(DYNAMIC, u64s(&tags)), (HASH, u32s(&hash)), (SYMBOLS, symbols), (NAMES, names), (CODE, code)] {
        image.resize(at as usize, 0);
        image.extend(table);
    }
    image
}

fn stop_faults() -> Vec<u8> {
    format!("#!/bin/sh\nprintf '{{\"seedstorm\": {{\"stop_faults\": \"%ss\"}}}}\\n' \"$1\" >>{OUTPUT}\n").into_bytes()
}

fn fault_control() -> Vec<u8> {
    format!(
        r#"#!/bin/sh
case $1 in
    --pause) is_paused=true ;;
    --unpause) is_paused=false ;;
    *) echo "usage: $0 --pause | --unpause" >&2; exit 2 ;;
esac
printf '{{"seedstorm": {{"pause_faults": %s}}}}\n' $is_paused >>{OUTPUT}
"#
    )
    .into_bytes()
}

/// If a guest's path is that of the library or of a command: where the host has it, and its length.
pub(crate) fn file(path: &str) -> Option<(PathBuf, u64)> {
    static FILES: [OnceLock<(File, u64)>; 3] = [const { OnceLock::new() }; 3];
    let (file, content): (_, fn() -> Vec<u8>) = match path {
        LIBRARY => (&FILES[0], library),
        STOP_FAULTS => (&FILES[1], stop_faults),
        FAULT_CONTROL => (&FILES[2], fault_control),
        _ => return None,
    };
    if file.get().is_none() {
        let content = content();
        let length = content.len() as u64;
        // Another thread may have made the same file meanwhile.
        let _ = file.set((in_memory(&content, length).ok()?, length));
    }
    file.get().map(|(file, length)| (path_of(file).into(), *length))
}
