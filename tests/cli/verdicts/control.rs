//! Commands stay under the user's control: what they run, what they show, and when they end.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::Duration;

use serde_json::json;

use super::{expect, with_scenario, with_shell_client};
use crate::lab::Sandbox;

#[test]
fn the_checker_of_a_saved_file_runs_in_a_simulated_machine() {
    let lab = with_shell_client("*) ok", "sh check.sh rules/limit", &json!({}));
    std::fs::create_dir_all(lab.path("rules")).unwrap();
    std::fs::create_dir_all(lab.path("corpus")).unwrap();
    lab.write("rules/limit", "1\n");
    let script =
        r#"echo >ran-outside; [ $(wc -l) -le $(cat $1) ] && echo '{"valid": true}' || echo '{"valid": false}'"#;
    lab.write("check.sh", script);
    expect(&lab, "run s.json --out corpus/sent.json", 1, &[]);
    std::fs::remove_file(lab.path("ran-outside")).unwrap();
    expect(&lab, "replay corpus/sent.json", 1, &["VIOLATED: valid_history"]);
    expect(&lab, "shrink corpus/sent.json --budget 5 --out small.json", 0, &[]);
    expect(&lab, "run small.json", 1, &[]);
    expect(&lab, "gate --corpus corpus", 1, &["valid_history"]);
    lab.write("rules/limit", "99\n");
    expect(&lab, "replay corpus/sent.json", 4, &["HOLDS"]);
    assert!(!lab.path("ran-outside").exists());
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_confined_checker_follows_links_and_overwrites_its_files_and_a_changed_verdict_is_explained() {
    let (lab, elsewhere) = (Sandbox::new(), Sandbox::new());
    std::fs::create_dir(elsewhere.path("real")).unwrap();
    std::os::unix::fs::symlink("real", elsewhere.path("link")).unwrap();
    let script = r#"set -e; cat >report; echo '{"valid": false}'"#;
    elsewhere.write("real/check.sh", script);
    let checker = format!("sh {}", elsewhere.path("link/check.sh").display());
    lab.write("s.json", &with_shell_client("*) ok", &checker, &json!({})).read("s.json"));
    std::fs::create_dir(lab.path("corpus")).unwrap();
    expect(&lab, "run s.json --out corpus/r.json", 1, &[]);
    lab.write("report", "mine");
    expect(&lab, "replay corpus/r.json", 1, &["Replayed exactly"]);
    assert_eq!(lab.read("report"), "mine");
    elsewhere.write("real/check.sh", r#"echo '{"valid": true}'"#);
    let why = "the events are the same, but the checker's verdict is not";
    expect(&lab, "replay corpus/r.json", 4, &[why]);
    expect(&lab, "gate --corpus corpus", 0, &[why]);
}

/// Waits until something is true. The limit only keeps a failing test from hanging.
#[track_caller]
fn wait_until(mut is_true: impl FnMut() -> bool) {
    assert!((0..6_000).any(|_| is_true() || {
        thread::sleep(Duration::from_millis(10));
        false
    }));
}

fn signal(child: &Child, name: &str) {
    assert!(Command::new("kill").args([name, &child.id().to_string()]).status().unwrap().success());
}

fn start(lab: &Sandbox, command: &str) -> Child {
    let mut command = lab.interruptible(&command.split(' ').collect::<Vec<_>>());
    command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap()
}

/// Reads standard error up to a line that contains this text.
fn line_with(child: &mut Child, text: &str) -> String {
    BufReader::new(child.stderr.as_mut().unwrap()).lines().map(Result::unwrap).find(|line| line.contains(text)).unwrap()
}

#[test]
fn no_child_of_a_checker_outlives_seedstorm() {
    let hangs = "sleep 999 & echo $! >id; mv id pid; wait";
    let in_another_process =
        format!(r#"grep -q digests /proc/$PPID/cmdline && {{ {hangs}; }}; echo '{{"valid": true}}'"#);
    for (command, checker, name, code) in [
        ("run s.json", hangs, "-TERM", Some(130)),
        ("run s.json", hangs, "-KILL", None),
        ("gate s.json --seeds 1", &in_another_process, "-KILL", None),
    ] {
        let lab = with_shell_client("*) ok", "sh check.sh", &json!({}));
        lab.write("check.sh", checker);
        let mut child = start(&lab, command);
        wait_until(|| lab.path("pid").exists());
        signal(&child, name);
        assert_eq!(child.wait().unwrap().code(), code);
        let status = format!("/proc/{}/stat", lab.read("pid").trim());
        wait_until(|| !std::fs::read_to_string(&status).is_ok_and(|status| !status.contains(") Z ")));
    }
}

/// The checker rejects the first history at once, and then never ends.
#[test]
fn a_finding_is_reported_and_saved_before_its_run_is_repeated() {
    let checker = r#"sh -c 'mkdir once || sleep 999; echo {\"valid\": false}'"#;
    let lab = with_shell_client("*) ok", checker, &json!({}));
    let mut child = start(&lab, "gate s.json --seeds 1");
    let line = line_with(&mut child, "found: ");
    let reproducer = "failures/s-program-valid_history-0.reproducer.json";
    assert!(line.contains("seed 0: valid_history") && line.ends_with(reproducer), "{line}");
    assert_eq!(lab.json(reproducer)["verdict"]["property"], "valid_history");
    signal(&child, "-INT");
    assert_eq!(child.wait().unwrap().code(), Some(130));
    assert!(lab.path(reproducer).exists());

    let lab = with_shell_client("*) ok", checker, &json!({}));
    let mut child = start(&lab, "run s.json --out r.json");
    wait_until(|| lab.path("r.json").exists());
    signal(&child, "-INT");
    assert_eq!(child.wait().unwrap().code(), Some(130));
}

#[test]
fn a_slow_run_says_in_a_pipe_what_it_is_doing() {
    let polls = "sh -c 'while sleep 0.001; do dd if=/dev/zero of=/dev/null bs=1 count=9000 iflag=fullblock; done'";
    let lab = with_scenario(&json!({ "params": { "command": polls }, "run_for": "1h" }));
    let mut child = start(&lab, "run s.json");
    let line = line_with(&mut child, "busiest");
    signal(&child, "-TERM");
    assert_eq!(child.wait().unwrap().code(), Some(130));
    assert!(line.starts_with("progress: ") && line.contains("of virtual time"), "{line}");
    assert!(line.contains("dd on server0, which mostly calls "), "{line}");
}

#[test]
fn shrinking_keeps_its_budget_and_does_not_depend_on_the_number_of_threads() {
    let lab = Sandbox::new();
    let reproducer = lab.find_failing_seed("no-log-check").reproducer;
    let shrink = |options: &str| super::run(&lab, &format!("shrink {reproducer} --json --force {options}")).json();
    for budget in [1, 3, 40] {
        assert!(shrink(&format!("--budget {budget}"))["runs"].as_u64().unwrap() <= budget);
    }
    assert_eq!(shrink("--budget 600 --jobs 1"), shrink("--budget 600 --jobs 5"));
}

/// The checker of the runs that shrinking makes never ends.
#[test]
fn a_time_limit_ends_shrinking_in_the_middle_of_a_run() {
    let lab = with_shell_client("*) ok", "sh check.sh", &json!({}));
    lab.write("check.sh", r#"echo '{"valid": false}'"#);
    expect(&lab, "run s.json --out r.json", 1, &[]);
    lab.write("check.sh", "while :; do sleep 1; done");
    expect(&lab, "shrink r.json --time 200ms", 6, &["--for ran out"]);
    lab.write("check.sh", r#"echo >>runs; [ $(wc -l <runs) -gt 2 ] && sleep 999; echo '{"valid": false}'"#);
    let gate = "gate s.json --seeds 1 --recheck-every 0 --no-reports --shrink-time 200ms";
    expect(&lab, gate, 1, &["not shrunk: the time limit for shrinking was reached; raise it with --shrink-time"]);
}
