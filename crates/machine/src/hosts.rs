//! The names under which the machines of a cluster find each other.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr};

use seedstorm_base::ids::NodeId;
use seedstorm_model::process::ClusterLayout;
use seedstorm_model::protocol::ParamError;

use crate::net::address_of;

/// The names of each machine. The first is that of its group with its number there, such as `server0`.
#[derive(Clone, Debug, Default)]
pub struct Hosts(Vec<Vec<String>>);

fn is_host_name(name: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_';
    let is_label = |label: &str| (1..=63).contains(&label.len()) && label.bytes().all(is_allowed);
    name.len() <= 253 && name.split('.').all(is_label) && name.bytes().any(|byte| byte.is_ascii_alphabetic())
}

impl Hosts {
    /// The machines of a cluster whose servers also have these names, in which `{index}` is a server's number.
    ///
    /// # Errors
    /// One of them is no name for a server.
    pub fn new(layout: &ClusterLayout, of_servers: &[String]) -> Result<Self, ParamError> {
        let filled = |name: &String, index: u32| name.replace("{index}", &index.to_string()).to_ascii_lowercase();
        let is_wrong =
            |name: &&String| !is_host_name(&filled(name, 0)) || ["localhost", "client0"].contains(&&*filled(name, 0));
        if let Some(name) = of_servers.iter().find(is_wrong) {
            let message = format!("{name:?} is no name for a server; write one such as \"db-{{index}}.internal\"");
            return Err(ParamError::new("names", message));
        }
        let names = |node: NodeId| {
            let number = layout.group_of(node);
            let group = &layout.groups()[number];
            let index = node.0 - group.members.start;
            let more = of_servers.iter().filter(|_| number == 1).map(|name| filled(name, index));
            [format!("{}{index}", group.name)].into_iter().chain(more).collect()
        };
        Ok(Self(layout.nodes().map(names).collect()))
    }

    /// What a machine calls itself.
    #[must_use]
    pub fn name_of(&self, node: NodeId) -> &str {
        &self.0[node.index()][0]
    }

    /// The addresses of a name; none if no machine has it.
    #[must_use]
    pub fn find(&self, name: &str) -> Vec<IpAddr> {
        let name = name.strip_suffix('.').unwrap_or(name).to_ascii_lowercase();
        if name == "localhost" {
            return vec![Ipv4Addr::LOCALHOST.into()];
        }
        self.machines().filter(|(_, names)| names.contains(&name)).map(|(address, _)| address).collect()
    }

    fn machines(&self) -> impl Iterator<Item = (IpAddr, &Vec<String>)> {
        (0..).map(|node| address_of(NodeId(node), 0).ip()).zip(&self.0)
    }
}

/// The machines as lines of `/etc/hosts`.
impl fmt::Display for Hosts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.machines().try_for_each(|(address, names)| writeln!(f, "{address} {}", names.join(" ")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hosts(name: &str) -> Result<Hosts, ParamError> {
        Hosts::new(&ClusterLayout::new(&[("client", 1, 0), ("server", 1, 1)]), &[name.to_owned()])
    }

    #[test]
    fn servers_and_their_spares_have_the_names_of_the_scenario() {
        let lines = "10.0.0.1 client0\n10.0.0.2 server0 db-0.a\n10.0.0.3 server1 db-1.a\n";
        assert_eq!(hosts("DB-{index}.a").unwrap().to_string(), lines);
    }

    #[test]
    fn what_is_no_name_is_refused() {
        for name in ["", "a b", "a\n10.0.0.1 b", "a..b", "db-{number}", "db:80", "10.0.0.{index}", "Localhost"] {
            assert!(hosts(name).is_err(), "{name:?}");
        }
    }
}
