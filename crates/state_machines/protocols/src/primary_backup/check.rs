//! The invariants.

mod copies_return;
mod data_there;
mod kept_promise;
mod one_primary;
mod writes_kept;

use crate::kv::check::{ExactlyOnce, Linearizable, ReplicasEqual};

pub use copies_return::CopiesReturn;
pub use data_there::DataThere;
pub use kept_promise::KeptPromise;
pub use one_primary::OnePrimary;
pub use writes_kept::WritesKept;

/// All invariants, causes before consequences: a run reports the first violation.
pub type All = (
    OnePrimary,
    WritesKept<true>,
    WritesKept<false>,
    DataThere,
    KeptPromise<ExactlyOnce>,
    KeptPromise<ReplicasEqual>,
    KeptPromise<Linearizable>,
    CopiesReturn,
);
