//! The timers of POSIX, which send signals.

use super::{Call, DONE, failure};
use crate::bytes::{half, nanoseconds, word};
use crate::machine::{Alarm, Answer, Event, Machine, Timer};
use crate::world::World;

impl<W: World> Machine<W> {
    pub(super) fn call_timer(&mut self, thread: usize, call: Call) -> Option<Answer> {
        let [a, b, c, d, ..] = call.args;
        if call.number == libc::SYS_timer_create {
            return Some(self.make_timer(thread, call));
        }
        if !(libc::SYS_timer_settime..=libc::SYS_timer_delete).contains(&call.number) {
            return None;
        }
        let (process, id) = (self.threads[thread].process, a as i32);
        let Some(&timer) = self.processes[process].timers.get(&id) else { return Some(failure(libc::EINVAL)) };
        let left = [timer.alarm.every, timer.alarm.left(self.now)];
        match call.number {
            libc::SYS_timer_settime => {
                let spec = self.load(thread, c, 32);
                self.store_times(thread, d, left);
                let (every, first) = (nanoseconds(&spec), nanoseconds(&spec[16..]));
                let is_absolute = b as i32 & libc::TIMER_ABSTIME != 0 && first > 0;
                self.arm(
                    process,
                    id,
                    if is_absolute { self.until_clock(timer.is_wall, first).max(1) } else { first },
                    every,
                );
            }
            libc::SYS_timer_gettime => self.store_times(thread, b, left),
            libc::SYS_timer_getoverrun => return Some(Answer::Return(timer.overrun.into())),
            _ => _ = self.processes[process].timers.remove(&id),
        }
        Some(DONE)
    }

    /// Stores the interval of a timer and the time that it has left, unless the address is 0.
    pub(super) fn store_times(&self, thread: usize, to: u64, [every, left]: [u64; 2]) {
        if to != 0 {
            self.store_time(thread, to, every, 1);
            self.store_time(thread, to + 16, left, 1);
        }
    }

    fn make_timer(&mut self, thread: usize, call: Call) -> Answer {
        let [clock, event, to, ..] = call.args;
        // Those of processor time are for profilers, which have nothing to tell here.
        if ![libc::CLOCK_REALTIME, libc::CLOCK_MONOTONIC, libc::CLOCK_BOOTTIME].contains(&(clock as i32)) {
            return failure(libc::EINVAL);
        }
        let (process, given) = (self.threads[thread].process, self.load(thread, event, 20));
        let id = self.processes[process].timers.last_key_value().map_or(0, |(last, _)| last + 1);
        let (value, signal, how) = match event {
            0 => (id as u64, libc::SIGALRM, libc::SIGEV_SIGNAL),
            _ => (word(&given, 0), half(&given, 8) as i32, half(&given, 12) as i32),
        };
        let signal = if how == libc::SIGEV_NONE { None } else { Some(signal) };
        let taker = (how == libc::SIGEV_THREAD_ID).then(|| half(&given, 16));
        if signal.is_some_and(|signal| !(1..=64).contains(&signal))
            || taker.is_some_and(|id| self.thread_of(process, id).is_none())
        {
            return failure(libc::EINVAL);
        }
        let is_wall = clock as i32 == libc::CLOCK_REALTIME;
        let timer = Timer { is_wall, signal, taker, value, alarm: Alarm::default(), has_expired: false, overrun: 0 };
        self.processes[process].timers.insert(id, timer);
        self.store(thread, to, &id.to_le_bytes());
        DONE
    }

    fn thread_of(&self, process: usize, id: u32) -> Option<usize> {
        self.processes[process].threads.iter().copied().find(|&thread| self.threads[thread].id == id)
    }

    /// Lets a timer expire after this time, or never for 0, and then again and again.
    fn arm(&mut self, process: usize, id: i32, after: u64, every: u64) {
        let (at, set) = (self.now.saturating_add(after).min(i64::MAX as u64), self.scheduled + 1);
        if let Some(timer) = self.processes[process].timers.get_mut(&id) {
            timer.alarm = if after > 0 { Alarm { set, at, every } } else { Alarm::default() };
        }
        if after > 0 {
            self.at(at, Event::Interval { process, id, set });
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
