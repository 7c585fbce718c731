//! The disk of a node. The operating system keeps changes in memory until they are synced, so a power failure loses a
//! part of them: of each file some of the last changes to its data, and some of the last changes to names.
//!
//! Changes to names and permissions become durable in their order, as in the journal of ext4. A sync covers those up to
//! the last one that has given the file a name or its permissions, or, for a folder, that has changed a name in it.

mod calls;
mod change;
mod data;
mod inode;
mod resolve;
mod tree;

use std::collections::BTreeMap;
use std::fmt::{self, Debug};

use seedstorm_model::process::Durable;

pub use change::Change;
pub use data::{DISK, Data, LARGEST};
pub use inode::{
    BLOCK, FileId, FileKind, FileTime, INSTALLED_AT, OWNER, Status, Times, UMASK, User, inode_of, timespec,
};
pub use resolve::{Found, Last, Mounted};
pub use tree::{Tree, folder_of, is_in, renamed};

/// The files of a node.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct Files {
    durable: Tree,
    /// Changes that only the operating system knows of.
    cached: Vec<Change>,
    /// What programs see.
    pub seen: Tree,
}

/// The folder whose files are only in memory, whatever is synced.
pub const IN_MEMORY: &str = "/dev/shm";

/// Number of bytes that a disk writes at once.
const SECTOR: u64 = 512;

/// Number of bytes at the end of a file that are shown.
const SHOWN_BYTES: usize = 400;

impl Debug for Files {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut files = f.debug_map();
        for (path, file) in &self.seen.names {
            if let Some(FileKind::Symlink(target)) = self.seen.kind(*file) {
                files.entry(&format_args!("{path}"), &format_args!("a link to {target}"));
            }
            let Some(data) = self.seen.data.get(file) else { continue };
            let written = data.written();
            let end = String::from_utf8_lossy(&written[written.len().saturating_sub(SHOWN_BYTES)..]);
            let dots = if written.len() > SHOWN_BYTES { "…" } else { "" };
            files.entry(&format_args!("{path}"), &format_args!("{} bytes: {dots}{end:?}", data.len()));
        }
        files.entry(&format_args!("not synced"), &self.cached).finish()
    }
}

impl Files {
    /// Whether this change has given a file a name or its permissions, or has changed a name in this folder.
    fn is_about(&self, change: &Change, file: FileId) -> bool {
        let holds = |path: &str| self.seen.at(folder_of(path)) == Some(file);
        match change {
            Change::Create { path, file: it, .. } | Change::Link { path, file: it, .. } => *it == file || holds(path),
            Change::SetMode { file: it, .. }
            | Change::SetOwner { file: it, .. }
            | Change::SetAttribute { file: it, .. } => *it == file,
            Change::SetTimes { file: it, .. } => *it == file && self.seen.is_folder(file),
            Change::Remove { path, .. } => holds(path),
            Change::Rename { from, to, .. } => {
                holds(from) || holds(to) || self.seen.names_of(file).any(|path| is_in(path, to))
            }
            Change::Write { .. } | Change::SetLength { .. } | Change::Sync { .. } | Change::SyncAll => false,
        }
    }
}

/// The file with whose data a change reaches the disk; `None` if it does so with names.
fn data_of(change: &Change, tree: &Tree) -> Option<FileId> {
    match *change {
        Change::Write { file, .. } | Change::SetLength { file, .. } => Some(file),
        // Otherwise an earlier write could reach the disk later, and bring its own time.
        Change::SetTimes { file, .. } if tree.data.contains_key(&file) => Some(file),
        _ => None,
    }
}

impl Durable for Files {
    type Write = Change;

    fn apply(&mut self, change: Change) {
        self.seen.apply(&change);
        let file = match change {
            Change::Sync { file } => file,
            Change::SyncAll => return self.cached.drain(..).for_each(|change| self.durable.apply(&change)),
            _ => return self.cached.push(change),
        };
        let names = match file {
            Some(file) => self.cached.iter().rposition(|change| self.is_about(change, file)).map_or(0, |last| last + 1),
            None => self.cached.len(),
        };
        let (durable, mut place) = (&mut self.durable, 0);
        self.cached.retain(|change| {
            place += 1;
            let is_synced = data_of(change, &self.seen).map_or(place <= names, |changed| Some(changed) == file);
            if is_synced {
                durable.apply(change);
            }
            !is_synced
        });
    }

    fn flushes(change: &Change) -> bool {
        matches!(change, Change::Sync { .. } | Change::SyncAll)
    }

    fn lose_cache(&mut self, by_file: bool, keep: &mut dyn FnMut(u64) -> u64) {
        let cached = std::mem::take(&mut self.cached);
        let group_of = |change: &Change| data_of(change, &self.seen).filter(|_| by_file);
        let mut left: BTreeMap<Option<FileId>, u64> = BTreeMap::new();
        for change in &cached {
            *left.entry(group_of(change)).or_default() += 1;
        }
        left.values_mut().for_each(|count| *count = keep(*count));
        for change in cached {
            let group = group_of(&change);
            let Some(count) = left.get_mut(&group) else { continue };
            if *count > 0 {
                *count -= 1;
                self.durable.apply(&change);
                continue;
            }
            left.remove(&group);
            if let Change::Write { file, at, data, time } = change {
                // The first write that is lost may be lost in part, but a disk writes whole sectors.
                let kept = keep(data.len() as u64);
                let is_whole = kept == data.len() as u64;
                let end = if is_whole { at + kept } else { (at + kept) / SECTOR * SECTOR };
                let length = end.saturating_sub(at) as usize;
                // One that leaves no trace leaves no time either.
                if length > 0 || at > self.durable.length(file) {
                    self.durable.apply(&Change::Write { file, at, data: data[..length].into(), time });
                }
            }
        }
        self.durable.names.retain(|path, _| path == IN_MEMORY || !is_in(path, IN_MEMORY));
        self.durable.drop_nameless();
        self.seen = self.durable.clone();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn create(path: &str, file: FileId) -> Change {
        Change::Create { path: path.to_owned(), file, kind: FileKind::File, mode: 0o644, time: 1 }
    }

    /// What is left of these changes after a power failure that takes all that it can.
    fn left_of(changes: impl IntoIterator<Item = Change>) -> Tree {
        let mut files = Files::default();
        changes.into_iter().for_each(|change| files.apply(change));
        files.lose_cache(false, &mut |_| 0);
        files.seen
    }

    /// The names in it, without the root.
    fn after_power_failure(changes: impl IntoIterator<Item = Change>) -> Vec<String> {
        left_of(changes).names.into_keys().skip(1).collect()
    }

    #[test]
    fn links_and_permissions_last_once_they_are_synced() {
        let kind = FileKind::Symlink("log".to_owned());
        let changes = [
            create("/log", 1),
            Change::Sync { file: None },
            Change::Link { path: "/hard".to_owned(), file: 1, time: 2 },
            Change::SetMode { file: 1, mode: 0o400, time: 3 },
            Change::Create { path: "/soft".to_owned(), file: 2, kind, mode: 0o777, time: 4 },
        ];
        let left = |sync: Option<Change>| {
            let tree = left_of(changes.iter().cloned().chain(sync));
            let status = tree.status(1).unwrap();
            (status.links, status.mode & 0o777, status.times.changed, tree.at("/soft"))
        };
        assert_eq!(left(None), (1, 0o644, 1, None));
        assert_eq!(left(Some(Change::Sync { file: Some(1) })), (2, 0o400, 3, None));
        assert_eq!(left(Some(Change::Sync { file: None })), (2, 0o400, 3, Some(2)));
    }

    #[test]
    fn a_sync_of_everything_keeps_names_and_data() {
        let changes = [create("/log", 1), Change::Write { file: 1, at: 0, data: [7].into(), time: 2 }];
        let length = |sync| left_of(changes.iter().cloned().chain([sync])).length(1);
        assert_eq!([length(Change::Sync { file: None }), length(Change::SyncAll)], [0, 1]);
    }

    #[test]
    fn shared_memory_does_not_outlast_a_power_failure() {
        assert_eq!(after_power_failure([create("/dev/shm/a", 1), create("/b", 2), Change::SyncAll]), ["/b"]);
    }

    #[test]
    fn times_last_with_the_data() {
        let write = |time| Change::Write { file: 1, at: 0, data: [7].into(), time };
        let set = Change::SetTimes { file: 1, accessed: None, modified: Some(-5), time: 3 };
        let sync = |file| Change::Sync { file };
        let modified = |tree: Tree| tree.status(1).unwrap().times.modified;
        assert_eq!(modified(left_of([create("/log", 1), write(2), sync(Some(1)), write(3)])), 2);
        assert_eq!(modified(left_of([create("/log", 1), write(2), set, sync(None), sync(Some(1))])), -5);
    }

    #[test]
    fn a_lost_write_survives_in_whole_sectors() {
        let kept = |at: u64, kept: u64| {
            let mut files = Files::default();
            files.apply(create("/log", 1));
            files.apply(Change::Sync { file: Some(1) });
            files.apply(Change::Write { file: 1, at, data: [7; 1_000].into(), time: 2 });
            let mut answers = [0, kept].into_iter();
            files.lose_cache(false, &mut |_| answers.next().expect("two questions"));
            files.seen.data[&1].written().iter().filter(|&&byte| byte == 7).count()
        };
        assert_eq!([kept(0, 511), kept(0, 999), kept(0, 1_000)], [0, 512, 1_000]);
        assert_eq!([kept(500, 11), kept(500, 12), kept(500, 600)], [0, 12, 524]);
    }

    #[test]
    fn a_sync_of_the_wrong_folder_covers_nothing() {
        let folder = |path: &str, file| Change::Create {
            path: path.to_owned(),
            file,
            kind: FileKind::Folder,
            mode: 0o755,
            time: 1,
        };
        let sync = |file| Change::Sync { file: Some(file) };
        let left = |synced| {
            after_power_failure([folder("/a", 1), folder("/b", 2), sync(0), create("/a/log", 3), sync(synced)])
        };
        assert_eq!([left(0), left(2)], [["/a", "/b"]; 2]);
        assert_eq!(left(1), ["/a", "/a/log", "/b"]);
    }

    #[test]
    fn a_sync_of_a_file_covers_its_own_name_only() {
        let rename = Change::Rename { from: "/new".to_owned(), to: "/old".to_owned(), time: 2 };
        let sync = |file| Change::Sync { file };
        let begun = || [create("/log", 1), sync(None), create("/old", 2), create("/new", 3), sync(Some(3))];
        assert_eq!(after_power_failure(begun()), ["/log", "/new", "/old"]);
        // The log was not renamed.
        let other = begun().into_iter().chain([rename.clone(), sync(Some(1))]);
        assert_eq!(after_power_failure(other), ["/log", "/new", "/old"]);
        for own in [Some(3), None] {
            assert_eq!(after_power_failure(begun().into_iter().chain([rename.clone(), sync(own)])), ["/log", "/old"]);
        }
    }
}
