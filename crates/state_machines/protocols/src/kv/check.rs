//! Properties of all protocols that replicate the store, however they order commands.

use crate::replicated::check;

pub use check::{Agreement, ReplicasEqual};
#[doc(inline)]
pub use seedstorm_kv::kv::check::*;

/// See [`check::ExactlyOnce`].
pub type ExactlyOnce = check::ExactlyOnce<StoreModel>;

/// All properties that concern nothing but commands and clients.
pub type All = (Agreement, ExactlyOnce, ReplicasEqual, Linearizable, SessionOrder);
