//! The files in `output` are what Python 3.11, pytest, Go, Rust, Node.js 20 and Java 17 have printed.

use super::TestCase;

fn output(name: &str) -> String {
    let path = format!("{}/src/failure/test_case/output/{name}.txt", env!("CARGO_MANIFEST_DIR"));
    std::fs::read_to_string(path).unwrap()
}

fn case(output: &str) -> TestCase {
    TestCase::in_output(output).unwrap()
}

/// The parts of a case that are compared.
fn summary(case: &TestCase) -> String {
    let places: Vec<String> = case.frames.iter().map(|frame| format!("{}:{}", frame.file, frame.line)).collect();
    [&case.test, &case.error, &places.join(" "), case.decisive_message().unwrap_or_default()].join("|")
}

#[test]
fn finds_the_first_failed_test_and_the_place_in_its_own_code() {
    let expected = [
        ("python-bare", "||plain.py:8|"),
        ("python-message", "||plain.py:9|"),
        ("python-check", "||plain.py:3 plain.py:10|"),
        ("python-connection", "|ConnectionRefusedError|plain.py:5|"),
        ("python-chained", "|RuntimeError|plain.py:16|"),
        ("unittest", "test_a (test_u.T.test_a)||test_u.py:4|"),
        ("pytest", "test_a||test_p.py:6|"),
        ("pytest-short", "test_a||test_p.py:6|"),
        ("pytest-error", "|json.decoder.JSONDecodeError|test_p.py:2|"),
        ("go", "TestA||a_test.go:3|"),
        ("go-verbose", "TestA||a_test.go:3|"),
        ("go-panic", "TestB||a_test.go:4|"),
        ("cargo", "fast||r.rs:2:20|"),
        ("node", "||n.js:2:25|"),
        ("node-tap", "keeps count||n.test.js:2:51|"),
        ("node-spec", "keeps count||n.test.js:2:51|"),
        ("java", "|java.lang.IllegalStateException|M.java:2|"),
    ];
    let found = expected.map(|(name, _)| (name, summary(&case(&output(name)))));
    assert_eq!(found, expected.map(|(name, summary)| (name, summary.to_owned())));
}

#[test]
fn a_message_does_not_count_where_there_is_a_place() {
    let original = output("python-message");
    assert_eq!(case(&original), case(&original.replace("alice", "bob")));
    assert_eq!(case(&original), case(&format!("\x1b[31m{}\x1b[0mlate output\n", original.replace('\n', "\r\n"))));
    assert_ne!(case(&original), case(&output("python-bare")));
}

#[test]
fn an_exception_that_was_only_logged_does_not_count() {
    assert_eq!(case(&(output("python-connection") + "lost 3 orders\n")), case("lost 7 orders\n"));
    assert_eq!(case(&(output("python-connection") + "\n[error] lost 3\n")), case("[error] lost 7\n"));
}

#[test]
fn the_further_lines_of_a_database_error_belong_to_it() {
    let error = output("python-chained");
    for lines in [
        "DETAIL:  Failing row contains (alice, open).\n\n",
        "\tThis probably means that the server has stopped.\n\n(Background on this error at: x)\n",
        "LINE 1: SELEC 1\n        ^\n",
        "DETAIL:  Key (id)=(3) already exists.\n\n[SQL: INSERT INTO t\nVALUES (1)]\n(Background on this error at: x)\n",
    ] {
        assert_eq!(case(&format!("{error}{lines}")), case(&error), "{lines}");
    }
    let in_suite = format!("ERROR: test_a (t.T.test_a)\n---\n{error}any second line\n\n---\nRan 1 test\n");
    assert_eq!(case(&in_suite), case(&error));
}

#[test]
fn later_failures_of_a_suite_do_not_count() {
    let two = output("unittest");
    let one = format!("{}\nFAILED (failures=1)\n", &two[..two.rfind("\n=====").unwrap()]);
    assert_eq!(case(&one), case(&two));
}

#[test]
fn a_last_line_counts_without_its_values() {
    let same = [
        ["FAIL: expected 3, got 17 from db0:8080", "step 9\nFAIL: expected 41, got -1 from db2:50051\n\n"],
        ["can't find order 'apple' in [a, b]", "can't find order 'pear' in []"],
        ["lost id=xyz 550e8400-e29b-41d4 deadbeef", "lost id=abc 0f3c9a1e-aaaa-4bbb 12ab34cd"],
        ["Mon Jan 5 10:00:00 UTC 2026 too slow", "Tue Feb 3 09:00:00 UTC 2026 too slow"],
    ];
    for [one, other] in same {
        assert_eq!(case(one), case(other));
    }
    assert_ne!(case("FAIL: counter went back to 3"), case("FAIL: slow answer after 3 s"));
    assert_ne!(case("[FAIL] counter went back [3]"), case("[FAIL] slow answer [3]"));
    assert_ne!(case(r#"{"error": "counter went back"}"#), case(r#"{"error": "slow answer"}"#));
    assert_eq!(TestCase::in_output("\n 17\n"), None);
}

#[test]
fn a_stored_case_recurs_after_its_line_has_moved() {
    let moves =
        [("python-bare", "line 8", "line 9"), ("cargo", "r.rs:2:", "r.rs:3:"), ("go", "go:3: got 3", "go:4: got 7")];
    for (name, old, new) in moves {
        let (stored, now) = (case(&output(name)), case(&output(name).replace(old, new)));
        assert!(stored != now && stored.recurs_as(&now), "{name}");
    }
    let next_assertion = case(&output("python-bare").replace("line 8", "line 9"));
    assert!(!case(&output("python-message")).recurs_as(&next_assertion));
    assert!(!case(&output("go")).recurs_as(&case(&output("go").replace("go:3: got 3", "go:4: too slow"))));
}
