//! Sockets of the network.

use std::net::SocketAddr;

use libc::c_int;
use seedstorm_machine::net::{Failure, Family};

use super::{Call, DONE, failure};
use crate::bytes::half;
use crate::machine::{Answer, Machine, Wait};
use crate::object::{Channel, Kind, socket_of};
use crate::world::World;

/// Largest number of bytes of an option's value that matter.
const LONGEST_OPTION: u64 = 16;

impl<W: World> Machine<W> {
    pub(super) fn socket(&mut self, thread: usize, call: Call) -> Answer {
        let [family, kind, protocol, ..] = call.args;
        let kind = kind as i32;
        if family as i32 == libc::AF_NETLINK {
            return self.link_socket(thread, protocol as i32, kind);
        }
        if family as i32 == libc::AF_UNIX {
            return self.unix_socket(thread, kind);
        }
        let Some(family) = Family::of(family as i32) else { return failure(libc::EAFNOSUPPORT) };
        let is_stream = match kind & 0xf {
            libc::SOCK_STREAM => true,
            libc::SOCK_DGRAM => false,
            _ => return failure(libc::EPERM),
        };
        let object = self.add_object(Kind::Socket);
        self.world.sockets().open(socket_of(object), family, is_stream, true);
        Answer::Return(self.open_object(thread, object, kind))
    }

    pub(super) fn load_address(&self, thread: usize, from: u64) -> Option<SocketAddr> {
        let bytes = self.load(thread, from, 24);
        let port = u16::from_be_bytes([bytes[2], bytes[3]]);
        Some(match Family::of(u16::from_le_bytes([bytes[0], bytes[1]]).into())? {
            Family::V4 => (*bytes[4..].first_chunk::<4>()?, port).into(),
            Family::V6 => (*bytes[8..].first_chunk::<16>()?, port).into(),
        })
    }

    pub(super) fn store_address(&self, thread: usize, to: u64, length: u64, address: SocketAddr) {
        let port = address.port().to_be_bytes();
        let bytes = match address {
            SocketAddr::V4(it) => [&[libc::AF_INET as u8, 0][..], &port, &it.ip().octets(), &[0; 8]].concat(),
            SocketAddr::V6(it) => [&[libc::AF_INET6 as u8, 0][..], &port, &[0; 4], &it.ip().octets(), &[0; 4]].concat(),
        };
        self.store_name(thread, [to, length], &bytes);
    }

    /// Stores an address as far as the number at `length` allows, and there its whole length.
    pub(super) fn store_name(&self, thread: usize, [to, length]: [u64; 2], name: &[u8]) {
        let room = half(&self.load(thread, length, 4), 0) as usize;
        self.store(thread, to, &name[..room.min(name.len())]);
        self.store(thread, length, &(name.len() as u32).to_le_bytes());
    }

    pub(super) fn call_socket(&mut self, thread: usize, object: usize, call: Call) -> Option<Answer> {
        let [_, b, c, d, ..] = call.args;
        let of_sockets = [
            libc::SYS_bind,
            libc::SYS_listen,
            libc::SYS_accept,
            libc::SYS_accept4,
            libc::SYS_connect,
            libc::SYS_shutdown,
            libc::SYS_getsockname,
            libc::SYS_getpeername,
            libc::SYS_setsockopt,
            libc::SYS_getsockopt,
        ];
        if !of_sockets.contains(&call.number) {
            return None;
        }
        match self.objects[object].kind {
            Kind::Socket => {}
            Kind::Links(_) => return Some(self.call_link_socket(thread, call)),
            Kind::Pipe(ref pipe) => {
                let Channel::Sockets(kind) = pipe.channel else { return Some(failure(libc::ENOTSOCK)) };
                return Some(self.call_unix(thread, (object, kind), call).unwrap_or_else(failure));
            }
            _ => return Some(failure(libc::ENOTSOCK)),
        }
        let socket = socket_of(object);
        let done = |result: Result<(), c_int>| result.map_or_else(failure, |()| DONE);
        Some(match call.number {
            libc::SYS_bind => {
                let Some(address) = self.load_address(thread, b) else { return Some(failure(libc::EINVAL)) };
                done(self.world.sockets().bind_at(socket, address))
            }
            libc::SYS_listen => done(self.world.sockets().listen(socket, b as i32)),
            libc::SYS_accept => self.accept(thread, object, b, c, 0),
            libc::SYS_accept4 => self.accept(thread, object, b, c, d as i32),
            libc::SYS_connect => self.connect(thread, object, b),
            libc::SYS_shutdown => done(self.world.sockets().shutdown(socket, b as i32)),
            libc::SYS_getsockname | libc::SYS_getpeername => {
                match self.world.sockets().address(socket, call.number == libc::SYS_getpeername) {
                    Ok(address) => {
                        self.store_address(thread, b, c, address);
                        DONE
                    }
                    Err(error) => failure(error),
                }
            }
            _ => self.socket_option(thread, socket, call),
        })
    }

    /// Stores as much of a value as the number at `length` allows, and there how much that is.
    pub(super) fn store_value(&self, thread: usize, [to, length]: [u64; 2], value: &[u8]) {
        let value = &value[..value.len().min(half(&self.load(thread, length, 4), 0) as usize)];
        self.store(thread, to, value);
        self.store(thread, length, &(value.len() as u32).to_le_bytes());
    }

    /// Waits for an object, unless it is a socket that has waited for as long as this option allows.
    pub(super) fn await_object(&mut self, thread: usize, object: usize, option: c_int, error: c_int) -> Answer {
        let timeout = match self.end(object) {
            Some(pipe) => Some(pipe.timeouts[usize::from(option == libc::SO_SNDTIMEO)]).filter(|&timeout| timeout > 0),
            None => self.world.sockets().timeout(socket_of(object), option),
        };
        if self.has_expired(thread, timeout) { failure(error) } else { Answer::Block(Wait::Files) }
    }

    /// Sets an option, or returns it.
    fn socket_option(&mut self, thread: usize, socket: c_int, call: Call) -> Answer {
        let [_, level, option, value, length, _] = call.args;
        let name = (level as i32, option as i32);
        if !self.world.sockets().knows_option(socket, name) {
            return Answer::Unknown(format!("the socket option {} of level {}", name.1, name.0));
        }
        if call.number == libc::SYS_setsockopt {
            let given = self.load(thread, value, length.min(LONGEST_OPTION) as usize);
            return self.world.sockets().set_option(socket, name, &given).map_or_else(failure, |()| DONE);
        }
        match self.world.sockets().option(socket, name) {
            Ok(found) => {
                self.store_value(thread, [value, length], &found);
                DONE
            }
            Err(error) => failure(error),
        }
    }

    fn accept(&mut self, thread: usize, object: usize, to: u64, length: u64, flags: i32) -> Answer {
        let new = self.objects.len();
        match self.world.sockets().accept(socket_of(object), socket_of(new), true) {
            Err(Failure::Wait) if self.objects[object].is_patient => {
                self.await_object(thread, object, libc::SO_RCVTIMEO, libc::EAGAIN)
            }
            Err(Failure::Wait) => failure(libc::EAGAIN),
            Err(Failure::Error(error)) => failure(error),
            Ok(from) => {
                self.add_object(Kind::Socket);
                if to != 0 {
                    self.store_address(thread, to, length, from);
                }
                Answer::Return(self.open_object(thread, new, flags))
            }
        }
    }

    fn connect(&mut self, thread: usize, object: usize, to: u64) -> Answer {
        let Some(address) = self.load_address(thread, to) else { return failure(libc::EAFNOSUPPORT) };
        let drawn = self.world.random();
        let is_patient = self.objects[object].is_patient;
        let has_waited = self.threads[thread].has_waited;
        let (socket, sockets) = (socket_of(object), self.world.sockets());
        let Some(node) = sockets.node_at(address.ip()) else { return failure(libc::ENETUNREACH) };
        match sockets.connect(socket, address, node, drawn) {
            Ok(()) => return DONE,
            Err(Failure::Error(libc::EINPROGRESS)) if is_patient => {}
            // This is asked again after each news.
            Err(Failure::Error(libc::EISCONN)) if is_patient && has_waited => match sockets.take_error(socket) {
                Ok(error) if error != 0 => return failure(error),
                _ if sockets.ready(socket) & libc::EPOLLOUT as u32 != 0 => return DONE,
                _ => {}
            },
            Err(Failure::Error(error)) => return failure(error),
            Err(Failure::Wait) => {}
        }
        self.await_object(thread, object, libc::SO_SNDTIMEO, libc::EINPROGRESS)
    }
}
