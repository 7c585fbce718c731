//! Timers: the alarm of a process, POSIX timers, and timerfd.

use super::{CallResult, DONE, value};
use crate::abi::{Errno, Fd, Ptr, SECOND, TIMESPEC, TIMEVAL, u32_at, u64_at};
use crate::machine::{Alarm, Event, Machine, Timer};
use crate::object::Kind;
use crate::world::World;

/// Whether a clock is the wall clock, if timers can use it. Those of processor time are for profilers, which would
/// learn nothing here.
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
        let Alarm { at, every, .. } = match which {
            libc::ITIMER_REAL => self.process(thread).alarm,
            libc::ITIMER_VIRTUAL | libc::ITIMER_PROF => Alarm::default(),
            _ => return Err(libc::EINVAL),
        };
        self.store_interval(thread, to, [every, at.saturating_sub(self.now)], TIMEVAL).and(DONE)
    }

    pub(super) fn setitimer(&mut self, thread: usize, which: i32, new: Ptr, old: Ptr) -> CallResult {
        let [every, first] = if new.is_null() { [0; 2] } else { self.load_interval(thread, new, TIMEVAL)? };
        self.getitimer(thread, which, old)?;
        match (which, first) {
            (libc::ITIMER_REAL, _) => self.set_alarm(self.threads[thread].process, first, every),
            (_, 0) => {}
            _ => return Err(self.unsupported(thread, "a timer of processor time", libc::EINVAL)),
        }
        DONE
    }

    /// Sends `SIGALRM` after this time, or never for 0, and then at this interval.
    fn set_alarm(&mut self, process: usize, after: u64, every: u64) {
        let set = self.processes[process].alarm.set + 1;
        let at = if after > 0 { self.now.saturating_add(after).min(i64::MAX as u64) } else { 0 };
        self.processes[process].alarm = Alarm { set, at, every };
        if after > 0 {
            self.scheduler.schedule(at, Event::Alarm { process, set });
        }
    }

    /// An alarm is due, unless it has been set again.
    pub(crate) fn ring(&mut self, process: usize, when_set: u64) {
        let Alarm { set, every, .. } = self.processes[process].alarm;
        if self.processes[process].ended.is_none() && set == when_set {
            self.send_signal(0, (process, None), libc::SIGALRM);
            self.set_alarm(process, every, every);
        }
    }

    pub(super) fn timerfd_create(&mut self, thread: usize, clock: i32, flags: i32) -> CallResult {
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
        let alarm = self.timer(thread, id)?.alarm;
        self.store_interval(thread, to, [alarm.every, alarm.left(self.now)], TIMESPEC).and(DONE)
    }

    pub(super) fn timer_settime(&mut self, thread: usize, id: i32, flags: i32, new: Ptr, old: Ptr) -> CallResult {
        let (timer, [every, first]) = (self.timer(thread, id)?, self.load_interval(thread, new, TIMESPEC)?);
        self.timer_gettime(thread, id, old)?;
        let is_absolute = flags & libc::TIMER_ABSTIME != 0 && first > 0;
        let after = if is_absolute { self.until_clock(timer.is_wall, first).max(1) } else { first };
        self.arm(self.threads[thread].process, id, after, every);
        DONE
    }

    pub(super) fn timer_create(&mut self, thread: usize, clock: i32, event: Ptr, to: Ptr) -> CallResult {
        let (process, is_wall) = (self.threads[thread].process, is_wall(clock)?);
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
        let timer = Timer { is_wall, signal, taker, value, alarm: Alarm::default(), has_expired: false, overrun: 0 };
        self.processes[process].timers.insert(id, timer);
        DONE
    }

    fn thread_of(&self, process: usize, id: u32) -> Option<usize> {
        self.processes[process].threads.iter().copied().find(|&thread| self.threads[thread].id == id)
    }

    /// Lets a timer expire after this time, or never for 0, and then again and again.
    fn arm(&mut self, process: usize, id: i32, after: u64, every: u64) {
        let (at, set) = (self.now.saturating_add(after).min(i64::MAX as u64), self.scheduler.scheduled + 1);
        if let Some(timer) = self.processes[process].timers.get_mut(&id) {
            timer.alarm = if after > 0 { Alarm { set, at, every } } else { Alarm::default() };
        }
        if after > 0 {
            self.scheduler.schedule(at, Event::Interval { process, id, set });
        }
    }

    /// A timer is due, unless it was set anew. It is not again until its signal is taken.
    pub(crate) fn end_interval(&mut self, process: usize, id: i32, set: u64) {
        let timers = &mut self.processes[process].timers;
        let Some(&Timer { signal, .. }) = timers.get(&id).filter(|timer| timer.alarm.set == set) else { return };
        let is_sent = timers.values().any(|timer| timer.signal == signal && timer.has_expired);
        timers.entry(id).and_modify(|timer| timer.has_expired = true);
        if let Some(signal) = signal.filter(|_| !is_sent) {
            self.send_for_timers(process, signal);
        }
    }

    /// The first timer that has expired since this signal was last taken.
    fn expired(&mut self, process: usize, signal: i32) -> Option<(&i32, &mut Timer)> {
        self.processes[process].timers.iter_mut().find(|(_, timer)| timer.signal == Some(signal) && timer.has_expired)
    }

    fn send_for_timers(&mut self, process: usize, signal: i32) {
        if let Some(taker) = self.expired(process, signal).map(|(_, timer)| timer.taker) {
            self.send_signal(0, (process, taker.and_then(|id| self.thread_of(process, id))), signal);
        }
    }

    /// A process takes a signal. If a timer has sent it: its id, how often it has expired besides, and its value.
    pub(super) fn take_from_timer(&mut self, process: usize, signal: i32) -> Option<(i32, u32, u64)> {
        let now = self.now;
        let (&id, timer) = self.expired(process, signal)?;
        let missed = now.saturating_sub(timer.alarm.at).checked_div(timer.alarm.every).unwrap_or(0);
        (timer.has_expired, timer.overrun) = (false, missed.min(i32::MAX as u64) as u32);
        let (taken, alarm) = ((id, timer.overrun, timer.value), timer.alarm);
        self.arm(process, id, alarm.left(now), alarm.every);
        self.send_for_timers(process, signal);
        Some(taken)
    }
}
