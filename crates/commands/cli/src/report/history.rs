//! Reports of recorded histories: a summary, and why a history is not linearizable or serializable.

pub mod diagram;
pub mod explanation;
pub(crate) mod notes;
pub(crate) mod order;
pub mod text;
pub mod transactions;
pub mod workload;
