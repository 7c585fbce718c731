//! Decides what `seedstorm test` runs next.
//!
//! The planner is a deterministic state machine. It has no thread, clock or file, and does not know the time limit. The
//! limit only cuts its order short, so a longer command continues a shorter one.
//!
//! One worker, the *walker*, records the tests without faults. That is worker 1, or worker 0 if it is alone. When a
//! test has reached a new write route, the attempts at that request enter the ledger. When the recording ends, so do
//! those of the whole suite. Only worker 0 runs seeds. A worker that is free takes the first of these that it can:
//!
//! 1. The first seed, if a test has failed in the recording. It shows whether the suite is broken.
//! 2. The confirmation of a suspected violation, as long as none is confirmed, because that decides the exit code. It
//!    waits until 50 requests or the whole suite are recorded, and the walker records these first.
//! 3. The *first round* of each write route: its most promising fault, its race with itself, and its most promising
//!    race with another request. Also the attempts that have failed in an earlier command, or whose route has changed
//!    since. During the recording, they are left to the walker, which is already at their request. If earlier
//!    commands have made all these, it makes one other attempt, so that the verdict cannot be vacuous.
//! 4. The recording, if it is the walker.
//! 5. Of further attempts, pairs of racing requests, further confirmations and the first four seeds, the kind that is
//!    furthest behind its share of the time. Further attempts get two shares, and each other kind one. Checks of
//!    recovery are the last of the further attempts.
//! 6. The *last pass*, once the whole suite is recorded. It makes the attempts that others have probably made needless,
//!    and repeats the rest without shortcuts.
//!
//! An attempt is judged with as much of the recording as is known when it begins. Later tests can show that a write is
//! only bookkeeping, so each attempt that was made during the recording is made again afterwards: as a confirmation if
//! it has shown a violation, under 3 if it has shown a warning, which is cheap, and otherwise under 6. A complete
//! search thus has the same findings for any number of workers and shards.
//!
//! After a command that has run out of time, the first walk is *reduced*: it leaves out the tests that add nothing. It
//! has the same order, but makes way for the next walk when only its last pass is left, or when one of its tests fails.
//! Its findings stay until the search with all tests has only its last pass left, and has made their attempts.

#[cfg(test)]
mod fake;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::time::Duration;

use seedstorm_oracle::history::Urgency;
use seedstorm_oracle::results::AttemptEnd;

use super::ledger::{Entry, Ledger};
use super::tuning::{FEWEST_STEPS_TO_CONFIRM, SHARE_OF_ATTEMPTS, SHARE_OF_OTHERS};
use super::work::{Assignment, Check, Event, Kind, SeedEnd, Work, WorkResult, Worker, Workload};

/// The snapshots of the seeds belong to the thread of the command, which needs them to explain a failure.
const SEED_WORKER: Worker = 0;

/// The queues in which checks wait. Seeds have none, but have a share of the time too.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Lane {
    Leading,
    Seeds,
    Attempts,
    Pairs,
    Confirmations,
    Last,
}

/// The place of a check in its lane.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Order {
    /// By urgency, and then as the plan has it.
    Planned(Urgency, u32),
    /// By kind, and then by step, so that a worker walks through the suite only once.
    Postponed(Check, usize),
}

/// The next work of a worker.
#[derive(Clone, Copy)]
enum Choice {
    Walk,
    Seed,
    /// The check of the entry with this index.
    Check(Lane, Order, usize),
}

impl Choice {
    fn lane(self) -> Option<Lane> {
        match self {
            Self::Walk => None,
            Self::Seed => Some(Lane::Seeds),
            Self::Check(lane, ..) => Some(lane),
        }
    }
}

/// What a worker is doing.
struct Running {
    began: Duration,
    /// It is `None` for the walk.
    lane: Option<Lane>,
    /// The entry, its check, and whether the whole suite was known.
    attempt: Option<(usize, Check, bool)>,
}

/// The time that the work of a lane has taken, and that of the last one.
#[derive(Clone, Copy, Default)]
struct Spent {
    all: Duration,
    last: Duration,
}

pub(super) struct Planner {
    walker: Worker,
    pub(super) ledger: Ledger,
    /// The next check of each entry that has one and is not running.
    queues: BTreeMap<Lane, BTreeMap<(Order, usize), Check>>,
    running: BTreeMap<Worker, Running>,
    spent: BTreeMap<Lane, Spent>,
    /// How the last seed has ended.
    seed: Option<SeedEnd>,
    has_begun_walk: bool,
    has_begun_last_pass: bool,
}

/// The check with which an attempt begins, and its place if it has not been made yet.
fn first_check(entry: &Entry, index: usize, knows_all: bool) -> (Lane, Order, Check) {
    let (kind, urgency) = (entry.planned.kind, entry.urgency);
    // An early attempt may have been screened already, and what is found must not depend on that.
    let is_thorough = kind == Kind::Optional && !entry.is_early;
    let check = if is_thorough { Check::Thorough { is_repetition: false } } else { Check::Screen };
    let is_superseded = knows_all && entry.position.is_none();
    let lane = match (kind, urgency) {
        (_, Urgency::Failed) => Lane::Leading,
        _ if is_superseded => Lane::Last,
        (Kind::FirstPair, Urgency::NewCall | Urgency::Untried) => Lane::Leading,
        (Kind::FirstPair | Kind::Pair, _) => Lane::Pairs,
        (Kind::Optional, Urgency::NewCall) => Lane::Leading,
        (Kind::Optional, _) => Lane::Last,
        (Kind::First, Urgency::Untried) => Lane::Leading,
        _ if urgency < Urgency::Untried => Lane::Leading,
        _ => Lane::Attempts,
    };
    let order = match lane {
        Lane::Last => Order::Postponed(Check::Thorough { is_repetition: true }, entry.planned.step),
        _ => Order::Planned(urgency, entry.position.unwrap_or(index as u32)),
    };
    (lane, order, check)
}

/// The next check of an attempt, and its place.
fn next_check(ledger: &Ledger, index: usize) -> Option<(Lane, Order, Check)> {
    let (entry, knows_all) = (&ledger.entries[index], ledger.knows_all());
    let postponed = |lane, check| Some((lane, Order::Postponed(check, entry.planned.step), check));
    let Some(last) = entry.checks.last() else {
        return entry.planned.is_own.then(|| first_check(entry, index, knows_all));
    };
    let (end, next) = (last.conclusion.end, last.conclusion.next);
    if knows_all && !last.knew_all {
        return match next {
            _ if ledger.has_violation_in(index) => postponed(Lane::Confirmations, Check::Confirm),
            Some(Check::Repeat) => postponed(Lane::Confirmations, Check::Repeat),
            _ if end >= AttemptEnd::Warned || entry.urgency == Urgency::Failed => {
                postponed(Lane::Leading, Check::Screen)
            }
            Some(Check::Recover) => postponed(Lane::Attempts, Check::Screen),
            _ => postponed(Lane::Last, Check::Screen),
        };
    }
    match next? {
        check @ (Check::Confirm | Check::Repeat) => postponed(Lane::Confirmations, check),
        // These checks repeat the command, and need to know which tests allow that.
        _ if !knows_all => None,
        check @ (Check::Screen | Check::Recover) => postponed(Lane::Attempts, check),
        Check::Thorough { .. } if entry.position.is_none() => None,
        check if entry.urgency == Urgency::FailedWhenRepeated => postponed(Lane::Leading, check),
        check => postponed(Lane::Last, check),
    }
}

impl Planner {
    pub(super) fn new(workers: NonZeroUsize, ledger: Ledger) -> Self {
        let (queues, running, spent) = Default::default();
        let walker = usize::from(workers.get() > 1);
        Self { walker, ledger, queues, running, spent, seed: None, has_begun_walk: false, has_begun_last_pass: false }
    }

    /// The time that all workers have spent on first and further attempts.
    pub(super) fn time_of_attempts(&self) -> Duration {
        [Lane::Leading, Lane::Attempts].iter().filter_map(|lane| self.spent.get(lane)).map(|spent| spent.all).sum()
    }

    /// Whether a reduced walk has had its turn.
    fn makes_way(&self) -> bool {
        self.ledger.is_reduced() && (self.has_only_last_pass() || !self.ledger.failed_tests().is_empty())
    }

    fn has_only_last_pass(&self) -> bool {
        let is_busy = self.running.values().any(|it| !matches!(it.lane, Some(Lane::Seeds | Lane::Last)));
        self.ledger.knows_all() && !is_busy && self.queues.iter().all(|(lane, it)| *lane == Lane::Last || it.is_empty())
    }

    /// Whether any worker records or makes a check.
    fn is_busy(&self) -> bool {
        self.running.values().any(|running| running.lane != Some(Lane::Seeds))
    }

    /// Whether no worker will get any further work.
    pub(super) fn is_done(&self) -> bool {
        let has_work = self.is_busy() || self.queues.values().any(|queue| !queue.is_empty());
        let is_complete = self.ledger.knows_all() && !self.ledger.is_reduced() && !has_work;
        self.seed == Some(SeedEnd::EndsSearch) || is_complete && !self.needs_seed_at_once()
    }

    fn needs_seed_at_once(&self) -> bool {
        !self.ledger.failed_tests().is_empty() && self.seed.is_none()
    }

    /// What this worker should do next. If there is nothing, it asks again when another one has finished.
    pub(super) fn next(&mut self, worker: Worker, elapsed: Duration) -> Option<Work> {
        if self.is_done() {
            return None;
        }
        if self.makes_way() {
            if self.is_busy() {
                return None;
            }
            self.ledger.end_reduced_walk();
            (self.queues, self.has_begun_walk) = Default::default();
        }
        let choice = self.choose(worker)?;
        let (work, attempt) = match choice {
            Choice::Walk if !self.has_begun_walk => {
                self.has_begun_walk = true;
                (Work::BeginWalk(self.ledger.left_out.clone()), None)
            }
            Choice::Walk => (Work::Walk, None),
            Choice::Seed => (Work::Seed, None),
            Choice::Check(lane, order, entry) => {
                let check = self.queues.get_mut(&lane)?.remove(&(order, entry))?;
                let (id, rank) = (self.ledger.entries[entry].planned.id, self.ledger.rank(entry, check));
                let assignment = Assignment { id, check, rank, known: self.ledger.known() };
                (Work::Attempt(assignment), Some((entry, check, self.ledger.knows_all())))
            }
        };
        self.running.insert(worker, Running { began: elapsed, lane: choice.lane(), attempt });
        Some(work)
    }

    /// The order of all work, as the first comment of this file has it.
    fn choose(&self, worker: Worker) -> Option<Choice> {
        let knows_all = self.ledger.knows_all();
        let may_confirm = knows_all || self.ledger.steps() >= FEWEST_STEPS_TO_CONFIRM;
        let queue = |lane| self.queues.get(&lane).into_iter().flatten();
        let first_in = |lane| queue(lane).next().map(|(&(order, entry), _)| Choice::Check(lane, order, entry));

        if worker == SEED_WORKER && self.needs_seed_at_once() {
            return Some(Choice::Seed);
        }
        let deciding = if may_confirm { self.ledger.deciding_suspects() } else { Vec::new() };
        if let Some((&(order, entry), _)) = queue(Lane::Confirmations).find(|((_, entry), _)| deciding.contains(entry))
        {
            return Some(Choice::Check(Lane::Confirmations, order, entry));
        }
        if worker == self.walker && !may_confirm && !self.ledger.deciding_suspects().is_empty() {
            return Some(Choice::Walk);
        }
        if knows_all || worker == self.walker {
            if let Some(leading) = first_in(Lane::Leading) {
                return Some(leading);
            }
            if !knows_all {
                let has_attempt = [Lane::Leading, Lane::Attempts].iter().any(|lane| self.spent.contains_key(lane));
                return first_in(Lane::Attempts).filter(|_| !has_attempt).or(Some(Choice::Walk));
            }
        }
        // An attempt that has left its suspicion to another one waits until that is decided.
        let may_repeat =
            !self.running.values().any(|it| it.attempt.is_some_and(|(_, check, _)| check == Check::Confirm));
        let has_confirmation =
            may_confirm && queue(Lane::Confirmations).next().is_some_and(|(_, &it)| it != Check::Repeat || may_repeat);
        let has_seed = worker == SEED_WORKER && self.seed.is_none_or(|end| end == SeedEnd::More);
        let shared = [
            has_seed.then_some(Choice::Seed),
            first_in(Lane::Attempts),
            first_in(Lane::Pairs),
            first_in(Lane::Confirmations).filter(|_| has_confirmation),
        ];
        let furthest_behind = shared.into_iter().flatten().min_by_key(|it| it.lane().map(|lane| self.used_share(lane)));
        furthest_behind.or_else(|| first_in(Lane::Last))
    }

    /// The time of a lane for each of its shares. Work in progress is assumed to take as long as the last one.
    fn used_share(&self, lane: Lane) -> Duration {
        let Spent { all, last } = self.spent.get(&lane).copied().unwrap_or_default();
        let running = self.running.values().filter(|running| running.lane == Some(lane)).count() as u32;
        (all + last * running) / if lane == Lane::Attempts { SHARE_OF_ATTEMPTS } else { SHARE_OF_OTHERS }
    }

    fn enqueue(&mut self, entry: usize) {
        if let Some((lane, order, check)) = next_check(&self.ledger, entry) {
            self.queues.entry(lane).or_default().insert((order, entry), check);
        }
    }

    /// Records the result of a worker's work, and returns what the user should be told.
    pub(super) fn finished(&mut self, worker: Worker, result: WorkResult, elapsed: Duration) -> Vec<Event> {
        let Some(Running { began, lane, attempt }) = self.running.remove(&worker) else { return Vec::new() };
        if let Some(lane) = lane {
            let spent = self.spent.entry(lane).or_default();
            spent.last = elapsed.saturating_sub(began);
            spent.all += spent.last;
        }
        let mut events = Vec::new();
        match (result, attempt) {
            (WorkResult::Walked(walked), _) => {
                let known = self.ledger.entries.len();
                self.ledger.add_walk(*walked);
                if self.ledger.knows_all() {
                    events.extend(self.plan_whole_suite());
                } else {
                    (known..self.ledger.entries.len()).for_each(|entry| self.enqueue(entry));
                }
            }
            (WorkResult::Seed(end), _) => self.seed = Some(end),
            (WorkResult::Checked(checked), Some((entry, check, knew_all))) => {
                events = self.ledger.add_check(entry, check, knew_all, checked);
                self.enqueue(entry);
                events.extend(self.announce_last_pass());
            }
            (WorkResult::Checked(_) | WorkResult::Stopped, _) => {}
        }
        if self.has_only_last_pass() {
            events.extend(self.ledger.close_reduced_walks());
        }
        events
    }

    /// Gives each attempt its place now that the whole suite is known.
    fn plan_whole_suite(&mut self) -> Option<Event> {
        self.queues.clear();
        let running: Vec<usize> = self.running.values().filter_map(|it| Some(it.attempt?.0)).collect();
        for entry in self.ledger.of_walk().filter(|entry| !running.contains(entry)) {
            self.enqueue(entry);
        }
        let results = self.ledger.results();
        let (tests, calls) = (results.tests, results.points.len() as u64);
        (calls > 0).then(|| Event::Recorded(Workload { tests, calls, runs: self.ledger.progress().planned }))
    }

    fn announce_last_pass(&mut self) -> Option<Event> {
        if self.has_begun_last_pass || !self.ledger.knows_all() || self.ledger.is_reduced() {
            return None;
        }
        let progress = self.ledger.progress();
        self.has_begun_last_pass = progress.left + progress.pairs_left == 0 && progress.left_in_last_pass > 0;
        self.has_begun_last_pass.then_some(Event::LastPassBegan(progress.left_in_last_pass))
    }
}
