//! The part of `ptrace` that the leak sanitizer needs. At exit, it starts a process that shares the program's memory.
//! That process stops all threads, reads their registers, searches for pointers, and lets the threads continue.

use super::{CallResult, DONE, value};
use crate::abi::{Errno, Ptr, u64s};
use crate::guest;
use crate::machine::Machine;
use crate::world::World;

/// The requests. Their type in `libc` depends on the C library.
const GET_REGISTERS: u64 = 12;
const ATTACH: u64 = 16;
const DETACH: u64 = 17;
const GET_REGISTER_SET: u64 = 0x4204;
/// The register sets `NT_PRSTATUS` and `NT_FPREGSET`.
const GENERAL: u64 = 1;
const FLOATING_POINT: u64 = 2;

/// The flags with which `clone` is carried out. The sanitizer's tracer asks to share the table of descriptors, which
/// only threads can here. It closes all that it opens, so a copy serves as well.
pub(super) fn clone_flags(flags: i32) -> i32 {
    const TRACER: i32 = libc::CLONE_VM | libc::CLONE_FS | libc::CLONE_FILES | libc::CLONE_UNTRACED;
    if flags == TRACER { flags & !libc::CLONE_FILES } else { flags }
}

impl<W: World> Machine<W> {
    pub(super) fn ptrace(&mut self, thread: usize, request: u64, id: i32, address: u64, data: Ptr) -> CallResult {
        match request {
            ATTACH => self.attach_to_thread(thread, id)?,
            DETACH if data.is_null() => self.detach_tracer(self.tracee(thread, id)?),
            GET_REGISTERS => self.store(thread, data, &self.register_set(self.tracee(thread, id)?, GENERAL)?)?,
            GET_REGISTER_SET => {
                let mut bytes = self.register_set(self.tracee(thread, id)?, address)?;
                bytes.truncate(self.load_u64(thread, data.plus(8))? as usize);
                self.store(thread, Ptr(self.load_u64(thread, data)?), &bytes)?;
                self.store(thread, data.plus(8), &bytes.len().to_le_bytes())?;
            }
            _ => return Err(self.unknown_call(thread, libc::SYS_ptrace)),
        }
        DONE
    }

    fn attach_to_thread(&mut self, thread: usize, id: i32) -> Result<(), Errno> {
        let (tracer, target) =
            (self.threads[thread].process, self.thread_by_id(id.cast_unsigned()).ok_or(libc::ESRCH)?);
        if self.threads[target].process == tracer || self.threads[target].traced.is_some() {
            return Err(libc::EPERM);
        }
        if self.process(target).memory != self.process(thread).memory {
            return Err(self.unknown_call(thread, libc::SYS_ptrace));
        }
        self.attach_tracer(target, tracer);
        Ok(())
    }

    /// The thread with this id, if the caller has attached to it.
    fn tracee(&self, thread: usize, id: i32) -> Result<usize, Errno> {
        let tracer = self.threads[thread].process;
        let is_attached = |&it: &usize| self.threads[it].traced.is_some_and(|traced| traced.tracer == tracer);
        self.thread_by_id(id.cast_unsigned()).filter(is_attached).ok_or(libc::ESRCH)
    }

    /// Answers `wait4` if it names a tracee whose stop has not been reported yet.
    pub(super) fn wait_for_tracee(&mut self, thread: usize, id: i32, status: Ptr) -> Option<CallResult> {
        let tracee = self.tracee(thread, id).ok()?;
        self.threads[tracee].traced.as_mut().filter(|traced| !traced.is_reported)?.is_reported = true;
        let stopped = libc::W_STOPCODE(libc::SIGSTOP);
        Some(self.store_optional(thread, status, &stopped.to_le_bytes()).and(value(id as u64)))
    }

    fn register_set(&self, tracee: usize, set: u64) -> Result<Vec<u8>, Errno> {
        match set {
            GENERAL => {
                let r = self.visible_registers(tracee);
                Ok(u64s(&[
                    r.r15, r.r14, r.r13, r.r12, r.rbp, r.rbx, r.r11, r.r10, r.r9, r.r8, r.rax, r.rcx, r.rdx, r.rsi,
                    r.rdi, r.orig_rax, r.rip, r.cs, r.eflags, r.rsp, r.ss, r.fs_base, r.gs_base, r.ds, r.es, r.fs,
                    r.gs,
                ]))
            }
            FLOATING_POINT => {
                let mut bytes = guest::vector_registers(self.threads[tracee].real);
                bytes.resize(size_of::<libc::user_fpregs_struct>(), 0);
                // The last x87 instruction, the mask of MXCSR and the padding depend on the host's processor.
                for part in [6..24, 28..32, 416..512] {
                    bytes[part].fill(0);
                }
                Ok(bytes)
            }
            // The format of the extended state depends on the host, too. Callers fall back to the set above.
            _ => Err(libc::EINVAL),
        }
    }
}
