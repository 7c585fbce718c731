//! Checks of the store that read only the clients' history.

mod model;
mod session_order;
#[cfg(test)]
mod tests;

use crate::replicated::check;

pub use model::StoreModel;
pub use session_order::SessionOrder;

/// See [`check::Linearizable`].
pub type Linearizable = check::Linearizable<StoreModel>;
