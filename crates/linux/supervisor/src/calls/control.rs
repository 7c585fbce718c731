//! Control messages: file descriptors that pass over Unix sockets (`SCM_RIGHTS`), and details about a sender.

use super::transfer::CONTROL;
use crate::abi::{Errno, Fd, Ptr, u32_at, u32s, u64_at};
use crate::credentials::Capability;
use crate::machine::{INIT, Machine};
use crate::object::{Kind, Parcel};
use crate::world::World;

/// The size of a `cmsghdr`.
const HEADER: usize = 16;
/// How much control data is read.
const LONGEST: u64 = 4096;
/// How many descriptors one message can pass.
const MOST_RIGHTS: usize = 253;
/// The level and the type of the control messages with descriptors and with credentials.
const RIGHTS: (i32, i32) = (libc::SOL_SOCKET, libc::SCM_RIGHTS);
const CREDENTIALS: (i32, i32) = (libc::SOL_SOCKET, libc::SCM_CREDENTIALS);
/// The credentials of a message that was sent before either socket had `SO_PASSCRED`.
const UNKNOWN_SENDER: [u32; 3] = [0, 65_534, 65_534];

impl Parcel {
    /// Adds the control message that `SO_PASSCRED` asks for.
    pub(super) fn show_credentials(&mut self) {
        self.control.push((CREDENTIALS, u32s(&self.credentials.unwrap_or(UNKNOWN_SENDER))));
    }
}

/// The control data that `recvmsg` returns.
struct ControlBuffer {
    bytes: Vec<u8>,
    room: usize,
    is_truncated: bool,
}

impl ControlBuffer {
    /// Appends as much of a control message as fits.
    fn push(&mut self, (level, kind): (i32, i32), data: &[u8]) {
        let length = (HEADER + data.len()).min(self.room - self.bytes.len());
        self.is_truncated |= length < HEADER + data.len();
        if let Some(fitting) = length.checked_sub(HEADER) {
            self.bytes.extend(length.to_le_bytes());
            self.bytes.extend(u32s(&[level.cast_unsigned(), kind.cast_unsigned()]));
            self.bytes.extend(&data[..fitting]);
            self.bytes.resize(self.bytes.len().next_multiple_of(8).min(self.room), 0);
        }
    }
}

impl<W: World> Machine<W> {
    /// Where the control data of a `msghdr` is, and its length.
    fn control_of(&self, thread: usize, message: Ptr) -> Result<(Ptr, usize), Errno> {
        let both = self.load(thread, message.plus(CONTROL), 16)?;
        Ok((Ptr(u64_at(&both, 0)), u64_at(&both, 8).min(LONGEST) as usize))
    }

    /// The descriptors and the credentials that accompany a write to a pipe or a Unix socket. `to` is the receiving
    /// socket if the call names one, and `message` is the call's `msghdr`.
    pub(super) fn sent_parcel(
        &mut self,
        thread: usize,
        (object, to): (usize, Option<usize>),
        message: Option<Ptr>,
    ) -> Result<Parcel, Errno> {
        let mut parcel = match message {
            Some(message) => self.load_control(thread, message)?,
            None => Parcel::default(),
        };
        let own = self.unix(object)?;
        let (sender_asks, receiver) = (own.passes_credentials(), to.or(own.peer));
        if own.channel.has_messages() {
            self.bind_for_credentials(object);
        }
        let is_relayed = receiver.is_some_and(|receiver| self.files.relays.contains(receiver));
        if is_relayed && !parcel.objects.is_empty() {
            return Err(self.unsupported(thread, "passing a file descriptor to another container", libc::EOPNOTSUPP));
        }
        let receiver = receiver.and_then(|receiver| self.pipe(receiver));
        if sender_asks || is_relayed || receiver.is_some_and(|it| it.passes_credentials() || it.awaits_accept) {
            let own = self.credentials(thread);
            parcel.credentials.get_or_insert([self.process(thread).id, own.user.real, own.group.real]);
        }
        Ok(parcel)
    }

    fn load_control(&self, thread: usize, message: Ptr) -> Result<Parcel, Errno> {
        let (from, length) = self.control_of(thread, message)?;
        let (control, mut parcel) = (self.load(thread, from, length)?, Parcel::default());
        let mut rest = &control[..];
        while rest.len() >= HEADER {
            let length = u64_at(rest, 0) as usize;
            let data = rest.get(HEADER..length).ok_or(libc::EINVAL)?;
            match (u32_at(rest, 8).cast_signed(), u32_at(rest, 12).cast_signed()) {
                // The descriptors have left with the first part of a write that has blocked since.
                RIGHTS if self.threads[thread].written > 0 => {}
                RIGHTS if parcel.objects.len() + data.len() / 4 <= MOST_RIGHTS => {
                    for fd in data.chunks_exact(4) {
                        parcel.objects.push(self.object(thread, Fd(u32_at(fd, 0).cast_signed()))?);
                    }
                }
                CREDENTIALS if data.len() == size_of::<libc::ucred>() => {
                    let stated = [0, 4, 8].map(|at| u32_at(data, at));
                    self.check_stated_credentials(thread, stated)?;
                    parcel.credentials = Some(stated);
                }
                (libc::SOL_SOCKET, _) => return Err(libc::EINVAL),
                _ => {}
            }
            rest = rest.get(length.next_multiple_of(8)..).unwrap_or_default();
        }
        Ok(parcel)
    }

    /// Only a privileged thread may send other credentials than its own.
    fn check_stated_credentials(&self, thread: usize, [process, user, group]: [u32; 3]) -> Result<(), Errno> {
        let own = self.credentials(thread);
        if user == u32::MAX || group == u32::MAX {
            return Err(libc::EINVAL);
        }
        if !own.user.all().contains(&user) {
            own.require(Capability::Setuid)?;
        }
        if !own.group.all().contains(&group) {
            own.require(Capability::Setgid)?;
        }
        if process != self.process(thread).id {
            own.require(Capability::SysAdmin)?;
            if process != INIT {
                self.processes.by_id(process)?;
            }
        }
        Ok(())
    }

    /// Stores the control messages of a parcel and opens its descriptors, as far as the call has room. The other
    /// descriptors are closed. Returns the length of the control data, and whether that is truncated.
    pub(super) fn receive_control(
        &mut self,
        thread: usize,
        message: Option<Ptr>,
        closes_on_exec: bool,
        parcel: &Parcel,
    ) -> Result<(usize, bool), Errno> {
        if parcel.objects.is_empty() && parcel.control.is_empty() {
            return Ok((0, false));
        }
        let place = message.and_then(|message| self.control_of(thread, message).ok());
        let (to, room) = place.filter(|(to, _)| !to.is_null()).unwrap_or_default();
        let mut buffer = ControlBuffer { bytes: Vec::new(), room, is_truncated: false };
        for (name, data) in &parcel.control {
            buffer.push(*name, data);
        }
        let flags = if closes_on_exec { libc::O_CLOEXEC } else { 0 };
        let fitting = parcel.objects.iter().take((room - buffer.bytes.len()).saturating_sub(HEADER) / 4);
        let fds: Vec<u32> =
            fitting.filter_map(|&object| Some(self.open_passed(thread, object, flags).ok()? as u32)).collect();
        parcel.objects.iter().for_each(|&object| self.release(object));
        if !fds.is_empty() {
            buffer.push(RIGHTS, &u32s(&fds));
        }
        self.store(thread, to, &buffer.bytes)?;
        Ok((buffer.bytes.len(), buffer.is_truncated || fds.len() < parcel.objects.len()))
    }

    /// Gives a thread a descriptor of an object that another one has opened.
    fn open_passed(&mut self, thread: usize, object: usize, flags: i32) -> Result<u64, Errno> {
        let (real, access) = match &self.objects[object].kind {
            Kind::File(open) => {
                let access = if open.writes { libc::O_RDWR } else { libc::O_RDONLY };
                (self.real_path(open.file).map_err(|why| self.end_run(why))?, access)
            }
            Kind::Installed(path) => (self.root.host_path(path), libc::O_RDONLY),
            Kind::Zero => ("/dev/zero".to_owned(), libc::O_RDWR),
            _ => return self.share_object(thread, object, flags),
        };
        let fd = self.open_real(thread, &real, access | flags)?;
        self.set_descriptor(thread, Fd(fd as i32), object, flags != 0);
        Ok(fd)
    }
}
