//! Seeks in open files, changes their length, and syncs them.
//!
//! The data of a file is on the machine's disk. If programs map or lock the file, it is also in a memfd.

use std::collections::btree_map::Entry;
use std::fs::File;
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileExt;
use std::rc::Rc;

use seedstorm_machine::files::{BLOCK, Change, DISK, Data, FileId, FileTime, IN_MEMORY, WHOLE_FILE, is_in};

use super::{CallResult, DONE};
use crate::abi::{Errno, Fd};
use crate::guest::{in_memory, path_of};
use crate::host;
use crate::host_memory;
use crate::machine::{Answer, Machine, Wait};
use crate::object::Kind;
use crate::world::World;

/// How many closed files keep their memfds, so that opening them again copies no data: if the supervisor is short of
/// descriptors, and otherwise.
const KEPT_AFTER_CLOSE: [usize; 2] = [24, 2_048];

/// How many bytes are copied or zeroed at once.
const CHUNK: usize = 1 << 18;

/// A memfd with the data of a file. Holes stay holes.
pub(super) fn memfd_of(data: &Data) -> Result<File, String> {
    let content = in_memory(&[], data.len())?;
    let mut pages = data.pages().peekable();
    let mut chunk = Vec::new();
    while let Some((start, page)) = pages.next() {
        chunk.extend_from_slice(page);
        let end = start + page.len() as u64;
        if chunk.len() >= CHUNK || pages.peek().is_none_or(|&(next, _)| next != end) {
            host_memory::check(chunk.len() as u64)?;
            let written = content.write_all_at(&chunk, end - chunk.len() as u64);
            written.map_err(|error| host::limit_reached(error.raw_os_error().unwrap_or_default()))?;
            chunk.clear();
        }
    }
    Ok(content)
}

impl<W: World> Machine<W> {
    /// The object of a descriptor whose data a call uses. Writes through memory reach the disk first.
    pub(super) fn current_object(&mut self, thread: usize, fd: Fd) -> Result<usize, Errno> {
        let object = self.object(thread, fd)?;
        if let Kind::File(open) = &self.objects[object].kind {
            self.note_writes(open.file);
        }
        Ok(object)
    }

    /// Up to `most` bytes of a file on the disk, without a hole at its end.
    pub(super) fn read_disk(&self, file: FileId, offset: u64, most: usize) -> Vec<u8> {
        let Some(data) = self.world.files().data.get(&file) else { return Vec::new() };
        let mut bytes = vec![0; most.min(data.written_length().saturating_sub(offset) as usize)];
        data.read(offset, &mut bytes);
        bytes
    }

    /// The time that files get now.
    pub(super) fn file_time(&self) -> FileTime {
        self.wall().cast_signed()
    }

    /// Changes the disk, and the memfd of the file.
    pub(super) fn change_disk(&mut self, change: Change) {
        self.before_change(&change);
        self.world.change(change);
    }

    /// Changes the memfd of a file, and tells those who watch it.
    pub(super) fn before_change(&mut self, change: &Change) {
        if let Change::Write { file, .. } | Change::Evict { file, .. } | Change::SetLength { file, .. } = change {
            self.detach_loaded(*file);
        }
        let written = match change {
            Change::Write { file, at, data, .. } | Change::Evict { file, at, data } => {
                self.files.contents.get(file).map_or(Ok(()), |content| content.write_all_at(data, *at))
            }
            Change::SetLength { file, length, .. } => {
                self.files.contents.get(file).map_or(Ok(()), |content| content.set_len(*length))
            }
            _ => Ok(()),
        };
        if let Err(error) = written {
            self.end_run(host::limit_reached(error.raw_os_error().unwrap_or_default()));
        }
        self.announce(change);
    }

    /// Frees a file that has neither a name nor a descriptor any more. Returns whether it is still open.
    pub(crate) fn forget_content(&mut self, file: FileId) -> bool {
        let is_open = self.files.open.contains_key(&file);
        if !is_open && self.is_unnamed(file) {
            self.files.contents.remove(&file);
            self.files.loaded.remove(&file);
            self.files.windows.remove(&file);
            self.files.mapped.remove(&file);
            self.files.viewed.remove(&file);
            if self.world.files().is_orphan(file) {
                self.world.change(Change::Free { file });
            }
        }
        is_open
    }

    /// A descriptor of a file was closed. Only the files that were closed last keep their memfds, each of which takes a
    /// descriptor of the supervisor.
    pub(crate) fn close_content(&mut self, file: FileId) {
        if let Entry::Occupied(mut count) = self.files.open.entry(file) {
            *count.get_mut() -= 1;
            if *count.get() == 0 {
                count.remove();
            }
        }
        // The kernel gives out the lowest free number, so a low one shows that few descriptors were in use.
        let is_low = |content: &File| (content.as_raw_fd() as u64) < host::most_descriptors() / 8;
        let kept = KEPT_AFTER_CLOSE[usize::from(self.files.contents.get(&file).is_none_or(is_low))];
        let is_in_use = self.forget_content(file) || self.files.viewed.contains(&file);
        if !is_in_use && self.files.contents.contains_key(&file) && !self.files.closed.contains(&file) {
            self.files.closed.push_back(file);
        }
        while self.files.closed.len() > kept {
            self.files.closed.pop_front().into_iter().for_each(|oldest| _ = self.files.contents.remove(&oldest));
        }
    }

    /// The path by which a guest opens the memfd of a file.
    pub(crate) fn real_path(&mut self, file: FileId) -> Result<String, String> {
        if let Some(place) = self.files.closed.iter().rposition(|&closed| closed == file) {
            self.files.closed.remove(place);
        }
        Ok(path_of(match self.files.contents.entry(file) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                let data = self.world.files().data.get(&file);
                new.insert(data.map_or_else(|| in_memory(&[], 0), memfd_of)?)
            }
        }))
    }

    /// `lseek`. Returns the new position.
    pub(super) fn seek(&mut self, thread: usize, fd: Fd, by: i64, whence: i32) -> Result<u64, Errno> {
        let object = self.object(thread, fd)?;
        let (position, end) = match &self.objects[object].kind {
            // Whether the host has stored the file with holes must not show.
            Kind::Installed(_) if matches!(whence, libc::SEEK_DATA | libc::SEEK_HOLE) => {
                (0, self.object_stat(thread, object)?.status.length)
            }
            Kind::Installed(_) => {
                return self.native_call(thread, libc::SYS_lseek, &[fd.register(), by as u64, whence as u64]);
            }
            Kind::File(open) => (open.position, self.world.files().length(open.file)),
            Kind::Text { bytes, position, .. } => (*position as u64, bytes.len() as u64),
            Kind::Directory(open) => (open.next as u64, open.entries.len() as u64),
            Kind::Null | Kind::Random | Kind::Zero | Kind::Reports(_) => return Ok(0),
            _ => return Err(libc::ESPIPE),
        };
        let base = match whence {
            libc::SEEK_SET => 0,
            libc::SEEK_CUR => position,
            libc::SEEK_END => end,
            libc::SEEK_DATA if (by as u64) < end => return self.seek(thread, fd, by, libc::SEEK_SET),
            libc::SEEK_HOLE if (by as u64) < end => return self.seek(thread, fd, 0, libc::SEEK_END),
            libc::SEEK_DATA | libc::SEEK_HOLE => return Err(libc::ENXIO),
            _ => return Err(libc::EINVAL),
        };
        let new = base.checked_add_signed(by).filter(|&new| new.cast_signed() >= 0).ok_or(libc::EINVAL)?;
        match &mut self.objects[object].kind {
            Kind::File(open) => open.position = new,
            Kind::Text { position, .. } => *position = new as usize,
            Kind::Directory(open) => open.next = new as usize,
            _ => {}
        }
        Ok(new)
    }

    /// The file of a descriptor that is open for writing, or else this error.
    fn writable_file(&mut self, thread: usize, fd: Fd, otherwise: Errno) -> Result<FileId, Errno> {
        let object = self.current_object(thread, fd)?;
        match &self.objects[object].kind {
            Kind::File(open) if open.writes => self.check_writable(&open.path).and(Ok(open.file)),
            _ => Err(otherwise),
        }
    }

    pub(super) fn ftruncate(&mut self, thread: usize, fd: Fd, length: i64) -> CallResult {
        if matches!(self.objects[self.object(thread, fd)?].kind, Kind::Reports(_)) {
            return DONE;
        }
        let file = self.writable_file(thread, fd, libc::EINVAL)?;
        let length = u64::try_from(length).map_err(|_| libc::EINVAL)?;
        if length > self.process(thread).limit(libc::RLIMIT_FSIZE as _)[0].max(self.world.files().length(file)) {
            self.send_signal(0, (self.threads[thread].process, Some(thread)), libc::SIGXFSZ);
            return Err(libc::EFBIG);
        }
        let object = self.object(thread, fd)?;
        if let Kind::File(open) = &mut self.objects[object].kind {
            open.has_emptied |= length == 0;
        }
        // RocksDB gives back preallocated blocks by truncating a file to its own length.
        let range = [length.next_multiple_of(BLOCK), u64::MAX];
        let data = self.world.files().data.get(&file);
        if data.is_some_and(|data| data.len() == length && data.allocated_in(range).next().is_some()) {
            self.world.change(Change::Deallocate { file, range });
        }
        self.set_length(file, length)
    }

    fn set_length(&mut self, file: FileId, length: u64) -> CallResult {
        if length > DISK {
            return Err(libc::EFBIG);
        }
        self.check_sealed_length(file, length)?;
        if length != self.world.files().length(file) {
            self.change_disk(Change::SetLength { file, length, time: self.file_time() });
        }
        DONE
    }

    pub(super) fn fallocate(&mut self, thread: usize, fd: Fd, mode: i32, [at, length]: [i64; 2]) -> CallResult {
        const PUNCHES: i32 = libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_KEEP_SIZE;
        let file = self.writable_file(thread, fd, libc::EBADF)?;
        if at < 0 || length <= 0 {
            return Err(libc::EINVAL);
        }
        let (at, end, before) = (at as u64, at as u64 + length as u64, self.world.files().length(file));
        self.check_sealed_allocation(file, mode, end)?;
        let zeroes = mode & !libc::FALLOC_FL_KEEP_SIZE == libc::FALLOC_FL_ZERO_RANGE;
        if zeroes && self.world.files().data.get(&file).is_some_and(Data::is_in_memory) {
            return Err(libc::EOPNOTSUPP);
        }
        let mode = if zeroes { mode & libc::FALLOC_FL_KEEP_SIZE } else { mode };
        match mode {
            0 | libc::FALLOC_FL_KEEP_SIZE if end > DISK => Err(libc::EFBIG),
            0 | libc::FALLOC_FL_KEEP_SIZE => {
                if self.world.files().data.get(&file).is_some_and(|data| data.room_at(at) < end - at) {
                    if self.world.is_full() || self.fitting(file, [at, end]) < end - at {
                        return Err(libc::ENOSPC);
                    }
                    self.world.change(Change::Allocate { file, range: [at, end] });
                }
                if zeroes {
                    self.write_zeros(file, [at, end]);
                }
                if mode == 0 { self.set_length(file, before.max(end)) } else { DONE }
            }
            PUNCHES => {
                self.punch_hole(file, [at, end]);
                DONE
            }
            _ => Err(self.unsupported(thread, &format!("the mode {mode:#x} of fallocate"), libc::EOPNOTSUPP)),
        }
    }

    /// Zeroes a range of a file, and frees its blocks.
    fn punch_hole(&mut self, file: FileId, range: [u64; 2]) {
        let Some(data) = self.world.files().data.get(&file) else { return };
        if data.allocated_in(range).next().is_none() {
            return;
        }
        self.write_zeros(file, range);
        self.world.change(Change::Deallocate { file, range });
    }

    /// Overwrites the written data in a range.
    fn write_zeros(&mut self, file: FileId, range: [u64; 2]) {
        let Some(data) = self.world.files().data.get(&file) else { return };
        let written: Vec<[u64; 2]> = data.allocated_in([range[0], range[1].min(data.written_length())]).collect();
        let mut zeros: Rc<[u8]> = Rc::default();
        for [from, to] in written {
            for at in (from..to).step_by(CHUNK) {
                let length = CHUNK.min((to - at) as usize);
                if zeros.len() != length {
                    zeros = vec![0; length].into();
                }
                self.change_disk(Change::Write { file, at, data: Rc::clone(&zeros), time: self.file_time() });
            }
        }
    }

    /// A hint about caching. Also `sync_file_range`, which flushes neither the length of a file nor the disk's cache,
    /// and so promises nothing.
    pub(super) fn advise(&mut self, thread: usize, fd: Fd) -> CallResult {
        if self.is_pipe(self.object(thread, fd)?) { Err(libc::ESPIPE) } else { DONE }
    }

    pub(super) fn fadvise(&mut self, thread: usize, fd: Fd, [at, length]: [i64; 2], advice: i32) -> CallResult {
        let object = self.current_object(thread, fd)?;
        if let (Kind::File(open), libc::POSIX_FADV_DONTNEED) = (&self.objects[object].kind, advice) {
            let end = if length == 0 { u64::MAX } else { (at as u64).saturating_add(length as u64) };
            let evicted = self.world.evict(open.file, [at as u64, end]);
            self.evict(evicted);
        }
        self.advise(thread, fd)
    }

    /// Drops pages that a failed sync has lost from the page cache.
    pub fn evict(&mut self, pages: Vec<Change>) {
        pages.into_iter().for_each(|page| self.change_disk(page));
    }

    /// Sets whether the next sync of each open file for this file fails, because pages of it were lost.
    pub fn set_sync_error(&mut self, file: FileId, has_error: bool) {
        for object in self.objects.iter_mut() {
            if let Kind::File(open) = &mut object.kind
                && open.file == file
            {
                open.has_sync_error = has_error && !open.syncs;
            }
        }
    }

    pub(super) fn fsync(&mut self, thread: usize, fd: Fd, is_data_only: bool) -> CallResult {
        let object = self.current_object(thread, fd)?;
        let (sync, path) = match &self.objects[object].kind {
            Kind::File(open) if is_data_only => (Change::SyncData { file: open.file, range: WHOLE_FILE }, &open.path),
            Kind::File(open) => (Change::Sync { file: Some(open.file) }, &open.path),
            Kind::Directory(open) => match self.world.files().at(&open.path) {
                None => (Change::SyncDirectory { path: open.path.clone() }, &open.path),
                file => (Change::Sync { file }, &open.path),
            },
            Kind::Installed(_) | Kind::Reports(_) => return DONE,
            _ => return Err(libc::EINVAL),
        };
        if self.threads[thread].sync.is_none() && !self.root.container.protects(path) {
            self.check_writable(path)?;
        }
        let result = self.begin_sync(thread, sync);
        if let Kind::File(open) = &mut self.objects[object].kind
            && !matches!(result, Ok(Answer::Block(_)))
            && std::mem::take(&mut open.has_sync_error)
        {
            return Err(libc::EIO);
        }
        result
    }

    /// Blocks until a sync is finished. A file that is only in memory needs none.
    pub(super) fn begin_sync(&mut self, thread: usize, sync: Change) -> CallResult {
        if let Change::Sync { file: Some(file) } | Change::SyncData { file, .. } = sync
            && self.threads[thread].sync.is_none()
            && self.world.files().names_of(file).next().is_some_and(|path| is_in(path, IN_MEMORY))
        {
            return Ok(Answer::Return(self.threads[thread].written as i64));
        }
        self.threads[thread].sync.get_or_insert_with(|| self.world.sync(sync));
        self.await_sync(thread)
    }

    pub(super) fn sync_all(&mut self, thread: usize) -> CallResult {
        self.note_all_writes();
        self.begin_sync(thread, Change::SyncAll)
    }

    /// Blocks until the sync that a thread has begun is finished. The call then returns the bytes that it has written.
    pub(super) fn await_sync(&self, thread: usize) -> CallResult {
        match self.threads[thread].sync.and_then(|sync| self.world.sync_result(sync)) {
            None => Ok(Answer::Block(Wait::Disk)),
            Some(0) => Ok(Answer::Return(self.threads[thread].written as i64)),
            Some(errno) => Err(errno),
        }
    }
}
