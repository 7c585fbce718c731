//! The progress of a sweep, with an estimate of the time that is left.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use indicatif::HumanDuration;

use super::progress::Progress;
use crate::report::terminal::{count, plural};
use crate::sweep::engine::{SweepJob, SweepListener};

pub(crate) struct SweepProgress {
    progress: Progress,
    started: Instant,
    counts: Mutex<Counts>,
}

struct Counts {
    /// The number of cells, and the most runs of each.
    cells: u64,
    seeds: u64,
    /// The finished cells, and their runs.
    finished_cells: u64,
    finished_runs: u64,
    /// The runs that were saved by an earlier command, and those of this one.
    earlier: u64,
    made: u64,
}

impl Counts {
    fn done(&self) -> u64 {
        self.finished_runs.max(self.earlier + self.made)
    }

    /// The expected number of all runs. If cells stop when they are precise enough, the others probably do too.
    fn expected(&self) -> u64 {
        let each = self.finished_runs.saturating_add(self.seeds) / (self.finished_cells + 1);
        let rest = self.cells.saturating_sub(self.finished_cells).saturating_mul(each);
        self.finished_runs.saturating_add(rest).max(self.done())
    }

    fn text(&self, elapsed: Duration) -> String {
        let (done, all) = (self.done(), self.expected());
        let about = if all == self.cells.saturating_mul(self.seeds) { "" } else { "about " };
        let left = Duration::try_from_secs_f64(elapsed.as_secs_f64() * (all - done) as f64 / self.made as f64);
        let left = left.map_or_else(|_| String::new(), |left| format!(", about {} left", HumanDuration(left)));
        format!("{} of {about}{}{left}", count(done), plural(all, "run"))
    }
}

impl SweepProgress {
    /// `finished` has the numbers of cells and of runs that an earlier command has finished.
    pub(crate) fn new(job: &SweepJob<'_>, (finished_cells, finished_runs): (u64, u64)) -> Self {
        let (cells, seeds) = (job.cells.len() as u64, job.design.seeds[1] - job.design.seeds[0]);
        let counts = Counts { cells, seeds, finished_cells, finished_runs, earlier: finished_runs, made: 0 };
        let progress = Self { progress: Progress::with_text(), started: Instant::now(), counts: Mutex::new(counts) };
        progress.update(&|_| ());
        progress
    }

    pub(crate) fn finish(&self) {
        self.progress.finish();
    }

    fn update(&self, change: &dyn Fn(&mut Counts)) {
        let mut counts = self.counts.lock().unwrap_or_else(PoisonError::into_inner);
        change(&mut counts);
        self.progress.show_share(counts.done(), counts.expected(), counts.text(self.started.elapsed()));
    }
}

impl SweepListener for SweepProgress {
    fn run_finished(&self) {
        self.update(&|counts| counts.made += 1);
    }

    fn skipped(&self, _runs: u64) {}

    fn cell_finished(&self, runs: u64) {
        self.update(&|counts| {
            counts.finished_cells += 1;
            counts.finished_runs += runs;
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_that_are_not_needed_count_neither_as_done_nor_as_left() {
        let start = Counts { cells: 60, seeds: 400, finished_cells: 0, finished_runs: 0, earlier: 0, made: 0 };
        assert_eq!(start.text(Duration::ZERO), "0 of 24,000 runs");
        let later = Counts { finished_cells: 9, finished_runs: 600, made: 600, ..start };
        assert_eq!(later.text(Duration::from_secs(6)), "600 of about 5,700 runs, about 51 seconds left");
        let resumed = Counts { earlier: 500, made: 100, ..later };
        assert_eq!(resumed.text(Duration::from_secs(1)), later.text(Duration::from_secs(6)));
    }
}
