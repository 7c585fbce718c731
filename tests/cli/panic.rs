//! Panics in a protocol. A panic ends only its own run, and is a failure like any other: it can be replayed, grouped
//! and shrunk. The protocol is that of `examples/token_ring`, with a bug that makes an assertion fail.

use serde_json::Value;

use crate::lab::{ProgramOutput, Sandbox};

const STORMS: &str = include_str!("../../examples/token_ring/scenarios/storms.json");

fn run_token_ring(lab: &Sandbox, args: &str) -> ProgramOutput {
    let args: Vec<&str> = args.split(' ').collect();
    ProgramOutput::of(&lab.example("token_ring", &args).output().unwrap())
}

/// A directory with the scenario.
fn sandbox_with_scenario() -> Sandbox {
    let lab = Sandbox::new();
    lab.write("storms.json", STORMS);
    lab
}

#[test]
fn a_panic_is_reported_with_its_place_and_can_be_replayed() {
    let lab = sandbox_with_scenario();
    let said = run_token_ring(&lab, "run storms.json --seed 0 --bug trusting-assert --trace trace.jsonl");
    assert_eq!(said.code, 101, "{}{}", said.out, said.err);
    assert!(said.out.contains("PANICKED at "), "{}", said.out);
    assert!(said.out.contains("panicked at examples/token_ring/protocol.rs:"), "{}", said.out);
    assert!(lab.read("trace.jsonl").lines().count() > 10, "the trace contains the events before the panic");
    let file = "failures/token-ring-panic-0.reproducer.json";
    let verdict = &lab.json(file)["verdict"];
    assert_eq!(verdict["kind"], "panic");
    let message = verdict["evidence"]["values"][0][1].as_str().unwrap();
    assert!(message.contains(" after ") && said.out.contains(message), "{}", said.out);
    assert_eq!(said.err.matches(message).count(), 1, "the panic is printed once: {}", said.err);
    let replay = run_token_ring(&lab, &format!("replay {file}"));
    assert_eq!(replay.code, 101, "{}{}", replay.out, replay.err);
    assert!(replay.out.contains("Replayed exactly"), "{}", replay.out);
    assert_eq!(run_token_ring(&lab, &format!("replay {file} --bisect")).code, 125);
}

#[test]
fn a_campaign_continues_after_a_panic_and_shrinks_it() {
    let lab = sandbox_with_scenario();
    let said = run_token_ring(&lab, "gate storms.json --seeds 20 --recheck-every 5 --bug trusting-assert --json");
    assert_eq!(said.code, 101, "{}{}", said.out, said.err);
    assert!(!said.err.contains("panicked at"), "a campaign does not print panics: {}", said.err);
    let document = said.json();
    let scenario = &document["scenarios"][0];
    assert_eq!((&scenario["runs"], &scenario["recheck"]["differed"]), (&20.into(), &Value::Array(Vec::new())));
    let [finding] = scenario["findings"].as_array().unwrap().as_slice() else {
        panic!("panics at one place are one finding: {scenario}")
    };
    assert_eq!((&finding["fault"], &finding["property"]), (&"panic".into(), &"panic".into()));
    assert!(finding["count"].as_u64().unwrap() > 10, "{finding}");
    let shrunk = finding["kept"]["shrunk"].as_str().unwrap();
    let again = run_token_ring(&lab, &format!("run {shrunk} --json"));
    assert_eq!(again.code, 101, "{}", again.out);
    assert_eq!(again.json()["outcome"]["violation"]["evidence"]["kind"], finding["kind"]);
    let left = lab.json(shrunk);
    let faults = left["faults"]["timeline"].as_array().map_or(0, Vec::len);
    assert!(faults <= 1, "one duplicated acknowledgement is enough: {left:#}");
    // In the regression corpus, the scenario fails until the bug is fixed.
    std::fs::create_dir(lab.path("kept")).unwrap();
    std::fs::rename(lab.path(shrunk), lab.path("kept/assertion.json")).unwrap();
    let failing = run_token_ring(&lab, "gate --corpus kept");
    assert_eq!(failing.code, 101, "{}", failing.out);
    lab.write("kept/assertion.json", &lab.read("kept/assertion.json").replace("\"bug\": \"trusting-assert\",", ""));
    let fixed = run_token_ring(&lab, "gate --corpus kept");
    assert_eq!(fixed.code, 0, "{}", fixed.out);
}

#[test]
fn the_kill_matrix_counts_a_panic_as_detection() {
    let lab = sandbox_with_scenario();
    let said = run_token_ring(&lab, "bugs storms.json --bug trusting-assert --seeds 20 --json");
    assert_eq!(said.code, 0, "{}{}", said.out, said.err);
    let cell = &said.json()["profiles"][0]["cells"][0];
    assert_eq!((&cell["by"][0]["name"], &cell["named"]), (&"panic".into(), &true.into()), "{cell}");
}
