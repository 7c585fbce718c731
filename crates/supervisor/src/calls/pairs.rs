//! Pipes, and Unix sockets that are connected: two ends on one machine.

use super::transfer::Moved;
use super::{Call, DONE, failure};
use crate::machine::{Answer, Machine};
use crate::object::{Channel, Kind, Parcel, Pipe, WHOLE};
use crate::world::World;

/// The channel of Unix sockets with this type and these flags.
pub(super) fn channel_of(flags: i32) -> Option<Channel> {
    let kind = flags & 0xf;
    [libc::SOCK_STREAM, libc::SOCK_DGRAM, libc::SOCK_SEQPACKET].contains(&kind).then_some(Channel::Sockets(kind))
}

impl<W: World> Machine<W> {
    /// `socketpair`.
    pub(super) fn open_sockets(&mut self, thread: usize, call: Call) -> Answer {
        let [family, flags, _, to, ..] = call.args;
        match channel_of(flags as i32) {
            _ if family as i32 != libc::AF_UNIX => failure(libc::EOPNOTSUPP),
            Some(channel) => self.open_pair(thread, channel, to, flags as i32),
            None => failure(libc::ESOCKTNOSUPPORT),
        }
    }

    /// Makes two ends for the process with this id. Of a pipe, the first one reads.
    pub(crate) fn add_pair(&mut self, channel: Channel, process: u32) -> [usize; 2] {
        let first = self.objects.len();
        [(channel != Channel::Pipe, first + 1), (true, first)].map(|(can_write, peer)| {
            let mut pipe = Pipe { can_write, ..Pipe::new(channel, Some(peer)) };
            pipe.other.process = process;
            self.add_object(Kind::Pipe(Box::new(pipe)))
        })
    }

    /// Makes two ends, and stores their descriptors.
    pub(super) fn open_pair(&mut self, thread: usize, channel: Channel, to: u64, flags: i32) -> Answer {
        let ends = self.add_pair(channel, self.processes[self.threads[thread].process].id);
        for (index, object) in ends.into_iter().enumerate() {
            let fd = self.open_object(thread, object, flags);
            if fd < 0 {
                return Answer::Return(fd);
            }
            self.store(thread, to + 4 * index as u64, &(fd as i32).to_le_bytes());
        }
        DONE
    }

    /// The end that an object is.
    pub(crate) fn end(&mut self, object: usize) -> Option<&mut Pipe> {
        match &mut self.objects[object].kind {
            Kind::Pipe(pipe) => Some(pipe),
            _ => None,
        }
    }

    /// Reads from an end. The caller gives back the objects that have come along.
    pub(super) fn take_from_pair(&mut self, object: usize, most: usize, peeks: bool) -> (Moved, Parcel) {
        let without = |moved| (moved, Parcel::default());
        let Some(pipe) = self.end(object) else { return without(Moved::Error(libc::EBADF)) };
        let has_datagrams = pipe.channel == Channel::Sockets(libc::SOCK_DGRAM);
        match pipe.channel {
            Channel::Pipe if pipe.can_write => return without(Moved::Error(libc::EBADF)),
            Channel::Sockets(libc::SOCK_STREAM) if pipe.peer.is_none() => return without(Moved::Error(libc::EINVAL)),
            _ if pipe.peer.is_none() && !has_datagrams => return without(Moved::Error(libc::ENOTCONN)),
            _ if pipe.is_empty() => return without(if pipe.has_end { Moved::Bytes(Vec::new()) } else { Moved::Wait }),
            _ => {}
        }
        let (peer, (bytes, parcel)) = (pipe.peer, pipe.take(most, peeks));
        match peer {
            _ if peeks => parcel.objects.iter().for_each(|&object| self.objects[object].users += 1),
            Some(peer) => self.changed(peer),
            None => self.wake_for_files(),
        }
        (Moved::Bytes(bytes), parcel)
    }

    /// Writes to an end, or sends a datagram to another socket. These objects travel along.
    pub(super) fn put_into_pair(
        &mut self,
        (object, to): (usize, Option<usize>),
        bytes: &[u8],
        objects: Vec<usize>,
    ) -> Moved {
        let Some(pipe) = self.end(object).filter(|pipe| pipe.can_write) else { return Moved::Error(libc::EBADF) };
        let (channel, sender) = (pipe.channel, pipe.own.name.clone());
        let Some(peer) = to.or(pipe.peer) else { return Moved::Error(libc::ENOTCONN) };
        let other = match self.end(peer) {
            Some(other) if !other.has_end => other,
            _ if channel == Channel::Sockets(libc::SOCK_DGRAM) => return Moved::Error(libc::ECONNREFUSED),
            _ => return Moved::Error(libc::EPIPE),
        };
        let room = other.room();
        let count = if channel.has_messages() && room > 0 { bytes.len() } else { bytes.len().min(room) };
        if count < bytes.len().min(WHOLE) || channel.has_messages() && room == 0 {
            return Moved::Wait;
        }
        if count > 0 || channel.has_messages() {
            other.push(&bytes[..count], Parcel { length: count, objects: objects.clone(), sender });
            objects.into_iter().for_each(|object| self.objects[object].users += 1);
        }
        self.changed(peer);
        Moved::Count(count)
    }

    pub(super) fn shut_down_pair(&mut self, object: usize, how: i32) -> Result<Answer, i32> {
        let peer =
            self.end(object).and_then(|pipe| pipe.peer.filter(|_| pipe.channel != Channel::Sockets(libc::SOCK_DGRAM)));
        let ended = match how {
            libc::SHUT_RD => [Some(object), None],
            libc::SHUT_WR => [peer, None],
            libc::SHUT_RDWR => [Some(object), peer],
            _ => return Err(libc::EINVAL),
        };
        for end in ended.into_iter().flatten() {
            if let Some(pipe) = self.end(end) {
                pipe.has_end = true;
                self.changed(end);
            }
        }
        Ok(DONE)
    }
}
