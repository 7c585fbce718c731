//! The targets of a fault, and how they are written in files.

use serde::{Deserialize, Serialize};

use seedstorm_base::ids::{NodeId, NodeSet};
use seedstorm_base::rng::Ratio;

/// The nodes that a fault hits.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(from = "TargetSpelling", into = "TargetSpelling")]
#[cfg_attr(feature = "schema", schemars(with = "TargetSpelling"))]
pub enum Target {
    /// A random node.
    #[default]
    Any,
    /// These nodes.
    Nodes(NodeSet),
    /// A random majority.
    Majority,
    /// Every node.
    All,
    /// A random selection of this share of all members; at least one.
    Share(Ratio),
    /// A random member of a group; for `power`, all of it.
    Group(String),
    /// All nodes of a group.
    AllOf(String),
    /// All nodes of a zone.
    Zone(String),
    /// The node that has this role when the fault begins. If several have it: the one with the highest epoch, then the
    /// lowest number.
    Role(String),
    /// The node that reported the last fact of this kind before the fault begins.
    Fact(String),
    /// A random member of any of these groups; for `power`, all of them.
    Groups(Vec<String>),
    /// All nodes of these groups.
    AllOfGroups(Vec<String>),
    /// For link faults: the links between two groups.
    LinksBetween([String; 2]),
}

impl Target {
    /// A single node.
    #[must_use]
    pub fn node(node: NodeId) -> Self {
        Self::Nodes([node].into_iter().collect())
    }

    pub(super) fn is_any(&self) -> bool {
        *self == Self::Any
    }

    /// Whether the target is only known during the run.
    #[must_use]
    pub const fn is_late_bound(&self) -> bool {
        matches!(self, Self::Role(_) | Self::Fact(_))
    }
}

#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(
    untagged,
    expecting = "expected the number or the name of a node, a list of nodes, \"any\", \"majority\", \"all\", {\"group\": …}, {\"all_of\": …}, {\"links_between\": […, …]}, {\"zone\": …}, {\"share\": …}, {\"role\": …} or {\"fact\": …}"
)]
enum TargetSpelling {
    /// The node with this number.
    Node(u32),
    /// The nodes with these numbers.
    Nodes(NodeSet),
    /// `"any"`, `"majority"` or `"all"`.
    Word(TargetWord),
    /// Nodes that are selected by group, zone, share, role or fact.
    Named(NamedTarget),
    /// The name of a group, which selects one random member, or the name of a node, such as `worker-2`.
    Name(Name),
    /// A list of names of groups and nodes. The fault hits all of them at the same time.
    Names(Vec<Name>),
}

/// A word that may be the name of a group or a node.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(inline))]
#[serde(try_from = "String")]
struct Name(String);

impl TryFrom<String> for Name {
    type Error = &'static str;

    fn try_from(word: String) -> Result<Self, Self::Error> {
        word.contains(char::is_alphabetic).then_some(Self(word)).ok_or("a name has letters")
    }
}

/// A keyword that selects the nodes that a fault hits.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
enum TargetWord {
    /// A random node.
    Any,
    /// A random majority of the nodes.
    Majority,
    /// Every node.
    All,
}

/// Selects the nodes that a fault hits by group, zone, share, role or fact.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
enum NamedTarget {
    /// One random member of this group, or of a list of groups. A `power` fault hits all members.
    Group(GroupNames),
    /// All nodes of this group, or of a list of groups.
    AllOf(GroupNames),
    /// Only for network faults: the links between two groups. The shape `link` selects one of these links, and
    /// `one_way` selects the links from the first group to the second.
    LinksBetween([String; 2]),
    /// All nodes of this zone.
    Zone(String),
    /// This fraction of the members, such as `"30%"`, chosen at random. At least one node is chosen.
    Share(Ratio),
    /// The node that has this role, such as `leader`, when the fault begins.
    Role(String),
    /// The node that most recently reported a fact of this kind.
    Fact(String),
}

#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(inline))]
#[serde(untagged)]
enum GroupNames {
    One(String),
    Several(Vec<String>),
}

impl From<TargetSpelling> for Target {
    fn from(spelling: TargetSpelling) -> Self {
        match spelling {
            TargetSpelling::Node(node) => Self::node(NodeId(node)),
            TargetSpelling::Nodes(nodes) => Self::Nodes(nodes),
            TargetSpelling::Name(Name(name)) => Self::Group(name),
            TargetSpelling::Names(names) => Self::AllOfGroups(names.into_iter().map(|Name(name)| name).collect()),
            TargetSpelling::Word(TargetWord::Any) => Self::Any,
            TargetSpelling::Word(TargetWord::Majority) => Self::Majority,
            TargetSpelling::Word(TargetWord::All) => Self::All,
            TargetSpelling::Named(NamedTarget::Group(GroupNames::One(name))) => Self::Group(name),
            TargetSpelling::Named(NamedTarget::AllOf(GroupNames::One(name))) => Self::AllOf(name),
            TargetSpelling::Named(NamedTarget::Group(GroupNames::Several(names))) => Self::Groups(names),
            TargetSpelling::Named(NamedTarget::AllOf(GroupNames::Several(names))) => Self::AllOfGroups(names),
            TargetSpelling::Named(NamedTarget::LinksBetween(names)) => Self::LinksBetween(names),
            TargetSpelling::Named(NamedTarget::Zone(name)) => Self::Zone(name),
            TargetSpelling::Named(NamedTarget::Share(share)) => Self::Share(share),
            TargetSpelling::Named(NamedTarget::Role(name)) => Self::Role(name),
            TargetSpelling::Named(NamedTarget::Fact(name)) => Self::Fact(name),
        }
    }
}

impl From<Target> for TargetSpelling {
    fn from(target: Target) -> Self {
        match target {
            Target::Any => Self::Word(TargetWord::Any),
            Target::Majority => Self::Word(TargetWord::Majority),
            Target::All => Self::Word(TargetWord::All),
            Target::Group(name) => Self::Named(NamedTarget::Group(GroupNames::One(name))),
            Target::AllOf(name) => Self::Named(NamedTarget::AllOf(GroupNames::One(name))),
            Target::Groups(names) => Self::Named(NamedTarget::Group(GroupNames::Several(names))),
            Target::AllOfGroups(names) => Self::Named(NamedTarget::AllOf(GroupNames::Several(names))),
            Target::LinksBetween(names) => Self::Named(NamedTarget::LinksBetween(names)),
            Target::Zone(name) => Self::Named(NamedTarget::Zone(name)),
            Target::Share(share) => Self::Named(NamedTarget::Share(share)),
            Target::Role(name) => Self::Named(NamedTarget::Role(name)),
            Target::Fact(name) => Self::Named(NamedTarget::Fact(name)),
            Target::Nodes(nodes) => match (nodes.len(), nodes.last()) {
                (1, Some(node)) => Self::Node(node.0),
                _ => Self::Nodes(nodes),
            },
        }
    }
}
