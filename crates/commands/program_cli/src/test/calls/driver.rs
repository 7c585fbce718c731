//! Runs the planner with real threads and the real clock. Each worker asks it for work, does that, and reports back.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Instant;

use seedstorm_oracle::reference::Reference;
use seedstorm_oracle::results::{CallResults, Gap};

use super::catalog::Catalog;
use super::enumeration::{Enumerated, EnumerationOptions};
use super::investigation::{Investigation, Memos};
use super::planner::Planner;
use super::runs::{Halt, Runs, locked};
use super::trunk::Trunk;
use super::tuning::POLL_INTERVAL;
use super::walker::{Reached, Walker};
use super::work::{Plan, SeedEnd, Work, WorkResult, Worker};

struct State<'a> {
    planner: Planner,
    catalog: Catalog<'a>,
    /// Whether a test has run that was to be left out.
    runs_all_tests: bool,
    /// The recording, if the search has ended before it.
    unfinished: Option<Reference>,
}

struct Driver<'a> {
    runs: Runs<'a>,
    options: &'a EnumerationOptions<'a>,
    started: Instant,
    state: Mutex<State<'a>>,
    has_changed: Condvar,
    memos: Memos,
}

/// Stops the other workers if one panics, because they could wait for its result.
struct StopsOnPanic<'a>(&'a EnumerationOptions<'a>);

impl Drop for StopsOnPanic<'_> {
    fn drop(&mut self) {
        self.0.stop.fetch_or(thread::panicking(), Ordering::Relaxed);
    }
}

pub(super) fn run<'a>(runs: Runs<'a>, options: &'a EnumerationOptions<'a>) -> Enumerated {
    let planner = Planner::new(options.jobs);
    let state = Mutex::new(State { planner, catalog: Catalog::default(), runs_all_tests: false, unfinished: None });
    let driver =
        Driver { runs, options, started: Instant::now(), state, has_changed: Condvar::new(), memos: Memos::default() };
    thread::scope(|scope| {
        for worker in 1..options.jobs.get() {
            let driver = &driver;
            scope.spawn(move || driver.work(worker));
        }
        driver.work(0);
    });
    let state @ State { planner, catalog, .. } = &*locked(&driver.state);
    let (ledger, mut history) = (planner.ledger(), options.history.clone());
    let (mut results, progress) = (ledger.results(), ledger.progress());
    if state.is_selecting(&driver.runs) {
        (results.has_reference, results.left_out_tests) = (false, driver.runs.stepping.left_out.len() as u64);
    }
    let is_whole = results.has_reference && !results.gaps.iter().any(|gap| matches!(gap, Gap::FailedRun(_)));
    history.is_unfinished = !results.has_reference || progress.left + progress.pairs_left > 0;
    let joint_coverage = catalog.add_to(&mut history, &ledger.traces(), is_whole);
    state.unfinished.iter().for_each(|reference| history.add_tests(reference));
    Enumerated {
        joint_coverage,
        results,
        failed_tests: ledger.failed_tests().clone(),
        progress,
        time_of_attempts: planner.time_of_attempts() / options.jobs.get() as u32,
        history,
    }
}

fn has_any_test(reference: &Reference, names: &[String]) -> bool {
    let names: BTreeSet<&str> = names.iter().map(String::as_str).collect();
    reference.test_names().any(|name| names.contains(&**name))
}

impl State<'_> {
    /// Whether the walk leaves tests out. A runner that cannot do that runs them all.
    fn is_selecting(&self, runs: &Runs<'_>) -> bool {
        !runs.stepping.left_out.is_empty() && !self.runs_all_tests
    }

    /// A walk of some tests makes way for that of all when one of its tests fails, and has no last pass.
    fn is_over(&self, runs: &Runs<'_>) -> bool {
        let planner = &self.planner;
        let makes_way = || !planner.ledger().failed_tests().is_empty() || planner.has_only_last_pass();
        planner.is_done() || self.is_selecting(runs) && makes_way()
    }
}

impl<'a> Driver<'a> {
    fn work(&self, worker: Worker) {
        let _guard = StopsOnPanic(self.options);
        let (mut trunk, mut walker) = (Trunk::new(self.runs.clone()), Walker::default());
        let observer = self.options.observer;
        while let Some((work, state)) = self.next(worker) {
            let (result, mut state) = match work {
                Work::Walk => {
                    drop(state);
                    self.walk(&mut trunk, &mut walker)
                }
                Work::Seed => {
                    drop(state);
                    (WorkResult::Seed(observer.run_seed()), locked(&self.state))
                }
                Work::Attempt(assignment) => {
                    let (attempt, recording) = state.catalog.get(assignment.id);
                    drop(state);
                    if trunk.runs.stepping != recording.runs.stepping {
                        trunk = Trunk::new(recording.runs.clone());
                    }
                    let checked =
                        Investigation::check(&attempt, &recording, assignment, &mut trunk, &self.memos, observer);
                    (WorkResult::Checked(checked), locked(&self.state))
                }
            };
            let ends_search = matches!(result, WorkResult::Seed(SeedEnd::EndsSearch));
            self.options.stop.fetch_or(ends_search, Ordering::Relaxed);
            state.planner.finished(worker, result, self.started.elapsed()).iter().for_each(|event| observer.on(event));
            observer.progressed(state.planner.ledger().progress());
            self.has_changed.notify_all();
        }
        if let Some(reference) = walker.into_unfinished() {
            let (state, left_out) = (&mut *locked(&self.state), &self.runs.stepping.left_out);
            state.runs_all_tests |= has_any_test(&reference, left_out);
            state.unfinished = Some(reference);
        }
    }

    /// Waits for the next work. The state stays locked, so that the catalog has what the planner has just assumed.
    fn next(&self, worker: Worker) -> Option<(Work, MutexGuard<'_, State<'a>>)> {
        let mut state = locked(&self.state);
        while !self.options.stop.load(Ordering::Relaxed) && !state.is_over(&self.runs) {
            if let Some(work) = state.planner.next(worker, self.started.elapsed()) {
                return Some((work, state));
            }
            state = self.has_changed.wait_timeout(state, POLL_INTERVAL).unwrap_or_else(PoisonError::into_inner).0;
        }
        None
    }

    /// Records a little further. Returns with the state locked, because a new recording must reach the catalog and the
    /// planner together.
    fn walk(&self, trunk: &mut Trunk<'a>, walker: &mut Walker) -> (WorkResult, MutexGuard<'_, State<'a>>) {
        let result = walker.advance(trunk);
        let mut state = locked(&self.state);
        let mut walked = walker.take_progress();
        walked.failed_tests.retain(|name| !self.options.observer.accepts_test(name));
        walked.plan = match result {
            Ok(None) => None,
            Ok(Some(Reached { recordings, attempts, results })) => {
                for (runs, recorded) in recordings {
                    state.runs_all_tests |= has_any_test(&recorded.reference, &self.runs.stepping.left_out);
                    state.catalog.add_recording(&runs, recorded);
                }
                Some(state.catalog.plan(attempts, results, self.options))
            }
            Err(Halt::Stopped) => return (WorkResult::Stopped, state),
            Err(Halt::Failed(why)) => {
                state.catalog.end_with_last_part();
                let results =
                    CallResults { has_reference: true, gaps: vec![Gap::FailedRun(why.clone())], ..Default::default() };
                walked.failed_tests.insert(why);
                Some(Plan { is_whole: true, results, ..Plan::default() })
            }
        };
        (WorkResult::Walked(Box::new(walked)), state)
    }
}
