//! Finds the network stack of each machine, and gives each published port its number on the host.

use std::ops::RangeInclusive;

use seedstorm_application::settings::{NetworkMode, PublishedPort};
use seedstorm_application::spec::{Application, Role, Service};
use seedstorm_base::ids::NodeId;
use seedstorm_machine::net::{Forward, HOST, Topology, Transport};
use seedstorm_model::protocol::ParamError;

/// How many entries of `published_ports` all machines together may have. Numbering them takes quadratic time.
const MOST_ENTRIES: usize = 10_000;

pub(super) fn of(application: &Application) -> Result<Topology, ParamError> {
    let mut topology = Topology::default();
    let mut ports = Vec::new();
    for service in &application.services {
        let stack = stack_of(application, service)?;
        if stack != service.node {
            topology.joined.insert(service.node, stack);
        }
        for (number, port) in service.settings.published_ports.iter().enumerate() {
            check(port).map_err(|message| service.error(&format!("published_ports[{number}]"), message))?;
            // In the host's own stack, there is nothing to forward.
            if stack != HOST {
                ports.push((service.node, port));
            }
        }
        if ports.len() > MOST_ENTRIES {
            let message = format!("the machines have more than {MOST_ENTRIES} such entries; combine them into ranges");
            return Err(service.error("published_ports", message));
        }
        topology.has_host |= stack == HOST || !ports.is_empty() || !service.settings.host_gateway.is_empty();
    }
    topology.forwards = forwards(ports);
    Ok(topology)
}

/// The owner of the network stack that a machine uses. For a group of several machines, that is the first.
fn stack_of(application: &Application, service: &Service) -> Result<NodeId, ParamError> {
    // A Compose file has no settings for the clients. Its user reaches servers on the host from the host.
    let is_on_host = |&node: &NodeId| application.service(node).settings.network_mode == Some(NetworkMode::Host);
    if service.role == Role::Clients
        && service.settings.containers
        && service.settings.server_nodes(&application.layout).iter().all(is_on_host)
    {
        return Ok(HOST);
    }
    let mut current = service;
    for _ in &application.services {
        let group = match &current.settings.network_mode {
            None => return Ok(current.node),
            Some(NetworkMode::Host) => return Ok(HOST),
            Some(NetworkMode::Service(group)) => group,
        };
        let Some(owner) = application.first_of_groups().find(|other| other.group == *group) else {
            return Err(current.error("network_mode", format!("{group:?} does not run; name a service that does")));
        };
        current = owner;
    }
    Err(service.error("network_mode", "these settings form a cycle, so no machine has a network; remove one of them"))
}

fn check(port: &PublishedPort) -> Result<(), &'static str> {
    if port.target == 0 || port.published == Some(0) {
        Err("expected ports from 1 to 65535")
    } else if port.targets().is_empty() || port.candidates().is_empty() {
        Err("a range ends before it begins; swap its ends")
    } else if port.published.is_none() && port.last_published.is_some() {
        Err("\"last_published\" is the end of a range; add \"published\"")
    } else if port.candidates().len() < port.targets().len() {
        Err("the range of the host has fewer ports than that of the service; make them equally long")
    } else {
        Ok(())
    }
}

/// Numbers the ports in the order of their machines, the fixed ones first. A port that finds no number is left out.
fn forwards(mut ports: Vec<(NodeId, &PublishedPort)>) -> Vec<Forward> {
    ports.sort_by_key(|(_, port)| !port.is_fixed());
    let (mut taken_tcp, mut taken_udp, mut forwards) = (Vec::new(), Vec::new(), Vec::new());
    for (node, port) in ports {
        let (transport, taken) =
            if port.udp { (Transport::Udp, &mut taken_udp) } else { (Transport::Tcp, &mut taken_tcp) };
        let published = if port.is_fixed() { Some(port.candidates()) } else { first_free(port, taken) };
        let Some(published) = published else { continue };
        taken.insert(taken.partition_point(|range| range.start() < published.start()), published.clone());
        forwards.push(Forward { transport, host_ip: port.host_ip, published, node, target: port.target });
    }
    forwards
}

/// The first candidates of a port that are in none of these ranges, which are sorted by their beginnings.
fn first_free(port: &PublishedPort, taken: &[RangeInclusive<u16>]) -> Option<RangeInclusive<u16>> {
    let further = port.targets().end() - port.target;
    let mut first = *port.candidates().start();
    for range in taken {
        if *range.start() <= first.checked_add(further)? && first <= *range.end() {
            first = range.end().checked_add(1)?;
        }
    }
    let last = first.checked_add(further)?;
    port.candidates().contains(&last).then_some(first..=last)
}
