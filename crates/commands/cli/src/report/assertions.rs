//! The tables of the tests and the assertions of programs.

use crate::report::terminal::{Table, TextReport, TextStyle, clipped, count};
use seedstorm_model::orchestrator::{Assertion, AssertionKind, Assertions};

/// How many of those that held are listed. `--json` has all.
const MOST_HELD: usize = 30;
/// The same for the failed tests of a suite.
const MOST_FAILED: u64 = 30;

pub(super) fn style(assertion: &Assertion) -> TextStyle {
    match assertion {
        Assertion { failed: 1.., .. } => TextStyle::Bad,
        _ if assertion.is_missing() || assertion.untested.is_some() => TextStyle::Warning,
        _ => TextStyle::Plain,
    }
}

/// Adds a table of the tests and one of the assertions, in which each has these `cells` before its name.
fn add(out: &mut TextReport, all: &Assertions, columns: &[&str], cells: &dyn Fn(&Assertion) -> Vec<String>) {
    for (label, is_test) in [("tests", true), ("assertions", false)] {
        let mut table = Table::new(&[columns, &["<"]].concat());
        let mut held = 0;
        let listed = all.iter().filter(|(_, it)| it.kind != AssertionKind::TestCase);
        for (name, it) in listed.filter(|(_, it)| (it.kind == AssertionKind::Test) == is_test) {
            held += usize::from(style(it) == TextStyle::Plain);
            let name = if is_test { name.clone() } else { format!("{}: {}", it.kind.name(), clipped(name, 200)) };
            if style(it) != TextStyle::Plain || held <= MOST_HELD {
                table.row(style(it), [cells(it), vec![name]].concat());
            }
        }
        if !table.is_empty() {
            out.table(label, &table);
        }
        if held > MOST_HELD {
            out.row_in(TextStyle::Aside, "", &format!("and {} more that held; --json has all", held - MOST_HELD));
        }
    }
    add_suite(out, all, columns, cells);
}

/// Adds how many tests of a suite have each result, and lists the failed ones.
fn add_suite(out: &mut TextReport, all: &Assertions, columns: &[&str], cells: &dyn Fn(&Assertion) -> Vec<String>) {
    let mut table = Table::new(&[columns, &["<"]].concat());
    let (mut failed, mut passed, mut skipped) = (0, 0, 0);
    for (name, it) in all {
        match (it.kind, it.failed, it.passed) {
            (AssertionKind::TestCase, 0, 0) => skipped += 1,
            (AssertionKind::TestCase, 0, _) => passed += 1,
            (AssertionKind::TestCase, ..) => {
                failed += 1;
                if failed <= MOST_FAILED {
                    table.row(TextStyle::Bad, [cells(it), vec![name.clone()]].concat());
                }
            }
            _ => {}
        }
    }
    if failed + passed + skipped > 0 {
        out.row("suite", &format!("{} failed, {} passed, {} skipped", count(failed), count(passed), count(skipped)));
    }
    if failed > 0 {
        out.table("", &table);
    }
    if failed > MOST_FAILED {
        out.row_in(TextStyle::Aside, "", &format!("and {} more that failed; --json has all", failed - MOST_FAILED));
    }
}

/// Adds in how many runs of a gate each was reached, passed and failed.
pub(crate) fn add_counts(out: &mut TextReport, all: &Assertions) {
    add(out, all, &["reached", "passed", "failed"], &|it| [it.reached, it.passed, it.failed].map(count).into());
}

/// Adds the result of each in one run.
pub fn add_results(out: &mut TextReport, all: &Assertions) {
    let result = |it: &Assertion| match (it.failed, it.passed, it.reached, it.kind) {
        (1.., ..) => "FAILED",
        _ if it.untested.is_some() => "vacuous",
        (_, 1.., ..) => "passed",
        (_, _, 0, AssertionKind::Test) => "not run",
        (_, _, 0, _) => "not reached",
        (.., AssertionKind::Test) => "killed",
        _ => "never true",
    };
    add(out, all, &["<"], &|it| vec![result(it).to_owned()]);
}
