//! What the cluster view marks at the violation of each injected bug.

use std::sync::atomic::AtomicBool;

use seedstorm::process::NodeId;
use seedstorm::rng::Seed;
use seedstorm::runner::{RunOptions, prepare};
use seedstorm::scenario::Document;

use super::{PROFILES, Profile, heartbeat};

/// The last sentence of the story, and the marked cells, each as `node row: text caption`.
fn marks(profile: &Profile, bug: &str, seed: u64) -> (String, Vec<String>) {
    let (runner, mut document) = (profile.runner(), Document::parse(profile.scenario).unwrap());
    document.inject_bug(bug);
    let (scenario, plan) = prepare(runner, &document, Seed(seed)).unwrap();
    let violation = runner.run(&scenario, plan.clone(), RunOptions::default()).unwrap().outcome.violation.unwrap();
    let typed = runner.typed(&scenario).unwrap();
    let story = typed.explain(&scenario, &plan, &violation, &AtomicBool::new(false)).unwrap();
    let (mut view, told) = (typed.view(&scenario, &plan).unwrap(), story.as_told(&violation));
    while view.step(violation.at) {}
    let mut marks = Vec::new();
    for node in (0..scenario.nodes.layout(runner.groups()).unwrap().len()).map(NodeId) {
        let mut rows = Vec::new();
        view.add_rows(node, Some(&told), &mut rows);
        for row in &rows {
            let label = row.label.split(':').next().unwrap();
            let marked = row.cells.iter().filter(|cell| cell.is_marked);
            let texts = marked.map(|cell| format!("{node} {label}: {} {}", cell.text, cell.caption));
            marks.extend(texts.map(|text| text.split_whitespace().collect::<Vec<_>>().join(" ")));
        }
    }
    (story.sentences().last().unwrap().text.clone(), marks)
}

#[test]
fn a_wrong_suspicion_is_shown_although_the_node_takes_it_back_at_the_same_instant() {
    assert_eq!(marks(&heartbeat::PAUSES, "own-pause", 3).1, ["n4 suspects: n0 is up"]);
}

#[test]
fn an_unnoticed_crash_is_marked_although_the_node_is_up_again() {
    assert_eq!(marks(&heartbeat::OUTAGES, "outage-learned", 30).1, ["n2 still trusts: n0 is up"]);
}

#[test]
fn the_marks_agree_with_the_story() {
    let mut all = String::new();
    for protocol in ["heartbeat", "paxos", "multi_paxos", "raft", "two_phase", "three_phase"] {
        let profiles = PROFILES.iter().filter(|profile| profile.protocol == protocol);
        let mut seen = std::collections::BTreeSet::new();
        for (profile, &(bug, seed, property)) in profiles.flat_map(|it| it.seeds.iter().map(move |seed| (it, seed))) {
            if seen.insert(property) || protocol == "heartbeat" {
                let (conclusion, marks) = marks(profile, bug, seed);
                all += &format!("# {protocol}, {bug}, seed {seed}: {property}\n{conclusion}\n");
                all.extend(marks.iter().map(|mark| format!("  {mark}\n")));
            }
        }
    }
    insta::assert_snapshot!(all);
}
