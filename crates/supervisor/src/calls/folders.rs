//! What is in a folder.

use std::collections::BTreeMap;
use std::fs;

use seedstorm_machine::files::{FileKind, inode_of};

use super::paths::DESCRIPTORS;
use super::{Answer, failure};
use crate::machine::Machine;
use crate::object::{Kind, OpenFolder};
use crate::world::World;

/// The inode of entries that are not on the disk. Programs skip those with 0.
const SOME_INODE: u64 = 7;

impl<W: World> Machine<W> {
    /// A folder as it is now, in the order of names: real ones have none that repeats.
    pub(super) fn folder(&self, thread: usize, path: &str) -> OpenFolder {
        let mut entries = BTreeMap::from([(".".to_owned(), libc::DT_DIR), ("..".to_owned(), libc::DT_DIR)]);
        if path == DESCRIPTORS {
            let table = &self.tables[self.processes[self.threads[thread].process].files];
            entries.extend(table.keys().map(|fd| (fd.to_string(), libc::DT_LNK)));
            return OpenFolder { path: path.to_owned(), entries: entries.into_iter().collect(), next: 0 };
        }
        if self.installed.has(path) {
            for entry in fs::read_dir(path).into_iter().flatten().flatten() {
                let kind = match entry.file_type() {
                    Ok(kind) if kind.is_dir() => libc::DT_DIR,
                    Ok(kind) if kind.is_symlink() => libc::DT_LNK,
                    _ => libc::DT_REG,
                };
                entries.insert(entry.file_name().to_string_lossy().into_owned(), kind);
            }
        }
        for (name, is_folder) in self.installed.entries(path) {
            entries.entry(name.to_owned()).or_insert(if is_folder { libc::DT_DIR } else { libc::DT_REG });
        }
        let tree = self.world.files();
        for (name, file) in tree.entries(path) {
            let kind = match tree.kind(file) {
                Some(FileKind::Folder) => libc::DT_DIR,
                Some(FileKind::Symlink(_)) => libc::DT_LNK,
                Some(FileKind::Socket) => libc::DT_SOCK,
                _ => libc::DT_REG,
            };
            entries.insert(name.to_owned(), kind);
        }
        OpenFolder { path: path.to_owned(), entries: entries.into_iter().collect(), next: 0 }
    }

    /// Stores as many entries as there is room for.
    pub(super) fn read_folder(&mut self, thread: usize, object: usize, to: u64, room: u64) -> Answer {
        // The length of an entry without its name.
        const HEAD: usize = 19;
        let Kind::Folder(open) = &mut self.objects[object].kind else { return failure(libc::ENOTDIR) };
        if open.next == 0 {
            // It is read anew after `rewinddir`.
            let path = open.path.clone();
            let new = self.folder(thread, &path);
            self.objects[object].kind = Kind::Folder(new);
        }
        let Kind::Folder(open) = &mut self.objects[object].kind else { return failure(libc::ENOTDIR) };
        let mut bytes: Vec<u8> = Vec::new();
        while let Some((name, kind)) = open.entries.get(open.next) {
            let length = (HEAD + name.len() + 1).next_multiple_of(8);
            if bytes.len() + length > room as usize {
                break;
            }
            open.next += 1;
            let end = bytes.len() + length;
            let file = self.world.files().at(&format!("{}/{name}", open.path.trim_end_matches('/')));
            bytes.extend(file.map_or(SOME_INODE, inode_of).to_le_bytes());
            bytes.extend((open.next as u64).to_le_bytes());
            bytes.extend((length as u16).to_le_bytes());
            bytes.push(*kind);
            bytes.extend(name.as_bytes());
            bytes.resize(end, 0);
        }
        if bytes.is_empty() && open.next < open.entries.len() {
            return failure(libc::EINVAL);
        }
        self.store(thread, to, &bytes);
        Answer::Return(bytes.len() as i64)
    }
}
