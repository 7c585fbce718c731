//! Writes that a file has accepted, and that are still on their way to the operating system. As tokio leaves them to other
//! threads, a program that reads a file right after a write without `flush` may find it as it was.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, ready};

use libc::c_int;
use seedstorm::process::site::Call;
use seedstorm_machine::files::{Change, FileId, LARGEST};

use super::disk::{Disk, poll_fault, site_of};
use crate::sim::host::{Host, Signal};

/// Stands for an open file.
pub(super) type FileNumber = u64;

pub(super) struct Write {
    pub(super) file: FileId,
    /// `None` for the end of the file.
    pub(super) at: Option<u64>,
    pub(super) data: Vec<u8>,
    /// Whether it has a result only when it is on the disk.
    pub(super) syncs: bool,
}

/// The writes of a node. An open file has one at a time.
#[derive(Default)]
pub(crate) struct Writes {
    opened: FileNumber,
    begun: BTreeMap<FileNumber, Write>,
    /// Errors that the program has not seen yet, with the places of the writes.
    failed: BTreeMap<FileNumber, (c_int, Option<u64>)>,
    /// Writes that wait for the disk.
    syncing: BTreeMap<FileNumber, Arc<Signal>>,
    /// The open files that are closed after their write.
    closing: BTreeSet<FileNumber>,
    /// How often syncs have lost pages of each file.
    sync_errors: BTreeMap<FileId, u64>,
}

impl Writes {
    pub(super) fn sync_errors(&self, file: FileId) -> u64 {
        self.sync_errors.get(&file).copied().unwrap_or(0)
    }

    pub(crate) fn add_sync_error(&mut self, file: FileId) {
        *self.sync_errors.entry(file).or_default() += 1;
    }

    pub(super) fn open(&mut self) -> FileNumber {
        self.opened += 1;
        self.opened
    }
}

/// Accepts a write. The one before has ended.
pub(super) fn begin(host: &Host, number: FileNumber, write: Write) {
    host.reach_call(site_of(host, Call::Write, write.file).as_ref());
    host.writes.borrow_mut().begun.insert(number, write);
}

/// Ends the write of an open file, if there is one.
pub(super) fn end(host: &Host, number: FileNumber) {
    let Some(Write { file, at, data, syncs }) = host.writes.borrow_mut().begun.remove(&number) else { return };
    let from = at.unwrap_or_else(|| host.files.borrow().length(file));
    let (fits, error) = match host.faults.borrow() {
        _ if from + data.len() as u64 > LARGEST => (0, libc::EFBIG),
        faults if faults.check_writable("/").is_err() => (0, libc::EROFS),
        faults => (faults.room(&host.files.borrow(), file, from, data.len()), libc::ENOSPC),
    };
    if fits > 0 {
        host.change(Change::Write { file, at: from, data: data[..fits].into(), time: Disk(host).now() });
        host.reach_return(site_of(host, Call::Write, file).as_ref(), true);
    }
    let mut writes = host.writes.borrow_mut();
    if fits < data.len() {
        writes.failed.insert(number, (error, at.map(|at| at + fits as u64)));
    } else if syncs {
        writes.syncing.insert(number, host.sync(Change::SyncData { file, range: [from, from + fits as u64] }));
    }
    if writes.closing.remove(&number) {
        host.change(Change::Close { file });
    }
}

/// Closes a file that was truncated to zero, after its last write.
pub(super) fn close(host: &Host, number: FileNumber, file: FileId) {
    let mut writes = host.writes.borrow_mut();
    if writes.begun.contains_key(&number) {
        writes.closing.insert(number);
    } else {
        host.change(Change::Close { file });
    }
}

/// Ends it. If it was refused, `position` is where it has stopped.
pub(super) fn poll_result(
    host: &Host,
    number: FileNumber,
    position: &AtomicU64,
    context: &mut Context<'_>,
) -> Poll<io::Result<()>> {
    ready!(poll_fault(context));
    end(host, number);
    ready!(poll_fault(context));
    let mut writes = host.writes.borrow_mut();
    if let Some(signal) = writes.syncing.get(&number) {
        let result = ready!(signal.poll(context));
        writes.syncing.remove(&number);
        return Poll::Ready(result);
    }
    let Some((error, at)) = writes.failed.remove(&number) else { return Poll::Ready(Ok(())) };
    if let Some(at) = at {
        position.store(at, Ordering::Relaxed);
    }
    Poll::Ready(Err(io::Error::from_raw_os_error(error)))
}

/// Ends all writes, as they do while all tasks wait. Those after the anchor of a fault wait for the next turn.
pub(crate) fn end_all(host: &Host) {
    let numbers: Vec<FileNumber> = host.writes.borrow().begun.keys().copied().collect();
    numbers.into_iter().take_while(|_| !host.is_fault_due()).for_each(|number| end(host, number));
}
