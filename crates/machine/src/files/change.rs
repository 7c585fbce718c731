//! What can happen to files. Each change carries its time, so the times of a file need no records of their own, and
//! survive a power failure together with what they tell about.

use std::fmt::{self, Debug};
use std::rc::Rc;

use super::inode::{FileId, FileKind, FileTime};

/// One change.
#[derive(Clone, PartialEq, Eq, Hash)]
pub enum Change {
    /// Creates a file, a folder or a symbolic link.
    Create {
        /// Its name, from the root.
        path: String,
        /// Its number, which is new.
        file: FileId,
        /// What it is.
        kind: FileKind,
        /// Its permissions.
        mode: u32,
        /// When it happens.
        time: FileTime,
    },
    /// Gives a file another name.
    Link {
        /// The name, from the root.
        path: String,
        /// The file.
        file: FileId,
        /// When it happens.
        time: FileTime,
    },
    /// Removes a name. If it is that of a folder, the folder is empty.
    Remove {
        /// The name, from the root.
        path: String,
        /// When it happens.
        time: FileTime,
    },
    /// Renames a file or a folder with all that is in it. What had the new name loses it.
    Rename {
        /// The old name, from the root.
        from: String,
        /// The new name.
        to: String,
        /// When it happens.
        time: FileTime,
    },
    /// Sets permissions.
    SetMode {
        /// The file.
        file: FileId,
        /// The permissions, as for `chmod`.
        mode: u32,
        /// When it happens.
        time: FileTime,
    },
    /// Sets those times that are given.
    SetTimes {
        /// The file.
        file: FileId,
        /// When it counts as read.
        accessed: Option<FileTime>,
        /// When it counts as written.
        modified: Option<FileTime>,
        /// When it happens.
        time: FileTime,
    },
    /// Writes data, which may extend the file.
    Write {
        /// The file.
        file: FileId,
        /// Where the data begins.
        at: u64,
        /// The data.
        data: Rc<[u8]>,
        /// When it happens.
        time: FileTime,
    },
    /// Cuts the file off, or extends it with zeros.
    SetLength {
        /// The file.
        file: FileId,
        /// The number of bytes.
        length: u64,
        /// When it happens.
        time: FileTime,
    },
    /// Makes all earlier changes to this file or folder durable, with its name.
    Sync {
        /// The file; `None` stands for all names.
        file: Option<FileId>,
    },
    /// Makes all earlier changes durable.
    SyncAll,
    /// Sets the owner.
    SetOwner {
        /// The file.
        file: FileId,
        /// The user and the group.
        owner: [u32; 2],
        /// When it happens.
        time: FileTime,
    },
    /// Sets or removes an extended attribute.
    SetAttribute {
        /// The file.
        file: FileId,
        /// The name of the attribute.
        name: String,
        /// Its value; `None` removes it.
        value: Option<Vec<u8>>,
        /// When it happens.
        time: FileTime,
    },
}

impl Debug for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Create { path, file, kind: FileKind::File, .. } => write!(f, "create {path} as file {file}"),
            Self::Create { path, kind: FileKind::Folder, .. } => write!(f, "create folder {path}"),
            Self::Create { path, kind: FileKind::Symlink(to), .. } => write!(f, "create {path} as a link to {to}"),
            Self::Create { path, kind: FileKind::Socket, .. } => write!(f, "create socket {path}"),
            Self::Create { path, kind: FileKind::Fifo, .. } => write!(f, "create named pipe {path}"),
            Self::SetOwner { file, owner: [user, group], .. } => {
                write!(f, "set the owner of file {file} to {user}:{group}")
            }
            Self::SetAttribute { file, name, .. } => write!(f, "change the attribute {name} of file {file}"),
            Self::Link { path, file, .. } => write!(f, "give file {file} the name {path}"),
            Self::Remove { path, .. } => write!(f, "remove {path}"),
            Self::Rename { from, to, .. } => write!(f, "rename {from} to {to}"),
            Self::SetMode { file, mode, .. } => write!(f, "set the mode of file {file} to {mode:o}"),
            Self::SetTimes { file, .. } => write!(f, "set the times of file {file}"),
            Self::Write { file, at, data, .. } => {
                write!(f, "write file {file} at {at}: {:?}", String::from_utf8_lossy(data))
            }
            Self::SetLength { file, length, .. } => write!(f, "set the length of file {file} to {length}"),
            Self::Sync { file: Some(file) } => write!(f, "sync file {file}"),
            Self::Sync { file: None } => write!(f, "sync names"),
            Self::SyncAll => write!(f, "sync everything"),
        }
    }
}
