//! Replicated state machines: what protocols that order a log of commands have in common, whatever the commands do
//! (Schneider, "Implementing Fault-Tolerant Services Using the State Machine Approach", 1990).
//!
//! A [`StateMachine`] executes operations one after another. All replicas apply the same operations in the same order,
//! so they hold the same state. [`Raft`](crate::raft) and [`MultiPaxos`](crate::multi_paxos) replicate any machine; the
//! [key-value store](crate::kv) is one.
//!
//! **Exactly once.** A client has one operation in progress at a time and numbers them in order; all attempts at one
//! operation carry the same `OpId`. For each client, [`Replicated`] stores the number and the answer of the last
//! command that took effect. A command with the same number gets the same answer; one with a lower number is too late
//! and never takes effect. These sessions are part of the replicated state, so all replicas decide alike (Ongaro's
//! thesis, section 6.3). Any attempt can therefore be repeated, even if an earlier one took effect. A read has no
//! effect, and changes no session unless it goes through the log like a write.
//!
//! Not included: sessions that expire, and several concurrent operations per client.

pub mod check;
#[cfg(feature = "raft")]
pub(crate) mod explain;
mod in_flight;
mod replica;

pub use in_flight::{InFlightCommands, RequestStatus};
pub use replica::{AnswerOf, CommandKind, Extent, OpOf, Replica};
#[doc(inline)]
pub use seedstorm_kv::replicated::{
    Clients, DrawOp, Replicated, Reply, Service, ServiceRequest, SessionStatus, StateMachine,
};
