//! Reads the symbols, the source lines and the unwind tables of an ELF file. The file may be damaged in any way.

use addr2line::gimli::{self, BaseAddresses, EhFrame, EhFrameHdr, EndianSlice, LittleEndian};
use addr2line::gimli::{UnwindContext, UnwindSection, UnwindTableRow};
use object::read::elf::ElfFile64;
use object::{Object, ObjectSection, ObjectSegment, ObjectSymbol, SymbolKind};

pub(crate) type Bytes<'a> = EndianSlice<'a, LittleEndian>;

/// A program or a library.
pub(crate) struct Module<'a> {
    elf: ElfFile64<'a, object::LittleEndian>,
    lines: Option<addr2line::Context<Bytes<'a>>>,
}

/// Compressed sections count as empty.
fn section_of<'a>(elf: &ElfFile64<'a, object::LittleEndian>, name: &str) -> Option<(u64, &'a [u8])> {
    let section = elf.section_by_name(name)?;
    let data = section.compressed_data().ok().filter(|data| data.format == object::CompressionFormat::None)?;
    Some((section.address(), data.data))
}

impl<'a> Module<'a> {
    pub(crate) fn parse(content: &'a [u8]) -> Option<Self> {
        let elf = ElfFile64::parse(content).ok()?;
        let load = |id: gimli::SectionId| {
            Ok::<_, ()>(Bytes::new(section_of(&elf, id.name()).map_or(&[], |(_, data)| data), LittleEndian))
        };
        let lines = gimli::Dwarf::load(load).ok().and_then(|dwarf| addr2line::Context::from_dwarf(dwarf).ok());
        Some(Self { elf, lines })
    }

    /// The address and the content of a section.
    fn section(&self, name: &str) -> Option<(u64, &'a [u8])> {
        section_of(&self.elf, name)
    }

    /// The address that the file gives to the byte at this offset.
    pub(crate) fn address_of(&self, offset: u64) -> Option<u64> {
        self.elf.segments().find_map(|segment| {
            let (start, length) = segment.file_range();
            offset.checked_sub(start).filter(|&inside| inside < length)?.checked_add(segment.address())
        })
    }

    /// How to find the caller of the instruction at an address, if the file says so.
    pub(crate) fn unwind_row<'c>(
        &self,
        address: u64,
        context: &'c mut UnwindContext<usize>,
    ) -> Option<&'c UnwindTableRow<usize>> {
        let (start, data) = self.section(".eh_frame")?;
        let (table, bases) = (EhFrame::new(data, LittleEndian), BaseAddresses::default().set_eh_frame(start));
        let indexed = self.section(".eh_frame_hdr").and_then(|(start, data)| {
            let bases = bases.clone().set_eh_frame_hdr(start);
            let index = EhFrameHdr::new(data, LittleEndian).parse(&bases, 8).ok()?;
            Some(index.table()?.fde_for_address(&table, &bases, address, EhFrame::cie_from_offset))
        });
        let entry = indexed.unwrap_or_else(|| table.fde_for_address(&bases, address, EhFrame::cie_from_offset)).ok()?;
        entry.unwind_info_for_address(&table, &bases, context, address).ok()
    }

    /// Whether it is a program that has its C library in it.
    fn is_static(&self) -> bool {
        let imports_nothing =
            self.elf.dynamic_symbols().all(|it| !it.is_undefined() || it.is_weak() || it.name() == Ok(""));
        self.elf.entry() != 0 && self.section(".interp").is_none() && imports_nothing
    }

    /// Where the code of a static glibc begins. The linker puts it after that of the program, and the function that the
    /// entry point calls is among the first.
    fn start_of_glibc(&self) -> Option<u64> {
        const CALL: u8 = 0xe8;
        const HLT: u8 = 0xf4;
        let (entry, (start, text)) = (self.elf.entry(), self.section(".text")?);
        let code = text.get(usize::try_from(entry.checked_sub(start)?).ok()?..)?;
        (entry..entry.saturating_add(64)).zip(code.windows(6)).find_map(|(at, code)| match *code {
            [CALL, a, b, c, d, HLT] => {
                Some(at.wrapping_add(5).wrapping_add_signed(i32::from_le_bytes([a, b, c, d]).into()))
            }
            _ => None,
        })
    }

    /// Whether an address is in a C library that is linked into this program. That works without symbols: glibc is
    /// recognized by its position, and musl by its lack of unwind tables. Go has none either.
    pub(crate) fn is_in_static_libc(&self, address: u64) -> bool {
        let lacks_table = || self.unwind_row(address, &mut UnwindContext::new()).is_none();
        let is_go = || [".gopclntab", ".go.buildinfo"].iter().any(|name| self.section(name).is_some());
        self.is_static() && self.start_of_glibc().map_or_else(|| !is_go() && lacks_table(), |start| address >= start)
    }

    /// Whether an address is in the rarely used code of a program with a static glibc, where the two are mixed.
    pub(crate) fn may_be_cold_libc(&self, address: u64) -> bool {
        address < self.elf.entry() && self.is_static() && self.start_of_glibc().is_some()
    }

    fn symbol_at(&self, address: u64) -> Option<String> {
        let all = self.elf.symbols().chain(self.elf.dynamic_symbols());
        let around = all.filter(|it| it.kind() == SymbolKind::Text && address.wrapping_sub(it.address()) < it.size());
        // Of several names, the public one is the shortest.
        let name = around.filter_map(|symbol| symbol.name().ok()).min_by_key(|name| name.len())?;
        Some(addr2line::demangle_auto(name.into(), None).into_owned())
    }

    /// The function at an address with its source line, as far as they are known, and then those that it is inlined in.
    pub(crate) fn functions_at(&self, address: u64) -> Vec<(Option<String>, Option<String>)> {
        let mut found = Vec::new();
        if let Some(mut frames) = self.lines.as_ref().and_then(|it| it.find_frames(address).skip_all_loads().ok()) {
            while let Ok(Some(frame)) = frames.next() {
                let name = frame.function.and_then(|function| Some(function.demangle().ok()?.into_owned()));
                let line = frame.location.and_then(|it| Some(format!("{}:{}", it.file?.rsplit('/').next()?, it.line?)));
                found.push((name.or_else(|| self.symbol_at(address)), line));
            }
        }
        if found.is_empty() { vec![(self.symbol_at(address), None)] } else { found }
    }
}
