//! How the results of tests and assertions become verdicts, findings and reproducers.

use seedstorm::cli::Exit;
use serde_json::json;

use super::{Run, application, store};
use crate::project::{column, list, number, text};

#[test]
fn a_missing_fsync_is_found_replayed_and_shrunk_to_one_power_failure() {
    let project = store("no-sync", "faults: {crash: {every: 200ms, down: 0s}, pause: {every: 200ms, lasts: 10ms}}");
    let gate = project.json(Exit::Safety, "gate compose.yaml --seeds 4 --no-shrink");
    let findings = &gate["scenarios"][0]["findings"];
    assert_eq!(column(findings, "/property"), ["test: guest count db 6"]);
    assert!(project.read(text(&findings[0]["kept"]["report"])).contains("POST /count"));
    let reproducer = project.replay(Exit::Safety, &findings[0]);

    let shrunk = project.shrink(Exit::Safety, reproducer);
    let [fault] = list(&shrunk["scenario"]["faults"]["timeline"]) else { panic!("{shrunk}") };
    assert!(fault["kind"]["crash"].is_object() && list(&shrunk["needed"]).len() == 1, "{shrunk}");
    project.write("corpus/case.json", &project.read("shrunk.json"));
    assert_eq!(column(&project.json(Exit::Safety, "gate --corpus corpus")["corpus"], "/now/state"), ["broken"]);

    // The shrunk scenario reads the project again, while the reproducer has its own copy of the command.
    project.write(".env", "BUG=none");
    for (file, command, verdict) in
        [("shrunk.json", "run", Exit::Holds), (reproducer, "replay", Exit::Nondeterministic)]
    {
        project.write("fixed.json", &project.read(file).replace("no-sync", "none"));
        assert_eq!(project.json(verdict, &format!("{command} fixed.json"))["outcome"]["ending"], "completed");
    }
}

#[test]
fn a_replay_tolerates_another_digest_only_if_a_file_has_changed() {
    let project = application("services: {test: {command: ./guest read input then exit 1}}");
    project.write("input", "old");
    let recorded = Run::of(&project, Exit::Safety, "--faults none --out run.json").json;
    let digest = text(&recorded["outcome"]["digest"]);
    project.write("edited.json", &project.read("run.json").replace(digest, &"0".repeat(32)));
    project.json(Exit::Nondeterministic, "replay edited.json");
    project.write("input", "new");
    assert_ne!(text(&project.json(Exit::Safety, "replay run.json")["outcome"]["digest"]), digest);
}

#[test]
fn built_in_clients_notice_lost_writes() {
    for (bug, verdict, violated) in [("none", Exit::Holds, &[][..]), ("no-sync", Exit::Safety, &["linearizable"])] {
        let project = application(include_str!("clients.yaml"));
        project.write(".env", &format!("BUG={bug}"));
        let gate = project.gate(verdict, "compose.yaml --seeds 2");
        let mut properties = column(&gate["findings"], "/property");
        properties.dedup();
        assert_eq!(properties, violated);
        assert!(["get", "append"].iter().all(|kind| number(&gate["by_operation"][kind]["ok"]) > 0), "{gate}");
    }
}

#[test]
fn assertions_and_facts_decide_the_verdict() {
    for (steps, settings, verdict) in [
        ("assert always a true", "", Exit::Holds),
        ("assert always a true then assert always a false then assert always a true", "", Exit::Safety),
        ("assert unreachable a true", "", Exit::Safety),
        ("assert sometimes a false then assert sometimes a true", "", Exit::Holds),
        ("assert sometimes a false", "", Exit::Vacuous),
        ("say oops", "facts: {oops: o+ps}, never: [oops]", Exit::Safety),
        ("say fine", "facts: {oops: o+ps}, never: [oops]", Exit::Holds),
        ("say oops", "facts: {oops: o+ps}, never: [oops], expect: {violates: never}", Exit::Holds),
        ("say fine", "facts: {oops: o+ps}, never: [oops], expect: {violates: never}", Exit::Vacuous),
    ] {
        println!("{steps} with {{{settings}}}");
        let compose = format!("services: {{test: {{command: ./guest {steps}}}}}\nx-seedstorm: {{{settings}}}");
        application(&compose).gate(verdict, "compose.yaml --faults none --seeds 2 --recheck-every 0");
    }
}

#[test]
fn a_gate_that_tests_nothing_is_vacuous() {
    let kill = "{timeline: [{id: kill, at: 1s, lasts: 1s, who: db, kind: {kill: {}}}]}";
    let idle_disk = "{sync_fail: {every: 1s, down: 0s}, at_least_once: true}";
    let test = "{command: ./guest sleep 4000}";
    for (tests, faults, verdict) in [
        (test, "none", Exit::Holds),
        ("", "none", Exit::Vacuous),
        (test, kill, Exit::Vacuous),
        (test, idle_disk, Exit::Vacuous),
    ] {
        let service = format!("{{command: ./guest idle, x-seedstorm: {{tests: [{tests}]}}}}");
        let compose = format!("services: {{db: {service}}}\nx-seedstorm: {{faults: {faults}}}");
        application(&compose).gate(verdict, "compose.yaml --seeds 2 --recheck-every 0");
    }
}

#[test]
fn each_assertion_is_a_finding_and_takes_precedence_over_the_exit_code() {
    let compose = "services: {test: {command: ./guest assert always a false then assert always b false then exit 1}}";
    let project = application(compose);
    let gate = project.gate(Exit::Safety, "compose.yaml --faults none --seeds 8");
    assert_eq!(column(&gate["findings"], "/property"), ["a", "b"]);
    assert_eq!(column(&gate["findings"], "/count").iter().map(number).sum::<u64>(), 8);
    assert_eq!(gate["assertions"]["a"], json!({ "kind": "always", "reached": 8, "passed": 0, "failed": 8 }));
    for finding in list(&gate["findings"]) {
        project.replay(Exit::Safety, finding);
    }
}

#[test]
fn exits_are_grouped_by_their_code_and_not_by_their_replica() {
    let compose = "
services:
  worker: {command: ./guest if /tmp/ran one-in 2 exit 3 then if /tmp/ran exit 4 then append /tmp/ran x then idle, scale: 3}
x-seedstorm: {faults: {kill: {every: 1s, down: 0s}}}
";
    let gate = application(compose).gate(Exit::Safety, "compose.yaml --seeds 10");
    assert_eq!(column(&gate["findings"], "/property"), ["clean_boot"; 2]);
}

#[test]
fn a_service_or_a_test_that_does_not_recover_violates_liveness() {
    for (after_restart, property) in [
        ("idle, healthcheck: {test: [CMD, ./guest, probe, localhost]}", "recovery"),
        ("exit 1, restart: always", "recovery"),
        ("idle, x-seedstorm: {tests: [{command: ./guest count db 1, when: finally}]}", "db: guest count db 1"),
    ] {
        let compose = format!(
            "
services:
  db: {{tmpfs: [/data], command: ./guest if /tmp/1 append /tmp/2 x then append /tmp/1 x
    then unless /tmp/2 serve then {after_restart}}}
x-seedstorm:
  test_timeout: 1s
  faults: {{timeline: [{{id: kill, at: 1s, lasts: 1s, who: db, kind: {{kill: {{}}}}}}]}}
"
        );
        assert_eq!(Run::of(&application(&compose), Exit::Liveness, "").json["property"], property);
    }
}
