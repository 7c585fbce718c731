//! Depth first: it keeps only the hashes of states, and several threads share the work.
//!
//! Nodes need not be `Send`, so each thread has its own model. Work goes from one to another as the path to a state.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};

use super::{Control, Ended, Visited, Worker};
use crate::world::{Step, World};

use seedstorm_kernel::scenario::ScenarioError;

/// A thread tells the others how far it is after this many states.
const BATCH: u64 = 256;

/// The states that no thread has taken yet.
pub(super) struct Pool {
    shared: Mutex<Shared>,
    changed: Condvar,
    /// Whether a thread waits for work.
    is_wanted: AtomicBool,
    is_closed: AtomicBool,
}

struct Shared {
    paths: Vec<Vec<Step>>,
    /// Threads that do not wait.
    busy: usize,
    jobs: usize,
}

/// Ends the search for all when one thread ends, however it does.
pub(super) struct Closing<'a>(&'a Pool);

impl Drop for Closing<'_> {
    fn drop(&mut self) {
        let _shared = self.0.lock();
        self.0.is_closed.store(true, Relaxed);
        self.0.changed.notify_all();
    }
}

impl Pool {
    pub(super) fn new(jobs: usize) -> Self {
        let shared = Mutex::new(Shared { paths: vec![Vec::new()], busy: jobs, jobs });
        Self { shared, changed: Condvar::new(), is_wanted: AtomicBool::new(false), is_closed: AtomicBool::new(false) }
    }

    pub(super) fn closing(&self) -> Closing<'_> {
        Closing(self)
    }

    fn lock(&self) -> MutexGuard<'_, Shared> {
        self.shared.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits for work. Returns `None` when no thread has any.
    fn take(&self) -> Option<Vec<Step>> {
        let mut shared = self.lock();
        shared.busy -= 1;
        while shared.paths.is_empty() && shared.busy > 0 && !self.is_closed.load(Relaxed) {
            self.is_wanted.store(true, Relaxed);
            shared = self.changed.wait(shared).unwrap_or_else(PoisonError::into_inner);
        }
        let path = shared.paths.pop()?;
        shared.busy += 1;
        Some(path)
    }

    fn give(&self, path: Vec<Step>) {
        let mut shared = self.lock();
        shared.paths.push(path);
        self.is_wanted.store(shared.paths.len() + shared.busy < shared.jobs, Relaxed);
        self.changed.notify_one();
    }
}

/// A state that is still to be expanded. It is one step from the state at `depth` on the present path.
struct Pending {
    world: World,
    depth: usize,
    step: Option<Step>,
}

impl Worker<'_> {
    pub(super) fn search_depth(
        &mut self,
        control: &Control,
        visited: &Visited,
        pool: &Pool,
    ) -> Result<Ended, ScenarioError> {
        let mut unused: Vec<World> = Vec::new();
        while let Some(mut path) = pool.take() {
            let (world, _) = self.model.follow(&path, |_, _| {});
            let mut deepest = 0;
            let mut stack = VecDeque::from([Pending { world, depth: path.len(), step: None }]);
            while let Some(Pending { world, depth, step }) = stack.pop_back() {
                path.truncate(depth);
                path.extend(step);
                deepest = path.len().max(deepest);
                let expanded = self.expand(&world, visited, |step, after| {
                    let mut world = unused.pop().unwrap_or_else(|| after.clone());
                    world.clone_from(after);
                    stack.push_back(Pending { world, depth: path.len(), step: Some(step) });
                });
                unused.push(world);
                if let Err(wrong) = expanded
                    && let Some(found) = self.bad_path(path.clone(), wrong)?
                {
                    control.count(&mut self.uncounted, deepest);
                    return Ok(Ended::Found(0, found));
                }
                let is_due = self.uncounted >= BATCH.min(control.task.states) && !stack.is_empty();
                let is_over = control.stop.load(Relaxed) || pool.is_closed.load(Relaxed);
                if is_over || is_due && !control.count(&mut self.uncounted, deepest) {
                    control.count(&mut self.uncounted, deepest);
                    return Ok(Ended::Stopped);
                }
                // The oldest state is likely to have the most below it.
                if stack.len() > 1
                    && pool.is_wanted.load(Relaxed)
                    && let Some(Pending { depth, step, .. }) = stack.pop_front()
                {
                    pool.give(path[..depth].iter().copied().chain(step).collect());
                }
            }
            control.count(&mut self.uncounted, deepest);
        }
        Ok(Ended::Done)
    }
}
