//! The invariants.

mod all_told;
mod rumor_ends;

pub use all_told::AllTold;
pub use rumor_ends::RumorEnds;

/// All invariants.
pub type All = (RumorEnds, AllTold);
