//! Unix sockets: their names, how they find each other, and their options.

use std::collections::VecDeque;

use seedstorm_machine::files::{FileKind, Last};

use super::pairs::channel_of;
use super::paths::{HERE, Place};
use super::{Call, DONE, failure};
use crate::bytes::{SECOND, word};
use crate::machine::{Answer, Machine, USER};
use crate::object::{Channel, Identity, Kind, PIPE, Pipe};
use crate::world::World;

/// The size of a `sockaddr_un`.
const LONGEST: u64 = 110;
/// Largest number of connections that wait at a listener (`somaxconn`).
const LARGEST_BACKLOG: u32 = 4096;

/// A name as a `sockaddr_un`.
pub(super) fn address_of(name: &[u8]) -> Vec<u8> {
    let end: &[u8] = if name.first().is_some_and(|&first| first != 0) { &[0] } else { &[] };
    [&[libc::AF_UNIX as u8, 0], name, end].concat()
}

impl<W: World> Machine<W> {
    pub(super) fn unix_socket(&mut self, thread: usize, flags: i32) -> Answer {
        let Some(channel) = channel_of(flags) else { return failure(libc::ESOCKTNOSUPPORT) };
        let object = self.add_object(Kind::Pipe(Box::new(Pipe::new(channel, None))));
        Answer::Return(self.open_object(thread, object, flags))
    }

    fn unix(&mut self, object: usize) -> Result<&mut Pipe, i32> {
        self.end(object).ok_or(libc::ENOTSOCK)
    }

    /// Calls for sockets, about one of this type.
    pub(super) fn call_unix(&mut self, thread: usize, (object, kind): (usize, i32), call: Call) -> Result<Answer, i32> {
        let [_, b, c, d, ..] = call.args;
        let process = self.processes[self.threads[thread].process].id;
        let pipe = self.unix(object)?;
        match call.number {
            libc::SYS_bind => return self.name_socket(thread, object, [b, c]),
            libc::SYS_connect => return self.connect_unix(thread, (object, kind), [b, c]),
            libc::SYS_shutdown => return self.shut_down_pair(object, b as i32),
            libc::SYS_getsockopt | libc::SYS_setsockopt => return self.unix_option(thread, (object, kind), call),
            libc::SYS_getpeername if pipe.peer.is_none() => return Err(libc::ENOTCONN),
            libc::SYS_getsockname | libc::SYS_getpeername => {
                let whose = if call.number == libc::SYS_getsockname { &pipe.own } else { &pipe.other };
                let address = address_of(&whose.name);
                self.store_name(thread, [b, c], &address);
            }
            _ if kind == libc::SOCK_DGRAM => return Err(libc::EOPNOTSUPP),
            libc::SYS_listen if pipe.peer.is_some() || pipe.own.name.is_empty() => return Err(libc::EINVAL),
            libc::SYS_listen => {
                pipe.backlog.get_or_insert((VecDeque::new(), 0)).1 = (b as u32).min(LARGEST_BACKLOG) as usize;
                pipe.own.process = process;
            }
            libc::SYS_accept => return self.accept_unix(thread, object, [b, c], 0),
            _ => return self.accept_unix(thread, object, [b, c], d as i32),
        }
        Ok(DONE)
    }

    /// The name in an address with its length.
    fn load_name(&self, thread: usize, [from, length]: [u64; 2]) -> Result<Vec<u8>, i32> {
        let length = u64::from(length as u32);
        let address = self.load(thread, from, length.min(LONGEST) as usize);
        let name = address.strip_prefix(&[libc::AF_UNIX as u8, 0]).filter(|_| length <= LONGEST).ok_or(libc::EINVAL)?;
        let is_path = name.first().is_some_and(|&first| first != 0);
        Ok(name.iter().copied().take_while(|&byte| byte != 0 || !is_path).collect())
    }

    fn socket_where(&self, fits: impl Fn(&Pipe) -> bool) -> Option<usize> {
        self.objects.iter().position(|object| matches!(&object.kind, Kind::Pipe(pipe) if fits(pipe)))
    }

    /// The socket that has a name which is no path. Those that it has accepted only show it.
    fn abstract_socket(&self, name: &[u8]) -> Option<usize> {
        self.socket_where(|pipe| pipe.own.name == name && !pipe.is_accepted)
    }

    fn name_socket(&mut self, thread: usize, object: usize, address: [u64; 2]) -> Result<Answer, i32> {
        let mut name = self.load_name(thread, address)?;
        if !self.unix(object)?.own.name.is_empty() {
            return Err(libc::EINVAL);
        }
        match name.first() {
            None => name = format!("\0{object:05x}").into_bytes(),
            Some(0) if self.abstract_socket(&name).is_some() => return Err(libc::EADDRINUSE),
            Some(0) => {}
            Some(_) => {
                let found = self.find_path(thread, HERE, &String::from_utf8_lossy(&name), Last::Name)?;
                let at = self
                    .as_new(thread, found)
                    .map_err(|why| if why == libc::EEXIST { libc::EADDRINUSE } else { why })?;
                self.change_disk(self.world.files().make_socket(&at, self.masked(thread, 0o777), self.file_time())?);
                self.unix(object)?.file = self.world.files().at(&at.path);
            }
        }
        self.unix(object)?.own.name = name;
        Ok(DONE)
    }

    /// The socket of this type at an address.
    pub(super) fn unix_socket_at(&mut self, thread: usize, kind: i32, address: [u64; 2]) -> Result<usize, i32> {
        let name = self.load_name(thread, address)?;
        let found = if *name.first().ok_or(libc::EINVAL)? == 0 {
            self.abstract_socket(&name)
        } else {
            let found = self.find_path(thread, HERE, &String::from_utf8_lossy(&name), Last::Target)?;
            match self.place(thread, &found) {
                Place::Disk(file) if self.world.files().kind(file) == Some(&FileKind::Socket) => {
                    self.socket_where(|pipe| pipe.file == Some(file))
                }
                Place::Free | Place::Absent => return Err(libc::ENOENT),
                _ => None,
            }
        };
        let found = found.ok_or(libc::ECONNREFUSED)?;
        if self.unix(found)?.channel == Channel::Sockets(kind) { Ok(found) } else { Err(libc::EPROTOTYPE) }
    }

    fn connect_unix(&mut self, thread: usize, (object, kind): (usize, i32), address: [u64; 2]) -> Result<Answer, i32> {
        let target = self.unix_socket_at(thread, kind, address)?;
        let (there, mut peer) = (self.unix(target)?.own.clone(), target);
        let here =
            Identity { process: self.processes[self.threads[thread].process].id, ..self.unix(object)?.own.clone() };
        if kind != libc::SOCK_DGRAM {
            let Pipe { backlog: Some((waiting, most)), has_end: false, .. } = self.unix(target)? else {
                return Err(libc::ECONNREFUSED);
            };
            if waiting.len() > *most {
                return self.await_unix(thread, object, libc::SO_SNDTIMEO);
            }
            match self.unix(object)? {
                Pipe { peer: Some(_), .. } => return Err(libc::EISCONN),
                Pipe { backlog: Some(_), .. } => return Err(libc::EINVAL),
                _ => {}
            }
            let new = Pipe::new(Channel::Sockets(kind), Some(object));
            peer = self.add_object(Kind::Pipe(Box::new(Pipe {
                own: there.clone(),
                other: here,
                is_accepted: true,
                ..new
            })));
            // The listener holds it until it is accepted.
            self.objects[peer].users = 1;
            self.unix(target)?.backlog.iter_mut().for_each(|(waiting, _)| waiting.push_back(peer));
            self.changed(target);
        }
        let pipe = self.unix(object)?;
        (pipe.peer, pipe.other) = (Some(peer), there);
        self.changed(object);
        Ok(DONE)
    }

    fn await_unix(&mut self, thread: usize, object: usize, option: i32) -> Result<Answer, i32> {
        let waits = self.objects[object].is_patient;
        waits.then(|| self.await_object(thread, object, option, libc::EAGAIN)).ok_or(libc::EAGAIN)
    }

    fn accept_unix(&mut self, thread: usize, object: usize, to: [u64; 2], flags: i32) -> Result<Answer, i32> {
        let Pipe { backlog: Some((waiting, _)), has_end, .. } = self.unix(object)? else { return Err(libc::EINVAL) };
        let Some(new) = waiting.pop_front() else {
            return if *has_end { Err(libc::EINVAL) } else { self.await_unix(thread, object, libc::SO_RCVTIMEO) };
        };
        if to[0] != 0 {
            let address = address_of(&self.unix(new)?.other.name);
            self.store_name(thread, to, &address);
        }
        let fd = self.open_object(thread, new, flags);
        self.release(new);
        // Another one may wait for room.
        self.wake_for_files();
        Ok(Answer::Return(fd))
    }

    fn unix_option(&mut self, thread: usize, (object, kind): (usize, i32), call: Call) -> Result<Answer, i32> {
        let [_, level, option, value, length, _] = call.args;
        if level as i32 != libc::SOL_SOCKET {
            return Err(libc::EOPNOTSUPP);
        }
        let (option, given) = (option as i32, self.load(thread, value, 16));
        let pipe = self.unix(object)?;
        let timeout = &mut pipe.timeouts[usize::from(option == libc::SO_SNDTIMEO)];
        let number = |number: i32| number.to_le_bytes().to_vec();
        let told = match (call.number == libc::SYS_setsockopt, option) {
            (true, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO) => {
                *timeout = word(&given, 0).saturating_mul(SECOND).saturating_add(word(&given, 8).saturating_mul(1000));
                return Ok(DONE);
            }
            // These change nothing between two ends on one machine.
            (
                true,
                libc::SO_RCVBUF
                | libc::SO_SNDBUF
                | libc::SO_REUSEADDR
                | libc::SO_KEEPALIVE
                | libc::SO_BROADCAST
                | libc::SO_LINGER,
            ) => return Ok(DONE),
            (false, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO) => {
                [*timeout / SECOND, *timeout % SECOND / 1000].map(u64::to_le_bytes).concat()
            }
            (false, libc::SO_TYPE) => number(kind),
            (false, libc::SO_DOMAIN) => number(libc::AF_UNIX),
            (false, libc::SO_PROTOCOL | libc::SO_ERROR) => number(0),
            (false, libc::SO_ACCEPTCONN) => number(pipe.backlog.is_some().into()),
            (false, libc::SO_RCVBUF | libc::SO_SNDBUF) => number(PIPE as i32),
            (false, libc::SO_PEERCRED) => [pipe.other.process, USER as u32, USER as u32].map(u32::to_le_bytes).concat(),
            _ => return Ok(Answer::Unknown(format!("the option {option} of a Unix socket"))),
        };
        self.store_value(thread, [value, length], &told);
        Ok(DONE)
    }
}
