//! Runs the built-in protocols, and others, through the library. These tests share one binary because linking takes as
//! long as compiling a protocol.

mod bound;
mod campaign;
mod clients;
mod cluster;
mod commitment;
mod compose;
mod elections;
mod explore;
mod failure_detectors;
mod fault_points;
mod golden;
mod in_a_test;
mod injected_bugs;
mod leases;
mod multi_paxos_cluster;
mod other_process;
mod own_protocol;
mod promises;
mod raft_cluster;
mod raft_members;
mod services;
mod shrink;
mod stuck;
mod swim;
mod together;

use seedstorm::protocol::Protocol;
use seedstorm::rng::Seed;
use seedstorm::runner::{self, ProtocolRunner, SimOf};
use seedstorm::scenario::Document;

/// Returns the number of seeds to run: all of them, or a quarter in debug builds, which are slower. `.ci/run` runs
/// these tests in release, too.
fn seeds(all: u64) -> u64 {
    if cfg!(debug_assertions) { all / 4 } else { all }
}

/// Returns the run of a scenario with this seed, with its types.
fn sim<P: Protocol>(scenario: &str, seed: u64) -> SimOf<P> {
    let document = Document::parse(scenario).unwrap_or_else(|error| panic!("{error}"));
    let (scenario, plan) = runner::prepare(ProtocolRunner::<P>::NEW, &document, Seed(seed)).unwrap();
    runner::sim::<P>(&scenario, plan).unwrap()
}
