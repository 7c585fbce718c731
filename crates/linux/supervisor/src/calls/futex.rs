//! Futexes: threads block until a word of memory changes.

use std::cmp::Reverse;

use super::{CallResult, DONE, value};
use crate::abi::{Ptr, TIMESPEC};
use crate::machine::{Answer, Machine, Memory, Next, State, Wait};
use crate::world::World;

/// A word: whose it is, and where.
pub(super) type Word = (Memory, u64);

const IS_PRIVATE: i32 = 128;
const IS_WALL: i32 = 256;

impl<W: World> Machine<W> {
    /// The word at an address. Other processes may know it by another one.
    pub(super) fn word_at(&self, thread: usize, Ptr(address): Ptr, op: i32) -> Word {
        let process = &self.processes[self.threads[thread].process];
        let shared = (op & IS_PRIVATE == 0).then(|| process.shared_at(address)).flatten();
        shared.unwrap_or((Memory::Own(process.memory), address))
    }

    /// `timeout` is a count for the operations that do not block.
    pub(super) fn futex(
        &mut self,
        thread: usize,
        op: i32,
        [address, other]: [Ptr; 2],
        [number, last]: [u32; 2],
        timeout: Ptr,
    ) -> CallResult {
        let (command, is_wall) = (op & libc::FUTEX_CMD_MASK, op & IS_WALL != 0);
        if is_wall && !matches!(command, libc::FUTEX_WAIT_BITSET | libc::FUTEX_WAIT_REQUEUE_PI | libc::FUTEX_LOCK_PI2) {
            return Err(libc::ENOSYS);
        }
        if !address.0.is_multiple_of(4) {
            return Err(libc::EINVAL);
        }
        let word = self.word_at(thread, address, op);
        match command {
            libc::FUTEX_WAIT_BITSET | libc::FUTEX_WAKE_BITSET if last == 0 => Err(libc::EINVAL),
            libc::FUTEX_WAIT_REQUEUE_PI | libc::FUTEX_CMP_REQUEUE_PI if address == other => Err(libc::EINVAL),
            libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET | libc::FUTEX_WAIT_REQUEUE_PI => {
                if self.load_u32(thread, address)? != number {
                    return Err(libc::EAGAIN);
                }
                // The plain operation takes a duration, and the others an instant.
                let (is_plain, timeout) = (command == libc::FUTEX_WAIT, self.load_timeout(thread, timeout, TIMESPEC)?);
                let timeout = timeout.map(|time| if is_plain { time } else { self.until_clock(is_wall, time) });
                if self.has_expired(thread, timeout) {
                    return Err(libc::ETIMEDOUT);
                }
                self.threads[thread].ticket = self.processes.new_ticket();
                let bits = if command == libc::FUTEX_WAIT_BITSET { last } else { u32::MAX };
                Ok(Answer::Block(Wait::Futex { memory: word.0, address: word.1, bits }))
            }
            libc::FUTEX_WAKE => value(self.wake_futex(word, number, u32::MAX)),
            libc::FUTEX_WAKE_BITSET => value(self.wake_futex(word, number, last)),
            libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE | libc::FUTEX_CMP_REQUEUE_PI => {
                self.requeue(thread, op, [address, other], [number, timeout.0 as u32], last)
            }
            libc::FUTEX_WAKE_OP => {
                self.wake_by_operation(thread, op, [address, other], [number, timeout.0 as u32], last)
            }
            libc::FUTEX_LOCK_PI | libc::FUTEX_LOCK_PI2 => {
                let is_wall = is_wall || command == libc::FUTEX_LOCK_PI;
                let timeout = self.load_timeout(thread, timeout, TIMESPEC)?.map(|time| self.until_clock(is_wall, time));
                self.lock_pi(thread, word, timeout)
            }
            libc::FUTEX_TRYLOCK_PI => self.try_lock_pi(thread, address)?.map_or(DONE, |_| Err(libc::EAGAIN)),
            libc::FUTEX_UNLOCK_PI => self.unlock_pi(thread, word, address),
            _ => Err(libc::ENOSYS),
        }
    }

    /// Changes the second word, wakes the waiters of the first, and perhaps those of the second.
    fn wake_by_operation(
        &mut self,
        thread: usize,
        op: i32,
        [address, other]: [Ptr; 2],
        most: [u32; 2],
        coded: u32,
    ) -> CallResult {
        let signed = |twelve_bits: u32| ((twelve_bits << 20) as i32 >> 20) as u32;
        let (argument, compared) = (signed(coded >> 12 & 0xfff), signed(coded & 0xfff));
        let argument = if coded >> 31 != 0 { 1 << (argument & 31) } else { argument };
        let old = self.load_u32(thread, other)?;
        let new = match coded >> 28 & 7 {
            0 => argument,
            1 => old.wrapping_add(argument),
            2 => old | argument,
            3 => old & !argument,
            _ => old ^ argument,
        };
        self.store(thread, other, &new.to_le_bytes())?;
        let (a, b) = (old as i32, compared as i32);
        let holds = [a == b, a != b, a < b, a <= b, a > b, a >= b].get((coded >> 24 & 0xf) as usize) == Some(&true);
        let mut woken = self.wake_futex(self.word_at(thread, address, op), most[0], u32::MAX);
        if holds {
            woken += self.wake_futex(self.word_at(thread, other, op), most[1], u32::MAX);
        }
        value(woken)
    }

    /// Wakes some waiters of the first word, and moves the next ones to the end of the queue of the second.
    fn requeue(
        &mut self,
        thread: usize,
        op: i32,
        addresses: [Ptr; 2],
        [woken, moved]: [u32; 2],
        expected: u32,
    ) -> CallResult {
        let command = op & libc::FUTEX_CMD_MASK;
        if woken.cast_signed() < 0 || moved.cast_signed() < 0 || !addresses[1].0.is_multiple_of(4) {
            return Err(libc::EINVAL);
        }
        if command != libc::FUTEX_REQUEUE && self.load_u32(thread, addresses[0])? != expected {
            return Err(libc::EAGAIN);
        }
        let [from, to] = addresses.map(|address| self.word_at(thread, address, op));
        if command == libc::FUTEX_CMP_REQUEUE_PI {
            return if woken == 1 { self.requeue_pi(op, [from, to], moved) } else { Err(libc::EINVAL) };
        }
        let mut waiters = self.futex_waiters(from, u32::MAX);
        waiters.truncate((woken + moved) as usize);
        for (place, &waiter) in waiters.iter().enumerate() {
            if place < woken as usize {
                self.wake(waiter, Next::Return(0));
            } else if from != to
                && let State::Blocked(Wait::Futex { memory, address, .. }) = &mut self.threads[waiter].state
            {
                (*memory, *address) = to;
                self.threads[waiter].ticket = self.processes.new_ticket();
            }
        }
        value(waiters.len() as u64)
    }

    /// The threads with such a wait, by their real-time priorities and then in the order in which they came.
    pub(super) fn waiters_by_priority(&self, is_meant: impl Fn(Wait) -> bool) -> Vec<usize> {
        let waits = |&thread: &usize| matches!(self.threads[thread].state, State::Blocked(wait) if is_meant(wait));
        let mut waiters: Vec<usize> = (0..self.threads.len()).filter(waits).collect();
        waiters.sort_by_key(|&thread| (Reverse(self.threads[thread].inherited.policy[1]), self.threads[thread].ticket));
        waiters
    }

    pub(super) fn futex_waiters(&self, word: Word, mask: u32) -> Vec<usize> {
        self.waiters_by_priority(|wait| matches!(wait, Wait::Futex { memory, address, bits } if (memory, address) == word && bits & mask != 0))
    }

    /// As on Linux, a count that is not positive wakes one waiter.
    pub(super) fn wake_futex(&mut self, word: Word, most: u32, mask: u32) -> u64 {
        let mut waiters = self.futex_waiters(word, mask);
        waiters.truncate(most.cast_signed().max(1) as usize);
        for &waiter in &waiters {
            self.wake(waiter, Next::Return(0));
        }
        waiters.len() as u64
    }

    /// A thread has ended: sets its word to 0, and wakes the thread that joins it.
    pub(super) fn clear_word(&mut self, thread: usize) {
        let address = self.threads[thread].clear_at_end;
        if !address.is_null() && self.store(thread, address, &[0; 4]).is_ok() {
            self.wake_futex(self.word_at(thread, address, 0), 1, u32::MAX);
        }
    }
}
