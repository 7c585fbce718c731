//! Reads the parts of an executable file that the supervisor needs: of ELF for 64-bit x86, or the first line of a
//! script. The file may be damaged in any way.

use std::ops::Range;

use crate::abi::{Errno, decode_path, u32_at, u64_at};

/// The largest table that is read.
const LARGEST_TABLE: u64 = 256 << 20;
/// `SHF_EXECINSTR`, and the types of a section with code and of the symbol table.
const EXECUTABLE: u64 = 4;
const PROGRAM_BITS: u32 = 1;
const SYMBOL_TABLE: u32 = 2;

/// How many bytes of a file decide how it is executed.
pub(crate) const HEAD: usize = 256;
/// How many scripts may be the interpreters of each other.
pub(crate) const MOST_SCRIPTS: usize = 5;

/// The interpreter in the first line of a script, and its argument if it has one.
pub(crate) fn script_interpreter(line: &[u8]) -> Result<Vec<String>, Errno> {
    let line = decode_path(line.split(|&byte| byte == b'\n' || byte == 0).next().unwrap_or_default());
    let words = line.trim_matches([' ', '\t']).splitn(2, [' ', '\t']).map(|word| word.trim_start_matches([' ', '\t']));
    Some(words.map(str::to_owned).collect::<Vec<_>>()).filter(|words| !words[0].is_empty()).ok_or(libc::ENOEXEC)
}

/// Gives a program another dynamic loader. The kernel reads its path from the file, while the program still has the old
/// one in its memory. The lengths that the program can see do not depend on the new path.
pub(crate) fn with_interpreter(mut program: Vec<u8>, loader: &[u8]) -> Vec<u8> {
    const ROOM: usize = 4096;
    let read = |offset: u64, most: usize| program.iter().skip(offset as usize).take(most).copied().collect();
    let header = Elf::new(&read).and_then(|elf| {
        let number = elf.segments.iter().position(|segment| segment.kind == libc::PT_INTERP)?;
        Some(u64_at(&elf.header, 32) as usize + 56 * number)
    });
    let (Some(header), end) = (header, program.len().next_multiple_of(ROOM)) else { return program };
    program.resize(end, 0);
    program.extend(loader);
    program.resize(end + ROOM, 0);
    for (field, value) in [(8, end), (32, ROOM)] {
        program[header + field..][..8].copy_from_slice(&(value as u64).to_le_bytes());
    }
    program
}

/// Returns up to this number of bytes from this offset of a file.
pub(crate) type Reader<'a> = &'a dyn Fn(u64, usize) -> Vec<u8>;

/// Whether a file with these first bytes is an ELF file for 64-bit x86.
pub(crate) fn is_native(head: &[u8]) -> bool {
    head.starts_with(b"\x7fELF\x02") && head.get(18) == Some(&62)
}

/// A segment or a section.
#[derive(Clone)]
struct Part {
    kind: u32,
    flags: u64,
    address: u64,
    offsets: Range<u64>,
    /// The section that has the names of a symbol table.
    link: u32,
}

pub(crate) struct Elf<'a> {
    pub(crate) read: Reader<'a>,
    header: Vec<u8>,
    segments: Vec<Part>,
}

fn span(start: u64, length: u64) -> Range<u64> {
    start..start.saturating_add(length)
}

impl<'a> Elf<'a> {
    pub(crate) fn new(read: Reader<'a>) -> Option<Self> {
        let header = Some(read(0, 64)).filter(|header| header.len() == 64 && is_native(header))?;
        let segment = |it: &[u8]| Part {
            kind: u32_at(it, 0),
            flags: u32_at(it, 4).into(),
            address: u64_at(it, 16),
            offsets: span(u64_at(it, 8), u64_at(it, 32)),
            link: 0,
        };
        let count = u32_at(&header, 56) as usize & 0xffff;
        let segments = read(u64_at(&header, 32), 56 * count).chunks_exact(56).map(segment).collect();
        Some(Self { read, header, segments })
    }

    fn sections(&self) -> Vec<Part> {
        let section = |it: &[u8]| Part {
            kind: u32_at(it, 4),
            flags: u64_at(it, 8),
            address: u64_at(it, 16),
            offsets: span(u64_at(it, 24), u64_at(it, 32)),
            link: u32_at(it, 40),
        };
        let count = u32_at(&self.header, 60) as usize & 0xffff;
        (self.read)(u64_at(&self.header, 40), 64 * count).chunks_exact(64).map(section).collect()
    }

    fn content(&self, part: &Part) -> Vec<u8> {
        (self.read)(part.offsets.start, (part.offsets.end - part.offsets.start).min(LARGEST_TABLE) as usize)
    }

    fn segments(&self, kind: u32) -> impl Iterator<Item = &Part> {
        self.segments.iter().filter(move |segment| segment.kind == kind)
    }

    /// Where the file has the byte that is loaded at this address.
    fn offset_of(&self, address: u64) -> Option<u64> {
        self.segments(libc::PT_LOAD).find_map(|it| {
            it.offsets.start.checked_add(address.checked_sub(it.address)?).filter(|at| it.offsets.contains(at))
        })
    }

    /// The path of its dynamic loader, if it has one.
    pub(crate) fn interpreter(&self) -> Option<Vec<u8>> {
        Some(self.content(self.segments(libc::PT_INTERP).next()?).into_iter().take_while(|&byte| byte != 0).collect())
    }

    /// Where the file has machine code. Sections tell it more exactly than segments, but may be stripped.
    pub(crate) fn code(&self) -> Vec<Range<u64>> {
        let mut parts = self.sections();
        parts.retain(|it| it.kind == PROGRAM_BITS && it.flags & EXECUTABLE != 0);
        if parts.is_empty() {
            parts.extend(self.segments(libc::PT_LOAD).filter(|it| it.flags & u64::from(libc::PF_X) != 0).cloned());
        }
        parts.into_iter().map(|part| part.offsets).collect()
    }

    /// Where the file has the function with this name, if its symbols are not stripped.
    pub(crate) fn function_named(&self, name: &str) -> Option<Range<u64>> {
        let sections = self.sections();
        let table = sections.iter().find(|it| it.kind == SYMBOL_TABLE)?;
        let (names, wanted) = (self.content(sections.get(table.link as usize)?), format!("{name}\0"));
        let is_it =
            |it: &&[u8]| names.get(u32_at(it, 0) as usize..).is_some_and(|it| it.starts_with(wanted.as_bytes()));
        let symbols = self.content(table);
        let symbol = symbols.chunks_exact(24).find(is_it)?;
        Some(span(self.offset_of(u64_at(symbol, 8))?, u64_at(symbol, 16)))
    }

    /// The index of the functions that have unwind information.
    pub(crate) fn functions(&self) -> Functions<'_> {
        /// The version of `.eh_frame_hdr`, and the encodings that all linkers use.
        const USUAL: [u8; 4] = [1, 0x1b, 0x03, 0x3b];
        let header = self.segments(libc::PT_GNU_EH_FRAME).next();
        let table = header.map(|it| self.content(it)).filter(|table| table.starts_with(&USUAL));
        Functions { elf: self, base: header.map_or(0, |it| it.address), table: table.unwrap_or_default() }
    }
}

pub(crate) struct Functions<'a> {
    elf: &'a Elf<'a>,
    base: u64,
    table: Vec<u8>,
}

impl Functions<'_> {
    /// Where the file has the function that this offset is in.
    pub(crate) fn around(&self, offset: u64) -> Option<Range<u64>> {
        let (entries, _) = self.table.get(12..)?.as_chunks::<8>();
        let field = |entry: &[u8], at| {
            self.elf.offset_of(self.base.wrapping_add_signed(u32_at(entry, at).cast_signed().into()))
        };
        let entry = &entries[entries.partition_point(|entry| field(entry, 0) <= Some(offset)).checked_sub(1)?];
        let description = Some((self.elf.read)(field(entry, 4)?, 16)).filter(|bytes| bytes.len() == 16)?;
        Some(span(field(entry, 0)?, u32_at(&description, 12).into())).filter(|function| function.contains(&offset))
    }
}
