//! Waiting for several descriptors at once, and timers that are descriptors.

use super::{Call, DONE, failure};
use crate::bytes::{SECOND, half, nanoseconds, word};
use crate::machine::{Answer, Event, Machine};
use crate::object::{Kind, Watch};
use crate::world::World;

/// Events that are reported even if the program does not ask for them.
const ALWAYS_TOLD: u32 = (libc::EPOLLERR | libc::EPOLLHUP) as u32;

impl<W: World> Machine<W> {
    pub(super) fn call_waiting(&mut self, thread: usize, call: Call) -> Option<Answer> {
        Some(match call.number {
            libc::SYS_epoll_ctl => self.watch(thread, call),
            libc::SYS_epoll_wait | libc::SYS_epoll_pwait => self.epoll_wait(thread, call),
            libc::SYS_poll | libc::SYS_ppoll => self.poll(thread, call),
            libc::SYS_select | libc::SYS_pselect6 => self.select(thread, call),
            libc::SYS_timerfd_settime => self.set_timer(thread, call),
            libc::SYS_timerfd_gettime => {
                match self.object(thread, call.args[0]).map(|object| &self.objects[object].kind) {
                    Some(Kind::Timer { next, interval, .. }) => {
                        self.store_times(thread, call.args[1], [*interval, next.saturating_sub(self.now)]);
                        DONE
                    }
                    Some(_) => failure(libc::EINVAL),
                    None => failure(libc::EBADF),
                }
            }
            _ => return None,
        })
    }

    fn watch(&mut self, thread: usize, call: Call) -> Answer {
        let [epoll, op, fd, event, ..] = call.args;
        let (Some(epoll), Some(object)) = (self.object(thread, epoll), self.object(thread, fd)) else {
            return failure(libc::EBADF);
        };
        if matches!(
            self.objects[object].kind,
            Kind::File(_) | Kind::Folder(_) | Kind::Installed(_) | Kind::Text { .. } | Kind::Nothing
        ) {
            // As on Linux: such files are always ready.
            return failure(libc::EPERM);
        }
        let op = op as i32;
        let event = if op == libc::EPOLL_CTL_DEL { vec![0; 12] } else { self.load(thread, event, 12) };
        let Kind::Epoll(watches) = &mut self.objects[epoll].kind else { return failure(libc::EINVAL) };
        let key = (fd as i32, object);
        match op {
            libc::EPOLL_CTL_ADD if watches.contains_key(&key) => return failure(libc::EEXIST),
            libc::EPOLL_CTL_MOD | libc::EPOLL_CTL_DEL if !watches.contains_key(&key) => return failure(libc::ENOENT),
            libc::EPOLL_CTL_DEL => {
                watches.remove(&key);
                return DONE;
            }
            _ => watches.insert(key, Watch { events: half(&event, 0), data: word(&event, 4), told: None }),
        };
        if self.readiness(object) != 0 {
            self.changed(epoll);
        }
        DONE
    }

    /// What an `epoll` reports of an object that it watches.
    fn events_of(&mut self, object: usize, watch: &Watch) -> u32 {
        let is_told = watch.events & libc::EPOLLET as u32 != 0 && watch.told == Some(self.changes(object));
        if is_told || watch.events == 0 { 0 } else { self.readiness(object) & (watch.events | ALWAYS_TOLD) }
    }

    /// Whether an `epoll` would report anything.
    pub(crate) fn has_events(&mut self, epoll: usize) -> bool {
        let kind = std::mem::replace(&mut self.objects[epoll].kind, Kind::Closed);
        let Kind::Epoll(watches) = &kind else { unreachable!("it is an epoll") };
        let has_events = watches.iter().any(|(&(_, object), watch)| self.events_of(object, watch) != 0);
        self.objects[epoll].kind = kind;
        has_events
    }

    fn epoll_wait(&mut self, thread: usize, call: Call) -> Answer {
        let [epoll, to, most, timeout, ..] = call.args;
        let Some(epoll) = self.object(thread, epoll) else { return failure(libc::EBADF) };
        if !matches!(self.objects[epoll].kind, Kind::Epoll(_)) || most as i32 <= 0 {
            return failure(libc::EINVAL);
        }
        let Kind::Epoll(mut watches) = std::mem::replace(&mut self.objects[epoll].kind, Kind::Closed) else {
            return failure(libc::EINVAL);
        };
        watches.retain(|&(_, object), _| !matches!(self.objects[object].kind, Kind::Closed));
        let mut events = Vec::new();
        for (&(_, object), watch) in &mut watches {
            if events.len() as u64 >= most * 12 {
                break;
            }
            let ready = self.events_of(object, watch);
            if ready == 0 {
                continue;
            }
            watch.told = Some(self.changes(object));
            if watch.events & libc::EPOLLONESHOT as u32 != 0 {
                watch.events = 0;
            }
            events.extend(ready.to_le_bytes());
            events.extend(watch.data.to_le_bytes());
        }
        self.objects[epoll].kind = Kind::Epoll(watches);
        if !events.is_empty() {
            self.store(thread, to, &events);
            return Answer::Return(events.len() as i64 / 12);
        }
        let timeout = u64::try_from(timeout as i32).ok().map(|milliseconds| milliseconds * 1_000_000);
        if self.has_expired(thread, timeout) {
            return DONE;
        }
        self.await_files(thread, if call.number == libc::SYS_epoll_pwait { call.args[4] } else { 0 })
    }

    fn poll(&mut self, thread: usize, call: Call) -> Answer {
        let [list, count, timeout, ..] = call.args;
        let mut entries = self.load(thread, list, count.min(1 << 16) as usize * 8);
        let mut found = 0;
        for entry in entries.chunks_mut(8) {
            let fd = half(entry, 0) as i32;
            let asked = u32::from(u16::from_le_bytes([entry[4], entry[5]]));
            let ready = match self.object(thread, fd as u64) {
                _ if fd < 0 => 0,
                Some(object) => self.readiness(object) & (asked | ALWAYS_TOLD),
                None => libc::POLLNVAL as u32,
            };
            entry[6..8].copy_from_slice(&(ready as u16).to_le_bytes());
            found += i64::from(ready != 0);
        }
        let timeout = if call.number == libc::SYS_poll {
            u64::try_from(timeout as i32).ok().map(|milliseconds| milliseconds * 1_000_000)
        } else {
            (timeout != 0).then(|| nanoseconds(&self.load(thread, timeout, 16)))
        };
        if found > 0 || self.has_expired(thread, timeout) {
            self.store(thread, list, &entries);
            return Answer::Return(found);
        }
        self.await_files(thread, if call.number == libc::SYS_ppoll { call.args[3] } else { 0 })
    }

    fn select(&mut self, thread: usize, call: Call) -> Answer {
        let [count, read, write, other, limit, signals] = call.args;
        let count = count.min(1024) as usize;
        let (mut found, mut sets) = (0, Vec::new());
        let readable = (libc::EPOLLIN | libc::EPOLLHUP | libc::EPOLLERR) as u32;
        for (set, events) in [(read, readable), (write, (libc::EPOLLOUT | libc::EPOLLERR) as u32), (other, 0)] {
            if set == 0 {
                continue;
            }
            let mut bits = self.load(thread, set, count.div_ceil(64) * 8);
            for fd in 0..count {
                let bit = 1 << (fd % 8);
                if bits[fd / 8] & bit == 0 {
                    continue;
                }
                let Some(object) = self.object(thread, fd as u64) else { return failure(libc::EBADF) };
                if self.readiness(object) & events != 0 {
                    found += 1;
                } else {
                    bits[fd / 8] &= !bit;
                }
            }
            sets.push((set, bits));
        }
        let unit = if call.number == libc::SYS_select { 1000 } else { 1 };
        let timeout = (limit != 0).then(|| {
            let time = self.load(thread, limit, 16);
            word(&time, 0).saturating_mul(SECOND).saturating_add(word(&time, 8).saturating_mul(unit))
        });
        if self.has_expired(thread, timeout) || found > 0 {
            sets.into_iter().for_each(|(set, bits)| self.store(thread, set, &bits));
            // As on Linux, the limit then says how much of it is left.
            let left = self.threads[thread].deadline.unwrap_or(0).saturating_sub(self.now);
            self.store_time(thread, limit, left.min(timeout.unwrap_or(0)), unit);
            return Answer::Return(found);
        }
        let has_mask = call.number == libc::SYS_pselect6 && signals != 0;
        self.await_files(thread, if has_mask { word(&self.load(thread, signals, 8), 0) } else { 0 })
    }

    fn set_timer(&mut self, thread: usize, call: Call) -> Answer {
        let [fd, flags, from, old, ..] = call.args;
        let Some(object) = self.object(thread, fd) else { return failure(libc::EBADF) };
        let spec = self.load(thread, from, 32);
        let (repeat, first) = (nanoseconds(&spec), nanoseconds(&spec[16..]));
        let now = self.now;
        let until = [self.until_clock(false, first), self.until_clock(true, first)];
        let Kind::Timer { is_wall, next, interval, expired, set } = &mut self.objects[object].kind else {
            return failure(libc::EINVAL);
        };
        let left = [*interval, next.saturating_sub(now)];
        *set += 1;
        let (set, is_wall) = (*set, *is_wall);
        let is_absolute = flags & libc::TFD_TIMER_ABSTIME as u64 != 0;
        let time = now.saturating_add(if is_absolute { until[usize::from(is_wall)] } else { first });
        (*next, *interval, *expired) = (if first > 0 { time } else { 0 }, repeat, 0);
        if first > 0 {
            self.at(time, Event::Timer { object, set });
        }
        self.store_times(thread, old, left);
        DONE
    }
}
