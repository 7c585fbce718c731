//! System V shared memory.

use std::rc::Rc;

use super::{CallResult, DONE, value};
use crate::abi::{Errno, Fd, Ptr, u64s};
use crate::guest;
use crate::machine::{Machine, Memory, Segment, View};
use crate::world::World;

/// How many segments a machine may have. Each takes a descriptor of the supervisor.
const MOST: usize = 256;

impl<W: World> Machine<W> {
    fn attached(&self, id: usize) -> usize {
        let views = self.processes.iter().filter(|it| it.ended.is_none()).flat_map(|it| &it.views);
        views.filter(|view| view.memory == Memory::Shared(id)).count()
    }

    /// Frees the segments that are removed, and that no process has attached any more.
    fn free_segments(&mut self) {
        let removed: Vec<usize> = self.segments.iter().filter(|(_, it)| it.is_removed).map(|(&id, _)| id).collect();
        for id in removed {
            if self.attached(id) == 0 {
                self.segments.remove(&id);
            }
        }
    }

    fn segment(&mut self, id: i32) -> Result<&mut Segment, Errno> {
        self.free_segments();
        self.segments.get_mut(&(id as usize)).ok_or(libc::EINVAL)
    }

    pub(super) fn shmget(&mut self, key: u32, size: u64, flags: i32) -> CallResult {
        self.free_segments();
        let (key, creates) = (u64::from(key), flags & libc::IPC_CREAT != 0);
        let is_private = key == libc::IPC_PRIVATE as u64;
        match self.segments.iter().find(|(_, segment)| !is_private && segment.key == key) {
            Some(_) if creates && flags & libc::IPC_EXCL != 0 => Err(libc::EEXIST),
            Some((_, segment)) if size > segment.size => Err(libc::EINVAL),
            Some((&id, _)) => value(id as u64),
            None if !is_private && !creates => Err(libc::ENOENT),
            None if !(1..=self.memory_size()).contains(&size) => Err(libc::EINVAL),
            None if self.segments.len() >= MOST => Err(libc::ENOSPC),
            None => {
                let content = Rc::new(guest::in_memory(&[], size).map_err(|why| self.end_run(why))?);
                let id = self.processes.new_memory();
                self.segments.insert(id, Segment { key, size, content, is_removed: false });
                value(id as u64)
            }
        }
    }

    pub(super) fn shmat(&mut self, thread: usize, id: i32, address: Ptr, flags: i32) -> CallResult {
        let Segment { size, content, .. } = self.segment(id)?.clone();
        let protection = libc::PROT_READ | if flags & libc::SHM_RDONLY == 0 { libc::PROT_WRITE } else { 0 };
        let flags = libc::MAP_SHARED | if address.is_null() { 0 } else { libc::MAP_FIXED_NOREPLACE };
        let fd = self.open_real(thread, &guest::path_of(&content), libc::O_RDWR)?;
        let start = self.map_natively(thread, address, size, [protection, flags], (Fd(fd as i32), 0));
        let (start, memory) =
            (self.native_call(thread, libc::SYS_close, &[fd]).and(start)?, Memory::Shared(id as usize));
        self.add_view(thread, View { addresses: start..start + size, memory, offset: 0 })
    }

    pub(super) fn shmdt(&mut self, thread: usize, Ptr(start): Ptr) -> CallResult {
        let views = &mut self.process_mut(thread).views;
        let is_it = |view: &View| view.addresses.start == start && matches!(view.memory, Memory::Shared(_));
        let view = views.iter().rposition(is_it).map(|place| views.remove(place)).ok_or(libc::EINVAL)?;
        self.native_call(thread, libc::SYS_munmap, &[start, view.addresses.end - start]).and(DONE)
    }

    pub(super) fn shmctl(&mut self, thread: usize, id: i32, command: i32, to: Ptr) -> CallResult {
        let segment = self.segment(id)?;
        match command {
            libc::IPC_RMID => (segment.key, segment.is_removed) = (libc::IPC_PRIVATE as u64, true),
            libc::IPC_STAT => {
                let (key, size) = (segment.key, segment.size);
                let ([user, group], attached) =
                    (self.credentials(thread).owner().map(u64::from), self.attached(id as usize));
                // A `shmid_ds`: the key, the owner, the creator and the mode; the size; how often it is attached.
                let permissions = [key | user << 32, group | user << 32, group | 0o600 << 32, 0, 0, 0];
                self.store(
                    thread,
                    to,
                    &u64s(&[&permissions[..], &[size, 0, 0, 0, 0, attached as u64, 0, 0]].concat()),
                )?;
            }
            libc::SHM_LOCK | libc::SHM_UNLOCK => {}
            _ => return Err(self.unsupported(thread, &format!("the command {command} of shmctl"), libc::EINVAL)),
        }
        DONE
    }
}
