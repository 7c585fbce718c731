//! Clocks, sleeping, and how much of the processor was used.

use super::{Call, DONE, failure};
use crate::bytes::{SECOND, nanoseconds, word};
use crate::machine::{Alarm, Answer, Event, Machine, Wait};
use crate::world::World;

/// By how much a wait takes longer than it should, as Linux' timers do by default.
const SLACK: u64 = 50_000;
/// Sleeps up to this length are naps. A thread that takes many, and neither reads nor writes, polls for something, as
/// Go's monitor does.
const NAP: u64 = 100_000;
/// Each further nap of such a thread takes longer by the first, up to the second: as on a machine that has other work.
const OVERSLEPT: [u64; 2] = [50_000, 2_000_000];
/// The same in a program that is talked to. While Go waits for its input, its monitor naps for 10 ms after each line.
const OVERSLEPT_IN_TALK: [u64; 2] = [500_000, 10_000_000];
/// The shortest nap of that monitor. Threads that look for work take shorter ones.
const MONITOR: u64 = 20_000;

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
            let slack = if timeout > 0 { SLACK } else { 0 };
            self.now.saturating_add(timeout).saturating_add(slack)
        }));
        self.threads[thread].deadline = deadline;
        deadline.is_some_and(|deadline| self.now >= deadline)
    }

    fn sleep(&mut self, thread: usize, time: u64) -> Answer {
        let [more, most] = if time >= MONITOR && self.is_talking(thread) { OVERSLEPT_IN_TALK } else { OVERSLEPT };
        let (it, mut overslept) = (&mut self.threads[thread], 0);
        if (1..=NAP).contains(&time) && it.deadline.is_none() {
            overslept = (it.naps * more).min(most);
            it.naps += 1;
        }
        if self.has_expired(thread, Some(time + overslept)) { DONE } else { Answer::Block(Wait::Time) }
    }

    /// Stores seconds, and the rest in this unit.
    pub(super) fn store_time(&self, thread: usize, to: u64, time: u64, unit: u64) {
        if to != 0 {
            let words = [time / SECOND, time % SECOND / unit];
            self.store(thread, to, &words.map(u64::to_le_bytes).concat());
        }
    }

    /// The time that a process has used: a tenth of what has passed.
    fn used(&self) -> u64 {
        self.now / 10
    }

    pub(super) fn call_time(&mut self, thread: usize, call: Call) -> Option<Answer> {
        let [a, b, c, ..] = call.args;
        Some(match call.number {
            libc::SYS_clock_gettime => {
                let shown = match a as i32 {
                    libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE | libc::CLOCK_TAI => self.wall(),
                    libc::CLOCK_MONOTONIC
                    | libc::CLOCK_MONOTONIC_RAW
                    | libc::CLOCK_MONOTONIC_COARSE
                    | libc::CLOCK_BOOTTIME => self.boot(),
                    _ => self.used(),
                };
                self.store_time(thread, b, shown, 1);
                DONE
            }
            libc::SYS_gettimeofday => {
                self.store_time(thread, a, self.wall(), 1000);
                DONE
            }
            libc::SYS_time => {
                let seconds = self.wall() / SECOND;
                if a != 0 {
                    self.store(thread, a, &seconds.to_le_bytes());
                }
                Answer::Return(seconds as i64)
            }
            libc::SYS_clock_getres => {
                self.store_time(thread, b, 1, 1);
                DONE
            }
            libc::SYS_nanosleep => {
                let time = nanoseconds(&self.load(thread, a, 16));
                self.sleep(thread, time)
            }
            libc::SYS_clock_nanosleep => {
                let time = nanoseconds(&self.load(thread, c, 16));
                let is_absolute = b & libc::TIMER_ABSTIME as u64 != 0;
                let time = if is_absolute { self.until_clock(a as i32 == libc::CLOCK_REALTIME, time) } else { time };
                self.sleep(thread, time)
            }
            libc::SYS_times => {
                let ticks = self.used() / 10_000_000;
                if a != 0 {
                    self.store(thread, a, &[ticks, 0, 0, 0].map(u64::to_le_bytes).concat());
                }
                Answer::Return((self.boot() / 10_000_000) as i64)
            }
            libc::SYS_getrusage => {
                self.store(thread, b, &[0; 144]);
                self.store_time(thread, b, self.used(), 1000);
                DONE
            }
            _ => return self.call_alarm(thread, call),
        })
    }

    fn call_alarm(&mut self, thread: usize, call: Call) -> Option<Answer> {
        let [a, b, c, ..] = call.args;
        let process = self.threads[thread].process;
        let Alarm { at, every, .. } = self.processes[process].alarm;
        let left = at.saturating_sub(self.now);
        let tell = |machine: &Self, to: u64| {
            if to != 0 {
                machine.store_time(thread, to, every, 1000);
                machine.store_time(thread, to + 16, left, 1000);
            }
        };
        Some(match call.number {
            libc::SYS_alarm => {
                self.set_alarm(process, a.saturating_mul(SECOND), 0);
                Answer::Return(((left + SECOND / 2) / SECOND).max((left > 0).into()) as i64)
            }
            libc::SYS_setitimer if a as i32 == libc::ITIMER_REAL => {
                let spec = self.load(thread, b, 32);
                let part = |at: usize, unit: u64| word(&spec, at).saturating_mul(unit);
                let time = |at: usize| part(at, SECOND).saturating_add(part(at + 8, 1000));
                tell(self, c);
                self.set_alarm(process, time(16), time(0));
                DONE
            }
            libc::SYS_getitimer if a as i32 == libc::ITIMER_REAL => {
                tell(self, b);
                DONE
            }
            // Profilers of the process, which have nothing to tell here.
            libc::SYS_setitimer => failure(libc::EINVAL),
            _ => return None,
        })
    }

    /// Sends the signal of an alarm after this time, or never for 0, and then again and again.
    fn set_alarm(&mut self, process: usize, after: u64, every: u64) {
        let set = self.processes[process].alarm.set + 1;
        let at = if after > 0 { self.now.saturating_add(after).min(i64::MAX as u64) } else { 0 };
        self.processes[process].alarm = Alarm { set, at, every };
        if after > 0 {
            self.at(at, Event::Alarm { process, set });
        }
    }

    /// An alarm is due, unless it was set anew.
    pub(crate) fn ring(&mut self, process: usize, when_set: u64) {
        let Alarm { set, every, .. } = self.processes[process].alarm;
        if self.processes[process].ended.is_none() && set == when_set {
            self.send_signal(0, (process, None), libc::SIGALRM);
            self.set_alarm(process, every, every);
        }
    }
}
