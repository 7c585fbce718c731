//! `seedstorm test` breaks each call once. Each rule finds its bug, and leaves the fixed version alone.

use serde_json::Value;

use super::{assert_has, expect, expect_with, project};
use crate::lab::Sandbox;
use crate::require::require;

pub(super) const PYTHON: &str = "/usr/bin/python3";
pub(super) const TEST: &str =
    "test --faults calls --recheck-every 0 --no-reports --no-shrink --force --results results.json";

const FILES: &[(&str, &str)] = &[
    ("web.py", include_str!("calls/web.py")),
    ("store.py", include_str!("calls/store.py")),
    ("api.py", include_str!("calls/api.py")),
    ("sql_api.py", include_str!("calls/sql_api.py")),
    ("test.py", include_str!("calls/test.py")),
    ("parallel.py", include_str!("calls/parallel.py")),
    ("races.py", include_str!("calls/races.py")),
    ("sql_races.py", include_str!("calls/sql_races.py")),
    ("sql_gate.py", include_str!("calls/sql_gate.py")),
    ("push.py", include_str!("calls/push.py")),
];

pub(super) const POSTGRES: &str = r#"  db:
    command: >
      sh -c 'cd /usr/lib/postgresql/*/bin; export PGDATA=/var/lib/db; ./initdb -N -U postgres --wal-segsize=1;
      echo host all all all trust >>$$PGDATA/pg_hba.conf; exec ./postgres -h 0.0.0.0 -k "" -B 256 -c autovacuum=off'
    healthcheck: {test: pg_isready -h db -U postgres, interval: 1s}
"#;

pub(super) fn python(name: &str, script: &str, more: &str) -> String {
    let environment = "{FIXED: '${FIXED:-}', PYTHONPATH: /usr/lib/python3/dist-packages}";
    format!("  {name}: {{command: {PYTHON} -S {script}, environment: {environment}{more}}}\n")
}

pub(super) fn application(services: &[&str]) -> Sandbox {
    project(&format!("services:\n{}", services.concat()), FILES)
}

pub(super) fn with_store(test: &str, settings_of_api: &str) -> Sandbox {
    application(&[
        &python("store", "store.py", ""),
        &python("api", "api.py", settings_of_api),
        &python("test", test, ""),
    ])
}

pub(super) fn calls(lab: &Sandbox) -> Value {
    lab.json("results.json")["scenarios"][0]["calls"].take()
}

pub(super) fn findings(lab: &Sandbox) -> Vec<String> {
    let name = |it: &Value| format!("{} {}", it["rule"].as_str().unwrap(), it["route"].as_str().unwrap());
    calls(lab)["findings"].as_array().unwrap().iter().map(name).collect()
}

/// Checks the findings, that each replays exactly, and that the fixed version has none. Returns the first report.
#[track_caller]
pub(super) fn check_pair(lab: &Sandbox, expected: &[&str]) -> String {
    let report = expect(lab, 1, &format!("{TEST} --jobs 1")).out;
    assert_eq!(findings(lab), expected, "{report}");
    for finding in calls(lab)["findings"].as_array().unwrap() {
        let replayed = expect(lab, 1, &format!("replay {}", finding["reproducer"].as_str().unwrap())).out;
        assert_has(&replayed, &[&format!("VIOLATED: {}", finding["rule"].as_str().unwrap())]);
        assert!(!replayed.contains("NOT THE SAME RUN"), "{replayed}");
    }
    let fixed = expect_with(lab, &[("FIXED", "1")], 0, &format!("{TEST} --jobs 1")).out;
    assert!(findings(lab).is_empty() && !calls(lab).to_string().contains("inconclusive"), "{fixed}");
    report
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn the_server_error_of_one_test_does_not_excuse_a_parallel_one() {
    if require(PYTHON) {
        let lab = with_store("parallel.py", ", x-seedstorm: {exempt: kill}");
        let report = check_pair(&lab, &["false_success PUT /notes/#"]);
        assert_has(&report, &["store is unreachable from api, at PUT /keys/#", "test TestNotes", "got 404"]);
        assert!(!calls(&lab).to_string().contains("\"kill\""));
        // Like the fixed version, this one reports its failure only in the body.
        expect_with(&lab, &[("FIXED", "page")], 0, &format!("{TEST} --jobs 2"));
        assert!(calls(&lab)["points"][0].to_string().contains("failed_cleanly"));
    }
}

#[test]
fn an_ignored_error_is_found_although_an_outage_fails_the_next_call() {
    if require(PYTHON) {
        let lab = with_store("draft.py", ", x-seedstorm: {exempt: kill}");
        let test = "import web
assert web.call('api', 'PUT /drafts/7') == 200 and web.call('api', 'GET /notes/7') == 200";
        lab.write("draft.py", test);
        let report = check_pair(&lab, &["false_success PUT /drafts/#"]);
        assert_has(&report, &["a connection from api to store is reset, at PUT /keys/#"]);
    }
}

#[test]
fn a_page_on_which_the_test_sees_an_error_is_no_false_success() {
    if require(PYTHON) {
        let lab = with_store("page.py", ", x-seedstorm: {exempt: kill}");
        let test = r"import web
peer = web.connect('api', 80, 60)
peer.send(b'PUT /pages/7 HTTP/1.0\r\n\r\n')
assert b'Saved' in peer.recv(999)";
        lab.write("page.py", test);
        expect(&lab, 0, TEST);
        assert!(calls(&lab).to_string().contains("failed_cleanly"));
    }
}

#[test]
fn a_batch_may_admit_its_failure_and_a_request_that_hangs_gets_a_warning() {
    if require(PYTHON) {
        let lab = with_store("batch.py", ", x-seedstorm: {exempt: kill}");
        let test = r"import web
peer = web.connect('api', 80, 60)
peer.send(b'PUT /batches/7 HTTP/1.0\r\n\r\n')
assert b'stored' in peer.recv(999) and web.call('api', 'PUT /pings/7') == 200";
        lab.write("batch.py", test);
        let said = expect(&lab, 0, TEST);
        assert_eq!(findings(&lab), ["no_answer PUT /pings/#"], "{}", said.out);
        assert_has(&said.err, &["2 calls to break in "]);
    }
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_long_suite_gets_its_postponed_checks_of_recovery() {
    if require(PYTHON) {
        let lab = with_store("long.py", ", x-seedstorm: {exempt: kill}");
        let test = "import web
for request in ['PUT /locks/1'] + ['GET /alerts'] * 25:
    assert web.call('api', request) == 200";
        lab.write("long.py", test);
        let report = expect(&lab, 1, TEST).out;
        assert_eq!(findings(&lab), ["no_recovery PUT /locks/#"], "{report}");
        assert!(!calls(&lab).to_string().contains("not_tried"), "{report}");
    }
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_leak_an_exit_and_a_wrong_status_are_found() {
    if require(PYTHON) {
        let lab = with_store("test.py uploads sessions reports", "");
        let expected = ["no_recovery PUT /uploads/#", "service_exit PUT /reports/#", "wrong_status PUT /sessions/#"];
        let report = check_pair(&lab, &expected);
        assert_has(&report, &["from api 5 times", "after a restart of api", "giving up", "401 when store"]);
        assert_eq!(calls(&lab)["unread_routes"].as_array().unwrap().len(), 3);
    }
}

#[test]
fn a_crash_is_found_even_if_no_snapshot_can_be_taken() {
    if require(PYTHON) {
        let lab = with_store("maps.py images", ", x-seedstorm: {exempt: kill}");
        let maps = "import mmap\nfile = open('/tmp/data', 'wb+', 0)\nfile.write(b'x')\n\
                    view = mmap.mmap(file.fileno(), 1, mmap.MAP_PRIVATE)\nimport test";
        lab.write("maps.py", maps);
        let report = expect(&lab, 1, &format!("{TEST} --jobs 1")).out;
        assert_eq!(findings(&lab), ["program_failure PUT /images/#"], "{report}");
        assert_has(&report, &["SIGABRT", "a snapshot could not be taken", "private mapping of the file /tmp/data"]);
    }
}

#[test]
fn an_in_process_suite_is_judged_by_resent_pushes() {
    if require(PYTHON) && require("redis-server") {
        let lab =
            application(&["  queue: {command: redis-server --protected-mode no}\n", &python("test", "push.py", "")]);
        assert_has(&check_pair(&lab, &["double_write RPUSH jobs"]), &["without a socket", "with the same value"]);
    }
}

#[test]
#[ignore = "it boots PostgreSQL a dozen times"]
fn the_rules_on_writes_find_their_bugs_in_postgres() {
    if require("/usr/lib/postgresql") && require("/usr/lib/python3/dist-packages/psycopg2") {
        let api = python("api", "sql_api.py", ", depends_on: {db: {condition: service_healthy}}");
        let test = python("test", "test.py mails charges seats moves votes", ", depends_on: [api]");
        let expected = [
            "lost_work PUT /mails/#",
            "double_write PUT /charges/#",
            "request_race PUT /seats/#",
            "lost_update PUT /votes/#",
            "race_loses_write PUT /votes/#",
            "partial_write PUT /moves/#",
        ];
        check_pair(&application(&[POSTGRES, &api, &test]), &expected);
    }
}

#[test]
#[ignore = "it boots PostgreSQL several times"]
fn tls_that_a_client_only_prefers_hides_no_call() {
    if require("/usr/lib/postgresql") && require("/usr/lib/python3/dist-packages/psycopg2") && require("openssl") {
        let key = "openssl req -x509 -nodes -subj /CN=db -newkey ed25519 -keyout $$PGDATA/server.key \
            -out $$PGDATA/server.crt; exec ./postgres -l";
        let api = python("api", "sql_api.py", ", depends_on: {db: {condition: service_healthy}}");
        let test = python("test", "test.py charges", ", depends_on: [api]");
        let lab = application(&[&POSTGRES.replace("exec ./postgres", key), &api, &test]);
        let report = expect(&lab, 1, &format!("{TEST} --fail-fast --jobs 1")).out;
        assert_eq!(findings(&lab), ["double_write PUT /charges/#"], "{report}");
        assert_has(&lab.read(calls(&lab)["findings"][0]["reproducer"].as_str().unwrap()), &["hides_tls"]);
    }
}

#[test]
#[ignore = "it boots PostgreSQL several times"]
fn the_first_screen_shows_a_retry_instead_of_a_checkpoint_of_postgres() {
    if require("/usr/lib/postgresql") && require("/usr/lib/python3/dist-packages/psycopg2") {
        let api = python("api", "sql_api.py", ", depends_on: {db: {condition: service_healthy}}");
        let lab = application(&[POSTGRES, &api, &python("test", "test.py charges", ", depends_on: [api]")]);
        let report = expect(&lab, 1, "test --faults calls --recheck-every 0 --no-shrink --fail-fast --jobs 1").out;
        assert_has(&report, &["double_write", "FAULT request-1 (described above)", "[sent again, although"]);
        assert!(!report.contains("checkpoint"), "{report}");
    }
}

#[test]
fn many_requests_with_background_work_are_held_only_until_it_is_done() {
    if require(PYTHON) {
        let lab = with_store("many.py", ", x-seedstorm: {exempt: kill}");
        // A hold stops only the monotonic clock. The test fails if it sees the right holds, and a gap in the results
        // shows that this has happened in the reference run.
        let test = "import os, time, web
holds = []
for key in range(12):
    wall, own = time.time(), time.monotonic()
    assert web.call('api', f'PUT /letters/{key}') == 202
    holds.append(round(time.time() - wall - (time.monotonic() - own)))
assert os.environ['FIXED'] or holds != [35] * 8 + [2, 3, 4, 5]";
        lab.write("many.py", test);
        let report = expect(&lab, 0, TEST).out;
        assert!(calls(&lab)["gaps"].to_string().contains("short_settle"), "{report}");
        let report = expect_with(&lab, &[("FIXED", "1")], 0, TEST).out;
        assert_eq!(calls(&lab)["gaps"].as_array().map_or(0, Vec::len), 0, "{report}");
        assert_has(&report, &["1 of 1 injection point"]);
    }
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_long_suite_shows_a_violation_before_it_is_recorded() {
    if require(PYTHON) {
        let lab = with_store("long.py", ", x-seedstorm: {exempt: kill}");
        let test = "import web
print('1..61')
print('ok' if web.call('api', 'PUT /notes/7') == web.call('api', 'GET /notes/7') else 'not ok', '1 - a', flush=True)
for number in range(60):
    print('ok' if web.call('api', 'GET /notes/1') == 200 else 'not ok', number + 2, f'- b{number}', flush=True)";
        lab.write("long.py", test);
        let said = expect(&lab, 1, &format!("{TEST} --jobs 1")).err;
        let position = |text: &str| said.find(text).unwrap_or_else(|| panic!("{said}"));
        assert!(position("found (unconfirmed): false_success in PUT /notes/#") < position("calls to break in"));
        assert_has(&said, &["61 tests; "]);
        assert_eq!((said.matches("unconfirmed)").count(), findings(&lab).len()), (1, 1), "{said}");
        let alone = calls(&lab);
        expect(&lab, 1, &format!("{TEST} --jobs 2"));
        assert_eq!(calls(&lab), alone);
    }
}

#[test]
fn a_violation_stays_if_later_tests_use_its_route_and_check_nothing() {
    if require(PYTHON) {
        let lab = with_store("moved.py", ", x-seedstorm: {exempt: kill}");
        let test = "import web
print('1..3')
web.call('api', 'PUT /sessions/1')
print('ok 1 - logs in', flush=True)
answers = [web.call('api', it) for it in ('PUT /notes/7', 'GET /notes/7')]
print('ok' if answers[0] == answers[1] else 'not ok', '2 - checks', flush=True)
web.call('api', 'PUT /notes/8'), web.call('api', 'GET /notes/8')
print('ok 3 - checks nothing', flush=True)";
        lab.write("moved.py", test);
        let said = expect(&lab, 1, &format!("{TEST} --jobs 1"));
        assert_eq!(findings(&lab), ["false_success PUT /notes/#", "wrong_status PUT /sessions/#"]);
        let position = |text: &str| said.err.find(text).unwrap_or_else(|| panic!("{}", said.err));
        assert!(position("warning: wrong_status in PUT /sessions/#") < position("calls to break in"));
        assert_has(&said.out, &["2 of 2 write routes had a fault; 3 of 3 tests ran"]);
    }
}

#[test]
fn a_repeated_command_begins_with_the_changed_route() {
    if !require(PYTHON) {
        return;
    }
    let lab = with_store("two.py", ", x-seedstorm: {exempt: kill}");
    let test = "import web
assert [web.call('api', it) for it in ('PUT /pages/6', 'PUT /batches/8', 'PUT /notes/7', 'GET /notes/7')] == [200] * 4";
    lab.write("two.py", test);
    let api = lab.read("api.py");
    let without_bug = api
        .replace("except OSError:\n        state[\"has_failed\"]", "except KeyError:\n        state[\"has_failed\"]");
    lab.write("api.py", &without_bug);
    assert!(!expect(&lab, 0, TEST).out.contains("earlier command"));

    lab.write(
        "api.py",
        &api.replacen("f\"PUT /keys/{key}\"", "f\"PUT /keys/{key}\" * bool(call('store', 'GET /keys/1'))", 1),
    );
    let said = expect(&lab, 1, &format!("{TEST} --jobs 1 --fail-fast")).out;
    assert_has(&said, &["1 earlier command, with 1 new or changed route first"]);
    let points = calls(&lab)["points"].take();
    let tried = points.as_array().unwrap().iter().filter(|point| point["attempts"][0]["end"] != "not_tried");
    assert_eq!(Vec::from_iter(tried.map(|point| &point["route"])), ["PUT /notes/#"]);

    for file in lab.cache.path().join("calls").read_dir().unwrap() {
        std::fs::write(file.unwrap().path(), "{").unwrap();
    }
    let said = expect(&lab, 1, &format!("{TEST} --jobs 1 --fail-fast"));
    assert!(said.err.contains("are damaged, so they do not order the runs") && !said.out.contains("earlier command"));
}

#[test]
fn a_command_whose_time_ends_before_a_call_is_broken_is_vacuous() {
    if require(PYTHON) {
        let lab = with_store("test.py", "");
        let said = expect_with(&lab, &[("FIXED", "1")], 5, &format!("{TEST} --for 1ms --jobs 1")).out;
        assert!(said.lines().last().unwrap().contains("the time ran out before a call was broken"), "{said}");
        assert_eq!(lab.json("results.json")["scenarios"][0]["incomplete"]["runs"], 0);
    }
}
