//! The moment in which a process has loaded a program and has not begun it.

use seedstorm_machine::files::OWNER;

use super::Machine;
use crate::bytes::word;
use crate::guest;
use crate::world::World;

/// Facts that the kernel gives to each program.
const USERS: std::ops::RangeInclusive<u64> = libc::AT_UID..=libc::AT_EGID;

/// Whom all programs run as. It must be the same on each machine.
pub(crate) const USER: u64 = OWNER as u64;

impl<W: World> Machine<W> {
    /// Takes away what would make the program differ from run to run.
    pub(crate) fn begin_program(&mut self, thread: usize) {
        let process = self.threads[thread].process;
        self.processes[process].memory = self.new_memory();
        self.processes[process].timers.clear();
        self.processes[process].views.clear();
        // Handlers are gone; what is ignored stays so.
        self.processes[process].handlers.iter_mut().filter(|handler| **handler != 1).for_each(|handler| *handler = 0);
        let table = self.processes[process].files;
        let closed: Vec<i32> =
            self.tables[table].iter().filter(|(_, file)| file.closes_on_exec).map(|(&fd, _)| fd).collect();
        for fd in closed {
            if let Some(file) = self.tables[table].remove(&fd) {
                self.release(file.object);
            }
        }
        self.release_parent(process);

        // The stack begins with the arguments, the environment and a list of facts.
        let real = self.threads[thread].real;
        let mut at = guest::registers(real).rsp + 8;
        for _ in 0..2 {
            while word(&self.load(thread, at, 8), 0) != 0 {
                at += 8;
            }
            at += 8;
        }
        let mut library = 0;
        loop {
            let fact = self.load(thread, at, 16);
            match word(&fact, 0) {
                libc::AT_NULL => break,
                libc::AT_SYSINFO_EHDR => library = word(&fact, 8),
                libc::AT_BASE => self.has_loader = word(&fact, 8) != 0,
                libc::AT_RANDOM => {
                    self.first_chance = word(&fact, 8);
                    let bytes = self.random_bytes(16);
                    self.store(thread, word(&fact, 8), &bytes);
                }
                kind if USERS.contains(&kind) => self.store(thread, at + 8, &USER.to_le_bytes()),
                _ => {}
            }
            at += 16;
        }
        self.clock.install(real, library);
    }
}
