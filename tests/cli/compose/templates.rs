//! Test templates of Antithesis.

use std::collections::BTreeSet;

use super::{assert_has, expect, project, timed_log};
use crate::lab::Sandbox;

const SETUP: &str = r#"sleep 3; echo '{"antithesis_setup": {"status": "complete"}}' >>$ANTITHESIS_OUTPUT_DIR/sdk.jsonl; exec sleep infinity"#;

fn with_commands(commands: &[(&str, &str)]) -> Sandbox {
    let compose = "x-seedstorm: {run_for: 6s}\nservices:\n  app: {command: sleep infinity}\n  client:\n    command: sh setup\n    \
                   volumes: ['./suite:/opt/antithesis/test/v1']\n    x-seedstorm: {exempt: all}";
    let script = |(name, text): &(&str, &str)| (format!("suite/{name}"), format!("#!/bin/sh\n{text}"));
    let scripts: Vec<(String, String)> = commands.iter().map(script).collect();
    let files: Vec<(&str, &str)> =
        scripts.iter().map(|(name, text)| (&**name, &**text)).chain([("setup", SETUP)]).collect();
    project(compose, &files)
}

#[test]
fn all_seven_kinds_of_command_run_by_their_rules() {
    let kinds =
        ["first_", "parallel_driver_", "serial_driver_", "singleton_driver_", "anytime_", "eventually_", "finally_"];
    let names = kinds.map(|kind| format!("main/{kind}it"));
    let mut commands: Vec<(&str, &str)> =
        names.iter().map(|name| (&**name, "echo + ${0##*/}; sleep 0.4; echo - ${0##*/}")).collect();
    commands.extend([("main/helper_x", "exit 1"), ("other/singleton_driver_alone", "echo + alone")]);
    let (lab, mut seen) = (with_commands(&commands), BTreeSet::new());
    for seed in 0..16 {
        let lines = timed_log(&lab, &format!("--seed {seed}"));
        let steps: Vec<(&str, &str)> =
            lines.iter().map(|(_, line)| (&line[7..8], line[9..].split('_').next().unwrap())).collect();
        seen.extend(steps.iter().map(|(_, kind)| (*kind).to_owned()));
        assert!(lines[0].0 >= 3.0, "{lines:?}");
        if steps == [("+", "alone")] {
            continue;
        }
        assert_eq!(steps[..2], [("+", "first"), ("-", "first")]);
        let mut running: Vec<&str> = Vec::new();
        for &(sign, kind) in &steps[2..steps.len() - 2] {
            let excluded: &[&str] = match kind {
                "parallel" => &["serial", "singleton"],
                "anytime" => &[],
                _ => &["serial", "singleton", "parallel"],
            };
            if sign == "+" {
                assert!(!running.iter().any(|other| excluded.contains(other)) && !kind.ends_with("lly"), "{lines:?}");
                running.push(kind);
            } else {
                running.remove(running.iter().position(|other| *other == kind).unwrap());
            }
        }
        let (_, last) = steps[steps.len() - 1];
        assert!(last == "eventually" || last == "finally" && running.is_empty(), "{lines:?}");
    }
    assert_eq!(seen.len(), 8, "{seen:?}");
}

#[test]
fn a_command_can_stop_the_faults_for_a_while() {
    let lab =
        with_commands(&[("main/singleton_driver_calm", "sleep 2; $ANTITHESIS_STOP_FAULTS 100; echo calm; sleep 10")]);
    let time =
        |value: &serde_json::Value| value.as_str().unwrap().parse::<seedstorm::time::Span>().unwrap().0 as f64 / 1e9;
    let mut faults = Vec::new();
    for seed in 0..4 {
        let calm = timed_log(&lab, &format!("--seed {seed} --trace trace.jsonl --force"))[0].0;
        let records = lab.read("trace.jsonl");
        let records = records.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap());
        faults
            .extend(records.filter(|it| it["what"] == "fault" || it["what"] == "end").map(|it| time(&it["at"]) - calm));
    }
    assert!(!faults.is_empty() && faults.iter().all(|&since_calm| since_calm < 0.01), "{faults:?}");
}

#[test]
fn a_failing_command_is_a_property_and_a_wrong_name_is_an_error() {
    let lab =
        with_commands(&[("main/parallel_driver_ok", "true"), ("main/finally_audit", "echo 2 are missing; exit 1")]);
    assert_has(&expect(&lab, 1, "run compose.yaml").out, &["VIOLATED: client: main/finally_audit", "2 are missing"]);
    let lab = with_commands(&[("main/driver_x", "true")]);
    assert_has(&expect(&lab, 2, "run compose.yaml").err, &["compose.yaml:6:", "main/driver_x must begin with first_"]);
}
