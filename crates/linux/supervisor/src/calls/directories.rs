//! Lists directories.

use std::collections::BTreeMap;

use seedstorm_base::rng::content_hash;
use seedstorm_machine::files::{FileKind, inode_of_path, joined};

use super::paths::{DEVICES, Node, is_of_kernel};
use super::{CallResult, procfs, value};
use crate::abi::{Fd, Ptr, encode_path, u64s};
use crate::machine::Machine;
use crate::object::Kind;
use crate::root::Entry;
use crate::world::{Draw, World};

impl<W: World> Machine<W> {
    /// The names in a directory, from both layers and in sorted order, each with its type.
    pub(super) fn list(&self, thread: usize, path: &str) -> BTreeMap<String, u8> {
        let mut entries: BTreeMap<String, u8> = self.root.list(path).into_iter().collect();
        let mut generated = procfs::generated_names(path);
        generated.extend(self.process_names(thread, path));
        generated.extend(DEVICES.iter().filter(|_| path == "/dev").map(|(name, _)| (*name).to_owned()));
        generated.extend(self.terminal_names(path));
        for name in generated {
            let kind = match self.lower(thread, &joined(path, &name)) {
                Node::Lower(Entry::Directory { .. }) => libc::DT_DIR,
                Node::Lower(Entry::Symlink { .. }) | Node::Object(_) => libc::DT_LNK,
                Node::Device(_) => libc::DT_CHR,
                Node::Absent => continue,
                _ => libc::DT_REG,
            };
            entries.insert(name, kind);
        }
        entries.retain(|name, _| !self.is_whited_out(&joined(path, name)));
        let tree = self.world.files();
        for (name, file) in tree.entries(path) {
            let kind = match tree.kind(file) {
                Some(FileKind::Folder) => libc::DT_DIR,
                Some(FileKind::Symlink(_)) => libc::DT_LNK,
                Some(FileKind::Socket) => libc::DT_SOCK,
                Some(FileKind::Fifo) => libc::DT_FIFO,
                Some(FileKind::File) | None => libc::DT_REG,
            };
            entries.insert(name.to_owned(), kind);
        }
        entries
    }

    /// The entries as `getdents` returns them. A real file system orders them by a hash, which programs must not rely
    /// on. Installed directories stay sorted, so that all nodes load the same code.
    fn ordered_entries(&mut self, thread: usize, path: &str) -> Vec<(String, u8)> {
        let mut entries: Vec<(String, u8)> = self.list(thread, path).into_iter().collect();
        self.root.used.extend(self.root.entry(path).map(|_| format!("{path}/")));
        if is_of_kernel(path) {
            entries.sort_by_key(|(name, _)| name.parse::<u64>().ok());
        } else if entries.len() > 1 && (!self.root.contains(path) || self.root.container.is_volume(path)) {
            let order = *self.files.order.get_or_insert_with(|| self.world.draw(Draw::DirectoryOrder));
            entries.sort_by_cached_key(|(name, _)| content_hash(&(order, name)));
        }
        [".", ".."].map(|name| (name.to_owned(), libc::DT_DIR)).into_iter().chain(entries).collect()
    }

    pub(super) fn getdents(&mut self, thread: usize, fd: Fd, to: Ptr, room: u32) -> CallResult {
        /// The length of a `linux_dirent64` without its name.
        const HEADER: usize = 19;
        let object = self.object(thread, fd)?;
        let Kind::Directory(open) = &self.objects[object].kind else { return Err(libc::ENOTDIR) };
        // It is listed again after `rewinddir`.
        let listed = (open.next == 0 || open.entries.is_empty()).then(|| open.path.clone());
        let listed = listed.map(|path| self.ordered_entries(thread, &path));
        let Kind::Directory(open) = &mut self.objects[object].kind else { return Err(libc::ENOTDIR) };
        listed.into_iter().for_each(|entries| open.entries = entries);
        let mut bytes: Vec<u8> = Vec::new();
        while let Some((name, kind)) = open.entries.get(open.next) {
            let (path, name) = (joined(&open.path, name), encode_path(name));
            let length = (HEADER + name.len() + 1).next_multiple_of(8);
            let end = bytes.len() + length;
            if end > room as usize {
                break;
            }
            open.next += 1;
            let inode =
                self.world.files().at(&path).map_or_else(|| inode_of_path(&path), |file| self.world.inode(file));
            bytes.extend(u64s(&[inode, open.next as u64]));
            bytes.extend((length as u16).to_le_bytes());
            bytes.push(*kind);
            bytes.extend(name.iter());
            bytes.resize(end, 0);
        }
        if bytes.is_empty() && open.next < open.entries.len() {
            return Err(libc::EINVAL);
        }
        self.store(thread, to, &bytes).and(value(bytes.len() as u64))
    }
}
