//! What a gate says about a finding of a state machine.

use crate::lab::{ProgramOutput, Sandbox};

/// The lines of the last finding, and those of the verdict.
fn last_screen(said: &ProgramOutput) -> String {
    let screen = &said.out[said.out.rfind("  found ").unwrap_or_else(|| panic!("{}{}", said.out, said.err))..];
    let (finding, _) = screen.rsplit_once("\n\nFAILS").unwrap();
    assert!(finding.lines().count() < 24 && finding.lines().last().unwrap().contains("replay it:"), "{screen}");
    assert!(!said.out.contains("evaluated"), "{}", said.out);
    screen.split_whitespace().collect::<Vec<&str>>().join(" ")
}

#[test]
fn a_wrong_suspicion_has_a_story_and_a_table() {
    let said = Sandbox::new().run(&["gate", "heartbeat", "--bug", "never-again", "--seeds", "1", "--no-shrink"]);
    let screen = last_screen(&said);
    assert!(screen.contains("n2 still suspected n1, which had been running"), "{screen}");
    assert!(screen.contains("Who suspects whom node state suspects"), "{screen}");
}

#[test]
fn a_timeout_that_is_too_short_is_named_in_the_verdict() {
    let network = ["--set", "network.latency=[40ms,80ms]", "--set", "crashes=0", "--set", "partitions=0"];
    let options = ["--set", "run_for=1s", "--seeds", "1", "--no-shrink", "--no-reports"];
    let said = Sandbox::new().run(&[&["gate", "2pc/start"], &network[..], &options[..]].concat());
    let screen = last_screen(&said);
    assert!(screen.contains("At 1.000s, the faults stopped, and all nodes had to recover."), "{screen}");
    assert!(screen.ends_with("; params.timeout is too short for network.latency"), "{screen}");
}

#[test]
fn a_shrunk_scenario_with_fewer_nodes_adds_no_names_to_the_finding() {
    let options = ["--bug", "abort-while-prepared", "--from", "29", "--seeds", "1", "--verbose"];
    let report = Sandbox::new().run(&[&["gate", "two_phase"], &options[..]].concat()).unwrapped();
    assert!(
        report.contains("why in the shrunk run, 1 fault (partition) and 1 message fault (a delayed vote) are needed"),
        "{report}"
    );
}
