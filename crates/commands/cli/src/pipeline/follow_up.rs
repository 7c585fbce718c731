//! What happens to each case after the search: it is verified, explained and shrunk.

use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use seedstorm_base::rng::Seed;
use seedstorm_campaign::campaign::Nondeterminism;
use seedstorm_campaign::runner::RunOptions;
use seedstorm_campaign::shrink::{self, ShrinkBudget};
use seedstorm_kernel::panics::{CaughtPanic, catch_panic};
use seedstorm_kernel::scenario::Reproducer;
use seedstorm_kernel::sim::Outcome;
use seedstorm_model::anomaly::Anomaly;
use seedstorm_model::conflict::Conflict;
use seedstorm_model::episode::Episode;
use seedstorm_model::property::Evidence;

use super::budget::Share;
use super::case::{Case, Pipeline};
use super::files::save_shrunk;
use super::inspector::{Diagnoser, DiagnosisRequest, Effort, INSPECTOR, KnownCause};
use super::recording::{Record, Recorders, Recording};
use super::reproducer_file::{create_reproducer, default_output};
use super::run_page::Extras;
use super::run_request::RunRequest;
use super::saved_report::{SavedReport, store_answer};
use crate::report::html::link;
use crate::report::run::setup::{RunSetup, drawn_settings};
use crate::report::terminal::plural;
use crate::terminal::error::CliError;
use crate::terminal::events::{Activity, Event};
use crate::terminal::exit::Exit;
use crate::terminal::shell::{command, quote};
use crate::terminal::test_process;

/// Minimum number of runs that must fit into the budget of the search for a shrunk scenario.
const MIN_RUNS_TO_SHRINK: u64 = 10;

/// The repeated run of a case.
pub(super) struct Verified {
    pub(super) outcome: Outcome,
    pub(super) record: Option<Record>,
    /// Whether it has had exactly the same failure, which shows that the run is deterministic.
    pub(super) is_exact: bool,
}

/// What the report of a case draws on, besides its run.
#[derive(Clone, Copy)]
pub struct Comparison<'a> {
    pub diagnoser: Option<&'a dyn Diagnoser>,
    pub known: Option<&'a KnownCause>,
    /// Whether its settings are those that a seed has drawn from the scenario.
    pub marks_drawn_settings: bool,
}

impl Pipeline<'_> {
    /// Explains and shrinks runs that another search has found.
    pub fn follow_up(&self, cases: &mut [Case]) -> Result<(), CliError> {
        self.explain_all(cases)?;
        self.shrink_all(cases, self.jobs)
    }

    /// Verifies and explains these cases.
    pub(super) fn explain_all(&self, cases: &mut [Case]) -> Result<(), CliError> {
        let (count, diagnoser) = (cases.len(), INSPECTOR.get().diagnoser());
        let comparison = Comparison { diagnoser: diagnoser.as_deref(), known: None, marks_drawn_settings: true };
        let work = |(place, case): (usize, &mut Case)| {
            self.listener.on(Event::Began(Activity::Explaining { place, count }));
            self.report(case, comparison, (Effort::Full, false)).map(drop)
        };
        let may_go_on = |_: &_| !self.budget.report_flag().load(Ordering::Relaxed);
        // An error in one case does not keep the others from their reports.
        let results: Vec<_> = cases.iter_mut().enumerate().take_while(may_go_on).map(work).collect();
        results.into_iter().try_for_each(unless_cancelled)
    }

    /// Repeats the run of a case, without shortcuts if it `is_plain`, and writes its report.
    pub(super) fn report(
        &self,
        case: &mut Case,
        comparison: Comparison<'_>,
        (effort, is_plain): (Effort, bool),
    ) -> Result<Option<Verified>, CliError> {
        let diagnoser = comparison.diagnoser.filter(|_| case.outcome.is_none() && self.needs_recording(case));
        let verified = match self.end_early(case, diagnoser, is_plain)? {
            None => self.verify_recording(case, diagnoser, is_plain)?,
            shortened => shortened,
        };
        let Some(verified) = verified else { return Ok(None) };
        let recording = self.diagnose(case, &verified, effort);
        if let Some(plan) = INSPECTOR.get().resolved_plan(&case.reproducer, &verified.outcome) {
            self.replace(case, Reproducer { plan, ..case.reproducer.clone() })?;
        }
        self.explain_with(case, (&verified.outcome, recording), comparison)?;
        Ok(Some(verified))
    }

    pub(super) fn diagnose(
        &self,
        case: &Case,
        Verified { outcome, record, .. }: &Verified,
        effort: Effort,
    ) -> Option<Recording> {
        let options =
            DiagnosisRequest { is_single_run: !self.files.has_reports, effort, ..DiagnosisRequest::default() };
        Some(record.as_ref()?.diagnose(&self.request(case), outcome, options, self.budget.final_flag()))
    }

    /// Whether the explanation of a case has requests and logs.
    fn needs_recording(&self, case: &Case) -> bool {
        self.files.has_reports || case.reproducer.verdict.iter().any(|it| has_operations(&it.evidence))
    }

    /// Replaces the reproducer of a case with a run that ends soon after the violation, if that run has it too.
    fn end_early(
        &self,
        case: &mut Case,
        diagnoser: Option<&dyn Diagnoser>,
        plain: bool,
    ) -> Result<Option<Verified>, CliError> {
        let shorter = INSPECTOR.get().ending_early(&case.reproducer).filter(|_| case.outcome.is_none());
        let (Some((scenario, plan)), Some(expected)) = (&shorter, &case.reproducer.verdict) else { return Ok(None) };
        let (request, mut options) =
            (RunRequest { runner: self.job.runner, scenario, plan }, RunOptions { plain, ..RunOptions::default() });
        let recorders = Recorders::attach(request, Some(expected), diagnoser, &mut options);
        let outcome = request.run_until(options, self.budget.report_flag())?.outcome;
        let Some(failure) = outcome.failure().filter(|it| expected.is_same(it) && expected.identity() == it.identity())
        else {
            return Ok(None);
        };
        let (is_exact, record) = (failure == *expected, recorders.map(|it| it.finish(request, &outcome)));
        let reproducer = create_reproducer(request.runner, case.seed, scenario, plan, &outcome);
        self.replace(case, Reproducer { seed: case.reproducer.seed, ..reproducer })?;
        Ok(Some(Verified { outcome, record, is_exact }))
    }

    /// As [`verify`](Self::verify), and this diagnoser records the run.
    fn verify_recording(
        &self,
        case: &mut Case,
        diagnoser: Option<&dyn Diagnoser>,
        plain: bool,
    ) -> Result<Option<Verified>, CliError> {
        let mut options = RunOptions { plain, ..RunOptions::default() };
        let recorders =
            Recorders::attach(self.request(case), case.reproducer.verdict.as_ref(), diagnoser, &mut options);
        let Some(outcome) = self.verify_with(case, options)? else { return Ok(None) };
        let record = recorders.map(|it| it.finish(self.request(case), &outcome));
        Ok(Some(Verified { outcome, record, is_exact: true }))
    }

    /// Returns the outcome of a case's run, or `None` if it is not the one that was saved.
    pub fn verify(&self, case: &mut Case) -> Result<Option<Outcome>, CliError> {
        self.verify_with(case, RunOptions::default())
    }

    fn verify_with(&self, case: &mut Case, options: RunOptions<'_>) -> Result<Option<Outcome>, CliError> {
        if let Some(outcome) = case.outcome.take() {
            return Ok(Some(outcome));
        }
        let run = || self.request(case).run_until(options, self.budget.report_flag());
        let outcome = catch_panic(run).map_err(|panic| panicked_at_start(case.seed, &panic))??.outcome;
        if case.reproducer.digest == Some(outcome.digest) {
            return Ok(Some(outcome));
        }
        self.note_difference(case);
        Ok(None)
    }

    fn note_difference(&self, case: &mut Case) {
        let run = case.branch.map_or("it".to_owned(), |number| format!("its branch {number}"));
        case.differed = Some(Nondeterminism {
            seed: case.seed,
            what: format!("{run} failed, but gave a different result when it was run again"),
            parting: self.request(case).first_difference(self.budget.final_flag()),
        });
    }

    fn request<'c>(&'c self, Case { reproducer, .. }: &'c Case) -> RunRequest<'c> {
        RunRequest { runner: self.job.runner, scenario: &reproducer.scenario, plan: &reproducer.plan }
    }

    /// Writes the report of a case. Without reports, a state machine's run still gets its story, and a wrong result of
    /// a store its nodes and faults.
    pub fn explain(&self, case: &mut Case, outcome: &Outcome, comparison: Comparison<'_>) -> Result<(), CliError> {
        self.explain_with(case, (outcome, None), comparison)
    }

    /// The same, for a run that may have been recorded already.
    pub(super) fn explain_with(
        &self,
        case: &mut Case,
        (outcome, recording): (&Outcome, Option<Recording>),
        comparison: Comparison<'_>,
    ) -> Result<(), CliError> {
        let (request, stop) = (self.request(case), self.budget.final_flag());
        if !self.files.has_reports && !request.runner.capabilities().has_requests_and_logs {
            case.kept.explanation = request.explain(outcome, stop);
        } else if !self.files.has_reports && outcome.violation.iter().any(|it| has_operations(&it.evidence)) {
            let options = DiagnosisRequest { is_single_run: true, ..DiagnosisRequest::default() };
            let record = || Recording::of(&request, outcome, (comparison.diagnoser, options), stop);
            match recording.map_or_else(record, |recording| Ok(Some(recording)))? {
                Some(recording) => store_answer(recording.answer, &mut case.kept),
                None => self.note_difference(case),
            }
            return Ok(());
        }
        // The page of a run that exceeded its event budget is very large, and shows no more than the text report.
        if !self.files.has_reports || outcome.is_endless() {
            return Ok(());
        }
        let RunRequest { runner, scenario, plan } = self.request(case);
        let seed = case.reproducer.seed;
        let Comparison { diagnoser, known, marks_drawn_settings } = comparison;
        let open = if marks_drawn_settings { drawn_settings(self.job.document.value()) } else { BTreeSet::new() };
        let run = RunSetup { runner, scenario, plan, seed, source: self.file(), open: &open };
        let why = case.kept.why.as_deref().unwrap_or_default();
        let link = self.summary_link();

        let (recording, summary_link) = (recording.as_ref(), link.as_deref());
        let extras = Extras { recording, why, diagnoser, known, summary_link, ..Extras::default() };
        match SavedReport::of((&run, outcome), (case.kept.reproducer.as_ref(), &case.kept.replay), extras, stop) {
            Err(error) if error.exit == Exit::Nondeterministic => self.note_difference(case),
            report => report?.add_to(&mut case.kept),
        }
        Ok(())
    }

    /// The address of the campaign's own report, as seen from the reports of its findings.
    fn summary_link(&self) -> Option<String> {
        self.files.summary.as_ref().map(|summary| link(&self.files.folder, summary))
    }

    /// Gives each of these cases a shrunk scenario, which users can keep as a regression test.
    pub(super) fn shrink_all(&self, cases: &mut [Case], jobs: NonZeroUsize) -> Result<(), CliError> {
        let cases: Vec<&mut Case> = cases.iter_mut().filter(|case| case.differed.is_none()).collect();
        let count = cases.len();
        for (place, case) in cases.into_iter().enumerate() {
            if self.may_shrink() {
                self.listener.on(Event::Began(Activity::Shrinking { place, count }));
                self.shrink_on(jobs, case, count - place)?;
            } else if self.files.shrinks() && !self.budget.is_interrupted() {
                let shrink = command(&format!("shrink {}", quote(&case.kept.reproducer)));
                case.kept.why = Some(format!("not shrunk: the time limit was reached; use {shrink}"));
            }
        }
        Ok(())
    }

    pub fn may_shrink(&self) -> bool {
        self.files.shrinks() && !self.budget.is_over()
    }

    /// Shrinks the next of this many cases, in its share of the time.
    pub fn shrink(&self, case: &mut Case, cases_left: usize) -> Result<(), CliError> {
        self.shrink_on(self.jobs, case, cases_left)
    }

    fn shrink_on(&self, jobs: NonZeroUsize, case: &mut Case, cases_left: usize) -> Result<(), CliError> {
        self.budget.with_share(Share::Shrinking, cases_left, |time| self.shrink_run(case, jobs, time))?;
        unless_cancelled(self.explain_shrunk(case))
    }

    /// Removes faults, clients and nodes. It also says why the run fails, or why it was not shrunk.
    fn shrink_run(
        &self,
        Case { reproducer, kept, .. }: &mut Case,
        jobs: NonZeroUsize,
        time: Option<Duration>,
    ) -> Result<(), CliError> {
        let (runner, stop) = (self.job.runner, self.budget.final_flag());
        let deadline = time.and_then(|time| Instant::now().checked_add(time));
        kept.file_systems = INSPECTOR.get().file_systems(runner, reproducer, time.map(|time| time / 4), stop);
        // Counted in events, so that without a limit of time, the result does not depend on the speed of the machine.
        let mut budget = ShrinkBudget { deadline, ..ShrinkBudget::default() };
        if self.job.is_expensive() && deadline.is_some() {
            budget.events = u64::MAX;
        }
        let events = reproducer.events.unwrap_or_default();
        if events.saturating_mul(runner.event_cost()) > budget.events / MIN_RUNS_TO_SHRINK {
            kept.why = Some(format!("not shrunk: one run has {}; use {}", plural(events, "event"), command("shrink")));
            return Ok(());
        }
        let is_late = || deadline.is_some_and(|deadline| Instant::now() >= deadline);
        let more_time = if test_process::is_test() { "`.shrink(…)`" } else { "--shrink-time" };
        let too_late = format!("the time limit for shrinking was reached; raise it with {more_time}");
        // The failure is reproducible, but a scenario file cannot express everything, such as where each client is.
        let Ok(shrunk) = shrink::shrink_with_jobs(runner, reproducer, budget, jobs, (stop, self.listener)) else {
            kept.why = is_late().then(|| format!("not shrunk: {too_late}"));
            return Ok(());
        };
        let (path, note) = save_shrunk(runner, &shrunk, &default_output(kept.reproducer.as_ref()), stop)?;
        let is_renumbered = shrunk.scenario.nodes != reproducer.scenario.nodes && self.job.node_names().0.is_empty();
        let mut why = vec![if is_renumbered { shrunk.why_without_nodes } else { shrunk.why }];
        why.extend(note.into_iter().chain((!shrunk.is_certified && is_late()).then_some(too_late)));
        (kept.shrunk, kept.why) = (Some(path.display().to_string()), Some(why.join("; ")));
        Ok(())
    }

    /// The shrunk run of programs or services has a shorter story, so it gets a report too.
    fn explain_shrunk(&self, Case { kept, .. }: &mut Case) -> Result<(), CliError> {
        let (runner, stop) = (self.job.runner, self.budget.final_flag());
        if let (Some(shrunk), Some(why)) = (&kept.shrunk, &kept.why)
            && self.files.has_reports
            && runner.capabilities().has_requests_and_logs
        {
            let link = self.summary_link();
            SavedReport::of_shrunk(runner, (Path::new(shrunk), why, link.as_deref()), (0, self.jobs), stop)?
                .add_as_shrunk(kept, stop);
        }
        Ok(())
    }
}

/// A case keeps what it has if the time limit or an interrupt ends the work on it.
pub fn unless_cancelled(result: Result<(), CliError>) -> Result<(), CliError> {
    result.or_else(|error| if error.exit == Exit::Interrupted { Ok(()) } else { Err(error) })
}

pub(super) fn panicked_at_start(seed: Seed, panic: &CaughtPanic) -> CliError {
    CliError::input(format!("seed {seed} panics before its first event: {}", panic.evidence()))
}

/// Whether evidence names operations of clients, whose servers only a recording has.
fn has_operations(evidence: &Evidence) -> bool {
    Conflict::of(evidence).is_some() || Anomaly::of(evidence).is_some() || Episode::of(evidence).is_some()
}
