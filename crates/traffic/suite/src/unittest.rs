//! Reads the output of Python's unittest, which Django's runner prints too, and that of stestr.

use crate::reason::Reason;
use crate::results::{Results, Status};
use crate::text::{cut, number_at, starts_with_any};

#[derive(Clone, Default)]
pub(crate) struct Unittest {
    /// Whether the last line was the one before the heading of a report.
    follows_rule: bool,
    /// The number in `Ran 3 tests`, until the verdict follows.
    total: Option<u32>,
}

/// The id of the test in `test_a (shop.Orders.test_a)`. Before Python 3.11, the parentheses have only the class.
fn name_in(text: &str) -> Option<String> {
    let (method, rest) = text.split_once(" (").filter(|(method, _)| !method.contains(' '))?;
    let (id, _) = rest.split_once(')')?;
    Some(format!("{}.{method}", id.strip_suffix(&format!(".{method}")).unwrap_or(id)))
}

/// The test and its result in a line of stestr, such as `{0} shop.Orders.test_a [0.1s] ... ok`.
fn result_of_stestr(line: &str) -> Option<(&str, Status)> {
    let (worker, rest) = line.strip_prefix('{')?.split_once("} ")?;
    let (test, result) = rest.split_once(" ... ").filter(|_| worker.parse::<u32>().is_ok())?;
    let status = match cut(result, ":").0 {
        "ok" => Status::Passed,
        "FAILED" => Status::Failed,
        "SKIPPED" => Status::Skipped,
        _ => return None,
    };
    Some((cut(test, " [").0, status))
}

impl Unittest {
    pub(crate) fn read(&mut self, line: &str, results: &mut Results) {
        let is_rule = |of: u8| line.len() == 70 && line.bytes().all(|byte| byte == of);
        let follows_rule = std::mem::replace(&mut self.follows_rule, is_rule(b'='));
        if follows_rule && starts_with_any(line, &["FAIL: ", "ERROR: ", "UNEXPECTED SUCCESS: "]) {
            let title = cut(line, ": ").1;
            results.end_report();
            results.begin_report(&name_in(title).unwrap_or_else(|| title.to_owned()));
            if line.starts_with('U') {
                results.add_to_report("unexpected success");
            }
        } else if let Some((name, status)) = result_of_stestr(line) {
            results.end_report();
            results.end(name, status, Reason::default());
            if status == Status::Failed {
                results.begin_report(name);
            }
        } else if let Some(total) = line.strip_prefix("Ran ").and_then(number_at).filter(|_| line.contains(" test")) {
            results.end_report();
            self.total = Some(total);
        } else if let Some(total) = self.total.take_if(|_| starts_with_any(line, &["OK", "FAILED", "NO TESTS RAN"])) {
            // Skipped classes and subtests count as skipped but not as tests, so the numbers need not add up.
            let skipped = number_at(cut(line, "skipped=").1).unwrap_or(0);
            results.summarise(total > 0 && total != skipped, skipped > 0);
            results.has_found_none |= line.starts_with("NO");
        } else if let Some((name, result)) = line.split_once(" ... ").and_then(|it| Some((name_in(it.0)?, it.1))) {
            match cut(result, " ") {
                ("ok", "") | ("expected", "failure") => results.end(&name, Status::Passed, Reason::default()),
                ("FAIL" | "ERROR", "") => results.end(&name, Status::Failed, Reason::default()),
                ("skipped", why) => results.end(&name, Status::Skipped, Reason::new(why.trim_matches(['\'', '"']), "")),
                _ => {}
            }
        } else if !self.follows_rule && !is_rule(b'-') {
            // Each dot in the progress line is a test that has passed.
            results.has_run |= line.contains('.') && line.contains('s') && line.bytes().all(|it| b".s".contains(&it));
            results.add_to_report(line);
        }
    }
}
