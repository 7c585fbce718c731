//! The seeds of a suite. The first few run during the search, when its planner asks for them.

use std::num::NonZeroUsize;
use std::ops::Range;
use std::sync::atomic::AtomicBool;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use seedstorm_application::large_suite::{Extent, LargeSuite};
use seedstorm_base::rng::Seed;
use seedstorm_campaign::campaign::{
    CampaignOptions, CampaignOutcome, CoverageGap, ProgressListener, SeedResult, StopReason,
};
use seedstorm_cli::pipeline::campaign::Campaign;
use seedstorm_cli::pipeline::case::Pipeline;
use seedstorm_cli::pipeline::seeds::Seeds;
use seedstorm_kernel::activity;
use seedstorm_oracle::results::{CallResults, Gap};

use super::events::{SuiteEvent, SuiteListener};
use super::suite::{FIRST_SEEDS, Suite};
use crate::accept::{FLAKY_TEST, lists, lists_test};
use crate::test::calls::SeedEnd;

pub(super) struct SuiteSeeds<'a> {
    pub(super) campaign: &'a Campaign<'a>,
    pub(super) suite: &'a Suite,
    pub(super) pipeline: &'a Pipeline<'a>,
    pub(super) seeds: &'a Seeds<'a>,
    pub(super) listener: &'a dyn SuiteListener,
    /// The outcome of the seeds that have run during the search.
    pub(super) first: Mutex<Option<CampaignOutcome>>,
    /// It is set when the trial run of a suite's seeds has ended, and says whether that suite is large.
    pub(super) tried: OnceLock<Option<LargeSuite>>,
}

/// Whether these seeds leave nothing to run.
fn is_final(outcome: &CampaignOutcome) -> bool {
    matches!(outcome.end, StopReason::FailFast | StopReason::NothingPassed) || outcome.failed.is_some()
}

/// Whether they leave no call to break.
fn ends_search(outcome: &CampaignOutcome) -> bool {
    is_final(outcome) || matches!(CoverageGap::of_suite(&outcome.tally)[..], [CoverageGap::Tests { .. }])
}

impl SuiteSeeds<'_> {
    fn first_seeds(&self) -> Range<u64> {
        let all = &self.campaign.options.seeds;
        all.start..all.end.min(all.start.saturating_add(FIRST_SEEDS))
    }

    fn first(&self) -> MutexGuard<'_, Option<CampaignOutcome>> {
        self.first.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn large_suite(&self) -> Option<&LargeSuite> {
        self.tried.get()?.as_ref()
    }

    fn has_time(&self) -> bool {
        self.pipeline.budget.time_for_seeds() != Some(Duration::ZERO) && !self.pipeline.budget.is_interrupted()
    }

    /// Runs the next of the first seeds, during the search. A large suite gets only one, because a seed of the whole
    /// suite may take all the time.
    pub(super) fn run_next(&self) -> SeedEnd {
        let (all, earlier) = (self.first_seeds(), self.first().take());
        let next = self.next_after(earlier.as_ref());
        let mut outcome = self.run(next..all.end.min(next.saturating_add(1)), NonZeroUsize::MIN);
        let is_cut_off = outcome.tally.runs == 0;
        let is_large = self.large_suite().is_some_and(|suite| matches!(suite.extent, Extent::Begun(_)));
        let is_doubtful = !outcome.tally.findings.is_empty() || !CoverageGap::of_suite(&outcome.tally).is_empty();
        if let Some(mut earlier) = earlier {
            earlier.extend(outcome);
            outcome = earlier;
        } else if is_doubtful && !is_large && next + 1 < all.end && self.has_time() && !is_final(&outcome) {
            // Only one campaign over all of them can tell that nothing passes.
            let again = self.run(all.clone(), NonZeroUsize::MIN);
            if again.tally.runs > 0 {
                outcome = again;
            }
        }
        if outcome.end == StopReason::NothingPassed {
            self.listener.on_suite(SuiteEvent::NoTestPassed);
        }
        let end = if ends_search(&outcome) {
            SeedEnd::EndsSearch
        } else if is_cut_off || is_large || self.next_after(Some(&outcome)) >= all.end {
            SeedEnd::Enough
        } else {
            SeedEnd::More
        };
        *self.first() = Some(outcome);
        end
    }

    fn next_after(&self, outcome: Option<&CampaignOutcome>) -> u64 {
        outcome.and_then(|it| it.seeds.last()).map_or(self.campaign.options.seeds.start, |[_, end]| *end)
    }

    pub(super) fn have_ended_search(&self) -> bool {
        self.first().as_ref().is_some_and(ends_search)
    }

    /// Runs the seeds that have not run yet. After calls were broken, more than the first ones take an option that
    /// asks for them.
    pub(super) fn run_rest(&self, calls: Option<&CallResults>, has_violation: bool) -> CampaignOutcome {
        let (options, first) = (&self.campaign.options, self.first().take());
        let needs_timing = match calls {
            Some(results) => {
                results.has_reference && (results.points.is_empty() || results.gaps.contains(&Gap::InProcess))
            }
            None => first.is_none(),
        };
        if needs_timing && first.is_none() {
            return self.run(options.seeds.clone(), options.jobs);
        }
        let runs_all = needs_timing || self.suite.runs_all_seeds;
        let seeds = self.next_after(first.as_ref())..if runs_all { options.seeds.end } else { self.first_seeds().end };
        let mut outcome = first.unwrap_or_else(|| self.run(0..0, NonZeroUsize::MIN));
        let is_stopped = is_final(&outcome) || options.fail_fast && has_violation;
        if !is_stopped && !seeds.is_empty() && self.has_time() {
            outcome.extend(self.run(seeds, options.jobs));
        }
        outcome
    }

    /// Makes the trial run of a suite, unless the search has made the same one.
    fn complete_scenario(&self, stop: &AtomicBool) {
        let first = Seed(self.campaign.options.sample.first);
        if self.tried.get().is_none()
            && let Ok((scenario, _)) = activity::cancellable(Some(stop), || self.pipeline.job.prepare(first))
        {
            self.tried.get_or_init(|| LargeSuite::of_scenario(&scenario));
        }
    }

    fn run(&self, seeds: Range<u64>, jobs: NonZeroUsize) -> CampaignOutcome {
        let prepare = |options: &mut CampaignOptions, stop: &AtomicBool| {
            if !options.seeds.is_empty() {
                self.complete_scenario(stop);
            }
            if self.large_suite().is_some() && !self.suite.must_recheck {
                options.sample.one_in = 0;
                self.pipeline.budget.note_no_recheck();
            }
        };
        self.seeds.run(CampaignOptions { seeds, jobs, ..self.campaign.options.clone() }, &prepare, self)
    }
}

impl ProgressListener for SuiteSeeds<'_> {
    fn run_finished(&self, has_failed: bool) {
        self.seeds.run_finished(has_failed);
    }

    fn run_failed(&self, run: &SeedResult) {
        let (mut findings, accepted) = (run.findings(), &self.suite.accepted);
        if findings.iter().any(|finding| lists(accepted, &format!("{FLAKY_TEST} {}", finding.name()))) {
            self.pipeline.budget.note_flaky_test();
        }
        findings.retain(|finding| !lists_test(accepted, finding.name()));
        self.seeds.report_all(&findings);
    }

    fn accepts(&self, run: &SeedResult) -> bool {
        let accepted = &self.suite.accepted;
        !accepted.is_empty() && run.findings().iter().all(|finding| lists_test(accepted, finding.name()))
    }
}
