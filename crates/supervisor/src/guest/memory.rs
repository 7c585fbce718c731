//! Creates memfd files, and reads the memory mappings of a guest.

use std::fs::{self, File};
use std::io::Error;
use std::ops::Range;
use std::os::fd::{AsRawFd, FromRawFd};
use std::os::unix::fs::FileExt;

use libc::pid_t;

/// A file in the memory of the real kernel: these bytes, and zeros up to its length.
pub(crate) fn in_memory(bytes: &[u8], length: u64) -> File {
    // SAFETY: the name ends with a zero, and the descriptor is new.
    let content = unsafe {
        let fd = libc::memfd_create(c"file".as_ptr(), libc::MFD_CLOEXEC);
        assert!(fd >= 0, "the data of a file: {}", Error::last_os_error());
        File::from_raw_fd(fd)
    };
    content.write_all_at(bytes, 0).and_then(|()| content.set_len(length)).expect("there is memory for the file");
    content
}

/// The path by which guests open it.
pub(crate) fn path_of(content: &File) -> String {
    format!("/proc/{}/fd/{}", std::process::id(), content.as_raw_fd())
}

/// The parts of it that were ever touched. Programs map much more than they use.
pub(crate) fn touched(content: &File) -> impl Iterator<Item = Range<u64>> {
    // SAFETY: plain values. Nothing uses the position of this descriptor.
    let seek = |from: u64, what| u64::try_from(unsafe { libc::lseek(content.as_raw_fd(), from as i64, what) }).ok();
    let next = move |from: u64| {
        let start = seek(from, libc::SEEK_DATA)?;
        Some(start..seek(start, libc::SEEK_HOLE)?)
    };
    std::iter::successors(next(0), move |part| next(part.end))
}

/// A part of the memory of a process.
#[derive(Clone, Debug)]
pub(crate) struct Mapping {
    pub(crate) addresses: Range<u64>,
    /// As `r-xp`: the last letter tells private from shared.
    pub(crate) rights: String,
    /// Where in its file it begins.
    pub(crate) offset: u64,
    pub(crate) inode: u64,
    pub(crate) path: String,
}

impl Mapping {
    /// From a line of `/proc/*/maps`.
    pub(crate) fn parse(line: &str) -> Option<Self> {
        let mut fields = line.split_ascii_whitespace();
        let [range, rights, offset, _, inode, path] = [(); 6].map(|()| fields.next().unwrap_or_default());
        let (number, (start, end)) = (|text| u64::from_str_radix(text, 16).ok(), range.split_once('-')?);
        Some(Self {
            addresses: number(start)?..number(end)?,
            rights: rights.to_owned(),
            offset: number(offset)?,
            inode: inode.parse().ok()?,
            path: path.to_owned(),
        })
    }

    pub(crate) fn is_shared(&self) -> bool {
        self.rights.ends_with('s')
    }

    /// Whether its file is in the memory of the real kernel, not installed.
    pub(crate) fn is_in_memory(&self) -> bool {
        self.path.starts_with("/memfd:") || self.is_shared() && (self.path == "/dev/zero" || self.path.starts_with('['))
    }
}

/// All that a process has mapped.
pub(crate) fn mappings(process: pid_t) -> Vec<Mapping> {
    let text = fs::read_to_string(format!("/proc/{process}/maps")).unwrap_or_default();
    text.lines().filter_map(Mapping::parse).collect()
}
