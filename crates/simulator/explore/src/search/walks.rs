//! Random walks over the same moves. They remember nothing, and reach states that no search gets to.
//!
//! Each walk draws its own habits: how often timers fire and nodes crash, and which messages are slow. Its number alone
//! decides it.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use super::{Control, Ended, Task, Worker, Wrong};
use crate::coverage::MAX_IN_TRANSIT;
use crate::model::{Model, Purpose};
use crate::world::{Move, Step, World};
use seedstorm_base::ids::{Endpoint, NodeId};
use seedstorm_base::rng::{RandomSource, RngKey, Seed, Stream, scale};
use seedstorm_kernel::scenario::ScenarioError;

/// Maximum number of steps of a walk.
const LENGTH: usize = 1_000;
/// Number of steps between two checks of the history and of all nodes. The last state is always checked.
const CHECK_EVERY: usize = 8;
/// A model is replaced after this many steps. Walks seldom meet, so its tables would only grow.
const MAX_AGE: u64 = 10_000;
/// The weight of an ordinary message. A slow one has 1.
const USUAL: u64 = 1 << 12;

/// The numbers of the walks.
pub(super) struct Queue {
    next: AtomicU64,
    /// The lowest that has found something. All before it are finished, so it does not depend on the threads.
    found: AtomicU64,
}

impl Queue {
    pub(super) fn new(task: Task) -> Self {
        Self { next: AtomicU64::new(task.first_walk), found: AtomicU64::new(u64::MAX) }
    }
}

/// The habits of one walk.
struct Habits {
    key: RngKey,
    rng: Stream,
    timer: u64,
    crash: u64,
    request: u64,
    retry: u64,
    sync: u64,
    /// A message is duplicated or lost this many times less often than it arrives.
    mishap: u64,
    /// A crash cuts a turn short with probability 1 / `strike`.
    strike: u64,
    /// A message is slow with probability 1 / `slow`.
    slow: u64,
    /// Mean number of steps until the slow messages are drawn again.
    patience: u64,
    /// A node whose messages are slow for now, and whether those to it are too.
    apart: Option<(NodeId, bool)>,
}

impl Habits {
    fn of_walk(number: u64) -> Self {
        let key = RngKey::new(Seed(number)).fold_in_str("walk");
        let mut rng = key.stream();
        let mut power = |low: u64, high: u64| 1u64 << (low + rng.below(high - low + 1));
        let (timer, crash, request, retry, sync) = (power(4, 10), power(2, 8), power(6, 12), power(3, 9), power(8, 13));
        let (mishap, strike, slow, patience) = (power(2, 7), power(3, 9), power(1, 8), power(3, 7));
        Self { key, rng, timer, crash, request, retry, sync, mishap, strike, slow, patience, apart: None }
    }

    fn weight(&self, model: &Model<'_>, what: Move) -> u64 {
        match what {
            Move::Deliver(sent) | Move::Duplicate(sent) | Move::Lose(sent) => {
                let [from, to] = model.envelopes[sent].link();
                let is_apart = self
                    .apart
                    .is_some_and(|(node, both)| from == Endpoint::Node(node) || both && to == Endpoint::Node(node));
                let is_between_nodes = matches!((from, to), (Endpoint::Node(_), Endpoint::Node(_)));
                let is_slow =
                    is_apart && is_between_nodes || scale(self.key.fold_in(sent.content_hash()).bits(), self.slow) == 0;
                let usual = if is_slow { 1 } else { USUAL };
                if matches!(what, Move::Deliver(_)) { usual } else { usual / self.mishap }
            }
            Move::Fire(..) => self.timer,
            Move::Crash(_) => self.crash,
            Move::Ask(..) => self.request,
            Move::Retry(..) => self.retry,
            Move::Sync(_) => self.sync,
            Move::Boot(_) | Move::Heal => USUAL / 4,
        }
    }

    fn choose(&mut self, model: &Model<'_>, moves: &[Move]) -> Option<Move> {
        if self.rng.below(self.patience) == 0 {
            let nodes = u64::from(model.rules.nodes);
            let node = self.rng.below(nodes * 3 / 2 + 1);
            self.apart = (node < nodes).then(|| (NodeId(node as u32), self.rng.below(4) > 0));
            self.key = self.key.fold_in(node);
        }
        let mut left = self.rng.below(moves.iter().map(|&what| self.weight(model, what)).sum::<u64>().max(1));
        moves.iter().copied().find(|&what| left.checked_sub(self.weight(model, what)).map(|rest| left = rest).is_none())
    }
}

impl Worker<'_> {
    pub(super) fn walk_on(&mut self, control: &Control, queue: &Queue) -> Result<Ended, ScenarioError> {
        let mut steps = Vec::new();
        loop {
            let number = queue.next.fetch_add(1, Relaxed);
            if number > queue.found.load(Relaxed) {
                return Ok(Ended::Stopped);
            }
            let walked = self.walk(number, &mut steps);
            control.walks.fetch_add(1, Relaxed);
            let goes_on = control.count(&mut (steps.len() as u64), steps.len());
            if let Err(wrong) = walked
                && let Some(path) = self.bad_path(steps.clone(), wrong)?
            {
                queue.found.fetch_min(number, Relaxed);
                return Ok(Ended::Found(number, path));
            }
            if !goes_on {
                return Ok(Ended::Stopped);
            }
            if self.model.age > MAX_AGE {
                let new = Model::new(self.model.rules, Purpose::Follow)?;
                let old = std::mem::replace(&mut self.model, new);
                self.model.coverage = old.coverage;
            }
        }
    }

    /// Replaces `steps` with those of a walk.
    pub(super) fn walk(&mut self, number: u64, steps: &mut Vec<Step>) -> Result<(), Wrong> {
        let (mut habits, mut world) = (Habits::of_walk(number), self.model.start());
        steps.clear();
        while steps.len() < LENGTH && world.transit.len() <= MAX_IN_TRANSIT {
            self.model.list_moves(&world, &mut self.moves);
            let Some(what) = habits.choose(&self.model, &self.moves) else { break };
            steps.push(self.step(&mut habits, &world, what)?);
            std::mem::swap(&mut world, &mut self.after);
            if steps.len().is_multiple_of(CHECK_EVERY) {
                self.check_as_end(&world)?;
            }
        }
        self.check_as_end(&world)?;
        self.check_recovery(&world)
    }

    fn check_as_end(&mut self, world: &World) -> Result<(), Wrong> {
        self.model.check_as_end(world).map_err(|violation| Wrong::Unsafe(Vec::new(), violation))
    }

    fn step(&mut self, habits: &mut Habits, world: &World, what: Move) -> Result<Step, Wrong> {
        let mut step = Step { what, branch: 0 };
        let strikes = habits.rng.below(habits.strike) == 0;
        let (branches, mut result) = self.model.apply_some(world, step, strikes, &mut self.after);
        if branches.all > 1 && result.is_ok() {
            let first = if branches.whole < branches.all { branches.whole } else { 0 };
            step.branch = first + habits.rng.below((branches.all - first).into()) as u32;
            result = self.model.apply_some(world, step, strikes, &mut self.after).1;
        }
        result.map(|_| step).map_err(|violation| Wrong::Unsafe(vec![step], violation))
    }
}
