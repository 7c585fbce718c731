//! Named pipes.

use libc::{EPOLLERR, EPOLLHUP, EPOLLIN, EPOLLOUT};
use seedstorm_machine::files::FileId;
use seedstorm_machine::net::Failure;

use super::CallResult;
use crate::machine::{Answer, Machine, Opening, Wait};
use crate::object::{Fifo, FifoEnd, Kind, PIPE, WHOLE};
use crate::world::World;

const READERS: usize = 0;
const WRITERS: usize = 1;

impl<W: World> Machine<W> {
    /// Whether a pipe has a reader or a writer. A thread that blocks in `open` counts.
    fn has_user(&self, file: FileId, side: usize) -> bool {
        self.files.fifos.get(&file).is_some_and(|fifo| fifo.users[side] > 0)
            || self.threads.iter().any(|thread| thread.opening.is_some_and(|it| (it.file, it.side) == (file, side)))
    }

    /// Returns a pipe that is about to change, and wakes those who wait for it.
    fn change_fifo(&mut self, file: FileId) -> &mut Fifo {
        self.wake_for_files();
        self.files.fifos.entry(file).or_default()
    }

    /// Passes these events to the `epoll` objects that watch an end of a pipe.
    pub(crate) fn notify_fifo_ends(&mut self, file: FileId, events: i32) {
        for end in self.files.fifos.entry(file).or_default().ends.clone() {
            self.notify_epolls(end, events);
        }
    }

    /// Blocks until the other end is open, unless the flags say otherwise.
    pub(super) fn open_fifo(&mut self, thread: usize, (path, file): (&str, FileId), flags: i32) -> CallResult {
        let access = [flags & libc::O_ACCMODE != libc::O_WRONLY, flags & libc::O_ACCMODE != libc::O_RDONLY];
        let (side, other) = if access[READERS] { (READERS, WRITERS) } else { (WRITERS, READERS) };
        let (is_alone, blocks) = (!access[other] && !self.has_user(file, other), flags & libc::O_NONBLOCK == 0);
        if is_alone && !blocks && side == WRITERS {
            return Err(libc::ENXIO);
        }
        if is_alone && self.world.is_foreign(file) {
            self.unsupported(thread, "a named pipe in a shared volume", 0);
        }
        let opening = self.threads[thread].opening.unwrap_or_else(|| {
            let fifo = self.change_fifo(file);
            (0..2).for_each(|side| fifo.opens[side] += u64::from(access[side]));
            Opening { file, side, seen: fifo.opens[other] }
        });
        let fifo = self.files.fifos.entry(file).or_default();
        if is_alone && blocks && fifo.opens[other] == opening.seen {
            self.threads[thread].opening = Some(opening);
            return Ok(Answer::Block(Wait::Files));
        }
        (0..2).for_each(|side| fifo.users[side] += u32::from(access[side]));
        let earlier_writers = if is_alone && !blocks { opening.seen } else { 0 };
        self.open_new(thread, Kind::Fifo(FifoEnd { file, path: path.to_owned(), access, earlier_writers }), flags)
    }

    pub(crate) fn close_fifo(&mut self, object: usize, end: &FifoEnd) {
        let fifo = self.change_fifo(end.file);
        (0..2).for_each(|side| fifo.users[side] -= u32::from(end.access[side]));
        fifo.ends.retain(|&other| other != object);
        self.notify_fifo_ends(end.file, EPOLLHUP | EPOLLERR);
        if !self.has_user(end.file, READERS) && !self.has_user(end.file, WRITERS) {
            self.change_fifo(end.file).data.clear();
        }
    }

    pub(crate) fn fifo_readiness(
        &self,
        FifoEnd { file, access: [reads, writes], earlier_writers, .. }: &FifoEnd,
    ) -> i32 {
        let Some(fifo) = self.files.fifos.get(file) else { return 0 };
        let has_hung_up = !self.has_user(*file, WRITERS) && fifo.opens[WRITERS] != *earlier_writers;
        let events = [
            (*reads && !fifo.data.is_empty(), EPOLLIN),
            (*reads && has_hung_up, EPOLLHUP),
            (*writes && PIPE - fifo.data.len() >= WHOLE, EPOLLOUT),
            (*writes && !self.has_user(*file, READERS), EPOLLERR),
        ];
        events.iter().filter(|(holds, _)| *holds).fold(0, |all, (_, event)| all | event)
    }

    pub(super) fn take_from_fifo(&mut self, file: FileId, most: usize, peeks: bool) -> Result<Vec<u8>, Failure> {
        let data = &self.files.fifos.entry(file).or_default().data;
        let bytes: Vec<u8> = data.iter().take(most).copied().collect();
        if bytes.is_empty() && most > 0 && self.has_user(file, WRITERS) {
            return Err(Failure::Wait);
        }
        if !peeks && !bytes.is_empty() {
            self.change_fifo(file).data.drain(..bytes.len());
            self.notify_fifo_ends(file, EPOLLOUT);
        }
        Ok(bytes)
    }

    pub(super) fn put_into_fifo(&mut self, file: FileId, bytes: &[u8]) -> Result<usize, Failure> {
        if !self.has_user(file, READERS) {
            return Err(libc::EPIPE.into());
        }
        let count = bytes.len().min(PIPE - self.files.fifos.entry(file).or_default().data.len());
        if count < bytes.len().min(WHOLE) {
            return Err(Failure::Wait);
        }
        self.change_fifo(file).data.extend(&bytes[..count]);
        self.notify_fifo_ends(file, EPOLLIN);
        Ok(count)
    }
}
