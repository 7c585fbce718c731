//! Folders: creating, reading and removing them.

use std::ffi::OsString;
use std::fs::FileType;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::task::{Context, Poll};

use libc::c_int;
use seedstorm::process::site::Call;
use seedstorm_machine::files::{Found, Last, UMASK};

use super::disk::{self, Disk, at_site};
use super::metadata::{Metadata, type_of};
use super::{metadata, symlink_metadata};

/// As [`tokio::fs::DirBuilder`].
#[derive(Debug, Default)]
pub struct DirBuilder {
    recursive: bool,
    mode: Option<u32>,
}

impl DirBuilder {
    /// Creates one folder, with all permissions that the umask leaves.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Whether the folders around it are created too, and it may exist already.
    pub fn recursive(&mut self, recursive: bool) -> &mut Self {
        self.recursive = recursive;
        self
    }

    /// The permissions of new folders.
    pub fn mode(&mut self, mode: u32) -> &mut Self {
        self.mode = Some(mode);
        self
    }

    /// Creates a folder.
    ///
    /// # Errors
    /// As for [`create_dir`] or [`create_dir_all`].
    pub async fn create(&self, path: impl AsRef<Path>) -> io::Result<()> {
        let (path, mode) = (path.as_ref(), self.mode.unwrap_or(0o777));
        if !self.recursive {
            return create_one(path, mode).await;
        }
        if !disk::is_simulated() {
            return tokio::fs::DirBuilder::new().recursive(true).mode(mode).create(path).await;
        }
        let folders: Vec<&Path> = path.ancestors().filter(|folder| folder.file_name().is_some()).collect();
        for folder in folders.into_iter().rev() {
            match create_one(folder, mode).await {
                // Of a file on the way, the next step tells.
                Err(error)
                    if error.kind() == ErrorKind::AlreadyExists
                        && metadata(folder).await.is_ok_and(|it| it.is_dir() || folder != path) => {}
                other => other?,
            }
        }
        Ok(())
    }
}

async fn create_one(path: &Path, mode: u32) -> io::Result<()> {
    let act =
        |disk: Disk<'_>| disk.change(|tree, now| tree.make_folder(&disk.find(path, Last::Name)?, mode & !UMASK, now));
    match at_site((Call::Mkdir, path), act).await {
        Some(done) => done,
        None => tokio::fs::DirBuilder::new().mode(mode).create(path).await,
    }
}

/// As [`tokio::fs::create_dir`].
///
/// # Errors
/// It exists, or the folder around it does not.
pub async fn create_dir(path: impl AsRef<Path>) -> io::Result<()> {
    DirBuilder::new().create(path).await
}

/// As [`tokio::fs::create_dir_all`].
///
/// # Errors
/// A file has the name of one of these folders.
pub async fn create_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    DirBuilder::new().recursive(true).create(path).await
}

/// As [`tokio::fs::remove_dir`].
///
/// # Errors
/// There is no such folder, or it is not empty.
pub async fn remove_dir(path: impl AsRef<Path>) -> io::Result<()> {
    let path = path.as_ref();
    let act = |disk: Disk<'_>| disk.change(|tree, now| tree.remove(&disk.find(path, Last::Name)?, true, now));
    match at_site((Call::Unlink, path), act).await {
        Some(done) => done,
        None => tokio::fs::remove_dir(path).await,
    }
}

/// As [`tokio::fs::remove_dir_all`]. It follows no symbolic link.
///
/// # Errors
/// There is no such folder.
pub async fn remove_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    let path = path.as_ref();
    let act = |disk: Disk<'_>| {
        let found = disk.find(path, Last::Link)?;
        let is_link = disk.tree().read_link(&found).is_ok();
        if !is_link {
            empty(disk, &found)?;
        }
        disk.change(|tree, now| tree.remove(&found, !is_link, now))
    };
    match at_site((Call::Unlink, path), act).await {
        Some(done) => done,
        None => tokio::fs::remove_dir_all(path).await,
    }
}

/// Removes all that is in a folder.
fn empty(disk: Disk<'_>, folder: &Found) -> Result<(), c_int> {
    for entry in entries(disk, folder, folder.path.as_ref())? {
        let found = disk.find(&entry.path(), Last::Name)?;
        let is_folder = disk.tree().is_folder(found.existing()?);
        if is_folder {
            empty(disk, &found)?;
        }
        disk.change(|tree, now| tree.remove(&found, is_folder, now))?;
    }
    Ok(())
}

/// What is in a folder that the program calls `path`.
fn entries(disk: Disk<'_>, folder: &Found, path: &Path) -> Result<Vec<DirEntry>, c_int> {
    let tree = disk.tree();
    tree.open(folder, libc::O_RDONLY | libc::O_DIRECTORY, 0, disk.now())?;
    let entry = |(name, file)| {
        let status = tree.status(file)?;
        Ok(DirEntry { path: path.join(name), inode: status.inode, file_type: type_of(status.mode) })
    };
    tree.entries(&folder.path).map(entry).collect()
}

/// As [`tokio::fs::read_dir`], in order of the names.
///
/// # Errors
/// There is no such folder.
pub async fn read_dir(path: impl AsRef<Path>) -> io::Result<ReadDir> {
    let folder = path.as_ref().to_owned();
    let listed = disk::with(|disk| entries(disk, &disk.find(&folder, Last::Target)?, &folder));
    let entries: Vec<DirEntry> = match listed {
        Some(listed) => listed?,
        None => {
            let (mut real, mut entries) = (tokio::fs::read_dir(&folder).await?, Vec::new());
            while let Some(entry) = real.next_entry().await? {
                entries.push(DirEntry { path: entry.path(), inode: entry.ino(), file_type: entry.file_type().await? });
            }
            entries
        }
    };
    Ok(ReadDir(entries.into_iter()))
}

/// As [`tokio::fs::ReadDir`].
#[derive(Debug)]
pub struct ReadDir(std::vec::IntoIter<DirEntry>);

impl ReadDir {
    /// The next entry; `None` at the end.
    ///
    /// # Errors
    /// None: the folder was read when it was opened.
    pub async fn next_entry(&mut self) -> io::Result<Option<DirEntry>> {
        Ok(self.0.next())
    }

    /// The same for those who poll. It is always ready.
    pub fn poll_next_entry(&mut self, _: &mut Context<'_>) -> Poll<io::Result<Option<DirEntry>>> {
        Poll::Ready(Ok(self.0.next()))
    }
}

/// As [`tokio::fs::DirEntry`].
#[derive(Debug)]
pub struct DirEntry {
    path: PathBuf,
    inode: u64,
    file_type: FileType,
}

impl DirEntry {
    /// Its path.
    #[must_use]
    pub fn path(&self) -> PathBuf {
        self.path.clone()
    }

    /// Its name.
    #[must_use]
    pub fn file_name(&self) -> OsString {
        self.path.file_name().unwrap_or_default().to_owned()
    }

    /// What is known about it; of a symbolic link, not about its target.
    ///
    /// # Errors
    /// It was removed.
    pub async fn metadata(&self) -> io::Result<Metadata> {
        symlink_metadata(&self.path).await
    }

    /// Whether it is a file, a folder or a symbolic link.
    ///
    /// # Errors
    /// None: it was read with the folder.
    pub async fn file_type(&self) -> io::Result<FileType> {
        Ok(self.file_type)
    }

    /// The number of its inode.
    #[must_use]
    pub fn ino(&self) -> u64 {
        self.inode
    }
}
