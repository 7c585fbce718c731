//! Properties of all protocols that replicate a state machine, however they order commands.

mod agreement;
mod applied;
mod exactly_once;
mod linearizable;
mod log_order;
mod model;
mod replicas_equal;

pub use agreement::Agreement;
#[cfg(feature = "raft")]
pub(crate) use agreement::FirstApplied;
pub use applied::{Applied, AppliedLog};
pub use exactly_once::ExactlyOnce;
pub use linearizable::Linearizable;
pub use log_order::LogOrder;
pub use model::{Blur, Itself, Model, ModelAnswer, ModelOp};
pub use replicas_equal::ReplicasEqual;
