//! The invariants.

mod counters_exact;
mod enough_copies;
mod fresh_reads;
mod lost_disks;
mod writes_kept;

pub use counters_exact::CountersExact;
pub use enough_copies::EnoughCopies;
pub use fresh_reads::FreshReads;
pub use writes_kept::WritesKept;

/// All invariants, causes before consequences: a run reports the first violation.
pub type All =
    (EnoughCopies, WritesKept, FreshReads<true>, FreshReads<false>, CountersExact<true>, CountersExact<false>);
