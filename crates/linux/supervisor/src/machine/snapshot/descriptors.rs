//! Open files of a copy. A fork shares their positions and locks with the original, so they are opened again.
//!
//! If several processes share an open file description, the first of them opens it and passes it to the others.

use std::fs;

use seedstorm_machine::files::FileId;

use super::{ProcessImage, passing};
use crate::abi::Fd;
use crate::fork::{Forked, RemoteSyscalls};
use crate::machine::Machine;
use crate::object::Kind;
use crate::world::World;

/// A lock of the real kernel.
struct Lock {
    /// The command of `fcntl` that takes it; `None` if `flock` does.
    command: Option<i32>,
    is_exclusive: bool,
    start: u64,
    /// 0 reaches to the end of the file.
    length: u64,
}

impl Lock {
    /// From a line of `/proc/*/fdinfo/*`, such as `1: POSIX ADVISORY WRITE 12 00:01:5 0 EOF`.
    fn parse(line: &str) -> Option<Self> {
        let [_, kind, _, access, _, _, start, end] = line.split_whitespace().collect::<Vec<_>>()[..] else {
            return None;
        };
        let command = match kind {
            "POSIX" => Some(libc::F_SETLK),
            "OFDLCK" => Some(libc::F_OFD_SETLK),
            _ => None,
        };
        let start: u64 = start.parse().ok()?;
        let length = end.parse().map_or(0, |end: u64| end + 1 - start);
        Some(Self { command, is_exclusive: access == "WRITE", start, length })
    }

    fn take(&self, process: RemoteSyscalls, fd: u64) -> Result<u64, String> {
        let Some(command) = self.command else {
            let how = if self.is_exclusive { libc::LOCK_EX } else { libc::LOCK_SH };
            return process.must("lock a file again", libc::SYS_flock, &[fd, (how | libc::LOCK_NB) as u64]);
        };
        let kind = if self.is_exclusive { libc::F_WRLCK } else { libc::F_RDLCK };
        let lock = [kind as u64, self.start, self.length, 0].map(u64::to_le_bytes).concat();
        process.must("lock a file again", libc::SYS_fcntl, &[fd, command as u64, process.lend(&lock)])
    }
}

/// A descriptor of a file.
pub(super) struct OpenAgain {
    fd: u64,
    object: usize,
    /// The file of the disk; `None` if it is installed.
    file: Option<FileId>,
    flags: u64,
    position: u64,
    locks: Vec<Lock>,
    /// An earlier process of the snapshot that has the same open file description: its index, and its descriptor.
    pub(super) holder: Option<(usize, u64)>,
}

impl OpenAgain {
    /// Closes it in a fork, if it is a file of the disk.
    pub(super) fn leave(&self, fork: RemoteSyscalls) {
        if self.file.is_some() {
            fork.call(libc::SYS_close, &[self.fd]);
        }
    }
}

impl<W: World> Machine<W> {
    /// Finds the holder of a file that `fork` has open.
    ///
    /// Two stand-ins of one object may have been opened separately, and containers forbid `kcmp`. So this moves the
    /// position for a moment, and looks where else it has moved.
    pub(super) fn holder_of(
        &self,
        file: &OpenAgain,
        fork: RemoteSyscalls,
        earlier: &[ProcessImage],
    ) -> Option<(usize, u64)> {
        let is_candidate = |it: &&OpenAgain| it.object == file.object && it.position == file.position;
        for (index, image) in earlier.iter().enumerate() {
            for other in image.files.iter().filter(is_candidate) {
                let moved = file.position ^ 1;
                fork.call(libc::SYS_lseek, &[file.fd, moved]);
                let info =
                    fs::read_to_string(format!("/proc/{}/fdinfo/{}", self.processes[image.index].real, other.fd));
                fork.call(libc::SYS_lseek, &[file.fd, file.position]);
                if info.is_ok_and(|info| info.starts_with(&format!("pos:\t{moved}\n"))) {
                    return Some((index, other.fd));
                }
            }
        }
        None
    }

    /// The open files of a process.
    pub(super) fn files_of(&self, process: usize) -> Result<Vec<OpenAgain>, String> {
        let (process, mut files) = (&self.processes[process], Vec::new());
        for (&Fd(fd), descriptor) in process.descriptors.iter().filter(|(_, descriptor)| descriptor.has_stand_in) {
            let (file, path) = match &self.objects[descriptor.object].kind {
                Kind::File(open) => (Some(open.file), &open.path),
                Kind::Installed(path) => (None, path),
                _ => continue,
            };
            let info = fs::read_to_string(format!("/proc/{}/fdinfo/{fd}", process.real)).unwrap_or_default();
            let all = |name| info.lines().filter_map(move |line: &str| line.strip_prefix(name));
            let number = |name, radix| u64::from_str_radix(all(name).next()?.trim(), radix).ok();
            let (Some(flags), Some(position)) = (number("flags:", 8), number("pos:", 10)) else {
                return Err(format!("has opened {path}, about which the kernel gives no information"));
            };
            let locks: Vec<Lock> = all("lock:").filter_map(Lock::parse).collect();
            let flags = flags & !libc::O_NOFOLLOW as u64;
            files.push(OpenAgain {
                fd: fd as u64,
                object: descriptor.object,
                file,
                flags,
                position,
                locks,
                holder: None,
            });
        }
        Ok(files)
    }
}

/// Gives a new process of a machine its files. `others` are the processes that already have theirs.
pub(super) fn open_again<W: World>(
    files: &[OpenAgain],
    process: RemoteSyscalls,
    others: &[Forked],
    machine: &mut Machine<W>,
) -> Result<(), String> {
    for (index, it) in files.iter().enumerate() {
        let earlier = files[..index].iter().find(|earlier| earlier.object == it.object);
        let opened = match (earlier, it.holder, it.file) {
            (Some(earlier), ..) => earlier.fd,
            (None, Some((holder, fd)), _) => {
                passing::pass(fd, others[holder].first(), process, it.flags & libc::O_CLOEXEC as u64 != 0)?
            }
            (None, None, Some(file)) => process.open(&machine.real_path(file)?, it.flags)?,
            (None, None, None) => process.open(&format!("/proc/self/fd/{}", it.fd), it.flags)?,
        };
        if opened != it.fd {
            process.must("copy a descriptor", libc::SYS_dup3, &[opened, it.fd, it.flags & libc::O_CLOEXEC as u64])?;
            if earlier.is_none() {
                process.call(libc::SYS_close, &[opened]);
            }
        }
        if it.position > 0 {
            process.call(libc::SYS_lseek, &[it.fd, it.position]);
        }
    }
    // At the end, since closing any descriptor of a file gives back the locks of its process.
    files.iter().try_for_each(|it| it.locks.iter().try_for_each(|lock| lock.take(process, it.fd).map(drop)))
}
