//! Control messages: file descriptors that pass over Unix sockets (`SCM_RIGHTS`), and details about a sender.

use super::transfer::CONTROL;
use crate::abi::{Errno, Fd, Ptr, u32_at, u32s, u64_at};
use crate::machine::Machine;
use crate::object::{Kind, Parcel};
use crate::world::World;

/// The size of a `cmsghdr`.
const HEADER: usize = 16;
/// How much control data is read. Linux passes at most 253 descriptors.
const LONGEST: u64 = 4096;
/// The level and the type of a control message with descriptors.
const RIGHTS: [u32; 2] = [libc::SOL_SOCKET as u32, libc::SCM_RIGHTS as u32];

impl<W: World> Machine<W> {
    /// Where the control data of a `msghdr` is, and its length.
    fn control_of(&self, thread: usize, message: Ptr) -> Result<(Ptr, usize), Errno> {
        let both = self.load(thread, message.plus(CONTROL), 16)?;
        Ok((Ptr(u64_at(&both, 0)), u64_at(&both, 8).min(LONGEST) as usize))
    }

    /// The objects whose descriptors a message sends.
    pub(super) fn sent_rights(&self, thread: usize, message: Ptr) -> Result<Vec<usize>, Errno> {
        let (from, length) = self.control_of(thread, message)?;
        let (control, mut objects) = (self.load(thread, from, length)?, Vec::new());
        let mut rest = &control[..];
        while rest.len() >= HEADER {
            let length = u64_at(rest, 0) as usize;
            let data = rest.get(HEADER..length).ok_or(libc::EINVAL)?;
            if [u32_at(rest, 8), u32_at(rest, 12)] == RIGHTS {
                for fd in data.chunks_exact(4) {
                    objects.push(self.object(thread, Fd(u32_at(fd, 0).cast_signed()))?);
                }
            }
            rest = rest.get(length.next_multiple_of(8)..).unwrap_or_default();
        }
        Ok(objects)
    }

    /// Stores the control messages of a parcel without descriptors, as far as there is room. Returns their length, and
    /// whether they are truncated.
    pub(super) fn receive_control(&self, thread: usize, message: Ptr, parcel: &Parcel) -> Result<(usize, bool), Errno> {
        let ((to, room), mut bytes) = (self.control_of(thread, message)?, Vec::new());
        let mut is_truncated = false;
        for ((level, kind), data) in &parcel.control {
            let length = (HEADER + data.len()).min(room - bytes.len());
            is_truncated |= length < HEADER + data.len();
            if let Some(fitting) = length.checked_sub(HEADER) {
                bytes.extend(
                    [&length.to_le_bytes()[..], &u32s(&[*level as u32, *kind as u32]), &data[..fitting]].concat(),
                );
                bytes.resize(bytes.len().next_multiple_of(8).min(room), 0);
            }
        }
        self.store(thread, to, &bytes).and(Ok((bytes.len(), is_truncated)))
    }

    /// Gives a thread the descriptors that have come with a message, as far as its call has room, and closes the
    /// others. Returns the length of the control data, and whether that is truncated.
    pub(super) fn receive_rights(
        &mut self,
        thread: usize,
        message: Option<Ptr>,
        closes_on_exec: bool,
        parcel: &Parcel,
    ) -> Result<(usize, bool), Errno> {
        if parcel.objects.is_empty() {
            return Ok((0, false));
        }
        let (to, room) = message.and_then(|message| self.control_of(thread, message).ok()).unwrap_or_default();
        let flags = if closes_on_exec { libc::O_CLOEXEC } else { 0 };
        let fitting = parcel.objects.iter().take(room.saturating_sub(HEADER) / 4);
        let fds: Vec<u32> =
            fitting.filter_map(|&object| Some(self.open_passed(thread, object, flags).ok()? as u32)).collect();
        parcel.objects.iter().for_each(|&object| self.release(object));
        if fds.is_empty() {
            return Ok((0, true));
        }
        let length = HEADER + 4 * fds.len();
        self.store(thread, to, &[&length.to_le_bytes()[..], &u32s(&RIGHTS), &u32s(&fds)].concat())?;
        Ok((length.next_multiple_of(8).min(room), fds.len() < parcel.objects.len()))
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
