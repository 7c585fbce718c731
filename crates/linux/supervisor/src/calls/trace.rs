//! Hashes each system call and its data into the fingerprint, and formats calls as `strace` does.

use seedstorm_base::digits::one_or_many;

use crate::abi::{Ptr, encode_path};
use crate::machine::{Answer, Machine};
use crate::table::{self, Type};
use crate::world::World;

/// How many bytes of a read or a write are recorded.
const RECORDED: usize = 4096;
/// One in this many calls is counted for progress reports.
const SAMPLED: u64 = 16;

impl<W: World> Machine<W> {
    fn fold(&mut self, word: u64) {
        self.fingerprint = (self.fingerprint ^ word).wrapping_mul(0x0100_0000_01b3).rotate_left(23);
    }

    /// Notes the system call that a thread has made, if it has its answer.
    pub(crate) fn note_call(&mut self, thread: usize, answer: Option<&Answer>) {
        let result = match answer {
            Some(Answer::Return(value)) => Some(*value),
            Some(Answer::Native | Answer::AsIfNative(_)) => None,
            _ => return,
        };
        if let Some(result @ ..=0) = result {
            self.count_empty_result(thread, result);
        }
        let it = &self.threads[thread];
        let (id, number, arguments) = (it.id, it.call_number(), it.call_arguments());
        if (self.fingerprint >> 32).is_multiple_of(SAMPLED) {
            self.world.count_work(self.process(thread).name(), Some(table::name_of(number).unwrap_or("?")), SAMPLED);
        }
        if !self.preload.is_active && self.world.records_calls() {
            let line = format!("{}, thread {id}: {}", self.process(thread).name(), self.format_call(thread, result));
            self.world.record_call(self.now, line);
        }
        // Addresses are left out, and so is the size of a directory. They change with things that make no difference.
        let has_result = ![libc::SYS_mmap, libc::SYS_mremap, libc::SYS_shmat, libc::SYS_getdents, libc::SYS_getdents64]
            .contains(&number);
        let result = result.filter(|&result| has_result || result < 0).unwrap_or(0);
        [self.now, id.into(), number as u64, result as u64].into_iter().for_each(|word| self.fold(word));
        let types = table::row(number).map_or(&[][..], |row| row.arguments);
        for (_, argument) in types.iter().zip(arguments).filter(|((_, kind), _)| matches!(kind, Type::Fd | Type::Flags))
        {
            self.fold((argument as u32).into());
        }
    }

    /// For example `openat(AT_FDCWD, "/etc/app.conf", 0x80000, 0) = -1 ENOENT`.
    #[cold]
    fn format_call(&self, thread: usize, result: Option<i64>) -> String {
        let (number, registers) = (self.threads[thread].call_number(), self.threads[thread].call_arguments());
        // A successful `execve` has replaced the memory.
        let has_executed = result.is_none() && [libc::SYS_execve, libc::SYS_execveat].contains(&number);
        let quoted = |path: &str| format!("\"{}\"", encode_path(path).escape_ascii());
        let format = |(&(_, kind), register): (&(&str, Type), u64)| match kind {
            Type::Fd if register as i32 == libc::AT_FDCWD => "AT_FDCWD".to_owned(),
            Type::Int | Type::Fd => (register as i32).to_string(),
            Type::Uint => (register as u32).to_string(),
            Type::Size => register.to_string(),
            Type::Offset => register.cast_signed().to_string(),
            Type::Flags | Type::Mode if register as u32 == 0 => "0".to_owned(),
            Type::Flags => format!("{:#x}", register as u32),
            Type::Mode => format!("0{:o}", register as u32),
            Type::Ptr | Type::Str if register == 0 => "NULL".to_owned(),
            Type::Str if has_executed => quoted(&self.process(thread).program),
            Type::Str => self.load_path(thread, Ptr(register)).map_or(format!("{register:#x}"), |path| quoted(&path)),
            Type::Ptr => format!("{register:#x}"),
        };
        let types = table::row(number).map_or(&[][..], |row| row.arguments);
        let arguments = types.iter().zip(registers).map(format).collect::<Vec<_>>().join(", ");
        let result = match result {
            None => "?".to_owned(),
            Some(error @ -4095..0) => format!("-1 {}", table::errno_name(-error as i32).unwrap_or("?")),
            Some(value) => value.to_string(),
        };
        let name = table::name_of(number).map_or_else(|| format!("syscall_{number}"), str::to_owned);
        format!("{name}({arguments}) = {result}")
    }

    /// Notes data that a thread has read or written. Each byte takes a nanosecond, so a flood ends its turn too.
    pub(super) fn note_data(&mut self, thread: usize, what: &str, bytes: &[u8]) {
        self.now += bytes.len() as u64;
        self.busy.count_bytes(bytes.len() as u64);
        (self.threads[thread].naps, self.threads[thread].empty_polls) = (0, 0);
        if !self.preload.is_active && self.world.records_calls() {
            let id = self.threads[thread].id;
            let shown = bytes[..bytes.len().min(RECORDED)].escape_ascii();
            let unit = one_or_many(bytes.len() as u64, "byte", "bytes");
            self.world.record_call(self.now, format!("thread {id} {what} \"{shown}\", {} {unit}", bytes.len()));
        }
        let (whole, rest) = bytes.as_chunks();
        for &word in whole {
            self.fold(u64::from_le_bytes(word));
        }
        if !rest.is_empty() {
            let mut word = [0; 8];
            word[..rest.len()].copy_from_slice(rest);
            self.fold(u64::from_le_bytes(word));
        }
    }
}
