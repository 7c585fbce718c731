//! What travels with the bytes of a Unix socket: descriptors (`SCM_RIGHTS`), and the name of the sender.

use super::Call;
use super::transfer::Moved;
use crate::bytes::{half, word};
use crate::machine::Machine;
use crate::object::{Channel, Kind, Parcel};
use crate::world::World;

/// The places of `msg_control` and `msg_controllen` in a `msghdr`.
const CONTROL: u64 = 32;
pub(super) const CONTROL_LENGTH: u64 = 40;
/// The size of a `cmsghdr`.
const HEADER: usize = 16;
/// How much control data is read. Linux passes at most 253 descriptors.
const LONGEST: u64 = 4096;

impl<W: World> Machine<W> {
    /// Where the control data of a message is, and its length.
    fn control_of(&self, thread: usize, message: u64) -> (u64, usize) {
        let both = self.load(thread, message + CONTROL, 16);
        (word(&both, 0), word(&both, 8).min(LONGEST) as usize)
    }

    /// The objects whose descriptors a message names.
    fn passed_by(&self, thread: usize, message: u64) -> Result<Vec<usize>, i32> {
        let (from, length) = self.control_of(thread, message);
        let (control, mut objects) = (self.load(thread, from, length), Vec::new());
        let mut rest = &control[..];
        while rest.len() >= HEADER {
            let length = word(rest, 0) as usize;
            let data = rest.get(HEADER..length).ok_or(libc::EINVAL)?;
            if [half(rest, 8), half(rest, 12)] == [libc::SOL_SOCKET as u32, libc::SCM_RIGHTS as u32] {
                for fd in data.chunks_exact(4) {
                    objects.push(self.object(thread, half(fd, 0).into()).ok_or(libc::EBADF)?);
                }
            }
            rest = rest.get(length.next_multiple_of(8)..).unwrap_or_default();
        }
        Ok(objects)
    }

    /// Writes to a pipe or a Unix socket, with all that the call names besides. `to` is an address with its length.
    pub(super) fn send_parcel(
        &mut self,
        (thread, object): (usize, usize),
        call: Call,
        to: Option<[u64; 2]>,
        bytes: &[u8],
    ) -> Result<Moved, i32> {
        let has_control = call.number == libc::SYS_sendmsg && self.threads[thread].written == 0;
        let objects = if has_control { self.passed_by(thread, call.args[1])? } else { Vec::new() };
        let has_datagrams = self.end(object).is_some_and(|pipe| pipe.channel == Channel::Sockets(libc::SOCK_DGRAM));
        let to =
            to.filter(|_| has_datagrams).map(|to| self.unix_socket_at(thread, libc::SOCK_DGRAM, to)).transpose()?;
        Ok(self.put_into_pair((object, to), bytes, objects))
    }

    /// Gives a thread the descriptors that have come with what it has read, as far as its call has room. The others are
    /// closed. Returns the length of the control data, and whether that is cut.
    pub(super) fn unpack(&mut self, thread: usize, call: Call, flags: i32, parcel: &Parcel) -> (u64, bool) {
        if parcel.objects.is_empty() {
            return (0, false);
        }
        let (to, room) = if call.number == libc::SYS_recvmsg { self.control_of(thread, call.args[1]) } else { (0, 0) };
        let closes = if flags & libc::MSG_CMSG_CLOEXEC == 0 { 0 } else { libc::O_CLOEXEC };
        let fitting = parcel.objects.iter().take(room.saturating_sub(HEADER) / 4);
        let opened = fitting.map(|&object| self.open_passed(thread, object, closes) as i32);
        let data: Vec<u8> = opened.filter(|&fd| fd >= 0).flat_map(i32::to_le_bytes).collect();
        parcel.objects.iter().for_each(|&object| self.release(object));
        if data.is_empty() {
            return (0, true);
        }
        let kind = [libc::SOL_SOCKET, libc::SCM_RIGHTS].map(i32::to_le_bytes).concat();
        let length = HEADER + data.len();
        self.store(thread, to, &[&length.to_le_bytes()[..], &kind, &data].concat());
        (length.next_multiple_of(8).min(room) as u64, data.len() / 4 < parcel.objects.len())
    }

    /// Gives a thread a descriptor of an object that another one has opened.
    fn open_passed(&mut self, thread: usize, object: usize, closes: i32) -> i64 {
        let (real, access) = match &self.objects[object].kind {
            Kind::File(open) => {
                let access = if open.writes { libc::O_RDWR } else { libc::O_RDONLY };
                (self.real_path(open.file), access)
            }
            Kind::Installed(path) => (crate::guest::library::path_for(path), libc::O_RDONLY),
            Kind::Zeros => ("/dev/zero".to_owned(), libc::O_RDWR),
            _ => {
                let patience = if self.objects[object].is_patient { 0 } else { libc::O_NONBLOCK };
                return self.open_object(thread, object, patience | closes);
            }
        };
        let fd = self.open_real(thread, &real, access | closes);
        if fd >= 0 {
            self.set_descriptor(thread, fd as i32, object, closes != 0);
        }
        fd
    }
}
