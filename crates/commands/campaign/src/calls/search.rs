//! The attempts that one reference run leads to, or its first part. All threads work on them.

use std::collections::VecDeque;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use seedstorm_kernel::scenario::Reproducer;
use seedstorm_model::fault::FaultEntry;
use seedstorm_oracle::attempts::{Attempt, Services, attempts};
use seedstorm_oracle::experiment::Experiment;
use seedstorm_oracle::history::Urgency;
use seedstorm_oracle::results::{AttemptEnd, CallFinding, CallResults, Gap};

use super::earlier::{Earlier, is_superseded};
use super::investigation::Investigation;
use super::queue::{Pass, Queue, Task};
use super::runs::{Finished, Halt, Runs};
use super::trunk::{Recorded, Trunk};
use super::{EnumerationOptions, Progress, Workload};

/// An attempt takes about as long as this many steps of the reference run.
const STEPS_OF_BRANCH: f64 = 5.0;
/// A confirmation takes a run from the boot, and up to this many times as long as the attempt has taken so far.
const CONFIRMATION_FACTOR: u32 = 3;
/// How many runs of scripts without a fault are kept for other attempts.
const MOST_CONTROLS: usize = 256;
/// How many runs are kept from the searches of parts of the suite. A later search repeats the others.
const MOST_EARLY_RUNS: usize = 512;

/// The branches that were made while the suite was being recorded, with their faults.
pub(super) type EarlyRuns = Arc<Mutex<Vec<(FaultEntry, Arc<Finished>)>>>;

pub(super) struct Search<'a> {
    pub(super) runs: Runs<'a>,
    options: &'a EnumerationOptions<'a>,
    pub(super) recorded: Recorded,
    /// The attempts of this shard in the order in which they are made, with their ranks.
    pub(super) attempts: Vec<(u32, Attempt)>,
    /// How many of them are at the front because they are the first of their routes, or because these have changed.
    leading: usize,
    /// The number of the attempts of all shards.
    ranks: u32,
    queue: Mutex<Queue>,
    early_runs: EarlyRuns,
    controls: Mutex<VecDeque<Arc<Finished>>>,
    pub(super) has_checked_dead_link: AtomicBool,
    results: Mutex<CallResults>,
    /// The violations that it has announced and then dismissed.
    pub(super) dismissed: Mutex<Vec<CallFinding>>,
}

pub(super) fn locked<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Whether an attempt is made while the suite is still being recorded.
fn is_early(attempt: &Attempt, urgency: Urgency, options: &EnumerationOptions<'_>) -> bool {
    // The other threads have nothing else to do, and a suite such as that of Parse Server takes all of the time.
    if options.jobs.get() > 1 {
        return attempt.is_pair() || !attempt.is_optional();
    }
    // The rest of the suite may have a changed route, which comes before all others while there is time.
    let takes_all_routes = !options.history.knows_all_routes() || options.observer.is_half_time();
    !attempt.is_optional() && (urgency <= Urgency::Failed || attempt.is_first_of_route() && takes_all_routes)
}

impl<'a> Search<'a> {
    pub(super) fn new(
        (runs, recorded): (Runs<'a>, Recorded),
        services: &dyn Services,
        options: &'a EnumerationOptions<'a>,
        early_runs: EarlyRuns,
        earlier: &Earlier,
    ) -> Self {
        let (all, mut results) = attempts(&recorded.reference, services);
        if !recorded.is_whole {
            // The rest of the suite may close these gaps.
            results = CallResults { points: results.points, ..CallResults::default() };
        }
        let (ranks, (index, shards), history) = (results.count_attempts(), options.shard, options.history);
        let mut urgencies = history.urgencies(&recorded.reference, all.iter());
        for (urgency, attempt) in urgencies.iter_mut().zip(&all) {
            *urgency = earlier.urgency((attempt.key(), attempt.step), *urgency);
        }
        let mut own: Vec<_> = (0_u32..).zip(all).filter(|(_, attempt)| attempt.shard(shards) == index).collect();
        let urgency = |rank: u32| urgencies[rank as usize];
        own.retain(|(rank, attempt)| recorded.is_whole || is_early(attempt, urgency(*rank), options));
        own.sort_by_key(|(rank, _)| urgency(*rank));
        let (mut waiting, mut pairs, mut optional) = (VecDeque::new(), VecDeque::new(), Vec::new());
        for (index, (rank, attempt)) in own.iter().enumerate() {
            match (attempt.is_optional(), urgency(*rank)) {
                (_, Urgency::Failed) if attempt.is_pair() => waiting.push_back(Task::of_pair(index)),
                _ if attempt.is_pair() => pairs.push_back(Task::of_pair(index)),
                (true, Urgency::NewCall | Urgency::Failed) => waiting.push_back(Task::new(index, Pass::Last, false)),
                (true, _) => optional.push((index, attempt.step)),
                (false, Urgency::FailedWhenRepeated) if recorded.is_whole => {
                    waiting.extend([Task::new(index, Pass::Search, false), Task::new(index, Pass::Last, true)]);
                }
                (false, _) => waiting.push_back(Task::new(index, Pass::Search, false)),
            }
        }
        let is_leading = |(rank, it): &(u32, Attempt)| it.is_first_of_route() || urgency(*rank) < Urgency::Untried;
        let leading = waiting.iter().take_while(|task| is_leading(&own[task.index])).count();
        Self {
            queue: Mutex::new(Queue::new(waiting, &optional, !recorded.is_whole).with_pairs(pairs, leading)),
            runs,
            options,
            recorded,
            attempts: own,
            leading,
            ranks,
            early_runs,
            controls: Mutex::default(),
            has_checked_dead_link: AtomicBool::new(false),
            results: Mutex::new(results),
            dismissed: Mutex::default(),
        }
    }

    pub(super) fn results(&self) -> MutexGuard<'_, CallResults> {
        locked(&self.results)
    }

    pub(super) fn queue(&self) -> MutexGuard<'_, Queue> {
        locked(&self.queue)
    }

    /// Adds the attempts of this search. Those that have passed count only for runs with the same settings.
    pub(super) fn add_to(&self, earlier: &mut Earlier, has_same_settings: bool) {
        let results = self.results();
        let violations = results.unconfirmed.iter().chain(&results.findings).filter(|it| !it.rule.is_warning());
        let suspects: Vec<u32> = violations.map(|finding| finding.rank % self.ranks).collect();
        for (rank, attempt) in &self.attempts {
            let end = results.points[attempt.place.0].attempts[attempt.place.1].end;
            let end = if suspects.contains(rank) { AttemptEnd::Violated } else { end };
            if end == AttemptEnd::Violated || has_same_settings && !attempt.is_pair() {
                earlier.add((attempt.key(), attempt.step), end);
            }
        }
    }

    /// Its results and its progress, with those of earlier searches for the attempts that it has not begun to repeat.
    pub(super) fn joined_with(&self, earlier: &Earlier) -> (CallResults, Progress) {
        let mut results = self.results().clone();
        let queue = self.queue();
        let mut progress = queue.progress();
        for (index, (_, attempt)) in self.attempts.iter().enumerate() {
            let is_open = !attempt.is_optional() && !queue.has_made(index);
            if let Some(end) = earlier.end((attempt.key(), attempt.step)).filter(|_| is_open) {
                let known = &mut results.points[attempt.place.0].attempts[attempt.place.1];
                (known.end, known.awaits_last_pass) = (end, true);
                progress.made += 1;
                // The search is complete only when it has judged all attempts by its own reference run.
                progress.left = progress.left.saturating_sub(1).max(1);
            }
        }
        (results, progress)
    }

    /// Whether it has made all attempts of the whole suite that could show this finding of an early search again.
    pub(super) fn has_tried_all_like(&self, finding: &CallFinding, early: &Self) -> bool {
        let (progress, rank) = (self.queue().progress(), finding.rank % early.ranks);
        let Some((_, own)) = early.attempts.iter().find(|it| it.0 == rank) else { return false };
        let results = self.results();
        let end = |it: &Attempt| results.points[it.place.0].attempts[it.place.1].end;
        let ends = self.attempts.iter().map(|(_, it)| ((it.key(), it.step), end(it)));
        self.recorded.is_whole && is_superseded((own.key(), own.step), ends, progress)
    }

    /// What there is to do, unless there is no call to break.
    pub(super) fn workload(&self) -> Option<Workload> {
        let (Recorded { reference, time_of_tests, .. }, runs) = (&self.recorded, self.queue().progress().planned);
        let branch = time_of_tests.mul_f64((STEPS_OF_BRANCH / reference.steps().max(1) as f64).min(1.0));
        let time = branch.mul_f64(runs as f64 / self.options.jobs.get() as f64);
        let calls = self.results().points.len() as u64;
        (calls > 0).then_some(Workload { tests: reference.tests() as u64, calls, runs, time })
    }

    /// Whether the most promising attempts have begun.
    pub(super) fn has_begun_leading(&self) -> bool {
        self.queue().started() >= self.leading
    }

    /// Of equal findings, that of a run with shortcuts is kept. The last pass then need not confirm it again.
    pub(super) fn rank_of(&self, task: &Task) -> u32 {
        self.attempts[task.index].0 + if task.pass == Pass::Last && task.is_resumed { self.ranks } else { 0 }
    }

    /// Runs an experiment, unless that was done while the suite was being recorded.
    pub(super) fn branch(
        &self,
        trunk: &mut Trunk<'_>,
        step: usize,
        experiment: Experiment,
        fault: &FaultEntry,
    ) -> Result<Arc<Finished>, Halt> {
        let is_same = |(other, run): &&(FaultEntry, Arc<Finished>)| other == fault && run.experiment == experiment;
        if let Some((_, run)) = locked(&self.early_runs).iter().find(is_same) {
            return Ok(Arc::clone(run));
        }
        trunk.go_to(step)?;
        let run = Arc::new(trunk.branch(step, experiment, fault)?);
        let mut early_runs = locked(&self.early_runs);
        if !self.recorded.is_whole && early_runs.len() < MOST_EARLY_RUNS {
            early_runs.push((fault.clone(), Arc::clone(&run)));
        }
        Ok(run)
    }

    /// As [`branch`](Self::branch), for a run that several attempts at a step need.
    pub(super) fn shared_branch(
        &self,
        trunk: &mut Trunk<'_>,
        step: usize,
        experiment: Experiment,
        fault: &FaultEntry,
    ) -> Result<Arc<Finished>, Halt> {
        if let Some(run) = locked(&self.controls).iter().find(|run| run.experiment == experiment) {
            return Ok(Arc::clone(run));
        }
        let run = self.branch(trunk, step, experiment, fault)?;
        let mut controls = locked(&self.controls);
        controls.truncate(MOST_CONTROLS - 1);
        controls.push_front(Arc::clone(&run));
        Ok(run)
    }

    /// Makes one pass over one attempt. Returns `false` if there is none to make, or if the enumeration is stopped.
    pub(super) fn work_once(&self, trunk: &mut Trunk<'a>) -> bool {
        let observer = self.options.observer;
        let Some(mut task) = self.queue().next(|needed| observer.is_confirmation_due(needed)) else { return false };
        if trunk.runs.stepping != self.runs.stepping {
            *trunk = Trunk::new(self.runs.clone());
        }
        observer.progressed(self.queue().progress());
        let (attempt, rank, began) = (&self.attempts[task.index].1, self.rank_of(&task), Instant::now());
        let result = Investigation::new(self, trunk, &mut task).run();
        trunk.refusal.take().into_iter().for_each(|why| self.results().add_gap(Gap::NoSnapshot(why)));
        let (end, excused, next_pass) = match result {
            Ok(result) => result,
            Err(Halt::Stopped) => return false,
            Err(Halt::Failed(why)) => {
                self.results().add_gap(Gap::FailedRun(why));
                (task.end.unwrap_or(AttemptEnd::Inconclusive), 0, None)
            }
        };
        if next_pass != Some(Pass::Confirm) {
            let mut results = self.results();
            for finding in results.unconfirmed.extract_if(.., |it| it.rank == rank) {
                observer.dismissed(&finding);
                locked(&self.dismissed).push(finding);
                self.queue().reopen();
            }
        }
        // No further pass can give a worse result than a violation.
        if next_pass.is_none_or(|pass| pass == Pass::Last) || end == AttemptEnd::Violated {
            let mut results = self.results();
            let is_own = |finding: &CallFinding| finding.rank % self.ranks == rank % self.ranks;
            let has_violation = results.findings.iter().any(|it| is_own(it) && !it.rule.is_warning());
            let known = &mut results.points[attempt.place.0].attempts[attempt.place.1];
            known.end = if has_violation { AttemptEnd::Violated } else { end };
            (known.excused, known.awaits_last_pass) = (excused, next_pass == Some(Pass::Last));
        }
        task.needs = began.elapsed() * CONFIRMATION_FACTOR + self.recorded.time_of_boot + self.recorded.time_of_tests;
        self.queue().note_time(&task, began.elapsed());
        self.queue().finish(task, attempt.step, next_pass);
        true
    }

    /// Announces a violation that is yet to be confirmed. Returns whether it is the first of its kind.
    pub(super) fn suspect(&self, mut finding: CallFinding, reproducer: &Reproducer) -> bool {
        let mut results = self.results();
        let is_first = !results.has_equal(&finding);
        if is_first {
            self.options.observer.suspected(&mut finding, reproducer);
            results.unconfirmed.push(finding);
        }
        is_first
    }

    pub(super) fn report(&self, mut finding: CallFinding, reproducer: &Reproducer) {
        let mut results = self.results();
        if results.would_keep(&finding) {
            self.options.observer.found(&mut finding, reproducer);
            results.add_finding(finding);
        }
    }
}
