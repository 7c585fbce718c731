//! Lets the real kernel execute a system call for a stopped thread.

use libc::c_long;

use super::Machine;
use crate::abi::{Errno, checked};
use crate::guest::{self, Stop};
use crate::world::World;

impl<W: World> Machine<W> {
    /// Lets the real kernel execute the call that a thread has made, and returns the result.
    pub(crate) fn repeat_natively(&mut self, index: usize) -> Result<u64, Errno> {
        self.native_call(index, self.threads[index].call_number(), &self.threads[index].call_arguments())
    }

    /// Sets the registers of a thread for a real system call. Returns how many ptrace stops come before its exit: one
    /// at its entry, unless the thread is stopped there already.
    pub(crate) fn begin_native_call(&mut self, index: usize, number: c_long, given: &[u64]) -> u32 {
        let (thread, mut args) = (&mut self.threads[index], [0; 6]);
        args[..given.len()].copy_from_slice(given);
        let mut registers = thread.registers;
        [registers.rdi, registers.rsi, registers.rdx, registers.r10, registers.r8, registers.r9] = args;
        registers.orig_rax = number as u64;
        if thread.is_behind_call {
            // Back to the `syscall` instruction.
            (registers.rip, registers.rax, registers.orig_rax) = (registers.rip - 2, number as u64, u64::MAX);
        }
        guest::set_registers(thread.real, &registers);
        std::mem::replace(&mut thread.is_behind_call, true).into()
    }

    /// Makes a thread execute a real system call, and returns the result. Its registers are restored later.
    pub(crate) fn native_call(&mut self, index: usize, number: c_long, args: &[u64]) -> Result<u64, Errno> {
        let entries = self.begin_native_call(index, number, args);
        let (process, thread, mut signals) = (self.process(index).real, &self.threads[index], Vec::new());
        for _ in 0..=entries {
            guest::step(thread.real);
            loop {
                match guest::wait(thread.real) {
                    Stop::Step => break,
                    Stop::Gone(_) => return Err(libc::ESRCH),
                    Stop::Signal(number) if number != guest::COMPUTES => signals.push(number),
                    _ => {}
                }
                guest::step(thread.real);
            }
        }
        let result = guest::registers(thread.real).rax as i64;
        // They come when the program goes on.
        signals.into_iter().for_each(|number| _ = guest::signal(process, thread.real, number));
        checked(result)
    }
}
