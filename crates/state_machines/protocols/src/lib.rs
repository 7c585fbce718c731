//! The protocols that come with seedstorm, with their invariants, their clients and the bugs that can be injected.

// The derive macro names the crate whose trait it implements.
extern crate seedstorm_model as seedstorm;

#[cfg(feature = "all")]
mod bug_table;
#[cfg(feature = "all")]
pub mod checkpoint;
#[cfg(feature = "all")]
pub mod commit;
#[cfg(feature = "all")]
pub mod coordination;
#[cfg(feature = "all")]
pub mod heartbeat;
#[cfg(feature = "kv")]
pub mod kv;
#[cfg(feature = "raft")]
mod log_window;
#[cfg(feature = "raft")]
mod losses;
#[cfg(feature = "all")]
pub mod multi_paxos;
#[cfg(feature = "raft")]
mod narration;
#[cfg(feature = "all")]
pub mod paxos;
#[cfg(feature = "all")]
pub mod primary_backup;
#[cfg(feature = "raft")]
mod priority;
#[cfg(feature = "raft")]
mod quorum;
#[cfg(feature = "raft")]
pub mod raft;
#[cfg(feature = "kv")]
pub mod replicated;
#[cfg(feature = "all")]
pub mod ring;
#[cfg(feature = "all")]
pub mod rumor;
#[cfg(feature = "all")]
pub mod service;
#[cfg(feature = "raft")]
mod settings;
#[cfg(feature = "raft")]
mod sync_policy;
#[cfg(all(test, feature = "raft"))]
mod tests;
#[cfg(feature = "all")]
pub mod three_phase;
#[cfg(feature = "all")]
pub mod two_phase;
