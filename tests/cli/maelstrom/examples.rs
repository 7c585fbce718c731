//! The nodes in `examples/maelstrom`.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};

use super::with_node;
use crate::lab::{ProgramOutput, Sandbox};
use crate::require::require;
use crate::scale::scaled;
use crate::servers::shrink_to_two_faults;

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/maelstrom")
}

/// The scenario of each workload, by its file.
fn scenarios() -> Vec<(String, Value)> {
    let names = std::fs::read_dir(folder()).unwrap().map(|file| file.unwrap().file_name().into_string().unwrap());
    let read = |name: &str| serde_json::from_str(&std::fs::read_to_string(folder().join(name)).unwrap()).unwrap();
    let all: Vec<_> = names.filter(|name| name.ends_with(".json")).map(|name| (name.clone(), read(&name))).collect();
    assert_eq!(all.len(), 10);
    all
}

fn gate(lab: &Sandbox, file: &str, options: &str) -> ProgramOutput {
    let mut command = lab.command(&["gate", file, "--no-reports"]);
    command.args(options.split(' ')).arg("--out").arg(lab.path("failures")).current_dir(folder());
    ProgramOutput::of(&command.output().unwrap())
}

/// It holds, and each repeated run is the same without shortcuts and in another process.
fn holds(lab: &Sandbox, file: &str, options: &str) {
    let said = gate(lab, file, &format!("{options} --no-shrink"));
    assert!(said.code == 0 && said.out.contains("in another process: identical"), "{}{}", said.out, said.err);
}

/// Finds each mistake within 100 seeds, and shrinks it. Returns the number of mistakes.
fn find_and_shrink_mistakes(lab: &Sandbox) -> usize {
    let mut count = 0;
    for (file, scenario) in scenarios() {
        for bug in scenario["params"]["bugs"].as_object().unwrap().keys() {
            let options = format!("--bug {bug} --seeds 100 --jobs 1 --fail-fast --recheck-every 0 --no-shrink");
            let said = gate(lab, &file, &options);
            assert!(said.code == 1 && said.out.contains("VIOLATED: workload"), "{}{}", said.out, said.err);
            shrink_to_two_faults(lab, &said, &folder());
            count += 1;
        }
    }
    count
}

/// The scenario of the broadcast in each language that is installed.
fn languages(lab: &Sandbox) -> Vec<String> {
    let source = |name: &str| folder().join("languages").join(name).display().to_string();
    let [go, classes] = ["go", "classes"].map(|name| lab.path(name).display().to_string());
    let rust = lab.example("broadcast", &[]).get_program().display().to_string();
    let all = [
        (vec!["true"], "./broadcast.py".to_owned()),
        (vec!["true"], rust),
        (vec!["node", "--version"], source("broadcast.js")),
        (vec!["ruby", "--version"], source("broadcast.rb")),
    ];
    let (of_go, of_java) = (source("broadcast.go"), source("Broadcast.java"));
    let built = [
        (vec!["go", "build", "-o", &go, &of_go], go.clone()),
        (vec!["javac", "-d", &classes, &of_java], format!("java -cp {classes} Broadcast")),
    ];
    let scenario = |(number, (build, command)): (usize, (Vec<&str>, String))| {
        if !require(build[0]) {
            return None;
        }
        let built = Command::new(build[0]).args(&build[1..]).output().unwrap();
        assert!(built.status.success(), "{}", String::from_utf8_lossy(&built.stderr));
        let (_, mut scenario) = scenarios().into_iter().find(|(file, _)| file == "broadcast.json").unwrap();
        scenario["params"] =
            json!({ "command": command, "read_only": Vec::from_iter((build[0] == "javac").then_some(&classes)) });
        lab.write(&format!("{number}.json"), &scenario.to_string());
        Some(lab.path(&format!("{number}.json")).display().to_string())
    };
    all.into_iter().chain(built).enumerate().filter_map(scenario).collect()
}

#[test]
fn each_workload_holds_and_breaks() {
    let Some(lab) = with_node("pass") else { return };
    scenarios().iter().for_each(|(file, _)| holds(&lab, file, &format!("--seeds {}", scaled(12))));
    assert_eq!(find_and_shrink_mistakes(&lab), 11);
}

#[test]
fn each_language_repeats() {
    let Some(lab) = with_node("pass") else { return };
    languages(&lab).iter().for_each(|file| holds(&lab, file, &format!("--seeds {}", scaled(6))));
}
