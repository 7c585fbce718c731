//! The limits of the faults that are drawn.

use serde::{Deserialize, Serialize};

/// Limits on how many nodes faults may make unavailable at the same time, and on how many may lose data.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, default)]
pub struct Budget {
    /// Maximum number of nodes that are down, paused or cut off at the same time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub availability: Option<u32>,
    /// Limits the loss of synced data to a few nodes, which are selected before the run. `true` selects as many nodes
    /// as the protocol tolerates. A number selects that many, and must not exceed what the protocol tolerates.
    #[serde(skip_serializing_if = "Durability::is_off")]
    pub durability: Durability,
}

impl Budget {
    pub(super) fn is_unlimited(&self) -> bool {
        *self == Self::default()
    }
}

/// How many nodes may ever lose synced data.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(from = "DurabilitySpelling", into = "DurabilitySpelling")]
#[cfg_attr(feature = "schema", schemars(with = "DurabilitySpelling"))]
pub enum Durability {
    /// Any number.
    #[default]
    Off,
    /// As many as the protocol tolerates.
    Tolerated,
    /// This many.
    Count(u32),
}

impl Durability {
    fn is_off(&self) -> bool {
        *self == Self::Off
    }
}

#[derive(Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(untagged, expecting = "expected true (as many nodes as the protocol tolerates), false, or a number of nodes")]
enum DurabilitySpelling {
    /// `true` allows as many nodes to lose synced data as the protocol tolerates. `false` sets no limit.
    Switch(bool),
    /// The number of nodes that may lose synced data.
    Count(u32),
}

impl From<DurabilitySpelling> for Durability {
    fn from(spelling: DurabilitySpelling) -> Self {
        match spelling {
            DurabilitySpelling::Switch(false) => Self::Off,
            DurabilitySpelling::Switch(true) => Self::Tolerated,
            DurabilitySpelling::Count(count) => Self::Count(count),
        }
    }
}

impl From<Durability> for DurabilitySpelling {
    fn from(durability: Durability) -> Self {
        match durability {
            Durability::Off => Self::Switch(false),
            Durability::Tolerated => Self::Switch(true),
            Durability::Count(count) => Self::Count(count),
        }
    }
}
