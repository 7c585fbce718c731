//! Extended attributes, in the namespace `user`, and the capabilities of programs.

use seedstorm_machine::files::{Change, FileKind};

use super::paths::{Node, Target};
use super::{CallResult, DONE, value};
use crate::abi::{Errno, Ptr, encode_path};
use crate::credentials::{Capability, FileCapabilities};
use crate::machine::Machine;
use crate::world::World;

/// Linux's limit for a value, and how many bytes all attributes of a file may have on ext4.
const LARGEST_VALUE: u64 = 65_536;
const ROOM: usize = 4_000;

impl<W: World> Machine<W> {
    fn load_attribute_name(&self, thread: usize, from: Ptr) -> Result<String, Errno> {
        Some(self.load_path(thread, from)?).filter(|name| (1..=255).contains(&name.len())).ok_or(libc::ERANGE)
    }

    fn attributes(&self, node: &Node) -> &[(String, Vec<u8>)] {
        if let Node::Disk(file) = *node { self.world.files().attributes(file) } else { &[] }
    }

    /// The capabilities that `setcap` has given a file.
    pub(super) fn file_capabilities(&self, node: &Node) -> Option<FileCapabilities> {
        let (_, value) = self.attributes(node).iter().find(|(name, _)| name == FileCapabilities::ATTRIBUTE)?;
        FileCapabilities::parse(value)
    }

    /// Returns the size of some data, and stores it unless the buffer has the size 0.
    fn store_sized(&self, thread: usize, (to, room): (Ptr, u64), data: &[u8]) -> CallResult {
        match room {
            0 => {}
            _ if room < data.len() as u64 => return Err(libc::ERANGE),
            _ => self.store(thread, to, data)?,
        }
        value(data.len() as u64)
    }

    pub(super) fn getxattr(&mut self, thread: usize, target: Target, name: Ptr, to: (Ptr, u64)) -> CallResult {
        let ((_, node), name) = (self.locate_target(thread, target)?, self.load_attribute_name(thread, name)?);
        let is_known = ["user.", "security.", "trusted.", "system."].iter().any(|space| name.starts_with(space));
        let found = self.attributes(&node).iter().find(|(known, _)| *known == name);
        self.store_sized(thread, to, &found.ok_or(if is_known { libc::ENODATA } else { libc::EOPNOTSUPP })?.1)
    }

    pub(super) fn listxattr(&mut self, thread: usize, target: Target, to: (Ptr, u64)) -> CallResult {
        let (_, node) = self.locate_target(thread, target)?;
        let names = self.attributes(&node).iter().flat_map(|(name, _)| [&encode_path(name)[..], &[0]].concat());
        self.store_sized(thread, to, &names.collect::<Vec<u8>>())
    }

    pub(super) fn setxattr(
        &mut self,
        thread: usize,
        target: Target,
        name: Ptr,
        (from, size): (Ptr, u64),
        flags: i32,
    ) -> CallResult {
        if size > LARGEST_VALUE {
            return Err(libc::E2BIG);
        }
        self.change_attribute(thread, target, name, Some(self.load(thread, from, size as usize)?), flags)
    }

    pub(super) fn removexattr(&mut self, thread: usize, target: Target, name: Ptr) -> CallResult {
        self.change_attribute(thread, target, name, None, libc::XATTR_REPLACE)
    }

    fn change_attribute(
        &mut self,
        thread: usize,
        target: Target,
        name: Ptr,
        value: Option<Vec<u8>>,
        flags: i32,
    ) -> CallResult {
        let ((found, node), name) = (self.locate_target(thread, target)?, self.load_attribute_name(thread, name)?);
        let (same, others): (Vec<_>, Vec<_>) = self.attributes(&node).iter().partition(|(known, _)| *known == name);
        let used: usize = others.iter().map(|(name, value)| name.len() + value.len()).sum();
        let is_capability = name == FileCapabilities::ATTRIBUTE;
        if is_capability {
            if value.as_ref().is_some_and(|value| FileCapabilities::parse(value).is_none()) {
                return Err(libc::EINVAL);
            }
            self.credentials(thread).require(Capability::Setfcap)?;
        }
        match flags {
            _ if !name.starts_with("user.") && !is_capability => return Err(libc::EOPNOTSUPP),
            libc::XATTR_CREATE if !same.is_empty() => return Err(libc::EEXIST),
            libc::XATTR_REPLACE if same.is_empty() => return Err(libc::ENODATA),
            0..=3 if used + name.len() + value.as_ref().map_or(0, Vec::len) > ROOM => return Err(libc::ENOSPC),
            0..=3 => self.check_access(thread, (&found, &node), libc::W_OK)?,
            _ => return Err(libc::EINVAL),
        }
        let file = self.copy_up(thread, (&found, &node))?;
        if !matches!(self.world.files().kind(file), Some(FileKind::File | FileKind::Folder)) {
            return Err(libc::EPERM);
        }
        self.change_disk(Change::SetAttribute { file, name, value, time: self.file_time() });
        DONE
    }
}
