//! Where reports show the explanation of a violation.

use crate::lab::Sandbox;

const RUN: [&str; 6] = ["run", "raft", "--seed", "95", "--bug", "length-only-check"];
const FIRST_SENTENCE: &str = "At 0.840s, n0, the leader of term 5, committed entry 1.";

/// Asserts that a text has these parts, in this order.
#[track_caller]
fn assert_in_order(text: &str, parts: &[&str]) {
    let places: Vec<usize> =
        parts.iter().map(|part| text.find(part).unwrap_or_else(|| panic!("no {part}: {text}"))).collect();
    assert!(places.is_sorted(), "{parts:?} are at {places:?}: {text}");
}

fn events(out: &str) -> Vec<&str> {
    out.lines().skip_while(|line| !line.starts_with("Events leading")).take_while(|line| !line.is_empty()).collect()
}

#[test]
fn a_run_and_its_replay_show_one_screen_of_events_and_end_with_the_explanation() {
    let lab = Sandbox::new();
    let run = lab.run(&RUN);
    for said in [&run, &lab.run(&["replay", run.row("reproducer")])] {
        assert_in_order(&said.out, &["Events leading", "property says", "\nVIOLATED", FIRST_SENTENCE, "The logs"]);
        assert!(said.out.split_once("\nVIOLATED").unwrap().1.lines().count() <= 24, "{}", said.out);
        let events = events(&said.out);
        assert!(events.len() <= 24 && events[2].contains("reports Committed"), "{events:#?}");
    }
    let verbose = lab.run(&[&RUN[..], &["--verbose"]].concat()).out;
    assert!(verbose.contains(FIRST_SENTENCE) && events(&verbose).len() > 39, "{verbose}");
}

#[test]
fn the_html_report_and_the_json_document_have_the_explanation() {
    let lab = Sandbox::new();
    let document = lab.run(&[&RUN[..], &["--json", "--report", "run.html"]].concat()).json();
    assert_eq!(document["explanation"]["sentences"][0]["text"], FIRST_SENTENCE);
    assert_eq!(document["story"].as_array().unwrap().len(), 39);
    assert_in_order(&lab.read("run.html"), &["<h1", FIRST_SENTENCE, "\"role\">leader", "<dl id=\"evidence\">"]);
}

#[test]
fn a_finding_of_a_gate_has_the_explanation_also_after_a_merge() {
    let lab = Sandbox::new();
    let gate = "gate raft --bug length-only-check --from 95 --seeds 1 --no-shrink --results part.json";
    let gate = lab.run(&gate.split(' ').collect::<Vec<_>>());
    for said in [&gate, &lab.run(&["merge", "part.json"])] {
        assert_in_order(&said.out, &["VIOLATED: leader_completeness", FIRST_SENTENCE, "The logs", "replay it:"]);
    }
    assert!(lab.read(gate.row("report")).contains(FIRST_SENTENCE));
}
