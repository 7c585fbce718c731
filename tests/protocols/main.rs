//! Runs the built-in protocols, and others, through the library. These tests share one binary because linking takes as
//! long as compiling a protocol.

mod bound;
mod campaign;
mod clients;
mod cluster;
mod commitment;
mod compose;
mod correct_code;
mod disabled;
mod elections;
mod explained;
mod explore;
mod failure_detectors;
mod fault_points;
mod golden;
mod in_a_test;
mod injected_bugs;
mod leases;
mod losses;
mod multi_paxos_cluster;
mod other_process;
mod own_protocol;
mod plausible;
mod play;
mod priorities;
mod promises;
mod raft_cluster;
mod raft_members;
mod rumors;
#[path = "../scale/mod.rs"]
mod scale;
mod scripted;
mod services;
mod shrink;
mod stuck;
mod swim;
mod together;

use scale::scaled;
use seedstorm::property::measure::Reading;
use seedstorm::protocol::Protocol;
use seedstorm::rng::Seed;
use seedstorm::runner::{self, ProtocolRunner, SimOf};
use seedstorm::scenario::Document;
use seedstorm::sim::Outcome;

/// Returns the run of a scenario with this seed, with its types.
fn sim<P: Protocol>(scenario: &str, seed: u64) -> SimOf<P> {
    let document = Document::parse(scenario).unwrap_or_else(|error| panic!("{error}"));
    let (scenario, plan) = runner::prepare(ProtocolRunner::<P>::NEW, &document, Seed(seed)).unwrap();
    runner::sim::<P>(&scenario, plan).unwrap()
}

/// Whether comparisons with theory have all rows and samples of the tables in `benches/README.md`.
/// That takes many minutes.
fn wants_whole_tables() -> bool {
    scaled(100) >= 1_000
}

/// Returns what a run has measured under this name.
fn reading<'a>(outcome: &'a Outcome, name: &str) -> &'a Reading {
    &outcome.measures.iter().find(|measure| measure.name == name).unwrap_or_else(|| panic!("no {name}")).reading
}

/// Returns the part and the whole of a measured share or average.
fn ratio(outcome: &Outcome, name: &str) -> (u64, u64) {
    match *reading(outcome, name) {
        Reading::Share { part, whole } | Reading::TimeShare { part, whole } => (part as u64, whole as u64),
        Reading::CountEach { total, of } => (total, of),
        ref other => panic!("{name}: {other:?}"),
    }
}
