//! Writes the core file of a stopped process in the ELF format of Linux, as gdb reads it.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

use libc::user_regs_struct;
use seedstorm_supervisor::{Inferior, InferiorThread, Mapping};

const PAGE: u64 = 4096;
/// The sizes of the file's header and of a program header.
const HEADER: u64 = 64;
const PROGRAM_HEADER: u64 = 56;
/// The number of segments that the header can count, besides that of the notes.
const MOST_SEGMENTS: usize = 0xfff0;

const NT_PRSTATUS: u32 = 1;
const NT_FPREGSET: u32 = 2;
const NT_PRPSINFO: u32 = 3;
const NT_AUXV: u32 = 6;
const NT_FILE: u32 = 0x4649_4c45;

fn words(words: &[u64]) -> Vec<u8> {
    words.iter().flat_map(|word| word.to_le_bytes()).collect()
}

fn note(kind: u32, content: &[u8]) -> Vec<u8> {
    let mut note =
        [&[5, content.len() as u32, kind].map(u32::to_le_bytes).concat()[..], b"CORE\0\0\0\0", content].concat();
    note.resize(note.len().next_multiple_of(4), 0);
    note
}

/// An `elf_prstatus`.
fn status(thread: u32, signal: i32, r: &user_regs_struct) -> Vec<u8> {
    let mut status = vec![0; 112];
    status[..4].copy_from_slice(&signal.to_le_bytes());
    status[12..16].copy_from_slice(&signal.to_le_bytes());
    status[32..36].copy_from_slice(&thread.to_le_bytes());
    status.extend(words(&[
        r.r15, r.r14, r.r13, r.r12, r.rbp, r.rbx, r.r11, r.r10, r.r9, r.r8, r.rax, r.rcx, r.rdx, r.rsi,
    ]));
    status.extend(words(&[
        r.rdi, r.orig_rax, r.rip, r.cs, r.eflags, r.rsp, r.ss, r.fs_base, r.gs_base, r.ds, r.es, r.fs, r.gs, 1,
    ]));
    status
}

/// An `elf_prpsinfo`.
fn process_info(process: &Inferior) -> Vec<u8> {
    let mut info = vec![0; 136];
    info[24..28].copy_from_slice(&process.id().to_le_bytes());
    for (at, room, text) in [(40, 15, process.name()), (56, 79, process.executable())] {
        info[at..].iter_mut().zip(text.bytes().take(room)).for_each(|(to, byte)| *to = byte);
    }
    info
}

fn mapped_files(process: &Inferior, mappings: &[Mapping]) -> Vec<u8> {
    let files: Vec<(&Mapping, String)> =
        mappings.iter().filter_map(|it| Some((it, process.host_path_of(it)?))).collect();
    let mut note = words(&[files.len() as u64, PAGE]);
    note.extend(files.iter().flat_map(|(it, _)| words(&[it.addresses.start, it.addresses.end, it.offset / PAGE])));
    note.extend(files.iter().flat_map(|(_, path)| path.bytes().chain([0])));
    note
}

/// The thread that has crashed comes first.
fn notes(process: &Inferior, mappings: &[Mapping], (crashed, signal): (u32, i32)) -> Vec<u8> {
    let mut threads: Vec<&InferiorThread> = process.threads().iter().collect();
    threads.sort_by_key(|thread| thread.id != crashed);
    let of_process = [
        note(NT_PRPSINFO, &process_info(process)),
        note(NT_AUXV, process.auxiliary_vector()),
        note(NT_FILE, &mapped_files(process, mappings)),
    ];
    let of_threads = threads.into_iter().flat_map(|thread| {
        let vectors = thread.vector_registers();
        let status = status(thread.id, signal, &process.registers(thread));
        [note(NT_PRSTATUS, &status), note(NT_FPREGSET, &vectors[..vectors.len().min(512)])]
    });
    of_process.into_iter().chain(of_threads).flatten().collect()
}

/// Whether the core file has the content of a mapping. gdb finds that of a read-only file in the file.
fn is_dumped(process: &Inferior, mapping: &Mapping) -> bool {
    let is_code = mapping.rights.starts_with("r-x") && process.host_path_of(mapping).is_some();
    // The shadow memory of a sanitizer has terabytes, more than a file may have.
    let is_huge = mapping.addresses.end - mapping.addresses.start >= 1 << 40;
    mapping.rights.starts_with('r') && !is_code && !is_huge
}

/// Writes the core of a process whose thread gets a signal. Pages of zeros take no room.
///
/// # Errors
/// The file cannot be written.
pub fn write_core(process: &Inferior, (thread, signal): (u32, i32), file: &File) -> io::Result<()> {
    let mut mappings = process.mappings();
    mappings.retain(|mapping| mapping.rights.starts_with('r'));
    mappings.truncate(MOST_SEGMENTS);
    let (notes, segments) = (notes(process, &mappings, (thread, signal)), mappings.len() as u64 + 1);
    let notes_at = HEADER + segments * PROGRAM_HEADER;
    // A core file for x86-64, and the place, the size and the number of its program headers.
    let mut head = [&b"\x7fELF\x02\x01\x01"[..], &[0; 9], &[4, 0, 62, 0, 1, 0, 0, 0], &words(&[0, HEADER, 0])].concat();
    head.extend([0, 0, HEADER, PROGRAM_HEADER, segments, 0, 0, 0].into_iter().flat_map(|it| (it as u16).to_le_bytes()));
    head.extend(words(&[libc::PT_NOTE.into(), notes_at, 0, 0, notes.len() as u64, 0, 4]));
    let mut end = (notes_at + notes.len() as u64).next_multiple_of(PAGE);
    for mapping in &mappings {
        let (start, length) = (mapping.addresses.start, mapping.addresses.end - mapping.addresses.start);
        let flags: u64 = mapping.rights.chars().zip([4, 2, 1]).filter(|&(right, _)| right != '-').map(|it| it.1).sum();
        let stored = if is_dumped(process, mapping) { length } else { 0 };
        head.extend(words(&[u64::from(libc::PT_LOAD) | flags << 32, end, start, 0, stored, length, PAGE]));
        let is_sparse = mapping.inode == 0 || stored > 64 << 20;
        let all = || (start..start + stored).step_by(PAGE as usize).collect();
        for address in if is_sparse { process.touched_pages(start..start + stored) } else { all() } {
            let mut page = [0; PAGE as usize];
            if process.read(address, &mut page) > 0 && page != [0; PAGE as usize] {
                file.write_all_at(&page, end + address - start)?;
            }
        }
        end += stored;
    }
    file.write_all_at(&[head, notes].concat(), 0)?;
    file.set_len(end)
}
