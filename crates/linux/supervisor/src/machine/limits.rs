//! The limits of a machine, which the verdict names, and the resource limits of a process.

use std::time::{Duration, Instant};

use seedstorm_machine::faults::ActiveFaults;
use seedstorm_model::failure::LoopSymptom;

use super::{Machine, Process, State};
use crate::abi::{Errno, Fd};
use crate::guest::LARGE_MAPPING;
use crate::host;
use crate::layout::STACK;
use crate::world::World;

/// How often the memory of a machine is measured at most, in real time. That can only end a run.
const MEMORY_CHECKS: Duration = Duration::from_millis(50);

/// What a machine uses.
#[derive(Clone, Copy)]
pub(crate) struct Usage {
    pub(super) open_files: u64,
    next_memory_check: Instant,
}

impl Usage {
    pub(super) fn new() -> Self {
        Self { open_files: 0, next_memory_check: Instant::now() + MEMORY_CHECKS }
    }
}

impl Process {
    /// The soft and the hard limit of a resource.
    pub(crate) fn limit(&self, resource: u32) -> [u64; 2] {
        let default = match resource as _ {
            libc::RLIMIT_STACK => STACK,
            libc::RLIMIT_NOFILE => 65_536,
            libc::RLIMIT_CORE => 0,
            _ => libc::RLIM_INFINITY,
        };
        self.limits.get(&resource).copied().unwrap_or([default; 2])
    }
}

impl<W: World> Machine<W> {
    /// Ends the run if the real kernel has given this error because the host lacks something. Returns the error.
    pub(crate) fn unless_shortage(&mut self, errno: Errno) -> Errno {
        if host::is_shortage(errno) {
            self.fatal = Some(host::limit_reached(errno));
        }
        errno
    }

    /// Ends the run with this text. Returns an error that no program gets to see.
    pub(crate) fn end_run(&mut self, why: String) -> Errno {
        self.fatal = Some(why);
        libc::ENOMEM
    }

    /// Checks that a thread may get another descriptor, whose number is at least `lowest`.
    pub(crate) fn check_descriptors(&mut self, thread: usize, lowest: u64) -> Result<(), Errno> {
        // The fault spares status probes, which are seedstorm's own.
        let is_program = self.process(thread).origin == 0;
        self.world.faults().filter(|_| is_program).map_or(Ok(()), ActiveFaults::check_descriptor)?;
        let (process, most) = (self.process(thread), self.world.settings().limits.open_files);
        let end = process.limit(libc::RLIMIT_NOFILE as _)[0].min(i32::MAX as u64);
        let room = end.saturating_sub(lowest) as usize;
        let taken = || process.descriptors.range(Fd(lowest as i32)..Fd(end as i32)).count();
        if room == 0 || process.descriptors.len() >= room && taken() == room {
            return Err(libc::EMFILE);
        }
        if self.usage.open_files.max(process.descriptors.len() as u64) > most {
            // Some programs open files until that fails, to find out how many they can have.
            let what = format!("more than {most} open files, the value of params.limits.open_files");
            if !self.world.tolerates(self.processes[self.threads[thread].process].name(), &what) {
                self.exceed(thread, LoopSymptom::LeaksFiles(most));
            }
            return Err(libc::ENFILE);
        }
        Ok(())
    }

    /// Checks that a thread may create another thread or process.
    pub(crate) fn check_tasks(&mut self, thread: usize) -> Result<(), Errno> {
        let zombies = self.processes.existing().filter(|&it| self.processes[it].ended.is_some()).count();
        let tasks = (zombies + self.threads.iter().filter(|it| it.state != State::Gone).count()) as u64;
        let (own, most) =
            (self.process(thread).limit(libc::RLIMIT_NPROC as _)[0], self.world.settings().limits.processes);
        if tasks >= own && self.credentials(thread).user.real != 0 {
            return Err(libc::EAGAIN);
        }
        if tasks >= most {
            self.exceed(thread, LoopSymptom::LeaksProcesses(most));
            return Err(libc::EAGAIN);
        }
        Ok(())
    }

    /// Ends the run if the machine uses too much memory, or if the host may have refused some to this thread.
    pub(super) fn has_memory_left(&mut self, thread: usize) -> bool {
        // The supervisor does not see a small mapping fail.
        if host::is_short_of_memory(self.threads[thread].real, LARGE_MAPPING) {
            self.unless_shortage(libc::ENOMEM);
        }
        let now = Instant::now();
        if now >= self.usage.next_memory_check {
            let most = self.world.settings().limits.memory_mib;
            // Returns a thread of the largest process, if all together use too much.
            let culprit = |file: &str, names: [&str; 3]| {
                let running = self.processes.iter().filter_map(|process| process.threads.first());
                let used = |&it: &usize| (host::memory_use(self.threads[it].real, file, names).iter().sum(), it);
                let all: Vec<(u64, usize)> = running.map(used).collect();
                let is_exceeded = all.iter().map(|(bytes, _)| bytes).sum::<u64>() >> 20 >= most;
                all.into_iter().max().filter(|_| is_exceeded).map(|(_, largest)| largest)
            };
            // The first sum is quick, and counts a shared page for each of its processes.
            if culprit("status", ["RssAnon:", "RssShmem:", "VmSwap:"]).is_some()
                && let Some(largest) = culprit("smaps_rollup", ["Pss_Anon:", "Pss_Shmem:", "SwapPss:"])
            {
                self.exceed(largest, LoopSymptom::LeaksMemory(most));
            }
            self.usage.next_memory_check = now + MEMORY_CHECKS.max(now.elapsed() * 50);
        }
        self.fatal.is_none()
    }
}
