//! Open files: their data and locks.
//!
//! The data of a file is on the machine's disk, and once more in the memory of the real kernel, so that programs can
//! map it.

use std::os::unix::fs::FileExt;

use seedstorm_machine::files::{BLOCK, Change, DISK, FileId, FileTime};

use super::{Call, DONE, failure};
use crate::guest::{in_memory, path_of};
use crate::machine::{Answer, Machine, Wait};
use crate::object::Kind;
use crate::world::World;

impl<W: World> Machine<W> {
    pub(super) fn call_file(&mut self, thread: usize, object: usize, call: Call) -> Option<Answer> {
        let [fd, b, c, d, ..] = call.args;
        Some(match call.number {
            libc::SYS_lseek => self.seek(object, b as i64, c as i32),
            libc::SYS_fstatfs => self.store_disk(thread, b),
            libc::SYS_ftruncate if b as i64 > -1 => self.set_length(object, |_| b),
            libc::SYS_ftruncate => failure(libc::EINVAL),
            libc::SYS_fallocate if c as i64 <= -1 || d as i64 <= 0 => failure(libc::EINVAL),
            libc::SYS_fallocate if b == 0 && self.lacks_room(object, c.saturating_add(d)) => failure(libc::ENOSPC),
            libc::SYS_fallocate if b == 0 => self.set_length(object, |length| length.max(c.saturating_add(d))),
            libc::SYS_fallocate => failure(libc::EOPNOTSUPP),
            libc::SYS_fsync | libc::SYS_fdatasync => self.sync(thread, object),
            // `sync_file_range` flushes neither the length of a file nor the disk's own cache: it promises nothing.
            libc::SYS_sync_file_range | libc::SYS_fadvise64 | libc::SYS_readahead => DONE,
            // Locks of installed files would be those of the real machine.
            libc::SYS_flock if matches!(self.objects[object].kind, Kind::Installed(_)) => DONE,
            libc::SYS_flock => {
                let at_once = b as i32 | libc::LOCK_NB;
                let result = self.real_call(thread, libc::SYS_flock, [fd, at_once as u64, 0, 0, 0, 0]);
                self.locked(result, b as i32 & libc::LOCK_NB == 0)
            }
            libc::SYS_getdents64 => self.read_folder(thread, object, b, c),
            libc::SYS_fchdir => {
                let Kind::Folder(open) = &self.objects[object].kind else { return Some(failure(libc::ENOTDIR)) };
                let process = self.threads[thread].process;
                self.processes[process].folder.clone_from(&open.path);
                DONE
            }
            libc::SYS_ioctl => self.control_device(thread, object, call),
            libc::SYS_copy_file_range | libc::SYS_splice | libc::SYS_sendfile => failure(libc::EINVAL),
            _ => return None,
        })
    }

    /// The time that files get now.
    pub(super) fn file_time(&self) -> FileTime {
        self.wall().cast_signed()
    }

    /// Changes the disk, and what the real kernel knows of a file.
    pub(super) fn change_disk(&mut self, change: Change) {
        let written = match &change {
            Change::Write { file, at, data, .. } => {
                self.contents.get(file).map_or(Ok(()), |content| content.write_all_at(data, *at))
            }
            Change::SetLength { file, length, .. } => {
                self.contents.get(file).map_or(Ok(()), |content| content.set_len(*length))
            }
            _ => Ok(()),
        };
        written.expect("there is memory for the file");
        self.announce(&change);
        self.world.change(change);
    }

    /// Frees what the real kernel knows of a file that has neither a name nor a descriptor any more.
    pub(crate) fn forget_content(&mut self, file: FileId) {
        let is_open = self.objects.iter().any(|object| matches!(&object.kind, Kind::File(open) if open.file == file));
        if !is_open && self.world.files().names_of(file).next().is_none() {
            self.contents.remove(&file);
            self.mapped.remove(&file);
        }
    }

    /// The path by which the real kernel knows the data of a file.
    pub(crate) fn real_path(&mut self, file: FileId) -> String {
        let data = self.world.files().data.get(&file).cloned().unwrap_or_default();
        path_of(self.contents.entry(file).or_insert_with(|| in_memory(data.written(), data.len())))
    }

    /// Whether the disk is too full for a file of this length.
    fn lacks_room(&mut self, object: usize, length: u64) -> bool {
        match &self.objects[object].kind {
            Kind::File(open) => length > self.world.files().length(open.file) && self.world.is_full(),
            _ => false,
        }
    }

    fn seek(&mut self, object: usize, by: i64, whence: i32) -> Answer {
        let (position, end) = match &self.objects[object].kind {
            Kind::Installed(_) => return Answer::Real,
            Kind::File(open) => (open.position, self.world.files().length(open.file)),
            Kind::Text { bytes, position } => (*position as u64, bytes.len() as u64),
            Kind::Folder(open) => (open.next as u64, open.entries.len() as u64),
            Kind::Nothing | Kind::Random | Kind::Zeros => return DONE,
            _ => return failure(libc::ESPIPE),
        };
        let base = match whence {
            libc::SEEK_SET => 0,
            libc::SEEK_CUR => position,
            libc::SEEK_END => end,
            // There are no holes.
            libc::SEEK_DATA if (by as u64) < end => return self.seek(object, by, libc::SEEK_SET),
            libc::SEEK_HOLE if (by as u64) < end => return self.seek(object, 0, libc::SEEK_END),
            libc::SEEK_DATA | libc::SEEK_HOLE => return failure(libc::ENXIO),
            _ => return failure(libc::EINVAL),
        };
        let Some(new) = base.checked_add_signed(by) else { return failure(libc::EINVAL) };
        match &mut self.objects[object].kind {
            Kind::File(open) => open.position = new,
            Kind::Text { position, .. } => *position = new as usize,
            Kind::Folder(open) => open.next = new as usize,
            _ => {}
        }
        Answer::Return(new as i64)
    }

    fn set_length(&mut self, object: usize, new: impl FnOnce(u64) -> u64) -> Answer {
        let Kind::File(open) = &self.objects[object].kind else { return failure(libc::EINVAL) };
        if !open.writes {
            return failure(libc::EINVAL);
        }
        let file = open.file;
        let before = self.world.files().length(file);
        let length = new(before);
        if length > DISK {
            return failure(libc::EFBIG);
        }
        if length != before {
            self.change_disk(Change::SetLength { file, length, time: self.file_time() });
        }
        DONE
    }

    /// Waits until a file is on the disk.
    fn sync(&mut self, thread: usize, object: usize) -> Answer {
        let file = match &self.objects[object].kind {
            Kind::File(open) => Some(open.file),
            Kind::Folder(open) => self.world.files().at(&open.path),
            _ => return failure(libc::EINVAL),
        };
        self.sync_file(thread, file)
    }

    /// The same by its number, or for all names.
    pub(super) fn sync_file(&mut self, thread: usize, file: Option<FileId>) -> Answer {
        if self.threads[thread].sync.is_none() {
            // The disk empties its whole cache, with what was written there directly. InnoDB relies on that.
            for other in std::mem::take(&mut self.direct).into_iter().filter(|&other| Some(other) != file) {
                self.world.sync(Change::Sync { file: Some(other) });
            }
            self.threads[thread].sync = Some(self.world.sync(Change::Sync { file }));
        }
        self.await_sync(thread)
    }

    /// `sync` and `syncfs`.
    pub(super) fn sync_all(&mut self, thread: usize) -> Answer {
        self.note_all_writes();
        self.threads[thread].sync.get_or_insert_with(|| self.world.sync(Change::SyncAll));
        self.await_sync(thread)
    }

    /// Waits for the sync that a thread has begun.
    pub(super) fn await_sync(&self, thread: usize) -> Answer {
        match self.threads[thread].sync.and_then(|sync| self.world.sync_result(sync)) {
            None => Answer::Block(Wait::Disk),
            Some(0) => DONE,
            Some(error) => failure(error),
        }
    }

    /// The disk has 64 GiB, half of them free unless it is full.
    pub(super) fn store_disk(&mut self, thread: usize, to: u64) -> Answer {
        const EXT4: u64 = 0xef53;
        let free = if self.world.is_full() { 0 } else { 8 << 20 };
        let words = [EXT4, BLOCK, 16 << 20, free, free, 4 << 20, 4 << 20, 0, 255, BLOCK, 0, 0, 0, 0, 0];
        self.store(thread, to, &words.map(u64::to_le_bytes).concat());
        DONE
    }
}
