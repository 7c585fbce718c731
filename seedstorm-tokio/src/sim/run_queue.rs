//! The tasks of a runtime that are ready, whoever has spawned them.
//!
//! Tokio's runtime for one thread runs them in the order in which they were woken, and has no setting for that.
//! Wrappers around `spawn` would miss the tasks of libraries. So the simulation moves the task that the seed chooses to
//! the front of tokio's own queue, a `VecDeque` of pointers to tasks.
//!
//! That queue is private, so nothing is assumed about its place. Each new runtime gets some tasks whose addresses are
//! known, and the queue is what holds just these, in order. The search reads through `/proc/self/mem`, where a wrong
//! guess is an error and not a crash. If it finds nothing, tasks keep their order, and `gate` says so.

use std::collections::VecDeque;
use std::fs::File;
use std::future::poll_fn;
use std::os::unix::fs::FileExt;
use std::ptr::{self, NonNull};
use std::sync::mpsc::channel;
use std::task::{Poll, Waker};

use tokio::runtime::{Builder, Runtime};
use tokio::task::yield_now;

type Tasks = VecDeque<NonNull<()>>;

const WORD: usize = size_of::<usize>();
/// The number of tasks by which the queue is recognised.
const PROBES: usize = 3;
/// The number of words that are searched behind each pointer in a `Runtime`.
const SEARCHED: usize = 64;

/// The queue of a runtime for one thread.
pub(super) struct RunQueue(*mut Tasks);

impl RunQueue {
    /// Finds the queue of a new runtime.
    pub(super) fn of(runtime: &Runtime) -> Option<Self> {
        let memory = Memory(File::open("/proc/self/mem").ok()?);
        let order = memory.order_of_fields()?;
        let probes = runtime.block_on(wake_probes());
        let is_queue = |fields: &[usize]| {
            let [buffer, capacity, head, length] = order.map(|place| fields[place]);
            length == PROBES
                && head.checked_add(length).is_some_and(|end| end <= capacity)
                && memory.words(buffer.wrapping_add(head.wrapping_mul(WORD)), PROBES) == probes
        };
        memory.words_of(runtime).into_iter().find_map(|pointer| {
            let place = memory.words(pointer, SEARCHED).windows(order.len()).position(is_queue)?;
            Some(Self(ptr::with_exposed_provenance_mut(pointer + place * WORD)))
        })
    }

    /// Whether queues are found with this version of tokio, on this system.
    pub(super) fn can_be_found() -> bool {
        // The caller's thread may be in a runtime already.
        let search = || Builder::new_current_thread().build().is_ok_and(|runtime| Self::of(&runtime).is_some());
        std::thread::spawn(search).join().unwrap_or(false)
    }

    /// Lets one task run next: `choose` is told how many are ready, and returns a number below that.
    ///
    /// # Safety
    /// Only the future that is given to `block_on` of this queue's runtime may call it.
    pub(super) unsafe fn choose_next(&self, choose: impl FnOnce(usize) -> usize) {
        // SAFETY: the queue is in a box that lives as long as its runtime. Tokio does not use it while it polls that
        // future, which may itself add to it by waking a task. Its fields were seen to be where those of this type are.
        // Rust's rules of aliasing do not cover a pointer that was found like this one; it works because the compiler
        // must expect the queue to change during that poll in any case.
        let tasks = unsafe { &mut *self.0 };
        if tasks.len() > 1 {
            tasks.swap(0, choose(tasks.len()));
        }
    }
}

/// Puts tasks into the queue that end when they run. Returns their addresses, in order.
async fn wake_probes() -> Vec<usize> {
    let (sender, waiting) = channel();
    for _ in 0..PROBES {
        let mut sender = Some(sender.clone());
        tokio::spawn(poll_fn(move |context| match sender.take().map(|sender| sender.send(context.waker().clone())) {
            Some(_) => Poll::Pending,
            None => Poll::Ready(()),
        }));
    }
    // One more task has run than is in the queue in the end, so that its head and its length differ.
    let last = tokio::spawn(async {});
    while !last.is_finished() {
        yield_now().await;
    }
    waiting.try_iter().inspect(Waker::wake_by_ref).map(|waker| waker.data().addr()).collect()
}

/// The memory of this process.
struct Memory(File);

impl Memory {
    /// As many of these words as there are.
    fn words(&self, address: usize, count: usize) -> Vec<usize> {
        let mut bytes = vec![0; count * WORD];
        let length = self.0.read_at(&mut bytes, address as u64).unwrap_or(0);
        bytes[..length].as_chunks().0.iter().copied().map(usize::from_ne_bytes).collect()
    }

    fn words_of<T>(&self, value: &T) -> Vec<usize> {
        self.words(ptr::from_ref(value).expose_provenance(), size_of::<T>() / WORD)
    }

    /// In which of its words a queue has its buffer, its capacity, its head and its length.
    fn order_of_fields(&self) -> Option<[usize; 4]> {
        let mut sample = Tasks::with_capacity(8);
        sample.extend([NonNull::dangling(); 3]);
        let buffer = sample.as_slices().0.as_ptr().addr();
        sample.pop_front();
        let words: [usize; 4] = self.words_of(&sample).try_into().ok()?;
        let place = |value: usize| words.iter().position(|&word| word == value);
        Some([place(buffer)?, place(sample.capacity())?, place(1)?, place(sample.len())?])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_runtime_for_one_thread_has_such_a_queue() {
        assert!(RunQueue::can_be_found());
        assert!(RunQueue::of(&Builder::new_multi_thread().worker_threads(1).build().unwrap()).is_none());
    }
}
