//! Runs again to record the HTML page of a run.

use std::cell::RefCell;
use std::rc::Rc;

use super::error::CliError;
use super::run_request::nondeterminism_error;
use crate::report::run::excerpt::ExcerptRecorder;
use crate::report::run::page::{Page, Recorder};
use crate::report::run::setup::RunSetup;
use crate::report::run::verdict::RunVerdict;
use seedstorm_campaign::runner::{RunOptions, RunResult, StateObserver};
use seedstorm_kernel::sim::{Outcome, Record, RecordKind, Tracer};

/// The commands that a page shows to replay its run.
pub(super) struct ReplayCommands<'a> {
    /// The command that replays the run.
    pub(super) replay: &'a str,
    /// The command that writes the reproducer first, if there is none yet.
    pub(super) before: Option<&'a str>,
}

/// The page of the run that had this outcome. `rerun` runs it again to record the page.
pub(super) fn page(
    run: &RunSetup<'_>,
    outcome: &Outcome,
    verdict: &RunVerdict,
    commands: &ReplayCommands<'_>,
    rerun: impl FnOnce(RunOptions<'_>) -> Result<RunResult, CliError>,
) -> Result<String, CliError> {
    let layout = run.scenario.nodes.layout(run.runner.groups())?;
    let violation = outcome.violation.as_ref();
    let involved = violation.map_or(&[][..], |violation| &violation.evidence.nodes);
    let recorder = Rc::new(RefCell::new(Recorder::new(involved, layout.len(), outcome.events)));
    let excerpt = Rc::new(RefCell::new(ExcerptRecorder::new(violation, run.runner.sometimes(), &run.plan.timeline)));
    let (page_trace, excerpt_trace, node_states) = (Rc::clone(&recorder), Rc::clone(&excerpt), Rc::clone(&recorder));
    let names = run.names();
    let tracer: Tracer = Box::new(move |record| {
        let is_own = matches!(record.what, RecordKind::Fault | RecordKind::Idle | RecordKind::Phase);
        let named = is_own.then(|| Record { detail: names.replace_in(&record.detail), ..record.clone() });
        page_trace.borrow_mut().observe(named.as_ref().unwrap_or(record));
        excerpt_trace.borrow_mut().observe(record);
    });
    let observer: StateObserver = Box::new(move |node| node_states.borrow_mut().observe_node(node));
    let result =
        rerun(RunOptions { tracer: Some(tracer), observer: Some(observer), traffic: true, ..RunOptions::default() })?;
    if result.outcome.digest != outcome.digest {
        return Err(nondeterminism_error());
    }
    let excerpt = excerpt.borrow().excerpt();
    let page = Page {
        run,
        layout: &layout,
        outcome: &result.outcome,
        verdict,
        excerpt: &excerpt,
        replay: commands.replay,
        save_command: commands.before,
    };
    Ok(page.html(&mut recorder.borrow_mut()))
}
