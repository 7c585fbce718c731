//! The `nodes` of a scenario: their number, in total or by group. Deserialised by hand, because a derived untagged enum
//! would not report the place of an error.

use std::collections::BTreeMap;
use std::fmt;

use serde::de::value::MapAccessDeserializer;
use serde::de::{Error, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::ScenarioError;
use seedstorm_base::suggest::unknown_name;
use seedstorm_model::process::ClusterLayout;

/// The number of nodes, in total or by group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Nodes {
    /// The total number. All nodes are in the protocol's first group.
    Count(u32),
    /// The size of each group, by name.
    Groups(BTreeMap<String, GroupSize>),
}

impl Default for Nodes {
    fn default() -> Self {
        Self::Count(3)
    }
}

/// The size of one group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct GroupSize {
    /// Nodes that boot when the run starts.
    pub members: u32,
    /// Nodes that first boot when the fault plan starts them.
    pub spare: u32,
}

/// The serialised form of a [`GroupSize`] with spare nodes.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct WithSpare {
    members: u32,
    #[serde(default)]
    spare: u32,
}

impl Nodes {
    /// The number of all nodes, spare ones included.
    #[must_use]
    pub fn total(&self) -> u64 {
        match self {
            Self::Count(count) => u64::from(*count),
            Self::Groups(sizes) => sizes.values().map(|size| u64::from(size.members) + u64::from(size.spare)).sum(),
        }
    }

    /// The layout of the cluster, for a protocol with these groups.
    ///
    /// # Errors
    /// There are no nodes, there are too many, or the protocol does not have a group.
    pub fn layout(&self, groups: &[&str]) -> Result<ClusterLayout, ScenarioError> {
        let sizes: Vec<(&str, u32, u32)> = match self {
            Self::Count(count) => groups.first().map(|&group| (group, *count, 0)).into_iter().collect(),
            Self::Groups(sizes) => {
                let groups = known_groups(sizes, groups)?;
                let size = |&group: &&'_ str| sizes.get(group).copied().unwrap_or_default();
                groups.iter().map(|group| (*group, size(group).members, size(group).spare)).collect()
            }
        };
        let total: u64 = sizes.iter().map(|&(_, members, spare)| u64::from(members) + u64::from(spare)).sum();
        let members: u64 = sizes.iter().map(|&(_, members, _)| u64::from(members)).sum();
        if members == 0 {
            return Err(ScenarioError::new("nodes", "a cluster needs at least one node that starts by itself"));
        }
        if total > u64::from(NODES_MAX) {
            return Err(ScenarioError::new("nodes", format!("{total} nodes are too many; the maximum is {NODES_MAX}")));
        }
        let is_named = |name: &str| match self {
            Self::Count(_) => true,
            Self::Groups(sizes) => sizes.contains_key(name),
        };
        Ok(ClusterLayout::new(&sizes).with_names(is_named))
    }
}

/// Maximum number of nodes. A larger cluster does not fit into the memory of common machines.
const NODES_MAX: u32 = 100_000_000;

/// The groups of a protocol; if the last one is `*`, the scenario's own ones take its place.
fn known_groups<'a>(sizes: &'a BTreeMap<String, GroupSize>, groups: &[&'a str]) -> Result<Vec<&'a str>, ScenarioError> {
    let mut others = sizes.keys().map(String::as_str).filter(|name| !groups.contains(name) || *name == "*");
    if let [named @ .., "*"] = groups {
        return Ok(named.iter().copied().chain(others).collect());
    }
    let Some(group) = others.next() else { return Ok(groups.to_vec()) };
    let message = unknown_name(&format!("the protocol has no group {group:?}"), group, groups.iter().copied());
    Err(ScenarioError::new(format!("nodes.{group}"), message))
}

impl Serialize for Nodes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Count(count) => count.serialize(serializer),
            Self::Groups(groups) => groups.serialize(serializer),
        }
    }
}

impl Serialize for GroupSize {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match *self {
            Self { members, spare: 0 } => members.serialize(serializer),
            Self { members, spare } => WithSpare { members, spare }.serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for Nodes {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct NodesVisitor;
        impl<'de> Visitor<'de> for NodesVisitor {
            type Value = Nodes;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a number of nodes, or groups of them such as {\"coordinator\": 1, \"participant\": 3}")
            }
            fn visit_u64<E: Error>(self, count: u64) -> Result<Nodes, E> {
                node_count(count).map(Nodes::Count)
            }
            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Nodes, A::Error> {
                BTreeMap::deserialize(MapAccessDeserializer::new(map)).map(Nodes::Groups)
            }
        }
        deserializer.deserialize_any(NodesVisitor)
    }
}

impl<'de> Deserialize<'de> for GroupSize {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct SizeVisitor;
        impl<'de> Visitor<'de> for SizeVisitor {
            type Value = GroupSize;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a number of nodes, or {\"members\": 3, \"spare\": 2}")
            }
            fn visit_u64<E: Error>(self, count: u64) -> Result<GroupSize, E> {
                node_count(count).map(|members| GroupSize { members, spare: 0 })
            }
            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<GroupSize, A::Error> {
                let WithSpare { members, spare } = WithSpare::deserialize(MapAccessDeserializer::new(map))?;
                Ok(GroupSize { members, spare })
            }
        }
        deserializer.deserialize_any(SizeVisitor)
    }
}

fn node_count<E: Error>(count: u64) -> Result<u32, E> {
    u32::try_from(count).map_err(|_| E::custom(format!("{count} nodes are too many; the maximum is {NODES_MAX}")))
}

#[cfg(feature = "schema")]
impl schemars::JsonSchema for Nodes {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Nodes".into()
    }

    fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
        schemars::json_schema!({
            "description": "The total number of nodes, which then all belong to the protocol's first group, or the \
                number of nodes in each group, by name.",
            "anyOf": [
                { "type": "integer", "minimum": 1, "maximum": NODES_MAX },
                {
                    "type": "object",
                    "additionalProperties": { "anyOf": [
                        { "type": "integer", "minimum": 0, "maximum": NODES_MAX },
                        {
                            "type": "object",
                            "properties": {
                                "members": {
                                    "description": "The number of nodes that boot when the run starts.",
                                    "type": "integer", "minimum": 0, "maximum": NODES_MAX,
                                },
                                "spare": {
                                    "description": "The number of nodes that stay off until a `start` fault.",
                                    "type": "integer", "minimum": 0, "maximum": NODES_MAX,
                                },
                            },
                            "required": ["members"],
                            "additionalProperties": false,
                        },
                    ] },
                },
            ],
        })
    }
}
