//! Faults that wait for a test or a request, and stored failures that survive changes of the project through them.

use serde_json::{Value, json};

use super::{assert_has, expect, project, shell};
use crate::lab::Sandbox;
use crate::require::require;

const PYTHON: &str = "/usr/bin/python3";

/// Runs the tests in `NAMES`, and reports as `go test -v` does. Only `TestNotes` checks anything.
const RUNNER: &str = r#"import os, time, _thread
from web import call
NAMES = ["TestNotes"]
for key, name in enumerate(NAMES, 2):
    os.write(1, f"=== RUN   {name}\n".encode())
    time.sleep(0.01)
    BODY
    fails = fails and name == "TestNotes"
    os.write(1, f"--- {'FAIL' if fails else 'PASS'}: {name} (0.00s)\n".encode())
os._exit(fails)
"#;
const READS_BACK: &str =
    "fails = call('api', f'PUT /notes/{key}') == 200 and (time.sleep(1) or call('api', f'GET /notes/{key}')) == 404";

/// Adds a later start, a test with the same requests, and a query in the same handler.
const CHANGES: &str = r#"sed -i 's/sleep(0.01)/sleep(10)/; s/^NAMES = ./&"TestNew", /' test.py
sed -i 's/^def put_notes.*/&\n    get_notes(1)/' api.py"#;

fn application(faults: &Value, services: &[&str], body: &str) -> Sandbox {
    let mut compose = json!({ "x-seedstorm": { "faults": faults } });
    for name in services {
        compose["services"][name] = json!({ "command": format!("{PYTHON} -S {name}.py") });
    }
    let files = [
        ("web.py", include_str!("calls/web.py")),
        ("store.py", include_str!("calls/store.py")),
        ("api.py", include_str!("calls/api.py")),
        ("test.py", &RUNNER.replace("BODY", body)),
    ];
    project(&compose.to_string(), &files)
}

fn notes(faults: &Value) -> Sandbox {
    application(faults, &["store", "api", "test"], READS_BACK)
}

fn kill_after(fact: &str) -> Value {
    json!({ "id": "k", "after": { "fact": fact }, "lasts": "1ms", "who": "store", "kind": { "kill": {} } })
}

/// Shrinks the failure to `small.json`, which must still fail after the changes. Returns its fault.
#[track_caller]
fn shrink_and_change(lab: &Sandbox) -> Value {
    expect(lab, 1, "run compose.yaml --out r.json");
    let said = lab.run(&["shrink", "r.json", "--out", "small.json", "--jobs", "1", "--budget", "9", "--no-report"]);
    assert!([0, 6].contains(&said.code), "{}", said.err);
    shell(lab, CHANGES);
    expect(lab, 1, "run small.json --out again.json");
    lab.json("small.json")["faults"]["timeline"][0].take()
}

#[test]
fn a_timed_fault_is_tied_to_the_reply_before_it() {
    if require(PYTHON) {
        let kill = json!({ "id": "k", "at": "500ms", "lasts": "1ms", "who": "store", "kind": { "kill": {} } });
        let fault = shrink_and_change(&notes(&json!({ "timeline": [kill] })));
        assert_eq!(fault["after"]["fact"], "test 'TestNotes': test -> api: reply PUT /notes/#");
        assert!(fault["at"].is_null(), "{fault}");
    }
}

#[test]
fn a_fault_at_a_request_is_tied_to_its_test() {
    if require(PYTHON) {
        let outage = json!({ "id": "o", "lasts": "1ms", "kind": { "request": { "action": "outage", "call": "PUT" } } });
        assert_eq!(shrink_and_change(&notes(&json!({ "timeline": [outage] })))["after"]["fact"], "test 'TestNotes'");
    }
}

#[test]
fn the_delay_of_a_thread_is_counted_from_the_start_of_its_test() {
    if require(PYTHON) {
        let jitter = json!({ "point": "start", "threads": "background", "one_in": 1, "by": "50ms" });
        let faults = json!({ "timeline": [{ "id": "j", "at": "0s", "who": "test", "kind": { "jitter": jitter } }] });
        let body = "done = []; _thread.start_new_thread(done.append, (1,)); time.sleep(0.005); fails = not done";
        let jitter = &shrink_and_change(&application(&faults, &["test"], body))["kind"]["jitter"];
        assert!(jitter["test"] == "TestNotes" && jitter["only"][0]["new_thread"] == true, "{jitter}");
    }
}

#[test]
fn the_outcome_lists_the_triggers_that_did_not_come() {
    if require(PYTHON) {
        let facts = ["test 'TestNote'", "reply DELETE /a", "api: call fsync", "test 'TestNotes': test: call connect"];
        let mut timeline = facts.map(kill_after);
        timeline.iter_mut().zip(["a", "b", "c", "d"]).for_each(|(fault, id)| fault["id"] = id.into());
        timeline[3]["kind"] = json!({ "pause": {} });
        let outcome = &expect(&notes(&json!({ "timeline": timeline })), 0, "run compose.yaml --json").json()["outcome"];
        let missing: Value = outcome["unreached"].as_array().unwrap().iter().map(|it| it["missing"].clone()).collect();
        assert_eq!(missing, json!([{ "test": "TestNote" }, { "request": "DELETE /a" }, { "anchor": facts[2] }]));
        assert_has(&outcome["report"].to_string(), &["did you mean", "the run did not reach"]);
    }
}

#[test]
fn a_wrong_trigger_is_explained() {
    for (fact, advice) in [("test TestNotes", "in single quotes"), ("api -> stor: reply PUT", "did you mean \"store\"")]
    {
        let said = expect(&notes(&json!({ "timeline": [kill_after(fact)] })), 2, "run compose.yaml");
        assert_has(&said.err, &["timeline[0].after.fact", advice]);
    }
}

#[test]
fn a_stored_broken_call_is_compared_with_the_code_as_it_is_now() {
    if require(PYTHON) {
        let lab = notes(&json!({}));
        lab.write("compose.yaml", &json!({ "services": lab.json("compose.yaml")["services"] }).to_string());
        let found =
            expect(&lab, 1, "test --faults calls --fail-fast --recheck-every 0 --no-shrink --jobs 1 --json").json();
        let replay =
            format!("replay {}", found["scenarios"][0]["calls"]["findings"][0]["reproducer"].as_str().unwrap());
        // A comparison with the stored status would hide the false success.
        shell(&lab, &format!("{CHANGES}; sed -i 's/or 200/or 201/; s/n 200,/n 201,/; s/== 200/== 201/' *.py"));
        assert_has(&expect(&lab, 1, &replay).out, &["false_success"]);
        shell(&lab, "sed -i 's/TestNotes/TestOther/' test.py");
        let said = lab.run(&format!("{replay} --bisect").split(' ').collect::<Vec<_>>());
        assert_has(&said.err, &["the test TestNotes no longer runs"]);
        assert_has(&expect(&lab, 0, "gate --corpus failures").out, &["1 stale"]);
        lab.write("test.py", "import a_missing_module");
        assert_has(&expect(&lab, 2, "gate --corpus failures").out, &["the stored call is not reached"]);
        assert_has(&expect(&lab, 2, &replay).err, &["fails without any fault"]);
    }
}
