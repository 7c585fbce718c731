//! Waits for several descriptors at once: `poll` and `select`.

use super::{CallResult, value};
use crate::abi::{Fd, Ptr, encode_time, u32_at};
use crate::machine::{Machine, POLLS_WITHOUT_DELAY};
use crate::object::Kind;
use crate::world::World;

/// Events that are reported even if the program does not ask for them.
pub(super) const ALWAYS_REPORTED: u32 = (libc::EPOLLERR | libc::EPOLLHUP) as u32;

/// Each further poll waits for an event longer by the first, up to the second: as on a machine that has other work.
const DELAY: [u64; 2] = [10_000, 2_000_000];

/// A timeout in milliseconds, where a negative one stands for none.
pub(super) fn milliseconds(timeout: i32) -> Option<u64> {
    u64::try_from(timeout).ok().map(|milliseconds| milliseconds * 1_000_000)
}

impl<W: World> Machine<W> {
    /// Whether a poll that has found nothing returns now.
    pub(super) fn gives_up(&mut self, thread: usize, mut timeout: Option<u64>) -> bool {
        let it = &mut self.threads[thread];
        if it.deadline.is_none() {
            it.empty_polls = if timeout == Some(0) { it.empty_polls + 1 } else { 0 };
            let delay = (it.empty_polls.saturating_sub(POLLS_WITHOUT_DELAY) * DELAY[0]).min(DELAY[1]);
            timeout = timeout.map(|timeout| timeout.saturating_add(delay));
        }
        self.has_expired(thread, timeout)
    }

    /// Notes that a thread polls only this descriptor, if it is a terminal. Line editors wait for a key that way.
    fn note_sole_descriptor(&mut self, thread: usize, fd: Fd) {
        if let Ok(object) = self.object(thread, fd)
            && matches!(self.objects[object].kind, Kind::Terminal(_))
        {
            self.join_wait_queue(thread, object);
        }
    }

    pub(super) fn poll(
        &mut self,
        thread: usize,
        (list, count): (Ptr, u32),
        timeout: Option<u64>,
        mask: Ptr,
    ) -> CallResult {
        if count > 1 << 16 {
            return Err(libc::EINVAL);
        }
        let (mut entries, mut found) =
            (self.load_argument(thread, list, count as usize * size_of::<libc::pollfd>())?, 0);
        for entry in entries.chunks_mut(size_of::<libc::pollfd>()) {
            let (fd, asked) = (Fd(u32_at(entry, 0).cast_signed()), u32_at(entry, 4) & 0xffff);
            let ready = match self.object(thread, fd) {
                _ if fd.0 < 0 => 0,
                Ok(object) => self.readiness(object) & (asked | ALWAYS_REPORTED),
                Err(_) => libc::POLLNVAL as u32,
            };
            entry[6..8].copy_from_slice(&(ready as u16).to_le_bytes());
            found += u64::from(ready != 0);
        }
        if found > 0 || self.gives_up(thread, timeout) {
            return self.store(thread, list, &entries).and(value(found));
        }
        if count == 1 {
            self.note_sole_descriptor(thread, Fd(u32_at(&entries, 0).cast_signed()));
        }
        self.await_files(thread, mask)
    }

    /// `mask` is that of `pselect6`: the address of a pointer to the signals.
    pub(super) fn select(
        &mut self,
        thread: usize,
        count: i32,
        sets: [Ptr; 3],
        (limit, unit): (Ptr, u64),
        mask: Ptr,
    ) -> CallResult {
        let count = usize::try_from(count).map_err(|_| libc::EINVAL)?;
        // Linux looks no further than its table of descriptors reaches.
        let highest = self.process(thread).descriptors.keys().next_back().map_or(0, |fd| fd.0 as usize);
        let count = count.min((highest + 1).next_power_of_two().max(1024));
        let timeout = self.load_timeout(thread, limit, unit)?;
        let events = [libc::EPOLLIN | libc::EPOLLHUP | libc::EPOLLERR, libc::EPOLLOUT | libc::EPOLLERR, libc::EPOLLPRI];
        let (mut found, mut results) = (0, Vec::new());
        let (mut lowest_asked, mut highest_asked) = (usize::MAX, 0);
        for (set, events) in sets.into_iter().zip(events).filter(|(set, _)| !set.is_null()) {
            let mut bits = self.load_argument(thread, set, count.div_ceil(64) * 8)?;
            for fd in 0..count {
                let bit = 1 << (fd % 8);
                if bits[fd / 8] & bit == 0 {
                    continue;
                }
                (lowest_asked, highest_asked) = (lowest_asked.min(fd), highest_asked.max(fd));
                let object = self.object(thread, Fd(fd as i32))?;
                if self.readiness(object) & events as u32 != 0 { found += 1 } else { bits[fd / 8] &= !bit }
            }
            results.push((set, bits));
        }
        if found == 0 && !self.gives_up(thread, timeout) {
            if lowest_asked == highest_asked {
                self.note_sole_descriptor(thread, Fd(lowest_asked as i32));
            }
            let mask = mask.non_null().map(|mask| self.load_u64(thread, mask)).transpose()?;
            return self.await_files(thread, Ptr(mask.unwrap_or(0)));
        }
        results.into_iter().try_for_each(|(set, bits)| self.store(thread, set, &bits))?;
        // As on Linux, the timeout then says how much of it is left, if it can be written.
        let left = self.threads[thread].deadline.map_or(u64::MAX, |deadline| deadline.saturating_sub(self.now));
        let _ = self.store_optional(thread, limit, &encode_time(left.min(timeout.unwrap_or(0)), unit));
        value(found)
    }
}
