//! What the sections of programs add to a report.

use seedstorm_campaign::campaign::{Finding, ScenarioResults};
use seedstorm_campaign::slot::{General, Slot};

use crate::report::campaign::report::{Limit, ScenarioReport};

/// The words from which the verdict on a scenario is made.
pub struct Wording {
    /// What a pass has shown, such as `no failure in 100 seeds`.
    pub held: String,
    /// The same if the verdict is vacuous or incomplete.
    pub so_far: String,
    /// What an incomplete campaign has left out.
    pub left_out: String,
    /// The verdict of a failure, and what has failed.
    pub failed: (&'static str, String),
    /// The findings that do not change the verdict, as clauses that each begin with a semicolon.
    pub others: String,
}

pub trait ReportSections: Sync {
    /// What the verdict on a scenario does not show.
    fn limits(&self, _scenario: &ScenarioResults) -> Vec<Limit> {
        Vec::new()
    }

    /// What to do about a finding.
    fn advice(&self, _finding: &Finding, _scenario: &ScenarioResults) -> Option<&'static str> {
        None
    }

    fn reword(&self, _scenario: &ScenarioResults, _wording: &mut Wording) {}

    /// Adds entries, checks and tables.
    fn complete<'a>(&self, _scenario: &'a ScenarioResults, _report: &mut ScenarioReport<'a>) {}

    /// What these scenarios have run and found besides their seeds.
    fn totals(&self, _scenarios: &[ScenarioResults]) -> Option<String> {
        None
    }

    /// Whether the entries of a scenario name their files in full.
    fn names_files(&self, _scenario: &ScenarioResults) -> bool {
        false
    }
}

impl ReportSections for General {}

pub static REPORT_SECTIONS: Slot<dyn ReportSections> = Slot::new(&General);
