//! Files that programs change through shared memory, as SQLite does with the index of its log.
//!
//! No system call tells of such a write. So the real kernel's copy of the file is compared with the disk whenever a
//! difference could show: before a call on one of its descriptors, at `msync`, and at the end of a turn, after which
//! the machine may crash. Each page that differs is a write that is not synced yet. Unmapping is not seen, so this goes
//! on for as long as the file exists.

use std::fs::File;
use std::os::unix::fs::{FileExt, MetadataExt};

use seedstorm_machine::files::{Change, FileId, FileKind, IN_MEMORY, LARGEST};

use super::{Call, DONE, failure};
use crate::guest;
use crate::machine::{Answer, Machine, Memory, View};
use crate::object::Kind;
use crate::pages::PAGE;
use crate::world::World;

impl<W: World> Machine<W> {
    /// `mmap`. Only shared memory of files comes here.
    pub(super) fn map(&mut self, thread: usize, call: Call) -> Answer {
        let Some(Kind::File(open)) = self.object(thread, call.args[4]).map(|object| &self.objects[object].kind) else {
            return Answer::Real;
        };
        let (file, writes) = (open.file, call.args[2] as i32 & libc::PROT_WRITE != 0);
        if !open.reads || writes && !open.writes {
            return failure(libc::EACCES);
        }
        self.mapped.extend(writes.then_some(file));
        self.map_shared(thread, Memory::File(file), call.args)
    }

    /// Lets the real kernel map memory, and remembers where.
    pub(super) fn map_shared(&mut self, thread: usize, memory: Memory, args: [u64; 6]) -> Answer {
        let result = self.real_call(thread, libc::SYS_mmap, args);
        self.add_view(thread, (result, args[1]), memory, args[5])
    }

    /// `mremap`.
    pub(super) fn map_again(&mut self, thread: usize, call: Call) -> Answer {
        let [old, _, length, ..] = call.args;
        let Some((memory, offset)) = self.processes[self.threads[thread].process].shared_at(old) else {
            return Answer::Real;
        };
        let result = self.real_call(thread, call.number, call.args);
        self.add_view(thread, (result, length), memory, offset)
    }

    /// The answer to a call that has mapped this number of bytes at the address `result`, unless it has failed.
    fn add_view(&mut self, thread: usize, (result, length): (i64, u64), memory: Memory, offset: u64) -> Answer {
        if let Ok(start) = u64::try_from(result) {
            let (views, addresses) = (&mut self.processes[self.threads[thread].process].views, start..start + length);
            views.retain(|view| view.addresses.start < start || view.addresses.end > addresses.end);
            views.push(View { addresses, memory, offset });
        }
        Answer::Return(result)
    }

    /// `memfd_create`: a file that has no name.
    pub(super) fn make_nameless(&mut self, thread: usize, flags: u64) -> Answer {
        let (path, file, time) = (format!("{IN_MEMORY}/memfd:"), self.world.files().new_file(), self.file_time());
        self.world.change(Change::Create { path: path.clone(), file, kind: FileKind::File, mode: 0o777, time });
        self.world.change(Change::Remove { path: path.clone(), time });
        let closes = if flags as u32 & libc::MFD_CLOEXEC == 0 { 0 } else { libc::O_CLOEXEC };
        self.open_file(thread, &path, file, libc::O_RDWR | closes)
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
        let is_meant = |it: &guest::Mapping| {
            let overlaps = it.addresses.start.max(from) < it.addresses.end.min(from.saturating_add(length));
            overlaps && it.is_shared() && it.path.starts_with("/memfd:")
        };
        let mappings = guest::mappings(self.threads[thread].real).into_iter();
        let inodes: Vec<u64> = mappings.filter(is_meant).map(|it| it.inode).collect();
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
        for at in guest::touched(content).flat_map(|part| part.step_by(PAGE)) {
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
