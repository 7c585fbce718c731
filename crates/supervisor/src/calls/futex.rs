//! Futexes: threads block until a word of memory changes.

use super::{CallResult, value};
use crate::abi::{Ptr, TIMESPEC};
use crate::machine::{Answer, Machine, Memory, Next, State, Wait};
use crate::world::World;

/// A word: whose it is, and where.
type Word = (Memory, u64);

const COMMAND: i32 = 0x7f;
const IS_PRIVATE: i32 = 128;
const IS_WALL: i32 = 256;

impl<W: World> Machine<W> {
    /// The word at an address. Other processes may know it by another one.
    fn word_at(&self, thread: usize, Ptr(address): Ptr, op: i32) -> Word {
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
        if !address.0.is_multiple_of(4) {
            return Err(libc::EINVAL);
        }
        let word = self.word_at(thread, address, op);
        match op & COMMAND {
            command @ (libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET) => {
                if self.load_u32(thread, address)? != number {
                    return Err(libc::EAGAIN);
                }
                // The plain operation takes a duration, and the other one an instant.
                let (is_plain, timeout) = (command == libc::FUTEX_WAIT, self.load_timeout(thread, timeout, TIMESPEC)?);
                let timeout =
                    timeout.map(|time| if is_plain { time } else { self.until_clock(op & IS_WALL != 0, time) });
                if self.has_expired(thread, timeout) {
                    return Err(libc::ETIMEDOUT);
                }
                let bits = if is_plain { u32::MAX } else { last };
                Ok(Answer::Block(Wait::Futex { memory: word.0, address: word.1, bits }))
            }
            libc::FUTEX_WAKE => value(self.wake_futex(word, number, u32::MAX)),
            libc::FUTEX_WAKE_BITSET => value(self.wake_futex(word, number, last)),
            libc::FUTEX_CMP_REQUEUE if self.load_u32(thread, address)? != last => Err(libc::EAGAIN),
            libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE => {
                let woken = self.wake_futex(word, number, u32::MAX);
                value(woken + self.move_waiters(word, self.word_at(thread, other, op), timeout.0))
            }
            libc::FUTEX_WAKE_OP => {
                self.wake_by_operation(thread, op, [address, other], [number, timeout.0 as u32], last)
            }
            command => Err(self.unsupported(thread, &format!("the operation {command} of futex"), libc::ENOSYS)),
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

    /// Lets at most this number of waiters wait at another address.
    fn move_waiters(&mut self, word: Word, other: Word, most: u64) -> u64 {
        let mut moved = 0;
        for waiting in self.futex_waiters(word) {
            if moved < most
                && let State::Blocked(Wait::Futex { memory, address, .. }) = &mut self.threads[waiting].state
            {
                (*memory, *address) = other;
                moved += 1;
            }
        }
        moved
    }

    /// Those who wait for a futex, in the order in which they came.
    fn futex_waiters(&self, word: Word) -> Vec<usize> {
        let waits = |thread: usize| {
            matches!(self.threads[thread].state, State::Blocked(Wait::Futex { memory: m, address: a, .. })
                if (m, a) == word)
        };
        let mut waiters: Vec<usize> = (0..self.threads.len()).filter(|&thread| waits(thread)).collect();
        waiters.sort_by_key(|&thread| self.threads[thread].wait);
        waiters
    }

    fn wake_futex(&mut self, word: Word, most: u32, mask: u32) -> u64 {
        let mut woken = 0;
        for thread in self.futex_waiters(word) {
            let State::Blocked(Wait::Futex { bits, .. }) = self.threads[thread].state else { continue };
            if woken < u64::from(most) && bits & mask != 0 {
                self.wake(thread, Next::Return(0));
                woken += 1;
            }
        }
        woken
    }

    /// A thread has ended: sets its word to 0, and wakes the thread that joins it.
    pub(super) fn clear_word(&mut self, thread: usize) {
        let address = self.threads[thread].clear_at_end;
        if !address.is_null() && self.store(thread, address, &[0; 4]).is_ok() {
            self.wake_futex(self.word_at(thread, address, 0), 1, u32::MAX);
        }
    }
}
