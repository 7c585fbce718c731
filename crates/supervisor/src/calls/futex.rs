//! What locks of all kinds are made of: waiting for a word of memory to change.

use super::{Call, failure};
use crate::bytes::{half, nanoseconds};
use crate::machine::{Answer, Machine, Memory, Next, State, Wait};
use crate::world::World;

/// A word: whose it is, and where.
type Word = (Memory, u64);

const COMMAND: u64 = 0x7f;
const IS_PRIVATE: u64 = 128;
const IS_WALL: u64 = 256;

impl<W: World> Machine<W> {
    /// The word at an address. Other processes may know it by another one.
    fn word_at(&self, thread: usize, address: u64, op: u64) -> Word {
        let process = &self.processes[self.threads[thread].process];
        if op & IS_PRIVATE != 0 {
            return (Memory::Own(process.memory), address);
        }
        process.shared_at(address).unwrap_or((Memory::Inherited, address))
    }

    pub(super) fn futex(&mut self, thread: usize, call: Call) -> Answer {
        let [address, op, value, time, other, last] = call.args;
        let word = self.word_at(thread, address, op);
        let (value, last) = (value as u32, last as u32);
        match (op & COMMAND) as i32 {
            command @ (libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET) => {
                if half(&self.load(thread, address, 4), 0) != value {
                    return failure(libc::EAGAIN);
                }
                let is_plain = command == libc::FUTEX_WAIT;
                let timeout = (time != 0).then(|| nanoseconds(&self.load(thread, time, 16)));
                // Only the plain one takes a span; the other takes an instant.
                let timeout =
                    timeout.map(|time| if is_plain { time } else { self.until_clock(op & IS_WALL != 0, time) });
                if self.has_expired(thread, timeout) {
                    return failure(libc::ETIMEDOUT);
                }
                Answer::Block(Wait::Futex {
                    memory: word.0,
                    address: word.1,
                    bits: if is_plain { u32::MAX } else { last },
                })
            }
            libc::FUTEX_WAKE => Answer::Return(self.wake_futex(word, value, u32::MAX)),
            libc::FUTEX_WAKE_BITSET => Answer::Return(self.wake_futex(word, value, last)),
            command @ (libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE) => {
                if command == libc::FUTEX_CMP_REQUEUE && half(&self.load(thread, address, 4), 0) != last {
                    return failure(libc::EAGAIN);
                }
                let woken = self.wake_futex(word, value, u32::MAX);
                Answer::Return(woken + self.move_waiters(word, self.word_at(thread, other, op), time as i64))
            }
            libc::FUTEX_WAKE_OP => self.wake_by_operation(thread, call),
            command => Answer::Unknown(format!("futex operation {command}")),
        }
    }

    /// Changes a word, wakes those who wait for another one, and perhaps those who wait for it.
    fn wake_by_operation(&mut self, thread: usize, call: Call) -> Answer {
        let [address, op, value, most, other, coded] = call.args;
        let coded = coded as u32;
        let signed = |twelve_bits: u32| ((twelve_bits << 20) as i32 >> 20) as u32;
        let (argument, compared) = (signed(coded >> 12 & 0xfff), signed(coded & 0xfff));
        let argument = if coded >> 31 != 0 { 1 << (argument & 31) } else { argument };
        let old = half(&self.load(thread, other, 4), 0);
        let new = match coded >> 28 & 7 {
            0 => argument,
            1 => old.wrapping_add(argument),
            2 => old | argument,
            3 => old & !argument,
            _ => old ^ argument,
        };
        self.store(thread, other, &new.to_le_bytes());
        let (a, b) = (old as i32, compared as i32);
        let holds = [a == b, a != b, a < b, a <= b, a > b, a >= b].get((coded >> 24 & 0xf) as usize) == Some(&true);
        let mut woken = self.wake_futex(self.word_at(thread, address, op), value as u32, u32::MAX);
        if holds {
            woken += self.wake_futex(self.word_at(thread, other, op), most as u32, u32::MAX);
        }
        Answer::Return(woken)
    }

    /// Lets at most this number of waiters wait at another address.
    fn move_waiters(&mut self, word: Word, other: Word, most: i64) -> i64 {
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

    fn wake_futex(&mut self, word: Word, most: u32, mask: u32) -> i64 {
        let mut woken = 0;
        for thread in self.futex_waiters(word) {
            let State::Blocked(Wait::Futex { bits, .. }) = self.threads[thread].state else { continue };
            if woken < i64::from(most) && bits & mask != 0 {
                self.wake(thread, Next::Return(0));
                woken += 1;
            }
        }
        woken
    }

    /// A thread has ended: sets its word to 0, and wakes the thread that joins it.
    pub(super) fn clear_word(&mut self, thread: usize) {
        let address = self.threads[thread].clear_at_end;
        if address != 0 {
            self.store(thread, address, &[0; 4]);
            for op in [0, IS_PRIVATE] {
                self.wake_futex(self.word_at(thread, address, op), 1, u32::MAX);
            }
        }
    }
}
