//! Prepares a program that the real kernel has loaded, before its first instruction.

use super::Machine;
use crate::abi::{Errno, Fd, Ptr, decode_path, encode_path};
use crate::guest;
use crate::world::World;

impl<W: World> Machine<W> {
    /// Applies the effects of `execve`, and replaces what would differ from run to run.
    pub(crate) fn begin_program(&mut self, thread: usize) {
        let (index, memory) = (self.threads[thread].process, self.processes.new_memory());
        let (process, inherited) = (&mut self.processes[index], &mut self.threads[thread].inherited);
        inherited.credentials.execute();
        inherited.set_name(&encode_path(process.name()));
        (process.memory, process.owner) = (memory, inherited.credentials.owner());
        process.executable = decode_path(&guest::executable(process.real));
        process.timers.clear();
        process.views.clear();
        process.signals.execute();
        let closed: Vec<Fd> = process.descriptors.iter().filter(|(_, it)| it.closes_on_exec).map(|it| *it.0).collect();
        closed.into_iter().for_each(|fd| _ = self.remove_descriptor(thread, fd));
        self.release_parent(index);
        // It fails only if the host has killed the process, which its next stop reports.
        if let Ok(vdso) = self.rewrite_stack(thread) {
            self.clock.install(self.threads[thread].real, vdso);
        }
    }

    /// Replaces the host's values in the auxiliary vector. Returns the address of the vDSO.
    fn rewrite_stack(&mut self, thread: usize) -> Result<u64, Errno> {
        // The stack has `argc`, the pointers of the arguments, those of the environment, and the auxiliary vector.
        let (mut at, mut first_strings) = (Ptr(guest::registers(self.threads[thread].real).rsp + 8), [0; 2]);
        for first in &mut first_strings {
            *first = self.load_u64(thread, at)?;
            while self.load_u64(thread, at)? != 0 {
                at = at.plus(8);
            }
            at = at.plus(8);
        }
        let (mut vdso, user, group) = (0, self.credentials(thread).user, self.credentials(thread).group);
        loop {
            let (kind, value) = (self.load_u64(thread, at)?, self.load_u64(thread, at.plus(8))?);
            match kind {
                libc::AT_NULL => return Ok(vdso),
                libc::AT_SYSINFO_EHDR => vdso = value,
                libc::AT_BASE => self.preload.has_loader = value != 0,
                libc::AT_RANDOM => {
                    self.preload.random_at = Ptr(value);
                    let bytes = self.random_bytes(16);
                    self.store(thread, Ptr(value), &bytes)?;
                }
                // The name of the file follows the environment.
                libc::AT_EXECFN => {
                    let [arguments, environment] = first_strings.map(|first| if first == 0 { value } else { first });
                    self.process_mut(thread).strings = [arguments, environment, value];
                }
                libc::AT_UID..=libc::AT_EGID => {
                    let id = [user.real, user.effective, group.real, group.effective][(kind - libc::AT_UID) as usize];
                    self.store(thread, at.plus(8), &u64::from(id).to_le_bytes())?;
                }
                _ => {}
            }
            at = at.plus(16);
        }
    }
}
