//! What SWIM guarantees in addition to other failure detectors: how members take turns in being probed, and which
//! updates are allowed, in which order and how often.

mod bounded_piggyback;
mod grid;
mod independent_suspicions;
mod news_in_order;
mod own_incarnation;
mod suspicion_before_death;
#[cfg(test)]
mod tests;
mod time_bounded_completeness;
mod true_membership;

pub use bounded_piggyback::BoundedPiggyback;
pub use independent_suspicions::IndependentSuspicions;
pub use news_in_order::NewsInOrder;
pub use own_incarnation::OwnIncarnation;
pub use suspicion_before_death::SuspicionBeforeDeath;
pub use time_bounded_completeness::TimeBoundedCompleteness;
pub use true_membership::TrueMembership;
