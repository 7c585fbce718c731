//! The view inside installed programs: facts from their logs, and their answers to questions.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use serde_json::{Value, json};

use crate::lab::{ProgramOutput, Sandbox};
use crate::require::require;

/// Two servers that run a script, with more settings.
fn scenario(script: &str, more: &Value) -> Value {
    let mut params = json!({ "command": "sh /root/start", "files": { "/root/start": script }, "port": 80 });
    params.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    json!({ "seedstorm": 1, "protocol": "program", "nodes": { "client": 1, "server": 2 }, "params": params,
            "run_for": "5s", "settle": "1s" })
}

fn run(lab: &Sandbox, scenario: &Value, args: &str) -> ProgramOutput {
    lab.write("scenario.json", &scenario.to_string());
    let (command, rest) = args.split_once(' ').unwrap_or((args, ""));
    lab.run(&[command, "scenario.json"].into_iter().chain(rest.split_whitespace()).collect::<Vec<_>>())
}

/// The facts and the crashes of a node.
fn told_by(node: &str, scenario: &Value) -> Vec<String> {
    let lab = Sandbox::new();
    let said = run(&lab, scenario, "run --trace trace");
    assert_eq!(said.code, 0, "{}{}", said.out, said.err);
    let trace = std::fs::read_to_string(lab.path("trace")).unwrap();
    let records = trace.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let told = records.filter(|record| record["on"] == node && (record["what"] == "fact" || record["what"] == "crash"));
    told.map(|record| record[if record["what"] == "fact" { "detail" } else { "what" }].as_str().unwrap().to_owned())
        .collect()
}

#[test]
fn faults_wait_for_lines_of_a_log_and_aim_at_their_nodes() {
    let script = "[ {index} = 1 ] && sleep 1 && echo leads 7 >>/var/log/own && echo leads 8 >/var/log/other; sleep 99";
    let mut scenario = scenario(script, &json!({ "facts": { "leads": "^leads (\\d+)" }, "logs": ["/var/log//own"] }));
    let entry = json!({ "id": "hit", "after": { "fact": "leads" }, "who": { "fact": "leads" }, "lasts": "1s",
                        "kind": { "crash": {} } });
    scenario["faults"] = json!({ "timeline": [entry] });
    assert_eq!(told_by("n2", &scenario), ["leads(7)", "crash", "leads(7)"]);
    assert_eq!(told_by("n1", &scenario), [""; 0]);
    // Its reproducer names the fact, too.
    let lab = Sandbox::new();
    run(&lab, &scenario, "run --keep --out kept.json");
    assert!(lab.run(&["replay", "kept.json"]).out.contains("Replayed exactly"));
}

#[test]
fn what_is_new_in_an_answer_is_a_fact_and_so_is_no_answer() {
    let script = "cd /tmp; echo a=1 b=2 >state; sleep 1; echo a=1 b=3 >state; sleep 1; rm state; sleep 1; \
                  seq 100000 >state; echo a=1 >>state; sleep 99";
    let status = json!({ "pair": { "command": "cat /tmp/state", "pattern": "(\\w)=(\\d)", "every": "300ms" } });
    let expected = [r#"pair("a", 1)"#, r#"pair("b", 2)"#, r#"pair("b", 3)"#, "pair_unanswered", r#"pair("a", 1)"#];
    assert_eq!(told_by("n1", &scenario(script, &json!({ "status": status }))), expected);
    for silent in [
        json!({ "command": "sleep 99" }),
        json!({ "command": "yes" }),
        json!({ "http": "GET /" }),
        json!({ "send": "?" }),
    ] {
        assert_eq!(told_by("n1", &scenario("sleep 99", &json!({ "status": { "page": silent } }))), ["page_unanswered"]);
    }
}

#[test]
fn a_status_page_is_shown_as_state() {
    if !require("/usr/bin/python3") {
        return;
    }
    let script = "echo '<well>' >health; exec /usr/bin/python3 -m http.server --bind 127.0.0.1 81 2>/dev/null";
    let status = json!({ "health": { "http": "GET /health", "port": 81 },
                         "code": { "send": "GET /none HTTP/1.0\r\n\r\n", "port": 81, "pattern": "^HTTP\\S+ (\\d+)" } });
    let scenario = scenario(script, &json!({ "status": status }));
    let mut told = told_by("n1", &scenario);
    told.sort();
    assert_eq!(told, ["code(404)", r#"health("<well>")"#]);
    let lab = Sandbox::new();
    run(&lab, &scenario, "run --keep --out kept.json");
    let state = lab.run(&["replay", "kept.json", "--until", "3s", "--node", "1"]).out;
    assert!(state.contains("code: [code(404)]"), "{state}");
}

#[test]
fn a_pattern_that_never_matches_is_a_note() {
    let mut scenario = scenario("echo up; sleep 99", &json!({ "facts": { "up": "up", "down": "down", "bad": "bad" } }));
    scenario["never"] = json!(["bad"]);
    let lab = Sandbox::new();
    let said = run(&lab, &scenario, "gate --seeds 2");
    assert!(said.code == 0 && said.out.contains("patterns that never matched: down\n"), "{}{}", said.out, said.err);
    assert!(run(&lab, &scenario, "run --verbose").out.contains("not in this run: down\n"));
    scenario["never"] = json!(["up"]);
    assert_eq!(run(&lab, &scenario, "run").code, 1);
}

#[test]
fn the_invariants_of_raft_judge_facts() {
    let facts = json!({ "elected": "leads (\\w+)", "term": "term (\\d+)", "entry": "entry (\\d+) (.*)",
                        "restarted": "starts" });
    let crash = json!([{ "id": "crash", "at": "2s", "lasts": "1s", "who": 1, "kind": { "crash": {} } }]);
    for (lines, verdict) in [
        (
            "[ -e old ] || echo leads {index}; echo term 1; echo term 2; echo entry 1 a; echo entry 2{index} {index}",
            "HOLDS",
        ),
        ("[ {index} = 0 ] && echo leads 0x10 || echo leads 16", "VIOLATED: election_safety"),
        ("echo term 2; echo term 1", "VIOLATED: monotone_terms"),
        ("echo term 1; echo term 2; echo leads 2{index}", "VIOLATED: monotone_terms"),
        ("echo entry 1 {index}", "VIOLATED: log_matching"),
        ("echo term 2; echo starts; echo term 1", "HOLDS"),
        ("echo leads well", "\"well\" is not a number"),
        ("yes term 1", "more than 10000 facts at once"),
    ] {
        let mut scenario = scenario(&format!("{lines}; touch old; sleep 99"), &json!({ "facts": facts }));
        scenario["faults"] = json!({ "timeline": crash });
        let said = run(&Sandbox::new(), &scenario, "run");
        assert!(said.out.contains(verdict) || said.err.contains(verdict), "{lines}: {}{}", said.out, said.err);
    }
}

#[test]
fn wrong_patterns_and_questions_are_refused_with_their_place() {
    for (more, hint) in [
        (json!({ "facts": { "a": "(" } }), "params.facts.a: \"(\" is not a valid pattern"),
        (json!({ "facts": { "a": "(x{1000}){1000}{1000}" } }), "is not a valid pattern"),
        (json!({ "facts": { "a": ".*" } }), "matches the empty string"),
        (json!({ "facts": { "Big": "a" } }), "params.facts.Big: a name has"),
        (json!({ "facts": { "a_unanswered": "a" }, "status": { "a": { "send": "" } } }), "another fact has this name"),
        (json!({ "logs": ["log"] }), "params.logs: \"log\" must be an absolute path"),
        (json!({ "status": { "a": {} } }), "params.status.a: a probe needs exactly one"),
        (json!({ "status": { "a": { "http": "/health" } } }), "write a method and a path"),
        (json!({ "status": { "a": { "send": "a", "every": "0s" } } }), "params.status.a.every: it must be at least"),
        (json!({ "status": { "a": { "command": "no-such-program" } } }), "no-such-program is not installed"),
    ] {
        let said = run(&Sandbox::new(), &scenario("sleep 99", &more), "run");
        assert!(said.code == 2 && said.err.contains(hint), "{more}: {}{}", said.out, said.err);
    }
    let mut misspelt = scenario("sleep 99", &json!({ "facts": { "elected": "a" } }));
    misspelt["sometimes"] = json!(["electd"]);
    assert!(run(&Sandbox::new(), &misspelt, "run").err.contains("\"elected\""));
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_power_failure_takes_what_was_written_through_memory_and_not_synced() {
    if !require("/usr/bin/python3") {
        return;
    }
    let script = "exec /usr/bin/python3 -uc \"import mmap, os, time\n\
                  file = os.open('data', os.O_RDWR | os.O_CREAT); os.ftruncate(file, 8192); memory = mmap.mmap(file, 0)\n\
                  print('has', memory[0], memory[8191])\n\
                  memory[0] = 1; memory.flush(); memory[8191] = 2; time.sleep(99)\"";
    let mut scenario = scenario(script, &json!({ "facts": { "has": "has (\\d) (\\d)" } }));
    let mut after = |kind: Value, seed: u32| {
        scenario["faults"] = json!({ "seeds": { "node": seed.to_string(), "plan": seed.to_string() },
                                     "timeline": [{ "id": "a", "at": "1s", "lasts": "1s", "who": 1, "kind": kind }] });
        told_by("n1", &scenario).pop().unwrap()
    };
    assert_eq!(after(json!({ "kill": {} }), 0), "has(1, 2)");
    let left: std::collections::BTreeSet<String> = (0..12).map(|seed| after(json!({ "power": {} }), seed)).collect();
    assert!(left.contains("has(1, 0)") && left.iter().all(|left| left.starts_with("has(1, ")), "{left:?}");
}

#[test]
fn a_direct_overwrite_lasts_once_any_file_is_synced() {
    let left = |flag: &str| {
        let script = format!(
            "[ -e a ] && echo has $(tr -d y < a | wc -c) && sleep 99; printf %4096s | tr ' ' y > a; touch b; sync; \
             dd if=/dev/zero of=a bs=4096 count=1 conv=notrunc {flag}; sync b; sleep 99"
        );
        let mut scenario = scenario(&script, &json!({ "facts": { "has": "has (\\d+)" } }));
        let power = json!([{ "id": "a", "at": "1s", "lasts": "1s", "who": 1, "kind": { "power": {} } }]);
        (0..8).all(|seed| {
            scenario["faults"] =
                json!({ "seeds": { "node": seed.to_string(), "plan": seed.to_string() }, "timeline": power });
            told_by("n1", &scenario) == ["crash", "has(4096)"]
        })
    };
    assert!(left("oflag=direct") && !left(""));
}
