//! Shrinking the failures of programs, whose runs are expensive.

use std::process::{Command, Stdio};
use std::time::Duration;

use serde_json::{Value, json};

use super::{assert_has, expect};
use crate::lab::{ProgramOutput, Sandbox};
use crate::require::require;

fn shrink(lab: &Sandbox, options: &str) -> Value {
    let command = format!("shrink r.json --no-report --force --json {options}");
    let said = lab.run(&command.split(' ').collect::<Vec<_>>());
    assert!([0, 6].contains(&said.code), "{}{}", said.out, said.err);
    said.json()
}

fn fault_ids(scenario: &Value) -> Vec<&str> {
    scenario["faults"]["timeline"].as_array().into_iter().flatten().filter_map(|it| it["id"].as_str()).collect()
}

/// A server with this script, under these faults. It must never print `LOST`.
fn server(script: &str, faults: &[[&str; 3]]) -> Sandbox {
    let entry =
        |&[id, at, kind]: &[&str; 3]| json!({ "id": id, "at": at, "lasts": "100ms", "who": 1, "kind": { kind: {} } });
    let scenario = json!({
        "seedstorm": 1, "protocol": "program", "nodes": { "client": 1, "server": 1 },
        "params": { "command": "sh /script", "files": { "/script": format!("{script}; exec sleep 99") },
                    "port": 1, "facts": { "lost": "^LOST" },
                    "bugs": { "unsafe": { "env": { "UNSAFE": "1" } } } },
        "faults": { "timeline": faults.iter().map(entry).collect::<Vec<_>>() },
        "never": ["lost"], "run_for": "4s", "settle": "0s",
    });
    let lab = Sandbox::new();
    lab.write("s.json", &scenario.to_string());
    lab
}

/// A server that runs `check` with the number of its starts in `$n`, once it has been up for a second. It is killed
/// twice before that and once afterwards. The reproducer is `r.json`.
fn killed_twice(check: &str, options: &str) -> Sandbox {
    let script = format!("read n was </tmp/n; n=$((n + 1)) now=$(date +%s%3N); echo $n $now >/tmp/n; sleep 1; {check}");
    let lab = server(
        &script,
        &[
            ["first", "200ms", "kill"],
            ["second", "400ms", "kill"],
            ["harmless", "600ms", "pause"],
            ["late", "1700ms", "kill"],
        ],
    );
    expect(&lab, 1, &format!("run s.json --out r.json{options}"));
    lab
}

#[test]
fn a_search_ends_after_tens_of_runs_on_any_number_of_threads() {
    let lab = killed_twice("[ $n = 1 ] || echo LOST", "");
    let shrunk = shrink(&lab, "--jobs 1");
    assert!(matches!(fault_ids(&shrunk["scenario"])[..], ["first" | "second"]), "{shrunk}");
    assert!(shrunk["is_certified"] == true && shrunk["runs"].as_u64() < Some(50), "{shrunk}");
    assert!(shrunk["seeds_changed"].is_null());
    assert_eq!(shrunk, shrink(&lab, "--jobs 3"));
}

#[test]
fn a_result_passes_with_the_safe_setting_whenever_the_budget_ends() {
    let lab = killed_twice("case $n$UNSAFE in 2|21|31) echo LOST; esac", " --bug unsafe");
    for budget in [6, 8, 20] {
        let shrunk = shrink(&lab, &format!("--jobs 1 --budget {budget}"));
        let ids = fault_ids(&shrunk["scenario"]);
        assert!(ids.starts_with(&["first", "second"]) && (budget < 20 || ids.len() == 2), "{budget}: {ids:?}");
        assert!(shrunk["runs"].as_u64() <= Some(budget));
    }
}

#[test]
fn a_fault_that_only_shifts_a_race_is_removed_under_other_seeds() {
    // The pause changes which third of the seeds fail.
    let script = "t=$(date +%s%3N); dice=$(od -An -N1 -tu1 /dev/urandom); sleep 1
        [ $(( (dice + ($(date +%s%3N) > t + 1040)) % 3 )) != 0 ] || echo LOST";
    let lab = server(script, &[["shift", "990ms", "pause"]]);
    let fails =
        |seed: &u32| lab.run(&["run", "s.json", "--seed", &seed.to_string(), "--out", "r.json", "--force"]).code == 1;
    (0..20).find(fails).unwrap();
    let shrunk = shrink(&lab, "--jobs 1");
    assert_has(shrunk["why"].as_str().unwrap(), &["no fault is needed", "has other seeds"]);
    assert!(shrunk["after"]["faults"] == 0 && shrunk["seeds_changed"] == true);
}

#[test]
fn a_few_runs_remove_nearly_all_operations() {
    if !require("redis-server") {
        return;
    }
    let lab = Sandbox::new();
    let options = "--seeds 10 --fail-fast --jobs 1 --recheck-every 0 --no-shrink --no-reports --json";
    let gate = expect(&lab, 1, &format!("gate program/redis --bug default-sync {options}")).json();
    lab.write("r.json", &lab.read(gate["scenarios"][0]["findings"][0]["kept"]["reproducer"].as_str().unwrap()));
    let shrunk = shrink(&lab, "--jobs 1 --budget 20");
    let [before, after] = ["before", "after"].map(|when| shrunk[when]["operations"].as_u64().unwrap());
    assert!(after * 10 <= before && shrunk["after"]["faults"] == 1, "{shrunk}");
}

#[test]
fn ctrl_c_keeps_the_best_result_so_far() {
    // The run of the first candidate with a shorter downtime takes long.
    let check =
        "[ $n != 3 ] || { [ $((now - was)) -gt 150 ] || for i in $(seq 50000); do /bin/true; done; echo LOST; }";
    let lab = killed_twice(check, "");
    for (command, directory) in [("shrink r.json", ""), ("gate s.json --seeds 1 --no-reports", "failures")] {
        let is_kept_after = |millis: u64| {
            let mut command = lab.interruptible(&command.split(' ').collect::<Vec<_>>());
            let child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
            std::thread::sleep(Duration::from_millis(millis));
            Command::new("kill").args(["-INT", &child.id().to_string()]).status().unwrap();
            let said = ProgramOutput::of(&child.wait_with_output().unwrap());
            let names = if lab.path(directory).exists() { lab.files_in(directory) } else { Vec::new() };
            let Some(name) = names.iter().find(|name| name.ends_with(".shrunk.json")) else { return false };
            std::fs::rename(lab.path(directory).join(name), lab.path("kept.json")).unwrap();
            assert_has(&said.out, &[name]);
            assert!(lab.json("kept.json")["broke_in"].is_null(), "the search has reached its end");
            expect(&lab, 1, "run kept.json --out again.json --force");
            fault_ids(&lab.json("kept.json")) == ["first", "second"]
        };
        assert!([1_000, 4_000, 12_000].into_iter().any(is_kept_after), "{command}");
    }
}
