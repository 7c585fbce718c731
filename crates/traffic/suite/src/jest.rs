//! Reads the output of Jest's default reporter.

use crate::results::Results;
use crate::text::{contains_any, starts_with_any, without_duration};

#[derive(Clone, Default)]
pub(crate) struct Jest {
    /// The failed file whose reports are being printed.
    file: Option<String>,
}

impl Jest {
    pub(crate) fn read(&mut self, line: &str, results: &mut Results) {
        if starts_with_any(line, &["FAIL ", " FAIL ", "PASS ", " PASS ", "Test Suites: ", "Summary of all failing"]) {
            results.end_report();
            self.file = line
                .trim_start()
                .strip_prefix("FAIL ")
                .map(|file| without_duration(file.trim().trim_start_matches("./")).to_owned());
        } else if line.starts_with("Tests: ") && line.ends_with(" total") {
            results.summarise(contains_any(line, &["passed", "failed"]), contains_any(line, &["skipped", "todo"]));
        } else if line.starts_with("No tests found, exiting with code") {
            results.summarise(false, false);
            results.has_found_none |= line.ends_with('1');
        } else if let Some((file, title)) = self.file.as_ref().zip(line.strip_prefix("  ● ")) {
            match title {
                "Test suite failed to run" => results.begin_report(file),
                _ if title == "Console" || title.starts_with(' ') => results.end_report(),
                _ => results.begin_report(&format!("{file} > {}", title.replace(" › ", " > "))),
            }
        } else {
            results.add_to_report(line);
        }
    }
}
