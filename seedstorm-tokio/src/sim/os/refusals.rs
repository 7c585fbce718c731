//! Calls that a node must not make: no seed decides what another thread or process does, and a node has only one thread
//! to stop. They end the run with the place in the service.

use std::ffi::{c_char, c_int, c_void};

use libc::{clockid_t, nfds_t, pid_t, pollfd, timespec};
use seedstorm_machine::net::FIRST_DESCRIPTOR;

use super::answer;
use super::sockets::memory;
use crate::sim::{host, place, process};

/// What helps with most of these.
pub(crate) const IN_PROCESSES: &str =
    "give each server a process of its own: `Service::in_processes`, with the feature \"programs\"";

/// Ends the run if the code of a node does this. `instead` says what to do. Otherwise returns `None`, so that the call
/// is passed on.
pub(crate) fn refuse<T>(what: impl FnOnce() -> String, instead: &str) -> Option<T> {
    let node = host::with(|host| host.me)?;
    process::end_run(&format!("{node} {}, at {}", what(), place::in_service()), instead)
}

fn refuse_to_sleep() -> Option<c_int> {
    refuse(|| "stops its only thread to sleep".to_owned(), "use `tokio::time::sleep`, or `Service::in_processes`")
}

fn refuse_process<T>() -> Option<T> {
    refuse(|| "starts a process, which no seed decides".to_owned(), IN_PROCESSES)
}

answer! {
    /// Sleeps.
    fn nanosleep(wanted: *const timespec, left: *mut timespec) -> c_int => refuse_to_sleep();

    /// Sleeps.
    fn clock_nanosleep(clock: clockid_t, flags: c_int, wanted: *const timespec, left: *mut timespec) -> c_int =>
        refuse_to_sleep();

    /// Begins an event loop. A node has that of its runtime.
    fn epoll_create1(flags: c_int) -> c_int => host::with(|host| host.is_running.get())
        .filter(|&is_running| is_running)
        .and_then(|_| refuse(|| "starts a second runtime or event loop".to_owned(), IN_PROCESSES));

    /// Waits for descriptors.
    fn poll(descriptors: *mut pollfd, count: nfds_t, milliseconds: c_int) -> c_int => {
        // SAFETY: the caller provides this many.
        let has_socket = unsafe { memory(descriptors, count as usize) }.iter().any(|it| it.fd >= FIRST_DESCRIPTOR);
        has_socket.then(|| refuse(|| "calls `poll` for a socket".to_owned(), IN_PROCESSES)).flatten()
    };

    /// Starts a process.
    fn fork() -> pid_t => refuse_process();

    /// Starts a process.
    fn posix_spawnp(
        process: *mut pid_t,
        file: *const c_char,
        actions: *const c_void,
        attributes: *const c_void,
        arguments: *const *mut c_char,
        environment: *const *mut c_char
    ) -> c_int => refuse_process();

    /// The number of the process, which differs from run to run: the nodes have numbers of their own.
    fn getpid() -> pid_t => host::with(|host| 100 + host.me.0.cast_signed());
}
