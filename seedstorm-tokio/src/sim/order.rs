//! The seed decides when the tasks of a `LocalSet` run. They are not in the runtime's [queue](super::run_queue), so a
//! task that is woken may let others go first, any number of times.

use std::future::{Future, poll_fn};
use std::pin::pin;
use std::task::{Context, Poll};

use tokio::task::{JoinHandle, yield_now};

use crate::sim::host;

/// As [`tokio::task::spawn_local`]. In a simulation, the seed decides when the task runs among those that are ready.
#[track_caller]
pub fn spawn_local<F>(future: F) -> JoinHandle<F::Output>
where
    F: Future<Output: 'static> + 'static,
{
    let mut task = Box::pin(future);
    tokio::task::spawn_local(poll_fn(move |context: &mut Context<'_>| {
        // A task that woke itself would run again before any of the runtime's queue; one that yields does not.
        let waits = host::with(|host| host.lets_others_go()).unwrap_or(false);
        if waits && pin!(yield_now()).poll(context).is_pending() {
            return Poll::Pending;
        }
        task.as_mut().poll(context)
    }))
}
