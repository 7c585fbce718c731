//! What failure detectors guarantee (Chandra and Toueg, 1996, section 2.2), and how well they do it (Chen, Toueg and
//! Aguilera, 2002).
//!
//! Completeness is checked for every healed core: nodes that are down must be suspected. The other properties hold only
//! under certain conditions and are checked if a scenario names them: accuracy if no message is late, bounds if no
//! clock drifts. Measurements are always taken: how long crashes stay unnoticed, and, before the first crash, how often
//! and for how long nodes are mistaken.

mod accuracy;
mod completeness;
mod detection;
mod eventual;
mod outages;
mod pauses;
#[cfg(test)]
mod tests;

use super::swim::check::{
    BoundedPiggyback, IndependentSuspicions, NewsInOrder, OwnIncarnation, SuspicionBeforeDeath,
    TimeBoundedCompleteness, TrueMembership,
};
pub use accuracy::{StrongAccuracy, WeakAccuracy};
pub use completeness::{StrongCompleteness, WeakCompleteness};
pub use detection::DetectionBound;
pub use eventual::{EventualStrongAccuracy, EventualWeakAccuracy};

/// All properties. A weak one is checked before its strong counterpart, because its violation says more.
pub type All = (
    OwnIncarnation,
    NewsInOrder,
    BoundedPiggyback,
    SuspicionBeforeDeath,
    IndependentSuspicions,
    TimeBoundedCompleteness,
    TrueMembership,
    WeakCompleteness,
    StrongCompleteness,
    DetectionBound,
    WeakAccuracy,
    StrongAccuracy,
    EventualWeakAccuracy,
    EventualStrongAccuracy,
);
