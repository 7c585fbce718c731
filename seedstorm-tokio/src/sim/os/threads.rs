//! Threads. A node that shares its process has none but those for [blocking code](crate::sim::blocking).

use std::ffi::{c_int, c_long, c_void};
use std::time::Duration;

use libc::{pthread_attr_t, pthread_t, timespec};

use super::refusals::{IN_PROCESSES, refuse};
use super::{answer, result};
use crate::sim::host;

/// Stands for a thread that runs later. The C library's numbers are addresses.
const POSTPONED: pthread_t = 1;

/// `futex` with this operation. No other thread runs and no time passes, so a wait ends at once or never.
///
/// # Safety
/// If it is a wait, `limit` must point to a time, or be null.
pub(super) unsafe fn wait(operation: c_int, limit: *const timespec) -> Option<c_long> {
    const COMMAND: c_int = 0x7f;
    let now = match operation & COMMAND {
        libc::FUTEX_WAIT => host::with(|_| Duration::ZERO)?,
        libc::FUTEX_WAIT_BITSET => host::with(|host| host.monotonic())?,
        _ => return None,
    };
    // SAFETY: as the caller guarantees.
    let limit = unsafe { limit.as_ref() }.map(|limit| (limit.tv_sec as u64, limit.tv_nsec as u32));
    if limit.is_some_and(|limit| limit <= (now.as_secs(), now.subsec_nanos())) {
        return Some(result(Err(libc::ETIMEDOUT)).into());
    }
    let instead = "a lock that is held across an `.await` blocks its node for ever: use those of `tokio::sync`; blocking \
                   code that waits needs `Service::in_processes`";
    refuse(|| "waits for another thread".to_owned(), instead)
}

answer! {
    /// Starts a thread.
    fn pthread_create(
        thread: *mut pthread_t,
        attributes: *const pthread_attr_t,
        start: extern "C" fn(*mut c_void) -> *mut c_void,
        argument: *mut c_void
    ) -> c_int => {
        if host::with(|host| host.pool.accepts((start, argument))).unwrap_or(false) {
            // SAFETY: the caller provides room for the number.
            unsafe { thread.write(POSTPONED) };
            Some(0)
        } else {
            refuse(|| "starts a thread, which no seed decides".to_owned(), IN_PROCESSES)
        }
    };

    /// Waits for a thread. Tokio does so only for those that have ended.
    fn pthread_join(thread: pthread_t, returned: *mut *mut c_void) -> c_int => (thread == POSTPONED).then_some(0);

    /// Says that nobody waits for a thread.
    fn pthread_detach(thread: pthread_t) -> c_int => (thread == POSTPONED).then_some(0);
}
