//! Reads and writes the data of files on the simulated disk.

use seedstorm_machine::files::{Change, IN_MEMORY, is_in};

use crate::abi::Errno;
use crate::machine::Machine;
use crate::object::Kind;
use crate::world::World;

impl<W: World> Machine<W> {
    /// Checks that neither a setting nor a fault has made the file system of this path read-only.
    pub(super) fn check_writable(&self, path: &str) -> Result<(), Errno> {
        if self.root.container.protects(path) {
            return Err(libc::EROFS);
        }
        self.world.faults().map_or(Ok(()), |faults| faults.check_writable(path))
    }

    pub(super) fn take_from_file(&mut self, object: usize, most: usize, at: Option<u64>) -> Result<Vec<u8>, Errno> {
        let Kind::File(open) = &mut self.objects[object].kind else { return Err(libc::EBADF) };
        let (from, file) = (at.unwrap_or(open.position), open.file);
        if let Some(faults) = self.world.faults() {
            faults.check_readable(self.world.files(), file, [from, from.saturating_add(most as u64)])?;
        }
        let data = self.world.files().data.get(&file);
        let mut bytes = vec![0; most.min(data.map_or(0, |data| data.len()).saturating_sub(from) as usize)];
        data.into_iter().for_each(|data| _ = data.read(from, &mut bytes));
        open.position += if at.is_none() { bytes.len() as u64 } else { 0 };
        if !bytes.is_empty() {
            self.notify_inotify(file, libc::IN_ACCESS);
        }
        Ok(bytes)
    }

    pub(super) fn put_into_file(
        &mut self,
        thread: usize,
        object: usize,
        bytes: &[u8],
        at: Option<u64>,
    ) -> Result<usize, Errno> {
        let largest = self.process(thread).limit(libc::RLIMIT_FSIZE as _)[0];
        let Kind::File(open) = &mut self.objects[object].kind else { return Err(libc::EBADF) };
        let (file, length) = (open.file, self.world.files().length(open.file));
        let from = if open.appends { length } else { at.unwrap_or(open.position) };
        if from >= largest && !bytes.is_empty() {
            self.send_signal(0, (self.threads[thread].process, Some(thread)), libc::SIGXFSZ);
            return Err(libc::EFBIG);
        }
        let mut fits = bytes.len().min(largest.saturating_sub(from) as usize);
        if let Some(faults) = self.world.faults().filter(|_| !is_in(&open.path, IN_MEMORY) && fits > 0) {
            faults.check_writable(&open.path)?;
            fits =
                Some(faults.room(self.world.files(), file, from, fits)).filter(|&fits| fits > 0).ok_or(libc::ENOSPC)?;
        }
        if fits > 0 {
            let end = from.saturating_add(fits as u64);
            // A file that fills the whole disk has run out of space, and is not too large.
            if from > self.largest_offset() {
                return Err(libc::EFBIG);
            }
            fits = self.fitting(file, [from, end]) as usize;
            if fits == 0 {
                return Err(libc::ENOSPC);
            }
            self.check_host_memory(fits as u64)?;
        }
        let (bytes, end, tree) = (&bytes[..fits], from + fits as u64, self.world.files());
        let Kind::File(open) = &mut self.objects[object].kind else { return Err(libc::EBADF) };
        if at.is_none() {
            open.position = end;
        }
        let has_blocks = tree.data.get(&file).is_some_and(|data| data.room_at(from) >= fits as u64);
        let overwrites_directly = open.is_direct && end <= length && has_blocks;
        if !bytes.is_empty() {
            self.change_disk(Change::Write { file, at: from, data: bytes.into(), time: self.file_time() });
        }
        if overwrites_directly {
            self.world.change(Change::Direct { file, range: [from, end] });
        }
        Ok(bytes.len())
    }
}
