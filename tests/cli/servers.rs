//! The included scenarios of installed servers: each holds, and breaks with its unsafe setting. One whose
//! program is not installed is skipped, and says so.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use std::ops::Range;
use std::path::Path;

use crate::installed::require_programs_of;
use crate::lab::{ProgramOutput, Sandbox};
use crate::scale::scaled;

/// `None` if the scenario can't run here.
fn gate(lab: &Sandbox, name: &str, args: &str) -> Option<ProgramOutput> {
    let scenario = format!("program/{name}");
    let args: Vec<&str> = ["gate", &scenario, "--no-reports"].into_iter().chain(args.split(' ')).collect();
    require_programs_of(&scenario).then(|| lab.run(&args))
}

/// It holds, and its first run is the same without shortcuts and in another process. Each further job would
/// boot the servers again.
fn holds(name: &str, seeds: u64) {
    let seeds = scaled(seeds).max(2);
    let Some(said) = gate(&Sandbox::new(), name, &format!("--seeds {seeds} --jobs 1 --no-shrink")) else { return };
    assert_eq!(said.code, 0, "{}{}", said.out, said.err);
    assert!(said.out.contains("in another process: identical") && !said.out.contains("never matched"), "{}", said.out);
}

/// Checks that one of these seeds violates one of the properties, which have spaces between them. Stops at the first
/// failure. If that violates another property, runs all seeds. Returns the directory and the output of the gate.
fn breaks(name: &str, bug: &str, seeds: Range<u32>, properties: &str) -> Option<(Sandbox, ProgramOutput)> {
    let lab = Sandbox::new();
    let (from, seeds) = (seeds.start, seeds.len());
    let run = |more: &str| {
        gate(
            &lab,
            name,
            &format!("--bug {bug} --from {from} --seeds {seeds} --jobs 1 --no-shrink --recheck-every 0{more}"),
        )
    };
    let violates = |said: &ProgramOutput| {
        said.code == 1 && properties.split(' ').any(|it| said.violated_properties(&lab).contains(&it.into()))
    };
    let said = run(" --fail-fast").filter(violates).or_else(|| run(""))?;
    assert!(violates(&said), "{}{}", said.out, said.err);
    Some((lab, said))
}

/// Shrinks the failure that a gate found in this directory, and checks that the result still fails and has at most two
/// faults. Returns their number. Shrinking to the end takes minutes, so the budget grows only until two are left.
pub(crate) fn shrink_to_two_faults(lab: &Sandbox, found: &ProgramOutput, directory: &Path) -> usize {
    let run_on_shrunk = |args: &[&str]| {
        ProgramOutput::of(&lab.command(args).arg(lab.path("shrunk.json")).current_dir(directory).output().unwrap())
    };
    let (_, reproducer) = found.row("replay it:").rsplit_once(' ').unwrap();
    for budget in ["8", "24", "200"] {
        let said = run_on_shrunk(&[
            "shrink",
            reproducer,
            "--budget",
            budget,
            "--jobs",
            "1",
            "--no-report",
            "--force",
            "--out",
        ]);
        // Exit code 6 says that the budget ran out.
        assert!(matches!(said.code, 0 | 6), "{}{}", said.out, said.err);
        let faults = lab.json("shrunk.json")["faults"]["timeline"].as_array().map_or(0, Vec::len);
        if faults <= 2 {
            let said = run_on_shrunk(&["run", "--force", "--out", lab.path("again.json").to_str().unwrap()]);
            assert_eq!(said.code, 1, "{}{}", said.out, said.err);
            return faults;
        }
    }
    panic!("more than two faults are left: {}", lab.read("shrunk.json"));
}

/// The tests of a scenario with a bug. It must hold for `holds` seeds, and one of the first `seeds` must find the bug.
/// That failure must shrink to one or two faults.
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
                let Some((lab, found)) = super::breaks($name, $bug, 0..$seeds, $property) else { return };
                assert_ne!(super::shrink_to_two_faults(&lab, &found, &lab.path("")), 0, "the bug needs a fault");
            }
        }
    };
}

server!(slow zookeeper: "zookeeper", "no-sync", 4, "clean_boot");
server!(slow sentinel: "sentinel", "no-wait", 6);
server!(postgres holds 8: "postgres", "async-commit", 8);
server!(slow postgres_standby: "postgres-standby", "async-standby", 6);
server!(#[ignore = "needs NATS 2.10, which `.ci/run all` builds"] nats holds 10: "nats", "default-sync", 10);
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
system!(cassandra: "consistency-one", 4..14; "periodic-sync", 0..10);
system!(celery: "early-ack", 0..10);
system!(consul: "stale-reads", 2..12);
system!(hbase: "skip-wal", 0..10);
system!(kafka: "acks-1", 2..12);
system!(mongodb: "write-concern-1", 2..12);

#[test]
#[ignore = "slow; `.ci/run all` runs it"]
fn programs_with_tls_repeat() {
    ["redis-tls", "etcd-tls", "zookeeper-tls"].into_iter().for_each(|name| holds(name, 2));
}

#[test]
fn each_invariant_of_raft_finds_a_bug_of_etcd() {
    breaks("etcd", "new-cluster", 0..4, "election_safety");
    breaks("etcd", "no-fsync", 37..50, "monotone_terms");
    breaks("etcd-power", "no-fsync", 40..56, "log_matching");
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
