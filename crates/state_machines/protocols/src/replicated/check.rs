//! Properties of all protocols that replicate a state machine, however they order commands.

mod agreement;
mod applied;
mod exactly_once;
mod log_order;
mod replicas_equal;

pub use agreement::Agreement;
#[cfg(feature = "raft")]
pub(crate) use agreement::FirstApplied;
pub use applied::{Applied, AppliedLog};
pub use exactly_once::ExactlyOnce;
pub use log_order::LogOrder;
pub use replicas_equal::ReplicasEqual;
#[doc(inline)]
pub use seedstorm_kv::replicated::check::*;
