//! The system calls for System V semaphores.

use super::{CallResult, DONE, value};
use crate::abi::{Errno, Ptr, SECOND, TIMESPEC, u32_at, u32s, u64s};
use crate::credentials::Capability;
use crate::machine::semaphores::{HIGHEST, Operation, Semaphore, SemaphoreSet};
use crate::machine::{Answer, Machine, Next, State, Wait};
use crate::world::World;

/// `SEMMNI`, `SEMMSL` and `SEMOPM`, as Linux sets them by default.
const MOST_SETS: u32 = 32_000;
const MOST_IN_SET: u32 = 32_000;
const MOST_OPERATIONS: u32 = 500;
/// `SEMMNS`. Linux's default would let a guest take gigabytes of the supervisor's memory.
const MOST_SEMAPHORES: u32 = 1_024_000;

/// The permissions on a set.
const READ: u32 = 4;
const ALTER: u32 = 2;

fn u16_at(bytes: &[u8], at: usize) -> u16 {
    u16::from_le_bytes([bytes[at], bytes[at + 1]])
}

fn decode_operation(bytes: &[u8]) -> Operation {
    let flags = i32::from(u16_at(bytes, 4));
    Operation {
        index: u16_at(bytes, 0).into(),
        change: u16_at(bytes, 2).cast_signed().into(),
        may_wait: flags & libc::IPC_NOWAIT == 0,
        is_undone: flags & libc::SEM_UNDO != 0,
    }
}

fn alters(operations: &[Operation]) -> bool {
    operations.iter().any(|operation| operation.change != 0)
}

/// The `semid_ds` of a set.
fn encode_status(set: &SemaphoreSet) -> Vec<u8> {
    let mut bytes = u32s(&[set.key, set.owner[0], set.owner[1], set.creator[0], set.creator[1], set.mode]);
    bytes.resize(size_of::<libc::ipc_perm>(), 0);
    bytes.extend(u64s(&[set.operated_at, 0, set.changed_at, 0, set.members.len() as u64, 0, 0]));
    bytes
}

impl<W: World> Machine<W> {
    /// The set with this id, if a thread has these permissions on it.
    fn semaphore_set(&mut self, thread: usize, id: i32, wanted: u32) -> Result<&mut SemaphoreSet, Errno> {
        let set = self.semaphores.sets.get_mut(&id).ok_or(libc::EINVAL)?;
        let caller = &self.threads[thread].inherited.credentials;
        let is_member = |group: u32| group == caller.group.effective || caller.groups.contains(&group);
        let granted = if [set.owner[0], set.creator[0]].contains(&caller.user.effective) {
            set.mode >> 6
        } else if is_member(set.owner[1]) || is_member(set.creator[1]) {
            set.mode >> 3
        } else {
            set.mode
        };
        if wanted & !granted == 0 || caller.has(Capability::IpcOwner) { Ok(set) } else { Err(libc::EACCES) }
    }

    /// The set with this id, if a thread may remove it or change its permissions.
    fn own_semaphore_set(&mut self, thread: usize, id: i32) -> Result<&mut SemaphoreSet, Errno> {
        let set = self.semaphores.sets.get_mut(&id).ok_or(libc::EINVAL)?;
        let caller = &self.threads[thread].inherited.credentials;
        if ![set.owner[0], set.creator[0]].contains(&caller.user.effective) {
            caller.require(Capability::SysAdmin)?;
        }
        Ok(set)
    }

    fn semaphore_count(&self) -> u32 {
        self.semaphores.sets.values().map(|set| set.members.len() as u32).sum()
    }

    pub(super) fn semget(&mut self, thread: usize, key: u32, count: u32, flags: i32) -> CallResult {
        if count > MOST_IN_SET {
            return Err(libc::EINVAL);
        }
        let (is_private, creates) = (key == libc::IPC_PRIVATE as u32, flags & libc::IPC_CREAT != 0);
        let (mode, sets) = (flags.cast_unsigned() & 0o777, &self.semaphores.sets);
        match sets.iter().find(|(_, set)| !is_private && set.key == key) {
            Some(_) if creates && flags & libc::IPC_EXCL != 0 => Err(libc::EEXIST),
            Some((_, set)) if count as usize > set.members.len() => Err(libc::EINVAL),
            Some((&id, _)) => self.semaphore_set(thread, id, (mode >> 6 | mode >> 3 | mode) & 7).and(value(id as u64)),
            None if !is_private && !creates => Err(libc::ENOENT),
            None if count == 0 => Err(libc::EINVAL),
            None if sets.len() >= MOST_SETS as usize || self.semaphore_count() + count > MOST_SEMAPHORES => {
                Err(libc::ENOSPC)
            }
            None => {
                let (id, owner) = (self.semaphores.next_id, self.credentials(thread).owner());
                self.semaphores.next_id = id.checked_add(1).ok_or(libc::ENOSPC)?;
                let (members, changed_at) = (vec![Semaphore::default(); count as usize], self.wall() / SECOND);
                let set = SemaphoreSet { key, owner, creator: owner, mode, changed_at, members, ..Default::default() };
                self.semaphores.sets.insert(id, set);
                value(id as u64)
            }
        }
    }

    pub(super) fn semop(&mut self, thread: usize, id: i32, (list, count): (Ptr, u32), timeout: Ptr) -> CallResult {
        match count {
            0 => return Err(libc::EINVAL),
            1..=MOST_OPERATIONS => {}
            _ => return Err(libc::E2BIG),
        }
        let bytes = self.load(thread, list, count as usize * size_of::<libc::sembuf>())?;
        let operations: Vec<Operation> = bytes.chunks(size_of::<libc::sembuf>()).map(decode_operation).collect();
        let timeout = self.load_timeout(thread, timeout, TIMESPEC)?;
        let members = self.semaphore_set(thread, id, 0)?.members.len();
        if operations.iter().any(|operation| operation.index >= members) {
            return Err(libc::EFBIG);
        }
        let (process, now) = (self.process(thread).id, self.wall() / SECOND);
        let set = self.semaphore_set(thread, id, if alters(&operations) { ALTER } else { READ })?;
        if set.operate(process, &operations, now)? {
            self.serve_semaphore_waiters(id);
            return DONE;
        }
        if self.has_expired(thread, timeout) {
            return Err(libc::EAGAIN);
        }
        self.threads[thread].semaphore_operations = operations;
        Ok(Answer::Block(Wait::Semaphores(id)))
    }

    /// The threads that wait for a set, in the order of their arrival. Those that only wait for zero come first.
    fn semaphore_waiters(&self, id: i32) -> Vec<usize> {
        let waits = |&thread: &usize| self.threads[thread].state == State::Blocked(Wait::Semaphores(id));
        let mut waiters: Vec<usize> = (0..self.threads.len()).filter(waits).collect();
        waiters.sort_by_key(|&thread| (alters(&self.threads[thread].semaphore_operations), self.threads[thread].wait));
        waiters
    }

    /// Carries out the operations of waiters before they wake up, so that no other thread can overtake them.
    fn serve_semaphore_waiters(&mut self, id: i32) {
        let (mut waiters, mut at, now) = (self.semaphore_waiters(id), 0, self.wall() / SECOND);
        while let Some(&waiter) = waiters.get(at) {
            let (process, operations) = (self.process(waiter).id, &self.threads[waiter].semaphore_operations);
            let set = self.semaphores.sets.get_mut(&id).ok_or(libc::EIDRM);
            match set.and_then(|set| set.operate(process, operations, now)) {
                Ok(false) => at += 1,
                result => {
                    self.wake(waiter, Next::Return(-i64::from(result.err().unwrap_or(0))));
                    waiters.remove(at);
                    // Its operations may be what an earlier waiter needs.
                    at = 0;
                }
            }
        }
    }

    /// Applies `SEM_UNDO` for a process that has ended.
    pub(super) fn undo_semaphores(&mut self, process: usize) {
        let (process, sets) = (self.processes[process].id, self.semaphores.sets.iter_mut());
        let changed: Vec<i32> = sets.filter_map(|(&id, set)| set.undo_for(process).then_some(id)).collect();
        for id in changed {
            self.serve_semaphore_waiters(id);
        }
    }

    pub(super) fn semctl(&mut self, thread: usize, (id, index): (i32, u32), command: i32, argument: Ptr) -> CallResult {
        match command {
            _ if id < 0 => Err(libc::EINVAL),
            libc::GETVAL | libc::GETPID | libc::GETNCNT | libc::GETZCNT => {
                let member = *self.semaphore_set(thread, id, READ)?.members.get(index as usize).ok_or(libc::EINVAL)?;
                value(match command {
                    libc::GETVAL => member.value as u64,
                    libc::GETPID => member.last_user.into(),
                    _ => self.count_semaphore_waiters(id, index as usize, command == libc::GETZCNT),
                })
            }
            libc::GETALL => {
                let members = &self.semaphore_set(thread, id, READ)?.members;
                let bytes: Vec<u8> = members.iter().flat_map(|it| (it.value as u16).to_le_bytes()).collect();
                self.store(thread, argument, &bytes).and(DONE)
            }
            libc::SETVAL => self.set_semaphores(thread, id, index as usize, &[argument.0 as i32]),
            libc::SETALL => {
                let count = self.semaphore_set(thread, id, ALTER)?.members.len();
                let bytes = self.load(thread, argument, 2 * count)?;
                let values: Vec<i32> = bytes.chunks(2).map(|bytes| u16_at(bytes, 0).into()).collect();
                self.set_semaphores(thread, id, 0, &values)
            }
            libc::IPC_STAT => {
                let status = encode_status(self.semaphore_set(thread, id, READ)?);
                self.store(thread, argument, &status).and(DONE)
            }
            // These take a position in the table of sets, which is the id here.
            libc::SEM_STAT | libc::SEM_STAT_ANY => {
                let wanted = if command == libc::SEM_STAT { READ } else { 0 };
                let status = encode_status(self.semaphore_set(thread, id, wanted)?);
                self.store(thread, argument, &status).and(value(id as u64))
            }
            libc::IPC_SET => {
                let (given, now) = (self.load(thread, argument, size_of::<libc::ipc_perm>())?, self.wall() / SECOND);
                let set = self.own_semaphore_set(thread, id)?;
                set.owner = [u32_at(&given, 4), u32_at(&given, 8)];
                (set.mode, set.changed_at) = (u32_at(&given, 20) & 0o777, now);
                DONE
            }
            libc::IPC_RMID => {
                self.own_semaphore_set(thread, id)?;
                self.semaphores.sets.remove(&id);
                self.serve_semaphore_waiters(id);
                DONE
            }
            libc::IPC_INFO | libc::SEM_INFO => self.store_semaphore_limits(thread, argument, command == libc::SEM_INFO),
            _ => Err(libc::EINVAL),
        }
    }

    /// How many threads wait for a semaphore to become zero, or else to increase.
    fn count_semaphore_waiters(&self, id: i32, index: usize, for_zero: bool) -> u64 {
        let is_meant = |&waiter: &usize| {
            let operations = &self.threads[waiter].semaphore_operations;
            let obstacle = self.semaphores.sets[&id].obstacle(self.process(waiter).id, operations);
            matches!(obstacle, Ok(Some(it)) if it.index == index && (it.change == 0) == for_zero)
        };
        self.semaphore_waiters(id).into_iter().filter(is_meant).count() as u64
    }

    /// Sets the semaphores from the index `first` on. Earlier operations on them are no longer undone.
    fn set_semaphores(&mut self, thread: usize, id: i32, first: usize, values: &[i32]) -> CallResult {
        if values.iter().any(|value| !(0..=HIGHEST).contains(value)) {
            return Err(libc::ERANGE);
        }
        let (last_user, now, indices) = (self.process(thread).id, self.wall() / SECOND, first..first + values.len());
        let set = self.semaphore_set(thread, id, ALTER)?;
        for (member, &value) in set.members.get_mut(indices.clone()).ok_or(libc::EINVAL)?.iter_mut().zip(values) {
            *member = Semaphore { value, last_user };
        }
        set.undo.retain(|(_, index), _| !indices.contains(index));
        set.changed_at = now;
        self.serve_semaphore_waiters(id);
        DONE
    }

    /// Stores a `seminfo`, and returns the highest id. With `shows_usage`, two of its fields count what exists.
    fn store_semaphore_limits(&self, thread: usize, to: Ptr, shows_usage: bool) -> CallResult {
        /// `SEMUSZ`, which Linux reports and does not use.
        const UNDO_SIZE: u32 = 20;
        let (sets, highest) = (&self.semaphores.sets, HIGHEST.cast_unsigned());
        let limits = [MOST_SEMAPHORES, MOST_SETS, MOST_SEMAPHORES, MOST_SEMAPHORES, MOST_IN_SET];
        let rest = if shows_usage {
            [sets.len() as u32, highest, self.semaphore_count()]
        } else {
            [UNDO_SIZE, highest, highest]
        };
        self.store(thread, to, &u32s(&[&limits[..], &[MOST_OPERATIONS; 2], &rest].concat()))?;
        value(sets.last_key_value().map_or(0, |(&id, _)| id as u64))
    }
}
