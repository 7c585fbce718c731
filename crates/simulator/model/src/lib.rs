//! What an author of protocols reads: nodes, properties, clients and what can go wrong.

// The derive macro names this crate in the code that it writes, here too.
extern crate self as seedstorm;

pub mod anomaly;
pub mod conflict;
pub mod episode;
mod evidence;
pub mod explain;
pub mod failure;
pub mod fault;
pub mod label;
pub mod orchestrator;
pub mod process;
pub mod property;
pub mod protocol;
pub mod race;
pub mod view;
pub mod wire_metrics;
pub mod workload;
