//! Pipes and connected Unix sockets, which both have two ends on one machine.

use seedstorm_machine::net::Failure;

use super::{CallResult, DONE, value};
use crate::abi::{Fd, Ptr, u32s};
use crate::machine::Machine;
use crate::object::{Channel, Identity, Kind, PIPE, Parcel, Pipe, WHOLE};
use crate::world::World;
use crate::world::shared_sockets::Action;

/// `fs.pipe-max-size`.
const LARGEST_PIPE: usize = 1 << 20;

/// The channel of Unix sockets with this type and these flags.
pub(super) fn channel_of(flags: i32) -> Option<Channel> {
    let kind = flags & 0xf;
    [libc::SOCK_STREAM, libc::SOCK_DGRAM, libc::SOCK_SEQPACKET].contains(&kind).then_some(Channel::Sockets(kind))
}

impl<W: World> Machine<W> {
    pub(super) fn socketpair(&mut self, thread: usize, family: i32, flags: i32, to: Ptr) -> CallResult {
        if family != libc::AF_UNIX {
            return Err(libc::EOPNOTSUPP);
        }
        self.open_pair(thread, channel_of(flags).ok_or(libc::ESOCKTNOSUPPORT)?, to, flags)
    }

    /// Makes two ends. Of a pipe, the first one reads.
    pub(crate) fn add_pair(&mut self, channel: Channel, creator: &Identity) -> [usize; 2] {
        let first = self.objects.len();
        [(channel != Channel::Pipe, first + 1), (true, first)].map(|(can_write, peer)| {
            let pipe = Pipe { can_write, other: creator.clone(), ..Pipe::new(channel, Some(peer)) };
            self.add_object(Kind::Pipe(Box::new(pipe)))
        })
    }

    /// Makes two ends, and stores their descriptors.
    pub(super) fn open_pair(&mut self, thread: usize, channel: Channel, to: Ptr, flags: i32) -> CallResult {
        self.load(thread, to, 8)?;
        self.check_descriptors(thread, 0)?;
        let [first, second] = self.add_pair(channel, &self.identity(thread));
        let first = self.open_object(thread, first, flags)?;
        let second = self.open_object(thread, second, flags).inspect_err(|_| {
            self.objects[second].users = 1;
            self.release(second);
            let _ = self.remove_descriptor(thread, Fd(first as i32));
        })?;
        self.store(thread, to, &u32s(&[first as u32, second as u32])).and(DONE)
    }

    /// The end that an object is.
    pub(crate) fn pipe(&mut self, object: usize) -> Option<&mut Pipe> {
        match &mut self.objects[object].kind {
            Kind::Pipe(pipe) => Some(pipe),
            _ => None,
        }
    }

    /// `F_SETPIPE_SZ`. A named pipe keeps its size.
    pub(super) fn resize_pipe(&mut self, object: usize, wanted: usize) -> CallResult {
        let capacity = wanted.max(WHOLE).next_power_of_two();
        let Some(ends) = self.pipe(object).map(|pipe| [object, pipe.peer.unwrap_or(object)]) else {
            return if capacity > PIPE { Err(libc::EPERM) } else { value(PIPE as u64) };
        };
        if capacity > LARGEST_PIPE {
            return Err(libc::EPERM);
        }
        if ends.iter().any(|&end| self.pipe(end).is_some_and(|pipe| pipe.inbox.len() > capacity)) {
            return Err(libc::EBUSY);
        }
        ends.iter().for_each(|&end| self.pipe(end).into_iter().for_each(|pipe| pipe.capacity = capacity));
        for end in ends {
            self.notify_epolls(end, libc::EPOLLOUT);
        }
        self.wake_for_files();
        value(capacity as u64)
    }

    /// Reads from an end. The caller releases the objects that have come along.
    pub(crate) fn take_from_pair(
        &mut self,
        object: usize,
        most: usize,
        peeks: bool,
    ) -> Result<(Vec<u8>, Parcel), Failure> {
        let pipe = self.pipe(object).ok_or(libc::EBADF)?;
        match pipe.channel {
            Channel::Pipe if pipe.can_write => return Err(libc::EBADF.into()),
            Channel::Pipe if most == 0 => return Ok(Default::default()),
            Channel::Sockets(libc::SOCK_STREAM) if pipe.peer.is_none() => return Err(libc::EINVAL.into()),
            Channel::Sockets(libc::SOCK_SEQPACKET) if pipe.peer.is_none() => return Err(libc::ENOTCONN.into()),
            _ if pipe.is_empty() => return pipe.has_end.then(Default::default).ok_or(Failure::Wait),
            _ => {}
        }
        let (channel, was_full) = (pipe.channel, pipe.room() < WHOLE);
        let (peer, (bytes, mut parcel)) = (pipe.peer, pipe.take(most, peeks));
        if pipe.passes_credentials() {
            parcel.show_credentials();
        }
        if let Some(relay) = parcel.relay.filter(|_| !peeks) {
            self.note_relayed_read(relay, channel, if channel.has_messages() { parcel.length } else { bytes.len() });
        }
        match peer {
            _ if peeks => parcel.objects.iter().for_each(|&object| self.objects[object].users += 1),
            Some(peer) if was_full || channel != Channel::Pipe => self.changed_for(peer, libc::EPOLLOUT),
            _ => self.wake_for_files(),
        }
        if was_full && !peeks && channel == Channel::Sockets(libc::SOCK_DGRAM) {
            self.notify_senders_to(object);
        }
        Ok((bytes, parcel))
    }

    /// A full datagram socket has room again or was closed. Any number of sockets may be connected to it.
    pub(crate) fn notify_senders_to(&mut self, receiver: usize) {
        for sender in self.objects.numbers().collect::<Vec<_>>() {
            if self.pipe(sender).is_some_and(|pipe| pipe.peer == Some(receiver)) {
                self.notify_epolls(sender, libc::EPOLLOUT);
            }
        }
    }

    /// Writes to an end, or sends a datagram to another socket. The parcel has what accompanies the bytes.
    pub(super) fn put_into_pair(
        &mut self,
        (object, to): (usize, Option<usize>),
        bytes: &[u8],
        parcel: Parcel,
    ) -> Result<usize, Failure> {
        let pipe = self.pipe(object).filter(|pipe| pipe.can_write).ok_or(libc::EBADF)?;
        let (channel, sender) = (pipe.channel, pipe.own.name.clone());
        let peer = to.or(pipe.peer).ok_or(libc::ENOTCONN)?;
        let is_relayed = self.files.relays.contains(peer);
        let other = match self.pipe(peer) {
            Some(other) if !other.has_end => other,
            _ if channel == Channel::Sockets(libc::SOCK_DGRAM) => return Err(libc::ECONNREFUSED.into()),
            _ => return Err(libc::EPIPE.into()),
        };
        let room = other.room();
        let count = if channel.has_messages() && room > 0 { bytes.len() } else { bytes.len().min(room) };
        if count < bytes.len().min(WHOLE) || channel.has_messages() && room == 0 {
            return Err(Failure::Wait);
        }
        if count > 0 || channel.has_messages() {
            if is_relayed {
                self.send_through_relay(peer, channel, &bytes[..count], Parcel { sender, ..parcel });
                return Ok(count);
            }
            let objects = parcel.objects.clone();
            other.push(&bytes[..count], Parcel { sender, ..parcel });
            objects.into_iter().for_each(|object| self.objects[object].users += 1);
        }
        self.changed_for(peer, libc::EPOLLIN);
        Ok(count)
    }

    pub(super) fn shut_down_pair(&mut self, object: usize, how: i32) -> CallResult {
        let peer =
            self.pipe(object).and_then(|pipe| pipe.peer.filter(|_| pipe.socket_type() != Some(libc::SOCK_DGRAM)));
        let ended = match how {
            libc::SHUT_RD => [Some(object), None],
            libc::SHUT_WR => [peer, None],
            libc::SHUT_RDWR => [Some(object), peer],
            _ => return Err(libc::EINVAL),
        };
        if let Some(peer) = peer {
            self.files.relays.send(peer, Action::Shutdown(how));
        }
        for end in ended.into_iter().flatten() {
            if let Some(pipe) = self.pipe(end) {
                pipe.has_end = true;
                self.changed(end);
            }
        }
        // Both ends hang up once both directions are shut down.
        for end in std::iter::once(object).chain(peer) {
            self.notify_epolls(end, libc::EPOLLHUP);
        }
        DONE
    }
}
