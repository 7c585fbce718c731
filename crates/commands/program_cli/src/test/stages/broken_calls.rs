//! The stage that records the calls of a suite, and breaks each of them once. It does the work of the search that
//! needs files or the terminal, and runs the first seeds when the planner asks for them.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use seedstorm_base::rng::{RngKey, Seed};
use seedstorm_cli::pipeline::budget::TimeLimit;
use seedstorm_cli::pipeline::case::Pipeline;
use seedstorm_cli::pipeline::reproducer_file::{INSTALLED, name_part};
use seedstorm_cli::report::files::REPRODUCER_SUFFIX;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_cli::terminal::events::Event;
use seedstorm_kernel::scenario::Reproducer;
use seedstorm_model::label::Label;
use seedstorm_oracle::history::JointCoverage;
use seedstorm_oracle::results::{CallFinding, CallResults, Rule};

use super::case::SuiteCase;
use super::events::{RECORDING, SuiteEvent};
use super::follow_up::MOST_REPORTS;
use super::history_file::HistoryFile;
use super::seeds::SuiteSeeds;
use super::suite::SuiteFaults;
use super::trial::Trial;
use crate::accept;
use crate::test::call_summary::{CallCounts, Incomplete, has_no_point};
use crate::test::calls::{self, Certainty, Enumerated, EnumerationOptions, Observer, Progress, SeedEnd};

/// If the tests take this long on average, with their attempts, a script of plain requests gets further.
const SLOW_TEST: Duration = Duration::from_secs(2);

/// What the stage has found.
#[derive(Default)]
pub(super) struct BrokenCalls {
    /// `None` if it has not run.
    pub(super) results: Option<CallResults>,
    /// How far it has got, if the time limit has ended it.
    pub(super) incomplete: Option<Incomplete>,
    pub(super) joint_coverage: Option<JointCoverage>,
    /// The violations that are not accepted, including the examples that better ones have replaced.
    pub(super) cases: Vec<SuiteCase>,
    pub(super) has_violation: bool,
    /// The tests that have failed in the recording, and are not accepted.
    pub(super) failed_tests: BTreeSet<String>,
    pub(super) error: Option<CliError>,
}

/// The stage while it runs.
struct Stage<'a> {
    seeds: &'a SuiteSeeds<'a>,
    found: Mutex<BrokenCalls>,
}

/// Breaks each call if the campaign asks for that.
pub(super) fn run(seeds: &SuiteSeeds<'_>, trial: &Trial<'_>) -> BrokenCalls {
    let SuiteSeeds { campaign, suite, pipeline, listener, .. } = *seeds;
    let Some(job) = trial.job.as_ref().filter(|_| suite.faults.breaks_calls()) else { return BrokenCalls::default() };
    let (options, budget) = (&campaign.options, &pipeline.budget);
    let shard = campaign.shard.map_or((0, 1), |shard| (shard.number - 1, shard.of));
    // All shards have the same seed. The seeds report an error in the scenario.
    let Ok((scenario, mut plan)) = job.prepare(Seed(options.sample.first)) else { return BrokenCalls::default() };
    plan.timeline.clear();
    if calls::may_have_calls(&scenario).is_ok_and(|may_have| may_have) {
        budget.limit_first_run(trial.took);
    }
    let history_file = suite.cache.as_ref().and_then(|cache| HistoryFile::new(cache, &scenario, shard));
    let loaded = history_file.as_ref().map(HistoryFile::load).transpose();
    let history =
        &loaded.inspect_err(|why| listener.on_suite(SuiteEvent::NoHistory(why))).ok().flatten().unwrap_or_default();
    let stage = Stage { seeds, found: Mutex::default() };
    let enumeration = EnumerationOptions {
        jobs: options.jobs,
        shard,
        stop: budget.calls_flag(),
        has_limit: !matches!(campaign.limit, TimeLimit::None),
        has_only_races: suite.faults == SuiteFaults::Races,
        history,
        observer: &stage,
    };
    listener.on(Event::Began(RECORDING));
    let began = (campaign.clock.now)();
    let enumerated = (suite.enumerate)(job.runner, &scenario, &plan, &enumeration);
    let mut found = std::mem::take(&mut *stage.found());
    let Enumerated { results, failed_tests, progress, time_of_attempts, history, joint_coverage } = match enumerated {
        Ok(enumerated) => enumerated,
        Err(error) => return BrokenCalls { error: Some(job.document.add_place(error).into()), ..found },
    };
    let has_ended = seeds.have_ended_search();
    if has_ended && CallCounts::of(&results).attempts == 0 {
        return BrokenCalls::default();
    }
    let is_cancelled = budget.is_interrupted() || options.fail_fast && found.has_violation || has_ended;
    if !is_cancelled && !matches!(campaign.limit, TimeLimit::None) {
        let time_of_test = (campaign.clock.now)().saturating_duration_since(began) / results.tests.max(1) as u32;
        let (has_slow_tests, has_cache) = (!results.has_reference && time_of_test >= SLOW_TEST, history_file.is_some());
        let incomplete = incomplete(&results, &suite.faults, progress, time_of_attempts);
        found.incomplete = incomplete.map(|it| Incomplete { has_slow_tests, has_cache, ..it });
    }
    if has_no_point(&results) && !suite.has_only_calls() {
        listener.on_suite(SuiteEvent::NoCallToBreak(&results));
    }
    if progress.planned + progress.pairs_left > 0 || results.tests > 0 && history.is_unfinished {
        found.joint_coverage = joint_coverage;
        if let Some(Err(why)) = history_file.map(|file| file.save(&history)) {
            listener.on_suite(SuiteEvent::NoHistory(&why));
        }
    }
    BrokenCalls { results: Some(results), failed_tests, ..found }
}

/// What is left to do. Pairs count only if nothing else was asked for, and their time is not known.
fn incomplete(results: &CallResults, faults: &SuiteFaults, progress: Progress, spent: Duration) -> Option<Incomplete> {
    if *faults != SuiteFaults::Races {
        return Incomplete::of(results, [progress.made, progress.planned, progress.left], spent);
    }
    let CallCounts { attempts, pairs_left, .. } = CallCounts::of(results);
    let runs = [attempts, attempts + pairs_left + progress.left, progress.pairs_left + progress.left];
    Incomplete::of(results, runs, spent).map(|it| Incomplete { seconds_left: None, ..it })
}

impl Stage<'_> {
    fn found(&self) -> MutexGuard<'_, BrokenCalls> {
        self.found.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The name of the file has a hash of the attempt, so that shards which find different examples write different
    /// files.
    fn write(&self, finding: &mut CallFinding, reproducer: &Reproducer, mark: &str) -> Result<SuiteCase, CliError> {
        let mut reproducer = reproducer.clone();
        if let Some(version) = self.seeds.pipeline.job.runner.installed(&reproducer.scenario) {
            reproducer.scenario.params.insert(INSTALLED.to_owned(), version.into());
        }
        let key = RngKey::new(Seed(finding.rank.into())).fold_in_str(&finding.route).fold_in_str(&finding.variant);
        let subject = finding.names_of_tables().next().unwrap_or_else(|| finding.entry());
        let name = format!("{}-{:06x}{mark}{REPRODUCER_SUFFIX}", name_part(&subject), key.bits() >> 40);
        let is_race = matches!(finding.rule, Rule::LostUpdate | Rule::RequestRace);
        let case = SuiteCase::of_call(self.seeds.pipeline.save(Seed(0), &name, reproducer)?, is_race);
        finding.details.push(Label::Replay.row(case.run.kept.replay.clone()));
        finding.reproducer = Some(case.run.kept.reproducer.clone());
        Ok(case)
    }
}

impl Observer for Stage<'_> {
    fn run_seed(&self) -> SeedEnd {
        let end = self.seeds.run_next();
        self.seeds.listener.on(Event::Began(RECORDING));
        end
    }

    fn is_accepted(&self, finding: &CallFinding) -> bool {
        accept::lists_finding(&self.seeds.suite.accepted, finding)
    }

    fn accepts_test(&self, name: &str) -> bool {
        accept::lists_test(&self.seeds.suite.accepted, name)
    }

    fn save(&self, finding: &mut CallFinding, reproducer: &Reproducer, certainty: Certainty) {
        let is_suspected = certainty == Certainty::Suspected;
        let saved = self.write(finding, reproducer, if is_suspected { "-unconfirmed" } else { "" });
        // A warning must not fail the command in a read-only directory. The error of a suspected violation comes again.
        if !is_suspected && !finding.rule.is_warning() {
            let found = &mut *self.found();
            found.has_violation = true;
            match saved {
                Ok(case) => found.cases.push(case),
                Err(error) => found.error = Some(error),
            }
        }
    }

    fn on(&self, event: &calls::Event) {
        self.seeds.listener.on_suite(SuiteEvent::Search(event));
    }

    fn progressed(&self, progress: Progress) {
        let Pipeline { budget, files, jobs, .. } = self.seeds.pipeline;
        let reports = (progress.confirmed + progress.suspected).min(if files.has_reports { MOST_REPORTS } else { 1 });
        budget.note_violations(reports.div_ceil(jobs.get()) as u32, progress.suspected > 0);
        budget
            .calls_flag()
            .fetch_or(self.seeds.campaign.options.fail_fast && progress.confirmed > 0, Ordering::Relaxed);
        self.seeds.listener.on_suite(SuiteEvent::CallsBroken(progress));
    }
}
