//! Ends a gate of programs within a few seconds after the time of `--for`, however long its runs take.
//!
//! The search ends early enough to leave time for the determinism check, and for reports and shrinking if it has found
//! something. Nothing is cancelled before one run has finished, because a gate needs a result.

use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU32, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use super::ticker::Ticker;
use super::{heartbeat, interrupt};

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// How long after the deadline all work is cancelled.
const GRACE: Duration = Duration::from_secs(4);

/// How many runs the determinism check takes, with the trial run of its process, and how many the report of a finding.
const RUNS_TO_RECHECK: u32 = 2;
const RUNS_TO_EXPLAIN: u32 = 3;

/// The times that a campaign has.
#[derive(Clone, Copy)]
pub(crate) struct Allowance {
    /// The time until the deadline.
    pub(crate) total: Duration,
    /// The most of it that shrinking may take.
    pub(crate) shrinking: Duration,
    /// The time after the deadline that `--shrink-time` asks for.
    pub(crate) extra: Duration,
}

impl Allowance {
    /// When the search ends and when all work does, if the first run has taken this long.
    fn ends(self, first_run: Duration, findings: u32) -> [Duration; 2] {
        let mut reserved = first_run * RUNS_TO_RECHECK;
        let mut end = self.total.max(first_run) + GRACE;
        if findings > 0 {
            reserved += first_run * RUNS_TO_EXPLAIN * findings + self.shrinking;
            end += self.extra;
        }
        [(self.total + GRACE).saturating_sub(reserved).max(self.total / 2), end]
    }
}

#[derive(Default)]
struct State {
    first_run: OnceLock<Duration>,
    has_failed_run: AtomicBool,
    findings_of_calls: AtomicU32,
    /// The number of runs in which no accepted flaky test has failed.
    steady_runs: AtomicI64,
    has_steady_run: AtomicBool,
    breaks_calls: AtomicBool,
    ends_search: AtomicBool,
    ends_all: AtomicBool,
    abandoned: OnceLock<Option<String>>,
}

impl State {
    /// Cancels the seeds, and records the slow run that this abandons.
    fn cancel_search(&self, slow_run: fn() -> Option<String>) {
        self.abandoned.get_or_init(|| slow_run().filter(|_| !self.breaks_calls.load(Ordering::Relaxed)));
        self.ends_search.store(true, Ordering::Relaxed);
    }

    /// All failed runs count as one. An accepted flaky test that has never passed must also run without faults.
    fn findings_to_explain(&self) -> u32 {
        let of_seeds = self.has_failed_run.load(Ordering::Relaxed) || !self.has_steady_run.load(Ordering::Relaxed);
        self.findings_of_calls.load(Ordering::Relaxed) + u32::from(of_seeds)
    }
}

/// Sets the flags that end a campaign, when their time has come or the program is interrupted.
pub(crate) struct TimeLimit {
    started: Instant,
    allowance: Allowance,
    state: Arc<State>,
    _ticker: Ticker,
}

impl TimeLimit {
    pub(crate) fn start(allowance: Allowance) -> Self {
        let (started, state) = (Instant::now(), Arc::new(State::default()));
        let shared = Arc::clone(&state);
        let ticker = Ticker::start(POLL_INTERVAL, move || {
            let [search_ends, all_ends] = match shared.first_run.get() {
                _ if interrupt::stop_flag().load(Ordering::Relaxed) => [Duration::ZERO; 2],
                Some(&first_run) => allowance.ends(first_run, shared.findings_to_explain()),
                None => return POLL_INTERVAL,
            };
            if started.elapsed() >= search_ends {
                shared.cancel_search(heartbeat::slow_run);
            }
            shared.ends_all.fetch_or(started.elapsed() >= all_ends, Ordering::Relaxed);
            POLL_INTERVAL
        });
        Self { started, allowance, state, _ticker: ticker }
    }

    /// An accepted flaky test has failed in a run that is yet to be noted.
    pub(crate) fn note_flaky_test(&self) {
        self.state.steady_runs.fetch_sub(1, Ordering::Relaxed);
    }

    /// Each thread has this many violations with a broken call to explain.
    pub(crate) fn note_findings(&self, count: u32) {
        self.state.findings_of_calls.store(count, Ordering::Relaxed);
    }

    pub(crate) fn note_run(&self, has_failed: bool) {
        let earlier = self.state.steady_runs.fetch_add(1, Ordering::Relaxed);
        self.state.has_steady_run.fetch_or(earlier >= 0, Ordering::Relaxed);
        self.state.has_failed_run.fetch_or(has_failed, Ordering::Relaxed);
        self.state.first_run.get_or_init(|| self.started.elapsed());
    }

    /// Later runs explain or shrink the findings, so the end of the search's time does not abandon them.
    pub(crate) fn note_end_of_search(&self) {
        self.state.abandoned.get_or_init(|| None);
    }

    /// How long an enumeration of calls may take from now. It leaves at most a fifth of the time to what follows it.
    pub(crate) fn time_for_calls(&self) -> Duration {
        let (total, first_run) = (self.allowance.total, self.state.first_run.get().copied().unwrap_or_default());
        let [search_ends, _] = self.allowance.ends(first_run, self.state.findings_to_explain());
        search_ends.clamp(total / 5 * 4, total).saturating_sub(self.started.elapsed())
    }

    /// Says whether the current runs belong to that enumeration, which the end of the search does not cancel.
    pub(crate) fn set_breaks_calls(&self, breaks_calls: bool) {
        self.state.breaks_calls.store(breaks_calls, Ordering::Relaxed);
    }

    /// The flag that cancels seeds and branches.
    pub(crate) fn search_flag(&self) -> &AtomicBool {
        &self.state.ends_search
    }

    /// The flag that cancels what follows the search.
    pub(crate) fn final_flag(&self) -> &AtomicBool {
        &self.state.ends_all
    }

    /// When shrinking must end, so that its result still gets a report.
    pub(crate) fn shrink_deadline(&self) -> Option<Instant> {
        let first_run = self.state.first_run.get().copied().unwrap_or_default();
        self.started.checked_add((self.allowance.total + self.allowance.extra).saturating_sub(first_run))
    }

    /// Sentences about the work that the limit has cancelled.
    pub(crate) fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        if let Some(Some(run)) = self.state.abandoned.get() {
            notes.push(format!("the time limit (--for) has ended the search and cancelled its last runs; {run}"));
        }
        if self.final_flag().load(Ordering::Relaxed) {
            notes.push(
                "the time limit (--for) has left no time to repeat runs, or to explain and shrink findings".to_owned(),
            );
        }
        notes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_that_has_ended_is_not_reported_as_cancelled() {
        for (has_ended, notes) in [(false, 1), (true, 0)] {
            let total = Duration::from_secs(300);
            let limit = TimeLimit::start(Allowance { total, shrinking: total, extra: Duration::ZERO });
            if has_ended {
                limit.note_end_of_search();
            }
            limit.state.cancel_search(|| Some("a run is at 1s".to_owned()));
            assert_eq!(limit.notes().len(), notes);
        }
    }

    #[test]
    fn the_search_leaves_time_for_what_follows_it() {
        let ends = |[total, shrinking, extra]: [u64; 3], first_run, findings| {
            let [total, shrinking, extra, first_run] = [total, shrinking, extra, first_run].map(Duration::from_secs);
            Allowance { total, shrinking, extra }.ends(first_run, findings).map(|end| end.as_secs())
        };
        assert_eq!(ends([300, 120, 0], 5, 0), [294, 304]);
        assert_eq!(ends([300, 120, 0], 5, 1), [159, 304]);
        assert_eq!(ends([900, 120, 0], 30, 3), [454, 904]);
        assert_eq!(ends([60, 120, 0], 5, 1), [30, 64]);
        assert_eq!(ends([60, 0, 600], 5, 1), [39, 664]);
        assert_eq!(ends([10, 120, 0], 100, 0), [5, 104]);
    }
}
