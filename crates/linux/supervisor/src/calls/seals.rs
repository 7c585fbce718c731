//! File seals, which forbid changes to a file that `memfd_create` has made.

use std::os::unix::fs::MetadataExt;

use libc::{F_SEAL_EXEC, F_SEAL_FUTURE_WRITE, F_SEAL_GROW, F_SEAL_SEAL, F_SEAL_SHRINK, F_SEAL_WRITE};
use seedstorm_machine::files::{Change, FileId, IN_MEMORY, is_in};

use super::{CallResult, DONE};
use crate::abi::Errno;
use crate::guest;
use crate::machine::{Machine, Memory};
use crate::object::Kind;
use crate::world::World;

const WRITE_SEALS: i32 = F_SEAL_WRITE | F_SEAL_FUTURE_WRITE;
const DATA_SEALS: i32 = WRITE_SEALS | F_SEAL_SHRINK | F_SEAL_GROW;

/// Checks the flags of `memfd_create`, and returns the seals of the new file.
pub(super) fn initial(flags: u32) -> Result<i32, Errno> {
    match flags & !(libc::MFD_CLOEXEC | libc::MFD_ALLOW_SEALING) {
        libc::MFD_NOEXEC_SEAL => Ok(F_SEAL_EXEC),
        0 | libc::MFD_EXEC if flags & libc::MFD_ALLOW_SEALING == 0 => Ok(F_SEAL_SEAL),
        0 | libc::MFD_EXEC => Ok(0),
        _ => Err(libc::EINVAL),
    }
}

impl<W: World> Machine<W> {
    pub(super) fn seal_new_file(&mut self, file: FileId, seals: i32) {
        self.files.seals.insert(file, seals);
        if seals & F_SEAL_EXEC != 0 {
            self.change_disk(Change::SetMode { file, mode: 0o666, time: self.file_time() });
        }
    }

    /// `F_GET_SEALS`. The other files of a `tmpfs` cannot get any seals.
    pub(super) fn seals(&self, object: usize) -> Result<i32, Errno> {
        let Kind::File(open) = &self.objects[object].kind else { return Err(libc::EINVAL) };
        match self.files.seals.get(&open.file) {
            Some(&seals) => Ok(seals),
            None if is_in(&open.path, IN_MEMORY) => Ok(F_SEAL_SEAL),
            None => Err(libc::EINVAL),
        }
    }

    /// `F_ADD_SEALS`.
    pub(super) fn add_seals(&mut self, object: usize, mut added: i32) -> CallResult {
        if self.status_flags(object) & libc::O_ACCMODE == libc::O_RDONLY {
            return Err(libc::EPERM);
        }
        let Kind::File(open) = &self.objects[object].kind else { return Err(libc::EINVAL) };
        let (file, old) = (open.file, self.seals(object)?);
        if added & !(DATA_SEALS | F_SEAL_SEAL | F_SEAL_EXEC) != 0 {
            return Err(libc::EINVAL);
        }
        if old & F_SEAL_SEAL != 0 {
            return Err(libc::EPERM);
        }
        if added & !old & F_SEAL_WRITE != 0 && self.has_writable_mapping(file) {
            return Err(libc::EBUSY);
        }
        if added & F_SEAL_EXEC != 0 && self.world.files().status(file)?.mode & 0o111 != 0 {
            added |= DATA_SEALS;
        }
        self.files.seals.insert(file, old | added);
        DONE
    }

    /// Asks the real kernel, because the supervisor sees neither `munmap` nor `mprotect`.
    fn has_writable_mapping(&self, file: FileId) -> bool {
        let Some(Ok(status)) = self.files.contents.get(&file).map(|content| content.metadata()) else { return false };
        self.processes
            .iter()
            .filter(|process| process.views.iter().any(|view| view.memory == Memory::File(file)))
            .filter_map(|process| process.threads.first())
            .flat_map(|&thread| guest::mapped_memfds(self.threads[thread].real))
            .any(|mapping| mapping.inode == status.ino() && mapping.is_shared() && mapping.rights.contains('w'))
    }

    fn has_seal(&self, file: FileId, any_of: i32) -> bool {
        self.files.seals.get(&file).is_some_and(|seals| seals & any_of != 0)
    }

    pub(super) fn is_write_sealed(&self, file: FileId) -> bool {
        self.has_seal(file, WRITE_SEALS)
    }

    /// Checks that the seals of a file allow this new length.
    pub(super) fn check_sealed_length(&self, file: FileId, length: u64) -> Result<(), Errno> {
        let is_refused = self.has_seal(file, F_SEAL_SHRINK) && length < self.world.files().length(file)
            || self.has_seal(file, F_SEAL_GROW) && length > self.world.files().length(file);
        if is_refused { Err(libc::EPERM) } else { Ok(()) }
    }

    /// Checks that the seals of a file allow this new mode.
    pub(super) fn check_sealed_mode(&self, file: FileId, mode: u32) -> Result<(), Errno> {
        let is_refused =
            self.has_seal(file, F_SEAL_EXEC) && (self.world.files().status(file)?.mode ^ mode) & 0o111 != 0;
        if is_refused { Err(libc::EPERM) } else { Ok(()) }
    }

    /// Checks that the seals of a file allow `fallocate` with this mode, up to the offset `end`.
    pub(super) fn check_sealed_allocation(&self, file: FileId, mode: i32, end: u64) -> Result<(), Errno> {
        if mode & libc::FALLOC_FL_PUNCH_HOLE == 0 {
            return self.check_sealed_length(file, end.max(self.world.files().length(file)));
        }
        if self.is_write_sealed(file) { Err(libc::EPERM) } else { Ok(()) }
    }

    /// Checks that the seals of an open file allow a write of `count` bytes at an offset, or else at its position.
    pub(super) fn check_sealed_write(&self, object: usize, at: Option<u64>, count: usize) -> Result<(), Errno> {
        let Kind::File(open) = &self.objects[object].kind else { return Ok(()) };
        if count == 0 || !self.has_seal(open.file, DATA_SEALS) {
            return Ok(());
        }
        if self.is_write_sealed(open.file) {
            return Err(libc::EPERM);
        }
        let length = self.world.files().length(open.file);
        let from = if open.appends { length } else { at.unwrap_or(open.position) };
        self.check_sealed_length(open.file, from.saturating_add(count as u64).max(length))
    }
}
