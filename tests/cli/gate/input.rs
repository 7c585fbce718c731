//! Bad input leads to a clear message. It loses no results, and valid scenarios still run.

use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

use super::{gate, passing_scenario, sandbox_with_scenarios};
use crate::lab::{ProgramOutput, Sandbox};

#[test]
fn a_scenario_that_fails_to_load_does_not_prevent_others_from_running() {
    let lab = sandbox_with_scenarios();
    lab.write("scenarios/broken.json", &passing_scenario().replace("\"run_for\"", "\"runs_for\""));
    lab.write("scenarios/garbage.json", "{ it is");
    let said = gate(&lab, "scenarios --seeds 5 --no-shrink");
    assert_eq!(said.code, 2, "{}", said.err);
    assert!(said.out.contains("scenarios/broken.json:9:3: runs_for: unknown field; did you mean"), "{}", said.out);
    assert!(said.out.contains("scenarios/garbage.json"), "{}", said.out);
    assert!(said.out.contains("FAILS (safety)"), "the injected bug is found: {}", said.out);
}

#[test]
fn directories_without_scenarios_are_reported() {
    let lab = Sandbox::new();
    std::fs::create_dir(lab.path("empty")).unwrap();
    let said = gate(&lab, "empty");
    assert_eq!((said.code, said.err.as_str()), (2, "error: empty: the directory contains no scenario (*.json)\n"));
    let said = gate(&lab, "nowhere");
    assert_eq!(said.code, 2);
    assert!(said.err.contains("nowhere"), "{}", said.err);
    lab.write("it.json", &passing_scenario());
    let said = gate(&lab, "it.json empty nowhere --seeds 2");
    assert_eq!(said.code, 2);
    assert!(said.out.contains("empty: the directory contains no") && said.out.contains("nowhere"), "{}", said.out);
    assert!(said.out.contains("UNUSABLE: 1 scenario, 2 runs; 2 files could not be run"), "{}", said.out);
}

#[cfg(unix)]
#[test]
fn a_file_that_is_named_twice_runs_once_and_reproducers_are_not_run() {
    let lab = sandbox_with_scenarios();
    std::os::unix::fs::symlink(".", lab.path("scenarios/round")).unwrap();
    let said = gate(&lab, ". scenarios scenarios/calm.json --seeds 4 --no-shrink --json");
    assert_eq!((said.code, said.json()["scenarios"].as_array().unwrap().len()), (1, 2), "{}", said.err);
    // Now the directory also contains reproducers.
    let again = gate(&lab, ". --seeds 4 --no-shrink --json");
    assert_eq!((again.code, again.json()["scenarios"].as_array().unwrap().len()), (1, 2), "{}", again.err);
}

#[test]
fn invalid_and_contradictory_flags_are_rejected() {
    let lab = sandbox_with_scenarios();
    let cases = [
        ("--seeds 0", "--seeds must be at least 1"),
        ("--fail-fast --max-failures 3", "cannot be combined"),
        ("--shard 5/4", "shards are counted from 1"),
        ("--shard 1/9 --seeds 4", "9 shards need at least as many seeds, not 4"),
        ("--shard 1/2 --for 1m", "cannot be used with"),
        ("--for 0s", "the time must be longer than zero"),
        ("--bug no-log-chek", "did you mean \"no-log-check\"?"),
        ("--jobs 0", "invalid value '0'"),
        ("--results nowhere/r.json", "directory nowhere does not exist"),
        ("--results a.xml --junit a.xml", "name the same file"),
        ("--out scenarios/calm.json", "exists and is not a directory"),
        ("--corpus nowhere", "the directory does not exist"),
        ("--from 18446744073709551615", "there are not enough seeds"),
        ("--bug half-quorum", "none of these protocols has the bug \"half-quorum\""),
    ];
    for (args, message) in cases {
        let said = gate(&lab, &format!("scenarios {args}"));
        assert_eq!(said.code, 2, "{args}: {}", said.err);
        assert!(said.err.contains(message), "{args}: {}", said.err);
    }
    assert_eq!(lab.files(), ["scenarios"], "nothing was written");
}

#[test]
fn existing_files_are_replaced_only_with_force() {
    let lab = sandbox_with_scenarios();
    lab.write("r.json", "mine");
    let said = gate(&lab, "scenarios/calm.json --seeds 2 --results r.json");
    assert_eq!(said.code, 2);
    assert!(said.err.contains("r.json already exists; use --force to overwrite it"), "{}", said.err);
    assert_eq!(lab.read("r.json"), "mine");
    assert_eq!(gate(&lab, "scenarios/calm.json --seeds 2 --results r.json --force").code, 0);
    assert_eq!(lab.json("r.json")["exit_code"], 0);
    let foreign = lab.run(&["merge", "scenarios/calm.json"]);
    assert_eq!(foreign.code, 2);
    assert!(foreign.err.contains("this is not a valid --results file"), "{}", foreign.err);
}

#[test]
fn a_campaign_with_a_time_limit_reports_how_many_seeds_ran() {
    let lab = sandbox_with_scenarios();
    let said = gate(&lab, "scenarios/calm.json --for 300ms");
    assert_eq!(said.code, 0, "{}{}", said.out, said.err);
    assert!(said.err.contains("calm.json: stopped after "), "{}", said.err);
    let shortest = gate(&lab, "scenarios --for 1ns --no-shrink --json");
    let runs: Vec<u64> = shortest.json()["scenarios"].as_array().unwrap().iter().map(runs_of).collect();
    assert_eq!(runs, [1, 1], "every scenario runs at least once");
}

fn runs_of(scenario: &serde_json::Value) -> u64 {
    scenario["runs"].as_u64().unwrap()
}

/// Some seeds can draw invalid settings from a valid scenario file.
#[test]
fn an_error_in_one_scenario_does_not_lose_the_results_of_others() {
    let lab = sandbox_with_scenarios();
    let params = r#""params": { "heartbeat": { "one_of": ["10ms", "40s"] } }, "run_for""#;
    lab.write("scenarios/at-times.json", &passing_scenario().replace("\"run_for\"", params));
    lab.write("file", "this is not a directory");
    let said = gate(&lab, "scenarios --seeds 20 --no-shrink --out file/failures --results r.json --json");
    assert_eq!(said.code, 2, "{}", said.err);
    let document = said.json();
    assert_eq!(document, lab.json("r.json"));
    let runs: Vec<u64> = document["scenarios"].as_array().unwrap().iter().map(runs_of).collect();
    assert_eq!(runs, [20, 20]);
    let error = |n: usize| document["unusable"][n]["error"].as_str().unwrap();
    assert!(error(0).contains("scenarios/at-times.json") && error(0).contains("heartbeat"), "{document}");
    assert!(error(1).contains("file/failures"), "{document}");
    assert!(
        document["scenarios"][1]["findings"][0]["count"].as_u64() > Some(0),
        "findings are reported despite the error"
    );
}

#[cfg(unix)]
#[test]
fn an_interrupted_campaign_saves_its_findings() {
    let lab = sandbox_with_scenarios();
    let args = ["gate", "scenarios/cut-off.json", "scenarios/calm.json", "--seeds", "1000000", "--results", "r.json"];
    let mut command = lab.interruptible(&args);
    command.args(["--no-shrink", "--junit", "r.xml"]).stdout(Stdio::piped()).stderr(Stdio::piped());
    let child = command.spawn().unwrap();
    sleep(Duration::from_secs(2));
    let pid = child.id().to_string();
    assert!(Command::new("kill").args(["-INT", &pid]).status().unwrap().success());
    let said = ProgramOutput::of(&child.wait_with_output().unwrap());
    assert_eq!(said.code, 130, "{}{}", said.out, said.err);
    assert!(said.out.contains("; interrupted"), "{}", said.out);
    let results = lab.json("r.json");
    assert_eq!((&results["interrupted"], &results["exit_code"]), (&true.into(), &130.into()));
    let [scenario] = results["scenarios"].as_array().unwrap().as_slice() else { panic!("{results}") };
    assert!(runs_of(scenario) > 0 && scenario["findings"][0]["kept"]["reproducer"].is_string(), "{scenario}");
    assert!(lab.read("r.xml").contains("leader_completeness"));
}

/// The size of files is limited to 512 bytes.
#[cfg(unix)]
#[test]
fn results_that_do_not_fit_on_the_disk_do_not_destroy_existing_files() {
    let lab = sandbox_with_scenarios();
    lab.write("r.json", "mine");
    let mut command = lab.command(&["gate", "scenarios/calm.json", "--seeds", "2", "--results", "r.json", "--force"]);
    let args: Vec<_> = command.get_args().map(std::ffi::OsStr::to_owned).collect();
    let mut limited = Command::new("sh");
    limited.args(["-c", "trap '' XFSZ; ulimit -f 1; exec \"$0\" \"$@\""]).arg(command.get_program()).args(args);
    let said = ProgramOutput::of(&limited.current_dir(lab.path(".")).output().unwrap());
    assert_eq!(said.code, 2, "{}{}", said.out, said.err);
    assert!(said.err.contains("r.json: cannot be written"), "{}", said.err);
    assert!(said.out.contains("HOLDS: no failure in 2 seeds"), "the result is printed despite the error: {}", said.out);
    assert_eq!((lab.read("r.json").as_str(), lab.files()), ("mine", vec!["r.json".to_owned(), "scenarios".to_owned()]));
    command.output().unwrap();
    assert_eq!(lab.json("r.json")["exit_code"], 0, "without the limit it fits");
}

#[test]
fn results_with_impossible_numbers_are_rejected() {
    let lab = sandbox_with_scenarios();
    assert_eq!(gate(&lab, "scenarios/calm.json --seeds 2 --results r.json").code, 0);
    for (wrong, message) in [
        ("\"runs\": 18446744073709551615", "18446744073709551615 is out of range"),
        ("\"runs\": 3", "the number of seeds differs from the number of runs"),
    ] {
        lab.write("wrong.json", &lab.read("r.json").replace("\"runs\": 2", wrong));
        let said = lab.run(&["merge", "wrong.json", "r.json"]);
        assert_eq!(said.code, 2, "{}", said.err);
        assert!(said.err.contains(message), "{}", said.err);
    }
}

/// Writes to `/dev/full`, a device that is always full.
#[cfg(target_os = "linux")]
#[test]
fn a_full_disk_is_reported() {
    let lab = sandbox_with_scenarios();
    let said = gate(&lab, "scenarios/calm.json --seeds 2 --results /dev/full --force");
    assert_eq!(said.code, 2, "a device is not replaced by a file");
    assert!(said.err.contains("--results: /dev/full is not a regular file"), "{}", said.err);
    let mut command = lab.command(&["gate", "scenarios/calm.json", "--seeds", "2", "--json"]);
    let full = std::fs::OpenOptions::new().write(true).open("/dev/full").unwrap();
    let output = command.stdout(full).output().unwrap();
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&output.stderr).contains("standard output cannot be written"));
}
