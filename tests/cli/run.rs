//! The report of a run without violations.

use std::collections::BTreeSet;
use std::io::Read;
use std::process::Stdio;

use insta::assert_snapshot;

use crate::lab::{CALM, ProgramOutput, Sandbox, swarm, without_numbers};

#[test]
fn a_calm_run_is_reported_in_full() {
    let lab = Sandbox::calm();
    let said = lab.run(&["run", "calm.json", "--verbose"]);
    assert_eq!(said.code, 0);
    let (drew, happened) = said.out.split_once("Results").unwrap();
    assert_snapshot!("calm_drew", drew);
    let (happened, digest) = happened.split_once("digest").unwrap();
    assert_snapshot!("calm_happened", without_numbers(happened));
    assert_snapshot!("calm_verdict", &digest[digest.find('\n').unwrap()..]);
    assert_eq!(lab.files(), ["calm.json"], "a passing run writes no files");
}

#[test]
fn the_speed_is_not_part_of_the_report() {
    let lab = Sandbox::calm();
    let [first, second] = [0, 1].map(|_| lab.run(&["run", "calm.json"]));
    assert_eq!(first.out, second.out);
    assert!(first.err.starts_with("note: ") && first.err.contains("a second"), "{}", first.err);
}

#[test]
fn lines_fit_in_80_columns() {
    let lab = Sandbox::new();
    let said = lab.find_failing_seed("no-log-check").said;
    let calm = lab.run(&["run", &swarm().display().to_string(), "--seed", "3"]);
    for line in said.out.lines().chain(calm.out.lines()) {
        // Only paths, commands and digests are never wrapped, because the user copies them.
        let copied = ["reproducer", "replay it:", "digest"].iter().any(|label| line.trim_start().starts_with(label));
        assert!(copied || line.contains("swarm.json") || line.chars().count() <= 80, "{line}");
    }
}

#[test]
fn settings_drawn_from_the_seed_are_marked() {
    let lab = Sandbox::new();
    let said = lab.run(&["run", &swarm().display().to_string(), "--seed", "1", "--verbose"]);
    assert!(["nodes* ", "heartbeat* ", "loss* "].iter().all(|name| said.unwrapped().contains(name)), "{}", said.out);
    assert!(said.out.contains("* chosen at random by the seed"));
    let calm = Sandbox::calm().run(&["run", "calm.json", "--verbose"]);
    assert!(!calm.out.contains('*'), "{}", calm.out);
}

#[test]
fn limits_and_overrides_of_a_run_are_reported() {
    let lab = Sandbox::new();
    let faults = r#""faults": {
      "budget": { "availability": 1 }, "seeds": { "network": "42" }, "noise": { "calm": { "from": "1s", "delay": "3ms" } },
      "draws": [{ "node": 0, "life": 1, "nth": 0, "value": "160ms" }, { "node": 0, "life": 99, "nth": 5, "value": 3 }],
      "omit": [{ "client": 0, "n": 1 }, { "client": 0, "n": 5000 }],
      "timeline": [
        { "id": "a", "at": "1s", "lasts": "1ms", "kind": { "loss": { "links": {}, "odds": "10%" } } },
        { "id": "b", "at": "1s", "lasts": "1ms", "kind": { "loss": { "links": {}, "odds": "90%" } } },
        { "id": "c", "at": "1s", "lasts": "1ms", "kind": { "delay": { "links": {}, "by": "77ms" } } },
        { "id": "d", "at": "1s", "lasts": "1ms", "kind": { "disk_full": { "down": "33ms" } } } ] },
      "outside": "as-is", "settle_delay": "9ms", "run_for""#;
    lab.write("x.json", &CALM.replace("\"run_for\"", faults));
    let said = lab.run(&["run", "x.json", "--verbose"]);
    assert_eq!(said.code, 0, "{}", said.err);
    let out = said.out.split_whitespace().collect::<Vec<_>>().join(" ");
    for words in [
        "budgets at most 1 down",
        "seeds network 42",
        "noise calm from 1s on",
        "probability 10.0% to 90.0%",
        "by 77ms",
        "down 33ms",
        "links from other nodes to the nodes that must recover stay",
        "note 1 fixed random choice in the plan matched nothing",
        "note 1 omitted operation in the plan matched nothing",
        "take at most 9ms",
    ] {
        assert!(out.contains(words), "{words}:\n{}", said.out);
    }
}

#[test]
fn the_digest_depends_on_the_seed_and_not_on_the_environment() {
    let lab = Sandbox::calm();
    let digest = |said: &ProgramOutput| said.row("digest").to_owned();
    let plain = digest(&lab.run(&["run", "calm.json", "--seed", "7"]));
    let other = Sandbox::new();
    let path = lab.path("calm.json").display().to_string();
    for (name, value) in
        [("LANG", "de_DE.UTF-8"), ("LC_ALL", "tr_TR.UTF-8"), ("TZ", "Asia/Kathmandu"), ("RUST_LOG", "trace")]
    {
        let mut command = other.command(&["run", &path, "--seed", "0x7"]);
        let said = ProgramOutput::of(&command.env(name, value).output().unwrap());
        assert_eq!(digest(&said), plain, "{name}={value}");
    }
    let seeds: BTreeSet<String> =
        (0..5).map(|seed| digest(&lab.run(&["run", "calm.json", "--seed", &seed.to_string()]))).collect();
    assert_eq!(seeds.len(), 5);
    assert_eq!(digest(&lab.run(&["run", "calm.json"])), digest(&lab.run(&["run", "calm.json", "--seed", "0"])));
}

#[test]
fn json_output_is_one_document() {
    let lab = Sandbox::calm();
    let said = lab.run(&["run", "calm.json", "--seed", "3", "--json"]);
    let document = said.json();
    assert_eq!(said.code, 0);
    assert_eq!(document["verdict"], "holds");
    assert_eq!(document["exit_code"], 0);
    assert_eq!(document["seed"], "3");
    assert_eq!(document["params"]["heartbeat"], "50ms");
    assert_eq!(document["outcome"]["digest"], lab.run(&["run", "calm.json", "--seed", "3"]).row("digest"));
}

/// With n = 5 nodes, the distinguished proposer sends a request to the four others, and each answers: 2(n − 1) messages
/// per operation, if none is lost and no other node proposes. Batches need fewer. Heartbeats are counted separately.
#[test]
fn messages_are_counted_by_kind_and_per_operation() {
    let lab = Sandbox::new();
    let scenario = CALM.replace("\"raft\"", "\"multi_paxos\"").replace("\"nodes\": 3", "\"nodes\": 5");
    lab.write("x.json", &scenario.replace("\"settle\": \"1s\"", "\"settle\": \"0s\""));
    let document = lab.run(&["run", "x.json", "--json"]).json();
    let (traffic, counters) = (&document["outcome"]["traffic"], &document["outcome"]["counters"]);
    let operations = traffic["operations"].as_u64().unwrap();
    let kinds = traffic["kinds"].as_array().unwrap();
    let of = |name: &str, figure: &str| {
        kinds.iter().find(|kind| kind["kind"] == name).map_or(0, |kind| kind[figure].as_u64().unwrap())
    };
    let phase_2 = of("accept", "sent") + of("accepted", "sent");
    assert!(operations == 20 && phase_2 > 4 * operations && phase_2 <= 8 * operations, "{traffic}");
    assert_eq!(of("accept", "per_hundred_operations"), of("accept", "sent") * 100 / operations);
    let all: u64 = kinds.iter().map(|kind| kind["sent"].as_u64().unwrap()).sum();
    assert!(all < counters["sent"].as_u64().unwrap(), "messages of clients are not counted here");
    let text = lab.run(&["run", "x.json", "--verbose"]).out;
    assert!(text.contains("heartbeat") && text.contains("all, for 20 operations"), "{text}");
}

#[test]
fn a_trace_has_one_json_object_per_line_and_does_not_change_the_run() {
    let lab = Sandbox::calm();
    let said = lab.run(&["run", "calm.json", "--trace", "trace.jsonl"]);
    assert_eq!(said.row("digest"), lab.run(&["run", "calm.json"]).row("digest"));
    let trace = lab.read("trace.jsonl");
    assert!(trace.ends_with('\n') && trace.lines().count() > 100);
    for line in trace.lines() {
        let record: serde_json::Value = serde_json::from_str(line).unwrap();
        assert!(record["at"].is_string() && record["what"].is_string(), "{line}");
    }
    assert_eq!(lab.files(), ["calm.json", "trace.jsonl"]);
}

#[test]
fn a_trace_can_be_written_to_standard_output() {
    let lab = Sandbox::calm();
    let said = lab.run(&["run", "calm.json", "--trace", "-"]);
    assert_eq!(said.code, 0);
    assert!(said.out.lines().all(|line| line.starts_with('{') && line.ends_with('}')));
    assert!(said.err.contains("HOLDS"));
}

#[test]
fn colours_are_only_for_terminals() {
    let lab = Sandbox::calm();
    assert!(!lab.run(&["run", "calm.json"]).out.contains('\u{1b}'));
    let colours = |set: &[(&str, &str)]| {
        let mut command = lab.command(&["run", "calm.json"]);
        command.envs(set.iter().copied());
        ProgramOutput::of(&command.output().unwrap()).out.contains('\u{1b}')
    };
    assert!(colours(&[("CLICOLOR_FORCE", "1")]));
    assert!(!colours(&[("CLICOLOR_FORCE", "1"), ("NO_COLOR", "1")]));
}

#[test]
fn a_closed_pipe_is_not_an_error() {
    let lab = Sandbox::calm();
    for args in [&["list", "faults"][..], &["schema"], &["run", "calm.json"], &["run", "calm.json", "--trace", "-"]] {
        let mut child = lab.command(args).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        drop(child.stdout.take());
        let mut err = String::new();
        child.stderr.take().unwrap().read_to_string(&mut err).unwrap();
        assert_eq!(child.wait().unwrap().code(), Some(0), "{args:?}: {err}");
        assert!(!err.contains("panicked"), "{err}");
    }
}

#[test]
fn a_passing_run_can_be_saved_and_replayed() {
    let lab = Sandbox::calm();
    let said = lab.run(&["run", "calm.json", "--keep"]);
    assert_eq!((said.code, lab.files_in("failures")), (0, vec!["raft-run-0.reproducer.json".to_owned()]));
    let replay = lab.run(&["replay", "failures/raft-run-0.reproducer.json"]);
    assert_eq!((replay.code, replay.row("digest")), (0, said.row("digest")));
    assert!(replay.out.contains("Replayed exactly"));
}

#[test]
fn a_run_that_exceeds_its_event_budget_is_unknown() {
    let lab = Sandbox::new();
    lab.write("x.json", &CALM.replace("\"run_for\"", "\"budget\": { \"events\": 50 }, \"run_for\""));
    let said = lab.run(&["run", "x.json"]);
    assert_eq!(said.code, 6);
    assert!(said.out.contains("UNKNOWN: stopped at"), "{}", said.out);
    assert_eq!(lab.run(&["run", "x.json", "--bisect"]).code, 125);
}

#[test]
fn a_missing_expected_violation_is_vacuous() {
    let lab = Sandbox::new();
    lab.write("x.json", &CALM.replace("\"run_for\"", "\"expect\": { \"violates\": \"election_safety\" }, \"run_for\""));
    let said = lab.run(&["run", "x.json"]);
    assert_eq!(said.code, 5);
    assert!(said.out.contains("NOT REPRODUCED: election_safety"), "{}", said.out);
    assert_eq!(lab.files(), ["x.json"]);
}

#[test]
fn an_empty_run_is_reported_as_vacuous() {
    let lab = Sandbox::new();
    let retire = |n: u32| format!(r#"{{ "id": "r{n}", "at": "1ms", "kind": {{ "retire": {{}} }}, "who": {n} }}"#);
    let faults = format!(r#""faults": {{ "timeline": [{}, {}] }}, "run_for""#, retire(0), retire(1));
    lab.write("x.json", &CALM.replace("\"run_for\"", &faults));
    let said = lab.run(&["run", "x.json"]);
    assert_eq!(said.code, 0);
    for words in ["the run was empty", "liveness was not checked", "never evaluated", "HOLDS VACUOUSLY"] {
        assert!(said.out.contains(words), "{words}:\n{}", said.out);
    }
}

#[test]
#[cfg(unix)]
fn an_interrupted_run_stops_cleanly() {
    stops_cleanly(&[], &["-INT"]);
}

/// `nohup` starts programs like this.
#[test]
#[cfg(target_os = "linux")]
fn a_run_that_ignores_hangups_stops_cleanly_at_other_signals() {
    stops_cleanly(&["--ignore-signal=HUP"], &["-HUP", "-INT"]);
    stops_cleanly(&["--ignore-signal=HUP"], &["-TERM"]);
}

/// Sends signals to an endless run that is started by `env` with these options. The last one has to stop it.
#[cfg(unix)]
fn stops_cleanly(options: &[&str], signals: &[&str]) {
    use std::process::Command;
    let lab = Sandbox::new();
    let endless = "\"budget\": { \"events\": 100000000000 }, \"run_for\": \"9000h\"";
    lab.write("x.json", &CALM.replace("\"run_for\": \"2s\"", endless));
    let run = lab.interruptible(&["run", "x.json", "--trace", "trace.jsonl", "--json"]);
    let mut command = Command::new("env");
    command.args(options).arg(run.get_program()).args(run.get_args()).current_dir(run.get_current_dir().unwrap());
    let mut child = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    // The run has started once the trace file exists.
    while lab.files().len() < 2 {
        std::thread::sleep(std::time::Duration::from_millis(20));
    }
    for signal in signals {
        std::thread::sleep(std::time::Duration::from_millis(200));
        assert!(child.try_wait().unwrap().is_none(), "the run has ended before {signal}");
        // Like `timeout`, this sends it twice.
        let id = child.id().to_string();
        assert!(Command::new("kill").args([*signal, &id, &id]).status().unwrap().success());
    }
    let said = ProgramOutput::of(&child.wait_with_output().unwrap());
    assert_eq!(said.code, 130);
    assert!(said.err.starts_with("error: interrupted at ") && said.err.contains("of virtual time"), "{}", said.err);
    assert_eq!(said.json()["exit_code"], 130);
    assert_eq!(lab.files(), ["x.json"], "no partial files are left behind");
}
