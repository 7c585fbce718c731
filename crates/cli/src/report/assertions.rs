//! The tables of the tests and the assertions of programs.

use crate::report::terminal::{Table, TextReport, TextStyle, clipped, count};
use seedstorm_model::orchestrator::{Assertion, AssertionKind, Assertions};

/// How many of those that held are listed. `--json` has all.
const MOST_HELD: usize = 30;

fn style(assertion: &Assertion) -> TextStyle {
    match assertion {
        Assertion { failed: 1.., .. } => TextStyle::Bad,
        _ if assertion.is_missing() => TextStyle::Warning,
        _ => TextStyle::Plain,
    }
}

/// Adds a table of the tests and one of the assertions, in which each has these `cells` before its name.
fn add(out: &mut TextReport, all: &Assertions, columns: &[&str], cells: &dyn Fn(&Assertion) -> Vec<String>) {
    for (label, is_test) in [("tests", true), ("assertions", false)] {
        let mut table = Table::new(&[columns, &["<"]].concat());
        let mut held = 0;
        for (name, it) in all.iter().filter(|(_, it)| (it.kind == AssertionKind::Test) == is_test) {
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
}

/// Adds in how many runs of a gate each was reached, passed and failed.
pub(crate) fn add_counts(out: &mut TextReport, all: &Assertions) {
    add(out, all, &["reached", "passed", "failed"], &|it| [it.reached, it.passed, it.failed].map(count).into());
}

/// Adds the result of each in one run.
pub(crate) fn add_results(out: &mut TextReport, all: &Assertions) {
    let result = |it: &Assertion| match (it.failed, it.passed, it.reached, it.kind) {
        (1.., ..) => "FAILED",
        (_, 1.., ..) => "passed",
        (_, _, 0, AssertionKind::Test) => "not run",
        (_, _, 0, _) => "not reached",
        (.., AssertionKind::Test) => "killed",
        _ => "never true",
    };
    add(out, all, &["<"], &|it| vec![result(it).to_owned()]);
}
