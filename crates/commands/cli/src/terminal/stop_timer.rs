//! Stops a search when its time limit is reached or the program is interrupted.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use super::interrupt;

/// Interval between two checks for an interrupt.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// How long work may take to notice the flag.
const GRACE: Duration = Duration::from_millis(60);

/// Sets a flag when a time limit is reached or the program is interrupted. It ends when it is dropped.
#[derive(Debug)]
pub(crate) struct StopTimer {
    start: Instant,
    over: Arc<AtomicBool>,
    deadline: Arc<Mutex<Option<Instant>>>,
    thread: Option<(Sender<()>, JoinHandle<()>)>,
}

impl StopTimer {
    pub(crate) fn new(time: Option<Duration>) -> Self {
        let over = Arc::new(AtomicBool::new(false));
        let flag = Arc::clone(&over);
        let deadline = time.and_then(|time| Instant::now().checked_add(time));
        let deadline = Arc::new(Mutex::new(deadline));
        let shared = Arc::clone(&deadline);
        let (done, wait) = channel::<()>();
        let thread = std::thread::spawn(move || {
            loop {
                let deadline = *shared.lock().unwrap_or_else(PoisonError::into_inner);
                let left =
                    deadline.map_or(POLL_INTERVAL, |deadline| deadline.saturating_duration_since(Instant::now()));
                if wait.recv_timeout(left.min(POLL_INTERVAL)) != Err(RecvTimeoutError::Timeout) {
                    return;
                }
                let is_late = deadline.is_some_and(|deadline| Instant::now() >= deadline);
                if is_late || interrupt::stop_flag().load(Ordering::Relaxed) {
                    flag.store(true, Ordering::Relaxed);
                    return;
                }
            }
        });
        Self { start: Instant::now(), over, deadline, thread: Some((done, thread)) }
    }

    /// Replaces the limit with this time from now.
    pub(crate) fn set_limit(&self, time: Duration) {
        *self.deadline.lock().unwrap_or_else(PoisonError::into_inner) = Instant::now().checked_add(time);
    }

    /// Does some work, which gets the flag that ends it. Returns `None` if it has not ended soon after that was set; it
    /// then goes on in the background.
    pub(crate) fn run<T: Send + 'static>(&self, work: impl FnOnce(&AtomicBool) -> T + Send + 'static) -> Option<T> {
        if self.has_fired() {
            return None;
        }
        let (flag, (done, result)) = (Arc::clone(&self.over), channel());
        let thread = std::thread::spawn(move || drop(done.send(work(&flag))));
        loop {
            let is_last = self.has_fired();
            match result.recv_timeout(if is_last { GRACE } else { POLL_INTERVAL }) {
                Ok(result) => return Some(result),
                Err(RecvTimeoutError::Timeout) if is_last => return None,
                Err(RecvTimeoutError::Timeout) => {}
                // The thread has panicked.
                Err(RecvTimeoutError::Disconnected) => std::panic::resume_unwind(thread.join().err()?),
            }
        }
    }

    /// The flag that ends a search.
    pub(crate) fn flag(&self) -> &AtomicBool {
        &self.over
    }

    pub(crate) fn elapsed(&self) -> Duration {
        self.start.elapsed()
    }

    pub(crate) fn has_fired(&self) -> bool {
        self.over.load(Ordering::Relaxed)
    }
}

impl Drop for StopTimer {
    fn drop(&mut self) {
        if let Some((done, thread)) = self.thread.take() {
            drop(done);
            let _ = thread.join();
        }
    }
}
