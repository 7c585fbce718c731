//! A user's program runs its protocol by name, without a scenario file. The program is `examples/token_ring`.

use crate::lab::{ProgramOutput, Sandbox};

/// Runs a command that must end with this exit code, and returns what it prints.
fn ends_with(code: i32, lab: &Sandbox, args: &str) -> ProgramOutput {
    let words: Vec<&str> = args.split(' ').collect();
    let said = ProgramOutput::of(&lab.example("token_ring", &words).output().unwrap());
    assert_eq!(said.code, code, "{args}\n{}{}", said.out, said.err);
    for text in [&said.out, &said.err] {
        assert!(!text.contains("list questions") && !text.contains("raft"), "{args}\n{text}");
    }
    said
}

#[test]
fn a_protocol_is_tested_and_measured_by_its_name() {
    let lab = Sandbox::new();
    let gate = ends_with(0, &lab, "gate token-ring --seeds 40");
    assert!(gate.out.contains("in another process: identical") && gate.out.contains("clog"), "{}", gate.out);
    for command in ["run", "replay"] {
        let said = ends_with(1, &lab, &format!("{command} token-ring --seed 0 --bug duplicate-token"));
        assert!(said.out.contains("VIOLATED: mutual_exclusion"), "{}", said.out);
    }
    let sweep = ends_with(0, &lab, "sweep token-ring --vary loss=0%,30% --seeds 2 --out swept");
    assert!(lab.files_in("swept").iter().any(|file| file.ends_with(".svg")), "{}", sweep.out);

    lab.write("mine.json", &ends_with(0, &lab, "new token-ring").out);
    ends_with(0, &lab, "run mine.json --seed 0");
    assert!(ends_with(0, &lab, "list").out.contains("list scenarios"));
    assert!(ends_with(2, &lab, "run vr").err.contains("token-ring"));
}
