//! The guided search, and draws that stay when something else is removed from a run.
//!
//! On one thread, the order of the branches does not depend on time. Only seeds come between them.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use std::collections::BTreeSet;
use std::process::Command;

use serde_json::{Value, json};

use crate::lab::Sandbox;
use crate::search::{document, store};

fn gate(lab: &Sandbox, more: &str) -> Value {
    let command = format!("gate s.json --jobs 1 --fail-fast --no-shrink --no-reports --json {more}");
    let said = lab.run(&command.split_whitespace().collect::<Vec<_>>());
    serde_json::from_str::<Value>(&said.out).unwrap()["scenarios"][0].clone()
}

/// Checks that only a branch has failed, and that its reproducer replays. Returns that.
fn replayed_branch(lab: &Sandbox, results: &Value) -> Value {
    let finding = &results["findings"][0];
    assert_eq!((&finding["count"], &finding["branches"]), (&json!(0), &json!(1)), "{results}");
    assert_eq!(results["recheck"]["differed"], json!([]));
    let path = finding["kept"]["reproducer"].as_str().unwrap();
    let said = lab.run(&["replay", path]);
    assert!(
        said.code == 1 && said.out.contains("Replayed exactly") && !said.err.contains("no fault began"),
        "{}",
        said.out
    );
    document(lab, path)
}

#[test]
fn a_branch_finds_a_window_that_seeds_miss_and_has_only_the_listed_faults() {
    let kill = json!({ "every": "1s", "down": "1ms", "who": 1 });
    let lab = store("log-first", &json!({ "kill": kill, "anchored": "1/1000000" }));
    let reproducer = replayed_branch(&lab, &gate(&lab, "--for 10min"));
    let timeline = reproducer["plan"]["timeline"].as_array().unwrap();
    assert!(timeline.iter().all(|entry| entry["kind"]["kill"].is_object() && entry["who"] == 1), "{reproducer}");
    assert!(reproducer["seed"].is_null());
    assert!(reproducer["scenario"]["faults"]["timeline"][0].is_null(), "no fault is scripted: {reproducer}");
    for limits in ["--for 1ms --no-guided-search", "--for 1ms --seeds 5"] {
        assert!(gate(&lab, limits)["guided"].is_null());
    }
}

#[test]
fn a_short_branch_is_a_valid_scenario_with_the_whole_time_to_recover() {
    let kill = json!({ "every": "1s", "down": "1ms", "who": 1 });
    let lab = store("empty-log", &json!({ "kill": kill, "anchored": "1/1000000" }));
    let mut scenario = document(&lab, "s.json");
    scenario["run_for"] = json!("40s");
    scenario["workload"]["every"] = json!("100ms");
    scenario["workload"]["script"] = json!([{ "client": 0, "at": "39s", "op": "get k0" }]);
    lab.write("s.json", &scenario.to_string());
    let scenario = &replayed_branch(&lab, &gate(&lab, "--for 10min"))["scenario"];
    assert!(scenario["run_for"] != "40s" && scenario["settle"] == "70s", "{scenario}");
}

/// Opens one of eight locks every 100 ms, and stops at its first mistake. All but the first have a chance of a tenth.
const LOCKS: &str = r#"
#include <dlfcn.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>
int main(int argc, char **argv) {
    void *library = dlopen("/usr/lib/libvoidstar.so", RTLD_NOW);
    int (*notify)(long) = dlsym(library, "notify_coverage");
    void (*pass_guard)(unsigned *) = dlsym(library, "__sanitizer_cov_trace_pc_guard_internal");
    static unsigned guards[9], drawn;
    for (int open = 1; usleep(100000), getrandom(&drawn, sizeof drawn, 0), open == 1 || drawn % 10 == 0; open++) {
        if (open == 8) puts("all open");
        else if (!strcmp(argv[1], "edge")) notify(open);
        else if (!strcmp(argv[1], "guard")) pass_guard(&guards[open]);
        else printf(argv[1], open), puts("");
        fflush(stdout);
    }
    pause();
}"#;

#[test]
fn assertions_guidance_and_coverage_lead_where_no_seed_gets() {
    let lab = Sandbox::new();
    lab.write("locks.c", LOCKS);
    assert!(
        Command::new("cc")
            .args(["-w", "-o", "locks", "locks.c", "-ldl"])
            .current_dir(lab.path(""))
            .status()
            .unwrap()
            .success()
    );
    let of_sdk = r#"{"antithesis_guidance": {"guidance_type": "numeric", "message": "shut", "maximize": false,
        "hit": true, "guidance_data": {"left": 8, "right": %d}}}"#;
    let own = [r#"{"seedstorm": {"maximize": "open", "value": %d}}"#, r#"{"seedstorm": {"reachable": "lock %d"}}"#];
    for progress in own.into_iter().chain([&*of_sdk.replace('\n', ""), "edge", "guard"]) {
        let params = json!({ "command": "sh /start", "port": 80, "facts": { "open": "all open" }, "read_only": ["locks"],
            "files": { "/start": format!("exec /seedstorm/project/locks '{progress}'") } });
        let scenario = json!({ "seedstorm": 1, "protocol": "program", "nodes": { "client": 1, "server": 1 }, "params": params,
            "workload": { "clients": 0, "ops": 0 }, "never": ["open"], "run_for": "2s", "settle": "0s" });
        lab.write("s.json", &scenario.to_string());
        let reproducer = replayed_branch(&lab, &gate(&lab, "--for 10min"));
        assert!(reproducer["plan"]["reseeds"].as_array().unwrap().len() > 1, "{progress}: {reproducer}");
    }
}

/// The invocations and completions of a run, each with its time.
fn history(lab: &Sandbox, faults: &Value) -> BTreeSet<String> {
    let mut scenario = document(lab, "s.json");
    scenario["faults"] = faults.clone();
    lab.write("s.json", &scenario.to_string());
    assert_eq!(lab.run(&["run", "s.json", "--trace", "t.jsonl", "--force"]).code, 0);
    let trace = std::fs::read_to_string(lab.path("t.jsonl")).unwrap();
    let records = trace.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    records.filter(|it| it["what"] == "return").map(|it| format!("{} {}", it["at"], it["detail"])).collect()
}

#[test]
fn other_operations_keep_their_timing_without_an_operation_or_a_fault() {
    let http = store("", &json!({}));
    // These clients keep their connections.
    let redis = store("", &json!({}));
    let mut scenario = document(&redis, "s.json");
    scenario["params"] =
        json!({ "command": "redis-server --protected-mode no --appendonly yes --appendfsync always", "port": 6379 });
    redis.write("s.json", &scenario.to_string());
    let has_redis = Command::new("redis-server").arg("--version").output().is_ok();
    let pause = json!({ "id": "p", "at": "300ms", "lasts": "200ms", "who": 1, "kind": { "pause": {} } });
    for lab in [Some(http), has_redis.then_some(redis)].into_iter().flatten() {
        let whole = history(&lab, &json!({}));
        for faults in [json!({ "omit": [{ "client": 0, "n": 1 }] }), json!({ "timeline": [pause] })] {
            let same = history(&lab, &faults).intersection(&whole).count();
            assert!(
                whole.len() > 100 && (whole.len() * 3 / 4..whole.len()).contains(&same),
                "{same} of {}",
                whole.len()
            );
        }
    }
}
