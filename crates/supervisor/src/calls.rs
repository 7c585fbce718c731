//! The system calls, by what they are about. Each module answers those that it knows.

mod descriptors;
mod files;
mod folders;
mod futex;
mod info;
mod links;
mod mapped;
mod names;
mod pairs;
mod passing;
mod paths;
mod process;
mod shared;
mod signals;
mod sockets;
mod status;
mod time;
mod timers;
mod transfer;
mod unix;
mod waiting;
mod watching;

use libc::c_long;
use syscalls::Sysno;

use crate::guest;
use crate::machine::{Answer, Machine, Thread};
use crate::world::World;

/// A system call: its number and its arguments.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Call {
    pub(crate) number: c_long,
    pub(crate) args: [u64; 6],
}

impl Call {
    fn name(self) -> String {
        match Sysno::new(self.number as usize) {
            Some(number) => format!("the system call {}", number.name()),
            None => format!("system call {}", self.number),
        }
    }
}

/// Calls that programs try, and for which they have another way if there is none.
const REFUSED: &[c_long] = &[
    libc::SYS_clone3,
    libc::SYS_rseq,
    libc::SYS_io_uring_setup,
    libc::SYS_openat2,
    libc::SYS_epoll_pwait2,
    libc::SYS_pidfd_open,
    libc::SYS_pidfd_send_signal,
    libc::SYS_landlock_create_ruleset,
    libc::SYS_perf_event_open,
    libc::SYS_pkey_alloc,
    libc::SYS_get_mempolicy,
    libc::SYS_mbind,
    libc::SYS_set_mempolicy,
    libc::SYS_futex_waitv,
];

pub(crate) fn failure(error: i32) -> Answer {
    Answer::Return(-i64::from(error))
}

pub(crate) const DONE: Answer = Answer::Return(0);

impl<W: World> Machine<W> {
    /// Answers the system call that a thread makes.
    pub(crate) fn call(&mut self, thread: usize) -> Answer {
        let r = &self.threads[thread].registers;
        let call = Call { number: r.orig_rax as c_long, args: [r.rdi, r.rsi, r.rdx, r.r10, r.r8, r.r9] };
        if REFUSED.contains(&call.number) {
            return failure(libc::ENOSYS);
        }
        self.call_descriptor(thread, call)
            .or_else(|| self.call_waiting(thread, call))
            .or_else(|| self.call_time(thread, call))
            .or_else(|| self.call_process(thread, call))
            .or_else(|| self.call_signal(thread, call))
            .or_else(|| self.call_path(thread, call))
            .or_else(|| self.call_name(thread, call))
            .or_else(|| self.call_status(thread, call))
            .or_else(|| self.call_timer(thread, call))
            .or_else(|| self.call_watching(thread, call))
            .or_else(|| self.call_info(thread, call))
            .or_else(|| self.call_limits(thread, call))
            .unwrap_or_else(|| Answer::Unknown(call.name()))
    }

    fn fold(&mut self, word: u64) {
        self.fingerprint = (self.fingerprint ^ word).wrapping_mul(0x0100_0000_01b3).rotate_left(23);
    }

    /// Notes the system call that a thread has made, and its answer.
    pub(crate) fn note_call(&mut self, thread: usize, answer: Option<&Answer>) {
        let result = match answer {
            Some(Answer::Return(value)) => Some(*value),
            Some(Answer::Real) => None,
            _ => return,
        };
        let Thread { id, process, registers: r, .. } = &self.threads[thread];
        let (id, args) = (*id, [r.rdi, r.rsi, r.rdx, r.r10]);
        let number = r.orig_rax;
        let program = self.processes[*process].name();
        let name = Sysno::new(number as usize).map_or("?", |number| number.name());
        self.world.count_work(program, Some(name), 1);
        if !self.is_loading && self.world.records_calls() {
            let args = args.map(|arg| format!("{arg:x}")).join(", ");
            let result = result.map_or_else(String::new, |result| format!(" = {result}"));
            self.world.record_call(self.now, format!("{program}, thread {id}: {name}({args}){result}"));
        }
        let words = [self.now, id.into(), number, result.unwrap_or_default() as u64];
        words.into_iter().chain(args).for_each(|word| self.fold(word));
    }

    /// Notes data that a thread has read or written. Each byte takes a nanosecond, so a flood ends its turn, too.
    fn note_data(&mut self, thread: usize, what: &str, bytes: &[u8]) {
        self.now += bytes.len() as u64;
        self.threads[thread].naps = 0;
        if !self.is_loading && self.world.records_calls() {
            let id = self.threads[thread].id;
            let shown = bytes[..bytes.len().min(80)].escape_ascii();
            self.world.record_call(self.now, format!("thread {id} {what} {} bytes: \"{shown}\"", bytes.len()));
        }
        for chunk in bytes.chunks(8) {
            let mut word = [0; 8];
            word[..chunk.len()].copy_from_slice(chunk);
            self.fold(u64::from_le_bytes(word));
        }
    }

    /// Reads memory of a thread. What is not there reads as zeros.
    pub(crate) fn load(&self, thread: usize, from: u64, length: usize) -> Vec<u8> {
        if let Some(lent) = &self.lent_memory {
            return lent.clone();
        }
        let mut bytes = vec![0; length];
        let read = guest::read(self.threads[thread].real, from, &mut bytes);
        bytes[read..].fill(0);
        bytes
    }

    pub(crate) fn store(&self, thread: usize, to: u64, bytes: &[u8]) {
        if self.lent_memory.is_none() {
            guest::write(self.threads[thread].real, to, bytes);
        }
    }

    /// Reads a text that ends with a zero byte.
    pub(crate) fn text(&self, thread: usize, from: u64) -> String {
        let (mut text, mut at) = (Vec::new(), from);
        while text.len() < 4096 {
            // Up to the end of the page: the next one may not exist.
            let mut part = vec![0; (4096 - at % 4096) as usize];
            let read = guest::read(self.threads[thread].real, at, &mut part);
            if let Some(end) = part[..read].iter().position(|&byte| byte == 0) {
                text.extend(&part[..end]);
                break;
            }
            if read == 0 {
                break;
            }
            text.extend(&part[..read]);
            at += read as u64;
        }
        String::from_utf8_lossy(&text).into_owned()
    }

    pub(crate) fn random_bytes(&mut self, length: usize) -> Vec<u8> {
        let mut bytes: Vec<u8> = (0..length.div_ceil(8)).flat_map(|_| self.world.random().to_le_bytes()).collect();
        bytes.truncate(length);
        bytes
    }
}
