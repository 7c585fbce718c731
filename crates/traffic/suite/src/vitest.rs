//! Reads the output of Vitest's default reporter.

use crate::results::Results;
use crate::text::{contains_any, cut};

#[derive(Clone, Default)]
pub(crate) struct Vitest {
    is_in_reports: bool,
}

impl Vitest {
    pub(crate) fn read(&mut self, line: &str, results: &mut Results) {
        if line.starts_with('⎯') {
            results.end_report();
            self.is_in_reports |= line.contains(" Failed ");
        } else if let Some(name) = line.strip_prefix(" FAIL  ").filter(|_| self.is_in_reports) {
            results.begin_report(if name.contains(" > ") { name } else { cut(name, " [ ").0 });
        } else if line.starts_with("      Tests  ") {
            self.is_in_reports = false;
            results.summarise(contains_any(line, &["passed", "failed"]), contains_any(line, &["skipped", "todo"]));
        } else if line.starts_with("No test files found, exiting with code") {
            results.summarise(false, false);
            results.has_found_none |= line.ends_with('1');
        } else {
            results.add_to_report(line);
        }
    }
}
