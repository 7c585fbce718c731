//! Tells finite work from endless loops, and lets virtual time pass quickly while threads only poll.
//!
//! A busy period lasts while some thread of the machine is runnable. A run ends in four cases:
//!
//! 1. A thread has kept reading from a closed connection for [`CLOSED_FOR`].
//! 2. The period has more system calls than the `work_limit`.
//! 3. A thread has used more real processor time than the `compute_limit`, and has at most read clocks meanwhile.
//! 4. A process has been parked for as much virtual time, in a loop that no other thread can end.
//!
//! Only the third case depends on real time. A flood of output and a leak are reported in the same way.

use std::collections::{BTreeMap, BTreeSet};

use seedstorm_base::time::Span;
use seedstorm_model::failure::LoopSymptom;

use super::spin::location;
use super::time_stamp::StampLoop;
use super::{Event, Machine, State};
use crate::abi::Fd;
use crate::clock::{Clock, READINGS};
use crate::guest;
use crate::inferior::Inferior;
use crate::world::{Settings, World};

/// How long a turn may take, and how long while threads only poll.
const TIME_SLICE: Span = Span::ms(1);
const POLLING_SLICE: Span = Span(100_000);

/// A loop that reads from a closed connection is endless after this time. A shorter one may be waiting for a timeout.
const CLOSED_FOR: Span = Span::secs(30);
/// After how many calls on one closed connection further ones count as a loop.
const CLOSED_CALLS: u64 = 64;

/// Work is counted in bytes that are read or written. The other weights are in proportion to their real cost.
const CALL_WORK: u64 = 4_096;
/// The weight of [`READINGS`] clock readings.
const READINGS_WORK: u64 = 16 * CALL_WORK;
/// The weight of a call that polls in vain. Such a loop usually ends when something arrives.
const POLL_WORK: u64 = CALL_WORK / 16;
/// The further weight of a write to a closed connection. Such a loop usually does not end.
const CLOSED_WRITE_WORK: u64 = 7 * CALL_WORK;

/// Threads count as polling if at least one in this many calls is in vain.
const POLLING_SHARE: u64 = 16;

/// How the machine rests between the time slices of a loop, as if it had other work. The rests grow with the age of the
/// loop. A timer or an input ends a rest at once.
struct Throttle {
    after: Span,
    longest_rest: Span,
}

const POLLING: Throttle = Throttle { after: Span::ms(100), longest_rest: Span::ms(2) };
const CLOSED: Throttle = Throttle { after: Span::ms(2), longest_rest: Span::ms(100) };

impl Throttle {
    fn rest(&self, age: u64) -> u64 {
        (age.saturating_sub(self.after.0) / 4).min(self.longest_rest.0)
    }
}

/// The most that a machine has done at a stretch.
#[derive(Clone, Copy, Debug, Default)]
pub struct Work {
    /// The system calls of one busy period, as the `work_limit` counts them.
    pub calls: u64,
    /// The clock readings of one thread between two system calls, rounded down.
    pub readings: u64,
    /// Whether a process has been in a loop that only a signal can end.
    pub has_spun: bool,
}

/// The loop that has ended a turn with an error.
pub struct EndlessLoop {
    /// How it has shown.
    pub symptom: LoopSymptom,
    /// Whether real time has decided that it is endless.
    pub is_timed: bool,
    /// The process, which is stopped in the loop.
    pub process: Inferior,
    /// The id of the thread.
    pub thread: u32,
    /// The last time of the machine that real time has not influenced.
    pub at: u64,
    /// The [fingerprint](Machine::fingerprint) at that time.
    pub fingerprint: u64,
}

/// A point in the run of a machine.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    at: u64,
    fingerprint: u64,
}

/// A thread that has only read clocks since its last system call.
#[derive(Clone, Copy)]
struct ClockLoop {
    start: Position,
    readings: u64,
    /// The real processor time that counts towards the limit.
    spent: u64,
    /// The real id and the processor time of its process at the last count. A restored snapshot has another id.
    last_count: Option<(libc::pid_t, i64)>,
}

/// A parked thread is checked at intervals, so that a pause of the machine counts as at most one of them.
#[derive(Clone, Copy, Default)]
struct Spinner {
    checks: u64,
    next_check: u64,
}

/// The number of such intervals in the `compute_limit`.
const SPIN_INTERVALS: u64 = 10;

/// What threads have done in the current time slice.
#[derive(Clone, Default)]
struct Slice {
    calls: u64,
    bytes: u64,
    /// The calls that found nothing to do, and the repeated reads from closed connections.
    polls: u64,
    closed_reads: u64,
    /// The threads that have made either.
    pollers: BTreeSet<usize>,
}

#[derive(Clone, Default)]
struct Period {
    work: u64,
    slice: Slice,
    last_slice_end: Option<u64>,
    is_throttled: bool,
    /// For how long threads have polled, and have read from closed connections.
    polling_for: u64,
    closed_for: u64,
    /// The number of calls on each closed connection, by its descriptor and its object, if that still exists.
    closed_calls: BTreeMap<(Fd, Option<usize>), u64>,
    /// The thread that has made the last call, and the last one that has read from a closed connection.
    last_caller: usize,
    closed_reader: usize,
    /// How often each thread has made the last call of a time slice.
    samples: BTreeMap<usize, u64>,
    clock_loops: BTreeMap<usize, ClockLoop>,
    stamp_loops: BTreeMap<usize, StampLoop>,
}

/// Counts the work of a machine.
#[derive(Clone, Default)]
pub(crate) struct Busy {
    period: Period,
    most: Work,
    /// The parked threads that are alone in their memory, and that wait for no alarm.
    lone_spinners: BTreeMap<usize, Spinner>,
    first_spin: Option<u64>,
    /// The thread that is in an endless loop.
    found: Option<(usize, LoopSymptom, Position)>,
}

impl Busy {
    /// How long the next turn may take.
    pub(super) fn time_slice(&self) -> u64 {
        if self.period.is_throttled { POLLING_SLICE.0 } else { TIME_SLICE.0 }
    }

    /// No thread is runnable.
    pub(super) fn end_period(&mut self) {
        self.period = Period::default();
    }

    pub(super) fn stamp_loop(&self, thread: usize) -> Option<StampLoop> {
        self.period.stamp_loops.get(&thread).copied()
    }

    /// Counts the system call with this number.
    pub(super) fn count_call(&mut self, thread: usize, number: i64) {
        self.count_call_in(thread, self.stamp_loop(thread).filter(|_| number == libc::SYS_sched_yield));
    }

    /// Counts a call or a reading, after which the thread is in this loop.
    pub(super) fn count_call_in(&mut self, thread: usize, stamp_loop: Option<StampLoop>) {
        match stamp_loop {
            Some(it) => self.period.stamp_loops.insert(thread, it),
            None => self.period.stamp_loops.remove(&thread),
        };
        self.period.slice.calls += 1;
        self.period.last_caller = thread;
        self.period.clock_loops.remove(&thread);
        for other in self.period.clock_loops.values_mut() {
            // Processor time is measured for a whole process, and this thread has used some of it.
            other.last_count = None;
        }
    }

    pub(crate) fn count_bytes(&mut self, bytes: u64) {
        self.period.slice.bytes += bytes;
    }
}

impl Period {
    /// Ends a time slice while these threads are runnable. Returns for how long the machine rests.
    fn end_slice(&mut self, now: u64, mut runnable: impl Iterator<Item = usize>) -> u64 {
        let Slice { calls, bytes, polls, closed_reads, pollers } = std::mem::take(&mut self.slice);
        self.work += calls.saturating_sub(polls) * CALL_WORK + polls * POLL_WORK + bytes;
        *self.samples.entry(self.last_caller).or_default() += 1;
        // A longer gap is a pause of the machine.
        let passed = (now - self.last_slice_end.replace(now).unwrap_or(now)).min(CLOSED.longest_rest.0);
        for (age, count) in [(&mut self.polling_for, polls), (&mut self.closed_for, closed_reads)] {
            if count > 0 {
                *age += passed;
            } else if !self.is_throttled {
                // Other threads can fill a short slice, so only a full one shows that a loop has ended.
                *age = 0;
            }
        }
        let rest = if pollers.is_empty() || runnable.any(|thread| !pollers.contains(&thread)) {
            0
        } else if closed_reads > 0 && closed_reads * POLLING_SHARE >= calls {
            CLOSED.rest(self.closed_for)
        } else if bytes == 0 && polls * POLLING_SHARE >= calls {
            POLLING.rest(self.polling_for)
        } else {
            0
        };
        self.is_throttled = rest > 0;
        rest
    }
}

impl<W: World> Machine<W> {
    /// The most work that its programs have done at a stretch.
    #[must_use]
    pub fn most_work(&self) -> Work {
        self.busy.most
    }

    /// Whether a thread is in a loop that will count as endless unless it ends soon.
    #[must_use]
    pub fn is_suspected_of_looping(&self) -> bool {
        let (period, limit) = (&self.busy.period, self.world.settings().reading_limit);
        // A signal may interrupt a loop again and again, and must not keep the run going for ever.
        let is_recent =
            self.busy.first_spin.is_some_and(|since| (self.now - since) / 2 <= self.world.settings().compute_limit.0);
        let is_parked = is_recent && self.busy.lone_spinners.keys().any(|&thread| self.is_parked(thread));
        is_parked || period.closed_for > CLOSED.after.0 || period.clock_loops.values().any(|it| it.readings > limit)
    }

    /// The loop that has ended the last turn with an error, if that was the reason.
    #[must_use]
    pub fn endless_loop(&self) -> Option<EndlessLoop> {
        let (index, symptom, Position { at, fingerprint }) = self.busy.found?;
        let thread = &self.threads[index];
        let running = matches!(symptom, LoopSymptom::Computes(_)).then_some(index);
        Some(EndlessLoop {
            symptom,
            is_timed: running.is_some() && thread.spins_at.is_none() || matches!(symptom, LoopSymptom::LeaksMemory(_)),
            process: self.inferior(thread.process, running),
            thread: thread.id,
            at,
            fingerprint,
        })
    }

    fn position(&self) -> Position {
        Position { at: self.now, fingerprint: self.fingerprint }
    }

    /// Notes whether a call that has failed or returned 0 was made in vain.
    pub(crate) fn count_empty_result(&mut self, thread: usize, result: i64) {
        let number = self.threads[thread].call_number();
        let reads = matches!(number, libc::SYS_read | libc::SYS_readv | libc::SYS_recvfrom | libc::SYS_recvmsg);
        let writes = matches!(number, libc::SYS_write | libc::SYS_writev | libc::SYS_sendto | libc::SYS_sendmsg);
        let errno = result.unsigned_abs() as i32;
        let polls = match number {
            libc::SYS_sched_yield | libc::SYS_wait4 => errno == 0,
            libc::SYS_accept | libc::SYS_accept4 => matches!(errno, libc::EAGAIN | libc::EMFILE),
            _ => (reads || writes) && errno == libc::EAGAIN,
        };
        // Most busy periods are shorter than a time slice.
        if self.busy.period.last_slice_end.is_none() {
            return;
        }
        if polls {
            self.busy.period.slice.polls += 1;
            self.busy.period.slice.pollers.insert(thread);
        } else if (reads || writes) && self.repeats_on_closed(thread, errno) {
            let period = &mut self.busy.period;
            if reads {
                period.slice.closed_reads += 1;
                period.slice.pollers.insert(thread);
                period.closed_reader = thread;
            } else {
                period.work += CLOSED_WRITE_WORK;
            }
        }
    }

    /// Whether the call of a thread is one of many on a socket or a pipe that can never carry data again.
    fn repeats_on_closed(&mut self, thread: usize, errno: i32) -> bool {
        const HUNG_UP: u32 = (libc::EPOLLHUP | libc::EPOLLRDHUP) as u32;
        let fd = Fd(self.threads[thread].call_arguments()[0] as i32);
        let object = self.object(thread, fd).ok();
        let is_closed = match errno {
            0 => object.is_some_and(|object| self.readiness(object) & HUNG_UP != 0),
            _ => matches!(errno, libc::EPIPE | libc::ENOTCONN | libc::EBADF),
        };
        if !is_closed {
            return false;
        }
        let count = self.busy.period.closed_calls.entry((fd, object)).or_default();
        *count += 1;
        *count > CLOSED_CALLS
    }

    /// Counts the call at which a thread has stopped. Returns whether it stands for clock readings.
    pub(super) fn count_stop(&mut self, thread: usize) -> bool {
        self.buffering.stops += 1;
        let reads_clock = Clock::has_polled(self.threads[thread].registers.rip);
        if reads_clock {
            self.count_clock_readings(thread);
        } else {
            self.busy.count_call(thread, self.threads[thread].call_number());
        }
        reads_clock
    }

    /// A thread has made the system call that stands for one in [`READINGS`] clock readings.
    fn count_clock_readings(&mut self, thread: usize) {
        let (start, real, settings) = (self.position(), self.process(thread).real, self.world.settings());
        let period = &mut self.busy.period;
        period.work += READINGS_WORK;
        period.last_caller = thread;
        let first = ClockLoop { start, readings: 0, spent: 0, last_count: None };
        let it = period.clock_loops.entry(thread).and_modify(|it| it.readings += READINGS).or_insert(first);
        self.busy.most.readings = self.busy.most.readings.max(it.readings);
        if it.readings >= settings.reading_limit && !settings.may_stay_busy {
            let time = guest::processor_time(real);
            if let Some((_, before)) = it.last_count.replace((real, time)).filter(|&(id, _)| id == real) {
                it.spent += time.abs_diff(before);
            }
        }
        if it.spent > settings.compute_limit.0 || self.world.is_cancelled() {
            self.exceed_compute_limit(thread);
        }
    }

    /// Ends the run, because a thread has computed for too long. Real time has chosen this moment.
    pub(super) fn exceed_compute_limit(&mut self, thread: usize) {
        let loops = &self.busy.period.clock_loops;
        // It is a matter of real time which of several threads reaches the limit first.
        let start = loops.values().map(|it| it.start).min().filter(|_| loops.contains_key(&thread));
        let symptom = LoopSymptom::Computes(self.world.settings().compute_limit);
        self.end_in_loop(thread, symptom, start.unwrap_or(self.position()));
    }

    fn is_parked(&self, thread: usize) -> bool {
        let thread = &self.threads[thread];
        thread.spins_at.is_some() && thread.state != State::Gone && !thread.is_held
    }

    /// A thread has been parked in a loop, which it may have been in before.
    pub(super) fn note_parked(&mut self, thread: usize, is_new_loop: bool) {
        let Settings { may_spin, may_stay_busy, compute_limit, .. } = self.world.settings();
        let process = self.process(thread);
        let sharers = self.processes.iter().filter(|it| it.memory == process.memory).flat_map(|it| &it.threads);
        let is_alone = process.threads.len() == 1 && sharers.count() == 1 && process.views.is_empty();
        let is_suspect = is_alone && !may_spin && !may_stay_busy && !process.has_pending_alarm(self.now);
        self.busy.most.has_spun |= is_alone;
        if is_new_loop || !is_suspect {
            self.busy.lone_spinners.remove(&thread);
        }
        if !is_suspect {
            return;
        }
        self.busy.first_spin.get_or_insert(self.now);
        let spinner = self.busy.lone_spinners.entry(thread).or_default();
        if self.now < spinner.next_check {
            return;
        }
        if spinner.checks == SPIN_INTERVALS {
            return self.end_in_loop(thread, LoopSymptom::Computes(compute_limit), self.position());
        }
        spinner.checks += 1;
        spinner.next_check = self.now.saturating_add(compute_limit.0.div_ceil(SPIN_INTERVALS));
        self.scheduler.schedule(spinner.next_check, Event::Tick);
    }

    /// Ends the run, because the process of a thread has used up what its machine may have.
    pub(crate) fn exceed(&mut self, thread: usize, symptom: LoopSymptom) {
        let position = match symptom {
            // Real time has chosen when the memory is measured.
            LoopSymptom::LeaksMemory(_) => Position { at: self.process(thread).started_at, fingerprint: 0 },
            _ => self.position(),
        };
        if self.fatal.is_none() {
            self.busy.found = Some((thread, symptom, position));
            self.give_up(thread, &format!("{symptom}; {}", symptom.advice()));
        }
    }

    fn end_in_loop(&mut self, thread: usize, symptom: LoopSymptom, position: Position) {
        self.busy.found = Some((thread, symptom, position));
        let place = location(self.threads[thread].real);
        self.give_up(thread, &format!("{symptom}, last at {place}; {}", symptom.advice()));
    }

    /// The time slice is over, and threads are still runnable. Returns when they go on.
    pub(super) fn end_time_slice(&mut self) -> u64 {
        let rest = self.busy.period.end_slice(self.now, self.scheduler.runnable());
        let (period, settings) = (&self.busy.period, self.world.settings());
        let calls = period.work / CALL_WORK;
        self.busy.most.calls = self.busy.most.calls.max(calls);
        let found = if settings.may_stay_busy {
            None
        } else if period.closed_for > CLOSED_FOR.0 && self.threads[period.closed_reader].state != State::Gone {
            Some((period.closed_reader, LoopSymptom::ReadsClosed(CLOSED_FOR)))
        } else if calls > settings.work_limit {
            let busiest = self.scheduler.runnable().max_by_key(|thread| period.samples.get(thread));
            busiest.map(|thread| (thread, LoopSymptom::NeverWaits(settings.work_limit)))
        } else {
            None
        };
        if let Some((thread, symptom)) = found {
            self.end_in_loop(thread, symptom, self.position());
        }
        (self.now + rest).min(self.scheduler.next_event().map_or(u64::MAX, |(time, _)| time))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;

    /// A time slice of 160 calls by thread 0.
    fn slice(polls: u64, closed_reads: u64, bytes: u64) -> Slice {
        let pollers = (polls + closed_reads > 0).then_some(0).into_iter().collect();
        Slice { calls: 160, bytes, polls, closed_reads, pollers }
    }

    /// Ends a slice at this millisecond, while this many threads are runnable. Returns for how long the machine rests.
    fn end(period: &mut Period, millisecond: u64, slice: Slice, threads: usize) -> u64 {
        period.slice = slice;
        period.end_slice(millisecond * MS, 0..threads)
    }

    #[test]
    fn work_counts_calls_and_bytes_but_only_a_sixteenth_of_the_polls() {
        let mut period = Period::default();
        end(&mut period, 0, slice(0, 0, 0), 1);
        assert_eq!(period.work / CALL_WORK, 160);
        end(&mut period, 1, slice(160, 0, 3 * CALL_WORK), 1);
        assert_eq!(period.work / CALL_WORK, 160 + 10 + 3);
    }

    #[test]
    fn reads_from_a_closed_connection_age_until_a_full_slice_has_none() {
        let mut period = Period::default();
        // The second gap is a pause of the machine. The machine rests after it, so the next slice is a short one.
        for (at, reads, age) in [(0, 160, 0), (1, 160, 1), (60_000, 160, 101), (60_001, 0, 101), (60_002, 0, 0)] {
            end(&mut period, at, slice(0, reads, 0), 1);
            assert_eq!(period.closed_for, age * MS, "at {at}ms");
        }
    }

    #[test]
    fn a_machine_rests_only_if_all_its_threads_have_long_made_calls_in_vain() {
        for (age, slice, threads, rest) in [
            (1_000, slice(0, 10, 0), 1, 100),
            (42, slice(0, 10, 0), 1, 10),
            (1_000, slice(0, 9, 0), 1, 0),
            (1_000, slice(0, 160, 0), 2, 0),
            (1_000, slice(10, 0, 0), 1, 2),
            (100, slice(10, 0, 0), 1, 0),
            (1_000, slice(9, 0, 0), 1, 0),
            (1_000, slice(160, 0, 1), 1, 0),
        ] {
            let mut period = Period { polling_for: age * MS, closed_for: age * MS, ..Period::default() };
            let case = (age, slice.polls, slice.closed_reads);
            assert_eq!(end(&mut period, 0, slice, threads), rest * MS, "{case:?}");
        }
    }
}
