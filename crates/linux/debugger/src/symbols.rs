//! Reads the symbols, the source lines and the unwind tables of an ELF file. The file may be damaged in any way.

use addr2line::gimli::{self, EndianSlice, LittleEndian};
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
    pub(crate) fn section(&self, name: &str) -> Option<(u64, &'a [u8])> {
        section_of(&self.elf, name)
    }

    /// The address that the file gives to the byte at this offset.
    pub(crate) fn address_of(&self, offset: u64) -> Option<u64> {
        self.elf.segments().find_map(|segment| {
            let (start, length) = segment.file_range();
            offset.checked_sub(start).filter(|&inside| inside < length)?.checked_add(segment.address())
        })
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
