//! The order in which threads that wait for the same object are served.
//!
//! Linux gives a connection or data to the thread that has waited longest, and the events of an `epoll` to the one
//! that came last. Here an event wakes all waiting threads, and they repeat their system calls in that order.

use super::{Machine, Next, State, Wait};
use crate::object::{Kind, QueuePlace};
use crate::world::World;

impl<W: World> Machine<W> {
    /// Notes that a thread is about to block on an object. It keeps its place until its system call ends.
    pub(crate) fn join_wait_queue(&mut self, thread: usize, object: usize) {
        let is_last_first = matches!(self.objects[object].kind, Kind::Epoll(_));
        let rank = if is_last_first { u64::MAX - self.scheduler.waits } else { self.scheduler.waits };
        self.threads[thread].queue_place.get_or_insert(QueuePlace { object, rank });
    }

    fn queue_place(&self, thread: usize) -> Option<QueuePlace> {
        let thread = &self.threads[thread];
        thread.queue_place.filter(|_| matches!(thread.state, State::Blocked(Wait::Files) | State::Ready(Next::Call)))
    }

    pub(crate) fn count_waiters(&self, object: usize) -> usize {
        (0..self.threads.len()).filter_map(|thread| self.queue_place(thread)).filter(|it| it.object == object).count()
    }

    /// The scheduler has drawn this index of its run queue. Returns the index of the thread that runs instead, because
    /// it comes first among those that wait for the same object.
    pub(super) fn first_in_wait_queue(&self, drawn: usize) -> usize {
        let Some(mut best) = self.queue_place(self.scheduler.ready[drawn]) else { return drawn };
        let mut choice = drawn;
        for (index, &thread) in self.scheduler.ready.iter().enumerate() {
            if let Some(place) = self.queue_place(thread)
                && place.object == best.object
                && place.rank < best.rank
            {
                (choice, best) = (index, place);
            }
        }
        choice
    }
}
