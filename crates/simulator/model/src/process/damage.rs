//! What can be wrong with a disk that has lost data.

use serde::{Deserialize, Serialize};

use super::RandomSource;

/// A kind of disk corruption.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Damage {
    /// A record cannot be read.
    Unreadable,
    /// One bit of a record is flipped.
    #[default]
    Bit,
    /// A block is overwritten with other data. For unmodified binaries and tokio services, it is filled with zeros.
    Block,
    /// A misdirected write: a record is overwritten with another, intact record.
    Misplaced,
    /// A file is truncated. Only for unmodified binaries and tokio services, and only if `what` lists it.
    Truncated,
}

impl Damage {
    /// The kinds that are drawn by default.
    pub const ALL: [Self; 4] = [Self::Unreadable, Self::Bit, Self::Block, Self::Misplaced];

    /// What a node finds that checks each record when it boots, with a checksum that covers the record's place.
    #[must_use]
    pub const fn finding(self) -> &'static str {
        match self {
            Self::Unreadable | Self::Truncated => "a record on its disk cannot be read",
            Self::Bit | Self::Block => "a record on its disk does not match its checksum",
            Self::Misplaced => "a record on its disk belongs elsewhere",
        }
    }

    /// Changes the records as this damage does, if their content then still looks valid.
    pub fn apply_to<T: Clone>(self, records: &mut [T], rng: &mut dyn RandomSource) {
        if self == Self::Misplaced && !records.is_empty() {
            let [from, to] = [(); 2].map(|()| rng.below(records.len() as u64) as usize);
            records[to] = records[from].clone();
        }
    }
}
