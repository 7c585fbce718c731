//! Assertions as lines of JSON. `tests/sdks` has the real SDKs.

use super::{assert_has, expect, project};
use crate::lab::Sandbox;

/// A project whose test is this script, in which `say` prints a line of seedstorm's.
fn with_test(script: &str) -> Sandbox {
    let script = format!("say() {{ printf '%s\\n' \"{{\\\"seedstorm\\\": {{$1}}}}\"; }}\n{script}");
    project("services: {test: {command: sh test}}", &[("test", &script)])
}

/// An assertion in the format of the SDKs.
fn of_sdk(kind: &str, message: &str, [hit, condition]: [bool; 2]) -> String {
    let location = r#"{"file": "bank.go", "function": "pay", "class": "", "begin_line": 7, "begin_column": 1}"#;
    format!(
        r#"{{"antithesis_assert": {{"id": "{message}", "message": "{message}", "assert_type": "{kind}", "hit": {hit}, "must_hit": true, "condition": {condition}, "location": {location}, "details": {{"sum": 3}}}}}}"#
    )
}

#[test]
fn each_failed_assertion_is_a_finding_of_its_own() {
    let lab = with_test(
        r#"say '"always": "no order is lost", "condition": false, "details": [4], "location": "audit.py:9"'
           say '"unreachable": "a negative balance"'
           say '"always": "totals agree", "condition": true'"#,
    );
    let said = expect(&lab, 1, "gate compose.yaml --seeds 12 --no-shrink --verbose --junit junit.xml");
    assert_has(
        &said.out,
        &["VIOLATED: no order is lost", "location audit.py:9 details [4]", "VIOLATED: a negative balance"],
    );
    assert_has(&said.out, &["12 12 0 always: totals agree", "compose-program-no-order-is-lost-"]);
    let junit = lab.read("junit.xml");
    assert_eq!(junit.matches("<failure").count(), 2, "{junit}");
    assert_has(&junit, &[r#"<testcase name="totals agree""#, r#"<testcase name="test: sh test""#]);
}

#[test]
fn sometimes_is_judged_over_the_gate_and_its_shards() {
    let coin = r#"[ $(od -An -N1 -tu1 /dev/urandom) -lt 64 ] && it=true || it=false; say '"sometimes": "heads", "condition": '$it"#;
    let lab = with_test(coin);
    let results = expect(&lab, 0, "gate compose.yaml --seeds 24 --json").json();
    let heads = &results["scenarios"][0]["assertions"]["heads"];
    assert!(heads["reached"] == 24 && (1..24).contains(&heads["passed"].as_u64().unwrap()), "{heads}");
    let lab = with_test(r#"say '"sometimes": "a refund", "condition": false'"#);
    for shard in 1..=2 {
        expect(&lab, 0, &format!("gate compose.yaml --seeds 4 --shard {shard}/2 --results {shard}.json"));
    }
    assert_has(
        &expect(&lab, 5, "merge 1.json 2.json").out,
        &[r#"a "sometimes" assertion was never true: a refund"#, "4 0 0"],
    );
}

#[test]
fn the_files_of_the_sdks_take_assertions_and_catalogs() {
    for file in ["$ANTITHESIS_OUTPUT_DIR/sdk.jsonl", "$ANTITHESIS_SDK_LOCAL_OUTPUT"] {
        let write = |line: String| format!("echo '{line}' >{file}\n");
        let catalog = write(of_sdk("reachability", "a retry", [false; 2]));
        let lab = with_test(&(catalog.clone() + &write(of_sdk("always", "sums agree", [true; 2]))));
        assert_has(&expect(&lab, 5, "gate compose.yaml --seeds 2").out, &["an assertion was never reached: a retry"]);
        let lab = with_test(&(write(of_sdk("always", "sums agree", [true, false])) + &catalog));
        let said = expect(&lab, 1, "run compose.yaml");
        assert_has(&said.out, &["VIOLATED: sums agree", "location bank.go:7 in pay", r#"details {"sum":3}"#]);
    }
}

#[test]
fn a_malformed_line_is_reported_and_the_run_goes_on() {
    let lab = with_test(
        r#"say '"always": "no condition"'; echo '{oops' >>$ANTITHESIS_OUTPUT_DIR/sdk.jsonl; say '"reachable": "the end"'"#,
    );
    let said = expect(&lab, 0, "gate compose.yaml --seeds 2");
    assert_has(&said.out, &["a malformed assertion line was ignored: on test", "2 2 0 reachable: the end"]);
}

#[test]
fn the_text_of_an_assertion_stays_text() {
    let lab = with_test(
        r#"say '"always": "../<script>\u001b[2J$(x)\n::error::n0", "condition": false, "details": "</dd><script>"'"#,
    );
    let said = expect(&lab, 1, "gate compose.yaml --seeds 1 --junit junit.xml");
    assert!(
        !said.out.contains('\u{1b}') && !said.err.contains('\u{1b}') && !said.out.contains("\n::error"),
        "{}",
        said.out
    );
    let files = lab.files_in("failures");
    assert!(files.iter().all(|file| file.starts_with("compose-program-script-")), "{files:?}");
    let page = files.iter().find(|file| file.ends_with(".html")).unwrap();
    for text in [lab.read(&format!("failures/{page}")), lab.read("junit.xml")] {
        assert!(text.contains("&lt;script&gt;") && !text.contains("<script>") && text.contains("::error::n0"));
    }
    expect(&lab, 1, &format!("replay {}", said.row("reproducer")));
}

#[test]
fn a_failure_counts_wherever_it_is_printed() {
    let scripts = [
        r#"say '"reachable": "x"'; say '"unreachable": "x"'"#,
        r#"say '"always": "x", "condition": false, "details": ['$(seq -s, 50000)']'"#,
        r#"echo 'test_a.py .{"level": "info", "seedstorm": {"unreachable": "x"}}'"#,
    ];
    for script in scripts {
        assert_has(&expect(&with_test(script), 1, "run compose.yaml").out, &["VIOLATED: x,"]);
    }
    let compose = "services: {db: {command: sleep 99, healthcheck: {test: cat line}}, test: {command: 'true'}}";
    let lab = project(compose, &[("line", r#"{"seedstorm": {"unreachable": "x"}}"#)]);
    assert_has(&expect(&lab, 1, "run compose.yaml").out, &["VIOLATED: x,"]);
    expect(&with_test(r#"echo '> print({"seedstorm": {"unreachable": "x"}})'"#), 0, "run compose.yaml");
}
