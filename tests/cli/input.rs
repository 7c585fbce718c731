//! Invalid input. The program exits with 2, writes no files, and prints one message with the file, the place and the
//! most similar valid name.

use insta::assert_snapshot;

use crate::lab::{CALM, Sandbox};

/// Runs an invalid scenario. Returns the error message.
fn error_of(scenario: &str) -> String {
    let lab = Sandbox::new();
    lab.write("x.json", scenario);
    let said = lab.run(&["run", "x.json", "--keep", "--trace", "trace.jsonl"]);
    assert_eq!((said.code, said.out.as_str()), (2, ""), "{}", said.err);
    assert_eq!(lab.files(), ["x.json"], "nothing is written");
    let document = lab.run(&["run", "x.json", "--json"]);
    assert_eq!(document.code, 2);
    assert_eq!(document.json()["exit_code"], 2);
    let message = said.err.strip_prefix("error: ").unwrap().trim_end();
    assert_eq!(document.json()["error"]["message"], message);
    assert_eq!(document.json()["error"]["file"], "x.json");
    without_list(message)
}

/// Removes the list of known names from a message, because it grows with each version.
fn without_list(message: &str) -> String {
    match (message.find("(known: "), message.rfind(')')) {
        (Some(start), Some(end)) => format!("{}(known: ...){}", &message[..start], &message[end + 1..]),
        _ => message.to_owned(),
    }
}

/// The calm scenario with this text inserted before `run_for`.
fn calm_with(more: &str) -> String {
    CALM.replace("\"run_for\"", &format!("{more}, \"run_for\""))
}

#[test]
fn a_missing_file() {
    let lab = Sandbox::calm();
    let said = lab.run(&["run", "clam.json"]);
    assert_eq!(said.code, 2);
    assert_snapshot!(said.err, @"error: clam.json: there is no such file; did you mean ./calm.json?");
    assert_eq!(lab.run(&["run", "."]).code, 2);
    assert_eq!(lab.run(&["replay", "clam.json"]).code, 2);
    assert_eq!(lab.files(), ["calm.json"]);
}

#[test]
fn a_byte_order_mark_is_accepted() {
    let lab = Sandbox::new();
    lab.write("x.json", &format!("\u{feff}{CALM}"));
    assert_eq!(lab.run(&["run", "x.json"]).code, 0);
}

#[test]
fn broken_json() {
    assert_snapshot!(error_of(&CALM.replace("\"nodes\": 3,", "\"nodes\": 3")), @"x.json:6:3: this is not JSON: expected `,` or `}`");
}

#[test]
fn an_unknown_field() {
    assert_snapshot!(error_of(&calm_with("\"netwrok\": {}")), @r#"x.json:8:3: netwrok: unknown field; did you mean "network"? (known: ...)"#);
    assert_snapshot!(error_of(&calm_with("\"faults\": { \"crash\": { \"every\": \"1s\", \"dwon\": \"1s\" } }")), @r#"x.json:8:41: faults.crash.dwon: unknown field; did you mean "down"? (known: ...)"#);
    assert_snapshot!(error_of(&calm_with("\"params\": { \"hartbeat\": \"10ms\" }")), @r#"x.json:8:15: params.hartbeat: unknown field; did you mean "heartbeat"? (known: ...)"#);
}

#[test]
fn an_unknown_value() {
    assert_snapshot!(error_of(&CALM.replace("\"raft\"", "\"raftt\"")), @r#"x.json:4:3: protocol: there is no protocol "raftt"; did you mean "raft"? (known: ...)"#);
    assert_snapshot!(error_of(&calm_with("\"outside\": \"slient\"")), @r#"x.json:8:3: outside: unknown value "slient"; did you mean "silent"? (known: ...)"#);
}

#[test]
fn a_duration_without_a_unit() {
    assert_snapshot!(error_of(&CALM.replace("\"2s\"", "\"2\"")), @r#"x.json:8:3: run_for: "2" is not a duration: it has no unit; write it as "150ms" (units: ns us ms s min h)"#);
    assert_snapshot!(error_of(&CALM.replace("\"2s\"", "2")), @r#"x.json:8:3: run_for: expected a duration with its unit, such as "150ms", found the number 2; did you mean "2ms"?"#);
}

#[test]
fn a_duration_past_the_end_of_virtual_time() {
    let beyond = |scenario: String| error_of(&scenario).contains("it is past the end of virtual time");
    let latency = r#"{ "bimodal": { "fast": "5000000h", "slow": "1ms", "odds": "1%" } }"#;
    assert!(beyond(CALM.replace(r#"["1ms", "5ms"]"#, latency)));
    let entry = r#"{ "id": "p", "at": "1s", "lasts": "5124095h", "kind": { "pause": {} }, "who": 0 }"#;
    assert!(beyond(calm_with(&format!(r#""faults": {{ "timeline": [{entry}] }}"#))));
    let both = error_of(&CALM.replace("\"2s\"", "\"20015h\"").replace("\"1s\"", "\"1h\""));
    assert!(both.contains("settle: virtual time ends after 2.28 years"), "{both}");
}

#[test]
fn a_probability_over_one() {
    assert_snapshot!(error_of(&CALM.replace("\"latency\"", "\"loss\": \"120%\", \"latency\"")), @r#"x.json:6:17: network.loss: "120%" is not a probability: the maximum is 100%"#);
}

#[test]
fn no_nodes() {
    assert_snapshot!(error_of(&CALM.replace("\"nodes\": 3", "\"nodes\": 0")), @"x.json:5:3: nodes: a cluster needs at least one node that starts by itself");
}

#[test]
fn a_partition_of_a_missing_node() {
    let faults = r#""faults": { "partition": { "every": "1s", "lasts": "1s", "who": 7 } }"#;
    assert_snapshot!(error_of(&calm_with(faults)), @"x.json:8:60: faults.partition.who: there is no node 7; nodes are 0 to 2");
}

#[test]
fn unknown_roles_facts_and_messages() {
    let faults = |text: &str| without_list(&error_of(&calm_with(&format!("\"faults\": {{ {text} }}"))));
    let crash = |who: &str| faults(&format!(r#""crash": {{ "every": "1s", "down": "1s", "who": {who} }}"#));
    let said = [
        crash(r#"{ "role": "leadr" }"#),
        crash(r#"{ "role": "Leader" }"#),
        crash(r#"{ "fact": "electd" }"#),
        faults(r#""timeline": [{ "id": "a", "after": { "fact": "Elected" }, "kind": { "crash": {} } }]"#),
        faults(r#""messages": [{ "from": 0, "to": 1, "kind": "apend", "fate": "drop" }]"#),
    ];
    let near = ["leader", "leader", "elected", "elected", "append"];
    for (said, near) in said.iter().zip(near) {
        assert!(said.contains(&format!("did you mean {near:?}?")), "{said}");
    }
}

#[test]
fn a_reserved_kind_of_fault() {
    let entry = r#"{ "id": "a", "at": "1s", "kind": { "point": { "name": "early-flush", "nth": 1 } } }"#;
    let said = error_of(&calm_with(&format!(r#""faults": {{ "timeline": [{entry}] }}"#)));
    assert!(said.contains("faults.timeline[0].kind: fault points have their odds under"), "{said}");
}

#[test]
fn an_unknown_bug() {
    assert_snapshot!(error_of(&calm_with("\"bug\": \"vote-amnesie\"")), @r#"x.json:8:3: bug: raft has no bug "vote-amnesie" to inject; did you mean "vote-amnesia"? (known: ...)"#);
    let lab = Sandbox::calm();
    let said = lab.run(&["run", "calm.json", "--bug", "vote_amnesie"]);
    assert_eq!((said.code, said.out.as_str(), lab.files().len()), (2, "", 1));
    assert_snapshot!(without_list(&said.err), @r#"error: --bug: raft has no bug "vote_amnesie" to inject; did you mean "vote-amnesia"? (known: ...)"#);
}

#[test]
fn drawn_settings_are_checked_even_if_there_are_too_many_combinations_to_check_all() {
    let seven = r#"{ "one_of": [true, true, true, true, true, true, true] }"#;
    let params = format!(r#""params": {{ "pre_vote": {seven}, "check_quorum": {seven}, "no_op": {seven} }}"#);
    let open = CALM.replace("\"nodes\": 3", &format!(r#""nodes": {{ "one_of": [5, 3] }}, {params}"#));
    let script =
        r#""script": { "one_of": [[], [{ "at": "500ms", "client": 0, "op": "put k0 v", "to": 4 }]] }, "stands""#;
    let lab = Sandbox::new();
    lab.write("x.json", &open.replace("\"stands\"", script));
    let codes: Vec<i32> = (0..12)
        .map(|seed| {
            let said = lab.run(&["run", "x.json", "--seed", &seed.to_string()]);
            let place = "x.json:7:143: workload.script[0].to: there is no node 4; nodes are 0 to 2";
            assert_eq!(said.err.contains(place), said.code == 2, "{}", said.err);
            said.code
        })
        .collect();
    assert!(codes.contains(&0) && codes.contains(&2) && codes.iter().all(|code| [0, 2].contains(code)), "{codes:?}");
}

#[test]
fn invalid_options() {
    let lab = Sandbox::calm();
    let error_for = |args: &[&str]| {
        let said = lab.run(args);
        assert_eq!((said.code, said.out.as_str()), (2, ""), "{}", said.err);
        assert_eq!(lab.files(), ["calm.json"]);
        said.err
    };
    assert_snapshot!(error_for(&["run", "calm.json", "--seed", "many"]), @r#"
    error: invalid value 'many' for '--seed <SEED>': "many" is not a seed: expected a 64-bit number, such as 42 or 0x2a

    For more information, try '--help'.
    "#);
    assert_snapshot!(error_for(&["run", "calm.json", "--sed", "1"]), @r"
    error: unexpected argument '--sed' found

      tip: a similar argument exists: '--seed'

    Usage: seedstorm run --seed <SEED> <SCENARIO> [ARGS]...

    For more information, try '--help'.
    ");
    assert_snapshot!(error_for(&["run", "calm.json", "--out", "nowhere/x.json"]), @"error: --out: directory nowhere does not exist");
    assert_snapshot!(error_for(&["run", "calm.json", "--trace", "calm.json"]), @"error: --trace: calm.json already exists; use --force to overwrite it");
    assert_snapshot!(error_for(&["run", "calm.json", "--out", "calm.json"]), @"error: --out: calm.json already exists; use --force to overwrite it");
    assert_snapshot!(error_for(&["run", "calm.json", "--trace", "nowhere/x.jsonl"]), @"error: --trace: directory nowhere does not exist");
    assert!(error_for(&["run", "calm.json", "--trace", "."]).contains("is not a regular file"));
}

#[test]
fn with_json_the_error_of_an_invalid_option_is_a_document() {
    let lab = Sandbox::calm();
    for args in [&["run", "calm.json", "--sed", "1", "--json"][..], &["list", "prtocols", "--json"]] {
        let said = lab.run(args);
        assert_eq!((said.code, &said.json()["exit_code"]), (2, &2.into()));
        assert!(said.json()["error"]["message"].is_string() && said.err.starts_with("error: "));
    }
    assert_eq!(lab.run(&["run", "calm.json", "--trace", "-", "--json"]).code, 2);
    assert_eq!(lab.run(&["run", "clam.json", "--bisect"]).code, 125);
}

#[test]
fn replay_rejects_a_scenario() {
    let lab = Sandbox::calm();
    let said = lab.run(&["replay", "calm.json"]);
    assert_eq!(said.code, 2);
    assert!(said.err.contains("calm.json: this is a scenario, not a reproducer"), "{}", said.err);
    assert!(said.err.contains("seedstorm replay calm.json --seed 0`"), "{}", said.err);
}

#[test]
fn run_rejects_a_reproducer() {
    let lab = Sandbox::calm();
    lab.run(&["run", "calm.json", "--keep"]);
    let said = lab.run(&["run", "failures/raft-run-0.reproducer.json"]);
    assert_eq!((said.code, said.out.as_str()), (2, ""));
    assert!(said.err.contains("this is a reproducer, not a scenario"), "{}", said.err);
}

#[test]
fn facts_that_cannot_be_forbidden() {
    assert_snapshot!(error_of(&calm_with("\"never\": [\"electd\"]")), @r#"x.json:8:13: never[0]: raft has no fact "electd"; did you mean "elected"? (known: ...)"#);
    assert_snapshot!(error_of(&calm_with("\"sometimes\": [\"elected\"], \"never\": [\"elected\"]")), @r#"x.json:8:39: never[0]: "elected" is in "sometimes" too: a run cannot both report it and not report it"#);
}

#[test]
fn links_that_do_not_exist_or_carry_nothing() {
    let network = |settings: &str| error_of(&CALM.replace("\"latency\"", &format!("{settings}, \"latency\"")));
    assert_snapshot!(network("\"capacity\": \"10\""), @r#"x.json:6:17: network.capacity: "10" is not a whole number with a unit, such as "10MB" (units: GB, Gbit, MB, Mbit, kB, kbit, B)"#);
    assert_snapshot!(network("\"capacity\": \"0MB\""), @"x.json:6:17: network.capacity: must be at least 1; omit it for no limit");
    assert_snapshot!(network("\"regions\": \"azure\", \"zones\": { \"estus\": [0] }"), @r#"x.json:6:48: network.zones.estus: there is no region "estus"; did you mean "eastus"? (known: ...)"#);
}

#[test]
fn settings_of_groups_and_nodes_that_do_not_exist() {
    assert_snapshot!(error_of(&calm_with("\"params_of\": { \"7\": {} }")), @"x.json:8:18: params_of.7: there is no node 7; nodes are 0 to 2");
    assert_snapshot!(error_of(&calm_with("\"params_of\": { \"replca\": {} }")), @r#"x.json:8:18: params_of.replca: there is no group or node "replca"; did you mean "replica"? (known: ...)"#);
    assert_snapshot!(error_of(&calm_with("\"params_of\": { \"1\": { \"hartbeat\": \"10ms\" } }")), @r#"x.json:8:25: params_of.1.hartbeat: unknown field; did you mean "heartbeat"? (known: ...)"#);
    assert_snapshot!(error_of(&calm_with("\"params_of\": { \"1\": { \"heartbeat\": \"0ms\" } }")), @"x.json:8:25: params_of.1.heartbeat: must be longer than 0");
    assert_snapshot!(error_of(&calm_with("\"params_of\": { \"1\": { \"voters\": 2 } }")), @r#"x.json:8:25: params_of.1.voters: all nodes must share this setting; set it in "params""#);
}

#[test]
fn upgrades_to_settings_that_do_not_exist() {
    let upgrade = |params: &str| {
        error_of(&calm_with(&format!(
            "\"faults\": {{ \"upgrade\": {{ \"every\": \"1s\", \"down\": \"1ms\", \"params\": {params} }} }}"
        )))
    };
    assert_snapshot!(upgrade("{ \"version\": 2 }"), @"x.json:8:70: faults.upgrade.params.version: unknown field (known: ...)");
    assert_snapshot!(upgrade("{ \"reads\": \"leases\" }"), @r#"x.json:8:70: faults.upgrade.params.reads: unknown value "leases"; did you mean "lease"? (known: ...)"#);
    assert_snapshot!(upgrade("{ \"lease_lasts\": \"1s\" }"), @r#"x.json:8:70: faults.upgrade.params.lease_lasts: only a lease that is "waited_out" has a length of its own; omit this, or set "lease""#);
    assert_snapshot!(upgrade("{ \"heartbeat\": \"10s\" }"), @"x.json:8:70: faults.upgrade.params.heartbeat: 10s is not below the shortest election timeout (150ms): followers would depose every leader");
    assert_snapshot!(upgrade("{ \"voters\": 2 }"), @r#"x.json:8:70: faults.upgrade.params.voters: all nodes must share this setting; set it in "params""#);
}
