//! Two requests at once, retries, slow calls and deployments.

use super::calls::{POSTGRES, PYTHON, TEST, application, calls, check_pair, findings, python};
use super::{assert_has, expect, expect_with, project};
use crate::lab::Sandbox;
use crate::require::require;

const NO_KILLS: &str = ", x-seedstorm: {exempt: kill}";

fn with_store(resource: &str) -> Sandbox {
    let [store, api] = ["store", "api"].map(|name| python(name, "races.py serve", NO_KILLS));
    application(&[&store, &api, &python("test", &format!("races.py {resource}"), "")])
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn without_rows_a_lost_update_shows_in_the_answers_and_can_be_kept_or_accepted() {
    if !require(PYTHON) {
        return;
    }
    let lab = with_store("counts");
    let report = expect(&lab, 1, &format!("{} --fail-fast --jobs 1", TEST.replace(" --no-shrink", ""))).out;
    let shown =
        ["A: PUT /counts/# | B: PUT /counts/#", "body.count of GET /counts/# together 200, 200 1 in turn 200, 200 2"];
    assert_has(&report, &shown);
    assert_has(&report, &["judged by the answers to the GETs", "1 pair of requests raced", "one atomic operation"]);
    std::fs::create_dir(lab.path("kept")).unwrap();
    std::fs::rename(lab.path(calls(&lab)["findings"][0]["reproducer"].as_str().unwrap()), lab.path("kept/a.json"))
        .unwrap();
    assert_has(&expect(&lab, 1, "replay kept/a.json").out, &["VIOLATED: lost_update", "Replayed exactly"]);
    expect(&lab, 1, "test --corpus kept --corpus-only");
    let web = lab.read("web.py");
    lab.write("web.py", &format!("{web}FIXED = True\n"));
    assert_has(&expect(&lab, 5, "test --corpus kept --corpus-only").out, &["no longer makes the call", "VACUOUS"]);
    lab.write("web.py", &web);
    lab.write(".seedstorm-accept", "request_race PUT /counts/#\n");
    assert_has(&expect(&lab, 0, TEST).out, &["1 accepted finding"]);
}

#[test]
fn races_alone_are_vacuous_if_no_request_reads_before_it_writes() {
    if require(PYTHON) {
        let report = expect(&with_store("contacts"), 5, "test --faults races --jobs 1").out;
        assert_has(&report, &["VACUOUS", "no pair"]);
    }
}

#[test]
fn a_post_that_creates_two_records_is_a_double_write() {
    if require(PYTHON) {
        let report = check_pair(&with_store("contacts"), &["double_write PUT /contacts/#"]);
        assert_has(&report, &["POST /records/#, which has succeeded twice, with different identifiers"]);
    }
}

#[test]
fn a_scenario_can_delay_one_call_or_the_link_between_two_services() {
    if !require(PYTHON) {
        return;
    }
    let timed = "import time, web\ntime.sleep(1)\nbegan = time.time()\nassert web.call('store', 'GET /keys/1') == 200\n\
                 print(f'took {time.time() - began:.0f}')";
    let files =
        [("web.py", include_str!("calls/web.py")), ("store.py", include_str!("calls/store.py")), ("t.py", timed)];
    for (kind, code, expected) in [
        ("request: {action: delay, call: GET /keys/*, caller: test}", 0, "took 3"),
        ("delay: {links: {cut: [{from: store, to: [test]}]}, by: 1s}", 0, "took 2"),
        ("delay: {links: {cut: [{from: [stor], to: [test]}]}, by: 1s}", 2, r#"did you mean "store""#),
    ] {
        let faults = format!("x-seedstorm: {{faults: {{timeline: [{{id: a, at: 0s, lasts: 3s, kind: {{{kind}}}}}]}}}}");
        let compose = format!("{faults}\nservices:\n{}{}", python("store", "store.py", ""), python("test", "t.py", ""));
        let said = expect(&project(&compose, &files), code, "run compose.yaml --logs");
        assert_has(&(said.out + &said.err), &[expected]);
    }
}

#[test]
#[ignore = "it boots PostgreSQL a dozen times"]
fn races_retries_slow_commits_and_deployments_show_in_postgres() {
    if !require("/usr/lib/postgresql") || !require("/usr/lib/python3/dist-packages/psycopg2") {
        return;
    }
    let after_db = ", restart: always, depends_on: {db: {condition: service_healthy}}";
    let service = |name, more| python(name, &format!("sql_races.py {name}"), &format!("{after_db}{more}"));
    let [api, worker, exporter] = [service("api", NO_KILLS), service("worker", NO_KILLS), service("exporter", "")];
    let test = python("test", "sql_races.py test stocks teams", ", depends_on: [api]");
    let lab = application(&[POSTGRES, &api, &test]);
    let report = expect(&lab, 1, TEST).out;
    let expected = ["lost_update PUT /stocks/#", "stuck_retry PUT /teams/#", "race_error PUT /teams/#"];
    assert_eq!(findings(&lab)[..3], expected, "{report}");
    assert_has(
        &report,
        &[r#"Stock; "all".left of row 1"#, "together 200, 200 49", "the number of rows in owners is 0"],
    );
    let all = calls(&lab)["findings"].take();
    for shard in 1..=2 {
        let command = format!("{} --shard {shard}/2", TEST.replace("results.json", &format!("{shard}.json")));
        assert!(lab.run(&Vec::from_iter(command.split(' '))).code <= 1);
    }
    let merged = expect(&lab, 1, "merge 1.json 2.json --json").json();
    assert_eq!(merged["scenarios"][0]["calls"]["findings"].as_array().unwrap().len(), all.as_array().unwrap().len());
    expect_with(&lab, &[("FIXED", "1")], 0, TEST);

    for (service, resource, cause) in
        [(worker, "posts", "db is slow to answer api"), (exporter, "exports", "gets SIGTERM")]
    {
        let test = python("test", &format!("sql_races.py test {resource}"), ", depends_on: [api]");
        let lab = application(&[POSTGRES, &api, &service, &test]);
        assert_has(&expect(&lab, 1, &format!("{TEST} --fail-fast")).out, &[cause]);
        expect_with(&lab, &[("FIXED", "1")], 0, TEST);
    }
}
