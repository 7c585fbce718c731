//! Runs again to record what explains a run: an excerpt of its trace, and the account of programs and services.

use std::cell::RefCell;
use std::rc::Rc;

use super::error::CliError;
use super::run_request::RunRequest;
use crate::report::TextFormat;
use crate::report::run::excerpt::{self, Excerpt, ExcerptRecorder};
use crate::report::run::story::{self, Telling};
use seedstorm_account::{Account, Recorder, Story};
use seedstorm_application::secrets::Secrets;
use seedstorm_base::ids::NodeNames;
use seedstorm_campaign::runner::inspection::{Capture, Inspection};
use seedstorm_campaign::runner::{RunOptions, RunResult};
use seedstorm_kernel::sim::{Outcome, Tracer};

/// What a second run has shown.
#[derive(Default)]
pub(super) struct Recording {
    pub(super) excerpt: Excerpt,
    /// That of programs or services.
    pub(super) account: Option<Account>,
}

impl Recording {
    /// Records the run that `rerun` makes. Returns `None` if its digest is not that of `outcome`.
    pub(super) fn of(
        request: &RunRequest<'_>,
        outcome: &Outcome,
        rerun: impl FnOnce(RunOptions<'_>) -> Result<RunResult, CliError>,
    ) -> Result<Option<Self>, CliError> {
        let RunRequest { runner, plan, .. } = *request;
        let excerpt =
            outcome.violation.as_ref().map(|it| ExcerptRecorder::new(Some(it), runner.sometimes(), &plan.timeline));
        let has_account = runner.capabilities().has_requests_and_logs;
        let recorders = Rc::new(RefCell::new((excerpt, has_account.then(Recorder::default))));
        let (traced, captured) = (Rc::clone(&recorders), Rc::clone(&recorders));
        let tracer: Tracer = Box::new(move |record| {
            let (excerpt, account) = &mut *traced.borrow_mut();
            excerpt.iter_mut().for_each(|recorder| recorder.observe(record));
            account.iter_mut().for_each(|recorder| recorder.observe(record));
        });
        let capture: Capture = Box::new(move |event| _ = captured.borrow_mut().1.as_mut().map(|it| it.capture(event)));
        let inspection = Inspection { capture: has_account.then_some(capture), ..Inspection::default() };
        let again = rerun(RunOptions { tracer: Some(tracer), inspection, ..RunOptions::default() })?.outcome;
        let (excerpt, account) = recorders.take();
        let mut account = account.map(|recorder| recorder.finish_run([plan, &again.plan], &request.names()));
        if let Some(account) = &mut account {
            mask(account, &Secrets::of_scenario(request.scenario));
        }
        let excerpt = excerpt.map(|recorder| recorder.excerpt()).unwrap_or_default();
        Ok((again.digest == outcome.digest).then_some(Self { excerpt, account }))
    }

    /// The story of the violation, if there is one. State machines have an excerpt of their trace instead.
    pub(super) fn text(&self, outcome: &Outcome, names: &NodeNames, format: TextFormat) -> String {
        match (&outcome.violation, &self.account) {
            (Some(violation), Some(account)) => {
                Telling { account, story: &Story::of(account, violation, None, story::SHORT), names }.text(format)
            }
            (Some(violation), None) if self.excerpt.records_seen > 0 => {
                excerpt::named_text(&self.excerpt, violation, names, format)
            }
            _ => String::new(),
        }
    }
}

/// Masks secrets in the requests, responses and system calls of an account.
fn mask(account: &mut Account, secrets: &Secrets) {
    if secrets.is_empty() {
        return;
    }
    for entry in &mut account.entries {
        for text in entry.details.iter_mut().chain([&mut entry.text, &mut entry.outcome]) {
            *text = secrets.mask(text);
        }
    }
}
