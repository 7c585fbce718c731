//! Reproducers of programs on other machines, and the limits of machines. `tests/machines/run.sh` has the slow checks.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use std::fs;
use std::process::Command;

use serde_json::{Value, json};

use crate::kernel::script_scenario;
use crate::lab::{ProgramOutput, Sandbox};
use crate::programs::compile;
use crate::require::require;

/// A project whose script fails in each run. Python lists its directory.
fn project() -> Option<Sandbox> {
    if !require("/usr/bin/python3") {
        return None;
    }
    let lab = Sandbox::new();
    lab.write("app.py", "import time, words\ntime.sleep(0.5)\nprint(words.BAD, __file__, flush=True)\ntime.sleep(9)\n");
    lab.write("words.py", "BAD = 'lost'\n");
    let params = json!({ "read_only": ["."], "facts": { "lost": "lost" } });
    let mut scenario = script_scenario("exec /usr/bin/python3 /seedstorm/project/app.py", params);
    scenario["never"] = json!(["lost"]);
    lab.write("app.json", &scenario.to_string());
    let said = lab.run(&["run", "app.json", "--out", "found.json"]);
    assert_eq!(said.code, 1, "{}{}", said.out, said.err);
    Some(lab)
}

fn replay(lab: &Sandbox, code: i32, expected: &str) -> ProgramOutput {
    let said = lab.run(&["replay", "found.json", "--nearby", "3"]);
    assert!(said.code == code && said.unwrapped().contains(expected), "{expected}: {}{}", said.out, said.err);
    said
}

fn edit(lab: &Sandbox, change: impl FnOnce(&mut Value)) {
    let mut reproducer = lab.json("found.json");
    change(&mut reproducer);
    lab.write("found.json", &reproducer.to_string());
}

#[test]
fn another_checkout_with_more_files_replays_exactly() {
    let (Some(first), second) = (project(), Sandbox::new()) else { return };
    ["app.py", "words.py", "found.json"].iter().for_each(|name| second.write(name, &first.read(name)));
    (0..40).for_each(|number| second.write(&format!("note-{number}.md"), ""));
    // This compiles the module.
    Command::new("/usr/bin/python3").args(["-m", "compileall", "-q"]).arg(second.path("")).status().unwrap();
    replay(&second, 1, "Replayed exactly");
}

#[test]
fn a_gate_does_not_show_programs_its_own_output() {
    let Some(lab) = project() else { return };
    let params = json!({ "read_only": ["."], "facts": { "lost": "app.py" } });
    let mut scenario = script_scenario("ls /seedstorm/project; sleep 9", params);
    scenario["never"] = json!(["lost"]);
    lab.write("lists.json", &scenario.to_string());
    for out in ["failures", "elsewhere"] {
        let said = lab.run(&["gate", "lists.json", "--seeds", "2", "--no-shrink", "--out", out]);
        assert_eq!(said.code, 1, "{}{}", said.out, said.err);
        assert!(lab.run(&["replay", said.row("reproducer")]).out.contains("Replayed exactly"));
    }
}

#[test]
fn a_private_directory_of_a_package_is_empty_even_for_root_unless_it_is_named() {
    // MariaDB's package lets only its own user and root enter it.
    const PRIVATE: &str = "/usr/lib/mysql/plugin/auth_pam_tool_dir";
    if !require(&format!("{PRIVATE}/auth_pam_tool")) {
        return;
    }
    let lab = Sandbox::new();
    let script = format!("test -e {PRIVATE}/auth_pam_tool; echo \"got $? [$(ls {PRIVATE})]\"; sleep 9");
    for (params, expected) in [(json!({}), "got 1 []"), (json!({ "read_only": [PRIVATE] }), "got 0 [auth_pam_tool]")] {
        lab.write("lists.json", &script_scenario(&script, params).to_string());
        let said = lab.run(&["run", "lists.json", "--logs"]);
        assert!(said.err.contains(expected), "{}{}", said.out, said.err);
    }
}

#[test]
fn a_reproducer_records_what_its_run_has_used() {
    let Some(lab) = project() else { return };
    let environment = &lab.json("found.json")["environment"];
    let sum = Command::new("sha256sum").arg(lab.path("words.py")).output().unwrap().stdout;
    assert_eq!(environment["files"]["/seedstorm/project/words.py"], str::from_utf8(&sum[..16]).unwrap());
    let paths: Vec<&String> = environment["files"].as_object().unwrap().keys().collect();
    for part in ["/libc.so", "/ld-linux", "/bin/python3", "/seedstorm/project/"] {
        assert!(paths.iter().any(|path| path.contains(part)), "{part}: {paths:?}");
    }
    assert!(!paths.iter().any(|path| path.ends_with("app.json")), "{paths:?}");
    assert_eq!(environment["kernel"], fs::read_to_string("/proc/sys/kernel/osrelease").unwrap().trim());
}

#[test]
fn a_replay_names_a_changed_file_and_says_whether_it_matters() {
    let Some(lab) = project() else { return };
    lab.write("words.py", "BAD = 'lost' # A comment.\n");
    replay(&lab, 1, "no effect ./words.py differs");
    lab.write("words.py", "BAD = 'lost again'\n");
    replay(&lab, 1, "The same violation at the same instant; ./words.py differs.");
    lab.write("words.py", "import time\ntime.sleep(0.5)\nBAD = 'lost'\n");
    replay(&lab, 1, "The same property is violated, at 1.");
    lab.write("words.py", "BAD = 'fixed'\n");
    replay(&lab, 4, "NOT REPRODUCED, not even by 3 nearby runs with the same faults; ./words.py differs.");
    fs::remove_file(lab.path("words.py")).unwrap();
    let said = lab.run(&["replay", "found.json"]);
    assert!(said.code == 2 && said.err.contains("./words.py is missing"), "{}", said.err);
}

#[test]
fn another_run_on_an_unchanged_machine_is_still_an_error() {
    let Some(lab) = project() else { return };
    edit(&lab, |reproducer| reproducer["digest"] = "0".repeat(32).into());
    edit(&lab, |reproducer| reproducer["environment"]["kernel"] = "2.6".into());
    replay(&lab, 1, "no file that the run has read differs");
    let Some(lab) = project() else { return };
    let digest = lab.json("found.json")["digest"].as_str().unwrap().to_owned();
    lab.write("found.json", &lab.read("found.json").replace(&digest, &"0".repeat(32)));
    replay(&lab, 4, "NOT THE SAME RUN: the file was edited");
    edit(&lab, |reproducer| reproducer["environment"]["files"]["/"] = "0".into());
    replay(&lab, 1, "/ has different entries");
    edit(&lab, |reproducer| _ = reproducer.as_object_mut().unwrap().remove("environment"));
    replay(&lab, 1, "The same violation at the same instant; the file was written by an older seedstorm");
}

#[test]
fn a_lost_race_is_found_again_by_a_nearby_run() {
    let lab = Sandbox::new();
    if !compile(&lab, "race", include_str!("../machines/race.c"), &["-O0", "-fno-builtin", "-Wl,-z,now", "-pthread"]) {
        return;
    }
    lab.write("race.json", include_str!("../machines/race.json"));
    let run = |seed: u32| {
        lab.run(&["run", "race.json", "--seed", &seed.to_string(), "--keep", "--force", "--out", "found.json"])
    };
    (0..100).find(|&seed| run(seed).code == 1).unwrap();
    let verdict = lab.json("found.json")["verdict"].clone();
    (0..100).find(|&seed| run(seed).code == 0).unwrap();
    // As if this seed had failed under another engine.
    edit(&lab, |reproducer| {
        (reproducer["verdict"], reproducer["digest"]) = (verdict, "0".repeat(32).into());
        reproducer["environment"]["engine"] = 1.into();
    });
    let said = lab.run(&["replay", "found.json"]);
    assert!(said.code == 1 && said.out.contains("The violation came back in nearby run"), "{}{}", said.out, said.err);
    let again = lab.run(&["replay", said.err.split_whitespace().last().unwrap()]);
    assert!(again.code == 1 && again.out.contains("Replayed exactly"), "{}{}", again.out, again.err);
}

#[test]
fn a_violation_that_does_not_repeat_is_saved_and_its_first_difference_is_shown() {
    let lab = Sandbox::new();
    let source = "#include <immintrin.h>\n#include <stdio.h>\nint main(void) {\n  unsigned long long drawn = 0;\n  \
                  _rdrand64_step(&drawn);\n  printf(\"%300s %016llx\\n\", \"drawn\", drawn);\n}\n";
    if !compile(&lab, "draws", source, &["-mrdrnd"]) {
        return;
    }
    lab.write("draws.json", &crate::programs::scenario("./draws"));
    for command in [&["run", "draws.json"][..], &["gate", "draws.json", "--seeds", "1", "--recheck-every", "0"]] {
        let said = lab.run(command);
        let all = (said.out + &said.err).split_whitespace().collect::<Vec<_>>().join(" ");
        let drawn: Vec<&str> = all.split("… drawn ").skip(1).filter_map(|rest| rest.split('\\').next()).collect();
        assert!(drawn.len() == 2 && drawn[0] != drawn[1], "{all}");
        assert!(all.contains("rdrand") && !all.contains("rand::rng"), "{all}");
    }
    assert_eq!(lab.files_in("failures").iter().filter(|name| name.ends_with(".reproducer.json")).count(), 2);
}

/// Runs a script under a limit of the host, such as `-n 256`.
fn run_limited(limit: &str, script: &str, params: Value) -> ProgramOutput {
    let lab = Sandbox::new();
    lab.write("script.json", &script_scenario(script, params).to_string());
    let mut shell = Command::new("bash");
    let line = format!("ulimit {limit} && exec \"$0\" run script.json --logs");
    ProgramOutput::of(
        &shell.args(["-c", &line, env!("CARGO_BIN_EXE_seedstorm")]).current_dir(lab.path("")).output().unwrap(),
    )
}

const OPENS: &str = "bash -c 'while exec {fd}>/tmp/f$((i++)); do :; done; echo opened $i'; sleep 9";
const ALLOCATES: &str = "tail /dev/zero; sleep 9";

#[test]
fn closed_files_take_no_descriptors_of_the_host() {
    let script = "i=0; while [ $i -lt 1500 ]; do echo $i >/tmp/f$i; i=$((i + 1)); done; cat /tmp/f7; sleep 9";
    let [low, usual] = ["-n 256", "-c 0"].map(|limit| run_limited(limit, script, json!({})));
    assert!(low.code == 0 && low.err.contains("server 7\n"), "{}{}", low.out, low.err);
    assert_eq!(low.row("digest"), usual.row("digest"));
}

#[test]
fn a_limit_of_the_host_ends_the_run_and_is_named() {
    for (limit, script, hint) in [
        ("-n 256", OPENS, "allows only 256 open files; raise `ulimit -n`"),
        ("-n 256", "bash -c 'exec 300>/dev/null'; sleep 9", "raise `ulimit -n`"),
        ("-f 4000", "head -c 9000000 /dev/zero >/tmp/big; sleep 9", "raise `ulimit -f`"),
        ("-s 4096", "sleep 9", "raise `ulimit -Hs`"),
        ("-i 0", "sleep 9", "raise `ulimit -Hi`"),
    ] {
        let said = run_limited(limit, script, json!({}));
        assert!(said.code == 2 && said.err.contains(hint), "{limit}: {}{}", said.out, said.err);
    }
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_limit_of_the_host_on_memory_ends_the_run_and_is_named() {
    for option in ["-v", "-d"] {
        let said = run_limited(&format!("{option} 600000"), ALLOCATES, json!({}));
        let hint = format!("raise `ulimit {option}`");
        assert!(said.code == 2 && said.err.contains(&hint), "{option}: {}{}", said.out, said.err);
    }
}

#[test]
fn a_program_without_an_end_meets_a_limit_of_its_machine() {
    let limits = json!({ "limits": { "open_files": 100, "processes": 50, "memory_mib": 200 } });
    for (script, what) in [
        ("f() { f | f & }; f; sleep 9", "50 processes and threads"),
        (ALLOCATES, "200 MiB of memory; look for a leak, or raise params.limits.memory_mib"),
    ] {
        let said = run_limited("-v 4000000", script, limits.clone());
        let hint = format!("on server has reached the limit of {what}");
        assert!(said.code == 2 && said.err.contains(&hint), "{script}: {}{}", said.out, said.err);
    }
    for script in [OPENS, "bash -c 'while exec {fd}<&0; do :; done'; sleep 9"] {
        let said = run_limited("-v 4000000", script, limits.clone());
        let hint = "more than 100 open files, the value of params.limits.open_files (bash)";
        assert!(said.unwrapped().contains(hint), "{script}: {}{}", said.out, said.err);
    }
}

#[test]
fn a_listing_hides_no_file_of_the_user() {
    let Some(lab) = project() else { return };
    lab.write("q3.report.txt", "");
    lab.write(
        "lists.json",
        &script_scenario("ls /seedstorm/project; sleep 9", json!({ "read_only": ["."] })).to_string(),
    );
    let said = lab.run(&["run", "lists.json", "--logs"]);
    assert!(said.err.contains("q3.report.txt") && !said.err.contains("found.json"), "{}", said.err);
}

#[test]
fn a_damaged_program_crashes() {
    let lab = Sandbox::new();
    if !compile(&lab, "damaged", "int main(void) { return 0; }", &[]) {
        return;
    }
    // The address of the last loaded segment no longer matches its offset.
    let mut bytes = fs::read(lab.path("damaged")).unwrap();
    let headers = (0..usize::from(bytes[56])).map(|number| 64 + 56 * number);
    let last = headers.rev().find(|&at| bytes[at..at + 4] == [1, 0, 0, 0]).unwrap();
    bytes[last + 16] ^= 1;
    fs::write(lab.path("damaged"), bytes).unwrap();
    lab.write("first.json", &crate::programs::scenario("./damaged"));
    assert!(lab.run(&["run", "first.json"]).err.contains("does not start: the kernel refuses it"));
    let script = script_scenario("/seedstorm/project/damaged; echo status $?; sleep 9", json!({ "read_only": ["."] }));
    lab.write("child.json", &script.to_string());
    assert!(lab.run(&["run", "child.json", "--logs"]).err.contains("status 139"));
}
