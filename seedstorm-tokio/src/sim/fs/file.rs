//! Open files.

use std::fs::Permissions;
use std::future::poll_fn;
use std::io::{self, SeekFrom};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::task::{Context, Poll, ready};
use std::time::SystemTime;

use libc::{EBADF, EINVAL, c_int};
use seedstorm::process::site::Call;
use seedstorm_machine::files::{Change, DISK, FileId};
use tokio::io::{AsyncRead, AsyncSeek, AsyncWrite, ReadBuf};

use super::disk::{self, Disk, synced};
use super::metadata::{FileTimes, Metadata};
use super::options::OpenOptions;
use super::writes::{self, FileNumber};
use crate::sim::host;

/// How many bytes tokio moves in one read or write, unless it is told otherwise.
const BUFFER: usize = 2 << 20;

/// As [`tokio::fs::File`].
#[derive(Debug)]
pub struct File(Kind);

#[derive(Debug)]
enum Kind {
    Real(tokio::fs::File),
    Simulated(Handle),
}

/// An open file of a node.
#[derive(Debug)]
struct Handle {
    number: FileNumber,
    file: FileId,
    /// The position, which clones share.
    at: Arc<AtomicU64>,
    shared: Arc<Shared>,
    /// The flags of `open`.
    flags: c_int,
    /// How many bytes one read or write moves at most.
    buffer: usize,
    /// Whether a read has reached its anchor, and waits for a fault to begin.
    is_reading: bool,
}

/// What else the clones of a handle share.
#[derive(Debug, Default)]
struct Shared {
    /// Whether the file was truncated to zero through them.
    has_emptied: AtomicBool,
    /// How many failed syncs of the file they know of. Linux reports one to each open file once.
    sync_errors: AtomicU64,
}

impl Handle {
    /// Calls `act` on the file, as it is when this handle's last write has ended.
    fn with<T>(&self, act: impl FnOnce(Disk<'_>, FileId) -> Result<T, c_int>) -> io::Result<T> {
        let done = disk::with(|disk| {
            writes::end(disk.0, self.number);
            act(disk, self.file)
        });
        // A `static` may have kept it beyond the life of its node.
        done.unwrap_or_else(|| Err(io::Error::other("a file of a node is used outside of it")))
    }

    fn is_only_for(&self, access: c_int) -> bool {
        self.flags & libc::O_ACCMODE == access
    }

    async fn sync(&self, is_data_only: bool) -> io::Result<()> {
        poll_fn(disk::poll_fault).await;
        let result = synced(self.with(|_, file| Ok(file))?, is_data_only).await;
        let errors = self.with(|disk, file| Ok(disk.0.writes.borrow().sync_errors(file)))?;
        let has_missed = self.shared.sync_errors.swap(errors, Relaxed) != errors && self.flags & libc::O_DSYNC == 0;
        if has_missed { result.and(Err(io::Error::from_raw_os_error(libc::EIO))) } else { result }
    }

    async fn truncate(&self, length: u64) -> io::Result<()> {
        let site = self.with(|disk, file| Ok(disk::site_of(disk.0, Call::Truncate, file)))?;
        let truncate = |disk: Disk<'_>| match length {
            _ if self.is_only_for(libc::O_RDONLY) => Err(EINVAL),
            0..=DISK => {
                self.shared.has_emptied.fetch_or(length == 0, Relaxed);
                disk.change(|_, time| Ok(Change::SetLength { file: self.file, length, time }))
            }
            _ => Err(libc::EFBIG),
        };
        disk::anchored(site, truncate).await.unwrap_or(Ok(()))
    }

    /// The result of its last write.
    fn poll_written(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        host::with(|host| writes::poll_result(host, self.number, &self.at, context)).unwrap_or(Poll::Ready(Ok(())))
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        if self.shared.has_emptied.load(Relaxed) && Arc::strong_count(&self.shared) == 1 {
            host::with(|host| writes::close(host, self.number, self.file));
        }
    }
}

impl From<std::fs::File> for File {
    fn from(file: std::fs::File) -> Self {
        Self::from_std(file)
    }
}

impl File {
    pub(super) fn real(file: tokio::fs::File) -> Self {
        Self(Kind::Real(file))
    }

    pub(super) fn simulated(disk: Disk<'_>, file: FileId, flags: c_int) -> Self {
        let number = disk.0.writes.borrow_mut().open();
        let sync_errors = disk.0.writes.borrow().sync_errors(file).into();
        let shared = Arc::new(Shared { has_emptied: (flags & libc::O_TRUNC != 0).into(), sync_errors });
        Self(Kind::Simulated(Handle {
            number,
            file,
            at: Arc::default(),
            shared,
            flags,
            buffer: BUFFER,
            is_reading: false,
        }))
    }

    /// A file that `std` has opened. It needs threads, so in a simulation only servers in processes can use it.
    #[must_use]
    pub fn from_std(file: std::fs::File) -> Self {
        Self::real(file.into())
    }

    /// Opens a file for reading.
    ///
    /// # Errors
    /// There is none.
    pub async fn open(path: impl AsRef<Path>) -> io::Result<Self> {
        OpenOptions::new().read(true).open(path).await
    }

    /// Opens an empty file for writing.
    ///
    /// # Errors
    /// Its folder does not exist.
    pub async fn create(path: impl AsRef<Path>) -> io::Result<Self> {
        OpenOptions::new().write(true).create(true).truncate(true).open(path).await
    }

    /// Creates a file for reading and writing.
    ///
    /// # Errors
    /// It exists, or its folder does not.
    pub async fn create_new(path: impl AsRef<Path>) -> io::Result<Self> {
        OpenOptions::new().read(true).write(true).create_new(true).open(path).await
    }

    /// Options for opening a file.
    #[must_use]
    pub fn options() -> OpenOptions {
        OpenOptions::new()
    }

    /// Waits until everything that was written is on the disk.
    ///
    /// # Errors
    /// The disk failed.
    pub async fn sync_all(&self) -> io::Result<()> {
        match &self.0 {
            Kind::Real(file) => file.sync_all().await,
            Kind::Simulated(handle) => handle.sync(false).await,
        }
    }

    /// The same for its data and its length only.
    ///
    /// # Errors
    /// The disk failed.
    pub async fn sync_data(&self) -> io::Result<()> {
        match &self.0 {
            Kind::Real(file) => file.sync_data().await,
            Kind::Simulated(handle) => handle.sync(true).await,
        }
    }

    /// Cuts the file off, or extends it with zeros.
    ///
    /// # Errors
    /// It is not open for writing.
    pub async fn set_len(&self, length: u64) -> io::Result<()> {
        match &self.0 {
            Kind::Real(file) => file.set_len(length).await,
            Kind::Simulated(handle) => handle.truncate(length).await,
        }
    }

    /// What is known about it.
    ///
    /// # Errors
    /// The disk failed.
    pub async fn metadata(&self) -> io::Result<Metadata> {
        match &self.0 {
            Kind::Real(file) => file.metadata().await.map(Metadata::from),
            Kind::Simulated(handle) => handle.with(Metadata::of),
        }
    }

    /// Another handle of it, with which it shares its position.
    ///
    /// # Errors
    /// Too many real files are open.
    pub async fn try_clone(&self) -> io::Result<Self> {
        match &self.0 {
            Kind::Real(file) => file.try_clone().await.map(Self::real),
            Kind::Simulated(handle) => {
                handle.with(|disk, _| disk.0.faults.borrow().check_descriptor())?;
                let number = handle.with(|disk, _| Ok(disk.0.writes.borrow_mut().open()))?;
                Ok(Self(Kind::Simulated(Handle {
                    number,
                    at: Arc::clone(&handle.at),
                    shared: Arc::clone(&handle.shared),
                    ..*handle
                })))
            }
        }
    }

    /// Sets its permissions. What is open stays so.
    ///
    /// # Errors
    /// A real file belongs to another user.
    pub async fn set_permissions(&self, permissions: Permissions) -> io::Result<()> {
        let mode = permissions.mode();
        match &self.0 {
            Kind::Real(file) => file.set_permissions(permissions).await,
            Kind::Simulated(handle) => {
                handle.with(|disk, file| disk.change(|_, time| Ok(Change::SetMode { file, mode, time })))
            }
        }
    }

    /// Sets its times.
    ///
    /// # Errors
    /// A real file belongs to another user.
    pub async fn set_times(&self, times: FileTimes) -> io::Result<()> {
        match &self.0 {
            Kind::Real(file) => {
                // Not every version of tokio has this function.
                let file = file.try_clone().await?.into_std().await;
                tokio::task::spawn_blocking(move || file.set_times(times.real())).await?
            }
            Kind::Simulated(handle) => handle.with(|disk, file| disk.change(|_, now| Ok(times.change(file, now)))),
        }
    }

    /// Sets when it counts as written.
    ///
    /// # Errors
    /// As for [`set_times`](Self::set_times).
    pub async fn set_modified(&self, time: SystemTime) -> io::Result<()> {
        self.set_times(FileTimes::new().set_modified(time)).await
    }

    /// Sets how many bytes one read or write moves at most.
    pub fn set_max_buf_size(&mut self, bytes: usize) {
        match &mut self.0 {
            Kind::Real(file) => file.set_max_buf_size(bytes),
            Kind::Simulated(handle) => handle.buffer = bytes,
        }
    }

    /// How many bytes one read or write moves at most.
    #[must_use]
    pub fn max_buf_size(&self) -> usize {
        match &self.0 {
            Kind::Real(file) => file.max_buf_size(),
            Kind::Simulated(handle) => handle.buffer,
        }
    }
}

impl AsyncRead for File {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let handle = match &mut self.0 {
            Kind::Real(file) => return Pin::new(file).poll_read(context, into),
            Kind::Simulated(handle) => handle,
        };
        let site = handle.with(|disk, file| Ok(disk::site_of(disk.0, Call::Read, file)))?;
        if !std::mem::replace(&mut handle.is_reading, true) {
            host::with(|host| host.reach_call(site.as_ref()));
        }
        ready!(disk::poll_fault(context));
        handle.is_reading = false;
        Poll::Ready(handle.with(|disk, file| {
            if handle.is_only_for(libc::O_WRONLY) {
                return Err(EBADF);
            }
            let room = into.initialize_unfilled_to(into.remaining().min(handle.buffer));
            let at = handle.at.load(Relaxed);
            disk.check_readable(file, [at, at + room.len() as u64])?;
            let length = disk.tree().data.get(&file).ok_or(libc::EISDIR)?.read(at, room);
            into.advance(length);
            handle.at.fetch_add(length as u64, Relaxed);
            disk.0.reach_return(site.as_ref(), false);
            Ok(())
        }))
    }
}

impl AsyncWrite for File {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, data: &[u8]) -> Poll<io::Result<usize>> {
        let handle = match &mut self.0 {
            Kind::Real(file) => return Pin::new(file).poll_write(context, data),
            Kind::Simulated(handle) => handle,
        };
        ready!(handle.poll_written(context))?;
        Poll::Ready(handle.with(|disk, file| {
            if handle.is_only_for(libc::O_RDONLY) {
                return Err(EBADF);
            }
            let data = &data[..data.len().min(handle.buffer)];
            let at = (handle.flags & libc::O_APPEND == 0).then(|| handle.at.load(Relaxed));
            // `O_SYNC` contains it.
            let syncs = handle.flags & libc::O_DSYNC != 0;
            writes::begin(disk.0, handle.number, writes::Write { file, at, data: data.to_vec(), syncs });
            handle.at.store(at.unwrap_or_else(|| disk.tree().length(file)) + data.len() as u64, Relaxed);
            Ok(data.len())
        }))
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.0 {
            Kind::Real(file) => Pin::new(file).poll_flush(context),
            Kind::Simulated(handle) => handle.poll_written(context),
        }
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.0 {
            Kind::Real(file) => Pin::new(file).poll_shutdown(context),
            Kind::Simulated(handle) => handle.poll_written(context),
        }
    }
}

impl AsyncSeek for File {
    fn start_seek(mut self: Pin<&mut Self>, to: SeekFrom) -> io::Result<()> {
        let handle = match &mut self.0 {
            Kind::Real(file) => return Pin::new(file).start_seek(to),
            Kind::Simulated(handle) => handle,
        };
        let at = match to {
            SeekFrom::Start(at) => Some(at),
            SeekFrom::End(by) => handle.with(|disk, file| Ok(disk.tree().length(file)))?.checked_add_signed(by),
            SeekFrom::Current(by) => handle.at.load(Relaxed).checked_add_signed(by),
        };
        let at = at.filter(|&at| i64::try_from(at).is_ok()).ok_or(io::Error::from_raw_os_error(EINVAL))?;
        handle.at.store(at, Relaxed);
        Ok(())
    }

    fn poll_complete(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<u64>> {
        match &mut self.0 {
            Kind::Real(file) => Pin::new(file).poll_complete(context),
            Kind::Simulated(handle) => Poll::Ready(Ok(handle.at.load(Relaxed))),
        }
    }
}
