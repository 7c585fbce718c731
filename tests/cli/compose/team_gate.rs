//! `seedstorm test` as a gate that a team keeps: accepted findings, renamed routes, severity, and one finding for a cause.

use super::calls::{POSTGRES, PYTHON, TEST, application, calls, findings, python};
use super::{assert_has, expect};
use crate::lab::Sandbox;
use crate::require::require;

const RACES: &str = "test --faults races --jobs 1 --recheck-every 0 --no-reports";

#[test]
fn an_accepted_pair_and_a_regression_file_survive_a_renamed_route() {
    if !require(PYTHON) {
        return;
    }
    let [store, api] = ["store", "api"].map(|name| python(name, "races.py serve", ""));
    let lab = application(&[&store, &api, &python("test", "races.py counts", "")]);
    let said = expect(&lab, 1, &format!("{RACES} --results all.json"));
    std::fs::create_dir(lab.path("kept")).unwrap();
    lab.write("kept/a.json", &lab.read(said.row("shrunk")));

    let pair = "lost_update PUT /counts/# with PUT /counts/#";
    let mut unfinished = lab.json("all.json");
    let calls = &mut unfinished["scenarios"][0]["calls"];
    calls["unconfirmed"] = std::mem::replace(&mut calls["findings"], serde_json::json!([]));
    lab.write("unfinished.json", &unfinished.to_string());
    assert_has(&expect(&lab, 6, "merge unfinished.json --accept-all").out, &["the next command may find more"]);
    assert!(lab.read(".seedstorm-accept").ends_with(&format!("\n{pair}\n")));
    lab.write("table", "lost_update GET /counts/#\n");
    assert_has(&expect(&lab, 0, "merge all.json --accept-file table").out, &["all future races", pair, "1 warning"]);
    expect(&lab, 0, "merge all.json --accept-file table --accept-all");
    assert!(lab.read("table").ends_with(&format!(".\n{pair}\n")) && !lab.read("table").contains("GET"));

    for file in ["races.py", "compose.yaml"] {
        lab.write(file, &lab.read(file).replace("counts", "tallies"));
    }
    let replacement = format!("replace the entry with \"{}\"", pair.replace("counts", "tallies"));
    assert_has(&expect(&lab, 1, &format!("{RACES} --no-shrink")).out, &[&replacement]);
    assert_has(&expect(&lab, 1, "test --corpus kept --corpus-only").err, &["it has used `PUT /tallies/#`"]);
}

fn with_postgres(resources: &str) -> Option<Sandbox> {
    let api = python(
        "api",
        "sql_gate.py api",
        ", depends_on: {db: {condition: service_healthy}}, x-seedstorm: {exempt: kill}",
    );
    let test = python("test", &format!("sql_gate.py test {resources}"), ", depends_on: [api]");
    let has_all = require("/usr/lib/postgresql") && require("/usr/lib/python3/dist-packages/psycopg2");
    has_all.then(|| application(&[POSTGRES, &api, &test]))
}

#[test]
#[ignore = "it boots PostgreSQL several times"]
fn one_ignored_commit_that_a_get_shows_is_one_finding_and_another_cause_is_another() {
    let Some(lab) = with_postgres("red green blue pink grey topics") else { return };
    let report = expect(&lab, 1, &format!("{TEST} --junit j.xml")).out;
    let titles =
        ["VIOLATED: false_success in PUT /red/# and 4 more routes", "VIOLATED: false_success in PUT /topics/#"];
    assert_has(&report, &titles);
    assert_has(&report, &["FAILS: 2 violations", "false_success in PUT /grey/#: error at COMMIT from api to db"]);
    assert_eq!((findings(&lab).len(), lab.read("j.xml").matches("<failure").count()), (6, 2), "{report}");
    let file = calls(&lab)["findings"][0]["reproducer"].as_str().unwrap().to_owned();
    assert_has(&expect(&lab, 1, &format!("replay {file}")).out, &["Replayed exactly"]);
}

#[test]
#[ignore = "it boots PostgreSQL several times"]
fn versions_and_logs_are_told_from_payouts_by_their_rows() {
    let Some(lab) = with_postgres("notes invoices members") else { return };
    let report = expect(&lab, 1, &TEST.replace("calls", "races")).out;
    let expected = ["lost_update PUT /invoices/#", "lost_update PUT /members/#", "minor_difference PUT /notes/#"];
    assert_eq!(findings(&lab), expected, "{report}");
    assert_has(&report, &["wrong data in payout_log", "wrong data in members", "add a unique index"]);
}
