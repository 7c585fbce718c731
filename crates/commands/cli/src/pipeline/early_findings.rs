//! Reports each finding of a campaign as soon as its first run has failed, and writes a reproducer for it. The campaign
//! may go on for long, and may be killed before it ends.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};

use super::failure_files::{FailureArgs, Runs};
use super::scenario_campaign::scenario_path;
use crate::report::terminal::{clipped, without_colours};
use crate::terminal::progress::Progress;
use crate::terminal::time_limit::TimeLimit;
use seedstorm_campaign::accept::{AcceptEntry, FLAKY_TEST, lists, lists_test};
use seedstorm_campaign::campaign::{Finding, GuidedSearch, Job, ProgressListener, ScenarioResults, SeedResult};
use seedstorm_kernel::sim::FailureIdentity;
use seedstorm_model::failure::LAST_OUTPUT;

/// If a suite is broken, hundreds of its tests fail at once. The final report has them all.
const MOST_OF_ONE_RUN: usize = 10;

/// Listens to a campaign.
pub(crate) struct EarlyFindings<'a> {
    job: &'a Job<'a>,
    guided: Option<&'a GuidedSearch>,
    failures: &'a FailureArgs,
    progress: &'a Progress,
    limit: Option<&'a TimeLimit>,
    accepted: &'a [AcceptEntry],
    reported: Mutex<BTreeSet<FailureIdentity>>,
    /// The reproducers that it has written and that were not there before.
    written: Mutex<Vec<PathBuf>>,
}

impl<'a> EarlyFindings<'a> {
    pub(crate) fn new(
        (job, guided): Runs<'a>,
        failures: &'a FailureArgs,
        progress: &'a Progress,
        limit: Option<&'a TimeLimit>,
        accepted: &'a [AcceptEntry],
    ) -> Self {
        Self { job, guided, failures, progress, limit, accepted, reported: Mutex::default(), written: Mutex::default() }
    }

    pub(crate) fn has_written(&self, path: &PathBuf) -> bool {
        self.written.lock().unwrap_or_else(PoisonError::into_inner).contains(path)
    }

    /// Removes the reproducers that those of shorter runs have replaced. Which run fails first depends on the speed of
    /// the threads, and the files of a campaign must not.
    pub(crate) fn remove_replaced(self, results: &ScenarioResults) {
        let kept = results.tally.findings.iter().map(|finding| Some(PathBuf::from(&finding.kept.as_ref()?.reproducer)));
        let Some(kept) = kept.collect::<Option<Vec<PathBuf>>>().filter(|kept| !kept.is_empty()) else { return };
        for path in self.written.into_inner().unwrap_or_else(PoisonError::into_inner) {
            if !kept.contains(&path) {
                // One that stays does no harm.
                let _ = std::fs::remove_file(path);
            }
        }
    }
}

impl ProgressListener for EarlyFindings<'_> {
    fn run_finished(&self, failed: bool) {
        self.progress.run_finished(failed);
        if let Some(limit) = self.limit {
            limit.note_run(failed);
        }
    }

    fn run_failed(&self, run: &SeedResult) {
        let findings = run.findings();
        if let Some(limit) = self.limit
            && findings.iter().any(|it| lists(self.accepted, &format!("{FLAKY_TEST} {}", it.name())))
        {
            limit.note_flaky_test();
        }
        let new = findings.iter().filter(|finding| !lists_test(self.accepted, finding.name()));
        new.take(MOST_OF_ONE_RUN).for_each(|finding| self.report(finding));
    }

    fn accepts(&self, run: &SeedResult) -> bool {
        !self.accepted.is_empty() && run.findings().iter().all(|finding| lists_test(self.accepted, finding.name()))
    }

    fn branch_failed(&self, finding: &Finding) {
        self.report(finding);
        if let Some(limit) = self.limit {
            limit.note_run(true);
        }
    }
}

impl EarlyFindings<'_> {
    fn report(&self, finding: &Finding) {
        if !self.reported.lock().unwrap_or_else(PoisonError::into_inner).insert(finding.identity()) {
            return;
        }
        // The report that follows has the details.
        let most = 120;
        let whole = without_colours(&finding.first.evidence.to_string());
        // An output usually ends with its error, which must not be cut off.
        let evidence = match (finding.first.evidence.details().last(), whole.char_indices().nth_back(most * 2 / 3)) {
            (Some((name, _)), Some((end, _))) if name == LAST_OUTPUT && end > most / 3 => {
                format!("{}: ...{}", finding.first.evidence.kind, &whole[end..])
            }
            _ => clipped(&whole, most),
        };
        let name = if finding.title() == finding.name() { format!("{}: ", finding.name()) } else { String::new() };
        let mut line = format!("found: {}: {}: {name}{evidence}", scenario_path(self.job), finding.first.name());
        // An error comes again, and is reported, when the files of the finding are saved.
        if let Ok(saved) = self.failures.save_reproducer((self.job, self.guided), finding) {
            line.extend(saved.tight_timeout(self.job.runner).map(|tight| format!("; {}", tight.summary())));
            line += &format!("; until a shorter run replaces it, the reproducer is {}", saved.path.display());
            self.written.lock().unwrap_or_else(PoisonError::into_inner).extend(saved.is_new.then_some(saved.path));
        }
        self.progress.print_line(&line);
    }
}
