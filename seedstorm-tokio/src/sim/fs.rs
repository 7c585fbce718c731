//! `tokio::fs`, on the disk of a node. Outside of a simulation it is tokio's own.
//!
//! What was not synced may be lost when the machine loses power, the last write also in part; when only the process
//! crashes, it survives. Relative names begin at `/`, the only folder that exists at first.
//!
//! All files belong to the service's user, who is not root: the owner's permissions count. The umask is 022. Times are
//! those of the node's wall clock, and reading moves none. Errors have Linux's numbers. A simulated file has no
//! descriptor, so `File::into_std` and `AsRawFd` are missing.

mod disk;
mod file;
mod folders;
mod metadata;
mod options;
mod writes;

use std::fs::Permissions;
use std::io::{self, ErrorKind};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use seedstorm::process::site::Call;
use seedstorm_machine::files::{Change, Data, Last, WHOLE_FILE};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use disk::{Disk, at_site, on_node};
pub use file::File;
pub use folders::{DirBuilder, DirEntry, ReadDir, create_dir, create_dir_all, read_dir, remove_dir, remove_dir_all};
pub use metadata::{FileTimes, Metadata};
pub use options::OpenOptions;
pub(crate) use writes::{Writes, end_all as end_writes};

/// As [`tokio::fs::read`].
///
/// # Errors
/// There is no such file.
pub async fn read(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    let path = path.as_ref();
    let act = |disk: Disk<'_>| {
        let (file, _) = disk.tree().open(&disk.find(path, Last::Target)?, libc::O_RDONLY, 0, disk.now())?;
        disk.0.faults.borrow().check_descriptor()?;
        disk.check_readable(file, WHOLE_FILE)?;
        disk.tree().data.get(&file).map(Data::to_vec).ok_or(libc::EISDIR)
    };
    match at_site((Call::Read, path), act).await {
        Some(done) => done,
        None => tokio::fs::read(path).await,
    }
}

/// As [`tokio::fs::read_to_string`].
///
/// # Errors
/// There is no such file, or it is not text.
pub async fn read_to_string(path: impl AsRef<Path>) -> io::Result<String> {
    String::from_utf8(read(path).await?).map_err(|error| io::Error::new(ErrorKind::InvalidData, error))
}

/// As [`tokio::fs::write`]. Nothing is synced.
///
/// # Errors
/// The folder does not exist.
pub async fn write(path: impl AsRef<Path>, contents: impl AsRef<[u8]>) -> io::Result<()> {
    let mut file = File::create(path).await?;
    file.write_all(contents.as_ref()).await?;
    file.flush().await
}

/// As [`tokio::fs::metadata`].
///
/// # Errors
/// There is no such file or folder.
pub async fn metadata(path: impl AsRef<Path>) -> io::Result<Metadata> {
    let path = path.as_ref();
    let act = |disk: Disk<'_>| Metadata::of(disk, disk.find(path, Last::Target)?.existing()?);
    match on_node(act).await {
        Some(done) => done,
        None => tokio::fs::metadata(path).await.map(Metadata::from),
    }
}

/// As [`tokio::fs::symlink_metadata`].
///
/// # Errors
/// There is no such file or folder.
pub async fn symlink_metadata(path: impl AsRef<Path>) -> io::Result<Metadata> {
    let path = path.as_ref();
    let act = |disk: Disk<'_>| Metadata::of(disk, disk.find(path, Last::Link)?.existing()?);
    match on_node(act).await {
        Some(done) => done,
        None => tokio::fs::symlink_metadata(path).await.map(Metadata::from),
    }
}

/// As [`tokio::fs::set_permissions`].
///
/// # Errors
/// There is no such file or folder.
pub async fn set_permissions(path: impl AsRef<Path>, permissions: Permissions) -> io::Result<()> {
    let path = path.as_ref();
    let act = |disk: Disk<'_>| {
        let file = disk.find(path, Last::Target)?.existing()?;
        disk.change(|_, time| Ok(Change::SetMode { file, mode: permissions.mode(), time }))
    };
    match on_node(act).await {
        Some(done) => done,
        None => tokio::fs::set_permissions(path, permissions).await,
    }
}

/// As [`tokio::fs::canonicalize`].
///
/// # Errors
/// There is no such file or folder.
pub async fn canonicalize(path: impl AsRef<Path>) -> io::Result<PathBuf> {
    let path = path.as_ref();
    let act = |disk: Disk<'_>| {
        let found = disk.find(path, Last::Target)?;
        found.existing().map(|_| found.path.into())
    };
    match on_node(act).await {
        Some(done) => done,
        None => tokio::fs::canonicalize(path).await,
    }
}

/// As [`tokio::fs::try_exists`].
///
/// # Errors
/// It cannot be found out.
pub async fn try_exists(path: impl AsRef<Path>) -> io::Result<bool> {
    match metadata(path).await {
        Ok(_) => Ok(true),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error),
    }
}

/// As [`tokio::fs::hard_link`].
///
/// # Errors
/// There is no such file, or the new name is taken.
pub async fn hard_link(original: impl AsRef<Path>, link: impl AsRef<Path>) -> io::Result<()> {
    let original = original.as_ref();
    let link = link.as_ref();
    let act = |disk: Disk<'_>| {
        disk.change(|tree, now| tree.link(&disk.find(original, Last::Link)?, &disk.find(link, Last::Name)?, now))
    };
    match at_site((Call::Link, original), act).await {
        Some(done) => done,
        None => tokio::fs::hard_link(original, link).await,
    }
}

/// As [`tokio::fs::symlink`].
///
/// # Errors
/// The name is taken, or its folder does not exist.
pub async fn symlink(original: impl AsRef<Path>, link: impl AsRef<Path>) -> io::Result<()> {
    let original = original.as_ref();
    let link = link.as_ref();
    let act = |disk: Disk<'_>| {
        disk.change(|tree, now| tree.symlink(&original.to_string_lossy(), &disk.find(link, Last::Name)?, now))
    };
    match at_site((Call::Link, link), act).await {
        Some(done) => done,
        None => tokio::fs::symlink(original, link).await,
    }
}

/// As [`tokio::fs::read_link`].
///
/// # Errors
/// There is no such symbolic link.
pub async fn read_link(path: impl AsRef<Path>) -> io::Result<PathBuf> {
    let path = path.as_ref();
    let act = |disk: Disk<'_>| disk.tree().read_link(&disk.find(path, Last::Link)?).map(PathBuf::from);
    match on_node(act).await {
        Some(done) => done,
        None => tokio::fs::read_link(path).await,
    }
}

/// As [`tokio::fs::remove_file`].
///
/// # Errors
/// There is no such file.
pub async fn remove_file(path: impl AsRef<Path>) -> io::Result<()> {
    let path = path.as_ref();
    let act = |disk: Disk<'_>| disk.change(|tree, now| tree.remove(&disk.find(path, Last::Name)?, false, now));
    match at_site((Call::Unlink, path), act).await {
        Some(done) => done,
        None => tokio::fs::remove_file(path).await,
    }
}

/// As [`tokio::fs::rename`].
///
/// # Errors
/// There is no such file or folder, or the new folder does not exist.
pub async fn rename(from: impl AsRef<Path>, to: impl AsRef<Path>) -> io::Result<()> {
    let from = from.as_ref();
    let to = to.as_ref();
    let act = |disk: Disk<'_>| {
        disk.change(|tree, now| tree.rename(&disk.find(from, Last::Name)?, &disk.find(to, Last::Name)?, now))
    };
    match at_site((Call::Rename, from), act).await {
        Some(done) => done,
        None => tokio::fs::rename(from, to).await,
    }
}

/// As [`tokio::fs::copy`].
///
/// # Errors
/// There is no such file, or the new folder does not exist.
pub async fn copy(from: impl AsRef<Path>, to: impl AsRef<Path>) -> io::Result<u64> {
    if !disk::is_simulated() {
        return tokio::fs::copy(from, to).await;
    }
    let mut source = File::open(from).await?;
    let known = source.metadata().await?;
    if !known.is_file() {
        return Err(io::Error::new(ErrorKind::InvalidInput, "only a file can be copied"));
    }
    let mut copy = File::create(to).await?;
    if copy.metadata().await?.permissions() != known.permissions() {
        copy.set_permissions(known.permissions()).await?;
    }
    let mut data = Vec::new();
    source.read_to_end(&mut data).await?;
    copy.write_all(&data).await?;
    copy.flush().await?;
    Ok(data.len() as u64)
}
