//! Gives the findings of `test` a shrunk scenario each, which users can keep as a regression test.

use std::sync::atomic::Ordering;
use std::time::Instant;

use seedstorm_campaign::campaign::call_summary::FindingGroup;
use seedstorm_campaign::campaign::suite::Disturbance;
use seedstorm_campaign::campaign::{Artifacts, ScenarioResults};
use seedstorm_campaign::shrink::{self, ShrinkError};

use super::failed_tests::FailedTests;
use super::failure_files::{Saved, save_shrunk};
use super::reproducer_file::default_output;
use crate::terminal::error::CliError;
use crate::terminal::shell::{command, quote};

impl FailedTests<'_> {
    /// Shrinks the violations of broken calls, and then the tests that can pass. `saved` has their reproducers.
    pub(crate) fn shrink_all(
        &self,
        results: &mut ScenarioResults,
        saved: &[Saved],
        deadline: Instant,
    ) -> Result<(), CliError> {
        let find = |path: &str| saved.iter().find(|saved| saved.path.as_os_str() == path);
        let groups = FindingGroup::of_violations(&results.new_call_findings());
        let violations: Vec<&Saved> = groups.iter().filter_map(|group| find(group.0[0].reproducer.as_ref()?)).collect();
        for kept in violations.into_iter().map(Saved::artifacts) {
            if results.call_report(Some(&kept.reproducer)).is_none() {
                results.call_reports.push(kept);
            }
        }
        let tests = results.tally.findings.iter_mut().filter_map(|finding| finding.kept.as_mut());
        let flaky = tests.filter(|kept| kept.disturbance != Some(Disturbance::AlwaysFails));
        let all: Vec<&mut Artifacts> = results.call_reports.iter_mut().chain(flaky).collect();
        let (count, mut left_out) = (all.len(), Vec::new());
        for (place, kept) in all.into_iter().enumerate() {
            let Some(saved) = find(&kept.reproducer).filter(|_| !self.stop.load(Ordering::Relaxed)) else { continue };
            self.progress.show_activity(&format!("; shrinking finding {} of {count}", place + 1));
            let now = Instant::now();
            // Too small a share of the time would be of no use to any finding.
            let share = deadline.saturating_duration_since(now) / (count - place).min(3) as u32;
            if !self.shrink(kept, saved, now + share)? {
                left_out.push(quote(&kept.reproducer));
            }
        }
        if let Some(first) = left_out.first() {
            let what = format!("there was no time to shrink {} of the findings", left_out.len());
            self.progress.print_line(&format!("{what}; raise --shrink-time, or run {} {first}", command("shrink")));
        }
        Ok(())
    }

    /// Writes the shrunk scenario of one finding. Returns whether the time was enough for that.
    fn shrink(&self, kept: &mut Artifacts, saved: &Saved, deadline: Instant) -> Result<bool, CliError> {
        let runner = self.job.runner;
        let shrunk = match shrink::shrink_tests(runner, (&saved.reproducer, kept.why.as_deref()), deadline, self.stop) {
            Ok(shrunk) => shrunk,
            Err(error) => return Ok(error != ShrinkError::Interrupted),
        };
        let (path, note) = save_shrunk(runner, &shrunk, &default_output(&saved.path), self.stop)?;
        let path = path.display().to_string();
        if let Some(note) = note {
            self.progress.print_line(&format!("{path}: {note}"));
        }
        if let Some((why, tests)) = kept.why.as_mut().zip(shrink::remaining_tests(&shrunk.scenario)) {
            *why += &format!("; after shrinking, {tests}");
        }
        kept.shrunk = Some(path);
        Ok(true)
    }
}
