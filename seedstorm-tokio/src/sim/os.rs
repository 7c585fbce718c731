//! The C library's functions that the simulation answers while the code of a node runs on this thread. So `std`, tokio
//! and all that ask the C library are decided by the seed.
//!
//! A program's own function takes the place of one that it would find in a shared library. Each of these therefore
//! calls the C library's, unless it concerns a node.

mod address;
mod interfaces;
mod messages;
mod names;
mod real_files;
pub(super) mod refusals;
mod sockets;
mod threads;

use std::ffi::{c_int, c_long, c_uint, c_void};
use std::rc::Rc;

use libc::{clockid_t, epoll_event, time_t, timespec, timeval};

use crate::sim::{blocking, host, process};

/// Defines a function that takes the place of the C library's. After `=>` follows the answer; `None` passes the call
/// on.
macro_rules! answer {
    ($($(#[$doc:meta])* fn $name:ident($($argument:ident: $type:ty),*) -> $output:ty => $answer:expr;)*) => { $(
        $(#[$doc])*
        ///
        /// # Safety
        /// As for the C library's function.
        #[unsafe(no_mangle)]
        unsafe extern "C" fn $name($($argument: $type),*) -> $output {
            use std::sync::atomic::{AtomicPtr, Ordering};
            static REAL: AtomicPtr<std::ffi::c_void> = AtomicPtr::new(std::ptr::null_mut());
            if let Some(answer) = $answer {
                return answer;
            }
            let mut real = REAL.load(Ordering::Relaxed);
            if real.is_null() {
                let name = concat!(stringify!($name), "\0").as_ptr().cast();
                // SAFETY: the name ends with a zero.
                real = unsafe { libc::dlsym(libc::RTLD_NEXT, name) };
                REAL.store(real, Ordering::Relaxed);
            }
            // SAFETY: this is the C library's function of the same name and type, called as this one was.
            unsafe {
                let real: unsafe extern "C" fn($($type),*) -> $output = std::mem::transmute(real);
                real($($argument),*)
            }
        }
    )* };
}
pub(crate) use answer;

/// The result of a C function: a number, or -1 with the error in `errno`.
fn result(result: Result<c_int, c_int>) -> c_int {
    result.unwrap_or_else(|error| {
        // SAFETY: every thread has its own `errno`.
        unsafe { *libc::__errno_location() = error };
        -1
    })
}

/// Fills a buffer with random bytes that the seed decides: those of the node, or of the run while none of its nodes
/// runs. Returns `None` outside of a run.
///
/// # Safety
/// `into` must point to `length` bytes.
unsafe fn fill_randomly(into: *mut c_void, length: usize) -> Option<()> {
    for start in (0..length).step_by(8) {
        let bytes = host::with(|host| host.random()).or_else(process::draw)?.to_ne_bytes();
        let size = bytes.len().min(length - start);
        // SAFETY: the range is within the buffer.
        unsafe { std::ptr::copy_nonoverlapping(bytes.as_ptr(), into.cast::<u8>().add(start), size) };
    }
    Some(())
}

answer! {
    /// All clocks but the wall clock count from boot.
    fn clock_gettime(clock: clockid_t, into: *mut timespec) -> c_int => host::with(|host| {
        let is_wall = matches!(clock, libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE | libc::CLOCK_TAI);
        let shown = if is_wall { host.wall() } else { host.monotonic() };
        // SAFETY: the caller provides room for the time.
        unsafe { into.write(timespec { tv_sec: shown.as_secs() as time_t, tv_nsec: shown.subsec_nanos().into() }) };
        0
    });

    /// The wall clock.
    fn gettimeofday(into: *mut timeval, zone: *mut c_void) -> c_int => host::with(|host| {
        let shown = host.wall();
        // SAFETY: the caller provides room for the time.
        unsafe { into.write(timeval { tv_sec: shown.as_secs() as time_t, tv_usec: shown.subsec_micros().into() }) };
        0
    });

    /// The wall clock in seconds.
    fn time(into: *mut time_t) -> time_t => host::with(|host| {
        let seconds = host.wall().as_secs() as time_t;
        if !into.is_null() {
            // SAFETY: the caller provides room for the time.
            unsafe { into.write(seconds) };
        }
        seconds
    });

    /// Random bytes, as for the keys of a `HashMap`.
    fn getrandom(into: *mut c_void, length: usize, flags: c_uint) -> isize =>
        // SAFETY: the caller provides this buffer.
        unsafe { fill_randomly(into, length) }.map(|()| length as isize);

    /// Random bytes.
    fn getentropy(into: *mut c_void, length: usize) -> c_int =>
        // SAFETY: the caller provides this buffer.
        unsafe { fill_randomly(into, length) }.map(|()| 0);

    /// Where tokio sleeps. It gets the events that are due. If there are none, the node has nothing more to do now.
    fn epoll_wait(poll: c_int, events: *mut epoll_event, most: c_int, milliseconds: c_int) -> c_int =>
        host::with(Rc::clone).map(|host| {
            let is_idle = milliseconds != 0 && !blocking::run_thread(&host, true);
            let mut sockets = host.sockets.borrow_mut();
            let mut count = 0;
            while count < most && let Some((events_now, u64)) = sockets.next_event() {
                // SAFETY: the caller provides room for `most` events.
                unsafe { events.add(count as usize).write(epoll_event { events: events_now, u64 }) };
                count += 1;
            }
            drop(sockets);
            host.end_poll((is_idle && count == 0).then_some(milliseconds));
            count
        });

    /// Some libraries call the operating system by number: for random bytes, and to wait for other threads.
    fn syscall(number: c_long, a: usize, b: usize, c: usize, d: usize, e: usize, f: usize) -> c_long =>
        match number {
            // SAFETY: the arguments are those of `getrandom`.
            libc::SYS_getrandom => unsafe { fill_randomly(a as *mut c_void, b) }.map(|()| b as c_long),
            // SAFETY: the arguments are those of `futex`.
            libc::SYS_futex => unsafe { threads::wait(b as c_int, d as *const timespec) },
            _ => None,
        };
}
