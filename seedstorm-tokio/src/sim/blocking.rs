//! Blocking code on a node that shares its process: what `spawn_blocking` runs, such as the search for a host's name.
//!
//! The thread that tokio asks for does not start at once. It runs between two tasks, at a place that the seed chooses,
//! and to its end while the node waits. So it may compute, but not wait for anything.

use std::cell::{Cell, RefCell};
use std::ffi::c_void;
use std::rc::Rc;
use std::time::Duration;

use tokio::runtime::Builder;

use crate::sim::host::{self, Host, Inside};
use crate::sim::process;

/// What tokio's panic says if a library calls `block_in_place` on the runtime of a node.
const NEEDS_THREADS: &str = "can call blocking only when running on the multi-threaded runtime";
/// What it says if a task calls `block_on`.
const IS_NESTED: &str = "Cannot start a runtime from within a runtime";

/// The main function of a thread, with its argument.
pub(super) type Start = (extern "C" fn(*mut c_void) -> *mut c_void, *mut c_void);

/// The threads for blocking code that a node's runtime has asked for.
#[derive(Default)]
pub(crate) struct Pool {
    is_asking: Cell<bool>,
    /// Whether a task is in [`block_in_place`].
    is_in_place: Cell<bool>,
    waiting: RefCell<Vec<Start>>,
}

impl Pool {
    /// Makes a runtime announce its threads, and end them when their work is done.
    pub(super) fn configure(builder: &mut Builder) -> &mut Builder {
        // Tasks that a thread wakes have a queue of their own, which would otherwise come last nearly always.
        builder.global_queue_interval(2);
        builder.max_blocking_threads(1).thread_keep_alive(Duration::ZERO).thread_name_fn(|| {
            host::with(|host| host.pool.is_asking.set(true));
            "blocking".to_owned()
        })
    }

    /// What a service has done, if tokio panics with this message only because the node has one thread.
    pub(super) fn lacks_threads(&self, message: &str) -> Option<&'static str> {
        if message.contains(NEEDS_THREADS) {
            return Some("calls tokio's own `block_in_place`");
        }
        (self.is_in_place.take() && message.contains(IS_NESTED)).then_some("calls `block_on` in `block_in_place`")
    }

    /// Keeps a new thread for later, if it is the one that the runtime has announced.
    pub(super) fn accepts(&self, start: Start) -> bool {
        let is_announced = self.is_asking.take();
        self.waiting.borrow_mut().extend(is_announced.then_some(start));
        is_announced
    }
}

/// Runs a thread that waits, if the seed says so or no task is ready. Returns whether it did.
pub(super) fn run_thread(host: &Rc<Host>, is_idle: bool) -> bool {
    let start = host.pool.waiting.borrow_mut().pop_if(|_| is_idle || !host.lets_others_go());
    let Some(start) = start else { return false };
    extern "C" fn enter(thread: *mut c_void) -> *mut c_void {
        // SAFETY: the node's own thread keeps this, and waits until the end: they never use the host at the same time.
        let (host, (main, argument)) = unsafe { *thread.cast::<(&Rc<Host>, Start)>() };
        let _inside = Inside::of(Some(host));
        main(argument)
    }
    let _outside = Inside::of(None);
    let (mut thread, mut id) = ((host, start), 0);
    // SAFETY: the argument outlives the thread.
    unsafe {
        if libc::pthread_create(&raw mut id, std::ptr::null(), enter, (&raw mut thread).cast()) != 0 {
            process::end_run("the system refused a thread for `spawn_blocking`", "raise the limit of processes");
        }
        libc::pthread_join(id, std::ptr::null_mut());
    }
    true
}

/// As tokio's `block_in_place`. On a node that shares its process, `act` may compute, but not wait.
#[track_caller]
pub fn block_in_place<F: FnOnce() -> R, R>(act: F) -> R {
    let Some(before) = host::with(|host| host.pool.is_in_place.replace(true)) else {
        return tokio::task::block_in_place(act);
    };
    let result = act();
    host::with(|host| host.pool.is_in_place.set(before));
    result
}
