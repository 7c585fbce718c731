//! Reads the symbols of a shared library, and patches a copy of libstdc++ so that `std::random_device` calls
//! `getrandom`.
//!
//! That class otherwise executes `rdseed`, which cannot be intercepted. RocksDB makes its identifiers with it.

use std::collections::BTreeMap;
use std::ffi::CStr;
use std::fs::File;
use std::sync::{Mutex, PoisonError};

use super::{in_memory, path_of};
use crate::abi::{u32_at, u64_at};

/// `std::random_device::_M_getval()`, from which all of its numbers come.
const DRAWS: &[u8] = b"_ZNSt13random_device9_M_getvalEv";

/// What replaces it: four bytes from `getrandom`.
const ASKS_SYSTEM: &[&[u8]] = &[
    &[0x6a, 0x00],                   // push 0
    &[0x48, 0x89, 0xe7],             // mov rdi, rsp
    &[0xbe, 0x04, 0x00, 0x00, 0x00], // mov esi, 4
    &[0x31, 0xd2],                   // xor edx, edx
    &[0xb8, 0x3e, 0x01, 0x00, 0x00], // mov eax, 318
    &[0x0f, 0x05],                   // syscall
    &[0x58],                         // pop rax
    &[0xc3],                         // ret
];

/// A function that a library exports.
pub(crate) struct Function<'a> {
    pub(crate) name: &'a [u8],
    /// Where its code is in the library's file, and how many bytes it has.
    pub(crate) at: usize,
    length: usize,
}

/// The functions of a library in the format ELF; `None` if it is none.
pub(crate) fn functions(library: &[u8]) -> Option<Vec<Function<'_>>> {
    const NAMES: u64 = 5;
    const SYMBOLS: u64 = 6;
    const FUNCTION: u8 = 2;
    let header = library.get(..64).filter(|header| header.starts_with(b"\x7fELF\x02"))?;
    let all = library.get(u64_at(header, 32) as usize..)?.chunks_exact(56).take(u32_at(header, 56) as usize & 0xffff);
    let segments = |kind: u32| all.clone().filter(move |segment| u32_at(segment, 0) == kind);
    let loaded: Vec<[u64; 3]> =
        segments(libc::PT_LOAD).map(|segment| [8, 16, 32].map(|at| u64_at(segment, at))).collect();
    let in_file = |address: u64| {
        let [offset, start, _] = loaded.iter().find(|[_, start, length]| address.wrapping_sub(*start) < *length)?;
        Some(offset.checked_add(address.checked_sub(*start)?)? as usize)
    };
    let facts = library.get(u64_at(segments(libc::PT_DYNAMIC).next()?, 8) as usize..)?.chunks_exact(16);
    let table = |kind: u64| in_file(u64_at(facts.clone().find(|fact| u64_at(fact, 0) == kind)?, 8));
    let names = table(NAMES)?;
    let function = |symbol: &[u8]| {
        let name = CStr::from_bytes_until_nul(library.get(names + u32_at(symbol, 0) as usize..)?).ok()?.to_bytes();
        Some(Function { name, at: in_file(u64_at(symbol, 8))?, length: u64_at(symbol, 16) as usize })
    };
    // The names come after the symbols.
    let symbols = library.get(table(SYMBOLS)?..names)?.chunks_exact(24);
    Some(symbols.filter(|symbol| u64_at(symbol, 8) != 0 && symbol[4] & 0xf == FUNCTION).filter_map(function).collect())
}

/// The replacements so far, by the paths of the installed files. All machines read the same.
static REPLACEMENTS: Mutex<BTreeMap<String, Option<File>>> = Mutex::new(BTreeMap::new());

/// The path of a patched copy, if the installed file with this path and content needs one.
pub(crate) fn patched(path: &str, content: impl FnOnce() -> Option<Vec<u8>>) -> Option<String> {
    path.rsplit('/').next().filter(|name| name.starts_with("libstdc++.so.6"))?;
    let make = || replacement(content()?).map(|bytes| in_memory(&bytes, bytes.len() as u64));
    let mut known = REPLACEMENTS.lock().unwrap_or_else(PoisonError::into_inner);
    known.entry(path.to_owned()).or_insert_with(make).as_ref().map(path_of)
}

fn replacement(mut library: Vec<u8>) -> Option<Vec<u8>> {
    let code = ASKS_SYSTEM.concat();
    let at = functions(&library)?.iter().find(|it| it.name == DRAWS && it.length >= code.len())?.at;
    library.get_mut(at..)?.get_mut(..code.len())?.copy_from_slice(&code);
    Some(library)
}
