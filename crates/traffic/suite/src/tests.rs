//! Reads output that was recorded from the real runners.

use crate::hooks::{HookReport, add_variables};
use crate::{Invocation, OutageError, Reader, Reason, Report, Status, TestProgress, is_runner};

fn reader_of(output: &str) -> Reader {
    let mut reader = Reader::default();
    output.as_bytes().chunks(7).for_each(|chunk| reader.read_output(chunk, 0));
    reader
}

fn finish(reader: Reader) -> Report {
    reader.finish(0, Invocation { is_suite: true, is_runner: false, has_failed: true, code: Some(5) }, &|text| {
        text.replace("hunter2", "***")
    })
}

fn listed(reader: Reader) -> String {
    let lines =
        finish(reader).tests.into_iter().map(|test| format!("{:?} {} | {}", test.status, test.name, test.reason));
    lines.map(|line| line.trim_end_matches([' ', '|']).to_owned() + "\n").collect()
}

/// `expected.txt` has the name of each recording, followed by its results.
#[test]
fn each_runner_gives_names_and_reasons() {
    let (expected, mut found) = (include_str!("output/expected.txt"), String::new());
    for name in expected.lines().filter_map(|line| line.strip_prefix("# ")) {
        let output = std::fs::read_to_string(format!("{}/src/output/{name}", env!("CARGO_MANIFEST_DIR"))).unwrap();
        found += &format!("# {name}\n{}", listed(reader_of(&output)));
        assert!(!finish(reader_of(&output)).is_vacuous, "{name}");
    }
    assert!(found == expected, "{found}");
}

#[test]
fn xml_has_failures_errors_and_skips() {
    let xml = r#"<?xml version="1.0"?><testsuite><testcase name="a" classname="shop.T"><flakyFailure/></testcase>
        <testcase name="b" classname="shop.T"><failure message="expected: &lt;hunter2&gt;" type="Wrong"><![CDATA[Wrong
        at org.junit.Assert.fail(Assert.java:89)
        at shop.T.b(T.java:12)]]></failure><system-out>noise</system-out></testcase>
        <testcase name="c"><error>1 &gt; 2</error></testcase>
        <testcase name="d"><skipped message="off"/></testcase><cut"#;
    let mut reader = Reader::default();
    reader.read_file("/app/report.xml", xml.as_bytes(), 0, false);
    reader.read_file("/app/pom.xml", b"<project><testcase name='e'/></project>", 0, false);
    let expected =
        "Passed shop.T.a\nFailed shop.T.b | Wrong: expected: <***> (T.java:12)\nFailed c | 1 > 2\nSkipped d | off\n";
    assert_eq!(listed(reader), expected);
}

#[test]
fn hooks_replace_only_the_output_of_their_language() {
    let mut reader = reader_of(concat!(include_str!("output/unittest.txt"), "--- PASS: TestA (0.00s)\nok  \tshop\n"));
    send(&mut reader, &["start\ta\n", "failed\ta\tno\n", "retry\ta\n", "passed\ta\n", "start\tb\n"], 0);
    assert_eq!(listed(reader), "Passed shop.TestA\nPassed a\nUnfinished b\n");
}

#[test]
fn php_keeps_its_directories_of_settings() {
    for (stated, kept) in [(None, ":"), (Some(""), ""), (Some("/etc/own"), "/etc/own:")] {
        let mut env = Vec::from_iter(stated.map(|it| format!("PHP_INI_SCAN_DIR={it}")));
        add_variables(&mut env, 1, "/app");
        env.retain(|it| it.starts_with("PHP"));
        assert_eq!(env, [format!("PHP_INI_SCAN_DIR={kept}/run/antithesis")]);
    }
}

#[test]
fn a_runner_without_tests_is_vacuous() {
    for (output, is_vacuous) in [
        ("=== no tests ran in 0.01s ===", true),
        ("2 skipped in 0.01s", true),
        ("2 skipped in 0.01s\nthe balance is right", false),
        ("3 skipped in 2 queues", false),
        ("[INFO] Tests are skipped.", false),
        ("1 test collected in 0.01s", true),
        ("=== RUN   TestA\n--- SKIP: TestA/x (0.00s)\n--- PASS: TestA (0.00s)\nPASS\nok  \ta", true),
        ("1 passed, 2 skipped in 0.01s", false),
        ("s\nRan 1 test in 0.000s\n\nOK (skipped=1)", true),
        ("s.\nRan 1 test in 0.000s\n\nOK (skipped=1)", false),
        ("testing: warning: no tests to run\nPASS\nok  \tshop", true),
        ("?   \tshop\t[no test files]\nok  \tshop/api\t0.1s", false),
        ("=== RUN   TestA\n--- SKIP: TestA (0.00s)\nPASS\nok  \tshop", true),
        ("running 0 tests\n\ntest result: ok. 0 passed; 0 failed; 0 ignored", true),
        ("No tests found, exiting with code 1", true),
        ("No test files found, exiting with code 1", true),
        ("TAP version 13\n1..0\n# pass 0", true),
        ("[INFO] No tests to run.\n[INFO] Tests run: 2, Failures: 0, Errors: 0, Skipped: 1", false),
        ("0 errors in 50 requests\n3 skipped in 2 queues\nPASS", false),
    ] {
        assert_eq!(finish(reader_of(output)).is_vacuous, is_vacuous, "{output}");
    }
    assert!(!finish(reader_of("no tests ran in 0.01s\nERROR: not found: a.py::b")).has_found_none);
}

#[test]
fn errors_of_outages_differ_from_wrong_results() {
    use OutageError::{Connection, Timeout};
    let refused = "Traceback\n  File \"a.py\", line 3, in f\n    connect()\nConnectionRefusedError: [Errno 111]\n";
    for (output, expected) in [
        (refused, Some(Connection)),
        (&format!("{refused}order 7 was lost"), None),
        (&format!("{refused}Traceback\n  File \"a.py\", line 5, in f\n    f(timeout)\nAssertionError"), None),
        ("Error: connect ECONNREFUSED\n    at f (node:net:1:2) {\n  errno: -111\n}\n\nNode.js v20", Some(Connection)),
        ("Exception in thread \"main\" java.net.SocketException: Reset\n\tat A.b(A.java:1)", Some(Connection)),
        ("thread 'main' panicked at a.rs:1:2:\nOs { kind: BrokenPipe }\nnote: run with", Some(Connection)),
        ("Get \"http://api\": EOF\nexit status 1", Some(Connection)),
        ("assert 503 == 200", Some(Connection)),
        ("assert 503 == 504", None),
        ("got 502 rows, want 200", None),
        ("got 502, want 200", Some(Connection)),
        ("KeyError: 'timeout'", None),
        ("Failed asserting that an array has the key 'timeout'.", None),
        ("AssertionError: an order was lost after a connection reset", None),
        ("Failed: DID NOT RAISE ConnectionError", None),
        ("read tcp: i/o timeout", Some(Timeout)),
    ] {
        assert_eq!(Reason::of_output(output).outage_error(), expected, "{output}");
    }
}

#[test]
fn an_error_in_a_library_also_has_its_place_in_the_test() {
    let frames = ["test_pay.py", "card.py"].map(|file| format!("  File \"{file}\", line 3, in f\n    f()\n"));
    let reason = Reason::of_output(&format!("Traceback\n{}KeyError: 1", frames.concat()));
    assert_eq!((reason.place(), reason.place_in_test()), ("card.py:3", "test_pay.py:3"));
}

#[test]
fn long_and_shuffled_output_is_read() {
    let noise = format!("    {}\n", "é".repeat(9_000)).repeat(20);
    let output = format!("=== RUN   TestA\n{noise}    a_test.go:3: no\n--- FAIL: TestA (0.00s)");
    assert_eq!(listed(reader_of(&output)), "Failed TestA | no (a_test.go:3)\n");
    let all = [include_str!("output/pytest.txt"), include_str!("output/go.txt"), include_str!("output/node-tap.txt")]
        .concat();
    let lines: Vec<&str> = all.lines().collect();
    for step in 2..20 {
        let shuffled: String = (0..lines.len()).flat_map(|n| [lines[n * step % lines.len()], "\n"]).collect();
        let _ = (listed(reader_of(&shuffled)), Reason::of_output(&shuffled));
    }
}

fn send(reader: &mut Reader, events: &[&str], now: u64) {
    for event in events {
        reader.read_hook(HookReport::parse(format!("seedstorm-test\t1\tpython\t{event}").as_bytes()).unwrap(), now);
    }
}

#[test]
fn failures_belong_to_the_right_test_or_binary() {
    for (output, expected) in [
        ("pkg: a\nPASS\ngoleak: found\nFAIL\ta", "Failed a | goleak: found\n"),
        ("pkg: a\n=== RUN   TestA\nno database\nFAIL\ta\nok  \tb", "Failed a.TestA | no database\n"),
        ("pkg: a\n=== RUN   T\n1..1\nnot ok 1\nFAIL\tb\t1s\n--- PASS: T (0s)\nok  \ta", "Passed a.T\n"),
        ("--- FAIL: T (0s)\n    a.go:1: 9, want 1\n    a.go:2: broken pipe", "Failed T | 9, want 1 (a.go:1)\n"),
        (
            "Running a.rs (/api-v1.test)\nrunning 1 test\ntest a ...\nAborted\nRunning b.rs (b)",
            "Failed api-v1::a | the test binary ended early; Aborted\n",
        ),
        ("1..2\nnot ok 1 a\n  Error: no\n    at f (a.js:3:1)\nok 2 b", "Failed a | Error: no (a.js:3)\nPassed b\n"),
        ("running 1 test\ntest a ... child\nFAILED\nok\ntest result: ok. 1 passed", "Passed a\n"),
        (
            "1..4\nnot ok 1\nnot ok - b\nnot ok 3 # TODO\nBail out! down",
            "Failed test 1 | test 1\nFailed b | b\nSkipped test 3\nFailed Bail out! | down\n",
        ),
    ] {
        assert_eq!(listed(reader_of(output)), expected);
    }
}

#[test]
fn what_a_test_prints_writes_or_starts_is_no_result() {
    let mut reader = Reader::default();
    send(&mut reader, &["open", "start\ta"], 1);
    reader.read_output(b"--- FAIL: TestX (0.00s)\n", 2);
    send(&mut reader, &["passed\ta", "close"], 3);
    reader.read_output(b"=== RUN   TestB\n", 4);
    send(&mut reader, &["open", "failed\tinner", "close"], 5);
    reader.read_output(b"--- PASS: TestB (0.00s)\n", 6);
    reader.read_file("/surefire-reports/a.xml", b"<testsuite><testcase name='x'><error/></testcase>", 2, false);
    assert_eq!(listed(reader), "Passed TestB\nPassed a\n");
}

#[test]
fn hooks_show_crashes_and_the_wrong_result_among_subtests() {
    let mut reader = Reader::default();
    send(&mut reader, &["open", "failed\ta\tConnectionError", "failed\ta\tAssertionError", "start\tb"], 0);
    assert!(finish(reader.clone()).has_crashed);
    send(&mut reader, &["close"], 0);
    assert!(!finish(reader.clone()).has_crashed);
    assert_eq!(listed(reader), "Failed a | AssertionError\nUnfinished b\n");
}

#[test]
fn success_excuses_retries_and_temporary_xml() {
    for (has_succeeded, expected) in [(true, "Passed a\n"), (false, "Failed a\nFailed b\n")] {
        let mut reader = Reader::default();
        let retried = b"<testsuite><testcase name='a'><failure/></testcase><testcase name='a'/>";
        reader.read_file("/app/a.xml", retried, 0, has_succeeded);
        reader.read_file("/tmp/b.xml", b"<testsuite><testcase name='b'><failure/></testcase>", 0, has_succeeded);
        assert_eq!(listed(reader), expected);
    }
}

#[test]
fn a_script_may_check_more_than_its_runner() {
    for line in ["/usr/bin/python3.11 -m pytest", "CI=1 npm test", "./mvnw -q verify", "node --test"] {
        assert!(is_runner(&["sh", "-c", line]), "{line}");
    }
    for line in ["mvn test && ./e2e.sh", "make test", "python3 check.py", "sh test.sh", ""] {
        assert!(!is_runner(&["sh", "-c", line]), "{line}");
    }
    assert!(finish(reader_of("no tests ran in 0.01s")).has_found_none);
    assert!(!finish(reader_of("No tests found, exiting with code 1")).has_found_none);
}

#[test]
fn a_gate_that_may_have_checked_something_is_not_vacuous() {
    let gate = Invocation { is_runner: true, code: Some(0), ..Invocation::default() };
    for (output, is_vacuous) in [
        ("No tests found, exiting with code 0", true),
        ("No tests found, exiting with code 0\nthe balance is right", false),
        ("=== RUN   TestA\n--- SKIP: TestA/x (0.00s)\n--- PASS: TestA (0.00s)\nPASS\nok  \ta", false),
    ] {
        assert_eq!(reader_of(output).finish(0, gate, &str::to_owned).is_vacuous, is_vacuous, "{output}");
    }
}

#[test]
fn a_suite_is_vacuous_under_make_and_before_other_output() {
    let make = Invocation { is_suite: true, is_runner: false, has_failed: true, code: Some(2) };
    let report =
        reader_of("no tests ran in 0.01s\nmake: *** [Makefile:2: test] Error 5").finish(0, make, &str::to_owned);
    assert!(report.is_vacuous && report.has_found_none);
    let two = "no tests ran in 0.01s\nmake: *** [a] Error 5\nmake: *** [b] Error 1";
    assert!(!reader_of(two).finish(0, make, &str::to_owned).has_found_none);
    let mut reader = Reader::default();
    send(&mut reader, &["open", "start\ta", "skipped\ta", "close"], 0);
    reader.read_output(b"done\n", 1);
    assert!(finish(reader.clone()).is_vacuous);
    reader.read_output(b"Tests:       4 passed, 4 total\n", 2);
    assert!(!finish(reader).is_vacuous);
}

fn progress_after(reader: &mut Reader, output: &str) -> String {
    reader.read_output(output.as_bytes(), 0);
    let describe = |event| match event {
        TestProgress::Began(name) => format!("Began {name}"),
        TestProgress::Ended(test) => format!("{:?} {} {}", test.status, test.name, test.reason).trim_end().to_owned(),
    };
    let events = reader.take_progress(&|text| text.replace("hunter2", "***"));
    events.into_iter().map(describe).collect::<Vec<_>>().join(", ")
}

#[test]
fn live_failures_are_those_of_the_final_report() {
    for name in include_str!("output/expected.txt").lines().filter_map(|line| line.strip_prefix("# ")) {
        let output = std::fs::read(format!("{}/src/output/{name}", env!("CARGO_MANIFEST_DIR"))).unwrap();
        let mut reader = reader_of("pkg: shop\n");
        reader.follow_progress();
        reader.read_output(&output, 0);
        let (mut running, mut live) = (Vec::new(), Vec::new());
        for event in reader.take_progress(&str::to_owned) {
            match event {
                TestProgress::Began(name) => running.push(name),
                TestProgress::Ended(test) => {
                    running.retain(|name| *name != test.name);
                    live.push(test);
                }
            }
        }
        let mut last = finish(reader).tests;
        for tests in [&mut live, &mut last] {
            tests.retain(|test| test.status == Status::Failed);
        }
        // The last report of `spec` ends only with the output.
        assert!(running.is_empty() && (live == last || name == "node-spec.txt"), "{name}: {live:#?} {last:#?}");
    }
}

#[test]
fn hooks_report_each_test_once_and_only_when_asked() {
    let mut reader = Reader::default();
    send(&mut reader, &["open", "start\ta", "passed\ta", "start\tb"], 0);
    assert_eq!(progress_after(&mut reader, ""), "");
    reader.follow_progress();
    send(&mut reader, &["failed\tb\thunter2", "failed\tb\tteardown", "stop\tb", "start\tc", "stop\tc"], 0);
    let events = progress_after(&mut reader, include_str!("output/unittest.txt"));
    assert_eq!(events, "Began b, Failed b ***, Began c, Skipped c");
}

#[test]
fn go_and_cargo_report_tests_as_they_print_them() {
    let mut reader = Reader::default();
    reader.follow_progress();
    for (output, expected) in [
        ("pkg: a\n=== RUN   T\n=== PAUSE T\n", "Began a.T, Skipped a.T"),
        ("=== CONT  T\n=== RUN   T/x\n    a.go:1: no\n", "Began a.T, Began a.T/x"),
        ("--- FAIL: T/x (0s)\n", "Failed a.T/x no (a.go:1)"),
        ("--- FAIL: T (0s)\n--- FAIL: U (0s)\n    a.go:2: late\n", "Skipped a.T, Failed a.U late (a.go:2)"),
        ("FAIL\ta\nRunning b.rs (b)\nrunning 1 test\ntest c ... ", "Began b::c"),
        ("ok\n", "Passed b::c"),
    ] {
        assert_eq!(progress_after(&mut reader, output), expected);
    }
}

#[test]
fn stestr_names_its_tests() {
    let output = "{0} a.B.test_c [0.1s] ... FAILED\n\nCaptured traceback:\n~~~~\n    KeyError: 'd'\n\n\
                  {1} a.B.test_e [0.2s] ... ok\n{0} a.B.test_f ... SKIPPED: slow\n{x} other ... ok\n";
    let found = listed(reader_of(output));
    assert!(found.starts_with("Failed a.B.test_c | ") && found.contains("KeyError: 'd'"), "{found}");
    assert!(found.ends_with("\nPassed a.B.test_e\nSkipped a.B.test_f\n"), "{found}");
}

fn after_exit(reader: Reader, code: i32) -> Report {
    reader.finish(0, Invocation { is_suite: true, is_runner: true, has_failed: true, code: Some(code) }, &str::to_owned)
}

#[test]
fn a_failure_outside_the_tests_does_not_show_that_any_has_run() {
    for (events, is_vacuous) in [
        (&["failed\ttest_a.py"][..], true),
        (&["start\tunittest.loader._FailedTest.a", "failed\tunittest.loader._FailedTest.a"], true),
        (&["start\ta", "failed\ta", "failed\tteardown"], false),
    ] {
        let mut reader = Reader::default();
        send(&mut reader, events, 0);
        assert_eq!(after_exit(reader, 1).is_vacuous, is_vacuous, "{events:?}");
    }
    for (output, is_vacuous) in [
        ("FAIL\ta [build failed]", true),
        ("pkg: a\nno database\nFAIL\ta", true),
        ("--- FAIL: T (0s)\nFAIL\nFAIL\ta\t1s", false),
        ("FAIL a.js\n  ● Test suite failed to run\nTest Suites: 1 failed\nTests:       0 total", true),
        ("⎯ Failed Suites 1 ⎯\n FAIL  a.js [ a.js ]\n⎯\n      Tests  no tests", true),
    ] {
        assert_eq!(after_exit(reader_of(output), 1).is_vacuous, is_vacuous, "{output}");
    }
}

#[test]
fn a_failure_can_stop_the_runner_early() {
    for (output, has_stopped_early) in [
        ("!!! Interrupted: 1 error during collection !!!\n1 error in 0.1s", true),
        ("=== RUN   T\n--- FAIL: T (0s)\npanic: no [recovered]\nFAIL\ta", true),
        ("=== RUN   T\n--- FAIL: T (0s)\nFAIL\ta", false),
        (include_str!("output/go-verbose.txt"), false),
    ] {
        assert_eq!(after_exit(reader_of(output), 1).has_stopped_early, has_stopped_early, "{output}");
    }
}

#[test]
fn a_failed_test_does_not_explain_other_errors_of_the_command() {
    let (tap, traceback) = ("1..2\nnot ok 1\nnot ok 2\n", "Traceback (most recent call last):\n  File \"a\", line 1\n");
    for (output, code, expected) in [
        (tap.to_owned(), 2, None),
        (tap.to_owned(), 3, Some("")),
        (format!("{tap}make: *** [test] Error 1"), 2, None),
        (format!("{tap}{traceback}KeyError: 1\nmake: *** [test] Error 1"), 2, Some("KeyError: 1")),
        (format!("{tap}{traceback}KeyError: 1\nthe server has stopped"), 1, None),
        (format!("{tap}Exception in thread a:\n{traceback}KeyError: 1"), 1, None),
        (format!("{tap}done\nUnhandled error in Deferred:\n\n{traceback}KeyError: 1"), 1, None),
        (format!("{tap}{traceback}subprocess.CalledProcessError: 1"), 1, None),
        (format!("{tap}TypeError: no\n    at f (node:a:1:1)\n\nNode.js v20"), 1, Some("TypeError: no")),
        (format!("{tap}# Error: some asynchronous activity after"), 1, Some("Error: some asynchronous activity after")),
        (format!("{tap}Vitest caught 1 unhandled error"), 1, Some("Vitest caught 1 unhandled error")),
        (include_str!("output/cargo.txt").to_owned(), 101, None),
        (include_str!("output/go.txt").to_owned(), 2, None),
        (include_str!("output/unittest.txt").to_owned(), 2, Some("")),
    ] {
        let error = after_exit(reader_of(&output), code).other_error;
        assert_eq!(error.as_ref().map(|it| &*it.message), expected, "{output}");
    }
}

#[test]
fn a_parent_fails_only_with_an_error_of_its_own() {
    let verbose = "=== RUN   T\n=== RUN   T/a\n--- FAIL: T/a (0s)\n=== NAME  T\n";
    let brief = "--- FAIL: T (0s)\n    --- FAIL: T/a (0s)\n";
    let json =
        |test: &str, output: &str| format!("{{\"Action\":\"output\",\"Test\":\"{test}\",\"Output\":\"{output}\"}}\n");
    let events = json("T", "=== RUN   T") + &json("T/a", "--- FAIL: T/a (0s)") + &json("T", "    a_test.go:2: wrong");
    let own = Some("wrong (a_test.go:2)");
    for (output, expected) in [
        (format!("{verbose}    a_test.go:2: wrong\n    a_test.go:3: done\n--- FAIL: T (0s)"), own),
        (format!("{verbose}    a_test.go:2: done\n    logger.go:3: error\n--- FAIL: T (0s)"), None),
        (format!("{verbose}--- FAIL: T (0s)\npanic: no [recovered]"), Some("panic: no")),
        (format!("{verbose}no database\nFAIL\t"), Some("no database")),
        (format!("{brief}        a_test.go:1: known\n    a_test.go:2: wrong"), own),
        (format!("{brief}        a_test.go:2: wrong"), None),
        (events + &json("T", "--- FAIL: T (0s)"), own),
    ] {
        let tests = finish(reader_of(&output.replace("FAIL\t", "FAIL\tp"))).tests;
        let parent = tests.iter().find(|test| test.name.ends_with('T')).map(|test| test.reason.to_string());
        assert_eq!((tests.len(), parent.as_deref()), (1 + usize::from(expected.is_some()), expected), "{output}");
    }
    let tap = include_str!("output/node-tap.txt").replace("subtestsFailed", "hookFailed");
    assert!(listed(reader_of(&tap)).contains("Failed orders | "));
}

#[test]
fn a_failed_test_of_go_does_not_explain_a_later_panic() {
    for (later, has_package_failed) in
        [("panic: late", true), ("FAIL\nexit status 3", true), ("panic: printed\nFAIL\nexit status 1", false)]
    {
        let found = listed(reader_of(&format!("--- FAIL: T (0s)\n{later}\nFAIL\ta\t1s")));
        assert_eq!(found.starts_with("Failed a | "), has_package_failed, "{found}");
    }
}
