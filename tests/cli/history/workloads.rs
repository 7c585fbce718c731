//! Maelstrom's workloads, and the histories of the built-in protocols.

use std::path::Path;

use super::kinds::sequence;
use super::unsaid::gives;
use crate::lab::Sandbox;

#[test]
fn only_the_final_reads_of_a_counter_must_be_right() {
    let history = |last: &str| {
        sequence(&[(0, "add", "3", "3"), (1, "add", "-5", ":info"), (2, "read", "nil", "99"), (2, "read", "nil", last)])
    };
    for (last, code) in [("3", 0), ("-2", 0), ("0", 1)] {
        gives(&history(last), &["--model", "pn-counter"], code, &[]);
        gives(&history(&format!("{last}, :final? true")), &[], code, &["pn-counter"]);
    }
    gives(&history("3"), &[], 1, &["with --model pn-counter, it holds"]);
}

#[test]
fn a_broadcast_may_be_late() {
    let history = |last| sequence(&[(0, "broadcast", "7", "7"), (1, "read", "nil", "[]"), (1, "read", "nil", last)]);
    gives(&history("[7]"), &[], 0, &[]);
    gives(&history("[]"), &[], 1, &["lost", "7 was added, and the last read"]);
}

#[test]
fn a_lost_element_that_was_never_confirmed_is_shown_with_the_read_that_had_it() {
    let history = sequence(&[(0, "broadcast", "7", ":info"), (1, "read", "nil", "[7]"), (1, "read", "nil", "[]")]);
    gives(&history, &[], 1, &["7 was returned by a read, and the last read", "[7]"]);
}

#[test]
fn a_log_loses_and_skips_nothing() {
    let sends = [
        (0, "send", "[[:send \"k\" 1]]", "[[:send \"k\" [0 1]]]"),
        (1, "send", "[[:send \"k\" 2]]", "[[:send \"k\" [5 2]]]"),
        (0, "send", "[[:send \"k\" 3]]", "[[:send \"k\" [9 3]]]"),
        (1, "send", "[[:send \"k\" 4]]", ":fail"),
    ];
    let judged = |steps: &[(u32, &str)], code, name: &str| {
        let polls: Vec<String> = steps.iter().map(|(_, pairs)| format!("[[:poll {{\"k\" [{pairs}]}}]]")).collect();
        let steps = steps.iter().zip(&polls).map(|(&(process, pairs), poll)| match pairs {
            "assign" => (process, "assign", "[\"k\"]", "[\"k\"]"),
            "drop" => (process, "assign", "[]", "[]"),
            _ => (process, "poll", "[[:poll]]", poll.as_str()),
        });
        gives(&sequence(&sends.into_iter().chain(steps).collect::<Vec<_>>()), &[], code, &[&format!(" {name}")]);
    };
    let all = "[0 1] [5 2] [9 3]";
    judged(&[(2, "[0 1]"), (2, ""), (2, "[5 2]")], 0, "kafka");
    judged(&[(2, all), (2, "drop"), (2, "assign"), (2, "[5 2]")], 0, "kafka");
    judged(&[(2, "assign"), (2, "[0 1] [5 2]")], 1, "unseen:");
    judged(&[(2, "[5 2] [9 3]")], 1, "lost-write:");
    let poll = (2, "poll", "[[:poll]]", "[[:poll {\"9\" [[1 2]]}]]");
    gives(&sequence(&[(0, "send", "[[:send 9 1]]", "[[:send 9 [0 1]]]"), poll]), &[], 1, &["lost-write", "one key"]);
    judged(&[(3, all), (2, "[0 1] [9 3]")], 1, "int-poll-skip:");
    judged(&[(3, all), (2, "[0 1]"), (2, "[9 3]")], 1, "poll-skip:");
    judged(&[(2, all), (2, "[9 3]")], 1, "nonmonotonic-poll:");
    judged(&[(2, "[0 2]")], 1, "inconsistent-offsets:");
    judged(&[(2, all), (2, "[10 3]")], 1, "duplicate:");
    judged(&[(2, all), (2, "[10 4]")], 1, "G1a:");
}

#[test]
fn the_history_of_every_protocol_is_judged_and_a_wrong_answer_in_it_is_found() {
    let lab = Sandbox::new();
    let nodes_as_clients = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios/coordination/no-nonces.json");
    lab.run(&["run", nodes_as_clients.to_str().unwrap(), "--seed", "1", "--history", "run.jsonl"]);
    gives(&lab.read("run.jsonl"), &[], 0, &["revisions"]);
    // Each with a text in answers, and what makes the last of them wrong.
    let protocols = [
        ("paxos", ":ok, :f :propose, :value \"", "x"),
        ("multi_paxos", ":ok, :f :get, :key \"k0\", :value \"", "x"),
        ("raft", ":ok, :f :get, :key \"k0\", :value \"", "x"),
        ("primary_backup", ":ok, :f :get, :key \"k1\", :value \"", "x"),
        ("coordination", ":revision ", "-"),
        ("ring", ":ok, :f :read, :key \"k6\", :value ", "99"),
        ("two_phase", ":ok, :f :read, :key \"a2\", :value ", "7"),
        ("three_phase", ":ok, :f :read, :key \"a2\", :value ", "7"),
        ("checkpoint", "", ""),
        ("service", "", ""),
        ("heartbeat", "", ""),
        ("rumor", "", ""),
    ];
    for (protocol, answer, wrong) in protocols {
        let scenario = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("scenarios/{protocol}/default.json"));
        lab.run(&["run", scenario.to_str().unwrap(), "--seed", "1", "--history", "run.edn", "--force"]);
        let history = lab.read("run.edn");
        gives(&history, &[], if answer.is_empty() { 5 } else { 0 }, &[]);
        if let Some(at) = history.rfind(answer).filter(|_| !answer.is_empty()) {
            // The right answer comes first, so the wrong one is not taken for a first value.
            let (start, end) = (history[..at].rfind('\n').unwrap() + 1, at + history[at..].find('\n').unwrap() + 1);
            let line =
                history[start..end].replace(":value -", ":value ").replacen(answer, &format!("{answer}{wrong}"), 1);
            let fields = &line[line.find(", :f ").unwrap()..line.find(", :value").unwrap()];
            let (_, rest) = line.split_once(", ").unwrap();
            let again = format!("{{:process 999, :type :invoke{fields}}}\n{{:process 999, {rest}");
            gives(&(history + &again), &["--order", "lines", "--no-explanation"], 1, &[]);
        } else {
            assert!(answer.is_empty(), "{protocol} has no such answer");
        }
    }
}
