//! What all searches share: their threads and their limits.

mod breadth;
mod depth;
#[cfg(test)]
mod tests;
mod visited;
mod walks;
mod worker;

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use crate::coverage::Coverage;
use crate::memory;
use crate::model::Purpose;
use crate::options::{Limit, Options, Search, Stage};
use crate::path::BadPath;
use crate::rules::Rules;
use seedstorm_kernel::scenario::ScenarioError;
use visited::Visited;
use worker::{Worker, Wrong};

/// How often limits are looked at.
const POLL: Duration = Duration::from_millis(10);
/// What a state is taken to need where the memory of the process is not known.
const BYTES_PER_STATE: u64 = 200;

/// The limits of one search.
#[derive(Clone, Copy)]
pub(crate) struct Task {
    pub(crate) search: Search,
    pub(crate) jobs: usize,
    /// For walks: their steps.
    pub(crate) states: u64,
    pub(crate) deadline: Option<Instant>,
    /// The number of the first walk.
    pub(crate) first_walk: u64,
}

/// The result of one search.
pub(crate) struct Searched {
    pub(crate) stage: Stage,
    pub(crate) coverage: Coverage,
    pub(crate) found: Option<BadPath>,
}

/// What the threads of a search share.
struct Control {
    task: Task,
    stop: AtomicBool,
    states: AtomicU64,
    depth: AtomicU64,
    walks: AtomicU64,
}

impl Control {
    /// Takes over a count of states. Returns whether the search goes on.
    fn count(&self, states: &mut u64, depth: usize) -> bool {
        let states = std::mem::take(states);
        self.depth.fetch_max(depth as u64, Relaxed);
        self.states.fetch_add(states, Relaxed) + states < self.task.states && !self.stop.load(Relaxed)
    }
}

/// How a thread ends.
enum Ended {
    Done,
    Stopped,
    /// Of several paths, the one with the lowest rank counts.
    Found(u64, BadPath),
}

pub(crate) fn run(rules: &Rules<'_>, task: Task, options: &Options<'_>) -> Result<Searched, ScenarioError> {
    let zero = || AtomicU64::new(0);
    let began = Instant::now();
    let control = Control { task, stop: AtomicBool::new(false), states: zero(), depth: zero(), walks: zero() };
    let (visited, pool, walks) = (Visited::new(task.jobs), depth::Pool::new(task.jobs), walks::Queue::new(task));
    let work = || {
        let _until_the_end = pool.closing();
        let purpose = if task.search == Search::Walks { Purpose::Follow } else { Purpose::Search };
        let mut worker = Worker::new(rules, purpose)?;
        let ended = match task.search {
            Search::Breadth => worker.search_breadth(&control, &visited),
            Search::Depth => worker.search_depth(&control, &visited, &pool),
            Search::Walks => worker.walk_on(&control, &walks),
        };
        Ok((ended?, worker.model.coverage))
    };
    let (mut limit, mut peak) = (None, 0);
    let mut stage = |limit: Option<Limit>| {
        let states = control.states.load(Relaxed);
        let used = memory::used().unwrap_or(states * BYTES_PER_STATE);
        peak = used.max(peak);
        let depth = control.depth.load(Relaxed).saturating_sub(rules.nodes.into());
        let walks = control.walks.load(Relaxed);
        Stage { search: task.search, states, depth, walks, took: began.elapsed(), memory: peak, limit }
    };
    let results: Vec<Result<(Ended, Coverage), ScenarioError>> = in_threads(task.jobs, work, || {
        let so_far = stage(None);
        limit = limit.or_else(|| reached_limit(&so_far, task, options));
        control.stop.store(limit.is_some(), Relaxed);
        options.listener.progress(&so_far);
    });
    let (mut coverage, mut paths, mut is_done) = (Coverage::default(), Vec::new(), true);
    for result in results {
        let (ended, seen) = result?;
        coverage.merge(seen);
        match ended {
            Ended::Done => {}
            Ended::Stopped => is_done = false,
            Ended::Found(rank, path) => paths.push((rank, path)),
        }
    }
    let found = paths.into_iter().min_by_key(|(rank, _)| *rank).map(|(_, path)| path);
    let limit = match found {
        Some(_) => Some(Limit::Violation),
        None if is_done => None,
        None => limit.or(Some(Limit::States)),
    };
    let mut stage = stage(limit);
    if limit == Some(Limit::States) {
        // The limit is looked at only now and then.
        stage.states = stage.states.min(task.states);
    }
    Ok(Searched { stage, coverage, found })
}

/// Runs `work` on `jobs` threads, and calls `watch` periodically until all have ended.
fn in_threads<T: Send>(jobs: usize, work: impl Fn() -> T + Sync, mut watch: impl FnMut()) -> Vec<T> {
    thread::scope(|scope| {
        let (alive, ended) = mpsc::channel::<()>();
        let spawn = |_| {
            let (alive, work) = (alive.clone(), &work);
            scope.spawn(move || {
                let _until_the_end = alive;
                work()
            })
        };
        let threads: Vec<_> = (0..jobs).map(spawn).collect();
        drop(alive);
        while ended.recv_timeout(POLL) == Err(RecvTimeoutError::Timeout) {
            watch();
        }
        let results = threads.into_iter().map(|thread| thread.join());
        results.map(|result| result.unwrap_or_else(|panic| std::panic::resume_unwind(panic))).collect()
    })
}

fn reached_limit(so_far: &Stage, task: Task, options: &Options<'_>) -> Option<Limit> {
    match () {
        () if options.stop.load(Relaxed) => Some(Limit::Interrupt),
        () if task.deadline.is_some_and(|deadline| Instant::now() >= deadline) => Some(Limit::Time),
        // Tables grow in leaps. Walks keep their own small.
        () if task.search != Search::Walks && so_far.memory > options.memory / 8 * 7 => Some(Limit::Memory),
        () => None,
    }
}
