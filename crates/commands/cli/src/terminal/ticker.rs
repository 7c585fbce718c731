//! Calls a function from time to time on another thread.

use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread::{self, JoinHandle};
use std::time::Duration;

/// Calls a function until it is dropped.
#[derive(Debug)]
pub struct Ticker(Option<(Sender<()>, JoinHandle<()>)>);

impl Ticker {
    /// Calls `tick` after `first`, and then each time after the interval that it returns.
    pub fn start(first: Duration, mut tick: impl FnMut() -> Duration + Send + 'static) -> Self {
        let (done, wait) = channel::<()>();
        let thread = thread::spawn(move || {
            let mut interval = first;
            while wait.recv_timeout(interval) == Err(RecvTimeoutError::Timeout) {
                interval = tick();
            }
        });
        Self(Some((done, thread)))
    }
}

impl Drop for Ticker {
    fn drop(&mut self) {
        if let Some((done, thread)) = self.0.take() {
            drop(done);
            let _ = thread.join();
        }
    }
}
