//! Reading and writing, whatever a descriptor stands for.

use seedstorm_machine::files::{Change, LARGEST};
use seedstorm_machine::net::Failure;

use super::passing::CONTROL_LENGTH;
use super::unix::address_of;
use super::{Call, failure};
use crate::bytes::word;
use crate::machine::{Answer, Machine, Wait};
use crate::object::{Channel, Kind, PRINTED, Parcel, socket_of};
use crate::world::World;

/// At most as much is read or written at once.
const MOST: usize = 1 << 24;
/// How many bytes the files of a machine may hold. The simulation keeps three copies of them in memory.
const HELD: u64 = 512 << 20;

/// The flags of messages that are answered. The last three change nothing here.
const FLAGS: i32 = libc::MSG_DONTWAIT
    | libc::MSG_NOSIGNAL
    | libc::MSG_PEEK
    | libc::MSG_TRUNC
    | libc::MSG_WAITALL
    | libc::MSG_CMSG_CLOEXEC
    | libc::MSG_CONFIRM
    | libc::MSG_EOR
    | libc::MSG_MORE;

/// The event of a socket that reads no more.
const ENDED: u32 = libc::EPOLLRDHUP as u32;

/// The result of a read or write.
pub(super) enum Moved {
    Bytes(Vec<u8>),
    Count(usize),
    Wait,
    Error(i32),
    /// As [`Answer::TooMuch`].
    TooMuch(String),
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

/// Parts of memory without their first bytes.
fn left_of(parts: &[(u64, usize)], mut done: usize) -> Vec<(u64, usize)> {
    let left = |&(at, length): &(u64, usize)| {
        let skipped = done.min(length);
        done -= skipped;
        (at.wrapping_add(skipped as u64), length - skipped)
    };
    parts.iter().map(left).collect()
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
        if let Some(refusal) = is_message.then(|| self.refuse_message(object, flags)).flatten() {
            return Some(refusal);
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

    /// The answer to a call for messages that cannot be made.
    fn refuse_message(&self, object: usize, flags: i32) -> Option<Answer> {
        match &self.objects[object].kind {
            Kind::Pipe(pipe) if pipe.channel == Channel::Pipe => Some(failure(libc::ENOTSOCK)),

            Kind::Socket | Kind::Pipe(_) | Kind::Links(_) => {
                (flags & !FLAGS != 0).then(|| Answer::Unknown(format!("the flag {:#x} of a message", flags & !FLAGS)))
            }
            _ => Some(failure(libc::ENOTSOCK)),
        }
    }

    /// Whether a call with these flags waits for this object.
    fn waits(&self, object: usize, flags: i32) -> bool {
        self.objects[object].is_patient && flags & libc::MSG_DONTWAIT == 0
    }

    /// The answer to a call that may have moved bytes before it had to wait. `option` limits the wait of a socket.
    fn answer(&mut self, (thread, object): (usize, usize), moved: Moved, flags: i32, option: i32) -> Answer {
        let before = self.threads[thread].written;
        let answer = match moved {
            Moved::Bytes(bytes) => Answer::Return((before + bytes.len()) as i64),
            Moved::Count(count) => Answer::Return((before + count) as i64),
            Moved::Error(error) => failure(error),
            Moved::TooMuch(what) => Answer::TooMuch(what),
            Moved::Wait if self.waits(object, flags) => self.await_object(thread, object, option, libc::EAGAIN),
            Moved::Wait => failure(libc::EAGAIN),
        };
        match answer {
            Answer::Return(..0) if before > 0 => Answer::Return(before as i64),
            answer => answer,
        }
    }

    /// The length of the next message, if the object keeps messages apart.
    fn next_message(&mut self, object: usize) -> Option<usize> {
        match &self.objects[object].kind {
            Kind::Socket => {
                let (sockets, socket) = (self.world.sockets(), socket_of(object));
                sockets.has_datagrams(socket).then(|| sockets.unread(socket))
            }
            Kind::Pipe(pipe) => pipe.channel.has_messages().then(|| pipe.unread()),
            Kind::Links(answers) => Some(answers.front().map_or(0, Vec::len)),
            _ => None,
        }
    }

    fn read(&mut self, thread: usize, object: usize, call: Call, transfer: &Transfer) -> Answer {
        let (before, has) = (self.threads[thread].written, |flag: i32| transfer.flags & flag != 0);
        let most = transfer.parts.iter().map(|&(_, length)| length).sum::<usize>().min(MOST) - before;
        let message = self.next_message(object);
        if before > 0 && self.readiness(object) & libc::EPOLLERR as u32 != 0 {
            return Answer::Return(before as i64);
        }
        let mut parcel = Parcel::default();
        let mut moved = match self.objects[object].kind {
            Kind::Socket => self.receive(thread, object, call, most, transfer.flags),
            Kind::Links(_) => self.take_link(thread, object, call, (most, transfer.flags)),
            Kind::Pipe(_) => {
                let moved;
                (moved, parcel) = self.take_from_pair(object, most, has(libc::MSG_PEEK));
                if let (Moved::Bytes(_), Some((to, length))) = (&moved, self.sender_place(thread, call)) {
                    let name = if parcel.sender.is_empty() { Vec::new() } else { address_of(&parcel.sender) };
                    self.store_name(thread, [to, length], &name);
                }
                moved
            }
            Kind::Watcher(_) => self.take_events(object, most),
            _ => self.take(object, most, transfer.at),
        };
        if let Moved::Bytes(bytes) = &moved {
            self.note_data(thread, "reads", bytes);
            let mut rest = &bytes[..];
            for (to, length) in left_of(&transfer.parts, before) {
                let (part, after) = rest.split_at(length.min(rest.len()));
                self.store(thread, to, part);
                rest = after;
            }
            let (control, is_control_cut) = self.unpack(thread, call, transfer.flags, &parcel);
            if call.number == libc::SYS_recvmsg {
                let flags = if message.is_some_and(|whole| whole > most) { libc::MSG_TRUNC } else { 0 };
                let flags =
                    flags | if is_control_cut { libc::MSG_CTRUNC } else { 0 } | transfer.flags & libc::MSG_CMSG_CLOEXEC;
                self.store(
                    thread,
                    call.args[1] + CONTROL_LENGTH,
                    &[control as i32, 0, flags].map(i32::to_le_bytes).concat(),
                );
            }
            match message {
                Some(whole) if has(libc::MSG_TRUNC) => moved = Moved::Count(whole),
                None if !parcel.objects.is_empty() => {}
                None if has(libc::MSG_WAITALL) && !has(libc::MSG_PEEK) && (1..most).contains(&bytes.len()) => {
                    self.threads[thread].written += bytes.len();
                    // The end or an error may be there already.
                    return self.read(thread, object, call, transfer);
                }
                _ => {}
            }
        }
        self.answer((thread, object), moved, transfer.flags, libc::SO_RCVTIMEO)
    }

    /// Reads from a socket, and stores the sender of a datagram.
    fn receive(&mut self, thread: usize, object: usize, call: Call, most: usize, flags: i32) -> Moved {
        let mut bytes = vec![0; most];
        let waits = self.waits(object, flags);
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
                let file = open.file;
                if !bytes.is_empty() {
                    self.tell_watchers(file, libc::IN_ACCESS);
                }
                Moved::Bytes(bytes)
            }
            Kind::Folder(_) => Moved::Error(libc::EISDIR),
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
            Kind::Zeros => Moved::Bytes(vec![0; most]),
            Kind::Random => Moved::Bytes(self.random_bytes(most)),
            _ => Moved::Error(libc::EINVAL),
        }
    }

    fn write(&mut self, thread: usize, object: usize, call: Call, transfer: &Transfer) -> Answer {
        if self.threads[thread].sync.is_some() {
            return self.written(thread);
        }
        // What was written before it had to wait is not written again.
        let before = self.threads[thread].written;
        let parts = left_of(&transfer.parts, before).into_iter();
        let bytes = parts.map(|(from, length)| self.load(thread, from, length)).collect::<Vec<_>>().concat();
        let target = match call.number {
            libc::SYS_sendto => Some([call.args[4], call.args[5]]),
            libc::SYS_sendmsg => Some(self.load(thread, call.args[1], 16)).map(|name| [word(&name, 0), word(&name, 8)]),
            _ => None,
        };
        let target = target.filter(|&[address, _]| address != 0);
        let to = target.and_then(|[address, _]| self.load_address(thread, address));
        let moved = match &self.objects[object].kind {
            Kind::Socket => match self.world.sockets().send_to(socket_of(object), &bytes, to) {
                Ok(count) => Moved::Count(count),
                Err(Failure::Wait) => Moved::Wait,
                Err(Failure::Error(error)) => Moved::Error(error),
            },
            Kind::Links(_) => match self.ask_about_links(object, &bytes) {
                true => Moved::Count(bytes.len()),
                false => return Answer::Unknown("a request about the network".to_owned()),
            },
            Kind::Pipe(_) => self.send_parcel((thread, object), call, target, &bytes).unwrap_or_else(Moved::Error),
            _ => self.put(object, &bytes, transfer.at),
        };
        if let Moved::Count(count) = moved {
            self.note_data(thread, "writes", &bytes[..count.min(bytes.len())]);
        }
        let moved = match (moved, &self.objects[object].kind) {
            (Moved::Count(count), Kind::File(open)) if open.syncs => {
                self.threads[thread].written = count;
                self.threads[thread].sync = Some(self.world.sync(Change::Sync { file: Some(open.file) }));
                return self.written(thread);
            }
            (Moved::Count(count), Kind::Pipe(_) | Kind::Socket) if count < bytes.len() => {
                self.threads[thread].written += count;
                Moved::Wait
            }
            (moved, _) => moved,
        };
        if matches!(moved, Moved::Error(libc::EPIPE)) && before == 0 && transfer.flags & libc::MSG_NOSIGNAL == 0 {
            let process = self.threads[thread].process;
            self.send_signal(self.processes[process].id, (process, Some(thread)), libc::SIGPIPE);
        }
        self.answer((thread, object), moved, transfer.flags, libc::SO_SNDTIMEO)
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
            Kind::Nothing | Kind::Random | Kind::Zeros => Moved::Count(bytes.len()),
            Kind::Said(said) => {
                said.extend(bytes);
                Moved::Count(bytes.len())
            }
            Kind::Output if self.printed > PRINTED => {
                Moved::TooMuch(format!("has printed more than {} MiB; let it log less", PRINTED >> 20))
            }
            Kind::Output => Moved::Count(self.world.answer(bytes).unwrap_or_else(|| {
                self.printed += bytes.len() as u64;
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
                let tree = self.world.files();
                let held = tree.data.get(&open.file).map_or(0, |data| data.written().len());
                let more = (from + bytes.len() as u64).saturating_sub(held as u64);
                if more > 0 && tree.held() + more > HELD {
                    let limit = HELD >> 20;
                    return Moved::TooMuch(format!("fills files with more than {limit} MiB; let it keep less data"));
                }
                if at.is_none() {
                    open.position = from + bytes.len() as u64;
                }
                self.direct.extend(open.is_direct.then_some(open.file));
                let (file, time) = (open.file, self.file_time());
                if !bytes.is_empty() {
                    self.change_disk(Change::Write { file, at: from, data: bytes.into(), time });
                }
                Moved::Count(bytes.len())
            }
            Kind::Counter { .. } if bytes.len() < 8 => Moved::Error(libc::EINVAL),
            Kind::Counter { value, .. } => {
                *value = value.saturating_add(word(bytes, 0));
                self.changed(object);
                Moved::Count(8)
            }
            Kind::Folder(_) | Kind::Installed(_) | Kind::Text { .. } | Kind::Links(_) => Moved::Error(libc::EBADF),
            _ => Moved::Error(libc::EINVAL),
        }
    }
}
