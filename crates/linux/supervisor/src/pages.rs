//! Memory that the supervisor shares with all programs of a machine, at the same addresses in each.

use std::fs::File;
use std::ops::Range;
use std::os::fd::AsRawFd;
use std::os::unix::fs::MetadataExt;
use std::ptr;

use libc::c_long;

use crate::abi::{Errno, encode_path};
pub(crate) use crate::layout::PLACE;
use crate::layout::{CEILING, LARGE, LOADER};
use crate::{guest, host, vdso};

pub(crate) const PAGE: usize = 4096;

/// Where each part begins. The clock has the first page; programs can write up to the code.
pub(crate) const BUFFER: usize = PAGE;
pub(crate) const VDSO: usize = 64 * PAGE;
pub(crate) const CLOCK_CODE: usize = VDSO + vdso::SIZE;
pub(crate) const BUFFER_CODE: usize = VDSO + 2048;
pub(crate) const REMOTE_CODE: usize = VDSO + 3072;
pub(crate) const BATCH_CODE: usize = VDSO + 3584;
pub(crate) const ENTRIES: usize = VDSO + PAGE;
const END: usize = ENTRIES + PAGE;

/// Where the page of entries is in guests, so that a short jump reaches it: below programs with fixed addresses, below
/// the loader and the other programs, below large libraries, and above small ones.
pub(crate) const NEAR: [u64; 4] = [0x18_0000, LOADER - (1 << 20), LARGE.start - (2 << 20), CEILING - PAGE as u64];

/// Where the supervisor puts the arguments of calls that it injects, and how many bytes fit there.
pub(crate) const SCRATCH: u64 = PLACE + 64;
pub(crate) const SCRATCH_BYTES: usize = PAGE - 64;

pub(crate) struct Pages {
    start: *mut u8,
    file: File,
}

impl Pages {
    pub(crate) fn new() -> Result<Self, String> {
        let file = guest::in_memory(&[], END as u64)?;
        let access = libc::PROT_READ | libc::PROT_WRITE;
        // SAFETY: the file is as long as its mapping.
        let start = unsafe { libc::mmap(ptr::null_mut(), END, access, libc::MAP_SHARED, file.as_raw_fd(), 0) };
        if start == libc::MAP_FAILED {
            return Err(host::limit_reached(libc::ENOMEM));
        }
        Ok(Self { start: start.cast(), file })
    }

    /// New pages with the same time and the same code.
    pub(crate) fn copy(&self) -> Result<Self, String> {
        let copy = Self::new()?;
        for part in [0..BUFFER, VDSO..END] {
            copy.write(part.start, &self.read(part.start, part.len()));
        }
        Ok(copy)
    }

    /// Where some bytes are in this process.
    pub(crate) fn at(&self, offset: usize, length: usize) -> *mut u8 {
        assert!(offset + length <= END, "the bytes are in the pages");
        self.start.wrapping_add(offset)
    }

    pub(crate) fn read(&self, offset: usize, length: usize) -> Vec<u8> {
        // SAFETY: the pages stay mapped, and guests write to them only while the supervisor waits.
        unsafe { std::slice::from_raw_parts(self.at(offset, length), length) }.to_vec()
    }

    pub(crate) fn write(&self, offset: usize, bytes: &[u8]) {
        // SAFETY: as above.
        unsafe { ptr::copy_nonoverlapping(bytes.as_ptr(), self.at(offset, bytes.len()), bytes.len()) };
    }

    pub(crate) fn word(&self, offset: usize) -> u64 {
        // SAFETY: as above.
        unsafe { self.at(offset, 8).cast::<u64>().read_unaligned() }
    }

    pub(crate) fn set_word(&self, offset: usize, word: u64) {
        self.write(offset, &word.to_le_bytes());
    }

    /// Puts a path where all guests can read it, and returns its address.
    pub(crate) fn scratch_path(&self, path: &str) -> Result<u64, Errno> {
        let bytes = [&encode_path(path)[..], &[0]].concat();
        if bytes.len() > SCRATCH_BYTES {
            return Err(libc::ENAMETOOLONG);
        }
        self.write((SCRATCH - PLACE) as usize, &bytes);
        Ok(SCRATCH)
    }

    /// Whether this address of a guest is in the pages.
    pub(crate) fn contain(address: u64) -> bool {
        let is_near = NEAR.iter().any(|near| address.wrapping_sub(*near) < PAGE as u64);
        is_near || address.wrapping_sub(PLACE) < ENTRIES as u64
    }

    /// The number by which the real kernel knows them.
    pub(crate) fn inode(&self) -> u64 {
        self.file.metadata().map_or(0, |status| status.ino())
    }

    /// The path by which guests open them.
    pub(crate) fn path(&self) -> String {
        guest::path_of(&self.file)
    }

    /// The arguments of `mmap` for the data and the code, in a guest that has opened the pages as `file`.
    pub(crate) fn main_mappings(file: u64) -> [[u64; 6]; 2] {
        [
            mapping(file, PLACE, 0..VDSO, libc::PROT_WRITE),
            mapping(file, PLACE + VDSO as u64, VDSO..ENTRIES, libc::PROT_EXEC),
        ]
    }

    /// The arguments of `mmap` for each address of the page of entries.
    pub(crate) fn entry_mappings(file: u64) -> [[u64; 6]; NEAR.len()] {
        NEAR.map(|near| mapping(file, near, ENTRIES..END, libc::PROT_EXEC))
    }

    /// Gives the pages to a guest, which makes the system calls of `call`. It has their path at the address `path`.
    pub(crate) fn map(path: u64, mut call: impl FnMut(c_long, [u64; 6]) -> i64) -> bool {
        let file = call(libc::SYS_openat, [libc::AT_FDCWD as u64, path, libc::O_RDWR as u64, 0, 0, 0]) as u64;
        let mut parts = Self::main_mappings(file).into_iter().chain(Self::entry_mappings(file));
        let is_mapped = parts.all(|arguments| call(libc::SYS_mmap, arguments) == arguments[0] as i64);
        call(libc::SYS_close, [file, 0, 0, 0, 0, 0]);
        is_mapped
    }
}

fn mapping(file: u64, address: u64, part: Range<usize>, access: i32) -> [u64; 6] {
    let flags = libc::MAP_SHARED | libc::MAP_FIXED;
    [address, part.len() as u64, (libc::PROT_READ | access) as u64, flags as u64, file, part.start as u64]
}

impl Drop for Pages {
    fn drop(&mut self) {
        // SAFETY: the pages were mapped by `new`, and nothing refers to them any more.
        unsafe { libc::munmap(self.start.cast(), END) };
    }
}

/// The bytes between two labels of this program.
///
/// # Safety
/// Both are in one piece of constant data, in this order.
pub(crate) unsafe fn between(start: *const u8, end: *const u8) -> &'static [u8] {
    // SAFETY: the caller says so.
    unsafe { std::slice::from_raw_parts(start, end as usize - start as usize) }
}
