//! Pipes, and pairs of sockets: two ends on one machine.

use std::collections::VecDeque;

use super::transfer::Moved;
use super::{Call, DONE, failure};
use crate::machine::{Answer, Machine};
use crate::object::{Channel, Kind, PIPE, Pipe, WHOLE};
use crate::world::World;

impl<W: World> Machine<W> {
    /// `socketpair`.
    pub(super) fn open_sockets(&mut self, thread: usize, call: Call) -> Answer {
        let [family, flags, _, to, ..] = call.args;
        match flags as i32 & 0xf {
            _ if family as i32 != libc::AF_UNIX => failure(libc::EOPNOTSUPP),
            kind @ (libc::SOCK_STREAM | libc::SOCK_DGRAM | libc::SOCK_SEQPACKET) => {
                self.open_pair(thread, Channel::Sockets(kind), to, flags as i32)
            }
            _ => failure(libc::ESOCKTNOSUPPORT),
        }
    }

    /// Makes two ends, and stores their descriptors.
    pub(super) fn open_pair(&mut self, thread: usize, channel: Channel, to: u64, flags: i32) -> Answer {
        let ends = [self.objects.len(), self.objects.len() + 1];
        for (can_write, peer) in [(channel != Channel::Pipe, ends[1]), (true, ends[0])] {
            let (inbox, lengths) = (VecDeque::new(), VecDeque::new());
            self.add_object(Kind::Pipe(Pipe { channel, peer, inbox, lengths, can_write, has_end: false }));
        }
        for (index, object) in ends.into_iter().enumerate() {
            let fd = self.open_object(thread, object, flags);
            if fd < 0 {
                return Answer::Return(fd);
            }
            self.store(thread, to + 4 * index as u64, &(fd as i32).to_le_bytes());
        }
        DONE
    }

    /// Reads from an end. What does not fit of a message is lost, unless the program only looks.
    pub(super) fn take_from_pair(&mut self, object: usize, most: usize, peeks: bool) -> Moved {
        let Kind::Pipe(pipe) = &mut self.objects[object].kind else { return Moved::Error(libc::EBADF) };
        if pipe.channel == Channel::Pipe && pipe.can_write {
            return Moved::Error(libc::EBADF);
        }
        if pipe.is_empty() {
            return if pipe.has_end { Moved::Bytes(Vec::new()) } else { Moved::Wait };
        }
        let bytes: Vec<u8> = pipe.inbox.iter().take(most.min(pipe.unread())).copied().collect();
        if !peeks {
            pipe.inbox.drain(..pipe.lengths.pop_front().unwrap_or(bytes.len()));
            let peer = pipe.peer;
            self.changed(peer);
        }
        Moved::Bytes(bytes)
    }

    pub(super) fn put_into_pair(&mut self, object: usize, bytes: &[u8]) -> Moved {
        let Kind::Pipe(Pipe { channel, peer, can_write: true, .. }) = self.objects[object].kind else {
            return Moved::Error(libc::EBADF);
        };
        let other = match &mut self.objects[peer].kind {
            Kind::Pipe(other) if !other.has_end => other,
            _ if channel == Channel::Sockets(libc::SOCK_DGRAM) => return Moved::Error(libc::ECONNREFUSED),
            _ => return Moved::Error(libc::EPIPE),
        };
        let room = PIPE.saturating_sub(other.inbox.len());
        let count = if channel.has_messages() && room > 0 { bytes.len() } else { bytes.len().min(room) };
        if count < bytes.len().min(WHOLE) {
            return Moved::Wait;
        }
        other.inbox.extend(&bytes[..count]);
        other.lengths.extend(channel.has_messages().then_some(count));
        self.changed(peer);
        Moved::Count(count)
    }

    /// Calls for sockets, about an end of a pair of this type.
    pub(super) fn call_pair(&mut self, thread: usize, (object, kind): (usize, i32), call: Call) -> Answer {
        let [_, b, c, d, e, _] = call.args;
        match call.number {
            libc::SYS_getsockname | libc::SYS_getpeername => {
                self.store_value(thread, [b, c], &(libc::AF_UNIX as u16).to_le_bytes());
                DONE
            }
            libc::SYS_shutdown => self.shut_down_pair(object, b as i32),
            libc::SYS_getsockopt | libc::SYS_setsockopt if b as i32 != libc::SOL_SOCKET => failure(libc::EOPNOTSUPP),
            libc::SYS_setsockopt if matches!(c as i32, libc::SO_RCVBUF | libc::SO_SNDBUF) => DONE,
            libc::SYS_getsockopt => {
                let value = match c as i32 {
                    libc::SO_TYPE => kind,
                    libc::SO_DOMAIN => libc::AF_UNIX,
                    libc::SO_PROTOCOL | libc::SO_ERROR | libc::SO_ACCEPTCONN => 0,
                    libc::SO_RCVBUF | libc::SO_SNDBUF => PIPE as i32,
                    option => return Answer::Unknown(format!("the option {option} of a pair of sockets")),
                };
                self.store_value(thread, [d, e], &value.to_le_bytes());
                DONE
            }
            libc::SYS_setsockopt => Answer::Unknown(format!("the option {c} of a pair of sockets")),
            _ => failure(libc::EINVAL),
        }
    }

    fn shut_down_pair(&mut self, object: usize, how: i32) -> Answer {
        let Kind::Pipe(Pipe { peer, .. }) = self.objects[object].kind else { return failure(libc::ENOTSOCK) };
        let ended: &[usize] = match how {
            libc::SHUT_RD => &[object],
            libc::SHUT_WR => &[peer],
            libc::SHUT_RDWR => &[object, peer],
            _ => return failure(libc::EINVAL),
        };
        for &end in ended {
            if let Kind::Pipe(pipe) = &mut self.objects[end].kind {
                pipe.has_end = true;
                self.changed(end);
            }
        }
        DONE
    }
}
