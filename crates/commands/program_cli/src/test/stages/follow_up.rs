//! What happens to each case of a suite after the search: it is verified, reduced, explained and shrunk.

use std::num::NonZeroUsize;
use std::time::{Duration, Instant};

use seedstorm_campaign::campaign::suite::Disturbance;
use seedstorm_campaign::parallel::parallel;
use seedstorm_campaign::shrink::{self, ShrinkError};
use seedstorm_cli::pipeline::budget::Share;
use seedstorm_cli::pipeline::case::{Case, Pipeline};
use seedstorm_cli::pipeline::files::save_shrunk;
use seedstorm_cli::pipeline::follow_up::{Comparison, unless_cancelled};
use seedstorm_cli::pipeline::inspector::INSPECTOR;
use seedstorm_cli::pipeline::reproducer_file::default_output;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_cli::terminal::events::{Activity, Event};

use super::case::{Kind, SuiteCase};
use super::reduction::reduce;
use crate::test::shrinking;

/// How many flaky tests and how many broken calls get a story and an HTML report. Each takes a few runs of the suite.
pub(super) const MOST_REPORTS: usize = 5;

/// Verifies, reduces and explains these cases, of which the first matter most.
pub(super) fn explain_all(
    pipeline: &Pipeline<'_>,
    cases: Vec<&mut SuiteCase>,
    jobs: NonZeroUsize,
) -> Result<(), CliError> {
    let Pipeline { budget, files, listener, .. } = pipeline;
    let (count, diagnoser) = (cases.len(), INSPECTOR.get().diagnoser());
    let work = |(place, case): (usize, &mut SuiteCase)| {
        let is_run = matches!(case.kind, Kind::Run);
        let is_among_first = place < MOST_REPORTS || is_run;
        let has_time = is_among_first || budget.time_for(Share::Reduction) != Some(Duration::ZERO);
        let is_reduced = has_time && files.shrinks() && case.is_reducible();
        let is_explained = is_among_first && (files.has_reports || !case.is_repeated);
        if !is_reduced && !is_explained {
            return Ok(());
        }
        listener.on(Event::Began(Activity::Explaining { place, count }));
        let Some(mut outcome) = pipeline.verify(&mut case.run)? else { return Ok(()) };
        if is_reduced {
            outcome =
                budget.with_share(Share::Reduction, count - place, |time| reduce(pipeline, case, outcome, time))?;
        }
        let comparison =
            Comparison { diagnoser: diagnoser.as_deref(), known: case.known.as_ref(), marks_drawn_settings: is_run };
        if is_explained { pipeline.explain(&mut case.run, &outcome, comparison) } else { Ok(()) }
    };
    let cases = cases.into_iter().enumerate().take_while(|_| !budget.is_over());
    parallel(jobs, cases, work).into_iter().try_for_each(unless_cancelled)
}

/// Gives each of these cases a shrunk scenario, which users can keep as a regression test.
pub(super) fn shrink_all(pipeline: &Pipeline<'_>, mut cases: Vec<&mut SuiteCase>) -> Result<(), CliError> {
    cases.retain(|case| case.run.differed.is_none() && case.run.kept.disturbance != Some(Disturbance::AlwaysFails));
    let (count, mut left_out) = (cases.len(), Vec::new());
    for (place, case) in cases.into_iter().enumerate().take_while(|_| pipeline.may_shrink()) {
        pipeline.listener.on(Event::Began(Activity::Shrinking { place, count }));
        if matches!(case.kind, Kind::Run) {
            pipeline.shrink(&mut case.run, count - place)?;
        } else if !pipeline
            .budget
            .with_share(Share::Shrinking, count - place, |time| shrink_tests(pipeline, case, time))?
        {
            left_out.push(case.run.kept.reproducer.clone());
        }
    }
    if let Some(first) = left_out.first() {
        pipeline.listener.on(Event::NoTimeToShrink { first, count: left_out.len() });
    }
    Ok(())
}

/// Removes the tests that a failure of a suite does not need. Returns whether the time was enough for that.
fn shrink_tests(
    pipeline: &Pipeline<'_>,
    SuiteCase { kind, run: Case { reproducer, kept, .. }, .. }: &mut SuiteCase,
    time: Option<Duration>,
) -> Result<bool, CliError> {
    let (runner, stop) = (pipeline.job.runner, pipeline.budget.final_flag());
    let deadline = Instant::now() + time.unwrap_or_default();
    // A race needs only its two requests, and its confirmation has already tried its test alone.
    let result = match kind {
        Kind::Call { is_race: true } => shrinking::as_it_is(runner, reproducer, "two requests race"),
        _ => shrinking::shrink_tests(runner, (reproducer, kept.why.as_deref()), deadline, stop),
    };
    let shrunk = match result {
        Ok(shrunk) => shrunk,
        Err(error) => return Ok(error != ShrinkError::Interrupted),
    };
    let (path, note) = save_shrunk(runner, &shrunk, &default_output(kept.reproducer.as_ref()), stop)?;
    note.inspect(|note| pipeline.listener.on(Event::ShrunkWithNote { path: &path, note }));
    if let Some((why, tests)) = kept.why.as_mut().zip(shrink::remaining_tests(runner, &shrunk.scenario)) {
        *why += &format!("; after shrinking, {tests}");
    }
    kept.shrunk = Some(path.display().to_string());
    Ok(true)
}
