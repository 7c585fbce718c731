//! The settings that connect a service to the host: published ports and shared network stacks.

use std::net::IpAddr;
use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

/// A port of the simulated host that leads to a port of a service, or a range of such ports.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct PublishedPort {
    /// The port on the host. The default is the first free one from 32768.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub published: Option<u16>,
    /// The end of a range that begins at `published`. The machine gets the first free ports in it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_published: Option<u16>,
    /// The port of the service.
    pub target: u16,
    /// The end of a range that begins at `target`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_target: Option<u16>,
    /// Whether the port is for UDP instead of TCP.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub udp: bool,
    /// The only address of the host that has the port, such as "127.0.0.1".
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host_ip: Option<IpAddr>,
}

impl PublishedPort {
    /// The ports of the service.
    #[must_use]
    pub fn targets(&self) -> RangeInclusive<u16> {
        self.target..=self.last_target.unwrap_or(self.target)
    }

    /// The ports of the host that it may get.
    #[must_use]
    pub fn candidates(&self) -> RangeInclusive<u16> {
        let Some(first) = self.published else { return 32_768..=u16::MAX };
        let further = self.targets().end().saturating_sub(self.target);
        first..=self.last_published.unwrap_or(first.saturating_add(further))
    }

    /// Whether it leaves no choice among the ports of the host.
    #[must_use]
    pub fn is_fixed(&self) -> bool {
        self.candidates().len() == self.targets().len()
    }

    /// Whether both need the same port of the host.
    #[must_use]
    pub fn conflicts_with(&self, other: &Self) -> bool {
        let (own, others) = (self.candidates(), other.candidates());
        let overlaps = own.start() <= others.end() && others.start() <= own.end();
        let shares_address = match (self.host_ip, other.host_ip) {
            (Some(a), Some(b)) => a == b || a.is_ipv4() == b.is_ipv4() && (a.is_unspecified() || b.is_unspecified()),
            _ => true,
        };
        self.is_fixed() && other.is_fixed() && self.udp == other.udp && overlaps && shares_address
    }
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
