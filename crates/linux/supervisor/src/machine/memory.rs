//! Reads and writes the memory of a guest. An invalid pointer gives `EFAULT`.

use super::Machine;
use crate::abi::{Errno, Ptr, decode_path, decode_time, encode_time, u32_at, u64_at};
use crate::guest;
use crate::pages::PAGE;
use crate::world::World;

impl<W: World> Machine<W> {
    pub(crate) fn load(&self, thread: usize, from: Ptr, length: usize) -> Result<Vec<u8>, Errno> {
        if let Some(logged) = &self.buffering.replayed {
            return Ok(logged.clone());
        }
        let mut bytes = vec![0; length];
        let is_whole = length == 0 || guest::read(self.threads[thread].real, from.0, &mut bytes) == length;
        is_whole.then_some(bytes).ok_or(libc::EFAULT)
    }

    /// Reads an argument that a call keeps while it is blocked, although it is handled again after each event.
    pub(crate) fn load_argument(&self, thread: usize, from: Ptr, length: usize) -> Result<Vec<u8>, Errno> {
        let loaded = &self.threads[thread].loaded;
        if let Some((_, bytes)) = loaded.borrow().iter().find(|(at, bytes)| (at.0, bytes.len()) == (from.0, length)) {
            return Ok(bytes.clone());
        }
        self.load(thread, from, length).inspect(|bytes| loaded.borrow_mut().push((from, bytes.clone())))
    }

    pub(crate) fn load_u32(&self, thread: usize, from: Ptr) -> Result<u32, Errno> {
        Ok(u32_at(&self.load(thread, from, 4)?, 0))
    }

    pub(crate) fn load_u64(&self, thread: usize, from: Ptr) -> Result<u64, Errno> {
        Ok(u64_at(&self.load(thread, from, 8)?, 0))
    }

    /// Reads a `timespec` or a `timeval` as nanoseconds.
    pub(crate) fn load_time(&self, thread: usize, from: Ptr, unit: u64) -> Result<u64, Errno> {
        decode_time(&self.load_argument(thread, from, 16)?, unit)
    }

    /// The same for a timeout, where a null pointer stands for none.
    pub(crate) fn load_timeout(&self, thread: usize, from: Ptr, unit: u64) -> Result<Option<u64>, Errno> {
        from.non_null().map(|from| self.load_time(thread, from, unit)).transpose()
    }

    /// Reads the interval and the first expiry of an `itimerspec` or an `itimerval`.
    pub(crate) fn load_interval(&self, thread: usize, from: Ptr, unit: u64) -> Result<[u64; 2], Errno> {
        let both = self.load(thread, from, 32)?;
        Ok([decode_time(&both[..16], unit)?, decode_time(&both[16..], unit)?])
    }

    /// Reads a string up to its zero byte.
    pub(crate) fn load_path(&self, thread: usize, from: Ptr) -> Result<String, Errno> {
        let mut bytes = Vec::new();
        while bytes.len() < libc::PATH_MAX as usize {
            // Only up to the end of the page, because the next one may not be mapped.
            let at = from.plus(bytes.len() as u64);
            let part = self.load(thread, at, (PAGE - at.0 as usize % PAGE).min(256))?;
            let end = part.iter().position(|&byte| byte == 0);
            bytes.extend(&part[..end.unwrap_or(part.len())]);
            if end.is_some() {
                return Ok(decode_path(&bytes));
            }
        }
        Err(libc::ENAMETOOLONG)
    }

    pub(crate) fn store(&self, thread: usize, to: Ptr, bytes: &[u8]) -> Result<(), Errno> {
        let is_needless = bytes.is_empty() || self.buffering.replayed.is_some();
        (is_needless || guest::write(self.threads[thread].real, to.0, bytes)).then_some(()).ok_or(libc::EFAULT)
    }

    /// Writes unless the pointer is null.
    pub(crate) fn store_optional(&self, thread: usize, to: Ptr, bytes: &[u8]) -> Result<(), Errno> {
        to.non_null().map_or(Ok(()), |to| self.store(thread, to, bytes))
    }

    /// Writes the interval and the remaining time of a timer, unless the pointer is null.
    pub(crate) fn store_interval(&self, thread: usize, to: Ptr, times: [u64; 2], unit: u64) -> Result<(), Errno> {
        self.store_optional(thread, to, &times.map(|time| encode_time(time, unit)).concat())
    }
}
