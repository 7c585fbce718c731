//! A tokio runtime that never sleeps: when all its tasks wait, it says for how long, and returns.
//!
//! Where it would sleep, tokio calls `epoll_wait` with the time until its next timer. The simulation answers that call
//! ([`os`](crate::sim::os)), remembers the time, and wakes the future that keeps the runtime busy. Tokio also
//! makes that call after each task, so the same future can choose the next one.

use std::future::poll_fn;
use std::pin::pin;
use std::rc::Rc;
use std::task::Poll;

use tokio::runtime::{self, Builder};
use tokio::task::{LocalSet, yield_now};

use crate::sim::blocking::{Pool, run_thread};
use crate::sim::host::{self, Host};
use crate::sim::run_queue::RunQueue;

/// Tokio's timers count milliseconds from the start of the runtime.
const TICK: u64 = 1_000_000;

/// By default, nothing runs.
#[derive(Default)]
pub(crate) struct Runtime {
    tokio: Option<(LocalSet, runtime::Runtime)>,
    queue: Option<RunQueue>,
    started: u64,
}

impl Runtime {
    /// Must be called inside of the node.
    pub(crate) fn new(now: u64) -> Self {
        let tokio = Pool::configure(Builder::new_current_thread().enable_all().event_interval(1))
            .build()
            .expect("a runtime needs a few descriptors");
        Self { queue: RunQueue::of(&tokio), tokio: Some((LocalSet::new(), tokio)), started: now }
    }

    /// Handles an input: runs until every task waits, or a fault begins. `now` is the node's clock, and `wakes_at` what the last call has
    /// returned: when the next timer is due.
    pub(crate) fn turn(&mut self, now: u64, wakes_at: Option<u64>, input: impl FnOnce()) -> Option<u64> {
        let (local, tokio) = self.tokio.as_ref()?;
        let mut until_idle = pin!(local.run_until(async {
            if wakes_at.is_some_and(|at| at <= now) {
                // Timers that are due go first.
                yield_now().await;
            }
            input();
            let wait = |host: &Rc<Host>| host.take_wait().or(host.is_fault_due().then_some(0));
            poll_fn(|_| host::with(wait).flatten().map_or(Poll::Pending, Poll::Ready)).await
        }));
        let wait = tokio.block_on(poll_fn(|context| {
            let wait = until_idle.as_mut().poll(context);
            if let Some(host) = host::with(Rc::clone) {
                run_thread(&host, false);
                host.wake_between_tasks(wait.is_pending().then(|| context.waker()));
                if let Some(queue) = &self.queue {
                    // SAFETY: this is the future of `block_on`, and the queue is that of its runtime.
                    unsafe { queue.choose_next(|ready| host.choose_task(ready)) };
                }
            }
            wait
        }));
        if host::with(|host| host.is_fault_due()) == Some(true) {
            return Some(now + 1);
        }
        let ticks = (now - self.started) / TICK;
        u64::try_from(wait).ok().map(|wait| self.started + (ticks + wait) * TICK)
    }

    /// Drops all tasks where they are. Must be called inside of the node.
    pub(crate) fn end(&mut self) {
        if let Some((local, tokio)) = self.tokio.take() {
            let inside = tokio.enter();
            drop(local);
            drop(inside);
            // It must not wait for threads that have never started.
            tokio.shutdown_background();
        }
    }
}
