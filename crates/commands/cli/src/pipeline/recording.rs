//! Runs again to record what explains a run: an excerpt of its trace, and the diagnosis of programs and services.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::atomic::AtomicBool;

use super::run_request::RunRequest;
use crate::report::TextFormat;
use crate::report::run::excerpt::{self, Excerpt, ExcerptRecorder};
use crate::report::run::story;
use crate::terminal::error::CliError;
use crate::terminal::exit::Exit;
use seedstorm_base::ids::NodeNames;
use seedstorm_campaign::campaign::answer::Answer;
use seedstorm_campaign::chances::FailedRun;
use seedstorm_campaign::diagnosis::{self, Diagnosis, DiagnosisError, diagnose};
use seedstorm_campaign::runner::RunOptions;
use seedstorm_kernel::sim::{Outcome, Tracer};

/// What further runs have shown.
pub(crate) struct Recording {
    pub(crate) excerpt: Excerpt,
    /// For programs or services: the run, and how it differs from a passing one.
    pub(crate) diagnosis: Option<Diagnosis>,
    /// That diagnosis in words, if the run has failed.
    pub(crate) answer: Option<Answer>,
}

impl Recording {
    /// Records the run that had this outcome. Returns `None` if it now has another digest.
    pub(crate) fn of(
        request: &RunRequest<'_>,
        outcome: &Outcome,
        options: diagnosis::Options<'_>,
        stop: &AtomicBool,
    ) -> Result<Option<Self>, CliError> {
        let RunRequest { runner, scenario, plan } = *request;
        let recorder = |it| Rc::new(RefCell::new(ExcerptRecorder::new(Some(it), runner.sometimes(), &plan.timeline)));
        let recorder = outcome.violation.as_ref().map(recorder);
        let tracer = recorder.clone().map(|it| -> Tracer { Box::new(move |record| it.borrow_mut().observe(record)) });
        let diagnosis = if runner.capabilities().has_requests_and_logs {
            match diagnose(
                FailedRun { runner, scenario, plan, outcome },
                diagnosis::Options { tracer, ..options },
                stop,
            ) {
                Ok(diagnosis) => Some(diagnosis),
                Err(DiagnosisError::Nondeterministic) => return Ok(None),
                Err(DiagnosisError::Interrupted) => return Err(CliError::new(Exit::Interrupted, "interrupted")),
                Err(DiagnosisError::Scenario(error)) => return Err(error.into()),
            }
        } else if request.run_until(RunOptions { tracer, ..RunOptions::default() }, stop)?.outcome.digest
            == outcome.digest
        {
            None
        } else {
            return Ok(None);
        };
        let answer = diagnosis.as_ref().and_then(|it| story::answer(it, outcome, &request.names(), story::SHORT));
        Ok(Some(Self { excerpt: recorder.map(|it| it.borrow().excerpt()).unwrap_or_default(), diagnosis, answer }))
    }

    /// The events that led to the violation, if there is one.
    pub(crate) fn text(&self, outcome: &Outcome, names: &NodeNames, format: TextFormat) -> String {
        let violation = outcome.violation.as_ref().filter(|_| self.excerpt.records_seen > 0);
        violation.map(|violation| excerpt::named_text(&self.excerpt, violation, names, format)).unwrap_or_default()
    }
}
