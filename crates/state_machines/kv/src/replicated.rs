//! State machines, client sessions, and the linearizability check. None of them needs to see a replica, so they also
//! serve unmodified binaries. `seedstorm_protocols::replicated` adds the checks that do.

pub mod check;
mod machine;
mod service;
mod sessions;

pub use machine::{Reply, ServiceRequest, StateMachine};
pub use service::{Clients, DrawOp, Service};
pub use sessions::{Replicated, SessionStatus};
