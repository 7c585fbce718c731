//! Pins all formats for each kind of finding and of limit. The stored results are in the directory `tests`.

use std::fs;
use std::path::{Path, PathBuf};

use seedstorm_campaign::campaign::Results;
use seedstorm_cli::report::TextFormat;
use seedstorm_cli::report::campaign::entry::{Content, Kind, Severity};
use seedstorm_cli::report::campaign::report::{Limit, Status};
use seedstorm_cli::report::campaign::{Report, github, junit, page, text};

fn path(relative: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("src/report").join(relative)
}

fn fixtures() -> Vec<(String, Results)> {
    crate::install();
    let files = fs::read_dir(path("tests")).unwrap().map(|entry| entry.unwrap().path());
    files.map(|file| (file.file_stem().unwrap().to_str().unwrap().to_owned(), Results::load(&file).unwrap())).collect()
}

fn formats(report: &Report<'_>) -> [(&'static str, String); 5] {
    let mut terminal: String = report.notes.iter().map(|note| note.headline() + "\n").collect();
    // As in a gate, one of several scenarios is printed only if it has a problem.
    for scenario in &report.scenarios {
        if report.scenarios.len() == 1 {
            terminal += &text::details(scenario, false, TextFormat::PLAIN);
        } else if scenario.entries.iter().any(|entry| entry.is_error()) {
            terminal += &text::summary(scenario, false, TextFormat::PLAIN);
        }
    }
    let html = page::html(report, &str::to_owned);
    [
        ("terminal", terminal + &text::ending(report, TextFormat::PLAIN)),
        ("JUnit", junit::xml(report).unwrap()),
        ("annotations", github::annotations(report, &str::to_owned)),
        ("summary", github::summary(report)),
        ("HTML", html.split_once("</style>").unwrap().1.to_owned()),
    ]
}

#[test]
fn each_kind_of_finding_in_each_format() {
    for (name, results) in fixtures() {
        let formats = formats(&Report::of(&results)).map(|(format, text)| format!("======== {format}\n{text}\n"));
        insta::assert_snapshot!(name, formats.concat());
    }
}

/// The letters and digits of a text, which no format changes when it wraps or escapes it.
fn letters(text: &str) -> String {
    let entities = ["&amp;", "&lt;", "&gt;", "&quot;", "&apos;", "&#39;"];
    let text = entities.iter().fold(text.to_owned(), |text, entity| text.replace(entity, ""));
    text.chars().filter(|char| char.is_alphanumeric()).collect()
}

/// The verdict, the limits and the warnings of a report.
fn must_be_said(report: &Report<'_>) -> Vec<String> {
    let mut all =
        vec![if report.repeats_scenario { &report.scenarios[0].verdict } else { &report.verdict }.line.clone()];
    let of_scenarios = report.scenarios.iter().flat_map(|scenario| &scenario.limits);
    let limits = report.limits.iter().chain(&report.notes).chain(of_scenarios);
    for Limit { text, rows, .. } in limits {
        all.push(text.clone());
        all.extend(rows.iter().filter(|row| row.content != Content::Reproducer).map(|row| row.text.clone()));
    }
    for entry in report.files.iter().chain(report.scenarios.iter().flat_map(|scenario| &scenario.entries)) {
        let is_limit =
            matches!(entry.kind, Kind::Note | Kind::Coverage | Kind::Outdated | Kind::Skipped | Kind::Vacuous);
        if is_limit || entry.kind.severity() == Severity::Warning {
            all.push(if entry.title.is_empty() { &entry.summary } else { &entry.title }.clone());
        }
    }
    all
}

#[test]
fn each_limit_and_warning_reaches_each_format() {
    for (name, results) in fixtures() {
        let alone = results.scenarios.iter().map(|scenario| Results::new(vec![scenario.clone()], Vec::new(), false));
        for results in alone.chain([results.clone()]) {
            let report = Report::of(&results);
            // GitHub shows only ten annotations, so its summary must have everything.
            for (format, output) in formats(&report).into_iter().filter(|(format, _)| *format != "annotations") {
                for text in must_be_said(&report) {
                    assert!(letters(&output).contains(&letters(&text)), "{name}: {format} lacks {text:?}:\n{output}");
                }
            }
        }
    }
}

#[test]
fn each_check_has_one_status() {
    for (name, results) in fixtures() {
        for (scenario, report) in results.scenarios.iter().zip(Report::of(&results).scenarios) {
            let statuses =
                |name: &str| Vec::from_iter(report.checks.iter().filter(|it| it.name == name).map(|it| it.status));
            assert!(report.checks.iter().all(|check| statuses(&check.name).len() == 1), "{name}");
            let never_checked =
                scenario.tally.unchecked.keys().filter(|it| !scenario.tally.evaluated.contains_key(*it));
            for property in never_checked.chain(scenario.tally.counted.keys()) {
                assert_eq!(statuses(property), [Status::Skipped], "{name}: {property}");
            }
        }
    }
}
