//! A pass says what it has left out.

use super::gate;
use crate::lab::{CALM, Sandbox};

const QUICK: &str = "--no-shrink --no-reports --recheck-every 0";

/// The options that an output advises, as a shell would split them.
fn advised(output: &str) -> Vec<String> {
    let line = output.lines().find_map(|line| line.strip_prefix("  to check")).unwrap_or_else(|| panic!("{output}"));
    shlex::split(line).unwrap()
}

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn a_pass_names_the_invariants_that_a_setting_turns_off_and_the_option_that_checks_them() {
    let cases = [
        ("primary_backup/default", "params.replication=asynchronous", "no_lost_writes"),
        ("primary_backup/default", "params.fenced=false", "linearizable"),
        ("ring/default", "params.sloppy=true", "no_stale_reads"),
        ("ring/default", "params.counters=register", "no_lost_counts"),
        ("coordination/locks", "params.fenced=false", "tokens_grow"),
        ("checkpoint/default", "params.method=uncoordinated", "consistent_cut"),
        ("rumor/default", "params.anti_entropy=null", "all_told"),
        ("service/default", "params.deadlines=false", "no_late_work"),
        ("brief.json", "nodes=3", "convergence"),
    ];
    let lab = Sandbox::new();
    lab.write("brief.json", &CALM.replace(r#""settle": "1s""#, r#""settle": "0s""#));
    for (scenario, setting, property) in cases {
        let command = format!("{scenario} --set {setting} --set faults={{}} --set sometimes=[] --seeds 1 {QUICK}");
        let said = gate(&lab, &command);
        let verdict = said.unwrapped().rsplit_once("HOLDS").unwrap_or_else(|| panic!("{}", said.out)).1.to_owned();
        assert!(verdict.split_once("not checked: ").is_some_and(|(_, names)| names.contains(property)), "{}", said.out);

        let again = gate(&lab, &format!("{command} {} --json", advised(&said.out).join(" ")));
        let results = &again.json()["scenarios"][0];
        let is_checked = match property {
            "convergence" => results["slowest"].is_object(),
            _ => results["evaluated"][property].is_number(),
        };
        assert!(is_checked && results["unchecked"].is_null() && results["doubts"].is_null(), "{setting}: {results}");
    }
}

#[test]
fn a_single_run_names_them_too_and_their_check_finds_the_loss() {
    let lab = Sandbox::new();
    let run = ["run", "primary_backup/default", "--seed", "5", "--set", "params.replication=asynchronous"];
    let said = lab.run(&run);
    assert!(said.unwrapped().contains("; not checked: exactly_once, linearizable, no_lost_writes"), "{}", said.out);
    let options = advised(&said.out);
    let again = lab.run(&run.into_iter().chain(options.iter().map(String::as_str)).collect::<Vec<_>>());
    assert!(again.code == 1 && again.out.contains("VIOLATED: no_lost_writes"), "{}", again.out);
}

#[test]
fn junit_skips_the_invariants_whose_violations_the_settings_allow() {
    let lab = Sandbox::new();
    assert_eq!(gate(&lab, &format!("raft/unsynced --seeds 2 --junit j.xml {QUICK}")).code, 0);
    let xml = lab.read("j.xml");
    let case = xml.split_once("<testcase name=\"committed_durable\"").unwrap().1.lines().nth(1).unwrap();
    assert_eq!(case.trim(), "<skipped message=\"violated in 2 runs, as the settings allow\"/>");
}

#[test]
fn what_a_few_seeds_have_left_untested_is_only_in_the_results() {
    let lab = Sandbox::new();
    let said = gate(&lab, &format!("two_phase/default --seeds 40 --results r.json {QUICK}"));
    let warnings = lab.json("r.json")["scenarios"][0]["warnings"].clone();
    assert!(warnings.to_string().contains("never took effect"), "{warnings}");
    assert!(said.code == 0 && !said.out.contains("never took effect"), "{}", said.out);
}

#[test]
fn a_check_that_nothing_could_violate_has_one_status() {
    let said = Sandbox::new().run(&["run", "heartbeat/default", "--set", "faults={}", "--set", "network={}"]);
    assert!(said.unwrapped().contains("eventual_weak_accuracy held"), "{}", said.out);
    assert_eq!(said.out.matches("eventual_weak_accuracy").count(), 1, "{}", said.out);
    let said =
        gate(&Sandbox::new(), &format!("heartbeat/default --set faults={{}} --set network={{}} --seeds 1 {QUICK}"));
    assert!(said.unwrapped().contains("eventual_weak_accuracy 0 held"), "{}", said.out);
}

#[test]
fn a_failure_of_liveness_does_not_read_as_one_of_safety() {
    let said = Sandbox::new().run(&["run", "paxos/default", "--bug", "duel", "--seed", "3"]);
    assert!(said.out.contains("VIOLATED: liveness (agreement was not reached in time)"), "{}", said.out);
}

#[test]
fn each_commit_has_its_own_seeds() {
    let lab = Sandbox::calm();
    let seeds = |options: &str| {
        gate(&lab, &format!("calm.json {options} --json {QUICK}")).json()["scenarios"][0]["seeds"][0].clone()
    };
    assert_eq!(seeds("--seeds 2 --from 8e690168d3b1c5a7f0e2b4d6981a3c5e7f9b0d2c")[1], 0x8e69_016a_u64);
    assert_eq!(seeds("--for 1min --max-failures 1 --set max_seeds=1 --from 0xf000000000000000")[0], 0xf_u64 << 60);
}

#[test]
fn among_other_scenarios_the_advice_is_a_whole_command() {
    let lab = Sandbox::calm();
    let said = gate(&lab, &format!("calm.json rumor/start --set settle=0s --seeds 1 {QUICK}"));
    let command = advised(&said.out);
    assert_eq!(command, ["seedstorm", "gate", "calm.json", "--set", "settle=null"]);
    let again = gate(&lab, &format!("{} --seeds 1 {QUICK}", command[2..].join(" ")));
    assert!(again.code == 0 && !again.out.contains("not checked"), "{}", again.out);
}

#[test]
fn the_notes_of_the_command_reach_its_reports() {
    let lab = Sandbox::new();
    let files = "--junit j.xml --report r.html";
    let said = gate(&lab, &format!("paxos/calm --bug acceptor-amnesia --seeds 1 {files} {QUICK}"));
    for text in [said.err, lab.read("j.xml"), lab.read("r.html")] {
        assert!(text.contains("uses the best built-in scenario for it"), "{text}");
    }
}

#[test]
fn a_check_that_is_turned_off_has_not_held() {
    let said =
        gate(&Sandbox::calm(), &format!("calm.json --set settle=0s --set checks=[\"convergence\"] --seeds 1 {QUICK}"));
    assert!(said.unwrapped().contains("convergence - turned off by settle"), "{}", said.out);
}
