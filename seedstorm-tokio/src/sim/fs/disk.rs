//! How calls reach the disk of the node whose code runs.

use std::cell::Ref;
use std::future::poll_fn;
use std::io;
use std::path::Path;
use std::pin::pin;
use std::task::{Context, Poll};

use libc::c_int;
use seedstorm::process::site::{Call, Site};
use seedstorm_machine::files::{Change, FileId, FileKind, FileTime, Found, Last, Tree, WHOLE_FILE};

use super::writes;
use crate::sim::host::{self, Host};

/// The disk of a node. Its errors are numbers of `errno`.
#[derive(Clone, Copy)]
pub(super) struct Disk<'a>(pub(super) &'a Host);

impl<'a> Disk<'a> {
    pub(super) fn tree(self) -> Ref<'a, Tree> {
        self.0.files.borrow()
    }

    /// The time that files get now.
    pub(super) fn now(self) -> FileTime {
        self.0.wall().as_nanos().try_into().unwrap_or(FileTime::MAX)
    }

    /// Where a path leads.
    pub(super) fn find(self, path: &Path, last: Last) -> Result<Found, c_int> {
        let path = path.to_string_lossy();
        if path.contains('\0') {
            return Err(libc::EINVAL);
        }
        self.tree().resolve("/", &path, last, |_| false)
    }

    /// Checks that a range of a file can be read.
    pub(super) fn check_readable(self, file: FileId, range: [u64; 2]) -> Result<(), c_int> {
        self.0.faults.borrow().check_readable(&self.tree(), file, range)
    }

    /// Makes the change, if any, that a call comes to.
    pub(super) fn change<C: Into<Option<Change>>>(
        self,
        call: impl FnOnce(&Tree, FileTime) -> Result<C, c_int>,
    ) -> Result<(), c_int> {
        let change = call(&self.tree(), self.now())?;
        if let Some(change) = change.into() {
            let faults = self.0.faults.borrow();
            faults.check_writable("/")?;
            if let Change::Create { kind: FileKind::Folder, .. } = change {
                faults.check_room()?;
            }
            drop(faults);
            self.0.change(change);
        }
        Ok(())
    }
}

/// Whether the code of a node runs.
pub(super) fn is_simulated() -> bool {
    host::with(|_| ()).is_some()
}

/// Calls `act` at once. Returns `None` outside of a simulation.
pub(super) fn with<T>(act: impl FnOnce(Disk<'_>) -> Result<T, c_int>) -> Option<io::Result<T>> {
    host::with(|host| act(Disk(host)).map_err(io::Error::from_raw_os_error))
}

/// The same after other tasks have had their turn.
pub(super) async fn on_node<T>(act: impl FnOnce(Disk<'_>) -> Result<T, c_int>) -> Option<io::Result<T>> {
    suspend().await;
    with(act)
}

/// The same for a call at which faults can begin.
pub(super) async fn at_site<T>(
    (call, path): (Call, &Path),
    act: impl FnOnce(Disk<'_>) -> Result<T, c_int>,
) -> Option<io::Result<T>> {
    let name = |host: &Host| Some(Site::on_file(call, Disk(host).find(path, Last::Link).ok()?.path));
    let site = host::with(|host| host.site(|| name(host))).flatten();
    suspend().await;
    anchored(site, act).await
}

/// Calls `act` between the anchors of a site.
pub(super) async fn anchored<T>(
    site: Option<Site>,
    act: impl FnOnce(Disk<'_>) -> Result<T, c_int>,
) -> Option<io::Result<T>> {
    let_fault_begin().await;
    host::with(|host| host.reach_call(site.as_ref()));
    let_fault_begin().await;
    let result = with(|disk| {
        let changes = disk.0.change_count();
        act(disk).inspect(|_| disk.0.reach_return(site.as_ref(), disk.0.change_count() > changes))
    });
    let_fault_begin().await;
    result
}

/// The site of a call on an open file, if a fault waits for any.
pub(super) fn site_of(host: &Host, call: Call, file: FileId) -> Option<Site> {
    host.site(|| host.files.borrow().names_of(file).next().map(|path| Site::on_file(call, path)))
}

/// Waits for the next turn if a fault is about to begin.
pub(super) fn poll_fault(context: &mut Context<'_>) -> Poll<()> {
    let is_due = host::with(|host| host.is_fault_due()) == Some(true);
    if is_due { pin!(tokio::task::yield_now()).poll(context) } else { Poll::Ready(()) }
}

async fn let_fault_begin() {
    poll_fn(poll_fault).await;
}

/// Lets other tasks run, as tokio's functions do while they wait for a thread.
async fn suspend() {
    let waits = host::with(|host| {
        // Mostly, writes are faster than what comes after them.
        if (0..3).any(|_| !host.lets_others_go()) {
            writes::end_all(host);
        }
    });
    if waits.is_some() {
        tokio::task::yield_now().await;
    }
}

/// Waits until a file or a directory is on the disk.
pub(super) async fn synced(file: FileId, is_data_only: bool) -> io::Result<()> {
    let sync =
        || if is_data_only { Change::SyncData { file, range: WHOLE_FILE } } else { Change::Sync { file: Some(file) } };
    let site = host::with(|host| site_of(host, Call::Fsync, file)).flatten();
    let_fault_begin().await;
    host::with(|host| host.reach_call(site.as_ref()));
    let_fault_begin().await;
    with(|disk| disk.0.faults.borrow().check_writable("/")).transpose()?;
    let Some(signal) = host::with(|host| host.sync(sync())) else { return Ok(()) };
    poll_fn(|context| signal.poll(context)).await?;
    host::with(|host| host.reach_return(site.as_ref(), true));
    let_fault_begin().await;
    Ok(())
}
