//! The table of questions in `scenarios/README.md` is complete, and its commands work.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::lab::Sandbox;
use seedstorm::runner::BUILT_IN;
use seedstorm::sweep::{Design, SweepOverrides};

const PAGE: &str = include_str!("../../scenarios/README.md");

fn in_repository(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

fn files_in(folder: &str) -> BTreeSet<String> {
    let entries = fs::read_dir(in_repository(folder)).unwrap();
    entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect()
}

/// One field of each item that `list WHAT` has.
fn listed(what: &str, field: &str) -> Vec<String> {
    let list = Sandbox::new().run(&["list", what, "--json"]).json();
    let text = |question: &Value| question[field].as_str().unwrap().to_owned();
    list["questions"].as_array().unwrap().iter().map(text).collect()
}

#[test]
fn every_sweep_has_one_question_and_every_protocol_has_some() {
    let mut sweeps = listed("sweeps", "name");
    sweeps.sort();
    let files = files_in("scenarios/sweeps");
    assert_eq!(sweeps, Vec::from_iter(files.iter().map(|file| format!("sweeps/{}", file.replace(".json", "")))));

    let names = listed("questions", "name");
    let rows = PAGE.lines().filter(|line| line.starts_with("| ") && !line.starts_with("| question |"));
    assert_eq!(names.len(), rows.count(), "a row does not name a built-in scenario, or has another form");
    for protocol in BUILT_IN.iter().map(|runner| runner.name()) {
        assert!(names.iter().any(|name| name.starts_with(&format!("{protocol}/"))), "{protocol} has no question");
    }
    assert!(listed("questions", "question").iter().all(|question| question.ends_with('?')));
    assert!(listed("questions", "answer").iter().all(|answer| answer.ends_with('.')));
}

#[test]
fn the_ten_linked_charts_are_stored() {
    let links = PAGE.split("[Chart](../reports/questions/").skip(1).map(|rest| rest.split(')').next().unwrap());
    let links: BTreeSet<String> = links.map(str::to_owned).collect();
    assert_eq!((links.len(), links), (10, files_in("reports/questions")));
}

/// An answer names a property in backticks exactly if its command violates that property.
#[test]
fn scenarios_violate_what_their_answers_say() {
    let lab = Sandbox::new();
    let properties: BTreeSet<&str> = BUILT_IN.iter().flat_map(|runner| runner.properties()).map(|it| it.name).collect();
    for (arguments, answer) in listed("questions", "arguments").iter().zip(listed("questions", "answer")) {
        let mut words: Vec<&str> = arguments.split(' ').collect();
        match words[0] {
            "sweep" => continue,
            "gate" => words.extend(["--no-shrink", "--no-reports", "--recheck-every", "0"]),
            _ => {}
        }
        let said = lab.run(&words);
        assert!([0, 1, 3].contains(&said.code) && !said.out.contains("NOT REPRODUCED"), "{arguments}: {}", said.err);
        let violations: Vec<&str> = said.out.lines().filter(|line| line.contains("VIOLATED")).collect();
        let named: Vec<&str> = answer.split('`').filter(|word| properties.contains(word)).collect();
        let is_violated = |property: &&str| violations.iter().any(|line| line.contains(property));
        assert!(
            named.iter().all(is_violated) && named.is_empty() == violations.is_empty(),
            "{arguments}: {violations:?}"
        );
    }
}

/// `every_shipped_sweep_starts` checks the files, so the form of the commands is all that can be wrong.
#[test]
fn the_command_of_a_sweep_has_only_its_name_and_seeds() {
    for arguments in listed("sweeps", "arguments") {
        let words: Vec<&str> = arguments.split(' ').collect();
        let ["sweep", _, "--seeds", seeds] = words[..] else { panic!("{arguments}") };
        assert!(seeds.parse::<u64>().is_ok_and(|seeds| seeds > 1), "{arguments}");
    }
}

#[test]
#[ignore = "takes 20 processor seconds"]
fn the_last_cell_of_every_sweep_runs() {
    let lab = Sandbox::new();
    for name in listed("sweeps", "name") {
        let design = Design::load(&in_repository(&format!("scenarios/{name}.json")), SweepOverrides::default());
        let shard = format!("{0}/{0}", design.unwrap().cells().unwrap());
        let said = lab.run(&["sweep", &name, "--seeds", "1", "--shard", &shard]);
        assert_eq!(said.code, 0, "{name}: {}", said.err);
    }
}

#[test]
fn the_lists_print_questions_and_answers() {
    let lab = Sandbox::new();
    let sweeps = lab.run(&["list", "sweeps"]).unwrapped();
    for (name, question) in listed("sweeps", "name").iter().zip(listed("sweeps", "question")) {
        assert!(sweeps.contains(&format!("{name} {question}")), "{name}: {sweeps}");
    }
    let of_3pc = lab.run(&["list", "questions", "--protocol", "3pc"]).unwrapped();
    assert!(of_3pc.contains("seedstorm run three_phase/partition --seed 3 No"), "{of_3pc}");
    assert!(of_3pc.contains("sweeps/commitment") && !of_3pc.contains("Raft"), "{of_3pc}");
}
