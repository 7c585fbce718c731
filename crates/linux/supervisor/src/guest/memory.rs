//! Creates memfd files, and reads the memory mappings of a guest.

use std::fs::{self, File};
use std::io::Error;
use std::ops::Range;
use std::os::fd::{AsRawFd, FromRawFd};
use std::os::unix::fs::FileExt;
use std::sync::OnceLock;

use libc::pid_t;

use crate::abi::decode_path;
use crate::host;
use crate::layout::CEILING;

/// A file in the memory of the real kernel: these bytes, and zeros up to its length.
pub(crate) fn in_memory(bytes: &[u8], length: u64) -> Result<File, String> {
    // SAFETY: the name ends with a zero.
    let fd = unsafe { libc::memfd_create(c"file".as_ptr(), libc::MFD_CLOEXEC) };
    if fd < 0 {
        return Err(host::limit_reached(Error::last_os_error().raw_os_error().unwrap_or_default()));
    }
    // SAFETY: the descriptor is new.
    let content = unsafe { File::from_raw_fd(fd) };
    if !host::may_keep(fd) {
        return Err(host::limit_reached(libc::EMFILE));
    }
    let filled = content.write_all_at(bytes, 0).and_then(|()| content.set_len(length));
    filled.map(|()| content).map_err(|error| host::limit_reached(error.raw_os_error().unwrap_or_default()))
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

/// A memfd that the supervisor has mapped, to read what guests store in it.
pub(crate) struct Window {
    start: *mut libc::c_void,
    length: usize,
}

impl Window {
    /// Maps a memfd that has this length, which is not 0.
    pub(crate) fn new(content: &File, length: usize) -> Result<Self, String> {
        // SAFETY: a new mapping, at an address that the kernel chooses.
        let start = unsafe {
            libc::mmap(std::ptr::null_mut(), length, libc::PROT_READ, libc::MAP_SHARED, content.as_raw_fd(), 0)
        };
        if start == libc::MAP_FAILED { Err(host::limit_reached(libc::ENOMEM)) } else { Ok(Self { start, length }) }
    }

    /// Its bytes. The memfd must not have become shorter.
    pub(crate) fn bytes(&self) -> &[u8] {
        // SAFETY: they stay mapped, and guests write to them only while the supervisor waits.
        unsafe { std::slice::from_raw_parts(self.start.cast(), self.length) }
    }
}

impl Drop for Window {
    fn drop(&mut self) {
        // SAFETY: `new` has mapped it, and nothing refers to it any more.
        unsafe { libc::munmap(self.start, self.length) };
    }
}

/// A part of the memory of a process.
#[derive(Clone, Debug)]
pub struct Mapping {
    /// Where it is.
    pub addresses: Range<u64>,
    /// As `r-xp`: the last letter tells private from shared.
    pub rights: String,
    /// Where in its file it begins.
    pub offset: u64,
    /// The inode of its file, or 0.
    pub inode: u64,
    /// The path of its file, or a name such as `[stack]`.
    pub path: String,
}

impl Mapping {
    /// From a line of `/proc/*/maps`.
    pub(crate) fn parse(line: &str) -> Option<Self> {
        let mut fields = line.splitn(6, ' ');
        let [range, rights, offset, _, inode, path] = [(); 6].map(|()| fields.next().unwrap_or_default());
        let (number, (start, end)) = (|text| u64::from_str_radix(text, 16).ok(), range.split_once('-')?);
        Some(Self {
            addresses: number(start)?..number(end)?,
            rights: rights.to_owned(),
            offset: number(offset)?,
            inode: inode.parse().ok()?,
            path: path.trim_start().trim_end_matches(" (deleted)").to_owned(),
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

/// All that a process has mapped, without the addresses that the [layout](crate::layout) reserves.
pub(crate) fn mappings(process: pid_t) -> Vec<Mapping> {
    let is_reserved = |it: &Mapping| it.addresses.start >= CEILING && it.rights == "---p" && it.inode == 0;
    maps(process).lines().filter_map(Mapping::parse).filter(|it| !is_reserved(it)).collect()
}

/// Those of its mappings that are of a `memfd`.
pub(crate) fn mapped_memfds(process: pid_t) -> Vec<Mapping> {
    let text = maps(process);
    let lines = text.lines().filter(|line| line.ends_with(" (deleted)"));
    lines.filter_map(Mapping::parse).filter(|mapping| mapping.path.starts_with("/memfd:")).collect()
}

fn maps(process: pid_t) -> String {
    decode_path(&fs::read(format!("/proc/{process}/maps")).unwrap_or_default())
}

/// The address of a `syscall` instruction, in a process that has the host's vDSO at this address.
pub(crate) fn call_site_in_vdso(start: u64) -> u64 {
    static OFFSET: OnceLock<u64> = OnceLock::new();
    let offset = OFFSET.get_or_init(|| {
        let all = mappings(std::process::id().cast_signed());
        let own = &all.iter().find(|it| it.path == "[vdso]").expect("the kernel has a vDSO").addresses;
        // SAFETY: the kernel has mapped it into this process, for as long as that lives.
        let code = unsafe { std::slice::from_raw_parts(own.start as *const u8, (own.end - own.start) as usize) };
        code.windows(2).position(|code| code == [0x0f, 0x05]).expect("it has a system call") as u64
    });
    start + offset
}
