//! Reads and sets scheduling attributes, which have no effect, and resource limits.

use std::ops::RangeInclusive;

use super::{CallResult, DONE, value};
use crate::abi::{Errno, Ptr, TIMESPEC, encode_time, u64s};
use crate::credentials::Capability;
use crate::machine::{Inherited, Machine};
use crate::world::World;

/// The number of resources that have limits.
pub(super) const RESOURCES: u32 = 16;

/// The priorities that a scheduling policy has.
pub(super) fn priorities(policy: i32) -> Result<RangeInclusive<i32>, Errno> {
    match policy {
        libc::SCHED_FIFO | libc::SCHED_RR => Ok(1..=99),
        libc::SCHED_OTHER | libc::SCHED_BATCH | libc::SCHED_IDLE => Ok(0..=0),
        _ => Err(libc::EINVAL),
    }
}

impl<W: World> Machine<W> {
    /// The thread that a call names. 0 stands for the caller.
    pub(super) fn named_thread(&self, thread: usize, id: i32) -> Result<usize, Errno> {
        match id {
            0 => Ok(thread),
            _ => self.thread_by_id(id.cast_unsigned()).ok_or(libc::ESRCH),
        }
    }

    pub(super) fn task(&mut self, thread: usize, id: i32) -> Result<&mut Inherited, Errno> {
        let named = self.named_thread(thread, id)?;
        Ok(&mut self.threads[named].inherited)
    }

    /// A bit for each processor of the machine.
    pub(super) fn all_processors(&self) -> u64 {
        u64::MAX >> (64 - self.world.settings().processors)
    }

    pub(super) fn sched_getaffinity(&mut self, thread: usize, id: i32, size: u32, to: Ptr) -> CallResult {
        if size == 0 || !size.is_multiple_of(8) {
            return Err(libc::EINVAL);
        }
        let mask = self.task(thread, id)?.processors & self.all_processors();
        self.store(thread, to, &mask.to_le_bytes()).and(value(8))
    }

    pub(super) fn sched_setaffinity(&mut self, thread: usize, id: i32, size: u32, from: Ptr) -> CallResult {
        let given = self.load(thread, from, size.min(8) as usize)?;
        let mask = given.iter().rev().fold(0, |mask, &byte| mask << 8 | u64::from(byte)) & self.all_processors();
        self.task(thread, id)?.processors = Some(mask).filter(|&mask| mask != 0).ok_or(libc::EINVAL)?;
        DONE
    }

    /// Sets the priority, and the policy if one is given.
    pub(super) fn set_policy(&mut self, thread: usize, id: i32, policy: Option<i32>, parameter: Ptr) -> CallResult {
        let priority = self.load_u32(thread, parameter.non_null().ok_or(libc::EINVAL)?)?.cast_signed();
        let policy = policy.unwrap_or(self.task(thread, id)?.policy[0]) & !libc::SCHED_RESET_ON_FORK;
        if !priorities(policy)?.contains(&priority) {
            return Err(libc::EINVAL);
        }
        if priority > 0 {
            self.credentials(thread).require(Capability::SysNice)?;
        }
        self.task(thread, id)?.policy = [policy, priority];
        DONE
    }

    pub(super) fn sched_getparam(&mut self, thread: usize, id: i32, to: Ptr) -> CallResult {
        let priority = self.task(thread, id)?.policy[1];
        self.store(thread, to, &priority.to_le_bytes()).and(DONE)
    }

    pub(super) fn sched_rr_get_interval(&mut self, thread: usize, id: i32, to: Ptr) -> CallResult {
        self.task(thread, id)?;
        self.store(thread, to, &encode_time(4_000_000, TIMESPEC)).and(DONE)
    }

    /// The thread whose nice value a call is about. For a group or a user, that is the caller.
    pub(super) fn prioritised(&mut self, thread: usize, kind: u32, id: i32) -> Result<&mut Inherited, Errno> {
        match kind as _ {
            libc::PRIO_PROCESS => self.task(thread, id),
            libc::PRIO_PGRP | libc::PRIO_USER => self.task(thread, 0),
            _ => Err(libc::EINVAL),
        }
    }

    pub(super) fn setpriority(&mut self, thread: usize, kind: u32, id: i32, nice: i32) -> CallResult {
        let (may_lower, it) = (self.credentials(thread).has(Capability::SysNice), self.prioritised(thread, kind, id)?);
        if nice < it.nice && !may_lower {
            return Err(libc::EACCES);
        }
        it.nice = nice.clamp(-20, 19);
        DONE
    }

    pub(super) fn prlimit(&mut self, thread: usize, id: i32, resource: u32, [new, old]: [Ptr; 2]) -> CallResult {
        let process = self.named_process(thread, id)?;
        if resource >= RESOURCES {
            return Err(libc::EINVAL);
        }
        let before = self.processes[process].limit(resource);
        if !new.is_null() {
            let [soft, hard] = [self.load_u64(thread, new)?, self.load_u64(thread, new.plus(8))?];
            if soft > hard {
                return Err(libc::EINVAL);
            }
            self.processes[process].limits.insert(resource, [soft, hard]);
        }
        self.store_optional(thread, old, &u64s(&before)).and(DONE)
    }
}
