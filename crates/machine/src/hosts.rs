//! The names under which the machines of a cluster find each other.

use std::net::{IpAddr, Ipv4Addr};

use seedstorm_base::ids::NodeId;
use seedstorm_model::process::ClusterLayout;
use seedstorm_model::process::os::{Conditions, LookupFault, Moves};
use seedstorm_model::protocol::ParamError;

use crate::net::address_after;

/// The names of each machine. The first is that of its group with its number there, such as `server0`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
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
    pub fn find(&self, name: &str, moves: &Moves) -> Vec<IpAddr> {
        let name = name.strip_suffix('.').unwrap_or(name).to_ascii_lowercase();
        if name == "localhost" {
            return vec![Ipv4Addr::LOCALHOST.into()];
        }
        self.machines(moves).filter(|(.., names)| names.contains(&name)).map(|(_, address, _)| address).collect()
    }

    fn machines(&self, moves: &Moves) -> impl Iterator<Item = (NodeId, IpAddr, &Vec<String>)> {
        (0..).map(NodeId).zip(&self.0).map(|(node, names)| (node, address_after(moves, node, 0).ip(), names))
    }

    /// What the name server of a machine knows, and the machine's `/etc/hosts`, both in the format of that file.
    ///
    /// The file lacks the other machines while lookups fail or are slow, and those that have moved, so that programs
    /// ask the name server about them.
    #[must_use]
    pub fn tables(&self, me: NodeId, conditions: &Conditions) -> [String; 2] {
        let (moves, is_working) = match &conditions.lookups {
            Some((LookupFault::Stale, then)) => (then, true),
            fault => (&conditions.moves, fault.is_none()),
        };
        let table = |has: &dyn Fn(NodeId) -> bool| {
            let machines = self.machines(moves).filter(|&(node, ..)| has(node));
            machines.map(|(_, address, names)| format!("{address} {}\n", names.join(" "))).collect::<Vec<_>>().concat()
        };
        [table(&|_| true), table(&|node| node == me || is_working && conditions.moves.of(node) == 0)]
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
        assert_eq!(hosts("DB-{index}.a").unwrap().tables(NodeId(0), &Conditions::default()), [lines; 2]);
    }

    #[test]
    fn what_is_no_name_is_refused() {
        for name in ["", "a b", "a\n10.0.0.1 b", "a..b", "db-{number}", "db:80", "10.0.0.{index}", "Localhost"] {
            assert!(hosts(name).is_err(), "{name:?}");
        }
    }
}
