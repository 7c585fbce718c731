//! Checks of a replicated state machine that read only the clients' history.

mod linearizable;
mod model;

pub use linearizable::{Linearizable, Rejected};
pub use model::{Blur, Itself, Model, ModelAnswer, ModelOp};
