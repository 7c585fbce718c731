//! Stops a search when its time limit is reached or the program is interrupted.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::{Duration, Instant};

use super::interrupt;
use super::ticker::Ticker;

/// Interval between two checks for an interrupt.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// How long work may take to notice the flag.
const GRACE: Duration = Duration::from_millis(60);

/// Sets a flag when a time limit is reached or the program is interrupted. It ends when it is dropped.
#[derive(Debug)]
pub struct StopTimer {
    start: Instant,
    over: Arc<AtomicBool>,
    _ticker: Ticker,
}

impl StopTimer {
    pub(crate) fn new(time: Option<Duration>) -> Self {
        let start = Instant::now();
        let left = move || time.map_or(POLL_INTERVAL, |time| time.saturating_sub(start.elapsed()));
        let is_over = move || left().is_zero() || interrupt::stop_flag().load(Ordering::Relaxed);
        Self::polling(start, is_over, move || left().min(POLL_INTERVAL))
    }

    /// Sets the flag once `is_over` returns true, and does not call that again.
    pub fn when(is_over: impl Fn() -> bool + Send + 'static) -> Self {
        Self::polling(Instant::now(), is_over, || POLL_INTERVAL)
    }

    fn polling(
        start: Instant,
        is_over: impl Fn() -> bool + Send + 'static,
        interval: impl Fn() -> Duration + Send + 'static,
    ) -> Self {
        let over = Arc::new(AtomicBool::new(false));
        let flag = Arc::clone(&over);
        let ticker = Ticker::start(interval(), move || {
            if flag.load(Ordering::Relaxed) || is_over() {
                flag.store(true, Ordering::Relaxed);
                return POLL_INTERVAL;
            }
            interval()
        });
        Self { start, over, _ticker: ticker }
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
    pub fn flag(&self) -> &AtomicBool {
        &self.over
    }

    pub(crate) fn elapsed(&self) -> Duration {
        self.start.elapsed()
    }

    pub fn has_fired(&self) -> bool {
        self.over.load(Ordering::Relaxed)
    }
}
