//! The included scenarios of installed servers: each holds, and breaks with its unsafe setting. One whose
//! program is not installed is skipped, and says so.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use std::ops::Range;

use crate::installed::require_programs_of;
use crate::lab::{ProgramOutput, Sandbox};
use crate::scale::scaled;

/// `None` if the scenario can't run here.
fn gate(lab: &Sandbox, name: &str, args: &str) -> Option<ProgramOutput> {
    let scenario = format!("program/{name}");
    let args: Vec<&str> = ["gate", &scenario, "--no-reports"].into_iter().chain(args.split(' ')).collect();
    require_programs_of(&scenario).then(|| lab.run(&args))
}

/// It holds, and its first run is the same without shortcuts and in another process.
fn holds(name: &str, seeds: u64) {
    let seeds = scaled(seeds).max(1);
    let Some(said) = gate(&Sandbox::new(), name, &format!("--seeds {seeds} --no-shrink")) else { return };
    assert_eq!(said.code, 0, "{}{}", said.out, said.err);
    assert!(said.out.contains("in another process: identical") && !said.out.contains("never matched"), "{}", said.out);
}

/// Checks that one of these seeds violates one of the properties, which have spaces between them. Stops at the first
/// failure. If that violates another property, runs all seeds.
fn breaks(name: &str, bug: &str, seeds: Range<u32>, properties: &str) {
    let (from, seeds) = (seeds.start, seeds.len());
    let run = |more: &str| {
        gate(
            &Sandbox::new(),
            name,
            &format!("--bug {bug} --from {from} --seeds {seeds} --jobs 1 --no-shrink --recheck-every 0{more}"),
        )
    };
    let violates = |said: &ProgramOutput| {
        said.code == 1 && properties.split(' ').any(|it| said.out.contains(&format!("VIOLATED: {it}")))
    };
    let Some(said) = run(" --fail-fast").filter(violates).or_else(|| run("")) else { return };
    assert!(violates(&said), "{}{}", said.out, said.err);
}

fn shrinks(name: &str, bug: &str, seeds: u32) {
    let lab = Sandbox::new();
    let Some(said) = gate(&lab, name, &format!("--bug {bug} --seeds {seeds} --recheck-every 0")) else { return };
    let faults = lab.json(said.row("shrunk"))["faults"]["timeline"].as_array().unwrap().len();
    assert!((1..=2).contains(&faults), "{faults} faults: {}", said.out);
}

/// The tests of a scenario with a bug. It must hold for `holds` seeds, and one of the first `seeds` must find the bug.
macro_rules! server {
    (slow $module:ident: $($rest:tt)+) => {
        server!(#[ignore = "slow; `.ci/run all` runs it"] $module holds 2: $($rest)+);
    };
    ($(#[$reason:meta])? $module:ident holds $holds:literal: $name:literal, $bug:literal, $seeds:literal) => {
        server!($(#[$reason])? $module holds $holds: $name, $bug, $seeds, "linearizable");
    };
    (
        $(#[$reason:meta])?
        $module:ident holds $holds:literal: $name:literal, $bug:literal, $seeds:literal, $property:literal
    ) => {
        mod $module {
            #[test]
            $(#[$reason])?
            fn holds_and_breaks() {
                super::holds($name, $holds);
                super::breaks($name, $bug, 0..$seeds, $property);
            }

            #[test]
            #[ignore = "shrinking takes minutes"]
            fn shrinks_to_two_faults() {
                super::shrinks($name, $bug, $seeds);
            }
        }
    };
}

server!(slow zookeeper: "zookeeper", "no-sync", 4, "clean_boot");
server!(slow sentinel: "sentinel", "no-wait", 6);
server!(postgres holds 8: "postgres", "async-commit", 8);
server!(slow postgres_standby: "postgres-standby", "async-standby", 6);
server!(#[ignore = "needs NATS 2.10, and Debian 12 has 2.9"] nats holds 10: "nats", "default-sync", 10);
server!(mariadb holds 6: "mariadb", "lazy-flush", 6);
server!(flask holds 6: "flask", "no-sync", 6);
server!(express holds 8: "express", "no-sync", 8);
server!(slow jetty: "jetty", "no-sync", 6);

/// The tests of a system that its scenario installs. Each bug has seeds that begin with one that finds it.
macro_rules! system {
    ($module:ident: $($bug:literal, $seeds:expr);+) => {
        mod $module {
            #[test]
            #[ignore = "slow; `.ci/run all` runs it"]
            fn holds_and_breaks() {
                super::holds(stringify!($module), 2);
                $(super::breaks(stringify!($module), $bug, $seeds, "linearizable valid_history");)+
            }
        }
    };
}

system!(bullmq: "no-persistence", 2..12);
system!(cassandra: "consistency-one", 3..13; "periodic-sync", 0..10);
system!(celery: "early-ack", 0..10);
system!(consul: "stale-reads", 2..12);
system!(hbase: "skip-wal", 0..10);
system!(kafka: "acks-1", 2..12);
system!(mongodb: "write-concern-1", 6..20);

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn programs_with_tls_repeat() {
    ["redis-tls", "etcd-tls", "zookeeper-tls"].into_iter().for_each(|name| holds(name, 2));
}

#[test]
#[ignore = "it takes hours"]
fn thirty_seeds_of_each_scenario_hold_and_repeat() {
    for file in std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/scenarios/program")).unwrap() {
        let file = file.unwrap().file_name();
        let Some(name) = file.to_str().unwrap().strip_suffix(".json") else { continue };
        if let Some(said) = gate(&Sandbox::new(), name, "--seeds 30 --recheck-every 1 --no-shrink") {
            let is_same = said.out.contains("30 seeds re-run in another process: identical");
            assert!(said.code == 0 && is_same, "{}{}", said.out, said.err);
        }
    }
}

#[test]
fn each_invariant_of_raft_finds_a_bug_of_etcd() {
    breaks("etcd", "new-cluster", 0..4, "election_safety");
    breaks("etcd", "no-fsync", 27..40, "monotone_terms");
    breaks("etcd-power", "no-fsync", 14..30, "log_matching");
}

#[test]
fn a_database_that_refuses_clients_says_why() {
    for (name, sql, hint) in [
        ("postgres", r#"{ "user": "unknown" }"#, "params.sql.user: the database rejects the login"),
        ("postgres", r#"{ "get": "BEGIN; SELECT 1" }"#, "leaves a transaction open"),
        ("mariadb", r#"{ "get": "SELEKT {key}" }"#, "params.sql: the database refuses \"SELEKT 0\""),
    ] {
        if !require_programs_of(format!("program/{name}")) {
            continue;
        }
        let lab = Sandbox::new();
        let path = format!("{}/scenarios/program/{name}.json", env!("CARGO_MANIFEST_DIR"));
        let text = std::fs::read_to_string(path).unwrap();
        lab.write("scenario.json", &text.replace("\"port\":", &format!("\"sql\": {sql}, \"port\":")));
        let said = lab.run(&["run", "scenario.json"]);
        assert!(said.code == 2 && said.err.contains(hint), "{}{}", said.out, said.err);
    }
}
