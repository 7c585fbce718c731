//! The simulation of services.

pub(crate) mod blocking;
pub mod fs;
pub(crate) mod host;
#[cfg(feature = "programs")]
mod installed;
mod invariants;
pub(crate) mod node;
pub(crate) mod order;
mod os;
#[cfg(feature = "programs")]
pub(crate) mod own;
mod place;
mod process;
mod protocol;
mod raft;
mod run_queue;
mod runtime;
pub(crate) mod service;
mod tasks;
