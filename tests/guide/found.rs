//! Each finding in released software has a row and a report, and its command shows it.

use std::collections::BTreeSet;
use std::fs;
use std::path::PathBuf;
use std::process::Command;

use seedstorm::rng::Seed;
use seedstorm::scenario::Document;

use crate::book::root;

const LIST: &str = "examples/found/README.md";

/// The rows about findings in a page, each with its name, such as `foca/pair-falls-silent`.
fn rows(page: &str) -> Vec<(String, String)> {
    let page = fs::read_to_string(root().join(page)).unwrap();
    let named = |row: &str| Some((row.split_once("<br>")?.1.split('`').nth(1)?.to_owned(), row.to_owned()));
    page.lines().filter_map(named).collect()
}

fn faults() -> Vec<String> {
    rows(LIST).into_iter().map(|(name, _)| name).collect()
}

/// The path of a finding's report, relative to the list. Consensus crates have example packages of their own.
fn report_of(finding: &str) -> String {
    let (software, name) = finding.split_once('/').unwrap();
    if root().join("examples/found").join(software).is_dir() {
        format!("{finding}.md")
    } else {
        format!("../{}/scenarios/{name}.md", software.replace('-', "_"))
    }
}

fn files_in(folder: impl Into<PathBuf>) -> impl Iterator<Item = PathBuf> {
    fs::read_dir(root().join(folder.into())).unwrap().map(|entry| entry.unwrap().path())
}

#[test]
fn rows_and_reports_are_about_the_same_faults() {
    let mut listed = BTreeSet::new();
    for (name, row) in rows(LIST) {
        let link = report_of(&name);
        assert!(row.contains(&format!("]({link})")), "{name} does not link to {link}");
        let report = root().join("examples/found").join(&link).canonicalize().expect(&link);
        assert!(report.with_extension("json").is_file(), "{link} has no scenario beside it");
        assert!(listed.insert(report), "{name} has two rows");
    }
    let folders = files_in("examples/found").chain(files_in("examples").map(|example| example.join("scenarios")));
    let files = folders.filter(|path| path.is_dir()).flat_map(files_in);
    let reports = files.filter(|path| path.extension().is_some_and(|ending| ending == "md"));
    assert_eq!(listed, reports.map(|path| path.canonicalize().unwrap()).collect());
}

#[test]
fn the_rows_of_the_guide_are_those_of_the_list() {
    let (shown, listed) = (rows("docs/src/explanation/found.md"), rows(LIST));
    assert_eq!(shown.len(), 12, "the page says how many it has");
    for (name, row) in shown {
        let linked = row.replace(&format!("`{name}`"), &format!("[`{name}`]({})", report_of(&name)));
        assert!(listed.contains(&(name, linked)), "{row}");
    }
}

#[test]
fn the_scenarios_of_hunts_and_faults_can_be_read() {
    let files = files_in("examples/found").filter(|path| path.is_dir()).flat_map(files_in);
    let is_scenario = |path: &PathBuf| path.extension().is_some_and(|ending| ending == "json");
    for file in files.filter(is_scenario) {
        let read = Document::load(&file).and_then(|document| document.resolve(Seed(0)));
        read.unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    }
}

/// `FAULT=zodb` runs the rows whose names begin so, and `FAULT=` runs all, which installs much software. The default
/// is a finding that needs only one small package, in a fixed version.
#[test]
#[ignore = "installs software under /opt/found"]
fn the_chosen_rows_show_their_faults() {
    if !crate::require::require_that("root", Command::new("id").arg("-u").output().unwrap().stdout == b"0\n") {
        return;
    }
    let shows = |fault: &String| {
        let mut show = Command::new(root().join("examples/found/show.sh"));
        show.arg(fault).env("SEEDSTORM_PROGRAM", env!("CARGO_BIN_EXE_seedstorm")).status().unwrap().success()
    };
    let chosen = std::env::var("FAULT").unwrap_or_else(|_| "zodb/killed-in-pack".to_owned());
    let faults: Vec<String> = faults().into_iter().filter(|fault| fault.starts_with(&chosen)).collect();
    assert!(!faults.is_empty(), "no row begins with {chosen}");
    let not_shown: Vec<&String> = faults.iter().filter(|fault| !shows(fault)).collect();
    assert!(not_shown.is_empty(), "{not_shown:?}");
}
