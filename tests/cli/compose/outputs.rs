//! The files that a command writes into the project.

use super::{Sandbox, assert_has, expect, project};

#[test]
fn outputs_do_not_change_the_runs_of_their_command() {
    let lab = project("services: {test: {command: sh t.sh}}", &[("t.sh", "echo *; exit 1"), ("r.json", "old")]);
    std::fs::create_dir(lab.path("empty")).unwrap();
    expect(&lab, 1, "run compose.yaml --out r.json --force --trace t.log --pcap t.pcap --report r.html");
    assert!(lab.json("r.json")["verdict"].is_object());
    expect(&lab, 1, "run compose.yaml --out empty");
    expect(&lab, 1, "run compose.yaml --out a.json");
    assert_has(&expect(&lab, 1, "replay a.json --perfetto p.json").out, &["Replayed exactly"]);
    std::fs::remove_file(lab.path("p.json")).unwrap();
    let shrunk = expect(&lab, 0, "shrink a.json --out s.json --budget 30 --chances 0 --json").json();
    let seen = shrunk["diagnosis"]["messages"].to_string();
    assert!(seen.contains("r.html t.log t.pcap") && lab.path("s.json").exists(), "{seen}");
    assert!(!lab.files_in("").iter().any(|name| name.starts_with(".seedstorm-")));
}

#[test]
fn a_gate_can_write_into_an_empty_directory() {
    let lab = project("services: {test: {command: sh t.sh}}", &[("t.sh", "echo *; exit 1")]);
    std::fs::create_dir(lab.path("empty")).unwrap();
    expect(&lab, 1, "gate compose.yaml --seeds 1 --no-shrink --no-reports --out empty");
    let [reproducer] = &lab.files_in("empty")[..] else { panic!("{:?}", lab.files_in("empty")) };
    assert_has(&expect(&lab, 1, &format!("replay empty/{reproducer}")).out, &["Replayed exactly"]);
}

#[test]
fn only_the_first_test_that_always_fails_gets_a_report() {
    let cases = ["b", "a"].map(|name| format!(r#"<testcase name="{name}"><failure message="no"/></testcase>"#));
    let script = format!("echo '<testsuite>{}</testsuite>' >junit.xml; exit 1", cases.concat());
    let lab = Sandbox::new();
    lab.write("t.sh", &script);
    let results = expect(&lab, 1, "test --seeds 1 --recheck-every 0 --json -- sh t.sh").json();
    let [first, second] = [0_usize, 1].map(|place| &results["scenarios"][0]["findings"][place]);
    assert_eq!(first["kept"]["diagnosis"]["title"], first["property"]);
    assert!(first["kept"]["report"].is_string() && second["kept"]["report"].is_null());
}
