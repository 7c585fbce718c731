//! A verdict says which write routes were judged, and a suite whose writes are all refused does not pass.

use serde_json::json;

use super::calls::{PYTHON, TEST, application, calls, findings, python};
use super::{assert_has, expect};
use crate::lab::Sandbox;
use crate::require::require;

const API: &str = "from web import call, serve
def put_cards(key): return call('store', f'GET /keys/{key}') and 401
def put_notes(key): return call('store', f'PUT /keys/{key}')
def get_notes(key): return call('store', f'GET /keys/{key}')
def put_files(key):
    import sqlite3
    db = sqlite3.connect('/tmp/data')
    db.executescript('PRAGMA journal_mode=WAL; CREATE TABLE IF NOT EXISTS t (x); INSERT INTO t VALUES (1)')
    return 200
serve(globals())
";

fn sending(requests: &[&str]) -> Sandbox {
    let api = python("api", "own.py", ", x-seedstorm: {exempt: kill}");
    let lab = application(&[&python("store", "store.py", ""), &api, &python("test", "drive.py", "")]);
    lab.write("own.py", API);
    lab.write("drive.py", &format!("from web import call\nfor line in {requests:?}: call('api', line)\n"));
    lab
}

#[test]
fn a_script_whose_writes_are_all_refused_is_vacuous() {
    if require(PYTHON) {
        let lab = sending(&["PUT /cards/7"]);
        assert_has(&expect(&lab, 5, TEST).out, &["has any effect: PUT /cards/# (401)", "--faults timing"]);
        let route = json!({"route": "PUT /cards/#", "statuses": ["401"], "has_effect": false,
                           "obstacle": "refused", "not_judged": "refused"});
        assert_eq!(calls(&lab)["write_routes"], json!([route]));
    }
}

#[test]
fn each_format_names_the_routes_that_were_not_judged() {
    if require(PYTHON) {
        let lab = sending(&["PUT /cards/7", "PUT /notes/7", "GET /notes/7", "PUT /files/7"]);
        let report = expect(&lab, 0, &format!("{TEST} --junit j.xml --report r.html")).out;
        assert_has(&report, &["judged 1 of 3 write routes", "api writes to an SQLite file"]);
        for text in [report, lab.read("j.xml"), lab.read("r.html")] {
            assert_has(&text, &["PUT /files/#", "they write to SQLite", "they never succeed"]);
        }
    }
}

#[test]
fn only_races_can_be_asked_for() {
    if require(PYTHON) {
        let [store, api] = ["store", "api"].map(|name| python(name, "races.py serve", ""));
        let lab = application(&[&store, &api, &python("test", "races.py counts", "")]);
        let report = expect(&lab, 1, "test --faults races --jobs 1 --no-reports --results results.json").out;
        assert_eq!(findings(&lab), ["lost_update PUT /counts/#"]);
        assert!(!calls(&lab).to_string().contains("outage"));
        assert_has(&report, &["re-run in another process: identical"]);
        let shrunk = calls(&lab)["findings"][0]["reproducer"].as_str().unwrap().replace("reproducer", "shrunk");
        assert_has(&expect(&lab, 1, &format!("run {shrunk}")).out, &["VIOLATED: lost_update"]);
    }
}
