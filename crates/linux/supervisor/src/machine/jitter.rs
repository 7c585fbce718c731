//! Applies `jitter` faults: counts the points that threads pass, and holds a thread back at the chosen ones.

use std::collections::BTreeSet;
use std::num::NonZeroU16;
use std::sync::Arc;

use seedstorm_base::time::{Span, Time};
use seedstorm_model::process::jitter::{
    ALLOWANCE, ALLOWANCE_PER_CALL, ALLOWANCE_PER_TEST, ActiveJitter, Delay, DelayPoint, FixedDelay, PassedPoints,
    PointCounts,
};

use super::{Event, Machine, State};
use crate::guest::Stop;
use crate::table;
use crate::world::World;

/// What is left of a delay if the allowance is used up.
const SHORTEST: Span = Span::us(1);
/// Runtimes poll with many shorter sleeps, which would crowd out the timers of a test.
const NAP: Span = Span::us(500);

/// The system calls of [`DelayPoint::Effect`], besides the creation of a file.
const EFFECTS: [i64; 24] = [
    libc::SYS_write,
    libc::SYS_writev,
    libc::SYS_pwrite64,
    libc::SYS_pwritev,
    libc::SYS_sendto,
    libc::SYS_sendmsg,
    libc::SYS_connect,
    libc::SYS_listen,
    libc::SYS_shutdown,
    libc::SYS_rename,
    libc::SYS_renameat,
    libc::SYS_renameat2,
    libc::SYS_unlink,
    libc::SYS_unlinkat,
    libc::SYS_mkdir,
    libc::SYS_mkdirat,
    libc::SYS_rmdir,
    libc::SYS_link,
    libc::SYS_ftruncate,
    libc::SYS_flock,
    libc::SYS_kill,
    libc::SYS_execve,
    libc::SYS_exit,
    libc::SYS_exit_group,
];

/// The jitter of one machine.
#[derive(Clone, Default)]
pub(super) struct MachineJitter {
    faults: Vec<ActiveJitter>,
    /// How much of the allowance is used, and the end of the latest delay.
    used: u64,
    delayed_until: u64,
    /// The entries that have delayed a thread.
    effective: BTreeSet<u32>,
    report: JitterReport,
    /// The test that has started last, and the highest id of a thread at that time.
    test: Option<(Arc<str>, u32)>,
}

/// The jitter of one thread.
#[derive(Clone, Default)]
pub(super) struct ThreadJitter {
    passed: PassedPoints,
    /// If it has existed at the start of the latest test: its number among such threads, and what it had passed.
    before_test: Option<(u32, PassedPoints)>,
    delayed_until: u64,
    /// When it has made its latest system call.
    called_at: u64,
    /// Whether it is ready but in no run queue, until that time.
    is_held: bool,
    /// The delay that begins after some more instructions.
    pub(super) pending: Option<(ActiveJitter, FixedDelay)>,
}

/// What the threads of a machine have passed in a turn.
#[derive(Clone, Debug, Default)]
pub struct JitterReport {
    /// The points, with and without a delay.
    pub passed: PointCounts,
    /// The delays.
    pub delays: Vec<Delay>,
    /// The entries of the plan that have delayed a thread for the first time.
    pub newly_effective: Vec<u32>,
}

impl<W: World> Machine<W> {
    /// Sets the faults that delay threads from now on.
    pub fn set_jitter(&mut self, faults: &[ActiveJitter]) {
        faults.clone_into(&mut self.scheduler.jitter.faults);
        self.follow_test();
    }

    /// Notes how far each thread has got, if another test has started.
    pub(super) fn follow_test(&mut self) {
        let known = self.scheduler.jitter.test.as_ref().map(|(test, _)| test);
        let Some(test) = self.world.latest_test().filter(|&test| Some(test) != known).cloned() else { return };
        self.scheduler.jitter.test = Some((test, self.processes.last_id));
        let ids: BTreeSet<u32> = self.threads.iter().filter(|it| it.state != State::Gone).map(|it| it.id).collect();
        for thread in &mut self.threads {
            thread.jitter.before_test = Some((ids.range(..=thread.id).count() as u32, thread.jitter.passed));
        }
    }

    /// How a fault with a `test` names a thread, and how many such points that had passed before the test.
    fn place_in_test(&self, index: usize, point: DelayPoint) -> Option<(&Arc<str>, (u32, bool), u64)> {
        let ((test, last_id), thread) = (self.scheduler.jitter.test.as_ref()?, &self.threads[index]);
        Some(match thread.jitter.before_test {
            Some((number, passed)) => (test, (number, false), passed[point as usize]),
            None => (test, (thread.id.saturating_sub(*last_id), true), 0),
        })
    }

    /// The next delay that a fault has for a thread, counted from the start of that thread.
    fn next_delay_by(&self, fault: &ActiveJitter, index: usize) -> Option<FixedDelay> {
        let (thread, point) = (&self.threads[index], fault.jitter.point);
        let passed = thread.jitter.passed[point as usize];
        let Some(wanted) = &fault.jitter.test else { return fault.next(thread.id, passed) };
        let (_, name, before) = self.place_in_test(index, point).filter(|(test, ..)| *test == wanted)?;
        let delay = fault.next_of(name, passed - before)?;
        Some(FixedDelay { thread: thread.id, new_thread: false, nth: delay.nth.saturating_add(before), ..delay })
    }

    /// A delay as a fault with a `test` states it.
    fn delay_in_test(&self, index: usize, fault: &ActiveJitter, delay: FixedDelay) -> Option<(Arc<str>, FixedDelay)> {
        let (test, (thread, new_thread), before) = self.place_in_test(index, fault.jitter.point)?;
        let nth = delay.nth.checked_sub(before).filter(|&nth| nth > 0)?;
        let is_stepped = fault.jitter.point == DelayPoint::Instruction;
        let instructions = NonZeroU16::new(fault.instructions(delay) as u16).filter(|_| is_stepped);
        Some((Arc::clone(test), FixedDelay { thread, nth, new_thread, instructions, ..delay }))
    }

    /// This many tests have ended, so the next one can be delayed again.
    pub fn refill_allowance(&mut self, tests: u64) {
        self.scheduler.jitter.used = self.scheduler.jitter.used.saturating_sub(ALLOWANCE_PER_TEST.times(tests).0);
    }

    /// What has happened since the last call.
    pub fn take_jitter_report(&mut self) -> JitterReport {
        std::mem::take(&mut self.scheduler.jitter.report)
    }

    fn next_delay(&self, index: usize, point: DelayPoint) -> Option<(&ActiveJitter, FixedDelay)> {
        let thread = &self.threads[index];
        let faults = self.scheduler.jitter.faults.iter().filter(|fault| fault.jitter.point == point);
        let faults = faults.filter(|fault| fault.jitter.threads.include(thread.id, self.process(index).id));
        let delays = faults.filter_map(|fault| Some((fault, self.next_delay_by(fault, index)?)));
        delays.min_by_key(|(_, delay)| delay.nth)
    }

    /// How many such points a thread can pass without a delay.
    pub(super) fn undelayed_points(&self, index: usize, point: DelayPoint) -> u64 {
        let passed = self.threads[index].jitter.passed[point as usize];
        self.next_delay(index, point).map_or(u64::MAX, |(_, delay)| delay.nth - passed - 1)
    }

    /// A thread passes this many points. It may be [delayed](Self::is_delayed) at the last one.
    pub(super) fn pass_points(&mut self, index: usize, point: DelayPoint, count: u64) {
        let passed = self.threads[index].jitter.passed[point as usize] + count;
        let due = self.next_delay(index, point).filter(|(_, delay)| delay.nth == passed);
        let due = due.map(|(fault, delay)| (fault.clone(), delay));
        self.threads[index].jitter.passed[point as usize] = passed;
        let is_main = self.threads[index].id == self.process(index).id;
        let total = &mut self.scheduler.jitter.report.passed[point as usize];
        if is_main {
            total.main += count;
        } else {
            total.background += count;
        }
        match due {
            Some(_) if point == DelayPoint::Instruction => self.threads[index].jitter.pending = due,
            Some((fault, delay)) => self.begin_delay(index, &fault, delay),
            None => {}
        }
    }

    /// A thread has made a system call.
    pub(super) fn pass_call(&mut self, index: usize) {
        self.scheduler.jitter.used = self.scheduler.jitter.used.saturating_sub(ALLOWANCE_PER_CALL.0);
        self.threads[index].jitter.called_at = self.now;
        self.pass_points(index, DelayPoint::Call, 1);
        if self.process(index).threads.len() > 1 {
            self.pass_points(index, DelayPoint::Instruction, 1);
        }
        let (call, arguments) = (self.threads[index].call_number(), self.threads[index].call_arguments());
        if EFFECTS.contains(&call) || call == libc::SYS_openat && arguments[2] as i32 & libc::O_CREAT != 0 {
            self.pass_points(index, DelayPoint::Effect, 1);
        }
    }

    /// The system call in which a thread was blocked has its result.
    pub(super) fn pass_end_of_wait(&mut self, index: usize) {
        let thread = &self.threads[index];
        let point = match thread.deadline {
            _ if matches!(thread.call_number(), libc::SYS_fsync | libc::SYS_fdatasync) => DelayPoint::Sync,
            Some(deadline) if deadline <= self.now.min(thread.jitter.called_at + NAP.0) => return,
            Some(deadline) if deadline <= self.now => DelayPoint::Timer,
            _ => DelayPoint::WakeUp,
        };
        self.pass_points(index, point, 1);
    }

    /// Lets a thread run until it stops or loses its turn. The clock reading at which it is delayed stops it, too.
    pub(super) fn run_with_jitter(&mut self, index: usize, signal: i32) -> Option<Stop> {
        let countdown = self.clock.stop_after(self.undelayed_points(index, DelayPoint::Clock));
        let stop = self.run_on(index, signal);
        let readings = self.clock.readings_since(countdown);
        if let Some((fault, delay)) = self.threads[index].jitter.pending.take() {
            self.begin_delay(index, &fault, delay);
        }
        if readings > 0 {
            self.pass_points(index, DelayPoint::Clock, readings);
        }
        stop
    }

    fn begin_delay(&mut self, index: usize, fault: &ActiveJitter, mut fixed: FixedDelay) {
        let in_test = self.delay_in_test(index, fault, fixed);
        let (now, jitter) = (self.now.max(self.clock.now()), &mut self.scheduler.jitter);
        if fault.jitter.only.is_none() {
            // Delays that overlap count once.
            let overlap = jitter.delayed_until.saturating_sub(now);
            jitter.used = jitter.used.saturating_sub(now.saturating_sub(jitter.delayed_until) / 4);
            let left = ALLOWANCE.max(fault.jitter.by).0.saturating_sub(jitter.used);
            fixed.by = fixed.by.min(Span(overlap + left)).max(SHORTEST);
            jitter.used += fixed.by.0.saturating_sub(overlap);
            jitter.delayed_until = jitter.delayed_until.max(now + fixed.by.0);
        }
        let process = &self.processes[self.threads[index].process];
        for &thread in process.threads.iter().filter(|&&thread| thread == index || fault.jitter.whole_process) {
            let until = &mut self.threads[thread].jitter.delayed_until;
            *until = (*until).max(now + fixed.by.0);
        }
        if jitter.effective.insert(fault.entry) {
            jitter.report.newly_effective.push(fault.entry);
        }
        jitter.report.delays.push(Delay {
            entry: fault.entry,
            node: self.world.settings().node,
            at: Time(now),
            fixed,
            in_test: in_test.map(|(test, delay)| (test, FixedDelay { by: fixed.by, ..delay })),
            point: fault.jitter.point,
            whole_process: fault.jitter.whole_process && process.threads.len() > 1,
            call: table::name_of(self.threads[index].call_number()).unwrap_or_default(),
            program: process.name().to_owned(),
            thread_number: 1 + process.threads.iter().take_while(|&&thread| thread != index).count(),
        });
    }

    /// Whether a thread must not run yet.
    pub(super) fn is_delayed(&self, index: usize) -> bool {
        self.threads[index].jitter.delayed_until > self.now
    }

    /// Holds back a thread that was taken from the run queue, if it is delayed. Returns whether it is.
    pub(super) fn hold_if_delayed(&mut self, index: usize) -> bool {
        if self.threads[index].jitter.passed[DelayPoint::Start as usize] == 0 {
            self.pass_points(index, DelayPoint::Start, 1);
        }
        let is_delayed = self.is_delayed(index);
        if is_delayed {
            self.threads[index].jitter.is_held = true;
            self.scheduler.schedule(self.threads[index].jitter.delayed_until, Event::DelayEnds { thread: index });
        }
        is_delayed
    }

    pub(super) fn end_delay(&mut self, index: usize) {
        let thread = &mut self.threads[index];
        if std::mem::take(&mut thread.jitter.is_held) && thread.state != State::Gone {
            self.scheduler.ready.push(index);
        }
    }
}
