//! Transactions on lists, in the form of Elle's histories.

use insta::assert_snapshot;
use serde_json::json;

use super::{SKEW, error_message, report_text};
use crate::lab::Sandbox;

/// The same history, but only one of the two transactions misses what the other appends.
fn serializable() -> String {
    SKEW.replace("[:r 6 [1]]", "[:r 6 [1 2]]")
}

#[test]
fn transactions_are_serializable_or_not() {
    let lab = Sandbox::new();
    lab.write("skew.edn", SKEW);
    lab.write("good.edn", &serializable());
    let skew = lab.run(&["history", "skew.edn"]);
    assert_eq!(skew.code, 1, "{}", skew.err);
    assert_snapshot!(report_text(&skew), @"
    not serializable
      history      5 transactions of 4 clients on 3 lists; 1 with unknown outcome; 1
                   failed
      ignored      1 event of processes other than clients
      model        list-append: 6 elements appended, 2 reads
      found        G2-item: anti-dependency cycle: write skew, in which each
                   transaction missed a write of another
                     T2 read 5 at version 1 before T3 wrote version 2 (rw)
                     T3 read 6 at version 1 before T2 wrote version 2 (rw)
                     T2: line 3, process 1: [[:r 5 [1]] [:append 6 2]]
                     T3: line 4, process 2: [[:r 6 [1]] [:append 5 2]]
    ");
    let good = lab.run(&["history", "good.edn"]);
    assert_eq!(good.code, 0, "{}", good.err);
    assert_snapshot!(report_text(&good), @"
    serializable
      history      5 transactions of 4 clients on 3 lists; 1 with unknown outcome; 1
                   failed
      ignored      1 event of processes other than clients
      model        list-append: 6 elements appended, 2 reads
    ");
    assert!(good.err.starts_with("note: 5 transactions checked in "), "{}", good.err);
}

#[test]
fn a_read_of_a_failed_append_is_an_anomaly_unless_failed_means_unknown() {
    let lab = Sandbox::new();
    let read = |kind: &str, seen: &str| format!("{{:type :{kind}, :f :txn, :value [[:r 7 {seen}]], :process 4}}\n");
    let read = read("invoke", "nil") + &read("ok", "[1]");
    lab.write("dirty.edn", &(serializable() + &read));
    let dirty = lab.run(&["history", "dirty.edn", "--json"]);
    let anomalies = |said: &crate::lab::ProgramOutput| {
        let names: Vec<String> =
            said.json()["anomalies"].as_array().unwrap().iter().map(|it| it["name"].to_string()).collect();
        names.join(" ")
    };
    assert_eq!((dirty.code, anomalies(&dirty).as_str()), (1, "\"G1a\""), "{}", dirty.err);
    let observed = lab.run(&["history", "dirty.edn", "--json", "--failed", "observed"]);
    assert_eq!((observed.code, anomalies(&observed).as_str()), (0, ""), "{}", observed.err);
}

#[test]
fn the_json_output_names_the_anomaly_and_its_cycle() {
    let lab = Sandbox::new();
    lab.write("skew.edn", SKEW);
    let said = lab.run(&["history", "skew.edn", "--json"]);
    let document = said.json();
    let part = |names: &[&str]| names.iter().map(|name| document[name].clone()).collect::<Vec<_>>();
    assert_eq!(
        part(&["valid", "exit_code", "model", "operations"]),
        [json!(false), json!(1), json!("list-append"), json!(5)]
    );
    assert_eq!(
        part(&["clients", "keys", "appends", "reads", "open"]),
        [json!(4), json!(3), json!(6), json!(2), json!(1)]
    );
    let anomaly = &document["anomalies"][0];
    assert_eq!(anomaly["name"], "G2-item");
    let edge = json!({ "from": "T2", "to": "T3", "dependency": "rw", "object": "5", "before": "1", "after": "2" });
    assert_eq!(anomaly["edges"][0], edge);
    let second = json!({ "name": "T2", "line": 3, "process": "1", "value": "[[:r 5 [1]] [:append 6 2]]" });
    assert_eq!(anomaly["transactions"][0], second);
}

#[test]
fn an_element_that_is_appended_twice_is_rejected() {
    assert_snapshot!(error_message(&SKEW.replace("[:append 5 3]", "[:append 5 2]"), &[]), @"x.txt:8: 2 was already appended to 5 in line 4; the elements of a list must be unique, so that each read identifies its writers");
    assert_snapshot!(error_message(&SKEW.replace("[:append 5 3]", "[:write 5 3]"), &[]), @"x.txt:8: txn [[:write 5 3]]: expected [[:append KEY ELEMENT] [:r KEY LIST] …]");
}

#[test]
fn a_commit_that_later_reads_lack_gets_a_note() {
    let lab = Sandbox::new();
    let lines = ["[:append 1 1]", "[:append 1 2]", "[:append 1 3]", "[:r 1 [1 3]]"]
        .map(|step| ["invoke", "ok"].map(|kind| format!("{{:process 0 :type :{kind} :f :txn :value [{step}]}}\n")));
    lab.write("lost.edn", &lines.as_flattened().concat());
    let said = lab.run(&["history", "lost.edn"]);
    let text = said.out.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(said.code == 0 && text.starts_with("serializable"), "{text}");
    assert!(text.contains("T2 appended 2 to key 1 and committed, but 2 is missing from all later reads"), "{text}");
}

#[test]
fn the_page_draws_the_cycle_of_an_anomaly() {
    let lab = Sandbox::new();
    lab.write("skew.edn", &SKEW.replace(" 6 ", r#" "<i>" "#));
    assert_eq!(lab.run(&["history", "skew.edn", "--explain", "why.html"]).code, 1);
    let page = lab.read("why.html");
    assert_eq!(["class=\"party\"", "class=\"arrow\"", "<i>"].map(|part| page.matches(part).count()), [2, 2, 0]);
    assert!(page.contains("T2 read key 5 before T3 appended 2 to it"), "{page}");
}
