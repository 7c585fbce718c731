//! Clocks, sleeping, and the processor time of processes.

use super::{CallResult, DONE, value};
use crate::abi::{Errno, Ptr, SECOND, TIMESPEC, TIMEVAL, encode_time, u64s};
use crate::machine::{Answer, ClockKind, Granularity, Machine, Wait};
use crate::world::World;

/// The unit of `times` and of `/proc`.
pub(super) const TICK: u64 = 10_000_000;

/// Sleeps up to this length are naps. A thread that takes many, and neither reads nor writes, polls for something, as
/// Go's monitor does.
const NAP: u64 = 100_000;
/// Each further nap of such a thread takes longer by the first, up to the second: as on a machine that has other work.
const OVERSLEPT: [u64; 2] = [50_000, 2_000_000];
/// The same in a program that is talked to. While Go waits for its input, its monitor naps for 10 ms after each line.
const OVERSLEPT_IN_TALK: [u64; 2] = [500_000, 10_000_000];
/// The shortest nap of that monitor. Threads that look for work take shorter ones.
const MONITOR: u64 = 20_000;
/// With [`Granularity::Coarse`], timeouts expire at multiples of this time, so that one turn serves several threads.
const GRID: u64 = 1_000_000;

/// A `struct rusage` with this processor time, all of which counts as user time.
pub(super) fn encode_usage(time: u64) -> Vec<u8> {
    let mut usage = encode_time(time, TIMEVAL);
    usage.resize(144, 0);
    usage
}

impl<W: World> Machine<W> {
    /// What the wall clock shows.
    pub(crate) fn wall(&self) -> u64 {
        self.now.wrapping_add(self.clock.offsets()[0])
    }

    /// What the clocks that count from boot show.
    pub(crate) fn boot(&self) -> u64 {
        self.now.wrapping_add(self.clock.offsets()[1])
    }

    /// How long it is until a clock shows this.
    pub(crate) fn until_clock(&self, is_wall: bool, shown: u64) -> u64 {
        shown.saturating_sub(if is_wall { self.wall() } else { self.boot() })
    }

    /// Whether a call that may take `timeout` has taken it. The first question starts the clock.
    pub(crate) fn has_expired(&mut self, thread: usize, timeout: Option<u64>) -> bool {
        let deadline = self.threads[thread].deadline.or(timeout.map(|timeout| {
            let slack = if timeout > 0 { self.world.settings().timer_slack.0 } else { 0 };
            let end = self.now.saturating_add(timeout).saturating_add(slack);
            if timeout >= MONITOR && self.is_coarse() { end.checked_next_multiple_of(GRID).unwrap_or(end) } else { end }
        }));
        self.threads[thread].deadline = deadline;
        deadline.is_some_and(|deadline| self.now >= deadline)
    }

    fn is_coarse(&self) -> bool {
        self.scheduler.granularity == Granularity::Coarse
    }

    fn sleep(&mut self, thread: usize, time: u64) -> CallResult {
        let is_long = time >= MONITOR && (self.is_coarse() || self.is_in_session(thread));
        let [more, most] = if is_long { OVERSLEPT_IN_TALK } else { OVERSLEPT };
        let (it, mut overslept) = (&mut self.threads[thread], 0);
        if (1..=NAP).contains(&time) && it.deadline.is_none() {
            overslept = (it.naps * more).min(most);
            it.naps += 1;
        }
        if self.has_expired(thread, Some(time.saturating_add(overslept))) {
            DONE
        } else {
            if self.threads[thread].is_signalled {
                self.store_rest(thread);
            }
            Ok(Answer::Block(Wait::Time))
        }
    }

    /// The processor time of all processes that the machine has had.
    pub(super) fn processor_time(&self) -> u64 {
        (0..self.processes.len()).map(|process| self.process_time(process)).sum()
    }

    /// The processor time of a process: the virtual time that has passed while its threads ran or busy-waited.
    pub(super) fn process_time(&self, process: usize) -> u64 {
        let it = &self.processes[process];
        it.processor_time + it.threads.iter().map(|&thread| self.threads[thread].uncounted_time(self.now)).sum::<u64>()
    }

    fn thread_time(&self, thread: usize) -> u64 {
        self.threads[thread].processor_time + self.threads[thread].uncounted_time(self.now)
    }

    pub(super) fn named_clock(&self, thread: usize, clock: i32) -> Result<ClockKind, Errno> {
        let process = self.threads[thread].process;
        match clock {
            libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE | libc::CLOCK_TAI => Ok(ClockKind::Wall),
            libc::CLOCK_MONOTONIC | libc::CLOCK_MONOTONIC_RAW | libc::CLOCK_MONOTONIC_COARSE | libc::CLOCK_BOOTTIME => {
                Ok(ClockKind::Boot)
            }
            libc::CLOCK_PROCESS_CPUTIME_ID => Ok(ClockKind::Process(process)),
            libc::CLOCK_THREAD_CPUTIME_ID => Ok(ClockKind::Thread(self.threads[thread].id)),
            // A negative number has an inverted id, and three bits that say whether it is a process's or a thread's.
            ..0 => match (clock & 7, !(clock >> 3)) {
                (0..=2, id) => self.named_process(thread, id).map(ClockKind::Process).map_err(|_| libc::EINVAL),
                (4..=6, 0) => Ok(ClockKind::Thread(self.threads[thread].id)),
                (4..=6, id) if self.thread_of(process, id as u32).is_some() => Ok(ClockKind::Thread(id as u32)),
                _ => Err(libc::EINVAL),
            },
            _ => Err(libc::EINVAL),
        }
    }

    pub(super) fn time_on(&self, clock: ClockKind) -> u64 {
        match clock {
            ClockKind::Wall => self.wall(),
            ClockKind::Boot => self.boot(),
            ClockKind::Process(process) => self.process_time(process),
            ClockKind::Thread(id) => self.thread_by_id(id).map_or(0, |thread| self.thread_time(thread)),
        }
    }

    fn read_clock(&self, thread: usize, clock: i32) -> Result<u64, Errno> {
        Ok(self.time_on(self.named_clock(thread, clock)?))
    }

    pub(super) fn clock_gettime(&mut self, thread: usize, clock: i32, to: Ptr) -> CallResult {
        self.store(thread, to, &encode_time(self.read_clock(thread, clock)?, TIMESPEC)).and(DONE)
    }

    pub(super) fn clock_getres(&mut self, thread: usize, clock: i32, to: Ptr) -> CallResult {
        self.read_clock(thread, clock)?;
        self.store_optional(thread, to, &encode_time(1, TIMESPEC)).and(DONE)
    }

    pub(super) fn time(&mut self, thread: usize, to: Ptr) -> CallResult {
        let seconds = self.wall() / SECOND;
        self.store_optional(thread, to, &seconds.to_le_bytes()).and(value(seconds))
    }

    pub(super) fn clock_nanosleep(
        &mut self,
        thread: usize,
        clock: i32,
        flags: i32,
        time: Ptr,
        remaining: Ptr,
    ) -> CallResult {
        let (time, now) = (self.load_time(thread, time, TIMESPEC)?, self.read_clock(thread, clock)?);
        let is_absolute = flags & libc::TIMER_ABSTIME != 0;
        self.threads[thread].remaining_to = if is_absolute { Ptr::NULL } else { remaining };
        self.sleep(thread, if is_absolute { time.saturating_sub(now) } else { time })
    }

    pub(super) fn times(&mut self, thread: usize, to: Ptr) -> CallResult {
        let (own, children) = (self.process_time(self.threads[thread].process), self.process(thread).children_time);
        self.store_optional(thread, to, &u64s(&[own / TICK, 0, children / TICK, 0])).and(value(self.boot() / TICK))
    }

    pub(super) fn getrusage(&mut self, thread: usize, who: i32, to: Ptr) -> CallResult {
        let time = match who {
            libc::RUSAGE_SELF => self.process_time(self.threads[thread].process),
            libc::RUSAGE_CHILDREN => self.process(thread).children_time,
            libc::RUSAGE_THREAD => self.thread_time(thread),
            _ => return Err(libc::EINVAL),
        };
        self.store(thread, to, &encode_usage(time)).and(DONE)
    }
}
