//! Reads the networks of a service and the host names that it can resolve.

mod ports;

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use seedstorm_application::settings::{NetworkMode, PublishedPort};

use crate::field::Field;
use crate::lifecycle;
use crate::model::Attachment;
use seedstorm_yaml::place::Error;
use seedstorm_yaml::tree::{Kind, Node};

#[rustfmt::skip]
const ATTACHMENT_KEYS: &[&str] = &[
    "aliases", "driver_opts", "gw_priority", "interface_name", "ipv4_address", "ipv6_address", "link_local_ips",
    "mac_address", "priority",
];

/// With how many others a network or a port is compared for a warning, so that a huge file cannot take quadratic time.
pub(crate) const MOST_COMPARED: usize = 500;

/// Returns the declaration of `name` in a top-level section, or reports at `reference` that there is none.
pub(crate) fn declaration<'a>(root: &Field<'a>, section: &str, name: &str, reference: &Field) -> Option<Field<'a>> {
    let declared = root.node.get(section);
    if let Some(node) = declared.and_then(|declared| declared.get(name)) {
        return Some(Field { node, key: format!("{section}.{name}"), report: root.report });
    }
    let hint = match declared {
        Some(Node { kind: Kind::Map(entries), .. }) => root.report.hint(name, &mut entries.keys().map(String::as_str)),
        _ => String::new(),
    };
    reference.fail(&format!("{name:?} is not declared under the top-level key `{section}`{hint}"));
    None
}

pub(crate) fn networks(root: &Field, service: &Field, unsupported: &mut Vec<Error>) -> BTreeMap<String, Attachment> {
    let mut networks = BTreeMap::new();
    for (name, field) in lifecycle::names(service, "networks") {
        if name != "default" {
            declaration(root, "networks", name, &field);
        }
        field.check_keys(ATTACHMENT_KEYS);
        warn_of_same_name(root, name, &field);
        let ipv4_address = field.text_of("ipv4_address");
        if ipv4_address.as_ref().is_some_and(|address| address.parse::<Ipv4Addr>().is_err()) {
            field.get("ipv4_address").inspect(|value| value.expected("an IPv4 address"));
        }
        let mut aliases = field.get("aliases").map(|list| list.texts()).unwrap_or_default();
        let mut seen = BTreeSet::new();
        aliases.retain(|alias| seen.insert(alias.clone()));
        networks.insert(name.to_owned(), Attachment { aliases, ipv4_address, docker_name: docker_name(root, name) });
    }
    let mode = service.text_of("network_mode");
    if let Some(field) = service.get("network_mode").filter(|_| mode.is_some() && !networks.is_empty()) {
        field.fail("a service cannot have both `network_mode` and `networks`; remove one of them");
    }
    unsupported.extend(check_mode(service));
    if networks.is_empty() && mode.as_deref() != Some("none") {
        let docker_name = docker_name(root, "default");
        networks.insert("default".to_owned(), Attachment { docker_name, ..Attachment::default() });
    }
    networks
}

/// The `name` of a network. An external one is named after its key by default.
fn docker_name(root: &Field, network: &str) -> Option<String> {
    let declared = root.node.get("networks")?.get(network)?;
    let external = declared.get("external").filter(|flag| flag.text() != Some("false"));
    let stated = declared.get("name").or_else(|| external?.get("name")).and_then(Node::text);
    stated.or(external.map(|_| network)).map(str::to_owned)
}

/// Docker takes two declarations with the same `name` for one network.
fn warn_of_same_name(root: &Field, network: &str, reference: &Field) {
    let Some(Node { kind: Kind::Map(declared), .. }) = root.node.get("networks") else { return };
    let name_of = |network: &str| declared.get(network)?.get("name")?.text();
    let Some(name) = name_of(network) else { return };
    let first = declared.keys().take(MOST_COMPARED).find(|other| name_of(other) == Some(name));
    if let Some(first) = first.filter(|first| *first != network) {
        let message =
            format!("the network {first:?} has the same `name`, but the two stay apart; use only one of them");
        reference.report.warn(reference.error(&message));
    }
}

/// Returns why the `network_mode` of a service is not supported, if it is not.
fn check_mode(service: &Field) -> Option<Error> {
    let field = service.get("network_mode").filter(|_| mode(service).is_none())?;
    let advice = match field.node.text()? {
        "" | "none" => return None,
        "bridge" | "default" => {
            let message = "the service joins the network `default`, so it resolves more names than in Docker";
            field.report.warn(field.error(message));
            return None;
        }
        text if text.starts_with("container:") => "name a service of this project, as `service:NAME`",
        _ => "write `host`, `service:NAME`, `bridge` or `none`, or list the network under `networks`",
    };
    Some(field.error(&format!("this `network_mode` is not supported; {advice}")))
}

pub(crate) fn links(service: &Field) -> BTreeMap<String, String> {
    let mut links = BTreeMap::new();
    for text in service.items_of("links").iter().filter_map(Field::text) {
        let (name, alias) = text.split_once(':').unwrap_or((text, text));
        links.insert(alias.to_owned(), name.to_owned());
    }
    links
}

pub(crate) fn extra_hosts(service: &Field) -> Vec<(String, String)> {
    let mut hosts = Vec::new();
    for item in service.items_of("extra_hosts") {
        match item.node.text().and_then(|text| text.split_once('=').or(text.split_once(':'))) {
            Some((name, addresses)) if !name.is_empty() && name.len() <= 255 && !addresses.is_empty() => {
                for address in addresses.split(',') {
                    if let Err(message) = item.report.expansion.charge(name.len() + 64) {
                        item.fail(&message);
                        return hosts;
                    }
                    hosts.push((name.to_owned(), address.trim_matches(['[', ']']).to_owned()));
                }
            }
            _ => item.expected("NAME=ADDRESS"),
        }
    }
    hosts
}

/// Returns the ports that a service publishes. As in Docker, it needs a network that leads to the host.
pub(crate) fn published_ports(root: &Field, service: &Field) -> Vec<PublishedPort> {
    let Some(field) = service.get("ports") else { return Vec::new() };
    let ports = ports::read(&field);
    let obstacle = match service.node.get("network_mode").and_then(Node::text) {
        _ if ports.is_empty() => return ports,
        Some("host") => "listens on the host itself",
        Some("none") => "has no network",
        None if has_only_internal_networks(root, service) => "has only internal networks",
        _ => return ports,
    };
    field.report.warn(field.error(&format!("as in Docker, these have no effect, because the service {obstacle}")));
    Vec::new()
}

fn has_only_internal_networks(root: &Field, service: &Field) -> bool {
    let is_internal = |name: &str| {
        let flag = root.node.get("networks").and_then(|all| all.get(name)?.get("internal")?.text());
        flag.is_some_and(|text| ["true", "yes", "y", "on"].contains(&text.to_ascii_lowercase().as_str()))
    };
    let joined = lifecycle::names(service, "networks");
    if joined.is_empty() { is_internal("default") } else { joined.iter().all(|(name, _)| is_internal(name)) }
}

/// Returns the network stack that a service shares.
pub(crate) fn mode(service: &Field) -> Option<NetworkMode> {
    match service.text_of("network_mode")?.as_str() {
        "host" => Some(NetworkMode::Host),
        text => text.strip_prefix("service:").map(|name| NetworkMode::Service(name.to_owned())),
    }
}
