//! Translates the names, the networks and the published ports of a service.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use super::Machine;

impl Machine<'_> {
    pub(super) fn add_names(&mut self) {
        let service = self.service;
        let links = self.project.services.values().flat_map(|other| &other.links);
        let aliases = links.filter(|(_, target)| *target == self.name).map(|(alias, _)| alias);
        let names = service.container_name.iter().chain(aliases).filter(|name| *name != self.name).cloned().collect();
        self.set("container_name", |settings| settings.names = names);
        self.set("hostname", |settings| settings.hostname.clone_from(&service.hostname));

        let mut networks: BTreeMap<String, Vec<String>> =
            service.networks.iter().map(|(name, attachment)| (name.clone(), attachment.aliases.clone())).collect();
        if networks.is_empty() {
            networks.insert(format!("only {}", self.name), Vec::new());
        }
        self.set("networks", |settings| settings.networks = networks);
        let addresses = service.networks.iter().filter_map(|(name, it)| Some((name, it.ipv4_address.as_ref()?)));
        for (number, (network, address)) in addresses.enumerate() {
            let key = format!("networks.{network}.ipv4_address");
            match address.parse() {
                _ if number > 0 => self.fail(&key, "a machine has only one address; remove this one"),
                Ok(address) => self.set(&key, |settings| settings.address = Some(address)),
                Err(_) => self.fail(&key, "expected an IPv4 address, such as 10.1.0.2"),
            }
        }

        let mut extra_hosts: BTreeMap<String, Ipv4Addr> = BTreeMap::new();
        for (name, address) in &service.extra_hosts {
            if let Ok(address) = address.parse() {
                extra_hosts.insert(name.clone(), address);
            } else {
                let message = format!("{name} is left out, because {address} is not an IPv4 address");
                self.out.note(&self.key("extra_hosts"), message);
            }
        }
        self.set("extra_hosts", |settings| settings.extra_hosts = extra_hosts);
    }
}
