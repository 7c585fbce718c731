//! Every command that a page prints runs.

use std::path::Path;

use super::driver::Browser;
use crate::lab::{CALM, ProgramOutput, Sandbox};

/// The lines of the open page that begin with the program's name, each split into its arguments.
fn commands(browser: &Browser) -> Vec<Vec<String>> {
    let lines = browser
        .script("return [...document.querySelectorAll('code, dd, pre')].flatMap((it) => it.textContent.split('\\n'))");
    let words = lines.as_array().unwrap().iter().filter_map(|line| shlex::split(line.as_str()?));
    let is_program = |word: &String| Path::new(word).file_name().is_some_and(|name| name == "seedstorm");
    let mut all: Vec<Vec<String>> = words.filter(|it| it.first().is_some_and(is_program)).collect();
    all.dedup();
    assert!(!all.is_empty(), "the page has no command");
    all.into_iter().map(|words| words[1..].to_vec()).collect()
}

/// Runs the commands of the open page. They may find the violation, but must not fail otherwise.
fn run_commands(browser: &Browser, lab: &Sandbox) -> Vec<ProgramOutput> {
    let run = |words: Vec<String>| {
        let said = lab.run(&words.iter().map(String::as_str).collect::<Vec<_>>());
        assert!(matches!(said.code, 0 | 1), "{words:?} exits with {}: {}", said.code, said.err);
        said
    };
    commands(browser).into_iter().map(run).collect()
}

/// Runs the commands of a run's page, where it opens and at its first event, and compares the nodes that they print.
fn check_run_page(browser: &Browser, page: &Path, lab: &Sandbox) {
    browser.open(page, "");
    for script in ["document.querySelector('#tabs button').click()", "document.querySelector('.row').click()"] {
        browser.script(script);
        let (said, at) = (run_commands(browser, lab), browser.text_of("at"));
        let instant = at.split(' ').next().unwrap();
        assert!(said.iter().any(|said| said.out.contains(instant)), "{}: no {instant}", page.display());
    }
}

#[test]
fn those_of_the_stored_reports_run_in_an_empty_directory() {
    let Some(browser) = Browser::start() else { return };
    let files = std::fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("reports/runs")).unwrap();
    let pages: Vec<_> = files.map(|file| file.unwrap().path()).filter(|it| it.extension().unwrap() == "html").collect();
    assert_eq!(pages.len(), 4);
    for page in pages {
        check_run_page(&browser, &page, &Sandbox::new());
        assert!(browser.text_of("injected-bug").starts_with("Injected bug "));
    }
}

#[test]
fn those_of_runs_replays_and_gates_run() {
    let Some(browser) = Browser::start() else { return };
    let lab = Sandbox::new();
    lab.write("it's calm.json", CALM);
    let failing = ["raft", "--bug", "no-log-check", "--set", "about=two words"];
    let runs: [&[&str]; 5] = [
        &["run", "it's calm.json", "--set", "nodes=5"],
        &["run", "it's calm.json", "--keep", "--out", "kept run.json"],
        &["replay", "kept run.json", "--until", "1s"],
        &["run", "2pc", "--bug", "unlogged-commit", "--seed", "17"],
        &[&["run", "--seed", "5"], &failing[..]].concat(),
    ];
    for run in runs {
        lab.run(&[run, &["--report", "run.html", "--force"]].concat());
        check_run_page(&browser, &lab.path("run.html"), &lab);
        std::fs::remove_file(lab.path("run.html")).unwrap();
    }
    let options = ["--from", "5", "--seeds", "1", "--out", "my failures", "--report", "gate.html"];
    let gate = lab.run(&[&["gate"], &failing[..], &options].concat());
    browser.open_without_script(&lab.path("gate.html"));
    assert!(run_commands(&browser, &lab).iter().any(|said| said.out.contains("leader_completeness")), "{}", gate.out);
    let report = lab.files_in("my failures").into_iter().find(|name| name.ends_with(".report.html")).unwrap();
    check_run_page(&browser, &lab.path("my failures").join(report), &lab);
}

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn those_of_programs_run() {
    let Some((browser, lab)) = Browser::start().zip(crate::compose::stories::shop()) else { return };
    if !crate::require::require("gdb") {
        return;
    }
    assert_eq!(lab.run(&["run", "compose.yaml", "--report", "run.html"]).code, 1);
    browser.open(&lab.path("run.html"), "");
    assert_eq!(run_commands(&browser, &lab).len(), 4);
}
