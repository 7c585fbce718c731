//! Runs again to record the HTML page of a run.

use std::cell::RefCell;
use std::panic::resume_unwind;
use std::rc::Rc;
use std::thread;

use super::inspector::{Diagnoser, KnownCause};
use super::recording::Recording;
use super::run_request::nondeterminism_error;
use crate::report::run::excerpt::{Excerpt, ExcerptRecorder};
use crate::report::run::page::{Additions, Controls, Page, Recorder};
use crate::report::run::setup::RunSetup;
use crate::report::run::verdict::RunVerdict;
use crate::terminal::error::CliError;
use crate::terminal::interrupt;
use seedstorm_campaign::chances::Chance;
use seedstorm_campaign::recording::ClusterRecording;
use seedstorm_campaign::runner::{RunOptions, RunResult, StateObserver};
use seedstorm_kernel::sim::{Outcome, Record, RecordKind, Tracer};
use seedstorm_model::explain::Explanation;
use seedstorm_model::property::Violation;

/// What a page has besides the run itself.
#[derive(Clone, Copy, Default)]
pub(crate) struct Extras<'a> {
    /// The recording of the run. The page of programs and services needs it.
    pub(crate) recording: Option<&'a Recording>,
    pub(crate) explanation: Option<&'a Explanation>,
    pub(crate) chances: &'a [Chance],
    /// What shrinking has found out, if this is the run of its result.
    pub(crate) why: &'a str,
    /// Whether programs and services get the page of state machines.
    pub(crate) has_segments: bool,
    /// What has compared other findings with passing runs.
    pub(crate) diagnoser: Option<&'a dyn Diagnoser>,
    pub(crate) known: Option<&'a KnownCause>,
    /// The address of the report of the gate that has found this run.
    pub(crate) summary_link: Option<&'a str>,
    pub(crate) controls: Option<Controls<'a>>,
}

/// The page of the run that had this outcome. `rerun` runs it again with a tracer, once at most.
pub(crate) fn page(
    (run, outcome, verdict): (&RunSetup<'_>, &Outcome, &RunVerdict),
    replay: &str,
    extras: Extras<'_>,
    rerun: impl FnOnce(RunOptions<'_>) -> Result<RunResult, CliError>,
) -> Result<String, CliError> {
    let RunSetup { runner, scenario, .. } = *run;
    let Extras { recording, chances, why, has_segments, summary_link, .. } = extras;
    let (layout, excerpt) = (scenario.nodes.layout(runner.groups())?, Excerpt::default());
    let page = Page { run, layout: &layout, outcome, verdict, excerpt: &excerpt, replay, save_command: None };
    if has_segments || !runner.capabilities().has_requests_and_logs {
        return page_of_events(page, extras, rerun);
    }
    match &recording.ok_or_else(nondeterminism_error)?.diagnosis {
        Some(diagnosis) => Ok(diagnosis.html(&page, chances, why, summary_link)),
        None => page_of_events(page, extras, rerun),
    }
}

/// The page that has each message, timer and state.
fn page_of_events(
    page: Page<'_>,
    Extras { recording, explanation, chances, summary_link, controls, .. }: Extras<'_>,
    rerun: impl FnOnce(RunOptions<'_>) -> Result<RunResult, CliError>,
) -> Result<String, CliError> {
    let Page { run, layout, outcome, .. } = page;
    let violation = outcome.violation.as_ref();
    let told = explanation.zip(violation).map(|(story, violation)| story.as_told(violation));
    let involved: Vec<_> = told.iter().chain(violation).flat_map(|it| &it.evidence.nodes).copied().collect();
    let recorder = Rc::new(RefCell::new(Recorder::new(&involved, layout.len(), outcome.events)));
    if controls.is_some() {
        recorder.borrow_mut().hurry();
    }
    // An excerpt needs the details of the whole trace.
    let excerpt = violation.filter(|_| recording.is_none());
    let excerpt = excerpt
        .map(|it| Rc::new(RefCell::new(ExcerptRecorder::new(Some(it), run.runner.sometimes(), &run.plan.timeline))));
    let (page_trace, excerpt_trace, node_states) = (Rc::clone(&recorder), excerpt.clone(), Rc::clone(&recorder));
    let names = run.names();
    let tracer: Tracer = Box::new(move |record| {
        let is_own = matches!(record.what, RecordKind::Fault | RecordKind::Idle | RecordKind::Phase);
        let named =
            if is_own { Some(Record { detail: names.replace_in(&record.detail), ..record.clone() }) } else { None };
        page_trace.borrow_mut().observe(named.as_ref().unwrap_or(record));
        if let Some(excerpt) = &excerpt_trace {
            excerpt.borrow_mut().observe(record);
        }
    });
    let observer: StateObserver = Box::new(move |node| node_states.borrow_mut().observe_node(node));
    let mut options =
        RunOptions { tracer: Some(tracer), observer: Some(observer), traffic: true, ..RunOptions::default() };
    options.inspection.settings.details_from = if excerpt.is_none() { Recorder::details_from(outcome) } else { 0 };
    let (lanes, marked) = (Recorder::new(&involved, layout.len(), outcome.events), told.as_ref().or(violation));
    let (result, cluster) = beside(|| rerun(options), || cluster_recording(run, &lanes, outcome, marked));
    let result = result?;
    if result.outcome.digest != outcome.digest {
        return Err(nondeterminism_error());
    }
    let own = excerpt.map(|recorder| recorder.borrow().excerpt()).unwrap_or_default();
    let page = Page { outcome: &result.outcome, excerpt: recording.map_or(&own, |it| &it.excerpt), ..page };
    let additions = Additions { chances, explanation, cluster: cluster.as_ref(), summary_link, controls };
    Ok(page.html_with(&mut recorder.borrow_mut(), additions))
}

/// Does `other` in a further thread meanwhile.
fn beside<A, B: Send>(own: impl FnOnce() -> A, other: impl Fn() -> B + Sync) -> (A, B) {
    const STACK_BYTES: usize = 64 << 20;
    thread::scope(|scope| {
        let started = thread::Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, &other);
        let own = own();
        (own, started.map_or_else(|_| other(), |it| it.join().unwrap_or_else(|panic| resume_unwind(panic))))
    })
}

/// Runs once more for the cluster view, if the nodes are state machines.
fn cluster_recording(
    run: &RunSetup<'_>,
    recorder: &Recorder,
    outcome: &Outcome,
    marked: Option<&Violation>,
) -> Option<ClusterRecording> {
    let mut viewed = run.runner.typed(run.scenario).ok()?.view(run.scenario, run.plan)?;
    ClusterRecording::marking(marked, &mut *viewed, recorder, outcome, interrupt::stop_flag())
}
