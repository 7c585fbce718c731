//! The sets of System V semaphores of a machine, and their atomic operations.

use std::collections::BTreeMap;

use crate::abi::Errno;

/// `SEMVMX`, the highest value of a semaphore.
pub(crate) const HIGHEST: i32 = 32_767;

#[derive(Clone, Default)]
pub(crate) struct Semaphores {
    pub(crate) sets: BTreeMap<i32, SemaphoreSet>,
    pub(crate) next_id: i32,
}

#[derive(Clone, Copy, Default)]
pub(crate) struct Semaphore {
    pub(crate) value: i32,
    /// The id of the process that has used it last.
    pub(crate) last_user: u32,
}

#[derive(Clone, Default)]
pub(crate) struct SemaphoreSet {
    pub(crate) key: u32,
    /// The user and the group of its owner, and of its creator.
    pub(crate) owner: [u32; 2],
    pub(crate) creator: [u32; 2],
    pub(crate) mode: u32,
    /// The times of the last `semop` and of the last change by `semctl`, in seconds.
    pub(crate) operated_at: u64,
    pub(crate) changed_at: u64,
    pub(crate) members: Vec<Semaphore>,
    /// What is added to a semaphore when a process ends, by the id of the process and the index of the semaphore.
    pub(crate) undo: BTreeMap<(u32, usize), i32>,
}

/// A `struct sembuf`.
#[derive(Clone, Copy)]
pub(crate) struct Operation {
    pub(crate) index: usize,
    /// What it adds. An operation with 0 waits until the semaphore is 0.
    pub(crate) change: i32,
    pub(crate) may_wait: bool,
    pub(crate) is_undone: bool,
}

impl SemaphoreSet {
    /// The first of these operations of a process that has to wait, if any.
    pub(crate) fn obstacle(&self, process: u32, operations: &[Operation]) -> Result<Option<Operation>, Errno> {
        for (at, operation) in operations.iter().enumerate() {
            let so_far = || operations[..=at].iter().filter(|other| other.index == operation.index);
            let value = self.members[operation.index].value + so_far().map(|it| it.change).sum::<i32>();
            if value < 0 || operation.change == 0 && value != 0 {
                return if operation.may_wait { Ok(Some(*operation)) } else { Err(libc::EAGAIN) };
            }
            let undone: i32 = so_far().filter(|it| it.is_undone).map(|it| it.change).sum();
            let undo = self.undo.get(&(process, operation.index)).unwrap_or(&0) - undone;
            if value > HIGHEST || i16::try_from(undo).is_err() {
                return Err(libc::ERANGE);
            }
        }
        Ok(None)
    }

    /// Carries out all of these operations or none. Returns `false` if the process has to wait.
    pub(crate) fn operate(&mut self, process: u32, operations: &[Operation], now: u64) -> Result<bool, Errno> {
        if self.obstacle(process, operations)?.is_some() {
            return Ok(false);
        }
        for operation in operations {
            let member = &mut self.members[operation.index];
            *member = Semaphore { value: member.value + operation.change, last_user: process };
            if operation.is_undone {
                *self.undo.entry((process, operation.index)).or_default() -= operation.change;
            }
        }
        self.operated_at = now;
        Ok(true)
    }

    /// Undoes the operations that a process has made with `SEM_UNDO`. Returns whether there were any.
    pub(crate) fn undo_for(&mut self, process: u32) -> bool {
        let before = self.undo.len();
        self.undo.retain(|&(of, index), &mut change| {
            if of == process && change != 0 {
                let value = (self.members[index].value + change).clamp(0, HIGHEST);
                self.members[index] = Semaphore { value, last_user: process };
            }
            of != process
        });
        self.undo.len() < before
    }
}
