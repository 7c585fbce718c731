//! seedstorm: a deterministic fault-injection simulator for distributed systems.
//!
//! A run uses one thread and virtual time. A single 64-bit seed decides every partition, delay, crash, disk loss and
//! clock fault. Nodes are deterministic state machines ([`process`]), invariants check them ([`property`]),
//! faults are data ([`fault`]), and a run is a [`sim::Sim`].
//!
//! To simulate your own protocol, write its node as a [`process::Process`], its invariants as
//! [`property::Property`]s and, if it has clients, their operations as a [`workload::Workload`]. Combine them in a
//! [`protocol::Protocol`], and call the command line from `main`:
//!
//! ```ignore
//! fn main() -> std::process::ExitCode {
//!     seedstorm::cli::run(&[seedstorm::runner::ProtocolRunner::<MyProtocol>::NEW])
//! }
//! ```
//!
//! This crate mostly re-exports others. In the repository, the code is here:
//!
//! | what | module | source |
//! |---|---|---|
//! | the scheduler | [`sim`] | `crates/simulator/kernel/src/sim.rs` |
//! | fault injection | [`fault`] | `crates/simulator/kernel/src/sim/faults.rs` |
//! | invariants | [`property`] | `crates/simulator/model/src/property.rs`, and the protocols' `check.rs` |
//! | heartbeats | `protocol::heartbeat` | `crates/state_machines/protocols/src/heartbeat.rs` |
//! | Paxos | `protocol::paxos` | `crates/state_machines/protocols/src/paxos.rs` |
//! | Raft | `protocol::raft` | `crates/state_machines/protocols/src/raft.rs` |
//! | two-phase commit | `protocol::two_phase` | `crates/state_machines/protocols/src/two_phase.rs` |
//!
//! The guide in `docs` has tutorials. `mdbook build docs --open` shows it.

pub mod campaign;
pub mod cli;
pub mod protocol;
pub mod runner;

pub use campaign::check;
#[doc(inline)]
pub use seedstorm_base::{distribution, ids, json, rng, time};
#[doc(hidden)]
pub use seedstorm_campaign::shrink;
#[doc(inline)]
pub use seedstorm_cli::cli::{Cluster, simulate};
#[doc(hidden)]
pub use seedstorm_cli::{report, sweep};
#[doc(inline)]
pub use seedstorm_explore as explore;
#[doc(inline)]
pub use seedstorm_history as history;
#[doc(inline)]
pub use seedstorm_kernel::{scenario, sim};
#[doc(inline)]
pub use seedstorm_model::{explain, fault, process, property, view, workload};
#[cfg(feature = "kv")]
#[doc(inline)]
pub use seedstorm_operations as operations;

// The protocol of the tutorial must compile.
#[cfg(doctest)]
#[doc = include_str!("../docs/src/tutorials/first-protocol.md")]
struct FirstProtocol;

#[cfg(all(doctest, feature = "raft"))]
#[doc = include_str!("../docs/src/how-to/rust.md")]
struct Recipes;
