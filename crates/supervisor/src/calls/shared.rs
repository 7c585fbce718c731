//! System V shared memory: new memory that children inherit. Other processes cannot attach to it.

use super::{Call, DONE, failure};
use crate::machine::{Answer, Machine, Shared};
use crate::world::World;

impl<W: World> Machine<W> {
    pub(super) fn share(&mut self, thread: usize, call: Call) -> Answer {
        let [a, b, c, ..] = call.args;
        match call.number {
            libc::SYS_shmget => return self.find_shared(a, b, c as i32),
            libc::SYS_shmdt => return DONE,
            _ => {}
        }
        let Some(shared) = self.shared.get_mut((a as usize).wrapping_sub(1)) else { return failure(libc::EINVAL) };
        match (call.number, b as i32) {
            (libc::SYS_shmat, _) if shared.is_attached => {
                Answer::Unknown("System V memory that is attached twice".to_owned())
            }
            (libc::SYS_shmat, _) => {
                shared.is_attached = true;
                let (access, flags) = (libc::PROT_READ | libc::PROT_WRITE, libc::MAP_SHARED | libc::MAP_ANONYMOUS);
                let args = [b, shared.size, access as u64, flags as u64, u64::MAX, 0];
                Answer::Return(self.real_call(thread, libc::SYS_mmap, args))
            }
            (_, libc::IPC_STAT) => {
                // A `shmid_ds`, of which only the size is told.
                let mut words = [0; 14];
                words[6] = shared.size;
                self.store(thread, c, &words.map(u64::to_le_bytes).concat());
                DONE
            }
            (_, libc::IPC_RMID) => {
                shared.key = libc::IPC_PRIVATE as u64;
                DONE
            }
            (_, command) => Answer::Unknown(format!("the command {command} of shmctl")),
        }
    }

    fn find_shared(&mut self, key: u64, size: u64, flags: i32) -> Answer {
        let (is_private, creates) = (key == libc::IPC_PRIVATE as u64, flags & libc::IPC_CREAT != 0);
        match self.shared.iter().position(|shared| !is_private && shared.key == key) {
            Some(_) if creates && flags & libc::IPC_EXCL != 0 => failure(libc::EEXIST),
            Some(index) => Answer::Return(index as i64 + 1),
            None if !is_private && !creates => failure(libc::ENOENT),
            None => {
                self.shared.push(Shared { key, size, is_attached: false });
                Answer::Return(self.shared.len() as i64)
            }
        }
    }
}
