//! Reads the networks of a service and the host names that it can resolve.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use seedstorm_application::settings::{NetworkMode, PublishedPort};

use crate::field::Field;
use crate::model::Attachment;
use crate::place::Error;
use crate::tree::{Kind, Node};
use crate::{keys, lifecycle};

#[rustfmt::skip]
const ATTACHMENT_KEYS: &[&str] = &[
    "aliases", "driver_opts", "gw_priority", "interface_name", "ipv4_address", "ipv6_address", "link_local_ips",
    "mac_address", "priority",
];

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
        for key in ["ipv6_address", "link_local_ips"] {
            unsupported.extend(field.get(key).map(|value| keys::refusal(key, &value)));
        }
        let ipv4_address = field.text_of("ipv4_address");
        if ipv4_address.as_ref().is_some_and(|address| address.parse::<Ipv4Addr>().is_err()) {
            field.get("ipv4_address").inspect(|value| value.expected("an IPv4 address"));
        }
        let mut aliases = field.get("aliases").map(|list| list.texts()).unwrap_or_default();
        let mut seen = BTreeSet::new();
        aliases.retain(|alias| seen.insert(alias.clone()));
        networks.insert(name.to_owned(), Attachment { aliases, ipv4_address });
    }
    let mode = service.text_of("network_mode");
    if let Some(field) = service.get("network_mode").filter(|_| mode.is_some() && !networks.is_empty()) {
        field.fail("a service cannot have both `network_mode` and `networks`; remove one of them");
    }
    if networks.is_empty() && mode.as_deref() != Some("none") {
        networks.insert("default".to_owned(), Attachment::default());
    }
    networks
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
                    if let Err(message) = item.report.charge(name.len() + 64) {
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

pub(crate) fn ports(_service: &Field) -> Vec<PublishedPort> {
    Vec::new()
}

pub(crate) fn mode(_service: &Field) -> Option<NetworkMode> {
    None
}
