//! System V shared memory.

use std::rc::Rc;

use super::{Call, DONE, failure};
use crate::guest;
use crate::machine::{Answer, Machine, Memory, Shared, USER, View};
use crate::world::World;

/// How many pieces a machine may have. Each takes a descriptor of the supervisor.
const MOST: usize = 256;

impl<W: World> Machine<W> {
    pub(super) fn share(&mut self, thread: usize, call: Call) -> Answer {
        let [a, b, c, ..] = call.args;
        let unused =
            |(&index, piece): (&usize, &Shared)| (piece.is_removed && self.attached(index) == 0).then_some(index);
        self.shared
            .iter()
            .filter_map(unused)
            .collect::<Vec<_>>()
            .into_iter()
            .for_each(|index| _ = self.shared.remove(&index));
        match call.number {
            libc::SYS_shmget => return self.find_shared(a as u32 as u64, b, c as i32),
            libc::SYS_shmdt => return self.detach(thread, a),
            _ => {}
        }
        let index = a as u32 as usize;
        let Some(Shared { key, size, content, .. }) = self.shared.get(&index).cloned() else {
            return failure(libc::EINVAL);
        };
        match (call.number, b as i32) {
            (libc::SYS_shmat, _) => {
                let writes = if c as i32 & libc::SHM_RDONLY == 0 { libc::PROT_WRITE } else { 0 };
                let flags = libc::MAP_SHARED | if b == 0 { 0 } else { libc::MAP_FIXED_NOREPLACE };
                let fd = self.open_real(thread, &guest::path_of(&content), libc::O_RDWR) as u64;
                let args = [b, size, (libc::PROT_READ | writes) as u64, flags as u64, fd, 0];
                let answer = self.map_shared(thread, Memory::Shared(index), args);
                self.real_call(thread, libc::SYS_close, [fd, 0, 0, 0, 0, 0]);
                answer
            }
            (_, libc::IPC_STAT) => {
                // A `shmid_ds`: the key, the owner and the creator, the size, and how often it is attached.
                let mut words = [0; 14];
                (words[0], words[1], words[2], words[6]) =
                    (key | USER << 32, USER | USER << 32, USER | 0o600 << 32, size);
                words[11] = self.attached(index) as u64;
                self.store(thread, c, &words.map(u64::to_le_bytes).concat());
                DONE
            }
            (_, libc::IPC_RMID) => {
                self.shared
                    .entry(index)
                    .and_modify(|piece| (piece.key, piece.is_removed) = (libc::IPC_PRIVATE as u64, true));
                DONE
            }
            (_, command) => Answer::Unknown(format!("the command {command} of shmctl")),
        }
    }

    fn attached(&self, index: usize) -> usize {
        let views = self.processes.iter().filter(|it| it.ended.is_none()).flat_map(|it| &it.views);
        views.filter(|view| view.memory == Memory::Shared(index)).count()
    }

    fn detach(&mut self, thread: usize, start: u64) -> Answer {
        let views = &mut self.processes[self.threads[thread].process].views;
        let is_it = |view: &View| view.addresses.start == start && matches!(view.memory, Memory::Shared(_));
        let Some(view) = views.iter().rposition(is_it).map(|place| views.remove(place)) else {
            return failure(libc::EINVAL);
        };
        Answer::Return(self.real_call(thread, libc::SYS_munmap, [start, view.addresses.end - start, 0, 0, 0, 0]))
    }

    fn find_shared(&mut self, key: u64, size: u64, flags: i32) -> Answer {
        let (is_private, creates) = (key == libc::IPC_PRIVATE as u64, flags & libc::IPC_CREAT != 0);
        match self.shared.iter().find(|(_, shared)| !is_private && shared.key == key) {
            Some(_) if creates && flags & libc::IPC_EXCL != 0 => failure(libc::EEXIST),
            Some((_, shared)) if size > shared.size => failure(libc::EINVAL),
            Some((&index, _)) => Answer::Return(index as i64),
            None if !is_private && !creates => failure(libc::ENOENT),
            None if !(1..=super::info::MEMORY).contains(&size) => failure(libc::EINVAL),
            None if self.shared.len() >= MOST => failure(libc::ENOSPC),
            None => {
                let (index, content) = (self.new_memory(), Rc::new(guest::in_memory(&[], size)));
                self.shared.insert(index, Shared { key, size, content, is_removed: false });
                Answer::Return(index as i64)
            }
        }
    }
}
