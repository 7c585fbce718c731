//! Builds the vDSO that guests get in place of the host's: an ELF library whose functions are the
//! [clocks](crate::clock).

use crate::abi::{u32s, u64s};

/// How many bytes it has at most.
pub(crate) const SIZE: usize = 1024;
/// Where its tables are.
const DYNAMIC: u64 = 176;
const HASH: u64 = 304;
const VERSIONS: u64 = 352;
const DEFINITIONS: u64 = 368;
const SYMBOLS: u64 = 432;
const NAMES: u64 = 640;
/// The name of the library and the version of its functions, each with its ELF hash.
const DEFINED: [(&str, u32); 2] = [("linux-vdso.so.1", 0x0dee_bfa1), ("LINUX_2.6", 0x03ae_75f6)];

/// The library. Each function has a name, and its distance from the start of the library.
pub(crate) fn image(functions: &[(&str, u64); 4]) -> Vec<u8> {
    let mut names = vec![0];
    let mut name = |text: &str| {
        names.extend(text.bytes().chain([0]));
        (names.len() - text.len() - 1) as u32
    };
    let [library, version] = DEFINED.map(|(text, hash)| (name(text), hash));
    // The version, flags, index and count; the hash; the distances to its name and to the next one; its name.
    let definitions =
        u32s(&[0x1_0001, 0x1_0001, library.1, 20, 28, library.0, 0, 1, 0x1_0002, version.1, 20, 0, version.0, 0]);
    // A global function in section 1.
    let symbol = |&(text, at): &(&str, u64)| u64s(&[u64::from(name(text)) | 0x12 << 32 | 1 << 48, at, 0]);
    let symbols: Vec<u8> = [0; 24].into_iter().chain(functions.iter().flat_map(symbol)).collect();
    let tags = [(4, HASH), (5, NAMES), (6, SYMBOLS), (10, names.len() as u64), (14, library.0.into())];
    let tags = tags.into_iter().chain([(0x6fff_fff0, VERSIONS), (0x6fff_fffc, DEFINITIONS)]);
    // A shared object for x86-64 with two segments: the whole page, readable and executable, and the dynamic table.
    let header = [0x0001_0102_464c_457f, 0, 0x1_003e_0003, 0, 64, 0, 0x0038_0040 << 32, 2 | 64 << 16];
    let segments = [1 | 5 << 32, 0, 0, 0, 4096, 4096, 4096, 2 | 4 << 32, DYNAMIC, DYNAMIC, DYNAMIC, 128, 128, 8];
    let mut image = u64s(&[&header[..], &segments].concat());
    for (at, table) in [
        (DYNAMIC, u64s(&tags.flat_map(<[u64; 2]>::from).collect::<Vec<_>>())),
        // One bucket, whose chain has all symbols.
        (HASH, u32s(&[1, 5, 1, 0, 2, 3, 4, 0])),
        (VERSIONS, [0_u16, 2, 2, 2, 2].map(u16::to_le_bytes).concat()),
        (DEFINITIONS, definitions),
        (SYMBOLS, symbols),
        (NAMES, names),
    ] {
        image.resize(at as usize, 0);
        image.extend(table);
    }
    image
}
