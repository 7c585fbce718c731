//! `replay`: verification by digest, edited reproducers, reproducers of other versions, and the state of nodes.

use std::path::Path;

use serde_json::{Value, json};

use crate::installed::require_programs_of;
use crate::lab::{ProgramOutput, Sandbox};

/// A directory with a reproducer `x.json`.
fn sandbox_with_reproducer() -> Sandbox {
    let lab = Sandbox::new();
    let reproducer = lab.find_failing_seed("no-log-check").reproducer;
    std::fs::rename(lab.path(&reproducer), lab.path("x.json")).unwrap();
    lab
}

/// Replays the reproducer after this change.
fn replay_edited(lab: &Sandbox, change: impl FnOnce(&mut Value)) -> ProgramOutput {
    let mut file = lab.json("x.json");
    change(&mut file);
    lab.write("edited.json", &file.to_string());
    let said = lab.run(&["replay", "edited.json"]);
    assert!(!said.err.contains("panicked"), "{}", said.err);
    said
}

#[test]
fn a_run_of_every_scenario_can_be_saved_and_replayed() {
    let paths = |folder: &Path| std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let folders = paths(&Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios"));
    let folders = folders.filter(|folder| folder.is_dir() && !folder.ends_with("sweeps"));
    // A million nodes take too long. `tests/protocols/failure_detectors.rs` runs them.
    let files = folders.flat_map(|folder| paths(&folder)).filter(|file| !file.ends_with("million.json"));
    // These take many seconds for each run. `servers.rs` repeats their runs in another process.
    let slow = ["cassandra", "hbase", "kafka", "mongodb", "zookeeper"];
    let files =
        files.filter(|file| !slow.iter().any(|name| file.file_name().unwrap().to_string_lossy().contains(name)));
    let mut files: Vec<_> =
        files.filter(|file| file.extension().is_some_and(|extension| extension == "json")).collect();
    files.sort();
    for file in crate::scale::sample(files).filter(|file| require_programs_of(file)) {
        let lab = Sandbox::new();
        let scenario = file.display().to_string();
        let ran = lab.run(&["run", &scenario, "--seed", "3", "--keep", "--out", "kept.json"]);
        assert_ne!(ran.code, 2, "{scenario}: {}", ran.err);
        let replay = lab.run(&["replay", "kept.json"]);
        // `run` takes `expect` into account, `replay` does not.
        let code = match ran.code {
            0 if ran.out.contains("VIOLATED AS EXPECTED") => match lab.json("kept.json")["verdict"]["kind"].as_str() {
                Some("liveness") => 3,
                _ => 1,
            },
            5 => 0,
            code => code,
        };
        assert_eq!((replay.code, replay.row("digest")), (code, ran.row("digest")), "{scenario}: {}", replay.err);
        assert!(replay.out.contains("Replayed exactly"), "{scenario}: {}", replay.out);
    }
}

#[test]
fn an_edited_reproducer_is_reported_with_its_differences() {
    let lab = sandbox_with_reproducer();
    let said = replay_edited(&lab, |file| file["plan"]["timeline"] = json!([]));
    assert_eq!(said.code, 4);
    assert!(said.out.contains("NOT THE SAME RUN: the file was edited, or"), "{}", said.out);
    for words in ["the file says: leader_completeness violated at", "the file has digest", "the file counts"] {
        assert!(said.out.contains(words), "{words}:\n{}", said.out);
    }
    let bisect = lab.run(&["replay", "edited.json", "--bisect"]);
    assert_eq!(bisect.code, 0, "the recorded property is no longer violated");
    assert_eq!(lab.run(&["replay", "x.json", "--bisect"]).code, 1);
    let mut other = lab.json("x.json");
    other["verdict"]["property"] = "exactly_once".into();
    lab.write("other.json", &other.to_string());
    assert_eq!(lab.run(&["replay", "other.json", "--bisect"]).code, 125, "another property is violated");
    let document = lab.run(&["replay", "edited.json", "--json"]).json();
    assert_eq!((&document["exit_code"], &document["comparison"]["exact"]), (&4.into(), &false.into()));
}

#[test]
fn evidence_in_the_words_of_an_older_version_is_the_same_failure() {
    let lab = sandbox_with_reproducer();
    let said = replay_edited(&lab, |file| file["verdict"]["evidence"]["kind"] = "an entry is unknown to all".into());
    assert_eq!(said.code, 1, "{}", said.out);
    assert!(said.out.contains("Replayed exactly"), "{}", said.out);
    let said = lab.run(&["shrink", "edited.json", "--budget", "3000"]);
    assert_eq!(said.code, 0, "{}{}", said.out, said.err);
}

#[test]
fn unknown_parts_of_another_version_are_ignored() {
    let lab = sandbox_with_reproducer();
    let said = replay_edited(&lab, |file| {
        file["version"] = "9.9.9".into();
        file["mood"] = "sunny".into();
    });
    assert_eq!(said.code, 1, "the run is the same");
    assert!(
        said.err.contains("written by seedstorm \"9.9.9\"") && said.err.contains("mood is unknown"),
        "{}",
        said.err
    );
    let said = replay_edited(&lab, |file| {
        file["version"] = "9.9.9".into();
        file["scenario"]["params"]["new_setting"] = 5.into();
        file["scenario"]["workload"]["new_setting"] = 5.into();
        let mut entry = file["plan"]["timeline"][0].clone();
        (entry["id"], entry["kind"]) = ("meteor-1".into(), json!({ "meteor": {} }));
        file["plan"]["timeline"].as_array_mut().unwrap().push(entry);
    });
    assert_eq!(said.code, 1, "the run is the same: {}", said.err);
    for path in ["scenario.params.new_setting", "scenario.workload.new_setting", "].kind"] {
        assert!(said.err.contains(&format!("{path} is unknown and ignored")), "{}", said.err);
    }
    let said = replay_edited(&lab, |file| {
        file["version"] = "9.9.9".into();
        let message = json!({ "from": 0, "to": 1, "kind": "gossip", "nth": 1, "fate": "drop" });
        file["plan"]["messages"] = json!([message]);
        file["scenario"]["expect"] = json!({ "violates": "harmony" });
        let entry = &mut file["plan"]["timeline"][0];
        (entry["at"], entry["after"]) = (Value::Null, json!({ "fact": "enlightened" }));
    });
    assert_eq!(said.code, 4, "a fault is missing: {}", said.err);
    for path in ["plan.messages[0].kind", "plan.timeline[0].after.fact", "scenario.expect.violates"] {
        assert!(said.err.contains(&format!("{path} is unknown and ignored")), "{}", said.err);
    }
    let said = replay_edited(&lab, |file| {
        file["version"] = "9.9.9".into();
        file["digest"] = "0123456789abcdef0123456789abcdef".into();
    });
    assert_eq!(said.code, 4);
    assert!(said.out.contains("NOT THE SAME RUN: the file was written by seedstorm \"9.9.9\""), "{}", said.out);
    assert!(said.out.contains("digest 0123456789abcdef0123456789abcdef; now it is"), "{}", said.out);
}

#[test]
fn a_reproducer_without_a_digest_cannot_be_verified() {
    let lab = sandbox_with_reproducer();
    let said = replay_edited(&lab, |file| {
        let fields = file.as_object_mut().unwrap();
        ["digest", "events", "verdict"].iter().for_each(|name| drop(fields.remove(*name)));
    });
    assert_eq!(said.code, 1);
    assert!(said.out.contains("The file has no digest"), "{}", said.out);
}

#[test]
fn invalid_edits_are_rejected_with_their_place() {
    let lab = sandbox_with_reproducer();
    let refused = |change: &dyn Fn(&mut Value), words: &[&str]| {
        let said = replay_edited(&lab, |file| change(file));
        assert_eq!((said.code, said.out.as_str()), (2, ""), "{}", said.err);
        for word in words.iter().chain(&["error: edited.json"]) {
            assert!(said.err.contains(word), "{word:?} is not in {}", said.err);
        }
    };
    refused(&|file| file["plan"]["timeline"][0]["who"] = 99.into(), &["plan.timeline[0].who"]);
    refused(&|file| file["plan"]["clients"][0] = 99.into(), &["plan.clients[0]"]);
    refused(
        &|file| file["scenario"]["bug"] = "vote-amnesie".into(),
        &["scenario.bug", "did you mean \"vote-amnesia\"?"],
    );
    refused(&|file| file["scenario"]["protocol"] = "rafft".into(), &["scenario.protocol", "did you mean \"raft\"?"]);
    refused(&|file| file["scenario"]["nodes"] = 0.into(), &["scenario.nodes"]);
    refused(
        &|file| file["scenario"]["params"]["heartbeat"] = json!({ "one_of": ["20ms", "30ms"] }),
        &["scenario.params.heartbeat: a reproducer needs one fixed value"],
    );
    refused(&|file| file["plan"] = json!({}), &["plan", "\"seeds\" is missing"]);
    refused(&|file| file["scenario"]["params"]["heartbeat"] = "2h".into(), &["scenario.params.heartbeat"]);
}

#[test]
fn the_state_of_a_node_at_an_instant_is_shown() {
    let lab = sandbox_with_reproducer();
    let said = lab.run(&["replay", "x.json", "--until", "400ms", "--node", "1", "--node", "n2"]);
    assert_eq!(said.code, 0, "{}", said.err);
    assert!(said.out.contains("n1 at 400ms") && said.out.contains("n2 at 400ms"), "{}", said.out);
    for label in ["condition", "clock", "timers", "memory", "disk"] {
        assert!(!said.row(label).is_empty());
    }
    assert!(said.out.contains("STOPPED at 400ms: no violation so far"));
    assert!(!said.out.contains("Replayed exactly"), "an incomplete run cannot be verified");
    let document = lab.run(&["replay", "x.json", "--until", "400ms", "--node", "1", "--json"]).json();
    assert_eq!((&document["nodes"][0]["node"], &document["verdict"]), (&1.into(), &"cut_short".into()));
}

#[test]
fn a_run_that_ends_before_until_is_shown_at_its_end() {
    let lab = sandbox_with_reproducer();
    let said = lab.run(&["replay", "x.json", "--until", "1h", "--node", "0"]);
    assert_eq!(said.code, 1);
    assert!(said.err.contains("note: the run ends at") && said.err.contains("before 1h"), "{}", said.err);
    assert!(said.out.contains("Replayed exactly"));
}

#[test]
fn invalid_times_and_nodes_are_rejected() {
    let lab = sandbox_with_reproducer();
    let refused = |args: &[&str], words: &str| {
        let said = lab.run(&[&["replay", "x.json"], args].concat());
        assert_eq!((said.code, said.out.as_str()), (2, ""));
        assert!(said.err.starts_with("error: ") && said.err.contains(words), "{}", said.err);
    };
    refused(&["--until", "5"], "it has no unit; write it as \"150ms\"");
    refused(&["--until", "99999h"], "past the end of virtual time");
    refused(&["--node", "leader"], "\"leader\" is not a node: expected its number");
    refused(&["--node", "99"], "there is no node n99; nodes are n0 to n");
}

#[test]
fn a_replay_can_write_a_trace() {
    let lab = sandbox_with_reproducer();
    let said = lab.run(&["replay", "x.json", "--trace", "trace.jsonl"]);
    assert_eq!(said.code, 1);
    let trace = lab.read("trace.jsonl");
    for line in trace.lines() {
        serde_json::from_str::<Value>(line).unwrap();
    }
    let story = lab.run(&["replay", "x.json", "--json"]).json();
    let told = &story["story"][0];
    let line = trace.lines().nth(told["line"].as_u64().unwrap() as usize - 1).unwrap();
    assert_eq!(serde_json::from_str::<Value>(line).unwrap()["at"], told["at"], "the excerpt has line numbers");
    let file = lab.read("x.json");
    assert_eq!(lab.run(&["replay", "x.json", "--trace", "x.json"]).code, 2);
    assert_eq!(lab.read("x.json"), file, "the reproducer itself is not overwritten");
    assert_eq!(lab.run(&["replay", "x.json", "--trace", "trace.jsonl", "--force"]).code, 1);
    assert_eq!(lab.read("trace.jsonl"), trace);
}
