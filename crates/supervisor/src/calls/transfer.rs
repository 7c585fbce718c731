//! Reading and writing, whatever a descriptor stands for.

use seedstorm_machine::files::{Change, LARGEST};
use seedstorm_machine::net::Failure;

use super::{Call, failure};
use crate::bytes::word;
use crate::machine::{Answer, Machine, Wait};
use crate::object::{Kind, PIPE, socket_of};
use crate::world::World;

/// At most as much is read or written at once.
const MOST: usize = 1 << 24;
/// So many bytes are written to a pipe whole or not at all.
const WHOLE: usize = 4096;

/// The event of a socket that reads no more.
const ENDED: u32 = libc::EPOLLRDHUP as u32;

/// The result of a read or write.
enum Moved {
    Bytes(Vec<u8>),
    Count(usize),
    Wait,
    Error(i32),
}

/// A read or write.
struct Transfer {
    /// The parts of memory that it concerns.
    parts: Vec<(u64, usize)>,
    /// Where in a file, unless it is where the last one ended.
    at: Option<u64>,
    /// Flags of a message.
    flags: i32,
}

impl<W: World> Machine<W> {
    /// The parts of memory that a call with an `iovec` names.
    fn parts(&self, thread: usize, list: u64, count: u64) -> Vec<(u64, usize)> {
        let bytes = self.load(thread, list, count.min(1024) as usize * 16);
        bytes.chunks(16).map(|part| (word(part, 0), (word(part, 8) as usize).min(MOST))).collect()
    }

    pub(super) fn transfer(&mut self, thread: usize, object: usize, call: Call) -> Option<Answer> {
        let [_, b, c, d, ..] = call.args;
        let one = || vec![(b, (c as usize).min(MOST))];
        let (parts, at, flags) = match call.number {
            libc::SYS_read | libc::SYS_write => (one(), None, 0),
            libc::SYS_pread64 | libc::SYS_pwrite64 => (one(), Some(d), 0),
            libc::SYS_readv | libc::SYS_writev => (self.parts(thread, b, c), None, 0),
            libc::SYS_preadv | libc::SYS_pwritev => (self.parts(thread, b, c), Some(d), 0),
            libc::SYS_recvfrom | libc::SYS_sendto => (one(), None, d as i32),
            libc::SYS_recvmsg | libc::SYS_sendmsg => {
                let header = self.load(thread, b, 56);
                (self.parts(thread, word(&header, 16), word(&header, 24)), None, c as i32)
            }
            _ => return None,
        };
        let is_message =
            matches!(call.number, libc::SYS_recvfrom | libc::SYS_sendto | libc::SYS_recvmsg | libc::SYS_sendmsg);
        if is_message && !matches!(self.objects[object].kind, Kind::Socket | Kind::Pipe(_) | Kind::Links(_)) {
            return Some(failure(libc::ENOTSOCK));
        }
        if at.is_some_and(|at| at as i64 <= -1) {
            return Some(failure(libc::EINVAL));
        }
        let transfer = Transfer { parts, at, flags };
        let reads = matches!(
            call.number,
            libc::SYS_read
                | libc::SYS_pread64
                | libc::SYS_readv
                | libc::SYS_preadv
                | libc::SYS_recvfrom
                | libc::SYS_recvmsg
        );
        if reads && matches!(self.objects[object].kind, Kind::Installed(_)) {
            return Some(Answer::Real);
        }
        Some(if reads {
            self.read(thread, object, call, &transfer)
        } else {
            self.write(thread, object, call, &transfer)
        })
    }

    fn answer(&self, object: usize, moved: Moved, flags: i32) -> Answer {
        match moved {
            Moved::Bytes(bytes) => Answer::Return(bytes.len() as i64),
            Moved::Count(count) => Answer::Return(count as i64),
            Moved::Error(error) => failure(error),
            Moved::Wait if flags & libc::MSG_DONTWAIT != 0 || !self.objects[object].is_patient => failure(libc::EAGAIN),
            Moved::Wait => Answer::Block(Wait::Files),
        }
    }

    fn read(&mut self, thread: usize, object: usize, call: Call, transfer: &Transfer) -> Answer {
        let most = transfer.parts.iter().map(|&(_, length)| length).sum::<usize>().min(MOST);
        let moved = match self.objects[object].kind {
            Kind::Socket => self.receive(thread, object, call, most, transfer.flags),
            Kind::Links(_) => self.take_link(thread, object, call, (most, transfer.flags)),
            _ => self.take(object, most, transfer.at),
        };
        if let Moved::Bytes(bytes) = &moved {
            self.note_data(thread, "reads", bytes);
            let mut rest = &bytes[..];
            for &(to, length) in &transfer.parts {
                let (part, after) = rest.split_at(length.min(rest.len()));
                self.store(thread, to, part);
                rest = after;
            }
        }
        self.answer(object, moved, transfer.flags)
    }

    /// Reads from a socket, and stores the sender of a datagram.
    fn receive(&mut self, thread: usize, object: usize, call: Call, most: usize, flags: i32) -> Moved {
        let mut bytes = vec![0; most];
        let waits = self.objects[object].is_patient && flags & libc::MSG_DONTWAIT == 0;
        let read = self.world.sockets().read(socket_of(object), &mut bytes, flags & libc::MSG_PEEK != 0);
        let (length, from) = match read {
            Ok(read) => read,
            // A socket for datagrams that reads no more: only a call that would wait returns that.
            Err(Failure::Wait) if waits && self.world.sockets().ready(socket_of(object)) & ENDED != 0 => (0, None),
            Err(Failure::Wait) => return Moved::Wait,
            Err(Failure::Error(error)) => return Moved::Error(error),
        };
        bytes.truncate(length);
        let place = self.sender_place(thread, call);
        if let (Some(from), Some((to, length))) = (from, place) {
            self.store_address(thread, to, length, from);
        }
        Moved::Bytes(bytes)
    }

    /// Where a call wants to have the sender of a message, and the length of its address.
    fn sender_place(&self, thread: usize, call: Call) -> Option<(u64, u64)> {
        let [_, message, _, _, to, length] = call.args;
        match call.number {
            libc::SYS_recvfrom if to != 0 => Some((to, length)),
            libc::SYS_recvmsg => {
                // No further data about it, and no flags.
                self.store(thread, message + 40, &[0; 12]);
                Some((word(&self.load(thread, message, 8), 0), message + 8)).filter(|&(to, _)| to != 0)
            }
            _ => None,
        }
    }

    /// Reads the next answer about the network. What does not fit is lost, unless the program only looks.
    fn take_link(&mut self, thread: usize, object: usize, call: Call, (most, flags): (usize, i32)) -> Moved {
        let Kind::Links(answers) = &mut self.objects[object].kind else { return Moved::Error(libc::EBADF) };
        let looks = flags & libc::MSG_PEEK != 0;
        let next = if looks { answers.front().cloned() } else { answers.pop_front() };
        let Some(mut bytes) = next else { return Moved::Wait };
        if most == 0 && flags & libc::MSG_TRUNC != 0 {
            // How much room it will need.
            return Moved::Count(bytes.len());
        }
        bytes.truncate(most);
        if let Some((to, length)) = self.sender_place(thread, call) {
            self.store_link_address(thread, to, length, true);
        }
        Moved::Bytes(bytes)
    }

    fn take(&mut self, object: usize, most: usize, at: Option<u64>) -> Moved {
        match &mut self.objects[object].kind {
            Kind::Nothing => Moved::Bytes(Vec::new()),
            Kind::File(open) if !open.reads => Moved::Error(libc::EBADF),
            Kind::File(open) => {
                let from = at.unwrap_or(open.position);
                let data = self.world.files().data.get(&open.file);
                let left = data.map_or(0, |data| data.len()).saturating_sub(from);
                let mut bytes = vec![0; most.min(left as usize)];
                if let Some(data) = data {
                    data.read(from, &mut bytes);
                }
                if at.is_none() {
                    open.position += bytes.len() as u64;
                }
                Moved::Bytes(bytes)
            }
            Kind::Folder(_) => Moved::Error(libc::EISDIR),
            Kind::Pipe(pipe) if pipe.inbox.is_empty() => {
                if pipe.has_end {
                    Moved::Bytes(Vec::new())
                } else {
                    Moved::Wait
                }
            }
            Kind::Pipe(pipe) => {
                let peer = pipe.peer;
                let bytes = pipe.inbox.drain(..most.min(pipe.inbox.len())).collect();
                self.changed(peer);
                Moved::Bytes(bytes)
            }
            Kind::Counter { value: 0, .. } | Kind::Timer { expired: 0, .. } => Moved::Wait,
            Kind::Counter { .. } | Kind::Timer { .. } if most < 8 => Moved::Error(libc::EINVAL),
            Kind::Counter { value, is_semaphore } => {
                let taken = if *is_semaphore { 1 } else { *value };
                *value -= taken;
                Moved::Bytes(taken.to_le_bytes().to_vec())
            }
            Kind::Timer { expired, .. } => Moved::Bytes(std::mem::take(expired).to_le_bytes().to_vec()),
            Kind::Text { bytes, position } => {
                let from = at.map_or(*position, |at| at as usize).min(bytes.len());
                let part = bytes[from..(from + most).min(bytes.len())].to_vec();
                if at.is_none() {
                    *position = from + part.len();
                }
                Moved::Bytes(part)
            }
            Kind::Signals { waiting, .. } => match waiting.pop_front() {
                Some(signal) => {
                    let mut bytes = vec![0; 128];
                    bytes[..4].copy_from_slice(&signal.to_le_bytes());
                    Moved::Bytes(bytes)
                }
                None => Moved::Wait,
            },
            Kind::Random => Moved::Bytes(self.random_bytes(most)),
            Kind::Output | Kind::Installed(_) | Kind::Socket | Kind::Links(_) | Kind::Epoll(_) | Kind::Closed => {
                Moved::Error(libc::EINVAL)
            }
        }
    }

    fn write(&mut self, thread: usize, object: usize, call: Call, transfer: &Transfer) -> Answer {
        if self.threads[thread].sync.is_some() {
            return self.written(thread);
        }
        // What was written before it had to wait is not written again.
        let before = self.threads[thread].written;
        let mut bytes: Vec<u8> =
            transfer.parts.iter().flat_map(|&(from, length)| self.load(thread, from, length.min(MOST))).collect();
        bytes.drain(..before.min(bytes.len()));
        self.note_data(thread, "writes", &bytes);
        let target = match call.number {
            libc::SYS_sendto if call.args[4] != 0 => self.load_address(thread, call.args[4]),
            libc::SYS_sendmsg => {
                let name = word(&self.load(thread, call.args[1], 8), 0);
                if name == 0 { None } else { self.load_address(thread, name) }
            }
            _ => None,
        };
        let moved = match (&self.objects[object].kind, target) {
            (Kind::Socket, to) => match self.world.sockets().send_to(socket_of(object), &bytes, to) {
                Ok(count) => Moved::Count(count),
                Err(Failure::Wait) => Moved::Wait,
                Err(Failure::Error(error)) => Moved::Error(error),
            },
            (Kind::Links(_), _) => match self.ask_about_links(object, &bytes) {
                true => Moved::Count(bytes.len()),
                false => return Answer::Unknown("a request about the network".to_owned()),
            },
            _ => self.put(object, &bytes, transfer.at),
        };
        let (is_patient, waits) =
            (self.objects[object].is_patient && transfer.flags & libc::MSG_DONTWAIT == 0, matches!(moved, Moved::Wait));
        if let Moved::Count(count) = moved {
            self.threads[thread].written = before + count;
            if let Kind::File(open) = &self.objects[object].kind
                && open.syncs
            {
                let file = open.file;
                self.threads[thread].sync = Some(self.world.sync(Some(file)));
                return self.written(thread);
            }
            let is_stream = matches!(self.objects[object].kind, Kind::Pipe(_) | Kind::Socket);
            if is_stream && is_patient && count < bytes.len() {
                return Answer::Block(Wait::Files);
            }
            return Answer::Return((before + count) as i64);
        }
        if before > 0 && !(waits && is_patient) {
            // The error comes with the next call.
            return Answer::Return(before as i64);
        }
        if matches!(moved, Moved::Error(libc::EPIPE)) && transfer.flags & libc::MSG_NOSIGNAL == 0 {
            let process = self.threads[thread].process;
            self.send_signal(process, Some(thread), libc::SIGPIPE);
        }
        self.answer(object, moved, transfer.flags)
    }

    /// The answer to a write that waits for the disk.
    fn written(&mut self, thread: usize) -> Answer {
        match self.threads[thread].sync.map(|sync| self.world.sync_result(sync)) {
            Some(None) => Answer::Block(Wait::Disk),
            Some(Some(error)) if error != 0 => failure(error),
            _ => Answer::Return(self.threads[thread].written as i64),
        }
    }

    fn put(&mut self, object: usize, bytes: &[u8], at: Option<u64>) -> Moved {
        match &mut self.objects[object].kind {
            Kind::Nothing | Kind::Random => Moved::Count(bytes.len()),
            Kind::Output => Moved::Count(self.world.answer(bytes).unwrap_or_else(|| {
                self.world.print(bytes);
                bytes.len()
            })),
            Kind::File(open) if !open.writes => Moved::Error(libc::EBADF),
            Kind::File(open) => {
                let end = self.world.files().data.get(&open.file).map_or(0, |data| data.len());
                let from = if open.appends { end } else { at.unwrap_or(open.position) };
                if from.saturating_add(bytes.len() as u64) > LARGEST {
                    return Moved::Error(libc::EFBIG);
                }
                if from + bytes.len() as u64 > end && self.world.is_full() {
                    return Moved::Error(libc::ENOSPC);
                }
                if at.is_none() {
                    open.position = from + bytes.len() as u64;
                }
                let (file, time) = (open.file, self.file_time());
                if !bytes.is_empty() {
                    self.change_disk(Change::Write { file, at: from, data: bytes.into(), time });
                }
                Moved::Count(bytes.len())
            }
            Kind::Pipe(pipe) => {
                let (peer, can_write) = (pipe.peer, pipe.can_write);
                if !can_write {
                    return Moved::Error(libc::EBADF);
                }
                let Kind::Pipe(other) = &mut self.objects[peer].kind else { return Moved::Error(libc::EPIPE) };
                let count = bytes.len().min(PIPE.saturating_sub(other.inbox.len()));
                if count < bytes.len().min(WHOLE) {
                    return Moved::Wait;
                }
                other.inbox.extend(&bytes[..count]);
                self.changed(peer);
                Moved::Count(count)
            }
            Kind::Counter { .. } if bytes.len() < 8 => Moved::Error(libc::EINVAL),
            Kind::Counter { value, .. } => {
                *value = value.saturating_add(word(bytes, 0));
                self.changed(object);
                Moved::Count(8)
            }
            Kind::Folder(_) | Kind::Installed(_) | Kind::Text { .. } | Kind::Links(_) => Moved::Error(libc::EBADF),
            Kind::Socket | Kind::Epoll(_) | Kind::Timer { .. } | Kind::Signals { .. } | Kind::Closed => {
                Moved::Error(libc::EINVAL)
            }
        }
    }
}
