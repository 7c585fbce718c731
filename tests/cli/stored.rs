//! What users have stored still opens. The files in `stored` were written by commit 3420fd6, and are never renewed.

use std::path::Path;

use crate::lab::{ProgramOutput, Sandbox};

/// Runs a command in which `@` stands for the folder of stored files. It must end with this code.
#[track_caller]
fn ends_with(code: i32, command: &str) -> ProgramOutput {
    let stored = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cli/stored");
    let args: Vec<String> = command.split(' ').map(|arg| arg.replace('@', stored.to_str().unwrap())).collect();
    let said = Sandbox::new().run(&args.iter().map(String::as_str).collect::<Vec<_>>());
    assert_eq!(said.code, code, "{command}: {}{}", said.out, said.err);
    said
}

#[test]
fn reproducers_lead_to_the_same_runs() {
    for (name, code, digest) in [
        ("everything-holds", 0, "8648aa1dc6dd6c5d0994fda2e67da802"),
        ("raft-incomplete-leader", 1, "28b4e29e81ca9de8c1798409d380d515"),
    ] {
        let said = ends_with(code, &format!("replay @/reproducers/{name}.reproducer.json --json"));
        assert_eq!(said.json()["outcome"]["digest"], digest);
    }
}

#[test]
fn shards_are_merged() {
    let merged = ends_with(0, "merge @/shards --json").json();
    assert_eq!([&merged["scenarios"][0]["runs"], &merged["scenarios"][0]["events"]], [200, 11_308]);
}

#[test]
fn frequencies_are_still_usual() {
    assert_eq!(ends_with(0, "gate @/counted --seeds 300 --json").json()["scenarios"][0]["events"], 17_188);
}

#[test]
fn results_of_a_sweep_are_a_baseline() {
    let swept = ends_with(0, "sweep @/sweep/loss.json --out new --baseline @/sweep/cells.json --json").json();
    assert_eq!(swept["cells"][0]["digest"], "09d5cebb44f591aee5f61096c41bb33a");
    assert_eq!(swept["baseline"]["worse"], serde_json::json!([]));
}
