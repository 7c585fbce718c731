//! Copies data from one descriptor to another: `sendfile`, `splice` and `copy_file_range`.

use super::transfer::{Io, MOST};
use super::{CallResult, value};
use crate::abi::{Errno, Fd, Ptr};
use crate::machine::{Answer, Machine};
use crate::object::Kind;
use crate::world::World;

/// A descriptor, and the address of the offset to use instead of its position, if that is not null.
type End = (Fd, Ptr);

impl<W: World> Machine<W> {
    fn is_regular(&self, object: usize) -> bool {
        matches!(self.objects[object].kind, Kind::File(_) | Kind::Installed(_))
    }

    pub(super) fn sendfile(&mut self, thread: usize, from: End, to: Fd, count: u64) -> CallResult {
        let [source, target] = [self.object(thread, from.0)?, self.object(thread, to)?];
        let goes_on = self.objects[target].is_blocking && self.domain(target).is_ok();
        if !self.is_regular(source) {
            return Err(libc::EINVAL);
        }
        // A call that may block sends all of it.
        loop {
            let before = self.threads[thread].written;
            match self.copy_between(thread, from, (to, Ptr::NULL), count.saturating_sub(before as u64), 0) {
                Ok(Answer::Return(sent)) if goes_on && (before as u64 + 1..count).contains(&(sent as u64)) => {
                    self.threads[thread].written = sent as usize;
                }
                result => return result,
            }
        }
    }

    pub(super) fn splice(&mut self, thread: usize, from: End, to: End, count: u64, flags: i32) -> CallResult {
        let [source, target] = [self.object(thread, from.0)?, self.object(thread, to.0)?];
        if !self.is_pipe(source) && !self.is_pipe(target) {
            return Err(libc::EINVAL);
        }
        let is_nonblocking = flags.cast_unsigned() & libc::SPLICE_F_NONBLOCK != 0;
        self.copy_between(thread, from, to, count, if is_nonblocking { libc::MSG_DONTWAIT } else { 0 })
    }

    pub(super) fn copy_file_range(&mut self, thread: usize, from: End, to: End, count: u64, flags: i32) -> CallResult {
        let [source, target] = [self.object(thread, from.0)?, self.object(thread, to.0)?];
        match &self.objects[target].kind {
            _ if flags != 0 || !self.is_regular(source) || !self.is_regular(target) => Err(libc::EINVAL),
            Kind::File(open) if open.appends => Err(libc::EBADF),
            _ => self.copy_between(thread, from, to, count, 0),
        }
    }

    fn load_offset(&self, thread: usize, (fd, offset): End) -> Result<Option<i64>, Errno> {
        if !offset.is_null() && !self.is_regular(self.object(thread, fd)?) {
            return Err(libc::ESPIPE);
        }
        offset.non_null().map(|offset| Ok(self.load_u64(thread, offset)?.cast_signed())).transpose()
    }

    /// Looks at the source, writes what the target takes, and only then consumes that much.
    fn copy_between(&mut self, thread: usize, from: End, to: End, count: u64, flags: i32) -> CallResult {
        if self.threads[thread].sync.is_some() {
            return self.await_sync(thread);
        }
        let [source, target] = [self.current_object(thread, from.0)?, self.current_object(thread, to.0)?];
        let (mut source_at, target_at) = (self.load_offset(thread, from)?, self.load_offset(thread, to)?);
        if self.is_regular(source) && source_at.is_none() {
            source_at = Some(self.seek(thread, from.0, 0, libc::SEEK_CUR)?.cast_signed());
        }
        if matches!(&self.objects[target].kind, Kind::File(open) if open.appends) {
            return Err(libc::EINVAL);
        }
        let io = |at: Option<i64>, flags: i32| {
            let io = Io::one(Ptr::NULL, 0).with_address(flags, Ptr::NULL, 0);
            at.map_or(Ok(io), |at| io.at(at))
        };
        // A stream takes little at a time.
        let most =
            (count as usize).min(if self.is_regular(source) && self.is_regular(target) { MOST } else { 256 << 10 });
        let (reading, writing) = (io(source_at, flags | libc::MSG_PEEK)?, io(target_at, flags)?);
        let bytes = match self.take(thread, source, most, reading) {
            Ok((bytes, parcel)) => {
                parcel.objects.into_iter().for_each(|object| self.release(object));
                bytes
            }
            Err(why) => {
                let blocks = self.objects[source].is_blocking && flags == 0;
                return self.finish_io((thread, source), Err(why), blocks, libc::SO_RCVTIMEO);
            }
        };
        if bytes.is_empty() {
            return value(self.threads[thread].written as u64);
        }
        let written = self.put(thread, target, &bytes, writing);
        if let Ok(count) = written {
            let after = |at: i64| at.saturating_add(count as i64);
            match source_at.map(after) {
                Some(at) if from.1.is_null() => _ = self.seek(thread, from.0, at, libc::SEEK_SET)?,
                Some(at) => self.store(thread, from.1, &at.to_le_bytes())?,
                None => {
                    let taken = self.take(thread, source, count, io(None, flags)?);
                    taken.into_iter().flat_map(|(_, parcel)| parcel.objects).for_each(|object| self.release(object));
                }
            }
            target_at.map_or(Ok(()), |at| self.store(thread, to.1, &after(at).to_le_bytes()))?;
        }
        self.finish_write((thread, target), written, writing)
    }
}
