//! Stops and continues processes. The real kernel knows nothing of it: a stopped process is just not scheduled.

use super::wait::CONTINUED;
use crate::machine::pending::Signal;
use crate::machine::{INIT, Machine, Next, State, Wait};
use crate::world::World;

impl<W: World> Machine<W> {
    /// Carries out the default action of a stop signal.
    pub(super) fn stop_process(&mut self, process: usize, signal: i32) {
        let it = &self.processes[process];
        if it.is_stopped || it.id == INIT || signal != libc::SIGSTOP && self.processes.is_orphaned(it.group) {
            return;
        }
        self.processes[process].is_stopped = true;
        for thread in self.processes[process].threads.clone() {
            self.leave_wait_queue(thread);
        }
        self.report_job_status(process, libc::W_STOPCODE(signal));
    }

    /// A stopped thread must not use up a wake-up or get a lock. Its call fails or waits again when it continues.
    fn leave_wait_queue(&mut self, thread: usize) {
        let it = &mut self.threads[thread];
        let next = if it.fails_after_stop() { Next::Return(-i64::from(libc::EINTR)) } else { Next::Call };
        it.lock_wait = None;
        it.queue_place = None;
        match it.state {
            State::Blocked(wait) if wait.ends_by_signals() && wait != Wait::Time => self.wake(thread, next),
            State::Ready(Next::Call) if it.has_waited => it.state = State::Ready(next),
            _ => {}
        }
        self.wake_lock_waiter_behind(thread);
    }

    pub(super) fn continue_process(&mut self, process: usize) {
        if std::mem::take(&mut self.processes[process].is_stopped) {
            self.release_held_threads(process);
            self.report_job_status(process, CONTINUED);
            self.route_pending(process);
        }
    }

    fn report_job_status(&mut self, process: usize, status: i32) {
        self.processes[process].job_status = Some(status);
        self.report_to_parent(process, status);
    }

    /// The process groups with a stopped member that are not orphaned.
    pub(super) fn stopped_jobs(&self) -> Vec<u32> {
        let stopped = self.processes.iter().filter(|it| it.is_stopped);
        let mut groups: Vec<u32> = stopped.map(|it| it.group).collect();
        groups.sort_unstable();
        groups.dedup();
        groups.retain(|&group| !self.processes.is_orphaned(group));
        groups
    }

    /// Sends `SIGHUP` and `SIGCONT` to those of these groups that are now orphaned, since no shell will continue them.
    pub(super) fn hang_up_orphans(&mut self, groups: &[u32]) {
        for &group in groups {
            let members: Vec<usize> =
                self.processes.existing().filter(|&it| self.processes[it].group == group).collect();
            if !self.processes.is_orphaned(group) || !members.iter().any(|&it| self.processes[it].is_stopped) {
                continue;
            }
            for signal in [libc::SIGHUP, libc::SIGCONT] {
                for &member in &members {
                    self.queue_signal((member, None), None, Signal::new(signal, libc::SI_KERNEL, &[]));
                }
            }
        }
    }
}
