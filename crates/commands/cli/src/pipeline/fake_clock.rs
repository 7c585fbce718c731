//! A clock that tests move by hand.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use super::budget::{Clock, TimeLimit};

#[derive(Clone)]
pub struct FakeClock {
    start: Instant,
    seconds: Arc<AtomicU64>,
    pub interrupt: &'static AtomicBool,
}

impl Default for FakeClock {
    fn default() -> Self {
        Self { start: Instant::now(), seconds: Arc::default(), interrupt: Box::leak(Box::default()) }
    }
}

impl FakeClock {
    pub fn pass(&self, seconds: u64) {
        self.seconds.fetch_add(seconds, Ordering::Relaxed);
    }

    pub fn seconds(&self) -> u64 {
        self.seconds.load(Ordering::Relaxed)
    }

    pub fn limit(&self, seconds: u64) -> TimeLimit {
        TimeLimit::Strict(self.start + Duration::from_secs(seconds))
    }

    pub fn clock(&self) -> Clock {
        let fake = self.clone();
        Clock { now: Arc::new(move || fake.start + Duration::from_secs(fake.seconds())), interrupt: self.interrupt }
    }
}
