//! Linux AIO. An operation reads or writes when it is submitted, and finishes when its sync does, if it has one.

use super::transfer::Io;
use super::{CallResult, DONE, value};
use crate::abi::{Errno, Fd, Ptr, TIMESPEC, u32_at, u64_at, u64s};
use crate::machine::{Answer, Machine, Wait};
use crate::object::{AioEvent, Kind};
use crate::pages::PAGE;
use crate::world::World;

/// The size of an `iocb`, and its flag that asks for an eventfd to be notified.
const BLOCK: usize = 64;
const NOTIFIES: u32 = 1;

/// `fs.aio-max-nr`.
const MOST_EVENTS: u32 = 65_536;

impl<W: World> Machine<W> {
    fn aio_context(&mut self, thread: usize, context: u64) -> Result<&mut Vec<AioEvent>, Errno> {
        self.files.aio.get_mut(&(self.processes[self.threads[thread].process].memory, context)).ok_or(libc::EINVAL)
    }

    pub(super) fn io_setup(&mut self, thread: usize, events: u32, to: Ptr) -> CallResult {
        match events {
            _ if events == 0 || self.load_u64(thread, to)? != 0 => return Err(libc::EINVAL),
            ..=MOST_EVENTS => {}
            _ => return Err(libc::EAGAIN),
        }
        // libaio looks for a ring buffer at this address. If it finds zeros, it makes system calls.
        let flags = (libc::MAP_PRIVATE | libc::MAP_ANONYMOUS) as u64;
        let context =
            self.native_call(thread, libc::SYS_mmap, &[0, PAGE as u64, libc::PROT_READ as u64, flags, u64::MAX])?;
        self.files.aio.insert((self.process(thread).memory, context), Vec::new());
        self.store(thread, to, &context.to_le_bytes()).and(DONE)
    }

    pub(super) fn io_destroy(&mut self, thread: usize, context: u64) -> CallResult {
        self.files.aio.remove(&(self.process(thread).memory, context)).ok_or(libc::EINVAL)?;
        self.wake_for_files();
        self.native_call(thread, libc::SYS_munmap, &[context, PAGE as u64]).and(DONE)
    }

    pub(super) fn io_submit(&mut self, thread: usize, context: u64, count: i64, blocks: Ptr) -> CallResult {
        let room = (MOST_EVENTS as usize).saturating_sub(self.aio_context(thread, context)?.len()) as u64;
        let count = u64::try_from(count).map_err(|_| libc::EINVAL)?;
        for done in 0..count {
            let block = if done < room { self.load_u64(thread, blocks.plus(8 * done)) } else { Err(libc::EAGAIN) };
            match block.and_then(|block| self.submit(thread, Ptr(block))) {
                Ok(event) => {
                    let notifies = event.notifies.filter(|_| event.sync.is_none());
                    self.aio_context(thread, context)?.push(event);
                    self.announce_aio(notifies);
                }
                Err(errno) => return if done == 0 { Err(errno) } else { value(done) },
            }
        }
        value(count)
    }

    /// Starts the operation of an `iocb`.
    fn submit(&mut self, thread: usize, address: Ptr) -> Result<AioEvent, Errno> {
        let block = self.load(thread, address, BLOCK)?;
        // No operation blocks here, so `RWF_NOWAIT` changes nothing.
        let flags = u32_at(&block, 12).cast_signed() & !libc::RWF_NOWAIT;
        let (operation, fd) = (u32_at(&block, 16) as u16, Fd(u32_at(&block, 20).cast_signed()));
        let (buffer, length, offset) = (Ptr(u64_at(&block, 24)), u64_at(&block, 32), u64_at(&block, 40).cast_signed());
        let notified = (u32_at(&block, 56) & NOTIFIES != 0).then(|| Fd(u32_at(&block, 60).cast_signed()));
        let notifies = notified.map(|fd| self.object(thread, fd)).transpose()?;
        if !matches!(self.objects[self.object(thread, fd)?].kind, Kind::File(_)) {
            return Err(libc::EINVAL);
        }
        let io = |io: Io| io.at(offset)?.with_file_flags(offset, flags);
        let result = match operation {
            0 => self.read(thread, fd, io(Io::one(buffer, length))?),
            1 => self.write(thread, fd, io(Io::one(buffer, length))?),
            2 | 3 => self.fsync(thread, fd, operation == 3),
            7 => self.read(thread, fd, io(Io::vector(buffer, length))?),
            8 => self.write(thread, fd, io(Io::vector(buffer, length))?),
            _ => return Err(libc::EINVAL),
        };
        let (result, sync) = match result {
            Ok(Answer::Return(result)) => (result, None),
            Ok(_) => (self.threads[thread].written as i64, self.threads[thread].sync),
            Err(libc::EBADF) => return Err(libc::EBADF),
            Err(errno) => (-i64::from(errno), None),
        };
        self.threads[thread].end_call();
        Ok(AioEvent { identity: [u64_at(&block, 0), address.0], result, sync, notifies })
    }

    /// Wakes those who wait for an operation that has finished, and adds one to its eventfd.
    fn announce_aio(&mut self, notifies: Option<usize>) {
        if let Some(object) = notifies
            && let Kind::EventFd { value, .. } = &mut self.objects[object].kind
        {
            *value = value.saturating_add(1);
            self.changed(object);
        }
        self.wake_for_files();
    }

    /// Finishes the operations whose syncs have finished.
    pub(crate) fn complete_aio(&mut self) {
        let mut finished = Vec::new();
        for event in self.files.aio.values_mut().flatten() {
            if let Some(errno) = event.sync.and_then(|sync| self.world.sync_result(sync)) {
                (event.sync, event.result) = (None, if errno == 0 { event.result } else { -i64::from(errno) });
                finished.push(event.notifies);
            }
        }
        finished.into_iter().for_each(|notifies| self.announce_aio(notifies));
    }

    pub(super) fn io_getevents(
        &mut self,
        thread: usize,
        context: u64,
        [least, most]: [i64; 2],
        to: Ptr,
        timeout: Ptr,
    ) -> CallResult {
        let finished = self.aio_context(thread, context)?.iter().filter(|event| event.sync.is_none()).count();
        if !(0..=most).contains(&least) {
            return Err(libc::EINVAL);
        }
        let timeout = self.load_timeout(thread, timeout, TIMESPEC)?;
        if finished < least as usize && !self.has_expired(thread, timeout) {
            return Ok(Answer::Block(Wait::Files));
        }
        let mut fields = Vec::new();
        self.aio_context(thread, context)?.retain(|AioEvent { identity: [data, block], result, sync, .. }| {
            let is_taken = sync.is_none() && fields.len() / 4 < most as usize;
            fields.extend([*data, *block, result.cast_unsigned(), 0].into_iter().filter(|_| is_taken));
            !is_taken
        });
        self.store(thread, to, &u64s(&fields)).and(value(fields.len() as u64 / 4))
    }
}
