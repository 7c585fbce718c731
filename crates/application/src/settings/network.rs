//! The settings that connect a service to the host: published ports and shared network stacks.

use serde::{Deserialize, Serialize};

/// A port of the simulated host that leads to a port of a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct PublishedPort {
    /// The port on the host.
    pub published: u16,
    /// The port of the service.
    pub target: u16,
}

/// The network stack that a machine shares.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum NetworkMode {
    /// The network of the simulated host.
    Host,
    /// The network of this group.
    Service(String),
}
