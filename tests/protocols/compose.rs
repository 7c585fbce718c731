//! Composition: a lock service whose nodes each contain a Raft node. Raft runs unchanged, and its invariants are reused
//! by projection.

mod lock;

use lock::{LockService, OneOwner};
use seedstorm::campaign::{Check, Tally};
use seedstorm::process::NodeId;
use seedstorm::property::{Property, PropertyInfo};
use seedstorm::protocol::Protocol;
use seedstorm::protocol::raft::{Raft, RaftNode};
use seedstorm::runner::ProtocolRunner;
use seedstorm::scenario::Document;
use seedstorm::sim::PropertyCounts;
use seedstorm::time::Time;

const STORMS: &str = include_str!("compose/storms.json");

const CALM: &str = r#"{
  "seedstorm": 1,
  "protocol": "lock-service",
  "nodes": 3,
  "network":  { "latency": ["1ms", "5ms"] },
  "disk":     { "sync": "1ms" },
  "workload": { "clients": 3, "ops": 300, "timeout": "300ms" },
  "run_for": "10s"
}"#;

fn tally(scenario: &str, bug: Option<&str>, seeds: u64) -> Tally {
    let bug_field = bug.map_or_else(String::new, |bug| format!("\"bug\": {bug:?},"));
    let document = Document::parse(&scenario.replacen('{', &format!("{{ {bug_field}"), 1));
    let document = document.unwrap_or_else(|error| panic!("{error}"));
    Check::new(ProtocolRunner::<LockService>::NEW, document).unwrap_or_else(|error| panic!("{error}")).tally(seeds)
}

/// Returns the names of the violated properties.
fn violated_properties(tally: &Tally) -> Vec<&str> {
    tally.by_name().into_keys().collect()
}

#[test]
fn both_layers_pass_under_heavy_faults() {
    let seeds = super::scaled(300);
    let tally = tally(STORMS, None, seeds);
    assert!(tally.findings.is_empty(), "{}", tally.findings[0]);
    assert_eq!((tally.runs, tally.empty, tally.excused), (seeds, 0, 0));
}

#[test]
fn a_bug_of_the_service_violates_its_own_invariant() {
    let tally = tally(CALM, Some(lock::HASTY.name), 20);
    assert_eq!(violated_properties(&tally), [<OneOwner as Property<LockService>>::NAME]);
}

#[test]
fn a_bug_of_raft_violates_the_invariants_of_raft_inside_the_service() {
    let bug = <Raft>::BUGS.iter().find(|bug| bug.name == "no-log-check").unwrap();
    let tally = tally(STORMS, Some(bug.name), super::scaled(300));
    let broken = violated_properties(&tally);
    assert!(!broken.is_empty(), "it was not found");
    assert!(broken.iter().all(|property| bug.breaks.contains(property)), "{broken:?}");
}

#[test]
fn every_invariant_of_raft_is_present_and_evaluated() {
    let known: Vec<PropertyInfo> = ProtocolRunner::<LockService>::NEW.properties();
    // The properties of client histories do not apply: clients of the service ask for locks.
    let of_nodes = |info: &PropertyInfo| !["changes_done", "linearizable", "session_order"].contains(&info.name);
    let of_raft: Vec<PropertyInfo> = ProtocolRunner::<Raft>::NEW.properties().into_iter().filter(of_nodes).collect();
    assert_eq!(known[..of_raft.len()], of_raft[..]);
    let mut sim = super::sim::<LockService>(STORMS, 0);
    while sim.step() {}
    let outcome = sim.outcome();
    let is_evaluated = |line: &PropertyCounts| line.evaluated > 0 || !line.info.after.is_empty();
    assert!(outcome.properties.iter().all(is_evaluated), "{:?}", outcome.properties);
}

/// Both layers share the numbering of writes: the journal holds the grants, and Raft's log is stored beside it.
#[test]
fn both_layers_write_to_one_disk() {
    let mut sim = super::sim::<LockService>(CALM, 0);
    sim.run_until(Time(8_000_000_000));
    let (leader, _) = sim.leader().expect("there is a leader");
    let node = sim.node(leader).unwrap();
    let disk = sim.disk(leader);
    assert!(disk.journal.len() > 20);
    assert_eq!(disk.raft.log.last(), node.inner().raft().log.last());
    assert!((0..3).map(NodeId).all(|other| other == leader || sim.disk(other).journal.is_empty()));
}
