//! Futexes whose word has the id of their owner: those of robust mutexes and of priority-inheriting (PI) mutexes.
//!
//! The real kernel can do neither, because guests have virtual thread ids.

use libc::{FUTEX_OWNER_DIED, FUTEX_TID_MASK, FUTEX_WAITERS};

use super::futex::Word;
use super::{CallResult, DONE, value};
use crate::abi::{Errno, Ptr, u64_at};
use crate::machine::{Abandoned, Answer, Machine, Next, State, Wait};
use crate::world::World;

/// The size of a `robust_list_head`: the first entry, the offset of the word in each entry, and the entry that is just
/// being locked or unlocked.
const LIST_HEAD: u64 = 24;
/// How many entries of a robust list Linux follows, since it may have a cycle.
const MOST_ENTRIES: usize = 2048;

impl<W: World> Machine<W> {
    pub(super) fn set_robust_list(&mut self, thread: usize, head: Ptr, size: u64) -> CallResult {
        if size != LIST_HEAD {
            return Err(libc::EINVAL);
        }
        self.threads[thread].robust_list = head;
        DONE
    }

    pub(super) fn get_robust_list(&mut self, thread: usize, id: i32, [head, size]: [Ptr; 2]) -> CallResult {
        let named = self.named_thread(thread, id)?;
        if !self.credentials(thread).may_signal(self.credentials(named)) {
            return Err(libc::EPERM);
        }
        self.store(thread, size, &LIST_HEAD.to_le_bytes())?;
        self.store(thread, head, &self.threads[named].robust_list.0.to_le_bytes()).and(DONE)
    }

    /// Marks the robust mutexes that its programs hold, and writes those in mapped files to the disk. Call it before
    /// [`kill`](Self::kill) if the files outlive the programs, so that their successors get `EOWNERDEAD`.
    pub fn abandon_all_mutexes(&mut self) {
        for process in 0..self.processes.len() {
            self.abandon_mutexes(process);
        }
        if self.processes.iter().any(|process| !process.abandoned.is_empty()) {
            self.note_all_writes();
        }
    }

    /// Marks the robust mutexes of a process that is about to lose its memory.
    pub(super) fn abandon_mutexes(&mut self, process: usize) {
        for thread in self.processes[process].threads.clone() {
            self.abandon_mutexes_of(thread);
        }
    }

    /// Marks the robust mutexes of a thread that is about to end. [`Self::pass_on_mutexes`] then wakes their waiters.
    pub(super) fn abandon_mutexes_of(&mut self, thread: usize) {
        let Some(head) = self.threads[thread].robust_list.non_null() else { return };
        let Ok(fields) = self.load(thread, head, LIST_HEAD as usize) else { return };
        // The lowest bit of a pointer marks a PI mutex.
        let (mut entry, offset, changing) = (u64_at(&fields, 0) & !1, u64_at(&fields, 8), u64_at(&fields, 16) & !1);
        for _ in 0..MOST_ENTRIES {
            if entry == head.0 {
                break;
            }
            if entry != changing {
                self.abandon(thread, Ptr(entry).plus(offset), false);
            }
            let Ok(next) = self.load_u64(thread, Ptr(entry)) else { return };
            entry = next & !1;
        }
        if changing != 0 {
            self.abandon(thread, Ptr(changing).plus(offset), true);
        }
    }

    fn abandon(&mut self, thread: usize, address: Ptr, is_changing: bool) {
        let (Ok(before), true) = (self.load_u32(thread, address), address.0.is_multiple_of(4)) else { return };
        let owner = before & FUTEX_TID_MASK;
        // The thread may have unlocked the mutex without waking a waiter, or been woken without locking it.
        let owes_wake_up = is_changing && owner == 0;
        let marked = before & FUTEX_WAITERS | FUTEX_OWNER_DIED;
        if owes_wake_up
            || owner == self.threads[thread].id && self.store(thread, address, &marked.to_le_bytes()).is_ok()
        {
            let wakes = (owes_wake_up || before & FUTEX_WAITERS != 0).then(|| self.word_at(thread, address, 0));
            self.process_mut(thread).abandoned.push(Abandoned { address, before, wakes });
            self.files.may_have_stores = true;
        }
    }

    /// Takes back the marks, because the `execve` of this thread has failed.
    pub(super) fn keep_mutexes(&mut self, thread: usize) {
        for Abandoned { address, before, .. } in std::mem::take(&mut self.process_mut(thread).abandoned) {
            let _ = self.store(thread, address, &before.to_le_bytes());
        }
    }

    /// Wakes a waiter of each mutex whose owner in this process has ended, or is the thread that has `executed`.
    pub(super) fn pass_on_mutexes(&mut self, process: usize, executed: Option<usize>) {
        for word in std::mem::take(&mut self.processes[process].abandoned).into_iter().filter_map(|it| it.wakes) {
            self.wake_futex(word, 1, u32::MAX);
        }
        for waiter in 0..self.threads.len() {
            if let Some((word, owner)) = self.awaited_mutex(waiter)
                && (self.threads[owner].state == State::Gone || Some(owner) == executed)
            {
                self.hand_over(word, FUTEX_OWNER_DIED);
            }
        }
    }

    /// The PI mutex that a thread waits for, and its owner.
    fn awaited_mutex(&self, thread: usize) -> Option<(Word, usize)> {
        let State::Blocked(Wait::PiFutex { word, owner }) = self.threads[thread].state else { return None };
        Some((word, owner))
    }

    /// Where a thread that waits for a PI mutex has its word.
    fn mutex_address(&self, waiter: usize) -> Ptr {
        let [first, _, _, _, second, _] = self.threads[waiter].call_arguments();
        Ptr(if self.threads[waiter].futex_command() == Some(libc::FUTEX_WAIT_REQUEUE_PI) { second } else { first })
    }

    /// Makes the first waiter of a PI mutex its owner. Returns `false` if there is none.
    fn hand_over(&mut self, word: Word, flags: u32) -> bool {
        let waiters = self.waiters_by_priority(|wait| matches!(wait, Wait::PiFutex { word: own, .. } if own == word));
        let Some((&owner, others)) = waiters.split_first() else { return false };
        let locked = self.threads[owner].id | FUTEX_WAITERS | flags;
        let stored = self.store(owner, self.mutex_address(owner), &locked.to_le_bytes());
        self.wake(owner, Next::Return(stored.map_or_else(|errno| -i64::from(errno), |()| 0)));
        for &other in others {
            self.threads[other].state = State::Blocked(Wait::PiFutex { word, owner });
        }
        true
    }

    /// Locks a PI mutex if it is free. Otherwise it marks it as contended, and returns its owner.
    pub(super) fn try_lock_pi(&mut self, thread: usize, address: Ptr) -> Result<Option<usize>, Errno> {
        let (before, id) = (self.load_u32(thread, address)?, self.threads[thread].id);
        match before & FUTEX_TID_MASK {
            0 => self.store(thread, address, &(before & FUTEX_OWNER_DIED | id).to_le_bytes()).and(Ok(None)),
            owner if owner == id => Err(libc::EDEADLK),
            owner => {
                self.store(thread, address, &(before | FUTEX_WAITERS).to_le_bytes())?;
                self.thread_by_id(owner).map(Some).ok_or(libc::ESRCH)
            }
        }
    }

    /// Locks a PI mutex, or else returns what the thread has to wait for.
    fn lock_or_queue(&mut self, thread: usize, word: Word) -> Result<Option<Wait>, Errno> {
        let Some(owner) = self.try_lock_pi(thread, self.mutex_address(thread))? else { return Ok(None) };
        let owners = std::iter::successors(Some(owner), |&it| Some(self.awaited_mutex(it)?.1));
        if owners.take(self.threads.len()).any(|it| it == thread) {
            return Err(libc::EDEADLK);
        }
        self.threads[thread].ticket = self.processes.new_ticket();
        Ok(Some(Wait::PiFutex { word, owner }))
    }

    pub(super) fn lock_pi(&mut self, thread: usize, word: Word, timeout: Option<u64>) -> CallResult {
        match self.lock_or_queue(thread, word)? {
            None => DONE,
            Some(_) if self.has_expired(thread, timeout) => Err(libc::ETIMEDOUT),
            Some(wait) => Ok(Answer::Block(wait)),
        }
    }

    pub(super) fn unlock_pi(&mut self, thread: usize, word: Word, address: Ptr) -> CallResult {
        if self.load_u32(thread, address)? & FUTEX_TID_MASK != self.threads[thread].id {
            return Err(libc::EPERM);
        }
        if self.hand_over(word, 0) { DONE } else { self.store(thread, address, &[0; 4]).and(DONE) }
    }

    /// Lets the first waiter of a condition variable, and up to `more` others, lock a PI mutex or wait for it.
    pub(super) fn requeue_pi(&mut self, op: i32, [condition, mutex]: [Word; 2], more: u32) -> CallResult {
        let mut waiters = self.futex_waiters(condition, u32::MAX);
        waiters.truncate(more as usize + 1);
        for &waiter in &waiters {
            if self.threads[waiter].futex_command() != Some(libc::FUTEX_WAIT_REQUEUE_PI)
                || self.word_at(waiter, self.mutex_address(waiter), op) != mutex
            {
                return Err(libc::EINVAL);
            }
            match self.lock_or_queue(waiter, mutex)? {
                None => self.wake(waiter, Next::Return(0)),
                Some(wait) => self.threads[waiter].state = State::Blocked(wait),
            }
        }
        value(waiters.len() as u64)
    }
}
