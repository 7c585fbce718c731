//! Writes the HTML report of a failing run beside its reproducer or its shrunk scenario.

use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use super::error::CliError;
use super::exit::Exit;
use super::failure_files::save_text;
use super::recording::Recording;
use super::run_page::{self, Extras, ReplayCommands};
use super::run_request::{RunRequest, nondeterminism_error};
use super::shell::{command, quote};
use super::shrink::with_ending;
use crate::report::TextFormat;
use crate::report::run::setup::RunSetup;
use crate::report::run::verdict::run_verdict;
use seedstorm_base::rng::Seed;
use seedstorm_campaign::chances::{Chance, FailedRun};
use seedstorm_campaign::formats;
use seedstorm_campaign::runner::{RunOptions, RunResult, Runner, prepare};
use seedstorm_kernel::scenario::Expect;
use seedstorm_kernel::sim::Outcome;
use seedstorm_model::explain::Explanation;

/// A report in its file.
pub(super) struct SavedReport {
    pub(super) path: String,
    /// The story of programs or services, as lines of text.
    pub(super) story: Vec<String>,
    pub(super) explanation: Option<Explanation>,
    pub(super) chances: Vec<Chance>,
}

fn run_unless_stopped(run: &RunSetup<'_>, options: RunOptions<'_>, stop: &AtomicBool) -> Result<RunResult, CliError> {
    let result = run.runner.run(run.scenario, run.plan.clone(), RunOptions { stop: Some(stop), ..options })?;
    if result.interrupted { Err(CliError::new(Exit::Interrupted, "interrupted")) } else { Ok(result) }
}

impl SavedReport {
    /// Writes the report of the run that had this outcome, beside this file.
    pub(super) fn of(
        (run, outcome): (&RunSetup<'_>, &Outcome),
        (beside, commands): (&Path, &ReplayCommands<'_>),
        extras: Extras<'_>,
        stop: &AtomicBool,
    ) -> Result<Self, CliError> {
        let (request, rerun) =
            (RunRequest { runner: run.runner, scenario: run.scenario, plan: run.plan }, |options: RunOptions<'_>| {
                run_unless_stopped(run, options, stop)
            });
        let own = (extras.recording.is_none() && run.runner.capabilities().has_requests_and_logs)
            .then(|| Recording::of(&request, outcome, rerun)?.ok_or_else(nondeterminism_error))
            .transpose()?;
        let recording = own.as_ref().or(extras.recording);
        let expect = if extras.why.is_empty() { &run.scenario.expect } else { &Expect::Holds };
        let explanation = request.explain(outcome, stop);
        let page = run_page::page(
            (run, outcome, &run_verdict(expect, outcome)),
            commands,
            Extras { recording, explanation: explanation.as_ref(), ..extras },
            rerun,
        )?;
        let story = recording.map(|it| it.text(outcome, &run.names(), TextFormat::PLAIN)).unwrap_or_default();
        Ok(Self {
            path: save_text(&with_ending(beside, ".report.html"), &page)?.display().to_string(),
            story: story.trim_start().lines().map(str::to_owned).collect(),
            explanation,
            chances: extras.chances.to_vec(),
        })
    }

    /// Runs a shrunk scenario, of which `why` says what it needs, and writes its report. The chance of failure gets
    /// this many runs on this many threads.
    pub(super) fn of_shrunk(
        runner: &dyn Runner,
        (file, why): (&Path, &str),
        (runs, jobs): (u64, NonZeroUsize),
        stop: &AtomicBool,
    ) -> Result<Self, CliError> {
        let (scenario, plan) = prepare(runner, &formats::load_written(file)?, Seed(0))?;
        let (source, open) = (file.display().to_string(), BTreeSet::new());
        let run = RunSetup { runner, scenario: &scenario, plan: &plan, seed: None, source: &source, open: &open };
        let outcome = run_unless_stopped(&run, RunOptions::default(), stop)?.outcome;
        let replay = command(&format!("run {}", quote(&source)));
        // The curve may use up the time, so the run is recorded first.
        let recording = Recording::of(&RunRequest { runner, scenario: &scenario, plan: &plan }, &outcome, |options| {
            run_unless_stopped(&run, options, stop)
        })?;
        let failed = FailedRun { runner, scenario: &scenario, plan: &plan, outcome: &outcome };
        let chances = if runs == 0 { Vec::new() } else { failed.chances(runs, jobs, stop) };
        let extras = Extras {
            recording: Some(&recording.ok_or_else(nondeterminism_error)?),
            chances: &chances,
            why,
            ..Extras::default()
        };
        let mut saved = Self::of(
            (&run, &outcome),
            (file, &ReplayCommands { replay: &replay, before: None }),
            extras,
            &AtomicBool::new(false),
        )?;
        saved.story.retain(|_| runner.capabilities().has_requests_and_logs);
        Ok(saved)
    }
}
