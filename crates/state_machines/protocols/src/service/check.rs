//! The invariants.

mod at_most_once;
mod ejection;
mod incidents;
mod no_late_work;
mod recovers;
mod retry_budget;
mod series;
mod slots;

pub use at_most_once::AtMostOnce;
pub use ejection::Ejections;
pub use no_late_work::NoLateWork;
pub use recovers::Recovers;
pub use retry_budget::RetryBudget;

/// All invariants, causes before consequences: a run reports the first violation.
pub type All = (RetryBudget, NoLateWork, Ejections, AtMostOnce, Recovers);
