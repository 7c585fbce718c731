//! What a protocol defines, and the protocols that come with seedstorm.

#[doc(inline)]
pub use seedstorm_model::protocol::*;
#[cfg(feature = "raft")]
#[doc(inline)]
pub use seedstorm_protocols::raft;
#[cfg(feature = "protocols")]
#[doc(inline)]
pub use seedstorm_protocols::{
    checkpoint, commit, coordination, heartbeat, multi_paxos, paxos, primary_backup, ring, rumor, service, three_phase,
    two_phase,
};
#[cfg(feature = "kv")]
#[doc(inline)]
pub use seedstorm_protocols::{kv, replicated};
