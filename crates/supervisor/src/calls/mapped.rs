//! Files that programs change through shared memory, as SQLite does with the index of its log.
//!
//! No system call tells of such a write. So the real kernel's copy of the file is compared with the disk whenever a
//! difference could show: before a call on one of its descriptors, at `msync`, and at the end of a turn, after which
//! the machine may crash. Each page that differs is a write that is not synced yet. Unmapping is not seen, so this goes
//! on for as long as the file exists.

use std::fs::{self, File};
use std::ops::Range;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, MetadataExt};

use seedstorm_machine::files::{Change, FileId, LARGEST};

use super::{Call, DONE, failure};
use crate::machine::{Answer, Machine};
use crate::object::Kind;
use crate::world::World;

const PAGE: usize = 4096;

/// The next part of a file that was ever touched. Programs map much more than they use.
fn touched(content: &File, from: u64) -> Option<Range<u64>> {
    // SAFETY: plain values. Nothing uses the position of this descriptor.
    let seek = |from: u64, what| u64::try_from(unsafe { libc::lseek(content.as_raw_fd(), from as i64, what) }).ok();
    let start = seek(from, libc::SEEK_DATA)?;
    Some(start..seek(start, libc::SEEK_HOLE)?)
}

/// The real inode of a line of `/proc/*/maps`, if a file of the disk is shared there at one of these addresses.
fn shared_inode(line: &str, addresses: &Range<u64>) -> Option<u64> {
    let [range, rights, _, _, inode, path, ..] = line.split_ascii_whitespace().collect::<Vec<_>>()[..] else {
        return None;
    };
    let (start, end) = range.split_once('-')?;
    let (start, end) = (u64::from_str_radix(start, 16).ok()?, u64::from_str_radix(end, 16).ok()?);
    let overlaps = start.max(addresses.start) < end.min(addresses.end);
    inode.parse().ok().filter(|_| overlaps && rights.ends_with('s') && path.starts_with("/memfd:"))
}

impl<W: World> Machine<W> {
    /// `mmap`. Only shared memory in which the program may write comes here.
    pub(super) fn map(&mut self, thread: usize, call: Call) -> Answer {
        if let Some(Kind::File(open)) = self.object(thread, call.args[4]).map(|object| &self.objects[object].kind) {
            if !(open.reads && open.writes) {
                return failure(libc::EACCES);
            }
            self.mapped.insert(open.file);
        }
        Answer::Real
    }

    /// `msync`. It syncs the whole file.
    pub(super) fn sync_mapped(&mut self, thread: usize, call: Call) -> Answer {
        let [from, length, flags, ..] = call.args;
        if self.threads[thread].sync.is_some() {
            return self.await_sync(thread);
        }
        // The real kernel checks the arguments.
        let result = self.real_call(thread, call.number, call.args);
        if result < 0 || flags as i32 & libc::MS_SYNC == 0 {
            return Answer::Return(result);
        }
        let maps = fs::read_to_string(format!("/proc/{}/maps", self.threads[thread].real)).unwrap_or_default();
        let addresses = from..from.saturating_add(length);
        let inodes: Vec<u64> = maps.lines().filter_map(|line| shared_inode(line, &addresses)).collect();
        let is_there = |content: &File| content.metadata().is_ok_and(|status| inodes.contains(&status.ino()));
        let files: Vec<FileId> =
            self.contents.iter().filter(|(_, content)| is_there(content)).map(|(file, _)| *file).collect();
        match files[..] {
            [] => DONE,
            [file] => {
                // `mprotect` may have made the memory writable, which is not seen.
                self.mapped.insert(file);
                self.note_writes(file);
                self.sync_file(thread, Some(file))
            }
            _ => Answer::Unknown("one msync for several files".to_owned()),
        }
    }

    /// Tells the disk what was written to any file through memory.
    pub(crate) fn note_all_writes(&mut self) {
        self.mapped.clone().into_iter().for_each(|file| self.note_writes(file));
    }

    /// Tells the disk what was written to this file through memory.
    pub(super) fn note_writes(&mut self, file: FileId) {
        let Some(content) = self.mapped.get(&file).and_then(|file| self.contents.get(file)) else { return };
        let (mut page, mut known, time) = ([0; PAGE], [0; PAGE], self.file_time());
        let parts = std::iter::successors(touched(content, 0), |part| touched(content, part.end));
        for at in parts.flat_map(|part| part.step_by(PAGE)) {
            let length = self.world.files().data.get(&file).map_or(0, |data| data.read(at, &mut known));
            if content.read_exact_at(&mut page[..length], at).is_err() || page[..length] == known[..length] {
                continue;
            }
            if at >= LARGEST {
                self.unknown =
                    Some("a program writes beyond 4 GiB of a mapped file, where simulated files end".to_owned());
                return;
            }
            self.world.change(Change::Write { file, at, data: page[..length].into(), time });
        }
    }
}
