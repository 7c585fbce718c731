//! What all searches share: their threads and limits, and what is checked in a state.

mod breadth;
mod depth;
#[cfg(test)]
mod tests;
mod visited;
mod walks;

use std::rc::Rc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use crate::coverage::{Coverage, Gap, MAX_IN_TRANSIT};
use crate::finding::Finding;
use crate::model::{Model, Progress, Purpose, Recovery};
use crate::path::BadPath;
use crate::rules::Rules;
use crate::world::{Move, Step, World};
use crate::{Limit, Options, Search, Stage, memory};
use seedstorm_base::rng::content_hash;
use seedstorm_kernel::scenario::ScenarioError;
use seedstorm_model::property::Violation;
use visited::{Recent, Visited};

/// How often limits are looked at.
const POLL: Duration = Duration::from_millis(10);
/// What a state is taken to need where the memory of the process is not known.
const BYTES_PER_STATE: u64 = 200;
/// How often one thread asks ordinary runs about nodes that do not recover in the model.
const MAX_DOUBTS: u32 = 50;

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
    let results: Vec<Result<(Ended, Coverage), ScenarioError>> = thread::scope(|scope| {
        let (alive, ended) = mpsc::channel::<()>();
        let spawn = |_| {
            let (alive, work, pool) = (alive.clone(), &work, &pool);
            scope.spawn(move || {
                let _until_the_end = (alive, pool.closing());
                work()
            })
        };
        let threads: Vec<_> = (0..task.jobs).map(spawn).collect();
        drop(alive);
        while ended.recv_timeout(POLL) == Err(RecvTimeoutError::Timeout) {
            let so_far = stage(None);
            limit = limit.or_else(|| reached_limit(&so_far, task, options));
            control.stop.store(limit.is_some(), Relaxed);
            options.listener.progress(&so_far);
        }
        threads
            .into_iter()
            .map(|thread| thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
            .collect()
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
        // How far threads get past the limit differs from run to run.
        stage.states = stage.states.min(task.states);
    }
    Ok(Searched { stage, coverage, found })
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

/// One thread of a search.
struct Worker<'a> {
    model: Model<'a>,
    moves: Vec<Move>,
    after: World,
    recent: Recent,
    /// The states that it has found and not yet reported. Those before all nodes have booted do not count.
    uncounted: u64,
    doubts: u32,
}

/// What is wrong with a state.
enum Wrong {
    /// These steps from it violate a property.
    Unsafe(Vec<Step>, Rc<Violation>),
    /// The nodes do not recover from it, certainly or not.
    Stuck(Rc<Violation>, bool),
}

impl<'a> Worker<'a> {
    fn new(rules: &'a Rules<'a>, purpose: Purpose) -> Result<Self, ScenarioError> {
        let mut model = Model::new(rules, purpose)?;
        Ok(Self { after: model.start(), model, moves: Vec::new(), recent: Recent::new(), uncounted: 0, doubts: 0 })
    }

    /// Takes every step from a state, checks the states that are new, and hands them on.
    fn expand(&mut self, world: &World, visited: &Visited, mut new: impl FnMut(Step, &World)) -> Result<(), Wrong> {
        if world.transit.len() > MAX_IN_TRANSIT {
            self.model.coverage.gaps.insert(Gap::Flood);
            return self.check_recovery(world);
        }
        self.model.list_moves(world, &mut self.moves);
        let mut has_new = false;
        for &what in &self.moves {
            let (mut step, mut branches) = (Step { what, branch: 0 }, 1);
            while step.branch < branches {
                let (all, result) = self.model.apply(world, step, &mut self.after);
                let unsafe_step = |violation| Wrong::Unsafe(vec![step], violation);
                let state = (result.map_err(unsafe_step)? == Progress::Moved).then(|| content_hash(&self.after));
                if state.is_some_and(|state| self.recent.insert(state) && visited.insert(state)) {
                    self.model.check_as_end(&self.after).map_err(unsafe_step)?;
                    has_new = true;
                    self.uncounted +=
                        u64::from(self.after.seats.last().is_some_and(|&last| self.model.seats[last].life > 0));
                    new(step, &self.after);
                }
                (step.branch, branches) = (step.branch + 1, all.all);
            }
        }
        // If the nodes cannot recover from a state, they cannot from any later one. So the last states are enough: those
        // without a move, and one of each circle that has no exit. The last that is found of it has no new successor.
        let is_last = |worker: &mut Self| worker.moves.is_empty() || worker.model.never_rests(world, &mut worker.moves);
        if self.model.rules.explore.liveness && !has_new && is_last(self) { self.check_recovery(world) } else { Ok(()) }
    }

    fn check_recovery(&mut self, world: &World) -> Result<(), Wrong> {
        if !self.model.rules.explore.liveness {
            return Ok(());
        }
        match self.model.recovery(world) {
            Recovery::Recovers => Ok(()),
            Recovery::Breaks(steps, violation) => Err(Wrong::Unsafe(steps, violation)),
            Recovery::Fails(violation, is_certain) => Err(Wrong::Stuck(violation, is_certain)),
        }
    }

    /// The path to report for what is wrong after these steps. After the heal a model has only one order of events, so
    /// an ordinary run decides about liveness.
    fn bad_path(&mut self, steps: Vec<Step>, wrong: Wrong) -> Result<Option<BadPath>, ScenarioError> {
        let (violation, is_certain) = match wrong {
            Wrong::Unsafe(last, violation) => {
                return Ok(Some(BadPath::unsafe_after([steps, last].concat(), violation)));
            }
            Wrong::Stuck(violation, is_certain) => (Rc::unwrap_or_clone(violation), is_certain),
        };
        let path = BadPath { steps, violation, is_liveness: true };
        self.doubts = self.doubts.saturating_add(1);
        if self.doubts <= MAX_DOUBTS && Finding::of(self.model.rules, &path, false)?.run.is_some() {
            return Ok(Some(path));
        }
        if is_certain || self.doubts > MAX_DOUBTS {
            self.model.coverage.gaps.insert(Gap::Recovery);
        }
        Ok(None)
    }
}
