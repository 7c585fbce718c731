//! Breaks each call between the services of an application once, and judges what its ordinary tests then show.
//!
//! One reference run lists the attempts. Each thread then walks its own run without faults, and branches from it for
//! the attempts that it takes. An attempt's result depends on nothing but the attempt, so the findings are the same for
//! any number of threads and shards.

mod investigation;
mod reaim;
mod trunk;

use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::thread;

use seedstorm_application::presets::is_exposed;
use seedstorm_application::spec::{Application, Role};
use seedstorm_base::time::Span;
use seedstorm_kernel::runner::Runner;
use seedstorm_kernel::scenario::{Reproducer, Scenario, ScenarioError};
use seedstorm_model::fault::FaultPlan;
use seedstorm_oracle::attempts::{Attempt, attempts};
use seedstorm_oracle::reference::Reference;
use seedstorm_oracle::results::{AttemptEnd, CallFinding, CallResults, Gap};

use investigation::Investigation;
pub use reaim::{Reaimed, reaim};
pub use seedstorm_oracle::stored::Gone;
use trunk::{Halt, Runs, Trunk};

/// How long a step waits for background work, which allows for pollers with a period of half a minute.
const SETTLE: Span = Span::secs(35);
/// The same, if the longer time breaks more than one in `TOLERATED` tests.
const SHORT_SETTLE: Span = Span::secs(1);
const TOLERATED: usize = 5;

/// How an enumeration runs.
pub struct EnumerationOptions<'a> {
    /// The number of threads.
    pub jobs: NonZeroUsize,
    /// The index of this shard, counted from 0, and the number of shards.
    pub shard: (u64, u64),
    /// Ends the enumeration when it is set.
    pub stop: &'a AtomicBool,
    /// Gets each finding that is new or replaces an equal one, one at a time.
    pub on_finding: &'a (dyn Fn(&mut CallFinding, &Reproducer) + Sync),
    /// Gets the number of finished attempts, and of all attempts of this shard.
    pub on_progress: &'a (dyn Fn(u64, u64) + Sync),
}

/// What the threads share.
struct Enumeration<'a> {
    runs: Runs<'a>,
    options: &'a EnumerationOptions<'a>,
    reference: Reference,
    /// The attempts of this shard, with their ranks.
    attempts: Vec<(u32, Attempt)>,
    started: AtomicUsize,
    /// The steps and the indices of the attempts that are finished after all others.
    postponed: Mutex<BTreeSet<(usize, usize)>>,
    has_checked_dead_link: AtomicBool,
    finished: AtomicUsize,
    results: Mutex<CallResults>,
}

/// Enumerates the calls of a completed scenario. Of the plan, it takes only the seeds.
///
/// `meanwhile` runs on this thread before any call is broken, and may set the flag `stop`. With several jobs, another
/// thread makes the reference run at the same time. Both keep the boots that they have made.
///
/// # Errors
/// The scenario is not a valid application.
pub fn enumerate(
    runner: &dyn Runner,
    scenario: &Scenario,
    plan: &FaultPlan,
    options: &EnumerationOptions<'_>,
    meanwhile: &mut dyn FnMut(),
) -> Result<CallResults, ScenarioError> {
    let (prepared, gate) = (OnceLock::new(), Mutex::new(()));
    let enumeration = || match prepared.get_or_init(|| prepare(runner, scenario, plan, options)) {
        Ok(Prepared::Attempts(it)) => Some(it),
        _ => None,
    };
    thread::scope(|scope| {
        let closed = gate.lock();
        if options.jobs.get() > 1 {
            scope.spawn(|| enumeration().filter(|_| gate.lock().is_ok()).map(|shared| shared.work()));
        }
        meanwhile();
        drop(closed);
        let Some(shared) = enumeration() else { return };
        (options.on_progress)(0, shared.attempts.len() as u64);
        for _ in 2..options.jobs.get().min(shared.attempts.len()) {
            scope.spawn(|| shared.work());
        }
        shared.work();
    });
    Ok(match prepared.into_inner().expect("this thread has waited for it")? {
        Prepared::Attempts(shared) => shared.results.into_inner().unwrap_or_else(PoisonError::into_inner),
        Prepared::Over(results) => results,
    })
}

/// What the reference run leads to.
enum Prepared<'a> {
    Attempts(Box<Enumeration<'a>>),
    Over(CallResults),
}

fn prepare<'a>(
    runner: &'a dyn Runner,
    scenario: &Scenario,
    plan: &FaultPlan,
    options: &'a EnumerationOptions<'a>,
) -> Result<Prepared<'a>, ScenarioError> {
    let without_points =
        |gap: Gap| Ok(Prepared::Over(CallResults { has_reference: true, gaps: vec![gap], ..CallResults::default() }));
    if scenario.nodes.total() < 2 {
        return without_points(Gap::InProcess);
    }
    let mut runs = Runs::new(runner, scenario, plan, SETTLE, options.stop)?;
    let reference = match best_reference(&mut runs) {
        Ok(reference) => reference,
        Err(Halt::Stopped) => return Ok(Prepared::Over(CallResults::default())),
        Err(Halt::Failed(why)) => return without_points(Gap::FailedRun(why)),
    };
    let application = Application::of(scenario)?;
    let (all, mut results) = attempts(&reference, &|node, kind| {
        let service = application.service(node);
        service.role == Role::Test || is_exposed(service, kind.name())
    });
    if runs.settle != SETTLE {
        results.add_gap(Gap::ShortSettle(runs.settle));
    }
    let (index, count) = options.shard;
    let attempts: Vec<_> = (0_u32..).zip(all).filter(|(rank, _)| u64::from(*rank) % count == index).collect();

    let ((started, postponed, has_checked_dead_link, finished), results) = (Default::default(), Mutex::new(results));
    Ok(Prepared::Attempts(Box::new(Enumeration {
        runs,
        options,
        reference,
        attempts,
        started,
        postponed,
        has_checked_dead_link,
        finished,
        results,
    })))
}

/// Long freezes expire sessions and leases. This shortens them if that saves many tests.
fn best_reference(runs: &mut Runs<'_>) -> Result<Reference, Halt> {
    let patient = runs.reference()?;
    let (failed, all) = patient.failures();
    if failed * TOLERATED > all {
        runs.settle = SHORT_SETTLE;
        let quick = runs.reference()?;
        if failed.saturating_sub(quick.failures().0) * TOLERATED > all {
            return Ok(quick);
        }
        runs.settle = SETTLE;
    }
    Ok(patient)
}

impl Enumeration<'_> {
    fn results(&self) -> MutexGuard<'_, CallResults> {
        self.results.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn postponed(&self) -> MutexGuard<'_, BTreeSet<(usize, usize)>> {
        self.postponed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The index of the next attempt, and whether it is new.
    fn next_attempt(&self) -> Option<(usize, bool)> {
        let index = self.started.fetch_add(1, Ordering::Relaxed);
        if index < self.attempts.len() { Some((index, true)) } else { Some((self.postponed().pop_first()?.1, false)) }
    }

    fn work(&self) {
        let mut trunk = Trunk::new(&self.runs);
        while let Some((index, is_new)) = self.next_attempt() {
            let (rank, attempt) = &self.attempts[index];
            let result =
                trunk.go_to(attempt.step).and_then(|()| Investigation::new(self, &trunk, *rank, attempt).run(is_new));
            let mut results = self.results();
            trunk.refusal.take().into_iter().for_each(|why| results.add_gap(Gap::NoSnapshot(why)));
            let (end, excused) = match result {
                Ok((AttemptEnd::NotTried, _)) => {
                    self.postponed().insert((attempt.step, index));
                    continue;
                }
                Ok(result) => result,
                Err(Halt::Stopped) => return,
                Err(Halt::Failed(why)) => {
                    results.add_gap(Gap::FailedRun(why));
                    (AttemptEnd::Inconclusive, 0)
                }
            };
            let known = &mut results.points[attempt.place.0].attempts[attempt.place.1];
            (known.end, known.excused) = (end, excused);
            let finished = self.finished.fetch_add(1, Ordering::Relaxed) + 1;
            (self.options.on_progress)(finished as u64, self.attempts.len() as u64);
        }
    }

    fn report(&self, mut finding: CallFinding, reproducer: &Reproducer) {
        let mut results = self.results();
        if results.would_keep(&finding) {
            (self.options.on_finding)(&mut finding, reproducer);
            results.add_finding(finding);
        }
    }
}
