//! Lets the general commands explain and capture the runs of programs and services.

use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use seedstorm_base::ids::NodeNames;
use seedstorm_campaign::campaign::answer::Answer;
use seedstorm_campaign::chances::{Chance, FailedRun};
use seedstorm_cli::pipeline::inspector::{self, Captures, Diagnoser, DiagnosisRequest, Inspector};
use seedstorm_cli::report::run::page::Page;
use seedstorm_cli::terminal::error::CliError;
use seedstorm_cli::terminal::exit::Exit;
use seedstorm_kernel::runner::Runner;
use seedstorm_kernel::scenario::Reproducer;
use seedstorm_kernel::sim::Outcome;

use crate::captures::CaptureFiles;
use crate::diagnosis::{Diagnosis, DiagnosisError, SharedRuns, diagnose};
use crate::page::AccountPage;
use crate::{file_systems, story};

pub(crate) struct Accounts;

impl Inspector for Accounts {
    fn diagnoser(&self) -> Option<Box<dyn Diagnoser>> {
        Some(Box::new(SharedRuns::default()))
    }

    fn file_systems(
        &self,
        runner: &dyn Runner,
        reproducer: &Reproducer,
        time: Option<Duration>,
        stop: &AtomicBool,
    ) -> Option<String> {
        file_systems::compare(runner, reproducer, time, stop)
    }

    fn captures(&self, pcap: Option<&Path>, core: Option<&Path>) -> Option<Box<dyn Captures>> {
        Some(Box::new(CaptureFiles::new(pcap, core)))
    }
}

impl Diagnoser for SharedRuns {
    fn diagnose(
        &self,
        run: FailedRun<'_>,
        request: DiagnosisRequest<'_>,
        stop: &AtomicBool,
    ) -> Result<Option<Box<dyn inspector::Diagnosis>>, CliError> {
        match diagnose(run, request, self, stop) {
            Ok(diagnosis) => Ok(Some(Box::new(diagnosis))),
            Err(DiagnosisError::Nondeterministic) => Ok(None),
            Err(DiagnosisError::Interrupted) => Err(CliError::new(Exit::Interrupted, "interrupted")),
            Err(DiagnosisError::Scenario(error)) => Err(error.into()),
        }
    }
}

impl inspector::Diagnosis for Diagnosis {
    fn answer(&self, outcome: &Outcome, names: &NodeNames) -> Option<Answer> {
        story::answer(self, outcome, names, story::SHORT)
    }

    fn html(&self, page: &Page<'_>, chances: &[Chance], why: &str, summary_link: Option<&str>) -> String {
        AccountPage { diagnosis: self, chances, why, summary_link }.html(page)
    }
}
