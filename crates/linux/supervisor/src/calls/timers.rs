//! Timers: the interval timers of a process, POSIX timers, and timerfd.

use super::{CallResult, DONE, value};
use crate::abi::{Errno, Fd, Ptr, SECOND, TIMESPEC, TIMEVAL, u32_at, u64_at};
use crate::machine::pending::Signal;
use crate::machine::{Alarm, ClockKind, Event, Machine, Timer};
use crate::object::Kind;
use crate::world::World;

/// The least time between two interruptions of a thread for the timers of processor time.
const SHORTEST_TICK: u64 = 1_000_000;

/// The time at which a timer expires that is set to `after`; 0 stands for never in both.
fn expiry(now: u64, after: u64) -> u64 {
    if after > 0 { now.saturating_add(after).min(i64::MAX as u64) } else { 0 }
}

/// Whether the clock of a timerfd is the wall clock.
fn is_wall(clock: i32) -> Result<bool, Errno> {
    let can_be_used = [libc::CLOCK_REALTIME, libc::CLOCK_MONOTONIC, libc::CLOCK_BOOTTIME].contains(&clock);
    can_be_used.then_some(clock == libc::CLOCK_REALTIME).ok_or(libc::EINVAL)
}

impl<W: World> Machine<W> {
    pub(super) fn alarm(&mut self, thread: usize, seconds: u32) -> CallResult {
        let left = self.process(thread).alarm.at.saturating_sub(self.now);
        self.set_alarm(self.threads[thread].process, u64::from(seconds) * SECOND, 0);
        value(((left + SECOND / 2) / SECOND).max((left > 0).into()))
    }

    pub(super) fn getitimer(&mut self, thread: usize, which: i32, to: Ptr) -> CallResult {
        let process = self.threads[thread].process;
        let (Alarm { at, every, .. }, now) = match which {
            libc::ITIMER_REAL => (self.processes[process].alarm, self.now),
            libc::ITIMER_VIRTUAL | libc::ITIMER_PROF => (
                self.processes[process].processor_alarms[usize::from(which == libc::ITIMER_PROF)],
                self.process_time(process),
            ),
            _ => return Err(libc::EINVAL),
        };
        // A timer that is about to expire must not look disarmed.
        let left = if at == 0 { 0 } else { at.saturating_sub(now).max(TIMEVAL) };
        self.store_interval(thread, to, [every, left], TIMEVAL).and(DONE)
    }

    pub(super) fn setitimer(&mut self, thread: usize, which: i32, new: Ptr, old: Ptr) -> CallResult {
        let [every, first] = if new.is_null() { [0; 2] } else { self.load_interval(thread, new, TIMEVAL)? };
        self.getitimer(thread, which, old)?;
        let process = self.threads[thread].process;
        if which == libc::ITIMER_REAL {
            self.set_alarm(process, first, every);
        } else {
            let alarm = Alarm { set: 0, at: expiry(self.process_time(process), first), every };
            self.processes[process].processor_alarms[usize::from(which == libc::ITIMER_PROF)] = alarm;
            self.schedule_tick(process, first);
        }
        DONE
    }

    /// Sends `SIGALRM` after this time, or never for 0, and then at this interval.
    fn set_alarm(&mut self, process: usize, after: u64, every: u64) {
        let set = self.processes[process].alarm.set + 1;
        let at = expiry(self.now, after);
        self.processes[process].alarm = Alarm { set, at, every };
        if after > 0 {
            self.scheduler.schedule(at, Event::Alarm { process, set });
        }
    }

    /// An alarm is due, unless it has been set again.
    pub(crate) fn ring(&mut self, process: usize, when_set: u64) {
        let Alarm { set, every, .. } = self.processes[process].alarm;
        if self.processes[process].ended.is_none() && set == when_set {
            self.queue_signal((process, None), None, Signal::new(libc::SIGALRM, libc::SI_KERNEL, &[]));
            self.set_alarm(process, every, every);
        }
    }

    pub(super) fn timerfd_create(&mut self, thread: usize, clock: i32, flags: i32) -> CallResult {
        if flags & !(libc::TFD_CLOEXEC | libc::TFD_NONBLOCK) != 0 {
            return Err(libc::EINVAL);
        }
        self.open_new(
            thread,
            Kind::TimerFd { is_wall: is_wall(clock)?, next: 0, interval: 0, expired: 0, set: 0 },
            flags,
        )
    }

    pub(super) fn timerfd_gettime(&mut self, thread: usize, fd: Fd, to: Ptr) -> CallResult {
        let Kind::TimerFd { next, interval, .. } = self.objects[self.object(thread, fd)?].kind else {
            return Err(libc::EINVAL);
        };
        self.store_interval(thread, to, [interval, next.saturating_sub(self.now)], TIMESPEC).and(DONE)
    }

    pub(super) fn timerfd_settime(&mut self, thread: usize, fd: Fd, flags: i32, new: Ptr, old: Ptr) -> CallResult {
        if flags & !(libc::TFD_TIMER_ABSTIME | libc::TFD_TIMER_CANCEL_ON_SET) != 0 {
            return Err(libc::EINVAL);
        }
        let (object, [every, first]) = (self.object(thread, fd)?, self.load_interval(thread, new, TIMESPEC)?);
        self.timerfd_gettime(thread, fd, old)?;
        let (now, until) = (self.now, [false, true].map(|is_wall| self.until_clock(is_wall, first)));
        if let Kind::TimerFd { is_wall, next, interval, expired, set } = &mut self.objects[object].kind {
            let time = now.saturating_add(if flags & libc::TFD_TIMER_ABSTIME != 0 {
                until[usize::from(*is_wall)]
            } else {
                first
            });
            (*next, *interval, *expired, *set) = (if first > 0 { time } else { 0 }, every, 0, *set + 1);
            if first > 0 {
                self.scheduler.schedule(time, Event::Timer { object, set: *set });
            }
        }
        DONE
    }

    pub(super) fn timer(&self, thread: usize, id: i32) -> Result<Timer, Errno> {
        self.process(thread).timers.get(&id).copied().ok_or(libc::EINVAL)
    }

    pub(super) fn timer_gettime(&mut self, thread: usize, id: i32, to: Ptr) -> CallResult {
        let Timer { alarm, clock, .. } = self.timer(thread, id)?;
        self.store_interval(thread, to, [alarm.every, alarm.left(self.timer_now(clock))], TIMESPEC).and(DONE)
    }

    pub(super) fn timer_settime(&mut self, thread: usize, id: i32, flags: i32, new: Ptr, old: Ptr) -> CallResult {
        let (timer, [every, first]) = (self.timer(thread, id)?, self.load_interval(thread, new, TIMESPEC)?);
        self.timer_gettime(thread, id, old)?;
        let is_absolute = flags & libc::TIMER_ABSTIME != 0 && first > 0;
        let after = if is_absolute { first.saturating_sub(self.time_on(timer.clock)).max(1) } else { first };
        self.process_mut(thread).pending.discard(|signal| signal.timer == Some(id));
        self.arm(self.threads[thread].process, id, after, every);
        DONE
    }

    pub(super) fn timer_create(&mut self, thread: usize, clock: i32, event: Ptr, to: Ptr) -> CallResult {
        if matches!(clock, libc::CLOCK_MONOTONIC_RAW | libc::CLOCK_REALTIME_COARSE | libc::CLOCK_MONOTONIC_COARSE) {
            return Err(libc::EOPNOTSUPP);
        }
        let (process, clock) = (self.threads[thread].process, self.named_clock(thread, clock)?);
        if matches!(clock, ClockKind::Process(other) if other != process) {
            return Err(self.unsupported(thread, "a timer on the processor time of another process", libc::EINVAL));
        }
        let id = self.processes[process].timers.last_key_value().map_or(0, |(last, _)| last + 1);
        let (value, signal, how, taker) =
            match event.non_null().map(|event| self.load(thread, event, 20)).transpose()? {
                None => (id as u64, libc::SIGALRM, libc::SIGEV_SIGNAL, 0),
                Some(it) => {
                    (u64_at(&it, 0), u32_at(&it, 8).cast_signed(), u32_at(&it, 12).cast_signed(), u32_at(&it, 16))
                }
            };
        let (signal, taker) =
            ((how != libc::SIGEV_NONE).then_some(signal), (how == libc::SIGEV_THREAD_ID).then_some(taker));
        if signal.is_some_and(|signal| !(1..=64).contains(&signal))
            || taker.is_some_and(|id| self.thread_of(process, id).is_none())
        {
            return Err(libc::EINVAL);
        }
        self.store(thread, to, &id.to_le_bytes())?;
        let timer = Timer { clock, signal, taker, value, alarm: Alarm::default(), has_expired: false, overrun: 0 };
        self.processes[process].timers.insert(id, timer);
        DONE
    }

    pub(super) fn timer_delete(&mut self, thread: usize, id: i32) -> CallResult {
        let process = self.process_mut(thread);
        process.timers.remove(&id).ok_or(libc::EINVAL)?;
        process.pending.discard(|signal| signal.timer == Some(id));
        DONE
    }

    /// The thread with this id, if it belongs to the process.
    pub(super) fn thread_of(&self, process: usize, id: u32) -> Option<usize> {
        self.processes[process].threads.iter().copied().find(|&thread| self.threads[thread].id == id)
    }

    /// The time in which the timers of a clock count. Jumps of the wall clock do not affect them.
    fn timer_now(&self, clock: ClockKind) -> u64 {
        if clock.is_processor_time() { self.time_on(clock) } else { self.now }
    }

    /// Lets a timer expire after this time, or never for 0, and then at this interval.
    fn arm(&mut self, process: usize, id: i32, after: u64, every: u64) {
        let Some(&timer) = self.processes[process].timers.get(&id) else { return };
        let (at, set) = (expiry(self.timer_now(timer.clock), after), self.scheduler.scheduled + 1);
        let alarm = if after > 0 { Alarm { set, at, every } } else { Alarm::default() };
        self.processes[process].timers.insert(id, Timer { alarm, has_expired: false, ..timer });
        if timer.clock.is_processor_time() {
            self.schedule_tick(process, after);
        } else if after > 0 {
            self.scheduler.schedule(at, Event::Interval { process, id, set });
        }
    }

    /// A timer is due, unless it has been set again.
    pub(crate) fn end_interval(&mut self, process: usize, id: i32, set: u64) {
        if self.processes[process].timers.get(&id).is_some_and(|timer| timer.alarm.set == set) {
            self.fire_timer(process, id, None);
        }
    }

    /// Sends the signal of a timer, which does not expire again until that is taken.
    fn fire_timer(&mut self, process: usize, id: i32, running: Option<usize>) {
        let Some(timer) = self.processes[process].timers.get_mut(&id) else { return };
        timer.has_expired = true;
        let Timer { signal: Some(number), taker, value, .. } = *timer else { return };
        let signal = Signal::new(number, libc::SI_TIMER, &[id.cast_unsigned(), 0, value as u32, (value >> 32) as u32]);
        let thread = taker.and_then(|id| self.thread_of(process, id));
        if taker.is_none() || thread.is_some() {
            self.queue_signal((process, thread), running, Signal { timer: Some(id), ..signal });
        }
    }

    /// The signal of a timer has been taken. Returns how many more times it has expired meanwhile.
    pub(super) fn restart_timer(&mut self, process: usize, id: i32) -> u32 {
        let Some(&Timer { clock, alarm, .. }) = self.processes[process].timers.get(&id) else { return 0 };
        let now = self.timer_now(clock);
        let overrun = now.saturating_sub(alarm.at).checked_div(alarm.every).unwrap_or(0).min(i32::MAX as u64) as u32;
        self.processes[process].timers.entry(id).and_modify(|timer| timer.overrun = overrun);
        self.arm(process, id, alarm.left(now), alarm.every);
        overrun
    }

    /// Restarts the timers whose signal was discarded while the process ignored it.
    pub(super) fn restart_ignored_timers(&mut self, process: usize, signal: i32) {
        for (id, timer) in self.processes[process].timers.clone() {
            if timer.has_expired && timer.signal == Some(signal) {
                self.restart_timer(process, id);
            }
        }
    }

    /// Causes a context switch at the earliest time at which a process can have used `left` more processor time.
    fn schedule_tick(&mut self, process: usize, left: u64) {
        let it = &mut self.processes[process];
        let at = expiry(self.now, (left / it.threads.len().max(1) as u64).max(SHORTEST_TICK));
        if left > 0 && !(self.now + 1..=at).contains(&it.next_tick) {
            it.next_tick = at;
            self.scheduler.schedule(at, Event::Tick);
        }
    }

    /// Fires the timers of processor time that are due. Their signals go to the thread that is about to run, which is
    /// what profilers rely on.
    pub(crate) fn check_processor_timers(&mut self, thread: usize) {
        let process = self.threads[thread].process;
        for (index, signal) in [libc::SIGVTALRM, libc::SIGPROF].into_iter().enumerate() {
            let alarm = self.processes[process].processor_alarms[index];
            if alarm.at == 0 {
                continue;
            }
            let used = self.process_time(process);
            if used >= alarm.at {
                self.processes[process].processor_alarms[index].at = expiry(used, alarm.left(used));
                self.queue_signal((process, None), Some(thread), Signal::new(signal, libc::SI_KERNEL, &[]));
            }
            self.schedule_tick(process, alarm.left(used));
        }
        let clocks = [ClockKind::Process(process), ClockKind::Thread(self.threads[thread].id)];
        let timers = self.processes[process].timers.iter().map(|(&id, &timer)| (id, timer));
        let armed = timers.filter(|(_, it)| clocks.contains(&it.clock) && it.alarm.at > 0 && !it.has_expired);
        for (id, timer) in armed.collect::<Vec<(i32, Timer)>>() {
            match timer.alarm.at.saturating_sub(self.time_on(timer.clock)) {
                0 => self.fire_timer(process, id, Some(thread)),
                left => self.schedule_tick(process, left),
            }
        }
    }
}
