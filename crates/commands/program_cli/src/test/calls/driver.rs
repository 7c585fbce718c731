//! Runs the planner with real threads and the real clock. Each worker asks it for work, does that, and reports back.

use std::sync::atomic::Ordering;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Instant;

use seedstorm_oracle::experiment::Stepping;
use seedstorm_oracle::history::Seen;
use seedstorm_oracle::results::{CallResults, Gap};

use super::catalog::Catalog;
use super::enumeration::{Enumerated, EnumerationOptions};
use super::investigation::{Investigation, Memos};
use super::ledger::Ledger;
use super::planner::Planner;
use super::runs::{Halt, Runs, locked};
use super::trunk::Trunk;
use super::tuning::POLL_INTERVAL;
use super::walker::{Reached, Walker};
use super::work::{Plan, SeedEnd, Work, WorkResult, Worker};

struct State<'a> {
    planner: Planner,
    catalog: Catalog<'a>,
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
    let planner = Planner::new(options.jobs, Ledger::new(options.history.clone(), options.has_limit));
    let state = Mutex::new(State { planner, catalog: Catalog::default() });
    let driver =
        Driver { runs, options, started: Instant::now(), state, has_changed: Condvar::new(), memos: Memos::default() };
    thread::scope(|scope| {
        for worker in 1..options.jobs.get() {
            let driver = &driver;
            scope.spawn(move || driver.work(worker));
        }
        driver.work(0);
    });
    let planner = &locked(&driver.state).planner;
    Enumerated { time_of_attempts: planner.time_of_attempts() / options.jobs.get() as u32, ..planner.ledger.summary() }
}

impl<'a> Driver<'a> {
    fn work(&self, worker: Worker) {
        let _guard = StopsOnPanic(self.options);
        let (mut trunk, mut walker) = (Trunk::new(self.runs.clone()), Walker::default());
        let observer = self.options.observer;
        while let Some((work, mut state)) = self.next(worker) {
            let (result, mut state) = match work {
                Work::BeginWalk(left_out) => {
                    state.catalog = Catalog::default();
                    self.memos.clear();
                    drop(state);
                    let runs = self.runs.with(Stepping { left_out, ..self.runs.stepping.clone() });
                    (trunk, walker) = (Trunk::new(runs), Walker::default());
                    self.walk(&mut trunk, &mut walker)
                }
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
            observer.progressed(state.planner.ledger.progress());
            self.has_changed.notify_all();
        }
        if let Some(reference) = walker.into_unfinished() {
            locked(&self.state).planner.ledger.add_tests(Seen::of(&reference).tests);
        }
    }

    /// Waits for the next work. The state stays locked, so that the catalog has what the planner has just assumed.
    fn next(&self, worker: Worker) -> Option<(Work, MutexGuard<'_, State<'a>>)> {
        let mut state = locked(&self.state);
        while !self.options.stop.load(Ordering::Relaxed) && !state.planner.is_done() {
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
                    state.catalog.add_recording(&runs, recorded);
                }
                Some(state.catalog.plan(attempts, results, self.options.shard))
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
